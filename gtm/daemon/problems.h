/* SPDX-License-Identifier: Apache-2.0
 *
 * What is wrong now, worked out from what is known when somebody asks: every module says its own
 * (gtm/base/problems.h), and here all are asked. The control thread only.
 */
#ifndef GTM_DAEMON_PROBLEMS_H
#define GTM_DAEMON_PROBLEMS_H

#include "gtm/api/api.h"
#include "gtm/base/problems.h"

struct gtmd;

/* A new array of {name, severity, subject, since, detail, hint, nodes}, the worst first; counts of
 * all in ret_counts (may be NULL). `nodes`: whose it is; none: the whole cluster's. Others' are
 * what they tell. */
struct gtm_json *gtm_problems(const struct gtmd *d, enum gtm_api_problems whose,
                              struct gtm_problem_counts *ret_counts);
/* The same counts, without the cost of the texts. */
struct gtm_problem_counts gtm_count_problems(const struct gtmd *d, enum gtm_api_problems whose);

#endif
