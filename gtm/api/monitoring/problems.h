/* SPDX-License-Identifier: Apache-2.0
 *
 * Problems as Prometheus gets them. The control thread only.
 */
#ifndef GTM_API_MONITORING_PROBLEMS_H
#define GTM_API_MONITORING_PROBLEMS_H

#include "gtm/api/api.h"
#include "gtm/base/metrics.h"

/* Adds "title" and "because_of" to each problem of the array, by where things are now. */
void gtm_api_problems_place(const struct gtm_api_parts *d, struct gtm_json *problems);
/* Adds "host" to those that the hosts of the array explain (problem_explain.h). */
void gtm_api_problems_place_on_hosts(const struct gtm_api_parts *d, struct gtm_json *problems,
                                     const struct gtm_json *hosts);

/* gtm_problem_info of an explained array: a series for each problem, but at most
 * GTM_API_PROBLEM_SERIES of one name, severity and cause, so that a storm of one kind neither
 * floods Prometheus nor hides another kind. Without memory m fails. */
#define GTM_API_PROBLEM_SERIES 20
void gtm_api_problems_metrics(const struct gtm_json *problems, struct gtm_metrics *m);

#endif
