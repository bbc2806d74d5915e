/* SPDX-License-Identifier: Apache-2.0
 *
 * What somebody saw who asks by the clock, whether or not the last request has ended. An outage is
 * the longest time between two answers: from the first failure to the first success would miss a
 * server that hangs. It is an interval, and the true time lies inside:
 *
 *     answer      asked  asked  asked  asked answer
 *       ├───────────x──────x──────x──────┼────┤
 *                   └─── from_ms ─┘               what unanswered requests prove
 *       └─────────────── to_ms ───────────────┘   at most two intervals more than the truth
 *
 * Pure; plain data that begins as zeros; any thread. All times are of one clock.
 */
#ifndef GTM_POLICIES_FAILOVER_OUTAGE_H
#define GTM_POLICIES_FAILOVER_OUTAGE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* A server may hang right after an answer, or right before the next request: nobody can tell. So
 * the upper end is one interval too long in the worst case, two where requests are refused, and a
 * little more on a busy machine. With this one a hang is right to a quarter of a second. */
#define POLICY_OUTAGE_INTERVAL_MS 125u

struct policy_outage {
    uint64_t from_ms, to_ms;
};
/* The longest of both, each end by itself. */
void policy_outage_max(struct policy_outage *worst, struct policy_outage other);

/* The time since one asker's last answer; before the first one, since its first request. */
struct policy_gap {
    bool begun, answered;
    uint64_t since_ms;
    unsigned asked; /* in it; the first, the last and the one before that: */
    uint64_t first_ms, last_ms, before_last_ms;
    uint64_t blind_ms;
    uint64_t fastest_ms; /* of all answers: so long is no outage */
};
void policy_gap_ask(struct policy_gap *gap, uint64_t now_ms);
/* For so long the asker itself did not run, or could not ask: that proves nothing. */
void policy_gap_blind(struct policy_gap *gap, uint64_t ms);
/* A good answer ends the gap, which is returned. Failures need no call. */
struct policy_outage policy_gap_answer(struct policy_gap *gap, uint64_t asked_ms, uint64_t now_ms);
/* The one that goes on, so far: at the end of a phase, and for every report. */
struct policy_outage policy_gap_open(const struct policy_gap *gap, uint64_t now_ms);

/* Of one phase. */
#define POLICY_TALLY_BUCKETS 240 /* eight for each doubling */
struct policy_tally {
    uint64_t requests, failed; /* that have ended */
    struct policy_outage outage;
    uint32_t worst_us;
    uint32_t buckets[POLICY_TALLY_BUCKETS];
};
void policy_tally_answer(struct policy_tally *tally, uint32_t took_us);
void policy_tally_failure(struct policy_tally *tally);
/* Right to 7 %; -1: there was no answer. */
int64_t policy_tally_p50_us(const struct policy_tally *tally);

/* --- is it worse than before? --- */

#define POLICY_OUTAGE_RECENT 40 /* requests that are judged: five seconds */
#define POLICY_OUTAGE_ENOUGH 16 /* requests that make a baseline, or a median */
enum { POLICY_REQUEST_FAILED = -1, POLICY_REQUEST_VOID = -2 /* it could not be made */ };
struct policy_request {
    int64_t asked_ms; /* since the change began; negative: before it */
    int64_t took_us;  /* or one of the above */
};
struct policy_outage_case {
    bool in_baseline;
    uint64_t baseline_requests, baseline_failed;
    int64_t baseline_p50_us; /* -1: unknown */
    uint64_t grace_ms;       /* what was asked so soon after the change began is not judged */
    size_t count;
    struct policy_request recent[POLICY_OUTAGE_RECENT];
};
enum policy_outage_word {
    POLICY_OUTAGE_EARLY = 0,
    POLICY_OUTAGE_WELL,
    POLICY_OUTAGE_BLIND, /* most requests could not be made */
    POLICY_OUTAGE_SLOW,  /* value, bound: the median, in ms */
    POLICY_OUTAGE_FAILS  /* value, bound: failed requests, of `of` */
};
struct policy_outage_verdict {
    enum policy_outage_word word;
    uint64_t value, bound, of;
};
struct policy_outage_verdict policy_outage_judge(const struct policy_outage_case *c);

/* --- the tail: what a region that was left still gets --- */

struct policy_tail {
    double before, after; /* sums of samples */
    uint64_t before_count, after_count;
    uint64_t for_ms; /* until the last sample that was above a hundredth of those before */
    bool goes_on;    /* the newest is one of them */
    double pending;  /* samples since then: they count once the tail is seen again */
    uint64_t pending_count;
    bool looked;
    double
        lately; /* a moving mean of what stands above the idle level, as a share of the baseline */
    uint64_t lately_count;
};
void policy_tail_before(struct policy_tail *tail, double value);
/* since_ms: since every answer that led there has run out. */
void policy_tail_after(struct policy_tail *tail, double value, uint64_t since_ms);
/* Its mean, as a share of what was before; -1: unknown. */
double policy_tail_share(const struct policy_tail *tail);
/* A sample made only of reports from after the TTL. idle: what servers may report without any user.
 * It is ignored if the baseline cannot be told from that. */
void policy_tail_fresh(struct policy_tail *tail, double value, double idle);
/* The share of the traffic that was still there towards the end, from 0 to 1; -1: unknown. */
double policy_tail_remaining(const struct policy_tail *tail);

#endif
