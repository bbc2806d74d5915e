/* SPDX-License-Identifier: Apache-2.0
 *
 * Keeps the sum of a proxy's pools within its share of each member's connections. pgbouncer can
 * limit only single entries, so the agent divides the share among them. See pgbouncer_int.h.
 */
#include "replication/driver/postgresql/pgbouncer_int.h"

#include "gtm/base/num.h"
#include "gtm/model/tables/node.h"

#define REMEMBER_MS 60000u
#define USE_WEIGHT  16 /* of a connection or a waiting client, against a database without any */

static int64_t number_at(const PGresult *rows, int row, const char *column)
{
    return row < 0 ? 0 : (int64_t)pg_number(rows, row, column);
}

static int64_t warm_max(const struct pgb_config *c)
{
    return gtm_max(gtm_json_i64(c->logins, "warm_max", 0), 0);
}

/* The owner has chosen the size of one pool, or of one for each named role. */
static int64_t chosen_pools(const struct pgb_config *c)
{
    return gtm_max((int64_t)c->proxy->roles_count, 1);
}

/* No limit can be 0, so a first connection is set aside for each unused database. */
static int64_t share(const struct pgb_config *c, int64_t unused)
{
    int64_t most = gtm_json_i64(c->logins, "open_max", warm_max(c));
    return gtm_max(most - gtm_min(unused, most / 4), chosen_pools(c) * c->proxy->pool_size);
}

static bool is_pool_at(const char *entry, const char *place)
{
    const char *kind = pg_begins(entry, PGB_INNER) ? strpbrk(entry, "wr") : NULL;
    return kind && pg_same(kind + 1, place);
}

unsigned pgb_count_pools(const PGresult *pools, const struct repl_spec *spec)
{
    unsigned most = 0;
    for (int m = 0; m < spec->members_count; m++) {
        struct pg_path place = pgb_pool_name("", spec, m);
        unsigned count = 0;
        for (int row = 0; row < PQntuples(pools); row++)
            count +=
                is_pool_at(pg_text(pools, row, "database"), place.s) && pgb_connected(pools, row);
        most = count > most ? count : most;
    }
    return most;
}

/* min_pool_size also keeps the connections of roles that have left. Once those are the majority,
 * no pool is warm for a moment, so that they close. That waits while some role could not open its
 * last connection again; the limits still hold the sum within the share. */
unsigned pgb_warm_size(const struct pgb_config *c)
{
    int64_t pools = c->used > warm_max(c) ? c->used : c->pools;
    if (!warm_max(c) || pools <= chosen_pools(c) || warm_max(c) / pools >= c->proxy->warm)
        return c->proxy->warm;
    return (unsigned)gtm_max(pools > 2 * (int64_t)c->used ? 0 : warm_max(c) / pools,
                             c->irreplaceable);
}

static struct pg_path stem_of(const char *entry)
{
    return pg_path("%.*s", (int)strcspn(entry, "wr") + 1, entry);
}

unsigned pgb_limit(const struct pgb_config *c, const char *entry)
{
    int64_t stems = 2 * (int64_t)gtm_json_count(gtm_json_get(c->logins, "databases"));
    int64_t even = warm_max(c) && stems ? (share(c, 0) + stems - 1) / stems : 0;
    return (unsigned)gtm_json_i64(c->limits, stem_of(entry).s, even);
}

struct demand {
    bool writes;
    int64_t held, waiting, weight; /* the weight is 0 if that member does not serve the row */
    int64_t
        claim; /* what it could still open under the limit that pgbouncer has, beyond a first one */
};

static struct demand demand_at(const struct pgb_config *c, const struct bouncer *b,
                               const PGresult *pools, int front, int member)
{
    const char *behind = pgb_front_target(b, front);
    struct demand ret = {0};
    if (!behind || member != (pgb_is_relay(behind) ? c->route.writer : c->reader))
        return ret;
    ret.writes = pgb_is_relay(behind);
    int pool = pgb_row_of(b, pgb_pool_name(stem_of(behind).s, c->spec, member).s);
    ret.held = gtm_max(number_at(b->entries, front, "current_connections"),
                       number_at(b->entries, pool, "current_connections"));
    for (int row = 0; ret.held && row < PQntuples(pools); row++)
        if (pg_same(pg_text(pools, row, "database"), pg_text(b->entries, front, "name")))
            ret.waiting += gtm_min(number_at(pools, row, "cl_waiting"), c->proxy->pool_size);
    ret.weight = 1 + USE_WEIGHT * (ret.held + ret.waiting);
    ret.claim = gtm_max(number_at(b->entries, front, "max_connections") - gtm_max(ret.held, 1), 0);
    return ret;
}

