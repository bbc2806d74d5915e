/* SPDX-License-Identifier: Apache-2.0
 *
 * What the leader gathers before minimums are computed: everything that requires replicas, limits
 * them, or forbids lowering (a hold). Each leaves a sentence for `fleet why`.
 */
#include "gtm/base/str.h"
#include "gtm/capacity/fleets/fleets_int.h"
#include "gtm/operations/operations.h"
#include "policies/capacity/demand.h"

#include <math.h>
#include <stdio.h>
#include <string.h>

#define RAISES_FROM     0.5 /* utilisation from which a learned size replaces `types` */
#define LATENCY_FACTOR  1.5
#define LATENCY_MORE_MS 5.0 /* below it, a rise is noise */

void fleets__add_reason(struct gtm_json *reasons, const char *kind, const char *name,
                        int64_t replicas, bool advisory, const char *text)
{
    struct gtm_json *reason = gtm_json_append_object(reasons);
    gtm_json_add_str(reason, "kind", kind);
    gtm_json_add_str(reason, "word", name);
    fleets__add_count(reason, "replicas", replicas);
    gtm_json_add_bool(reason, "advice", advisory);
    gtm_json_add_str(reason, "text", text);
}

static void apply_requirement(struct gtm_site_plan *sp, const struct gtm_requirement *req,
                              bool listed)
{
    static const char *const kinds[GTM_REQUIRE_KINDS] = {"demand", "floor", "ceiling", "hold"};
    char name[GTM_REASON_NAME_BYTES], text[GTM_REASON_TEXT_BYTES];
    bool known = req->kind != GTM_REQUIRE_HOLD && req->value >= 0 && isfinite(req->value);
    int64_t replicas =
        !known ? -1
               : policy_replicas_for(req->value,
                                     req->kind == GTM_REQUIRE_DEMAND ? sp->per_replica : 1);
    snprintf(name, sizeof(name), "%s", req->name);
    snprintf(text, sizeof(text), "%s", req->text ? req->text : "");
    if (listed)
        fleets__add_reason(sp->reasons, kinds[req->kind], name, replicas, req->advisory, text);
    sp->held |= req->kind == GTM_REQUIRE_HOLD && !req->advisory;
    if (!known || req->advisory)
        return;
    if (req->kind == GTM_REQUIRE_DEMAND && req->value > sp->demand) {
        sp->demand = req->value;
        memcpy(sp->demand_name, name, sizeof(name));
    } else if (req->kind == GTM_REQUIRE_MIN && replicas > sp->min) {
        sp->min = replicas;
    } else if (req->kind == GTM_REQUIRE_MAX && (sp->max < 0 || replicas < sp->max)) {
        sp->max = replicas;
        snprintf(sp->max_name, sizeof(sp->max_name), "%s maximum", name);
    }
}

void gtm_site_plan_add(struct gtm_site_plan *sp, const struct gtm_requirement *req)
{
    struct gtm_requirement checked = *req; /* a forecast may rest on an implausible report */
    checked.advisory |= req->kind == GTM_REQUIRE_DEMAND &&
                        fleets__is_implausible(sp->site, req->value, sp->per_replica);
    apply_requirement(sp, &checked, sp->listed++ < GTM_REASONS_MAX);
}

GTM_PRINTF(5, 6)
static void require(struct gtm_site_plan *sp, enum gtm_requirement_kind kind, const char *name,
                    double value, const char *fmt, ...)
{
    char text[GTM_REASON_TEXT_BYTES];
    GTM_VSNPRINTF(text, sizeof(text), fmt);
    apply_requirement(
        sp, &(struct gtm_requirement){.kind = kind, .value = value, .name = name, .text = text},
        true);
}
#define HOLD(w, word, ...) require(w, GTM_REQUIRE_HOLD, word, 0, __VA_ARGS__)

