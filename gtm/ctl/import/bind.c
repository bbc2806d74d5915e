/* SPDX-License-Identifier: Apache-2.0
 *
 * Reads named.conf and its zones. A permission that cannot be said exactly is made narrower or left
 * out, never wider. See draft_int.h.
 */
#include "dns/wire/tsig.h"
#include "gtm/ctl/import/syntax_int.h"

#include <ctype.h>
#include <stdio.h>

#define STEPS_MAX 100000 /* through the lists that one statement refers to */
/* For a grant without types, which in BIND allows all but NS and those that gtm keeps anyway. */
#define USUAL_TYPES "A, AAAA, CAA, CNAME, HTTPS, MX, NAPTR, PTR, SRV, SSHFP, SVCB, TLSA, TXT"
/* A rule without names would let its key transfer the zone, too. */
#define ALL_NAMES ", names: [\"@\", \"*\"]"
#define INHERITED                                                                           \
    "allow-transfer allow-update also-notify notify allow-query dnssec-policy auto-dnssec " \
    "masterfile-format allow-query-on"

struct bind {
    struct draft *d;
    const char *folder;
    struct gtm_map *named;     /* "key NAME", "acl NAME", "list NAME", "server ADDRESS" */
    struct gtm_map *inherited; /* statements of the options and the view */
    size_t steps;
};

/* Whom a list of addresses and keys lets in. */
struct allowed {
    struct gtm_buf *networks;
    struct gtm_map *has; /* the networks, as import__network writes them */
    struct node keys;
    bool any, none, unclear;
};

static const struct node *block_of(const struct node *statement)
{
    const struct node *n = statement != NULL ? statement->first : NULL;

    while (n != NULL && n->kind != NODE_LIST)
        n = n->next;
    return n;
}

static const struct node *inside(const struct node *statement)
{
    const struct node *block = block_of(statement);

    return block != NULL ? block->first : NULL;
}

/* The word behind one of these words of a statement: port 53. */
static const char *behind(const struct node *statement, const char *word, const char *otherwise)
{
    for (const struct node *n = statement->first; n != NULL && n->next != NULL; n = n->next)
        if (import__among(n->text, word))
            return n->next->text;
    return otherwise;
}

static const char *text_of(const struct node *statement)
{
    return statement != NULL ? statement->text : "";
}

static const struct node *setting(const struct bind *b, const struct node *zone, const char *key)
{
    const struct node *own = import__get(block_of(zone), key);

    return own != NULL ? own : gtm_map_get(b->inherited, key);
}

static const char *id_of(struct draft *d, const char *kind, const char *name)
{
    const char *domain = same(kind, "key") ? import__domain(d, name, ".") : NULL;

    return import__textf(d, "%s %s", kind, domain != NULL ? domain : import__lower(d, name));
}

static const struct node *named(struct bind *b, const char *kind, const char *name)
{
    return gtm_map_get(b->named, id_of(b->d, kind, name));
}

/* The key's name in YAML; it is written when it is first used. NULL: it cannot be used. */
static const char *key(struct bind *b, struct place at, const char *name)
{
    struct draft *d = b->d;
    const struct node *statement = named(b, "key", name);
    const char *domain = import__domain(d, name, "."), *id = id_of(d, "key", name);
    const char *algorithm = text_of(import__get(block_of(statement), "algorithm"));
    const char *yaml = gtm_map_get(d->known, id);

    if (yaml != NULL)
        return yaml;
    if (statement == NULL || domain == NULL) {
        import__say(d, IMPORT_ERROR, at, "there is no key '%s': is an include missing?", name);
        return NULL;
    }
    if (!import__among(algorithm, "hmac-sha1 hmac-sha224 hmac-sha256 hmac-sha384 hmac-sha512")) {
        import__say(d, IMPORT_HAND, statement->at,
                    "key %s: gtm does not support %s, so everything that needs this key is left "
                    "out. Create a key with hmac-sha256, on both sides",
                    name, algorithm);
        return NULL;
    }
    struct gtm_buf *secret = import__buf(d);
    for (const char *p = text_of(import__get(block_of(statement), "secret")); *p != 0; p++)
        if (!isspace((unsigned char)*p))
            gtm_buf_addc(secret, *p);
    struct gtm_error err = {0};
    if (dns_tsig_key_init(&(struct dns_tsig_key){0}, domain, 0, import__str(d, secret), secret->len,
                          &err) != GTM_OK) {
        import__say(d, IMPORT_HAND, statement->at, "key %s is left out, with all that needs it: %s",
                    name, err.text);
        return NULL;
    }
    const struct entry *entry = import__entry(d, ENTRY_KEY, statement->at, id, NULL);
    if (entry == NULL)
        return NULL;
    import__mark(d->keys, entry);
    gtm_buf_addc(secret, '\n');
    const char *path = import__textf(d, "secrets/%s", import__unique(d, "secret", domain));
    import__output(d, path, secret, true);
    yaml = import__yaml(d, import__bare(d, domain));
    gtm_buf_addf(d->keys, "  - {name: %s, algorithm: hmac-sha%s, secret: {file: %s}}\n", yaml,
                 algorithm + strlen("hmac-sha"), path);
    import__put(d, d->known, id, yaml);
    return yaml;
}

