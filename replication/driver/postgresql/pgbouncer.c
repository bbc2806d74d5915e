/* SPDX-License-Identifier: Apache-2.0
 *
 * The driver of pgbouncer: see pooler_driver.h, and pgbouncer(1) for the console.
 */
#include "replication/driver/postgresql/pgbouncer_int.h"

#include "gtm/base/fs.h"
#include "gtm/base/mem.h"
#include "gtm/base/text.h"

#include <errno.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#define CALL_MS   2000u
#define LOGIN_MS  1000u /* a pause waits so long for logins, well within REPL_DRAIN_MS */
#define ADVISE_MS 5000u

/* --- the file --- */

/* Appends what it should be to `wanted`. */
static bool read_file(struct bouncer *b, const struct repl_member *primary, struct gtm_buf *wanted,
                      bool *ret_filed)
{
    struct gtm_error *err = &b->waits.err;
    struct repl_pooled pooled;
    char *text = NULL;
    size_t len = 0;
    int rc = gtm_fs_read(b->opts.file, REPL_POOLED_BYTES_MAX, &text, &len, err);
    size_t raw_len = len;
    rc = rc ? rc : gtm_text_clean(&text, &len, err);
    if (!rc && strlen(text) != len)
        rc = gtm_error_set(err, GTM_EPARSE, "it is no text: write it again");
    if (!rc)
        rc = repl_pgbouncer_retarget(text, primary ? repl_client_address(primary) : "none",
                                     primary ? primary->port : 0, &pooled, wanted, err);
    if (rc)
        gtm_error_wrap(err, "its file of databases, %s", b->opts.file);
    else
        b->pooled = pooled;
    /* Nothing can be written from a file that is wrong. */
    *ret_filed = rc || !primary || (raw_len == len && strcmp(text, wanted->data) == 0);
    gtm_free(text);
    return !rc;
}

static bool write_file(struct bouncer *b, const struct repl_member *primary)
{
    struct gtm_buf wanted = {0};
    struct stat st = {.st_mode = 0600};
    bool filed, ok = read_file(b, primary, &wanted, &filed);
    if (ok && !filed) {
        stat(b->opts.file, &st);
        ok = gtm_fs_write_atomic(b->opts.file, wanted.data, wanted.len, st.st_mode & 0666,
                                 &b->waits.err) == GTM_OK;
        if (!ok)
            gtm_error_wrap(&b->waits.err, "give the folder of %s to the agent's user",
                           b->opts.file);
    }
    gtm_buf_fini(&wanted);
    return ok;
}

/* --- the console --- */

static PGconn *connect_console(struct bouncer *b)
{
    struct gtm_buf conninfo = {0};
    gtm_buf_addf(&conninfo, "port=6432 user=pgbouncer %s dbname=pgbouncer options=''",
                 b->opts.dsn ? b->opts.dsn : "");
    PQconninfoOption *options = conninfo.failed ? NULL : PQconninfoParse(conninfo.data, NULL);
    PQconninfoFree(options);
    if (options)
        return pg_open(&b->waits, &conninfo);
    gtm_buf_fini(&conninfo); /* libpq's own message would quote it */
    gtm_error_set(&b->waits.err, GTM_EPARSE,
                  "write its dsn like \"host=/run/postgresql port=6432\"");
    return NULL;
}

PGresult *pgb_query(struct bouncer *b, const char *command)
{
    if (!b->console)
        b->console = connect_console(b);
    PGresult *r = pg_query(&b->waits, b->console, command, NULL);
    if (r)
        return r;
    PQfinish(b->console);
    b->console = NULL;
    if (b->waits.err.code == GTM_ETIMEOUT)
        gtm_error_set(&b->waits.err, GTM_ETIMEOUT, "no answer in time");
    gtm_error_wrap(&b->waits.err, "start pgbouncer, or let the agent into its console (%.16s)",
                   command);
    return NULL;
}

bool pgb_exec(struct bouncer *b, const char *command)
{
    return pg_drop_result(pgb_query(b, command));
}

