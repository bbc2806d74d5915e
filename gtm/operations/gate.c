/* SPDX-License-Identifier: Apache-2.0
 *
 * What an order would do, and what the safety rules say of that. See gate.h.
 *
 *     facts ─ settled ─► before ─ clone, put_order ─► after
 *                           └──────── look ────────────┴──► struct policy_order ─► policy_rules
 */
#include "gtm/operations/gate.h"

#include "gtm/base/mem.h"
#include "gtm/base/num.h"
#include "gtm/operations/operations_int.h"
#include "policies/operations/gate.h"

#include <stdio.h>
#include <string.h>

/* --- the world --- */

/* Where things are heading: gradual drains are over, and a drill has given way. NULL: out of
 * memory. */
static struct gtm_facts *settled(const struct gtm_facts *facts, const struct gtm_clock *clock)
{
    struct gtm_facts *copy = gtm_facts_clone(facts);
    size_t it = 0;
    const char *key;
    void *value;
    while (copy && gtm_map_next(copy->orders.map, &it, &key, &value)) {
        struct gtm_order *o = value;
        if (!o->draining)
            continue;
        o->draining = false;
        gtm_facts_apply_order(copy, key, NULL);
    }
    if (copy)
        gtm_facts_unpractise(copy, clock);
    return copy;
}

struct sharing {
    struct gtm_facts *facts;
    const struct gtm_clock *clock;
};

static void put_share(void *ctx, size_t pool, size_t endpoint)
{
    const struct sharing *s = ctx;
    for (unsigned f = 0; f < GTM_FAMILY_COUNT; f++)
        if (gtm_endpoint_has_share(&s->facts->intent->pools[pool].endpoints[endpoint], f))
            gtm_facts_put_share(s->facts, pool, endpoint, (enum gtm_family)f, s->clock, NULL);
}

/* The world as it would be with the change: its orders, and the shares that shifts leave. */
static int put_order(struct gtm_facts *facts, const struct gtm_order_change *change,
                     const struct gtm_clock *clock)
{
    struct sharing sharing = {facts, clock};
    const struct gtm_order *had = gtm_orders_get(&facts->orders, change->key);
    bool gradual = had && had->over_ms > 0; /* its shares go with it */
    int rc = 0;
    if (change->clear)
        gtm_orders_remove(&facts->orders, change->key);
    else
        rc = gtm_orders_put(&facts->orders, change->key, &change->put);
    gtm_facts_apply_order(facts, change->key, NULL);
    if (gradual || strncmp(change->key, "shift/", 6) == 0)
        gtm_facts_each(facts, change->key, put_share, &sharing);
    return rc;
}

/* Requests a second that the pool's users ask for now; -1: an endpoint that serves does not say. */
static double demand_of(const struct gtm_facts *facts, size_t pool, uint64_t now_ms)
{
    const struct gtm_pool *p = &facts->intent->pools[pool];
    uint64_t stale_ms = gtm_state_stale_ms(facts->intent, pool);
    double sum = 0;
    for (size_t e = 0; e < p->endpoints_count; e++) {
        const struct gtm_endpoint_load *load = &facts->loads[facts->base[pool] + e];
        double capacity = p->endpoints[e].capacity_requests_per_s;
        const uint64_t *at = load->mono_ms;
        if (!gtm_facts_endpoint_serves(facts, pool, e))
            continue;
        if (at[GTM_LOAD_REQUESTS_PER_S] && at[GTM_LOAD_REQUESTS_PER_S] + stale_ms >= now_ms)
            sum += load->value[GTM_LOAD_REQUESTS_PER_S];
        else if (capacity >= 0 && at[GTM_LOAD_LOAD] && at[GTM_LOAD_LOAD] + stale_ms >= now_ms)
            sum += load->value[GTM_LOAD_LOAD] * capacity;
        else
            return -1;
    }
    return sum;
}

/* --- how long ago users were moved elsewhere --- */

/* When the users of a region were moved last; 0 = never. */
static int64_t moved_ms(const struct gtm_operations *ops, const char *region)
{
    char cool[GTM_ORDERS_COOL_BYTES], key[GTM_ORDER_KEY_BYTES];
    const struct gtm_orders *all = &gtm_state_facts(ops->opts.state)->orders;
    const struct gtm_order *order =
        gtm_order_key_of("region", region, key) ? gtm_orders_get(all, key) : NULL;
    return gtm_max(
        gtm_operations_stamped_ms(ops->opts.store, gtm_operations__cool_key(region, cool)),
        order && order->laid ? order->since_ms : 0);
}

