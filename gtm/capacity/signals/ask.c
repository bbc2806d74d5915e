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
static int start(struct signals__call *call, const struct gtm_signal_past *past)
{
    const struct gtm_signal *conf = call->one->conf;
    gtm_prometheus_url(&call->url, conf->prometheus, past ? "query_range" : "query", conf->query);
    if (past)
        gtm_buf_addf(&call->url, "&start=%lld&end=%lld&step=%u", (long long)past->from_s,
                     (long long)past->to_s, past->step_s);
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
static int region_of(const struct signals__one *one, const struct gtm_json *series)
{
    const struct gtm_intent *intent = one->signals->intent;
    const char *name = gtm_prometheus_label(series, one->conf->region_label);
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

static void set_unknown(struct signals__one *one, const char *why)
{
    one->answered = true;
    for (size_t i = 0; i <= one->signals->intent->regions_count; i++) {
        one->numbers[i].value = -1;
        snprintf(one->numbers[i].why, sizeof(one->numbers[i].why), "%s", why);
    }
}

static void take_regions(struct signals__one *one, const struct gtm_prometheus_answer *answer)
{
    char why[GTM_PROMETHEUS_WHY_BYTES];
    bool seen[GTM_REGIONS_MAX] = {0};
    snprintf(why, sizeof(why), "the query gives no series whose label '%s' names this region",
             one->conf->region_label);
    set_unknown(one, why);
    snprintf(one->numbers->why, sizeof(why), "it has a number for each region, and none for all");
    for (const struct gtm_json *s = answer->series; s; s = gtm_json_next(s)) {
        int region = region_of(one, s);
        if (region < 0)
            continue;
        struct signals__number *n = &one->numbers[region + 1];
        n->value = -1;
        if (seen[region])
            snprintf(n->why, sizeof(n->why),
                     "the query gives several series for it: add them up with sum by (%s)",
                     one->conf->region_label);
        else
            gtm_prometheus_point(gtm_json_get(s, "value"), &n->at_ms, &n->value, n->why);
        seen[region] = true;
    }
}

static void on_answer(struct signals__call *call, const struct gtm_http_result *result)
{
    struct signals__one *one = call->one;
    struct gtm_prometheus_answer answer;
    char why[GTM_PROMETHEUS_WHY_BYTES] = "";
    bool good = read_result(call, result, false, &answer, why);
    set_unknown(one, why);
    if (good && one->conf->region_label && answer.count > 0)
        take_regions(one, &answer);
    else if (good && !gtm_prometheus_only(&answer, &one->numbers->at_ms, &one->numbers->value, why))
        set_unknown(one, why);
    gtm_json_free(answer.root);
}

void signals__ask(struct signals__one *one)
{
    const struct gtm_signal *conf = one->conf;
    uint64_t now_ms = signals__now_ms(one->signals);
    if (!gtm_signal_is_polled(conf) || (one->calls->busy && !conf->has_haproxy) ||
        (one->asked_ms && now_ms + EARLY_MS - one->asked_ms < conf->interval_ms))
        return;
    one->asked_ms = now_ms;
    if (conf->has_haproxy) {
        signals__haproxy_ask(one);
        return;
    }
    *one->calls = (struct signals__call){.one = one, .answer = on_answer};
    if (conf->has_cloudwatch)
        signals__cloudwatch_ask(one);
    else if (start(one->calls, NULL) != GTM_OK)
        set_unknown(one, one->calls->why);
}

/* --- the past --- */

static void tell_series(const struct gtm_signal_past *past, int region,
                        const struct gtm_json *series)
{
    char why[GTM_PROMETHEUS_WHY_BYTES];
    int64_t at_ms;
    double value;
    for (const struct gtm_json *point = gtm_json_first(gtm_json_get(series, "values")); point;
         point = gtm_json_next(point)) {
        if (gtm_prometheus_point(point, &at_ms, &value, why) && at_ms / 1000 >= past->from_s &&
            at_ms / 1000 <= past->to_s)
            past->point(past->arg, region, at_ms / 1000, value);
    }
}

/* A region with several series is left out, as it is unknown now. */
static void tell_past(const struct signals__one *one, const struct gtm_signal_past *past,
                      const struct gtm_prometheus_answer *answer)
{
    unsigned counts[GTM_REGIONS_MAX] = {0};
    if (!one->conf->region_label) {
        if (answer->count == 1)
            tell_series(past, GTM_SIGNAL_EVERYWHERE, answer->series);
        return;
    }
    for (int pass = 0; pass < 2; pass++) {
        for (const struct gtm_json *s = answer->series; s; s = gtm_json_next(s)) {
            int region = region_of(one, s);
            if (region >= 0 && pass == 0)
                counts[region]++;
            else if (region >= 0 && counts[region] == 1)
                tell_series(past, region, s);
        }
    }
}

static void on_past(struct signals__call *call, const struct gtm_http_result *result)
{
    struct signals__one *one = call->one;
    struct gtm_signal_past past = one->signals->past;
    struct gtm_prometheus_answer answer;
    char why[GTM_PROMETHEUS_WHY_BYTES];
    bool good = read_result(call, result, true, &answer, why);
    if (good)
        tell_past(one, &past, &answer);
    gtm_json_free(answer.root);
    past.done(past.arg, good ? NULL : why);
}

int gtm_signals_past(struct gtm_signals *signals, const struct gtm_signal_past *past,
                     char why[GTM_PROMETHEUS_WHY_BYTES])
{
    if (!signals__follow(signals) || signals->past_call.busy || past->signal >= signals->count ||
        !gtm_signal_has_history(signals->all[past->signal].conf)) {
        snprintf(why, GTM_PROMETHEUS_WHY_BYTES, "it cannot be asked now");
        return GTM_ESTATE;
    }
    struct signals__call *call = &signals->past_call;
    *call = (struct signals__call){.one = &signals->all[past->signal], .answer = on_past};
    signals->past = *past;
    int rc = call->one->conf->has_cloudwatch ? signals__cloudwatch_past(call) : start(call, past);
    memcpy(why, call->why, sizeof(call->why));
    return rc;
}

void gtm_signals_past_cancel(struct gtm_signals *signals)
{
    signals__call_cancel(&signals->past_call);
}
