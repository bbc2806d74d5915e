/* SPDX-License-Identifier: Apache-2.0
 *
 * The capacity module's life cycle, its update in each second, its surveys, and its answers to
 * gtm/traffic/state. See capacity.h.
 */
#include "gtm/base/log.h"
#include "gtm/base/loop.h"
#include "gtm/base/mem.h"
#include "gtm/capacity/capacity_int.h"

#include <stdlib.h>
#include <string.h>

#define REPORTING_MIN 0.5F /* of a site's endpoints: the rest is taken to be like them */
#define COHORTS_MS    5000u
#define QUIET_MS      10000u
#define SMALL_SITES   16 /* a survey of so few is not worth another thread */
#define REST_FACTOR   5  /* after a large survey, the pause is so many times its duration */

/* --- the sites of the active configuration --- */

static bool needs_site_table(const struct gtm_capacity *c, const struct gtm_intent *intent)
{
    bool spills = false; /* the leader may get no load report itself */
    for (size_t p = 0; c->loads && !spills && p < intent->pools_count; p++)
        spills = gtm__leader_needs_loads(intent, p);
    return spills || gtm_intent_surveyed(intent);
}

/* Rebuilds the site table for a new configuration. Returns NULL if there is no table. */
static const struct gtm_facts *sync_intent(struct gtm_capacity *c)
{
    const struct gtm_facts *facts = gtm_state_facts(c->opts.state);
    struct gtm__site_table next = {.survey = NULL};
    if (!facts || (c->table.survey && c->table.survey->intent == facts->intent))
        return facts;
    if (needs_site_table(c, facts->intent) &&
        gtm__site_table_init(facts->intent, &c->table, &next)) {
        gtm_log0(GTM_LOG_WARN, "capacity", "out of memory: capacity is unknown; trying again");
        return NULL;
    }
    if (!c->table.survey && !next.survey)
        return NULL;
    if (!c->table.survey)
        c->began_ms = gtm_mono_ms(c->host->clock);
    gtm__site_table_fini(&c->table);
    c->table = next;
    c->cohorts_ms = c->published = 0;
    gtm__loads_reset(c->loads);
    return next.survey ? facts : NULL;
}

static void read_rebalance(const struct gtm_facts *facts, const struct policy_service *s,
                           struct policy_rebalance *ret)
{
    for (size_t i = 0; i < s->sites_count; i++)
        ret->overflow[i] =
            (uint16_t)gtm_states_shed(facts->states, s->sites[i].pool, s->sites[i].region);
    for (size_t t = 0; t < GTM_SHED_TIERS_MAX; t++)
        ret->away[t] = (uint16_t)policy_turned_away(facts->intent, facts->states, t);
}

static void update_site_states(const struct gtm_facts *facts, struct policy_service *s)
{
    unsigned least[GTM_REGIONS_MAX];
    policy_service_refresh(facts->intent, facts->states, s);
    for (struct policy_site *site = s->sites; site < s->sites + s->sites_count; site++) {
        if (site == s->sites || site->pool != site[-1].pool)
            gtm_facts_least_sheds(facts, site->pool, least);
        site->min_overflow = least[site->region];
        if (!site->min_overflow && facts->practised.errors && !facts->practised.coming_home)
            site->min_overflow = gtm_facts_practised_shed(facts, site->pool, site->region);
    }
}

static bool has_changed(const struct gtm_capacity *c, const struct policy_service *s)
{
    for (size_t i = 0; i < s->sites_count; i++)
        if (gtm_state_pool_published(c->opts.state, s->sites[i].pool) >= c->published)
            return true;
    return false;
}

/* Without new figures, a service changes only with its health status, and when demands that an
 * earlier configuration has measured expire. */
