/* SPDX-License-Identifier: Apache-2.0
 *
 * The agent's idle clients: one in each member's pool for each database and role in use, and one in
 * the writers' front. They follow only what the console shows, so they need no etcd. pgbouncer can
 * log in for them once a real client has proved the password. See pgbouncer_int.h.
 */
#include "replication/driver/postgresql/pgbouncer_int.h"

#include <poll.h>
#include <stdio.h>

#define UNUSED_MS 60000u /* a paused front has no connection that would show its use */
#define RETRY_MS  5000u
#define NEARBY_MS 10u /* a server in the same region agrees to TLS within that time */
#define FRESH_MS  2u  /* too short for a new login to reach its handshake */
#define STALE_MAX 4u  /* a long list is never fresh */
#define QUIET_MS  100u
#define URGENT_MS 1000u

uint64_t pgb_connected(const PGresult *pools, int row)
{
    return pg_number(pools, row, "sv_active") + pg_number(pools, row, "sv_idle");
}

uint64_t pgb_clients(const PGresult *pools, int row)
{
    return pg_number(pools, row, "cl_active") + pg_number(pools, row, "cl_waiting");
}

const char *pgb_front_target(const struct bouncer *b, int row)
{
    const char *behind = row < 0 ? "" : pg_text(b->entries, row, "database");
    return pg_begins(behind, PGB_INNER) && !pg_begins(pg_text(b->entries, row, "name"), PGB_INNER)
               ? behind
               : NULL;
}

bool pgb_is_relay(const char *entry)
{
    return entry && pg_begins(entry, PGB_INNER) && pg_same(entry + strlen(entry) - 2, ".w");
}

const char *pgb_relay_pool(const struct bouncer *b, const char *relay)
{
    int row = pgb_row_of(b, relay);
    return row < 0 ? "" : pg_text(b->entries, row, "database");
}

bool pgb_is_filling(const struct pgb_warmers *all, const char *ending)
{
    size_t len = strlen(ending);
    for (const struct pgb_warmer *w = all->list; w < all->list + all->count; w++)
        if (strlen(w->entry) >= len && pg_same(w->entry + strlen(w->entry) - len, ending) &&
            w->empty_ms && pg_now_ms() - w->empty_ms < PGB_COLD_MS)
            return true;
    return false;
}

void pgb_advise_on_cold_pool(const struct pgb_warmers *all, const struct bouncer *b,
                             struct repl_pooler *ret)
{
    for (const struct pgb_warmer *w = all->list; w < all->list + all->count; w++) {
        int row =
            w->empty_ms && pg_now_ms() - w->empty_ms >= PGB_COLD_MS ? pgb_row_of(b, w->entry) : -1;
        if (row < 0)
            continue;
        pg_report(ret->advice, sizeof(ret->advice),
                  "role %s gets no connection to %s at %s: see pgbouncer's log, and that member's "
                  "pg_hba.conf, ssl and max_connections",
                  w->role, pg_text(b->entries, row, "database"), pg_text(b->entries, row, "host"));
        break;
    }
}

static struct pgb_warmer *find_warmer(struct pgb_warmers *all, const char *entry, const char *role)
{
    for (struct pgb_warmer *w = all->list; w < all->list + all->count; w++)
        if (pg_same(w->entry, entry) && pg_same(w->role, role))
            return w;
    return NULL;
}

static void want_warmer(struct pgb_warmers *all, const char *entry, const char *role)
{
    struct pgb_warmer *w = find_warmer(all, entry, role);
    if (!w && all->count < PGB_WARMERS_MAX) {
        w = &all->list[all->count++];
        *w = (struct pgb_warmer){0};
        snprintf(w->entry, sizeof(w->entry), "%s", entry);
        snprintf(w->role, sizeof(w->role), "%s", role);
    }
    if (w)
        w->used_ms = pg_now_ms();
}

static void want_pools(struct pgb_warmers *all, const PGresult *shown, const char *behind,
                       const char *role)
{
    size_t stem_len = strcspn(behind, "wr") + 1;
    for (int row = 0; row < PQntuples(shown); row++)
        if (strncmp(pg_text(shown, row, "name"), behind, stem_len) == 0 &&
            pg_number(shown, row, "min_pool_size"))
            want_warmer(all, pg_text(shown, row, "name"), role);
}

static void advance_warmer(struct pgb_warmer *w, const char *dsn)
{
    if (!w->conn && (!w->tried_ms || pg_now_ms() - w->tried_ms >= RETRY_MS)) {
        /* Only the first dbname is read as a connection string. */
        const char *const keys[] = {"dbname",           "dbname", "user", "target_session_attrs",
                                    "application_name", NULL};
        w->conn = PQconnectStartParams(
            keys, (const char *[]){dsn, w->entry, w->role, "any", "gtm proxy"}, 1);
        PQsetNoticeProcessor(w->conn, pg_ignore_notice, NULL);
        w->step = PGRES_POLLING_WRITING;
        w->tried_ms = pg_now_ms();
    }
    while (PQstatus(w->conn) != CONNECTION_BAD) {
        struct pollfd fd = {.fd = PQsocket(w->conn),
                            .events = w->step == PGRES_POLLING_WRITING ? POLLOUT : POLLIN};
        if (poll(&fd, 1, 0) <= 0)
            return;
        if (w->step != PGRES_POLLING_OK)
            w->step = PQconnectPoll(w->conn);
        else if (!PQconsumeInput(w->conn))
            break;
        for (PGresult *r;
             w->step == PGRES_POLLING_OK && !PQisBusy(w->conn) && (r = PQgetResult(w->conn));
             PQclear(r))
            pgb_take_result(w, r);
    }
    PQfinish(w->conn);
    w->conn = NULL;
}

