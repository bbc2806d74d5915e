/* SPDX-License-Identifier: Apache-2.0
 *
 * The routes behind the graphs and the search of the web UI. See deploy/openapi.yaml. Control
 * thread.
 */
#ifndef GTM_API_CONSOLE_H
#define GTM_API_CONSOLE_H

#include "gtm/api/api.h"

void gtm_api_get_search(struct gtm_api_req *req); /* search.c */
void gtm_api_get_trend(struct gtm_api_req *req);  /* trends.c */

#endif