static bool may_go_on(struct bind *b, struct place at, unsigned depth)
{
    if (depth > IMPORT_DEPTH_MAX || ++b->steps > STEPS_MAX)
        import__say(b->d, IMPORT_ERROR, at, "this list refers to itself, or is too long");
    return !import__failed(b->d);
}

static void add_network(struct draft *d, struct allowed *a, const char *network)
{
    gtm_buf_addf(a->networks, "%s%s", a->networks->len > 0 ? ", " : "", network);
    a->has = a->has != NULL ? a->has : import__map(d);
    import__put(d, a->has, network, d);
}

static void collect(struct bind *b, const struct node *list, struct allowed *a, unsigned depth)
{
    for (const struct node *n = inside(list); n != NULL && may_go_on(b, n->at, depth);
         n = n->next) {
        unsigned bits;
        const char *network = import__network(b->d, n->key, &bits);
        const char *name = same(n->key, "key") ? key(b, n->at, n->text) : NULL;
        a->unclear |= a->none && !same(n->key, "none"); /* it is !any, and the first match counts */
        a->none |= same(n->key, "none");
        if (same(n->key, "localhost")) {
            import__once(b->d, n->at,
                         "localhost stands for loopback, not for the host's addresses");
            add_network(b->d, a, "127.0.0.1/32");
            network = "\"::1/128\"";
        }
        if (network != NULL)
            add_network(b->d, a, network);
        else if (name != NULL)
            import__node(b->d, &a->keys, NODE_TEXT, n->at)->text = name;
        else if (same(n->key, "any"))
            a->any = true;
        else if (import__among(n->key, "! localnets geoip"))
            a->unclear = true;
        else if (n->first->kind == NODE_LIST)
            collect(b, n, a, depth + 1);
        else if (named(b, "acl", n->key) != NULL)
            collect(b, named(b, "acl", n->key), a, depth + 1);
        else if (!import__among(n->key, "none key"))
            import__say(b->d, IMPORT_ERROR, n->at, "there is no acl '%s': is an include missing?",
                        n->key);
    }
}

static struct allowed allowed(struct bind *b, const struct node *list)
{
    struct allowed a = {.networks = import__buf(b->d)};

    b->steps = 0;
    collect(b, list, &a, 0);
    return a;
}

/* signer: as key() returns it, or NULL. */
static bool lets_in(struct draft *d, const struct allowed *a, const char *address,
                    const char *signer)
{
    unsigned all = import__family(address) == HAS_V4 ? 32 : 128, unused;
    bool in = a->any;

    for (const struct node *n = a->keys.first; n != NULL && !in; n = n->next)
        in = same(n->text, signer);
    for (unsigned bits = 0; bits <= all && a->has != NULL && !in; bits++) {
        char text[64];
        snprintf(text, sizeof(text), "%s/%u", address, bits);
        in = gtm_map_get(a->has, import__network(d, text, &unused)) != NULL;
    }
    return in && !a->unclear;
}

/* An item of one of a zone's lists; keys: YAML, without the braces. */
static void add_rule(struct draft *d, struct gtm_buf *out, struct place at, const char *keys)
{
    const char *rule = import__textf(d, "{%s}", keys);
    const char *id = import__textf(d, "rule %p %s", (void *)out, keys);
    const struct entry *entry = import__entry(d, ENTRY_RULE, at, rule, NULL);

    if (entry == NULL || gtm_map_get(d->known, id) != NULL)
        return;
    import__put(d, d->known, id, d);
    import__mark(out, entry);
    gtm_buf_addf(out, "      - %s\n", rule);
}

