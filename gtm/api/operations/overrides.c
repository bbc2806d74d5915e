/* SPDX-License-Identifier: Apache-2.0
 *
 * /traffic, /overrides, /rules, /switches and /automation. See deploy/openapi.yaml.
 */
#include "gtm/api/failover/groups.h"
#include "gtm/api/handlers.h"
#include "gtm/api/objects.h"
#include "gtm/api/orders.h"
#include "gtm/base/mem.h"
#include "policies/operations/shift_machine.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define PAUSE_DEFAULT_MS  30000
#define PAUSE_MAX_S       86400
#define AUTOMATION_MS     3600000 /* a pause that says no end */
#define AUTOMATION_MAX_MS (7 * 24 * INT64_C(3600000))
#define STEPS_DEFAULT     "10,50,100"

static const struct gtm_facts *facts_of(const struct gtm_api_req *req)
{
    return gtm_api_facts(gtm_api_parts(req));
}

/* --- traffic --- */

/* Steps and pause of a new shift; false: wrong, and 400 was answered. */
static bool read_shift(struct gtm_api_order *o, const struct gtm_json *body)
{
    struct policy_shift *shift = &o->order.put.shift;
    const struct gtm_json *steps = gtm_json_get(body, "steps");
    double pause_s = gtm_json_num(body, "pause_s", PAUSE_DEFAULT_MS / 1000.0);
    char text[POLICY_SHIFT_TEXT] = "";
    size_t n = 0;
    struct gtm_error err = {0};
    for (const struct gtm_json *s = gtm_json_first(steps); s && n < sizeof(text);
         s = gtm_json_next(s))
        n += (size_t)snprintf(text + n, sizeof(text) - n, "%s%lld", n ? "," : "",
                              (long long)gtm_json_as_i64(s, 0));
    if (gtm_json_type(steps) == GTM_JSON_NULL)
        snprintf(text, sizeof(text), STEPS_DEFAULT);
    if (policy_shift_parse(text, shift, &err))
        return gtm_api_bad_request(o->req, "%s", err.text);
    if (!(pause_s >= 1 && pause_s <= PAUSE_MAX_S))
        return gtm_api_bad_request(o->req, "pause_s must be 1 to %d seconds", PAUSE_MAX_S);
    shift->pause_ms = (uint64_t)(pause_s * 1000);
    return true;
}

/* False: there is no shift, and 409 was answered. */
static bool read_present(struct gtm_api_order *o, const char *region, const char *state)
{
    o->order.clear = !strcmp(state, "undo");
    if (gtm_operations_continue_shift(facts_of(o->req), !strcmp(state, "hold"), &o->order))
        return true;
    return gtm_api_problem(o->req, 409, "conflict",
                           "no users of region %s are being moved by a traffic shift; to end an "
                           "autoshift, run gtmctl endpoint up POOL/ENDPOINT",
                           region);
}

/* False: a failover or failback has the region, and 409 was answered. */
static bool region_is_free(struct gtm_api_req *req, const char *region)
{
    const struct gtm_store *store = gtm_api_parts(req)->store;
    struct gtm_operation op;
    char subject[sizeof(op.subject)], id[GTM_OPERATION_ID_BYTES];
    int64_t revision;
    snprintf(subject, sizeof(subject), GTM_REGION_SUBJECT "%.63s", region);
    if (!gtm_journal_running(store, subject, id) ||
        gtm_journal_get(store, id, &op, &revision, NULL) || gtm_api_is_shift(&op))
        return true;
    return gtm_api_problem(req, 409, "conflict",
                           "the %s of region %s has not ended: gtmctl operation show %s", op.kind,
                           region, id);
}

