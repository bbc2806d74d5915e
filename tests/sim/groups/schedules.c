/* SPDX-License-Identifier: Apache-2.0
 *
 * What a seed plays: a group is founded, suffers, is healed, and must become whole. Most suffer
 * anything; some suffer one thing, after which a time limit holds.
 */
#include "tests/sim/groups/world.h"

#define RECOVERY_MS  4000u
#define TAKE_OVER_MS 2000u
#define SET(fault)   (UINT64_C(1) << (fault))

void schedule_found(const struct shape *shape)
{
    sim_build(shape);
    if (!sim_until(group_is_whole, 10000))
        sim_fail(WHOLE, "the group is not founded");
}

static struct shape any_shape(void)
{
    static const int sizes[] = {2, 3, 3, 3, 3, 4, 4, 5, 6};
    struct shape shape = {.members = sizes[any_of(LENGTH(sizes))]};
    shape.acks = shape.members > 2 && one_in(3) ? 2 : 1;
    shape.go_on_alone = one_in(3);
    shape.manual = one_in(10);
    shape.shuffled = one_in(2);
    shape.cooldown_ms = one_in(4) ? 20000 : 0;
    for (int m = (int)shape.acks + 1; m < shape.members; m++)
        shape.async |= one_in(6) ? repl_bit(m) : 0;
    return shape;
}

/* A few kinds that strike often meet in more ways than all kinds that strike seldom. */
static uint64_t any_repertoire(void)
{
    static const enum fault movers[] = {F_SWITCHOVER, F_FORCE, F_HOST_LOST, F_REGION_CUT};
    uint64_t set = SET(movers[any_of(LENGTH(movers))]);
    for (int n = 2 + any_of(8); n > 0; n--)
        set |= SET(any_of(FAULTS));
    /* After a restore, a promotion by hand is the operator's choice of the primary (healing.c). */
    if (set & SET(F_RESTORE))
        set &= ~SET(F_PROMOTE_BY_HAND);
    return set;
}

static void anything(void)
{
    struct shape shape = any_shape();
    if (one_in(10)) {
        sim_build(&shape);
        sim_run(sim_between(200, 600)); /* it has no voters yet */
    } else {
        schedule_found(&shape);
    }
    sim.repertoire = any_repertoire();
    sim.aims = sim_between(0, 12);
    sim.aim_one_in = sim_between(2, 25);
    for (int n = 3 + any_of(9); n > 0 && !sim.broken; n--) {
        fault_by_chance(REPL_NOBODY);
        sim_run(sim_between(0, one_in(2) ? 300 : one_in(5) ? 8000 : 3000));
    }
    if (sim.head->own->operation[0] && one_in(4) && sim_until(operation_is_parked, 32000)) {
        sim_run(100);
        fault((enum fault)(F_RESUME + any_of(3)), MEMBERS + any_of(REGIONS), 0);
        sim_run(sim_between(0, 3000));
    }
}

bool another_acknowledges(void)
{
    return sim.acked_by != 0;
}

static void region_lost(void)
{
    bool storm = one_in(2);
    schedule_found(&(struct shape){.members = 3 + any_of(4), .acks = 1});
    sim_run(sim_between(0, 1000));
    for (int host = MEMBERS; storm && host < HOSTS; host++)
        fault(F_STORM, host, 10000);
    fault(one_in(2) ? F_REGION_LOST : F_REGION_CUT, 0, FOR_GOOD);
    if (!sim_until(another_acknowledges, RECOVERY_MS))
        sim_fail(storm ? STORM : RECOVERY_TIME, "no write within %u ms", RECOVERY_MS);
}

bool operation_has_ended(void)
{
    return sim.head->op && gtm_operation_ended(sim.head->op);
}

static void owner_dies(void)
{
    schedule_found(&(struct shape){.members = 3, .acks = 1});
    sim_run(100);
    struct repl_request request = {.machine = one_in(2) ? &repl_switchover : &repl_failover,
                                   .force = true};
    if (!operator_begins(MEMBERS, &request))
        sim_fail(STORY, "a whole group refuses to move");
    sim_run(sim_between(0, 600));
    fault(F_PROCESS_DEAD, MEMBERS, FOR_GOOD);
    sim_run(50);
    const struct gtm_operation *op = sim.head->op;
    if (!sim_until(operation_has_ended, TAKE_OVER_MS - 50) && sim.head->op == op)
        sim_fail(TAKE_OVER, "nobody has gone on within %u ms", TAKE_OVER_MS);
}

void schedule_by_chance(void)
{
    int kind = any_of(40);
    if (kind == 0)
        region_lost();
    else if (kind == 1)
        owner_dies();
    else
        anything();
}
