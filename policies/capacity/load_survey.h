/* SPDX-License-Identifier: Apache-2.0
 *
 * A study is a survey (survey.h) made without a cluster, from a configuration and a load file. All
 * endpoints are assumed to serve. In a time series, a figure holds until the next one of its site,
 * and each loss is evaluated at its own worst moment, which need not be the busiest. Pure; a study
 * has one owner.
 */
#ifndef GTM_POLICIES_CAPACITY_LOAD_SURVEY_H
#define GTM_POLICIES_CAPACITY_LOAD_SURVEY_H

#include "policies/capacity/load_file.h"
#include "policies/capacity/survey.h"

struct policy_study;

/* Returns a new study, or NULL if memory runs out. `load` must have been parsed with this `intent`,
 * and must outlive the study. If it is NULL, no demand is known. */
struct policy_study *policy_study_new(const struct gtm_intent *intent,
                                      const struct policy_load *load);
void policy_study_free(struct policy_study *study); /* NULL is fine */
/* Returns the study's survey, with its losses. The study owns it, and the next two functions change
 * its figures. */
const struct policy_survey *policy_study_survey(const struct policy_study *study);
/* Sets a service's figures to the moment at which the loss of these regions together is worst; with
 * no regions, to its busiest moment. Returns that time, or 0 if the file has none. */
int64_t policy_study_seek(struct policy_study *study, size_t service, const uint16_t *lost,
                          size_t lost_count);

/* Sets a service's figures to each moment of the series in turn, and calls `visit` for each. It
 * ends at the busiest moment. Without a time series it does nothing. */
void policy_study_walk(struct policy_study *study, size_t service,
                       void (*visit)(void *ctx, int64_t at_ms), void *ctx);

/* Estimates each site's share of a service's users when everything serves, for use where no queries
 * were counted. It goes by weights; a failover policy has all users at its first site. ret is by
 * site. */
void policy_normal_shares(const struct policy_services *all, size_t service, double *ret);

#endif
