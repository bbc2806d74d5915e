/* SPDX-License-Identifier: Apache-2.0
 *
 * Safety rules: may an order be carried out? The world as it is and as the order would leave it
 * come in; for every rule a word and a sentence with its numbers come out. Pure. An order is never
 * refused for what was wrong before it and does not become worse by it: so what puts things right
 * always passes.
 *
 *     kind           looks at                                               refuses when it becomes
 *     answers_left   every policy that a name has, by address family: what  fewer than min
 *                    serves and its answers can draw on
 *     regions_out    regions with endpoints of which none serves, by order  more than max
 *                    or by verdict, or that a shift empties
 *     capacity_left  every pool: what serves ÷ what its users ask for now   less than min
 *     gate           a switch                                               not at `allow`
 *                    or several                                             fewer than at_least so
 *     assertion      switches that are on, or regions that are not out      fewer than at_least
 *     cooldown       the last order that moved users of another region      less than time ago
 *
 * Limits have no word on an order, but on a move of a group's writer (policy_limit) or on a plan:
 *
 *     groups_moving   groups whose writers move, with this one              more than max
 *     auto_failovers  those of this group within time, with this one        more than max
 *     store_steady    how long etcd has been well, for an automatic one     less than time
 *     plan_green      the run of a plan                                     forced, or not as shown
 *
 * capacity_left: where users are split by room (survive.h) and the figures are known, by the
 * fullest region after the move. Else by the sum: where no load is reported, the endpoints that
 * serve now are taken to be half full; where a capacity is not known, endpoints count alike.
 * Unknown is never zero, and the sentence says what was assumed.
 *
 * `when: planned`: when the region that the order is about is down by its verdict, the rule warns
 * instead: it must not hold users in a dead region.
 */
#ifndef GTM_POLICIES_OPERATIONS_RULES_H
#define GTM_POLICIES_OPERATIONS_RULES_H

#include "gtm/base/err.h"
#include "gtm/model/intent.h"
#include "gtm/model/states.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define POLICY_RULE_TEXT 320

/* The world at one moment. Arrays are borrowed; region arrays may be NULL: nothing of it. */
struct policy_world {
    const struct gtm_states *states;
    const unsigned *shifted; /* by region: of 1000 users, those that an order moves away */
};

struct policy_service;

#define POLICY_NO_REGION (-1)
struct policy_order {
    struct policy_world before, after;
    const enum gtm_health *regions; /* by region: the verdict now */
    /* By pool: requests a second that its users ask for now; negative = not known. NULL: none is.
     */
    const double *demand;
    /* The pool's service before the order or after it, borrowed until the next call. NULL, or a
     * NULL answer: users are not split by room. */
    const struct policy_service *(*service)(const void *ctx, bool after, size_t pool);
    const void *ctx;
    /* Switches that are on; every other one is off. */
    const char *const *switches_on;
    size_t switches_on_count;
    const char *switched; /* the one that the order itself sets; NULL = none */
    enum gtm_switch switched_to;
    int region;        /* that it is about, also that of an endpoint; POLICY_NO_REGION */
    bool moves;        /* takes users from where they are: what only gives back passes gates */
    bool moves_region; /* … those of the whole region */
    /* The last order that moved the users of another region than `region`, started or ended. */
    int last_region; /* POLICY_NO_REGION: none */
    uint64_t last_ago_ms;
};

enum policy_rule_word {
    POLICY_RULE_OK = 0,
    POLICY_RULE_WARNED,
    POLICY_RULE_OVERRIDDEN, /* blocked, and named in policy_rules_override */
    POLICY_RULE_BLOCKED,
    POLICY_RULE_WORD_COUNT
};
/* "ok", "warned", "overridden", "blocked". Never NULL. */
const char *policy_rule_word(enum policy_rule_word word);

struct policy_ruling {
    const struct gtm_rule *rule; /* of the intent, or of its defaults */
    enum policy_rule_word word;
    bool room_comes; /* it is not ok, but would be when fleets have started what they can */
    char text[POLICY_RULE_TEXT]; /* the numbers, and how to go on when it is not ok */
};

/* One ruling for each rule of the intent, in its order: a new array (gtm_free), *ret_count of
 * them. Both states are of `intent`. NULL: out of memory. */
struct policy_ruling *policy_rules(const struct gtm_intent *intent,
                                   const struct policy_order *order, size_t *ret_count);
/* One rule of kind gate, on a move that is no order: that of a group's writer. Unless that is
 * planned, one that is closed and not `when: always` warns. */
void policy_gate(const struct gtm_rule *rule, bool (*is_on)(const void *ctx, const char *name),
                 const void *ctx, bool planned, struct policy_ruling *ret);
/* A move of a group's writer, as limits see it. */
struct policy_move {
    bool planned, automatic;
    unsigned moving; /* other groups */
    /* How long ago its automatic failovers were, since a person last moved it. */
    uint64_t failovers_ago_ms[GTM_RULE_FAILOVERS_MAX];
    unsigned failovers_count;
    uint64_t steady_ms; /* for so long the store is known to be well */
};
/* One rule that is a limit. */
void policy_limit(const struct gtm_rule *rule, const struct policy_move *move,
                  struct policy_ruling *ret);
/* The switches that a rule looks at, one by one; NULL behind the last. */
const char *policy_rule_switch(const struct gtm_rule *rule, size_t i);
/* Does any rule look at it; asserted: any of kind assertion? */
bool policy_rules_have_switch(const struct gtm_intent *intent, const char *name, bool asserted);
/* What an order takes from the answers, whatever the rules say. */
struct policy_taken {
    int policy; /* one that names ask for and that nothing is left of, in a family; -1 = none */
    int region; /* one where a policy that goes by regions has nothing left; POLICY_NO_REGION */
};
int policy_taken(const struct gtm_intent *intent, const struct policy_order *order,
                 struct policy_taken *ret) GTM_MUST_CHECK;

/* The same of a drain of the region: a policy that it would leave nothing of that serves, or
 * nothing without an order; -1 = none. Those that
 * have nothing in other regions count only if no other region serves at all. GTM_ENOMEM. */
int policy_drain_takes(const struct gtm_intent *intent, const struct gtm_states *states,
                       size_t region, int *ret_policy) GTM_MUST_CHECK;

/* Turns blocked into overridden for a rule of that name; false: no rule has it. */
bool policy_rules_override(struct policy_ruling *rulings, size_t count, const char *name);
/* The greatest word of all. */
enum policy_rule_word policy_rules_worst(const struct policy_ruling *rulings, size_t count);

/* --- moving users away in steps --- */

#define POLICY_SHIFT_STEPS 16
struct policy_shift {
    uint8_t steps[POLICY_SHIFT_STEPS]; /* percent of the users gone after each, rising, 1..100 */
    unsigned count;
    unsigned done;     /* steps taken; 0 = none yet */
    uint64_t pause_ms; /* between two */
    int64_t since_ms;  /* when the last one was taken; Unix time */
    bool held;         /* goes no further until it is resumed */
};
/* Of 1000 users, those that are moved away now. */
unsigned policy_shift_now(const struct policy_shift *shift);
/* "10,50,100" → steps; GTM_EINVAL with a reason. */
int policy_shift_parse(const char *text, struct policy_shift *ret,
                       struct gtm_error *err) GTM_MUST_CHECK;
/* And back. Returns out. */
#define POLICY_SHIFT_TEXT 80
const char *policy_shift_print(const struct policy_shift *shift, char out[POLICY_SHIFT_TEXT]);

#endif
