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

#define WANTED_MS 10000u
#define ERROR_MS  5000u /* after so long without a failed read, the error is over */
#define SWEEP_MS  3600000u

static const struct gtm_signal_reading out_of_memory = {
    .value = -1, .errors = -1, .latency_ms = -1, .why = "out of memory"};

static void free_signals(struct signals__signal *all, size_t count, struct gtm_intent *intent)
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
static bool alloc_signal(struct signals__signal *sig)
{
    size_t count = sig->signals->intent->regions_count + 1;
    size_t calls = sig->haproxy                      ? signals__haproxy_count(sig)
                   : sig->conf->cloudwatch.by_region ? count
                                                     : 1;
    if (!sig->calls && !(sig->calls = gtm_calloc(calls, sizeof(*sig->calls))))
        return false;
    sig->calls_count = calls;
    if (!(sig->numbers = gtm_calloc(count, sizeof(*sig->numbers))))
        return false;
    for (size_t i = 0; i < count; i++)
        sig->numbers[i].value = -1;
    if (sig->haproxy)
        signals__haproxy_init(sig);
    return true;
}

static void inherit_proxies(struct gtm_signals *signals, struct signals__signal *old)
{
    for (size_t i = 0; old->haproxy && old->numbers && i < signals->count; i++) {
        struct signals__signal *sig = &signals->all[i];
        if (sig->haproxy && strcmp(sig->conf->name, old->conf->name) == 0 && alloc_signal(sig))
            signals__haproxy_inherit(sig, old);
    }
}

bool signals__sync(struct gtm_signals *signals)
{
    struct gtm_intent *intent = signals->host->now->intent;
    if (signals->intent == intent)
        return intent != NULL;
    bool interrupted = signals->range_call.busy;
    signals__cancel_all(signals);
    const struct gtm_signals old = *signals;
    signals->intent = NULL;
    signals->count = 0;
    signals->all = intent ? gtm_calloc(intent->signals_count + 1, sizeof(*signals->all)) : NULL;
    if (signals->all) {
        signals->intent = gtm_intent_ref(intent);
        signals->count = intent->signals_count;
    }
    const struct gtm_json *json =
        signals->count ? gtm_json_first(gtm_intent_section(intent, "signals")) : NULL;
    for (size_t i = 0; signals->all && i < signals->count; i++, json = gtm_json_next(json))
        signals->all[i] = (struct signals__signal){.signals = signals,
                                                   .conf = &intent->signals[i],
                                                   .cloudwatch = gtm_json_get(json, "cloudwatch"),
                                                   .haproxy = gtm_json_get(json, "haproxy")};
    for (size_t i = 0; signals->all && i < old.count; i++)
        inherit_proxies(signals, &old.all[i]);
    free_signals(old.all, old.count, old.intent);
    if (interrupted)
        signals->range.done(signals->range.arg, "the configuration has changed");
    return signals->all != NULL;
}

static void free_session(void *session)
{
    gtm_aws_free(session);
}

static void destroy(void *self)
{
    struct gtm_signals *signals = self;
    signals__cancel_all(signals);
    free_signals(signals->all, signals->count, signals->intent);
    gtm_docs_close(&signals->docs);
    gtm_map_free(signals->sessions, free_session);
    gtm_free(signals);
}

static bool is_recent(const struct gtm_signals *signals, uint64_t at_ms, uint64_t within_ms)
{
    return at_ms && signals__now_ms(signals) - at_ms < within_ms;
}

/* Marks a signal as in use, and polls it if that is due. Returns NULL if memory runs out. */
static struct signals__signal *want_signal(struct gtm_signals *signals, size_t signal)
{
    if (!signals__sync(signals) || signal >= signals->count)
        return NULL;
    struct signals__signal *sig = &signals->all[signal];
    if (!sig->numbers && !alloc_signal(sig))
        return NULL;
    if (!is_recent(signals, sig->wanted_ms, WANTED_MS) &&
        !is_recent(signals, sig->polled_ms, sig->conf->interval_ms))
        sig->answered = false;
    sig->wanted_ms = signals__now_ms(signals);
    signals__poll(sig);
    return sig;
}

