/* SPDX-License-Identifier: Apache-2.0
 *
 * The forecasts module's life cycle, the series of the active configuration, and the sampling of
 * their demand into slots. See forecasts.h.
 */
#include "gtm/base/log.h"
#include "gtm/base/mem.h"
#include "gtm/base/tz.h"
#include "gtm/capacity/forecasts/forecasts_int.h"
#include "gtm/model/capacity.h"

#include <math.h>
#include <stdio.h>
#include <string.h>

#define SAMPLES_MIN      5 /* seconds, for a slot to be known */
#define RELEARNS_AT_ONCE 8 /* each takes a few milliseconds */

int64_t forecasts__slot_now(const struct gtm_forecasts *forecasts)
{
    return gtm_wall_ms(forecasts->host->common) / 1000 / POLICY_SLOT_S;
}

static const char *key_of(const struct gtm_intent *intent, size_t pool, size_t region,
                          char out[FORECASTS_KEY_BYTES])
{
    snprintf(out, FORECASTS_KEY_BYTES, FORECASTS_PREFIX "%s/%s", intent->pools[pool].name,
             intent->regions[region].name);
    return out;
}

struct forecasts__series *forecasts__find(const struct gtm_forecasts *forecasts, size_t pool,
                                          size_t region)
{
    char key[FORECASTS_KEY_BYTES];
    return forecasts->by_key
               ? gtm_map_get(forecasts->by_key, key_of(forecasts->intent, pool, region, key))
               : NULL;
}

const struct gtm_forecast_conf *forecasts__conf(const struct gtm_forecasts *forecasts,
                                                const struct forecasts__series *s)
{
    return s->fleet >= 0 ? &forecasts->intent->fleets[s->fleet].forecast : NULL;
}

struct forecasts__site forecasts__site_of(const struct policy_survey *survey,
                                          const struct forecasts__series *s)
{
    return (struct forecasts__site){&survey->all->services[s->service],
                                    &survey->all->sites[s->site], &survey->figures[s->site]};
}

static void free_series(void *series)
{
    struct forecasts__series *s = series;
    if (s && s->past)
        gtm_free(s->past->forecast);
    gtm_free(s ? s->past : NULL);
    gtm_free(s);
}

/* --- the series of a configuration --- */

static int fixed_offset(const void *ctx, int64_t unix_s)
{
    (void)unix_s;
    return *(const int *)ctx;
}

/* The present lies in the slot after the newest, so each horizon is one further. A zone that this
 * host lacks is a problem of its own. */
static void configure_series(struct gtm_forecasts *forecasts, struct forecasts__series *s)
{
    const struct gtm_forecast_conf *conf = forecasts__conf(forecasts, s);
    const struct gtm_region *region = &forecasts->intent->regions[s->region];
    struct policy_forecast_conf next = {.zone = {fixed_offset, &s->east_s}};
    const struct gtm_tz *tz = NULL;
    s->east_s = region->has_location ? (int)lround(region->lon / 15) * 3600 : 0;
    for (int h = 0; h < POLICY_HORIZONS; h++)
        next.steps[h] = policy_steps_ahead((enum policy_horizon)h, POLICY_SLOT_S) + 1;
    if (conf && conf->timezone &&
        gtm_tz_find(conf->timezone, &tz, &forecasts->zone_error) == GTM_OK)
        next.zone = (struct policy_zone){gtm_tz_offset_s, tz};
    bool changed = next.zone.ctx != s->conf.zone.ctx;
    for (int f = 0; f < GTM_FACTORS; f++) {
        next.factors[f] = conf ? conf->factors[f] : 0;
        changed |= next.factors[f] != s->conf.factors[f];
    }
    s->conf = next;
    if (changed && s->past)
        s->past->relearn = true;
}

static int fleet_at(const struct gtm_intent *intent, const struct policy_site *site)
{
    for (size_t f = 0; f < intent->fleets_count; f++) {
        const struct gtm_fleet *fleet = &intent->fleets[f];
        bool there = fleet->regions_count == 0;
        for (size_t r = 0; fleet->pool == site->pool && r < fleet->regions_count; r++)
            there |= fleet->regions[r] == site->region;
        if (fleet->pool == site->pool && there)
            return (int)f;
    }
    return -1;
}

static void add_series(struct gtm_forecasts *forecasts, struct gtm_map *old,
                       const struct policy_services *all, size_t service,
                       const struct policy_site *site, int fleet)
{
    char key[FORECASTS_KEY_BYTES];
    key_of(forecasts->intent, site->pool, site->region, key);
    if (fleet >= 0 && forecasts->intent->fleets[fleet].forecast.mode == GTM_FORECAST_OFF)
        return;
    struct forecasts__series *s = old ? gtm_map_remove(old, key) : NULL;
    if (!s && forecasts->count < GTM_FORECASTS_MAX && (s = gtm_calloc(1, sizeof(*s))) != NULL) {
        memcpy(s->key, key, sizeof(key));
        s->now = -1;
        forecasts->persist.reread = true;
    }
    if (!s || forecasts->count == GTM_FORECASTS_MAX ||
        gtm_map_put(forecasts->by_key, key, s, NULL) != GTM_OK) {
        free_series(s);
        forecasts->left_out++;
        return;
    }
    forecasts->all[forecasts->count++] = s;
    s->service = service;
    s->site = (size_t)(site - all->sites);
    s->alone = all->services[service].sites_count == 1;
    s->pool = site->pool;
    s->region = site->region;
    s->fleet = fleet;
    s->backfilled = false;
    s->survive_days = POLICY_DAYS_UNKNOWN;
    configure_series(forecasts, s);
}

