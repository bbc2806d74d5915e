/* SPDX-License-Identifier: Apache-2.0
 *
 * Asking HAProxy. A region's number is the request rate between the last two answers of each of
 * its proxies, added up. Each proxy has a call of its own, so a lost region delays no other.
 */
#include "gtm/base/mem.h"
#include "gtm/capacity/signals/signals_int.h"
#include "gtm/model/schema/schema_forms.h"

#include <math.h>
#include <string.h>

#define HARD_STOP_MS 300000

size_t signals__haproxy_count(const struct signals__signal *sig)
{
    size_t count = 0;
    EACH_ITEM(urls, gtm_json_get(sig->haproxy, "stats"))
        count += gtm_json_count(urls);
    return count;
}

static void add_results(struct gtm_haproxy_results *to, const struct gtm_haproxy_results *part,
                        double times)
{
    to->ended += part->ended * times;
    to->failed += part->failed * times;
    to->timed += part->timed * times;
    to->time_ms += part->time_ms * times;
}

/* The sum is unknown as soon as one proxy's part is. A failure is reported before a mere wait. */
static void sum_region(struct signals__signal *sig, int region)
{
    struct signals__number sum = {.at_ms = INT64_MAX, .since_ms = INT64_MAX};
    for (const struct signals__call *c = sig->calls; c < sig->calls + sig->calls_count; c++) {
        const struct signals__number *part = &c->proxy.rate;
        if (c->region != region)
            continue;
        if (part->value < 0 && (sum.value >= 0 || sum.waiting))
            sum = *part;
        if (sum.value < 0)
            continue;
        sum.value += part->value;
        sum.in_progress += part->in_progress;
        add_results(&sum.results, &part->results, 1);
        if (part->why[0])
            memcpy(sum.why, part->why, sizeof(sum.why));
        sum.at_ms = part->at_ms < sum.at_ms ? part->at_ms : sum.at_ms;
        sum.since_ms = part->since_ms < sum.since_ms ? part->since_ms : sum.since_ms;
    }
    sig->numbers[region + 1] = sum;
}

static const struct signals__number no_rate_yet = {
    .value = -1, .waiting = true, .why = "HAProxy is being asked: a rate needs two answers"};

/* After a reload, the old process finishes its requests, but no statistics show them any more. */
static void add_left_behind(struct signals__call *call, uint64_t now_ms)
{
    struct signals__proxy *proxy = &call->proxy;
    uint64_t stop_ms;
    if (gtm_duration_parse(gtm_json_str(call->sig->haproxy, "hard_stop_after", ""), &stop_ms) !=
        GTM_OK)
        stop_ms = HARD_STOP_MS;
    uint64_t until_ms = proxy->reloaded_ms + stop_ms;
    if (now_ms >= until_ms)
        proxy->left_behind = 0;
    if (proxy->left_behind == 0)
        return;
    proxy->rate.in_progress += proxy->left_behind;
    signals__format_why(
        proxy->rate.why,
        "HAProxy was reloaded, and its old process may serve requests for another %.0f s "
        "('hard_stop_after')",
        ceil((double)(until_ms - now_ms) / 1000));
}

static void update_rate(struct signals__call *call, const struct gtm_haproxy_counters *now)
{
    struct signals__proxy *proxy = &call->proxy;
    struct gtm_haproxy_results results;
    uint64_t now_ms = signals__now_ms(call->sig->signals);
    int64_t at_ms = gtm_wall_ms(call->sig->signals->host->common);
    bool reloaded = !gtm_haproxy_compare(proxy->last, now, &results);
    /* While requests arrive, one may have begun after the old process's last answer. */
    double unfinished = fmax(proxy->last->current, proxy->rate.value > 0 ? 1 : 0);
    if (reloaded && unfinished > 0) {
        proxy->left_behind = fmax(proxy->left_behind, unfinished);
        proxy->reloaded_ms = now_ms;
    }
    if (!proxy->answered_ms || reloaded || now_ms == proxy->answered_ms) {
        proxy->rate = no_rate_yet;
    } else {
        double per_s = 1000 / (double)(now_ms - proxy->answered_ms);
        proxy->rate = (struct signals__number){
            .value = (now->total - proxy->last->total) * per_s,
            .in_progress = now->current,
            .at_ms = at_ms,
            .since_ms = at_ms - (int64_t)(now_ms - proxy->asked_before_ms)};
        add_results(&proxy->rate.results, &results, per_s);
        add_left_behind(call, now_ms);
    }
    *proxy->last = *now;
    proxy->answered_ms = now_ms;
    proxy->asked_before_ms = proxy->asked_ms;
}

