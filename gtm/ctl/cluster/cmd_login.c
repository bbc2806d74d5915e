/* SPDX-License-Identifier: Apache-2.0
 *
 * gtmctl login and logout: with a browser on this machine (RFC 8252), or with the device flow
 * (RFC 8628). Both go through a node. See login.h.
 */
#include "gtm/base/clock.h"
#include "gtm/ctl/cluster/login_browser.h"
#include "gtm/ctl/login.h"
#include "gtm/ctl/say.h"
#include "gtm/ctl/show.h"
#include "gtm/ctl/where.h"

#include <errno.h>
#include <poll.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#define INTERVAL_MAX_S 60
#define SLOW_DOWN_S    5 /* RFC 8628 3.5 */
#define WAIT_MAX_S     1800
#define FAILURES_MAX   3 /* of polls, in a row */
#define NOT_OFFERED    (-1)

static int check_context(const struct ctl *ctl)
{
    if (ctl->login != NULL)
        return ctl_check_credentials(ctl);
    ctl_error("a login needs a context that has servers and ca, but no cert and key");
    ctl_hint("Add such a context to ~/.config/gtm/gtmctl.yaml, and name it with --context. FILES "
             "in gtmctl(1) has an example.");
    return CTL_USAGE;
}

static int64_t within(int64_t value, int64_t most)
{
    return value < 1 ? 1 : value > most ? most : value;
}

/* Polls until the person has decided. On success *ret_root has the LoginTokens. */
static int await_tokens(struct ctl *ctl, const struct gtm_json *device, struct gtm_json **ret_root)
{
    const struct gtm_clock *clock = gtm_clock_system();
    int64_t pause_s = within(gtm_json_i64(device, "interval_seconds", 0), INTERVAL_MAX_S);
    int64_t wait_s = within(gtm_json_i64(device, "valid_seconds", 0), WAIT_MAX_S);
    uint64_t deadline_ms = gtm_mono_ms(clock) + (uint64_t)wait_s * 1000;

    for (unsigned failures = 0; gtm_mono_ms(clock) < deadline_ms;) {
        struct gtm_json *body = gtm_json_object();
        gtm_json_add_str(body, "device_code", gtm_json_str(device, "device_code", NULL));
        gtm_json_add_str(body, "ticket", gtm_json_str(device, "ticket", NULL));
        poll(NULL, 0, (int)pause_s * 1000);
        gtm_json_free(*ret_root);
        long status = ctl_login_post(ctl, CTL_LOGIN_PATH "/token", body, ret_root);
        const char *state = gtm_json_str(gtm_json_get(*ret_root, "item"), "state", "");
        bool passing = status == 0 || status == 429 || status == 503;
        failures = passing ? failures + 1 : 0;
        if (status != 200 && (!passing || failures == FAILURES_MAX))
            return ctl_login_tell(status, *ret_root);
        if (strcmp(state, "done") == 0)
            return CTL_OK;
        if (strcmp(state, "pending") != 0)
            pause_s = within(pause_s + SLOW_DOWN_S, INTERVAL_MAX_S);
    }
    return ctl_fail(CTL_DENIED, "the code was not confirmed in time; try again with: gtmctl login");
}

static int keep_login(struct ctl *ctl, const struct gtm_json *item)
{
    struct gtm_buf out = {0};
    int fd = ctl_login_lock(ctl);

    if (fd < 0)
        return CTL_FAILED;
    int rc = ctl_login_save(ctl, item);
    close(fd);
    if (rc != CTL_OK)
        return rc;
    if (gtm_json_str(item, "refresh_token", NULL) == NULL)
        ctl_error("warning: the provider has sent no refresh token, so this login ends in %lld "
                  "minutes; let the client use refresh tokens and the scope offline_access",
                  (long long)gtm_json_i64(item, "valid_seconds", 0) / 60);
    ctl_addf(&out, "You are logged in to %s as %s, with the role %s.\n", ctl->login->context,
             gtm_json_str(item, "name", "?"), gtm_json_str(item, "role", "?"));
    return ctl_put(&out);
}

/* These two set *ret_root as await_tokens does. If a device flow has begun, this
 * one returns NOT_OFFERED instead of an error if the node does not begin a login in a browser. */
