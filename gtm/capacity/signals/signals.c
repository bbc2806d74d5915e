/* SPDX-License-Identifier: Apache-2.0
 *
 * The signals module's life cycle, which signals are in use, and which of their numbers count as
 * known. See signals.h.
 */
#include "gtm/base/mem.h"
#include "gtm/capacity/signals/signals_int.h"
#include "gtm/model/intent_later.h"

#include <math.h>
#include <stdio.h>
#include <string.h>

#define WANTED_MS  10000u
#define TROUBLE_MS 5000u /* after so long without a failed read, the error is over */
#define SWEEP_MS   3600000u

static const struct gtm_signal_reading out_of_memory = {
    .value = -1, .errors = -1, .latency_ms = -1, .why = "out of memory"};

static void drop(struct signals__one *all, size_t count, struct gtm_intent *intent)
{
    for (size_t i = 0; i < count; i++) {
        for (size_t k = 0; k < all[i].calls_count; k++)
            gtm_free(all[i].calls[k].proxy.last);
        gtm_free(all[i].numbers);
        gtm_free(all[i].calls);
    }
    gtm_free(all);
    gtm_intent_unref(intent);
}

/* Makes a signal's numbers and calls. False: out of memory. */
static bool prepare(struct signals__one *one)
{
    size_t count = one->signals->intent->regions_count + 1;
    size_t calls = one->haproxy                      ? signals__haproxy_count(one)
                   : one->conf->cloudwatch.by_region ? count
                                                     : 1;
    if (!one->calls && !(one->calls = gtm_calloc(calls, sizeof(*one->calls))))
        return false;
    one->calls_count = calls;
    if (!(one->numbers = gtm_calloc(count, sizeof(*one->numbers))))
        return false;
    for (size_t i = 0; i < count; i++)
        one->numbers[i].value = -1;
    if (one->haproxy)
        signals__haproxy_begin(one);
    return true;
}

static void inherit(struct gtm_signals *signals, struct signals__one *old)
{
    for (size_t i = 0; old->haproxy && old->numbers && i < signals->count; i++) {
        struct signals__one *one = &signals->all[i];
        if (one->haproxy && strcmp(one->conf->name, old->conf->name) == 0 && prepare(one))
            signals__haproxy_inherit(one, old);
    }
}

bool signals__follow(struct gtm_signals *signals)
{
    struct gtm_intent *intent = signals->host->now->intent;
    if (signals->intent == intent)
        return intent != NULL;
    bool interrupted = signals->past_call.busy;
    signals__hang_up(signals);
    const struct gtm_signals old = *signals;
    signals->intent = NULL;
    signals->count = 0;
    signals->all = intent ? gtm_calloc(intent->signals_count + 1, sizeof(*signals->all)) : NULL;
    if (signals->all) {
        signals->intent = gtm_intent_ref(intent);
        signals->count = intent->signals_count;
    }
    const struct gtm_json *kept =
        signals->count ? gtm_json_first(gtm_intent_section(intent, "signals")) : NULL;
    for (size_t i = 0; signals->all && i < signals->count; i++, kept = gtm_json_next(kept))
        signals->all[i] = (struct signals__one){.signals = signals,
                                                .conf = &intent->signals[i],
                                                .cloudwatch = gtm_json_get(kept, "cloudwatch"),
                                                .haproxy = gtm_json_get(kept, "haproxy")};
    for (size_t i = 0; signals->all && i < old.count; i++)
        inherit(signals, &old.all[i]);
    drop(old.all, old.count, old.intent);
    if (interrupted)
        signals->past.done(signals->past.arg, "the configuration has changed");
    return signals->all != NULL;
}

static void free_session(void *session)
{
    gtm_aws_free(session);
}

static void destroy(void *self)
{
    struct gtm_signals *signals = self;
    signals__hang_up(signals);
    drop(signals->all, signals->count, signals->intent);
    gtm_docs_close(&signals->docs);
    gtm_map_free(signals->sessions, free_session);
    gtm_free(signals);
}

static bool lately(const struct gtm_signals *signals, uint64_t at_ms, uint64_t within_ms)
{
    return at_ms && signals__now_ms(signals) - at_ms < within_ms;
}

