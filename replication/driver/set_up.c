/* SPDX-License-Identifier: Apache-2.0
 *
 * What a server needs to be a member, and whether it has that.
 */
#include "replication/driver/postgresql_int.h"

#include "gtm/base/mem.h"
#include "gtm/base/sha.h"
#include "replication/driver/tables_int.h"

#include <arpa/inet.h>
#include <inttypes.h>
#include <netdb.h>
#include <signal.h>
#include <stdio.h>

#define CHECK_MS     3000u
#define LOOKUP_MS    60000u
#define WANTED_MAX   8
#define HOST_LETTERS "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789.-_:"

/* What is out of its range, and can be changed by a file. Version 13 has no syncfs. */
static const char wanted_sql[] =
    "SELECT name, value, current_setting(name) AS present FROM pg_settings JOIN (VALUES"
    " ('wal_retrieve_retry_interval', '500ms', 1, 500),"
    " ('wal_receiver_status_interval', '1s', 1, 1),"
    " ('wal_receiver_timeout', '10s', 1, 10000), ('wal_sender_timeout', '10s', 1, 10000),"
    " ('wal_keep_size', '1GB', 1024, 2147483647), ('recovery_init_sync_method', 'syncfs', 0, 0)"
    ") wanted (name, value, low, high) USING (name)"
    " WHERE source IN ('default', 'configuration file') AND context <> 'postmaster' AND CASE"
    " WHEN vartype = 'integer' THEN setting::int NOT BETWEEN low AND high ELSE setting <> value "
    "END";

static const char objects_sql[] =
    "SELECT current_setting('hba_file') AS hba, " PG_OWN_SCHEMA
    " AND to_regclass('gtm.epoch') IS NOT NULL AND to_regclass('gtm.heartbeat') IS NOT NULL"
    " AS tables, rolpassword AS verifier, shobj_description(r.oid, 'pg_authid') AS note,"
    " rolcanlogin AND rolreplication"
    " AND has_database_privilege(r.oid, current_database(), 'connect')"
    " AND has_function_privilege(r.oid, 'pg_ls_dir(text, bool, bool)', 'execute')"
    " AND has_function_privilege(r.oid, 'pg_stat_file(text, bool)', 'execute')"
    " AND has_function_privilege(r.oid, 'pg_read_binary_file(text, int8, int8, bool)', 'execute')"
    " AND has_function_privilege(r.oid, to_regprocedure('gtm.checkpoint()'), 'execute')"
    " AND has_function_privilege(r.oid, 'pg_read_binary_file(text)', 'execute') AS able"
    " FROM (SELECT) one LEFT JOIN pg_authid r ON rolname = '" PG_ROLE "'";

static const char tables_sql[] = PG_MAKE_SCHEMA
    "CREATE TABLE IF NOT EXISTS gtm.epoch (epoch bigint PRIMARY KEY, timeline bigint NOT NULL,"
    " member text NOT NULL, at timestamptz NOT NULL);"
    "CREATE TABLE IF NOT EXISTS gtm.heartbeat (one boolean PRIMARY KEY, at timestamptz NOT NULL)";

/* Before version 15 the right to CHECKPOINT cannot be granted. */
static const char role_sql[] =
    "DO $$BEGIN IF to_regrole('" PG_ROLE "') IS NULL THEN CREATE ROLE " PG_ROLE "; END IF; END$$;"
    "CREATE OR REPLACE FUNCTION gtm.checkpoint() RETURNS void LANGUAGE sql SECURITY DEFINER"
    " SET search_path = pg_catalog, pg_temp AS 'CHECKPOINT';"
    "REVOKE ALL ON FUNCTION gtm.checkpoint() FROM PUBLIC;"
    "GRANT CONNECT, TEMPORARY ON DATABASE postgres TO " PG_ROLE ";"
    "GRANT USAGE ON SCHEMA gtm TO " PG_ROLE ";"
    "GRANT EXECUTE ON FUNCTION gtm.checkpoint(), pg_ls_dir(text, boolean, boolean),"
    " pg_stat_file(text, boolean), pg_read_binary_file(text),"
    " pg_read_binary_file(text, bigint, bigint, boolean) TO " PG_ROLE;

static bool is_whole(struct pg *pg, const struct gtm_buf *buf)
{
    return !buf->failed || pg_fail(pg, GTM_ENOMEM, "out of memory");
}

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
        return pg_exists(path.s) || pg_fail(pg, GTM_ESTATE,
                                            "the password of replication is not known yet: see "
                                            "whether the agent reaches the store");
    add_passfile(pg, &buf);
    bool ok = is_whole(pg, &buf) && pg_write(pg, path.s, buf.data);
    gtm_buf_fini(&buf);
    return ok;
}

