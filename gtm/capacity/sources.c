/* SPDX-License-Identifier: Apache-2.0
 *
 * The entries of capacity.load by site, and their signals. Each node reads them by itself, so that
 * it can rebalance users without etcd. See capacity_int.h.
 */
#include "gtm/base/num.h"
#include "gtm/capacity/capacity_int.h"
#include "gtm/model/fleet.h"

#include <math.h>
#include <string.h>

#define FIGURE_MAX 1e12

static double smallest_type(const struct gtm_intent *intent, size_t pool)
{
    double size = -1;
    for (size_t f = 0; f < intent->fleets_count; f++) {
        const struct gtm_fleet *fleet = &intent->fleets[f];
        double smallest = fleet->pool == pool ? gtm_fleet_smallest_units(fleet) : -1;
        if (smallest > 0 && (size < 0 || smallest < size))
            size = smallest;
    }
    return size;
}

static void init_site(struct gtm__site_table *t, size_t i)
{
    const struct gtm_load_source *conf = t->sources[i].conf;
    struct policy_source *to = &t->states[i].source;
    int64_t late_ms = 0;
    *to = (struct policy_source){.per_replica = conf->per_replica, .verified = conf->verified};
    for (int key = 0; key < GTM_FIGURE_KEYS; key++) {
        if (!conf->has_signal[key])
            continue;
        const struct gtm_signal *signal = &t->survey->intent->signals[conf->signal[key]];
        late_ms = gtm_max(late_ms, signal->interval_ms + gtm_signal_oldest_ms(signal));
        to->named[key % GTM_FIGURES] = true;
        to->value[key % GTM_FIGURES] = -1;
        to->fault = POLICY_SUSPECT_NO_SIGNAL;
    }
    to->late_ms = (uint64_t)late_ms;
    t->survey->figures[i].lag_ms += to->late_ms;
}

void gtm__sources_init(struct gtm__site_table *t)
{
    const struct policy_services *all = t->survey->all;
    for (size_t n = 0; n < all->intent->capacity.load_count; n++) {
        const struct gtm_load_source *conf = &all->intent->capacity.load[n];
        if (all->of_pool[conf->pool] < 0)
            continue;
        const struct policy_service *s = &all->services[all->of_pool[conf->pool]];
        struct gtm__source *sources = t->sources + (s->sites - all->sites);
        struct gtm__source source = {.conf = conf,
                                     .type_size = smallest_type(all->intent, conf->pool),
                                     .errors = -1,
                                     .latency_ms = -1};
        size_t end = policy_first_site_from(s, conf->pool + 1, 0);
        for (size_t i = policy_first_site_from(s, conf->pool, 0); i < end; i++)
            if (gtm_load_source_wins(conf, s->sites[i].region, sources[i].conf != NULL))
                sources[i] = source;
    }
    for (size_t i = 0; i < all->sites_count; i++)
        if (t->sources[i].conf)
            init_site(t, i);
}

/* Returns the query or name that identifies a figure's signal; "" if the figure has none. */
static const char *signal_identity(const struct gtm__site_table *t, size_t site, int key)
{
    const struct gtm_load_source *conf = t->sources[site].conf;
    if (!conf || !conf->has_signal[key])
        return "";
    const struct gtm_signal *signal = &t->survey->intent->signals[conf->signal[key]];
    return signal->query ? signal->query : signal->name;
}

bool gtm__sources_equal(const struct gtm__site_table *a, size_t a_site,
                        const struct gtm__site_table *b, size_t b_site)
{
    for (int key = 0; key < GTM_FIGURE_KEYS; key++)
        if (strcmp(signal_identity(a, a_site, key), signal_identity(b, b_site, key)) != 0)
            return false;
    return a->states[a_site].source.per_replica == b->states[b_site].source.per_replica;
}

static void read_site(const struct gtm_load_source *conf, int region, struct gtm_signals *signals,
                      struct policy_source *to, bool *ret_late)
{
    enum policy_suspicion was = to->fault;
    to->fault = POLICY_PLAUSIBLE;
    for (int key = 0; key < GTM_FIGURE_KEYS; key++) {
        struct gtm_signal_reading reading;
        double *value = &to->value[key % GTM_FIGURES];
        if (!conf->has_signal[key])
            continue;
        gtm_signals_read(signals, conf->signal[key], region, false, &reading);
        *ret_late |= reading.late;
        if (reading.waiting && was == POLICY_PLAUSIBLE) /* each apply asks all signals again */
            continue;
        if (reading.value >= 0 && (reading.regional || !gtm_figure_needs_region(conf, key))) {
            *value = fmin(gtm_figure_value(key, reading.value), FIGURE_MAX);
            continue;
        }
        to->fault = reading.value < 0 ? POLICY_SUSPECT_NO_SIGNAL : POLICY_SUSPECT_NO_REGION;
        /* The last size stays for rebalancing: Prometheus may be lost together with a region. */
        if (key != GTM_FIGURE_CAPACITY && key != GTM_FIGURE_REPLICAS)
            *value = -1;
    }
}

void gtm__sources_read(struct gtm__site_table *t, struct gtm_signals *signals)
{
    const struct policy_services *all = t->survey->all;
    for (size_t i = 0; i < all->sites_count; i++) {
        struct policy_source *to = &t->states[i].source;
        t->survey->figures[i].late = false;
        if (t->sources[i].conf && all->sites[i].serves)
            read_site(t->sources[i].conf, all->sites[i].region, signals, to,
                      &t->survey->figures[i].late);
        else /* a region that is down has no series, and that is no fault of the signal */
            to->value[GTM_FIGURE_REQUESTS_PER_S] = to->value[GTM_FIGURE_UTILISATION] = -1;
        if (t->sources[i].conf)
            gtm__symptoms_read(t, i, signals);
    }
}

bool gtm__sources_supply(const struct gtm__site_table *t, size_t site, struct policy_supply *ret)
{
    const struct policy_source *source = &t->states[site].source;
    *ret = (struct policy_supply){.per_replica = t->sources[site].type_size,
                                  .replicas = {source->value[GTM_FIGURE_REPLICAS], -1, -1}};
    return source->named[GTM_FIGURE_REPLICAS] && ret->replicas[POLICY_HOT] >= 0;
}
