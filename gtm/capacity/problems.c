/* SPDX-License-Identifier: Apache-2.0
 *
 * The problems and metrics of a survey. A service has at most one problem of each kind.
 */
#include "gtm/base/mem.h"
#include "gtm/capacity/capacity_int.h"

#include <math.h>
#include <stdio.h>

#define GRACE_MS      60000u /* for the first reports */
#define METRICS_SITES 10000

struct service_ctx {
    struct gtm_problem_list *list;
    const struct policy_survey *survey;
    size_t service;
    char subject[GTM_NAME_MAX + 8];
};

static const char *region_name(const struct service_ctx *ctx, size_t site)
{
    return ctx->survey->intent->regions[ctx->survey->all->services[ctx->service].sites[site].region]
        .name;
}

static void report_overload(const struct service_ctx *ctx)
{
    const struct policy_loss_row *row = &ctx->survey->present[ctx->service];
    if (row->fit[POLICY_HOT] != POLICY_SHORT || row->fullest < 0 ||
        policy_service_is_whole(&ctx->survey->all->services[ctx->service]))
        return;
    gtm_problem_add(
        ctx->list,
        &(struct gtm_problem){GTM_PROBLEM_CRITICAL, "UsersHaveNoRoom", ctx->subject,
                              "add capacity (gtmctl fleet scale FLEET --max), or bring the region "
                              "back; gtmctl capacity says what is missing",
                              0},
        "the remaining regions cannot carry all users: even with the best rebalancing, %s is at "
        "%.0f %%%s",
        region_name(ctx, (size_t)row->fullest), fmax(row->utilisation[POLICY_HOT] * 100, 101),
        ctx->survey->intent->capacity.shed_count > 0
            ? "; capacity.shed sends some users to their backups"
            : "");
}

static void report_uncovered(const struct service_ctx *ctx, const struct policy_loss_row *first,
                             const struct policy_loss_row *end, int64_t since_ms)
{
    const struct policy_loss_row *worst = NULL;
    size_t count = 0;
    char text[POLICY_LOSS_TEXT], more[96] = "";
    for (const struct policy_loss_row *row = first; row < end; row++) {
        if (policy_row_fit(row) != POLICY_SHORT)
            continue;
        count++;
        worst = !worst || row->missing[POLICY_WARM] > worst->missing[POLICY_WARM] ? row : worst;
    }
    if (!worst)
        return;
    if (count > 1)
        snprintf(more, sizeof(more), "; the loss of %zu other region%s does not fit either",
                 count - 1, count > 2 ? "s" : "");
    /* While one region is out, the risk of losing a second is only a note. */
    bool whole = policy_service_is_whole(&ctx->survey->all->services[ctx->service]);
    gtm_problem_add(ctx->list,
                    &(struct gtm_problem){whole ? GTM_PROBLEM_WARNING : GTM_PROBLEM_NOTE,
                                          "RegionLossNotCovered", ctx->subject,
                                          "gtmctl capacity shows each loss and what is missing; a "
                                          "scaling target maintains the headroom automatically",
                                          since_ms},
                    "%s%s", policy_row_describe(ctx->survey, worst, text), more);
}

/* A signal without a value is the problem SignalUnknown, which knows the reason. */
static void report_implausible(const struct service_ctx *ctx)
{
    const struct policy_service *s = &ctx->survey->all->services[ctx->service];
    char text[POLICY_LOSS_TEXT];
    for (size_t i = 0; i < s->sites_count; i++) {
        if (s->sites[i].suspicion <= POLICY_SUSPECT_NO_SIGNAL)
            continue;
        gtm_problem_add(
            ctx->list,
            &(struct gtm_problem){GTM_PROBLEM_WARNING, "LoadImplausible", ctx->subject,
                                  "see gtmctl capacity; until the figures are fixed, no loss "
                                  "counts as covered and nothing is scaled down",
                                  0},
            "%s", policy_describe_suspect(ctx->survey, ctx->service, i, text, sizeof(text)));
        return;
    }
}

