/* SPDX-License-Identifier: Apache-2.0
 *
 * See series.h. Pure.
 */
#include "policies/capacity/series.h"

#include <math.h>

#define HOUR_MS   INT64_C(3600000)
#define STEPS_MAX 9000.0   /* a year of hours */
#define WORK_MAX  300000.0 /* steps times the square of the sites */

struct walk {
    const struct policy_service *service;
    policy_price_fn *price;
    void *ctx;
    size_t moments;
    int64_t first_ms, last_ms, step_ms, began_ms;
    int64_t apart_ms; /* the mean time from one moment to the next */
    double weight_ms;
    double sum; /* of prices times milliseconds; negative: unknown */
    double peak[POLICY_SITES_MAX];
};

static void note_time_span(void *ctx, int64_t at_ms)
{
    struct walk *w = ctx;
    w->first_ms = w->moments++ ? w->first_ms : at_ms;
    w->last_ms = at_ms;
}

static void end_step(struct walk *w, int64_t at_ms)
{
    double price = w->sum < 0 ? -1 : w->price(w->ctx, w->peak);
    /* A gap in the file is left out, and does not count as more of the step before it. */
    double weight_ms =
        fmin((double)(at_ms - w->began_ms), fmax((double)w->step_ms, (double)w->apart_ms));
    w->weight_ms += weight_ms;
    w->sum = price < 0 ? -1 : w->sum + price * weight_ms;
    w->began_ms = at_ms;
}

static void note_peaks(void *ctx, int64_t at_ms)
{
    struct walk *w = ctx;
    if (at_ms / w->step_ms != w->began_ms / w->step_ms)
        end_step(w, at_ms);
    for (size_t i = 0; i < w->service->sites_count; i++)
        w->peak[i] = fmax(at_ms == w->began_ms ? -1 : w->peak[i], w->service->sites[i].demand);
}

struct policy_series_price policy_series_price(struct policy_study *study, size_t service,
                                               policy_price_fn *price, void *ctx)
{
    struct walk w = {
        .service = &policy_study_survey(study)->all->services[service], .price = price, .ctx = ctx};
    policy_study_walk(study, service, note_time_span, &w);
    if (w.moments < 2 || w.last_ms <= w.first_ms)
        return (struct policy_series_price){.per_month = -1};
    w.apart_ms = (w.last_ms - w.first_ms) / (int64_t)(w.moments - 1);
    int64_t end_ms = w.last_ms + w.apart_ms;
    double span_ms = (double)(end_ms - w.first_ms), sites = (double)w.service->sites_count;
    int64_t step_hours =
        (int64_t)ceil(span_ms / HOUR_MS / fmin(STEPS_MAX, ceil(WORK_MAX / sites / sites)));
    w.step_ms = step_hours * HOUR_MS;
    w.began_ms = w.first_ms;
    policy_study_walk(study, service, note_peaks, &w);
    end_step(&w, end_ms);
    return (struct policy_series_price){w.sum < 0 ? -1 : w.sum / w.weight_ms, span_ms / HOUR_MS,
                                        step_hours};
}

void policy_series_add_json(struct gtm_json *to, const struct policy_series_price *price)
{
    if (price->per_month < 0) {
        gtm_json_add_null(to, "series");
        return;
    }
    to = gtm_json_add_object(to, "series");
    gtm_json_add_num(to, "per_month", round(price->per_month * 100) / 100);
    gtm_json_add_num(to, "hours", round(price->hours * 100) / 100);
    gtm_json_add_i64(to, "step_hours", price->step_hours);
}

double policy_measured_share(const struct policy_survey *survey, size_t pool, size_t region)
{
    int site = policy_find_site(survey->all, pool, region);
    if (site < 0)
        return 1;
    const struct policy_figures *f =
        &policy_figures_of(survey, (size_t)survey->all->of_pool[pool])[site];
    return f->capacity_from == POLICY_CAPACITY_LEARNED && f->configured > 0
               ? f->per_unit / f->configured
               : 1;
}
