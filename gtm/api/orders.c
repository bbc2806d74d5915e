/* SPDX-License-Identifier: Apache-2.0
 *
 * Orders by the API: bodies, plans, refusals, commits. See orders.h and deploy/openapi.yaml.
 */
#include "gtm/api/orders.h"

#include "gtm/api/handlers.h"
#include "gtm/api/objects.h"
#include "gtm/base/mem.h"
#include "gtm/base/timetext.h"
#include "gtm/operations/emergency/emergency.h"

#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#define OVER_MAX_S 86400
#define TRIES_MAX  5

/* --- the body --- */

static bool read_reason(struct gtm_api_order *o, const struct gtm_json *body)
{
    const struct gtm_json *reason = gtm_json_get(body, "reason");
    const char *text = gtm_json_as_str(reason);
    if (gtm_json_type(reason) == GTM_JSON_NULL)
        return true;
    if (!text || strlen(text) >= GTM_ORDER_REASON_BYTES)
        return gtm_api_bad_request(o->req, "reason must be a text of at most %d bytes",
                                   GTM_ORDER_REASON_BYTES - 1);
    snprintf(o->order.put.reason, sizeof(o->order.put.reason), "%s", text);
    return true;
}

static bool read_until(struct gtm_api_order *o, const struct gtm_json *body)
{
    const struct gtm_json *until = gtm_json_get(body, "until");
    const char *text = gtm_json_as_str(until);
    if (gtm_json_type(until) == GTM_JSON_NULL)
        return true;
    if (!text || gtm_time_parse(text, &o->order.put.until_ms))
        return gtm_api_bad_request(o->req,
                                   "until must be an RFC 3339 time like 2026-11-20T17:00:00Z");
    if (o->order.put.until_ms > o->order.put.since_ms)
        return true;
    char now[GTM_TIME_TEXT_BYTES];
    return gtm_api_bad_request(o->req, "until lies in the past: for this node it is %s",
                               gtm_time_format(o->order.put.since_ms, now));
}

/* Names of rules that may be broken: an emergency's right, and never without a reason. */
static bool read_rules(struct gtm_api_order *o, const struct gtm_json *body)
{
    const struct gtm_json *rules = gtm_json_get(body, "override_rules");
    char *out = o->order.put.rules;
    size_t n = 0;
    if (gtm_json_type(rules) == GTM_JSON_NULL ||
        (gtm_json_type(rules) == GTM_JSON_ARRAY && !gtm_json_first(rules)))
        return true;
    EACH_ITEM(r, rules) {
        const char *name = gtm_json_as_str(r);
        size_t len = name ? strlen(name) : 0;
        if (len == 0 || len > GTM_NAME_MAX || strchr(name, ',') ||
            n + len + 2 > GTM_ORDER_RULES_BYTES)
            return gtm_api_bad_request(o->req,
                                       "override_rules must be a list of a few names of rules");
        n += (size_t)snprintf(out + n, GTM_ORDER_RULES_BYTES - n, "%s%s", n ? "," : "", name);
    }
    if (gtm_api_role(o->req) < GTM_API_BREAKGLASS)
        return gtm_api_problem(o->req, 403, "denied",
                               "overriding a rule needs the role breakglass; you have %s",
                               gtm_api_role_word(gtm_api_role(o->req)));
    return o->order.put.reason[0] ||
           gtm_api_bad_request(o->req, "overriding a rule needs a reason");
}

bool gtm_api_has_type(struct gtm_api_req *req, const struct gtm_json *body, const char *key,
                      enum gtm_json_type wanted)
{
    enum gtm_json_type type = gtm_json_type(gtm_json_get(body, key));
    if (type == GTM_JSON_NULL || type == wanted)
        return true;
    return gtm_api_bad_request(req, "%s must be %s", key,
                               wanted == GTM_JSON_BOOL ? "true or false" : "a text");
}

void *gtm_api_order_embedded(struct gtm_api_req *req, const char *allowed, size_t bytes)
{
    struct gtm_api_order *o = gtm_api_alloc(req, bytes);
    if (!o)
        return NULL;
    o->req = req;
    o->order.role = gtm_api_role_word(gtm_api_role(req));
    o->order.put.since_ms = o->arrived_ms = gtm_wall_ms(gtm_api_parts(req)->common);
    gtm_api_owner(req, o->order.put.owner);
    if (gtm_api_query_dry_run(req, &o->dry_run) && gtm_api_if_match(req))
        o->body = gtm_api_body_object(req, allowed);
    if (o->body && read_reason(o, o->body) && read_until(o, o->body) && read_rules(o, o->body) &&
        gtm_api_consent_read(o, allowed))
        return o;
    gtm_api_order_drop(o);
    return NULL;
}

