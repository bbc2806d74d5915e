/* SPDX-License-Identifier: Apache-2.0
 *
 * See hba.h. A connection is described as a rule with one database, one user and one transport.
 */
#include "replication/driver/postgresql/hba.h"

#include "gtm/base/mem.h"
#include "gtm/base/prefix.h"

#include <arpa/inet.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define HASHED_BYTES 13 /* "#1234 abcdef\n" */
#define STEPS_MAX    2000000
#define LACKS_MAX    4
#define TOKEN(text)  ((struct pg_token){text, strlen(text)})

/* --- reading --- */

static bool tokens_equal(struct pg_token a, struct pg_token b)
{
    return a.len == b.len && (!a.len || memcmp(a.at, b.at, a.len) == 0);
}

bool pg_token_is(struct pg_token word, const char *text)
{
    return tokens_equal(word, TOKEN(text));
}

/* Takes the first part off `rest`; an empty one at the end. */
static struct pg_token take_token(struct pg_token *rest, char separator)
{
    const char *end = rest->len ? memchr(rest->at, separator, rest->len) : NULL;
    struct pg_token first = {rest->at, end ? (size_t)(end - rest->at) : rest->len};
    rest->at += first.len + (end != NULL);
    rest->len -= first.len + (end != NULL);
    return first;
}

