/* SPDX-License-Identifier: Apache-2.0
 *
 * The forecasts as JSON for the API, as problems and as metrics.
 */
#include "gtm/capacity/forecasts/forecasts_int.h"
#include "gtm/model/capacity.h"
#include "gtm/model/intent_later.h"

#include <stdio.h>
#include <string.h>

#define NOTE_DAYS     60
#define WARNING_DAYS  30
#define GRACE_MS      120000u /* before failures of etcd are a problem */
#define SUBJECT_BYTES (2 * GTM_NAME_MAX + 16)

static void set_view_maximum(struct gtm_forecasts *forecasts, const struct forecasts__series *s,
                             const struct forecasts__site *at, struct forecasts__view *ret)
{
    struct gtm_fleet_reading reading;
    ret->of.capacity = at->site->capacity[POLICY_HOT];
    ret->of.maximum = at->site->capacity[POLICY_BURST];
    ret->of.maximum_name = "capacity";
    if (s->fleet < 0 || !at->figures->fleet ||
        !gtm_fleets_read(forecasts->opts.fleets, (size_t)s->fleet, s->region, &reading))
        return;
    memcpy(ret->maximum_name, reading.maximum_name, sizeof(ret->maximum_name));
    ret->of.maximum_name = ret->maximum_name;
    ret->of.maximum = reading.maximum >= 0 && reading.per_replica > 0
                          ? (double)reading.maximum * reading.per_replica
                          : -1;
}

void forecasts__make_view(struct gtm_forecasts *forecasts, const struct policy_survey *survey,
                          const struct forecasts__series *s, struct forecasts__view *ret)
{
    const struct gtm_intent *intent = forecasts->intent;
    const struct gtm_forecast_conf *conf = forecasts__conf(forecasts, s);
    const struct forecasts__past *past = s->past && s->past->outlook ? s->past : NULL;
    struct forecasts__site at = forecasts__site_of(survey, s);
    bool in_replicas = past && past->in_replicas, signal = conf && conf->has_demand;
    snprintf(ret->source, sizeof(ret->source), "%s%s", signal ? "signal " : "load reports",
             signal ? intent->signals[conf->demand].name : "");
    ret->of = (struct policy_forecast_view){
        .pool = intent->pools[s->pool].name,
        .region = intent->regions[s->region].name,
        .fleet = s->fleet >= 0 ? intent->fleets[s->fleet].name : NULL,
        .unit = !in_replicas        ? "requests_per_s"
                : at.figures->fleet ? "replicas"
                                    : "endpoints",
        .source = ret->source,
        .demand = s->now,
        .capacity = -1,
        .maximum = -1,
        .survive_days = s->survive_days,
        .lost = s->survive_days >= 0 && s->survive_lost >= 0 ? intent->regions[s->survive_lost].name
                                                             : NULL};
    if (in_replicas == (at.figures->capacity_from == POLICY_CAPACITY_ALIKE) && at.site->serves)
        set_view_maximum(forecasts, s, &at, ret);
    if (!past)
        return;
    int64_t now_ms = gtm_wall_ms(forecasts->host->common),
            since_ms = past->since_ms ? past->since_ms : now_ms;
    ret->of.history = &past->history;
    ret->outlook = policy_outlook_with_demand(
        past->outlook, s->in_replicas == in_replicas ? s->now : -1, ret->of.capacity);
    ret->of.outlook = &ret->outlook;
    ret->of.growth = &past->growth;
    ret->of.state = policy_forecast_state_of(past->outlook, conf, past->known_slots * POLICY_SLOT_S,
                                             now_ms > since_ms ? now_ms - since_ms : 0);
    if (conf && conf->mode == GTM_FORECAST_RAISE && since_ms <= now_ms &&
        now_ms - since_ms < (int64_t)conf->advise_ms)
        ret->of.raises_from_ms = since_ms + (int64_t)conf->advise_ms;
}

