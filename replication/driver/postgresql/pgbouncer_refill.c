/* SPDX-License-Identifier: Apache-2.0
 *
 * Refills the writers' pools in parallel after a restart of the primary. pgbouncer logs in once at
 * a time for each pool, which takes a second at 150 ms, so waiting requests would pile up faster
 * than the pool grows. Half of the warm connections are therefore opened in extra pools.
 *
 *     OPENING  the front is still paused, and each extra pool logs in
 *     SHARING  the front's connections are spread over them, until the main pool has its half
 *     CLOSING  the front renews its connections, which leads them to the main pool
 *
 * A connection of the front stays with the pool to which the relay led when it was opened. So the
 * relay is pointed at one extra pool after the other, and each time the front may open a few more.
 */
#include "replication/driver/postgresql/pgbouncer_int.h"

#include "gtm/model/tables/node.h"

#include <stdio.h>

#define EXTRAS_MAX   16u
#define EMPTY_MAX    3u /* connections; a pool with more can serve while it grows */
#define WAITING_MIN  4u /* clients beyond two for each connection */
#define STEP_MS      50u
#define SHARE_MAX_MS 120000u

bool pgb_is_refilling(const struct pgb_config *c, const char *relay)
{
    return c->refill.phase && strstr(c->refill.relays, pg_path(" %s ", relay).s);
}

struct pg_path pgb_extra_name(const char *relay, unsigned number)
{
    return pg_path("%s.extra-%u", relay, number);
}

struct pg_path pgb_relay_target(const struct pgb_config *c, const char *relay)
{
    return c->refill.step && pgb_is_refilling(c, relay)
               ? pgb_extra_name(relay, c->refill.step)
               : pgb_pool_name(relay, c->spec, c->route.writer);
}

int pgb_find_pool(const PGresult *pools, const char *entry, const char *role)
{
    int row = PQntuples(pools) - 1;
    while (row >= 0 && !(pg_same(pg_text(pools, row, "database"), entry) &&
                         pg_same(pg_text(pools, row, "user"), role)))
        row--;
    return row;
}

static uint64_t connections(const PGresult *pools, const char *entry, const char *role)
{
    int row = pgb_find_pool(pools, entry, role);
    return row < 0 ? 0 : pgb_connected(pools, row);
}

static bool begin_refill(struct pgb_config *c, const struct bouncer *b, const PGresult *pools)
{
    unsigned warm = pgb_warm_size(c), most = c->proxy->pool_size;
    unsigned half = (warm < most ? warm : most) / 2, size = (half + EXTRAS_MAX - 1) / EXTRAS_MAX;
    if (half < 2)
        return false;
    c->refill = (struct pgb_refill){
        .member = c->route.writer, .extras = half / size, .size = size, .relays = " "};
    for (int row = 0; row < PQntuples(pools); row++) {
        if (pg_number(pools, row, "cl_waiting") < WAITING_MIN)
            continue;
        int front = pgb_row_of(b, pg_text(pools, row, "database"));
        const char *relay = pgb_front_target(b, front);
        size_t len = strlen(c->refill.relays);
        if (!pgb_is_relay(relay) || !pg_number(b->entries, front, "paused") ||
            pgb_is_refilling(c, relay) || len + strlen(relay) + 2 > sizeof(c->refill.relays))
            continue;
        uint64_t open = connections(pools, pgb_relay_pool(b, relay), pg_text(pools, row, "user"));
        if (open > EMPTY_MAX || pg_number(pools, row, "cl_waiting") < 2 * open + WAITING_MIN)
            continue;
        snprintf(c->refill.relays + len, sizeof(c->refill.relays) - len, "%s ", relay);
        c->refill.phase = PGB_OPENING;
    }
    return c->refill.phase;
}