static void add_all_series(struct gtm_forecasts *forecasts, struct gtm_map *old,
                           const struct policy_services *all)
{
    for (int of_fleets = 1; of_fleets >= 0; of_fleets--) {
        for (size_t n = 0; n < all->count; n++) {
            const struct policy_service *service = &all->services[n];
            for (const struct policy_site *site = service->sites;
                 site < service->sites + service->sites_count; site++) {
                int fleet = fleet_at(forecasts->intent, site);
                if ((fleet >= 0) == of_fleets)
                    add_series(forecasts, old, all, n, site, fleet);
            }
        }
    }
}

const struct policy_survey *forecasts__sync(struct gtm_forecasts *forecasts)
{
    struct gtm_intent *intent = forecasts->host->now->intent;
    bool wanted = intent && gtm_intent_surveyed(intent);
    const struct policy_survey *survey = wanted ? gtm_capacity_now(forecasts->opts.capacity) : NULL;
    if (wanted && (!survey || survey->intent != intent))
        return NULL;
    if (forecasts->intent == intent)
        return survey;
    struct gtm_map *old = forecasts->by_key, *next = gtm_map_new();
    if (!next)
        return NULL;
    forecasts__backfill_stop(forecasts);
    gtm_intent_unref(forecasts->intent);
    forecasts->intent = intent ? gtm_intent_ref(intent) : NULL;
    forecasts->by_key = next;
    forecasts->count = forecasts->left_out = forecasts->growth_next = 0;
    forecasts->growth_ms = 0;
    forecasts->zone_error.code = GTM_OK;
    if (survey)
        add_all_series(forecasts, old, survey->all);
    gtm_map_free(old, free_series);
    return survey;
}

/* --- slots --- */

/* Returns the series' past in that unit; NULL if memory runs out, or if it counts in the other. The
 * unit changes only when less than an hour of the last day is in the old one, so that a report that
 * is odd for a moment costs no history. */
static struct forecasts__past *past_in_unit(struct gtm_forecasts *forecasts,
                                            struct forecasts__series *s, bool in_replicas)
{
    struct forecasts__past *past = s->past;
    if (past && past->in_replicas == in_replicas)
        return past;
    if (past &&
        policy_history_count_known(&past->history, FORECASTS_DAY_SLOTS) > FORECASTS_DAY_SLOTS / 24)
        return NULL;
    if (!past) {
        past = gtm_calloc(1, sizeof(*past));
        if (!past || !(past->forecast = policy_forecast_new(&s->conf))) {
            gtm_free(past);
            gtm_log0(GTM_LOG_WARN, "forecasts", "out of memory: a demand is not remembered");
            return NULL;
        }
    }
    *past = (struct forecasts__past){
        .forecast = past->forecast, .in_replicas = in_replicas, .relearn = true};
    policy_history_init(&past->history, POLICY_SLOT_S);
    policy_history_put(&past->history, forecasts__slot_now(forecasts) - 1, -1);
    return s->past = past;
}

void forecasts__merge(struct gtm_forecasts *forecasts, struct forecasts__series *s,
                      const struct policy_history *from, bool in_replicas, int64_t since_ms)
{
    struct forecasts__past *past = past_in_unit(forecasts, s, in_replicas);
    if (!past)
        return;
    if (policy_history_merge(&past->history, from, forecasts__slot_now(forecasts)))
        past->relearn = past->unsaved = true;
    if (since_ms > 0 && (past->since_ms == 0 || since_ms < past->since_ms))
        past->since_ms = since_ms;
}

static void record_slot(struct gtm_forecasts *forecasts, struct forecasts__series *s, int64_t slot)
{
    struct forecasts__past *past = past_in_unit(forecasts, s, s->in_replicas);
    if (!past)
        return;
    past->relearn |= slot < past->history.end;
    past->unsaved = true;
    past->since_ms = past->since_ms ? past->since_ms : gtm_wall_ms(forecasts->host->common);
    policy_history_put(&past->history, slot, s->sum / s->samples);
}

/* Returns the demand of the site's own users, or -1. A signal counts all who arrive, so it is not
 * used while users are moved. */
