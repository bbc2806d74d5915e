/* SPDX-License-Identifier: Apache-2.0
 *
 * The errors and the latency of a site by its signals, and all other figures that this module has
 * for the detection of impaired regions. See capacity_int.h.
 */
#include "gtm/base/num.h"
#include "gtm/capacity/capacity_int.h"
#include "policies/impairment.h"

#include <math.h>
#include <stdio.h>

/* HAProxy's statistics have every symptom, so the signal for the requests is enough. */
static int symptom_signal(const struct gtm_intent *intent, const struct gtm_load_source *conf,
                          int key)
{
    int requests = gtm_load_source_key(conf, GTM_FIGURE_REQUESTS_PER_S);
    if (conf->has_symptom[key])
        return (int)conf->symptom[key];
    return requests >= 0 && intent->signals[conf->signal[requests]].has_haproxy
               ? (int)conf->signal[requests]
               : -1;
}

/* HAProxy averages about 512 requests, which takes long with the few users that a shift leaves. By
 * Little's law, slow requests would still be in progress. */
static double haproxy_latency_ms(const struct gtm_signal_reading *r, const struct policy_site *at)
{
    return at->min_overflow > 0 && r->value > 0
               ? fmin(r->latency_ms, 2000 * fmax(r->in_progress - 1, 0) / r->value)
               : r->latency_ms;
}

/* Notes the rate too, because there were at least as many requests as have failed. */
static double share_of_failed(struct gtm__source *source, double failed_per_s, double requests)
{
    source->failed_per_s = failed_per_s;
    return failed_per_s / fmax(requests, failed_per_s);
}

static double read_symptom(struct gtm__site_table *t, size_t site, int key,
                           struct gtm_signals *signals)
{
    struct gtm__source *source = &t->sources[site];
    const struct policy_source *load = &t->states[site].source;
    const struct policy_site *at = &t->survey->all->sites[site];
    int n = symptom_signal(t->survey->intent, source->conf, key);
    double requests =
        load->named[GTM_FIGURE_REQUESTS_PER_S] ? load->value[GTM_FIGURE_REQUESTS_PER_S] : -1;
    struct gtm_signal_reading reading;
    /* Without requests it may have no number, and that is no fault. But a load balancer without
     * targets counts only errors. */
    if (n < 0 || !at->serves || (requests == 0 && key != GTM_SYMPTOM_ERRORS_PER_S))
        return -1;
    const struct gtm_signal *signal = &t->survey->intent->signals[n];
    source->delay_ms = (uint64_t)gtm_max((int64_t)source->delay_ms,
                                         2 * (int64_t)signal->interval_ms +
                                             gtm_signal_oldest_ms(signal) - signal->max_age_ms);
    if (requests == 0)
        gtm_signals_peek(signals, (size_t)n, at->region, &reading);
    else
        gtm_signals_read(signals, (size_t)n, at->region, true, &reading);
    if (reading.value < 0 || (requests == 0 && (reading.value == 0 || reading.late)))
        return -1;
    if (!reading.regional && !source->conf->has_region)
        source->errors_fault = "has one number for all regions";
    else if (signal->has_haproxy)
        return key == GTM_SYMPTOM_LATENCY_MS ? haproxy_latency_ms(&reading, at) : reading.errors;
    else if (key == GTM_SYMPTOM_ERRORS_PER_S)
        return requests >= 0 ? share_of_failed(source, reading.value, requests) : -1;
    else if (key == GTM_SYMPTOM_LATENCY_MS)
        return reading.latency_ms >= 0 ? reading.latency_ms : reading.value;
    else if (reading.value <= 1.05) /* the ratio of two extrapolated rates may be a little more */
        return fmin(reading.value, 1);
    else
        source->errors_fault = "is above 1, as a percentage or a count would be";
    return -1;
}

void gtm__symptoms_read(struct gtm__site_table *t, size_t site, struct gtm_signals *signals)
{
    struct gtm__source *source = &t->sources[site];
    int key = source->conf->has_symptom[GTM_SYMPTOM_ERRORS_PER_S] ? GTM_SYMPTOM_ERRORS_PER_S
                                                                  : GTM_SYMPTOM_ERRORS;
    source->errors_fault = NULL;
    source->failed_per_s = 0;
    source->has_errors = symptom_signal(t->survey->intent, source->conf, key) >= 0;
    source->errors = read_symptom(t, site, key, signals);
    source->latency_ms = read_symptom(t, site, GTM_SYMPTOM_LATENCY_MS, signals);
}

