/* SPDX-License-Identifier: Apache-2.0
 *
 * Checks who gets into this server (replication/core/member/access.h): what the owner's rules
 * demand of replication, whether this member can meet the group's demands, and whether it would let
 * the primary's clients in. Changes nothing on the server. See owner_int.h.
 */
#include "replication/driver/postgresql/postgresql_int.h"

#include "gtm/base/mem.h"
#include "gtm/model/tables/node.h"
#include "replication/driver/postgresql/conninfo.h"

#include <arpa/inet.h>
#include <openssl/err.h>
#include <openssl/pem.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#define HANDSHAKE_MS       400u
#define HANDSHAKE_AGAIN_MS 300000u /* after one that went well; each shows in the server's log */
#define HANDSHAKES_MAX     3u

/* Names must not bring separators with them, and the whole is ASCII whatever the encoding. */
#define TO_TOKENS "E'\\t ,\\n\\r', ',____'"
#define AS_TEXT                                                                            \
    " SELECT encode(convert_to(string_agg(line || E'\\n', '' ORDER BY part, place, line)," \
    " getdatabaseencoding()), 'escape') AS text"

/* The text of hba.h. Of a rule's options only the kind is read: some are passwords. $1: the lines
 * of gtm's block. No client relies on the TLS that gtm has switched on, so that is left out. */
static const char rules_sql[] =
    "WITH r AS MATERIALIZED (SELECT *, row_number() OVER () AS place FROM pg_hba_file_rules),"
    " tcp AS (SELECT * FROM r WHERE type <> 'local' AND NOT (user_name = '{" PG_ROLE "}'"
    "  AND line_number <@ $1::int4range)),"
    " lines (part, place, line) AS (SELECT 0, 0, 'ssl ' || current_setting("
    "  'ssl_min_protocol_version') WHERE current_setting('ssl') = 'on'"
    "  AND current_setting('ssl_cert_file') NOT LIKE '%" PG_CERTIFICATE "'"
    " UNION ALL SELECT 0, 1, 'ca' WHERE current_setting('ssl_ca_file') <> ''"
    " UNION ALL SELECT 0, 2, 'md5' WHERE EXISTS (SELECT FROM pg_authid WHERE rolcanlogin"
    "  AND rolpassword LIKE 'md5%')"
    " UNION ALL (SELECT 0, 3, 'broken ' || line_number FROM r WHERE type IS NULL LIMIT 1)"
    " UNION ALL SELECT 1, place, concat_ws(' ', line_number, type,"
    "  translate(array_to_string(database, E'\\t'), " TO_TOKENS "),"
    "  translate(array_to_string(user_name, E'\\t'), " TO_TOKENS "),"
    "  concat_ws('/', translate(address, " TO_TOKENS "), (SELECT max(n) FROM generate_series(0,"
    "   CASE family(netmask::inet) WHEN 4 THEN 32 WHEN 6 THEN 128 END) n"
    "   WHERE netmask(set_masklen(netmask::inet, n)) <= netmask::inet)),"
    "  concat_ws('+', auth_method, CASE WHEN auth_method = 'cert'"
    "   OR 'clientcert=verify-full' = ANY (options) THEN 'full'"
    "   WHEN 'clientcert=verify-ca' = ANY (options) THEN 'ca' END,"
    "   (SELECT 'map' FROM unnest(options) o WHERE o LIKE 'map=%' LIMIT 1))) FROM tcp"
    " UNION ALL (SELECT 2, 0, concat_ws(' ', 'member', translate(g.name, " TO_TOKENS "),"
    "  translate(m.rolname, " TO_TOKENS ")) FROM (SELECT DISTINCT unnest(user_name) FROM tcp)"
    "  g (name) JOIN pg_authid o ON '+' || o.rolname = g.name, pg_authid m WHERE m.rolcanlogin"
    "  AND NOT m.rolsuper AND pg_has_role(m.oid, o.oid, 'member') LIMIT 2000))" AS_TEXT
    ", (SELECT string_agg(DISTINCT substr(o, 5), ',') FROM tcp, unnest(options) o"
    "  WHERE o LIKE 'map=%') AS maps,"
    " current_setting('ssl')::bool AS ssl, current_setting('ssl_cert_file') AS cert,"
    " current_setting('ssl_ca_file') AS ca,"
    " ceil(extract(epoch FROM pg_conf_load_time()) * 1000)::int8 AS loaded FROM lines";

