/* SPDX-License-Identifier: Apache-2.0
 *
 * The gate that every change on purpose passes: what would it do to the world, and may it? Nothing
 * is changed here. The world as it is heading (gradual drains are over) is copied, the change is
 * made in the copy, and the safety rules (policies/operations/rules.h) compare the two. Control
 * thread.
 *
 * Who finds the plan blocked tells the rules and their numbers, and commits nothing; a rule that
 * the change names in put.rules is broken on purpose, and the plan says "overridden".
 */
#ifndef GTM_OPERATIONS_GATE_H
#define GTM_OPERATIONS_GATE_H

#include "gtm/traffic/state/state.h"
#include "policies/operations/rules.h"

struct gtm_operations;

/* What somebody wants: an order, or that there is none any more. */
#define GTM_ORDER_VERB_BYTES 32
struct gtm_order_change {
    char key[GTM_ORDER_KEY_BYTES];
    char verb[GTM_ORDER_VERB_BYTES]; /* "region drain"; for the audit */
    bool clear;                      /* withdraw what is there; of `put` only owner and reason */
    struct gtm_order put;            /* put.rules: the rules that may be broken */
    const char *role;                /* of who orders: static text */
    bool guarded; /* the leader's own: not committed unless this node still leads */
    bool ended;   /* cleared because its time is over */
    const struct gtm_store_change *only_if; /* instead of `guarded`: another guard; may be NULL */
};

/* What it would do, and what the rules say of that. */
#define GTM_ORDER_EFFECTS_MAX 1000

struct gtm_order_plan {
    bool had_before;
    struct gtm_order before;       /* the order that it replaces */
    struct policy_ruling *rulings; /* one a rule; NULL for what the rules have no word on */
    size_t rulings_count;
    size_t serving_before, serving_after; /* endpoints of the pool, else of all pools */
    struct policy_taken taken;            /* the first answer that it empties */
    /* The endpoints whose share of their weight changes, from 0 to 1; further ones are counted:
     * [{"endpoint": "POOL/ENDPOINT", "before": 1, "after": 0}]. NULL: none. */
    struct gtm_json *effects;
    size_t effects_count;
    int64_t head; /* of the world that was looked at: see gtm_operations_commit */
};

/* GTM_ENOMEM; GTM_EINVAL: put.rules names a rule that there is not, which err says. Else the plan
 * is the caller's: gtm_order_plan_fini. */
int gtm_operations_plan(struct gtm_operations *ops, const struct gtm_order_change *change,
                        struct gtm_order_plan *ret_plan, struct gtm_error *err) GTM_MUST_CHECK;
void gtm_order_plan_fini(struct gtm_order_plan *plan);
bool gtm_order_plan_blocked(const struct gtm_order_plan *plan);
/* Blocked only for want of room that fleets can start. */
bool gtm_order_plan_waits(const struct gtm_order_plan *plan);
/* "one-at-a-time, room": the rules with that word. Returns out. */
const char *gtm_order_plan_names(const struct gtm_order_plan *plan, enum policy_rule_word word,
                                 char out[GTM_ORDER_RULES_BYTES]);

#endif
