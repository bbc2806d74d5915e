/* SPDX-License-Identifier: Apache-2.0
 *
 * See login.h.
 */
#include "gtm/ctl/login.h"

#include "gtm/base/clock.h"
#include "gtm/base/fs.h"
#include "gtm/base/mem.h"
#include "gtm/base/sha.h"
#include "gtm/ctl/client.h"
#include "gtm/ctl/reach.h"
#include "gtm/ctl/say.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <string.h>
#include <sys/file.h>
#include <unistd.h>

#define FILE_BYTES    (1u << 20)
#define EARLY_MS      60000 /* a token is refreshed so long before it expires, or at half its life */
#define LIFE_MAX_S    INT64_C(172800)
#define RETRY_MS      10000
#define LOCK_POLL_MS  50
#define NODE_TRIES    5
#define KEYS_PAUSE_MS 1000

struct ctl_login *ctl_login_new(const char *context, char *file)
{
    struct ctl_login *login = file != NULL ? gtm_calloc(1, sizeof(*login)) : NULL;

    if (login != NULL)
        *login = (struct ctl_login){.context = context, .file = file};
    else
        gtm_free(file);
    return login;
}

void ctl_login_free(struct ctl_login *login)
{
    if (login == NULL)
        return;
    gtm_json_free(login->saved);
    gtm_free(login->file);
    gtm_free(login);
}

const char *ctl_login_token(const struct ctl_login *login)
{
    return login != NULL ? gtm_json_str(login->saved, "id_token", NULL) : NULL;
}

/* Is the time in this member of the file still to come? */
static bool is_before(const struct ctl_login *login, const char *member)
{
    return gtm_wall_ms(gtm_clock_system()) < gtm_json_i64(login->saved, member, 0);
}

/* ---- the file ---- */

static bool hash_ca(const struct ctl *ctl, char out[GTM_SHA256_HEX_BYTES])
{
    char *text = NULL;
    size_t len = 0;
    bool hashed = gtm_fs_read(ctl->ca, FILE_BYTES, &text, &len, NULL) == GTM_OK &&
                  gtm_sha256_hex(text, len, out);

    gtm_free(text);
    return hashed;
}

bool ctl_login_load(struct ctl *ctl)
{
    struct ctl_login *login = ctl->login;
    char ca[GTM_SHA256_HEX_BYTES];

    gtm_json_free(login->saved);
    login->saved = gtm_json_read(login->file, FILE_BYTES, NULL);
    const char *token = ctl_login_token(login);
    if (token != NULL && !strpbrk(token, "\r\n") && hash_ca(ctl, ca) &&
        strcmp(ca, gtm_json_str(login->saved, "ca_sha256", "")) == 0)
        return true;
    gtm_json_free(login->saved);
    login->saved = NULL;
    return false;
}

/* The times are by this machine's clock, so it does not matter if that clock is off. A provider
 * that does not rotate refresh tokens sends none with a refresh. */
int ctl_login_save(struct ctl *ctl, const struct gtm_json *item)
{
    static const char *const kept[] = {"id_token", "refresh_token", "scope"};
    struct ctl_login *login = ctl->login;
    struct gtm_error err = {0};
    char ca[GTM_SHA256_HEX_BYTES];
    int64_t life_s = gtm_json_i64(item, "valid_seconds", 0);
    int64_t life_ms = life_s < 0 || life_s > LIFE_MAX_S ? 0 : life_s * 1000;
    int64_t ends_ms = gtm_wall_ms(gtm_clock_system()) + life_ms;
    struct gtm_json *next = gtm_json_object();

    gtm_json_add_str(next, "ca_sha256", hash_ca(ctl, ca) ? ca : NULL);
    for (size_t i = 0; i < sizeof(kept) / sizeof(kept[0]); i++)
        gtm_json_add_str(next, kept[i],
                         gtm_json_str(item, kept[i], gtm_json_str(login->saved, kept[i], NULL)));
    gtm_json_add_i64(next, "refresh_ms",
                     ends_ms - (life_ms / 2 < EARLY_MS ? life_ms / 2 : EARLY_MS));
    gtm_json_add_i64(next, "ends_ms", ends_ms);
    gtm_json_free(login->saved);
    login->saved = next;
    char *text = gtm_json_print(next, true);
    int rc = text != NULL ? gtm_fs_write_atomic(login->file, text, strlen(text), 0600, &err)
                          : gtm_error_nomem(&err);
    gtm_free(text);
    if (rc != GTM_OK)
        ctl_error("the login cannot be saved in %s: %s", login->file, err.text);
    return rc == GTM_OK ? CTL_OK : CTL_FAILED;
}

/* The folder is locked, because the file is replaced. Where the file system has no locks, gtmctl
 * goes on without. */
int ctl_login_lock(const struct ctl *ctl)
{
    uint64_t deadline_ms = ctl_now_ms() + ctl->timeout_ms;
    char *dir = gtm_fs_dirname(ctl->login->file);
    int fd = dir != NULL ? open(dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC) : -1;

    if (fd < 0)
        ctl_error("cannot open the folder of %s: %s", ctl->login->file, strerror(errno));
    gtm_free(dir);
    while (fd >= 0 && flock(fd, LOCK_EX | LOCK_NB) != 0 && errno == EWOULDBLOCK) {
        if (ctl_now_ms() >= deadline_ms) {
            ctl_error("another gtmctl has been refreshing a login for %g s (--timeout): end it",
                      (double)ctl->timeout_ms / 1000);
            close(fd);
            return -1;
        }
        poll(NULL, 0, LOCK_POLL_MS);
    }
    return fd;
}

