/* SPDX-License-Identifier: Apache-2.0
 *
 * Reads the folder of gdnsd 3: service types become monitors, resources choices, and DYNA and DYNC
 * records names. See draft_int.h.
 */
#include "gtm/ctl/import/gdnsd_int.h"

#include <math.h>
#include <stdlib.h>

#define SETTINGS   "service_types up_thresh multi ignore_health plugin undefined_datacenters_ok"
#define THRESH_MAX 100 /* of a monitor's fall and rise */

/* Settings are inherited from the hashes around. */
struct scope {
    const struct node *node;
    const struct scope *outer;
};

struct resource {
    const char *plugin;
    const struct node *node, *top, *list;
    struct choice *choice, *sites;
    bool used, done;
};

static struct choice *build(struct gdnsd *g, const char *plugin, const struct scope *s,
                            const char *label, struct choice **ret_sites);

/* Looked up once for each hash: that of a plugin may have thousands of resources. */
static const struct node *setting(struct gdnsd *g, const struct scope *s, const char *key)
{
    for (; s != NULL; s = s->outer) {
        const char *id = import__textf(g->d, "setting %p %s", (const void *)s->node, key);
        const struct node *found = gtm_map_get(g->d->known, id);
        if (found == NULL) {
            found = import__get(s->node, key);
            import__put(g->d, g->d->known, id, found != NULL ? found : s->node);
        }
        if (found != NULL && found != s->node)
            return found;
    }
    return NULL;
}

static bool is_on(const struct node *node)
{
    return node != NULL && import__among(node->text, "true");
}

/* A server or resource may bear the name of another plugin's setting. */
static bool is_setting(const struct node *n)
{
    return import__among(n->key, SETTINGS) && n->kind != NODE_HASH &&
           import__family(n->first != NULL ? n->first->text : n->text) == 0;
}

static unsigned number(struct draft *d, const struct node *hash, const char *key, unsigned value)
{
    const struct node *node = import__get(hash, key);

    if (node != NULL && !import__number(node->text, INT32_MAX, &value))
        import__say(d, IMPORT_ERROR, node->at, "%s: expected a whole number", key);
    return value;
}

static void add_http(struct draft *d, struct gtm_buf *out, const struct node *type)
{
    const struct node *path = import__get(type, "url_path"), *host = import__get(type, "vhost");
    const struct node *codes = import__get(type, "ok_codes");
    const char *before = "";

    gtm_buf_addf(out, "kind: http, port: %u", number(d, type, "port", 80));
    if (path != NULL)
        gtm_buf_addf(out, ", path: %s", import__path(d, path->at, path->text));
    if (host != NULL)
        gtm_buf_addf(out, ", host: %s", import__yaml(d, host->text));
    gtm_buf_adds(out, ", expect: {status: [");
    for (const struct node *c = first_of(codes); c != NULL; c = next_of(codes, c)) {
        unsigned code = 0;
        if (!import__number(c->text, 599, &code) || code < 100) {
            import__say(d, IMPORT_HAND, c->at,
                        "ok_codes: %.20s is left out, so a server that answers with it is down. "
                        "gtm takes a status from 100 to 599",
                        c->text);
            continue;
        }
        gtm_buf_addf(out, "%s%u", before, code);
        before = ", ";
    }
    gtm_buf_adds(out, codes != NULL ? "]}" : "200]}");
    if (host == NULL)
        import__once(d, type->at,
                     "without vhost gdnsd sends no Host header, and gtm sends the server's "
                     "address: set the monitor's 'host' if that reaches another site");
}

