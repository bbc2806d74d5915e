/* SPDX-License-Identifier: Apache-2.0
 *
 * SET_UP and STAMP: gives a server what it needs to be a member (rules in pg_hba.conf, gtm's role
 * and its tables), and checks whether it still has that.
 */
#include "replication/driver/postgresql/postgresql_int.h"

#include "gtm/base/mem.h"
#include "gtm/base/sha.h"
#include "replication/driver/postgresql/delay_int.h"
#include "replication/driver/postgresql/tables_int.h"

#include <arpa/inet.h>
#include <inttypes.h>
#include <netdb.h>
#include <stdio.h>

#define CHECK_MS     3000u
#define LOOKUP_MS    60000u
#define TAIL_BEGINS  "# From where your own rules allow replication:\n"
#define HOST_LETTERS "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789.-_:"
#define IS_OPEN      "(SELECT datallowconn FROM pg_database WHERE datname = 'postgres')"

static const char objects_sql[] =
    "SELECT current_setting('hba_file') AS hba, " PG_OWN_SCHEMA
    " AND to_regclass('gtm.epoch') IS NOT NULL AND to_regclass('gtm.heartbeat') IS NOT NULL"
    " AS tables, rolpassword AS verifier, shobj_description(r.oid, 'pg_authid') AS note,"
    " rolcanlogin AND rolreplication AND coalesce(rolvaliduntil = 'infinity', true)"
    " AND rolconnlimit < 0 AND has_schema_privilege(r.oid, to_regnamespace('gtm'), 'usage')"
    " AND has_database_privilege(r.oid, current_database(), 'temporary')"
    " AND coalesce(pg_has_role(r.oid, to_regrole('pg_use_reserved_connections'), 'member'), true)"
    " AND has_database_privilege(r.oid, current_database(), 'connect') AND " IS_OPEN
    " AND has_function_privilege(r.oid, 'pg_ls_dir(text, bool, bool)', 'execute')"
    " AND has_function_privilege(r.oid, 'pg_stat_file(text, bool)', 'execute')"
    " AND has_function_privilege(r.oid, 'pg_read_binary_file(text, int8, int8, bool)', 'execute')"
    " AND has_function_privilege(r.oid, to_regprocedure('gtm.checkpoint()'), 'execute')"
    " AND has_function_privilege(r.oid, 'pg_read_binary_file(text)', 'execute') AS able"
    " FROM (SELECT) one LEFT JOIN pg_authid r ON rolname = '" PG_ROLE "'";

/* A script may have given all schemas to the application. gtm's own is then set aside and not taken
 * back, because that owner may have added triggers. */
static const char tables_sql[] =
    "DO $$BEGIN IF NOT " PG_OWN_SCHEMA " AND to_regclass('gtm.epoch') IS NOT NULL"
    " AND to_regprocedure('gtm.checkpoint()') IS NOT NULL THEN"
    " EXECUTE 'ALTER SCHEMA gtm RENAME TO gtm_former_' || to_regnamespace('gtm')::oid; END IF; "
    "END$$;" PG_MAKE_SCHEMA
    "CREATE TABLE IF NOT EXISTS gtm.epoch (epoch bigint PRIMARY KEY, timeline bigint NOT NULL,"
    " member text NOT NULL, at timestamptz NOT NULL);"
    "CREATE TABLE IF NOT EXISTS gtm.heartbeat (one boolean PRIMARY KEY, at timestamptz NOT NULL)";

/* Before version 15 the right to CHECKPOINT cannot be granted. */
static const char role_sql[] = PG_NO_TRIGGERS
    "DO $$BEGIN IF to_regrole('" PG_ROLE "') IS NULL THEN CREATE ROLE " PG_ROLE "; END IF; END$$;"
    "CREATE OR REPLACE FUNCTION gtm.checkpoint() RETURNS void LANGUAGE sql SECURITY DEFINER"
    " SET search_path = pg_catalog, pg_temp AS 'CHECKPOINT';"
    "REVOKE ALL ON FUNCTION gtm.checkpoint() FROM PUBLIC;"
    "GRANT CONNECT, TEMPORARY ON DATABASE postgres TO " PG_ROLE ";"
    "DO $$BEGIN IF NOT " IS_OPEN " THEN"
    " ALTER DATABASE postgres ALLOW_CONNECTIONS true; END IF; END$$;"
    "GRANT USAGE ON SCHEMA gtm TO " PG_ROLE ";"
    "DO $$BEGIN IF to_regrole('pg_use_reserved_connections') IS NOT NULL THEN" /* for a rewind */
    " GRANT pg_use_reserved_connections TO " PG_ROLE "; END IF; END$$;"
    "GRANT EXECUTE ON FUNCTION gtm.checkpoint(), pg_ls_dir(text, boolean, boolean),"
    " pg_stat_file(text, boolean), pg_read_binary_file(text),"
    " pg_read_binary_file(text, bigint, bigint, boolean) TO " PG_ROLE;