#define FROM_MAPS                                                                               \
    AS_TEXT " FROM (SELECT 0, 0, concat_ws(' ', '0 ident', translate(sys_name, " TO_TOKENS ")," \
            " translate(pg_username, " TO_TOKENS ")) FROM maps"                                 \
            " WHERE map_name = ANY (string_to_array($1, ','))) l (part, place, line)"
static const char ident_sql[] = "WITH maps AS (TABLE pg_ident_file_mappings)" FROM_MAPS;
/* Before version 15 there is no such view. */
static const char old_ident_sql[] =
    "WITH maps (map_name, sys_name, pg_username) AS (SELECT m[1], m[2], m[3] FROM regexp_matches("
    " translate(encode(pg_read_binary_file(current_setting('ident_file'), 0, 1048576, true),"
    " 'escape'), '\"', ''), '^[ \\t]*([^#\\s]+)[ \\t]+([^#\\s]+)[ \\t]+([^#\\s]+)', 'gn') "
    "m)" FROM_MAPS;

const struct repl_peers *pg_peers(const struct pg *pg)
{
    static const struct repl_peers none = {.enforced = REPL_BY_ALL};
    return pg->call->peers ? pg->call->peers : &none;
}

bool pg_is_moving(const struct pg *pg)
{
    return pg->call->moving && pg->call->system_id;
}

/* --- the owner's rules --- */

static unsigned line_of(const char *text, const char *mark)
{
    const char *end = strstr(text, mark);
    unsigned line = end != NULL;
    for (; end && text < end; text++)
        line += *text == '\n';
    return line;
}

/* No client can verify the placeholder that Debian installs, so its expiry harms nobody. */
static void note_server_tls_files(struct repl_tls_files *tls, const PGresult *r)
{
    bool used = pg_flag(r, 0, "ssl") && !strstr(pg_text(r, 0, "cert"), "ssl-cert-snakeoil");
    tls->known = true;
    tls->loaded_ms = strtoll(pg_text(r, 0, "loaded"), NULL, 10);
    snprintf(tls->server.cert, sizeof(tls->server.cert), "%s", used ? pg_text(r, 0, "cert") : "");
    snprintf(tls->server.ca, sizeof(tls->server.ca), "%s", used ? pg_text(r, 0, "ca") : "");
}

static void note_client_file(const char *options, const char *key, const char *by_default,
                             char out[REPL_HOST_BYTES])
{
    struct pg_option given;
    const char *home = getenv("HOME");
    if (pg_option_get(options, key, &given))
        snprintf(out, REPL_HOST_BYTES, "%.255s", given.value);
    else
        snprintf(out, REPL_HOST_BYTES, "%s/.postgresql/%s", home ? home : "", by_default);
}

static bool read_rules(struct pg *pg, const char *hba)
{
    struct gtm_buf *rules = &pg->owner.rules;
    char *file = pg_read(pg, hba);
    if (!file)
        return false;
    unsigned first = line_of(file, PG_HBA_BEGIN), last = line_of(file, PG_HBA_END);
    gtm_free(file);
    PGresult *r = pg_sql(pg, rules_sql, pg_path("[%u,%u]", first, last < first ? first : last).s);
    const char *maps = pg_text(r, 0, "maps");
    PGresult *idents =
        *maps ? pg_sql(pg, pg->version < 15 ? old_ident_sql : ident_sql, maps) : NULL;
    bool ok = r && (idents || !*maps);
    if (ok) {
        note_server_tls_files(&pg->owner.tls, r);
        gtm_buf_clear(rules);
        gtm_buf_addf(rules, "%s%s\n", pg_text(r, 0, "text"), pg_text(idents, 0, "text"));
    }
    PQclear(r);
    PQclear(idents);
    return ok && pg_check_buffer(pg, rules);
}