/* only: NULL, or who may transfer the zone, which all 'secondaries' may. */
static void add_peers(struct bind *b, struct gtm_buf *out, const struct node *list,
                      const struct allowed *only, const char *port, const char *signer,
                      unsigned depth)
{
    port = behind(list, "port", port);
    for (const struct node *n = inside(list); n != NULL && may_go_on(b, n->at, depth);
         n = n->next) {
        const struct node *keys = import__get(block_of(named(b, "server", n->key)), "keys");
        const char *usual = inside(keys) != NULL ? inside(keys)->key : keys ? keys->text : NULL;
        const char *name = behind(n, "key", signer != NULL ? signer : usual);
        unsigned number = 53;
        if (behind(n, "tls", NULL) != NULL)
            import__say(b->d, IMPORT_HAND, n->at, "gtm reaches %s without TLS: check its port",
                        n->key);
        if (named(b, "list", n->key) != NULL) {
            add_peers(b, out, named(b, "list", n->key), only, port, name, depth + 1);
        } else if (import__family(n->key) == 0 ||
                   !import__number(behind(n, "port", port), UINT16_MAX, &number)) {
            import__say(b->d, IMPORT_HAND, n->at,
                        "'%s' is left out: it is neither a server with a port nor a list", n->key);
        } else if (name != NULL && (name = key(b, n->at, name)) == NULL) {
            continue;
        } else if (only != NULL && !lets_in(b->d, only, n->key, name)) {
            import__say(b->d, IMPORT_HAND, n->at,
                        "%s is not notified: as one of 'secondaries' it could transfer in a way "
                        "that allow-transfer does not name. Add it there, with its key",
                        n->key);
        } else {
            add_rule(b->d, out, n->at,
                     import__textf(b->d, "address: %s%s%s%s", import__yaml(b->d, n->key),
                                   number != 53 ? import__textf(b->d, ", port: %u", number) : "",
                                   name != NULL ? ", key: " : "", name != NULL ? name : ""));
        }
    }
}

static struct gtm_buf *peers(struct bind *b, const struct node *list, const struct allowed *only)
{
    const struct node *port = gtm_map_get(b->inherited, "port");
    struct gtm_buf *out = import__buf(b->d);

    b->steps = 0;
    if (list != NULL)
        add_peers(b, out, list, only, port != NULL ? port->text : "53", NULL, 0);
    return out;
}

static void add_list(struct draft *d, struct zone *zone, const char *key, struct gtm_buf *lines)
{
    const struct entry *entry = import__entry(
        d, ENTRY_RULE, zone->at, import__textf(d, "'%s' of zone %s", key, zone->name), NULL);

    if (entry != NULL && (lines->len > 0 || lines->failed)) {
        import__mark(zone->keys, entry);
        gtm_buf_addf(zone->keys, "    %s:\n", key);
        import__append(d, zone->keys, lines);
    }
    gtm_buf_fini(lines);
}

static void add_transfers(struct bind *b, struct zone *zone, const struct node *statement)
{
    struct draft *d = b->d;
    const struct node *list = setting(b, statement, "allow-transfer");
    const struct node *also = setting(b, statement, "also-notify");
    const char *notify = text_of(setting(b, statement, "notify"));
    struct allowed a = allowed(b, list);
    struct gtm_buf *rules = import__buf(d);

    a.unclear |= list != NULL && behind(list, "transport port", NULL) != NULL;
    if (list == NULL)
        import__once(d, statement->at,
                     "without allow-transfer BIND before 9.20 lets anybody transfer a zone, but "
                     "gtm lets nobody: name your secondaries in 'secondaries'");
    else if (a.unclear)
        import__say(d, IMPORT_HAND, list->at,
                    "allow-transfer with '!', a 'none' before others, localnets, geoip, a port or "
                    "a transport is left out: list who may transfer in 'transfer'");
    else if (a.any || a.networks->len > 0)
        gtm_buf_addf(rules, "      - {networks: [%s]}\n",
                     a.any ? "0.0.0.0/0, \"::/0\"" : import__str(d, a.networks));
    for (const struct node *n = a.keys.first; n != NULL && !a.unclear; n = n->next)
        gtm_buf_addf(rules, "      - {key: %s}\n", n->text);
    if (!import__among(notify, "no false explicit"))
        import__once(d, statement->at,
                     "BIND also notifies the servers in a zone's NS records, but gtm notifies only "
                     "'secondaries': add those that should learn of changes at once");
    if (also != NULL && !import__among(notify, "no false"))
        add_list(d, zone, "secondaries", peers(b, also, list != NULL ? &a : NULL));
    add_list(d, zone, "transfer", rules);
}

