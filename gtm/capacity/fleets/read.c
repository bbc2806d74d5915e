/* SPDX-License-Identifier: Apache-2.0
 *
 * Reads the state of a fleet from its documents and the survey, on any node.
 */
#include "gtm/base/mem.h"
#include "gtm/base/num.h"
#include "gtm/capacity/fleets/fleets_int.h"
#include "gtm/model/operation.h"
#include "policies/impairment.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define TRUSTED_MS        (5 * FLEETS_MINUTE_MS) /* a provider's last answer is valid so long */
#define STARTS_MAX        64
#define IMPLAUSIBLE_TIMES 10 /* times what its replicas carry, */
#define IMPLAUSIBLE_FROM  10 /* counting at least so many */

const char *const gtm_fleet_mode_names[GTM_FLEET_MODES] = {"advice", "acting", "paused"};

int64_t fleets__count(const struct gtm_json *object, const char *key)
{
    int64_t count = gtm_json_i64(object, key, -1);
    return count < 0 ? -1 : count < POLICY_REPLICAS_MAX ? count : POLICY_REPLICAS_MAX;
}

void fleets__add_count(struct gtm_json *object, const char *key, int64_t count)
{
    if (count < 0)
        gtm_json_add_null(object, key);
    else
        gtm_json_add_i64(object, key, count);
}

size_t fleets__read_pools(const struct gtm_json *list, struct gtm_act_pool *ret)
{
    size_t count = 0;
    for (const struct gtm_json *p = gtm_json_first(list); p && count < GTM_ACT_POOLS_MAX;
         p = gtm_json_next(p), count++) {
        ret[count] = (struct gtm_act_pool){.spot = gtm_json_bool(p, "spot", false),
                                           .count = fleets__count(p, "count"),
                                           .closed = gtm_json_bool(p, "closed", false)};
        snprintf(ret[count].type, sizeof(ret[count].type), "%s", gtm_json_str(p, "type", ""));
    }
    return count;
}

void fleets__add_pools(struct gtm_json *object, const char *key, const struct gtm_act_pool *pools,
                       size_t count)
{
    struct gtm_json *list = count ? gtm_json_add_array(object, key) : NULL;
    for (size_t i = 0; i < count; i++) {
        struct gtm_json *pool = gtm_json_append_object(list);
        gtm_json_add_str(pool, "type", pools[i].type);
        gtm_json_add_bool(pool, "spot", pools[i].spot);
        fleets__add_count(pool, "count", pools[i].count);
        gtm_json_add_bool(pool, "closed", pools[i].closed);
    }
}

enum gtm_fleet_mode fleets__mode(const struct fleets__fleet *fleet)
{
    const char *name = gtm_json_str(fleet->control.json, "mode", "");
    for (int mode = 0; fleet->conf->has_provider && mode < GTM_FLEET_MODES; mode++)
        if (strcmp(name, gtm_fleet_mode_names[mode]) == 0)
            return (enum gtm_fleet_mode)mode;
    return GTM_FLEET_DRY_RUN;
}

bool fleets__is_approved(const struct fleets__site *site)
{
    const struct gtm_json *targets = gtm_json_get(site->fleet->control.json, "targets");
    return !targets || gtm_json_is(targets, site->name, site->target);
}

const struct gtm_json *fleets__active_scale(const struct fleets__site *site)
{
    const struct gtm_json *all = gtm_json_get(site->fleet->control.json, "scales");
    const char *const keys[] = {site->name, FLEETS_EVERYWHERE};
    for (size_t i = 0; i < 2; i++) {
        const struct gtm_json *scale = gtm_json_get(all, keys[i]);
        if (gtm_json_i64(scale, "until", 0) > fleets__wall_ms(site->fleet->fleets))
            return scale;
    }
    return NULL;
}

bool fleets__has_actor(const struct fleets__site *site)
{
    return site->report.json &&
           fleets__node_is_live(site->fleet->fleets, gtm_json_str(site->report.json, "node", "?"));
}

const struct gtm_json *fleets__seen(const struct fleets__site *site)
{
    const struct gtm_fleets *fleets = site->fleet->fleets;
    int64_t blind_ms = gtm_json_i64(site->report.json, "blind", 0);
    if ((blind_ms && blind_ms < fleets__wall_ms(fleets) - TRUSTED_MS) ||
        (!fleets__has_actor(site) &&
         (!site->reported_ms || fleets__mono_ms(fleets) - site->reported_ms > TRUSTED_MS)))
        return NULL;
    return gtm_json_get(site->report.json, "seen");
}