/* Marks a signal as in use, and polls it if that is due. Returns NULL if memory runs out. */
static struct signals__one *want(struct gtm_signals *signals, size_t signal)
{
    if (!signals__follow(signals) || signal >= signals->count)
        return NULL;
    struct signals__one *one = &signals->all[signal];
    if (!one->numbers && !prepare(one))
        return NULL;
    if (!lately(signals, one->wanted_ms, WANTED_MS) &&
        !lately(signals, one->asked_ms, one->conf->interval_ms))
        one->answered = false;
    one->wanted_ms = signals__now_ms(signals);
    signals__ask(one);
    return one;
}

static void on_second(void *self)
{
    struct gtm_signals *signals = self;
    if (!signals__follow(signals))
        return;
    for (size_t i = 0; i < signals->count; i++) {
        if (signals->all[i].haproxy) /* a rate needs an earlier answer, so it is always asked */
            want(signals, i);
        else if (lately(signals, signals->all[i].wanted_ms, WANTED_MS))
            signals__ask(&signals->all[i]);
    }
    if (!lately(signals, signals->swept_ms, SWEEP_MS)) {
        signals->swept_ms = signals__now_ms(signals);
        signals__sweep(signals);
    }
}

/* --- from numbers to readings --- */

static bool is_fresh(const struct signals__one *one, const struct signals__number *n)
{
    int64_t age_ms = gtm_wall_ms(one->signals->host->common) - n->at_ms;
    return n->value >= 0 && age_ms <= gtm_signal_oldest_ms(one->conf) &&
           age_ms >= -(int64_t)one->conf->max_age_ms;
}

/* NULL: it is pushed. */
static const char *source_of(const struct gtm_signal *conf)
{
    return conf->has_cloudwatch ? "cloudwatch" : conf->has_haproxy ? "haproxy" : conf->prometheus;
}

/* Returns true if a source has several fresh numbers and all are 0, which suggests that it is
 * broken. This keeps no state, so that a new leader or configuration trusts no more than the old. A
 * signal that is only peeked at does not count for others. */
static bool source_is_silent(const struct signals__one *of)
{
    const struct gtm_signals *signals = of->signals;
    const char *source = source_of(of->conf);
    size_t zeros = 0;
    for (struct signals__one *one = signals->all; one < signals->all + signals->count; one++) {
        const char *its = source_of(one->conf);
        if ((one != of && !lately(signals, one->used_ms, WANTED_MS)) ||
            (source && its ? strcmp(source, its) != 0 : source != its))
            continue;
        for (size_t i = 0; i <= signals->intent->regions_count; i++) {
            if (!source)
                signals__pushed(one, (int)i - 1);
            if (!is_fresh(one, &one->numbers[i]))
                continue;
            if (one->numbers[i].value > 0)
                return false;
            zeros += !one->conf->may_be_zero;
        }
    }
    return zeros > 1;
}

/* The region's own, unless only the one for all regions is fresh. */
static const struct signals__number *number_of(struct signals__one *one, int region)
{
    const struct signals__number *own = &one->numbers[region + 1];
    if (gtm_signal_is_polled(one->conf))
        return gtm_signal_is_global(one->conf) ? one->numbers : own;
    signals__pushed(one, GTM_SIGNAL_EVERYWHERE);
    signals__pushed(one, region);
    return is_fresh(one, own) || (own->revision && !is_fresh(one, one->numbers)) ? own
                                                                                 : one->numbers;
}

static int64_t window_ms(const struct gtm_signal *conf)
{
    return conf->has_cloudwatch ? conf->cloudwatch.period_s * INT64_C(1000)
           : conf->prometheus   ? conf->max_age_ms
                                : 0;
}

