/* SPDX-License-Identifier: Apache-2.0
 *
 * How operators' overrides (orders) and the safety rules restrict the move of a primary. Overrides
 * are read from the store's copy, not from the state that follows it, so that they match the
 * revision of "head/orders".
 */
#include "gtm/base/rand.h"
#include "gtm/coord/store_etcd.h"
#include "gtm/failover/groups/groups_int.h"
#include "gtm/model/drill.h"
#include "gtm/model/intent_later.h"
#include "gtm/model/tables/host_file.h"
#include "policies/operations/gate.h"
#include "policies/operations/rules.h"
#include "replication/core/checks/slow.h"
#include "replication/core/failover/local.h"

#include <stdio.h>
#include <string.h>

#define RULINGS_MS 100u

static bool get_order(const struct gtm_groups *groups, const char *kind, const char *name,
                      struct gtm_order *ret)
{
    char key[GTM_ORDER_KEY_BYTES + 16];
    struct gtm_store_entry entry;
    snprintf(key, sizeof(key), "override/%s%s", kind, name);
    /* Only a leader deletes an expired override, and a failover must not wait for a leader. */
    return gtm_store_get(groups->opts.store, key, &entry) == GTM_OK &&
           gtm_order_parse(entry.value, entry.value_len, ret) == GTM_OK &&
           (!ret->until_ms || ret->until_ms > gtm_wall_ms(groups->opts.common));
}

static int64_t orders_revision(const struct gtm_groups *groups)
{
    return repl_store_entry(groups->opts.store, GTM_ORDERS_HEAD).revision;
}

static bool is_paused(const struct gtm_groups *groups)
{
    struct gtm_order order;
    return get_order(groups, GTM_AUTOMATION_KEY, "", &order) && order.kind == GTM_ORDER_PAUSE;
}

void gtm_groups__read_drills(struct gtm_groups *groups)
{
    const struct gtm_intent *intent = groups->opts.now->intent;
    groups->drill_overdue = false;
    for (const struct gtm_json *item = gtm_json_first(gtm_intent_section(intent, "drills"));
         item && !groups->drill_overdue; item = gtm_json_next(item)) {
        char key[REPL_KEY_BYTES];
        struct gtm_store_entry entry;
        struct gtm_json *at = NULL;
        struct gtm_drill drill;
        gtm_drill_read(intent, item, &drill);
        snprintf(key, sizeof(key), GTM_DRILL_STATE_PREFIX "%.64s", drill.name);
        /* By this node's own clock: the leader has only noted when it will be so. */
        groups->drill_overdue =
            drill.overdue_lowers && !gtm_store_get(groups->opts.store, key, &entry) &&
            !gtm_json_parse_member(entry.value, entry.value_len, "overdue_ms", &at) &&
            gtm_json_as_i64(at, INT64_MAX) < gtm_wall_ms(groups->opts.common);
        gtm_json_free(at);
    }
}

bool gtm_groups__is_vantage(const struct gtm_groups *groups)
{
    const struct gtm_in_force *now = groups->opts.now;
    int region = gtm_intent_region(now->intent, now->node->region);
    struct gtm_order order;
    if (get_order(groups, "node/", now->node->name, &order) && order.admin == GTM_ADMIN_DRAIN)
        return false;
    for (size_t i = 0; i < now->intent->vantages_count; i++)
        if ((int)now->intent->vantages[i] == region)
            return true;
    return false;
}

struct drained {
    const struct gtm_groups *groups;
    char *addresses;
};

static int add_address(const struct drained *list, const char *node_key)
{
    struct gtm_store_entry record;
    if (gtm_store_get(list->groups->opts.store, node_key, &record) != GTM_OK)
        return 0;
    struct gtm_json *json = gtm_json_parse(record.value, record.value_len, NULL);
    const char *api = gtm_json_str(json, "api", ""), *port = strrchr(api, ':');
    int bracket = api[0] == '[';
    size_t len = strlen(list->addresses);
    if (port && port - api > 2 && len + strlen(api) < REPL_DRAINED_BYTES)
        snprintf(list->addresses + len, REPL_DRAINED_BYTES - len, "%s%.*s", len ? "," : "",
                 (int)(port - api) - 2 * bracket, api + bracket);
    gtm_json_free(json);
    return 0;
}