const struct policy_service *fleets__service(const struct fleets__fleet *fleet,
                                             const struct policy_survey *survey)
{
    int32_t service = survey && survey->intent == fleet->fleets->intent
                          ? survey->all->of_pool[fleet->conf->pool]
                          : -1;
    return service < 0 || !survey->all->services[service].sites_count
               ? NULL
               : &survey->all->services[service];
}

int fleets__survey_index(const struct fleets__site *site, const struct policy_survey *survey)
{
    return fleets__service(site->fleet, survey)
               ? policy_find_site(survey->all, site->fleet->conf->pool, site->region)
               : -1;
}

bool fleets__is_at_zero(const struct fleets__site *site)
{
    if (!site)
        return false;
    const struct gtm_json *seen = fleets__seen(site);
    return fleets__count(seen, "ready") == 0 && fleets__count(seen, "wanted") <= 0 &&
           (fleets__mode(site->fleet) == GTM_FLEET_DRY_RUN ||
            fleets__count(site->alloc, "floor") <= 0);
}

bool fleets__a_primary_serves(const struct policy_service *service)
{
    for (size_t i = 0; i < service->sites_count; i++)
        if (service->sites[i].serves && !service->sites[i].passive)
            return true;
    return false;
}

/* Returns true if all other regions that serve are impaired too. A region that serves alone shows
 * no shared cause, and a standby may help it. */
static bool has_shared_cause(const struct gtm_facts *facts, const struct policy_site *site)
{
    const struct gtm_pool *pool = &facts->intent->pools[site->pool];
    bool others = false;
    for (size_t e = 0; e < pool->endpoints_count; e++) {
        const struct policy_recovery *r = &facts->recovery[(facts->base[site->pool] + e) * 2];
        if (pool->endpoints[e].region == site->region ||
            !gtm_facts_endpoint_serves(facts, site->pool, e))
            continue;
        if (!r[0].impairment && !r[1].impairment)
            return false;
        others = true;
    }
    return others;
}

bool fleets__is_impaired(const struct gtm_fleets *fleets, const struct policy_site *site)
{
    const struct gtm_facts *facts = gtm_state_facts(fleets->opts.state);
    if (facts->intent != fleets->intent || !facts->intent->pools[site->pool].autoshift)
        return false;
    struct gtm_diversion d = gtm_diversion_of(facts, site->pool, site->region);
    return d.cause == GTM_DIVERSION_AUTOSHIFT || d.cause == GTM_DIVERSION_DRILL ||
           d.impairment == POLICY_IMPAIRED_OVERLOAD ||
           (d.impairment && d.impairment != POLICY_IMPAIRED_USERS &&
            !has_shared_cause(facts, site));
}

bool fleets__is_lost(const struct fleets__fleet *fleet, const struct policy_service *service,
                     const struct policy_site *site)
{
    if (site->serves)
        return fleets__is_impaired(fleet->fleets, site);
    if (site->pool != fleet->conf->pool)
        return site->demand > 0;
    const struct fleets__site *ours = fleets__site_in(fleet, site->region);
    if (fleets__is_at_zero(ours)) /* the last region with users of its own is no standby */
        return !site->passive && site->demand > 0 && !fleets__a_primary_serves(service);
    return !ours || fleets__mode(fleet) != GTM_FLEET_ACTING ||
           !gtm_json_bool(ours->alloc, "returns", false);
}

int64_t fleets__minimum_now(const struct fleets__site *site, const struct policy_survey *survey,
                            bool *ret_loss)
{
    const struct policy_service *service = fleets__service(site->fleet, survey);
    int64_t minimum = fleets__count(site->alloc, "floor");
    int site_index = fleets__survey_index(site, survey);
    bool loss = false, raises = site_index >= 0 && service->sites[site_index].serves &&
                                fleets__mode(site->fleet) != GTM_FLEET_PAUSED;
    for (size_t i = 0; service && i < service->sites_count; i++) {
        if (!fleets__is_lost(site->fleet, service, &service->sites[i]))
            continue;
        int64_t after = fleets__count(gtm_json_get(site->alloc, "after"),
                                      survey->intent->regions[service->sites[i].region].name);
        if (after < 0)
            after = fleets__count(site->alloc, "total");
        if (raises && after > minimum)
            minimum = after;
        loss = true;
    }
    if (ret_loss)
        *ret_loss = loss;
    return minimum;
}