/* Of a text and the password. With the role's verifier, whose salt only superusers know, it is the
 * role's comment: that tells whether either has changed since. */
static bool fingerprint(struct pg *pg, const char *text, char out[GTM_SHA256_HEX_BYTES])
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

static void add_hba_head(const struct repl_spec *spec, struct gtm_buf *buf)
{
    gtm_buf_adds(buf, PG_HBA_BEGIN);
    for (int i = 0; i < 2 * spec->members_count; i++) {
        const char *host = host_at(spec, i);
        if (host)
            gtm_buf_addf(buf, " %s", host);
    }
    gtm_buf_addc(buf, '\n');
}

static void add_rule(struct gtm_buf *block, const char *type, const char *from)
{
    struct pg_path rule =
        pg_path("%s replication,postgres " PG_ROLE " %s scram-sha-256\n", type, from);
    if (block->data && !strstr(block->data, rule.s))
        gtm_buf_adds(block, rule.s);
}

/* A name in a first rule makes the server look up every client, so it is the last resort. */
static void add_rules(struct gtm_buf *block, const char *host)
{
    struct addrinfo hints = {.ai_socktype = SOCK_STREAM}, *found;
    char address[NI_MAXHOST];
    if (getaddrinfo(host, NULL, &hints, &found) != 0) {
        add_rule(block, "host", pg_path("\"%s\"", host).s);
        return;
    }
    for (const struct addrinfo *a = found; a; a = a->ai_next)
        if (getnameinfo(a->ai_addr, a->ai_addrlen, address, sizeof(address), NULL, 0,
                        NI_NUMERICHOST) == 0)
            add_rule(block, "host",
                     pg_path("%s/%d", address, a->ai_family == AF_INET ? 32 : 128).s);
    freeaddrinfo(found);
}

static bool is_name(const char *host)
{
    return host && !strchr(host, ':') && host[strspn(host, "0123456789.")];
}

/* "192.0.2.1   STREAM db.example.com" */
static void note_address(void *rules, const char *line)
{
    struct pg_path address = pg_path("%.*s", (int)strcspn(line, " "), line);
    struct in6_addr parsed;
    if (inet_pton(strchr(address.s, ':') ? AF_INET6 : AF_INET, address.s, &parsed) == 1)
        add_rules(rules, address.s);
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
    add_hba_head(spec, &lookup->rules);
    for (int i = 0, count = 3; i < 2 * spec->members_count; i++) {
        const char *host = host_at(spec, i);
        if (is_name(host))
            argv[count++] = host;
        else if (host)
            add_rules(&lookup->rules, host);
    }
    lookup->due_ms = pg_now_ms() + LOOKUP_MS;
    lookup->tool = (struct pg_tool){.on_line = note_address, .ctx = &lookup->rules};
    lookup->failed = !pg_tool_start(pg, &lookup->tool, argv);
}

static void add_missing_rules(struct gtm_buf *block, const char *from)
{
    for (const char *at = from; (at = strstr(at, "\nhost")); at++) {
        struct pg_path rule = pg_path("%.*s\n", (int)strcspn(at + 1, "\n"), at + 1);
        if (block->data && !strstr(block->data, rule.s))
            gtm_buf_adds(block, rule.s);
    }
}

static void judge_lookup(struct pg *pg)
{
    struct pg_lookup *lookup = &pg->lookup;
    struct gtm_buf both = {0};
    char *told = pg_read(pg, pg_in_state(pg, "hba").s);
    if (told && !lookup->rules.failed) {
        gtm_buf_adds(&both, told);
        add_missing_rules(&both, lookup->rules.data);
        if (!lookup->tool.succeeded) /* a name without an answer keeps what it had */
            add_missing_rules(&lookup->rules, told);
        lookup->news = both.len > strlen(told) && !lookup->rules.failed;
    }
    gtm_buf_fini(&both);
    gtm_free(told);
}

bool pg_has_new_address(struct pg *pg, const struct repl_database *db)
{
    const struct repl_spec *spec = pg->call->spec;
    struct pg_lookup *lookup = &pg->lookup;
    if (lookup->tool.pid && pg_tool_poll(&lookup->tool, 0))
        judge_lookup(pg);
    for (int i = 0; i < 2 * spec->members_count && pg_now_ms() >= lookup->due_ms; i++)
        if (i / 2 != pg->call->me && !db->followers[i / 2].connected && is_name(host_at(spec, i)))
            begin_lookup(pg);
    return lookup->news;
}