static void find_demand(struct pg *pg)
{
    struct pg_owner *owner = &pg->owner;
    struct pg_option user;
    char *saved = pg_read(pg, pg_in_state(pg, "hba").s);
    const char *mark = saved ? strstr(saved, PG_HBA_PROTECTION) : NULL;
    pg_option_get(*owner->link.used ? owner->link.used : owner->link.own, "user", &user);
    if (saved && *saved) { /* it is gone for a moment while the rules are written */
        owner->access.has_rules = true;
        owner->access.enforced =
            mark ? (uint16_t)strtoul(mark + strlen(PG_HBA_PROTECTION), NULL, 10) : 0;
    }
    /* An owner who deletes the rule that gtm's have replaced does not ask for less protection. */
    owner->access.demanded =
        (uint16_t)pg_rules_demand(owner->rules.data, pg->call->spec, pg->call->me, user.value,
                                  owner->access.enforced, &owner->owners_rules);
    gtm_free(saved);
}

/* --- what this member can meet --- */

/* Returns what its client certificate is good for, and says why that is not all. */
static unsigned check_client_cert(struct pg *pg, const char *options, char why[REPL_TEXT_BYTES])
{
    char name[256] = "";
    struct pg_option given;
    const char *home = getenv("HOME");
    struct pg_path path = pg_option_get(options, "sslcert", &given)
                              ? pg_option_file(pg, "sslcert", given.value)
                              : pg_path("%s/.postgresql/postgresql.crt", home ? home : "");
    BIO *file = BIO_new_file(path.s, "r");
    X509 *certificate = file ? PEM_read_bio_X509(file, NULL, NULL, NULL) : NULL;
    if (certificate)
        X509_NAME_get_text_by_NID(X509_get_subject_name(certificate), NID_commonName, name,
                                  sizeof(name));
    unsigned met = !certificate ? 0 : pg_same(name, PG_ROLE) ? PG_CERTIFIED : REPL_BY_CERTIFICATE;
    X509_free(certificate);
    BIO_free(file);
    ERR_clear_error();
    if (!met)
        pg_report(why, REPL_TEXT_BYTES,
                  "it has no client certificate in %.100s: give sslcert and sslkey in the agent's "
                  "`replication_options`",
                  path.s);
    else if (met != PG_CERTIFIED)
        pg_report(why, REPL_TEXT_BYTES,
                  "its client certificate is for %.40s: give one for " PG_ROLE
                  " in the agent's `replication_options`, or write your own cert rule with a map "
                  "for " PG_ROLE,
                  name);
    return met;
}

static bool is_tls_failure(const struct pg *pg)
{
    const char *text = pg->err.text;
    return pg->err.code == GTM_EUNREACHABLE && !pg->denied &&
           (strstr(text, "SSL") || strstr(text, "certificate") || strstr(text, "private key") ||
            strstr(text, "GSSAPI") || strstr(text, "invalid "));
}

/* The member connects to its own server as the others would after a move. That tries its
 * certificates, its CA and the name that the others use. Whether the role gets in is not asked. */