bool pgb_read_entries(struct bouncer *b)
{
    PQclear(b->entries);
    b->entries = pgb_query(b, "SHOW DATABASES");
    return b->entries != NULL;
}

bool pgb_reload(struct bouncer *b)
{
    bool ok = pgb_exec(b, "RELOAD");
    b->reload_failed = !ok && b->waits.err.code == GTM_ESTATE;
    return (ok || b->reload_failed) && pgb_read_entries(b);
}

unsigned pgb_version(const struct bouncer *b)
{
    const char *text = PQparameterStatus(b->console, "server_version");
    char *rest;
    unsigned long major = strtoul(text ? text : "", &rest, 10);
    return *rest == '.' ? (unsigned)(major * 100 + strtoul(rest + 1, NULL, 10)) : 0;
}

/* -1: pgbouncer has no such database. */
int pgb_row_of(const struct bouncer *b, const char *name)
{
    return pg_find_row(b->entries, "name", name);
}

static bool is_paused(const struct bouncer *b, const char *name)
{
    int row = pgb_row_of(b, name);
    return row >= 0 && pg_number(b->entries, row, "paused");
}

int pgb_member_of(const struct bouncer *b, const struct repl_spec *spec, int row)
{
    for (int m = 0; spec && row >= 0 && m < spec->members_count; m++)
        if ((pg_same(pg_text(b->entries, row, "host"), repl_client_address(&spec->members[m])) ||
             (b->opts.proxy && pg_same(pg_text(b->entries, row, "host"), spec->members[m].host))) &&
            pg_number(b->entries, row, "port") == spec->members[m].port)
            return m;
    return REPL_NOBODY;
}

static void summarise(const struct bouncer *b, const struct repl_spec *spec,
                      struct repl_pooler *ret)
{
    ret->answers = ret->paused = ret->drained = true;
    for (size_t i = 0; i < b->pooled.count; i++) {
        int row = pgb_row_of(b, b->pooled.names[i]), member = pgb_member_of(b, spec, row);
        ret->member = i == 0 || member == ret->member ? member : REPL_NOBODY;
        ret->reached |= repl_bit(member);
        ret->paused &= is_paused(b, b->pooled.names[i]);
        ret->drained &= row < 0 || !pg_number(b->entries, row, "current_connections");
    }
}

static bool is_pooled(const struct bouncer *b, const char *name)
{
    for (size_t i = 0; i < b->pooled.count; i++)
        if (pg_same(b->pooled.names[i], name))
            return true;
    return false;
}

static const char *config_value(const PGresult *config, const char *key)
{
    int row = pg_find_row(config, "key", key);
    return row < 0 ? "" : pg_text(config, row, "value");
}

static void update_advice(struct bouncer *b)
{
    PGresult *config = pgb_query(b, "SHOW CONFIG");
    const char *sslmode = config_value(config, "server_tls_sslmode");
    bool sessions = false, transactions = false;
    if (!config)
        return;
    b->advice[0] = '\0';
    b->advised_ms = pg_now_ms();
    for (int row = 0; row < PQntuples(b->entries); row++) {
        const char *own = pg_text(b->entries, row, "pool_mode");
        bool whole = pg_same(*own ? own : config_value(config, "pool_mode"), "session");
        sessions |= whole && is_pooled(b, pg_text(b->entries, row, "name"));
        transactions |= !whole && is_pooled(b, pg_text(b->entries, row, "name"));
    }
    if (b->driver.primary_has_tls && pg_same(sslmode, "disable"))
        pg_report(b->advice, sizeof(b->advice),
                  "it does not use the primary's TLS: set server_tls_sslmode = require");
    if (sessions)
        pg_report(b->advice, sizeof(b->advice),
                  "with pool_mode = session, each switchover waits and then ends the sessions: "
                  "replace it with gtmctl db proxy GROUP");
    if (transactions && !strtoul(config_value(config, "max_prepared_statements"), NULL, 10))
        pg_report(b->advice, sizeof(b->advice), "prepared statements fail after a move: %s",
                  pgb_version(b) < 121 ? "upgrade pgbouncer to 1.24 or later"
                                       : "set max_prepared_statements = 200");
    PQclear(config);
}

