/* SPDX-License-Identifier: Apache-2.0
 *
 * The driver of a pgbouncer that gtm has set up. Each call compares what the console shows with the
 * target, so either process may have been restarted in between. See pgbouncer_int.h.
 */
#include "replication/driver/postgresql/pgbouncer_int.h"

#include "gtm/base/fs.h"
#include "gtm/base/mem.h"
#include "gtm/coord/secret.h"
#include "gtm/model/tables/node.h"
#include "replication/driver/postgresql/conninfo.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#define CA_BYTES_MAX 1048576u
#define STEER_MS     2000u
#define RELEASE_MS   3000u /* a hold outlasts its reason by at most so long */
#define CATCH_UP_MS  5000u /* after a hold, the clients need every connection */
#define POSTPONE_MS  3000u
#define STALE_MS     5000 /* a pool whose logins are refused is never between two of them */

struct proxy {
    struct bouncer b;
    struct pgb_config config;
    char *folder;
    struct gtm_buf dsn, logins; /* the latter is the text of config.logins */
    struct gtm_json *before;    /* the logins under which the pools were filled, if they differ */
    struct gtm_json *voided;    /* {ROLE: the id of its last client from before its new verifier} */
    struct gtm_json *stale;     /* {ENTRY: since when its connections are to be replaced} */
    bool needs_reload, needs_sync, needs_review;
    uint64_t postponed_ms; /* since when a reload has waited for a quiet moment; 0 = none does */
    uint64_t release_ms;   /* since when a hold has had no reason; 0 = it has one, or is over */
    uint64_t held_ms;      /* when the last hold ended */
    PGresult *pools;
    struct pgb_warmers warmers;
};

/* --- files --- */

static int write_file(struct proxy *p, const char *name, struct gtm_buf *text,
                      struct gtm_error *err)
{
    return repl_proxy_write(pg_path("%s/%s", p->folder, name).s, text, &p->needs_reload, err);
}

/* The last logins are kept in a file, so that a restarted agent can follow a move without them. */
static void take_logins(struct proxy *p, const char *text)
{
    struct gtm_json *parsed = text && !(p->logins.len && pg_same(text, p->logins.data))
                                  ? gtm_json_parse(text, strlen(text), NULL)
                                  : NULL;
    if (!parsed)
        return;
    if (p->before)
        gtm_json_free(p->config.logins);
    else
        p->before = p->config.logins;
    p->config.logins = parsed;
    p->config.tls |= gtm_json_bool(parsed, "tls", false);
    p->needs_review = p->needs_sync = true;
    gtm_buf_clear(&p->logins);
    gtm_buf_adds(&p->logins, text);
}

static void load_saved(struct proxy *p)
{
    char *text = NULL;
    if (!gtm_fs_read(pg_path("%s/logins", p->folder).s, GTM_SECRET_DATA_MAX, &text, NULL, NULL))
        take_logins(p, text);
    gtm_free(text);
    pgb_load_modes(&p->config, &p->b);
    p->config.tls |= pg_exists(pg_path("%s/require-tls", p->folder).s);
}

/* Clients wait for this file during a move, so it is flushed later. */
static int write_ini(struct proxy *p, struct gtm_buf *ini, struct gtm_error *err)
{
    const struct gtm_node_proxy *proxy = p->config.proxy;
    const char *const renewed[] = {proxy->cert, proxy->key, proxy->server_ca, proxy->server_cert,
                                   proxy->server_key};
    struct stat st;
    for (size_t i = 0; i < sizeof(renewed) / sizeof(*renewed); i++)
        if (renewed[i] && stat(renewed[i], &st) == 0) /* so that a renewal causes a reload */
            gtm_buf_addf(ini, "; %s changed at %lld\n", renewed[i], (long long)st.st_ctime);
    if (ini->failed)
        return gtm_error_nomem(err);
    char *old = pg_read(&p->b.waits, p->b.opts.file);
    bool same = old && pg_same(old, ini->data);
    gtm_free(old);
    if (same)
        return GTM_OK;
    p->needs_reload = p->needs_sync = true;
    int rc = gtm_fs_write_quick(p->b.opts.file, ini->data, ini->len, 0600, err);
    if (rc)
        gtm_error_wrap(err, "let the agent write the proxy's files");
    return rc;
}