static const char *monitor(struct draft *d, const struct node *type)
{
    const struct node *plugin = import__get(type, "plugin");
    const char *kind = plugin != NULL ? plugin->text : "";
    unsigned interval_s = number(d, type, "interval", 10),
             timeout_s = number(d, type, "timeout", 0);
    unsigned fall = number(d, type, "down_thresh", 10), rise = number(d, type, "up_thresh", 20);
    uint64_t timeout_ms = timeout_s > 0 ? timeout_s * UINT64_C(1000) : interval_s * UINT64_C(500);

    if (!import__among(kind, "http_status tcp_connect")) {
        import__say(d, IMPORT_HAND, type->at,
                    "service type %s (plugin %s) is not imported, so its servers count as up: "
                    "give their pools a monitor of kind exec or push",
                    type->key, kind);
        return NULL;
    }
    struct gtm_buf *out = import__buf(d);
    if (same(kind, "http_status"))
        add_http(d, out, type);
    else
        gtm_buf_addf(out, "kind: tcp, port: %u", number(d, type, "port", 0));
    if (fall > THRESH_MAX || rise > THRESH_MAX || timeout_ms > 60000)
        import__say(d, IMPORT_NOTE, type->at,
                    "%s: fall and rise are limited to 100, and a timeout to 60s", type->key);
    timeout_ms = timeout_ms > 60000 ? 60000 : timeout_ms;
    gtm_buf_addf(out, ", interval: %us, timeout: %u%s, fall: %u, rise: %u", interval_s,
                 (unsigned)(timeout_ms % 1000 == 0 ? timeout_ms / 1000 : timeout_ms),
                 timeout_ms % 1000 == 0 ? "s" : "ms", fall > THRESH_MAX ? THRESH_MAX : fall,
                 rise > THRESH_MAX ? THRESH_MAX : rise);
    for (const struct node *n = type->first; n != NULL; n = n->next)
        if (!import__among(n->key, "plugin port url_path vhost ok_codes interval timeout "
                                   "down_thresh up_thresh ok_thresh"))
            import__say(d, IMPORT_HAND, n->at, "'%s' has no counterpart, and is left out", n->key);
    import__once(d, type->at, "gtm counts failures in a row, so ok_thresh has no counterpart");
    return import__monitor(d, type->at, type->key, import__str(d, out));
}

static struct checks checks_of(struct gdnsd *g, const struct scope *s)
{
    const struct node *list = setting(g, s, "service_types");
    struct checks checks = {0};

    for (const struct node *n = first_of(list); n != NULL; n = next_of(list, n)) {
        const struct node *type = setting(g, &(struct scope){g->service_types, NULL}, n->text);
        const char *name = type != NULL ? monitor(g->d, type) : NULL;
        if (same(n->text, "down"))
            import__say(g->d, IMPORT_HAND, n->at,
                        "service type down is not imported, so these servers answer: take them "
                        "out of their pools, or use gtmctl endpoint down POOL/ENDPOINT");
        else if (type == NULL && !same(n->text, "up"))
            import__say(g->d, IMPORT_ERROR, n->at, "there is no service type '%s'", n->text);
        if (name != NULL && checks.monitors == NULL)
            checks.monitors = name;
        else if (name != NULL && strstr(import__textf(g->d, " %s,", checks.monitors),
                                        import__textf(g->d, " %s,", name)) == NULL)
            checks.monitors = import__textf(g->d, "%s, %s", checks.monitors, name);
    }
    return checks;
}

static struct choice *simplefo(struct gdnsd *g, const struct scope *s, const char *label)
{
    static const char *const roles[] = {"primary", "secondary"};
    struct choice *order = import__choice(g->d, CHOICE_ORDER, s->node->at, label);

    for (size_t i = 0; i < COUNT(roles); i++) {
        const struct node *n = import__get(s->node, roles[i]);
        if (n == NULL)
            import__say(g->d, IMPORT_ERROR, s->node->at, "%s has no %s", label, roles[i]);
        else
            import__branch(
                g->d, order,
                (struct branch){.to = import__server(g->d, n->at, n->text, checks_of(g, s)),
                                .label = roles[i]});
    }
    return order;
}

