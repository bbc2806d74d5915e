/* SPDX-License-Identifier: Apache-2.0
 *
 * Invitations for hosts, and the watch on the renewal of this host's certificates. An invitation is
 * a join file that gtmctl has encrypted with a token, which no node ever sees. The cluster hands it
 * out once, to whoever shows the token's proof before it expires:
 *
 *     invitation/ID    {"v":1,"host":…,"expires_ms":…,"preview":HEX,"content":HEX}
 *
 * ID is the SHA-256 of the proof. Using an invitation, or its expiry, removes preview and content.
 * The rest stays for a day, so that a late host is told what has happened. The control thread.
 */
#ifndef GTM_CLUSTER_JOINS_JOINS_H
#define GTM_CLUSTER_JOINS_JOINS_H

#include "gtm/base/json.h"
#include "gtm/coord/module.h"

#define GTM_JOINS_SEALED_MAX  120000 /* digits of a preview, and of a content */
#define GTM_JOINS_LASTS_MAX_S 86400

struct gtm_joins;
struct gtm_joins_opts {
    /* The API has to let clients without a certificate in, for so long from now. */
    void (*expect_guests)(void *ctx, uint64_t for_ms);
    void *ctx;
};
struct gtm_joins *gtm_joins_new(const struct gtm_host *host, const struct gtm_joins_opts *opts);
extern const struct gtm_module gtm_joins_module;

/* These three return a new {host, expires, …} for the answer, or NULL with err. They change nothing
 * if done is NULL. Otherwise the answer holds only once done is called with success. */

/* The caller has checked all of it. Texts are borrowed for the call. */
struct gtm_invitation {
    const char *id, *host, *preview, *content;
    int64_t lasts_ms;
    const char *who, *role, *reason;
};
/* GTM_ELIMIT, and the errors of gtm_store_commit. */
struct gtm_json *gtm_joins_invite(struct gtm_joins *joins, const struct gtm_invitation *invitation,
                                  gtm_store_done_fn *done, void *arg, struct gtm_error *err);
/* With "preview". GTM_ENOTFOUND; GTM_EDENIED if it is used or has expired. */
struct gtm_json *gtm_joins_preview(const struct gtm_joins *joins, const char *id,
                                   struct gtm_error *err);
/* With "content", unless done is NULL. The same errors, and those of gtm_store_commit. */
struct gtm_json *gtm_joins_use(struct gtm_joins *joins, const char *proof, gtm_store_done_fn *done,
                               void *arg, struct gtm_error *err);

#endif