/* ---- requests ---- */

static bool move_on(struct ctl *ctl)
{
    return ctl->reach != NULL && ctl->reach->nodes.count > 1 &&
           ctl_reach_choose(ctl, true, ctl_now_ms() + ctl->timeout_ms / 4);
}

/* A node that offers no login takes gtmctl for a browser without a session. */
static bool has_no_logins(const char *code)
{
    return strcmp(code, "session") == 0;
}

long ctl_login_post(struct ctl *ctl, const char *path, struct gtm_json *body,
                    struct gtm_json **ret_json)
{
    char *text = gtm_json_take(body);
    long status = ctl_request_quietly(ctl, "POST", gtm_strdup(path), text, ret_json);

    if ((status == 503 || status == 409 || has_no_logins(gtm_json_str(*ret_json, "code", ""))) &&
        move_on(ctl)) {
        gtm_json_free(*ret_json);
        status = ctl_request_quietly(ctl, "POST", gtm_strdup(path), text, ret_json);
    }
    gtm_free(text);
    return status;
}

int ctl_login_tell(long status, const struct gtm_json *problem)
{
    if (status == 0)
        return CTL_UNREACHABLE;
    if (has_no_logins(gtm_json_str(problem, "code", "")))
        ctl_error("this node offers no login: give its node file a section oidc, or ask another");
    else
        ctl_error("%s", gtm_json_str(problem, "detail", "gtmd has given no reason"));
    if (status == 503)
        ctl_hint("Certificates work without the provider: use a context that has one, or give "
                 "--cert and --key.");
    return status == 503 ? CTL_UNREACHABLE : ctl_exit_of(status, problem);
}

static int ask_for_login(const struct ctl_login *login, const char *why)
{
    ctl_error("%s", why);
    ctl_hint("Log in with: gtmctl --context %s login", login->context);
    return CTL_DENIED;
}

/* A token that has not expired yet stays in use if the provider cannot be reached. */
static int refresh(struct ctl *ctl)
{
    struct ctl_login *login = ctl->login;
    const char *token = gtm_json_str(login->saved, "refresh_token", NULL);
    const char *scope = gtm_json_str(login->saved, "scope", "");
    struct gtm_json *root = NULL;
    int rc = CTL_OK;

    if (token == NULL)
        return is_before(login, "ends_ms") ? CTL_OK
                                           : ask_for_login(login, "your login has expired");
    struct gtm_json *body = gtm_json_object();
    gtm_json_add_str(body, "refresh_token", token);
    gtm_json_add_text(body, "scope", scope);
    long status = ctl_login_post(ctl, CTL_LOGIN_PATH "/token", body, &root);
    if (status == 200)
        (void)ctl_login_save(ctl, gtm_json_get(root, "item")); /* it serves this command anyway */
    else if (status == 401 || status == 403 || !is_before(login, "ends_ms"))
        rc = ctl_login_tell(status, root);
    if (rc == CTL_DENIED)
        ask_for_login(login, "your login could not be refreshed");
    if (status != 200)
        login->retry_ms = ctl_now_ms() + RETRY_MS;
    if (ctl->reach != NULL) /* a probe with an expired token has not seen which nodes have etcd */
        ctl->reach->probe_ms = 0;
    gtm_json_free(root);
    return rc;
}

/* Many providers end a login whose refresh token is used twice. So only one gtmctl refreshes it,
 * and the others find the new token in the file. */
static int refresh_once(struct ctl *ctl)
{
    struct ctl_login *login = ctl->login;
    int64_t seen_ms = gtm_json_i64(login->saved, "ends_ms", 0);
    int fd = ctl_login_lock(ctl), rc = CTL_OK;

    if (fd < 0)
        return CTL_FAILED;
    if (!ctl_login_load(ctl))
        rc = ask_for_login(login, "you have been logged out");
    else if (gtm_json_i64(login->saved, "ends_ms", 0) == seen_ms || !is_before(login, "refresh_ms"))
        rc = refresh(ctl);
    close(fd);
    return rc;
}

int ctl_login_prepare(struct ctl *ctl)
{
    struct ctl_login *login = ctl->login;

    if (login->saved == NULL && !ctl_login_load(ctl))
        return ask_for_login(login,
                             access(login->file, F_OK) == 0
                                 ? "the saved login is damaged, or was made with another CA"
                                 : "you are not logged in, and the context has no certificate");
    if (is_before(login, "refresh_ms") || ctl_now_ms() < login->retry_ms)
        return CTL_OK;
    return refresh_once(ctl);
}

bool ctl_login_retry(struct ctl *ctl, const char *code, unsigned tries)
{
    struct ctl_login *login = ctl->login;

    if (has_no_logins(code))
        return tries < NODE_TRIES && move_on(ctl);
    /* A node gets a moment to fetch the keys. If it is cut off from the provider, another node
     * may still have them. */
    if (strcmp(code, "keys") == 0 && tries < NODE_TRIES) {
        if (tries % 2 == 0 || !move_on(ctl))
            poll(NULL, 0, KEYS_PAUSE_MS);
        return true;
    }
    if (strcmp(code, "token") != 0 || login->forced)
        return false;
    login->forced = true;
    return refresh_once(ctl) == CTL_OK;
}
