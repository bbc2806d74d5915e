/* SPDX-License-Identifier: Apache-2.0
 *
 * Checks ID tokens (OpenID Connect Core 3.1.3.7, RFC 8725) against a provider's keys (RFC 7517).
 * cjose verifies the signature, and the claims are checked here. Pure; one thread for a set of
 * keys.
 *
 * The claim azp must name the client if it is present, or if there are several audiences. An answer
 * from UserInfo must have the token's sub.
 */
#ifndef GTM_API_LOGIN_TOKEN_H
#define GTM_API_LOGIN_TOKEN_H

#include "gtm/model/tables/oidc.h"

#define LOGIN_TOKEN_MAX     12288 /* bytes; a token must fit into the headers of a request */
#define LOGIN_KEYS_MAX      32    /* further keys of a set are not used */
#define LOGIN_TOKEN_LIFE_MS (INT64_C(24) * 3600 * 1000) /* at most, whatever the token says */

struct gtm_json;
struct login_keys;

/* Reads a JWK Set, and keeps its RSA keys of 2048 to 8192 bits and its EC keys that are meant for
 * signatures. The result may have no key. NULL with err: GTM_EPARSE, GTM_ENOMEM. */
struct login_keys *login_keys_parse(const char *text, size_t len, struct gtm_error *err);
size_t login_keys_count(const struct login_keys *keys); /* NULL has none */
void login_keys_free(struct login_keys *keys);          /* NULL is fine */

struct login_expect {
    const struct gtm_node_oidc *oidc;
    const char *client_id;
    const char *nonce; /* NULL: none was sent */
    int64_t now_ms;    /* Unix time */
    /* The provider's answer from UserInfo, or NULL. It gives the claims that the token lacks. */
    const struct gtm_json *userinfo;
};
/* keys may be NULL. On failure err has a sentence for the person, and the result is
 *   GTM_ENOTFOUND  no key fits the signature; newer keys may
 *   GTM_EPARSE     the token is not valid
 *   GTM_EDENIED    the token is valid, but gives no usable name or no role */
int login_token_check(const struct login_keys *keys, const char *token,
                      const struct login_expect *expect, struct gtm_person *ret,
                      struct gtm_error *err) GTM_MUST_CHECK;

#endif