/* Returns the type's `units`, or its vCPUs if the fleet's sizes are learned; 0 or less: unknown. */
static double type_size(const struct fleets__site *site, const struct gtm_fleet_type *type)
{
    const struct gtm_fleets_costs *costs = &site->fleet->fleets->costs;
    return type->units > 0 ? type->units
           : costs->vcpu   ? costs->vcpu(costs->ctx, site->fleet->index, site->region, type)
                           : type->vcpu;
}

/* Of the pools that are of the fleet's types; -1: none is. */
static double mean_size(const struct fleets__site *site, const struct gtm_json *pools)
{
    const struct gtm_fleet *conf = site->fleet->conf;
    double units = 0, count = 0;
    for (size_t t = 0; t < conf->types_count; t++) {
        EACH_ITEM(p, pools) {
            double some = (double)fleets__count(p, "count");
            double size = some > 0 && gtm_json_is(p, "type", conf->types[t].name)
                              ? type_size(site, &conf->types[t])
                              : 0;
            if (size > 0) {
                units += some * size;
                count += some;
            }
        }
    }
    return count > 0 ? units / count : -1;
}

static double running_size(const struct fleets__site *site)
{
    return mean_size(site, gtm_json_get(fleets__seen(site), "pools"));
}

/* Returns the size of a replica, as type_size counts: the mean of the mix, else the smallest type;
 * -1 without types. While smaller instances run than the mix has, their mean counts, since a
 * provider may lower the count and replace nothing. */
static double planned_size(const struct fleets__site *site)
{
    const struct gtm_fleet *conf = site->fleet->conf;
    double smallest = -1, mixed = mean_size(site, gtm_json_get(site->alloc, "mix"));
    double runs = mixed > 0 || gtm_fleet_learns_types(conf) ? running_size(site) : -1;
    /* An order's proportions are rounded, so a provider that has followed it does not lag. */
    double taken = mean_size(site, gtm_json_get(gtm_json_get(site->report.json, "taken"), "mix"));
    bool lags = runs > 0 && (mixed < 0 || (runs < mixed && (taken < 0 || runs < taken)));
    for (size_t t = 0; t < conf->types_count; t++) {
        double size = type_size(site, &conf->types[t]);
        if (size > 0 && (smallest < 0 || size < smallest))
            smallest = size;
    }
    if (!conf->has_mix) /* then the mix is not ordered */
        return runs > 0 ? runs : smallest;
    return lags ? runs : mixed > 0 ? mixed : smallest;
}

/* Returns what a replica serves by the configuration, or -1 if that is learned. */
static double configured_size(const struct fleets__site *site)
{
    return gtm_fleet_learns_types(site->fleet->conf) ? -1 : planned_size(site);
}

/* Returns the mean vCPUs of the replicas that run, or -1 unless the sizes of types are learned. */
static double running_vcpu(const struct fleets__site *site)
{
    if (!gtm_fleet_learns_types(site->fleet->conf))
        return -1;
    double runs = running_size(site);
    return runs > 0 ? runs : planned_size(site);
}

static int compare_ms(const void *a, const void *b)
{
    return (*(const int64_t *)a > *(const int64_t *)b) -
           (*(const int64_t *)a < *(const int64_t *)b);
}

static struct gtm_start_times start_times(const struct fleets__site *site, enum policy_tier tier)
{
    const struct gtm_json *json =
        gtm_json_get(gtm_json_get(site->report.json, "starts"), policy_tier_names[tier]);
    struct gtm_start_times times = {0, -1, -1, gtm_json_i64(json, "success", 0)};
    int64_t took_ms[STARTS_MAX];
    for (const struct gtm_json *t = gtm_json_first(gtm_json_get(json, "ms"));
         t && times.count < STARTS_MAX; t = gtm_json_next(t))
        took_ms[times.count++] = gtm_json_as_i64(t, 0);
    if (times.count) {
        qsort(took_ms, times.count, sizeof(took_ms[0]), compare_ms);
        times.median_ms = took_ms[times.count / 2];
        times.p90_ms = took_ms[(times.count * 9 + 9) / 10 - 1];
    }
    return times;
}