/* pgbouncer 1.24.1 crashes if a reload removes the entry to which a client is logging in. So the
 * front of a dropped database first loses its rule, and stays until it has no client. */
static void note_kept_fronts(struct proxy *p)
{
    gtm_buf_clear(&p->config.kept);
    for (int row = 0; row < PQntuples(p->b.entries); row++) {
        const char *name = pg_text(p->b.entries, row, "name"),
                   *behind = pgb_front_target(&p->b, row);
        if (behind && (!pg_same(behind, PGB_DROPPED) ||
                       pg_number(p->b.entries, row, "current_client_connections")))
            gtm_buf_add(&p->config.kept, name, strlen(name) + 1);
    }
}

/* pgbouncer may read less than its agent, so it gets a copy, but never one of a key. */
static int copy_dsn_ca(struct proxy *p, struct gtm_error *err)
{
    struct gtm_buf all = {0};
    for (int m = 0; !p->config.proxy->server_ca && m < p->config.spec->members_count; m++) {
        struct pg_option path;
        char *text = NULL;
        if (pg_option_get(p->config.spec->members[m].dsn, "sslrootcert", &path) &&
            !gtm_fs_read(path.value, CA_BYTES_MAX, &text, NULL, NULL) &&
            strstr(text, "BEGIN CERTIFICATE") && !strstr(text, "PRIVATE KEY") &&
            !(all.len && strstr(all.data, text)))
            gtm_buf_addf(&all, "%s\n", text);
        gtm_free(text);
    }
    p->config.has_dsn_ca = all.len > 0;
    return write_file(p, PGB_DSN_CA, &all, err);
}

static int write_files(struct proxy *p, struct repl_pooler *ret, struct gtm_error *err)
{
    struct pgb_files files;
    int ca = copy_dsn_ca(p, err);
    note_kept_fronts(p);
    pgb_render(&p->config, &files);
    memcpy(ret->advice, files.advice, sizeof(ret->advice));
    int users = write_file(p, "users", &files.users, err),
        hba = write_file(p, "hba", &files.hba, err);
    int modes = pgb_save_modes(&p->config, err), ini = write_ini(p, &files.ini, err);
    gtm_buf_fini(&files.ini);
    if (files.lacks_ca)
        pg_report(ret->untested, sizeof(ret->untested), "it lets nobody in");
    if (files.lacks_ca)
        return gtm_error_set(err, GTM_ESTATE,
                             "it refuses clients, because a member's dsn demands verification and "
                             "has no sslrootcert that the proxy can read: give it --server-ca");
    return ca || users || hba || modes || ini ? err->code : GTM_OK;
}

static int sync_files(struct proxy *p, struct gtm_error *err)
{
    int fd = open(p->b.opts.file, O_RDONLY | O_CLOEXEC);
    if (fd >= 0) {
        fsync(fd);
        close(fd);
    }
    /* A new primary without TLS must not end the encryption silently. */
    int rc = p->config.tls ? write_file(p, "require-tls", &(struct gtm_buf){0}, err) : GTM_OK;
    if (!rc && p->logins.len)
        rc = gtm_fs_write_atomic(pg_path("%s/logins", p->folder).s, p->logins.data, p->logins.len,
                                 0600, err);
    p->needs_sync = rc != GTM_OK;
    return rc;
}

/* --- the running process --- */

static bool run_command(struct proxy *p, const char *verb, const char *entry)
{
    return pgb_exec(&p->b, pg_path("%s \"%s\"", verb, entry).s);
}

static const char *name_at(const struct proxy *p, int row)
{
    return pg_text(p->b.entries, row, "name");
}

static bool is_misdirected(const struct proxy *p, const char *relay)
{
    const struct pgb_config *c = &p->config;
    return c->route.known && !pg_same(pgb_relay_pool(&p->b, relay), pgb_relay_target(c, relay).s);
}