struct gtm_api_order *gtm_api_order_new(struct gtm_api_req *req, const char *allowed)
{
    return gtm_api_order_embedded(req, allowed, sizeof(struct gtm_api_order));
}

/* --- the answer --- */

void gtm_api_order_drop(struct gtm_api_order *o)
{
    if (!o)
        return;
    gtm_json_free(o->body);
    gtm_json_free(o->item);
    gtm_free(o);
}

void gtm_api_order_reply(struct gtm_api_order *o, int status, const char *kind)
{
    gtm_api_item(o->req, status, kind, o->item);
    o->item = NULL;
    gtm_api_order_drop(o);
}

void gtm_api_order_refuse(struct gtm_api_order *o, int status, const char *code, const char *fmt,
                          ...)
{
    va_list ap;
    va_start(ap, fmt);
    gtm_api_vproblem(o->req, status, code, fmt, ap);
    va_end(ap);
    gtm_api_order_drop(o);
}

struct gtm_json *gtm_api_order_set_item(struct gtm_api_order *o, struct gtm_json *item)
{
    gtm_json_free(o->item);
    return o->item = item;
}

void gtm_api_order_describe(struct gtm_api_order *o, const struct gtm_operation *op,
                            const char *verb, const char *cost)
{
    struct gtm_json *item = gtm_api_order_set_item(o, gtm_json_object());
    gtm_json_add_str(item, "operation", op->id);
    gtm_json_add_str(item, "subject", op->subject);
    gtm_json_add_str(item, "step", gtm_operation_step(op));
    gtm_json_add_str(item, "verb", verb);
    gtm_json_add_bool(item, "dry_run", o->dry_run);
    gtm_json_add_str(item, "cost", cost);
}

bool gtm_api_order_retries(struct gtm_api_order *o, const struct gtm_store_result *result)
{
    return result->code == GTM_ECONFLICT && ++o->conflicts < TRIES_MAX;
}

void gtm_api_order_committed(struct gtm_api_order *o, const struct gtm_store_result *result,
                             int status, const char *kind)
{
    if (!result->code) {
        gtm_api_order_reply(o, status, kind);
        return;
    }
    gtm_api_store_refused(o->req, result);
    gtm_api_order_drop(o);
}

static struct gtm_json *rules_json(const struct gtm_order_plan *plan)
{
    struct gtm_json *list = gtm_json_array();
    for (size_t i = 0; i < plan->rulings_count; i++) {
        const struct policy_ruling *v = &plan->rulings[i];
        struct gtm_json *one = gtm_json_append_object(list);
        gtm_json_add_str(one, "name", v->rule->name);
        gtm_json_add_str(one, "kind", gtm_rule_kind_words[v->rule->kind]);
        gtm_json_add_str(one, "state", policy_rule_word(v->word));
        gtm_json_add_str(one, "text", v->text);
    }
    return list;
}

static struct gtm_json *blocked_json(const struct gtm_order_plan *plan)
{
    struct gtm_json *list = gtm_json_array();
    for (size_t i = 0; i < plan->rulings_count; i++)
        if (plan->rulings[i].word == POLICY_RULE_BLOCKED)
            gtm_json_append_str(list, plan->rulings[i].rule->name);
    return list;
}

void gtm_api_order_effects(struct gtm_json *item, const struct gtm_order_plan *plan)
{
    gtm_json_add(item, "effects", plan->effects ? gtm_json_copy(plan->effects) : gtm_json_array());
    gtm_json_add_i64(item, "effects_more",
                     (int64_t)(plan->effects_count - gtm_json_count(plan->effects)));
}

/* Every override ends a drill that has moved users. NULL: there is none. */
static const char *running_drill(const struct gtm_facts *facts)
{
    const struct gtm_order *drill =
        facts->practised.region ? gtm_facts_drill(facts, facts->practised.region - 1) : NULL;
    return drill ? drill->owner : NULL;
}

