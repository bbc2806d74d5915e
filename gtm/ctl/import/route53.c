/* SPDX-License-Identifier: Apache-2.0
 *
 * Record sets of Route 53: plain ones go into the zone file, routing policies and aliases become
 * names. See draft_int.h.
 */
#include "gtm/ctl/import/route53_int.h"

#include <math.h>
#include <stdlib.h>

#define OUTSIDE_TTL_S      60 /* as load balancers and CloudFront answer */
#define MULTIVALUE_ANSWERS 8

static struct choice *resolve(struct route53 *r, struct group *g);

static const char *alias_of(struct draft *d, const struct item *item)
{
    const char *text = gtm_json_str(gtm_json_get(item->json, "AliasTarget"), "DNSName", NULL);
    const char *name = text != NULL ? import__domain(d, route53__text(d, text), ".") : NULL;

    if (text != NULL && name == NULL)
        import__say(d, IMPORT_ERROR, item->at, "'%.80s' is not a domain name", text);
    return name;
}

static bool is_simple(const struct group *g)
{
    return g->first == g->last && gtm_json_get(g->first->json, "SetIdentifier") == NULL;
}

/* False after an error. */
static bool is_readable(struct draft *d, const struct item *item)
{
    const char *wrong = item->wrong, *role = gtm_json_str(item->json, "Failover", "PRIMARY");

    if (wrong == NULL && gtm_json_get(item->json, "TTL") == NULL &&
        gtm_json_first(gtm_json_get(item->json, "ResourceRecords")) != NULL)
        wrong = "TTL is missing";
    if (!import__among(role, "PRIMARY SECONDARY"))
        wrong = "Failover must be PRIMARY or SECONDARY";
    if (wrong != NULL)
        import__say(d, IMPORT_ERROR, item->at, "%s", wrong);
    return wrong == NULL;
}

static void take_ttl(struct draft *d, struct group *g, int64_t ttl_s)
{
    if (g->ttl_s != INT32_MAX && ttl_s != g->ttl_s)
        import__say(d, IMPORT_NOTE, g->first->at,
                    "%s %s: all answers get the shortest TTL of its record sets", g->name, g->type);
    if (ttl_s >= 0 && ttl_s < g->ttl_s)
        g->ttl_s = (unsigned)ttl_s;
}

static struct choice *values_of(struct route53 *r, struct group *g, const struct item *item,
                                const char *label, const char *check)
{
    struct choice *set = import__choice(r->d, CHOICE_ALL, item->at, label);
    const struct gtm_json *values = gtm_json_get(item->json, "ResourceRecords");

    if (!is_readable(r->d, item))
        return NULL;
    take_ttl(r->d, g, gtm_json_i64(item->json, "TTL", -1));
    EACH_ITEM(v, values) {
        const char *value = route53__text(r->d, gtm_json_str(v, "Value", ""));
        if (import__family(value) != (same(g->type, "A")      ? HAS_V4
                                      : same(g->type, "AAAA") ? HAS_V6
                                                              : 0))
            import__say(r->d, IMPORT_LOST, item->at,
                        "%s: '%.300s' is left out: it does not fit the type %s", g->name, value,
                        g->type);
        else
            import__branch(
                r->d, set,
                (struct branch){.to = route53__server(r, item->at, value, check), .weight = 100});
    }
    if (gtm_json_first(values) == NULL)
        import__say(r->d, IMPORT_ERROR, item->at, "%s has neither values nor an alias", g->name);
    return set->count > 0 ? set : NULL;
}

static struct choice *target_of(struct route53 *r, struct group *g, const struct item *item)
{
    struct draft *d = r->d;
    const char *alias = alias_of(d, item), *id = gtm_json_str(item->json, "SetIdentifier", NULL);
    const char *check = id != NULL ? gtm_json_str(item->json, "HealthCheckId", NULL) : NULL;
    const char *label = import__textf(d, "%s%s", g->name, id != NULL ? id : "");
    bool evaluate =
        gtm_json_bool(gtm_json_get(item->json, "AliasTarget"), "EvaluateTargetHealth", false);