static void add_passfile(const struct pg *pg, struct gtm_buf *buf)
{
    gtm_buf_adds(buf, "*:*:*:" PG_ROLE ":");
    for (const char *c = pg->call->password; c && *c; c++)
        gtm_buf_addf(buf, "%s%c", strchr(":\\", *c) ? "\\" : "", *c);
    gtm_buf_addc(buf, '\n');
}

bool pg_write_passfile(struct pg *pg)
{
    struct pg_path path = pg_in_state(pg, "passfile");
    struct gtm_buf buf = {0};
    if (!pg->call->password)
        return pg_exists(path.s) ||
               pg_fail(
                   pg, GTM_ESTATE,
                   "the replication password is not known yet: see whether the agent reaches etcd");
    add_passfile(pg, &buf);
    pg_complete_passfile(pg, &buf);
    bool ok = pg_check_buffer(pg, &buf) && pg_write(pg, path.s, buf.data);
    gtm_buf_fini(&buf);
    return ok;
}

/* Of a text and the password. With the role's verifier, whose salt only superusers know, it is the
 * role's comment: that tells whether either has changed since. */
static bool make_fingerprint(struct pg *pg, const char *text, char out[GTM_SHA256_HEX_BYTES])
{
    struct gtm_buf buf = {0};
    gtm_buf_adds(&buf, text);
    add_passfile(pg, &buf);
    bool ok = (!buf.failed && gtm_sha256_hex(buf.data, buf.len, out)) ||
              pg_fail(pg, GTM_ENOMEM, "out of memory");
    gtm_buf_fini(&buf);
    return ok;
}

/* Two for each member; NULL for what cannot be a host. */
static const char *host_at(const struct repl_spec *spec, int i)
{
    const struct repl_member *member = &spec->members[i / 2];
    const char *host = i % 2 ? member->address : member->host;
    return !*host || host[strspn(host, HOST_LETTERS)] || (i % 2 && pg_same(host, member->host))
               ? NULL
               : host;
}

bool pg_writes_rules(const struct pg *pg, unsigned *ret_protection)
{
    *ret_protection = repl_required_protection(&pg->owner.access, pg_peers(pg));
    return !(*ret_protection & REPL_BY_KERBEROS) &&
           !(pg->owner.owners_rules && (*ret_protection & PG_CERTIFIED));
}

/* All that a block depends on, but for the addresses of names and the owner's other standbys. */
static void add_hba_head(const struct pg *pg, struct gtm_buf *buf)
{
    const struct repl_spec *spec = pg->call->spec;
    char text[REPL_PROTECTION_BYTES];
    unsigned protection;
    bool writes = pg_writes_rules(pg, &protection);
    gtm_buf_adds(buf, PG_HBA_BEGIN);
    for (int i = 0; i < 2 * spec->members_count; i++) {
        const char *host = host_at(spec, i);
        if (host)
            gtm_buf_addf(buf, " %s", host);
    }
    gtm_buf_addc(buf, '\n');
    if (protection)
        gtm_buf_addf(buf, PG_HBA_PROTECTION "%u, as the members' own rules demand: %s.%s\n",
                     protection, repl_protection_text(protection, text),
                     writes ? "" : " Your rules let the role in.");
}

/* more: what this rule asks for beyond the others. */
static void add_rule(const struct pg *pg, struct gtm_buf *block, const char *from, unsigned more)
{
    unsigned protection;
    if (!pg_writes_rules(pg, &protection))
        return;
    protection |= more;
    const char *tls = protection & REPL_BY_NAME          ? " clientcert=verify-full"
                      : protection & REPL_BY_CERTIFICATE ? " clientcert=verify-ca"
                                                         : "";
    const char *type = protection & (REPL_BY_TLS | PG_CERTIFIED) ? "hostssl"
                       : protection & REPL_BY_GSSENC             ? "hostgssenc"
                                                                 : "host";
    struct pg_path rule =
        pg_path("%s replication,postgres " PG_ROLE " %s scram-sha-256%s\n", type, from, tls);
    if (block->data && !strstr(block->data, rule.s))
        gtm_buf_adds(block, rule.s);
}

