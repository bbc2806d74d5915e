/* SPDX-License-Identifier: Apache-2.0
 *
 * The safety rules that look at names: gates and assertions. Pure; see rules.h.
 */
#include "policies/operations/rules_int.h"

#include <stdio.h>
#include <string.h>

#define NAMES_BYTES 160

const char *policy_rule_switch(const struct gtm_rule *rule, size_t i)
{
    if (rule->switch_name)
        return i == 0 ? rule->switch_name : NULL;
    return i < rule->of_count ? rule->of[i] : NULL;
}

bool policy_rules_have_switch(const struct gtm_intent *intent, const char *name, bool asserted)
{
    const struct gtm_rule *rule;
    for (size_t r = 0; (rule = gtm_intent_rule(intent, r)); r++)
        for (size_t i = 0; policy_rule_switch(rule, i); i++)
            if ((!asserted || rule->kind == GTM_RULE_ASSERTION) &&
                strcmp(policy_rule_switch(rule, i), name) == 0)
                return true;
    return false;
}

static enum gtm_switch position_of(const struct policy_order *order, const char *name, bool after)
{
    if (after && order->switched && strcmp(order->switched, name) == 0)
        return order->switched_to;
    for (size_t i = 0; i < order->switches_on_count; i++)
        if (strcmp(order->switches_on[i], name) == 0)
            return GTM_SWITCH_ON;
    return GTM_SWITCH_OFF;
}

/* Those that count, and the names of the others. */
struct tally {
    unsigned count;
    char others[NAMES_BYTES];
};

static void add(struct tally *t, bool counts, const char *name, const char *is)
{
    size_t len = strlen(t->others);
    t->count += counts;
    if (!counts)
        snprintf(t->others + len, sizeof(t->others) - len, "%s%s %s", len ? ", " : "", name, is);
}

static struct tally switches(const struct gtm_rule *rule, const struct policy_order *order,
                             enum gtm_switch wanted, bool after)
{
    struct tally t = {0};
    for (size_t i = 0; i < rule->of_count; i++) {
        enum gtm_switch position = position_of(order, rule->of[i], after);
        add(&t, position == wanted, rule->of[i], gtm_switch_words[position]);
    }
    return t;
}

static void gate_of_many(const struct policy_order *order, struct policy_ruling *v)
{
    const struct gtm_rule *rule = v->rule;
    const struct tally t = switches(rule, order, rule->allow, true);
    const char *allow = gtm_switch_words[rule->allow];
    if (t.count >= rule->at_least || !order->moves)
        policy__rule_says(v, POLICY_RULE_OK, "%u of %zu switches are %s, at least %u%s", t.count,
                          rule->of_count, allow, rule->at_least,
                          t.count < rule->at_least ? ", but this takes no users away" : "");
    else
        policy__rule_says(v, POLICY_RULE_BLOCKED,
                          "%u of %zu switches are %s (%s), at least %u must be: gtmctl rule switch "
                          "SWITCH %s",
                          t.count, rule->of_count, allow, t.others, rule->at_least, allow);
}

void policy__gate(const struct policy_order *order, struct policy_ruling *v)
{
    const struct gtm_rule *rule = v->rule;
    const char *name = rule->switch_name, *allow = gtm_switch_words[rule->allow];
    if (!name) {
        gate_of_many(order, v);
        return;
    }
    enum gtm_switch position = position_of(order, name, true);
    if (position == rule->allow || !order->moves)
        policy__rule_says(v, POLICY_RULE_OK, "switch %s is %s%s", name, gtm_switch_words[position],
                          position == rule->allow ? "" : ", but this takes no users away");
    else
        policy__rule_says(v, POLICY_RULE_BLOCKED,
                          "switch %s is %s and must be %s: gtmctl rule switch %s %s", name,
                          gtm_switch_words[position], allow, name, allow);
}

void policy_gate(const struct gtm_rule *rule, bool (*is_on)(const void *ctx, const char *name),
                 const void *ctx, bool planned, struct policy_ruling *ret)
{
    const char *on[GTM_RULE_OF_MAX];
    struct policy_order order = {.switches_on = on, .moves = true};
    for (size_t i = 0; i < GTM_RULE_OF_MAX && policy_rule_switch(rule, i); i++)
        if (is_on(ctx, policy_rule_switch(rule, i)))
            on[order.switches_on_count++] = policy_rule_switch(rule, i);
    ret->rule = rule;
    policy__gate(&order, ret);
    if (ret->word == POLICY_RULE_BLOCKED && rule->when != GTM_RULE_ALWAYS && !planned)
        ret->word = POLICY_RULE_WARNED;
}

static struct tally asserted(const struct gtm_intent *intent, const struct gtm_rule *rule,
                             const struct policy_order *order, bool after)
{
    struct tally t = switches(rule, order, GTM_SWITCH_ON, after);
    bool has[GTM_REGIONS_MAX], in[GTM_REGIONS_MAX];
    if (rule->regions_count == 0)
        return t;
    policy__regions_in(intent, after ? &order->after : &order->before, has, in);
    for (size_t i = 0; i < rule->regions_count; i++)
        add(&t, in[rule->regions[i]], intent->regions[rule->regions[i]].name, "out");
    return t;
}

void policy__assertion(const struct gtm_intent *intent, const struct policy_order *order,
                       struct policy_ruling *v)
{
    const struct gtm_rule *rule = v->rule;
    const struct tally before = asserted(intent, rule, order, false),
                       after = asserted(intent, rule, order, true);
    bool bad = after.count < before.count && after.count < rule->at_least;
    policy__rule_says(
        v, bad ? POLICY_RULE_BLOCKED : POLICY_RULE_OK, "%s %u → %u of %zu%s%s%s, at least %u%s",
        rule->regions_count ? "regions with their users" : "switches that are on", before.count,
        after.count, rule->of_count + rule->regions_count, after.others[0] ? " (" : "",
        after.others, after.others[0] ? ")" : "", rule->at_least,
        !bad                  ? ""
        : rule->regions_count ? ": bring another one back first"
                              : ": turn another one on first");
}