struct gtm_json *gtm_forecasts_list(struct gtm_forecasts *forecasts, int pool, bool with_history)
{
    const struct policy_survey *survey = forecasts__sync(forecasts);
    struct gtm_json *items = gtm_json_array();
    for (size_t i = 0; survey && i < forecasts->count; i++) {
        struct forecasts__view view;
        if (pool >= 0 && forecasts->all[i]->pool != (unsigned)pool)
            continue;
        forecasts__make_view(forecasts, survey, forecasts->all[i], &view);
        policy_forecast_add_json(&view.of, with_history, items);
    }
    return items;
}

/* --- problems --- */

static bool is_soon(int days)
{
    return days != POLICY_DAYS_UNKNOWN && days <= NOTE_DAYS;
}

static const char *format_days(int days, char out[32])
{
    snprintf(out, 32, days == 0 ? "already" : "in about %d day%s", days, days == 1 ? "" : "s");
    return out;
}

/* Reports only growth that is more than chance. Returns whether the service's loss has been
 * reported. */
static bool report_growth(const struct gtm_forecasts *forecasts,
                          const struct policy_forecast_view *of, bool loss_reported,
                          struct gtm_problem_list *list)
{
    char subject[SUBJECT_BYTES], text[32];
    struct gtm_problem problem = {.name = "CapacityRunsOut",
                                  .subject = subject,
                                  .hint = "raise the maximum or the quota, or add capacity, in "
                                          "good time; see gtmctl capacity forecast"};
    if (!of->growth || !of->growth->known || of->growth->low <= 0)
        return loss_reported;
    double percent = policy_growth_per_month(of->growth->rate) * 100;
    int days = policy_days_to_maximum(of);
    if (is_soon(days)) {
        snprintf(subject, sizeof(subject), "pool/%s/%s", of->pool, of->region);
        problem.severity = days <= WARNING_DAYS ? GTM_PROBLEM_WARNING : GTM_PROBLEM_NOTE;
        gtm_problem_add(list, &problem,
                        "the demand grows by %.0f %% a month, and its peak exceeds the %s %s",
                        percent, of->maximum_name, format_days(days, text));
    }
    if (loss_reported || !is_soon(of->survive_days) || !of->lost ||
        !gtm_intent_survives(forecasts->intent))
        return loss_reported;
    snprintf(subject, sizeof(subject), "pool/%s", of->pool);
    problem.severity = of->survive_days <= WARNING_DAYS ? GTM_PROBLEM_WARNING : GTM_PROBLEM_NOTE;
    gtm_problem_add(list, &problem,
                    "the demand grows, and the loss of %s at the week's peak exceeds all that the "
                    "other regions can start %s",
                    of->lost, format_days(of->survive_days, text));
    return true;
}

static void report_forecast(const struct policy_forecast_view *of, struct gtm_problem_list *list)
{
    char subject[SUBJECT_BYTES], text[POLICY_FORECAST_TEXT];
    snprintf(subject, sizeof(subject), "pool/%s/%s", of->pool, of->region);
    if (of->state == POLICY_FORECAST_DROPPED)
        gtm_problem_add(
            list,
            &(struct gtm_problem){GTM_PROBLEM_NOTE, "ForecastDropped", subject,
                                  "minimum replicas follow the present load; gtm uses the forecast "
                                  "again once it has been right for an hour",
                                  0},
            "%s", policy_forecast_describe(of, text));
    /* A fleet is raised for that demand, or has a maximum that is reported as a problem. */
    else if (!of->fleet && of->state == POLICY_FORECAST_DRY_RUN && !of->outlook->dropped &&
             policy_forecast_urgency(of->outlook, of->capacity) == POLICY_URGENT)
        gtm_problem_add(list,
                        &(struct gtm_problem){GTM_PROBLEM_WARNING, "DemandAboveRoom", subject,
                                              "add capacity there, or move users away (gtmctl "
                                              "traffic shift REGION)",
                                              0},
                        "%s", policy_forecast_describe(of, text));
}