static void judge(struct signals__one *one, int region, struct gtm_signal_reading *ret)
{
    const struct signals__number *n = number_of(one, region);
    long long age_s = (gtm_wall_ms(one->signals->host->common) - n->at_ms) / 1000;
    *ret = (struct gtm_signal_reading){.value = -1,
                                       .errors = -1,
                                       .latency_ms = -1,
                                       .at_ms = n->value >= 0 ? n->at_ms : 0,
                                       .regional = n != one->numbers};
    ret->since_ms = one->haproxy ? n->since_ms : ret->at_ms - window_ms(one->conf);
    if (!one->answered && (one->conf->prometheus ||
                           (one->conf->has_cloudwatch && one->calls[n - one->numbers].busy))) {
        ret->waiting = true;
        snprintf(ret->why, sizeof(ret->why),
                 one->conf->prometheus ? "Prometheus is being asked" : "CloudWatch is being asked");
    } else if (n->value < 0) {
        ret->waiting = n->waiting;
        snprintf(ret->why, sizeof(ret->why), "%s", n->why);
    } else if (!is_fresh(one, n)) {
        snprintf(ret->why, sizeof(ret->why),
                 age_s < 0 ? "its number is from %lld s in the future: check the clocks"
                 : one->conf->has_cloudwatch ? "CloudWatch's newest data is %lld s old: if that is "
                                               "usual, raise 'delay' or 'period'"
                                             : "its number is %lld s old, more than 'max_age'",
                 age_s < 0 ? -age_s : age_s);
    } else if (n->value == 0 && !one->conf->may_be_zero && !one->haproxy && source_is_silent(one)) {
        ret->silent = true;
        snprintf(ret->why, sizeof(ret->why),
                 "all numbers of its source are 0 at once; if that can be true, set 'may_be_zero'");
    } else {
        ret->value = n->value;
        ret->in_progress = n->in_progress;
        if (n->results.ended > 0)
            ret->errors = n->results.failed / n->results.ended;
        if (n->results.timed > 0)
            ret->latency_ms = n->results.time_ms / n->results.timed;
        if (one->haproxy) /* it explains in_progress after a reload */
            memcpy(ret->why, n->why, sizeof(ret->why));
    }
    ret->late = n->late;
}

void gtm_signals_look(struct gtm_signals *signals, size_t signal, int region,
                      struct gtm_signal_reading *ret)
{
    struct signals__one *one = want(signals, signal);
    if (one)
        judge(one, region, ret);
    else
        *ret = out_of_memory;
}

void gtm_signals_read(struct gtm_signals *signals, size_t signal, int region, bool zero_is_calm,
                      struct gtm_signal_reading *ret)
{
    struct signals__one *one = want(signals, signal);
    if (!one) {
        *ret = out_of_memory;
        return;
    }
    judge(one, region, ret);
    one->used_ms = one->wanted_ms;
    if (ret->silent && zero_is_calm)
        *ret = (struct gtm_signal_reading){.at_ms = ret->at_ms,
                                           .since_ms = ret->since_ms,
                                           .errors = -1,
                                           .latency_ms = -1,
                                           .regional = ret->regional,
                                           .late = ret->late};
    if (ret->value >= 0 || ret->waiting)
        return;
    if (!lately(signals, one->trouble_ms, TROUBLE_MS))
        one->trouble_from_ms = one->used_ms;
    one->trouble_ms = one->used_ms;
    one->trouble_region = ret->regional ? region : GTM_SIGNAL_EVERYWHERE;
    memcpy(one->trouble, ret->why, sizeof(one->trouble));
}

/* --- listing, problems and metrics --- */

/* Is there a number of its own to show? */
static bool is_listed(struct signals__one *one, int region)
{
    const struct gtm_intent *intent = one->signals->intent;
    if (gtm_signal_is_polled(one->conf))
        return (region == GTM_SIGNAL_EVERYWHERE) == gtm_signal_is_global(one->conf);
    signals__pushed(one, region);
    if (one->numbers[region + 1].revision || region != GTM_SIGNAL_EVERYWHERE)
        return one->numbers[region + 1].revision != 0;
    for (size_t r = 0; r < intent->regions_count; r++) {
        signals__pushed(one, (int)r);
        if (one->numbers[r + 1].revision)
            return false;
    }
    return true;
}

unsigned gtm_signals_read_worst(struct gtm_signals *signals, size_t signal, bool highest, int but,
                                struct gtm_signal_reading *ret)
{
    struct signals__one *one = want(signals, signal);
    int asked = GTM_SIGNAL_EVERYWHERE;
    unsigned known = 0;
    for (int r = GTM_SIGNAL_EVERYWHERE; one && r < (int)signals->intent->regions_count; r++) {
        struct gtm_signal_reading number;
        if (!is_listed(one, r) || (r == but && r != GTM_SIGNAL_EVERYWHERE))
            continue;
        judge(one, r, &number);
        double value = number.silent && highest ? 0 : number.value;
        if (value >= 0 && (!known++ || (highest ? value > ret->value : value < ret->value))) {
            ret->value = value;
            asked = r;
        } else if (!known) {
            asked = r;
        }
    }
    gtm_signals_read(signals, signal, asked, highest, ret);
    return known;
}