/* KILL also pauses the entry, until end_hold(). */
static bool kill_entry(struct proxy *p, const char *entry)
{
    pgb_end_warmers(&p->warmers, entry);
    return pgb_row_of(&p->b, entry) < 0 || run_command(p, "KILL", entry);
}

/* The transactions on a former primary end before the reload, which erases the trace of it. */
static bool hold_clients(struct proxy *p, bool *ret_moves)
{
    bool ok = true;
    for (int row = 0; ok && row < PQntuples(p->b.entries); row++) {
        if (!pgb_is_relay(pgb_front_target(&p->b, row)))
            continue;
        struct pg_path relay = pg_path("%s", pgb_front_target(&p->b, row));
        bool moves = is_misdirected(p, relay.s);
        if ((moves || p->config.route.hold) && !pg_number(p->b.entries, row, "paused"))
            ok = pgb_pause_one(&p->b, pg_path("%s", name_at(p, row)).s);
        if (ok && moves)
            ok = kill_entry(p, pgb_relay_pool(&p->b, relay.s)) && kill_entry(p, relay.s);
        for (unsigned n = 1; ok && moves && n <= p->config.refill.extras; n++)
            ok = kill_entry(p, pgb_extra_name(relay.s, n).s);
        *ret_moves |= moves;
    }
    p->needs_reload |= *ret_moves;
    return ok;
}

/* An agent of 0.3.0 has left pgbouncer with the name of another file. */
static bool reload(struct proxy *p, bool urgent)
{
    char quoted[2 * sizeof(struct pg_path)];
    if (!p->needs_reload)
        return true;
    p->postponed_ms = p->postponed_ms ? p->postponed_ms : pg_now_ms();
    urgent |= pg_now_ms() - p->postponed_ms >= POSTPONE_MS;
    PQescapeStringConn(p->b.console, quoted, p->b.opts.file,
                       strnlen(p->b.opts.file, sizeof(struct pg_path) - 1), NULL);
    if (!p->b.console || !pgb_exec(&p->b, pg_path("SET conffile = '%s'", quoted).s))
        return false;
    if (!pgb_await_handshakes(&p->config, &p->b, urgent))
        return p->b.console != NULL;
    bool ok = pgb_reload(&p->b);
    if (!ok && p->b.waits.err.code != GTM_ETIMEOUT) /* to repeat a slow one would keep it busy */
        return false;
    p->needs_reload = false;
    p->postponed_ms = 0;
    return ok;
}

/* NULL: it is one of the agent's or a relay's. */
static const char *role_of_client(const PGresult *clients, int row)
{
    return pg_same(pg_text(clients, row, "addr"), "unix") ? NULL : pg_text(clients, row, "user");
}

static const char *verifier(const struct gtm_json *logins, const char *role)
{
    return gtm_json_str(gtm_json_get(gtm_json_get(logins, "roles"), role), "verifier", "");
}

/* pgbouncer logs in to members with a key that it learns from a client's login. A new SCRAM
 * verifier voids that key, even if the password is the same. */
static void note_voided_keys(struct proxy *p, const PGresult *clients)
{
    for (int row = 0; p->before && row < PQntuples(clients); row++) {
        const char *role = role_of_client(clients, row);
        int64_t id = (int64_t)pg_number(clients, row, "id");
        if (!role || !pg_begins(verifier(p->config.logins, role), "SCRAM") ||
            pg_same(verifier(p->before, role), verifier(p->config.logins, role)) ||
            id <= gtm_json_i64(p->voided, role, -1))
            continue;
        p->voided = p->voided ? p->voided : gtm_json_object();
        gtm_json_add_i64(gtm_json_without(p->voided, role), role, id);
    }
}

static void forget_voided_keys(struct proxy *p)
{
    gtm_json_free(p->voided);
    p->voided = NULL;
}

