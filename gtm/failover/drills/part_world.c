/* SPDX-License-Identifier: Apache-2.0
 *
 * A drill begins only when nothing else is going on, and gives way to every real operation,
 * override or failure. data: `orders`, a checksum of the operators' overrides at the precheck.
 */
#include "gtm/base/map.h"
#include "gtm/failover/drills/drills_int.h"

#include <stdio.h>
#include <string.h>

#define PARENTS_MAX 3 /* drill, plan, region, group */

struct search {
    const struct drills__run *run;
    char *why;
};

static bool is_ours(const struct drills__run *run, const struct gtm_operation *found)
{
    struct gtm_operation op;
    char id[GTM_OPERATION_ID_BYTES];
    if (strcmp(found->id, run->op.id) == 0)
        return true;
    memcpy(id, found->parent, sizeof(id));
    for (int i = 0; i < PARENTS_MAX && id[0] && strcmp(id, run->op.id) != 0; i++) {
        if (gtm_journal_get(run->host->store, id, &op, NULL, NULL))
            return false;
        memcpy(id, op.parent, sizeof(id));
    }
    return strcmp(id, run->op.id) == 0;
}

static int visit_run(void *arg, const struct gtm_store_entry *entry)
{
    struct search *s = arg;
    const char *subject = entry->key + strlen(GTM_RUN_PREFIX);
    char id[GTM_OPERATION_ID_BYTES];
    struct gtm_operation op;
    if (!gtm_journal_running(s->run->host->store, subject, id) ||
        gtm_journal_get(s->run->host->store, id, &op, NULL, NULL) || is_ours(s->run, &op))
        return 0;
    snprintf(s->why, GTM_OPERATION_TEXT_BYTES, "the %s of %s by %s (operation %s)", op.kind,
             op.subject, op.by[0] ? op.by : "gtmd", op.id);
    return 1;
}

static bool find_other_operation(const struct drills__run *run, char why[GTM_OPERATION_TEXT_BYTES])
{
    struct search s = {run, why};
    snprintf(why, GTM_OPERATION_TEXT_BYTES, "the journal cannot be read");
    return gtm_store_list(run->host->store, GTM_RUN_PREFIX, visit_run, &s) != 0;
}

/* Returns a checksum of the operators' overrides that does not depend on the map's order.
 * ret_newest describes the latest change. */
static int64_t orders_checksum(const struct drills__run *run,
                               char ret_newest[GTM_OPERATION_TEXT_BYTES])
{
    const struct gtm_facts *facts = gtm_state_facts(run->opts->state);
    const char *key;
    void *value;
    char text[GTM_ORDER_WORD_BYTES];
    int64_t sum = 0, newest_ms = run->op.began_ms - 1;
    snprintf(ret_newest, GTM_OPERATION_TEXT_BYTES, "an override that was removed or has expired");
    for (size_t it = 0; gtm_map_next(facts->orders.map, &it, &key, &value);) {
        const struct gtm_order *order = value;
        if (order->kind == GTM_ORDER_DRILL)
            continue;
        sum += 1 + order->since_ms % 1000000007;
        if (order->since_ms <= newest_ms)
            continue;
        newest_ms = order->since_ms;
        snprintf(ret_newest, GTM_OPERATION_TEXT_BYTES, "the override by %s: %.160s %s",
                 order->owner, key, gtm_order_word(order, text));
    }
    return sum;
}

/* Returns whether the endpoint is healthy, and gets the rest of its users by itself. */
static bool is_failing_back(const struct gtm_facts *facts, size_t pool, size_t endpoint)
{
    const struct policy_recovery *r = &facts->recovery[(facts->base[pool] + endpoint) * 2];
    bool returns = false;
    for (int family = 0; family < GTM_FAMILY_COUNT; family++, r++) {
        if (r->impairment)
            return false;
        returns |= r->shifted || r->state == POLICY_RECOVERY_PENALISED ||
                   r->state == POLICY_RECOVERY_HELD || r->state == POLICY_RECOVERY_RAMPING;
    }
    return returns && gtm_facts_endpoint_health(facts, pool, endpoint) == GTM_HEALTH_UP &&
           !gtm_facts_order_over(facts, pool, endpoint);
}

/* Looks in all regions, because the others must take the drilled region's users. */
static void check_failbacks(struct drills__run *run, const struct gtm_facts *facts)
{
    for (size_t p = 0; p < facts->intent->pools_count; p++) {
        const struct gtm_pool *pool = &facts->intent->pools[p];
        for (size_t e = 0; e < pool->endpoints_count; e++) {
            if (!is_failing_back(facts, p, e))
                continue;
            drills__check(run, "failback", DRILLS_SETTLING,
                          "%s/%s has recovered, but does not have all its users back yet: gtmctl "
                          "pool show %s",
                          pool->name, pool->endpoints[e].name, pool->name);
            return;
        }
    }
    if (facts->practised.coming_home)
        drills__check(run, "failback", DRILLS_SETTLING,
                      "the users of the last drill are still returning");
}

static void precheck(struct drills__run *run, struct gtm_json *data)
{
    const struct gtm_facts *facts = gtm_state_facts(run->opts->state);
    char why[GTM_OPERATION_TEXT_BYTES];
    if (run->conf.level < GTM_DRILL_ISOLATED)
        return; /* it touches nothing */
    if (drills__is_forbidden(facts->intent, &run->conf, drills__now_ms(run->drills), why))
        drills__check(run, "calendar", DRILLS_NOT_OK, "%s", why);
    else if (run->conf.calendar)
        drills__check(run, "calendar", DRILLS_OK, "%s allows this time", run->conf.calendar);
    if (gtm_facts_paused(facts))
        drills__check(run, "automation", DRILLS_NOT_OK,
                      "automation is paused: gtmctl automation resume");
    if (find_other_operation(run, why))
        drills__check(run, "operations", DRILLS_NOT_OK, "%s goes first", why);
    else
        drills__check(run, "operations", DRILLS_OK, "no other operation runs");
    if (!gtm_drill_moves(run->conf.level))
        return;
    if (!run->drill.checks[POLICY_CHECK_NOT_OK]) /* no failback changes the refusals above */
        check_failbacks(run, facts);
    if (gtm_practice_unwell(run->opts->operations, NULL, false, why))
        drills__check(run, "health", DRILLS_WAITS, "%s", why);
    else
        drills__check(run, "health", DRILLS_OK, "no endpoint is unhealthy");
    gtm_json_add_i64(data, "orders", orders_checksum(run, why));
}

static void watch(struct drills__run *run, struct gtm_json *data)
{
    const struct gtm_facts *facts = gtm_state_facts(run->opts->state);
    char why[GTM_OPERATION_TEXT_BYTES];
    bool moves = gtm_drill_moves(run->conf.level);
    if (!drills__find_entry(run->drills, run->op.to))
        drills__stop(run, GTM_DRILL_ABORTED, "it has left the configuration");
    if (run->op.from[0] && gtm_intent_region(facts->intent, run->op.from) < 0)
        drills__stop(run, GTM_DRILL_ABORTED, "%s has left the configuration", run->op.from);
    if (run->conf.level < GTM_DRILL_ISOLATED)
        return;
    if (find_other_operation(run, why) ||
        (moves &&
         (orders_checksum(run, why) != gtm_json_i64(data, "orders", -1) ||
          gtm_practice_unwell(run->opts->operations,
                              drills__has_real_fault(run) ? run->op.from : NULL, false, why))))
        drills__stop(run, GTM_DRILL_ABORTED, "gave way to %s", why);
}

const struct drills__part drills__world = {.name = "world", .precheck = precheck, .watch = watch};
