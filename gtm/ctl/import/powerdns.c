/* SPDX-License-Identifier: Apache-2.0
 *
 * Reads zones of PowerDNS, with their LUA and ALIAS records. See draft_int.h.
 */
#include "gtm/ctl/import/syntax_int.h"
#include "gtm/model/location.h"

#define BY_CHANCE                                                                                 \
    "%s: pickclosest needs to know where servers are, so for now they are picked at random. Put " \
    "each into a region with a 'location', and set 'steer: nearest'"

struct lua {
    struct draft *d;
    struct place at;
    const char *label, *why; /* why: it cannot be imported */
    unsigned has;            /* what the record's type takes */
};

/* Names are known before their zone is: pdnsutil does not print the SOA first. */
struct pending {
    const char *owner;
    struct name name;
    struct pending *next;
};
struct reading {
    struct zone *zone; /* NULL: it is left out */
    struct reading *next;
    struct pending *first, *last;
    struct gtm_map *fixed; /* "OWNER HAS" of plain A and AAAA records */
};

static struct choice *answer(struct lua *l, const struct node *n);

static struct choice *refuse(struct lua *l, const char *why)
{
    l->why = l->why != NULL ? l->why : why;
    return NULL;
}

static struct choice *server(struct lua *l, const struct node *n, struct checks checks)
{
    unsigned has = import__family(n->text);

    if (n->kind != NODE_TEXT || (has != 0 ? has : HAS_HOST) != l->has)
        return refuse(l, "a value does not fit the type of the record");
    return import__server(l->d, l->at, n->text, checks);
}

static struct choice *set_of(struct lua *l, enum choice_kind kind, const struct node *list,
                             struct checks checks, bool weights)
{
    struct choice *set = import__choice(l->d, kind, l->at, l->label);

    if (list == NULL || list->kind != NODE_LIST)
        return refuse(l, "a list of servers was expected");
    for (const struct node *n = list->first; n != NULL; n = n->next) {
        struct branch b = {.weight = 100};
        if (weights && (n->first == n->last || n->first->next != n->last ||
                        !import__number(n->first->text, UINT16_MAX, &b.weight)))
            return refuse(l, "pairs of a weight up to 65535 and a server were expected");
        b.to = server(l, weights ? n->last : n, checks);
        import__branch(l->d, set, b);
    }
    if (kind == CHOICE_STICKY)
        import__once(l->d, l->at,
                     "gtm uses a different hash, of the client's network, so users change their "
                     "server once, when gtm takes over");
    return set->count > 0 ? set : refuse(l, "a list is empty");
}

static const char *option(const struct node *options, const char *key, const char *otherwise)
{
    const struct node *n = import__get(options, key);

    return n != NULL ? n->text : otherwise;
}

/* PowerDNS follows redirects and searches the whole page; gtm does neither. */
static const char *expected(struct lua *l, unsigned port, unsigned status, const char *body)
{
    if (body != NULL) {
        import__say(l->d, IMPORT_HAND, l->at,
                    "%s: a healthy server counts as down if its page redirects, or has the text of "
                    "stringmatch beyond the first 64 KiB. Check both, and change the monitor's "
                    "'path' if need be",
                    l->label);
        return import__textf(l->d, "status: [%u], body: %s", status, import__yaml(l->d, body));
    }
    /* On port 80 a proxy often redirects to HTTPS, also while the application is dead. */
    import__say(l->d, port == 80 ? IMPORT_HAND : IMPORT_NOTE, l->at,
                "%s: a redirect counts as healthy even if its target is down, whereas PowerDNS "
                "follows it. If the page redirects, let the monitor ask for the target",
                l->label);
    return import__textf(l->d, "status: [%u, 301, 302, 303, 307, 308]", status);
}