static struct gtm_json *item_of(const struct gtm_api_order *o, const struct gtm_order_plan *plan)
{
    struct gtm_json *item = gtm_json_object();
    gtm_json_add_str(item, "key", o->order.key);
    gtm_json_add_text(item, "pool", o->pool);
    gtm_json_add_text(item, "endpoint", o->endpoint);
    gtm_json_add_bool(item, "dry_run", o->dry_run);
    gtm_json_add(item, "before", gtm_api_order(plan->had_before ? &plan->before : NULL));
    gtm_json_add(item, "after", gtm_api_order(o->order.clear ? NULL : &o->order.put));
    gtm_json_add_i64(item, "serving_before", (int64_t)plan->serving_before);
    gtm_json_add_i64(item, "serving_after", (int64_t)plan->serving_after);
    gtm_api_order_effects(item, plan);
    gtm_json_add_str(item, "ends_drill",
                     running_drill(gtm_state_facts(gtm_api_parts(o->req)->state)));
    const struct gtm_intent *intent = gtm_api_parts(o->req)->now->intent;
    gtm_json_add_str(item, "empties_policy",
                     plan->taken.policy < 0 ? NULL : intent->policies[plan->taken.policy].name);
    gtm_json_add_str(item, "empties_region",
                     plan->taken.region < 0 ? NULL : intent->regions[plan->taken.region].name);
    gtm_json_add(item, "rules", rules_json(plan));
    gtm_json_add(item, "blocked_by", blocked_json(plan));
    return item;
}

static void answer(struct gtm_api_order *o, const char *warning)
{
    const char *emptied = gtm_json_str(o->item, "empties_policy", NULL);
    char text[GTM_NAME_MAX + 120];
    if (!warning && emptied) {
        snprintf(text, sizeof(text),
                 "nothing of policy %s serves after this: what its names answer then is up to its "
                 "all_down",
                 emptied);
        warning = text;
    }
    if (!warning && o->pool[0] && gtm_json_i64(o->item, "serving_before", 0) > 0 &&
        gtm_json_i64(o->item, "serving_after", 0) == 0)
        warning = "no endpoint of the pool serves after this; no name is without an answer for it";
    gtm_json_add_str(o->item, "warning", warning);
    gtm_api_order_reply(o, 200, o->on_operation ? "OperationChange" : "AdminChange");
}

static const char *other_door(const struct gtm_api_order *o)
{
    bool open = !o->emergency && GTM_MODULE(gtm_api_parts(o->req), emergency) &&
                strncmp(o->order.key, "region/", strlen("region/")) == 0;
    return open ? "; without etcd use gtmctl region drain REGION --emergency, or undrain" : "";
}

/* Returns whether a conflict only shows that this node's copy lagged behind an earlier override.
 * The request must not undo one that was given after it, such as an emergency drain. It cannot be
 * repeated either during a drill, which it may have ended before the commit. */
static bool may_repeat(const struct gtm_api_order *o)
{
    const struct gtm_api_parts *d = gtm_api_parts(o->req);
    const struct gtm_order *now = gtm_orders_get(&gtm_state_facts(d->state)->orders, o->order.key);
    return d->serving && !gtm_json_str(o->item, "ends_drill", NULL) &&
           gtm_operations_stamped_ms(d->store, GTM_ORDERS_HEAD) <= o->arrived_ms &&
           (!now || now->since_ms <= o->arrived_ms);
}

static void fail(struct gtm_api_order *o, int code, const char *text)
{
    if (code == GTM_ECONFLICT)
        gtm_api_order_refuse(
            o, 409, "conflict",
            "another override was set at the same time: look again, then repeat it");
    else if (code == GTM_ELIMIT)
        gtm_api_order_refuse(o, 409, "conflict", "more than %d overrides are active",
                             GTM_ORDERS_MAX);
    else
        gtm_api_order_refuse(o, code == GTM_ENOMEM ? 500 : 503,
                             code == GTM_ENOMEM ? "internal" : "unavailable",
                             "the override is not %s: %s%s",
                             code == GTM_EIO ? "confirmed" : "active", text, other_door(o));
}