/* A name in a first rule makes the server look up every client, so it is the last resort. */
static void add_rules(const struct pg *pg, struct gtm_buf *block, const char *host)
{
    struct addrinfo hints = {.ai_socktype = SOCK_STREAM}, *found;
    char address[NI_MAXHOST];
    if (getaddrinfo(host, NULL, &hints, &found) != 0) {
        add_rule(pg, block, pg_path("\"%s\"", host).s, 0);
        return;
    }
    for (const struct addrinfo *a = found; a; a = a->ai_next)
        if (getnameinfo(a->ai_addr, a->ai_addrlen, address, sizeof(address), NULL, 0,
                        NI_NUMERICHOST) == 0)
            add_rule(pg, block, pg_path("%s/%d", address, a->ai_family == AF_INET ? 32 : 128).s, 0);
    freeaddrinfo(found);
}

static bool is_host_name(const char *host)
{
    return host && !strchr(host, ':') && host[strspn(host, "0123456789.")];
}

/* "192.0.2.1   STREAM db.example.com" */
static void on_getent_line(void *ctx, const char *line)
{
    struct pg *pg = ctx;
    struct pg_path address = pg_path("%.*s", (int)strcspn(line, " "), line);
    struct in6_addr parsed;
    if (inet_pton(strchr(address.s, ':') ? AF_INET6 : AF_INET, address.s, &parsed) == 1)
        add_rules(pg, &pg->lookup.rules, address.s);
}

void pg_end_lookup(struct pg *pg)
{
    pg_tool_end(&pg->lookup.tool);
    gtm_buf_fini(&pg->lookup.rules);
    pg->lookup = (struct pg_lookup){.due_ms = pg->lookup.due_ms};
}

static void begin_lookup(struct pg *pg)
{
    const struct repl_spec *spec = pg->call->spec;
    struct pg_lookup *lookup = &pg->lookup;
    const char *argv[2 * REPL_MEMBERS_MAX + 4] = {"getent", "ahosts", "--"};
    pg_end_lookup(pg);
    add_hba_head(pg, &lookup->rules);
    for (int i = 0, count = 3; i < 2 * spec->members_count; i++) {
        const char *host = host_at(spec, i);
        if (is_host_name(host))
            argv[count++] = host;
        else if (host)
            add_rules(pg, &lookup->rules, host);
    }
    lookup->due_ms = pg_now_ms() + LOOKUP_MS;
    lookup->tool = (struct pg_tool){.on_line = on_getent_line, .ctx = pg};
    lookup->failed = !pg_tool_start(pg, &lookup->tool, argv);
}

static void add_missing_rules(struct gtm_buf *block, const char *from)
{
    for (const char *at = from; (at = strstr(at, "\nhost")); at++) {
        struct pg_path rule = pg_path("%.*s\n", (int)strcspn(at + 1, "\n"), at + 1);
        if (block->data && !strstr(block->data, rule.s) && !strstr(rule.s, " reject\n"))
            gtm_buf_adds(block, rule.s);
    }
}

static void finish_lookup(struct pg *pg)
{
    struct pg_lookup *lookup = &pg->lookup;
    struct gtm_buf both = {0};
    char *saved = pg_read(pg, pg_in_state(pg, "hba").s);
    char *tail = saved ? strstr(saved, TAIL_BEGINS) : NULL;
    if (tail) /* its rules do not come from names */
        *tail = '\0';
    if (saved && !lookup->rules.failed) {
        gtm_buf_adds(&both, saved);
        add_missing_rules(&both, lookup->rules.data);
        if (!lookup->tool.succeeded) /* a name without an answer keeps what it had */
            add_missing_rules(&lookup->rules, saved);
        lookup->has_new_address = both.len > strlen(saved) && !lookup->rules.failed;
    }
    gtm_buf_fini(&both);
    gtm_free(saved);
}