#define EACH_WORD(item, list)                              \
    for (struct pg_token item##_rest = (list), item = {0}; \
         item##_rest.len && ((item) = take_token(&item##_rest, ','), true);)

bool pg_list_has(struct pg_token list, const char *item)
{
    EACH_WORD(one, list)
        if (pg_token_is(one, item))
            return true;
    return false;
}

static struct pg_token take_line(const char **at)
{
    struct pg_token line = {*at, strcspn(*at, "\n")};
    *at += line.len + (line.at[line.len] != '\0');
    return line;
}

const char *pg_rules_fact(const char *rules, const char *fact)
{
    size_t len = strlen(fact);
    while (*rules) {
        struct pg_token line = take_line(&rules);
        if (line.len >= len && memcmp(line.at, fact, len) == 0 &&
            (line.len == len || line.at[len] == ' '))
            return line.at + len;
    }
    return NULL;
}

static void set_origin(struct pg_rule *rule, struct pg_token origin)
{
    char text[64];
    snprintf(text, sizeof(text), "%.*s", (int)(origin.len < 64 ? origin.len : 63), origin.at);
    char *slash = strchr(text, '/');
    if (slash)
        *slash = '\0';
    int family = strchr(text, ':') ? AF_INET6 : AF_INET;
    unsigned long most = family == AF_INET ? 32 : 128;
    unsigned long bits = slash ? strtoul(slash + 1, NULL, 10) : most;
    rule->origin = origin;
    rule->family = bits <= most && inet_pton(family, text, rule->address) == 1 ? family : 0;
    rule->bits = (unsigned)bits;
}

static bool read_rule(struct pg_token rest, struct pg_rule *ret)
{
    static const struct {
        const char *type;
        unsigned transports, protection;
    } types[] = {{"host", PG_PLAIN | PG_TLS | PG_GSSENC, 0},
                 {"hostssl", PG_TLS, REPL_BY_TLS},
                 {"hostnossl", PG_PLAIN | PG_GSSENC, 0},
                 {"hostgssenc", PG_GSSENC, REPL_BY_GSSENC},
                 {"hostnogssenc", PG_PLAIN | PG_TLS, 0}};
    if (!rest.len || *rest.at < '0' || *rest.at > '9')
        return false;
    *ret = (struct pg_rule){.line = (unsigned)strtoul(take_token(&rest, ' ').at, NULL, 10)};
    ret->text = rest;
    struct pg_token type = take_token(&rest, ' ');
    for (size_t i = 0; i < sizeof(types) / sizeof(types[0]); i++)
        if (pg_token_is(type, types[i].type)) {
            ret->transports = types[i].transports;
            ret->protection = types[i].protection;
        }
    ret->databases = take_token(&rest, ' ');
    ret->users = take_token(&rest, ' ');
    set_origin(ret, take_token(&rest, ' '));
    ret->method = take_token(&rest, '+');
    ret->rejects = pg_token_is(ret->method, "reject");
    ret->protection |= pg_token_is(ret->method, "gss") ? REPL_BY_KERBEROS : 0;
    while (rest.len) {
        struct pg_token option = take_token(&rest, '+');
        ret->mapped |= pg_token_is(option, "map");
        ret->protection |= pg_token_is(option, "ca") ? REPL_BY_CERTIFICATE : 0;
        ret->protection |= pg_token_is(option, "full") ? REPL_BY_CERTIFICATE | REPL_BY_NAME : 0;
    }
    return ret->transports || pg_token_is(type, "ident");
}

bool pg_rule_next(const char **at, struct pg_rule *ret)
{
    while (**at)
        if (read_rule(take_line(at), ret))
            return true;
    return false;
}

/* --- matching: does the first hold all of the second? --- */

static bool covers_database(struct pg_token a, struct pg_token b, struct pg_token user)
{
    return tokens_equal(a, b) || (pg_token_is(a, "all") && !pg_token_is(b, "replication")) ||
           (pg_token_is(a, "sameuser") && tokens_equal(b, user) && !pg_token_is(b, "all"));
}

static bool covers_user(const char *rules, struct pg_token a, struct pg_token b)
{
    char fact[160];
    if (tokens_equal(a, b) || pg_token_is(a, "all"))
        return true;
    if (!a.len || *a.at != '+' || a.len > 64 || b.len > 64)
        return false;
    snprintf(fact, sizeof(fact), "member %.*s %.*s", (int)a.len, a.at, (int)b.len, b.at);
    return pg_rules_fact(rules, fact) != NULL;
}

/* Where a name leads is not known, so only a rule for every address holds it. */
static bool covers_origin(const struct pg_rule *a, const struct pg_rule *b)
{
    if (pg_token_is(a->origin, "all") || (a->family == AF_INET && !a->bits && !b->family))
        return true;
    if (!a->family || !b->family)
        return !a->family && !b->family && tokens_equal(a->origin, b->origin);
    return a->family == b->family && a->bits <= b->bits &&
           gtm_prefix_holds(a->address, a->bits, b->address);
}

static bool covers_names(const char *rules, const struct pg_rule *rule, const struct pg_rule *one)
{
    bool database = false, user = false;
    EACH_WORD(item, rule->databases)
        database = database || covers_database(item, one->databases, one->users);
    EACH_WORD(item, rule->users)
        user = user || (database && covers_user(rules, item, one->users));
    return user;
}

static bool covers(const char *rules, const struct pg_rule *rule, const struct pg_rule *one)
{
    return (rule->transports & one->transports) && covers_origin(rule, one) &&
           covers_names(rules, rule, one);
}

/* --- replication --- */

static bool is_loopback(const struct pg_rule *rule)
{
    static const uint8_t v6[16] = {[15] = 1};
    return (rule->family == AF_INET && rule->bits >= 8 && rule->address[0] == 127) ||
           (rule->family == AF_INET6 && memcmp(rule->address, v6, sizeof(v6)) == 0) ||
           pg_token_is(rule->origin, "samehost") || pg_token_is(rule->origin, "localhost");
}

/* The rule that decides. gtm's role counts only where a rule names it; an unknown user is taken
 * for whomever a rule lets in. */
static bool find_deciding_rule(const char *rules, const struct pg_rule *one, struct pg_rule *ret)
{
    for (const char *at = rules; pg_rule_next(&at, ret);) {
        struct pg_rule asked = *one;
        if (!one->users.len && !ret->rejects)
            asked.users = take_token(&(struct pg_token){ret->users.at, ret->users.len}, ',');
        if (covers(rules, ret, &asked))
            return !pg_token_is(one->users, PG_ROLE) || pg_list_has(ret->users, PG_ROLE);
    }
    return false;
}

static bool is_rejected(const char *rules, struct pg_rule one, unsigned transport)
{
    struct pg_rule rule;
    one.transports = transport;
    return find_deciding_rule(rules, &one, &rule) && rule.rejects;
}

/* Adds what the least protected way in asks for. False: no rule is known to let it in. */
static bool add_demand(const char *rules, struct pg_rule one, unsigned *demand)
{
    static const unsigned ways[][2] = {
        {PG_PLAIN, 0}, {PG_TLS, REPL_BY_TLS}, {PG_GSSENC, REPL_BY_GSSENC}};
    struct pg_rule rule;
    for (size_t i = 0; i < sizeof(ways) / sizeof(ways[0]); i++) {
        one.transports = ways[i][0];
        if (find_deciding_rule(rules, &one, &rule) && !rule.rejects) {
            *demand |= ways[i][1] | rule.protection;
            return true;
        }
    }
    return false;
}

static bool add_member_demand(const char *rules, const struct repl_member *member, const char *user,
                              unsigned *demand)
{
    const char *const origins[] = {member->host, member->address};
    bool found = false;
    for (size_t i = 0; i < 2; i++) {
        struct pg_rule one = {.databases = TOKEN("replication"), .users = TOKEN(PG_ROLE)};
        if (!*origins[i])
            continue;
        set_origin(&one, TOKEN(origins[i]));
        if (add_demand(rules, one, demand)) {
            found = true;
            continue;
        }
        one.users = TOKEN(user);
        found |= add_demand(rules, one, demand);
        /* gtm's role also gets into a database, where plain connections may be forbidden. */
        one.databases = TOKEN("postgres");
        one.users = TOKEN("all");
        if (pg_rules_fact(rules, "ssl") && is_rejected(rules, one, PG_PLAIN) &&
            !is_rejected(rules, one, PG_TLS))
            *demand |= REPL_BY_TLS;
    }
    return found;
}

unsigned pg_rules_demand(const char *rules, const struct repl_spec *spec, int me, const char *user,
                         unsigned otherwise, bool *ret_own)
{
    unsigned demand = 0;
    bool placed = true, local = false, any = false;
    struct pg_rule rule;
    for (int m = 0; m < spec->members_count; m++) {
        set_origin(&rule, TOKEN(spec->members[m].host));
        local |= is_loopback(&rule);
        bool found = m != me && add_member_demand(rules, &spec->members[m], user, &demand);
        placed &= found || m == me;
        any |= found;
    }
    *ret_own = false;
    for (const char *at = rules; pg_rule_next(&at, &rule);) {
        struct pg_rule one = rule;
        if (rule.rejects || !rule.transports || !pg_list_has(rule.databases, "replication"))
            continue;
        bool named = pg_list_has(rule.users, PG_ROLE);
        *ret_own |= named && (pg_token_is(rule.method, "cert") || pg_token_is(rule.method, "gss"));
        /* A member that is known by a name, or comes through NAT, may be meant by any rule. */
        one.databases = TOKEN("replication");
        one.users = TOKEN(named ? PG_ROLE : user);
        EACH_WORD(item, rule.users)
            if (!named && item.len && *item.at == '/') /* a regular expression may match anybody */
                one.users = item;
        if (!placed && (local || !is_loopback(&rule)) &&
            (!one.users.len || covers_names(rules, &rule, &one)))
            any |= add_demand(rules, one, &demand);
    }
    return any ? demand : demand | otherwise;
}

/* --- clients --- */

static unsigned add_to_hash(unsigned sum, struct pg_token text)
{
    for (size_t i = 0; i < text.len; i++)
        sum = (unsigned)((uint64_t)(sum ^ (unsigned char)text.at[i]) * 16777619u & UINT32_MAX);
    return sum;
}

static unsigned short_hash(const struct pg_rule *rule)
{
    return add_to_hash(2166136261u, rule->text) >> 8;
}

static bool is_own_address(const struct pg_rule *rule, const struct repl_member *me)
{
    const char *const origins[] = {me->host, me->address};
    for (size_t i = 0; i < 2; i++) {
        struct pg_rule own = {0};
        set_origin(&own, TOKEN(origins[i]));
        if (*origins[i] && covers_origin(&own, rule))
            return true;
    }
    return pg_token_is(rule->origin, "samehost");
}

static bool is_for_clients(const struct pg_rule *rule, const struct repl_member *me)
{
    return !rule->transports || !(pg_token_is(rule->databases, "replication") ||
                                  pg_token_is(rule->users, PG_ROLE) || is_own_address(rule, me));
}

static bool next_for_clients(const char **at, const struct repl_member *me, struct pg_rule *ret)
{
    while (pg_rule_next(at, ret))
        if (is_for_clients(ret, me))
            return true;
    return false;
}

static unsigned hash_of_all(const char *rules, const struct repl_member *me, size_t *ret_count)
{
    struct pg_rule rule;
    unsigned sum = 0;
    for (*ret_count = 0; next_for_clients(&rules, me, &rule); ++*ret_count)
        sum = add_to_hash(sum, rule.text);
    return sum;
}

void pg_rules_digest(const char *rules, const struct repl_member *me, char out[REPL_CLIENTS_BYTES])
{
    const size_t bytes = REPL_CLIENTS_BYTES - 2 * HASHED_BYTES; /* the last line always fits */
    const char *ssl = pg_rules_fact(rules, "ssl");
    struct pg_rule rule;
    size_t left;
    unsigned sum = hash_of_all(rules, me, &left);
    size_t len = (size_t)snprintf(out, bytes, "%s%.*s\n%s", ssl ? "ssl" : "plain",
                                  ssl ? (int)strnlen(ssl, strcspn(ssl, "\n") & 15) : 0,
                                  ssl ? ssl : "", pg_rules_fact(rules, "md5") ? "md5\n" : "");
    const char *const origins[] = {me->host, strcmp(me->host, me->address) != 0 ? me->address : ""};
    for (size_t i = 0; i < 2; i++)
        if (*origins[i])
            len +=
                (size_t)snprintf(out + len, bytes - len, "0 host all all %s reject\n", origins[i]);
    for (; next_for_clients(&rules, me, &rule); left--) {
        if (len + rule.text.len + left * HASHED_BYTES + 1 < bytes) {
            len += (size_t)snprintf(out + len, bytes - len, "%u %.*s\n", rule.line,
                                    (int)rule.text.len, rule.text.at);
        } else if (len + HASHED_BYTES < bytes) {
            len += (size_t)snprintf(out + len, bytes - len, "%c%u %06x\n", rule.rejects ? '!' : '#',
                                    rule.line < 10000 ? rule.line : 9999, short_hash(&rule));
        } else {
            snprintf(out + len, 2 * (size_t)HASHED_BYTES, "... %x\n", sum);
            return;
        }
    }
}

struct comparison {
    const char *rules;
    const struct repl_member *me;
    struct pg_rule *own, *primarys; /* the second: those ahead of the rule in question */
    unsigned *hashes;               /* of `own` */
    size_t own_count, primarys_count;
    bool md5, ca;
    long steps; /* that are left */
};

static bool takes_password(struct pg_token method)
{
    return pg_token_is(method, "md5") || pg_token_is(method, "password");
}

/* Does a client that gets in by `one` have all that `rule` asks for? */
static bool asks_no_more(const struct comparison *c, const struct pg_rule *rule,
                         const struct pg_rule *one)
{
    const unsigned certificate = REPL_BY_CERTIFICATE | REPL_BY_NAME;
    if (rule->rejects || (rule->protection & certificate & ~one->protection) ||
        ((rule->protection & certificate) && !c->ca))
        return false;
    if (pg_token_is(rule->method, "trust"))
        return true;
    if (takes_password(rule->method))
        return takes_password(one->method) || pg_token_is(one->method, "scram-sha-256");
    if (pg_token_is(rule->method, "scram-sha-256") && takes_password(one->method))
        return !c->md5;
    return tokens_equal(rule->method, one->method) && rule->mapped == one->mapped;
}

static bool any_covers(struct comparison *c, const struct pg_rule *list, size_t count,
                       const struct pg_rule *one)
{
    c->steps -= (long)count;
    for (size_t i = 0; i < count; i++)
        if (covers(c->rules, &list[i], one))
            return true;
    return false;
}

/* Does own rule i, which asks for more, get some of these clients? */
static bool turns_away(struct comparison *c, size_t i, const struct pg_rule *one)
{
    const struct pg_rule *rule = &c->own[i];
    struct pg_rule both = covers_origin(rule, one) ? *one : *rule;
    both.transports = one->transports;
    EACH_WORD(database, rule->databases)
        EACH_WORD(user, rule->users) {
            bool wider = covers_database(database, one->databases, one->users);
            both.databases = wider ? one->databases : database;
            both.users = covers_user(c->rules, user, one->users) ? one->users : user;
            if (c->steps-- > 0 && covers_names(c->rules, one, &both) &&
                !any_covers(c, c->own, i, &both) &&
                !any_covers(c, c->primarys, c->primarys_count, &both))
                return true;
        }
    return false;
}

/* Several rules may share a network between them, so it is halved, at most once for each bit. */
static bool lets_in(struct comparison *c, const struct pg_rule *one)
{
    bool shared = false;
    if (c->steps <= 0 || any_covers(c, c->primarys, c->primarys_count, one))
        return true;
    for (size_t i = 0; i < c->own_count; i++, c->steps--) {
        const struct pg_rule *rule = &c->own[i];
        if (!(rule->transports & one->transports) ||
            !(covers_origin(rule, one) || covers_origin(one, rule)))
            continue;
        if (!asks_no_more(c, rule, one)) {
            if (is_for_clients(rule, c->me) && turns_away(c, i, one))
                return false;
        } else if (covers_names(c->rules, rule, one)) {
            if (covers_origin(rule, one))
                return true;
            shared = one->family && rule->bits > one->bits;
        }
    }
    struct pg_rule low = *one, high = *one;
    if (!shared)
        return false;
    low.bits = high.bits = one->bits + 1;
    low.address[one->bits / 8] &= (uint8_t) ~(0x80u >> one->bits % 8);
    high.address[one->bits / 8] |= (uint8_t)(0x80u >> one->bits % 8);
    return lets_in(c, &low) && lets_in(c, &high);
}

static bool lets_all_in(struct comparison *c, const struct pg_rule *rule, bool ssl)
{
    unsigned used = rule->transports == PG_GSSENC ? PG_GSSENC : ssl ? PG_PLAIN | PG_TLS : PG_PLAIN;
    struct pg_rule one = *rule;
    for (one.transports = PG_PLAIN; one.transports <= PG_GSSENC; one.transports *= 2)
        EACH_WORD(database, rule->databases)
            EACH_WORD(user, rule->users) {
                one.databases = database;
                one.users = user;
                if ((one.transports & used & rule->transports) &&
                    !pg_token_is(database, "replication") && !lets_in(c, &one))
                    return false;
            }
    return true;
}

static const struct pg_rule *find_own_rule(struct comparison *c, unsigned long wanted)
{
    c->steps -= (long)c->own_count;
    for (size_t i = 0; i < c->own_count; i++)
        if (c->hashes[i] == wanted)
            return &c->own[i];
    return NULL;
}

/* True: it has named something. */
static bool compare_line(struct comparison *c, struct pg_token line, bool ssl,
                         struct gtm_buf *lacks)
{
    const char *comma = lacks->len ? ", " : "";
    struct pg_rule rule;
    if (line.len && (*line.at == '#' || *line.at == '!')) {
        char *rest;
        unsigned long number = strtoul(line.at + 1, &rest, 10);
        const struct pg_rule *own = find_own_rule(c, strtoul(rest, NULL, 16));
        if (!own && *line.at == '#' && number)
            gtm_buf_addf(lacks, "%sline %lu of the primary's pg_hba.conf", comma, number);
        else if (!own && *line.at == '#')
            gtm_buf_addf(lacks, "%sa line of the primary's pg_ident.conf", comma);
        if (!own)
            return *line.at == '#';
        rule = *own;
    } else if (!read_rule(line, &rule)) {
        return false;
    }
    bool lacking = rule.transports ? !rule.rejects && !is_own_address(&rule, c->me) &&
                                         !lets_all_in(c, &rule, ssl)
                                   : !find_own_rule(c, short_hash(&rule));
    if (lacking && rule.transports)
        gtm_buf_addf(lacks, "%s\"%.*s\" of pg_hba.conf", comma, (int)rule.text.len, rule.text.at);
    else if (lacking)
        gtm_buf_addf(lacks, "%sthe mapping of %.*s to %.*s in pg_ident.conf", comma,
                     (int)rule.databases.len, rule.databases.at, (int)rule.users.len,
                     rule.users.at);
    c->primarys[c->primarys_count++] = rule;
    return lacking;
}

static size_t count_lines(const char *text)
{
    size_t count = 1;
    for (; *text; count++)
        take_line(&text);
    return count;
}

static void compare_ssl(const char *ssl, const char *rules, struct gtm_buf *lacks)
{
    const char *own = pg_rules_fact(rules, "ssl");
    size_t len = strcspn(ssl, "\n");
    if (!own)
        gtm_buf_adds(lacks, "ssl = on");
    else if (*own == ' ' && strncmp(own, ssl, strcspn(own, "\n")) > 0)
        gtm_buf_addf(lacks, "ssl_min_protocol_version =%.*s", (int)len, ssl);
}

bool pg_rules_compare(const char *digest, const char *rules, const struct repl_member *me,
                      struct gtm_buf *lacks)
{
    const char *ssl = pg_rules_fact(digest, "ssl"), *rest = pg_rules_fact(digest, "...");
    struct comparison c = {.rules = rules,
                           .me = me,
                           .own = gtm_calloc(count_lines(rules), sizeof(*c.own)),
                           .hashes = gtm_calloc(count_lines(rules), sizeof(*c.hashes)),
                           .primarys = gtm_calloc(count_lines(digest), sizeof(*c.primarys)),
                           .md5 = pg_rules_fact(digest, "md5") != NULL,
                           .ca = pg_rules_fact(rules, "ca") != NULL,
                           .steps = STEPS_MAX};
    bool whole = c.own && c.hashes && c.primarys;
    size_t count;
    if (ssl)
        compare_ssl(ssl, rules, lacks);
    for (const char *at = rules; whole && pg_rule_next(&at, &c.own[c.own_count]); c.own_count++)
        c.hashes[c.own_count] = short_hash(&c.own[c.own_count]);
    for (unsigned named = 0; whole && *digest && named < LACKS_MAX;)
        named += compare_line(&c, take_line(&digest), ssl != NULL, lacks);
    gtm_free(c.own);
    gtm_free(c.hashes);
    gtm_free(c.primarys);
    return whole && c.steps > 0 &&
           (!rest || strtoul(rest, NULL, 16) == hash_of_all(rules, me, &count));
}
