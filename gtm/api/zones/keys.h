/* SPDX-License-Identifier: Apache-2.0
 *
 * The handlers of routes on the keys of zones, as in handlers.h. The control thread.
 */
#ifndef GTM_API_ZONES_KEYS_H
#define GTM_API_ZONES_KEYS_H

struct gtm_api_req;

void gtm_api_get_dnssec(struct gtm_api_req *req);
void gtm_api_get_zone_keys(struct gtm_api_req *req);
void gtm_api_post_zone_sign(struct gtm_api_req *req);
void gtm_api_post_zone_roll(struct gtm_api_req *req);
void gtm_api_post_zone_unsign(struct gtm_api_req *req);
void gtm_api_post_zone_cancel(struct gtm_api_req *req);
void gtm_api_post_zone_vouch(struct gtm_api_req *req);
void gtm_api_post_zone_backup(struct gtm_api_req *req);
void gtm_api_post_node_forget(struct gtm_api_req *req);

#endif
