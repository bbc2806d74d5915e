/* SPDX-License-Identifier: Apache-2.0
 *
 * The facade of health checking: an engine that probes targets (one address of one endpoint by one
 * monitor) on a thread of its own, damps the results by fall and rise, and says when the health of
 * a target changes. It knows no pools, verdicts or quorums; those combine its reports elsewhere.
 * Every function may be called from any thread unless it says otherwise; on_change is called on the
 * engine's thread.
 *
 * Happy path: new → apply → on_change as soon as the first probes decide → apply again on every
 * reload → free.
 * Failure modes: a failure of this host (no descriptors, no ports, no memory) is neither a pass nor
 * a failure of the target: it is counted and logged, and the health stays. Time during which this
 * process did not run is not held against a probe's time-out.
 * On free: probes in flight are dropped without a result; no callback comes after the return.
 */
#ifndef GTM_HEALTH_HEALTH_H
#define GTM_HEALTH_HEALTH_H

#include "gtm/base/clock.h"
#include "gtm/base/err.h"
#include "gtm/base/metrics.h"
#include "gtm/base/problems.h"
#include "gtm/model/intent.h"
#include "gtm/model/verdict.h"
#include "health/history.h"
#include "health/probe/target.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define HEALTH_LOAD_ERROR_BYTES 96             /* with the NUL; longer texts are cut */
#define HEALTH_TARGETS_MAX      GTM_CHECKS_MAX /* targets of one engine */

struct health_engine;

/* What an endpoint said of its own load, in the answer to a probe or with a heartbeat. */
struct health_load {
    uint8_t has;                  /* bits 1 << enum gtm_load */
    double value[GTM_LOAD_COUNT]; /* finite, ≥ 0 */
    int64_t wall_ms;              /* when; 0 = never */
};

/* A copy of what the engine knows of one target. */
struct health_report {
    char key[HEALTH_KEY_BYTES];
    char monitor[GTM_NAME_MAX + 1];
    enum gtm_health health; /* up, down or unknown */
    int64_t since_wall_ms;  /* of that health; Unix time */
    unsigned passes, fails; /* consecutive; one of them is 0 */
    struct health_history history;
    enum health_result last;                  /* of the probe counted last */
    char evidence[HEALTH_EVIDENCE_BYTES];     /* "HTTP 503, wanted 200..299"; "" */
    uint64_t last_latency_us;                 /* of that probe; 0 = none */
    uint64_t average_latency_us;              /* moving, of passes; 0 = none yet */
    uint32_t round_trip_us;                   /* to the target, as measured last; 0 = unknown */
    bool too_far;                             /* the last probe's time-out was too short for that */
    int64_t last_wall_ms;                     /* when it ended; 0 = none yet */
    uint64_t probes_total, probes_failed;     /* since the target was added */
    uint64_t probes_local;                    /* that could not be made here */
    struct health_load load;                  /* its last report */
    char load_error[HEALTH_LOAD_ERROR_BYTES]; /* why the last one could not be read in full; "" */
    int64_t cert_expires_wall_ms;             /* of the certificate seen last; 0 = none */
    unsigned shared;                          /* further targets that the same probe serves */
};

struct health_engine_opts {
    const struct gtm_clock *clock; /* borrowed until free; NULL = the system's */
    uint64_t seed;                 /* of the jitter; 0 = from the operating system */
    /* The health of a target changed from `old`; also the first decision after unknown. Called on
     * the engine's thread, one at a time, without a lock held: it may call the functions below, but
     * not free. report is borrowed for the call. May be NULL. */
    void (*on_change)(void *ctx, const struct health_report *report, enum gtm_health old);
    /* A load report came in. Same rules; at most one per target and interval. May be NULL. */
    void (*on_load)(void *ctx, const struct health_report *report);
    /* The history has changed, which it does not while all checks pass. Same rules. */
    void (*on_history)(void *ctx, const struct health_report *report);
    void *ctx;
    const char *exec_dir; /* of kind exec; NULL = such checks cannot be made here. Copied */
};

/* Starts an engine without targets and its thread. NULL on failure (err filled). Copies opts. */
struct health_engine *health_engine_new(const struct health_engine_opts *opts,
                                        struct gtm_error *err);
/* Stops probing, joins the thread, frees everything. Not on the engine's thread. NULL is fine. */
void health_engine_free(struct health_engine *engine);