static void test_handshake(struct pg *pg, bool needs_tls)
{
    const struct repl_member *me = &pg->call->spec->members[pg->call->me];
    struct pg_owner *owner = &pg->owner;
    char conninfo[PG_VALUE_BYTES], sum[GTM_SHA256_HEX_BYTES] = "";
    struct gtm_buf buf = {0};
    struct in6_addr parsed;
    bool numeric = inet_pton(strchr(me->host, ':') ? AF_INET6 : AF_INET, me->host, &parsed) == 1;
    if (pg_is_moving(pg) || (!numeric && !*me->address) ||
        !pg_conninfo_to(pg, me, PG_AGENT_NAME, conninfo) ||
        !gtm_sha256_hex2(conninfo, strlen(conninfo), owner->rules.data, owner->rules.len, sum) ||
        (!*owner->handshake && pg_same(sum, owner->handshake_hash) &&
         pg_now_ms() - owner->handshake_ms < HANDSHAKE_AGAIN_MS))
        return;
    uint64_t left_ms = pg->deadline_ms > pg_now_ms() ? pg->deadline_ms - pg_now_ms() : 0;
    pg_set_timeout(pg, pg->call->dry_run ? 2 * HANDSHAKE_MS : HANDSHAKE_MS);
    gtm_buf_addf(&buf, "%s hostaddr=%s replication=true", conninfo,
                 numeric ? me->host : me->address);
    if (needs_tls && pg_options_are_weaker(conninfo, "sslmode=require"))
        gtm_buf_adds(&buf, " sslmode=require"); /* else libpq would fall back to plain TCP */
    PGconn *conn = pg_open(pg, &buf);
    bool late = !conn && pg->err.code == GTM_ETIMEOUT;
    owner->late_handshakes = late ? owner->late_handshakes + 1 : 0;
    if (!late)
        owner->handshake[0] = '\0';
    if (!conn && is_tls_failure(pg)) {
        const char *cause = strstr(pg->err.text, "failed: ");
        pg_report(owner->handshake, REPL_TEXT_BYTES,
                  "a connection to it fails (%.130s): correct its certificates or its dsn's host, "
                  "or the agent's `replication_options`",
                  cause ? cause + strlen("failed: ") : pg->err.text);
    }
    PQfinish(conn);
    memcpy(owner->handshake_hash, sum, sizeof(sum));
    owner->handshake_ms = pg_now_ms() - (late ? HANDSHAKE_AGAIN_MS - HANDSHAKE_AGAIN_MS / 10 : 0);
    pg_set_timeout(pg, (unsigned)left_ms);
}

/* `why` explains the first of `wanted` that is not met. */
static unsigned find_met_protection(struct pg *pg, const char *options, unsigned wanted,
                                    char why[REPL_TEXT_BYTES])
{
    const char *rules = pg->owner.rules.data;
    char certificate[REPL_TEXT_BYTES] = "";
    struct pg_option mode, gss;
    pg_option_get(options, "sslmode", &mode);
    pg_option_get(options, "gssencmode", &gss);
    bool ssl = !rules || pg_rules_fact(rules, "ssl") || pg->owner.level > REPL_TLS_NONE,
         ca = !rules || pg_rules_fact(rules, "ca");
    unsigned met = (ssl && !pg_same(mode.value, "disable") ? REPL_BY_TLS : 0) |
                   (pg_same(gss.value, "require") ? REPL_BY_GSSENC : 0);
    if ((met & REPL_BY_TLS) && ca && (wanted & PG_CERTIFIED))
        met |= check_client_cert(pg, options, certificate);
    if (pg->owner.owners_rules)
        met |= REPL_BY_KERBEROS | (met & REPL_BY_CERTIFICATE ? REPL_BY_NAME : 0);
    unsigned lacks = wanted & ~met;
    const char *cause =
        lacks & REPL_BY_TLS
            ? (ssl ? "it connects with sslmode=disable: give another in `replication_options`"
                   : "its server has ssl = off: turn that on")
        : lacks & REPL_BY_GSSENC ? "give gssencmode=require in the agent's `replication_options`"
        : lacks & PG_CERTIFIED   ? (ca ? certificate : "its server has no ssl_ca_file: set that")
        : lacks ? "gtm has no principal: write your own gss rule for " PG_ROLE " on every member"
                : "";
    snprintf(why, REPL_TEXT_BYTES, "%s", cause);
    return met;
}

/* Would they make a connection fail that libpq's defaults would let through? */
static bool are_strict(const char *options)
{
    return pg_options_are_weaker("", options) || strstr(options, "sslrootcert=");
}