static void add_item(struct signals__one *one, int region, struct gtm_json *items)
{
    struct gtm_signal_reading r;
    struct gtm_json *item = gtm_json_append_object(items);
    judge(one, region, &r);
    gtm_json_add_str(item, "name", one->conf->name);
    gtm_json_add_str(item, "source",
                     one->conf->prometheus       ? "prometheus"
                     : one->conf->has_cloudwatch ? "cloudwatch"
                     : one->conf->has_haproxy    ? "haproxy"
                                                 : "pushed");
    gtm_json_add_str(item, "region",
                     region < 0 ? NULL : one->signals->intent->regions[region].name);
    if (r.value >= 0)
        gtm_json_add_num(item, "value", r.value);
    else
        gtm_json_add_null(item, "value");
    gtm_json_add_figure(item, "errors", r.errors);
    gtm_json_add_figure(item, "latency_seconds", round(r.latency_ms * 1000) / 1e6);
    gtm_json_add_time(item, "at", r.at_ms);
    gtm_json_add_str(item, "why", r.value >= 0 ? NULL : r.why);
    gtm_json_add_bool(item, "used", lately(one->signals, one->used_ms, WANTED_MS));
    gtm_json_add_bool(item, "waiting", r.waiting);
}

struct gtm_json *gtm_signals_list(struct gtm_signals *signals, int signal)
{
    struct gtm_json *items = signals__follow(signals) ? gtm_json_array() : NULL;
    for (size_t i = 0; items && i < signals->count; i++) {
        struct signals__one *one = signal < 0 || (size_t)signal == i ? want(signals, i) : NULL;
        for (int r = GTM_SIGNAL_EVERYWHERE; one && r < (int)signals->intent->regions_count; r++) {
            if (is_listed(one, r))
                add_item(one, r, items);
        }
    }
    return items;
}

static void list_own_problems(void *self, struct gtm_problem_list *list)
{
    struct gtm_signals *signals = self;
    for (size_t i = 0; i < signals->count; i++) {
        const struct signals__one *one = &signals->all[i];
        uint64_t lasts_ms = one->trouble_ms - one->trouble_from_ms;
        uint64_t patience_ms =
            gtm_signal_is_polled(one->conf) ? 2 * one->conf->interval_ms : one->conf->max_age_ms;
        if (!lately(signals, one->trouble_ms, TROUBLE_MS) || lasts_ms < patience_ms)
            continue;
        char subject[GTM_NAME_MAX + 8];
        bool regional = one->trouble_region >= 0;
        snprintf(subject, sizeof(subject), "signal/%s", one->conf->name);
        gtm_problem_add(list,
                        &(struct gtm_problem){GTM_PROBLEM_WARNING, "SignalUnknown", subject,
                                              "run gtmctl signal list to see why; nothing that "
                                              "depends on the signal is lowered meanwhile",
                                              list->now_ms - (int64_t)(signals__now_ms(signals) -
                                                                       one->trouble_from_ms)},
                        "%s%s%s",
                        regional ? signals->intent->regions[one->trouble_region].name : "",
                        regional ? ": " : "", one->trouble);
    }
}

static void write_metrics(void *self, struct gtm_metrics *m)
{
    struct gtm_signals *signals = self;
    if (signals->count == 0)
        return;
    gtm_metrics_family(m, "gtm_signal_known", "gauge",
                       "1 while every reader of the signal on this node gets a value.");
    for (const struct signals__one *one = signals->all; one < signals->all + signals->count;
         one++) {
        if (lately(signals, one->used_ms, WANTED_MS))
            gtm_metrics_sample(m,
                               (one->answered || !gtm_signal_is_polled(one->conf)) &&
                                   !lately(signals, one->trouble_ms, TROUBLE_MS),
                               "signal", one->conf->name, NULL);
    }
}

struct gtm_signals *gtm_signals_new(const struct gtm_host *host)
{
    struct gtm_signals *signals = gtm_calloc(1, sizeof(*signals));
    if (signals) {
        signals->host = host;
        signals->docs = (struct gtm_docs){.store = host->store, .module = "signals"};
        signals->swept_ms = signals__now_ms(signals);
    }
    return signals;
}

const struct gtm_module gtm_signals_module = {
    .second = on_second,
    .problems_own = list_own_problems,
    .metrics = write_metrics,
    .stop = destroy,
};
