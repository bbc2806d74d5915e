/* SPDX-License-Identifier: Apache-2.0
 *
 * A session with one region of AWS: it fetches and renews credentials as the node file says, knows
 * the addresses of services, and signs requests.
 *
 *     new ► (configure ► wait ► start…)… ► free
 *
 * The loop's thread; nothing blocks. Callbacks never come from inside a call of these functions,
 * and may call all of them but gtm_aws_free. No error quotes a secret.
 */
#ifndef GTM_PROVIDERS_AWS_CLIENT_AWS_H
#define GTM_PROVIDERS_AWS_CLIENT_AWS_H

#include "gtm/base/clock.h"
#include "gtm/base/http.h"
#include "gtm/model/tables/node.h"
#include "gtm/providers/aws/client/read.h"

#define GTM_AWS_FORM_HEADER "Content-Type: application/x-www-form-urlencoded; charset=utf-8"

struct gtm_aws;

/* loop and clock are borrowed; region has passed gtm_aws_region_good. NULL: out of memory. */
struct gtm_aws *gtm_aws_new(struct gtm_loop *loop, const struct gtm_clock *clock,
                            const char *region);
/* Those who still wait are not called. NULL is fine. */
void gtm_aws_free(struct gtm_aws *aws);
/* Copies the node's settings. If they have changed, the credentials are dropped. GTM_EINVAL (the
 * node file has no section `aws`) or GTM_ENOMEM, with err. */
int gtm_aws_configure(struct gtm_aws *aws, const struct gtm_node *node,
                      struct gtm_error *err) GTM_MUST_CHECK;

/* The caller owns it, and keeps it in place until it is called or cancelled. */
struct gtm_aws_waiter {
    void (*done)(void *arg,
                 const struct gtm_error *err); /* err is NULL when there are credentials */
    void *arg;
    struct gtm_aws_waiter *next;
};
/* Makes sure of credentials. All who wait at the same time share one fetch. */
void gtm_aws_wait(struct gtm_aws *aws, struct gtm_aws_waiter *waiter);
/* Does nothing if aws is NULL or the waiter does not wait. */
void gtm_aws_cancel(struct gtm_aws *aws, struct gtm_aws_waiter *waiter);
/* AWS has refused the credentials, so the next wait fetches them again. */
void gtm_aws_refused(struct gtm_aws *aws);

/* gtm_http_start with a signature for `service` (see struct gtm_http_sign for its limits). Without
 * ask.url the request goes to the service's address. */
int gtm_aws_start(struct gtm_aws *aws, struct gtm_http *http, const char *service,
                  struct gtm_http_ask ask, struct gtm_http_request **ret_request) GTM_MUST_CHECK;
/* Appends KEY=VALUE to the body of a request. */
void gtm_aws_form_add(struct gtm_buf *form, const char *key, const char *value);

#endif
