/* SPDX-License-Identifier: Apache-2.0
 *
 * A turn of a shift's machine (policies/operations/shift_machine.h) with the real gate. It needs
 * the facts, and so runs on the control thread, not on the executor's.
 */
#include "gtm/base/log.h"
#include "gtm/operations/operations_int.h"

#include <stdio.h>

unsigned gtm_operations_unwell(const struct gtm_facts *facts, size_t region)
{
    const struct gtm_intent *intent = facts->intent;
    unsigned unwell = 0;
    for (size_t p = 0; p < intent->pools_count; p++) {
        const struct gtm_pool *pool = &intent->pools[p];
        bool here = false;
        unsigned down = 0;
        for (size_t e = 0; e < pool->endpoints_count; e++) {
            here = here || pool->endpoints[e].region == region;
            down += pool->endpoints[e].region != region &&
                    gtm_facts_endpoint_health(facts, p, e) == GTM_HEALTH_DOWN;
        }
        unwell += here ? down : 0;
    }
    return unwell;
}

/* Why the shift must not go on; "" when it may. */
static void why_hold(const struct gtm_operations *ops, const struct gtm_order_change *next,
                     const struct gtm_order_plan *plan, char out[GTM_SHARE_TEXT_BYTES])
{
    const struct gtm_facts *facts = gtm_state_facts(ops->opts.state);
    int region = gtm_facts_find_region(facts, next->key);
    unsigned unwell = region >= 0 ? gtm_operations_unwell(facts, (size_t)region) : 0;
    out[0] = '\0';
    for (size_t i = 0; i < plan->rulings_count && !out[0]; i++)
        if (plan->rulings[i].word == POLICY_RULE_BLOCKED)
            snprintf(out, GTM_SHARE_TEXT_BYTES, "rule %.63s: %.80s", plan->rulings[i].rule->name,
                     plan->rulings[i].text);
    if (!out[0] && unwell > next->put.shift_unwell)
        snprintf(out, GTM_SHARE_TEXT_BYTES,
                 "endpoints of its pools that are down elsewhere: %u, when it began %u", unwell,
                 next->put.shift_unwell);
}

struct asking {
    struct gtm_operations *ops;
    struct gtm_order_change next;
    struct gtm_order_plan plan;
    bool answered;
};

static const char *gate(void *arg, const struct policy_shift *next)
{
    struct asking *a = arg;
    struct gtm_error err = {0};
    a->next.put.shift = *next;
    int rc = gtm_operations_plan(a->ops, &a->next, &a->plan, &err);
    if (rc == GTM_EINVAL) { /* a rule that it may break is gone */
        a->next.put.rules[0] = '\0';
        rc = gtm_operations_plan(a->ops, &a->next, &a->plan, &err);
    }
    if (rc)
        return NULL; /* again in a second */
    a->answered = true;
    why_hold(a->ops, &a->next, &a->plan, a->next.put.shift_why);
    return a->next.put.shift_why;
}

static void turn(struct gtm_operations *ops, const char *key, const struct gtm_order *order)
{
    struct asking a = {.ops = ops, .next = {.put = *order, .role = "gtmd", .guarded = true}};
    struct policy_shift_world world = {order->shift, order->shift_why, gtm_wall_ms(ops->opts.clock),
                                       gate, &a};
    struct gtm_operation op;
    snprintf(a.next.key, sizeof(a.next.key), "%.*s", GTM_ORDER_KEY_BYTES - 1, key);
    gtm_operations__shift(ops, key, order, &op);
    policy_shift_turn(&op, &world);
    if (!a.answered)
        return;
    a.next.put.shift = world.shift;
    snprintf(a.next.verb, sizeof(a.next.verb), "traffic %s", world.shift.held ? "hold" : "step");
    if (world.shift.held)
        gtm_log(GTM_LOG_WARN, "orders", "a shift holds", gtm_kv_str("key", key),
                gtm_kv_str("why", a.next.put.shift_why), gtm_kv_operation(op.id));
    gtm_operations__carry_out(ops, &a.next, &a.plan); /* with the operation, as every order's */
}

void gtm_operations__turn_shifts(struct gtm_operations *ops)
{
    const struct gtm_facts *facts = gtm_state_facts(ops->opts.state);
    char keys[GTM_ORDERS_A_SECOND][GTM_ORDER_KEY_BYTES];
    size_t it = 0, count = 0;
    int64_t now = gtm_wall_ms(ops->opts.clock);
    const char *key;
    void *value;
    if (gtm_facts_paused(facts))
        return;
    while (count < GTM_ORDERS_A_SECOND && gtm_map_next(facts->orders.map, &it, &key, &value)) {
        const struct gtm_order *o = value;
        int64_t due = gtm_operations__is_shift(key, o) ? policy_shift_due_ms(&o->shift) : 0;
        if (due && due <= now && (!o->until_ms || o->until_ms > now))
            snprintf(keys[count++], GTM_ORDER_KEY_BYTES, "%s", key);
    }
    for (size_t i = 0; i < count; i++) { /* a commit may change the map */
        const struct gtm_order *o = gtm_orders_get(&facts->orders, keys[i]);
        if (o)
            turn(ops, keys[i], o);
    }
}
