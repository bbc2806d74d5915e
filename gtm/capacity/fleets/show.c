/* SPDX-License-Identifier: Apache-2.0
 *
 * The JSON of a fleet for the API, and its metrics.
 */
#include "gtm/capacity/fleets/fleets_int.h"

static void add_starts(struct gtm_json *item, const struct gtm_fleet_reading *r)
{
    struct gtm_json *starts = gtm_json_add_object(item, "starts");
    for (int tier = POLICY_WARM; tier < POLICY_TIERS; tier++) {
        struct gtm_json *json = gtm_json_add_object(starts, policy_tier_names[tier]);
        gtm_json_add_i64(json, "count", r->starts[tier].count);
        gtm_json_add_figure(json, "median_s", (double)r->starts[tier].median_ms / 1000);
        gtm_json_add_figure(json, "p90_s", (double)r->starts[tier].p90_ms / 1000);
        gtm_json_add_time(json, "last_success", r->starts[tier].last_success_ms);
    }
}

static void add_scale(struct gtm_json *item, const struct gtm_json *scale)
{
    if (!scale) {
        gtm_json_add_null(item, "scale");
        return;
    }
    struct gtm_json *out = gtm_json_add_object(item, "scale");
    fleets__add_count(out, "min", fleets__count(scale, "min"));
    gtm_json_add_bool(out, "max", gtm_json_bool(scale, "max", false));
    gtm_json_add_time(out, "until", gtm_json_i64(scale, "until", 0));
    gtm_json_add_text(out, "by", gtm_json_str(scale, "by", NULL));
    gtm_json_add_text(out, "reason", gtm_json_str(scale, "reason", NULL));
}

static void add_site(struct gtm_json *item, const struct fleets__site *site,
                     const struct policy_survey *survey)
{
    struct gtm_fleet_reading r;
    char text[FLEETS_TEXT_BYTES];
    fleets__read(site, survey, &r);
    bool ahead = r.minimum > fleets__count(site->alloc, "floor"); /* raised for a loss */
    gtm_json_add_str(item, "region", site->name);
    gtm_json_add_bool(item, "serves", r.serves);
    gtm_json_add_figure(item, "demand", r.demand);
    gtm_json_add_str(item, "demand_is", policy_demand_names[r.demand_kind]);
    gtm_json_add_figure(item, "per_replica", r.per_replica);
    fleets__add_count(item, "floor", r.minimum);
    fleets__add_count(item, "warm_floor", r.warm_min);
    fleets__add_count(item, "aim", fleets__count(site->alloc, "aim"));
    fleets__add_count(item, "needed", r.needed);
    gtm_json_add_text(item, "binds", ahead ? "loss" : gtm_json_str(site->alloc, "binds", NULL));
    gtm_json_add_text(item, "why",
                      ahead ? "prepared for the users of a lost or impaired region"
                            : gtm_json_str(site->alloc, "why", NULL));
    fleets__add_count(item, "floor_there", r.provider_min);
    fleets__add_count(item, "own_floor", fleets__count(fleets__seen(site), "own_floor"));
    fleets__add_count(item, "wanted", r.wanted);
    fleets__add_count(item, "ready", r.ready);
    fleets__add_count(item, "warm", r.warm);
    fleets__add_count(item, "ceiling", r.maximum);
    gtm_json_add_text(item, "ceiling_is", r.maximum_name);
    gtm_json_add_text(item, "autoscaler", r.autoscaler);
    gtm_json_add_text(item, "node",
                      fleets__has_actor(site) ? gtm_json_str(site->report.json, "node", NULL)
                                              : NULL);
    gtm_json_add_text(
        item, "trouble",
        fleets__provider_problem(site, text) || fleets__has_two_owners(site, text) ? text : NULL);
    gtm_json_add_text(item, "remark", gtm_json_str(fleets__seen(site), "remark", NULL));
    add_starts(item, &r);
    add_scale(item, fleets__active_scale(site));
}

static void add_reasons(struct gtm_json *item, const struct fleets__site *site)
{
    const struct gtm_json *list = gtm_json_get(site->alloc, "reasons");
    const struct gtm_json *after = gtm_json_get(site->alloc, "after");
    gtm_json_add(item, "reasons", list ? gtm_json_copy(list) : gtm_json_array());
    gtm_json_add(item, "after_loss", after ? gtm_json_copy(after) : gtm_json_object());
}

