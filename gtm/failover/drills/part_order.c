/* SPDX-License-Identifier: Apache-2.0
 *
 * Watches the drill's override, whichever part has written it, and brings the users back. data:
 * `serving`, how many endpoints of the region had their full share before; `stood`, set once the
 * override was seen active; `gone_ms`, how far into `return` it was removed.
 */
#include "gtm/failover/drills/drills_int.h"

#include <stdio.h>

#define SLACK_MS \
    60000u /* beyond hold and ramp; and for capacity in the region, before it is PARKED */

static bool applies(const struct gtm_drill *conf)
{
    return gtm_drill_moves(conf->level) && conf->region[0];
}

struct census {
    size_t full, ramping; /* endpoints of the region that serve: with all their share; with less */
    uint64_t failback_ms; /* the longest hold and ramp of their pools */
    const char *pool, *endpoint; /* the first that has not all its users */
};

static struct census census_of(const struct gtm_drills *drills, const char *name)
{
    const struct gtm_facts *facts = gtm_state_facts(drills->opts.state);
    int region = gtm_intent_region(facts->intent, name);
    struct census c = {.pool = ""};
    for (size_t p = 0; p < facts->intent->pools_count; p++) {
        const struct gtm_pool *pool = &facts->intent->pools[p];
        uint64_t failback_ms = (uint64_t)pool->failback_hold_ms + pool->failback_ramp_ms;
        for (size_t e = 0; e < pool->endpoints_count; e++) {
            if ((int)pool->endpoints[e].region != region)
                continue;
            bool serves = gtm_facts_endpoint_serves(facts, p, e);
            bool full =
                serves && gtm_states_share(facts->states, p, e, GTM_FAMILY_ANY) >= GTM_SHARE_FULL;
            c.full += full;
            c.ramping += serves && !full;
            c.failback_ms = failback_ms > c.failback_ms ? failback_ms : c.failback_ms;
            if (!full && !c.endpoint && (serves || !gtm_facts_order_over(facts, p, e))) {
                c.pool = pool->name;
                c.endpoint = pool->endpoints[e].name;
            }
        }
    }
    return c;
}

size_t drills__count_serving(const struct gtm_drills *drills, const char *region)
{
    return census_of(drills, region).full;
}

uint64_t drills__failback_limit_ms(const struct drills__run *run)
{
    return census_of(run->drills, run->op.from).failback_ms + SLACK_MS;
}

uint64_t drills__failback_spent_ms(const struct drills__run *run, struct gtm_json *data)
{
    if (!gtm_json_get(data, "gone_ms"))
        gtm_json_add_i64(data, "gone_ms", (int64_t)run->step_ms);
    uint64_t gone_ms = (uint64_t)gtm_json_i64(data, "gone_ms", 0);
    return run->step_ms > gone_ms ? run->step_ms - gone_ms : 0;
}

/* Users who are moved might be sent to an endpoint that they cannot reach. */
static void check_paths(struct drills__run *run)
{
    const struct gtm_facts *facts = gtm_state_facts(run->drills->opts.state);
    for (size_t p = 0, count = 0; p < facts->intent->pools_count; p++) {
        const struct gtm_unreached *list = gtm_states_unreached(facts->states, p, &count);
        const struct gtm_pool *pool = &facts->intent->pools[p];
        for (size_t i = 0; i < count; i++) {
            if (!gtm_states_keeps_from(facts->states, p, list[i].endpoint,
                                       (enum gtm_family)list[i].family, list[i].region))
                continue;
            drills__check(run, "paths", DRILLS_NOT_OK, "%s/%s is out of reach from %s", pool->name,
                          pool->endpoints[list[i].endpoint].name,
                          facts->intent->regions[list[i].region].name);
            return;
        }
    }
}