/* A typing error in `replication_options` must not pass for protection. "" = there is none. */
static struct pg_path unknown_option_error(const struct pg *pg)
{
    const char *at = pg->config ? pg->config->replication_options : NULL;
    struct pg_option one;
    while (at && pg_option_next(&at, &one))
        if (!pg_option_is_kept(one.key) || pg_same(one.key, "user"))
            return pg_path("the agent's `replication_options` cannot have %s: take that out",
                           one.key);
    return (struct pg_path){""};
}

static bool check_protection(struct pg *pg, struct repl_defects *defects)
{
    struct pg_owner *owner = &pg->owner;
    const struct repl_peers *peers = pg_peers(pg);
    unsigned wanted = owner->access.demanded | peers->demanded;
    char text[REPL_PROTECTION_BYTES];
    struct gtm_buf options = {0};
    if (!pg_member_options(pg, &pg->call->spec->members[pg->call->me], &options))
        return false;
    note_client_file(options.data, "sslcert", "postgresql.crt", owner->tls.client.cert);
    note_client_file(options.data, "sslrootcert", "root.crt", owner->tls.client.ca);
    owner->access.met = (uint16_t)find_met_protection(pg, options.data, wanted, owner->unmet);
    if (wanted || are_strict(options.data))
        test_handshake(pg, wanted & owner->access.met & REPL_BY_TLS);
    else
        owner->handshake[0] = '\0';
    if (*owner->handshake)
        owner->access.met = 0;
    unsigned due = repl_required_protection(&owner->access, peers);
    if (*owner->handshake || (due & ~owner->access.met))
        pg_defect(defects, REPL_DEFECT_TLS, "%s", *owner->unmet ? owner->unmet : owner->handshake);
    if (wanted & ~due)
        pg_defect(defects, REPL_DEFECT_WEAK_RULES, "%s (%s)", repl_protection_text(wanted, text),
                  *owner->unmet ? owner->unmet : "another member cannot meet that");
    if (!(pg->config && pg->config->replication_options) &&
        pg_options_are_weaker(options.data, owner->link.own)) {
        pg_options_merge(owner->link.own, "user=''", PG_REPLACE, &options);
        pg_defect(defects, REPL_DEFECT_WEAK_STREAM, "%s", options.data ? options.data : "");
    }
    gtm_buf_fini(&options);
    return true;
}

/* --- the primary's clients --- */

static void check_client_rules(struct pg *pg, struct repl_defects *defects)
{
    const struct repl_member *me = &pg->call->spec->members[pg->call->me];
    const char *digest = pg_peers(pg)->clients, *rules = pg->owner.rules.data;
    const char *broken = pg_rules_fact(rules, "broken");
    struct gtm_buf lacks = {0};
    if (!pg_rules_compare(digest, rules, me, &lacks) || lacks.failed)
        pg_defect(defects, REPL_DEFECT_UNCHECKED,
                  "pg_hba.conf is too large to compare with the primary's");
    /* The server goes on with the rules that it had, which may be any. */
    if (broken)
        pg_defect(defects, REPL_DEFECT_CLIENTS, "a valid line %lu in pg_hba.conf",
                  strtoul(broken, NULL, 10));
    if (lacks.len)
        pg_defect(defects, REPL_DEFECT_CLIENTS, "%s", lacks.data);
    gtm_buf_fini(&lacks);
    /* Where members reach it is checked with the hazards. */
    if (*me->address && !pg_same(me->address, me->host) &&
        pg_is_port_closed(me->address, me->port) && !pg->session.unreachable)
        pg_defect(defects, REPL_DEFECT_CLIENTS, "%s in listen_addresses", me->address);
}