    if (alias == NULL)
        return values_of(r, g, item, label, check);
    if (!is_readable(d, item))
        return NULL;
    struct group *to = route53__group(r, alias, g->type);
    if (to == NULL) {
        take_ttl(d, g, OUTSIDE_TTL_S);
        struct choice *server = route53__server(r, item->at, alias, check);
        if (server == NULL || !evaluate || id == NULL || check != NULL)
            return server;
        server->resolve = server->host != NULL;
        import__say(d, IMPORT_HAND, item->at,
                    "only AWS knows the health of %s, so nothing fails over from it until you give "
                    "its pool a monitor",
                    alias);
        return server;
    }
    if (is_simple(to) && alias_of(d, to->first) == NULL)
        return values_of(r, g, to->first, label, check);
    struct choice *choice = resolve(r, to);
    take_ttl(d, g, to->ttl_s);
    if (check != NULL)
        import__say(d, IMPORT_HAND, item->at,
                    "health check %s of an alias is left out: only the checks of %s count", check,
                    alias);
    else if (!evaluate && id != NULL && choice != NULL && (choice->has & HAS_CHECKS) != 0)
        import__say(d, IMPORT_NOTE, item->at,
                    "gtm leaves %s when all of it is down, as with EvaluateTargetHealth", alias);
    return choice;
}

static const char *geo_label(struct draft *d, const char *continent, const char *country,
                             const char *subdivision)
{
    if (*subdivision != 0)
        return import__textf(d, "subdivision-%s-%s", country, subdivision);
    if (*continent != 0)
        return import__textf(d, "continent-%s", continent);
    return same(country, "*") ? "default" : import__textf(d, "country-%s", country);
}

static void append(struct draft *d, struct choice *order, const struct choice *geo,
                   const char *label)
{
    for (size_t i = 0; i < geo->count; i++)
        if (same(geo->branches[i].label, label))
            import__branch(d, order, geo->branches[i]);
}

/* The smallest place that has a healthy record answers. */
static void add_routes(struct draft *d, struct choice *geo)
{
    static const char *const keys[] = {"subdivision", "country", "continent"};

    for (size_t k = 0; k < COUNT(keys); k++)
        for (size_t i = 0; i < geo->count; i++) {
            const char *label = geo->branches[i].label;
            if (strncmp(label, keys[k], strlen(keys[k])) != 0)
                continue;
            const char *code = label + strlen(keys[k]) + 1;
            const char *country = import__copy(d, code, strcspn(code, "-"));
            struct choice *order = import__choice(d, CHOICE_ORDER, geo->at, geo->label);
            import__branch(d, order, geo->branches[i]);
            if (k == 0)
                append(d, order, geo, geo_label(d, "", country, ""));
            if (k < 2 && *route53__continent(country) != 0)
                append(d, order, geo, geo_label(d, route53__continent(country), "", ""));
            append(d, order, geo, "default");
            import__route(d, geo->branches[i].to->at, geo,
                          import__textf(d, "%s: [%s]", keys[k], import__yaml(d, code)), order);
        }
    geo->otherwise = import__choice(d, CHOICE_ORDER, geo->at, geo->label);
    append(d, geo->otherwise, geo, "default");
    if (geo->otherwise->count == 0) {
        import__say(d, IMPORT_HAND, geo->at,
                    "%s has no default location, and gtm answers everybody: other clients get %s. "
                    "If they must be kept out, do it at the servers",
                    geo->label, geo->branches[0].label);
        import__branch(d, geo->otherwise, geo->branches[0]);
    }
    import__once(d, geo->at,
                 "when a client's location and those around it are down, gtm takes any other that "
                 "is up. States need a City database in geo.databases of the node file");
}

static bool place_branch(struct draft *d, const struct item *item, struct branch *b)
{
    const struct gtm_json *near = gtm_json_get(item->json, "GeoProximityLocation");
    const struct gtm_json *point = gtm_json_get(near, "Coordinates");

    if (gtm_json_i64(near, "Bias", 0) != 0)
        import__say(d, IMPORT_HAND, item->at,
                    "Bias has no counterpart: move the region's 'location', or use 'steer: geo'");
    if (near == NULL)
        import__once(
            d, item->at,
            "latency records go by distance: with times of your own, use 'steer: latency'");
    b->placed = true;
    if (point == NULL)
        return route53__place(
            gtm_json_str(item->json, "Region", gtm_json_str(near, "AWSRegion", "")), b);
    b->latitude = strtod(gtm_json_str(point, "Latitude", "nan"), NULL);
    b->longitude = strtod(gtm_json_str(point, "Longitude", "nan"), NULL);
    return fabs(b->latitude) <= 90 && fabs(b->longitude) <= 180;
}

