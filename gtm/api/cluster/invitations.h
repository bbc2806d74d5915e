/* SPDX-License-Identifier: Apache-2.0
 *
 * The routes for join tokens. Those below /login are open to clients without a certificate. See
 * deploy/openapi.yaml. The control thread.
 */
#ifndef GTM_API_CLUSTER_INVITATIONS_H
#define GTM_API_CLUSTER_INVITATIONS_H

#include "gtm/api/httpd/httpd.h"

void gtm_api_post_invitation(struct gtm_api_req *req);
void gtm_api_get_login_invitation(struct gtm_api_req *req);
void gtm_api_post_login_invitation(struct gtm_api_req *req);

#endif