/* A move ends the writers' sessions, so their need is remembered until they are back. */
static void note_writers(struct pgb_config *c, const struct bouncer *b, const PGresult *pools)
{
    int64_t needed = 0;
    for (int row = 0; row < PQntuples(b->entries); row++) {
        struct demand demand = demand_at(c, b, pools, row, c->route.writer);
        needed += demand.writes ? demand.held + demand.waiting : 0;
    }
    if (needed < c->writers && pg_now_ms() - c->writers_ms < REMEMBER_MS)
        return;
    c->writers = needed;
    c->writers_ms = pg_now_ms();
}

/* Readers' sessions stay on a standby that is promoted, so they must leave free what the writers
 * would have to open there. A fifth of the share is left for readers all the same. */
static int64_t reserve_for_writers(const struct pgb_config *c, const struct bouncer *b, int member,
                                   int64_t whole)
{
    struct pg_path place = pgb_pool_name("", c->spec, member);
    int64_t lacking = c->route.warm & repl_bit(member) ? gtm_min(c->writers, whole - whole / 5) : 0;
    for (int row = 0; row < PQntuples(b->entries); row++) {
        const char *name = pg_text(b->entries, row, "name");
        if (is_pool_at(name, place.s) && pgb_is_relay(stem_of(name).s))
            lacking -= number_at(b->entries, row, "current_connections");
    }
    return gtm_max(lacking, 0);
}

static int64_t part_of(int64_t amount, struct demand demand, int64_t weights)
{
    return weights ? (amount * demand.weight + (demand.waiting ? weights - 1 : 0)) / weights : 0;
}

/* Each database keeps what it holds, and gets of the rest in proportion to its use. One gets what
 * another gives up only after the reload, since that may open connections until then. The limits
 * change only when one is about to hinder, or their sum is too high. Returns what is held. */
static int64_t share_member(struct pgb_config *c, const struct bouncer *b, const PGresult *pools,
                            int member)
{
    struct pg_path place = pgb_pool_name("", c->spec, member);
    int64_t held = 0, weights = 0, claims = 0, unused = 0, writer_weights = 0, reader_claims = 0;
    for (int row = 0; row < PQntuples(b->entries); row++) {
        struct demand demand = demand_at(c, b, pools, row, member);
        if (is_pool_at(pg_text(b->entries, row, "name"), place.s))
            held += number_at(b->entries, row, "current_connections");
        weights += demand.weight;
        claims += demand.claim;
        struct demand now = demand_at(c, b, pools, row, c->route.writer);
        unused += now.weight == 1 && now.writes && (c->route.warm & repl_bit(member));
        writer_weights += demand.writes ? demand.weight : 0;
        reader_claims += demand.writes ? 0 : demand.claim;
    }
    int64_t spare = gtm_max(share(c, unused) - held, 0);
    int64_t reserved = gtm_min(reserve_for_writers(c, b, member, share(c, unused)), spare);
    int64_t unclaimed = gtm_max(spare - claims, 0);
    struct gtm_json *limits = gtm_json_object();
    bool due = claims > spare || reader_claims > spare - reserved;
    for (int row = 0; weights && row < PQntuples(b->entries); row++) {
        struct demand demand = demand_at(c, b, pools, row, member);
        if (!demand.weight)
            continue;
        struct pg_path stem = stem_of(pgb_front_target(b, row));
        int64_t wanted = part_of(spare - reserved, demand, weights) +
                         part_of(demand.writes ? reserved : 0, demand, writer_weights);
        int64_t more = gtm_min(wanted, demand.claim + unclaimed);
        unclaimed -= gtm_max(more - demand.claim, 0);
        due |= !gtm_json_get(c->limits, stem.s) ||
               (wanted > demand.claim && 3 * demand.claim < demand.held);
        gtm_json_add_i64(limits, stem.s, gtm_max(demand.held, 1) + more);
    }
    for (const struct gtm_json *one = gtm_json_first(limits); due && one; one = gtm_json_next(one))
        gtm_json_add_i64(gtm_json_without(c->limits, gtm_json_key(one)), gtm_json_key(one),
                         gtm_json_i64(limits, gtm_json_key(one), 1));
    gtm_json_free(limits);
    return held;
}

void pgb_share_connections(struct pgb_config *c, const struct bouncer *b, const PGresult *pools)
{
    int64_t most = 0;
    if (!warm_max(c) || c->route.hold)
        return;
    c->limits = c->limits ? c->limits : gtm_json_object();
    note_writers(c, b, pools);
    for (int m = 0; m < c->spec->members_count; m++)
        most = gtm_max(most, share_member(c, b, pools, m));
    c->crowded = most > warm_max(c) && c->pools > chosen_pools(c);
}
