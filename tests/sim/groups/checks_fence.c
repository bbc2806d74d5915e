/* SPDX-License-Identifier: Apache-2.0
 *
 * The invariants on a primary that was deposed: that it has stopped where it must, and how much of
 * what it acknowledged is lost.
 */
#include "tests/sim/groups/world.h"

#include <string.h>

static struct deposed {
    int64_t stopped_below; /* it must take no write in an earlier epoch */
    int64_t lost_below;    /* in an earlier epoch, it acknowledges what is lost */
    uint32_t first_lost_at;
    uint64_t most_ms;
} deposed[MEMBERS];
static bool acknowledged[UINT16_MAX + 1];

void check_fence_begin(void)
{
    memset(deposed, 0, sizeof(deposed));
}

void check_written(int m, struct record record)
{
    const struct database *db = &sim.db[m];
    acknowledged[record.id] = false;
    if (db->role == REPL_PRIMARY && !db->by_hand && db->epoch < deposed[m].stopped_below)
        sim_fail(STRICT, "%s writes in epoch %d, and another was chosen in %d", sim_name(m),
                 (int)db->epoch, (int)deposed[m].stopped_below);
}

static void lose(int m, struct record record)
{
    struct deposed *old = &deposed[m];
    uint32_t at = database_written_at(record);
    if (!old->first_lost_at)
        old->first_lost_at = at;
    sim.lost_ms = (at - old->first_lost_at) * 98 / 100; /* by the slowest clock */
    if (sim.lost_ms > old->most_ms)
        sim_fail(LOSS, "%u ms of the writes of %s are lost, and not %u at most", sim.lost_ms,
                 sim_name(m), (unsigned)old->most_ms);
}

void check_kept(int m, struct record record)
{
    acknowledged[record.id] = true;
    if (sim.db[m].epoch < deposed[m].lost_below)
        lose(m, record);
}

void check_stops(int m)
{
    deposed[m].stopped_below = sim.head->own->epoch;
}

void check_loss(int m, bool accepted)
{
    const struct repl_own *own = sim.head->own;
    const struct log *log = sim.in_memory ? redis_wrote(m) : sim.db[m].log;
    if (!accepted && (!own->loss.most_ms || own->loss.most_ms > sim.spec.rpo_ms))
        sim_fail(LOSS, "%u ms may be lost, and targets.rpo is %u", (unsigned)own->loss.most_ms,
                 (unsigned)sim.spec.rpo_ms);
    /* One that has ended since it was chosen is not promoted. */
    if (!own->loss.most_ms || (sim.in_memory && !redis_remembers(own->member)))
        return;
    deposed[m].lost_below = own->epoch;
    deposed[m].first_lost_at = 0;
    deposed[m].most_ms = own->loss.most_ms;
    for (int n = log_shared(log, sim.db[own->member].log); n < log->length; n++)
        if (acknowledged[log->records[n].id])
            lose(m, log->records[n]);
}
