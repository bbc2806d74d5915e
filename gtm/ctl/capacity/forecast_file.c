/* SPDX-License-Identifier: Apache-2.0
 *
 * See forecast.h: forecasts from a series of load, as if its last row had just come.
 */
#include "policies/capacity/forecast_file.h"

#include "gtm/base/fs.h"
#include "gtm/base/mem.h"
#include "gtm/ctl/capacity/forecast.h"
#include "gtm/ctl/offline.h"
#include "gtm/ctl/say.h"
#include "policies/capacity/forecast_item.h"
#include "policies/capacity/load_survey.h"

#include <stdio.h>
#include <string.h>

#define SERIES_MAX 512

struct series {
    const struct policy_load_row *first_row;
    struct policy_history history;
    int survive_days, lost;
};

struct study {
    const struct gtm_intent *intent; /* or NULL, and then no survey */
    const struct policy_survey *survey;
    const struct policy_load *load;
    unsigned step_s;
    const struct ctl_forecast_args *given;
    int pool; /* the only one that is shown, or -1 */
    struct series *series[SERIES_MAX];
    size_t count;
};

static const struct series *find_series(const struct study *s, int pool, int region)
{
    for (size_t i = 0; i < s->count; i++) {
        if (s->series[i]->first_row->pool == pool && s->series[i]->first_row->region == region)
            return s->series[i];
    }
    return NULL;
}

static int collect_series(struct study *s)
{
    const struct policy_load *load = s->load;
    int64_t last = load->rows[load->count - 1].at_ms / 1000 / s->step_s;
    int64_t first = last - (int64_t)(POLICY_HISTORY_DAYS + 1) * 86400 / s->step_s;
    for (const struct policy_load_row *row = load->rows; row < load->rows + load->count; row++) {
        if (row->requests_per_s < 0 || find_series(s, row->pool, row->region))
            continue;
        if (s->count == SERIES_MAX) {
            ctl_hint("only the first %d series are forecast", SERIES_MAX);
            break;
        }
        struct series *one = s->series[s->count] = gtm_malloc(sizeof(*one));
        if (!one)
            return ctl_out_of_memory();
        s->count++;
        one->first_row = row;
        one->survive_days = POLICY_DAYS_UNKNOWN;
        one->lost = -1;
        policy_history_init(&one->history, s->step_s);
        size_t at = (size_t)(row - load->rows);
        for (int64_t slot = first; slot <= last; slot++)
            policy_history_put(&one->history, slot,
                               policy_load_mean(load, row, s->step_s, slot, &at));
    }
    if (s->count == 0)
        ctl_error("the file has no requests per second, and only those can be forecast");
    return s->count > 0 ? CTL_OK : CTL_FAILED;
}

static void find_days_to_shortage(struct study *s, size_t index)
{
    const struct policy_history *histories[SERIES_MAX];
    double rates[SERIES_MAX];
    int days = POLICY_DAYS_UNKNOWN, lost = -1;
    struct policy_service *service = policy_service_copy(&s->survey->all->services[index]);
    size_t count = service && service->sites_count <= SERIES_MAX ? service->sites_count : 0;
    for (size_t i = 0; i < count; i++) {
        const struct series *one =
            find_series(s, (int)service->sites[i].pool, service->sites[i].region);
        histories[i] = one ? &one->history : NULL;
    }
    if (count > 1 && policy_growth_set_busiest(service, histories, rates))
        days = policy_days_to_shortage(service, rates, &lost);
    gtm_free(service);
    for (size_t i = 0; i < s->count; i++) {
        int pool = s->series[i]->first_row->pool;
        if (pool >= 0 && s->survey->all->of_pool[pool] == (int32_t)index) {
            s->series[i]->survive_days = days;
            s->series[i]->lost = lost;
        }
    }
}

/* Returns the capacity of the row's site, or of its whole pool if it names no region; or -1. */
static double capacity_of(const struct study *s, const struct policy_load_row *row)
{
    double sum = -1;
    for (size_t i = 0; s->survey && s->given->capacity < 0 && i < s->survey->all->sites_count;
         i++) {
        const struct policy_site *site = &s->survey->all->sites[i];
        if ((int)site->pool != row->pool || (row->region >= 0 && site->region != row->region))
            continue;
        if (site->capacity[POLICY_HOT] < 0 ||
            s->survey->figures[i].capacity_from == POLICY_CAPACITY_ALIKE)
            return -1;
        sum = (sum < 0 ? 0 : sum) + site->capacity[POLICY_HOT];
    }
    return s->given->capacity >= 0 ? s->given->capacity : sum;
}