/* Does a threshold give up while a server is still there? */
static void tell_threshold(struct gdnsd *g, const struct scope *s, const struct choice *set)
{
    const struct node *thresh = setting(g, s, "up_thresh");
    double sum = 0, least = INFINITY;

    for (size_t i = 0; i < set->count; i++) {
        sum += set->branches[i].weight;
        least = fmin(least, set->branches[i].weight);
    }
    if ((set->has & HAS_CHECKS) != 0 &&
        ceil(sum * (thresh != NULL ? strtod(thresh->text, NULL) : 0.5)) > least)
        import__say(
            g->d, IMPORT_NOTE, set->at,
            "%s: up_thresh has no counterpart: gtm answers with the healthy servers as long as "
            "there is one. Make sure that one server can carry the load (docs/guides/capacity.md)",
            set->label);
}

static struct choice *multifo(struct gdnsd *g, const struct scope *s, const char *label)
{
    struct choice *set = import__choice(g->d, CHOICE_ALL, s->node->at, label);
    struct checks checks = checks_of(g, s);
    bool hash = s->node->kind == NODE_HASH;

    if (checks.monitors != NULL && is_on(setting(g, s, "ignore_health"))) {
        import__say(g->d, IMPORT_HAND, s->node->at,
                    "%s: ignore_health has no counterpart: its servers are not checked, and "
                    "nothing fails over from them. Give the pool 'monitors' if it should",
                    label);
        checks.monitors = NULL;
    }
    for (const struct node *n = hash ? s->node->first : first_of(s->node); n != NULL;
         n = next_of(s->node, n))
        if (!hash || !is_setting(n))
            import__branch(g->d, set,
                           (struct branch){.to = import__server(g->d, n->at, n->text, checks),
                                           .label = hash ? n->key : NULL,
                                           .weight = 1});
    tell_threshold(g, s, set);
    return set;
}

static struct choice *weighted(struct gdnsd *g, const struct scope *s, const char *label,
                               bool group)
{
    struct choice *set = import__choice(g->d, CHOICE_ONE, s->node->at, label);
    bool multi = is_on(setting(g, s, "multi")), grouped = false, equal = true;
    struct checks checks = checks_of(g, s);

    for (const struct node *n = s->node->first; n != NULL; n = n->next) {
        struct branch b = {.label = n->key};
        if (is_setting(n))
            continue;
        if (n->kind == NODE_HASH && !group) {
            grouped = true;
            b.to = weighted(g, &(struct scope){n, s}, import__textf(g->d, "%s-%s", label, n->key),
                            true);
            for (size_t i = 0; i < b.to->count; i++)
                b.weight += b.to->branches[i].weight;
            b.to = b.to->count > 0 ? b.to : NULL;
        } else if (n->first == NULL || n->first->next == NULL ||
                   !import__number(n->first->next->text, 1048575, &b.weight)) {
            import__say(g->d, IMPORT_ERROR, n->at, "%s: expected [ADDRESS, WEIGHT]", n->key);
        } else {
            b.to = import__server(g->d, n->at, n->first->text, checks);
        }
        equal = equal && (set->count == 0 || b.weight == set->branches[0].weight);
        import__branch(g->d, set, b);
    }
    bool several = (set->has & HAS_HOST) == 0 && multi != group && set->count > 1;
    if (several && equal && !grouped)
        set->kind = CHOICE_ALL;
    else if (several)
        import__say(g->d, IMPORT_NOTE, set->at,
                    "%s: an answer has one address, drawn by weight, where gdnsd may give several",
                    label);
    if (!group)
        tell_threshold(g, s, set);
    return set;
}

/* gdnsd's weights go higher than gtm's. */
static void scale_weights(struct choice *set)
{
    unsigned most = 0;

    for (size_t i = 0; i < set->count; i++) {
        most = set->branches[i].weight > most ? set->branches[i].weight : most;
        scale_weights(set->branches[i].to);
    }
    for (size_t i = 0; i < set->count && most > UINT16_MAX; i++)
        set->branches[i].weight = (unsigned)ceil(set->branches[i].weight * 65535.0 / most);
}

