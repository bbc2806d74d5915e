/* SPDX-License-Identifier: Apache-2.0
 *
 * The requests that each region serves now, pool by pool, from capacity.load or from load reports.
 * A survey cannot tell this, since it ignores the regions that are drained. See capacity.h.
 */
#include "gtm/base/mem.h"
#include "gtm/base/num.h"
#include "gtm/base/utf8.h"
#include "gtm/capacity/capacity_int.h"

#include <stdio.h>

#define SKEW_MS 500 /* between clocks; a figure from further ahead would never seem to age */

struct walk {
    struct gtm_capacity *c;
    const struct gtm_facts *facts;
    struct gtm_measured *regions;
    size_t *first, *next; /* the entries of capacity.load, chained by pool: index + 1, or 0 */
    size_t *visited;      /* by region: the last pool that was visited there, + 1 */
    bool *counted;        /* [signal * regions + region]: pools may share a signal */
};

/* `why` names the first gap, but a source that fails comes before a pool that has none. */
static GTM_PRINTF(3, 4) void add_gap(struct gtm_measured *to, bool has_source, const char *fmt, ...)
{
    va_list args;
    va_start(args, fmt);
    if (!to->missing && (has_source || !to->unmeasured))
        gtm_utf8_vformat(to->why, sizeof(to->why), fmt, args);
    va_end(args);
    to->missing += has_source;
    to->unmeasured += !has_source;
}

static void add_rate(struct gtm_measured *to, double requests_per_s, int64_t age_ms)
{
    to->known++;
    to->requests_per_s += requests_per_s;
    to->age_ms = gtm_max(to->age_ms, age_ms);
}

static const struct gtm_load_source *source_of(const struct walk *w, size_t pool, unsigned region)
{
    const struct gtm_load_source *all = w->facts->intent->capacity.load, *found = NULL;
    for (size_t n = w->first[pool]; n; n = w->next[n - 1])
        if (gtm_load_source_wins(&all[n - 1], region, found != NULL))
            found = &all[n - 1];
    return found;
}

/* Negative: unknown. */
static double replicas_of(const struct walk *w, const struct gtm_load_source *source,
                          unsigned region)
{
    struct gtm_signal_reading reading = {
        .value = gtm_capacity_ready_replicas(w->c, source->pool, region)};
    if (reading.value < 0 && source->has_signal[GTM_FIGURE_REPLICAS])
        gtm_signals_peek(GTM_MODULE(w->c->host, signals), source->signal[GTM_FIGURE_REPLICAS],
                         (int)region, &reading);
    return reading.value;
}

static void add_signal(struct walk *w, const struct gtm_load_source *source, int key,
                       unsigned region)
{
    const struct gtm_intent *intent = w->facts->intent;
    const char *name = intent->signals[source->signal[key]].name;
    bool *counted = &w->counted[source->signal[key] * intent->regions_count + region];
    struct gtm_measured *to = &w->regions[region];
    struct gtm_signal_reading reading;
    if (*counted && !source->per_replica)
        return;
    *counted = true;
    gtm_signals_peek(GTM_MODULE(w->c->host, signals), source->signal[key], (int)region, &reading);
    double times = source->per_replica && reading.value > 0 ? replicas_of(w, source, region) : 1;
    int64_t age_ms = gtm_wall_ms(w->c->host->common) - reading.since_ms;
    if (reading.value < 0) {
        add_gap(to, true, "signal %s is unknown: %s", name, reading.why);
    } else if (!reading.regional && gtm_figure_needs_region(source, key)) {
        add_gap(to, true, "signal %s has one number for all regions, and none for this one", name);
    } else if (age_ms < -SKEW_MS) {
        add_gap(to, true, "signal %s has a time in the future: check the clocks", name);
    } else if (times <= 0) {
        add_gap(to, true, "signal %s is per replica, and no ready replica is known", name);
    } else {
        add_rate(to, gtm_figure_value(key, reading.value) * times, age_ms);
        to->in_progress += reading.in_progress;
        if (!to->why[0])
            snprintf(to->why, sizeof(to->why), "%s", reading.why);
    }
}