static int add_item(const struct study *s, const struct series *one, struct gtm_json *items)
{
    const struct policy_history *history = &one->history;
    struct policy_forecast *forecast = policy_forecast_new(&(struct policy_forecast_conf){
        .steps = {policy_steps_ahead(POLICY_NEAR, s->step_s),
                  policy_steps_ahead(POLICY_FAR, s->step_s)},
        .zone =
            ctl_forecast_zone(s->given, s->intent, one->first_row->pool, one->first_row->region)});
    if (!forecast)
        return ctl_out_of_memory();
    struct policy_growth growth = policy_growth_estimate(history);
    const struct gtm_intent *intent = s->intent;
    struct policy_forecast_view view = {
        .pool =
            intent && one->first_row->pool >= 0 ? intent->pools[one->first_row->pool].name : NULL,
        .region = intent && one->first_row->region >= 0
                      ? intent->regions[one->first_row->region].name
                      : NULL,
        .unit = "requests_per_s",
        .source = "file",
        .history = history,
        .growth = &growth,
        .demand = policy_history_at(history, history->end - 1),
        .capacity = capacity_of(s, one->first_row),
        .maximum_name = "capacity",
        .survive_days = one->survive_days,
        .lost = intent && one->lost >= 0 ? intent->regions[one->lost].name : NULL};
    struct policy_outlook outlook = policy_outlook_with_demand(
        policy_forecast_update(forecast, history), view.demand, view.capacity);
    view.outlook = &outlook;
    view.maximum = view.capacity;
    view.state = policy_forecast_state_of(
        view.outlook, NULL, policy_history_count_known(history, POLICY_HISTORY_SLOTS) * s->step_s,
        0);
    policy_forecast_add_json(&view, false, items);
    gtm_free(forecast);
    return CTL_OK;
}

static int forecast_all(struct study *s, const char *path, struct gtm_json *items)
{
    s->step_s = s->load->timed ? policy_load_step_s(s->load) : 0;
    if (s->step_s == 0)
        return ctl_fail(
            CTL_FAILED,
            "%s is not a time series: a forecast needs rows for several times (timestamp,value)",
            path);
    if (s->step_s > POLICY_SLOT_S)
        ctl_hint("%s has a row every %u minutes, so there is no forecast for any shorter time",
                 path, s->step_s / 60);
    struct policy_study *study = s->intent ? policy_study_new(s->intent, s->load) : NULL;
    s->survey = study ? policy_study_survey(study) : NULL;
    int rc = collect_series(s);
    for (size_t n = 0; rc == CTL_OK && s->survey && n < s->survey->all->count; n++)
        find_days_to_shortage(s, n);
    for (size_t i = 0; rc == CTL_OK && i < s->count; i++) {
        if (s->pool < 0 || s->series[i]->first_row->pool == s->pool)
            rc = add_item(s, s->series[i], items);
    }
    for (size_t i = 0; i < s->count; i++)
        gtm_free(s->series[i]);
    policy_study_free(study);
    return rc;
}

int ctl_forecast_file(const struct ctl *ctl, const struct ctl_forecast_args *given,
                      struct gtm_json *items)
{
    struct gtm_intent *intent = ctl->file ? ctl_read_intent(ctl->file) : NULL;
    int pool = intent && ctl->pool ? gtm_intent_pool(intent, ctl->pool) : -1, rc = CTL_FAILED;
    struct policy_load *load = NULL;
    if (intent && ctl->pool && pool < 0) {
        rc = ctl_fail(CTL_NOT_FOUND, "there is no pool '%s'", ctl->pool);
    } else if ((intent || !ctl->file) && (load = ctl_read_load(intent, pool, ctl->load)) != NULL) {
        rc = forecast_all(
            &(struct study){.intent = intent, .load = load, .given = given, .pool = pool},
            ctl->load, items);
    }
    policy_load_free(load);
    gtm_intent_unref(intent);
    return rc;
}