struct gtm_json *gtm_fleets_json(struct gtm_fleets *fleets, size_t fleet, bool reasons)
{
    if (!fleets__sync(fleets) || fleet >= fleets->count)
        return NULL;
    const struct fleets__fleet *f = &fleets->all[fleet];
    const struct policy_survey *survey = gtm_capacity_now(fleets->opts.capacity);
    struct gtm_json *item = gtm_json_object();
    gtm_json_add_str(item, "name", f->conf->name);
    gtm_json_add_str(item, "pool", fleets->intent->pools[f->conf->pool].name);
    gtm_json_add_text(item, "provider",
                      f->conf->has_provider ? gtm_provider_words[f->conf->provider] : NULL);
    gtm_json_add_str(item, "mode", gtm_fleet_mode_names[fleets__mode(f)]);
    gtm_json_add_time(item, "since", gtm_json_i64(f->control.json, "since", 0));
    gtm_json_add_text(item, "by", gtm_json_str(f->control.json, "by", NULL));
    gtm_json_add_text(item, "reason", gtm_json_str(f->control.json, "reason", NULL));
    gtm_json_add_text(item, "covered", gtm_json_str(f->allocation.json, "covered", NULL));
    gtm_json_add_time(item, "decided", gtm_json_i64(f->allocation.json, "at", 0));
    gtm_json_add_text(item, "trouble", f->conf_error);
    struct gtm_json *regions = gtm_json_add_array(item, "regions");
    for (size_t i = 0; i < f->sites_count; i++) {
        struct gtm_json *region = gtm_json_append_object(regions);
        add_site(region, &f->sites[i], survey);
        if (reasons)
            add_reasons(region, &f->sites[i]);
    }
    return item;
}

/* --- metrics --- */

enum gauge {
    MINIMUM,
    COMPUTED,
    NEEDED,
    READY,
    WARM,
    MAXIMUM,
    FAILING,
    START_WARM,
    START_BURST,
    GAUGES
};

/* A negative result means no sample. An autoscaler that reads gtm_fleet_floor takes a missing one
 * as an error, and then shrinks nothing; it would believe a 0. */
static double gauge_of(const struct gtm_fleet_reading *r, enum gauge gauge)
{
    const double values[GAUGES] = {r->mode == GTM_FLEET_DRY_RUN ? -1 : (double)r->minimum,
                                   (double)r->minimum,
                                   (double)r->needed,
                                   (double)r->ready,
                                   (double)r->warm,
                                   (double)r->maximum,
                                   r->orders_fail,
                                   (double)r->starts[POLICY_WARM].p90_ms / 1000,
                                   (double)r->starts[POLICY_BURST].p90_ms / 1000};
    return values[gauge];
}

static void add_gauge(struct gtm_fleets *fleets, struct gtm_metrics *m, enum gauge gauge)
{
    const struct policy_survey *survey = gtm_capacity_now(fleets->opts.capacity);
    struct gtm_fleet_reading r;
    for (size_t f = 0; f < fleets->count; f++) {
        for (size_t i = 0; i < fleets->all[f].sites_count; i++) {
            const struct fleets__site *site = &fleets->all[f].sites[i];
            fleets__read(site, survey, &r);
            if (gauge_of(&r, gauge) >= 0)
                gtm_metrics_sample(m, gauge_of(&r, gauge), "fleet", fleets->all[f].conf->name,
                                   "region", site->name, NULL);
        }
    }
}

void fleets__metrics(void *self, struct gtm_metrics *m)
{
    struct gtm_fleets *fleets = self;
    static const char *const gauges[GAUGES][2] = {
        {"gtm_fleet_floor",
         "Minimum replicas that must run. Absent in dry-run mode, and while unknown."},
        {"gtm_fleet_advised_floor",
         "Minimum replicas that gtm has computed, also in dry-run mode."},
        {"gtm_fleet_needed_replicas",
         "Hot and warm replicas that are needed, regardless of any maximum."},
        {"gtm_fleet_ready_replicas", "Replicas that serve."},
        {"gtm_fleet_warm_replicas", "Replicas that could start without waiting for a machine."},
        {"gtm_fleet_ceiling_replicas", "The lowest maximum that the provider reports."},
        {"gtm_fleet_orders_failing", "1 while scaling requests are refused, hindered or late."},
        {"gtm_fleet_warm_start_seconds",
         "Time from a scaling request until warm replicas serve: 90th percentile."},
        {"gtm_fleet_burst_start_seconds",
         "Time from a scaling request until burst replicas serve: 90th percentile."}};
    if (!fleets__sync(fleets))
        return;
    for (int gauge = 0; gauge < GAUGES; gauge++) {
        gtm_metrics_family(m, gauges[gauge][0], "gauge", gauges[gauge][1]);
        add_gauge(fleets, m, (enum gauge)gauge);
    }
    gtm_metrics_family(m, "gtm_fleet_mode", "gauge", "1 for the mode that a scaling target is in.");
    for (size_t f = 0; f < fleets->count; f++)
        for (int mode = 0; mode < GTM_FLEET_MODES; mode++)
            gtm_metrics_sample(m, mode == (int)fleets__mode(&fleets->all[f]), "fleet",
                               fleets->all[f].conf->name, "mode", gtm_fleet_mode_names[mode], NULL);
}
