/* SPDX-License-Identifier: Apache-2.0
 *
 * See outage.h.
 */
#include "policies/failover/outage.h"

#include "gtm/base/num.h"

#define FAILED_BOUND 5 /* of the recent ones: half a second of lost packets is no finding */
/* Users of an emptied region cross an ocean three times for a new connection with TLS. It is also
 * far above what a busy machine adds to a baseline of a millisecond. */
#define DISTANCE_MS 1000
#define TAIL_SHARE  0.01

static uint64_t sub_or_zero(uint64_t a, uint64_t b)
{
    return a > b ? a - b : 0;
}

void policy_outage_max(struct policy_outage *worst, struct policy_outage other)
{
    if (other.from_ms > worst->from_ms)
        worst->from_ms = other.from_ms;
    if (other.to_ms > worst->to_ms)
        worst->to_ms = other.to_ms;
}

/* --- gaps --- */

void policy_gap_ask(struct policy_gap *gap, uint64_t now_ms)
{
    if (!gap->begun)
        gap->since_ms = now_ms;
    gap->begun = true;
    if (gap->asked++ == 0)
        gap->first_ms = gap->last_ms = now_ms;
    gap->before_last_ms = gap->last_ms;
    gap->last_ms = now_ms;
}

void policy_gap_exclude(struct policy_gap *gap, uint64_t ms)
{
    gap->excluded_ms += gap->begun ? ms : 0;
}

/* The last request may yet be answered as fast as ever, so it proves nothing. */
static struct policy_outage outage_of(const struct policy_gap *gap, uint64_t waited_ms,
                                      uint64_t now_ms)
{
    uint64_t proven_ms = gap->asked ? sub_or_zero(gap->before_last_ms, gap->first_ms) : 0;
    proven_ms = waited_ms > proven_ms ? waited_ms : proven_ms;
    return (struct policy_outage){.from_ms =
                                      sub_or_zero(proven_ms, gap->excluded_ms + gap->fastest_ms),
                                  .to_ms = gap->begun ? sub_or_zero(now_ms, gap->since_ms) : 0};
}

struct policy_outage policy_gap_so_far(const struct policy_gap *gap, uint64_t now_ms)
{
    return outage_of(gap, 0, now_ms);
}

struct policy_outage policy_gap_answer(struct policy_gap *gap, uint64_t asked_ms, uint64_t now_ms)
{
    uint64_t took_ms = sub_or_zero(now_ms, asked_ms);
    if (!gap->answered || took_ms < gap->fastest_ms)
        gap->fastest_ms = took_ms;
    struct policy_outage ended = outage_of(gap, asked_ms >= gap->since_ms ? took_ms : 0, now_ms);
    *gap = (struct policy_gap){
        .begun = true, .answered = true, .since_ms = now_ms, .fastest_ms = gap->fastest_ms};
    return ended;
}

/* --- tallies --- */

static unsigned bucket_of(uint32_t us)
{
    if (us < 8)
        return us;
    unsigned shift = 28 - (unsigned)__builtin_clz(us);
    return 8 * shift + (us >> shift);
}

static int64_t bucket_middle(unsigned bucket)
{
    if (bucket < 16)
        return bucket;
    return (int64_t)(2 * (8 + bucket % 8) + 1) << (bucket / 8 - 2);
}

void policy_tally_answer(struct policy_tally *tally, uint32_t took_us)
{
    tally->requests++;
    tally->buckets[bucket_of(took_us)]++;
    if (took_us > tally->worst_us)
        tally->worst_us = took_us;
}

void policy_tally_failure(struct policy_tally *tally)
{
    tally->requests++;
    tally->failed++;
}

int64_t policy_tally_p50_us(const struct policy_tally *tally)
{
    uint64_t answers = tally->requests - tally->failed, seen = 0;
    for (unsigned i = 0; answers > 0 && i < POLICY_TALLY_BUCKETS; i++) {
        seen += tally->buckets[i];
        if (2 * seen >= answers)
            return bucket_middle(i) < tally->worst_us ? bucket_middle(i) : tally->worst_us;
    }
    return -1;
}

/* --- comparing with the baseline --- */