static void report_site_figures(const struct service_ctx *ctx)
{
    const struct policy_figures *figures = policy_figures_of(ctx->survey, ctx->service);
    bool lost = false, differs = false;
    for (size_t i = 0; i < ctx->survey->all->services[ctx->service].sites_count; i++) {
        const struct policy_figures *f = &figures[i];
        if (!lost &&
            ctx->survey->all->services[ctx->service].sites[i].suspicion !=
                POLICY_SUSPECT_NO_SIGNAL &&
            (f->demand_kind == POLICY_DEMAND_STALE || f->demand_kind == POLICY_DEMAND_SILENT)) {
            lost = true;
            gtm_problem_add(
                ctx->list,
                &(struct gtm_problem){GTM_PROBLEM_WARNING, "LoadUnknown", ctx->subject,
                                      "check what the pool's monitors read: gtmctl pool show POOL",
                                      0},
                "%s%s: gtm uses the last known demand for five minutes, and lowers nothing",
                f->demand_kind == POLICY_DEMAND_STALE
                    ? "load reports have stopped in "
                    : "the load has fallen to 0 everywhere at once",
                f->demand_kind == POLICY_DEMAND_STALE ? region_name(ctx, i) : "");
        }
        bool less = policy_learned_wins(f->configured, f->learned, f->seen_up_to);
        bool more = f->configured > 0 && f->seen_up_to >= POLICY_SURE_FROM &&
                    f->learned > f->configured * (1 + POLICY_DIFFERS);
        if (differs || !(less || more))
            continue;
        differs = true;
        gtm_problem_add(
            ctx->list,
            &(struct gtm_problem){less ? GTM_PROBLEM_WARNING : GTM_PROBLEM_NOTE, "CapacityDiffers",
                                  ctx->subject,
                                  "gtm uses the smaller figure: correct the configured capacity, "
                                  "or remove it so that gtm learns the capacity",
                                  0},
            "%s in %s is configured for %.0f requests a second, but by its reports it is full at "
            "%.0f (seen up to %.0f %%)",
            f->fleet ? "a replica" : "an endpoint", region_name(ctx, i), f->configured, f->learned,
            f->seen_up_to * 100);
    }
}

/* One problem covers all pools, since a configuration may have many that send no load reports. */
static void report_unknown(const struct policy_survey *survey, struct gtm_problem_list *list)
{
    const struct policy_loss_row *first = NULL, *last = NULL;
    const struct policy_services *all = survey->all;
    size_t count = 0;
    char text[POLICY_LOSS_TEXT], more[48] = "";
    struct gtm_problem problem = {GTM_PROBLEM_WARNING, "CapacityUnknown", "capacity",
                                  "gtmctl capacity shows which figures each region lacks", 0};
    for (const struct policy_loss_row *row = survey->losses;
         row < survey->losses + survey->losses_count; row++) {
        if (policy_row_fit(row) != POLICY_FIT_UNKNOWN || (last && last->service == row->service) ||
            policy_first_suspect(&all->services[row->service]) >= 0)
            continue;
        count++;
        first = first ? first : row;
        last = row;
    }
    if (count > 1)
        snprintf(more, sizeof(more), " (and %zu more pool%s)", count - 1, count > 2 ? "s" : "");
    if (first)
        gtm_problem_add(list, &problem, "pool %s%s: %s",
                        survey->intent->pools[all->first_pool[first->service]].name, more,
                        policy_row_describe(survey, first, text));
    for (size_t s = 0; !first && s < all->count; s++) {
        if (all->services[s].sites_count > 0 ||
            survey->intent->pools[all->first_pool[s]].endpoints_count == 0)
            continue;
        problem.hint = "let fewer pools share their users";
        gtm_problem_add(
            list, &problem,
            "pool %s and the pools that share its users run in more than %d places together",
            survey->intent->pools[all->first_pool[s]].name, POLICY_SITES_MAX);
        break;
    }
}

void gtm__capacity_problems(void *self, struct gtm_problem_list *list)
{
    struct gtm_capacity *c = self;
    struct service_ctx ctx = {.list = list, .survey = gtm_capacity_survey(c)};
    if (!ctx.survey)
        return;
    gtm__symptoms_problems(&c->table, list);
    bool survives = gtm_intent_survives(ctx.survey->intent),
         current = ctx.survey->intent == c->table.survey->intent;
    const struct policy_loss_row *first = ctx.survey->losses, *end = first,
                                 *last = first + ctx.survey->losses_count;
    for (; ctx.service < ctx.survey->all->count; ctx.service++, first = end) {
        while (end < last && end->service == ctx.service)
            end++;
        snprintf(ctx.subject, sizeof(ctx.subject), "pool/%s",
                 ctx.survey->intent->pools[ctx.survey->all->first_pool[ctx.service]].name);
        report_site_figures(&ctx);
        report_implausible(&ctx);
        if (!survives)
            continue;
        report_overload(&ctx);
        report_uncovered(&ctx, first, end, current ? c->table.short_since_ms[ctx.service] : 0);
    }
    if (survives && gtm_mono_ms(c->host->clock) - c->began_ms >= GRACE_MS)
        report_unknown(ctx.survey, list);
}

