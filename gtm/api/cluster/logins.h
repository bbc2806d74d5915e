/* SPDX-License-Identifier: Apache-2.0
 *
 * The routes of /login, which are open to clients without a certificate. The control thread.
 */
#ifndef GTM_API_CLUSTER_LOGINS_H
#define GTM_API_CLUSTER_LOGINS_H

#include "gtm/api/httpd/httpd.h"

void gtm_api_get_login(struct gtm_api_req *req);
void gtm_api_post_login_code(struct gtm_api_req *req);
void gtm_api_post_login_session(struct gtm_api_req *req);
void gtm_api_post_login_device(struct gtm_api_req *req);
void gtm_api_post_login_token(struct gtm_api_req *req);
void gtm_api_post_login_revoke(struct gtm_api_req *req);

/* session.c: answers with the request's Session. key is that of a new session, or NULL. */
void gtm_api_answer_session(struct gtm_api_req *req, const char *key);

#endif
