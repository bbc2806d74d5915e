/* SPDX-License-Identifier: Apache-2.0
 *
 * The handlers of the routes behind the web UI's search and graphs. Each is called on the control
 * thread, and answers its request exactly once. See deploy/openapi.yaml.
 */
#ifndef GTM_API_UI_UI_ROUTES_H
#define GTM_API_UI_UI_ROUTES_H

#include "gtm/api/api.h"

/* Lists the objects of the configuration and the DNS records that contain a text. */
void gtm_api_get_search(struct gtm_api_req *req);
/* Answers with the recent samples of one trend. */
void gtm_api_get_trend(struct gtm_api_req *req);

#endif
