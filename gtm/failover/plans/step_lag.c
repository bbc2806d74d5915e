/* SPDX-License-Identifier: Apache-2.0
 *
 * The step verify with a signal: the replication lag, in seconds, of data that gtm does not manage,
 * such as a bucket or a queue. An unknown lag never passes.
 */
#include "gtm/base/num.h"
#include "gtm/capacity/signals/signals.h"
#include "gtm/failover/plans/plans_int.h"
#include "gtm/model/intent_later.h"
#include "gtm/model/schema/schema_forms.h"

#include <math.h>

#define LAG_MAX_S 1e12 /* a signal can have any finite value, and this one fits into the record */

/* Returns false if the step cannot be read as it is written; ret then says why. */
static bool read_signal(const struct gtm_host *host, const struct policy_plan_step *step,
                        struct gtm_signal_reading *reading, struct policy_plan_forecast *ret)
{
    const struct gtm_intent *intent = host->now->intent;
    struct gtm_signals *signals = GTM_MODULE(host, signals);
    int signal = gtm_intent_find(intent, GTM_REF_SIGNAL, step->signal);
    int region = step->to[0] ? gtm_intent_region(intent, step->to) : GTM_SIGNAL_EVERYWHERE;
    if (signal < 0 || !signals) {
        policy_plan_fmt(ret->text, "there is no signal '%.64s': gtmctl signal list", step->signal);
    } else if (step->to[0] && region < 0) {
        policy_plan_fmt(ret->text, "there is no region '%.64s': gtmctl region list", step->to);
    } else if (!step->to[0] && gtm_signal_is_polled(&intent->signals[signal]) &&
               !gtm_signal_is_global(&intent->signals[signal])) {
        policy_plan_fmt(ret->text,
                        "signal %s has a value for each region: add 'to: REGION' to the step",
                        step->signal);
    } else {
        gtm_signals_read(signals, (size_t)signal, region, false, reading);
        return true;
    }
    ret->rating = POLICY_PLAN_BLOCKED;
    return false;
}

uint64_t plans__signal_lag(const struct plans__run *r, unsigned i, struct policy_plan_forecast *ret)
{
    const struct policy_plan_step *step = &r->plan.steps[i];
    struct gtm_signal_reading reading;
    char what[PLANS_TEXT_BYTES], limit[32];
    if (!read_signal(r->plans->host, step, &reading, ret))
        return 0;
    policy_plan_fmt(what, "the lag in signal %s%s%s", step->signal, step->to[0] ? "/" : "",
                    step->to);
    if (reading.value < 0) {
        ret->rating = POLICY_PLAN_UNKNOWN;
        policy_plan_fmt(ret->text, "%s is unknown: %s", what, reading.why);
        return 0;
    }
    /* Replication may have stopped right after the measurement, so the value's age is added. */
    int64_t age_ms = gtm_max(plans__wall_ms(r->plans) - reading.at_ms, 0);
    double measured_s = fmin(reading.value, LAG_MAX_S);
    uint64_t lag_ms = (uint64_t)ceil(measured_s * 1000) + (uint64_t)age_ms;
    ret->rating = lag_ms > step->time_ms ? POLICY_PLAN_BLOCKED : POLICY_PLAN_OK;
    policy_plan_fmt(ret->text, "%s is up to %.1f s (%.1f s, measured %.1f s ago), %s max_lag of %s",
                    what, (double)lag_ms / 1000, measured_s, (double)age_ms / 1000,
                    ret->rating ? "above the" : "within the",
                    gtm_duration_format(step->time_ms, limit));
    return lag_ms;
}

void plans__signals_second(const struct gtm_plans *plans)
{
    const struct gtm_intent *intent = plans->host->now->intent;
    struct gtm_signals *signals = GTM_MODULE(plans->host, signals);
    struct gtm_signal_reading unused;
    if (!signals || !intent || !intent->signals_count)
        return;
    EACH_ITEM(plan, gtm_intent_section(intent, "plans")) {
        EACH_ITEM(step, gtm_json_get(plan, "steps")) {
            const char *name = gtm_json_str(gtm_json_get(step, "verify"), "signal", NULL);
            int signal = name ? gtm_intent_find(intent, GTM_REF_SIGNAL, name) : -1;
            if (signal >= 0)
                gtm_signals_peek(signals, (size_t)signal, GTM_SIGNAL_EVERYWHERE, &unused);
        }
    }
}