void gtm_api_put_traffic(struct gtm_api_req *req)
{
    const char *region = gtm_api_path(req, "region");
    const struct gtm_facts *facts = facts_of(req);
    int r = gtm_api_find(req, GTM_REF_REGION, region);
    if (r < 0)
        return;
    struct gtm_api_order *o =
        gtm_api_order_new(req, "state steps pause_s reason until override_rules");
    if (!o)
        return;
    const char *state = gtm_json_str(o->body, "state", "");
    bool fresh = !strcmp(state, "shift"), fine = false;
    struct gtm_order *put = &o->order.put;
    put->kind = GTM_ORDER_SHIFT;
    gtm_order_key_of("shift", facts->intent->regions[r].name, o->order.key);
    snprintf(o->order.verb, sizeof(o->order.verb), "traffic %.20s", state);
    if (!fresh && strcmp(state, "hold") != 0 && strcmp(state, "resume") != 0 &&
        strcmp(state, "undo") != 0) {
        gtm_api_bad_request(req, "state must be shift, hold, resume or undo");
    } else if (fresh && gtm_orders_get(&facts->orders, o->order.key)) {
        gtm_api_problem(req, 409, "conflict",
                        "users of region %s are being moved already: hold, resume or undo that",
                        region);
    } else if (fresh) {
        fine = read_shift(o, o->body) && region_is_free(req, region);
        put->shift.done = 1; /* the first step at once */
        put->shift.since_ms = put->since_ms;
        put->shift_unwell = gtm_operations_unwell(facts, (size_t)r);
    } else {
        fine = read_present(o, region, state);
    }
    if (fine)
        gtm_api_order_go(o);
    else
        gtm_api_order_drop(o);
}

/* --- a shift as an operation --- */

#define RESUME_COSTS "the shift goes on, and holds again if a safety rule forbids its next step"
#define ABORT_COSTS  "all users who were moved away come back to the region at once"
#define BEHIND       "the journal is behind the shift; gtmctl traffic show shows what is active"

bool gtm_api_is_shift(const struct gtm_operation *op)
{
    return !strcmp(op->kind, policy_shift_machine.kind);
}

void gtm_api_add_way_out(struct gtm_json *list, const char *verb, const char *text)
{
    struct gtm_json *one = gtm_json_append_object(list);
    gtm_json_add_str(one, "verb", verb);
    gtm_json_add_bool(one, "possible", true);
    gtm_json_add_str(one, "text", text);
}

void gtm_api_shift_outlook(const struct gtm_api_parts *d, const struct gtm_operation *op,
                           struct gtm_json *item, struct gtm_json *ways_out)
{
    char key[GTM_ORDER_KEY_BYTES], time[GTM_TIME_TEXT_BYTES], text[GTM_OPERATION_TEXT_BYTES];
    const struct gtm_order *order = gtm_operations_shift_of(gtm_api_facts(d), op, key);
    const char *waits = NULL;
    if (!order || order->shift.held != (op->state == GTM_OPERATION_PARKED)) {
        waits = BEHIND;
    } else if (order->shift.held) {
        gtm_api_add_way_out(ways_out, "resume", RESUME_COSTS);
        gtm_api_add_way_out(ways_out, "abort", ABORT_COSTS);
    } else if (gtm_facts_paused(gtm_api_facts(d))) {
        waits = "automation is paused: gtmctl automation resume";
    } else {
        snprintf(text, sizeof(text), "the step to %u %% is due at %s",
                 order->shift.steps[order->shift.done],
                 gtm_time_format(policy_shift_due_ms(&order->shift), time));
        waits = text;
    }
    gtm_json_add_str(item, "waits_for", waits);
}

void gtm_api_shift_resume_or_abort(struct gtm_api_req *req, const struct gtm_operation *op,
                                   bool undo)
{
    const char *verb = undo ? "abort" : "resume", *state = undo ? "undo" : "resume";
    struct gtm_api_order *o = gtm_api_order_new(req, "reason");
    if (!o)
        return;
    const struct gtm_order *order = gtm_operations_shift_of(facts_of(req), op, o->order.key);
    if (!order) {
        gtm_api_problem(req, 409, "conflict", "nothing was changed: %s", BEHIND);
    } else if (!undo && !order->shift.held) {
        gtm_api_problem(req, 409, "blocked", "cannot resume %s: the shift is not held", op->id);
    } else if (read_present(o, op->from, state)) {
        o->order.put.kind = GTM_ORDER_SHIFT;
        snprintf(o->order.verb, sizeof(o->order.verb), "traffic %s", state);
        o->on_operation = true;
        gtm_api_order_describe(o, op, verb, undo ? ABORT_COSTS : RESUME_COSTS);
        gtm_api_order_go(o);
        return;
    }
    gtm_api_order_drop(o);
}

/* --- overrides --- */

struct named {
    const char *key;
    const struct gtm_order *override;
};

static int by_key(const void *a, const void *b)
{
    return strcmp(((const struct named *)a)->key, ((const struct named *)b)->key);
}