bool fleets__is_reserved(const struct gtm_fleets *fleets, size_t region)
{
    return gtm_reserve_get(fleets->host->store, fleets->intent->regions[region].name,
                           fleets__wall_ms(fleets))
        .stands;
}

/* --- minimums and maximums --- */

static void require_scheduled(struct gtm_site_plan *sp, const struct gtm_fleet_reading *r)
{
    struct fleets__fleet *fleet = sp->site->fleet;
    int64_t now_ms = fleets__wall_ms(fleet->fleets);
    const struct fleets__bounds *b = fleets__bounds(fleet, now_ms);
    const struct gtm_fleet_event *event = fleets__active_event(fleet, now_ms);
    double *usual = &sp->site->leader.usual_demand;
    char at[GTM_TIME_TEXT_BYTES];
    if (b->min)
        require(sp, GTM_REQUIRE_MIN, "schedule", b->min->min, "\"%s\" in %s, until the next one",
                b->min->cron, b->min->timezone);
    if (b->max)
        require(sp, GTM_REQUIRE_MAX, "schedule", b->max->max, "\"%s\" in %s, until the next one",
                b->max->cron, b->max->timezone);
    /* The usual load is that before the lead: the event's own must not be multiplied again. */
    if (!event || *usual < 0)
        *usual = event ? r->demand : -1;
    if (!event)
        return;
    gtm_time_format(event->at_ms, at);
    if (*usual < 0) {
        require(sp, GTM_REQUIRE_DEMAND, "event", -1, "%s at %s: the usual load is unknown",
                event->name, at);
        return;
    }
    require(sp, GTM_REQUIRE_DEMAND, "event", *usual * event->factor,
            "%s at %s: %g times the usual %.0f", event->name, at, event->factor, *usual);
    sp->event_needs = policy_replicas_for(*usual * event->factor, sp->per_replica);
}

static void require_from_modules(struct gtm_site_plan *sp, const struct gtm_fleet_reading *r)
{
    const struct fleets__site *site = sp->site;
    const struct gtm_fleets *fleets = site->fleet->fleets;
    const struct gtm_fleets_costs *costs = &fleets->costs;
    struct gtm_act_pool mix[GTM_ACT_POOLS_MAX];
    int count = costs->mix ? costs->mix(costs->ctx, site->fleet->index, site->region, mix) : -1;
    const struct gtm_act_pool *pools = count < 0 ? r->mix : mix;
    size_t pools_count = count < 0 ? r->mix_count : (size_t)count;
    double instances = 0;
    for (size_t i = 0; i < pools_count; i++)
        instances += fmax((double)pools[i].count, 0);
    if (instances > 0 && site->fleet->conf->types_count) {
        sp->mix = gtm_json_object();
        fleets__add_pools(sp->mix, "mix", pools, pools_count);
        if (site->fleet->conf->has_mix)
            require(sp, GTM_REQUIRE_MIN, "mix", instances, "the accepted mix of %zu pools",
                    pools_count);
        else
            require(sp, GTM_REQUIRE_MIN, "mix", -1,
                    "not applied, since the scaling target has no key `mix`");
    }
    sp->price = costs->price ? costs->price(costs->ctx, site->fleet->index, site->region) : -1;
    if (fleets->require)
        fleets->require(fleets->require_ctx, site->fleet->index, site->region, r, sp);
}

/* The requirements of the provider and the operator. They come last, since an operator's `scale`
 * overrides every maximum but the provider's. */
