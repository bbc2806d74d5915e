/* SPDX-License-Identifier: Apache-2.0
 *
 * The routes that gtmctl doctor needs beside the usual ones. See deploy/openapi.yaml. Control
 * thread.
 */
#ifndef GTM_API_CHECKUP_H
#define GTM_API_CHECKUP_H

#include "gtm/api/api.h"

void gtm_api_get_certificates(struct gtm_api_req *req); /* expiries.c */
void gtm_api_get_delegations(struct gtm_api_req *req);  /* delegations.c */

#endif
