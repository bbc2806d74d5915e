/* SPDX-License-Identifier: Apache-2.0
 *
 * When one target is probed, and what its results come to: a pure machine without clock, I/O, log
 * or allocation. Its owner tells it the time and the results, asks for the next step until there is
 * none, and comes back at the time it names. One owner, one thread.
 *
 * - A regular probe starts every interval, at a phase of its own.
 * - While the target is not down, a probe that failed, or is late by max(50 ms, 4 × the moving
 *   average of its latency), is confirmed at once by another one on a fresh connection, overlapping
 *   it, until `fall` failures are counted or possible. From the second confirmation in a row on,
 * starts are at least HEALTH_CONFIRM_GAP_MS apart, so that `fall` keeps its meaning for a restart
 * that takes some milliseconds.
 * - Results count in the order in which their probes started; a late probe that passes after all
 *   cancels the confirmations it caused.
 * - A target of unknown health is decided by probes in a row, not one per interval. A target that
 * is down and passes once is probed every min(interval, HEALTH_RISE_MS) until it is up or fails.
 * - A target that is up and closes a kept connection gets an early probe, at most once an interval.
 * - A full server still answers on a kept connection. So one regular probe in each `fresh_every_ms`
 *   uses a fresh one, and after a failure on a fresh one all do, until the target is up and passes.
 *   The kept connection stays open meanwhile, or the probe would get the place that it has freed.
 *
 * A time-out that the owner wrote covers the whole probe. Adaptive rules tell a slow path from a
 * slow server instead:
 *
 * - A probe that has no connection fails when the target has been silent for HEALTH_CONNECT_MS, and
 *   one that has a connection fails a time-out after it got it. Both limits grow by
 *   HEALTH_ROUND_TRIPS times the round trip, which is what the latest connection took to make.
 * - Time-outs alone make a target down only when a probe fails that began HEALTH_STALL_MS or more
 *   after the first failed one. One is started at that moment. Other failures count at once.
 * - A target that is up and sends nothing at all for HEALTH_STALL_MS gets one more probe. If that
 *   has no connection after a round trip and HEALTH_JITTER_MS, all its probes fail. A `fall` above
 *   HEALTH_QUICK_FALL asks for patience, and turns this off.
 */
#ifndef GTM_HEALTH_SCHEDULE_H
#define GTM_HEALTH_SCHEDULE_H

#include "gtm/base/rand.h"
#include "health/damping.h"
#include "health/probe/target.h"

#include <stdbool.h>
#include <stdint.h>

#define HEALTH_FLIGHTS_MAX     4    /* probes of one target at a time */
#define HEALTH_LATE_MIN_MS     50   /* a probe younger than this is never late */
#define HEALTH_LATE_FACTOR     4    /* × moving average */
#define HEALTH_LATE_FAR_MS     400  /* adaptive: beyond this, a third over the average is late */
#define HEALTH_CONFIRM_GAP_MS  50   /* between starts, from the second confirmation on */
#define HEALTH_RISE_MS         250  /* between probes of a target that is coming back */
#define HEALTH_FIRST_MS        200  /* the first probe starts within this, or within the interval */
#define HEALTH_PHASE_SLACK_MS  10   /* a phase that is off by less is left alone */
#define HEALTH_STALL_MS        1500 /* a silence that ends within this changes nothing */
#define HEALTH_CONNECT_MS      GTM_MONITOR_SILENCE_MS /* fits a lost SYN, or a delay of 2 s */
#define HEALTH_ROUND_TRIPS     4 /* TLS 1.2, the request, and one for a long certificate or body */
#define HEALTH_DISTANCE_MAX_MS 3000 /* the most that those round trips add */
#define HEALTH_MEASURE_MS      900  /* see `measures`; it ends before a lost SYN is sent again */
#define HEALTH_MEASURE_EVERY   8    /* probes */
#define HEALTH_RESTART_PARTS   5    /* a server may take one such part of the interval to restart */
#define HEALTH_JITTER_MS       100
#define HEALTH_QUICK_FALL      2
#define HEALTH_KEPT_MS         62000 /* no kind of probe keeps a connection for so long */
#define HEALTH_NEVER           UINT64_MAX

enum health_outcome_kind { HEALTH_VOID = 0 /* could not be made here */, HEALTH_PASS, HEALTH_FAIL };

enum health_flight_state { HEALTH_FLIGHT_FREE = 0, HEALTH_FLIGHT_RUNNING, HEALTH_FLIGHT_DONE };

/* One probe, from its start until its result is counted. Times are nanoseconds of the owner's
 * clock. */
struct health_flight {
    enum health_flight_state state;
    enum health_outcome_kind outcome; /* once done */
    bool confirm;                     /* started because of another one's failure or lateness */
    bool cancel;                      /* no longer wanted */
    bool fresh;                       /* it must make a new connection, which is not kept */
    bool connected;
    bool dialed;  /* its connection is a new one */
    bool expired; /* it failed by its time-out */
    /* A target that is farther away than a written time-out is never heard. So while it is down, an
     * occasional probe waits longer to learn the round trip. It fails all the same. */
    bool measures;
    uint32_t seq;        /* order of start */
    uint32_t latency_us; /* once done */
    uint64_t start_ns, late_ns;
    uint64_t deadline_ns; /* without what adaptive rules add for the distance */
};

