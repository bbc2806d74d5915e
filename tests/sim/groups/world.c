/* SPDX-License-Identifier: Apache-2.0
 *
 * Time, chance and the making of a group. Time jumps from one timer to the next.
 */
#include "tests/sim/groups/world.h"

#include <stdarg.h>
#include <stdio.h>
#include <string.h>

struct world sim;
static uint64_t loop_ms;
uint64_t *const sim_clock = &loop_ms;

/* SplitMix64 */
uint32_t sim_between(uint32_t low, uint32_t high)
{
    uint64_t z = sim.chance += UINT64_C(0x9e3779b97f4a7c15);
    z = (z ^ z >> 30) * UINT64_C(0xbf58476d1ce4e5b9);
    z = (z ^ z >> 27) * UINT64_C(0x94d049bb133111eb);
    return low + (uint32_t)((z >> 32) * ((uint64_t)high - low + 1) >> 32);
}

const char *sim_name(int host)
{
    static const char *const names[] = {"a", "b", "c", "d", "e", "f", "us", "eu", "ap", "store"};
    return host < 0 ? "-" : names[host];
}

void sim_trace(const char *format, ...)
{
    va_list args;
    va_start(args, format);
    printf("%8.3f ", (sim.now - BIRTH) / 1000.0);
    vprintf(format, args);
    putchar('\n');
    va_end(args);
}

void sim_fail(enum invariant which, const char *format, ...)
{
    if (sim.broken || (sim.only && which != sim.only && which != RUNAWAY))
        return;
    va_list args;
    va_start(args, format);
    vsnprintf(sim.failure, sizeof(sim.failure), format, args);
    va_end(args);
    sim.broken = which;
    TRACE("BROKEN %s: %s", invariant_words[which], sim.failure);
    sim.trace = false;
}

static void ring(void *arg)
{
    int timer = (int)((struct gtm_timer *)arg - sim.timers);
    if (timer < T_DATABASE) {
        if (has(sim.dead, timer))
            return;
        (timer < MEMBERS ? agent_start : controller_turn)(timer);
        store_watch(timer);
    } else if (timer < T_CLIENTS) {
        database_turn(timer - T_DATABASE);
    } else if (timer == T_FAULTS) {
        faults_turn();
    } else {
        clients_write();
        check_now();
        wake(T_CLIENTS, sim_between(100, 700));
    }
}

void sim_end(void)
{
    for (int host = 0; host < HOSTS; host++)
        host_stop_process(host);
    while (sim_next())
        gtm_timer_stop(sim_next());
}

void sim_reset(uint64_t seed, enum mutant mutant, enum invariant only, bool trace)
{
    memset(&sim, 0, sizeof(sim));
    sim.chance = seed * UINT64_C(0xd1342543de82ef95);
    sim.mutant = mutant;
    sim.only = only;
    sim.trace = trace;
    sim.thorough = seed % 16 == 1 && !mutant;
    sim.keepers = one_in(4) ? (one_in(2) ? sim_between(0, UINT32_MAX) : 0) : UINT32_MAX;
    sim.far = !one_in(6) && seed % 5 != 0;
    loop_ms = sim.now = BIRTH;
    for (int t = 0; t < TIMERS; t++)
        sim.timers[t] = (struct gtm_timer){
            .loop = &sim.loops[t < T_DATABASE ? t : STORE], .call = ring, .arg = &sim.timers[t]};
}

/* As gtm/failover/groups/spec.c. */
void sim_set(const struct shape *shape)
{
    struct repl_spec *spec = &sim.spec;
    spec->driver = sim.in_memory ? REPL_REDIS
                   : sim.mariadb ? REPL_MARIADB
                   : sim.mysql   ? REPL_MYSQL
                                 : REPL_POSTGRESQL;
    spec->acks = sim.in_memory ? 0 : shape->acks;
    spec->automatic = !shape->manual;
    spec->asks = shape->asks || !shape->manual;
    spec->on_store_loss = shape->acks || sim.in_memory || shape->on_store_loss == REPL_FENCE
                              ? shape->on_store_loss
                              : REPL_KEEP;
    spec->strict = shape->strict || (!spec->acks && spec->on_store_loss != REPL_PROMISE);
    spec->rpo_ms = shape->rpo_ms;
    TRACE("acks %u, %s%s, on_store_loss %s, rpo %u ms", spec->acks,
          spec->automatic ? "auto"
          : spec->asks    ? "approve"
                          : "manual",
          spec->strict ? ", strict" : "", repl_store_loss_names[spec->on_store_loss],
          shape->rpo_ms);
}