/* Sorts the values. Of an even count it returns the lower middle one. */
static int64_t median(int64_t *values, size_t count)
{
    for (size_t i = 1; i < count; i++) {
        for (size_t k = i; k > 0 && values[k] < values[k - 1]; k--) {
            int64_t other = values[k];
            values[k] = values[k - 1];
            values[k - 1] = other;
        }
    }
    return values[(count - 1) / 2];
}

struct policy_outage_result policy_outage_evaluate(const struct policy_outage_input *c)
{
    int64_t took_us[POLICY_OUTAGE_RECENT];
    uint64_t answers = 0, failed = 0, unsent = 0, bound = FAILED_BOUND;
    for (size_t i = 0; i < c->count && i < POLICY_OUTAGE_RECENT; i++) {
        const struct policy_request *r = &c->recent[i];
        if (r->took_us == POLICY_REQUEST_UNSENT)
            unsent++;
        else if (r->asked_ms >= 0 && (uint64_t)r->asked_ms < c->grace_ms)
            continue;
        else if (r->took_us < 0)
            failed++;
        else
            took_us[answers++] = r->took_us;
    }
    uint64_t ended = answers + failed;
    if (!c->in_baseline && c->baseline_requests > 0 && c->baseline_failed <= c->baseline_requests)
        bound +=
            (uint64_t)((double)ended * (double)c->baseline_failed / (double)c->baseline_requests);
    if (failed > bound)
        return (struct policy_outage_result){POLICY_OUTAGE_FAILS, failed, bound, ended};
    if (unsent >= POLICY_OUTAGE_MIN_SAMPLES && 2 * unsent > c->count)
        return (struct policy_outage_result){POLICY_OUTAGE_UNMEASURED, unsent, 0, c->count};
    if (c->in_baseline)
        return (struct policy_outage_result){
            .state = answers < POLICY_OUTAGE_MIN_SAMPLES ? POLICY_OUTAGE_EARLY : POLICY_OUTAGE_OK};
    uint64_t bound_ms = (uint64_t)gtm_max(c->baseline_p50_us, 0) / 500 + DISTANCE_MS;
    uint64_t p50_ms =
        answers < POLICY_OUTAGE_MIN_SAMPLES ? 0 : (uint64_t)median(took_us, answers) / 1000;
    return (struct policy_outage_result){p50_ms > bound_ms ? POLICY_OUTAGE_SLOW : POLICY_OUTAGE_OK,
                                         p50_ms, bound_ms, answers};
}

/* --- the tail --- */

#define TAIL_ABOVE_IDLE 1.5
/* The mean covers about the last tenth of the samples: in a run of minutes, neither a slow start
 * nor one burst decides. */
#define TAIL_PARTS 10.0

void policy_tail_before(struct policy_tail *tail, double value)
{
    tail->before += value;
    tail->before_count++;
}

void policy_tail_after(struct policy_tail *tail, double value, uint64_t since_ms)
{
    tail->sampled = true;
    tail->pending += value;
    tail->pending_count++;
    tail->goes_on = value * (double)tail->before_count > TAIL_SHARE * tail->before;
    if (!tail->goes_on)
        return;
    tail->after += tail->pending;
    tail->after_count += tail->pending_count;
    tail->pending = 0;
    tail->pending_count = 0;
    tail->for_ms = since_ms;
}

double policy_tail_share(const struct policy_tail *tail)
{
    if (!tail->sampled || tail->before <= 0)
        return -1;
    if (tail->after_count == 0)
        return 0;
    return tail->after / (double)tail->after_count / (tail->before / (double)tail->before_count);
}

void policy_tail_fresh(struct policy_tail *tail, double value, double idle)
{
    double before = tail->before_count ? tail->before / (double)tail->before_count : 0;
    if (before <= TAIL_ABOVE_IDLE * idle)
        return;
    double share = value > idle ? (value - idle) / (before - idle) : 0;
    double weight = TAIL_PARTS / (double)++tail->recent_count;
    tail->recent += (share - tail->recent) * (weight < 1 ? weight : 1);
}

double policy_tail_remaining(const struct policy_tail *tail)
{
    return !tail->recent_count ? -1 : tail->recent < 1 ? tail->recent : 1;
}