static void end_warmer(struct pgb_warmers *all, size_t at)
{
    PQfinish(all->list[at].conn);
    all->list[at] = all->list[--all->count];
}

void pgb_end_warmers(struct pgb_warmers *all, const char *entry)
{
    for (size_t i = all->count; i-- > 0;)
        if (!entry || pg_same(all->list[i].entry, entry))
            end_warmer(all, i);
}

unsigned pgb_warm_pools(struct pgb_warmers *all, const struct bouncer *b, const PGresult *pools)
{
    unsigned used = 0;
    for (int row = 0; row < PQntuples(pools); row++) {
        const char *entry = pg_text(pools, row, "database"), *role = pg_text(pools, row, "user");
        const char *behind = pgb_front_target(b, pgb_row_of(b, entry));
        struct pgb_warmer *w = find_warmer(all, entry, role);
        bool connected = pgb_connected(pools, row) > 0;
        if (w)
            w->may_query = pg_same(pg_text(pools, row, "pool_mode"), "transaction");
        if (w && pgb_is_relay(behind))
            w->served |= connected;
        if (w && !behind && (connected || !w->empty_ms))
            w->empty_ms = connected ? 0 : pg_now_ms();
        if (!behind || (!connected && pgb_clients(pools, row) <= (w && w->conn)))
            continue;
        used++;
        if (pgb_is_relay(behind))
            want_warmer(all, entry, role);
        want_pools(all, b->entries, behind, role);
    }
    for (size_t i = all->count; i-- > 0;) {
        int row = pgb_row_of(b, all->list[i].entry);
        if (row < 0 || pg_now_ms() - all->list[i].used_ms > UNUSED_MS ||
            !(pgb_front_target(b, row) || pg_number(b->entries, row, "min_pool_size")))
            end_warmer(all, i);
        else
            advance_warmer(&all->list[i], b->opts.dsn);
    }
    return used;
}

/* SHOW SERVERS names the key exchange once the handshake is over, but not for every curve. */
static bool awaits_key_exchange(const PGresult *servers, int row)
{
    return pg_same(pg_text(servers, row, "state"), "new") &&
           !pg_same(pg_text(servers, row, "addr"), "unix") &&
           !strstr(pg_text(servers, row, "tls"), "DH=");
}

static bool may_be_in_handshake(const PGresult *servers, int row, uint64_t waited_ms)
{
    return awaits_key_exchange(servers, row) &&
           (*pg_text(servers, row, "tls") || waited_ms < NEARBY_MS);
}

static bool serves_clients(const struct pgb_config *c, const char *entry)
{
    const char *kind = strpbrk(entry, "wr");
    return kind &&
           (pg_begins(kind, "w.extra") ||
            pg_same(kind + 1,
                    pgb_pool_name("", c->spec, *kind == 'w' ? c->route.writer : c->reader).s));
}

static bool has_connections(const PGresult *servers, const char *entry)
{
    for (int row = 0; row < PQntuples(servers); row++)
        if (pg_same(pg_text(servers, row, "database"), entry) &&
            !pg_same(pg_text(servers, row, "state"), "new"))
            return true;
    return false;
}

/* A distant server may agree to TLS at any moment, but needs two round trips for a new attempt.
 * RECONNECT also empties the pool, which is worth it only for a handshake that has begun. */
static bool restart_idle_logins(const struct pgb_config *c, struct bouncer *b,
                                const PGresult *servers)
{
    bool ok = true;
    for (int row = 0; ok && row < PQntuples(servers); row++) {
        const char *entry = pg_text(servers, row, "database");
        if (awaits_key_exchange(servers, row) && !serves_clients(c, entry) &&
            (*pg_text(servers, row, "tls") || !has_connections(servers, entry)))
            ok = pgb_exec(b, pg_path("RECONNECT \"%s\"", entry).s);
    }
    return ok;
}

/* A reload frees the TLS settings that a handshake with a server reads at its end. */
bool pgb_await_handshakes(const struct pgb_config *c, struct bouncer *b, bool urgent)
{
    uint64_t began_ms = pg_now_ms();
    for (unsigned stale = 0;; poll(NULL, 0, 1)) {
        uint64_t waited_ms = pg_now_ms() - began_ms;
        pg_set_timeout(&b->waits, 2 * URGENT_MS);
        PGresult *servers = pgb_query(b, "SHOW SERVERS");
        /* On a starved host, a handshake may have begun since the list was made. */
        bool ok = servers != NULL, busy = pg_now_ms() - began_ms > waited_ms + FRESH_MS &&
                                          waited_ms < URGENT_MS && stale++ < STALE_MAX;
        for (int row = 0; ok && row < PQntuples(servers); row++) {
            const char *entry = pg_text(servers, row, "database");
            if (!may_be_in_handshake(servers, row, waited_ms))
                continue;
            if (!urgent || waited_ms < (serves_clients(c, entry) ? URGENT_MS : NEARBY_MS))
                busy = true;
            else if (serves_clients(c, entry))
                ok = pgb_exec(b, pg_path("RECONNECT \"%s\"", entry).s);
        }
        ok = ok && (busy || restart_idle_logins(c, b, servers));
        PQclear(servers);
        if (!ok || !busy || (!urgent && waited_ms >= QUIET_MS))
            return ok && !busy;
    }
}