/* The first metric of `scaling` that nothing can give, or NULL. */
static const char *missing_metric(const struct gtm_intent *intent, const struct gtm_scaling *s)
{
    size_t ups = s->targets_count + s->up.conditions_count;
    for (size_t i = 0; i < ups + s->down.conditions_count; i++) {
        const char *name = i < s->targets_count ? s->targets[i].metric
                           : i < ups            ? s->up.conditions[i - s->targets_count].metric
                                                : s->down.conditions[i - ups].metric;
        if (!forecasts__is_load_metric(name) && gtm_intent_find(intent, GTM_REF_SIGNAL, name) < 0)
            return name;
    }
    return NULL;
}

static void report_fleet_conf(const struct gtm_forecasts *forecasts, const struct gtm_fleet *fleet,
                              struct gtm_problem_list *list)
{
    const struct gtm_forecast_conf *conf = &fleet->forecast;
    const struct gtm_signal *demand =
        conf->has_demand ? &forecasts->intent->signals[conf->demand] : NULL;
    const char *missing =
        fleet->has_scaling ? missing_metric(forecasts->intent, &fleet->scaling) : NULL;
    char subject[SUBJECT_BYTES];
    struct gtm_problem problem = {GTM_PROBLEM_WARNING, "SignalUnknown", subject,
                                  "correct it in cluster.yaml",
                                  forecasts->host->now->intent_loaded_ms};
    snprintf(subject, sizeof(subject), "fleet/%s", fleet->name);
    bool alone = false;
    for (size_t i = 0; demand && i < forecasts->count; i++)
        alone |= forecasts->all[i]->pool == fleet->pool && forecasts->all[i]->alone;
    if (missing)
        gtm_problem_add(
            list, &problem,
            "it is never scaled down: `scaling` refers to '%s', but no signal has this name",
            missing);
    else if (demand && gtm_signal_is_global(demand) && !alone)
        gtm_problem_add(list, &problem,
                        "its demand signal %s needs '%s', because one number for all regions is "
                        "not the demand of each",
                        demand->name, demand->prometheus ? "region_label" : "cloudwatch.in");
}

void forecasts__problems(void *self, struct gtm_problem_list *list)
{
    struct gtm_forecasts *forecasts = self;
    const struct policy_survey *survey = forecasts__sync(forecasts);
    if (!survey)
        return;
    bool loss_reported = false;
    for (size_t i = 0; i < forecasts->count; i++) {
        const struct forecasts__series *s = forecasts->all[i];
        struct forecasts__view view;
        loss_reported = loss_reported && forecasts->all[i - 1]->service == s->service;
        if (!s->past)
            continue;
        forecasts__make_view(forecasts, survey, s, &view);
        report_forecast(&view.of, list);
        loss_reported = report_growth(forecasts, &view.of, loss_reported, list);
    }
    for (size_t f = 0; f < forecasts->intent->fleets_count; f++)
        report_fleet_conf(forecasts, &forecasts->intent->fleets[f], list);
    if (forecasts->left_out > 0)
        gtm_problem_add(
            list,
            &(struct gtm_problem){
                GTM_PROBLEM_NOTE, "ForecastLimited", "intent",
                "scaling targets are forecast first; set forecast: {mode: off} where you need none",
                0},
            "%d combinations of pool and region are forecast, and %zu more are not",
            GTM_FORECASTS_MAX, forecasts->left_out);
}

void forecasts__problems_own(void *self, struct gtm_problem_list *list)
{
    struct gtm_forecasts *forecasts = self;
    if (forecasts->count == 0)
        return;
    uint64_t failing_ms = forecasts->persist.failing_ms;
    struct gtm_problem problem = {
        GTM_PROBLEM_NOTE, "ForecastLimited", "store",
        "gtm retries automatically, and forecasts continue with the data that it has", 0};
    if (failing_ms && gtm_mono_ms(forecasts->host->common) + 1 - failing_ms > GRACE_MS)
        gtm_problem_add(list, &problem, "the demand history is kept only in memory: %s",
                        forecasts->persist.error);
    problem.subject = "prometheus";
    if (forecasts->backfill.error[0])
        gtm_problem_add(list, &problem, "past data cannot be read from %s",
                        forecasts->backfill.error);
    problem.subject = "timezone";
    problem.hint =
        "until then, the forecast's factors use each region's longitude as its time zone";
    if (forecasts->zone_error.code)
        gtm_problem_add(list, &problem, "%s", forecasts->zone_error.text);
}

