/* SPDX-License-Identifier: Apache-2.0
 *
 * How long the steps of a plan took. See plan.h.
 */
#include "policies/failover/plan.h"

#define LONGEST_MS INT64_C(604800000)

/* Reads a step's latest durations, the oldest first. Returns their count. */
static unsigned read_times(const struct gtm_json *history, const char *hash,
                           int64_t out[POLICY_PLAN_TIMES_KEPT])
{
    const struct gtm_json *list = gtm_json_get(history, hash);
    size_t left = gtm_json_count(list);
    unsigned count = 0;
    EACH_ITEM(t, list) {
        int64_t ms = gtm_json_as_i64(t, -1);
        if (left-- <= POLICY_PLAN_TIMES_KEPT && ms >= 0 && ms <= LONGEST_MS)
            out[count++] = ms;
    }
    return count;
}

uint64_t policy_plan_usual_ms(const struct gtm_json *history, const struct policy_plan_step *step)
{
    char hash[POLICY_PLAN_HASH_BYTES];
    int64_t times[POLICY_PLAN_TIMES_KEPT], p75 = LONGEST_MS;
    unsigned count =
        history && policy_plan_hash(step->item, hash) ? read_times(history, hash, times) : 0;
    if (count < POLICY_PLAN_TIMES_MIN)
        return 0;
    for (unsigned i = 0; i < count; i++) { /* the least that three in four do not exceed */
        unsigned within = 0;
        for (unsigned j = 0; j < count; j++)
            within += times[j] <= times[i];
        if (4 * within >= 3 * count && times[i] < p75)
            p75 = times[i];
    }
    return p75 < POLICY_PLAN_USUAL_MS ? POLICY_PLAN_USUAL_MS : (uint64_t)p75;
}

struct gtm_json *policy_plan_add_history(const struct gtm_json *history,
                                         const struct policy_plan *plan, const int64_t *took_ms)
{
    struct gtm_json *next = gtm_json_object();
    for (unsigned i = 0; i < plan->count; i++) {
        char hash[POLICY_PLAN_HASH_BYTES];
        int64_t times[POLICY_PLAN_TIMES_KEPT + 1];
        if (!policy_plan_hash(plan->steps[i].item, hash)) {
            gtm_json_free(next);
            return NULL;
        }
        unsigned count = read_times(history, hash, times);
        if (took_ms[i] >= 0)
            times[count++] = took_ms[i];
        struct gtm_json *list = count ? gtm_json_add_array(next, hash) : NULL;
        for (unsigned t = count > POLICY_PLAN_TIMES_KEPT; t < count; t++)
            gtm_json_append_i64(list, times[t]);
    }
    return next;
}
