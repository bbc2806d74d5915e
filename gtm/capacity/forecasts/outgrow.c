/* SPDX-License-Identifier: Apache-2.0
 *
 * Computes in how many days growth will make the loss of a region no longer fit. A helper thread
 * does one service at a time, and all of them every five minutes. While a region is out, the last
 * result stays.
 */
#include "gtm/base/loop.h"
#include "gtm/base/mem.h"
#include "gtm/capacity/forecasts/forecasts_int.h"

#define ROUND_MS 300000u

struct job {
    struct forecasts__flight flight;
    struct gtm_intent *intent; /* a reference */
    size_t index;
    struct policy_service *service; /* a copy */
    int days, lost;
    double rates[GTM_FORECASTS_MAX];
};

static void tell(struct gtm_forecasts *forecasts, size_t service, int days, int lost)
{
    for (size_t i = 0; i < forecasts->count; i++) {
        if (forecasts->all[i]->service == service) {
            forecasts->all[i]->survive_days = days;
            forecasts->all[i]->survive_lost = lost;
        }
    }
}

static void work(void *arg)
{
    struct job *job = arg;
    job->days = policy_growth_survives(job->service, job->rates, &job->lost);
}

static void done(void *arg)
{
    struct job *job = arg;
    struct gtm_forecasts *forecasts = job->flight.forecasts;
    if (forecasts)
        forecasts->outgrowing = NULL;
    if (forecasts && forecasts->intent == job->intent)
        tell(forecasts, job->index, job->days, job->lost);
    gtm_intent_unref(job->intent);
    gtm_free(job->service);
    gtm_free(job);
}

/* Returns false if a site has no history in the survey's unit, or its fleet no known maximum. */
static bool gather(struct gtm_forecasts *forecasts, const struct policy_survey *survey,
                   size_t index, const struct policy_history **ret)
{
    const struct policy_service *service = &survey->all->services[index];
    const struct policy_figures *figures = policy_figures_of(survey, index);
    for (size_t i = 0; i < service->sites_count; i++) {
        const struct policy_site *site = &service->sites[i];
        const struct forecasts__series *s = forecasts__find(forecasts, site->pool, site->region);
        struct gtm_fleet_reading reading;
        bool alike = figures[i].capacity_from == POLICY_CAPACITY_ALIKE;
        ret[i] = s && s->past && s->past->alike == alike ? &s->past->history : NULL;
        if ((!ret[i] && site->pull != 0) ||
            (s && figures[i].fleet && s->fleet >= 0 &&
             gtm_fleets_read(forecasts->opts.fleets, (size_t)s->fleet, s->region, &reading) &&
             reading.ceiling < 0))
            return false;
    }
    return true;
}

static void begin(struct gtm_forecasts *forecasts, const struct policy_survey *survey, size_t index)
{
    const struct policy_service *service = &survey->all->services[index];
    const struct policy_history *histories[GTM_FORECASTS_MAX];
    if (!policy_service_whole(service))
        return;
    struct job *job = service->sites_count > 1 && service->sites_count <= GTM_FORECASTS_MAX &&
                              gather(forecasts, survey, index, histories)
                          ? gtm_calloc(1, sizeof(*job))
                          : NULL;
    if (!job) {
        tell(forecasts, index, POLICY_DAYS_UNKNOWN, -1);
        return;
    }
    job->flight.forecasts = forecasts;
    job->intent = gtm_intent_ref(forecasts->intent);
    job->index = index;
    job->days = POLICY_DAYS_UNKNOWN;
    job->service = policy_service_copy(service);
    forecasts->outgrowing = &job->flight;
    if (!job->service || !policy_growth_busiest(job->service, histories, job->rates) ||
        gtm_loop_work_sure(forecasts->host->loop, work, done, job) != GTM_OK)
        done(job);
}

void forecasts__outgrow_second(struct gtm_forecasts *forecasts, const struct policy_survey *survey)
{
    uint64_t now_ms = gtm_mono_ms(forecasts->host->common);
    if (forecasts->outgrowing || forecasts->count == 0 ||
        (forecasts->outgrow_next == 0 && now_ms < forecasts->outgrow_ms))
        return;
    if (forecasts->outgrow_next == 0)
        forecasts->outgrow_ms = now_ms + ROUND_MS;
    size_t service = forecasts->all[forecasts->outgrow_next]->service;
    while (forecasts->outgrow_next < forecasts->count &&
           forecasts->all[forecasts->outgrow_next]->service == service)
        forecasts->outgrow_next++;
    forecasts->outgrow_next %= forecasts->count;
    begin(forecasts, survey, service);
}