/* By the node's record, which also stays while its host reboots. */
static int add_drained(void *arg, const struct gtm_store_entry *override)
{
    const struct drained *list = arg;
    const char *node = strrchr(override->key, '/') + 1;
    char key[REPL_KEY_BYTES];
    struct gtm_order order;
    snprintf(key, sizeof(key), "known/%.64s", node);
    return get_order(list->groups, "node/", node, &order) && order.admin == GTM_ADMIN_DRAIN
               ? add_address(list, key)
               : 0;
}

/* Only while its node runs, since another host may get the address afterwards. */
static int add_removed(void *list, const struct gtm_store_entry *host)
{
    struct gtm_json *removed = NULL;
    char key[REPL_KEY_BYTES];
    snprintf(key, sizeof(key), "node/" GTM_HOST_NODE_PREFIX "%.64s", strrchr(host->key, '/') + 1);
    if (gtm_json_parse_member(host->value, host->value_len, "removed_ms", &removed) == GTM_OK &&
        gtm_json_as_i64(removed, 0) > 0)
        add_address(list, key);
    gtm_json_free(removed);
    return 0;
}

/* "a,b": the addresses of the drained and the removed nodes, as many as fit. */
static void list_drained_hosts(const struct gtm_groups *groups, char out[REPL_DRAINED_BYTES])
{
    out[0] = '\0';
    (void)!gtm_store_list(groups->opts.store, "override/node/", add_drained,
                          &(struct drained){groups, out});
    (void)!gtm_store_list(groups->opts.store, "host/", add_removed, &(struct drained){groups, out});
}

/* --- rules --- */

/* Returns GTM_EINVAL unless each name in the list ("a,b") is that of a rule. */
static int check_rule_names(const struct gtm_intent *intent, const char *list,
                            struct gtm_error *err)
{
    while (list && *list) {
        size_t len = strcspn(list, ","), i = 0;
        const struct gtm_rule *rule;
        while ((rule = gtm_intent_rule(intent, i)) &&
               (strncmp(rule->name, list, len) != 0 || rule->name[len]))
            i++;
        if (!rule)
            return gtm_error_set(err, GTM_EINVAL,
                                 "there is no rule '%.*s' to override: gtmctl rule list",
                                 (int)(len > GTM_NAME_MAX ? GTM_NAME_MAX : len), list);
        list += len + (list[len] == ',');
    }
    return GTM_OK;
}

static const struct gtm_rule *rule_at(const struct gtm_groups *groups, size_t i)
{
    return gtm_intent_rule(groups->opts.now->intent, i);
}

static bool is_switch_on(const void *groups, const char *name)
{
    struct gtm_order order;
    return get_order(groups, "switch/", name, &order) && order.kind == GTM_ORDER_SWITCH &&
           order.on == GTM_SWITCH_ON;
}

/* Writes "a,b": the rules of kind `gate` that refuse a planned move, as many as fit. */
static void list_refusing_rules(const struct gtm_groups *groups, char out[REPL_RULES_BYTES])
{
    size_t len = 0;
    const struct gtm_rule *rule;
    out[0] = '\0';
    for (size_t i = 0; (rule = rule_at(groups, i)) && len + GTM_NAME_MAX + 2 <= REPL_RULES_BYTES;
         i++) {
        struct policy_ruling ruling;
        if (rule->kind != GTM_RULE_GATE)
            continue;
        policy_gate(rule, is_switch_on, groups, true, &ruling);
        if (ruling.word == POLICY_RULE_BLOCKED)
            len += (size_t)snprintf(out + len, REPL_RULES_BYTES - len, "%s%s", len ? "," : "",
                                    rule->name);
    }
}

/* Writes why the first rule of kind `gate` refuses the move, or "". Rules of other kinds count
 * endpoints and their users, which the move does not change. */
