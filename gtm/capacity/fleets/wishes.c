/* SPDX-License-Identifier: Apache-2.0
 *
 * What the leader gathers before minimums are computed: everything that requires replicas, limits
 * them, or forbids lowering (a hold). Each leaves a sentence for `fleet why`.
 */
#include "gtm/capacity/fleets/fleets_int.h"
#include "gtm/operations/operations.h"
#include "gtm/traffic/state/state.h"
#include "policies/capacity/demand.h"

#include <inttypes.h>
#include <math.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#define RAISES_FROM     0.5 /* utilisation from which a learned size replaces `types` */
#define LATENCY_FACTOR  1.5
#define LATENCY_MORE_MS 5.0 /* below it, a rise is noise */

void fleets__add_reason(struct gtm_json *reasons, const char *kind, const char *word,
                        int64_t replicas, bool advice, const char *text)
{
    struct gtm_json *reason = gtm_json_append_object(reasons);
    gtm_json_add_str(reason, "kind", kind);
    gtm_json_add_str(reason, "word", word);
    fleets__add_count(reason, "replicas", replicas);
    gtm_json_add_bool(reason, "advice", advice);
    gtm_json_add_str(reason, "text", text);
}

static void count_wish(struct gtm_wishes *w, const struct gtm_wish *wish, bool listed)
{
    static const char *const kinds[GTM_WISH_KINDS] = {"demand", "floor", "ceiling", "hold"};
    char word[GTM_WISH_WORD_BYTES], text[GTM_WISH_TEXT_BYTES];
    bool known = wish->kind != GTM_WISH_HOLD && wish->value >= 0 && isfinite(wish->value);
    int64_t replicas =
        !known
            ? -1
            : policy_replicas_for(wish->value, wish->kind == GTM_WISH_DEMAND ? w->per_replica : 1);
    snprintf(word, sizeof(word), "%s", wish->word);
    snprintf(text, sizeof(text), "%s", wish->text ? wish->text : "");
    if (listed)
        fleets__add_reason(w->reasons, kinds[wish->kind], word, replicas, wish->advice, text);
    w->held |= wish->kind == GTM_WISH_HOLD && !wish->advice;
    if (!known || wish->advice)
        return;
    if (wish->kind == GTM_WISH_DEMAND && wish->value > w->demand) {
        w->demand = wish->value;
        memcpy(w->demand_word, word, sizeof(word));
    } else if (wish->kind == GTM_WISH_REPLICAS && replicas > w->least) {
        w->least = replicas;
    } else if (wish->kind == GTM_WISH_MOST && (w->most < 0 || replicas < w->most)) {
        w->most = replicas;
        snprintf(w->ceiling_is, sizeof(w->ceiling_is), "%s maximum", word);
    }
}

void gtm_wishes_add(struct gtm_wishes *wishes, const struct gtm_wish *wish)
{
    struct gtm_wish judged = *wish; /* a forecast may rest on an implausible report */
    judged.advice |= wish->kind == GTM_WISH_DEMAND &&
                     fleets__is_absurd(wishes->site, wish->value, wishes->per_replica);
    count_wish(wishes, &judged, wishes->listed++ < GTM_WISHES_MAX);
}

GTM_PRINTF(5, 6)
static void wish(struct gtm_wishes *w, enum gtm_wish_kind kind, const char *word, double value,
                 const char *fmt, ...)
{
    char text[GTM_WISH_TEXT_BYTES];
    va_list args;
    va_start(args, fmt);
    vsnprintf(text, sizeof(text), fmt, args);
    va_end(args);
    count_wish(w, &(struct gtm_wish){.kind = kind, .value = value, .word = word, .text = text},
               true);
}
#define HOLD(w, word, ...) wish(w, GTM_WISH_HOLD, word, 0, __VA_ARGS__)

bool fleets__reserved(const struct gtm_fleets *fleets, size_t region)
{
    return gtm_reserve_get(fleets->host->store, fleets->intent->regions[region].name,
                           fleets__wall_ms(fleets))
        .stands;
}

/* --- minimums and maximums --- */