static void update_demands(struct gtm_capacity *c, const struct gtm_facts *facts, bool new_figures)
{
    struct policy_survey *survey = c->table.survey;
    uint64_t now_ms = gtm_mono_ms(c->host->clock) + 1;
    struct policy_rebalance rebalance;
    bool all = now_ms - c->all_updated_ms >= QUIET_MS;
    if (all)
        c->all_updated_ms = now_ms;
    for (size_t n = 0; n < survey->all->count; n++) {
        struct policy_service *s = &survey->all->services[n];
        if (!all && !(new_figures && c->table.has_figures[n]) && !has_changed(c, s))
            continue;
        struct policy_site_state *state = c->table.states + (s->sites - survey->all->sites);
        update_site_states(facts, s);
        for (size_t i = 0; i < s->sites_count; i++)
            state[i].has_supply =
                (c->supply && c->supply(c->supply_ctx, s->sites[i].pool, s->sites[i].region,
                                        &state[i].supply)) ||
                gtm__sources_supply(&c->table, (size_t)(state - c->table.states) + i,
                                    &state[i].supply);
        read_rebalance(facts, s, &rebalance);
        policy_demand_step(s, policy_figures_of(survey, n), state, &rebalance, now_ms);
    }
    survey->at_ms = gtm_wall_ms(c->host->clock);
    c->published = gtm_state_published(c->opts.state) + 1;
}

static void collect_loads(struct gtm_capacity *c, const struct gtm_facts *facts)
{
    struct gtm__site_table *t = &c->table;
    const struct policy_services *all = t->survey->all;
    bool needed = gtm_intent_surveyed(facts->intent);
    for (size_t s = 0; s < all->count; s++)
        if (t->has_reports[s] && (needed || t->leader_needs[s]))
            gtm__sum_own_reports(t, s, facts, gtm_mono_ms(c->host->clock));
    for (size_t i = 0; i < all->sites_count; i++)
        t->states[i].report = t->own_reports[i];
    gtm__loads_merge(c->loads);
    if (facts->intent == c->host->now->intent)
        gtm__sources_read(t, GTM_MODULE(c->host, signals));
    for (size_t i = 0; i < all->sites_count; i++)
        if (t->states[i].report.reporting < REPORTING_MIN)
            t->states[i].report.reporting = 0;
}

/* --- cohorts: users with the same order of sites --- */

struct service_rate {
    int32_t service;
    struct policy_class_rate rate;
};

static int by_service(const void *a, const void *b)
{
    return ((const struct service_rate *)a)->service - ((const struct service_rate *)b)->service;
}

static void note_pool(void *ctx, unsigned pool)
{
    *(unsigned *)ctx = pool;
}

/* A service without recent DNS queries keeps its cohorts. So do all when memory runs out. */
static void update_cohorts(struct gtm_capacity *c, const struct gtm_picture *picture)
{
    struct policy_services *all = c->table.survey->all;
    size_t count = picture->asking_count;
    struct service_rate *list = gtm_calloc(count + 1, sizeof(*list));
    struct policy_class_rate *rates = gtm_calloc(count + 1, sizeof(*rates));
    for (size_t i = 0; list && i < count; i++) {
        const struct gtm_asking *a = &picture->asking[i];
        unsigned pool = 0;
        policy_pools(all->intent, a->policy, note_pool, &pool);
        list[i] = (struct service_rate){all->of_pool[pool],
                                        {a->policy, a->per_s, a->lists_count, a->lists}};
    }
    if (list)
        qsort(list, count, sizeof(*list), by_service);
    for (size_t first = 0, end = 0; list && rates && first < count; first = end) {
        for (; end < count && list[end].service == list[first].service; end++)
            rates[end] = list[end].rate;
        if (list[first].service >= 0 &&
            policy_update_cohorts(all, (size_t)list[first].service, rates + first, end - first))
            break;
    }
    gtm_free(list);
    gtm_free(rates);
}

/* --- surveys --- */

/* Computes a survey's losses. It may outlive the module. */
struct gtm__survey_job {
    struct gtm_capacity *c; /* NULL: the module has stopped */
    struct policy_survey *survey;
    uint64_t began_ms;
    int code;
};