static void require_external(struct gtm_site_plan *sp, const struct gtm_fleet_reading *r)
{
    const struct gtm_json *scale = fleets__active_scale(sp->site);
    int64_t own = fleets__count(fleets__seen(sp->site), "own_floor");
    char until[GTM_TIME_TEXT_BYTES];
    if (r->autoscaler[0] && own > 1)
        require(sp, GTM_REQUIRE_MIN, "own", (double)own, "the minimum of %s before gtm",
                r->autoscaler);
    if (scale) {
        int64_t min = gtm_json_bool(scale, "max", false) ? r->maximum : fleets__count(scale, "min");
        require(sp, GTM_REQUIRE_MIN, "operator", (double)min, "%s, until %s: %s",
                gtm_json_str(scale, "by", "?"),
                gtm_time_format(gtm_json_i64(scale, "until", 0), until),
                gtm_json_str(scale, "reason", "no reason given"));
        if (!r->serves)
            sp->min_while_out = min;
        if (sp->max >= 0 && min > sp->max)
            sp->max = min;
    }
    if (r->maximum < 0)
        return;
    /* A quota that was cut stops nothing that runs, and what is given up would not come back. */
    int64_t runs = r->ready >= 0 && r->ready < r->provider_min ? r->ready : r->provider_min;
    int64_t maximum = runs > r->maximum ? runs : r->maximum;
    fleets__add_reason(sp->reasons, "ceiling", "provider", maximum, false, r->maximum_name);
    if (sp->max < 0 || maximum <= sp->max) {
        sp->max = maximum;
        memcpy(sp->max_name, r->maximum_name, sizeof(sp->max_name));
    }
}

/* A descent stops at half of the size of this hour last week, unless `scale --min` is active. */
static void bound_by_last_week(struct gtm_site_plan *sp)
{
    const struct gtm_json *week = gtm_json_get(sp->site->report.json, "week");
    const struct gtm_json *size = gtm_json_first(gtm_json_get(week, "sizes"));
    int64_t hour = fleets__wall_ms(sp->site->fleet->fleets) / FLEETS_HOUR_MS - FLEETS_WEEK_HOURS;
    int64_t first = gtm_json_i64(week, "hour", INT64_MAX);
    for (; size && first < hour; first++)
        size = gtm_json_next(size);
    int64_t then = first == hour ? gtm_json_as_i64(size, -1) : -1;
    if (then <= 0 || then > POLICY_REPLICAS_MAX ||
        gtm_json_get(fleets__active_scale(sp->site), "min"))
        return;
    sp->not_below = (then + 1) / 2;
}

/* --- holds --- */

/* The conditions that apply to all sites of a fleet. Each pointer names a region that is in that
 * condition, or is NULL. */
struct fleet_status {
    char operation[FLEETS_KEY_BYTES];
    const char *lost, *reserved, *unmeasured, *saturated, *suspect, *late, *ramping;
    bool lost_serves; /* the lost region is only impaired */
    enum policy_demand_kind demand_kind;
    const char *unhealthy[GTM_REGIONS_MAX]; /* by region: an endpoint */
    bool answers[GTM_REGIONS_MAX];          /* by region: an endpoint is not known to be down */
    bool paused;
    bool normal; /* every region that has users of its own serves them with all its endpoints */
};

static bool is_unhealthy(const struct gtm_facts *facts, size_t pool, size_t endpoint)
{
    return gtm_facts_endpoint_health(facts, pool, endpoint) != GTM_HEALTH_UP &&
           gtm_facts_unwell(facts, pool, endpoint) && !gtm_facts_order_over(facts, pool, endpoint);
}

/* A region that was never started stays at zero, even if it is the nearest for some users. */
static bool is_normal(const struct fleets__fleet *fleet, const struct policy_site *site,
                      const struct gtm_facts *facts, const struct fleet_status *st)
{
    const struct gtm_pool *pool = &facts->intent->pools[site->pool];
    bool ours = site->pool == fleet->conf->pool;
    if (!site->serves)
        return ours && fleets__is_at_zero(fleets__site_in(fleet, site->region));
    for (size_t e = 0; !ours && e < pool->endpoints_count; e++)
        if (pool->endpoints[e].region == site->region && is_unhealthy(facts, site->pool, e))
            return false;
    return !site->min_overflow && !st->unhealthy[site->region] &&
           !(pool->autoshift && gtm_diversion_of(facts, site->pool, site->region).impairment);
}

