/* SPDX-License-Identifier: Apache-2.0
 *
 * A map of gdnsd's plugin geoip as routes: networks, the longest first, then places, the smallest
 * first. See gdnsd_int.h.
 */
#include "gtm/ctl/import/gdnsd_int.h"
#include "gtm/model/location.h"

#include <math.h>
#include <stdlib.h>

struct mapping {
    struct draft *d;
    struct choice *geo, *near;
    struct gtm_map *orders; /* routes with equal lists share one */
};

struct net {
    const char *text, *list;
    const struct node *value;
    unsigned bits;
    size_t index;
};

struct choice *gdnsd__order(struct draft *d, const struct choice *sites, const struct node *list)
{
    struct choice *order = import__choice(d, CHOICE_ORDER, sites->at, sites->label);

    for (const struct node *dc = first_of(list); dc != NULL; dc = next_of(list, dc))
        for (size_t i = 0; i < sites->count; i++)
            if (same(sites->branches[i].label, dc->text))
                import__branch(d, order, sites->branches[i]);
    return order->count > 0 ? order : NULL;
}

static const char *list_text(struct draft *d, const struct node *list)
{
    gtm_buf_clear(d->scratch);
    for (const struct node *dc = first_of(list); dc != NULL; dc = next_of(list, dc))
        gtm_buf_addf(d->scratch, "%s\n", dc->text);
    return import__copy(d, import__str(d, d->scratch), d->scratch->len);
}

static struct choice *target(struct mapping *m, const struct node *list)
{
    const char *key = list_text(m->d, list);
    struct choice *to = gtm_map_get(m->orders, key);

    if (m->near != NULL && same(list->text, "auto"))
        return m->near;
    if (to == NULL)
        to = gdnsd__order(m->d, m->geo, list);
    if (to == NULL)
        import__say(m->d, IMPORT_HAND, list->at,
                    "%s: gdnsd gives '%s' no address, and gtm answers everybody: these clients "
                    "are treated like those around them",
                    m->geo->label, list->key);
    else if (to->count < m->geo->count)
        import__once(m->d, list->at,
                     "when all datacenters of a list are down, gtm takes another that is up; "
                     "gdnsd stays with the list");
    import__put(m->d, m->orders, key, to);
    return to;
}

static void add_route(struct mapping *m, const char *match, const struct node *list)
{
    struct choice *to = list != NULL ? target(m, list) : NULL;

    if (to != NULL)
        import__route(m->d, list->at, m->geo, match, to);
}

static int longest_first(const void *left, const void *right)
{
    const struct net *a = left, *b = right;
    int lists = strcmp(a->list, b->list);

    if (a->bits != b->bits)
        return a->bits > b->bits ? -1 : 1;
    return lists != 0 ? lists : (a->index > b->index) - (a->index < b->index);
}

static void add_nets(struct mapping *m, const struct node *hash)
{
    size_t count = 0;

    for (const struct node *n = hash->first; n != NULL; n = n->next)
        count++;
    struct net *nets = import__alloc(m->d, count * sizeof(*nets));
    struct gtm_buf *list = import__buf(m->d);
    count = 0;
    for (const struct node *n = hash->first; n != NULL; n = n->next) {
        nets[count] = (struct net){.list = list_text(m->d, n), .value = n, .index = count};
        nets[count].text = import__network(m->d, n->key, &nets[count].bits);
        if (nets[count].text != NULL)
            count++;
        else
            import__say(m->d, IMPORT_HAND, n->at, "'%s' is not a network, and is left out", n->key);
    }
    qsort(nets, count, sizeof(*nets), longest_first);
    for (size_t i = 0; i < count; i++) {
        gtm_buf_addf(list, "%s%s", list->len > 0 ? ", " : "", nets[i].text);
        if (i + 1 < count && same(nets[i].list, nets[i + 1].list))
            continue;
        add_route(m, import__textf(m->d, "networks: [%s]", import__str(m->d, list)), nets[i].value);
        gtm_buf_clear(list);
    }
}

/* gdnsd looks for a country only under the continent that the database gives for the client. */
static const char *within(struct draft *d, const struct node *n, const char *continent)
{
    const struct gtm_country *country = gtm_country_find(import__upper(d, n->key));

    if (country == NULL || import__among(continent, country->continent))
        return "";
    import__say(
        d, IMPORT_NOTE, n->at,
        "%s usually counts as part of %s, so this entry under %s may match nobody, as in gdnsd",
        country->name, country->continent, continent);
    return import__textf(d, "continent: [%s], ", import__yaml(d, continent));
}

