/* SPDX-License-Identifier: Apache-2.0
 *
 * A host as the product sees it: clocks that drift, an event loop and random numbers. The
 * wrapped functions answer for `sim.host`.
 */
#include "gtm/base/clock.h"
#include "gtm/base/rand.h"
#include "tests/sim/groups/world.h"

#include <pthread.h>

#define NS_PER_MS 1000000u

uint64_t clock_boot_ms(int host, uint32_t at)
{
    const struct clock *clock = &sim.clocks[host];
    return clock->first_ms + (uint64_t)(at - clock->booted_at) * clock->per_mille / 1000;
}

uint64_t clock_now_ms(int host)
{
    const struct clock *clock = &sim.clocks[host];
    return clock_boot_ms(host, (clock->asleep_at ? clock->asleep_at : sim.now) - clock->slept_ms);
}

void clock_boot(int host)
{
    sim.clocks[host] = (struct clock){.first_ms = sim_between(2000, one_in(2) ? 9000 : 900000000),
                                      .booted_at = sim.now,
                                      .per_mille = 980 + 20 * sim_between(0, 2)};
    if (host < MEMBERS)
        guard_reboots(host);
}

void clock_sleep(int host, bool sleeps)
{
    struct clock *clock = &sim.clocks[host];
    if (clock->asleep_at)
        clock->slept_ms += sim.now - clock->asleep_at;
    clock->asleep_at = sleeps ? sim.now : 0;
}

static uint64_t mono_ns(void *ctx)
{
    return clock_now_ms(sim.host) * NS_PER_MS;
}

static int64_t wall_ms(void *ctx)
{
    return WALL_MS + sim.now + sim.skew_ms[sim.host];
}

const struct gtm_clock *__wrap_gtm_clock_system(void)
{
    static const struct gtm_clock clock = {.mono_ns = mono_ns, .wall_ms = wall_ms};
    return &clock;
}

uint64_t __wrap_gtm_boot_ns(void)
{
    return clock_boot_ms(sim.host, sim.now) * NS_PER_MS;
}

/* It draws no number, because hash maps call it only in the first seed that a process runs. */
void __wrap_gtm_rand_seed_os(struct gtm_rand *rand)
{
    gtm_rand_seed(rand, gtm_scatter64(sim.chance) + (uint64_t)sim.now * HOSTS + (uint64_t)sim.host);
}

/* The executor gets the host's loop instead of a thread and a loop of its own. */
struct gtm_loop *__wrap_gtm_loop_new(void)
{
    return &sim.loops[sim.host];
}

void __wrap_gtm_loop_stop(struct gtm_loop *loop)
{
}

void __wrap_gtm_loop_free(struct gtm_loop *loop)
{
    sim_drop(loop);
}

int __wrap_gtm_thread_start(pthread_t *ret, void *(*run)(void *arg), void *arg)
{
    return 0;
}

int __wrap_pthread_join(pthread_t thread, void **ret)
{
    return 0;
}

void host_stop_process(int host)
{
    sim.host = host;
    sim.runs[host]++;
    (host < MEMBERS ? agent_stop : controller_stop)(host);
    store_forget(host);
}