/* Of the roles that have clients in the fronts that are being refilled. */
struct progress {
    bool resumed;      /* a front is not paused */
    bool is_empty;     /* a main or an extra pool has no connection */
    bool lacks_half;   /* a main pool has less than its half */
    bool opens;        /* a front or its relay is about to open a connection */
    bool has_sessions; /* an extra pool has a client, of whichever role */
};

static struct progress read_progress(const struct pgb_config *c, const struct bouncer *b,
                                     const PGresult *pools)
{
    const struct pgb_refill *refill = &c->refill;
    struct progress ret = {0};
    for (int row = 0; row < PQntuples(pools); row++) {
        int front = pgb_row_of(b, pg_text(pools, row, "database"));
        const char *relay = pgb_front_target(b, front), *role = pg_text(pools, row, "user");
        if (!relay || !pgb_is_refilling(c, relay))
            continue;
        /* One idle client is the agent's. */
        bool used = pg_number(pools, row, "cl_waiting") || pgb_clients(pools, row) > 1;
        uint64_t in_main = connections(pools, pgb_relay_pool(b, relay), role);
        ret.is_empty |= used && !in_main;
        for (unsigned n = 1; n <= refill->extras; n++) {
            int extra = pgb_find_pool(pools, pgb_extra_name(relay, n).s, role);
            ret.is_empty |= used && (extra < 0 || !pgb_connected(pools, extra));
            ret.has_sessions |= extra >= 0 && pgb_clients(pools, extra);
        }
        uint64_t open = pgb_connected(pools, row);
        ret.resumed |= !pg_number(b->entries, front, "paused");
        ret.lacks_half |=
            used && in_main + (uint64_t)refill->extras * refill->size < pgb_warm_size(c);
        ret.opens |=
            pg_number(pools, row, "cl_waiting") && (open < (uint64_t)refill->step * refill->size ||
                                                    connections(pools, relay, role) < open);
        ret.opens |= pgb_is_logging_in(pools, relay);
    }
    return ret;
}

/* A reload would count the relay's login as failed, so each step waits for that. */
static bool spread_clients(struct pgb_config *c, struct bouncer *b, pgb_apply_fn apply)
{
    bool ok = true;
    for (c->refill.step = 1; ok && c->refill.step <= c->refill.extras; c->refill.step++) {
        ok = apply(b);
        uint64_t end_ms = pg_now_ms() + STEP_MS;
        for (bool opens = true; ok && opens && pg_now_ms() < end_ms;) {
            PGresult *pools = pgb_query(b, "SHOW POOLS");
            opens = pools && read_progress(c, b, pools).opens;
            ok = pools && (!opens || pg_sleep(&b->waits, "the pools' logins"));
            PQclear(pools);
        }
    }
    c->refill.step = 0;
    return ok;
}

bool pgb_advance_refill(struct pgb_config *c, struct bouncer *b, const PGresult *pools,
                        pgb_apply_fn apply)
{
    struct pgb_refill *refill = &c->refill;
    enum pgb_refill_phase was = refill->phase;
    bool open = !c->route.hold && c->route.writer >= 0, ok = true;
    if (!c->route.known)
        return true;
    if (!was) {
        if (open && begin_refill(c, b, pools) && !apply(b))
            refill->phase = PGB_FILLED; /* as on a full disk; the hold must end all the same */
        return true;
    }
    struct progress seen = read_progress(c, b, pools);
    if (was == PGB_CLOSING) {
        refill->phase = seen.has_sessions ? PGB_CLOSING : PGB_FILLED;
    } else if (!open || c->route.writer != refill->member ||
               (was == PGB_OPENING
                    ? seen.resumed
                    : !seen.lacks_half || pg_now_ms() - refill->shared_ms > SHARE_MAX_MS)) {
        refill->phase = PGB_CLOSING;
    } else if (was == PGB_OPENING && !seen.is_empty) {
        refill->phase = PGB_SHARING;
        refill->shared_ms = pg_now_ms();
        ok = spread_clients(c, b, apply);
    }
    return refill->phase == was || (apply(b) && ok);
}