/* level: 0 for continents, 1 for countries, 2 for what lies in a country. above: the key of `hash`;
 * also: more conditions. */
static void add_places(struct mapping *m, const struct node *hash, unsigned level,
                       const char *above, const char *also)
{
    static const char *const keys[] = {"continent", "country", "subdivision"};

    for (const struct node *n = hash->first; n != NULL; n = n->next) {
        size_t len = strspn(n->key, "ABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789");
        if (same(n->key, "default"))
            continue;
        if (level >= COUNT(keys) || (level == 2 && (len > 3 || n->key[len] != 0))) {
            import__say(m->d, IMPORT_HAND, n->at,
                        "gtm knows no cities or districts: '%s' is treated like what lies around "
                        "it. Name its networks in a route",
                        n->key);
            continue;
        }
        const char *code = level == 2 ? import__textf(m->d, "%s-%s", above, n->key) : n->key;
        const char *more = level == 1 ? within(m->d, n, above) : also;
        if (level == 2)
            import__once(m->d, n->at,
                         "gtm matches only the largest subdivision of a client's place, such as a "
                         "state; gdnsd also matches smaller ones");
        if (n->kind == NODE_HASH)
            add_places(m, n, level + 1, n->key, more);
        add_route(m, import__textf(m->d, "%s%s: [%s]", more, keys[level], import__yaml(m->d, code)),
                  n->kind == NODE_HASH ? import__get(n, "default") : n);
    }
}

static bool degrees(const struct node *node, double most, double *ret)
{
    char *end = NULL;

    *ret = node != NULL ? strtod(node->text, &end) : 0;
    return node != NULL && end != node->text && *end == 0 && fabs(*ret) <= most;
}

static struct choice *nearest(struct draft *d, struct choice *geo, const struct node *coords)
{
    struct choice *near = import__choice(d, CHOICE_NEAR, geo->at, geo->label);

    for (size_t i = 0; i < geo->count; i++) {
        struct branch *b = &geo->branches[i];
        const struct node *pair = import__get(coords, b->label);
        if (pair == NULL)
            continue;
        b->placed = pair->first != NULL && degrees(pair->first, 90, &b->latitude) &&
                    degrees(pair->first->next, 180, &b->longitude);
        if (!b->placed)
            import__say(d, IMPORT_ERROR, pair->at, "expected [latitude, longitude]");
        import__branch(d, near, *b);
    }
    return near->count > 0 ? near : NULL;
}

struct choice *gdnsd__map(struct gdnsd *g, struct choice *sites, const struct node *map)
{
    struct draft *d = g->d;
    struct mapping m = {d, sites, nearest(d, sites, import__get(map, "auto_dc_coords")),
                        import__map(d)};
    const struct node *nets = import__get(map, "nets"), *places = import__get(map, "map");
    const struct node *otherwise = import__get(places, "default");

    for (const struct node *n = map->first; n != NULL; n = n->next)
        if (same(n->key, "geoip2_db"))
            import__say(
                d, IMPORT_NOTE, n->at,
                "each node has its own GeoIP databases: name %s in geo.databases of the node file",
                n->text);
        else if (same(n->key, "auto_dc_limit"))
            import__say(d, IMPORT_NOTE, n->at, "auto_dc_limit: gtm tries every datacenter");
        else if (!import__among(n->key, "datacenters nets map auto_dc_coords") &&
                 !import__among(n->text, "false"))
            import__say(d, IMPORT_HAND, n->at, "'%s' has no counterpart, and is left out", n->key);
    if (m.near != NULL && m.near->count > 3 && import__get(map, "auto_dc_limit") == NULL)
        import__say(d, IMPORT_NOTE, map->at,
                    "gdnsd tries only the three nearest datacenters, and gtm tries all");
    if (nets != NULL && nets->kind == NODE_TEXT) {
        import__say(d, IMPORT_NOTE, nets->at, "%s is copied into routes, and not watched",
                    nets->text);
        nets = import__vscf(d, nets->at,
                            import__join(d, import__join(d, g->folder, "geoip"), nets->text));
    }
    if (nets != NULL)
        add_nets(&m, nets);
    if (places != NULL)
        add_places(&m, places, 0, "", "");
    sites->otherwise = otherwise != NULL ? target(&m, otherwise) : m.near;
    if (sites->otherwise == NULL)
        sites->otherwise = gdnsd__order(d, sites, import__get(map, "datacenters"));
    return sites->routes != NULL && sites->otherwise != NULL ? sites : sites->otherwise;
}