/* A key is missed until its role has logged in again, or has no client left. */
static bool check_voided_keys(struct proxy *p, struct repl_pooler *ret)
{
    PGresult *clients = pgb_query(&p->b, "SHOW CLIENTS");
    const char *role, *missed = NULL;
    if (!clients)
        return false;
    for (int row = 0; row < PQntuples(clients); row++)
        if ((role = role_of_client(clients, row)) &&
            (int64_t)pg_number(clients, row, "id") > gtm_json_i64(p->voided, role, INT64_MAX))
            gtm_json_without(p->voided, role);
    for (int row = 0; row < PQntuples(clients); row++)
        if ((role = role_of_client(clients, row)) && gtm_json_get(p->voided, role))
            missed = role;
    if (missed)
        pg_report(ret->advice, sizeof(ret->advice),
                  "the password of role %s was set, so its pools get no new connections: log in "
                  "once as that role through this proxy, and stay for two seconds",
                  missed);
    else
        forget_voided_keys(p);
    PQclear(clients);
    return true;
}

/* Pooled connections outlive the rights under which they were made. */
static bool review_logins(struct proxy *p)
{
    PGresult *clients = pgb_query(&p->b, "SHOW CLIENTS");
    bool ok = clients != NULL;
    note_voided_keys(p, clients);
    for (int row = 0; ok && row < PQntuples(clients); row++)
        if (!pg_same(pg_text(clients, row, "database"), "pgbouncer") &&
            !pgb_admits(&p->config, pg_text(clients, row, "user")))
            ok = run_command(p, "KILL_CLIENT", pg_text(clients, row, "id")) ||
                 p->b.waits.err.code == GTM_ESTATE; /* it has left meanwhile */
    PQclear(clients);
    for (size_t i = 0; i < p->warmers.count; i++)
        if (!pgb_admits(&p->config, p->warmers.list[i].role))
            p->warmers.list[i].used_ms = 0;
    for (int row = 0; ok && p->before && row < PQntuples(p->pools); row++) {
        const char *entry = pg_text(p->pools, row, "database");
        const char *inner = pgb_pinned_entry(&p->b, p->pools, row);
        if (inner && pgb_connected(p->pools, row) &&
            pgb_is_stale(p->before, p->config.logins, inner, pg_text(p->pools, row, "user")))
            gtm_json_add_i64(gtm_json_without(p->stale, entry), entry, (int64_t)pg_now_ms());
    }
    if (ok) {
        gtm_json_free(p->before);
        p->before = NULL;
        p->needs_review = false;
    }
    return ok;
}

/* A client gets the defaults that pgbouncer tracks from its entry's first connection. So the
 * entries that lead to a stale one follow it, and so do the agent's clients. */
static bool replace_stale(struct proxy *p)
{
    for (const struct gtm_json *one = gtm_json_first(p->stale), *next; one; one = next) {
        struct pg_path entry = pg_path("%s", gtm_json_key(one));
        next = gtm_json_next(one);
        if (pgb_is_logging_in(p->pools, entry.s) &&
            (int64_t)pg_now_ms() - gtm_json_i64(p->stale, entry.s, 0) < STALE_MS)
            continue;
        if (pgb_row_of(&p->b, entry.s) >= 0 && !run_command(p, "RECONNECT", entry.s))
            return false;
        pgb_end_warmers(&p->warmers, entry.s);
        gtm_json_without(p->stale, entry.s);
        for (int row = 0; row < PQntuples(p->b.entries); row++)
            if (pg_same(pg_text(p->b.entries, row, "database"), entry.s) &&
                pg_begins(entry.s, PGB_INNER) && !gtm_json_get(p->stale, name_at(p, row)))
                gtm_json_add_i64(p->stale, name_at(p, row), (int64_t)pg_now_ms());
    }
    return true;
}