static void run_survey(void *arg)
{
    struct gtm__survey_job *job = arg;
    job->code = policy_survey_evaluate(job->survey);
}

static void note_uncovered(struct gtm_capacity *c, const struct policy_survey *survey)
{
    const struct policy_loss_row *row = survey->losses, *end = row + survey->losses_count;
    for (size_t s = 0; s < survey->all->count; s++) {
        int64_t *since_ms = &c->table.short_since_ms[s];
        bool uncovered = false;
        for (; row < end && row->service == s; row++)
            uncovered = uncovered || policy_row_fit(row) == POLICY_SHORT;
        *since_ms = !uncovered ? 0 : *since_ms ? *since_ms : survey->at_ms;
    }
}

static void on_survey_done(void *arg)
{
    struct gtm__survey_job *job = arg;
    struct gtm_capacity *c = job->c;
    if (c) {
        uint64_t now_ms = gtm_mono_ms(c->host->clock);
        c->job = NULL;
        c->rest_until_ms = now_ms + (now_ms - job->began_ms) * REST_FACTOR;
        policy_survey_unref(c->last_survey);
        c->last_survey = job->code == GTM_OK ? policy_survey_ref(job->survey) : NULL;
        if (c->last_survey && c->table.survey && c->table.survey->intent == c->last_survey->intent)
            note_uncovered(c, c->last_survey);
    }
    policy_survey_unref(job->survey);
    gtm_free(job);
}

static void start_survey(struct gtm_capacity *c)
{
    uint64_t now_ms = gtm_mono_ms(c->host->clock);
    bool small = c->table.survey->all->sites_count <= SMALL_SITES;
    if (c->job || (!small && now_ms < c->rest_until_ms))
        return;
    if (c->last_survey && policy_survey_equal(c->last_survey, c->table.survey)) {
        c->last_survey->at_ms = c->table.survey->at_ms;
        return;
    }
    struct gtm__survey_job *job = gtm_malloc(sizeof(*job));
    if (!job)
        return;
    *job = (struct gtm__survey_job){c, policy_survey_copy(c->table.survey), now_ms, GTM_ENOMEM};
    c->job = job;
    if (job->survey && small)
        run_survey(job);
    if (!job->survey || small || gtm_loop_work_sure(c->host->loop, run_survey, on_survey_done, job))
        on_survey_done(job);
}

static void on_second(void *self)
{
    struct gtm_capacity *c = self;
    const struct gtm_facts *facts = sync_intent(c);
    uint64_t now_ms = gtm_mono_ms(c->host->clock);
    if (facts)
        collect_loads(c, facts);
    gtm__loads_publish(c->loads);
    if (!facts || !gtm_intent_surveyed(facts->intent))
        return;
    const struct gtm_picture *picture = gtm_users_now(c->opts.users);
    gtm__symptoms_count_queries(&c->table, picture);
    if (picture && picture->intent == facts->intent && picture->asking_count > 0 &&
        (!c->cohorts_ms || now_ms - c->cohorts_ms >= COHORTS_MS)) {
        update_cohorts(c, picture);
        c->cohorts_ms = now_ms;
    }
    update_demands(c, facts, true);
    start_survey(c);
}

const struct policy_survey *gtm_capacity_now(struct gtm_capacity *c)
{
    const struct gtm_facts *facts = c ? sync_intent(c) : NULL;
    if (!facts || !gtm_intent_surveyed(facts->intent))
        return NULL;
    if (c->published != gtm_state_published(c->opts.state) + 1)
        update_demands(c, facts, false);
    return c->table.survey;
}

struct policy_survey *gtm_capacity_survey(struct gtm_capacity *c)
{
    const struct policy_survey *now = gtm_capacity_now(c);
    if (now && (!c->last_survey || c->last_survey->intent != now->intent ||
                c->last_survey->at_ms != now->at_ms))
        start_survey(c);
    return now ? c->last_survey : NULL;
}

/* --- callbacks for gtm/traffic/state --- */