/* Warm replicas that have missed their start time count as burst for a day. */
static int64_t warm_in_time(const struct fleets__site *site, const struct gtm_json *seen)
{
    int64_t warm = fleets__count(seen, "warm");
    int64_t missed_ms = gtm_json_i64(site->report.json, "warm_missed", 0);
    return warm > 0 && missed_ms > fleets__wall_ms(site->fleet->fleets) - FLEETS_DAY_MS ? 0 : warm;
}

bool fleets__orders_fail(const struct fleets__site *site)
{
    const struct gtm_json *report = site->report.json;
    return gtm_json_get(report, "error") || gtm_json_get(report, "late") ||
           gtm_json_get(gtm_json_get(report, "seen"), "hindrance");
}

static void read_figures(const struct fleets__site *site, const struct policy_survey *survey,
                         struct gtm_fleet_reading *ret)
{
    int site_index = fleets__survey_index(site, survey);
    if (site_index < 0)
        return;
    size_t service = (size_t)survey->all->of_pool[site->fleet->conf->pool];
    const struct policy_figures *figures = &policy_figures_of(survey, service)[site_index];
    ret->serves = survey->all->services[service].sites[site_index].serves;
    ret->demand = survey->all->services[service].sites[site_index].demand;
    ret->load = figures->load;
    ret->demand_kind = figures->demand_kind;
    ret->configured = figures->configured;
    ret->seen_up_to = figures->seen_up_to;
    ret->measured_size = site->leader.measured_size;
    /* Without the types that run, a measurement cannot be applied to another type. */
    if (site->fleet->conf->types_count == 1 || running_size(site) > 0)
        ret->per_vcpu = site->leader.per_vcpu;
    ret->learned = figures->fleet && figures->capacity_from != POLICY_CAPACITY_CONFIGURED;
    /* Not an endpoint's capacity shared out: it would shrink with each replica that is added. */
    if (ret->learned)
        ret->per_replica = figures->per_unit * (ret->vcpu > 0 ? ret->vcpu / running_vcpu(site) : 1);
    else if (figures->capacity_from == POLICY_CAPACITY_ALIKE) /* demand is in endpoints */
        ret->per_replica = -1;
}

static int64_t replicas_of(const struct fleets__site *site)
{
    int64_t ready = fleets__count(fleets__seen(site), "ready");
    int64_t minimum = fleets__count(site->alloc, "floor");
    /* A minimum of dry-run mode says nothing of what runs. */
    if (ready < 0 && fleets__mode(site->fleet) == GTM_FLEET_DRY_RUN)
        return -1;
    return ready > minimum ? ready : minimum;
}

bool fleets__is_implausible(const struct fleets__site *site, double demand, double per_replica)
{
    int64_t replicas = policy_replicas_for(demand, per_replica), size = replicas_of(site), all = 0;
    if (size < 0 ||
        replicas <= IMPLAUSIBLE_TIMES * (size > IMPLAUSIBLE_FROM ? size : IMPLAUSIBLE_FROM))
        return false;
    for (size_t i = 0; i < site->fleet->sites_count; i++) /* its users may be served elsewhere */
        all += gtm_max(replicas_of(&site->fleet->sites[i]), 0);
    return replicas > all;
}

void fleets__drop_implausible(const struct fleets__site *site, struct gtm_fleet_reading *reading)
{
    if (!fleets__is_implausible(site, reading->demand, reading->per_replica))
        return;
    reading->implausible = true;
    reading->demand = reading->load = -1;
    reading->demand_kind = POLICY_DEMAND_NONE;
}