/* DROP DATABASE waits five seconds for sessions to end. Only real clients shall make it fail. */
static bool free_database(struct proxy *p, int front)
{
    const char *behind = pgb_front_target(&p->b, front);
    if (!behind || !gtm_json_bool(pgb_database_of(p->config.logins, behind), "locked", false))
        return true;
    uint64_t own = 0;
    for (const struct pgb_warmer *w = p->warmers.list; w < p->warmers.list + p->warmers.count; w++)
        own += w->conn && pg_same(w->entry, name_at(p, front));
    if (pg_number(p->b.entries, front, "current_client_connections") > own)
        return true;
    bool ok = true;
    pgb_end_warmers(&p->warmers, name_at(p, front));
    for (int row = 0; ok && row < PQntuples(p->b.entries); row++)
        if (strncmp(name_at(p, row), behind, strcspn(behind, "wr") + 1) == 0)
            ok = kill_entry(p, name_at(p, row)) && run_command(p, "RESUME", name_at(p, row));
    return ok && pgb_read_entries(&p->b);
}

/* A pgbouncer that started with an old file may have taken its greeting from a standby. */
static bool renew_greeting(struct proxy *p)
{
    for (const struct pgb_warmer *w = p->warmers.list; w < p->warmers.list + p->warmers.count;
         w++) {
        const char *standby = PQparameterStatus(w->conn, "in_hot_standby");
        if (pg_begins(w->entry, PGB_INNER) || !standby || !pg_same(standby, "on"))
            continue;
        int row = pgb_row_of(&p->b, w->entry);
        const char *relay = pgb_front_target(&p->b, row);
        if (!pgb_is_relay(relay))
            continue;
        pgb_end_warmers(&p->warmers, name_at(p, row));
        return run_command(p, "RECONNECT", pgb_relay_pool(&p->b, relay)) &&
               run_command(p, "RECONNECT", relay) && run_command(p, "RECONNECT", name_at(p, row));
    }
    return true;
}

/* A login that PAUSE has interrupted counts as failed, too. A query that waits already is safe from
 * that, and makes the front log in again at once. */
static bool resume_front(struct proxy *p, const char *front)
{
    for (const struct pgb_warmer *w = p->warmers.list; w < p->warmers.list + p->warmers.count; w++)
        if (pg_same(w->entry, front) && w->may_query &&
            PQtransactionStatus(w->conn) == PQTRANS_IDLE)
            PQsendQuery(w->conn, ";");
    return run_command(p, "RESUME", front);
}

/* A relay still leads to a former primary if the file could not be written. pgbouncer keeps it
 * disabled, even if the hold is ended by an agent that stops or has no etcd. */
static bool fence_relays(struct proxy *p)
{
    bool ok = true;
    for (int row = 0; ok && row < PQntuples(p->b.entries); row++) {
        const char *name = name_at(p, row);
        bool disabled = pg_number(p->b.entries, row, "disabled");
        if (pgb_is_relay(name) && is_misdirected(p, name) != disabled)
            ok = run_command(p, disabled ? "ENABLE" : "DISABLE", name);
    }
    return ok;
}

/* An agent that has just started gets a moment to learn from etcd that the hold must go on. */
static bool end_hold(struct proxy *p, bool at_once)
{
    const struct repl_route *route = &p->config.route;
    uint64_t since_ms = p->release_ms ? p->release_ms : pg_now_ms();
    bool ok = true, resumed = false, waits = false;
    at_once |= pg_now_ms() - since_ms >= RELEASE_MS;
    for (int row = 0; ok && row < PQntuples(p->b.entries); row++)
        if (pg_number(p->b.entries, row, "paused") && !pgb_is_relay(pgb_front_target(&p->b, row)))
            ok = run_command(p, "RESUME", name_at(p, row));
    for (int row = 0; ok && !route->hold && row < PQntuples(p->b.entries); row++) {
        const char *relay = pgb_front_target(&p->b, row);
        if (!pg_number(p->b.entries, row, "paused") || !pgb_is_relay(relay) ||
            is_misdirected(p, relay))
            continue;
        bool opens = p->config.refill.phase == PGB_OPENING && pgb_is_refilling(&p->config, relay);
        if (at_once ||
            (route->known && !opens && !pgb_is_filling(&p->warmers, pgb_relay_pool(&p->b, relay))))
            ok = resumed = resume_front(p, name_at(p, row));
        else
            waits = true;
    }
    p->release_ms = waits ? since_ms : 0;
    p->held_ms = resumed ? pg_now_ms() : p->held_ms;
    return ok && (!resumed || pgb_read_entries(&p->b));
}

