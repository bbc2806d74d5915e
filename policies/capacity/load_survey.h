/* SPDX-License-Identifier: Apache-2.0
 *
 * A survey without a cluster: from an intent and a load file. Everything serves. In a series a
 * figure stands until the next of its site, and each loss is judged at its own worst moment, which
 * need not be the busiest. Pure; one owner.
 */
#ifndef GTM_POLICIES_CAPACITY_LOAD_SURVEY_H
#define GTM_POLICIES_CAPACITY_LOAD_SURVEY_H

#include "policies/capacity/load_file.h"
#include "policies/capacity/survey.h"

#define POLICY_LOAD_LEARNS_FROM 0.05 /* utilisation; below it requests ÷ utilisation is noise */

struct policy_study;

/* load: of this intent, borrowed; NULL: no demand is known. NULL: out of memory. */
struct policy_study *policy_study_new(const struct gtm_intent *intent,
                                      const struct policy_load *load);
void policy_study_free(struct policy_study *study); /* NULL is fine */
/* With its losses. Borrowed; policy_study_turn changes its figures. */
const struct policy_survey *policy_study_survey(const struct policy_study *study);
/* Sets a service's figures to the moment at which the loss of these regions together is worst; with
 * none, to its busiest. Returns that time, or 0 where the file has none. */
int64_t policy_study_turn(struct policy_study *study, size_t service, const uint16_t *lost,
                          size_t lost_count);

/* Sets a service's figures to each moment of a series in turn, and at last to its busiest. */
void policy_study_walk(struct policy_study *study, size_t service,
                       void (*visit)(void *ctx, int64_t at_ms), void *ctx);

/* Where nobody was counted: each site's part of a service's users on a calm day. By weights; under
 * a failover policy all are at the first. ret: by site. */
void policy_calm_shares(const struct policy_services *all, size_t service, double *ret);

#endif
