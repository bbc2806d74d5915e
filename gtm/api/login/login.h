/* SPDX-License-Identifier: Apache-2.0
 *
 * Logins with OpenID Connect, if the node file has the section `oidc`: the authorization code flow
 * with PKCE (Core 3.1, RFC 7636, RFC 9207, RFC 9700) and the device flow (RFC 8628). The control
 * thread. Nothing waits for the provider except the requests of people who are logging in.
 *
 * The node keeps nothing about a login that has begun. The client gets a random ticket instead,
 * from which the state, the nonce and the PKCE verifier are derived, and hands it back at the end.
 *
 * Errors have a sentence that anybody may read, and one of these codes:
 *   GTM_ESTATE        the node or the provider does not offer this
 *   GTM_EINVAL        the ticket or the Host is malformed
 *   GTM_EUNREACHABLE  the provider cannot be used now
 *   GTM_EPARSE        the provider has refused, or the token is not valid
 *   GTM_EDENIED       the person is known, but has no role
 *
 * The provider's keys are fetched about every five minutes, and for an unknown key at most once a
 * second.
 */
#ifndef GTM_API_LOGIN_LOGIN_H
#define GTM_API_LOGIN_LOGIN_H

#include "gtm/coord/module.h"
#include "gtm/model/tables/oidc.h"

struct gtm_login;

/* Returns NULL when memory runs out. In all other functions, login may be NULL. */
struct gtm_login *gtm_login_new(const struct gtm_host *host);
extern const struct gtm_module gtm_login_module;

/* A new LoginProvider of deploy/openapi.yaml. */
struct gtm_json *gtm_login_json(const struct gtm_login *login);

/* Checks an ID token of gtmctl with the keys that the node has, without waiting. Returns
 * GTM_ENOTFOUND if newer keys are needed, and starts to fetch them. Other errors are as above. */
int gtm_login_check(struct gtm_login *login, const char *token, struct gtm_person *ret,
                    struct gtm_error *err) GTM_MUST_CHECK;

/* Returns a new LoginRedirect, or NULL with err. With port 0, it is for the web UI in a browser
 * that has asked for this Host. Otherwise it is for a gtmctl that listens on that port of its own
 * machine (RFC 8252 7.3). */
struct gtm_json *gtm_login_redirect(struct gtm_login *login, const char *host, unsigned port,
                                    struct gtm_error *err);

enum gtm_login_step {
    GTM_LOGIN_CODE = 0, /* code, state, ticket and perhaps iss: gives a person */
    GTM_LOGIN_LOOPBACK, /* the same: gives LoginTokens */
    GTM_LOGIN_DEVICE,   /* nothing: gives a LoginDevice */
    GTM_LOGIN_POLL,     /* device_code and ticket: gives LoginTokens */
    GTM_LOGIN_REFRESH,  /* refresh_token and perhaps scope: gives LoginTokens */
    GTM_LOGIN_REVOKE    /* refresh_token: gives a Logout */
};
struct gtm_login_result {
    struct gtm_error err;     /* its code is 0 on success */
    struct gtm_person person; /* of GTM_LOGIN_CODE */
    struct gtm_json *item;    /* of the other steps, on success; `done` takes it */
};
struct gtm_login_ask {
    enum gtm_login_step step;
    const struct gtm_json *body; /* the members named above; borrowed for the call */
    const char *host;            /* as for gtm_login_redirect; of GTM_LOGIN_CODE */
    unsigned port;               /* likewise; of GTM_LOGIN_LOOPBACK */
    void (*done)(void *arg, const struct gtm_login_result *result);
    void *arg;
};
/* Asks the provider. `done` is called exactly once: at once, later, or when the module stops. The
 * caller limits how many requests wait. */
void gtm_login_ask(struct gtm_login *login, const struct gtm_login_ask *ask);

#endif