/* --- actions --- */

/* The mark has a line for each database that the driver has paused. New; NULL: there is none. */
static char *read_mark(const struct bouncer *b)
{
    char *text = NULL;
    return gtm_fs_read(b->opts.pause_file, REPL_POOLED_BYTES_MAX, &text, NULL, NULL) ? NULL : text;
}

/* Of all that are not paused yet. It need not outlast a boot, which ends the pause too. */
static bool write_mark(struct bouncer *b)
{
    struct gtm_buf names = {0};
    char *before = read_mark(b);
    gtm_buf_adds(&names, before ? before : "\n");
    gtm_free(before);
    for (size_t i = 0; i < b->pooled.count && !names.failed; i++)
        if (!is_paused(b, b->pooled.names[i]) &&
            !strstr(names.data, pg_path("\n%s\n", b->pooled.names[i]).s))
            gtm_buf_addf(&names, "%s\n", b->pooled.names[i]);
    int rc = names.failed ? gtm_error_nomem(&b->waits.err)
                          : gtm_fs_write_quick(b->opts.pause_file, names.data, names.len, 0600,
                                               &b->waits.err);
    gtm_buf_fini(&names);
    if (rc)
        gtm_error_wrap(&b->waits.err, "let the agent write into its data_dir");
    return !rc;
}

/* PAUSE is answered only when the last transaction has ended, so it goes over a connection that is
 * then dropped. The pause stays. */
bool pgb_pause_one(struct bouncer *b, const char *name)
{
    PGconn *conn = connect_console(b);
    bool ok = conn && (PQsendQuery(conn, pg_path("PAUSE \"%s\"", name).s) ||
                       pg_fail(&b->waits, GTM_EUNREACHABLE, "PAUSE: %s", PQerrorMessage(conn)));
    while (ok && (ok = pgb_read_entries(b)) && !is_paused(b, name))
        ok = pg_sleep(&b->waits, "PAUSE, for which the agent must be one of admin_users");
    PQfinish(conn);
    return ok;
}

/* PAUSE counts a login that it interrupts as failed, and clients are then refused after RESUME. */
static void await_logins(struct bouncer *b)
{
    uint64_t end_ms = pg_now_ms() + LOGIN_MS;
    for (bool busy = true; busy && pg_now_ms() < end_ms;) {
        PGresult *pools = pgb_query(b, "SHOW POOLS");
        busy = false;
        for (int row = 0; row < PQntuples(pools); row++)
            busy |=
                pg_number(pools, row, "sv_login") && is_pooled(b, pg_text(pools, row, "database"));
        PQclear(pools);
        busy = busy && pg_sleep(&b->waits, "its logins");
    }
}

static bool pause_all(struct bouncer *b)
{
    bool ok = pgb_read_entries(b) && write_mark(b);
    if (ok)
        await_logins(b);
    for (size_t i = 0; ok && i < b->pooled.count; i++)
        ok = is_paused(b, b->pooled.names[i]) || pgb_pause_one(b, b->pooled.names[i]);
    return ok;
}

static bool resume_all(struct bouncer *b)
{
    char *names = read_mark(b), *rest = NULL;
    bool ok = names ? pgb_read_entries(b)
                    : pg_fail(&b->waits, GTM_EIO, "let the agent read %s", b->opts.pause_file);
    for (char *name = ok ? strtok_r(names, "\n", &rest) : NULL; ok && name;
         name = strtok_r(NULL, "\n", &rest))
        ok = !is_paused(b, name) || pgb_exec(b, pg_path("RESUME \"%s\"", name).s);
    gtm_free(names);
    return ok && (unlink(b->opts.pause_file) == 0 || errno == ENOENT ||
                  pg_fail_errno(&b->waits, "remove", b->opts.pause_file));
}