static void by_the_clock(struct gtm_wishes *w, const struct gtm_fleet_reading *r)
{
    struct fleets__fleet *fleet = w->site->fleet;
    int64_t now_ms = fleets__wall_ms(fleet->fleets);
    const struct fleets__bounds *b = fleets__bounds(fleet, now_ms);
    const struct gtm_fleet_event *event = fleets__event(fleet, now_ms);
    double *usual = &w->site->memory.usual;
    char at[GTM_TIME_TEXT_BYTES];
    if (b->min)
        wish(w, GTM_WISH_REPLICAS, "schedule", b->min->min, "\"%s\" in %s, until the next one",
             b->min->cron, b->min->timezone);
    if (b->max)
        wish(w, GTM_WISH_MOST, "schedule", b->max->max, "\"%s\" in %s, until the next one",
             b->max->cron, b->max->timezone);
    /* The usual load is that before the lead: the event's own must not be multiplied again. */
    if (!event || *usual < 0)
        *usual = event ? r->demand : -1;
    if (!event)
        return;
    gtm_time_format(event->at_ms, at);
    if (*usual < 0) {
        wish(w, GTM_WISH_DEMAND, "event", -1, "%s at %s: the usual load is unknown", event->name,
             at);
        return;
    }
    wish(w, GTM_WISH_DEMAND, "event", *usual * event->factor, "%s at %s: %g times the usual %.0f",
         event->name, at, event->factor, *usual);
    w->event_needs = policy_replicas_for(*usual * event->factor, w->per_replica);
}

static void by_the_modules_above(struct gtm_wishes *w, const struct gtm_fleet_reading *r)
{
    const struct fleets__site *site = w->site;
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
        w->mix = gtm_json_object();
        fleets__add_pools(w->mix, "mix", pools, pools_count);
        if (site->fleet->conf->has_mix)
            wish(w, GTM_WISH_REPLICAS, "mix", instances, "the accepted mix of %zu pools",
                 pools_count);
        else
            wish(w, GTM_WISH_REPLICAS, "mix", -1,
                 "not applied, since the scaling target has no key `mix`");
    }
    w->price = costs->price ? costs->price(costs->ctx, site->fleet->index, site->region) : -1;
    if (fleets->ask)
        fleets->ask(fleets->ask_ctx, site->fleet->index, site->region, r, w);
}

/* The requirements of the provider and the operator. They come last, since an operator's `scale`
 * overrides every maximum but the provider's. */
static void by_provider_and_operator(struct gtm_wishes *w, const struct gtm_fleet_reading *r)
{
    const struct gtm_json *scale = fleets__scale(w->site);
    int64_t own = fleets__count(fleets__seen(w->site), "own_floor");
    char until[GTM_TIME_TEXT_BYTES];
    if (r->autoscaler[0] && own > 1)
        wish(w, GTM_WISH_REPLICAS, "own", (double)own, "the minimum of %s before gtm",
             r->autoscaler);
    if (scale) {
        int64_t min = gtm_json_bool(scale, "max", false) ? r->ceiling : fleets__count(scale, "min");
        wish(w, GTM_WISH_REPLICAS, "operator", (double)min, "%s, until %s: %s",
             gtm_json_str(scale, "by", "?"),
             gtm_time_format(gtm_json_i64(scale, "until", 0), until),
             gtm_json_str(scale, "reason", "no reason given"));
        if (!r->serves)
            w->while_out = min;
        if (w->most >= 0 && min > w->most)
            w->most = min;
    }
    if (r->ceiling < 0)
        return;
    /* A quota that was cut stops nothing that runs, and what is given up would not come back. */
    int64_t runs = r->ready >= 0 && r->ready < r->floor_there ? r->ready : r->floor_there;
    int64_t ceiling = runs > r->ceiling ? runs : r->ceiling;
    fleets__add_reason(w->reasons, "ceiling", "provider", ceiling, false, r->ceiling_is);
    if (w->most < 0 || ceiling <= w->most) {
        w->most = ceiling;
        memcpy(w->ceiling_is, r->ceiling_is, sizeof(w->ceiling_is));
    }
}