/* A member with a second address, or behind NAT, connects from where the spec does not say. So the
 * role also gets in from where the owner's rules let standbys in, up to the first that rejects. */
static bool add_standby_rules(struct pg *pg, struct gtm_buf *block)
{
    static const char sql[] =
        "SELECT type, concat_ws(' ', address, netmask) AS origin, auth_method = 'reject' AS rejects"
        " FROM pg_hba_file_rules WHERE type <> 'local' AND 'replication' = ANY (database)"
        " AND user_name <> '{" PG_ROLE "}' AND address ~ '^[[:alnum:].:_-]+$'";
    PGresult *r = pg_ask(pg, sql, NULL);
    if (!r)
        return false;
    for (int row = 0; row < PQntuples(r) && !pg_flag(r, row, "rejects"); row++)
        add_rule(block, pg_text(r, row, "type"), pg_text(r, row, "origin"));
    PQclear(r);
    return true;
}

static bool reload_hba(struct pg *pg, const char *path)
{
    PGresult *r = pg_ask(pg,
                         "SELECT line_number, error FROM pg_hba_file_rules"
                         " WHERE error IS NOT NULL AND type IS NULL",
                         NULL);
    bool ok =
        r && (!PQntuples(r) || pg_fail(pg, GTM_EPARSE, "the server cannot reload: mend %s:%s: %s",
                                       path, pg_text(r, 0, "line_number"), pg_text(r, 0, "error")));
    PQclear(r);
    return ok && pg_do(pg, "SELECT pg_reload_conf()");
}

/* The copy of the block in the state folder says that the server was told of it. */
static bool let_members_in(struct pg *pg, const char *path)
{
    const struct repl_spec *spec = pg->call->spec;
    struct pg_path told = pg_in_state(pg, "hba");
    struct gtm_buf block = {0}, out = {0};
    add_hba_head(spec, &block);
    bool resolved =
        pg->lookup.news && !block.failed && pg_begins(pg->lookup.rules.data, block.data);
    if (resolved)
        add_missing_rules(&block, pg->lookup.rules.data);
    pg_end_lookup(pg);
    for (int i = 0; !resolved && i < 2 * spec->members_count; i++) {
        const char *host = host_at(spec, i);
        if (host)
            add_rules(&block, host);
    }
    add_rule(&block, "host", "samehost");
    bool asked = add_standby_rules(pg, &block);
    gtm_buf_adds(&block, PG_HBA_END);
    char *text =
        asked && is_whole(pg, &block) && (pg_exists(path) || pg_fail_errno(pg, "read", path))
            ? pg_read(pg, path)
            : NULL;
    if (text)
        pg_hba_edit(text, block.data, &out);
    bool ok = text && is_whole(pg, &out) && pg_remove(pg, told.s) && pg_write(pg, path, out.data) &&
              reload_hba(pg, path) && pg_write(pg, told.s, block.data);
    gtm_free(text);
    gtm_buf_fini(&block);
    gtm_buf_fini(&out);
    return ok;
}

static bool has_files(struct pg *pg, const char *hba, const char *head)
{
    struct gtm_buf passfile = {0};
    char *told = pg_read(pg, pg_in_state(pg, "hba").s), *text = pg_read(pg, hba);
    add_passfile(pg, &passfile);
    bool has = told && text && !passfile.failed && pg_begins(told, head) && pg_begins(text, told) &&
               (!pg->call->password || pg_file_is(pg_in_state(pg, "passfile").s, passfile.data));
    gtm_buf_fini(&passfile);
    gtm_free(told);
    gtm_free(text);
    return has;
}

static bool lacks_role(struct pg *pg, const PGresult *objects)
{
    char note[GTM_SHA256_HEX_BYTES];
    return pg->call->password && !(pg_flag(objects, 0, "able") &&
                                   fingerprint(pg, pg_text(objects, 0, "verifier"), note) &&
                                   pg_same(note, pg_text(objects, 0, "note")));
}