static void precheck(struct drills__run *run, struct gtm_json *data)
{
    check_paths(run);
    struct census c = census_of(run->drills, run->op.from);
    gtm_json_add_i64(data, "serving", (int64_t)c.full);
    if (c.ramping)
        drills__check(run, "region", DRILLS_WAITS, "%s/%s does not have all its users yet", c.pool,
                      c.endpoint);
    else
        drills__check(run, "region", c.full ? DRILLS_OK : DRILLS_NOT_OK,
                      "endpoints that serve in %s: %zu", run->op.from, c.full);
}

/* --- capacity --- */

static const struct policy_survey *survey_of(const struct drills__run *run)
{
    return run->opts->capacity ? gtm_capacity_now(run->opts->capacity) : NULL;
}

static bool is_overloaded(const struct drills__run *run, char why[GTM_OPERATION_TEXT_BYTES])
{
    const struct policy_survey *survey = survey_of(run);
    for (size_t i = 0; survey && i < survey->all->sites_count; i++) {
        const struct policy_site *site = &survey->all->sites[i];
        double capacity = site->capacity[POLICY_HOT], load = survey->figures[i].load;
        if (!site->serves || capacity <= 0 || load <= capacity)
            continue;
        snprintf(why, GTM_OPERATION_TEXT_BYTES, "pool %s is at %.0f %% in %s; its bound is 100 %%",
                 survey->intent->pools[site->pool].name, 100 * load / capacity,
                 survey->intent->regions[site->region].name);
        return true;
    }
    return false;
}

/* An autoscaler may have emptied the region while its users were away. */
static bool has_too_few_replicas(const struct drills__run *run, char why[GTM_OPERATION_TEXT_BYTES])
{
    const struct policy_survey *survey = survey_of(run);
    for (size_t i = 0; survey && i < survey->all->sites_count; i++) {
        const struct policy_site *site = &survey->all->sites[i];
        const struct policy_figures *f = &survey->figures[i];
        if ((int)site->region != gtm_intent_region(survey->intent, run->op.from) || !f->fleet ||
            f->per_unit <= 0 || f->units * f->per_unit >= site->demand)
            continue;
        snprintf(why, GTM_OPERATION_TEXT_BYTES,
                 "users stay away: %.0f replicas of pool %s in %s are too few for them. gtmctl "
                 "fleet list shows why; gtmctl drill abort sends them back anyway",
                 f->units, survey->intent->pools[site->pool].name, run->op.from);
        return true;
    }
    return false;
}

/* --- away --- */

/* Stops the run if something else has ended its override. */
static void check_order(struct drills__run *run, struct gtm_json *data,
                        struct gtm_practice_now *ret)
{
    gtm_practice_now(run->opts->operations, run->op.id, ret);
    bool stood = gtm_json_bool(data, "stood", false);
    if (ret->state == GTM_PRACTICE_IN_FORCE && !stood)
        gtm_json_add_bool(data, "stood", true);
    else if (ret->state == GTM_PRACTICE_GAVE_WAY)
        drills__stop(run, GTM_DRILL_ABORTED, "gave way to %s", ret->why);
    else if (ret->state == GTM_PRACTICE_LAPSED)
        drills__stop(run, GTM_DRILL_INCONCLUSIVE,
                     "the drill's override was not renewed, so every node has sent the users back");
    else if (ret->state == GTM_PRACTICE_NONE && stood && run->drill.step <= POLICY_DRILL_SOAK)
        drills__stop(run, GTM_DRILL_INCONCLUSIVE,
                     "the drill's override ended early: a node was restarted, or a write failed");
}

static void watch(struct drills__run *run, struct gtm_json *data)
{
    struct gtm_practice_now now;
    char why[GTM_OPERATION_TEXT_BYTES];
    check_order(run, data, &now);
    if (run->drill.step == POLICY_DRILL_SOAK && is_overloaded(run, why))
        drills__stop(run, GTM_DRILL_CAPACITY_FAILED, "%s", why);
}

/* --- home --- */