void gtm_api_get_overrides(struct gtm_api_req *req)
{
    const struct gtm_facts *facts = facts_of(req);
    size_t count = gtm_map_count(facts->orders.map), n = 0, it = 0;
    struct named *all = gtm_calloc(count + 1, sizeof(*all));
    struct gtm_json *items = all ? gtm_json_array() : NULL;
    void *value;
    while (all && n < count && gtm_map_next(facts->orders.map, &it, &all[n].key, &value))
        all[n++].override = value;
    if (all)
        qsort(all, n, sizeof(*all), by_key);
    for (size_t i = 0; i < n; i++) {
        struct gtm_json *one = gtm_api_order(all[i].override);
        gtm_json_add_str(one, "key", all[i].key);
        gtm_json_append(items, one);
    }
    gtm_free(all);
    gtm_api_list(req, "OverrideList", items);
}

void gtm_api_post_overrides_clear(struct gtm_api_req *req)
{
    struct gtm_api_order *o = gtm_api_order_new(req, "key reason");
    if (!o)
        return;
    const char *key = gtm_json_str(o->body, "key", "");
    const struct gtm_order *now =
        strlen(key) < GTM_ORDER_KEY_BYTES ? gtm_orders_get(&facts_of(req)->orders, key) : NULL;
    if (now) {
        o->order.clear = true;
        o->order.put.kind = now->kind;
        snprintf(o->order.key, sizeof(o->order.key), "%s", key);
        snprintf(o->order.verb, sizeof(o->order.verb), "override clear");
        gtm_api_order_go(o);
    } else {
        gtm_api_order_refuse(o, 404, "notfound", "there is no override '%.160s'", key);
    }
}

/* --- rules and their switches --- */

static enum gtm_switch position_of(const struct gtm_facts *facts, const char *name)
{
    char key[GTM_ORDER_KEY_BYTES];
    const struct gtm_order *o =
        gtm_order_key_of("switch", name, key) ? gtm_orders_get(&facts->orders, key) : NULL;
    return o && o->kind == GTM_ORDER_SWITCH ? o->on : GTM_SWITCH_OFF;
}

/* Of a rule with a list: what it wants, and where its switches stand. */
static void add_listed(struct gtm_json *one, const struct gtm_facts *facts,
                       const struct gtm_rule *rule, struct gtm_buf *wants)
{
    struct gtm_json *switches = gtm_json_add_object(one, "switches");
    gtm_buf_addf(wants, "%u of ", rule->at_least);
    for (size_t i = 0; i < rule->of_count; i++) {
        enum gtm_switch position = position_of(facts, rule->of[i]);
        gtm_buf_addf(wants, "%s%s", i ? ", " : "", rule->of[i]);
        gtm_json_add_str(switches, rule->of[i], gtm_switch_words[position]);
    }
    for (size_t i = 0; i < rule->regions_count; i++)
        gtm_buf_addf(wants, "%s%s", i ? ", " : "", facts->intent->regions[rule->regions[i]].name);
    gtm_buf_addf(wants, " %s",
                 rule->regions_count
                     ? "with users"
                     : gtm_switch_words[rule->kind == GTM_RULE_GATE ? rule->allow : GTM_SWITCH_ON]);
}

/* "on"; "on, off, on". */
static void add_now(struct gtm_json *one, const struct gtm_facts *facts,
                    const struct gtm_rule *rule)
{
    struct gtm_buf now = {0};
    for (size_t i = 0; policy_rule_switch(rule, i); i++)
        gtm_buf_addf(&now, "%s%s", i ? ", " : "",
                     gtm_switch_words[position_of(facts, policy_rule_switch(rule, i))]);
    gtm_json_add_str(one, "now", now.data);
    gtm_buf_fini(&now);
}

static struct gtm_json *rule_json(const struct gtm_facts *facts, const struct gtm_rule *rule,
                                  bool given)
{
    unsigned long long time_s = rule->time_ms / 1000;
    struct gtm_json *one = gtm_json_object();
    struct gtm_buf wants = {0};
    gtm_json_add_str(one, "name", rule->name);
    gtm_json_add_str(one, "kind", gtm_rule_kind_words[rule->kind]);
    gtm_json_add_str(one, "when", gtm_rule_when_words[rule->when]);
    gtm_json_add_i64(one, "people", rule->people ? rule->people : 1);
    if (rule->at_least)
        add_listed(one, facts, rule, &wants);
    else if (rule->kind == GTM_RULE_GATE)
        gtm_buf_addf(&wants, "switch %s %s", rule->switch_name, gtm_switch_words[rule->allow]);
    else if (rule->kind == GTM_RULE_COOLDOWN || rule->kind == GTM_RULE_STORE_STEADY)
        gtm_buf_addf(&wants, "time %llu s", time_s);
    else if (rule->kind == GTM_RULE_AUTO_FAILOVERS)
        gtm_buf_addf(&wants, "max %g in %llu s", rule->max, time_s);
    else if (rule->kind == GTM_RULE_PLAN_GREEN)
        gtm_buf_adds(&wants, "green, as shown");
    else if (rule->kind == GTM_RULE_REGIONS_OUT || rule->kind == GTM_RULE_GROUPS_MOVING)
        gtm_buf_addf(&wants, "max %g", rule->max);
    else
        gtm_buf_addf(&wants, "min %g", rule->min);
    gtm_json_add_str(one, "wants", wants.data);
    gtm_buf_fini(&wants);
    add_now(one, facts, rule);
    gtm_json_add_bool(one, "default", !given);
    gtm_json_add_str(one, "switch", rule->switch_name);
    gtm_json_add_str(one, "position",
                     rule->switch_name ? gtm_switch_words[position_of(facts, rule->switch_name)]
                                       : NULL);
    return one;
}