/* A descent stops at half of the size of this hour last week, unless `scale --min` is active. */
static void by_last_week(struct gtm_wishes *w)
{
    const struct gtm_json *week = gtm_json_get(w->site->report.json, "week");
    const struct gtm_json *size = gtm_json_first(gtm_json_get(week, "sizes"));
    int64_t hour = fleets__wall_ms(w->site->fleet->fleets) / FLEETS_HOUR_MS - FLEETS_WEEK_HOURS;
    int64_t first = gtm_json_i64(week, "hour", INT64_MAX);
    for (; size && first < hour; first++)
        size = gtm_json_next(size);
    int64_t then = first == hour ? gtm_json_as_i64(size, -1) : -1;
    if (then <= 0 || then > POLICY_REPLICAS_MAX || gtm_json_get(fleets__scale(w->site), "min"))
        return;
    w->not_below = (then + 1) / 2;
}

/* --- holds --- */

/* The conditions that apply to all sites of a fleet. Each pointer names a region that is in that
 * condition, or is NULL. */
struct outlook {
    char operation[FLEETS_KEY_BYTES];
    const char *lost, *reserved, *doubtful, *saturated, *suspect, *late, *ramping;
    bool lost_serves; /* the lost region is only impaired */
    enum policy_demand_is doubt;
    const char *unwell[GTM_REGIONS_MAX]; /* by region: an endpoint */
    bool answers[GTM_REGIONS_MAX];       /* by region: an endpoint is not known to be down */
    bool paused;
    bool calm; /* every region that has users of its own serves them with all its endpoints */
};

static bool is_unwell(const struct gtm_facts *facts, size_t pool, size_t endpoint)
{
    return gtm_facts_endpoint_health(facts, pool, endpoint) != GTM_HEALTH_UP &&
           gtm_facts_unwell(facts, pool, endpoint) && !gtm_facts_order_over(facts, pool, endpoint);
}

/* A region that was never started stays at zero, even if it is the nearest for some users. */
static bool is_calm(const struct fleets__fleet *fleet, const struct policy_site *site,
                    const struct gtm_facts *facts, const struct outlook *o)
{
    const struct gtm_pool *pool = &facts->intent->pools[site->pool];
    bool ours = site->pool == fleet->conf->pool;
    if (!site->serves)
        return ours && fleets__is_at_zero(fleets__site_in(fleet, site->region));
    for (size_t e = 0; !ours && e < pool->endpoints_count; e++)
        if (pool->endpoints[e].region == site->region && is_unwell(facts, site->pool, e))
            return false;
    return !site->least_shed && !o->unwell[site->region] &&
           !(pool->autoshift && gtm_diversion_of(facts, site->pool, site->region).impairment);
}

static void look_out(const struct fleets__fleet *fleet, const struct policy_survey *survey,
                     struct outlook *o)
{
    const struct gtm_fleets *fleets = fleet->fleets;
    const struct gtm_facts *facts = gtm_state_facts(fleets->opts.state);
    const struct policy_service *service = fleets__service(fleet, survey);
    const struct gtm_pool *pool = &fleets->intent->pools[fleet->conf->pool];
    fleets__operation(fleets, o->operation);
    o->paused = gtm_facts_paused(facts);
    for (size_t e = 0; facts->intent == fleets->intent && e < pool->endpoints_count; e++) {
        if (is_unwell(facts, fleet->conf->pool, e))
            o->unwell[pool->endpoints[e].region] = pool->endpoints[e].name;
        if (gtm_facts_endpoint_health(facts, fleet->conf->pool, e) != GTM_HEALTH_DOWN)
            o->answers[pool->endpoints[e].region] = true;
    }
    o->calm = service && facts->intent == fleets->intent && fleets__a_primary_serves(service);
    for (size_t i = 0; service && i < service->sites_count; i++) {
        const struct policy_site *site = &service->sites[i];
        const char *name = fleets->intent->regions[site->region].name;
        const struct policy_figures *figures = &survey->figures[site - survey->all->sites];
        enum policy_demand_is is = figures->demand_is;
        if (site->serves && figures->utilisation >= POLICY_SATURATED)
            o->saturated = name;
        if (site->suspicion != POLICY_PLAUSIBLE)
            o->suspect = name;
        if (o->calm && !site->passive && !is_calm(fleet, site, facts, o))
            o->calm = false;
        if (figures->late)
            o->late = name;
        if (fleets__is_lost(fleet, service, site)) {
            o->lost = name;
            o->lost_serves = site->serves;
        } else if (fleets__reserved(fleets, site->region)) {
            o->reserved = name;
        }
        if (site->least_shed && facts->intent == fleets->intent &&
            gtm_diversion_of(facts, site->pool, site->region).cause == GTM_DIVERSION_RAMP)
            o->ramping = name;
        if (site->serves && site->pull > 0 && is != POLICY_DEMAND_MEASURED) {
            o->doubtful = name;
            o->doubt = is;
        }
    }
}

