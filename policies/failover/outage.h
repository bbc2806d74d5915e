/* SPDX-License-Identifier: Apache-2.0
 *
 * The arithmetic of synthetic probes. A probe sends requests at a fixed interval, whether or not
 * the last one has ended. An outage is the longest time between two answers: measuring from the
 * first failure to the first success would miss a server that hangs. It is an interval that
 * contains the true time:
 *
 *     answer      asked  asked  asked  asked answer
 *       ├───────────x──────x──────x──────┼────┤
 *                   └─── from_ms ─┘               what unanswered requests prove
 *       └─────────────── to_ms ───────────────┘   at most two intervals more than the truth
 *
 * Pure; any thread. All structs are plain data and begin as zeros. All times are of one clock.
 */
#ifndef GTM_POLICIES_FAILOVER_OUTAGE_H
#define GTM_POLICIES_FAILOVER_OUTAGE_H

#include <stddef.h>
#include <stdint.h>

/* The time between requests. A server may hang right after an answer, or right before the next
 * request. So to_ms is up to one interval too long, two where requests are refused, and a little
 * more on a busy machine. With this value a hang is measured to a quarter of a second. */
#define POLICY_OUTAGE_INTERVAL_MS 125u

struct policy_outage {
    uint64_t from_ms, to_ms;
};
/* Raises each end of *worst to that of `other`. */
void policy_outage_max(struct policy_outage *worst, struct policy_outage other);

/* The time since one probe's last answer; before the first one, since its first request. */
struct policy_gap {
    bool begun, answered;
    uint64_t since_ms;
    unsigned asked; /* requests in this gap; then the times of three of them */
    uint64_t first_ms, last_ms, before_last_ms;
    uint64_t excluded_ms; /* see policy_gap_exclude */
    uint64_t fastest_ms;  /* the fastest answer so far: that much waiting is no outage */
};
/* Records that a request begins. */
void policy_gap_ask(struct policy_gap *gap, uint64_t now_ms);
/* Records time in which the probe itself stalled or could not send. It is left out of from_ms. */
void policy_gap_exclude(struct policy_gap *gap, uint64_t ms);
/* Ends the gap with a good answer to the request of asked_ms, and returns it. Failures need no
 * call. */
struct policy_outage policy_gap_answer(struct policy_gap *gap, uint64_t asked_ms, uint64_t now_ms);
/* Returns the present gap without ending it, for the end of a phase and for reports. */
struct policy_outage policy_gap_so_far(const struct policy_gap *gap, uint64_t now_ms);

/* A tally has the counts and a latency histogram of one phase of a drill. */
#define POLICY_TALLY_BUCKETS 240 /* eight for each doubling */
struct policy_tally {
    uint64_t requests, failed; /* that have ended */
    struct policy_outage outage;
    uint32_t worst_us;
    uint32_t buckets[POLICY_TALLY_BUCKETS];
};
void policy_tally_answer(struct policy_tally *tally, uint32_t took_us);
void policy_tally_failure(struct policy_tally *tally);
/* Returns the median latency to within 7 %, or -1 if there was no answer. */
int64_t policy_tally_p50_us(const struct policy_tally *tally);

/* --- comparing a probe's recent requests with its baseline --- */

#define POLICY_OUTAGE_RECENT      40 /* requests that are evaluated: five seconds */
#define POLICY_OUTAGE_MIN_SAMPLES 16 /* requests that make a baseline, or a median */
enum { POLICY_REQUEST_FAILED = -1, POLICY_REQUEST_UNSENT = -2 /* it could not be made */ };
/* A request that has ended. "The change" is the drill's step `leave`. */
struct policy_request {
    int64_t asked_ms; /* since the change began; negative: before it */
    int64_t took_us;  /* or one of the above */
};
/* What one probe has measured. */
struct policy_outage_input {
    bool in_baseline; /* the baseline is still being measured */
    uint64_t baseline_requests, baseline_failed;
    int64_t baseline_p50_us; /* -1: unknown */
    uint64_t grace_ms;       /* requests so soon after the change began are ignored */
    size_t count;
    struct policy_request recent[POLICY_OUTAGE_RECENT];
};
enum policy_outage_state {
    POLICY_OUTAGE_EARLY = 0, /* the baseline has too few answers yet */
    POLICY_OUTAGE_OK,
    POLICY_OUTAGE_UNMEASURED, /* most requests could not be made */
    POLICY_OUTAGE_SLOW,       /* value, bound: the median, in ms */
    POLICY_OUTAGE_FAILS       /* value, bound: failed requests, out of `total` */
};
struct policy_outage_result {
    enum policy_outage_state state;
    uint64_t value, bound, total;
};
/* Returns FAILS for more than five failures beyond the baseline's rate, and SLOW for a median above
 * twice the baseline's plus a second. */
struct policy_outage_result policy_outage_evaluate(const struct policy_outage_input *c);

/* --- the tail: the traffic that a drained region still gets after the TTL --- */

/* Samples of one load figure of the region. */
struct policy_tail {
    double before, after; /* sums of samples */
    uint64_t before_count, after_count;
    uint64_t for_ms; /* until the last sample that was above a hundredth of those before */
    bool goes_on;    /* the newest sample is above that */
    double pending;  /* samples since then: they count once the tail is seen again */
    uint64_t pending_count;
    bool sampled;
    double recent; /* moving mean of the load above idle, as a share of the baseline */
    uint64_t recent_count;
};
/* Adds a sample of the baseline. All of these come before the other samples. */
void policy_tail_before(struct policy_tail *tail, double value);
/* Adds a sample taken since_ms after the last DNS answer that led to the region has expired. */
void policy_tail_after(struct policy_tail *tail, double value, uint64_t since_ms);
/* Returns the tail's mean as a share of the baseline, or -1 if that is unknown. */
double policy_tail_share(const struct policy_tail *tail);
/* Adds to the moving mean a sample made only of reports from after the TTL. idle is what servers
 * may report without any user. The sample is ignored if the baseline cannot be told from that. */
void policy_tail_fresh(struct policy_tail *tail, double value, double idle);
/* Returns the share of the traffic that was still there towards the end (0..1), or -1 if
 * unknown. */
double policy_tail_remaining(const struct policy_tail *tail);

#endif