/* For an order that moves a region: which other one was moved last, and how long ago. */
static void find_last(const struct gtm_operations *ops, const struct gtm_intent *intent,
                      struct policy_order *order)
{
    int64_t last = 0, now = gtm_wall_ms(ops->opts.clock);
    order->last_region = POLICY_NO_REGION;
    for (size_t r = 0; order->moves_region && r < intent->regions_count; r++) {
        int64_t at = (int)r == order->region ? 0 : moved_ms(ops, intent->regions[r].name);
        if (at <= last)
            continue;
        last = at;
        order->last_region = (int)r;
        order->last_ago_ms = now > at ? (uint64_t)(now - at) : 0;
    }
}

/* --- what it is about --- */

/* The region that the change is about, or POLICY_NO_REGION; *ret_pool: its pool, or SIZE_MAX. */
static int region_of(const struct gtm_facts *facts, const char *key, size_t *ret_pool)
{
    long endpoint = -1;
    int region = gtm_facts_find_region(facts, key);
    *ret_pool = SIZE_MAX;
    if (region >= 0 || !gtm_facts_find(facts, key, ret_pool, &endpoint))
        return region;
    return endpoint < 0 ? POLICY_NO_REGION
                        : (int)facts->intent->pools[*ret_pool].endpoints[endpoint].region;
}

/* Does it take users away from something that has them now? */
static bool takes_users(const struct gtm_order_change *change, const struct gtm_order *before)
{
    const struct gtm_order *put = &change->put;
    if (change->clear)
        return false;
    if (put->kind == GTM_ORDER_SHIFT)
        return !put->shift.held &&
               (!before || before->kind != GTM_ORDER_SHIFT ||
                policy_shift_now(&put->shift) != policy_shift_now(&before->shift) ||
                before->shift.held);
    return put->kind == GTM_ORDER_ADMIN &&
           (put->admin == GTM_ADMIN_DOWN || put->admin == GTM_ADMIN_DRAIN);
}

/* Endpoints of the pool, or (SIZE_MAX) of all. */
static size_t count_serving(const struct gtm_facts *facts, size_t pool)
{
    size_t n = 0;
    for (size_t p = 0; p < facts->intent->pools_count; p++)
        if (pool == SIZE_MAX || p == pool)
            n += gtm_facts_serving(facts, p);
    return n;
}

/* --- rules --- */

#define SWITCHES_MAX GTM_ORDERS_MAX

static size_t switches_on(const struct gtm_facts *facts, const char *out[SWITCHES_MAX])
{
    size_t it = 0, n = 0;
    const char *key;
    void *value;
    while (n < SWITCHES_MAX && gtm_map_next(facts->orders.map, &it, &key, &value)) {
        const struct gtm_order *o = value;
        if (o->kind == GTM_ORDER_SWITCH && o->on == GTM_SWITCH_ON && !strncmp(key, "switch/", 7))
            out[n++] = key + 7;
    }
    return n;
}

static const char *switch_of(const struct gtm_order_change *change)
{
    return strncmp(change->key, "switch/", 7) == 0 ? change->key + 7 : "";
}

/* The names in the list, each of which must be a rule's. */
static int apply_overridden(struct gtm_order_plan *plan, const char *list, struct gtm_error *err)
{
    while (*list) {
        char name[GTM_NAME_MAX + 1];
        size_t n = strcspn(list, ",");
        snprintf(name, sizeof(name), "%.*s", (int)(n > GTM_NAME_MAX ? GTM_NAME_MAX : n), list);
        if (!policy_rules_override(plan->rulings, plan->rulings_count, name))
            return gtm_error_set(err, GTM_EINVAL,
                                 "there is no rule '%s' to override: gtmctl rule list", name);
        list += n + (list[n] == ',');
    }
    return GTM_OK;
}

struct worlds {
    const struct gtm_state *state;
    const struct gtm_facts *before, *after;
};

static const struct policy_service *service_in(const void *ctx, bool after, size_t pool)
{
    const struct worlds *w = ctx;
    return gtm_state_service(w->state, after ? w->after : w->before, pool);
}

/* Do users of the pool leave a region in which they are served well? */
static bool leaves_healthy(const struct gtm_facts *before, const struct gtm_facts *after,
                           size_t pool, int region)
{
    const struct gtm_pool *p = &after->intent->pools[pool];
    bool stay = false;
    if (region < 0)
        return true;
    for (size_t e = 0; e < p->endpoints_count; e++)
        stay |= (int)p->endpoints[e].region == region && gtm_facts_endpoint_serves(after, pool, e);
    return (!stay || after->shifted[region] > before->shifted[region]) &&
           !gtm_diversion_of(before, pool, (size_t)region).impairment;
}

/* Takes the other regions out of `after` that have no headroom for the move, and returns whether
 * there are any. Between two impaired regions the operator chooses, unless autoshift has chosen. */