void gtm_api_store_refused(struct gtm_api_req *req, const struct gtm_store_result *result)
{
    if (result->code == GTM_ECONFLICT)
        gtm_api_problem(req, 409, "conflict",
                        "nothing was changed: another override, command or step came first; see "
                        "gtmctl operation list, then repeat it");
    else
        gtm_api_problem(req, 503, "unavailable",
                        "the change is not confirmed, but may have been stored (%s): see gtmctl "
                        "operation list before you repeat it",
                        gtm_api_error_text(result->code, result->err));
}

static void on_stored(void *arg, int code, const struct gtm_error *err)
{
    struct gtm_api_order *o = arg;
    const char *text = gtm_api_error_text(code, err);
    char warning[GTM_ERROR_TEXT_BYTES + 80] = "";
    if (code == GTM_ECONFLICT && may_repeat(o) && gtm_api_repeat(o->req)) {
        gtm_api_order_drop(o);
        return;
    }
    if (code && gtm_api_parts(o->req)->now->node->has_etcd) {
        fail(o, code, text);
        return;
    }
    if (code)
        snprintf(warning, sizeof(warning), "active, but not saved: a restart would forget it (%s)",
                 text);
    answer(o, code ? warning : NULL);
}

static void refuse(struct gtm_api_order *o, const struct gtm_order_plan *plan)
{
    struct gtm_json *rules = rules_json(plan), *by = blocked_json(plan);
    char names[GTM_ORDER_RULES_BYTES];
    gtm_order_plan_names(plan, POLICY_RULE_BLOCKED, names);
    gtm_api_problem_blocked(o->req, by, rules, "%s is blocked by %s", o->order.verb, names);
    gtm_api_order_drop(o);
}

/* No rule and no override lets an emergency drain take the last answer: every node would hold it.
 * True: it does, and that was answered. */
static bool refuse_last(struct gtm_api_order *o)
{
    const struct gtm_api_parts *d = gtm_api_parts(o->req);
    int region = gtm_facts_find_region(gtm_state_facts(d->state), o->order.key);
    char why[GTM_LAID_WHY_BYTES];
    if (!o->emergency || o->order.clear || !gtm_state_would_hold(d->state, (size_t)region, why))
        return false;
    gtm_api_order_refuse(
        o, 409, "blocked",
        "nothing was changed: %s. An emergency drain never leaves a name without an "
        "answer, whatever is overridden; bring another region back first",
        why);
    return true;
}

static void on_spread(void *arg, struct gtm_json *report)
{
    struct gtm_api_order *o = arg;
    gtm_json_add(o->item, "emergency", report);
    answer(o, NULL);
}

/* Into the store, or from node to node. */
static void commit(struct gtm_api_order *o, const struct gtm_order_plan *plan)
{
    const struct gtm_api_parts *d = gtm_api_parts(o->req);
    struct gtm_emergency *emergency = GTM_MODULE(d, emergency);
    struct gtm_error err = {0};
    if (!o->emergency || !emergency) {
        int rc = gtm_operations_commit(d->operations, &o->order, plan, on_stored, o);
        if (rc)
            fail(o, rc, gtm_err_text(rc));
    } else if (gtm_emergency_give(emergency, &o->order, on_spread, o, &err)) {
        fail(o, GTM_ESTATE, err.text);
    } else {
        gtm_api_in_doubt(o->req);
    }
}

void gtm_api_order_go(struct gtm_api_order *o)
{
    const struct gtm_api_parts *d = gtm_api_parts(o->req);
    struct gtm_emergency *emergency = GTM_MODULE(d, emergency);
    struct gtm_order_plan plan;
    struct gtm_error err = {0};
    if (refuse_last(o))
        return;
    int rc = gtm_operations_plan(d->operations, &o->order, &plan, &err);
    if (rc == GTM_EINVAL) {
        gtm_api_order_refuse(o, 404, "notfound", "%s", err.text);
        return;
    }
    if (rc) {
        fail(o, rc, gtm_err_text(rc));
        return;
    }
    if (!o->on_operation)
        o->item = item_of(o, &plan);
    /* An OperationChange has no place for rules: there a dry run is refused too. */
    if (o->dry_run && !(o->on_operation && gtm_order_plan_blocked(&plan))) {
        if (o->emergency && emergency)
            gtm_json_add(o->item, "emergency", gtm_emergency_reach(emergency));
        answer(o, NULL);
    } else if (gtm_order_plan_blocked(&plan)) {
        refuse(o, &plan);
    } else if (!gtm_api_consent(o, o->order.verb, o->order.key, &o->order.only_if)) {
        gtm_api_order_drop(o);
    } else {
        commit(o, &plan);
    }
    gtm_order_plan_fini(&plan);
}

