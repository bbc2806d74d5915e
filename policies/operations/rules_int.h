/* SPDX-License-Identifier: Apache-2.0
 *
 * What the files of the safety rules share: rules.c, rules_answers.c, and rules_switches.c for
 * gates and assertions.
 */
#ifndef GTM_POLICIES_OPERATIONS_RULES_INT_H
#define GTM_POLICIES_OPERATIONS_RULES_INT_H

#include "policies/operations/rules.h"

void policy__rule_says(struct policy_ruling *v, enum policy_rule_word word, const char *fmt, ...)
    GTM_PRINTF(3, 4);
/* By region: has it endpoints? Has it all its users? One walk over all endpoints. */
void policy__regions_in(const struct gtm_intent *intent, const struct policy_world *world,
                        bool ret_has[GTM_REGIONS_MAX], bool ret_in[GTM_REGIONS_MAX]);

/* By policy: does a name answer with it? A new array; NULL: out of memory. */
bool *policy__named(const struct gtm_intent *intent);
int policy__answers_left(const struct gtm_intent *intent, const struct policy_order *order,
                         struct policy_ruling *v) GTM_MUST_CHECK;
void policy__gate(const struct policy_order *order, struct policy_ruling *v);
void policy__assertion(const struct gtm_intent *intent, const struct policy_order *order,
                       struct policy_ruling *v);

#endif