/* "plugin!resource" or "plugin!resource/datacenter". NULL: nothing answers, which was said. */
static struct choice *refer(struct gdnsd *g, struct place at, const char *text)
{
    size_t len = strcspn(text, "/");
    struct resource *r = gtm_map_get(g->resources, import__copy(g->d, text, len));

    if (import__among(import__copy(g->d, text, strcspn(text, "!")), "null reflect")) {
        import__say(g->d, IMPORT_HAND, at, "%s has no counterpart, and is left out", text);
        return NULL;
    }
    if (r != NULL && !r->done) {
        const struct scope top = {r->top, NULL}, list = {r->list, &top}, own = {r->node, &list};
        r->choice = build(g, r->plugin, &own, r->node->key, &r->sites);
        r->used = true;
        r->done = !import__failed(g->d); /* else its next user is told, too */
    }
    if (import__failed(g->d))
        return NULL;
    if (r != NULL && text[len] == 0)
        return r->choice;
    for (size_t i = 0; r != NULL && r->sites != NULL && i < r->sites->count; i++)
        if (same(r->sites->branches[i].label, text + len + 1))
            return r->sites->branches[i].to;
    import__say(g->d, IMPORT_ERROR, at, "the configuration has no resource %s", text);
    return NULL;
}

static struct choice *datacenter(struct gdnsd *g, const struct scope *s, const char *label)
{
    const struct node *n = s->node, *named = setting(g, s, "plugin");
    const char *plugin = named != NULL ? named->text : "multifo";

    if (n->text[0] == '%')
        return refer(g, n->at, n->text + 1);
    if (n->text[0] == '!')
        return refer(g, n->at, import__textf(g->d, "%s%s", plugin, n->text));
    return build(g, n->kind == NODE_HASH ? plugin : "multifo", s, label, NULL);
}

static struct choice *meta(struct gdnsd *g, bool geoip, const struct scope *s, const char *label,
                           struct choice **ret_sites)
{
    struct choice *sites = import__choice(g->d, CHOICE_GEO, s->node->at, label);
    const struct node *dcmap = setting(g, s, "dcmap"), *name = setting(g, s, "map");
    const struct node *maps = import__get(import__get(g->plugins, "geoip"), "maps");
    const struct node *map = geoip && name != NULL ? import__get(maps, name->text) : NULL;
    const struct node *all = geoip ? import__get(map, "datacenters") : setting(g, s, "datacenters");

    if (dcmap == NULL || all == NULL) {
        import__say(g->d, IMPORT_ERROR, s->node->at, "%s needs a dcmap and %s", label,
                    geoip ? "a map that is there, with datacenters" : "datacenters");
        return NULL;
    }
    for (const struct node *n = s->node->first; n != NULL; n = n->next)
        if (!import__among(n->key, SETTINGS " dcmap map datacenters skip_first"))
            import__say(g->d, IMPORT_HAND, n->at, "'%s' has no counterpart, and is left out",
                        n->key);
    if (is_on(setting(g, s, "skip_first")))
        import__say(g->d, IMPORT_HAND, s->node->at,
                    "%s: skip_first has no counterpart, so clients get their first datacenter: "
                    "take it out of each list of regions",
                    label);
    for (const struct node *dc = first_of(all); dc != NULL; dc = next_of(all, dc)) {
        const struct scope own = {import__get(dcmap, dc->text), s};
        const char *site = import__textf(g->d, "%s-%s", label, dc->text);
        if (own.node != NULL)
            import__branch(g->d, sites,
                           (struct branch){.to = datacenter(g, &own, site), .label = dc->text});
        else if (!is_on(setting(g, s, "undefined_datacenters_ok")))
            import__say(g->d, IMPORT_ERROR, dcmap->at, "%s has no datacenter %s", label, dc->text);
    }
    if ((sites->has & (HAS_ADDRESS | HAS_CHECKS)) == (HAS_ADDRESS | HAS_CHECKS))
        import__once(g->d, s->node->at,
                     "gdnsd leaves a datacenter when either its IPv4 or its IPv6 servers are down; "
                     "gtm goes on using the family that is up");
    if (ret_sites != NULL)
        *ret_sites = sites;
    return map != NULL ? gdnsd__map(g, sites, map) : gdnsd__order(g->d, sites, all);
}