/* Targets that are probed in the same way (address, port and all of the monitor) share one probe
 * and its result; each has its own report and on_change, and one that joins hears what the probe
 * knows.
 *
 * health_engine_take makes a set the targets, whole or not at all; takes effect soon, in order of
 * the calls. By key: an unchanged target keeps its state, phase and connections; a changed one is
 * probed anew at once but keeps its last health; one that is no longer named is not probed again,
 * and no on_change comes for it once the change took effect. GTM_EINVAL (key, family, monitor kind
 * or numbers), GTM_EEXIST (a key twice), GTM_ELIMIT, GTM_ENOMEM; an error found later (out of
 * memory on the engine's thread) is logged, the targets stay as they were, and health_engine_behind
 * says so. A set is made in steps; a target that is refused leaves it as it was. health_engine_take
 * takes the set in any case. */
struct health_set;
int health_set_new(size_t room, struct health_set **ret, struct gtm_error *err) GTM_MUST_CHECK;
int health_set_add(struct health_set *set, const struct health_target *target,
                   struct gtm_error *err) GTM_MUST_CHECK;
void health_set_free(struct health_set *set); /* NULL is fine */
int health_engine_take(struct health_engine *engine, struct health_set *set,
                       struct gtm_error *err) GTM_MUST_CHECK;
/* Engines that check the same targets share each interval: this one's regular probes come at
 * `place` of `places` even parts of it, by the calendar. So the first of them looks soon after any
 * moment, and engines of one place say the same at the same time. Clocks that differ, or fewer than
 * two places (as at first): as by chance. Any thread. */
void health_engine_rota(struct health_engine *engine, uint16_t place, uint16_t places);
/* Did the last apply fail after it had returned? Any thread. */
bool health_engine_behind(struct health_engine *engine);

/* Starts a probe of one target soon, besides its schedule. GTM_ENOTFOUND, GTM_EINVAL (kind push has
 * nothing to start), GTM_ENOMEM. */
int health_engine_check_now(struct health_engine *engine, const char *key) GTM_MUST_CHECK;

/* A heartbeat for a target of kind push: it says that it is well or not, and what its load is (may
 * be NULL). text (may be NULL) becomes evidence. Any thread. GTM_ENOTFOUND, GTM_EINVAL (another
 * kind), GTM_ENOMEM. */
int health_engine_push(struct health_engine *engine, const char *key, bool well, const char *text,
                       const struct health_load *load) GTM_MUST_CHECK;

/* Heartbeats cannot come in at present (or can again): a silence says nothing of whoever is silent.
 * Any thread. */
void health_engine_deaf(struct health_engine *engine, bool deaf);

/* The targets that deserve a look, at most max: whose certificate expires at or before
 * cert_before_wall_ms, whose last probe could not be made here, or that are down and too_far. A new
 * array (gtm_free), NULL when there are none. GTM_ENOMEM. */
int health_engine_notable(struct health_engine *engine, int64_t cert_before_wall_ms, size_t max,
                          struct health_report **ret_reports, size_t *ret_count) GTM_MUST_CHECK;
/* One target. GTM_ENOTFOUND. */
int health_engine_report(struct health_engine *engine, const char *key,
                         struct health_report *ret_report) GTM_MUST_CHECK;

/* How long the monitor would take to call the target of this report down, if from now on nothing
 * answered: the wait for its next probe, then time-outs and confirmations. Pure. */
uint64_t health_silence_ms(const struct gtm_monitor *monitor, const struct health_report *report,
                           int64_t now_wall_ms);

/* Writes gtm_health_checks_total{monitor,result}, gtm_health_check_duration_seconds{monitor}
 * (histogram), gtm_health_load_reports_total{monitor}, gtm_health_load_errors_total{monitor},
 * gtm_health_start_jitter_seconds (histogram), gtm_health_targets{health}, gtm_health_probes,
 * gtm_health_exec_running, gtm_health_exec_waiting and gtm_health_stalled_seconds_total. */
void health_engine_metrics(struct health_engine *engine, struct gtm_metrics *metrics);

/* The files that a monitor's checks read for TLS when their targets are made; NULL for each that
 * they do not. Borrowed. While changed ones cannot be used, what was read before stays. */
void health_monitor_files(const struct gtm_monitor *monitor, const char **ret_ca,
                          const char **ret_cert, const char **ret_key);

/* Certificates that end soon, checks that this node cannot make, and time-outs that are too short
 * for the distance. */
void health_engine_problems(struct health_engine *engine, struct gtm_problem_list *list);

#endif