static enum gtm_check_result come_back(struct drills__run *run, struct gtm_json *data,
                                       char text[GTM_OPERATION_TEXT_BYTES])
{
    struct gtm_practice_now now;
    char why[GTM_OPERATION_TEXT_BYTES];
    check_order(run, data, &now);
    if (now.state == GTM_PRACTICE_IN_FORCE && is_overloaded(run, why))
        drills__stop(run, GTM_DRILL_CAPACITY_FAILED, "%s", why);
    if (now.state == GTM_PRACTICE_IN_FORCE && !run->drill.outcome &&
        has_too_few_replicas(run, text)) {
        if (!run->unobserved)
            gtm_practice_renew(run->opts->operations, run->op.id);
        return run->step_ms > SLACK_MS ? GTM_STEP_STUCK : GTM_STEP_WAIT;
    }
    if (now.state == GTM_PRACTICE_IN_FORCE || now.stored) {
        gtm_practice_withdraw(run->opts->operations, run->op.id);
        snprintf(text, GTM_OPERATION_TEXT_BYTES, "the drill's override is being removed");
        return GTM_STEP_WAIT;
    }
    struct census c = census_of(run->drills, run->op.from);
    bool home = (int64_t)c.full >= gtm_json_i64(data, "serving", 0) || !c.endpoint;
    /* What has ended it may be keeping users away, rightly. */
    if ((now.coming_home || (!home && run->drill.outcome != GTM_DRILL_ABORTED)) &&
        drills__failback_spent_ms(run, data) <= c.failback_ms + SLACK_MS) {
        snprintf(text, GTM_OPERATION_TEXT_BYTES, "the users of %s are ramping back", run->op.from);
        return GTM_STEP_WAIT;
    }
    snprintf(text, GTM_OPERATION_TEXT_BYTES, "the drill's override is removed");
    return GTM_STEP_DONE;
}

static void verify(struct drills__run *run, struct gtm_json *data)
{
    struct census c = census_of(run->drills, run->op.from);
    int64_t before = gtm_json_i64(data, "serving", 0);
    char why[GTM_OPERATION_TEXT_BYTES];
    if ((int64_t)c.full >= before || !c.endpoint)
        drills__check(run, "region", DRILLS_OK, "endpoints that serve in %s: %zu; before: %lld",
                      run->op.from, c.full, (long long)before);
    else if (gtm_practice_unwell(run->opts->operations,
                                 drills__has_real_fault(run) ? run->op.from : NULL, false, why))
        drills__stop(run, GTM_DRILL_ABORTED, "gave way to %s", why);
    else if (run->drill.outcome != GTM_DRILL_ABORTED)
        drills__check(run, "region", DRILLS_WAITS,
                      "%s/%s does not have all its users back: gtmctl pool show %s", c.pool,
                      c.endpoint, c.pool);
}

static void report(struct drills__run *run, struct gtm_json *data)
{
    const struct gtm_intent *intent = run->host->now->intent;
    int region = gtm_intent_region(intent, run->op.from);
    size_t pools = 0, listed = 0;
    for (const struct gtm_pool *p = intent->pools; p < intent->pools + intent->pools_count; p++) {
        int64_t inside = 0;
        for (size_t e = 0; e < p->endpoints_count; e++)
            inside += (int)p->endpoints[e].region == region;
        struct gtm_json *row = inside ? drills__add_row(data, "In scope") : NULL;
        pools += inside > 0;
        listed += row != NULL;
        gtm_json_add_str(row, "pool", p->name);
        gtm_json_add_i64(row, "endpoints_in_the_region", inside);
        gtm_json_add_i64(row, "elsewhere", (int64_t)p->endpoints_count - inside);
    }
    if (pools > listed)
        drills__left_out(run, "this report: it lists only %zu of the %zu pools in scope", listed,
                         pools);
}

const struct drills__part drills__order = {"order", applies,   precheck, NULL,
                                           watch,   come_back, verify,   report};