void gtm_api_get_rules(struct gtm_api_req *req)
{
    const struct gtm_facts *facts = facts_of(req);
    struct gtm_json *items = gtm_json_array();
    const struct gtm_rule *rule;
    for (size_t i = 0; (rule = gtm_intent_rule(facts->intent, i)); i++)
        gtm_json_append(items, rule_json(facts, rule, i < facts->intent->rules_count));
    gtm_api_list(req, "RuleList", items);
}

void gtm_api_put_switch(struct gtm_api_req *req)
{
    const char *name = gtm_api_path(req, "switch");
    if (!policy_rules_have_switch(facts_of(req)->intent, name, false)) {
        gtm_api_problem(req, 404, "notfound", "no rule looks at a switch '%.100s'", name);
        return;
    }
    struct gtm_api_order *o = gtm_api_order_new(req, "state reason until override_rules");
    if (!o)
        return;
    const char *state = gtm_json_str(o->body, "state", "");
    o->order.put.kind = GTM_ORDER_SWITCH;
    o->order.put.on = !strcmp(state, "on") ? GTM_SWITCH_ON : GTM_SWITCH_OFF;
    snprintf(o->order.verb, sizeof(o->order.verb), "rule switch");
    if (strcmp(state, gtm_switch_words[o->order.put.on]) != 0 ||
        !gtm_order_key_of("switch", name, o->order.key))
        gtm_api_order_refuse(o, 400, "badrequest", "state must be on or off");
    else
        gtm_api_order_go(o);
}

/* --- automation --- */

struct gtm_json *gtm_api_automation_json(const struct gtm_api_parts *d)
{
    const struct gtm_facts *facts = gtm_api_facts(d);
    const struct gtm_order *o = gtm_orders_get(&facts->orders, GTM_AUTOMATION_KEY);
    struct gtm_json *item = gtm_api_order(o);
    gtm_json_add_str(item, "holds",
                     o ? "steps of shifts, ramps of what recovered, balancing and spillover wait; "
                         "health is obeyed as ever"
                       : NULL);
    return item;
}

void gtm_api_get_automation(struct gtm_api_req *req)
{
    gtm_api_item(req, 200, "Automation", gtm_api_automation_json(gtm_api_parts(req)));
}

void gtm_api_put_automation(struct gtm_api_req *req)
{
    struct gtm_api_order *o = gtm_api_order_new(req, "state reason until");
    if (!o)
        return;
    const char *state = gtm_json_str(o->body, "state", "");
    struct gtm_order *put = &o->order.put;
    bool paused = !strcmp(state, "paused");
    put->kind = GTM_ORDER_PAUSE;
    o->order.clear = !strcmp(state, "auto");
    if (paused && !put->until_ms)
        put->until_ms = put->since_ms + AUTOMATION_MS;
    snprintf(o->order.key, sizeof(o->order.key), GTM_AUTOMATION_KEY);
    snprintf(o->order.verb, sizeof(o->order.verb), "automation %s", paused ? "pause" : "resume");
    if (!paused && !o->order.clear)
        gtm_api_order_refuse(o, 400, "badrequest", "state must be paused or auto");
    else if (o->order.clear && put->until_ms)
        gtm_api_order_refuse(o, 400, "badrequest", "auto has no end: until must be null");
    else if (put->until_ms > put->since_ms + AUTOMATION_MAX_MS)
        gtm_api_order_refuse(o, 400, "badrequest",
                             "a pause can last at most 7 days: repeat the command then");
    else
        gtm_api_order_go(o);
}
