/* SPDX-License-Identifier: Apache-2.0
 *
 * A pgbouncer whose agent shares the host, and the copy of the store, of the first controller. Its
 * transactions take a moment to end, or never do.
 */
#include "tests/sim/groups/world.h"

#include <string.h>

#define LATE_MS 2000u /* between two looks of an agent that runs */

static struct {
    struct repl_pooler seen;
    uint32_t drained_at, looked_at;
    uint32_t held_ms, run; /* for so long that run of its agent has seen it paused */
} pooler;

void pooler_begin(void)
{
    memset(&pooler, 0, sizeof(pooler));
    pooler.seen = (struct repl_pooler){.answers = true, .saved = true, .reached = repl_bit(0)};
    sim.pooled = true;
}

static int act(struct repl_pooler_driver *driver, const struct repl_spec *spec, int primary,
               enum repl_pooler_action action, struct gtm_error *err)
{
    struct repl_pooler *seen = &pooler.seen;
    TRACE("pooler: %s", repl_pooler_action_names[action]);
    if (action == REPL_POOLER_POINT || action == REPL_POOLER_CUT) {
        seen->member = primary;
        seen->reached = repl_bit(primary);
    }
    if (action == REPL_POOLER_POINT)
        return GTM_OK;
    seen->held = seen->paused = action != REPL_POOLER_RESUME;
    pooler.drained_at = action == REPL_POOLER_CUT ? sim.now
                        : one_in(4)               ? NEVER
                                                  : sim.now + sim_between(0, 300);
    return GTM_OK;
}

static int look(struct repl_pooler_driver *driver, const struct repl_spec *spec, int primary,
                struct repl_pooler *ret, struct gtm_error *err)
{
    if (!pooler.seen.held || pooler.run != sim.runs[sim.host])
        pooler.held_ms = 0;
    else if (sim.now - pooler.looked_at < LATE_MS)
        pooler.held_ms += sim.now - pooler.looked_at;
    if (pooler.held_ms > REPL_HOLD_MS + LATE_MS)
        sim_fail(POOLED, "the pooler has held its clients back for %u ms", pooler.held_ms);
    pooler.run = sim.runs[sim.host];
    pooler.looked_at = sim.now;
    pooler.seen.drained = sim.now >= pooler.drained_at;
    *ret = pooler.seen;
    return GTM_OK;
}

/* A proxy that gtm has set up. */
static int route(struct repl_pooler_driver *driver, const struct repl_proxy_target *target,
                 struct repl_pooler *ret, struct gtm_error *err)
{
    if (target->route.known)
        pooler.seen.member = target->route.writer;
    if (target->route.hold != pooler.seen.held)
        act(driver, target->spec, REPL_NOBODY,
            target->route.hold ? REPL_POOLER_PAUSE : REPL_POOLER_RESUME, err);
    return look(driver, target->spec, REPL_NOBODY, ret, err);
}

static void close_driver(struct repl_pooler_driver *driver)
{
}

struct repl_pooler_driver *pooler_open(const struct repl_pooler_opts *opts)
{
    static const struct repl_pooler_ops ops = {
        .inspect = look, .act = act, .route = route, .close = close_driver};
    static struct repl_pooler_driver driver = {.ops = &ops};
    return &driver;
}

static bool follows(void)
{
    return !pooler.seen.paused && pooler.seen.member == sim.head->own->member;
}

void pooler_check_end(void)
{
    if (!sim_until(follows, LATE_MS))
        sim_fail(POOLED, "the group is whole, and its pooler is %s",
                 pooler.seen.paused ? "paused" : "elsewhere");
}