static double measure_demand(struct gtm_forecasts *forecasts, const struct forecasts__series *s,
                             const struct forecasts__site *at, bool *ret_in_replicas)
{
    const struct gtm_forecast_conf *conf = forecasts__conf(forecasts, s);
    *ret_in_replicas = false;
    if (!conf || !conf->has_demand) {
        *ret_in_replicas = at->figures->capacity_from == POLICY_CAPACITY_ALIKE;
        return at->figures->demand_kind == POLICY_DEMAND_MEASURED ? at->site->demand : -1;
    }
    if (!policy_service_is_whole(at->service))
        return -1;
    struct gtm_signal_reading r;
    gtm_signals_read(forecasts->opts.signals, conf->demand, (int)s->region, false, &r);
    return r.regional || s->alone ? r.value : -1;
}

static void sample_demand(struct gtm_forecasts *forecasts, struct forecasts__series *s,
                          const struct forecasts__site *at, int64_t slot)
{
    bool in_replicas;
    s->now = measure_demand(forecasts, s, at, &in_replicas);
    if (slot > s->slot && s->samples >= SAMPLES_MIN)
        record_slot(forecasts, s, s->slot);
    if (slot != s->slot || (s->now >= 0 && in_replicas != s->in_replicas)) {
        s->slot = slot;
        s->sum = 0;
        s->samples = 0;
    }
    if (s->now < 0)
        return;
    s->in_replicas = in_replicas;
    s->sum += s->now;
    /* After a start or a gap the first seconds stand for the slot before: else there would be no
     * forecast for five minutes. */
    if (++s->samples == SAMPLES_MIN &&
        (!s->past || s->past->in_replicas != in_replicas || s->past->since_ms == 0 ||
         policy_history_at(&s->past->history, slot - 1) < 0))
        record_slot(forecasts, s, slot - 1);
}

/* Returns whether the forecast was learned again from the whole history. */
static bool update_forecast(struct gtm_forecasts *forecasts, struct forecasts__series *s,
                            int64_t slot, bool may_relearn)
{
    struct forecasts__past *past = s->past;
    if (past->history.end > slot + 1) { /* the clock was ahead, and has come back */
        policy_history_init(&past->history, POLICY_SLOT_S);
        past->relearn = forecasts->persist.reread = true;
        s->loaded = false;
    }
    if (past->history.end < slot)
        policy_history_put(&past->history, slot - 1, -1);
    bool relearn = past->relearn && may_relearn;
    if (past->relearn && !may_relearn)
        return false;
    if (relearn)
        policy_forecast_reset(past->forecast, &s->conf);
    past->relearn = false;
    past->outlook = policy_forecast_update(past->forecast, &past->history);
    if (relearn || past->counted_end != past->history.end) {
        past->counted_end = past->history.end;
        past->known_slots = policy_history_count_known(&past->history, POLICY_HISTORY_SLOTS);
        past->growth = policy_growth_estimate(&past->history);
    }
    return relearn;
}

static void on_second(void *self)
{
    struct gtm_forecasts *forecasts = self;
    const struct policy_survey *survey = forecasts__sync(forecasts);
    int64_t slot = forecasts__slot_now(forecasts);
    unsigned relearned = 0;
    forecasts__forget_scalers(forecasts, false);
    if (!survey)
        return;
    for (size_t i = 0; i < forecasts->count; i++) {
        struct forecasts__series *s = forecasts->all[i];
        struct forecasts__site at = forecasts__site_of(survey, s);
        sample_demand(forecasts, s, &at, slot);
        if (s->past)
            relearned += update_forecast(forecasts, s, slot, relearned < RELEARNS_AT_ONCE);
    }
    if (relearned > 0 && forecasts->growth_next == 0)
        forecasts->growth_ms = 0;
    forecasts__growth_tick(forecasts, survey);
    forecasts__persist_tick(forecasts);
    forecasts__backfill_tick(forecasts);
}

void gtm_forecasts_save(struct gtm_forecasts *forecasts)
{
    if (forecasts)
        forecasts__save_all(forecasts, false);
}

static void destroy(void *self)
{
    struct gtm_forecasts *forecasts = self;
    gtm_forecasts_save(forecasts);
    gtm_fleets_set_require(forecasts->opts.fleets, NULL, NULL);
    forecasts__backfill_stop(forecasts);
    forecasts__forget_scalers(forecasts, true);
    gtm_docs_close(&forecasts->persist.docs);
    if (forecasts->growth_job)
        forecasts->growth_job->forecasts = NULL;
    gtm_map_free(forecasts->by_key, free_series);
    gtm_intent_unref(forecasts->intent);
    gtm_free(forecasts);
}

struct gtm_forecasts *gtm_forecasts_new(const struct gtm_host *host,
                                        const struct gtm_forecasts_opts *opts)
{
    struct gtm_forecasts *forecasts = gtm_calloc(1, sizeof(*forecasts));
    if (!forecasts)
        return NULL;
    forecasts->host = host;
    forecasts->opts = *opts;
    forecasts->persist.docs = (struct gtm_docs){.store = host->store, .module = "forecasts"};
    gtm_fleets_set_require(opts->fleets, forecasts__require, forecasts);
    return forecasts;
}

const struct gtm_module gtm_forecasts_module = {
    .second = on_second,
    .problems = forecasts__problems,
    .problems_own = forecasts__problems_own,
    .metrics = forecasts__metrics,
    .stop = destroy,
};
