/* SPDX-License-Identifier: Apache-2.0
 *
 * Starts the polls of all sources, and queries Prometheus. A failure replaces the numbers at once,
 * since an old one must not lower anything.
 */
#include "gtm/capacity/signals/signals_int.h"

#include <stdio.h>
#include <string.h>

#define EARLY_MS 200u /* the seconds do not come exactly */

/* range is NULL for the present value. A signed query goes in the body: see struct
 * gtm_http_sign. */
static int start_query(struct signals__call *call, const struct gtm_signal_range *range)
{
    const struct gtm_signal *conf = call->sig->conf;
    gtm_prometheus_url(&call->url, conf->prometheus, range ? "query_range" : "query", conf->query);
    if (range)
        gtm_buf_addf(&call->url, "&start=%lld&end=%lld&step=%u", (long long)range->from_s,
                     (long long)range->to_s, range->step_s);
    char *mark = conf->sigv4_region && !call->url.failed ? strrchr(call->url.data, '?') : NULL;
    if (mark) {
        gtm_buf_adds(&call->form, mark + 1);
        *mark = '\0';
    }
    return signals__call_start(call, conf->sigv4_region);
}

static bool read_result(const struct signals__call *call, const struct gtm_http_result *result,
                        bool range, struct gtm_prometheus_answer *ret,
                        char why[GTM_PROMETHEUS_WHY_BYTES])
{
    *ret = (struct gtm_prometheus_answer){0};
    if (result)
        return gtm_prometheus_read(result->status, result->body, result->body_len, range, ret, why);
    memcpy(why, call->why, sizeof(call->why));
    return false;
}

/* By the region's name, else by the last part of its `cloud`. -1: none of ours. */
static int region_of(const struct signals__signal *sig, const struct gtm_json *series)
{
    const struct gtm_intent *intent = sig->signals->intent;
    const char *name = gtm_prometheus_label(series, sig->conf->region_label);
    int region = name ? gtm_intent_region(intent, name) : -1;
    for (size_t r = 0; name && region < 0 && r < intent->regions_count; r++) {
        const char *slash =
            intent->regions[r].cloud ? strrchr(intent->regions[r].cloud, '/') : NULL;
        if (slash && strcmp(slash + 1, name) == 0)
            region = (int)r;
    }
    return region;
}

/* --- now --- */

static void set_unknown(struct signals__signal *sig, const char *why)
{
    sig->answered = true;
    for (size_t i = 0; i <= sig->signals->intent->regions_count; i++) {
        sig->numbers[i].value = -1;
        snprintf(sig->numbers[i].why, sizeof(sig->numbers[i].why), "%s", why);
    }
}

static void set_by_region(struct signals__signal *sig, const struct gtm_prometheus_answer *answer)
{
    char why[GTM_PROMETHEUS_WHY_BYTES];
    bool seen[GTM_REGIONS_MAX] = {0};
    snprintf(why, sizeof(why), "the query gives no series whose label '%s' names this region",
             sig->conf->region_label);
    set_unknown(sig, why);
    snprintf(sig->numbers->why, sizeof(why), "it has a number for each region, and none for all");
    for (const struct gtm_json *s = answer->series; s; s = gtm_json_next(s)) {
        int region = region_of(sig, s);
        if (region < 0)
            continue;
        struct signals__number *n = &sig->numbers[region + 1];
        n->value = -1;
        if (seen[region])
            snprintf(n->why, sizeof(n->why),
                     "the query gives several series for it: add them up with sum by (%s)",
                     sig->conf->region_label);
        else
            gtm_prometheus_point(gtm_json_get(s, "value"), &n->at_ms, &n->value, n->why);
        seen[region] = true;
    }
}