/* Which names a rule grants, as YAML. NULL: it has no counterpart. */
static const char *granted(struct draft *d, const struct zone *zone, const char *kind,
                           const char *name)
{
    const char *domain = import__domain(d, name, ".");
    const char *own = domain != NULL ? import__relative(d, domain, zone->name) : NULL;

    if (same(kind, "zonesub") || (same(kind, "subdomain") && same(own, "@")))
        return ALL_NAMES;
    if (own == NULL || (strchr(own, '*') != NULL) != same(kind, "wildcard"))
        return NULL;
    if (import__among(kind, "name self wildcard"))
        return import__textf(d, ", names: [%s]", import__yaml(d, own));
    if (!import__among(kind, "subdomain selfsub"))
        return NULL;
    return import__textf(d, ", names: [%s, %s]", import__yaml(d, own),
                         import__yaml(d, import__textf(d, "*.%s", own)));
}

/* grant KEY KIND [NAME] [TYPE...] */
static bool add_grant(struct bind *b, struct gtm_buf *out, const struct zone *zone,
                      const struct node *rule)
{
    const struct node *kind = rule->first->next != NULL ? rule->first->next->next : NULL;
    const struct node *types = kind != NULL ? kind->next : NULL;
    const char *name = rule->text, *list = NULL;

    if (kind == NULL || named(b, "key", rule->text) == NULL)
        return false;
    const char *how = import__lower(b->d, kind->text);
    if (!same(how, "zonesub") && types != NULL) {
        name = strncmp(how, "self", 4) == 0 ? name : types->text;
        types = types->next;
    }
    const char *names = granted(b->d, zone, how, name);
    const char *signer = names != NULL ? key(b, rule->at, rule->text) : NULL;
    if (types == NULL && signer != NULL) {
        list = USUAL_TYPES;
        import__say(
            b->d, IMPORT_HAND, rule->at,
            "a grant without types forbids NS, so it gets a list of the usual types, and cannot "
            "delete all types of a name at once: change 'types' if it must be able to");
    }
    for (; types != NULL && !import__among(types->text, "ANY"); types = types->next) {
        if (strchr(types->text, '(') != NULL)
            return false;
        list = import__textf(b->d, "%s%s%s", list != NULL ? list : "", list != NULL ? ", " : "",
                             import__among(types->text, "DHCID")
                                 ? "TYPE49"
                                 : import__yaml(b->d, import__upper(b->d, types->text)));
    }
    if (signer != NULL)
        add_rule(b->d, out, rule->at,
                 import__textf(b->d, "key: %s%s%s", signer, names,
                               list != NULL && types == NULL
                                   ? import__textf(b->d, ", types: [%s]", list)
                                   : ""));
    return signer != NULL;
}

static void add_updates(struct bind *b, struct zone *zone, const struct node *statement)
{
    const struct node *policy = import__get(block_of(statement), "update-policy");
    const struct node *list = policy == NULL ? setting(b, statement, "allow-update") : NULL;
    struct allowed a = allowed(b, list);
    struct gtm_buf *rules = import__buf(b->d);

    if (list != NULL && (a.unclear || a.any || a.networks->len > 0))
        import__say(b->d, IMPORT_HAND, list->at,
                    "allow-update by address is left out: gtm accepts only signed updates. Give "
                    "the clients a key, and name it in 'updates'");
    for (const struct node *n = a.keys.first; n != NULL && !a.unclear; n = n->next)
        gtm_buf_addf(rules, "      - {key: %s" ALL_NAMES "}\n", n->text);
    if (policy != NULL && inside(policy) == NULL)
        import__say(b->d, IMPORT_HAND, policy->at,
                    "update-policy local has no counterpart: name a key in 'updates'");
    for (const struct node *n = inside(policy); n != NULL; n = n->next) {
        if (!same(n->key, "grant")) {
            import__say(b->d, IMPORT_HAND, n->at,
                        "'deny' has no counterpart, so the rules after it are left out, too: write "
                        "what is allowed in 'updates'");
            break;
        }
        if (!add_grant(b, rules, zone, n))
            import__say(b->d, IMPORT_HAND, n->at,
                        "this grant has no counterpart: write a rule with a key in 'updates'");
    }
    if (rules->len > 0)
        import__say(
            b->d, IMPORT_HAND, statement->at,
            "zone %s: updates change only records that updates have made. Remove the records that "
            "your programs own from the zone file, and let them write them again",
            statement->text);
    add_list(b->d, zone, "updates", rules);
}

