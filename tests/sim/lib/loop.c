/* SPDX-License-Identifier: Apache-2.0
 *
 * See loop.h.
 */
#include "tests/sim/lib/loop.h"

#include "gtm/base/loop_long.h"
#include "gtm/base/mem.h"

#include <stdlib.h>

#define AT_ONCE_MAX 100000 /* calls in one millisecond */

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
    if (timer->loop->rings_at_once) {
        timer->loop->rings_at_once = false;
        timer->call(timer->arg);
        return;
    }
    gtm_timer_stop(timer);
    timer->due = *sim_clock + (delay_ms < UINT32_MAX ? delay_ms : UINT32_MAX);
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
    if (!timer->armed || timer->due - *sim_clock > delay_ms)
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

/* --- for the simulator --- */

void sim_suspend(struct gtm_loop *loop, uint64_t ms)
{
    struct gtm_timer *its = NULL, **last = &its;
    for (struct gtm_timer **at = &armed; *at;) {
        struct gtm_timer *timer = *at;
        if (timer->loop != loop) {
            at = &timer->next;
            continue;
        }
        *at = timer->next;
        *last = timer;
        last = &timer->next;
        timer->armed = false;
    }
    *last = NULL;
    loop->asleep_until = *sim_clock + ms;
    while (its) {
        struct gtm_timer *timer = its;
        its = timer->next;
        gtm_timer_start(timer, timer->due - *sim_clock + ms);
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

struct gtm_timer *sim_next(void)
{
    return armed;
}

struct gtm_loop *sim_ring(void)
{
    static unsigned at_once;
    while (armed->loop->asleep_until > armed->due)
        gtm_timer_start(armed, armed->loop->asleep_until - *sim_clock);
    const struct gtm_timer timer = *armed;
    at_once = timer.due == *sim_clock ? at_once + 1 : 0;
    if (timer.once)
        gtm_timer_free(armed);
    else
        gtm_timer_stop(armed);
    *sim_clock = timer.due;
    timer.call(timer.arg);
    if (timer.owns)
        gtm_free(timer.arg);
    return at_once > AT_ONCE_MAX ? NULL : timer.loop;
}