bool pg_check_access(struct pg *pg, const char *hba, struct repl_defects *defects)
{
    struct repl_access *access = &pg->owner.access;
    if (!pg_learn_options(pg))
        pg_defect(defects, REPL_DEFECT_UNCHECKED, "%s", pg->err.text);
    if (*unknown_option_error(pg).s)
        pg_defect(defects, REPL_DEFECT_UNCHECKED, "%s", unknown_option_error(pg).s);
    if (!read_rules(pg, hba))
        return false;
    const char *broken = pg_rules_fact(pg->owner.rules.data, "broken");
    if (broken)
        pg_defect(defects, REPL_DEFECT_NO_RESTART, "%s:%lu", hba, strtoul(broken, NULL, 10));
    find_demand(pg);
    access->clients[0] = '\0';
    if (!pg->status.standby || pg_peers(pg)->leads)
        pg_rules_digest(pg->owner.rules.data, &pg->call->spec->members[pg->call->me],
                        access->clients);
    else if (*pg_peers(pg)->clients)
        check_client_rules(pg, defects);
    access->known = check_protection(pg, defects);
    return access->known;
}

/* --- for a dry run --- */

static void find_missing_file(struct pg *pg, const char *options, struct repl_outlook *ret)
{
    static const char *const keys[] = {"sslrootcert", "sslcert", "sslkey"};
    struct pg_option one;
    for (size_t i = 0; i < sizeof(keys) / sizeof(keys[0]) && !*ret->obstacle; i++)
        if (pg_option_get(options, keys[i], &one) && !pg_same(one.value, "system") &&
            access(pg_option_file(pg, keys[i], one.value).s, R_OK) != 0)
            PG_PREVIEW(obstacle,
                       "it will stream with %s=%.120s, and cannot read that: put the file there, "
                       "or name this host's in the agent's `replication_options`",
                       keys[i], one.value);
}

static void find_obstacle(struct pg *pg, const char *options, struct repl_outlook *ret)
{
    struct pg_owner *owner = &pg->owner;
    unsigned wanted = owner->access.demanded | pg_peers(pg)->demanded;
    bool overridden = pg->config && pg->config->replication_options;
    char text[REPL_PROTECTION_BYTES];
    repl_protection_text(wanted, text);
    if (pg->empty)
        find_met_protection(pg, options, wanted & (REPL_BY_TLS | REPL_BY_CERTIFICATE),
                            owner->unmet);
    if (*unknown_option_error(pg).s)
        PG_PREVIEW(obstacle, "%s", unknown_option_error(pg).s);
    else if (owner->link.has_passphrase && !overridden)
        PG_PREVIEW(obstacle, "its primary_conninfo has sslpassword, which other processes would "
                             "see: use a TLS key without a passphrase, with mode 0600");
    else if ((owner->link.has_service || owner->link.too_long) && !overridden)
        PG_PREVIEW(obstacle, "the TLS options of its primary_conninfo are too long, or lie in a "
                             "service file: give them in the agent's `replication_options`");
    else if (*owner->unmet)
        PG_PREVIEW(obstacle, "pg_hba.conf demands %s for replication, and %s", text, owner->unmet);
    else if (pg->empty || *owner->handshake)
        find_missing_file(pg, options, ret);
    if (!*ret->obstacle && *owner->handshake)
        PG_PREVIEW(obstacle, "with the TLS options of replication, %s", owner->handshake);
}

bool pg_preview_access(struct pg *pg, struct repl_outlook *ret)
{
    struct pg_owner *owner = &pg->owner;
    struct gtm_buf options = {0};
    /* The host may only have been busy. An address that never answers here is behind NAT. */
    if (owner->late_handshakes && owner->late_handshakes < HANDSHAKES_MAX) {
        owner->handshake_hash[0] = '\0';
        ret->partial = true;
        return check_protection(pg, &(struct repl_defects){0});
    }
    bool ok = pg_member_options(pg, &pg->call->spec->members[pg->call->me], &options);
    if (ok && !*ret->obstacle && !pg_peers(pg)->partial)
        find_obstacle(pg, options.data, ret);
    pg_options_merge(options.data, "user='' require_auth=''", PG_REPLACE, &options);
    if (options.len)
        PG_PREVIEW(changes, "connects to other members with %s", options.data);
    gtm_buf_fini(&options);
    return ok;
}
