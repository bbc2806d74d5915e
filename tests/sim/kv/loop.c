/* SPDX-License-Identifier: Apache-2.0
 *
 * Timers in virtual time; the linker takes them in place of the real ones.
 */
#include "tests/sim/kv/world.h"

#include "gtm/base/mem.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#define AT_ONCE_MAX 100000 /* calls in one millisecond */

struct world sim;
uint64_t sights[SIGHTS];
static struct gtm_timer *armed; /* the earliest first */

void *sim_sure(void *allocated)
{
    if (!allocated)
        abort();
    return allocated;
}

struct gtm_timer *gtm_timer_new(struct gtm_loop *loop, void (*cb)(void *arg), void *arg)
{
    struct gtm_timer *timer = sim_sure(gtm_malloc(sizeof(*timer)));
    *timer = (struct gtm_timer){.loop = loop, .call = cb, .arg = arg};
    return timer;
}

void gtm_timer_stop(struct gtm_timer *timer)
{
    struct gtm_timer **at = &armed;
    while (timer->armed && *at != timer)
        at = &(*at)->next;
    if (timer->armed)
        *at = timer->next;
    timer->armed = false;
}

void gtm_timer_start(struct gtm_timer *timer, uint64_t delay_ms)
{
    struct gtm_timer **at = &armed;
    gtm_timer_stop(timer);
    timer->due = sim.now + delay_ms;
    while (*at && (*at)->due <= timer->due)
        at = &(*at)->next;
    timer->next = *at;
    timer->armed = true;
    *at = timer;
}

void gtm_timer_soon(struct gtm_timer *timer, uint64_t delay_ms)
{
    if (!timer->armed || timer->due - sim.now > delay_ms)
        gtm_timer_start(timer, delay_ms);
}

void gtm_timer_free(struct gtm_timer *timer)
{
    if (timer)
        gtm_timer_stop(timer);
    gtm_free(timer);
}

void sim_step(void)
{
    static unsigned at_once;
    struct gtm_timer *timer = armed;
    at_once = timer->due == sim.now ? at_once + 1 : 0;
    if (at_once > AT_ONCE_MAX)
        sim_fail(sim.only ? sim.only : CATCHES_UP, "a node spins");
    gtm_timer_stop(timer);
    sim.now = timer->due;
    if (timer->loop->asleep_until > sim.now)
        gtm_timer_start(timer, timer->loop->asleep_until - sim.now);
    else
        timer->call(timer->arg);
}

unsigned sim_between(unsigned low, unsigned high)
{
    return low + gtm_rand_below(&sim.rand, high - low + 1);
}

bool sim_chance(unsigned percent)
{
    return sim_between(0, 99) < percent;
}

void sim_say(const char *fmt, ...)
{
    va_list args;
    if (!sim.trace)
        return;
    va_start(args, fmt);
    printf("%8.3f  ", (double)(sim.now - BIRTH_MS) / 1000);
    vprintf(fmt, args);
    putchar('\n');
    va_end(args);
}

void sim_fail(enum invariant which, const char *fmt, ...)
{
    va_list args;
    if (sim.broken || (sim.only && sim.only != which))
        return;
    va_start(args, fmt);
    vsnprintf(sim.failure, sizeof(sim.failure), fmt, args);
    va_end(args);
    sim.broken = which;
    sim_say("BROKEN: %s", sim.failure);
}