static const char *url_keys(struct lua *l, const char *url, const struct node *options)
{
    bool tls = strncmp(url, "https://", 8) == 0;
    const char *body = option(options, "stringmatch", NULL);
    unsigned port = tls ? 443 : 80, status;

    if ((!tls && strncmp(url, "http://", 7) != 0) ||
        !import__number(option(options, "httpcode", "200"), 599, &status))
        return NULL;
    const char *rest = url + (tls ? 8 : 7), *path = rest + strcspn(rest, "/?#");
    char *host = import__copy(l->d, rest, (size_t)(path - rest)), *colon = strchr(host, ':');
    if (strpbrk(host, "@[") != NULL || (colon != NULL && !import__number(colon + 1, 65535, &port)))
        return NULL;
    host[strcspn(host, ":")] = 0;
    return import__textf(l->d, "kind: %s, port: %u, host: %s, path: %s%s, expect: {%s}",
                         tls ? "https" : "http", port, import__yaml(l->d, host),
                         import__path(l->d, l->at, path), tls ? ", tls: {insecure: true}" : "",
                         expected(l, port, status, body));
}

static const char *monitor(struct lua *l, const struct node *call, const struct node *options)
{
    const char *first = call->first->text, *keys = NULL;
    unsigned port, timeout_s = 2, interval_s = 5, fall = 1;
    bool url = same(call->text, "ifurlup");

    if (url)
        keys = url_keys(l, first, options);
    else if (import__number(first, UINT16_MAX, &port))
        keys = import__textf(l->d, "kind: tcp, port: %u", port);
    if (keys == NULL || !import__number(option(options, "timeout", "2"), 60, &timeout_s) ||
        !import__number(option(options, "interval", "5"), 3600, &interval_s) ||
        !import__number(option(options, "minimumFailures", "1"), 100, &fall)) {
        import__say(l->d, IMPORT_HAND, l->at,
                    "%s: the port, URL or options of the health check are not understood, so its "
                    "servers count as up until you add a monitor",
                    l->label);
        return NULL;
    }
    if (timeout_s > interval_s)
        import__say(l->d, IMPORT_NOTE, l->at, "%s is checked every %u s, since that is its timeout",
                    l->label, timeout_s);
    if (!same(option(options, "selector", "random"), option(options, "backupSelector", "random")))
        import__say(l->d, IMPORT_NOTE, l->at,
                    "%s: when all servers are down, gtm answers as if all were up, and PowerDNS by "
                    "its backupSelector '%s'. See 'all_down' in docs/reference/steering.md",
                    l->label, option(options, "backupSelector", "random"));
    for (const struct node *n = options != NULL ? options->first : NULL; n != NULL; n = n->next)
        if (!import__among(
                n->key,
                "selector backupSelector httpcode stringmatch timeout interval minimumFailures"))
            import__say(l->d, IMPORT_HAND, l->at,
                        "%s: the option %s has no counterpart, and is left out", l->label, n->key);
    return import__monitor(l->d, l->at, url ? "web" : import__textf(l->d, "port-%s", first),
                           import__textf(l->d, "%s, interval: %us, timeout: %us, fall: %u, rise: 1",
                                         keys, interval_s > timeout_s ? interval_s : timeout_s,
                                         timeout_s, fall > 0 ? fall : 1));
}

/* ifportup and ifurlup */
static struct choice *checked(struct lua *l, const struct node *call)
{
    const struct node *list = call->first->next, *options = list != NULL ? list->next : NULL;
    const char *selector = option(options, "selector", "random");
    struct checks checks = {.monitors = monitor(l, call, options)};
    enum choice_kind kind = same(selector, "all")      ? CHOICE_ALL
                            : same(selector, "hashed") ? CHOICE_STICKY
                                                       : CHOICE_ONE;

    if (list == NULL || (options != NULL && options->kind != NODE_LIST) ||
        !import__among(selector, "random all hashed pickclosest"))
        return refuse(l, "its servers or options are not understood");
    if (same(selector, "pickclosest"))
        import__say(l->d, IMPORT_HAND, l->at, BY_CHANCE, l->label);
    if (list->first == NULL || list->first->kind != NODE_LIST)
        return set_of(l, kind, list, checks, false);
    struct choice *order = import__choice(l->d, CHOICE_ORDER, l->at, l->label);
    for (const struct node *n = list->first; n != NULL; n = n->next)
        import__branch(l->d, order,
                       (struct branch){.to = set_of(l, kind, n, checks, false),
                                       .label = import__textf(l->d, "site-%zu", order->count + 1)});
    import__once(l->d, l->at,
                 "when all groups of a record are down, gtm answers from the first; PowerDNS "
                 "from any");
    return order;
}