static void make_spec(const struct shape *shape)
{
    struct repl_spec *spec = &sim.spec;
    memcpy(spec->name, GROUP, sizeof(GROUP));
    sim_set(shape);
    spec->go_on_alone = shape->go_on_alone;
    spec->asks_to_leave = shape->asks_to_leave;
    spec->local_voters = shape->local_voters;
    spec->prefers_region = shape->prefers_region || shape->asks_to_leave || shape->local_voters;
    if (spec->prefers_region)
        TRACE("prefers its region%s%s", spec->asks_to_leave ? ", asks to leave" : "",
              spec->local_voters ? ", local voters" : "");
    spec->cooldown_ms = shape->cooldown_ms;
    spec->after_ms = shape->after_ms ? shape->after_ms : 1200;
    spec->vantages = REGIONS;
    spec->members_count = shape->members;
    sim.guards = (repl_bit(sim.members) - 1) & ~shape->unguarded;
    TRACE("%s, cool-down %u ms, guards %#x", spec->go_on_alone ? "continue" : "block",
          shape->cooldown_ms, sim.guards);
    bool pairs = shape->shuffled && one_in(2);
    for (int m = 0; m < sim.members; m++) {
        struct repl_member *member = &spec->members[m];
        if (shape->shuffled)
            sim.region[m] = any_of(REGIONS);
        snprintf(member->name, sizeof(member->name), "%s", sim_name(m));
        snprintf(member->region, sizeof(member->region), "%s", sim_name(MEMBERS + sim.region[m]));
        member->async = has(shape->async, m);
        member->log = has(shape->logs, m);
        member->successors = (repl_bit(sim.members) - 1) & ~repl_bit(m);
        if (pairs)
            member->successors &= ~repl_bit(any_of(sim.members));
        TRACE("%s in %s%s, successors %#x", member->name, member->region,
              member->log     ? ", holds the log"
              : member->async ? ", async"
                              : "",
              member->successors);
    }
}

void sim_build(const struct shape *shape)
{
    sim.members = shape->members;
    sim.keepers &= sim.in_memory || sim.mysql ? 0 : repl_bit(sim.members) - 1;
    TRACE("keepers %#x", sim.keepers);
    for (int host = 0; host < HOSTS; host++) {
        sim.region[host] = host % REGIONS;
        sim.latency_ms[host] = sim_between(1, 40);
        clock_boot(host);
    }
    make_spec(shape);
    check_begin();
    store_begin();
    for (int m = 0; m < sim.members; m++) {
        database_begin(m);
        sim.db[m].can_rewind = !shape->shuffled || !one_in(4);
        guard_begin(m);
    }
    for (int host = 0; host < HOSTS; host++)
        host_stop_process(host);
    faults_begin();
    wake(T_CLIENTS, 0);
}

bool sim_until(bool (*reached)(void), uint32_t within_ms)
{
    uint32_t end = sim.now + within_ms;
    while (!sim.broken) {
        if (reached && reached())
            return true;
        struct gtm_timer *next = sim_next();
        if (next->due > end)
            break;
        sim.host = (int)(next->loop - sim.loops);
        if (has(sim.paused, sim.host)) { /* it wakes with its timers in any order */
            gtm_timer_start(next, next->due - loop_ms + sim_between(1, 100));
            continue;
        }
        sim.now = (uint32_t)next->due;
        if (!sim_ring())
            sim_fail(RUNAWAY, "the process on %s spins", sim_name(sim.host));
    }
    loop_ms = sim.now = end;
    return false;
}

void sim_run(uint32_t ms)
{
    sim_until(NULL, ms);
}
