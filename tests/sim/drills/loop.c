/* SPDX-License-Identifier: Apache-2.0
 *
 * gtm/base/loop.h in virtual time; the linker takes this in place of the real one.
 */
#include "tests/sim/drills/world.h"

#include "gtm/base/loop_long.h"
#include "gtm/base/mem.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#define AT_ONCE_MAX 100000 /* calls in one millisecond */

struct gtm_timer {
    struct gtm_timer *next;
    struct gtm_loop *loop;
    void (*call)(void *arg);
    void *arg;
    uint64_t due;
    bool armed, once, owns, sure;
};

struct world sim;
static struct gtm_timer *armed; /* the earliest first */

struct gtm_timer *gtm_timer_new(struct gtm_loop *loop, void (*cb)(void *arg), void *arg)
{
    struct gtm_timer *timer = gtm_calloc(1, sizeof(*timer));
    if (!timer)
        abort();
    *timer = (struct gtm_timer){.loop = loop, .call = cb, .arg = arg};
    return timer;
}

void gtm_timer_stop(struct gtm_timer *timer)
{
    for (struct gtm_timer **at = &armed; timer->armed && *at; at = &(*at)->next) {
        if (*at == timer) {
            *at = timer->next;
            break;
        }
    }
    timer->armed = false;
}

void gtm_timer_start(struct gtm_timer *timer, uint64_t delay_ms)
{
    struct gtm_timer **at = &armed;
    struct node *n = timer->loop->node;
    if (sim.mutant == M_JOINS_AT_ONCE && n && n->hears_order) {
        n->hears_order = false;
        timer->call(timer->arg);
        return;
    }
    gtm_timer_stop(timer);
    timer->due = sim.now + (delay_ms < UINT32_MAX ? delay_ms : UINT32_MAX);
    if (timer->due < timer->loop->asleep_until)
        timer->due = timer->loop->asleep_until;
    while (*at && (*at)->due <= timer->due)
        at = &(*at)->next;
    timer->next = *at;
    timer->armed = true;
    *at = timer;
}

void gtm_timer_start_us(struct gtm_timer *timer, uint64_t delay_us)
{
    gtm_timer_start(timer, delay_us / 1000 + (delay_us % 1000 != 0));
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

static struct gtm_timer *once(struct gtm_loop *loop, uint64_t delay_ms, void (*call)(void *arg),
                              void *arg)
{
    struct gtm_timer *timer = gtm_timer_new(loop, call, arg);
    timer->once = true;
    gtm_timer_start(timer, delay_ms);
    return timer;
}

void sim_after(struct gtm_loop *loop, uint64_t delay_ms, void (*call)(void *arg), void *arg)
{
    once(loop, delay_ms, call, arg);
}

void sim_after_owning(struct gtm_loop *loop, uint64_t delay_ms, void (*call)(void *arg), void *arg)
{
    once(loop, delay_ms, call, arg)->owns = true;
}

int gtm_loop_post(struct gtm_loop *loop, void (*fn)(void *arg), void *arg)
{
    once(loop, 0, fn, arg);
    return GTM_OK;
}

int gtm_loop_work(struct gtm_loop *loop, void (*work)(void *arg), void (*done)(void *arg),
                  void *arg)
{
    work(arg);
    if (done)
        once(loop, 1, done, arg);
    return GTM_OK;
}

int gtm_loop_work_sure(struct gtm_loop *loop, void (*work)(void *arg), void (*done)(void *arg),
                       void *arg)
{
    work(arg);
    once(loop, 1, done, arg)->sure = true;
    return GTM_OK;
}

int gtm_loop_long(struct gtm_loop *loop, void (*work)(void *arg), void (*done)(void *arg),
                  void *arg)
{
    return gtm_loop_work(loop, work, done, arg);
}

int gtm_loop_long_sure(struct gtm_loop *loop, void (*work)(void *arg), void (*done)(void *arg),
                       void *arg)
{
    return gtm_loop_work_sure(loop, work, done, arg);
}

/* What has sockets is linked, and never run. */
struct gtm_loop *gtm_loop_new(void)
{
    abort();
}

void gtm_loop_free(struct gtm_loop *loop)
{
    abort();
}

int gtm_loop_run(struct gtm_loop *loop)
{
    abort();
}

void gtm_loop_stop(struct gtm_loop *loop)
{
    abort();
}

struct event_base *gtm_loop_base(struct gtm_loop *loop)
{
    abort();
}

/* --- the world's --- */

/* Its monotonic clock and its timers stand still; the boot-time clock does not. */
void sim_sleep(struct node *n, uint64_t ms)
{
    struct gtm_timer *its = NULL, **last = &its;
    for (struct gtm_timer **at = &armed; *at;) {
        struct gtm_timer *timer = *at;
        if (timer->loop != &n->loop) {
            at = &timer->next;
            continue;
        }
        *at = timer->next;
        *last = timer;
        last = &timer->next;
        timer->armed = false;
    }
    *last = NULL;
    n->slept_ms += ms;
    n->awake_ms = n->loop.asleep_until = sim.now + ms;
    while (its) {
        struct gtm_timer *timer = its;
        its = timer->next;
        gtm_timer_start(timer, timer->due - sim.now + ms);
    }
}

void sim_drop(struct gtm_loop *loop)
{
    for (struct gtm_timer **at = &armed; *at;) {
        struct gtm_timer *timer = *at;
        if (timer->loop != loop || !timer->once) {
            at = &timer->next;
            continue;
        }
        *at = timer->next;
        if (timer->sure)
            timer->call(timer->arg);
        if (timer->owns)
            gtm_free(timer->arg);
        gtm_free(timer);
        at = &armed;
    }
}

void sim_step(void)
{
    static unsigned at_once;
    const struct gtm_timer timer = *armed;
    at_once = timer.due == sim.now ? at_once + 1 : 0;
    if (at_once > AT_ONCE_MAX)
        sim_fail(sim.only ? sim.only : COMES_HOME, "a node spins");
    if (timer.once)
        gtm_timer_free(armed);
    else
        gtm_timer_stop(armed);
    sim.now = timer.due;
    timer.call(timer.arg);
    if (timer.owns)
        gtm_free(timer.arg);
    if (timer.loop->node && awake(timer.loop->node))
        check_node(timer.loop->node);
}

unsigned sim_between(unsigned low, unsigned high)
{
    return low + gtm_rand_below(&sim.rand, high - low + 1);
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