/* CHOICE_SERVER: none that gtm has. */
static enum choice_kind kind_of(const struct gtm_json *json)
{
    static const struct {
        const char *key;
        enum choice_kind kind;
    } kinds[] = {{"Failover", CHOICE_ORDER},  {"Weight", CHOICE_ONE},
                 {"Region", CHOICE_NEAR},     {"GeoProximityLocation", CHOICE_NEAR},
                 {"GeoLocation", CHOICE_GEO}, {"MultiValueAnswer", CHOICE_ALL}};

    for (size_t i = 0; i < COUNT(kinds); i++)
        if (gtm_json_get(json, kinds[i].key) != NULL)
            return kinds[i].kind;
    return CHOICE_SERVER;
}

static void add_branch(struct route53 *r, struct group *g, struct choice *c,
                       const struct item *item)
{
    const struct gtm_json *place = gtm_json_get(item->json, "GeoLocation");
    int64_t weight = gtm_json_i64(item->json, "Weight", 100);
    struct branch b = {.to = target_of(r, g, item),
                       .label = gtm_json_str(item->json, "SetIdentifier", ""),
                       .weight = (unsigned)weight};

    if (kind_of(item->json) != c->kind || weight < 0 || weight > UINT16_MAX)
        import__say(r->d, IMPORT_ERROR, item->at,
                    "%s mixes routing policies, or has a wrong weight", g->name);
    if (c->kind == CHOICE_ORDER)
        b.label = import__among(gtm_json_str(item->json, "Failover", ""), "PRIMARY") ? "primary"
                                                                                     : "secondary";
    if (c->kind == CHOICE_GEO)
        b.label = geo_label(r->d, gtm_json_str(place, "ContinentCode", ""),
                            gtm_json_str(place, "CountryCode", ""),
                            gtm_json_str(place, "SubdivisionCode", ""));
    if (c->kind == CHOICE_NEAR && !place_branch(r->d, item, &b)) {
        import__say(r->d, IMPORT_HAND, item->at,
                    "%s: the location of '%s' is not known: set its region's 'location'", g->name,
                    b.label);
        b.latitude = b.longitude = 0;
    }
    import__branch(r->d, c, b);
}

static struct choice *policy_of(struct route53 *r, struct group *g)
{
    struct choice *c =
        import__choice(r->d, kind_of(g->first->json), g->first->at, import__bare(r->d, g->name));
    bool weights = false;

    if (c->kind == CHOICE_SERVER)
        return NULL;
    c->answers = MULTIVALUE_ANSWERS;
    for (const struct item *item = g->first; item != NULL; item = item->next)
        add_branch(r, g, c, item);
    if (c->count == 0 || import__failed(r->d))
        return NULL;
    for (size_t i = 0; i < c->count; i++)
        weights |= c->branches[i].weight > 0;
    for (size_t i = 0; i < c->count && !weights; i++)
        c->branches[i].weight = 100; /* all 0 means equal shares there */
    if (c->kind == CHOICE_ORDER && c->count == 2 && same(c->branches[1].label, "primary")) {
        struct branch secondary = c->branches[0];
        c->branches[0] = c->branches[1];
        c->branches[1] = secondary;
    }
    if (c->kind == CHOICE_GEO)
        add_routes(r->d, c);
    return c;
}

/* NULL: it has no counterpart. */
static struct choice *resolve(struct route53 *r, struct group *g)
{
    if (r->depth >= IMPORT_DEPTH_MAX)
        import__say(r->d, IMPORT_ERROR, g->first->at, "the aliases of %s form a loop", g->name);
    if (g->done || import__failed(r->d))
        return g->choice;
    r->depth++;
    g->ttl_s = INT32_MAX;
    g->choice = is_simple(g) ? target_of(r, g, g->first) : policy_of(r, g);
    r->depth--;
    g->done = !import__failed(r->d); /* else its next user is told, too */
    if (!g->done)
        g->choice = NULL;
    else if (g->choice == NULL && (is_simple(g) || kind_of(g->first->json) != CHOICE_SERVER))
        import__say(r->d, IMPORT_LOST, g->first->at,
                    "%s %s has no target left: write records or a policy for it", g->name, g->type);
    else if (g->choice == NULL)
        import__say(r->d, IMPORT_LOST, g->first->at,
                    "%s %s: its routing is not in these records (by IP address, or a traffic "
                    "policy). Write a policy; 'steer: geo' matches networks",
                    g->name, g->type);
    return g->choice;
}

