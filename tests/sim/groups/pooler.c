/* SPDX-License-Identifier: Apache-2.0
 *
 * A pgbouncer whose agent shares the fate, and the copy, of the first controller. Its transactions
 * take a moment to end, or never do. Its report reaches every copy that hears the store.
 */
#include "replication/core/pooler.h"
#include "tests/sim/groups/world.h"

#include <string.h>

#define HOST    MEMBERS
#define LATE_MS 2000u /* between two turns of an agent that runs */

static struct {
    struct repl_pooler seen;
    struct repl_pooler_mind mind;
    struct repl_pooler_report stored;
    uint32_t drained_at, turn_at, held_ms; /* held_ms: under its agent's eyes */
} pooler;

void pooler_begin(void)
{
    memset(&pooler, 0, sizeof(pooler));
    pooler.seen = (struct repl_pooler){.answers = true, .filed = true, .reached = repl_bit(0)};
    sim.pooled = true;
}

void pooler_forget(int host)
{
    if (host != HOST)
        return;
    pooler.mind = (struct repl_pooler_mind){0};
    pooler.held_ms = 0;
}

static void act(enum repl_pooler_action action, int primary)
{
    struct repl_pooler *seen = &pooler.seen;
    TRACE("pooler: %s", repl_pooler_action_words[action]);
    if (action == REPL_POOLER_POINT || action == REPL_POOLER_CUT) {
        seen->member = primary;
        seen->reached = repl_bit(primary);
    }
    if (action == REPL_POOLER_POINT)
        return;
    seen->held = seen->paused = action != REPL_POOLER_RESUME;
    pooler.drained_at = action == REPL_POOLER_CUT ? sim.now
                        : one_in(4)               ? NEVER
                                                  : sim.now + sim_between(0, 300);
}

static void turn(const struct repl_view *view)
{
    struct repl_pooler_report report;
    if (pooler.seen.held && sim.now - pooler.turn_at < LATE_MS)
        pooler.held_ms += sim.now - pooler.turn_at;
    pooler.turn_at = sim.now;
    for (int round = 0; round < REPL_POOLER_ACTIONS; round++) {
        if (sim.mutant == M_ENDLESS_PAUSE)
            pooler.mind.held_ms = 0;
        pooler.seen.drained = sim.now >= pooler.drained_at;
        enum repl_pooler_action action =
            repl_pooler_next(&pooler.mind, view, &pooler.seen, &report);
        if (action == REPL_POOLER_NOTHING)
            break;
        act(action, view->own->named);
    }
    pooler.held_ms = pooler.seen.held ? pooler.held_ms : 0;
    if (pooler.held_ms > REPL_HOLD_MS + LATE_MS)
        sim_fail(POOLED, "the pooler has held its clients back for %u ms", pooler.held_ms);
    if (reaches(HOST, STORE))
        pooler.stored = report;
}

void pooler_turn(int host)
{
    struct copy *copy = &sim.copies[host];
    if (host == HOST)
        turn(&copy->view);
    if (copy->broken_at)
        return;
    copy->pooler = pooler.stored;
    copy->pooler.heard_ms = copy->view.now_ms;
    copy->view.poolers = &copy->pooler;
    copy->view.poolers_count = 1;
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