/* A value or a list of them as a condition of a route. NULL: it is none. */
static const char *match(struct lua *l, const char *function, const struct node *values)
{
    const char *key = same(function, "netmask") ? "networks"
                      : same(function, "asnum") ? "asn"
                                                : function;
    struct gtm_buf *out = import__buf(l->d);
    unsigned number;

    if (values == NULL || !import__among(function, "netmask asnum country continent"))
        return NULL;
    for (const struct node *n = values->kind == NODE_LIST ? values->first : values; n != NULL;
         n = n != values ? n->next : NULL) {
        const char *code = import__upper(l->d, n->text);
        /* If no other is left, the validator refuses the route. */
        if (same(key, "country") && n->kind == NODE_TEXT && gtm_country_find(code) == NULL &&
            n != values && (n->next != NULL || out->len > 0)) {
            import__say(l->d, IMPORT_HAND, l->at,
                        "%s: '%s' is not a country of ISO 3166, and is left out", l->label,
                        n->text);
            continue;
        }
        const char *text = same(key, "networks") ? import__network(l->d, n->text, &number)
                           : !same(key, "asn")   ? import__yaml(l->d, code)
                           : import__number(code, UINT32_MAX, &number) ? code
                                                                       : NULL;
        if (text == NULL || n->kind != NODE_TEXT)
            return NULL;
        gtm_buf_addf(out, "%s%s", out->len > 0 ? ", " : "", text);
    }
    return out->len > 0 ? import__textf(l->d, "%s: [%s]", key, import__str(l->d, out)) : NULL;
}

/* condition NULL: everybody else. */
static void add_case(struct lua *l, struct choice *geo, const char *condition, struct choice *to)
{
    struct choice *order = import__choice(l->d, CHOICE_ORDER, l->at, l->label);
    struct branch b = {.to = to, .label = import__textf(l->d, "site-%zu", geo->count + 1)};

    import__branch(l->d, geo, b);
    import__branch(l->d, order, b);
    if (condition != NULL)
        import__route(l->d, l->at, geo, condition, order);
    geo->otherwise = order;
    if (to == NULL)
        refuse(l, "a case has no server left");
    import__once(l->d, l->at,
                 "gtm steers by the client's subnet (ECS) where a resolver sends it, PowerDNS only "
                 "with edns-subnet-processing. Locations come from geo.databases of the node file");
    if (to != NULL && (to->has & HAS_CHECKS) != 0)
        import__once(l->d, l->at,
                     "when all servers of a client's case are down, gtm takes those of another; "
                     "PowerDNS stays with the case");
}

static struct choice *view(struct lua *l, const struct node *cases)
{
    struct choice *geo = import__choice(l->d, CHOICE_GEO, l->at, l->label);
    const char *condition = NULL;

    for (const struct node *n = cases->first; n != NULL; n = n->next) {
        condition = match(l, "netmask", n->first);
        if (condition == NULL || n->first == NULL)
            return refuse(l, "pairs of networks and servers were expected");
        add_case(l, geo, condition,
                 set_of(l, CHOICE_ONE, n->first->next, (struct checks){0}, false));
    }
    if (condition == NULL)
        return refuse(l, "a list is empty");
    if (strstr(condition, "0.0.0.0/0") == NULL)
        import__say(l->d, IMPORT_HAND, l->at,
                    "%s: clients that are in none of the networks get the last case, where "
                    "PowerDNS gives them nothing. Make sure that this answer is not secret",
                    l->label);
    else if (strstr(condition, "::/0") == NULL)
        import__once(l->d, l->at,
                     "IPv6 clients that are in no network of a view get its last case, where "
                     "PowerDNS gives them nothing");
    return geo;
}