static void find_refusal(const struct gtm_groups *groups, bool planned, const char *overridden,
                         char out[REPL_TEXT_BYTES])
{
    const struct gtm_rule *rule;
    out[0] = '\0';
    for (size_t i = 0; (rule = rule_at(groups, i)) && !out[0]; i++) {
        struct policy_ruling ruling;
        if (rule->kind != GTM_RULE_GATE || gtm_rule_is_named(overridden, rule->name))
            continue;
        policy_gate(rule, is_switch_on, groups, planned, &ruling);
        if (ruling.word == POLICY_RULE_BLOCKED)
            snprintf(out, REPL_TEXT_BYTES, "rule %.63s: %.240s", rule->name, ruling.text);
    }
}

static void read_limits(const struct gtm_groups *groups, const char *overridden,
                        struct gtm_limits *ret)
{
    const struct gtm_rule *rule;
    uint64_t linked_ms =
        gtm_store_etcd_linked_ms(groups->opts.store); /* covers a break between two checks */
    *ret = (struct gtm_limits){
        .unhealthy_ms = linked_ms > groups->unhealthy_ms ? linked_ms : groups->unhealthy_ms};
    for (size_t i = 0; (rule = rule_at(groups, i)); i++) {
        struct policy_ruling ruling = {0};
        if (rule->when == GTM_RULE_UNAPPROVED && !ret->unapproved[0])
            policy_gate(rule, is_switch_on, groups, true, &ruling);
        if (ruling.word == POLICY_RULE_BLOCKED)
            snprintf(ret->unapproved, sizeof(ret->unapproved),
                     "rule %.63s: an automatic failover needs an approval, since %.190s",
                     rule->name, ruling.text);
        if (!gtm_rule_is_limit(rule->kind) || rule->kind == GTM_RULE_PLAN_GREEN ||
            ret->count == GTM_RULE_LIMITS_MAX)
            continue;
        struct gtm_limit *limit = &ret->rules[ret->count++];
        *limit = (struct gtm_limit){.kind = rule->kind,
                                    .when = rule->when,
                                    .max = rule->max,
                                    .time_ms = rule->time_ms,
                                    .overridden = gtm_rule_is_named(overridden, rule->name)};
        snprintf(limit->name, sizeof(limit->name), "%s", rule->name);
    }
}

static enum repl_gate_result has_headroom(const void *ctx, const char *region,
                                          char why[REPL_TEXT_BYTES])
{
    const struct gtm_group_now *now = ctx;
    struct policy_room_gate gate;
    int to = gtm_intent_region(now->survey->intent, region);
    policy_capacity_gate(to < 0 ? NULL : now->survey, (size_t)to, now->headroom_rule != NULL,
                         &gate);
    bool blocks = now->headroom_rule && gate.word == POLICY_RULE_BLOCKED;
    snprintf(why, REPL_TEXT_BYTES, "%s%.63s%s%.240s", blocks ? "rule " : "",
             blocks ? now->headroom_rule->name : "", blocks ? ": " : "", gate.text);
    if (blocks)
        return now->headroom_overridden ? REPL_GATE_OVERRIDDEN : REPL_GATE_BLOCKED;
    return gate.word == POLICY_RULE_OK ? REPL_GATE_OK : REPL_GATE_WARNED;
}

/* A lack of headroom blocks in the name of the rule capacity_left, so that it can be overridden. */
static void find_headroom_rule(const struct gtm_groups *groups, const char *overridden,
                               struct gtm__rulings *ret)
{
    const struct gtm_rule *rule;
    ret->headroom_rule = NULL;
    for (size_t i = 0;
         (rule = rule_at(groups, i)) && (!ret->headroom_rule || ret->headroom_overridden); i++) {
        if (rule->kind != GTM_RULE_CAPACITY_LEFT)
            continue;
        ret->headroom_rule = rule;
        ret->headroom_overridden = gtm_rule_is_named(overridden, rule->name);
    }
}

