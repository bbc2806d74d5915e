/* SPDX-License-Identifier: Apache-2.0
 *
 * What provider.c and flows.c share. The control thread.
 */
#ifndef GTM_API_LOGIN_LOGIN_INT_H
#define GTM_API_LOGIN_LOGIN_INT_H

#include "gtm/api/login/login.h"
#include "gtm/api/login/token.h"
#include "gtm/base/http.h"
#include "gtm/base/log.h"
#include "gtm/base/sha.h"

#define LOGIN__TIMEOUT_MS 10000
#define LOGIN__OFF        "this node offers no login: its node file has no section oidc"

enum login__outcome { LOGIN__OK = 0, LOGIN__REFUSED, LOGIN__FAILED, LOGIN__OUTCOMES };
/* The credentials that a call uses. gtmctl has its own only with oidc.device_client_id. */
enum login__client { LOGIN__MAIN_CLIENT = 0, LOGIN__DEVICE_CLIENT, LOGIN__CLIENTS };

struct gtm_login {
    const struct gtm_host *host;
    struct gtm_timer *timer; /* begins the next round */

    /* What is known of one provider. A round fetches its metadata, and then its keys. */
    char *issuer, *ca; /* as in the node file; issuer NULL: logins are off */
    struct gtm_http *http;
    struct gtm_json *metadata; /* the last that was good, or NULL */
    struct login_keys *keys;   /* likewise */
    uint64_t keys_ms;          /* when they came; monotonic, as the next */
    uint64_t began_ms;         /* of the last round */
    uint64_t rounds;           /* that have begun */
    bool fetching;
    unsigned failures; /* of rounds, in a row */
    int64_t failing_since_ms;
    char why[GTM_ERROR_TEXT_BYTES]; /* the last round has failed; for anybody to read */
    /* The provider has refused these credentials; likewise. A digest tells when they change. */
    char client_why[LOGIN__CLIENTS][GTM_ERROR_TEXT_BYTES];
    char client_digest[LOGIN__CLIENTS][GTM_SHA256_HEX_BYTES];
    char secret_why[GTM_ERROR_TEXT_BYTES]; /* the secret cannot be read; for operators */

    struct login__call *calls;
    struct gtm_log_limit log_limit;
    uint64_t outcomes[GTM_LOGIN_REFRESH + 1][LOGIN__OUTCOMES];
};

/* provider.c */
const struct gtm_node_oidc *login__settings(const struct gtm_login *login);
/* The client whose ID tokens gtmctl gets. */
const char *login__device_client(const struct gtm_node_oidc *oidc);
/* An https:// address of the metadata, or NULL. */
const char *login__endpoint(const struct gtm_json *metadata, const char *name);
/* Begins a round soon, unless one is under way. Anybody may cause this as often as they like. */
void login__hurry(struct gtm_login *login);
/* The client secret as a new text (gtm_http_secret_free). NULL: secret_why says why. */
char *login__read_secret(struct gtm_login *login);

/* flows.c */
/* Goes on with the calls that waited for keys. Returns true if some need another round. */
bool login__round_ended(struct gtm_login *login);
/* Fails all calls. Their requests must have been dropped with the HTTP client. */
void login__drop_calls(struct gtm_login *login, const char *why);

#endif
