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
    struct forecasts__job link;
    struct gtm_intent *intent; /* a reference */
    size_t index;
    struct policy_service *service; /* a copy */
    int days, lost;
    double rates[GTM_FORECASTS_MAX];
};

static void set_survive_days(struct gtm_forecasts *forecasts, size_t service, int days, int lost)
{
    for (size_t i = 0; i < forecasts->count; i++) {
        if (forecasts->all[i]->service == service) {
            forecasts->all[i]->survive_days = days;
            forecasts->all[i]->survive_lost = lost;
        }
    }
}

static void run_job(void *arg)
{
    struct job *job = arg;
    job->days = policy_days_to_shortage(job->service, job->rates, &job->lost);
}

static void on_job_done(void *arg)
{
    struct job *job = arg;
    struct gtm_forecasts *forecasts = job->link.forecasts;
    if (forecasts)
        forecasts->growth_job = NULL;
    if (forecasts && forecasts->intent == job->intent)
        set_survive_days(forecasts, job->index, job->days, job->lost);
    gtm_intent_unref(job->intent);
    gtm_free(job->service);
    gtm_free(job);
}

/* Returns false if a site has no history in the survey's unit, or its fleet no known maximum. */
static bool gather_histories(struct gtm_forecasts *forecasts, const struct policy_survey *survey,
                             size_t index, const struct policy_history **ret)
{
    const struct policy_service *service = &survey->all->services[index];
    const struct policy_figures *figures = policy_figures_of(survey, index);
    for (size_t i = 0; i < service->sites_count; i++) {
        const struct policy_site *site = &service->sites[i];
        const struct forecasts__series *s = forecasts__find(forecasts, site->pool, site->region);
        struct gtm_fleet_reading reading;
        bool in_replicas = figures[i].capacity_from == POLICY_CAPACITY_ALIKE;
        ret[i] = s && s->past && s->past->in_replicas == in_replicas ? &s->past->history : NULL;
        if ((!ret[i] && site->full_weight != 0) ||
            (s && figures[i].fleet && s->fleet >= 0 &&
             gtm_fleets_read(forecasts->opts.fleets, (size_t)s->fleet, s->region, &reading) &&
             reading.maximum < 0))
            return false;
    }
    return true;
}

static void start_job(struct gtm_forecasts *forecasts, const struct policy_survey *survey,
                      size_t index)
{
    const struct policy_service *service = &survey->all->services[index];
    const struct policy_history *histories[GTM_FORECASTS_MAX];
    if (!policy_service_is_whole(service))
        return;
    struct job *job = service->sites_count > 1 && service->sites_count <= GTM_FORECASTS_MAX &&
                              gather_histories(forecasts, survey, index, histories)
                          ? gtm_calloc(1, sizeof(*job))
                          : NULL;
    if (!job) {
        set_survive_days(forecasts, index, POLICY_DAYS_UNKNOWN, -1);
        return;
    }
    job->link.forecasts = forecasts;
    job->intent = gtm_intent_ref(forecasts->intent);
    job->index = index;
    job->days = POLICY_DAYS_UNKNOWN;
    job->service = policy_service_copy(service);
    forecasts->growth_job = &job->link;
    if (!job->service || !policy_growth_set_busiest(job->service, histories, job->rates) ||
        gtm_loop_work_sure(forecasts->host->loop, run_job, on_job_done, job) != GTM_OK)
        on_job_done(job);
}

void forecasts__growth_tick(struct gtm_forecasts *forecasts, const struct policy_survey *survey)
{
    uint64_t now_ms = gtm_mono_ms(forecasts->host->common);
    if (forecasts->growth_job || forecasts->count == 0 ||
        (forecasts->growth_next == 0 && now_ms < forecasts->growth_ms))
        return;
    if (forecasts->growth_next == 0)
        forecasts->growth_ms = now_ms + ROUND_MS;
    size_t service = forecasts->all[forecasts->growth_next]->service;
    while (forecasts->growth_next < forecasts->count &&
           forecasts->all[forecasts->growth_next]->service == service)
        forecasts->growth_next++;
    forecasts->growth_next %= forecasts->count;
    start_job(forecasts, survey, service);
}