static void read_fleet_status(const struct fleets__fleet *fleet, const struct policy_survey *survey,
                              struct fleet_status *st)
{
    const struct gtm_fleets *fleets = fleet->fleets;
    const struct gtm_facts *facts = gtm_state_facts(fleets->opts.state);
    const struct policy_service *service = fleets__service(fleet, survey);
    const struct gtm_pool *pool = &fleets->intent->pools[fleet->conf->pool];
    fleets__find_operation(fleets, st->operation);
    st->paused = gtm_facts_paused(facts);
    for (size_t e = 0; facts->intent == fleets->intent && e < pool->endpoints_count; e++) {
        if (is_unhealthy(facts, fleet->conf->pool, e))
            st->unhealthy[pool->endpoints[e].region] = pool->endpoints[e].name;
        if (gtm_facts_endpoint_health(facts, fleet->conf->pool, e) != GTM_HEALTH_DOWN)
            st->answers[pool->endpoints[e].region] = true;
    }
    st->normal = service && facts->intent == fleets->intent && fleets__a_primary_serves(service);
    for (size_t i = 0; service && i < service->sites_count; i++) {
        const struct policy_site *site = &service->sites[i];
        const char *name = fleets->intent->regions[site->region].name;
        const struct policy_figures *figures = &survey->figures[site - survey->all->sites];
        enum policy_demand_kind demand_kind = figures->demand_kind;
        if (site->serves && figures->utilisation >= POLICY_SATURATED)
            st->saturated = name;
        if (site->suspicion != POLICY_PLAUSIBLE)
            st->suspect = name;
        if (st->normal && !site->passive && !is_normal(fleet, site, facts, st))
            st->normal = false;
        if (figures->late)
            st->late = name;
        if (fleets__is_lost(fleet, service, site)) {
            st->lost = name;
            st->lost_serves = site->serves;
        } else if (fleets__is_reserved(fleets, site->region)) {
            st->reserved = name;
        }
        if (site->min_overflow && facts->intent == fleets->intent &&
            gtm_diversion_of(facts, site->pool, site->region).cause == GTM_DIVERSION_RAMP)
            st->ramping = name;
        if (site->serves && site->full_weight > 0 && demand_kind != POLICY_DEMAND_MEASURED) {
            st->unmeasured = name;
            st->demand_kind = demand_kind;
        }
    }
}

/* Servers that wait for something else look idle, as in Slack's outage of 2021-01-04. */
static void hold_for_latency(struct gtm_site_plan *sp, const struct policy_survey *survey)
{
    const struct fleets__fleet *fleet = sp->site->fleet;
    struct fleets__leader_state *m = &sp->site->leader;
    int site_index = fleets__survey_index(sp->site, survey);
    uint64_t now_ms = fleets__mono_ms(fleet->fleets);
    if (site_index < 0)
        return;
    double latency_ms =
        policy_figures_of(survey, (size_t)survey->all->of_pool[fleet->conf->pool])[site_index]
            .latency_ms;
    if (!(latency_ms > 0))
        return;
    if (m->base_latency_ms <= 0)
        m->base_latency_ms = latency_ms;
    if (latency_ms > m->base_latency_ms * LATENCY_FACTOR + LATENCY_MORE_MS)
        HOLD(sp, "latency", "latency has risen from %.0f to %.0f ms", m->base_latency_ms,
             latency_ms);
    m->base_latency_ms += (latency_ms - m->base_latency_ms) *
                          fmin((double)(now_ms - m->latency_at_ms), 10000) / FLEETS_HOUR_MS;
    m->latency_at_ms = now_ms;
}

