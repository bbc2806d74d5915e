/* SPDX-License-Identifier: Apache-2.0
 *
 * The site table: building it for a configuration, carrying its state over from the previous one,
 * and summing this node's own load reports by site. See capacity_int.h.
 */
#include "gtm/base/mem.h"
#include "gtm/capacity/capacity_int.h"
#include "gtm/model/fleet.h"
#include "gtm/model/tables/intent_tables.h"

#include <math.h>

void gtm__site_table_fini(struct gtm__site_table *t)
{
    policy_survey_unref(t->survey);
    gtm_free(t->states);
    gtm_free(t->sources);
    gtm_free(t->own_reports);
    gtm_free(t->written);
    gtm_free(t->has_reports);
    gtm_free(t->has_figures);
    gtm_free(t->leader_needs);
    gtm_free(t->short_since_ms);
    *t = (struct gtm__site_table){.survey = NULL};
}

long gtm__site_index(const struct gtm__site_table *t, size_t pool, size_t region)
{
    const struct policy_services *all = t->survey ? t->survey->all : NULL;
    int i = all ? policy_find_site(all, pool, region) : -1;
    return i < 0 ? -1 : all->services[all->of_pool[pool]].sites - all->sites + i;
}

bool gtm__leader_needs_loads(const struct gtm_intent *intent, size_t pool)
{
    return intent->pools[pool].spill_high >= 0 || intent->pools[pool].autoshift ||
           gtm_pool_reports(intent, &intent->pools[pool], GTM_LOAD_ERRORS);
}

/* --- a new configuration --- */

/* By policy: the longest TTL of a name that asks for it. New; NULL: out of memory. */
static unsigned *longest_ttls(const struct gtm_intent *intent)
{
    unsigned *ttls_s = gtm_intent_name_ttls(intent);
    for (size_t p = 0; ttls_s && p < intent->policies_count; p++) {
        const struct gtm_policy *policy = &intent->policies[p];
        unsigned late_s =
            policy->followed.name ? policy->ttl_s + policy->followed.within_ms / 1000 : 0;
        ttls_s[p] = late_s > ttls_s[p] ? late_s : ttls_s[p];
    }
    return ttls_s;
}

/* Sets each site's lag: users follow an answer after its TTL, and reports count until they are
 * stale. Also notes which services have load reports. */
static void set_lags(struct gtm__site_table *t, const unsigned *ttls_s)
{
    const struct policy_services *all = t->survey->all;
    const struct gtm_intent *intent = all->intent;
    for (size_t s = 0; s < all->count; s++) {
        struct policy_figures *figures = policy_figures_of(t->survey, s);
        uint64_t ttl_ms = 0;
        for (uint32_t a = all->policies_at[s]; a < all->policies_at[s + 1]; a++) {
            uint64_t own_ms = ttls_s[all->policies[a]] * UINT64_C(1000);
            ttl_ms = own_ms > ttl_ms ? own_ms : ttl_ms;
        }
        for (size_t i = 0; i < all->services[s].sites_count; i++) {
            size_t p = all->services[s].sites[i].pool;
            figures[i].lag_ms = ttl_ms + gtm_state_stale_ms(intent, p);
            t->leader_needs[s] = t->leader_needs[s] || gtm__leader_needs_loads(intent, p);
            t->has_reports[s] =
                t->has_reports[s] || gtm_pool_reports(intent, &intent->pools[p], GTM_LOAD_LOAD) ||
                gtm_pool_reports(intent, &intent->pools[p], GTM_LOAD_REQUESTS_PER_S);
        }
    }
}

static void note_figures(struct gtm__site_table *t)
{
    const struct policy_services *all = t->survey->all;
    for (size_t s = 0; s < all->count; s++)
        t->has_figures[s] = t->has_reports[s];
    for (size_t i = 0; i < all->sites_count; i++)
        t->has_figures[all->of_pool[all->sites[i].pool]] |= t->sources[i].conf != NULL;
    for (size_t f = 0; f < all->intent->fleets_count; f++)
        if (all->of_pool[all->intent->fleets[f].pool] >= 0)
            t->has_figures[all->of_pool[all->intent->fleets[f].pool]] = true;
}

static void carry_state(struct policy_site_state *to, const struct policy_site_state *from,
                        bool same_source)
{
    struct policy_source source = to->source;
    *to = *from;
    to->source.verified = source.verified;
    to->source.late_ms = source.late_ms;
    if (same_source)
        return;
    to->source = source;
    to->input = (struct policy_input){.size = -1};
    to->learning = (struct policy_learning){.span = 0};
}

static void carry_sites(struct gtm__site_table *t, const struct gtm__site_table *from)
{
    const struct policy_services *all = t->survey->all;
    const struct gtm_intent *was = from->survey->intent;
    int regions[GTM_REGIONS_MAX];
    for (size_t r = 0; r < all->intent->regions_count; r++)
        regions[r] = gtm_intent_region(was, all->intent->regions[r].name);
    for (size_t i = 0; i < all->sites_count; i++) {
        struct policy_site *site = &all->sites[i];
        int pool = gtm_intent_pool(was, all->intent->pools[site->pool].name);
        long old = pool < 0 || regions[site->region] < 0
                       ? -1
                       : gtm__site_index(from, (size_t)pool, (size_t)regions[site->region]);
        if (old < 0)
            continue;
        uint64_t lag_ms = t->survey->figures[i].lag_ms;
        site->demand = from->survey->all->sites[old].demand;
        site->suspicion = from->survey->all->sites[old].suspicion;
        carry_state(&t->states[i], &from->states[old], gtm__sources_equal(t, i, from, (size_t)old));
        t->survey->figures[i] = from->survey->figures[old];
        t->survey->figures[i].lag_ms = lag_ms;
        t->short_since_ms[all->of_pool[site->pool]] =
            from->short_since_ms[from->survey->all->of_pool[pool]];
    }
}

