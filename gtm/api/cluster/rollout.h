/* SPDX-License-Identifier: Apache-2.0
 *
 * Roll-outs over the API: see deploy/openapi.yaml. The loop's thread.
 */
#ifndef GTM_API_CLUSTER_ROLLOUT_H
#define GTM_API_CLUSTER_ROLLOUT_H

#include "gtm/api/api.h"
#include "gtm/cluster/rollout/rollout.h"

void gtm_api_get_rollout(struct gtm_api_req *req);
void gtm_api_post_rollout_abort(struct gtm_api_req *req);
/* Answers a change that has begun a roll-out; takes the item. patient: at its end (200, or 422),
 * unless that is minutes away; else at once (202). */
void gtm_api_rollout_await(struct gtm_api_req *req, struct gtm_json *item,
                           const struct policy_rollout *rollout, bool patient);

#endif