/* --- admin states --- */

/* How long a drain takes; false: it is wrong, and 400 was answered. */
static bool read_over(struct gtm_api_order *o, const struct gtm_json *body)
{
    const struct gtm_json *over = gtm_json_get(body, "over_s");
    double seconds = gtm_json_as_num(over, -1);
    if (gtm_json_type(over) == GTM_JSON_NULL)
        return true;
    if (!(seconds >= 0 && seconds <= OVER_MAX_S))
        return gtm_api_bad_request(o->req, "over_s must be 0 to %d seconds", OVER_MAX_S);
    if (seconds > 0 && o->order.put.admin != GTM_ADMIN_DRAIN)
        return gtm_api_bad_request(o->req, "over_s goes with drain only");
    o->order.put.over_ms = (uint64_t)(seconds * 1000);
    return true;
}

static bool read_admin(struct gtm_api_order *o, const struct gtm_json *body, const char *noun)
{
    const char *state = gtm_json_str(body, "state", NULL);
    int admin = state ? gtm_admin_parse(state) : -1;
    if (admin < 0)
        return gtm_api_bad_request(o->req, "state must be auto, up, down or drain");
    if (admin == GTM_ADMIN_AUTO && o->order.put.until_ms)
        return gtm_api_bad_request(o->req, "auto has no end: until must be null");
    o->order.put.admin = (enum gtm_admin)admin;
    o->order.clear = admin == GTM_ADMIN_AUTO;
    snprintf(o->order.verb, sizeof(o->order.verb), "%s %s", noun,
             gtm_admin_word(o->order.put.admin));
    return read_over(o, body);
}

void gtm_api_order_admin(struct gtm_api_req *req, const char *noun, const char *name,
                         const char *endpoint)
{
    struct gtm_api_order *o = gtm_api_order_new(req, "state reason until over_s override_rules");
    if (!o)
        return;
    bool fits = endpoint ? gtm_order_key(name, endpoint, o->order.key)
                         : gtm_order_key_of(noun, name, o->order.key);
    bool pool = endpoint || !strcmp(noun, "pool");
    snprintf(o->pool, sizeof(o->pool), "%s", pool ? name : "");
    snprintf(o->endpoint, sizeof(o->endpoint), "%s", endpoint ? endpoint : "");
    if (!fits)
        gtm_api_order_refuse(o, 400, "badrequest", "the name is too long");
    else if (read_admin(o, o->body, noun))
        gtm_api_order_go(o);
    else
        gtm_api_order_drop(o);
}

/* --- emergency orders --- */

/* A length of time, not an end: the clock of who asks may be wrong. */
static bool read_emergency(struct gtm_api_order *o, const struct gtm_json *body)
{
    const char *state = gtm_json_str(body, "state", "");
    const struct gtm_json *given = gtm_json_get(body, "for_s");
    bool has = gtm_json_type(given) != GTM_JSON_NULL;
    double lasts_ms = has ? gtm_json_as_num(given, -1) * 1000 : (double)POLICY_WORD_LASTS_MS;
    if (strcmp(state, "drain") != 0 && strcmp(state, "auto") != 0)
        return gtm_api_bad_request(o->req, "state must be drain or auto");
    if (!read_admin(o, body, "region"))
        return false;
    if (o->order.clear ? has : !(lasts_ms >= 1000 && lasts_ms <= (double)POLICY_WORD_LONGEST_MS))
        return gtm_api_bad_request(
            o->req,
            "an emergency drain lasts from a second to %d hours, and can be given "
            "again; an undrain has no end",
            (int)(POLICY_WORD_LONGEST_MS / 3600000));
    if (!o->order.clear)
        o->order.put.until_ms = o->order.put.since_ms + (int64_t)lasts_ms;
    return true;
}

void gtm_api_order_emergency(struct gtm_api_req *req, const char *region)
{
    struct gtm_api_order *o = gtm_api_order_new(req, "state reason for_s override_rules");
    if (!o)
        return;
    o->emergency = true;
    snprintf(o->order.key, sizeof(o->order.key), "region/%s", region);
    if (read_emergency(o, o->body))
        gtm_api_order_go(o);
    else
        gtm_api_order_drop(o);
}