static void on_answer(struct signals__call *call, const struct gtm_http_result *result)
{
    struct signals__signal *sig = call->sig;
    struct gtm_prometheus_answer answer;
    char why[GTM_PROMETHEUS_WHY_BYTES] = "";
    bool good = read_result(call, result, false, &answer, why);
    set_unknown(sig, why);
    if (good && sig->conf->region_label && answer.count > 0)
        set_by_region(sig, &answer);
    else if (good && !gtm_prometheus_only(&answer, &sig->numbers->at_ms, &sig->numbers->value, why))
        set_unknown(sig, why);
    gtm_json_free(answer.root);
}

void signals__poll(struct signals__signal *sig)
{
    const struct gtm_signal *conf = sig->conf;
    uint64_t now_ms = signals__now_ms(sig->signals);
    if (!gtm_signal_is_polled(conf) || (sig->calls->busy && !conf->has_haproxy) ||
        (sig->polled_ms && now_ms + EARLY_MS - sig->polled_ms < conf->interval_ms))
        return;
    sig->polled_ms = now_ms;
    if (conf->has_haproxy) {
        signals__haproxy_poll(sig);
        return;
    }
    *sig->calls = (struct signals__call){.sig = sig, .answer = on_answer};
    if (conf->has_cloudwatch)
        signals__cloudwatch_poll(sig);
    else if (start_query(sig->calls, NULL) != GTM_OK)
        set_unknown(sig, sig->calls->why);
}

/* --- the past --- */

static void emit_series(const struct gtm_signal_range *range, int region,
                        const struct gtm_json *series)
{
    char why[GTM_PROMETHEUS_WHY_BYTES];
    int64_t at_ms;
    double value;
    EACH_ITEM(point, gtm_json_get(series, "values")) {
        if (gtm_prometheus_point(point, &at_ms, &value, why) && at_ms / 1000 >= range->from_s &&
            at_ms / 1000 <= range->to_s)
            range->point(range->arg, region, at_ms / 1000, value);
    }
}

/* A region with several series is left out, as it is unknown now. */
static void emit_range(const struct signals__signal *sig, const struct gtm_signal_range *range,
                       const struct gtm_prometheus_answer *answer)
{
    unsigned counts[GTM_REGIONS_MAX] = {0};
    if (!sig->conf->region_label) {
        if (answer->count == 1)
            emit_series(range, GTM_SIGNAL_EVERYWHERE, answer->series);
        return;
    }
    for (int pass = 0; pass < 2; pass++) {
        for (const struct gtm_json *s = answer->series; s; s = gtm_json_next(s)) {
            int region = region_of(sig, s);
            if (region >= 0 && pass == 0)
                counts[region]++;
            else if (region >= 0 && counts[region] == 1)
                emit_series(range, region, s);
        }
    }
}

static void on_range(struct signals__call *call, const struct gtm_http_result *result)
{
    struct signals__signal *sig = call->sig;
    struct gtm_signal_range range = sig->signals->range;
    struct gtm_prometheus_answer answer;
    char why[GTM_PROMETHEUS_WHY_BYTES];
    bool good = read_result(call, result, true, &answer, why);
    if (good)
        emit_range(sig, &range, &answer);
    gtm_json_free(answer.root);
    range.done(range.arg, good ? NULL : why);
}

int gtm_signals_query_range(struct gtm_signals *signals, const struct gtm_signal_range *range,
                            char why[GTM_PROMETHEUS_WHY_BYTES])
{
    if (!signals__sync(signals) || signals->range_call.busy || range->signal >= signals->count ||
        !gtm_signal_has_history(signals->all[range->signal].conf)) {
        snprintf(why, GTM_PROMETHEUS_WHY_BYTES, "it cannot be asked now");
        return GTM_ESTATE;
    }
    struct signals__call *call = &signals->range_call;
    *call = (struct signals__call){.sig = &signals->all[range->signal], .answer = on_range};
    signals->range = *range;
    int rc = call->sig->conf->has_cloudwatch ? signals__cloudwatch_range(call)
                                             : start_query(call, range);
    memcpy(why, call->why, sizeof(call->why));
    return rc;
}

void gtm_signals_cancel_range(struct gtm_signals *signals)
{
    signals__call_cancel(&signals->range_call);
}
