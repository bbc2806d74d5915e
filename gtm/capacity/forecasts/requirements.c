/* SPDX-License-Identifier: Apache-2.0
 *
 * The requirements that the leader gives to gtm/capacity/fleets for one fleet in one region: holds
 * for symptoms, the forecast demand, the result of `scaling`, and a line for each metric that was
 * read.
 */
#include "gtm/base/mem.h"
#include "gtm/base/str.h"
#include "gtm/capacity/forecasts/forecasts_int.h"
#include "gtm/model/intent_later.h"
#include "policies/capacity/scaling.h"

#include <math.h>
#include <stdio.h>
#include <string.h>

#define FORGET_MS     30000u
#define SLOW_START_MS 300000 /* slower starts use the 30-minute forecast too */
#define LISTED_MAX    6

/* What is remembered of a fleet in a region. */
struct scaler_state {
    uint64_t asked_ms;
    char intent_hash[65]; /* of the configuration that `conf` was compared with */
    char *conf;           /* `scaling` and `symptoms` as text; a change resets their timers */
    struct policy_scaler scaler;
    struct policy_trend symptoms[GTM_SCALING_SYMPTOMS_MAX];
};

struct require_ctx {
    struct gtm_forecasts *forecasts;
    const struct gtm_intent *intent;
    const struct gtm_fleet *fleet;
    size_t region;
    const struct gtm_fleet_reading *reading;
    struct gtm_site_plan *plan;
    uint64_t now_ms;
    double latency_ms;
    bool in_replicas; /* loads count replicas, not requests */
    bool held;
    const char *late; /* a signal whose newest number is overdue */
    struct {
        const char *name;
        char text[GTM_REASON_TEXT_BYTES];
    } metrics[LISTED_MAX];
    size_t metrics_count;
};

static GTM_PRINTF(5, 6) void require(struct require_ctx *a, enum gtm_requirement_kind kind,
                                     const char *name, double value, const char *fmt, ...)
{
    char text[GTM_REASON_TEXT_BYTES];
    GTM_VSNPRINTF(text, sizeof(text), fmt);
    a->held |= kind == GTM_REQUIRE_HOLD;
    gtm_site_plan_add(a->plan, &(struct gtm_requirement){kind, value < 0, value, name, text});
}

/* --- memory --- */

static void free_state(void *state)
{
    gtm_free(state ? ((struct scaler_state *)state)->conf : NULL);
    gtm_free(state);
}

void forecasts__forget_scalers(struct gtm_forecasts *forecasts, bool all)
{
    const char *key;
    void *state;
    for (size_t it = 0;
         forecasts->scalers && gtm_map_next(forecasts->scalers, &it, &key, &state);) {
        if (all || gtm_mono_ms(forecasts->host->common) - ((struct scaler_state *)state)->asked_ms >
                       FORGET_MS)
            free_state(gtm_map_remove(forecasts->scalers, key));
    }
    if (all) {
        gtm_map_free(forecasts->scalers, NULL);
        forecasts->scalers = NULL;
    }
}

static char *conf_text(const struct require_ctx *a)
{
    const struct gtm_json *json = gtm_json_first(gtm_intent_section(a->intent, "fleets"));
    for (const struct gtm_fleet *f = a->intent->fleets; json && f < a->fleet; f++)
        json = gtm_json_next(json);
    struct gtm_json *both = gtm_json_object();
    static const char *const keys[] = {"scaling", "symptoms"};
    for (size_t i = 0; i < 2; i++) {
        if (gtm_json_get(json, keys[i]))
            gtm_json_add(both, keys[i], gtm_json_copy(gtm_json_get(json, keys[i])));
    }
    return gtm_json_take(both);
}

/* NULL: out of memory. */
static struct scaler_state *state_of(const struct require_ctx *a)
{
    struct gtm_forecasts *forecasts = a->forecasts;
    char key[2 * GTM_NAME_MAX + 2];
    snprintf(key, sizeof(key), "%s/%s", a->fleet->name, a->intent->regions[a->region].name);
    if (!forecasts->scalers && !(forecasts->scalers = gtm_map_new()))
        return NULL;
    struct scaler_state *m = gtm_map_get(forecasts->scalers, key);
    if (!m && (!(m = gtm_calloc(1, sizeof(*m))) || gtm_map_put(forecasts->scalers, key, m, NULL))) {
        gtm_free(m);
        return NULL;
    }
    if (strcmp(m->intent_hash, a->intent->sha256) != 0) {
        char *conf = conf_text(a), *old = m->conf;
        if (!conf || !old || strcmp(conf, old) != 0)
            *m = (struct scaler_state){0};
        gtm_free(old);
        m->conf = conf;
        memcpy(m->intent_hash, a->intent->sha256, sizeof(m->intent_hash));
    }
    m->asked_ms = a->now_ms;
    return m;
}