/* Embedded by its owner; fields are for reading only, but slack_us, grid_ms and fresh_every_ms. */
struct health_schedule {
    struct health_rules rules;
    struct health_damping damping;
    struct health_flight flights[HEALTH_FLIGHTS_MAX];
    uint64_t phase_ns;       /* regular probes are due at phase + n × interval */
    uint64_t due_ns;         /* the next regular probe */
    uint64_t last_start_ns;  /* of the probe started last */
    uint64_t started_due_ns; /* when the probe started last had been due */
    uint64_t next_hangup_ns; /* a connection that is closed before this causes no probe */
    uint32_t average_us;     /* moving average of passes' latency; 0 = none yet */
    uint64_t failing_ns;    /* start of the first probe that failed since the last pass, or NEVER */
    uint32_t round_trip_us; /* 0 = unknown */
    uint32_t next_seq;
    /* How slow the owner itself is just now; set by it, and added to what counts as late, or a busy
     * owner would make itself busier by confirming. */
    uint32_t slack_us;
    /* The phase is rounded up to a multiple of this, so that many targets share one wake-up. It
     * should divide the interval, which then stays exact. 0 = no rounding. */
    uint32_t grid_ms;
    unsigned confirms;        /* since the last regular start */
    uint64_t heard_ns;        /* when the target last took a connection or answered */
    uint64_t quiet_ns;        /* start of the first probe since then, or NEVER */
    uint64_t lost_ns;         /* when the probes of that silence fail, or NEVER */
    uint32_t fresh_every_ms;  /* 0 = only confirmations ask for a fresh connection */
    uint32_t fresh_offset_ms; /* keeps targets that began together from connecting together */
    uint32_t dialed_us;       /* latency of the last pass on a new connection */
    uint64_t dialed_ns;       /* start of that probe */
    uint64_t kept_until_ns;   /* there may be a kept connection before this time */
    bool reused;              /* the last pass came over a kept connection */
    bool maybe_full;          /* a new connection has failed, and a kept one has not */
};

enum health_step {
    HEALTH_STEP_NONE = 0,
    HEALTH_STEP_START,  /* start a probe for this slot, on a fresh connection when .fresh */
    HEALTH_STEP_EXPIRE, /* this slot's probe is over its time: stop it; it counts as a failure */
    HEALTH_STEP_CANCEL, /* this slot's probe is no longer wanted: stop it; it does not count */
    HEALTH_STEP_COUNT   /* this slot's result was counted just now (damping and average follow) */
};

/* Starts at now_ns from what was known before. The first probe falls within `first_ms` (at most an
 * interval), the phase within the first interval. */
void health_schedule_init(struct health_schedule *schedule, const struct health_rules *rules,
                          enum gtm_health known, uint64_t now_ns, unsigned first_ms,
                          struct gtm_rand *rand);

/* After the one that is due, regular probes come in_ms (less than an interval) from now, and every
 * interval from there. Nothing changes when they nearly do; and no probe comes much early for it.
 */
void health_schedule_phase(struct health_schedule *schedule, uint64_t now_ns, unsigned in_ms);

/* The next thing to do at now_ns; *ret_slot names the flight. Call until it says NONE. After COUNT,
 * *ret_changed tells whether the health changed. */
enum health_step health_schedule_step(struct health_schedule *schedule, uint64_t now_ns,
                                      unsigned *ret_slot, bool *ret_changed);

/* The probe of a running slot has a connection: a new one, or one that was kept (`reused`). */
void health_schedule_connected(struct health_schedule *schedule, unsigned slot, uint64_t now_ns,
                               bool reused);

/* The probe of a running slot ended by itself; the flight is `expired` if that was too late. Then
 * step. */
void health_schedule_result(struct health_schedule *schedule, unsigned slot,
                            enum health_outcome_kind outcome, uint32_t latency_us);

/* A probe that had expired has got a connection or an answer after all. */
void health_schedule_heard(struct health_schedule *schedule, uint64_t now_ns);

/* A probe that has to wait for a place here: after its START, holds back its lateness and its
 * time-out until _begun, at most an interval or a time-out long. */
void health_schedule_hold(struct health_schedule *schedule, unsigned slot);
void health_schedule_begun(struct health_schedule *schedule, unsigned slot, uint64_t now_ns);
/* After EXPIRE: this slot's failure is not the target's and does not count. */
void health_schedule_void(struct health_schedule *schedule, unsigned slot);

/* Makes a probe due now, besides the schedule. Then step. */
void health_schedule_check_now(struct health_schedule *schedule, uint64_t now_ns);

/* The server has closed a kept connection. Then ask for the time to wake. */
void health_schedule_hangup(struct health_schedule *schedule, uint64_t now_ns);

/* When to step again if no result comes before. */
uint64_t health_schedule_wake_ns(const struct health_schedule *schedule);

#endif
