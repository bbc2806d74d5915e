/* SPDX-License-Identifier: Apache-2.0
 *
 * A member's watchdog, as gtm/base/guard_link.h promises it.
 */
#include "gtm/base/assert.h"
#include "gtm/base/guard_link.h"
#include "tests/sim/groups/world.h"

#define TIMEOUT_MS 2000u
#define KILL_MS    340u

static struct guard {
    uint64_t until_ms;
    uint32_t kill_ms;
    bool times_out; /* the present call */
} guards[MEMBERS];

void guard_begin(int m)
{
    guards[m] = (struct guard){.kill_ms = one_in(2) ? KILL_MS : 0};
}

void guard_reboots(int m)
{
    if (guards[m].until_ms)
        guards[m].until_ms = 1;
}

bool guard_listens(int m)
{
    return has(sim.guards, m) && !suffers(m, F_GUARD_DEAD);
}

void guard_start_watchers(int m)
{
    const struct guard *guard = &guards[m];
    if (!guard->until_ms || !database_runs(m) || sim.mutant == M_GUARD_SPARES)
        return;
    if (guard_listens(m) ? clock_boot_ms(m, sim.now) >= guard->until_ms + guard->kill_ms
                         : !sim.db[m].outside) {
        TRACE("%s: killed by its guard", sim_name(m));
        database_crash(m);
    }
}

uint32_t guard_call_ms(int m, uint32_t *ret_answer_ms)
{
    gtm_invariant(m >= 0, "a guard belongs to a member");
    bool late = suffers(m, F_GUARD_LATE);
    guards[m].times_out = late && one_in(2);
    uint32_t all_ms = !late ? 1 : guards[m].times_out ? TIMEOUT_MS : sim_between(1, TIMEOUT_MS);
    *ret_answer_ms = late ? sim_between(0, all_ms) : 0;
    return all_ms - *ret_answer_ms;
}

/* A call that times out may still have arrived. */
int __wrap_gtm_guard_hold(const struct gtm_guard *link, uint64_t until_ms, unsigned timeout_ms,
                          struct gtm_error *err)
{
    int m = sim.host;
    guard_start_watchers(m);
    if (!guard_listens(m))
        return GTM_ENOTFOUND;
    if (!until_ms != !guards[m].until_ms)
        TRACE("%s: tells its guard to %s", sim_name(m), until_ms ? "hold" : "let go");
    if (!guards[m].times_out || one_in(2))
        guards[m].until_ms = until_ms;
    if (guards[m].times_out)
        return GTM_ETIMEOUT;
    return database_runs(m) && sim.db[m].outside ? GTM_ESTATE : GTM_OK;
}