static void on_second(void *self)
{
    struct gtm_signals *signals = self;
    if (!signals__sync(signals))
        return;
    for (size_t i = 0; i < signals->count; i++) {
        if (signals->all[i].haproxy) /* a rate needs an earlier answer, so it is always asked */
            want_signal(signals, i);
        else if (is_recent(signals, signals->all[i].wanted_ms, WANTED_MS))
            signals__poll(&signals->all[i]);
    }
    if (!is_recent(signals, signals->swept_ms, SWEEP_MS)) {
        signals->swept_ms = signals__now_ms(signals);
        signals__sweep_pushed(signals);
    }
}

/* --- from numbers to readings --- */

static bool is_fresh(const struct signals__signal *sig, const struct signals__number *n)
{
    int64_t age_ms = gtm_wall_ms(sig->signals->host->common) - n->at_ms;
    return n->value >= 0 && age_ms <= gtm_signal_oldest_ms(sig->conf) &&
           age_ms >= -(int64_t)sig->conf->max_age_ms;
}

/* NULL: it is pushed. */
static const char *source_of(const struct gtm_signal *conf)
{
    return conf->has_cloudwatch ? "cloudwatch" : conf->has_haproxy ? "haproxy" : conf->prometheus;
}

/* Returns true if a source has several fresh numbers and all are 0, which suggests that it is
 * broken. This keeps no state, so that a new leader or configuration trusts no more than the old. A
 * signal that is only peeked at does not count for others. */
static bool source_is_all_zero(const struct signals__signal *of)
{
    const struct gtm_signals *signals = of->signals;
    const char *source = source_of(of->conf);
    size_t zeros = 0;
    for (struct signals__signal *sig = signals->all; sig < signals->all + signals->count; sig++) {
        const char *its = source_of(sig->conf);
        if ((sig != of && !is_recent(signals, sig->used_ms, WANTED_MS)) ||
            (source && its ? strcmp(source, its) != 0 : source != its))
            continue;
        for (size_t i = 0; i <= signals->intent->regions_count; i++) {
            if (!source)
                signals__load_pushed(sig, (int)i - 1);
            if (!is_fresh(sig, &sig->numbers[i]))
                continue;
            if (sig->numbers[i].value > 0)
                return false;
            zeros += !sig->conf->may_be_zero;
        }
    }
    return zeros > 1;
}

/* The region's own, unless only the one for all regions is fresh. */
static const struct signals__number *number_of(struct signals__signal *sig, int region)
{
    const struct signals__number *own = &sig->numbers[region + 1];
    if (gtm_signal_is_polled(sig->conf))
        return gtm_signal_is_global(sig->conf) ? sig->numbers : own;
    signals__load_pushed(sig, GTM_SIGNAL_EVERYWHERE);
    signals__load_pushed(sig, region);
    return is_fresh(sig, own) || (own->revision && !is_fresh(sig, sig->numbers)) ? own
                                                                                 : sig->numbers;
}

static int64_t window_ms(const struct gtm_signal *conf)
{
    return conf->has_cloudwatch ? conf->cloudwatch.period_s * INT64_C(1000)
           : conf->prometheus   ? conf->max_age_ms
                                : 0;
}

