/* SPDX-License-Identifier: Apache-2.0
 *
 * The capacity module's life cycle, its update in each second, its surveys, and its answers to
 * gtm/traffic/state. See capacity.h.
 */
#include "gtm/base/log.h"
#include "gtm/base/loop.h"
#include "gtm/base/mem.h"
#include "gtm/capacity/capacity_int.h"
#include "gtm/capacity/load_doc.h"

#include <stdlib.h>
#include <string.h>

#define HEARD_ENOUGH 0.5F /* of a site's endpoints: the rest is taken to be like them */
#define CROWDS_MS    5000u
#define SMALL_SITES  16 /* a survey of so few is not worth another thread */
#define REST_TIMES   5  /* after a large survey, the pause is so many times its duration */

/* --- the sites of the active configuration --- */

static bool is_wanted(const struct gtm_capacity *c, const struct gtm_intent *intent)
{
    bool spills = false; /* the leader may get no load report itself */
    for (size_t p = 0; c->loads && !spills && p < intent->pools_count; p++)
        spills = gtm__leader_needs_loads(intent, p);
    return spills || gtm_intent_surveyed(intent);
}

/* Rebuilds the site table for a new configuration. Returns NULL if there is no table. */
static const struct gtm_facts *follow_intent(struct gtm_capacity *c)
{
    const struct gtm_facts *facts = gtm_state_facts(c->opts.state);
    struct gtm__world next = {.survey = NULL};
    if (!facts || (c->world.survey && c->world.survey->intent == facts->intent))
        return facts;
    if (is_wanted(c, facts->intent) && gtm__world_make(facts->intent, &c->world, &next)) {
        gtm_log0(GTM_LOG_WARN, "capacity", "out of memory: nothing is known of room; trying again");
        return NULL;
    }
    if (!c->world.survey && !next.survey)
        return NULL;
    if (!c->world.survey)
        c->began_ms = gtm_mono_ms(c->host->clock);
    gtm__world_fini(&c->world);
    c->world = next;
    c->crowds_ms = c->published = 0;
    gtm__loads_again(c->loads);
    return next.survey ? facts : NULL;
}

static void split_in_force(const struct gtm_facts *facts, const struct policy_service *s,
                           struct policy_split *ret)
{
    for (size_t i = 0; i < s->sites_count; i++)
        ret->shed[i] =
            (uint16_t)gtm_states_shed(facts->states, s->sites[i].pool, s->sites[i].region);
    for (size_t t = 0; t < GTM_SHED_TIERS_MAX; t++)
        ret->away[t] = (uint16_t)policy_turned_away(facts->intent, facts->states, t);
}

static void look(const struct gtm_facts *facts, struct policy_service *s)
{
    policy_service_look(facts->intent, facts->states, NULL, s);
    for (struct policy_site *site = s->sites; site < s->sites + s->sites_count; site++) {
        site->least_shed = gtm_facts_least_shed(facts, site->pool, site->region);
        if (!site->least_shed && facts->practised.errors && !facts->practised.coming_home)
            site->least_shed = gtm_facts_practised_shed(facts, site->pool, site->region);
    }
}

static void step(struct gtm_capacity *c, const struct gtm_facts *facts)
{
    struct policy_survey *survey = c->world.survey;
    uint64_t now_ms = gtm_mono_ms(c->host->clock) + 1;
    struct policy_split split;
    for (size_t n = 0; n < survey->all->count; n++) {
        struct policy_service *s = &survey->all->services[n];
        struct policy_site_memory *memory = c->world.memory + (s->sites - survey->all->sites);
        look(facts, s);
        for (size_t i = 0; i < s->sites_count; i++)
            memory[i].has_supply =
                (c->supply && c->supply(c->supply_ctx, s->sites[i].pool, s->sites[i].region,
                                        &memory[i].supply)) ||
                gtm__sources_supply(&c->world, (size_t)(memory - c->world.memory) + i,
                                    &memory[i].supply);
        split_in_force(facts, s, &split);
        policy_demand_step(s, policy_figures_of(survey, n), memory, &split, now_ms);
    }
    survey->at_ms = gtm_wall_ms(c->host->clock);
    c->published = gtm_state_published(c->opts.state) + 1;
}

