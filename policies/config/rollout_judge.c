/* SPDX-License-Identifier: Apache-2.0
 *
 * Whether a canary fares worse. See rollout.h.
 *
 * A kind of miss is counted together with all that are worse: a name that is new turns NXDOMAIN
 * into empty answers for the types that it lacks, and that is no harm.
 */
#include "policies/config/rollout.h"

#include <inttypes.h>
#include <math.h>
#include <stdio.h>
#include <string.h>

#define STRETCH        50u /* answers, at least */
#define SIGMAS         5.0
#define RISE_SERVFAIL  0.01 /* of all answers */
#define RISE_OTHERS    0.10 /* these come and go with who asks */
#define MISSES_MIN     10.0 /* more than were to be expected */
#define LATENCY_FACTOR 3u
#define LATENCY_US     1000u /* on top of that */

struct share {
    double misses, answers;
};

static void count(struct share *share, const struct policy_rollout_sample *sample, unsigned kind)
{
    double misses = 0, answers = (double)sample->answers;
    for (unsigned m = 0; m <= kind; m++)
        misses += (double)sample->misses[m];
    share->misses += fmin(misses, answers);
    share->answers += answers;
}

static bool is_known(struct share share)
{
    return share.answers >= POLICY_ROLLOUT_ANSWERS_MIN;
}

static double ratio(struct share share)
{
    return share.answers > 0 ? share.misses / share.answers : 0;
}

void policy_rollout_count(struct policy_rollout_report *report, struct policy_rollout_tally *tally,
                          const struct policy_rollout_sample *since, bool canary)
{
    report->since = canary ? tally->earlier[1] : *since;
    report->since.latency_us = since->latency_us;
    report->since.bursts = since->bursts;
    tally->earlier[1] = tally->earlier[0];
    tally->earlier[0] = *since;
    uint64_t answers = since->answers - tally->stretch_began.answers, misses = 0;
    if (canary || answers < STRETCH)
        return;
    for (unsigned m = 0; m < POLICY_ROLLOUT_MISSES; m++) {
        misses += since->misses[m] - tally->stretch_began.misses[m];
        if (misses * 1000 / answers > report->worst_permille[m])
            report->worst_permille[m] = (unsigned)(misses * 1000 / answers);
    }
    tally->stretch_began = *since;
}

/* Is `now` above `then` + drift by much, and beyond chance? Two proportions, pooled. */
static bool has_risen(struct share now, struct share then, double drift, unsigned kind)
{
    double rise = ratio(now) - ratio(then) - drift;
    double pooled = (now.misses + then.misses) / (now.answers + then.answers);
    double sigma = sqrt(pooled * (1 - pooled) * (1 / now.answers + 1 / then.answers));
    return rise >= (kind == POLICY_ROLLOUT_SERVFAIL ? RISE_SERVFAIL : RISE_OTHERS) &&
           rise * now.answers >= MISSES_MIN && rise >= SIGMAS * sigma;
}

static bool misses_more(const struct policy_rollout_report *canary,
                        const struct policy_rollout_report *const *others, size_t others_count,
                        unsigned kind, char ret_why[POLICY_ROLLOUT_WHY_BYTES])
{
    static const char *const words[] = {"SERVFAIL", "REFUSED", "NXDOMAIN", "without records"};
    struct share now = {0}, then = {0}, theirs = {0}, theirs_then = {0};
    char before[48] = "", beside[48] = "";
    count(&now, &canary->since, kind);
    count(&then, &canary->before, kind);
    for (size_t i = 0; i < others_count; i++) {
        struct share one = {0};
        count(&one, &others[i]->since, kind);
        theirs.misses += fmax(one.misses, one.answers * others[i]->worst_permille[kind] / 1000);
        theirs.answers += one.answers;
        count(&theirs_then, &others[i]->before, kind);
    }
    if (!is_known(now) || (!is_known(then) && !is_known(theirs)))
        return false;
    /* What befalls the others as well is not the revision's doing. */
    double drift = is_known(theirs) ? fmax(0, ratio(theirs) - ratio(theirs_then)) : 0;
    if ((is_known(then) && !has_risen(now, then, drift, kind)) ||
        (is_known(theirs) && !has_risen(now, theirs, 0, kind)))
        return false;
    if (is_known(then))
        snprintf(before, sizeof(before), "; before %.0f %%", 100 * ratio(then));
    if (is_known(theirs))
        snprintf(beside, sizeof(beside), "; other nodes at most %.0f %%", 100 * ratio(theirs));
    snprintf(ret_why, POLICY_ROLLOUT_WHY_BYTES, "answered %.0f %% of %" PRIu64 " queries %s%s%s%s",
             100 * ratio(now), canary->since.answers, words[kind], kind ? " or worse" : "", before,
             beside);
    return true;
}

static bool is_slower(const struct policy_rollout_report *canary,
                      const struct policy_rollout_report *const *others, size_t others_count,
                      char ret_why[POLICY_ROLLOUT_WHY_BYTES])
{
    uint64_t theirs_us = 0, before_us = canary->before.latency_us;
    char beside[48] = "";
    for (size_t i = 0; i < others_count; i++)
        if (others[i]->since.latency_us && (!theirs_us || others[i]->since.latency_us < theirs_us))
            theirs_us = others[i]->since.latency_us;
    uint64_t usual_us = theirs_us > before_us ? theirs_us : before_us;
    if (!before_us || canary->since.bursts < POLICY_ROLLOUT_BURSTS_MIN ||
        canary->since.latency_us <= usual_us * LATENCY_FACTOR + LATENCY_US)
        return false;
    if (theirs_us)
        snprintf(beside, sizeof(beside), "; other nodes %.2f ms", (double)theirs_us / 1000);
    snprintf(ret_why, POLICY_ROLLOUT_WHY_BYTES,
             "took %.2f ms for its fastest answer; before %.2f ms%s",
             canary->since.latency_us / 1000.0, (double)before_us / 1000, beside);
    return true;
}

bool policy_rollout_worse(const struct policy_rollout_report *canary,
                          const struct policy_rollout_report *const *others, size_t others_count,
                          unsigned judged, char ret_why[POLICY_ROLLOUT_WHY_BYTES])
{
    for (unsigned kind = 0; kind < judged && kind < POLICY_ROLLOUT_MISSES; kind++)
        if (misses_more(canary, others, others_count, kind, ret_why))
            return true;
    return is_slower(canary, others, others_count, ret_why);
}

/* A changed line of a zone file is one removed and one added: only fewer lines explain anything. */
unsigned policy_rollout_judged(const struct gtm_json *diff)
{
    unsigned judged = POLICY_ROLLOUT_MISSES;
    const struct gtm_json *one;
    for (one = gtm_json_first(gtm_json_get(diff, "files")); one; one = gtm_json_next(one))
        if (gtm_json_i64(one, "removed", 0) > gtm_json_i64(one, "added", 0))
            judged = POLICY_ROLLOUT_NXDOMAIN;
    for (one = gtm_json_first(gtm_json_get(diff, "kinds")); one; one = gtm_json_next(one)) {
        const char *kind = gtm_json_str(one, "kind", "");
        if (gtm_json_i64(one, "removed", 0) == 0)
            continue;
        if (strcmp(kind, "zones") == 0)
            return POLICY_ROLLOUT_REFUSED;
        if (strcmp(kind, "names") == 0)
            judged = POLICY_ROLLOUT_NXDOMAIN;
    }
    return judged;
}