static void make_reading(struct signals__signal *sig, int region, struct gtm_signal_reading *ret)
{
    const struct signals__number *n = number_of(sig, region);
    long long age_s = (gtm_wall_ms(sig->signals->host->common) - n->at_ms) / 1000;
    *ret = (struct gtm_signal_reading){.value = -1,
                                       .errors = -1,
                                       .latency_ms = -1,
                                       .at_ms = n->value >= 0 ? n->at_ms : 0,
                                       .regional = n != sig->numbers};
    ret->since_ms = sig->haproxy ? n->since_ms : ret->at_ms - window_ms(sig->conf);
    if (!sig->answered && (sig->conf->prometheus ||
                           (sig->conf->has_cloudwatch && sig->calls[n - sig->numbers].busy))) {
        ret->waiting = true;
        snprintf(ret->why, sizeof(ret->why),
                 sig->conf->prometheus ? "Prometheus is being asked" : "CloudWatch is being asked");
    } else if (n->value < 0) {
        ret->waiting = n->waiting;
        snprintf(ret->why, sizeof(ret->why), "%s", n->why);
    } else if (!is_fresh(sig, n)) {
        snprintf(ret->why, sizeof(ret->why),
                 age_s < 0 ? "its number is from %lld s in the future: check the clocks"
                 : sig->conf->has_cloudwatch ? "CloudWatch's newest data is %lld s old: if that is "
                                               "usual, raise 'delay' or 'period'"
                                             : "its number is %lld s old, more than 'max_age'",
                 age_s < 0 ? -age_s : age_s);
    } else if (n->value == 0 && !sig->conf->may_be_zero && !sig->haproxy &&
               source_is_all_zero(sig)) {
        ret->all_zero = true;
        snprintf(ret->why, sizeof(ret->why),
                 "all numbers of its source are 0 at once; if that can be true, set 'may_be_zero'");
    } else {
        ret->value = n->value;
        ret->in_progress = n->in_progress;
        if (n->results.ended > 0)
            ret->errors = n->results.failed / n->results.ended;
        if (n->results.timed > 0)
            ret->latency_ms = n->results.time_ms / n->results.timed;
        if (n->in_seconds)
            ret->latency_ms = 1000 * n->value;
        if (sig->haproxy) /* it explains in_progress after a reload */
            memcpy(ret->why, n->why, sizeof(ret->why));
    }
    ret->late = n->late;
}

void gtm_signals_peek(struct gtm_signals *signals, size_t signal, int region,
                      struct gtm_signal_reading *ret)
{
    struct signals__signal *sig = want_signal(signals, signal);
    if (sig)
        make_reading(sig, region, ret);
    else
        *ret = out_of_memory;
}

void gtm_signals_read(struct gtm_signals *signals, size_t signal, int region, bool zero_is_ok,
                      struct gtm_signal_reading *ret)
{
    struct signals__signal *sig = want_signal(signals, signal);
    if (!sig) {
        *ret = out_of_memory;
        return;
    }
    make_reading(sig, region, ret);
    sig->used_ms = sig->wanted_ms;
    if (ret->all_zero && zero_is_ok)
        *ret = (struct gtm_signal_reading){.at_ms = ret->at_ms,
                                           .since_ms = ret->since_ms,
                                           .errors = -1,
                                           .latency_ms = -1,
                                           .regional = ret->regional,
                                           .late = ret->late};
    if (ret->value >= 0 || ret->waiting)
        return;
    if (!is_recent(signals, sig->error_ms, ERROR_MS))
        sig->error_from_ms = sig->used_ms;
    sig->error_ms = sig->used_ms;
    sig->error_region = ret->regional ? region : GTM_SIGNAL_EVERYWHERE;
    memcpy(sig->error, ret->why, sizeof(sig->error));
}

/* --- listing, problems and metrics --- */

/* Most pushed signals have one number, and need no look-up for each of hundreds of regions. */
static int regions_to_read(const struct signals__signal *sig)
{
    bool regional = gtm_signal_is_polled(sig->conf) || signals__is_pushed_by_region(sig);
    return regional ? (int)sig->signals->intent->regions_count : 0;
}

/* Is there a number of its own to show? */
static bool is_listed(struct signals__signal *sig, int region)
{
    if (gtm_signal_is_polled(sig->conf))
        return (region == GTM_SIGNAL_EVERYWHERE) == gtm_signal_is_global(sig->conf);
    signals__load_pushed(sig, region);
    if (sig->numbers[region + 1].revision || region != GTM_SIGNAL_EVERYWHERE)
        return sig->numbers[region + 1].revision != 0;
    for (int r = 0, end = regions_to_read(sig); r < end; r++) {
        signals__load_pushed(sig, r);
        if (sig->numbers[r + 1].revision)
            return false;
    }
    return true;
}