static void read_primary(struct bind *b, struct zone *zone, const struct node *statement)
{
    struct draft *d = b->d;
    const struct node *file = import__get(block_of(statement), "file");
    const struct node *policy = setting(b, statement, "dnssec-policy");
    const struct node *automatic = setting(b, statement, "auto-dnssec");
    struct zone_reader reader = {
        .source = IMPORT_BIND, .zone = zone->name, .folder = b->folder, .ttl_s = 3600};

    if (file == NULL ||
        import__among(text_of(setting(b, statement, "masterfile-format")), "raw map")) {
        import__say(
            d, IMPORT_ERROR, statement->at,
            "zone %s has no zone file in text format: make one with named-compilezone -F text",
            statement->text);
        return;
    }
    const char *path = import__join(d, b->folder, file->text);
    const struct node *journal = import__get(block_of(statement), "journal");
    import__zone_text(d, &reader, file->at, path, zone->name);
    zone->text = reader.out;
    if (d->files->look(journal != NULL ? import__join(d, b->folder, journal->text)
                                       : import__textf(d, "%s.jnl", path)) != IMPORT_ABSENT)
        import__say(d, IMPORT_HAND, file->at,
                    "zone %s has a journal, whose records are not read: rndc sync -clean, then "
                    "import again",
                    statement->text);
    if (policy != NULL && !import__among(policy->text, "none insecure"))
        import__signed(d, zone, policy->at);
    if (policy != NULL && import__among(policy->text, "insecure"))
        import__say(
            d, IMPORT_HAND, policy->at,
            "zone %s is imported unsigned: wait until its DS has left the parent and all caches",
            statement->text);
    if (automatic != NULL && !same(automatic->text, "off"))
        import__signed(d, zone, automatic->at);
    if (reader.signed_at.file != NULL)
        import__signed(d, zone, reader.signed_at);
    add_updates(b, zone, statement);
}

static void read_secondary(struct bind *b, struct zone *zone, const struct node *statement)
{
    const struct node *list = import__get(block_of(statement), "primaries");
    const struct node *policy = setting(b, statement, "dnssec-policy");
    const struct node *file = import__get(block_of(statement), "file");
    struct gtm_buf *lines =
        peers(b, list != NULL ? list : import__get(block_of(statement), "masters"), NULL);

    if (lines->len == 0) {
        import__say(b->d, IMPORT_ERROR, statement->at,
                    "zone %s has no primary that gtm can query: add it with 'primaries'",
                    statement->text);
        return;
    }
    add_list(b->d, zone, "primaries", lines);
    if (policy != NULL && !import__among(policy->text, "none insecure"))
        import__signed(b->d, zone, policy->at);
    else
        import__secondary(b->d, zone,
                          file != NULL ? import__join(b->d, b->folder, file->text) : NULL);
}

static void tell_open(struct bind *b, const struct node *list)
{
    struct allowed a = allowed(b, list);

    if (list != NULL && (!a.any || a.unclear))
        import__say(b->d, IMPORT_HAND, list->at,
                    "%s has no counterpart: gtm answers whoever reaches it. Restrict access with "
                    "dns.listen or a firewall",
                    list->key);
}

static void read_zone(struct bind *b, const struct node *statement)
{
    const char *type = text_of(import__get(block_of(statement), "type"));
    const char *name = import__domain(b->d, statement->text, ".");
    const struct node *class = statement->first->next != NULL ? statement->first->next->next : NULL;
    bool primary = import__among(type, "primary master");

    if (name == NULL || class == NULL) {
        import__say(b->d, IMPORT_LOST, statement->at,
                    "this zone is left out: expected zone \"NAME\" { … };");
        return;
    }
    if ((!primary && !import__among(type, "secondary slave")) ||
        import__among(class->text, "CH CHAOS HS HESIOD")) {
        import__say(b->d, same(type, "hint") ? IMPORT_NOTE : IMPORT_LOST, statement->at,
                    "zone %s (%s) is left out: gtm serves primary and secondary zones of class "
                    "IN, and resolves nothing",
                    statement->text, *type != 0 ? type : "in-view: import that view");
        return;
    }
    struct zone *zone = import__zone(b->d, statement->at, name);
    if (zone == NULL)
        return;
    if (primary)
        read_primary(b, zone, statement);
    else
        read_secondary(b, zone, statement);
    add_transfers(b, zone, statement);
    tell_open(b, setting(b, statement, "allow-query"));
    tell_open(b, setting(b, statement, "allow-query-on"));
    if (import__confine(b->d, "zone", statement->text))
        gtm_map_remove(b->d->zones, name);
    for (const struct node *n = inside(statement); n != NULL; n = n->next)
        if (!import__among(n->key, INHERITED " type file journal primaries masters update-policy "
                                             "inline-signing key-directory"))
            import__say(b->d, IMPORT_NOTE, n->at, "%s has no counterpart, and is left out", n->key);
}