/* --- metrics: what is unknown has no sample --- */

static void add_sites(const struct policy_survey *survey, struct gtm_metrics *m)
{
    const struct gtm_intent *intent = survey->intent;
    const struct policy_site *sites = survey->all->sites;
    size_t count =
        survey->all->sites_count < METRICS_SITES ? survey->all->sites_count : METRICS_SITES;
    gtm_metrics_family(m, "gtm_capacity_demand", "gauge",
                       "Load that the region's own users put on the pool, in requests per second "
                       "where those are known.");
    for (size_t i = 0; i < count; i++)
        if (sites[i].demand >= 0)
            gtm_metrics_sample(m, sites[i].demand, "pool", intent->pools[sites[i].pool].name,
                               "region", intent->regions[sites[i].region].name, NULL);
    gtm_metrics_family(m, "gtm_capacity_room", "gauge",
                       "Capacity of the pool in the region, in the unit of its demand.");
    for (size_t i = 0; i < count; i++)
        for (int tier = 0; tier < POLICY_TIERS && sites[i].capacity[tier] >= 0; tier++)
            gtm_metrics_sample(
                m, sites[i].capacity[tier], "pool", intent->pools[sites[i].pool].name, "region",
                intent->regions[sites[i].region].name, "tier", policy_tier_names[tier], NULL);
}

static void add_losses(const struct policy_survey *survey, struct gtm_metrics *m)
{
    static const char *const families[][2] = {
        {"gtm_capacity_loss_covered", "1 if the other regions could carry the region's users."},
        {"gtm_capacity_loss_utilisation_ratio", "Utilisation of the fullest region after the loss "
                                                "of this one, with the capacity that runs now."},
        {"gtm_capacity_loss_missing",
         "Demand for which there would be no capacity after the loss of the region."}};
    size_t count = survey->losses_count < METRICS_SITES ? survey->losses_count : METRICS_SITES;
    for (size_t f = 0; f < 3; f++) {
        gtm_metrics_family(m, families[f][0], "gauge", families[f][1]);
        for (const struct policy_loss_row *row = survey->losses; row < survey->losses + count;
             row++) {
            const double values[] = {policy_row_fit(row) == POLICY_FITS,
                                     row->utilisation[POLICY_HOT], row->missing[POLICY_WARM]};
            if (policy_row_fit(row) != POLICY_FIT_UNKNOWN)
                gtm_metrics_sample(
                    m, values[f], "pool",
                    survey->intent->pools[survey->all->first_pool[row->service]].name, "lost",
                    survey->intent->regions[row->region].name, NULL);
        }
    }
}

static void add_measured(struct gtm_capacity *c, const struct gtm_facts *facts,
                         struct gtm_metrics *m)
{
    struct gtm_measured *measured = gtm_capacity_measure(c, facts);
    gtm_metrics_family(m, "gtm_region_measured_requests_per_second", "gauge",
                       "Requests that the region serves, also when it is drained; absent while "
                       "any part of them is unknown.");
    for (size_t r = 0; measured && r < facts->intent->regions_count; r++)
        if (gtm_measured_is_complete(&measured[r]))
            gtm_metrics_sample(m, measured[r].requests_per_s, "region",
                               facts->intent->regions[r].name, NULL);
    gtm_free(measured);
}

void gtm__capacity_metrics(void *self, struct gtm_metrics *m)
{
    struct gtm_capacity *c = self;
    const struct policy_survey *survey = gtm_capacity_survey(c);
    const struct gtm_facts *facts = gtm_state_facts(c->opts.state);
    add_measured(c, facts, m);
    if (!survey)
        return;
    const struct gtm_capacity_conf *conf = &facts->intent->capacity;
    add_sites(survey, m);
    add_losses(survey, m);
    gtm_metrics_family(m, "gtm_capacity_turned_away_ratio", "gauge",
                       "Share of the policy's users that go to its backup for lack of capacity.");
    for (size_t t = 0; t < conf->shed_count; t++)
        gtm_metrics_sample(
            m, policy_turned_away(facts->intent, facts->states, t) / (double)GTM_SHARE_FULL,
            "policy", facts->intent->policies[conf->shed[t]].name, NULL);
}