static const struct policy_service *advise_service(void *ctx, const struct gtm_facts *facts,
                                                   size_t pool)
{
    struct gtm_capacity *c = ctx;
    if (!gtm_intent_survives(facts->intent) || !sync_intent(c) ||
        c->table.survey->intent != facts->intent)
        return NULL;
    const struct policy_survey *survey = c->table.survey;
    int32_t n = survey->all->of_pool[pool];
    if (n < 0 || survey->all->services[n].sites_count == 0)
        return NULL;
    const struct policy_service *s = &survey->all->services[n];
    const struct policy_site_state *state = c->table.states + (s->sites - survey->all->sites);
    struct policy_figures figures[POLICY_SITES_MAX];
    memcpy(c->advised_sites, s->sites, s->sites_count * sizeof(*s->sites));
    memcpy(figures, policy_figures_of(survey, (size_t)n), s->sites_count * sizeof(*figures));
    c->advised =
        (struct policy_service){c->advised_sites, s->sites_count, s->cohorts, s->cohorts_count};
    update_site_states(facts, &c->advised);
    policy_update_capacity(&c->advised, figures, state);
    policy_keep_lost_demand(&c->advised, state);
    return &c->advised;
}

static double advise_utilisation(void *ctx, const struct gtm_facts *facts, size_t pool,
                                 size_t region)
{
    const struct gtm__site_table *t = &((const struct gtm_capacity *)ctx)->table;
    long i =
        t->survey && t->survey->intent == facts->intent ? gtm__site_index(t, pool, region) : -1;
    if (i < 0 || t->states[i].report.reporting <= 0)
        return -1;
    const struct policy_report *report = &t->states[i].report;
    const struct gtm_pool *p = &facts->intent->pools[pool];
    double capacity = 0;
    for (size_t e = 0; report->utilisation < 0 && capacity >= 0 && e < p->endpoints_count; e++)
        if (p->endpoints[e].region == region && gtm_facts_endpoint_serves(facts, pool, e))
            capacity = p->endpoints[e].capacity_requests_per_s < 0
                           ? -1
                           : capacity + p->endpoints[e].capacity_requests_per_s;
    return capacity > 0 && report->requests_per_s >= 0 ? report->requests_per_s / capacity
                                                       : report->utilisation;
}

/* --- life cycle --- */

static void destroy(void *self)
{
    struct gtm_capacity *c = self;
    gtm_state_advise(c->opts.state, NULL);
    if (c->job)
        c->job->c = NULL;
    gtm__loads_free(c->loads);
    gtm__site_table_fini(&c->table);
    policy_survey_unref(c->last_survey);
    gtm_free(c);
}

void gtm_capacity_set_supply(struct gtm_capacity *c, gtm_supply_fn *supply, void *ctx)
{
    c->supply = supply;
    c->supply_ctx = ctx;
}

double gtm_capacity_ready_replicas(const struct gtm_capacity *c, size_t pool, size_t region)
{
    struct policy_supply supply;
    bool known = c->supply && c->supply(c->supply_ctx, pool, region, &supply);
    return known ? supply.replicas[POLICY_HOT] : -1;
}

struct gtm_capacity *gtm_capacity_new(const struct gtm_host *host,
                                      const struct gtm_capacity_opts *opts)
{
    struct gtm_capacity *c = gtm_calloc(1, sizeof(*c));
    if (!c)
        return NULL;
    c->host = host;
    c->opts = *opts;
    c->loads = host->in_cluster ? gtm__loads_new(c) : NULL;
    if (host->in_cluster && !c->loads) {
        gtm_free(c);
        return NULL;
    }
    gtm_state_advise(opts->state, &(struct gtm_state_advisor){advise_service, advise_utilisation,
                                                              gtm__symptoms_fill_signs, c});
    return c;
}

const struct gtm_module gtm_capacity_module = {
    .second = on_second,
    .problems = gtm__capacity_problems,
    .metrics = gtm__capacity_metrics,
    .stop = destroy,
};