/* --- metrics --- */

enum figure {
    EXPECTED,
    BOUND,
    ERROR,
    STANDING,
    OUTLOOK,
    GROWTH,
    MAXIMUM_DAYS,
    SURVIVE_DAYS,
    FIGURES
};

static void add_days(struct gtm_metrics *m, const struct policy_forecast_view *of, int days)
{
    if (days != POLICY_DAYS_UNKNOWN)
        gtm_metrics_sample(m, days, "pool", of->pool, "region", of->region, NULL);
}

static void add_figure(struct gtm_metrics *m, const struct policy_forecast_view *of,
                       enum figure which)
{
    const struct policy_outlook *o = of->outlook;
    const char *pool = of->pool, *region = of->region;
    for (int h = 0; which <= BOUND && h < POLICY_HORIZONS && o->expected[h] >= 0; h++)
        gtm_metrics_sample(m, which == BOUND ? o->bound[h] : o->expected[h], "pool", pool, "region",
                           region, "ahead", h == POLICY_NEAR ? "5m" : "30m", NULL);
    if (which == ERROR && o->error >= 0)
        gtm_metrics_sample(m, o->error, "pool", pool, "region", region, NULL);
    else if (which == STANDING)
        gtm_metrics_sample(m, 1, "pool", pool, "region", region, "standing",
                           policy_forecast_state_names[of->state], NULL);
    else if (which == OUTLOOK)
        gtm_metrics_sample(m, 1, "pool", pool, "region", region, "word",
                           policy_urgency_names[policy_forecast_urgency(o, of->capacity)], NULL);
    else if (which == GROWTH && of->growth->known)
        gtm_metrics_sample(m, policy_growth_per_month(of->growth->rate), "pool", pool, "region",
                           region, NULL);
    else if (which == MAXIMUM_DAYS)
        add_days(m, of, policy_days_to_maximum(of));
    else if (which == SURVIVE_DAYS)
        add_days(m, of, of->survive_days);
}

void forecasts__metrics(void *self, struct gtm_metrics *m)
{
    struct gtm_forecasts *forecasts = self;
    static const char *const families[FIGURES][2] = {
        {"gtm_forecast_demand", "The demand that is expected."},
        {"gtm_forecast_demand_bound",
         "Upper bound of the forecast demand, which holds 95 times out of 100."},
        {"gtm_forecast_error_ratio",
         "The forecast's error in the last hour, relative to the demand."},
        {"gtm_forecast_standing", "1 for the forecast's state: it learns, advises, raises the "
                                  "minimum replicas, or is not trusted."},
        {"gtm_forecast_word", "1 for the forecast's outlook: stable, prepare or urgent."},
        {"gtm_growth_per_month_ratio", "By how much the daily peak grows in 30 days."},
        {"gtm_growth_ceiling_days",
         "Days until the peak exceeds the maximum capacity; 366 means more than a year."},
        {"gtm_growth_survive_days",
         "Days until the loss of a region can no longer be absorbed; 366 means more than a year."},
    };
    const struct policy_survey *survey = forecasts__sync(forecasts);
    for (int which = 0; survey && which < FIGURES; which++) {
        gtm_metrics_family(m, families[which][0], "gauge", families[which][1]);
        for (size_t i = 0; i < forecasts->count; i++) {
            struct forecasts__view view;
            if (!forecasts->all[i]->past || !forecasts->all[i]->past->outlook)
                continue;
            forecasts__make_view(forecasts, survey, forecasts->all[i], &view);
            add_figure(m, &view.of, (enum figure)which);
        }
    }
}
