/* SPDX-License-Identifier: Apache-2.0
 *
 * A join token is a random secret and the addresses of some nodes: gtm-join-SECRET@ADDRESS,ADDRESS.
 * Three values come from the secret by SHA-256: the key with which the join file is encrypted
 * (AES-256-GCM), the proof for which the cluster hands that file out, and from the proof the ID
 * under which the cluster keeps it. So the cluster cannot read the file, and whoever reads etcd
 * cannot use the token. Texts belong to the plan. Pure, but for the nonce. One thread.
 */
#ifndef GTM_CTL_SETUP_TOKEN_INT_H
#define GTM_CTL_SETUP_TOKEN_INT_H

#include "gtm/base/sha.h"
#include "gtm/ctl/setup/setup.h"

#define SETUP_TOKEN_SECRET_BYTES 16
#define SETUP_TOKEN_NODES_MAX    8

struct setup_token {
    char key[GTM_SHA256_HEX_BYTES], proof[GTM_SHA256_HEX_BYTES], id[GTM_SHA256_HEX_BYTES];
    const char *nodes[SETUP_TOKEN_NODES_MAX];
    size_t nodes_count;
};
/* Blanks around it are fine. False after a refusal, which does not quote it. */
bool setup__parse_token(struct setup_plan *plan, const char *text, struct setup_token *ret);

/* The text in hexadecimal digits that only the token opens, and only for the same purpose. */
const char *setup__seal(struct setup_plan *plan, const struct setup_token *token,
                        const char *purpose, const char *text);
/* NULL if it was sealed otherwise, or has been changed. */
const char *setup__unseal(struct setup_plan *plan, const struct setup_token *token,
                          const char *purpose, const char *sealed);

#endif
