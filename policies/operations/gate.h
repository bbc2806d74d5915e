/* SPDX-License-Identifier: Apache-2.0
 *
 * Is there room for a move? From figures that are in memory: no input, no solver. Pure; any thread.
 */
#ifndef GTM_POLICIES_OPERATIONS_GATE_H
#define GTM_POLICIES_OPERATIONS_GATE_H

#include "policies/capacity/survey.h"
#include "policies/operations/rules.h"

struct policy_room_gate {
    enum policy_rule_word word; /* ok, warned or blocked */
    double spare[POLICY_TIERS]; /* of the site that the sentence names; negative: missing */
    char text[POLICY_RULE_TEXT];
};
/* May work move into the region? Not as planned while one of its pools is overfilled. What is not
 * planned, and what is not known, only warns. survey may be NULL. */
void policy_capacity_gate(const struct policy_survey *survey, size_t to, bool planned,
                          struct policy_room_gate *ret);

struct policy_room_left {
    double times;   /* its users, split as evenly as can be */
    double growing; /* the same when fleets that act have started what they can */
    bool suspect;   /* the figures behind it are implausible, or a signal is missing */
    char text[POLICY_RULE_TEXT / 2];
};
/* Of a service as it stands. GTM_ENOTFOUND: a figure that matters is unknown. GTM_ENOMEM. */
int policy_room_left(const struct gtm_intent *intent, const struct policy_service *service,
                     struct policy_room_left *ret) GTM_MUST_CHECK;

/* As policy_rules, but capacity_left takes the headroom from `unimpaired`: the same order, after
 * which impaired regions do not serve either. */
struct policy_ruling *policy_rules_impaired(const struct gtm_intent *intent,
                                            const struct policy_order *order,
                                            const struct policy_order *unimpaired,
                                            size_t *ret_count);

#endif