void fleets__read(const struct fleets__site *site, const struct policy_survey *survey,
                  struct gtm_fleet_reading *ret)
{
    const struct gtm_json *seen = fleets__seen(site);
    *ret = (struct gtm_fleet_reading){
        .mode = fleets__mode(site->fleet),
        .serves = true,
        .demand = -1,
        .load = -1,
        .demand_kind = POLICY_DEMAND_NONE,
        .per_replica = configured_size(site),
        .vcpu = gtm_fleet_learns_types(site->fleet->conf) ? planned_size(site) : -1,
        .per_vcpu = -1,
        .ready = fleets__count(seen, "ready"),
        .wanted = fleets__count(seen, "wanted"),
        .warm = warm_in_time(site, seen),
        .provider_min = fleets__count(seen, "floor"),
        .maximum = fleets__count(seen, "ceiling"),
        .orders_fail = fleets__orders_fail(site),
        .warm_min = fleets__count(site->alloc, "warm"),
        .needed = fleets__count(site->alloc, "needed")};
    ret->minimum = fleets__minimum_now(site, survey, &ret->loss);
    read_figures(site, survey, ret);
    fleets__drop_implausible(site, ret);
    snprintf(ret->maximum_name, sizeof(ret->maximum_name), "%s",
             gtm_json_str(seen, "ceiling_is", ""));
    snprintf(ret->autoscaler, sizeof(ret->autoscaler), "%s", gtm_json_str(seen, "autoscaler", ""));
    for (int tier = POLICY_WARM; tier < POLICY_TIERS; tier++)
        ret->starts[tier] = start_times(site, (enum policy_tier)tier);
    ret->pools_count = fleets__read_pools(gtm_json_get(seen, "pools"), ret->pools);
    ret->mix_count = fleets__read_pools(gtm_json_get(site->alloc, "mix"), ret->mix);
}

bool gtm_fleets_read(struct gtm_fleets *fleets, size_t fleet, size_t region,
                     struct gtm_fleet_reading *ret)
{
    const struct fleets__site *site = fleets__sync(fleets) && fleet < fleets->count
                                          ? fleets__site_in(&fleets->all[fleet], region)
                                          : NULL;
    if (site)
        fleets__read(site, gtm_capacity_now(fleets->opts.capacity), ret);
    return site != NULL;
}

/* If no provider reports what runs, the survey goes by endpoints, as it does without a fleet. */
bool fleets__supply(void *ctx, size_t pool, size_t region, struct policy_supply *ret)
{
    struct gtm_fleets *fleets = ctx;
    const struct fleets__site *site = NULL;
    if (!fleets__sync(fleets) || pool >= fleets->intent->pools_count || fleets->of_pool[pool] < 0)
        return false;
    for (size_t f = (size_t)fleets->of_pool[pool]; !site && f < fleets->count; f++)
        if (fleets->all[f].conf->pool == pool)
            site = fleets__site_in(&fleets->all[f], region);
    const struct gtm_json *seen = site ? fleets__seen(site) : NULL;
    int64_t ready = fleets__count(seen, "ready"), maximum = fleets__count(seen, "ceiling");
    if (!site || ready < 0)
        return false;
    int64_t warm = warm_in_time(site, seen), with_warm = ready + (warm > 0 ? warm : 0);
    if (maximum >= 0 && with_warm > maximum)
        with_warm = maximum > ready ? maximum : ready;
    int64_t burst = fleets__orders_fail(site) || maximum < with_warm ? with_warm : maximum;
    *ret = (struct policy_supply){.per_replica = configured_size(site),
                                  .vcpu = running_vcpu(site),
                                  .replicas = {(double)ready, (double)with_warm, (double)burst},
                                  .acts = fleets__mode(site->fleet) == GTM_FLEET_ACTING &&
                                          fleets__is_approved(site)};
    return true;
}

static int copy_subject(void *arg, const struct gtm_store_entry *entry)
{
    snprintf(arg, FLEETS_KEY_BYTES, "%s", entry->key + strlen(GTM_RUN_PREFIX));
    return 1;
}

bool fleets__find_operation(const struct gtm_fleets *fleets, char ret_subject[FLEETS_KEY_BYTES])
{
    ret_subject[0] = '\0';
    return gtm_store_list(fleets->host->store, GTM_RUN_PREFIX, copy_subject, ret_subject) != 0;
}

bool gtm_fleets_is_unsettled(struct gtm_fleets *fleets, size_t fleet)
{
    char subject[FLEETS_KEY_BYTES];
    bool loss = false;
    if (!fleets__sync(fleets) || fleet >= fleets->count || !fleets->all[fleet].sites_count)
        return true;
    fleets__minimum_now(fleets->all[fleet].sites, gtm_capacity_now(fleets->opts.capacity), &loss);
    return loss || fleets__find_operation(fleets, subject) ||
           gtm_facts_paused(gtm_state_facts(fleets->opts.state));
}
