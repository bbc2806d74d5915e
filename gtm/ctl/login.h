/* SPDX-License-Identifier: Apache-2.0
 *
 * The login of a context that has no certificate: an ID token, which is sent as a bearer token, and
 * the refresh token that renews it. Both are kept in CONTEXT.login.json (mode 0600) beside the file
 * of contexts. They are sent only to nodes of the CA with which the login was made. gtmctl never
 * talks to the provider itself; a node does that. One thread; the calls block.
 */
#ifndef GTM_CTL_LOGIN_H
#define GTM_CTL_LOGIN_H

#include "gtm/base/json.h"
#include "gtm/ctl/ctl.h"

#define CTL_LOGIN_PATH "/api/v1/login"

struct ctl_login {
    const char *context;    /* its name; borrowed */
    char *file;             /* owned */
    struct gtm_json *saved; /* what the file has, or NULL */
    uint64_t retry_ms;      /* monotonic; a refresh that has failed is not repeated before */
    bool forced;            /* a refused token has been refreshed once */
};

/* Takes file, which may be NULL. Returns NULL when memory runs out. */
struct ctl_login *ctl_login_new(const char *context, char *file);
void ctl_login_free(struct ctl_login *login); /* NULL is fine */
/* The ID token, borrowed until the next call here; NULL if there is none. login may be NULL. */
const char *ctl_login_token(const struct ctl_login *login);

/* The functions below need ctl->login. Those that return an exit code have said why it is not 0. */

/* Before a request: reads the file, and refreshes a token that is about to expire. */
int ctl_login_prepare(struct ctl *ctl);
/* After a request that gtmd has refused with this problem code: should it be sent again, perhaps to
 * another node? gtmd has not acted on it then. `tries` counts from 0. */
bool ctl_login_retry(struct ctl *ctl, const char *code, unsigned tries);
/* Reads the file into ctl->login->saved. False: there is no login for this context and its CA. */
bool ctl_login_load(struct ctl *ctl);
/* Saves an item of the kind LoginTokens. */
int ctl_login_save(struct ctl *ctl, const struct gtm_json *item);
/* Waits until no other gtmctl changes a login. Returns a descriptor to close, or -1 after an error
 * message. */
int ctl_login_lock(const struct ctl *ctl);

/* POSTs body (taken) to a route of /login, as ctl_request_quietly does. If the node offers no
 * login or cannot reach the provider, one other node is tried. */
long ctl_login_post(struct ctl *ctl, const char *path, struct gtm_json *body,
                    struct gtm_json **ret_json);
/* Says why such a request has failed, and returns the exit code. */
int ctl_login_tell(long status, const struct gtm_json *problem);

/* The commands, in cmd_login.c. */
int ctl_login_command(struct ctl *ctl);
int ctl_logout_command(struct ctl *ctl);

#endif
