/* SPDX-License-Identifier: Apache-2.0
 *
 * What gtm asks a program or a webhook, and how it reads the answer:
 * deploy/docs/reference/own-provider.md. exec.c and webhook.c only carry the two texts. The loop's
 * thread.
 */
#ifndef GTM_PROVIDERS_PROTOCOL_INT_H
#define GTM_PROVIDERS_PROTOCOL_INT_H

#include "gtm/providers/provider_int.h"

#define GTM_PROTOCOL_ANSWER_BYTES (64u << 10)
/* Before the call's own, so that the text names who hangs. */
#define GTM_PROTOCOL_TIMEOUT_MS 25000
#define GTM_PROTOCOL_LOOK_MS    2000
#define GTM_PROTOCOL_COUNT_MAX  1000000000

/* The start of a provider's struct. */
struct gtm_protocol {
    struct gtm_act act;
    /* Carries the question; ends in gtm_protocol_answered, gtm_protocol_refused or gtm_act_fail. */
    void (*send)(struct gtm_protocol *protocol);
    char who[GTM_ACT_NAME_BYTES]; /* for texts; never a secret */
    const char *call;             /* "look", "check", "order", "release" */
    int64_t floor, warm;          /* of an order; else unknown */
    char *question;               /* JSON, and a line end */
};

/* For struct gtm_provider_ops. */
int gtm_protocol_look(struct gtm_provider *provider, bool ceilings, gtm_act_done_fn *done,
                      void *arg);
int gtm_protocol_check(struct gtm_provider *provider, gtm_act_done_fn *done, void *arg);
int gtm_protocol_order(struct gtm_provider *provider, const struct gtm_act_order *order,
                       gtm_act_done_fn *done, void *arg);
void gtm_protocol_fini(struct gtm_protocol *protocol);

/* The other side said yes, with this; `send` may be called from inside. */
void gtm_protocol_answered(struct gtm_protocol *protocol, const char *answer, size_t len);
/* It said no. `error` and `retry_after_s` of the answer count, if it has them. */
void gtm_protocol_refused(struct gtm_protocol *protocol, int code, uint64_t retry_ms,
                          const char *how, const char *answer, size_t len);

/* Pure. Fills seen, whose ceilings stay unless the answer has some. GTM_ENOTFOUND: it is no JSON
 * object, and tells nothing. GTM_EPARSE, GTM_ENOMEM, GTM_EIO (it has an `error`): with err. */
int gtm_protocol_read(const char *answer, size_t len, struct gtm_act_seen *seen,
                      struct gtm_error *err) GTM_MUST_CHECK;

#endif