/* The data of a record, with the names in it absolute, as Route 53 takes them. */
static const char *data_of(struct draft *d, const char *type, const char *value)
{
    unsigned names = import__among(type, "CNAME NS PTR")    ? 1
                     : import__among(type, "MX HTTPS SVCB") ? 2
                     : same(type, "SOA")                    ? 3
                     : same(type, "SRV")                    ? 8
                                                            : 0; /* a bit for each word */
    const char *p = route53__text(d, value), *out = "";

    for (; names != 0 && *(p += strspn(p, " ")) != 0; names >>= 1) {
        size_t len = strcspn(p, " ");
        out = import__textf(d, "%s%s%.*s%s", out, *out != 0 ? " " : "", (int)len, p,
                            (names & 1) != 0 && p[len - 1] != '.' ? "." : "");
        p += len;
    }
    if (same(type, "NAPTR") && *p != 0 && p[strlen(p) - 1] != '.')
        return import__textf(d, "%s.", p);
    return *out != 0 ? import__textf(d, "%s%s", out, p) : p;
}

/* Would a zone file read all of it as data, and end the record with it? */
static bool is_quoted_well(const char *data)
{
    bool quoted = false;

    for (const char *p = data; *p != 0; p++) {
        quoted = quoted != (*p == '"');
        if (*p == '\\' ? *++p == 0 : !quoted && strchr(";()", *p) != NULL)
            return false;
    }
    return !quoted;
}

static void add_record(struct draft *d, const struct group *g, int64_t ttl_s, const char *type,
                       const char *data)
{
    const char *what = import__textf(d, "%s %s %s", g->name, type, data);
    const struct entry *entry = import__entry(d, ENTRY_RECORD, g->first->at, what, NULL);

    if (!is_quoted_well(data) || (import__among(type, "TXT SPF") && *data != '"')) {
        import__say(d, IMPORT_LOST, g->first->at, "%.300s is left out: a quotation mark is missing",
                    what);
    } else if (entry != NULL) {
        import__mark(g->zone->text, entry);
        gtm_buf_addf(g->zone->text, "%-23s %6lld IN %-5s %s\n",
                     import__relative(d, g->name, g->zone->name), (long long)ttl_s, type, data);
    }
}

static void add_records(struct draft *d, const struct group *g, const struct item *item)
{
    const struct gtm_json *values = gtm_json_get(item->json, "ResourceRecords");

    if (!is_readable(d, item))
        return;
    if (gtm_json_first(values) == NULL)
        import__say(
            d, IMPORT_LOST, item->at,
            "%s %s has no values here (a traffic policy?): write records or a policy for it",
            g->name, g->type);
    EACH_ITEM(v, values)
        add_record(d, g, gtm_json_i64(item->json, "TTL", 0), g->type,
                   data_of(d, g->type, gtm_json_str(v, "Value", "")));
    if (same(g->type, "DS"))
        import__secured(d, g->name, item->at);
    if (same(g->type, "SOA"))
        import__once(d, item->at,
                     "NS and SOA still name the servers of Route 53: change them when the zone "
                     "moves. Records do not tell whether a zone is signed or private: ask aws "
                     "route53 get-dnssec and get-hosted-zone. A signed zone stays valid only by "
                     "the steps of docs/guides/dnssec-move.md, since Route 53 exports no keys");
}

/* Types that no policy answers here. */
static void add_other(struct route53 *r, const struct group *g)
{
    const struct group *from = g;

    for (unsigned i = 0; i < IMPORT_DEPTH_MAX && from != NULL && is_simple(from); i++) {
        const char *alias = alias_of(r->d, from->first);
        if (alias == NULL) {
            import__say(r->d, IMPORT_NOTE, g->first->at, "%s %s is now a copy of %s, not an alias",
                        g->name, g->type, from->name);
            add_records(r->d, g, from->first);
            return;
        }
        from = route53__group(r, alias, g->type);
    }
    import__say(r->d, IMPORT_LOST, g->first->at,
                "%s %s: only A, AAAA and CNAME are imported with a routing policy or an alias to "
                "elsewhere. Write its records into the zone file",
                g->name, g->type);
}