static bool apply_config(struct bouncer *b)
{
    struct proxy *p = (struct proxy *)b;
    int rc = write_files(p, &(struct repl_pooler){0}, &b->waits.err);
    pg_set_timeout(&b->waits, STEER_MS);
    return !rc && reload(p, true) && (p->config.refill.step != 1 || end_hold(p, false));
}

static bool apply_route(struct proxy *p, struct repl_pooler *ret)
{
    const struct repl_route *route = &p->config.route;
    bool moves = false;
    if (!hold_clients(p, &moves) || (route->known && !(reload(p, moves) && fence_relays(p))))
        return false;
    PQclear(p->pools);
    if (!(p->pools = pgb_query(&p->b, "SHOW POOLS")))
        return false;
    unsigned used = pgb_warm_pools(&p->warmers, &p->b, p->pools);
    ret->connections = used * p->config.proxy->pool_size;
    bool ok = pgb_advance_refill(&p->config, &p->b, p->pools, apply_config) && end_hold(p, false);
    if (!ok || !route->known || route->hold || p->release_ms)
        return ok;
    p->config.pools = pgb_count_pools(p->pools, p->config.spec);
    p->config.used = used;
    ok = pg_now_ms() - p->held_ms < CATCH_UP_MS || pgb_inspect(&p->warmers, &p->b, p->pools, ret);
    ok = ok && pgb_end_unfit_sharing(&p->config, &p->b, &p->warmers, apply_config);
    pgb_advise_on_sessions(&p->b, p->pools, ret);
    for (int row = 0; ok && row < PQntuples(p->b.entries); row++)
        ok = free_database(p, row);
    return ok && (!p->needs_review || p->needs_reload || review_logins(p)) && replace_stale(p) &&
           (!p->voided || check_voided_keys(p, ret)) && (route->writer < 0 || renew_greeting(p));
}

/* A member that has just restarted gets the readers only once its pools for them have logged in. */
static int choose_reader(const struct proxy *p)
{
    const struct pgb_config *c = &p->config;
    int next = repl_proxy_choose_reader(&p->b.opts, c->route.readers, c->reader);
    bool waits = next != c->reader && (c->route.usable & repl_bit(c->reader)) &&
                 pgb_is_filling(&p->warmers, pgb_pool_name(".r", c->spec, next).s) &&
                 !pgb_is_filling(&p->warmers, pgb_pool_name(".r", c->spec, c->reader).s);
    return waits ? c->reader : next;
}

static bool summarise(struct proxy *p, struct repl_pooler *ret)
{
    const struct pgb_config *c = &p->config;
    bool follows = true;
    ret->answers = ret->drained = true;
    ret->held = ret->paused = c->route.hold || p->release_ms;
    for (int row = 0; row < PQntuples(p->b.entries); row++) {
        if (strstr(name_at(p, row), ".r.") && pgb_held_by_sessions(p->pools, name_at(p, row)))
            ret->reached |= repl_bit(pgb_member_of(&p->b, c->spec, row));
        if (!pgb_is_relay(pgb_front_target(&p->b, row)))
            continue;
        follows &= !is_misdirected(p, pgb_front_target(&p->b, row));
        ret->drained &= pg_number(p->b.entries, row, "current_connections") <=
                        pgb_held_by_sessions(p->pools, name_at(p, row)); /* these cannot move */
    }
    ret->member = follows && c->route.known && c->logins ? c->route.writer : REPL_NOBODY;
    pgb_advise_on_cold_pool(&p->warmers, &p->b, ret);
    if (p->b.reload_failed)
        pg_report(ret->advice, sizeof(ret->advice), PGB_RELOAD_ADVICE);
    if (p->b.console && pgb_version(&p->b) < 124)
        return pg_fail(&p->b.waits, GTM_ESTATE, "install pgbouncer 1.24 or later");
    return follows || pg_fail(&p->b.waits, GTM_ESTATE, "pgbouncer does not load %s: see its log",
                              p->b.opts.file);
}