/* Monitors may look for figures that never come, so only a report shows that there is a source. */
static void add_report(struct walk *w, size_t p, size_t e)
{
    const struct gtm_intent *intent = w->facts->intent;
    const struct gtm_pool *pool = &intent->pools[p];
    const struct gtm_endpoint_load *load = &w->facts->loads[w->facts->base[p] + e];
    struct gtm_measured *to = &w->regions[pool->endpoints[e].region];
    uint64_t at_ms = load->mono_ms[GTM_LOAD_REQUESTS_PER_S];
    int64_t now_ms = (int64_t)gtm_mono_ms(w->c->host->clock), age_ms = now_ms - (int64_t)at_ms;
    int64_t stale_ms = (int64_t)gtm_state_stale_ms(intent, p);
    if (at_ms && age_ms <= stale_ms)
        add_rate(to, load->value[GTM_LOAD_REQUESTS_PER_S], age_ms);
    else if (at_ms)
        add_gap(to, true, "this node has no recent load report from %s/%s", pool->name,
                pool->endpoints[e].name);
    else
        add_gap(
            to, false,
            "%s/%s has no signal in capacity.load, and has reported no request rate to this node",
            pool->name, pool->endpoints[e].name);
}

static double reported_connections(const struct walk *w, size_t p, size_t e)
{
    const struct gtm_endpoint_load *load = &w->facts->loads[w->facts->base[p] + e];
    uint64_t at_ms = load->mono_ms[GTM_LOAD_CONNECTIONS];
    bool fresh =
        at_ms && gtm_mono_ms(w->c->host->clock) <= at_ms + gtm_state_stale_ms(w->facts->intent, p);
    return fresh ? load->value[GTM_LOAD_CONNECTIONS] : 0;
}

static void add_pool(struct walk *w, size_t p)
{
    const struct gtm_pool *pool = &w->facts->intent->pools[p];
    for (size_t e = 0; e < pool->endpoints_count; e++) {
        unsigned region = pool->endpoints[e].region;
        const struct gtm_load_source *source = source_of(w, p, region);
        int key = source ? gtm_load_source_key(source, GTM_FIGURE_REQUESTS_PER_S) : -1;
        /* HAProxy counts them itself, and without the idle ones that it keeps to its servers. */
        if (key < 0 || !w->facts->intent->signals[source->signal[key]].has_haproxy)
            w->regions[region].in_progress += reported_connections(w, p, e);
        if (key >= 0 && w->visited[region] != p + 1)
            add_signal(w, source, key, region);
        else if (key < 0 && source && source->per_replica)
            add_gap(&w->regions[region], false,
                    "the load reports of pool %s cover only one of its replicas", pool->name);
        else if (key < 0 && pool->endpoints[e].resolved)
            add_gap(&w->regions[region], false,
                    "%s/%s has no signal in capacity.load, and a load report covers only one of "
                    "its addresses",
                    pool->name, pool->endpoints[e].name);
        else if (key < 0)
            add_report(w, p, e);
        w->visited[region] = p + 1;
    }
}

struct gtm_measured *gtm_capacity_measure(struct gtm_capacity *c, const struct gtm_facts *facts)
{
    if (!c || !facts || facts->intent != c->host->now->intent || !GTM_MODULE(c->host, signals))
        return NULL;
    const struct gtm_intent *intent = facts->intent;
    struct walk w = {
        .c = c,
        .facts = facts,
        .regions = gtm_calloc(intent->regions_count + 1, sizeof(*w.regions)),
        .first = gtm_calloc(intent->pools_count + 1, sizeof(*w.first)),
        .next = gtm_calloc(intent->capacity.load_count + 1, sizeof(*w.next)),
        .visited = gtm_calloc(intent->regions_count + 1, sizeof(*w.visited)),
        .counted = gtm_calloc(intent->signals_count * intent->regions_count + 1, sizeof(bool))};
    bool allocated = w.regions && w.first && w.next && w.visited && w.counted;
    for (size_t n = intent->capacity.load_count; allocated && n > 0; n--) {
        size_t pool = intent->capacity.load[n - 1].pool;
        w.next[n - 1] = w.first[pool];
        w.first[pool] = n;
    }
    for (size_t p = 0; allocated && p < intent->pools_count; p++)
        add_pool(&w, p);
    gtm_free(w.first);
    gtm_free(w.next);
    gtm_free(w.visited);
    gtm_free(w.counted);
    if (!allocated)
        gtm_free(w.regions);
    return allocated ? w.regions : NULL;
}