static void fill_if_unknown(double *figure, double other)
{
    *figure = *figure < 0 ? other : *figure;
}

void gtm__symptoms_fill_signs(void *ctx, const struct gtm_facts *facts, size_t pool, size_t region,
                              struct policy_region_signs *to)
{
    const struct gtm_capacity *c = ctx;
    const struct gtm__site_table *t = &c->table;
    long i =
        t->survey && t->survey->intent == facts->intent ? gtm__site_index(t, pool, region) : -1;
    if (i < 0)
        return;
    const struct gtm__source *source = &t->sources[i];
    const struct policy_report *report = &t->states[i].report, *total = &t->states[i].input.total;
    if (report->reporting > 0) {
        fill_if_unknown(&to->requests_per_s, report->requests_per_s);
        fill_if_unknown(&to->utilisation, report->utilisation);
        fill_if_unknown(&to->errors, report->errors);
        fill_if_unknown(&to->latency_ms, report->latency_ms);
    }
    if (source->conf) {
        to->requests_per_s = total->reporting > 0 ? total->requests_per_s : -1;
        if (to->requests_per_s >= 0)
            to->requests_per_s = fmax(to->requests_per_s, source->failed_per_s);
        to->utilisation = total->reporting > 0 ? total->utilisation : -1;
        to->errors = source->errors >= 0 ? source->errors : to->errors;
        to->errors_expected |= source->has_errors;
        to->latency_ms = source->latency_ms >= 0 ? source->latency_ms : to->latency_ms;
        to->figures_ms = (uint64_t)gtm_max(
            (int64_t)to->figures_ms,
            (int64_t)(source->delay_ms ? source->delay_ms : t->states[i].source.late_ms / 2));
    }
    if (!gtm_intent_surveyed(facts->intent))
        return;
    double capacity = t->survey->all->sites[i].capacity[POLICY_HOT];
    if (capacity > 0 && to->requests_per_s >= 0)
        fill_if_unknown(&to->utilisation, to->requests_per_s / capacity);
    to->queries_per_s = t->queries_known ? source->queries_per_s : -1;
}

/* A policy without an order of regions counts for all regions of its pool. */
void gtm__symptoms_count_queries(struct gtm__site_table *t, const struct gtm_picture *picture)
{
    const struct gtm_intent *intent = t->survey->intent;
    t->queries_known = picture && picture->intent == intent;
    for (size_t i = 0; i < t->survey->all->sites_count; i++)
        t->sources[i].queries_per_s = 0;
    for (size_t i = 0; t->queries_known && i < picture->asking_count; i++) {
        const struct gtm_asking *a = &picture->asking[i];
        const struct gtm_policy *policy = &intent->policies[a->policy];
        bool ordered = a->lists_count > 0 && a->lists[0].count > 0;
        size_t r = ordered ? a->lists[0].region[0] : 0, end = ordered ? r + 1 : SIZE_MAX;
        for (; policy->has_pool && r < end && r < intent->regions_count; r++) {
            long site = gtm__site_index(t, policy->pool, r);
            if (site >= 0)
                t->sources[site].queries_per_s += a->per_s;
        }
    }
}

void gtm__symptoms_problems(const struct gtm__site_table *t, struct gtm_problem_list *list)
{
    for (size_t i = 0; t->survey && i < t->survey->all->sites_count; i++) {
        const struct policy_site *site = &t->survey->all->sites[i];
        char subject[2 * GTM_NAME_MAX + 8];
        if (!t->sources[i].errors_fault)
            continue;
        snprintf(subject, sizeof(subject), "pool/%s/%s", t->survey->intent->pools[site->pool].name,
                 t->survey->intent->regions[site->region].name);
        gtm_problem_add(list,
                        &(struct gtm_problem){GTM_PROBLEM_WARNING, "ErrorRateUnknown", subject,
                                              "gtmctl signal list shows the numbers", 0},
                        "a signal for errors or latency %s, so gtm does not use it",
                        t->sources[i].errors_fault);
    }
}