static struct choice *chain(struct lua *l, const struct node *call)
{
    struct choice *geo = import__choice(l->d, CHOICE_GEO, l->at, l->label);
    const struct node *n = call->first;

    for (; n != NULL && n->next != NULL; n = n->next->next) {
        const char *condition = n->kind == NODE_CALL ? match(l, n->text, n->first) : NULL;
        if (condition == NULL)
            return refuse(l, "a condition is not country, continent, netmask or asnum");
        add_case(l, geo, condition, answer(l, n->next));
    }
    add_case(l, geo, NULL, n != NULL ? answer(l, n) : refuse(l, "it has no 'else'"));
    return geo;
}

static struct choice *answer(struct lua *l, const struct node *n)
{
    static const struct {
        const char *name;
        enum choice_kind kind;
        bool weights;
    } picks[] = {{"all", CHOICE_ALL, false},           {"pickrandom", CHOICE_ONE, false},
                 {"pickwrandom", CHOICE_ONE, true},    {"pickhashed", CHOICE_STICKY, false},
                 {"pickwhashed", CHOICE_STICKY, true}, {"pickchashed", CHOICE_STICKY, true},
                 {"pickclosest", CHOICE_ONE, false}};
    const struct checks none = {0};

    if (n->kind != NODE_CALL)
        return n->kind == NODE_TEXT ? server(l, n, none) : set_of(l, CHOICE_ALL, n, none, false);
    if (same(n->text, "pickclosest"))
        import__say(l->d, IMPORT_HAND, l->at, BY_CHANCE, l->label);
    for (size_t i = 0; i < COUNT(picks); i++)
        if (same(n->text, picks[i].name))
            return set_of(l, picks[i].kind, n->first, none, picks[i].weights);
    if (n->first != NULL && import__among(n->text, "ifportup ifurlup"))
        return checked(l, n);
    if (n->first != NULL && import__among(n->text, "view if"))
        return same(n->text, "view") ? view(l, n->first) : chain(l, n);
    return refuse(l, import__textf(l->d, "%s() has no counterpart", n->text));
}

static struct choice *lua_record(struct draft *d, const struct record *rec)
{
    const char *type = rec->words[0];
    struct lua l = {d, rec->at, import__bare(d, rec->owner), NULL,
                    import__among(type, "A")      ? HAS_V4
                    : import__among(type, "AAAA") ? HAS_V6
                                                  : HAS_HOST};
    struct gtm_buf *code = import__buf(d);
    struct choice *choice = NULL;

    for (size_t i = 1; i < rec->count; i++) {
        size_t quoted = rec->words[i][0] == '"';
        if (!import__unescape(code, rec->words[i] + quoted, strlen(rec->words[i]) - 2 * quoted))
            refuse(&l, "it has a wrong escape");
    }
    const struct node *tree = import__lua(d, rec->at, import__str(d, code));
    if (!import__among(type, "A AAAA CNAME"))
        refuse(&l, "only A, AAAA and CNAME are imported");
    else
        choice = tree != NULL ? answer(&l, tree) : refuse(&l, "gtm runs no Lua");
    if (import__confine(d, "the name", rec->owner))
        return NULL;
    if (choice == NULL)
        refuse(&l, "it has no server left");
    if (l.why == NULL)
        return choice;
    import__say(d, IMPORT_LOST, rec->at, "%s LUA %s: %s. Write records or a policy for it",
                rec->owner, type, l.why);
    return NULL;
}

static bool take_record(struct draft *d, void *ctx, const struct record *rec)
{
    struct reading *r = ctx;
    struct name name = {.at = rec->at, .ttl_s = rec->ttl_s, .has = HAS_ADDRESS};

    if (import__among(rec->type, "A AAAA"))
        import__put(d, r->fixed,
                    import__textf(d, "%s %d", rec->owner, same(rec->type, "A") ? HAS_V4 : HAS_V6),
                    r);
    if (same(rec->type, "LUA"))
        name.choice = lua_record(d, rec);
    else if (same(rec->type, "ALIAS"))
        name.alias = import__domain(d, rec->words[0], rec->origin);
    if (name.choice == NULL && name.alias == NULL)
        return same(rec->type, "LUA");
    struct pending *p = import__alloc(d, sizeof(*p));
    *p = (struct pending){rec->owner, name, NULL};
    *(r->last != NULL ? &r->last->next : &r->first) = p;
    r->last = p;
    return true;
}