static void set_capacity_gate(const struct gtm_groups *groups, const struct gtm__rulings *rulings,
                              struct gtm_group_now *now)
{
    now->survey = groups->opts.survey ? groups->opts.survey(groups->opts.ctx) : NULL;
    now->headroom_rule = rulings->headroom_rule;
    now->headroom_overridden = rulings->headroom_overridden;
    now->world.has_headroom = now->survey ? has_headroom : NULL;
    now->world.headroom_ctx = now;
}

struct gtm__targets gtm_groups__slow_targets(const struct gtm_groups *groups,
                                             const struct repl_view *view)
{
    struct gtm__targets ret = {view->spec, 0};
    if (!repl_slowness(view, NULL))
        return ret;
    const struct policy_survey *survey =
        groups->opts.survey ? groups->opts.survey(groups->opts.ctx) : NULL;
    ret.members = repl_region_members(view->spec, view->own->member);
    for (int m = 0; m < view->spec->members_count; m++) {
        const char *region = view->spec->members[m].region;
        int to = survey ? gtm_intent_region(survey->intent, region) : -1;
        struct policy_room_gate gate;
        struct gtm_order order;
        policy_capacity_gate(to < 0 ? NULL : survey, (size_t)to, true, &gate);
        bool drained = get_order(groups, "region/", region, &order) &&
                       (order.admin == GTM_ADMIN_DRAIN || order.admin == GTM_ADMIN_DOWN);
        if (!drained && gate.word != POLICY_RULE_BLOCKED)
            ret.members |= repl_bit(m);
    }
    return ret;
}

static enum repl_gate_result has_target(const void *ctx, const char *region,
                                        char why[REPL_TEXT_BYTES])
{
    const struct gtm__targets *targets = ctx;
    bool has = false;
    for (int m = 0; m < targets->spec->members_count; m++)
        has |= (targets->members & repl_bit(m)) &&
               strcmp(targets->spec->members[m].region, region) == 0;
    snprintf(why, REPL_TEXT_BYTES, "%s drain or overload keeps the primary out of %s",
             has ? "no" : "a", region);
    return has ? REPL_GATE_OK : REPL_GATE_BLOCKED;
}

void gtm_groups__gate_targets(const struct gtm__targets *targets, struct repl_world *world)
{
    world->has_headroom = has_target;
    world->headroom_ctx = targets;
}

/* --- the inputs of decisions --- */

/* Returns out, with why etcd surely refuses a commit, or NULL. A time-out does not count: the next
 * commit may succeed. */
static const char *why_unwritable(const struct gtm_groups *groups, char out[REPL_TEXT_BYTES])
{
    struct gtm_store_etcd_info info;
    gtm_store_etcd_info(groups->opts.store, &info);
    snprintf(out, REPL_TEXT_BYTES, "%s", info.unwritable);
    return info.unwritable_code == ETCDC_E_NO_SPACE || info.unwritable_code == ETCDC_E_DENIED ||
                   info.unwritable_code == ETCDC_E_CORRUPT
               ? out
               : NULL;
}

void gtm_groups__check_store(struct gtm_groups *groups)
{
    const struct gtm_groups_opts *opts = &groups->opts;
    struct gtm_store_etcd_info info;
    gtm_store_etcd_info(opts->store, &info);
    if (info.link != GTM_STORE_FRESH || info.unwritable[0] ||
        (opts->store_degraded && opts->store_degraded(opts->ctx)))
        groups->unhealthy_ms = gtm_mono_ms(opts->clock);
}

void gtm_groups__read_inputs(const struct gtm_groups *groups, struct gtm_executor_inputs *ret)
{
    *ret = (struct gtm_executor_inputs){.orders_head = orders_revision(groups),
                                        .paused = is_paused(groups),
                                        .drill_overdue = groups->drill_overdue,
                                        .votes = gtm_groups__is_vantage(groups),
                                        .decides = gtm_groups__is_controller(groups)};
    ret->common_base_ms =
        gtm_wall_ms(groups->opts.common) - (int64_t)gtm_mono_ms(groups->opts.common);
    find_refusal(groups, false, NULL, ret->forbidden);
    list_refusing_rules(groups, ret->refusing_rules);
    list_drained_hosts(groups, ret->drained);
    read_limits(groups, NULL, &ret->limits);
}