/* --- symptoms --- */

/* Servers that wait for something broken look idle. gtm/capacity/fleets has the same hold for the
 * latency in load reports. */
static void hold_for_symptoms(struct require_ctx *a, struct scaler_state *m)
{
    for (size_t i = 0; i < a->fleet->symptoms_count; i++) {
        const char *name = a->intent->signals[a->fleet->symptoms[i]].name;
        struct gtm_signal_reading r;
        gtm_signals_read(a->forecasts->opts.signals, a->fleet->symptoms[i], (int)a->region, true,
                         &r);
        a->late = r.late ? name : a->late;
        if (r.value < 0)
            require(a, GTM_REQUIRE_HOLD, "symptom", 0, "%s is unknown: %s", name, r.why);
        else if (policy_trend_rises(&m->symptoms[i], r.value, a->now_ms))
            require(a, GTM_REQUIRE_HOLD, "symptom", 0, "%s rises: %.4g, from %.4g", name,
                    m->symptoms[i].recent, m->symptoms[i].before);
    }
}

/* --- the forecast --- */

static void require_forecast(struct require_ctx *a, const struct policy_survey *survey)
{
    const struct forecasts__series *s = forecasts__find(a->forecasts, a->fleet->pool, a->region);
    if (!s || !s->past || !s->past->outlook)
        return;
    const struct gtm_start_times *starts = &a->reading->starts[POLICY_BURST];
    int64_t start_ms = starts->count ? starts->p90_ms : (int64_t)a->intent->capacity.burst_ms;
    struct forecasts__view view;
    char text[POLICY_FORECAST_TEXT];
    forecasts__make_view(a->forecasts, survey, s, &view);
    const struct policy_outlook *o = view.of.outlook;
    /* With only utilisation reported there is no telling how many replicas a request needs. */
    bool comparable = s->past->in_replicas == a->in_replicas;
    gtm_site_plan_add(a->plan, &(struct gtm_requirement){
                                   .kind = GTM_REQUIRE_DEMAND,
                                   .advisory = view.of.state != POLICY_FORECAST_RAISES,
                                   .value = !comparable ? -1
                                            : start_ms > SLOW_START_MS
                                                ? fmax(o->bound[POLICY_NEAR], o->bound[POLICY_FAR])
                                                : o->bound[POLICY_NEAR],
                                   .name = "forecast",
                                   .text = policy_forecast_describe(&view.of, text)});
}

/* --- scaling --- */

bool forecasts__is_load_metric(const char *metric)
{
    return strcmp(metric, gtm_load_words[GTM_LOAD_LOAD]) == 0 ||
           strcmp(metric, gtm_load_words[GTM_LOAD_REQUESTS_PER_S]) == 0 ||
           strcmp(metric, gtm_load_words[GTM_LOAD_LATENCY_MS]) == 0;
}

static double load_metric(const struct require_ctx *a, const char *name)
{
    const struct gtm_fleet_reading *r = a->reading;
    if (strcmp(name, gtm_load_words[GTM_LOAD_LATENCY_MS]) == 0)
        return a->latency_ms;
    if (r->demand_kind != POLICY_DEMAND_MEASURED || r->load < 0 || r->ready < 1)
        return -1;
    if (strcmp(name, gtm_load_words[GTM_LOAD_REQUESTS_PER_S]) == 0)
        return a->in_replicas ? -1 : r->load / (double)r->ready;
    return r->per_replica > 0 ? r->load / (double)r->ready / r->per_replica : -1;
}

