/* SPDX-License-Identifier: Apache-2.0
 *
 * The handlers of the routes that exist for `gtmctl doctor`. Each is called on the control thread,
 * and answers its request exactly once. See deploy/openapi.yaml.
 */
#ifndef GTM_API_MONITORING_DOCTOR_ROUTES_H
#define GTM_API_MONITORING_DOCTOR_ROUTES_H

#include "gtm/api/api.h"

/* Lists when the cluster's TLS certificates expire (cluster/certificates.c). */
void gtm_api_get_certificates(struct gtm_api_req *req);
/* Lists whether each zone's parent delegates to its name servers (zones/delegations.c). */
void gtm_api_get_delegations(struct gtm_api_req *req);

#endif
