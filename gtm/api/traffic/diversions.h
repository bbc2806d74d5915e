/* SPDX-License-Identifier: Apache-2.0
 *
 * Impaired and diverted regions (gtm/traffic/state/diversion.h) in the API and in the metrics.
 */
#ifndef GTM_API_TRAFFIC_DIVERSIONS_H
#define GTM_API_TRAFFIC_DIVERSIONS_H

#include "gtm/base/metrics.h"
#include "gtm/traffic/state/state.h"

/* A new Diversion of openapi.yaml. */
struct gtm_json *gtm_api_diversion(const struct gtm_facts *facts, const struct gtm_diversion *d);
/* Adds those on the client's route to an explanation, which may be NULL. */
void gtm_api_explain_diversions(const struct gtm_facts *facts, struct gtm_json *item);
void gtm_api_diversion_metrics(struct gtm_metrics *m, const struct gtm_facts *facts);

#endif