static bool is_served(const struct draft *d, const char *name)
{
    while (*name != 0 && gtm_map_get(d->zones, name) == NULL)
        name += strcspn(name, ".") + 1;
    return *name != 0;
}

static void add_name(struct draft *d, struct zone *zone, const struct reading *r,
                     const struct pending *p)
{
    unsigned has = p->name.choice != NULL ? p->name.choice->has : p->name.has;
    bool beside = false;

    for (unsigned family = HAS_V4; family <= HAS_V6; family++)
        beside |= (has & family) != 0 &&
                  gtm_map_get(r->fixed, import__textf(d, "%s %u", p->owner, family)) != NULL;
    if (import__relative(d, p->owner, zone->name) == NULL)
        import__say(d, IMPORT_NOTE, p->name.at, "%s is outside of its zone, and left out",
                    p->owner);
    else if (beside)
        import__say(d, IMPORT_LOST, p->name.at,
                    "%s also has plain records of this type, and only those are kept: put all its "
                    "servers into one pool",
                    p->owner);
    else if (p->name.alias != NULL && !is_served(d, p->name.alias))
        import__say(d, IMPORT_LOST, p->name.at,
                    "%s is an ALIAS of %s, and gtm resolves no names: give it addresses or a "
                    "CNAME, or import that zone in the same run",
                    p->owner, p->name.alias);
    else
        import__name(d, zone, p->owner, p->name);
}

static void read_zone(struct draft *d, struct reading *r, const char *path)
{
    const struct place at = {path, 0};
    struct zone_reader reader = {
        .source = IMPORT_POWERDNS, .ttl_s = 3600, .take = take_record, .ctx = r};
    const char *file = import__base(path), *dot = strrchr(file, '.');

    /* For files that say @ and have no $ORIGIN: example.com.zone, db.example.com. */
    if (dot != NULL && import__among(dot, ".zone .db .txt"))
        file = import__copy(d, file, (size_t)(dot - file));
    const char *origin = import__domain(d, file + (strncmp(file, "db.", 3) == 0 ? 3 : 0), ".");
    import__zone_text(d, &reader, at, path, origin != NULL ? origin : ".");
    if (reader.zone == NULL && !import__failed(d))
        import__say(d, IMPORT_ERROR, at, "there is no SOA record: is this a complete zone?");
    if (import__confine(d, "the file", path))
        return;
    struct zone *zone = reader.zone != NULL ? import__zone(d, at, reader.zone) : NULL;
    if (zone == NULL)
        return;
    zone->text = reader.out;
    if (reader.signed_at.file != NULL)
        import__signed(d, zone, reader.signed_at);
    r->zone = zone;
    import__once(
        d, at,
        "records do not tell whether PowerDNS signs a zone, edits its serial or lets others "
        "transfer it: look at pdnsutil show-zone. A signed zone stays valid only with its keys "
        "(gtmctl zone sign ZONE --import KEYFILE), or by the steps of docs/guides/dnssec-move.md");
}

void import__powerdns(struct draft *d, const char *const *args, size_t count)
{
    struct reading *first = NULL, **last = &first;

    for (size_t i = 0; i < count; i++)
        for (const struct node *n = import__files(d, (struct place){args[i], 0}, args[i])->first;
             n != NULL; n = n->next) {
            *last = import__alloc(d, sizeof(**last));
            (*last)->fixed = import__map(d);
            read_zone(d, *last, n->text);
            last = &(*last)->next;
        }
    for (const struct reading *r = first; r != NULL; r = r->next)
        for (const struct pending *p = r->first; p != NULL && r->zone != NULL; p = p->next)
            add_name(d, r->zone, r, p);
}