/* --- entry points --- */

static int on_route(struct repl_pooler_driver *driver, const struct repl_proxy_target *target,
                    struct repl_pooler *ret, struct gtm_error *err)
{
    struct proxy *p = (struct proxy *)pgb_begin_call(driver);
    *ret = (struct repl_pooler){.member = REPL_NOBODY};
    if (!p->config.logins)
        load_saved(p);
    take_logins(p, target->logins);
    p->config.spec = target->spec;
    p->config.route = target->route;
    p->config.irreplaceable = p->voided != NULL;
    p->config.reader = choose_reader(p);
    bool ok = pgb_read_entries(&p->b);
    if (ok && target->route.known)
        pgb_share_connections(&p->config, &p->b, p->pools);
    int rc = target->route.known ? write_files(p, ret, err) : GTM_OK;
    pg_set_timeout(&p->b.waits, STEER_MS); /* the disk's time does not count */
    ok = ok && apply_route(p, ret) && summarise(p, ret);
    if (ok && !ret->paused)
        pgb_test_writers(&p->warmers, &p->b, p->pools, target->test, ret);
    if (!ok && p->b.waits.err.code == GTM_EUNREACHABLE) {
        pgb_end_warmers(&p->warmers, NULL); /* its next process cannot log in for them yet */
        forget_voided_keys(p);
    }
    if (!rc && p->needs_sync && !ret->held)
        rc = sync_files(p, err);
    if (rc || !ok)
        return rc ? rc : pgb_copy_error(&p->b, err);
    if (p->config.logins || !target->route.known)
        return GTM_OK;
    return gtm_error_set(err, GTM_ESTATE,
                         "the primary's agent has not published the roles yet: see its log");
}

static void close_driver(struct repl_pooler_driver *driver)
{
    struct proxy *p = (struct proxy *)pgb_begin_call(driver);
    p->config.route = (struct repl_route){0};
    if (p->b.console && pgb_read_entries(&p->b))
        end_hold(p, true);
    pgb_end_warmers(&p->warmers, NULL);
    PQclear(p->pools);
    PQclear(p->b.entries);
    PQfinish(p->b.console);
    gtm_json_free(p->config.logins);
    gtm_json_free(p->config.modes);
    gtm_json_free(p->config.limits);
    gtm_json_free(p->before);
    gtm_json_free(p->voided);
    gtm_json_free(p->stale);
    gtm_buf_fini(&p->logins);
    gtm_buf_fini(&p->dsn);
    gtm_buf_fini(&p->config.kept);
    gtm_free(p->folder);
    gtm_free(p);
}

struct repl_pooler_driver *repl_pgbouncer_proxy_open(const struct repl_pooler_opts *opts)
{
    static const struct repl_pooler_ops ops = {.route = on_route, .close = close_driver};
    static const struct repl_call no_call;
    struct proxy *p = gtm_calloc(1, sizeof(*p));
    if (!p)
        return NULL;
    p->b.driver.ops = &ops;
    p->b.opts = *opts;
    p->b.waits.call = &no_call;
    p->folder = gtm_fs_dirname(opts->file);
    pg_option_add(&p->dsn, "host", p->folder ? p->folder : "");
    gtm_buf_addf(&p->dsn, " hostaddr='' options='' port=%u", pgb_port(opts->proxy));
    p->stale = gtm_json_object();
    if (!p->folder || p->dsn.failed || !p->stale) {
        close_driver(&p->b.driver);
        return NULL;
    }
    p->b.opts.dsn = p->dsn.data;
    p->needs_reload = true; /* the last agent may have ended before its reload */
    p->config =
        (struct pgb_config){.proxy = opts->proxy, .folder = p->folder, .reader = REPL_NOBODY};
    return &p->b.driver;
}