static bool exclude_impaired(const struct gtm_facts *before, struct gtm_facts *after, int region)
{
    bool any = false;
    for (size_t p = 0; p < after->intent->pools_count; p++) {
        const struct gtm_pool *pool = &after->intent->pools[p];
        bool healthy = leaves_healthy(before, after, p, region);
        for (size_t i = 0; i < 2 * pool->endpoints_count; i++) {
            const struct policy_recovery *r = &after->recovery[after->base[p] * 2 + i];
            if ((int)pool->endpoints[i / 2].region != region &&
                (r->shifted || (r->impairment && healthy)))
                any |= gtm_states_set_flag(after->states, p, i / 2, GTM_FLAG_EXCLUDED, true, NULL);
        }
    }
    return any;
}

/* NULL: out of memory. */
static struct policy_ruling *ask_rules(const struct policy_order *order, size_t *ret_count)
{
    const struct worlds *w = order->ctx;
    struct gtm_facts *after = gtm_facts_clone(w->after);
    struct policy_order unimpaired = *order;
    if (!after)
        return NULL;
    bool any = exclude_impaired(w->before, after, order->region);
    unimpaired.after.states = after->states;
    unimpaired.ctx = &(struct worlds){w->state, w->before, after};
    struct policy_ruling *rulings =
        policy_rules_impaired(after->intent, order, any ? &unimpaired : order, ret_count);
    gtm_facts_free(after);
    return rulings;
}

/* What the rules look at, and their word. */
static int judge(const struct gtm_operations *ops, const struct gtm_order_change *change,
                 const struct gtm_facts *before, const struct gtm_facts *after,
                 struct gtm_order_plan *plan)
{
    const struct gtm_intent *intent = before->intent;
    const char *on[SWITCHES_MAX];
    size_t pool;
    double *demand = gtm_calloc(intent->pools_count + 1, sizeof(*demand));
    enum gtm_health *words = gtm_calloc(intent->regions_count + 1, sizeof(*words));
    struct policy_order o = {.before = {before->states, before->shifted},
                             .after = {after->states, after->shifted},
                             .regions = words,
                             .demand = demand,
                             .service = service_in,
                             .ctx = &(struct worlds){ops->opts.state, before, after},
                             .switches_on = on,
                             .switches_on_count = switches_on(before, on),
                             .region = region_of(before, change->key, &pool)};
    const struct gtm_order *had = plan->had_before ? &plan->before : NULL;
    if (change->put.kind == GTM_ORDER_SWITCH) {
        o.switched = switch_of(change);
        o.switched_to = change->clear ? GTM_SWITCH_OFF : change->put.on;
    }
    o.moves = takes_users(change, had);
    o.moves_region = o.moves && gtm_facts_find_region(before, change->key) >= 0 && !had;
    for (size_t p = 0; demand && p < intent->pools_count; p++)
        demand[p] = demand_of(before, p, gtm_mono_ms(ops->opts.clock));
    for (size_t r = 0; words && r < intent->regions_count; r++)
        words[r] = before->regions[r].health;
    find_last(ops, intent, &o);
    if (demand && words && policy_taken(intent, &o, &plan->taken) == GTM_OK)
        plan->rulings = ask_rules(&o, &plan->rulings_count);
    gtm_free(demand);
    gtm_free(words);
    return plan->rulings ? GTM_OK : GTM_ENOMEM;
}

/* --- the plan --- */

/* Switches, pauses and shifts that stand still take no users: the rules have no word on them, but
 * for assertions on their switches. */
static bool passes_freely(const struct gtm_intent *intent, const struct gtm_order_change *change)
{
    const struct gtm_order *put = &change->put;
    if (put->kind == GTM_ORDER_SWITCH)
        return !policy_rules_have_switch(intent, switch_of(change), true);
    return put->kind == GTM_ORDER_PAUSE ||
           (put->kind == GTM_ORDER_SHIFT && !change->clear && put->shift.held);
}

/* The worlds without and with the change. A step of a shift is judged with those before it: against
 * the world without the shift. */
static int make_worlds(const struct gtm_operations *ops, const struct gtm_order_change *change,
                       struct gtm_facts **ret_before, struct gtm_facts **ret_after)
{
    *ret_before = settled(gtm_state_facts(ops->opts.state), ops->opts.clock);
    if (*ret_before && gtm_state_sees_any_up(ops->opts.state))
        gtm_state_believe_own(ops->opts.state, (*ret_before)->states);
    *ret_after = *ret_before ? gtm_facts_clone(*ret_before) : NULL;
    int rc = *ret_after ? put_order(*ret_after, change, ops->opts.clock) : GTM_ENOMEM;
    if (!rc && change->put.kind == GTM_ORDER_SHIFT && !change->clear) {
        struct gtm_order_change none = {.clear = true};
        memcpy(none.key, change->key, sizeof(none.key));
        rc = put_order(*ret_before, &none, ops->opts.clock);
    }
    if (!rc) {
        gtm_facts_update_doubts(*ret_before, NULL, NULL);
        gtm_facts_update_doubts(*ret_after, NULL, NULL);
    }
    return rc;
}

