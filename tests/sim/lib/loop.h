/* SPDX-License-Identifier: Apache-2.0
 *
 * gtm/base/loop.h in virtual time, for simulators that run whole modules of gtmd. The linker takes
 * it in place of the real one. The timers of all loops stand in one queue. One thread; it aborts
 * when memory runs out.
 */
#ifndef TESTS_SIM_LIB_LOOP_H
#define TESTS_SIM_LIB_LOOP_H

#include "gtm/base/loop.h"

/* Points at the virtual time, in ms. The simulator defines it, and sim_ring advances it. */
extern uint64_t *const sim_clock;

struct gtm_loop {
    void *node;            /* the simulator's own */
    uint64_t asleep_until; /* none of its timers rings before */
    bool rings_at_once;    /* for a mutant: the next timer is called from gtm_timer_start */
};
struct gtm_timer {
    struct gtm_timer *next;
    struct gtm_loop *loop;
    void (*call)(void *arg);
    void *arg;
    uint64_t due;
    bool armed;
    bool once, owns, sure; /* freed after its call; so is arg; called even when it is dropped */
};

struct gtm_timer *sim_next(void); /* the earliest; NULL: none is armed */
/* Goes to the time of the earliest timer, which must exist, and calls it. Returns its loop; NULL
 * when so many have rung within one millisecond that something must be spinning. */
struct gtm_loop *sim_ring(void);
void sim_after(struct gtm_loop *loop, uint64_t delay_ms, void (*call)(void *arg), void *arg);
/* The same with an argument from the heap, which is freed after the call, or if that never comes.
 */
void sim_after_owning(struct gtm_loop *loop, uint64_t delay_ms, void (*call)(void *arg), void *arg);
/* The loop's host is suspended: its timers stand still for so long. */
void sim_suspend(struct gtm_loop *loop, uint64_t ms);
/* The loop's process ends: its single calls are dropped. */
void sim_drop(struct gtm_loop *loop);

#endif