/* Servers that wait for something else look idle, as in Slack's outage of 2021-01-04. */
static void hold_for_latency(struct gtm_wishes *w, const struct policy_survey *survey)
{
    const struct fleets__fleet *fleet = w->site->fleet;
    struct fleets__memory *m = &w->site->memory;
    int place = fleets__place(w->site, survey);
    uint64_t now_ms = fleets__mono_ms(fleet->fleets);
    if (place < 0)
        return;
    double latency_ms =
        policy_figures_of(survey, (size_t)survey->all->of_pool[fleet->conf->pool])[place]
            .latency_ms;
    if (!(latency_ms > 0))
        return;
    if (m->calm_latency_ms <= 0)
        m->calm_latency_ms = latency_ms;
    if (latency_ms > m->calm_latency_ms * LATENCY_FACTOR + LATENCY_MORE_MS)
        HOLD(w, "latency", "latency has risen from %.0f to %.0f ms", m->calm_latency_ms,
             latency_ms);
    m->calm_latency_ms += (latency_ms - m->calm_latency_ms) *
                          fmin((double)(now_ms - m->latency_at_ms), 10000) / FLEETS_HOUR_MS;
    m->latency_at_ms = now_ms;
}

static void hold_for_figures(struct gtm_wishes *w, const struct gtm_fleet_reading *r,
                             const struct outlook *o)
{
    if (r->absurd)
        HOLD(w, "unknown", FLEETS_ABSURD);
    else if (w->runaway)
        HOLD(w, "unknown", FLEETS_RUNAWAY);
    else if (o->suspect)
        HOLD(w, "doubt",
             "the load of %s is implausible, or a signal for it has no value: see gtmctl capacity",
             o->suspect);
    else if (r->demand < 0)
        HOLD(w, "unknown", "its demand is unknown: no endpoint there reports its load");
    else if (!(r->per_replica > 0) && r->ready < 0)
        HOLD(w, "unknown",
             "the number of serving replicas is unknown, so their size cannot be learned: set "
             "`types`");
    else if (!(r->per_replica > 0))
        HOLD(w, "unknown",
             "the capacity of one replica is not learned yet, and not given by `types`");
    else if (o->doubtful && !o->lost)
        HOLD(w, "doubt", "the demand of %s is not measured, but %s", o->doubtful,
             o->doubt == POLICY_DEMAND_NONE ? "unknown" : policy_demand_words[o->doubt]);
}

static void hold(struct gtm_wishes *w, const struct gtm_fleet_reading *r, const struct outlook *o)
{
    const struct fleets__site *site = w->site;
    char text[FLEETS_TEXT_BYTES];
    if (o->lost)
        HOLD(w, "loss", "%s %s", o->lost,
             o->lost_serves ? "is impaired, or autoshift keeps its users away" : "does not serve");
    else if (o->ramping)
        HOLD(w, "loss", "the users of %s are still returning", o->ramping);
    if (o->reserved)
        HOLD(w, "reserve", "the users of %s are about to be moved", o->reserved);
    if (o->saturated) /* they may be turning requests away, which no report counts */
        HOLD(w, "saturated", "the servers in %s report a load of 90 %% or more", o->saturated);
    if (o->late)
        HOLD(w, "late", GTM_WISH_LATE_FORMAT, o->late);
    if (o->operation[0])
        HOLD(w, "operation", "an operation of %s is running", o->operation);
    if (o->paused)
        HOLD(w, "automation", "automation is paused");
    if (r->serves || !w->returns) /* a standby that never came up has no figures to wait for */
        hold_for_figures(w, r, o);
    if (o->unwell[site->region] && r->serves)
        HOLD(w, "errors", "endpoint %s is not up", o->unwell[site->region]);
    if (site->fleet->fault[0])
        HOLD(w, "configuration", "%s", site->fleet->fault);
    /* Late replicas alone cause no hold: a minimum that can never be reached would stay for
     * ever. */
    const char *trouble = r->mode == GTM_FLEET_ACTING ? fleets__trouble(site, text) : NULL;
    if (trouble && (strcmp(trouble, "FleetLate") != 0 || gtm_json_get(site->report.json, "error")))
        HOLD(w, "orders", "%s", text);
}