/* Only after the RELOAD is seen to work: else each try would end its clients again. */
static bool kill_clients(struct bouncer *b)
{
    bool ok = write_mark(b);
    for (size_t i = 0; ok && i < b->pooled.count; i++)
        ok = pgb_exec(b, pg_path("KILL \"%s\"", b->pooled.names[i]).s);
    return ok;
}

static bool point_at_member(struct bouncer *b, const struct repl_spec *spec, int member)
{
    if (!write_file(b, &spec->members[member]) || !pgb_reload(b))
        return false;
    for (size_t i = 0; i < b->pooled.count; i++)
        if (pgb_member_of(b, spec, pgb_row_of(b, b->pooled.names[i])) != member)
            return pg_fail(&b->waits, GTM_ESTATE,
                           "pgbouncer does not take %s from %s: name it nowhere else, end "
                           "[databases] with \"%%include\" and that path, list the agent in "
                           "admin_users, and see its log",
                           b->pooled.names[i], b->opts.file);
    return true;
}

/* --- entry points --- */

struct bouncer *pgb_begin_call(struct repl_pooler_driver *driver)
{
    struct bouncer *b = (struct bouncer *)driver;
    b->waits.err = (struct gtm_error){0};
    pg_set_timeout(&b->waits, CALL_MS);
    return b;
}

int pgb_copy_error(const struct bouncer *b, struct gtm_error *err)
{
    char text[REPL_TEXT_BYTES] = "";
    pg_report(text, sizeof(text), "%s", b->waits.err.text);
    return gtm_error_set(err, b->waits.err.code ? b->waits.err.code : GTM_EIO, "%s", text);
}

static int on_inspect(struct repl_pooler_driver *driver, const struct repl_spec *spec, int member,
                      struct repl_pooler *ret, struct gtm_error *err)
{
    struct bouncer *b = pgb_begin_call(driver);
    struct gtm_buf wanted = {0};
    *ret =
        (struct repl_pooler){.member = REPL_NOBODY, .held = access(b->opts.pause_file, F_OK) == 0};
    int rc = read_file(b, member < 0 ? NULL : &spec->members[member], &wanted, &ret->saved)
                 ? GTM_OK
                 : pgb_copy_error(b, err);
    gtm_buf_fini(&wanted);
    /* A file that went wrong during a pause must not keep it from ending. */
    if (!b->pooled.count && !ret->held)
        return rc;
    if (!pgb_read_entries(b))
        return rc ? rc : pgb_copy_error(b, err);
    summarise(b, spec, ret);
    if (!ret->held && pg_now_ms() - b->advised_ms >= ADVISE_MS)
        update_advice(b);
    memcpy(ret->advice, b->advice, sizeof(ret->advice));
    return rc;
}

static int on_act(struct repl_pooler_driver *driver, const struct repl_spec *spec, int member,
                  enum repl_pooler_action action, struct gtm_error *err)
{
    struct bouncer *b = pgb_begin_call(driver);
    bool ok = action == REPL_POOLER_PAUSE    ? pause_all(b)
              : action == REPL_POOLER_RESUME ? resume_all(b)
                                             : point_at_member(b, spec, member) &&
                                                   (action != REPL_POOLER_CUT || kill_clients(b));
    return ok ? GTM_OK : pgb_copy_error(b, err);
}

static void close_driver(struct repl_pooler_driver *driver)
{
    struct bouncer *b = pgb_begin_call(driver);
    if (access(b->opts.pause_file, F_OK) == 0)
        resume_all(b); /* else the mark stays for the next agent */
    PQclear(b->entries);
    PQfinish(b->console);
    gtm_free(b);
}

struct repl_pooler_driver *repl_pgbouncer_open(const struct repl_pooler_opts *opts)
{
    static const struct repl_pooler_ops ops = {
        .inspect = on_inspect, .act = on_act, .close = close_driver};
    static const struct repl_call no_call;
    struct bouncer *b = gtm_calloc(1, sizeof(*b));
    if (!b)
        return NULL;
    b->driver.ops = &ops;
    b->opts = *opts;
    b->waits.call = &no_call;
    return &b->driver;
}