/* Lets the hosts below a choice answer with their addresses of the family. */
static void resolve_hosts(struct draft *d, struct choice *c, unsigned family)
{
    if ((c->has & HAS_HOST) == 0 || (c->families & family) != 0)
        return;
    c->families |= family;
    for (size_t i = 0; i < c->count; i++)
        resolve_hosts(d, c->branches[i].to, family);
    if (c->kind != CHOICE_SERVER)
        return;
    c->resolve = true;
    import__once(d, c->at,
                 "gtm looks up the addresses of an alias's target itself, with each node's "
                 "'resolver'. An internal load balancer also needs 'allow_networks' "
                 "(docs/guides/load-balancers.md)");
}

/* A or AAAA with targets elsewhere. A CNAME lets each user's resolver look them up, which is better
 * for a CDN, but it cannot stand beside addresses or other records. */
static bool needs_addresses(struct route53 *r, const struct group *g, struct group *other)
{
    return gtm_map_get(r->others, g->name) != NULL || (g->choice->has & HAS_ADDRESS) != 0 ||
           (other != NULL && resolve(r, other) != NULL && (other->choice->has & HAS_ADDRESS) != 0);
}

/* False: the CNAME of the name's A answers for it. */
static bool becomes_cname(struct route53 *r, const struct group *g, struct group *other)
{
    bool both = other != NULL && resolve(r, other) != NULL;

    if (both && same(g->type, "AAAA"))
        import__say(r->d, IMPORT_NOTE, g->first->at, "%s AAAA follows the CNAME of its A", g->name);
    else
        import__say(r->d, IMPORT_NOTE, g->first->at,
                    "%s: its alias becomes a CNAME, which answers for every type", g->name);
    return !both || same(g->type, "A");
}

static void add_group(struct route53 *r, struct group *g)
{
    struct draft *d = r->d;
    const char *alias = is_simple(g) ? alias_of(d, g->first) : NULL;
    bool cname = same(g->type, "CNAME");

    if (import__failed(d))
        return;
    if (is_simple(g) && alias == NULL) {
        add_records(d, g, g->first);
        return;
    }
    if (!import__among(g->type, "A AAAA CNAME")) {
        add_other(r, g);
        return;
    }
    struct name name = {.at = g->first->at, .choice = resolve(r, g)};
    struct group *other =
        cname ? NULL : route53__group(r, g->name, same(g->type, "A") ? "AAAA" : "A");
    name.ttl_s = g->ttl_s;
    if (name.choice == NULL)
        return;
    bool hosts = !cname && (name.choice->has & HAS_HOST) != 0;
    if (hosts && needs_addresses(r, g, other)) {
        name.resolved = same(g->type, "A") ? HAS_V4 : HAS_V6;
        resolve_hosts(d, name.choice, name.resolved);
    }
    if ((hosts && name.resolved == 0 && !becomes_cname(r, g, other)) || import__failed(d))
        return;
    if (name.choice->kind == CHOICE_SERVER && name.resolved == 0) {
        add_record(d, g, g->ttl_s, "CNAME", import__textf(d, "%s.", name.choice->host));
        return;
    }
    /* gtm has no alias of a wildcard, so such a name shares the wildcard's policy. */
    if (alias != NULL && *alias != '*' && (name.choice->has & HAS_ADDRESS) != 0 &&
        (other == NULL || (is_simple(other) && same(alias_of(d, other->first), alias))))
        name = (struct name){.at = name.at, .alias = alias, .has = name.choice->has & HAS_ADDRESS};
    import__name(d, g->zone, g->name, name);
}

void import__route53(struct draft *d, const char *const *args, size_t count)
{
    struct route53 r = {
        .d = d, .checks = import__map(d), .groups = import__map(d), .others = import__map(d)};
    const char *key;
    size_t it = 0;
    void *group;

    route53__read(&r, args, count);
    if (import__failed(d))
        return;
    while (gtm_map_next(r.groups, &it, &key, &group)) {
        struct group *g = group;
        add_group(&r, g);
        (void)import__confine(d, g->name, g->type);
    }
}