static struct choice *build(struct gdnsd *g, const char *plugin, const struct scope *s,
                            const char *label, struct choice **ret_sites)
{
    const struct scope v4 = {import__get(s->node, "addrs_v4"), s};
    const struct scope v6 = {import__get(s->node, "addrs_v6"), s};
    struct choice *c = NULL;

    if (g->depth >= IMPORT_DEPTH_MAX)
        import__say(g->d, IMPORT_ERROR, s->node->at, "%.80s refers to itself, or nests too deep",
                    label);
    if (import__failed(g->d))
        return NULL;
    g->depth++;
    if (v4.node != NULL || v6.node != NULL) {
        c = v4.node != NULL ? build(g, plugin, &v4, label, NULL) : NULL;
        c = import__both(g->d, c, v6.node != NULL ? build(g, plugin, &v6, label, NULL) : NULL);
    } else if (same(plugin, "simplefo")) {
        c = simplefo(g, s, label);
    } else if (same(plugin, "multifo") || same(plugin, "static")) {
        c = multifo(g, s, label);
    } else if (same(plugin, "weighted")) {
        c = weighted(g, s, label, false);
        scale_weights(c);
    } else if (same(plugin, "metafo") || same(plugin, "geoip")) {
        c = meta(g, same(plugin, "geoip"), s, label, ret_sites);
    } else {
        import__say(g->d, IMPORT_HAND, s->node->at, "plugin %s has no counterpart", plugin);
    }
    g->depth--;
    return c != NULL && c->count > 0 ? c : NULL;
}

static bool take_record(struct draft *d, void *ctx, const struct record *rec)
{
    struct gdnsd *g = ctx;

    if (strncmp(rec->owner, "_acme-challenge.", 16) == 0 && same(rec->type, "TXT"))
        import__once(d, rec->at,
                     "TXT records at _acme-challenge keep their TTL, where gdnsd uses "
                     "acme_challenge_dns_ttl. In place of gdnsdctl acme-dns-01, see "
                     "docs/reference/records.md");
    if (!import__among(rec->type, "DYNA DYNC"))
        return false;
    struct choice *c = refer(g, rec->at, rec->words[0]);
    if (import__confine(d, "the name", rec->owner))
        return true;
    if (c == NULL) {
        import__say(d, IMPORT_LOST, rec->at, "%s (%s): write records or a policy for it",
                    rec->owner, rec->words[0]);
        return true;
    }
    bool checked = (c->has & HAS_CHECKS) != 0;
    if (checked && rec->min_ttl_s != rec->ttl_s)
        import__once(d, rec->at,
                     "gtm's TTLs do not change with health: checked names get the MIN of MAX/MIN");
    import__name(
        d, g->zone, rec->owner,
        (struct name){.at = rec->at, .choice = c, .ttl_s = checked ? rec->min_ttl_s : rec->ttl_s});
    return true;
}

static void read_zone(struct gdnsd *g, struct zone_reader reader, const char *path)
{
    const struct place at = {path, 0};
    char *file = import__textf(g->d, "%s", import__base(path));

    for (char *p = strchr(file, '@'); p != NULL; p = strchr(p, '@'))
        *p = '/';
    reader.zone = import__domain(g->d, same(file, "ROOT_ZONE") ? "." : file, ".");
    if (reader.zone == NULL) {
        import__say(g->d, IMPORT_LOST, at, "this file is left out: its name is not that of a zone");
        return;
    }
    g->zone = import__zone(g->d, at, reader.zone);
    if (g->zone == NULL)
        return;
    import__zone_text(g->d, &reader, at, path, reader.zone);
    g->zone->text = reader.out;
    if (import__confine(g->d, "zone", file))
        gtm_map_remove(g->d->zones, reader.zone);
    else if (reader.signed_at.file != NULL)
        import__signed(g->d, g->zone, reader.signed_at);
}