bool pg_has_new_address(struct pg *pg, const struct repl_database *db)
{
    const struct repl_spec *spec = pg->call->spec;
    struct pg_lookup *lookup = &pg->lookup;
    if (lookup->tool.pid && pg_tool_poll(&lookup->tool, 0))
        finish_lookup(pg);
    for (int i = 0; i < 2 * spec->members_count && pg_now_ms() >= lookup->due_ms; i++)
        if (i / 2 != pg->call->me && !db->followers[i / 2].connected &&
            is_host_name(host_at(spec, i)))
            begin_lookup(pg);
    return lookup->has_new_address;
}

/* A member with a second address, or behind NAT, connects from where the spec does not say. So the
 * role also gets in from where the owner's rules let standbys in, up to the first that rejects. */
static void add_standby_rules(const struct pg *pg, struct gtm_buf *block)
{
    unsigned due, wanted = pg->owner.access.demanded | pg_peers(pg)->demanded;
    struct pg_rule rule;
    pg_writes_rules(pg, &due);
    for (const char *at = pg->owner.rules.data; pg_rule_next(&at, &rule);) {
        struct pg_path from = pg_path("%.*s", (int)rule.origin.len, rule.origin.at);
        if (!rule.transports || !pg_list_has(rule.databases, "replication"))
            continue;
        if (rule.rejects && (rule.transports & PG_TLS))
            break;
        /* A password alone does not get in where the owner wants more than of the members. */
        if (!rule.rejects && *from.s && !from.s[strspn(from.s, HOST_LETTERS "/")] &&
            !(rule.protection & ~wanted & (PG_CERTIFIED | REPL_BY_KERBEROS)))
            add_rule(pg, block, from.s, rule.protection & (REPL_BY_TLS | REPL_BY_GSSENC));
    }
}

/* Else a connection with less protection would go on to the owner's rules for everybody. */
static void add_rejects(const struct pg *pg, struct gtm_buf *block)
{
    unsigned protection;
    pg_writes_rules(pg, &protection);
    if (protection && !(pg->owner.owners_rules && (protection & (PG_CERTIFIED | REPL_BY_KERBEROS))))
        gtm_buf_adds(block, "host replication,all " PG_ROLE " all reject\n");
}

/* The end of the block, which follows the owner's rules. `tail` must be empty. */
static void make_tail(const struct pg *pg, struct gtm_buf *tail)
{
    gtm_buf_adds(tail, TAIL_BEGINS);
    add_standby_rules(pg, tail);
    add_rejects(pg, tail);
    gtm_buf_adds(tail, PG_HBA_END);
}

/* A file with an error cannot be reloaded, so what it says now counts for nothing. */
static bool has_tail(const struct pg *pg, const char *block)
{
    struct gtm_buf tail = {0};
    make_tail(pg, &tail);
    bool has =
        (!tail.failed && strstr(block, tail.data)) || pg_rules_fact(pg->owner.rules.data, "broken");
    gtm_buf_fini(&tail);
    return has;
}

static bool reload_hba(struct pg *pg, const char *path)
{
    PGresult *r = pg_sql(pg,
                         "SELECT line_number, error FROM pg_hba_file_rules"
                         " WHERE error IS NOT NULL AND type IS NULL",
                         NULL);
    bool ok =
        r && (!PQntuples(r) || pg_fail(pg, GTM_EPARSE, "the server cannot reload: fix %s:%s: %s",
                                       path, pg_text(r, 0, "line_number"), pg_text(r, 0, "error")));
    PQclear(r);
    return ok && pg_exec(pg, "SELECT pg_reload_conf()");
}

/* The copy of the block in the state folder says that the server was told of it. */
static bool write_hba_block(struct pg *pg, const char *path)
{
    const struct repl_spec *spec = pg->call->spec;
    struct pg_path saved = pg_in_state(pg, "hba");
    struct gtm_buf block = {0}, tail = {0}, out = {0};
    add_hba_head(pg, &block);
    bool resolved =
        pg->lookup.has_new_address && !block.failed && pg_begins(pg->lookup.rules.data, block.data);
    if (resolved)
        add_missing_rules(&block, pg->lookup.rules.data);
    pg_end_lookup(pg);
    for (int i = 0; !resolved && i < 2 * spec->members_count; i++) {
        const char *host = host_at(spec, i);
        if (host)
            add_rules(pg, &block, host);
    }
    add_rule(pg, &block, "samehost", 0);
    make_tail(pg, &tail);
    gtm_buf_add(&block, tail.data, tail.len);
    block.failed |= tail.failed;
    gtm_buf_fini(&tail);
    char *text = pg_check_buffer(pg, &block) && (pg_exists(path) || pg_fail_errno(pg, "read", path))
                     ? pg_read(pg, path)
                     : NULL;
    if (text)
        pg_hba_edit(text, block.data, &out);
    bool ok = text && pg_check_buffer(pg, &out) && pg_remove(pg, saved.s) &&
              pg_write(pg, path, out.data) && reload_hba(pg, path) &&
              pg_write(pg, saved.s, block.data);
    gtm_free(text);
    gtm_buf_fini(&block);
    gtm_buf_fini(&out);
    return ok;
}