static void hold_for_figures(struct gtm_site_plan *sp, const struct gtm_fleet_reading *r,
                             const struct fleet_status *st)
{
    if (r->implausible)
        HOLD(sp, "unknown", FLEETS_IMPLAUSIBLE);
    else if (sp->runaway)
        HOLD(sp, "unknown", FLEETS_RUNAWAY);
    else if (st->suspect)
        HOLD(sp, "doubt",
             "the load of %s is implausible, or a signal for it has no value: see gtmctl capacity",
             st->suspect);
    else if (r->demand < 0)
        HOLD(sp, "unknown", "its demand is unknown: no endpoint there reports its load");
    else if (!(r->per_replica > 0) && r->ready < 0)
        HOLD(sp, "unknown",
             "the number of serving replicas is unknown, so their size cannot be learned: give "
             "`types` with `units`");
    else if (!(r->per_replica > 0))
        HOLD(sp, "unknown",
             "the capacity of one replica is not learned yet, and not given by `units`");
    else if (st->unmeasured && !st->lost)
        HOLD(sp, "doubt", "the demand of %s is not measured, but %s", st->unmeasured,
             st->demand_kind == POLICY_DEMAND_NONE ? "unknown"
                                                   : policy_demand_names[st->demand_kind]);
}

static void add_holds(struct gtm_site_plan *sp, const struct gtm_fleet_reading *r,
                      const struct fleet_status *st)
{
    const struct fleets__site *site = sp->site;
    char text[FLEETS_TEXT_BYTES];
    if (st->lost)
        HOLD(sp, "loss", "%s %s", st->lost,
             st->lost_serves ? "is impaired, or autoshift keeps its users away" : "does not serve");
    else if (st->ramping)
        HOLD(sp, "loss", "the users of %s are still returning", st->ramping);
    if (st->reserved)
        HOLD(sp, "reserve", "the users of %s are about to be moved", st->reserved);
    if (st->saturated) /* they may be turning requests away, which no report counts */
        HOLD(sp, "saturated", "the servers in %s report a load of 90 %% or more", st->saturated);
    if (st->late)
        HOLD(sp, "late", GTM_REASON_LATE_FORMAT, st->late);
    if (st->operation[0])
        HOLD(sp, "operation", "an operation of %s is running", st->operation);
    if (st->paused)
        HOLD(sp, "automation", "automation is paused");
    if (r->serves || !sp->returns) /* a standby that never came up has no figures to wait for */
        hold_for_figures(sp, r, st);
    if (st->unhealthy[site->region] && r->serves)
        HOLD(sp, "errors", "endpoint %s is not up", st->unhealthy[site->region]);
    if (site->fleet->conf_error[0])
        HOLD(sp, "configuration", "%s", site->fleet->conf_error);
    /* Late replicas alone cause no hold: a minimum that can never be reached would stay for
     * ever. */
    const char *problem = r->mode == GTM_FLEET_ACTING ? fleets__provider_problem(site, text) : NULL;
    if (problem && (strcmp(problem, "FleetLate") != 0 || gtm_json_get(site->report.json, "error")))
        HOLD(sp, "orders", "%s", text);
}

static void init_leader_state(struct fleets__site *site, const struct gtm_fleet_reading *r)
{
    int64_t started = gtm_json_i64(site->fleet->control.json, "started", 0);
    if (!site->leader.initialised) {
        site->leader = (struct fleets__leader_state){
            .initialised = true, .usual_demand = gtm_json_num(site->alloc, "usual", -1)};
        /* Even after the allocation was lost or damaged, the minimum falls only in steps. */
        policy_descent_begin(&site->leader.descent,
                             site->alloc || r->mode != GTM_FLEET_ACTING
                                 ? fleets__count(site->alloc, "floor")
                                 : r->provider_min,
                             fleets__mono_ms(site->fleet->fleets));
    }
    if (site->leader.started != started)
        site->leader.size.was = 0;
    site->leader.started = started;
}

/* Returns the learned size of a replica that minimums may use, or -1. It is steadied per vCPU where
 * those are known, so that a change of the mix is no change of the size. */