static void list_resources(struct gdnsd *g, const struct node *plugin)
{
    bool nested = import__among(plugin->key, "metafo geoip");
    const struct node *list = nested ? import__get(plugin, "resources") : plugin;

    for (const struct node *n = list != NULL ? list->first : NULL; n != NULL; n = n->next) {
        if (is_setting(n))
            continue;
        struct resource *r = import__alloc(g->d, sizeof(*r));
        const char *key = import__textf(g->d, "%s!%s", plugin->key, n->key);
        *r = (struct resource){.plugin = plugin->key, .node = n, .top = plugin, .list = list};
        if (gtm_map_get(g->resources, key) != NULL)
            import__say(g->d, IMPORT_ERROR, n->at, "%s is there twice", key);
        import__put(g->d, g->resources, key, r);
    }
}

static void tell_rest(struct gdnsd *g, const struct node *options)
{
    const char *key;
    size_t it = 0;
    void *value;

    for (const struct node *n = options != NULL ? options->first : NULL; n != NULL; n = n->next)
        if (same(n->key, "edns_client_subnet") && !is_on(n))
            import__say(g->d, IMPORT_HAND, n->at,
                        "gtm steers by client subnets where it gets them");
        else if (!import__among(n->key, "zones_default_ttl min_ttl max_ttl max_ncache_ttl"))
            import__say(
                g->d, IMPORT_NOTE, n->at,
                "option %s is left out: settings of a single server belong in the node file",
                n->key);
    while (gtm_map_next(g->resources, &it, &key, &value)) {
        const struct resource *r = value;
        if (!r->used)
            import__say(g->d, IMPORT_NOTE, r->node->at, "no zone uses %s: it is left out", key);
        else
            import__once(g->d, r->node->at,
                         "the states that admin_state forces are not imported: set these overrides "
                         "again, with gtmctl endpoint up POOL/ENDPOINT or down");
    }
}

void import__gdnsd(struct draft *d, const char *const *args, size_t count)
{
    const struct place at = {args[0], 0};
    bool folder = d->files->look(args[0]) == IMPORT_FOLDER;
    struct gdnsd g = {.d = d,
                      .folder = folder ? args[0] : import__folder(d, args[0]),
                      .resources = import__map(d)};
    const char *path = folder ? import__join(d, g.folder, "config") : args[0];
    const struct node *top = folder && d->files->look(path) == IMPORT_ABSENT
                                 ? import__node(d, NULL, NODE_HASH, at)
                                 : import__vscf(d, at, path);
    const struct node *options = import__get(top, "options");

    (void)count;
    for (const struct node *n = top->first; n != NULL && !import__failed(d); n = n->next)
        if (!import__among(n->key, "options service_types plugins") ||
            import__get(top, n->key) != n)
            import__say(d, IMPORT_ERROR, n->at,
                        "expected options, service_types or plugins, once each, not '%s'", n->key);
    g.service_types = import__get(top, "service_types");
    g.plugins = import__get(top, "plugins");
    for (const struct node *n = g.plugins != NULL ? g.plugins->first : NULL; n != NULL; n = n->next)
        list_resources(&g, n);
    struct zone_reader reader = {.source = IMPORT_GDNSD,
                                 .ttl_s = number(d, options, "zones_default_ttl", 86400),
                                 .min_ttl_s = number(d, options, "min_ttl", 5),
                                 .max_ttl_s = number(d, options, "max_ttl", 3600000),
                                 .max_negative_ttl_s = number(d, options, "max_ncache_ttl", 10800),
                                 .take = take_record,
                                 .ctx = &g};
    if (import__failed(d))
        return;
    const struct node *zones = import__files(d, at, import__join(d, g.folder, "zones"));
    for (const struct node *n = zones->first; n != NULL; n = n->next)
        read_zone(&g, reader, n->text);
    tell_rest(&g, options);
}