struct effects {
    const struct gtm_facts *now, *after;
    struct gtm_order_plan *plan;
};

static unsigned share_of(const struct gtm_facts *facts, size_t pool, size_t endpoint)
{
    if (!gtm_facts_endpoint_serves(facts, pool, endpoint))
        return 0;
    return gtm_states_effective(facts->states, pool, endpoint, GTM_FAMILY_ANY).admin == GTM_ADMIN_UP
               ? GTM_SHARE_FULL
               : gtm_states_share(facts->states, pool, endpoint, GTM_FAMILY_ANY);
}

static void add_effect(void *ctx, size_t pool, size_t endpoint)
{
    const struct effects *e = ctx;
    const struct gtm_pool *p = &e->now->intent->pools[pool];
    unsigned before = share_of(e->now, pool, endpoint), after = share_of(e->after, pool, endpoint);
    char name[2 * GTM_NAME_MAX + 2];
    if (before == after || e->plan->effects_count++ >= GTM_ORDER_EFFECTS_MAX)
        return;
    if (!e->plan->effects)
        e->plan->effects = gtm_json_array();
    struct gtm_json *one = gtm_json_append_object(e->plan->effects);
    snprintf(name, sizeof(name), "%s/%s", p->name, p->endpoints[endpoint].name);
    gtm_json_add_str(one, "endpoint", name);
    gtm_json_add_num(one, "before", before / (double)GTM_SHARE_FULL);
    gtm_json_add_num(one, "after", after / (double)GTM_SHARE_FULL);
}

int gtm_operations_plan(struct gtm_operations *ops, const struct gtm_order_change *change,
                        struct gtm_order_plan *ret_plan, struct gtm_error *err)
{
    const struct gtm_facts *facts = gtm_state_facts(ops->opts.state);
    const struct gtm_order *had = gtm_orders_get(&facts->orders, change->key);
    struct gtm_store_entry head;
    *ret_plan = (struct gtm_order_plan){.had_before = had != NULL, .taken = {-1, POLICY_NO_REGION}};
    if (had)
        ret_plan->before = *had;
    if (!gtm_store_get(ops->opts.store, GTM_ORDERS_HEAD, &head))
        ret_plan->head = head.revision;
    if (passes_freely(facts->intent, change))
        return GTM_OK;
    struct gtm_facts *before = NULL, *after = NULL;
    int rc = make_worlds(ops, change, &before, &after);
    if (!rc)
        rc = judge(ops, change, before, after, ret_plan);
    if (!rc) {
        size_t pool;
        region_of(facts, change->key, &pool);
        /* As users have it now; `before` is what is left when all drains are over. */
        ret_plan->serving_before = count_serving(facts, pool);
        ret_plan->serving_after = count_serving(after, pool);
        gtm_facts_each(facts, change->key, add_effect, &(struct effects){facts, after, ret_plan});
        rc = apply_overridden(ret_plan, change->clear ? "" : change->put.rules, err);
    }
    gtm_facts_free(before);
    gtm_facts_free(after);
    if (rc)
        gtm_order_plan_fini(ret_plan);
    return rc;
}

void gtm_order_plan_fini(struct gtm_order_plan *plan)
{
    gtm_json_free(plan->effects);
    plan->effects = NULL;
    gtm_free(plan->rulings);
    plan->rulings = NULL;
    plan->rulings_count = 0;
}

bool gtm_order_plan_blocked(const struct gtm_order_plan *plan)
{
    return policy_rules_worst(plan->rulings, plan->rulings_count) == POLICY_RULE_BLOCKED;
}

bool gtm_order_plan_waits(const struct gtm_order_plan *plan)
{
    for (size_t i = 0; i < plan->rulings_count; i++)
        if (plan->rulings[i].word == POLICY_RULE_BLOCKED && !plan->rulings[i].room_comes)
            return false;
    return gtm_order_plan_blocked(plan);
}

const char *gtm_order_plan_names(const struct gtm_order_plan *plan, enum policy_rule_word word,
                                 char out[GTM_ORDER_RULES_BYTES])
{
    size_t n = 0;
    out[0] = '\0';
    for (size_t i = 0; i < plan->rulings_count && n < GTM_ORDER_RULES_BYTES; i++)
        if (plan->rulings[i].word == word)
            n += (size_t)snprintf(out + n, GTM_ORDER_RULES_BYTES - n, "%s%s", n ? ", " : "",
                                  plan->rulings[i].rule->name);
    return out;
}