/* The server never sees the password. */
static bool make_role(struct pg *pg)
{
    char note[GTM_SHA256_HEX_BYTES];
    if (!pg_do(pg, role_sql))
        return false;
    char *verifier =
        PQencryptPasswordConn(pg->session.conn, pg->call->password, PG_ROLE, "scram-sha-256");
    if (!verifier)
        return pg_fail(pg, GTM_EIO, "%s", PQerrorMessage(pg->session.conn));
    bool ok = fingerprint(pg, verifier, note) &&
              pg_do(pg, pg_path("ALTER ROLE " PG_ROLE " LOGIN REPLICATION PASSWORD '%s';"
                                "COMMENT ON ROLE " PG_ROLE " IS '%s'",
                                verifier, note)
                            .s);
    PQfreemem(verifier);
    return ok;
}

static bool fill_again(struct pg *pg)
{
    struct pg_setting unset[] = {{PG_UNFILLED}, {0}};
    unset->value = NULL;
    return !pg_has_setting(pg, PG_UNFILLED) || pg_write_settings(pg, unset);
}

PGresult *pg_ask_wanted(struct pg *pg)
{
    return pg_ask(pg, wanted_sql, NULL);
}

/* Once, so that its owner can take it out again. */
bool pg_wants_hints(struct pg *pg)
{
    return repl_flaw_has(&pg->session.flaws, REPL_FLAW_NO_HINTS) &&
           !pg_exists(pg_in_state(pg, "hba").s) && pg_has_setting(pg, "wal_log_hints", NULL);
}

static bool set_wanted(struct pg *pg)
{
    struct pg_setting settings[WANTED_MAX + 1] = {0};
    PGresult *r = pg_ask_wanted(pg);
    for (int row = 0; row < PQntuples(r) && row < WANTED_MAX; row++)
        settings[row] = (struct pg_setting){pg_text(r, row, "name"), pg_text(r, row, "value")};
    bool ok = r && fill_again(pg) && pg_apply_settings(pg, settings);
    PQclear(r);
    return ok;
}

bool pg_set_up(struct pg *pg, const struct repl_action *action)
{
    static const struct pg_setting hints[] = {{"wal_log_hints", "on"}, {0}};
    PGresult *r = pg_read_status(pg) ? pg_ask(pg, objects_sql, NULL) : NULL;
    bool ok = r && (!pg->call->password || pg_write_passfile(pg)) && set_wanted(pg);
    if (ok && !pg->status.standby)
        ok = pg_make_tables(pg, tables_sql) && (!lacks_role(pg, r) || make_role(pg)) &&
             (!action->untouched || pg_widen_standby_names(pg));
    ok = ok && (!pg_wants_hints(pg) || pg_write_settings(pg, hints));
    ok = ok && let_members_in(pg, pg_text(r, 0, "hba"));
    PQclear(r);
    pg->session.checked_ms = 0;
    pg->saved_for = 0;
    return ok;
}

bool pg_stamp(struct pg *pg, const struct repl_action *action)
{
    char sql[256];
    if (!pg_forget_restore(pg) || (!pg->session.has_tables && !pg_make_tables(pg, tables_sql)))
        return false;
    snprintf(sql, sizeof(sql),
             "INSERT INTO gtm.epoch VALUES (%" PRId64 ", %u, $1, now()) ON CONFLICT DO NOTHING",
             action->epoch, pg->status.position.timeline);
    pg_unsettle(pg);
    PGresult *r = pg_ask(pg, sql, repl_member_name(pg->call->spec, pg->call->me));
    pg->session.has_tables = r != NULL;
    PQclear(r);
    return pg->session.has_tables;
}

static bool check(struct pg *pg, const char *head)
{
    struct pg_session *session = &pg->session;
    PGresult *wanted = pg_ask_wanted(pg), *r = wanted ? pg_ask(pg, objects_sql, NULL) : NULL;
    bool ok = r != NULL;
    if (ok) {
        session->has_tables = pg_flag(r, 0, "tables");
        session->has_role = !lacks_role(pg, r);
        session->set_up = !PQntuples(wanted) && has_files(pg, pg_text(r, 0, "hba"), head);
    }
    PQclear(wanted);
    PQclear(r);
    return ok && pg_find_flaws(pg);
}

bool pg_check_set_up(struct pg *pg)
{
    struct pg_session *session = &pg->session;
    struct gtm_buf head = {0};
    char inputs[GTM_SHA256_HEX_BYTES];
    add_hba_head(pg->call->spec, &head);
    bool ok = is_whole(pg, &head) && fingerprint(pg, head.data, inputs);
    bool lacking = !pg->status.standby && !(session->has_tables && session->has_role);
    if (ok && (!session->checked_ms || pg_now_ms() - session->checked_ms >= CHECK_MS ||
               !pg_same(inputs, session->checked_for) || (lacking && !session->was_primary))) {
        ok = check(pg, head.data);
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