static int log_in_with_browser(struct ctl *ctl, bool has_device, struct gtm_json **ret_root)
{
    struct gtm_json *begun = NULL, *body = NULL;
    unsigned port = 0;
    struct ctl_browser *browser = ctl_browser_listen(&port);
    char path[sizeof(CTL_LOGIN_PATH) + 32];
    int rc;

    if (browser == NULL)
        return CTL_FAILED;
    snprintf(path, sizeof(path), CTL_LOGIN_PATH "/code?port=%u", port);
    long status = ctl_login_post(ctl, path, gtm_json_object(), &begun);
    if (status == 200)
        rc = ctl_browser_visit(browser, gtm_json_get(begun, "item"), &body);
    else
        rc = has_device ? NOT_OFFERED : ctl_login_tell(status, begun);
    if (status == 400 && !has_device)
        ctl_hint("A node older than 0.4.0 offers no login with a browser. Upgrade it, or run: "
                 "gtmctl login --device");
    ctl_browser_close(browser);
    gtm_json_free(begun);
    if (body == NULL)
        return rc;
    snprintf(path, sizeof(path), CTL_LOGIN_PATH "/token?port=%u", port);
    status = ctl_login_post(ctl, path, body, ret_root);
    return status == 200 ? CTL_OK : ctl_login_tell(status, *ret_root);
}

/* The device flow needs no redirect URI at the provider, so it comes first. Entra ID blocks it only
 * in the browser, and the poll may never hear of that. */
static int log_in_with_device(struct ctl *ctl, struct gtm_json **ret_root)
{
    struct gtm_json *begun = NULL;
    long status = ctl_login_post(ctl, CTL_LOGIN_PATH "/device", gtm_json_object(), &begun);
    const struct gtm_json *device = gtm_json_get(begun, "item");
    const char *url = gtm_json_str(device, "url", "?");
    bool blocked = status == 409 || gtm_json_is(begun, "code", "token") ||
                   strstr(url, "microsoft.com/") != NULL;
    int rc = blocked && !ctl->device && ctl_browser_is_here()
                 ? log_in_with_browser(ctl, status == 200, ret_root)
                 : NOT_OFFERED;

    if (rc != NOT_OFFERED) {
        gtm_json_free(begun);
        return rc;
    }
    if (status == 200) {
        ctl_error(
            "to log in, open this address in a browser on any device, and confirm the code %s",
            gtm_json_str(device, "user_code", "?"));
        ctl_hint("%s", url);
    }
    if (blocked)
        ctl_hint("If the provider blocks this way to log in, run: gtmctl login --browser");
    rc = status == 200 ? await_tokens(ctl, device, ret_root) : ctl_login_tell(status, begun);
    gtm_json_free(begun);
    return rc;
}

int ctl_login_command(struct ctl *ctl)
{
    struct gtm_json *ended = NULL;

    if (ctl->browser && ctl->device)
        return ctl_fail(CTL_USAGE, "--browser and --device: give one of them");
    int rc = check_context(ctl);
    if (rc == CTL_OK)
        rc = ctl->browser ? log_in_with_browser(ctl, false, &ended)
                          : log_in_with_device(ctl, &ended);
    if (rc == CTL_OK)
        rc = keep_login(ctl, gtm_json_get(ended, "item"));
    gtm_json_free(ended);
    return rc;
}

static int revoke_token(struct ctl *ctl, const char *token)
{
    struct gtm_json *body = gtm_json_object(), *root = NULL;

    gtm_json_add_str(body, "refresh_token", token);
    long status = ctl_login_post(ctl, CTL_LOGIN_PATH "/revoke", body, &root);
    if (status != 200)
        ctl_error("the login was removed here, but its refresh token could not be revoked (%s): "
                  "end the session at the provider",
                  gtm_json_str(root, "detail", "gtmd does not answer"));
    else if (!gtm_json_bool(gtm_json_get(root, "item"), "revoked", false))
        ctl_error("warning: the provider cannot revoke tokens, so the refresh token stays valid "
                  "there until it expires");
    gtm_json_free(root);
    return status == 200 ? CTL_OK : CTL_FAILED;
}

int ctl_logout_command(struct ctl *ctl)
{
    struct gtm_buf out = {0};
    int rc = check_context(ctl);

    if (rc != CTL_OK)
        return rc;
    int fd = ctl_login_lock(ctl);
    if (fd < 0)
        return CTL_FAILED;
    (void)ctl_login_load(ctl);
    int error = unlink(ctl->login->file) == 0 ? 0 : errno;
    close(fd);
    if (error != 0 && error != ENOENT)
        return ctl_fail(CTL_FAILED, "cannot remove %s: %s", ctl->login->file, strerror(error));
    const char *token = gtm_json_str(ctl->login->saved, "refresh_token", NULL);
    if (token != NULL && revoke_token(ctl, token) != CTL_OK)
        return CTL_FAILED;
    ctl_addf(&out, "You %s %s.\n", error == 0 ? "are logged out of" : "were not logged in to",
             ctl->login->context);
    return ctl_put(&out);
}