static double steady_size(struct fleets__site *site, const struct gtm_fleet_reading *r)
{
    struct fleets__leader_state *m = &site->leader;
    double vcpu = r->vcpu > 0 ? r->vcpu : 1;
    if (m->size_per_vcpu != (r->vcpu > 0))
        m->size = (struct policy_replica_size){0};
    m->size_per_vcpu = r->vcpu > 0;
    double size = policy_replica_size_step(&m->size, r->per_replica / vcpu, r->ready,
                                           fleets__mono_ms(site->fleet->fleets));
    return size > 0 ? size * vcpu : -1;
}

/* Also updates r with the replica size and the demand that the minimums are computed from. */
static void init_site_plan(struct gtm_site_plan *sp, struct fleets__site *site,
                           struct gtm_fleet_reading *r)
{
    bool learned = r->learned && r->per_replica > 0;
    bool smaller = learned && r->per_replica < r->configured;
    init_leader_state(site, r);
    if (learned)
        r->per_replica = steady_size(site, r);
    bool runaway = learned && r->per_replica < 0;
    /* A replica's idle usage makes it look small at a low load. That must not raise the minimum. */
    bool disputed = smaller && (runaway || r->seen_up_to < RAISES_FROM);
    if (disputed)
        r->per_replica = r->configured;
    site->leader.measured_size = learned && !disputed ? r->per_replica : -1;
    site->leader.per_vcpu = r->vcpu > 0 ? site->leader.measured_size / r->vcpu : -1;
    fleets__drop_implausible(site, r);
    *sp = (struct gtm_site_plan){.site = site,
                                 .reasons = gtm_json_array(),
                                 .min = -1,
                                 .max = -1,
                                 .not_below = -1,
                                 .min_while_out = -1,
                                 .event_needs = -1,
                                 .demand = r->demand,
                                 .per_replica = r->per_replica,
                                 .late = gtm_json_get(site->report.json, "late") && r->ready >= 0,
                                 .implausible = r->implausible,
                                 .runaway = runaway,
                                 .ready = r->ready,
                                 .warm = r->warm > 0 ? r->warm : 0};
    if (disputed)
        HOLD(sp, "capacity", "by its load reports a replica carries less than `types` says");
}

void fleets__gather(struct fleets__fleet *fleet, const struct policy_survey *survey,
                    struct gtm_site_plan *ret)
{
    struct fleet_status status = {0};
    read_fleet_status(fleet, survey, &status);
    if ((!status.lost && !status.ramping) || !fleet->lost_ms)
        fleet->lost_ms = status.lost ? fleets__mono_ms(fleet->fleets) : 0;
    for (size_t i = 0; i < fleet->sites_count; i++) {
        struct gtm_site_plan *sp = &ret[i];
        struct gtm_fleet_reading reading;
        fleets__read(&fleet->sites[i], survey, &reading);
        init_site_plan(sp, &fleet->sites[i], &reading);
        sp->prepared = status.lost && reading.serves ? reading.minimum : -1;
        require_scheduled(sp, &reading);
        require_from_modules(sp, &reading);
        require_external(sp, &reading);
        bound_by_last_week(sp);
        fleets__check_woken(sp, survey, status.normal && !status.reserved,
                            !status.answers[sp->site->region]);
        add_holds(sp, &reading, &status);
        hold_for_latency(sp, survey);
        bool starting = gtm_json_bool(sp->site->alloc, "standby", false) ||
                        gtm_json_bool(sp->site->alloc, "returns", false);
        sp->standby = !reading.serves && (starting || fleets__is_at_zero(sp->site)) &&
                      status.unhealthy[sp->site->region] &&
                      !fleets__is_reserved(fleet->fleets, sp->site->region);
    }
    if (status.lost || status.reserved)
        fleets__start_standbys(fleet, survey, ret);
}