static void on_answer(struct signals__call *call, const struct gtm_http_result *result)
{
    struct gtm_haproxy_counters now = {0};
    struct gtm_error err = {0};
    if (!result)
        gtm_error_set(&err, GTM_EIO, "%s", call->why);
    else if (result->status != 200)
        gtm_error_set(&err, GTM_EIO, "HAProxy answers HTTP %d: check %s", result->status,
                      result->status == 401 ? "'user' and 'password'" : "the path of 'stats uri'");
    else if (!call->proxy.last && !(call->proxy.last = gtm_calloc(1, sizeof(now))))
        gtm_error_nomem(&err);
    else if (gtm_haproxy_read(result->body, gtm_json_get(call->sig->haproxy, "backends"), &now,
                              &err) == GTM_OK)
        update_rate(call, &now);
    if (err.code) {
        call->proxy.answered_ms = 0;
        call->proxy.rate = (struct signals__number){.value = -1};
        signals__format_why(call->proxy.rate.why, "%s: %s", call->proxy.url, err.text);
    }
    call->sig->answered = true;
    sum_region(call->sig, call->region);
}

void signals__haproxy_init(struct signals__signal *sig)
{
    const struct gtm_intent *intent = sig->signals->intent;
    struct signals__call *call = sig->calls;
    for (size_t i = 0; i <= intent->regions_count; i++)
        signals__format_why(sig->numbers[i].why, "'haproxy.stats' has no address for %s",
                            i ? "this region" : "all regions together");
    EACH_ITEM(urls, gtm_json_get(sig->haproxy, "stats")) {
        int region = gtm_intent_region(intent, gtm_json_key(urls));
        sig->numbers[region + 1] = no_rate_yet;
        EACH_ITEM(url, urls)
            *call++ =
                (struct signals__call){.sig = sig,
                                       .answer = on_answer,
                                       .region = region,
                                       .proxy = {.url = gtm_json_as_str(url), .rate = no_rate_yet}};
    }
}

void signals__haproxy_inherit(struct signals__signal *sig, struct signals__signal *old)
{
    char *rows = gtm_json_print(gtm_json_get(sig->haproxy, "backends"), false);
    char *old_rows = gtm_json_print(gtm_json_get(old->haproxy, "backends"), false);
    bool same_rows = rows && old_rows && strcmp(rows, old_rows) == 0;
    gtm_free(rows);
    gtm_free(old_rows);
    for (size_t i = 0; i < sig->calls_count; i++) {
        struct signals__proxy *to = &sig->calls[i].proxy;
        for (size_t k = 0; k < old->calls_count && !to->last; k++) {
            struct signals__proxy *from = &old->calls[k].proxy;
            if (strcmp(from->url, to->url) != 0)
                continue;
            to->reloaded_ms = from->reloaded_ms;
            to->left_behind = from->left_behind;
            if (same_rows) {
                to->last = from->last;
                from->last = NULL;
            }
        }
    }
}

void signals__haproxy_poll(struct signals__signal *sig)
{
    for (struct signals__call *call = sig->calls; call < sig->calls + sig->calls_count; call++) {
        const char *url = call->proxy.url;
        if (call->busy)
            continue;
        call->proxy.asked_ms = signals__now_ms(sig->signals);
        gtm_buf_addf(&call->url, "%s%s%s", url, strchr(strstr(url, "://") + 3, '/') ? "" : "/",
                     strstr(url, ";csv") ? "" : ";csv");
        if (signals__call_start(call, NULL) != GTM_OK)
            on_answer(call, NULL);
    }
}