unsigned gtm_signals_read_worst(struct gtm_signals *signals, size_t signal, bool highest,
                                int except, struct gtm_signal_reading *ret)
{
    struct signals__signal *sig = want_signal(signals, signal);
    int asked = GTM_SIGNAL_EVERYWHERE;
    unsigned known = 0;
    for (int r = GTM_SIGNAL_EVERYWHERE, end = sig ? regions_to_read(sig) : r; r < end; r++) {
        struct gtm_signal_reading number;
        if (!is_listed(sig, r) || (r == except && r != GTM_SIGNAL_EVERYWHERE))
            continue;
        make_reading(sig, r, &number);
        double value = number.all_zero && highest ? 0 : number.value;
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

static void add_item(struct signals__signal *sig, int region, struct gtm_json *items)
{
    struct gtm_signal_reading r;
    struct gtm_json *item = gtm_json_append_object(items);
    make_reading(sig, region, &r);
    gtm_json_add_str(item, "name", sig->conf->name);
    gtm_json_add_str(item, "source",
                     sig->conf->prometheus       ? "prometheus"
                     : sig->conf->has_cloudwatch ? "cloudwatch"
                     : sig->conf->has_haproxy    ? "haproxy"
                                                 : "pushed");
    gtm_json_add_str(item, "region",
                     region < 0 ? NULL : sig->signals->intent->regions[region].name);
    gtm_json_add_figure(item, "value", r.value);
    gtm_json_add_figure(item, "errors", r.errors);
    gtm_json_add_figure(item, "latency_seconds", round(r.latency_ms * 1000) / 1e6);
    gtm_json_add_time(item, "at", r.at_ms);
    gtm_json_add_str(item, "why", r.value >= 0 ? NULL : r.why);
    gtm_json_add_bool(item, "used", is_recent(sig->signals, sig->used_ms, WANTED_MS));
    gtm_json_add_bool(item, "waiting", r.waiting);
}

struct gtm_json *gtm_signals_list(struct gtm_signals *signals, int signal)
{
    struct gtm_json *items = signals__sync(signals) ? gtm_json_array() : NULL;
    for (size_t i = 0; items && i < signals->count; i++) {
        struct signals__signal *sig =
            signal < 0 || (size_t)signal == i ? want_signal(signals, i) : NULL;
        for (int r = GTM_SIGNAL_EVERYWHERE, end = sig ? regions_to_read(sig) : r; r < end; r++) {
            if (is_listed(sig, r))
                add_item(sig, r, items);
        }
    }
    return items;
}

static void list_own_problems(void *self, struct gtm_problem_list *list)
{
    struct gtm_signals *signals = self;
    for (size_t i = 0; i < signals->count; i++) {
        const struct signals__signal *sig = &signals->all[i];
        uint64_t lasts_ms = sig->error_ms - sig->error_from_ms;
        uint64_t grace_ms =
            gtm_signal_is_polled(sig->conf) ? 2 * sig->conf->interval_ms : sig->conf->max_age_ms;
        if (!is_recent(signals, sig->error_ms, ERROR_MS) || lasts_ms < grace_ms)
            continue;
        char subject[GTM_NAME_MAX + 8];
        bool regional = sig->error_region >= 0;
        snprintf(subject, sizeof(subject), "signal/%s", sig->conf->name);
        gtm_problem_add(list,
                        &(struct gtm_problem){GTM_PROBLEM_WARNING, "SignalUnknown", subject,
                                              "run gtmctl signal list to see why; nothing that "
                                              "depends on the signal is lowered meanwhile",
                                              list->now_ms - (int64_t)(signals__now_ms(signals) -
                                                                       sig->error_from_ms)},
                        "%s%s%s", regional ? signals->intent->regions[sig->error_region].name : "",
                        regional ? ": " : "", sig->error);
    }
}

static void write_metrics(void *self, struct gtm_metrics *m)
{
    struct gtm_signals *signals = self;
    if (signals->count == 0)
        return;
    gtm_metrics_family(m, "gtm_signal_known", "gauge",
                       "1 while every reader of the signal on this node gets a value.");
    for (const struct signals__signal *sig = signals->all; sig < signals->all + signals->count;
         sig++) {
        if (is_recent(signals, sig->used_ms, WANTED_MS))
            gtm_metrics_sample(m,
                               (sig->answered || !gtm_signal_is_polled(sig->conf)) &&
                                   !is_recent(signals, sig->error_ms, ERROR_MS),
                               "signal", sig->conf->name, NULL);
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