/* A statement of the file, the options or the view. */
static void learn(struct bind *b, const struct node *n)
{
    bool list = import__among(n->key, "primaries masters remote-servers");

    for (const struct node *o = inside(n); o != NULL && same(n->key, "server"); o = o->next)
        if (!same(o->key, "keys"))
            import__say(b->d, IMPORT_NOTE, o->at, "%s has no counterpart, and is left out", o->key);
    if (list || import__among(n->key, "key acl server"))
        import__put(b->d, b->named, id_of(b->d, list ? "list" : n->key, n->text), n);
    else if (import__among(n->key, INHERITED " port match-clients match-destinations"))
        import__put(b->d, b->inherited, n->key, n);
    else if (import__among(n->key, "catalog-zones response-policy dlz dyndb blackhole dns64 "
                                   "allow-new-zones forwarders allow-recursion") ||
             (same(n->key, "recursion") && import__among(n->text, "yes true")))
        import__say(b->d, IMPORT_HAND, n->at,
                    "%s has no counterpart: keep BIND for those who need it", n->key);
    else if (!import__among(n->key, "zone view options directory recursion"))
        import__say(b->d, IMPORT_NOTE, n->at,
                    "%s is left out: settings of a single server belong in the node file", n->key);
}

static const struct node *choose_view(struct draft *d, const struct node *top, const char *wish)
{
    const struct node *chosen = NULL;
    struct gtm_buf *names = import__buf(d);
    size_t views = 0;

    for (const struct node *n = top->first; n != NULL; n = n->next) {
        if (!same(n->key, "view"))
            continue;
        gtm_buf_addf(names, "%s%s", views++ > 0 ? ", " : "", n->text);
        if (wish == NULL || same(n->text, wish))
            chosen = n;
        else
            import__say(d, IMPORT_HAND, n->at,
                        "view %s is not imported: its clients need nodes of their own", n->text);
    }
    if (wish != NULL ? chosen == NULL : views > 1)
        import__say(d, IMPORT_ERROR, top->at,
                    "gtm has no views: name the one to import after the file (there are: %s)",
                    views > 0 ? import__str(d, names) : "none");
    return chosen;
}

void import__bind(struct draft *d, const char *const *args, size_t count)
{
    struct bind b = {.d = d, .named = import__map(d), .inherited = import__map(d)};
    const struct node *top = import__named_conf(d, args[0], &b.folder);

    if (import__failed(d))
        return;
    const struct node *view = choose_view(d, top, count > 1 ? args[1] : NULL);
    const struct node *const levels[] = {top->first, inside(import__get(top, "options")),
                                         inside(view)};
    if (import__failed(d))
        return;
    for (size_t i = 0; i < COUNT(levels); i++)
        for (const struct node *n = levels[i]; n != NULL; n = n->next)
            if (i > 0 || !same(n->key, "dnssec-policy")) /* there it only defines one */
                learn(&b, n);
    if (import__get(block_of(import__get(top, "options")), "recursion") == NULL &&
        import__get(block_of(view), "recursion") == NULL)
        import__once(d, top->at,
                     "by default BIND also resolves names for local clients, and gtm does not");
    tell_open(&b, gtm_map_get(b.inherited, "match-clients"));
    tell_open(&b, gtm_map_get(b.inherited, "match-destinations"));
    if (import__failed(d))
        return;
    for (size_t i = 0; i < COUNT(levels); i++)
        for (const struct node *n = levels[i]; n != NULL; n = n->next)
            if (same(n->key, "zone"))
                read_zone(&b, n);
}
