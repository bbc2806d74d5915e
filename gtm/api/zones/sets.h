/* SPDX-License-Identifier: Apache-2.0
 *
 * The handlers of routes on record sets that are written into zones, as in handlers.h. The control
 * thread.
 */
#ifndef GTM_API_ZONES_SETS_H
#define GTM_API_ZONES_SETS_H

struct gtm_api_req;

void gtm_api_get_sets(struct gtm_api_req *req);
void gtm_api_post_sets(struct gtm_api_req *req);

#endif
