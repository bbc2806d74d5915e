/* SPDX-License-Identifier: Apache-2.0
 *
 * See mix_file.h.
 */
#include "gtm/ctl/capacity/mix_file.h"

#include "gtm/base/loop.h"
#include "gtm/base/mem.h"
#include "gtm/base/solver.h"
#include "gtm/ctl/say.h"
#include "gtm/ctl/show.h"

#include <math.h>
#include <stdio.h>

static void verify_answer(struct ctl_mix *o, const char *text, size_t len, const char *failure)
{
    o->by_solver = policy_mix_verify_answer(&o->mix, text, len, &o->answer, o->error);
    if (failure != NULL)
        snprintf(o->error, sizeof(o->error), "%.399s", failure);
}

static void on_solved(void *arg, const struct gtm_child_result *result)
{
    struct ctl_mix *o = arg;
    const char *failure = gtm_solver_failure(result);
    verify_answer(o, failure != NULL ? NULL : result->out, result->out_len, failure);
    gtm_loop_stop(o->loop);
}

static void solve(struct ctl_mix *o)
{
    struct gtm_error err = {.text = "out of memory"};
    char *problem = policy_mix_write(&o->mix);
    struct gtm_solver_ask ask = {problem, (unsigned)o->mix.cpu_ms, POLICY_MIX_BYTES_MAX, on_solved,
                                 o};
    o->loop = gtm_loop_new();
    if (o->loop == NULL || gtm_solver_start(o->loop, &ask, NULL, &err) != GTM_OK ||
        gtm_loop_run(o->loop) != GTM_OK)
        verify_answer(o, NULL, 0, err.text);
    gtm_loop_free(o->loop);
    gtm_free(problem);
}

/* The plan of the busiest moment follows a series in its proportions, as gtmd resizes it. */
struct resizing {
    const struct policy_mix_plan *accepted;
    int site[POLICY_MIX_SITES_MAX]; /* of the service */
    struct policy_mix mix;
    struct policy_mix_plan plan;
};

static double price_at(void *ctx, const double *demand)
{
    struct resizing *f = ctx;
    for (size_t r = 0; r < f->mix.count; r++) {
        double units = ceil(demand[f->site[r]] * f->mix.scale - 1e-6);
        if (demand[f->site[r]] < 0 || units > (double)POLICY_MIX_DEMAND_MAX)
            return -1;
        f->mix.sites[r].demand = (int64_t)units;
    }
    if (!policy_mix_rescale(&f->mix, f->accepted, &f->plan) &&
        !policy_mix_greedy(&f->mix, &f->plan))
        return -1;
    return policy_mix_per_month(policy_mix_cost(&f->mix, &f->plan));
}

static int compute_mix(const struct policy_prices *prices, struct policy_study *study,
                       struct ctl_mix *o, struct resizing *f, struct gtm_error *err)
{
    const struct policy_survey *survey = policy_study_survey(study);
    size_t pool = prices->fleet->pool;
    int32_t service = survey->all->of_pool[pool];
    double demand[POLICY_MIX_SITES_MAX] = {0};
    if (service < 0)
        return gtm_error_set(err, GTM_EINVAL, "no DNS name leads to the pool of scaling target %s",
                             prices->fleet->name);
    o->peak_ms = policy_study_seek(study, (size_t)service, NULL, 0);
    o->series.per_month = -1;
    for (size_t r = 0; r < prices->regions_count && r < POLICY_MIX_SITES_MAX; r++) {
        int site = f->site[r] = policy_find_site(survey->all, pool, prices->regions[r]);
        if (site >= 0 &&
            policy_figures_of(survey, (size_t)service)[site].capacity_from == POLICY_CAPACITY_ALIKE)
            return gtm_error_set(
                err, GTM_EINVAL,
                "the load is known only as utilisation: give the file a column requests_per_s");
        demand[r] = site >= 0 ? survey->all->services[service].sites[site].demand : -1;
    }
    int rc = policy_mix_make(prices, demand, NULL, 0, &o->mix, err);
    if (rc != GTM_OK)
        return rc;
    for (size_t r = 0; r < o->mix.count; r++) {
        o->mix.sites[r].warm = POLICY_MIX_DEMAND_MAX;
        policy_mix_derate(&o->mix.sites[r],
                          policy_measured_share(survey, pool, prices->regions[r]));
    }
    solve(o);
    f->accepted = &o->answer.plan;
    f->plan = o->answer.plan;
    f->mix = o->mix;
    if (o->answer.found)
        o->series = policy_series_price(study, (size_t)service, price_at, f);
    return GTM_OK;
}

struct ctl_mix *ctl_mix_new(const struct policy_prices *prices, struct policy_study *study,
                            struct gtm_error *err)
{
    struct ctl_mix *o = gtm_calloc(1, sizeof(*o));
    struct resizing *f = gtm_calloc(1, sizeof(*f));
    int rc = o != NULL && f != NULL ? compute_mix(prices, study, o, f, err) : gtm_error_nomem(err);
    gtm_free(f);
    if (rc == GTM_OK)
        return o;
    gtm_free(o);
    return NULL;
}

void ctl_hint_measured(const struct policy_prices *prices, struct policy_study *study)
{
    const struct policy_survey *survey = policy_study_survey(study);
    size_t pool = prices->fleet->pool;
    int32_t service = survey->all->of_pool[pool];
    bool unused = false;
    if (service < 0 || gtm_fleet_smallest_units(prices->fleet) < 0)
        return;
    policy_study_seek(study, (size_t)service, NULL, 0);
    const struct policy_figures *figures = policy_figures_of(survey, (size_t)service);
    for (size_t r = 0; r < prices->regions_count; r++) {
        int site = policy_find_site(survey->all, pool, prices->regions[r]);
        double share = policy_measured_share(survey, pool, prices->regions[r]);
        unused |= site >= 0 && figures[site].seen_up_to >= 0 && figures[site].configured < 0;
        if (share < 1)
            ctl_hint("its utilisation shows that %s has %.0f %% of its configured capacity, so the "
                     "`types` of scaling target %s are assumed to be that much smaller there",
                     prices->intent->regions[prices->regions[r]].name, share * 100,
                     prices->fleet->name);
    }
    if (unused)
        ctl_hint("the `types` of scaling target %s are not checked against the utilisation: for "
                 "that, give the endpoints the `capacity` that their replicas should have had",
                 prices->fleet->name);
}

void ctl_add_series(struct gtm_buf *out, const struct gtm_json *series, const char *currency)
{
    if (gtm_json_type(series) == GTM_JSON_OBJECT)
        ctl_line(out, 2,
                 "A month like the %g h of this series costs %.0f %s, if the scaling target is "
                 "resized to the peak of every %g h.",
                 gtm_json_num(series, "hours", 0), gtm_json_num(series, "per_month", 0), currency,
                 gtm_json_num(series, "step_hours", 1));
}