static double read_metric(void *ctx, const char *name, uint64_t *ret_age_ms)
{
    struct require_ctx *a = ctx;
    int signal = gtm_intent_find(a->intent, GTM_REF_SIGNAL, name);
    struct gtm_signal_reading r = {.value = -1, .why = "no signal has this name"};
    if (signal >= 0) {
        gtm_signals_read(a->forecasts->opts.signals, (size_t)signal, (int)a->region, false, &r);
        const struct gtm_signal *conf = &a->intent->signals[signal];
        int64_t age_ms = gtm_wall_ms(a->forecasts->host->common) - r.at_ms +
                         conf->cloudwatch.period_s * INT64_C(1000);
        if (r.value >= 0 && !conf->total && age_ms > 0) /* a total is the same for any count */
            *ret_age_ms = (uint64_t)age_ms;
        a->late = r.late ? name : a->late;
    } else if (forecasts__is_load_metric(name)) {
        r.value = load_metric(a, name);
        snprintf(r.why, sizeof(r.why), "no load report says it now");
    }
    size_t i = 0;
    while (i < a->metrics_count && strcmp(a->metrics[i].name, name) != 0)
        i++;
    /* When the list is full, one that is unknown matters more than the last. */
    if (i == LISTED_MAX && r.value < 0)
        i--;
    if (i < LISTED_MAX) {
        char *text = a->metrics[i].text;
        a->metrics[i].name = name;
        a->metrics_count += i == a->metrics_count;
        if (r.value < 0)
            snprintf(text, GTM_REASON_TEXT_BYTES, "%.24s is unknown: %s", name, r.why);
        else
            snprintf(text, GTM_REASON_TEXT_BYTES, "%s is %.4g, %lld s old", name, r.value,
                     r.at_ms ? (long long)(gtm_wall_ms(a->forecasts->host->common) - r.at_ms) / 1000
                             : 0);
    }
    if (r.value >= 0 && signal >= 0 && a->intent->signals[signal].total && a->reading->ready > 1)
        return r.value / (double)a->reading->ready;
    return r.value;
}

static void require_scaling(struct require_ctx *a, struct scaler_state *m)
{
    const struct gtm_fleet_reading *r = a->reading;
    const struct gtm_scaling *conf = &a->fleet->scaling;
    struct policy_scaling result = {.replicas = -1, .text = "it begins with the next apply"};
    if (r->autoscaler[0]) {
        require(a, GTM_REQUIRE_MIN, "scaling", -1, "not followed: %s controls the replica count",
                r->autoscaler);
        return;
    }
    struct policy_scaling_input input = {.now_ms = a->now_ms,
                                         .current = r->wanted >= 0 ? r->wanted : r->ready,
                                         .ready = r->ready,
                                         .loss = r->loss,
                                         .metric = read_metric,
                                         .ctx = a,
                                         .hold = a->held ? "a symptom holds it" : NULL};
    policy_scaling_step(&m->scaler, conf, &input, &result);
    require(a, GTM_REQUIRE_MIN, "scaling", fmax((double)result.replicas, conf->min), "%s",
            result.text);
    require(a, GTM_REQUIRE_MAX, "scaling", conf->max, "scaling.max");
    if (result.held && !a->held)
        require(a, GTM_REQUIRE_HOLD, "scaling", 0, "%s is unknown",
                result.replicas < 0 ? "what runs" : "one of its metrics");
    for (size_t i = 0; i < a->metrics_count; i++)
        require(a, GTM_REQUIRE_MIN, "signal", -1, "%s", a->metrics[i].text);
}

void forecasts__require(void *ctx, size_t fleet, size_t region,
                        const struct gtm_fleet_reading *reading, struct gtm_site_plan *plan)
{
    struct gtm_forecasts *forecasts = ctx;
    const struct gtm_intent *intent = forecasts->host->now->intent;
    const struct policy_survey *survey = forecasts__sync(forecasts);
    struct require_ctx a = {.forecasts = forecasts,
                            .intent = intent,
                            .fleet = &intent->fleets[fleet],
                            .region = region,
                            .reading = reading,
                            .plan = plan,
                            .now_ms = gtm_mono_ms(forecasts->host->common),
                            .latency_ms = -1};
    int site = survey ? policy_find_site(survey->all, a.fleet->pool, region) : -1;
    if (site >= 0) {
        const struct policy_figures *figures =
            &policy_figures_of(survey, (size_t)survey->all->of_pool[a.fleet->pool])[site];
        a.latency_ms = figures->latency_ms;
        a.in_replicas = figures->capacity_from == POLICY_CAPACITY_ALIKE;
    }
    struct scaler_state *m = state_of(&a);
    if (!m) {
        require(&a, GTM_REQUIRE_HOLD, "scaling", 0, "out of memory");
        return;
    }
    if (!reading->serves) { /* idle because its users are away: no reason to shrink */
        m->scaler = (struct policy_scaler){0};
        if (a.fleet->has_scaling && !reading->autoscaler[0])
            require(&a, GTM_REQUIRE_HOLD, "scaling", 0, "the region does not serve");
        return;
    }
    hold_for_symptoms(&a, m);
    if (survey)
        require_forecast(&a, survey);
    if (a.fleet->has_scaling)
        require_scaling(&a, m);
    if (a.late)
        require(&a, GTM_REQUIRE_HOLD, "late", 0, GTM_REASON_LATE_FORMAT, a.late);
}
