/* SPDX-License-Identifier: Apache-2.0
 *
 * What session.c and credentials.c share. The loop's thread.
 */
#ifndef GTM_PROVIDERS_AWS_CLIENT_AWS_INT_H
#define GTM_PROVIDERS_AWS_CLIENT_AWS_INT_H

#include "gtm/providers/aws/client/aws.h"

struct gtm_aws {
    struct gtm_loop *loop;
    const struct gtm_clock *clock;
    char region[32];
    struct gtm_json *settings; /* file, program (with its arguments), profile, role, endpoints */
    char *settings_text;       /* the same, to notice a change */
    struct aws_keys keys;
    uint64_t fresh_until_ms;
    struct gtm_aws_waiter *waiters, *answering;
    struct gtm_timer *timer;

    /* The fetch under way: at most one of the first three is set. */
    struct gtm_aws__reading *reading;
    struct gtm_child *child;
    struct gtm_http_request *request;
    struct gtm_http *sts, *agent; /* made when needed; only the first uses the proxy */
};

/* session.c */
const char *gtm_aws__url(const struct gtm_aws *aws, const char *service, char out[AWS_URL_BYTES]);
/* A fetch ends with one of these two. The first wipes keys. */
void gtm_aws__fetched(struct gtm_aws *aws, struct aws_keys *keys, const char *source);
void gtm_aws__failed(struct gtm_aws *aws, int code, const char *fmt, ...) GTM_PRINTF(3, 4);

/* credentials.c. A fetch may end before this returns. */
void gtm_aws__fetch(struct gtm_aws *aws);
void gtm_aws__fetch_cancel(struct gtm_aws *aws);
/* The address of a container's agent, from AWS_CONTAINER_CREDENTIALS_RELATIVE_URI and _FULL_URI, of
 * which one may be NULL. A new text; NULL if the token must not be sent there. Pure. */
char *gtm_aws__agent_url(const char *relative, const char *full);

#endif