static void hear(struct gtm_capacity *c, const struct gtm_facts *facts)
{
    struct gtm__world *w = &c->world;
    const struct policy_services *all = w->survey->all;
    bool needed = gtm_intent_surveyed(facts->intent);
    for (size_t s = 0; s < all->count; s++)
        if (w->reports[s] && (needed || w->spills[s]))
            gtm__world_sum(w, s, facts, gtm_mono_ms(c->host->clock));
    for (size_t i = 0; i < all->sites_count; i++)
        w->memory[i].report = w->own[i];
    gtm__loads_merge(c->loads);
    if (facts->intent == c->host->now->intent)
        gtm__sources_read(w, GTM_MODULE(c->host, signals));
    for (size_t i = 0; i < all->sites_count; i++)
        if (w->memory[i].report.heard < HEARD_ENOUGH)
            w->memory[i].report.heard = 0;
}

/* --- cohorts: users with the same order of sites --- */

struct asking {
    int32_t service;
    struct policy_askers askers;
};

static int by_service(const void *a, const void *b)
{
    return ((const struct asking *)a)->service - ((const struct asking *)b)->service;
}

static void any_pool(void *ctx, unsigned pool)
{
    *(unsigned *)ctx = pool;
}

/* A service without recent DNS queries keeps its cohorts. So do all when memory runs out. */
static void count_crowds(struct gtm_capacity *c, const struct gtm_picture *picture)
{
    struct policy_services *all = c->world.survey->all;
    size_t count = picture->asking_count;
    struct asking *list = gtm_calloc(count + 1, sizeof(*list));
    struct policy_askers *askers = gtm_calloc(count + 1, sizeof(*askers));
    for (size_t i = 0; list && i < count; i++) {
        const struct gtm_asking *a = &picture->asking[i];
        unsigned pool = 0;
        policy_pools(all->intent, a->policy, any_pool, &pool);
        list[i] =
            (struct asking){all->of_pool[pool], {a->policy, a->per_s, a->lists_count, a->lists}};
    }
    if (list)
        qsort(list, count, sizeof(*list), by_service);
    for (size_t first = 0, end = 0; list && askers && first < count; first = end) {
        for (; end < count && list[end].service == list[first].service; end++)
            askers[end] = list[end].askers;
        if (list[first].service >= 0 &&
            policy_services_crowds(all, (size_t)list[first].service, askers + first, end - first))
            break;
    }
    gtm_free(list);
    gtm_free(askers);
}

/* --- surveys --- */

/* Computes a survey's losses. It may outlive the module. */
struct gtm__survey_job {
    struct gtm_capacity *c; /* NULL: the module has stopped */
    struct policy_survey *survey;
    uint64_t began_ms;
    int code;
};

static void work(void *arg)
{
    struct gtm__survey_job *job = arg;
    job->code = policy_survey_losses(job->survey);
}

static void note_short(struct gtm_capacity *c, const struct policy_survey *survey)
{
    const struct policy_loss_row *row = survey->losses, *end = row + survey->losses_count;
    for (size_t s = 0; s < survey->all->count; s++) {
        int64_t *since_ms = &c->world.short_ms[s];
        bool is = false;
        for (; row < end && row->service == s; row++)
            is = is || policy_row_covered(row) == POLICY_SHORT;
        *since_ms = !is ? 0 : *since_ms ? *since_ms : survey->at_ms;
    }
}

static void worked(void *arg)
{
    struct gtm__survey_job *job = arg;
    struct gtm_capacity *c = job->c;
    if (c) {
        uint64_t now_ms = gtm_mono_ms(c->host->clock);
        c->job = NULL;
        c->rest_until_ms = now_ms + (now_ms - job->began_ms) * REST_TIMES;
        policy_survey_unref(c->done);
        c->done = job->code == GTM_OK ? policy_survey_ref(job->survey) : NULL;
        if (c->done && c->world.survey && c->world.survey->intent == c->done->intent)
            note_short(c, c->done);
    }
    policy_survey_unref(job->survey);
    gtm_free(job);
}

static void survey(struct gtm_capacity *c)
{
    uint64_t now_ms = gtm_mono_ms(c->host->clock);
    bool small = c->world.survey->all->sites_count <= SMALL_SITES;
    if (c->job || (!small && now_ms < c->rest_until_ms))
        return;
    struct gtm__survey_job *job = gtm_malloc(sizeof(*job));
    if (!job)
        return;
    *job = (struct gtm__survey_job){c, policy_survey_copy(c->world.survey), now_ms, GTM_ENOMEM};
    c->job = job;
    if (job->survey && small)
        work(job);
    if (!job->survey || small || gtm_loop_work_sure(c->host->loop, work, worked, job))
        worked(job);
}