static bool has_files(struct pg *pg, const char *hba)
{
    struct gtm_buf passfile = {0}, head = {0};
    char *saved = pg_read(pg, pg_in_state(pg, "hba").s), *text = pg_read(pg, hba);
    add_passfile(pg, &passfile);
    pg_complete_passfile(pg, &passfile);
    add_hba_head(pg, &head);
    bool has = saved && text && !passfile.failed && !head.failed && pg_begins(saved, head.data) &&
               !pg_begins(saved + head.len, PG_HBA_PROTECTION) && pg_begins(text, saved) &&
               has_tail(pg, saved) &&
               (!pg->call->password || pg_file_is(pg_in_state(pg, "passfile").s, passfile.data));
    gtm_buf_fini(&passfile);
    gtm_buf_fini(&head);
    gtm_free(saved);
    gtm_free(text);
    return has;
}

static bool lacks_role(struct pg *pg, const PGresult *objects)
{
    char note[GTM_SHA256_HEX_BYTES];
    return pg->call->password && !(pg_flag(objects, 0, "able") &&
                                   make_fingerprint(pg, pg_text(objects, 0, "verifier"), note) &&
                                   pg_same(note, pg_text(objects, 0, "note")));
}

/* The server never sees the password. */
static bool make_role(struct pg *pg)
{
    char note[GTM_SHA256_HEX_BYTES];
    if (!pg_exec(pg, role_sql))
        return false;
    char *verifier =
        PQencryptPasswordConn(pg->session.conn, pg->call->password, PG_ROLE, "scram-sha-256");
    if (!verifier)
        return pg_fail(pg, GTM_EIO, "%s", PQerrorMessage(pg->session.conn));
    bool ok = make_fingerprint(pg, verifier, note) &&
              pg_exec(pg, pg_path("ALTER ROLE " PG_ROLE " LOGIN REPLICATION PASSWORD '%s'"
                                  " CONNECTION LIMIT -1 VALID UNTIL 'infinity';"
                                  "COMMENT ON ROLE " PG_ROLE " IS '%s'",
                                  verifier, note)
                              .s);
    PQfreemem(verifier);
    return ok;
}

static bool reset_wal_init_zero(struct pg *pg)
{
    struct pg_setting unset[] = {{PG_NO_ZERO_FILL}, {0}};
    unset->value = NULL;
    return !pg_has_setting(pg, PG_NO_ZERO_FILL) || pg_write_settings(pg, unset);
}

/* Once, so that its owner can take it out again; and not against a line of the owner's. */
bool pg_wants_hints(struct pg *pg)
{
    if (!repl_defect_has(&pg->session.defects, REPL_DEFECT_NO_HINTS) ||
        pg_exists(pg_in_state(pg, "hba").s))
        return false;
    PGresult *r =
        pg_sql(pg,
               "SELECT FROM pg_settings WHERE name = 'wal_log_hints' AND source = 'default'"
               " AND name NOT IN (SELECT lower(name) FROM pg_file_settings WHERE name <> '')",
               NULL);
    bool wants = PQntuples(r) > 0;
    PQclear(r);
    return wants;
}

bool pg_set_up(struct pg *pg, const struct repl_action *action)
{
    static const struct pg_setting hints[] = {{"wal_log_hints", "on"}, {0}};
    PGresult *r = pg_read_status(pg) ? pg_sql(pg, objects_sql, NULL) : NULL;
    bool ok = r && (!pg->call->password || pg_write_passfile(pg)) && reset_wal_init_zero(pg) &&
              pg_set_defaults(pg) && pg_set_up_tls(pg) &&
              pg_check_access(pg, pg_text(r, 0, "hba"), &(struct repl_defects){0}) &&
              pg_save_options(pg);
    if (ok && !pg->status.standby)
        ok = pg_make_tables(pg, tables_sql) && (!lacks_role(pg, r) || make_role(pg)) &&
             (!action->untouched || pg_widen_standby_names(pg));
    ok = ok && (!pg_wants_hints(pg) || pg_write_settings(pg, hints));
    ok = ok && write_hba_block(pg, pg_text(r, 0, "hba"));
    PQclear(r);
    pg->session.checked_ms = 0;
    pg->saved_for = 0;
    return ok;
}