static void evaluate_rules(const struct gtm_groups *groups, bool planned, const char *overridden,
                           struct gtm__rulings *ret)
{
    ret->intent = (uintptr_t)groups->opts.now->intent;
    ret->loaded_ms = groups->opts.now->intent_loaded_ms;
    ret->orders_head = orders_revision(groups);
    ret->at_ms = gtm_mono_ms(groups->opts.common);
    find_refusal(groups, planned, overridden, ret->forbidden);
    list_refusing_rules(groups, ret->refusing_rules);
    read_limits(groups, overridden, &ret->limits);
    find_headroom_rule(groups, overridden, ret);
}

static int read_group(const struct gtm_groups *groups, const char *group, const char *overridden,
                      const struct gtm__rulings *rulings, struct gtm_group_now *ret,
                      struct gtm_error *err)
{
    const struct gtm__group *g = gtm_map_get(groups->all, group);
    struct gtm_rand rand;
    int rc = repl_table_get(groups->table, group, &ret->group, err);
    if (!rc)
        rc = check_rule_names(groups->opts.now->intent, overridden, err);
    if (rc)
        return rc;
    const struct repl_view *view = &ret->group.view;
    if (groups->executor)
        gtm_executor_read_probe(groups->executor, &ret->group.view);
    ret->group.view.to_clients = gtm_groups__distances(groups, view);
    memcpy(ret->forbidden, rulings->forbidden, sizeof(ret->forbidden));
    memcpy(ret->refusing_rules, rulings->refusing_rules, sizeof(ret->refusing_rules));
    list_drained_hosts(groups, ret->drained);
    gtm_rand_seed_os(&rand);
    ret->orders_head = orders_revision(groups);
    ret->op_revision = 0;
    ret->world = (struct repl_world){.view = view,
                                     .op_heard_ms = view->now_ms,
                                     .node = groups->opts.now->node->name,
                                     .id_seed = (uint32_t)gtm_rand_next(&rand),
                                     .named_epoch = g ? g->named_epoch : 0,
                                     .paused = is_paused(groups),
                                     .drill_overdue = groups->drill_overdue,
                                     .forbidden = ret->forbidden,
                                     .refusing_rules = ret->refusing_rules,
                                     .drained = ret->drained,
                                     .unwritable = why_unwritable(groups, ret->unwritable)};
    set_capacity_gate(groups, rulings, ret);
    ret->limits = rulings->limits;
    ret->limits_source =
        (struct gtm_limits_source){&ret->limits, groups->opts.store, groups->table};
    gtm_limits_set_gate(&ret->limits_source, &ret->world);
    if (view->own->operation[0] && !gtm_journal_get(groups->opts.store, view->own->operation,
                                                    &ret->op, &ret->op_revision, NULL))
        ret->world.op = &ret->op;
    return GTM_OK;
}

int gtm_groups_read_now(const struct gtm_groups *groups, const char *group, bool planned,
                        const char *overridden, struct gtm_group_now *ret, struct gtm_error *err)
{
    struct gtm__rulings rulings = {0};
    evaluate_rules(groups, planned, overridden, &rulings);
    return read_group(groups, group, overridden, &rulings, ret, err);
}

int gtm_groups__read_to_report(const struct gtm_groups *groups, const char *group,
                               struct gtm_group_now *ret, struct gtm_error *err)
{
    struct gtm__rulings *last = groups->rulings;
    if (!last)
        return gtm_groups_read_now(groups, group, false, NULL, ret, err);
    if (last->intent != (uintptr_t)groups->opts.now->intent ||
        last->loaded_ms != groups->opts.now->intent_loaded_ms ||
        last->orders_head != orders_revision(groups) ||
        gtm_mono_ms(groups->opts.common) - last->at_ms >= RULINGS_MS)
        evaluate_rules(groups, false, NULL, last);
    return read_group(groups, group, NULL, last, ret, err);
}