static void on_second(void *self)
{
    struct gtm_capacity *c = self;
    const struct gtm_facts *facts = follow_intent(c);
    uint64_t now_ms = gtm_mono_ms(c->host->clock);
    if (facts)
        hear(c, facts);
    gtm__loads_tell(c->loads);
    if (!facts || !gtm_intent_surveyed(facts->intent))
        return;
    const struct gtm_picture *picture = gtm_users_now(c->opts.users);
    gtm__symptoms_count_queries(&c->world, picture);
    if (picture && picture->intent == facts->intent && picture->asking_count > 0 &&
        (!c->crowds_ms || now_ms - c->crowds_ms >= CROWDS_MS)) {
        count_crowds(c, picture);
        c->crowds_ms = now_ms;
    }
    step(c, facts);
    survey(c);
}

const struct policy_survey *gtm_capacity_now(struct gtm_capacity *c)
{
    const struct gtm_facts *facts = c ? follow_intent(c) : NULL;
    if (!facts || !gtm_intent_surveyed(facts->intent))
        return NULL;
    if (c->published != gtm_state_published(c->opts.state) + 1)
        step(c, facts);
    return c->world.survey;
}

struct policy_survey *gtm_capacity_survey(struct gtm_capacity *c)
{
    const struct policy_survey *now = gtm_capacity_now(c);
    if (now && (!c->done || c->done->intent != now->intent || c->done->at_ms != now->at_ms))
        survey(c);
    return now ? c->done : NULL;
}

/* --- callbacks for gtm/traffic/state --- */

static const struct policy_service *service_by(void *ctx, const struct gtm_facts *facts,
                                               size_t pool)
{
    struct gtm_capacity *c = ctx;
    if (!gtm_intent_survives(facts->intent) || !c->host->begun(c->host->ctx) || !follow_intent(c) ||
        c->world.survey->intent != facts->intent)
        return NULL;
    const struct policy_survey *survey = c->world.survey;
    int32_t n = survey->all->of_pool[pool];
    if (n < 0 || survey->all->services[n].sites_count == 0)
        return NULL;
    const struct policy_service *s = &survey->all->services[n];
    const struct policy_site_memory *memory = c->world.memory + (s->sites - survey->all->sites);
    struct policy_figures figures[POLICY_SITES_MAX];
    memcpy(c->asked_sites, s->sites, s->sites_count * sizeof(*s->sites));
    memcpy(figures, policy_figures_of(survey, (size_t)n), s->sites_count * sizeof(*figures));
    c->asked = (struct policy_service){c->asked_sites, s->sites_count, s->crowds, s->crowds_count};
    look(facts, &c->asked);
    policy_demand_room(&c->asked, figures, memory);
    policy_demand_lost(&c->asked, memory);
    return &c->asked;
}

static double utilisation_by(void *ctx, const struct gtm_facts *facts, size_t pool, size_t region)
{
    const struct gtm__world *w = &((const struct gtm_capacity *)ctx)->world;
    long i =
        w->survey && w->survey->intent == facts->intent ? gtm__world_site(w, pool, region) : -1;
    if (i < 0 || w->memory[i].report.heard <= 0)
        return -1;
    const struct policy_report *report = &w->memory[i].report;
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
    gtm__world_fini(&c->world);
    policy_survey_unref(c->done);
    gtm_free(c);
}

void gtm_capacity_supply(struct gtm_capacity *c, gtm_supply_fn *supply, void *ctx)
{
    c->supply = supply;
    c->supply_ctx = ctx;
}

double gtm_capacity_ready(const struct gtm_capacity *c, size_t pool, size_t region)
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
    gtm_state_advise(opts->state, &(struct gtm_state_advisor){service_by, utilisation_by,
                                                              gtm__symptoms_signs, c});
    return c;
}

const struct gtm_module gtm_capacity_module = {
    .second = on_second,
    .problems = gtm__capacity_problems,
    .metrics = gtm__capacity_metrics,
    .stop = destroy,
};