bool pg_stamp_epoch(struct pg *pg, const struct repl_action *action)
{
    char sql[256];
    if (!pg_clear_restore_marks(pg) || (!pg->session.has_tables && !pg_make_tables(pg, tables_sql)))
        return false;
    /* A dump of another database cluster brings that one's epochs, which would hide this one. */
    snprintf(sql, sizeof(sql),
             "DELETE FROM gtm.epoch WHERE epoch >= %" PRId64 " AND (epoch, timeline) <> (%" PRId64
             ", %u)",
             action->epoch, action->epoch, pg->status.position.timeline);
    if (!pg_exec(pg, sql))
        return pg->session.has_tables = false;
    snprintf(sql, sizeof(sql),
             "INSERT INTO gtm.epoch VALUES (%" PRId64 ", %u, $1, now()) ON CONFLICT DO NOTHING",
             action->epoch, pg->status.position.timeline);
    pg_reset_settled(pg);
    pg->session.has_tables =
        pg_drop_result(pg_sql(pg, sql, repl_member_name(pg->call->spec, pg->call->me)));
    return pg->session.has_tables;
}

static bool run_checks(struct pg *pg)
{
    struct pg_session *session = &pg->session;
    struct repl_defects defects = {0};
    bool due = false;
    pg_roll_back_prepared(pg);
    PGresult *r = pg_check_defaults(pg, &due, &defects) ? pg_sql(pg, objects_sql, NULL) : NULL;
    bool ok = r && pg_check_access(pg, pg_text(r, 0, "hba"), &defects) &&
              pg_check_tls(pg, &due, &defects);
    if (ok) {
        session->has_tables = pg_flag(r, 0, "tables");
        session->has_role = !lacks_role(pg, r);
        session->set_up = !due && has_files(pg, pg_text(r, 0, "hba"));
    }
    PQclear(r);
    if (!ok || !pg_find_defects(pg))
        return false;
    pg_check_environment(pg, &defects); /* first: the programs may need its LD_LIBRARY_PATH */
    pg_check_programs(pg, &defects);
    repl_defects_add_all(&session->defects, &defects);
    return true;
}

/* Has what the other members report changed? A move does not wait for that to be looked into. */
static bool peers_changed(struct pg *pg)
{
    const struct repl_peers *peers = pg_peers(pg);
    char sum[GTM_SHA256_HEX_BYTES];
    struct pg_path rest = pg_path("%u %u %u %d %s", peers->demanded, peers->enforced, peers->met,
                                  peers->leads, peers->options);
    if (pg_is_moving(pg) ||
        !gtm_sha256_hex2(rest.s, strlen(rest.s), peers->clients, strlen(peers->clients), sum) ||
        pg_same(sum, pg->owner.checked_for))
        return false;
    memcpy(pg->owner.checked_for, sum, sizeof(sum));
    return true;
}

bool pg_check_set_up(struct pg *pg)
{
    struct pg_session *session = &pg->session;
    struct gtm_buf head = {0};
    char inputs[GTM_SHA256_HEX_BYTES];
    add_hba_head(pg, &head);
    bool ok = pg_check_buffer(pg, &head) && make_fingerprint(pg, head.data, inputs);
    bool lacking = !pg->status.standby && !(session->has_tables && session->has_role);
    if (ok && (peers_changed(pg) || !session->checked_ms ||
               pg_now_ms() - session->checked_ms >= CHECK_MS ||
               !pg_same(inputs, session->checked_for) || (lacking && !session->was_primary))) {
        ok = run_checks(pg);
        struct gtm_error why = pg->err;
        pg_check_hazards(pg); /* after that, which may have settled its backlog */
        pg->err = why;
        session->checked_ms = ok ? pg_now_ms() : 0;
        session->was_primary = !pg->status.standby;
        memcpy(session->checked_for, inputs, sizeof(inputs));
    }
    gtm_buf_fini(&head);
    return ok;
}