static void remember(struct fleets__site *site, const struct gtm_fleet_reading *r)
{
    int64_t started = gtm_json_i64(site->fleet->word.json, "started", 0);
    if (!site->memory.begun) {
        site->memory =
            (struct fleets__memory){.begun = true, .usual = gtm_json_num(site->share, "usual", -1)};
        /* Even after the allocation was lost or damaged, the minimum falls only in steps. */
        policy_descent_begin(&site->memory.descent,
                             site->share || r->mode != GTM_FLEET_ACTING
                                 ? fleets__count(site->share, "floor")
                                 : r->floor_there,
                             fleets__mono_ms(site->fleet->fleets));
    }
    if (site->memory.started != started)
        site->memory.size.was = 0;
    site->memory.started = started;
}

/* Also updates r with the replica size and the demand that the minimums are computed from. */
static void begin(struct gtm_wishes *w, struct fleets__site *site, struct gtm_fleet_reading *r)
{
    bool learned = r->learned && r->per_replica > 0;
    bool smaller = learned && r->per_replica < r->configured;
    remember(site, r);
    if (learned)
        r->per_replica = policy_size_step(&site->memory.size, r->per_replica, r->ready,
                                          fleets__mono_ms(site->fleet->fleets));
    bool runaway = learned && r->per_replica < 0;
    /* A replica's idle usage makes it look small at a low load. That must not raise the minimum. */
    bool disputed = smaller && (runaway || r->seen_up_to < RAISES_FROM);
    if (disputed)
        r->per_replica = r->configured;
    site->memory.measured = learned && !disputed ? r->per_replica : -1;
    fleets__drop_absurd(site, r);
    *w = (struct gtm_wishes){.site = site,
                             .reasons = gtm_json_array(),
                             .least = -1,
                             .most = -1,
                             .not_below = -1,
                             .while_out = -1,
                             .event_needs = -1,
                             .demand = r->demand,
                             .per_replica = r->per_replica,
                             .late = gtm_json_get(site->report.json, "late") && r->ready >= 0,
                             .absurd = r->absurd,
                             .runaway = runaway,
                             .ready = r->ready,
                             .warm = r->warm > 0 ? r->warm : 0};
    if (disputed)
        HOLD(w, "capacity", "by its load reports a replica carries less than `types` says");
}

void fleets__gather(struct fleets__fleet *fleet, const struct policy_survey *survey,
                    struct gtm_wishes *ret)
{
    struct outlook outlook = {0};
    look_out(fleet, survey, &outlook);
    if ((!outlook.lost && !outlook.ramping) || !fleet->lost_ms)
        fleet->lost_ms = outlook.lost ? fleets__mono_ms(fleet->fleets) : 0;
    for (size_t i = 0; i < fleet->sites_count; i++) {
        struct gtm_wishes *w = &ret[i];
        struct gtm_fleet_reading reading;
        fleets__read(&fleet->sites[i], survey, &reading);
        begin(w, &fleet->sites[i], &reading);
        w->prepared = outlook.lost && reading.serves ? reading.floor : -1;
        by_the_clock(w, &reading);
        by_the_modules_above(w, &reading);
        by_provider_and_operator(w, &reading);
        by_last_week(w);
        fleets__judge_woken(w, survey, outlook.calm && !outlook.reserved,
                            !outlook.answers[w->site->region]);
        hold(w, &reading, &outlook);
        hold_for_latency(w, survey);
        bool starting = gtm_json_bool(w->site->share, "standby", false) ||
                        gtm_json_bool(w->site->share, "returns", false);
        w->standby = !reading.serves && (starting || fleets__is_at_zero(w->site)) &&
                     outlook.unwell[w->site->region] &&
                     !fleets__reserved(fleet->fleets, w->site->region);
    }
    if (outlook.lost || outlook.reserved)
        fleets__start_standbys(fleet, survey, ret);
}