int gtm__site_table_init(const struct gtm_intent *intent, const struct gtm__site_table *from,
                         struct gtm__site_table *ret)
{
    struct gtm__site_table t = {.survey = policy_survey_new(intent)};
    size_t sites = t.survey ? t.survey->all->sites_count + 1 : 1;
    size_t services = t.survey ? t.survey->all->count + 1 : 1;
    t.states = gtm_calloc(sites, sizeof(*t.states));
    t.sources = gtm_calloc(sites, sizeof(*t.sources));
    t.own_reports = gtm_calloc(sites, sizeof(*t.own_reports));
    t.written = gtm_calloc(sites, sizeof(*t.written));
    t.has_reports = gtm_calloc(services, sizeof(*t.has_reports));
    t.has_figures = gtm_calloc(services, sizeof(*t.has_figures));
    t.leader_needs = gtm_calloc(services, sizeof(*t.leader_needs));
    t.short_since_ms = gtm_calloc(services, sizeof(*t.short_since_ms));
    unsigned *ttls_s = longest_ttls(intent);
    bool allocated = ttls_s && t.survey && t.states && t.sources && t.own_reports && t.written &&
                     t.has_reports && t.has_figures && t.leader_needs && t.short_since_ms;
    if (allocated) {
        set_lags(&t, ttls_s);
        gtm__sources_init(&t);
        note_figures(&t);
    }
    gtm_free(ttls_s);
    if (allocated && from->survey)
        carry_sites(&t, from);
    if (!allocated)
        gtm__site_table_fini(&t);
    *ret = t;
    return allocated ? GTM_OK : GTM_ENOMEM;
}

/* --- own reports --- */

/* Endpoints count by their capacity where all of them have one, else alike. */
struct mean {
    double sum, weight;
};
struct sums {
    double all;
    struct mean requests, utilisation, latency_ms, errors;
};

static double fresh_figure(const struct gtm_endpoint_load *load, enum gtm_load what,
                           uint64_t since_ms)
{
    bool is_fresh =
        load->mono_ms[what] && load->mono_ms[what] >= since_ms && isfinite(load->value[what]);
    return is_fresh ? load->value[what] : -1;
}

static void add_to_mean(struct mean *mean, double sum, double weight)
{
    mean->sum += sum >= 0 ? sum : 0;
    mean->weight += sum >= 0 ? weight : 0;
}

static void add_endpoint(struct sums *to, const struct gtm_endpoint_load *load, double weight,
                         uint64_t since_ms)
{
    double used = fresh_figure(load, GTM_LOAD_LOAD, since_ms);
    double requests = fresh_figure(load, GTM_LOAD_REQUESTS_PER_S, since_ms);
    to->all += weight;
    add_to_mean(&to->requests, requests, weight);
    add_to_mean(&to->utilisation, used * weight, weight);
    add_to_mean(&to->latency_ms, fresh_figure(load, GTM_LOAD_LATENCY_MS, since_ms) * weight,
                weight);
    add_to_mean(&to->errors, fresh_figure(load, GTM_LOAD_ERRORS, since_ms) * weight, weight);
}

static float mean_of(const struct mean *mean, double times)
{
    return mean->weight > 0 ? (float)fmin(mean->sum / mean->weight * times, 1e15) : -1;
}

static void sum_pool(const struct gtm_facts *facts, size_t p, uint64_t now_ms,
                     struct sums *by_region)
{
    const struct gtm_pool *pool = &facts->intent->pools[p];
    uint64_t stale_ms = gtm_state_stale_ms(facts->intent, p);
    bool by_capacity = true;
    for (size_t e = 0; e < pool->endpoints_count; e++) {
        by_region[pool->endpoints[e].region] = (struct sums){.all = 0};
        by_capacity = by_capacity && pool->endpoints[e].capacity_requests_per_s > 0;
    }
    for (size_t e = 0; e < pool->endpoints_count; e++) {
        const struct gtm_endpoint *endpoint = &pool->endpoints[e];
        if (gtm_facts_endpoint_serves(facts, p, e))
            add_endpoint(&by_region[endpoint->region], &facts->loads[facts->base[p] + e],
                         by_capacity ? endpoint->capacity_requests_per_s : 1,
                         now_ms > stale_ms ? now_ms - stale_ms : 0);
    }
}

void gtm__sum_own_reports(struct gtm__site_table *t, size_t service, const struct gtm_facts *facts,
                          uint64_t now_ms)
{
    const struct policy_service *s = &t->survey->all->services[service];
    struct policy_report *own = t->own_reports + (s->sites - t->survey->all->sites);
    struct sums by_region[GTM_REGIONS_MAX];
    for (size_t i = 0; i < s->sites_count; i++) {
        if (i == 0 || s->sites[i].pool != s->sites[i - 1].pool)
            sum_pool(facts, s->sites[i].pool, now_ms, by_region);
        const struct sums *sums = &by_region[s->sites[i].region];
        double reporting = fmax(sums->requests.weight, sums->utilisation.weight);
        own[i] =
            (struct policy_report){.reporting = reporting > 0 ? (float)(reporting / sums->all) : 0,
                                   .requests_per_s = mean_of(&sums->requests, sums->all),
                                   .utilisation = mean_of(&sums->utilisation, 1),
                                   .latency_ms = mean_of(&sums->latency_ms, 1),
                                   .errors = mean_of(&sums->errors, 1)};
    }
}
