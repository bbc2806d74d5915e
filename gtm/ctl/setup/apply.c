/* SPDX-License-Identifier: Apache-2.0
 *
 * See apply.h.
 */
#include "gtm/ctl/setup/apply.h"

#include "gtm/base/clock.h"
#include "gtm/base/fs.h"
#include "gtm/base/mem.h"
#include "gtm/ctl/setup/etcd_int.h"
#include "gtm/ctl/setup/proxy_int.h"
#include "gtm/ctl/setup/system_int.h"
#include "gtm/ctl/setup/trust_int.h"

#include <errno.h>
#include <grp.h>
#include <pwd.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

#define RETRY_NS 250000000L

static bool has_content(const char *path, const char *text)
{
    char *there = NULL;
    size_t len = 0;
    bool same = gtm_fs_read_text(path, SETUP_FILE_MAX_BYTES, &there, &len, NULL) == GTM_OK &&
                len == strlen(text) && memcmp(there, text, len) == 0;

    gtm_free(there);
    return same;
}

static void review_path(struct setup_plan *plan, struct setup_step *step)
{
    bool folder = step->action == SETUP_FOLDER;
    struct stat st;

    if (stat(step->path, &st) != 0) {
        if (errno != ENOENT)
            setup_refuse(plan, "Check the folders on that path.", "cannot look at %s: %s",
                         step->path, strerror(errno));
    } else if (folder ? !S_ISDIR(st.st_mode) : !S_ISREG(st.st_mode)) {
        setup_refuse(plan, "Move it away.", "%s exists, but is not a %s", step->path,
                     folder ? "folder" : "file");
    } else if (folder || has_content(step->path, step->text)) {
        step->state = SETUP_DONE;
    } else if (step->action == SETUP_CREATE && plan->exclusive) {
        setup_refuse(plan, "If it is left from an earlier setup of this host, move it away.",
                     "%s exists already, with other content", step->path);
    } else if (step->action == SETUP_CREATE) {
        step->state = SETUP_KEPT;
    }
}

/* Then the disk does not tell what the step will find. */
static bool is_written_earlier(const struct setup_plan *plan, const struct setup_step *step)
{
    for (const struct setup_step *other = plan->steps; other < step; other++)
        if (other->action == SETUP_REPLACE && other->state == SETUP_DUE &&
            strcmp(other->path, step->path) == 0)
            return true;
    return false;
}

void setup_review(struct setup_plan *plan)
{
    for (size_t i = 0; i < plan->count; i++) {
        struct setup_step *step = &plan->steps[i];
        if (step->action == SETUP_FOLDER || step->action == SETUP_CREATE ||
            (step->action == SETUP_REPLACE && !is_written_earlier(plan, step)))
            review_path(plan, step);
        if (step->action == SETUP_MOVE && access(step->text, F_OK) == 0)
            setup_refuse(plan, "Delete or rename it first.",
                         "%s cannot be moved to %s, which exists already", step->path, step->text);
        if (step->owner != NULL && getpwnam(step->owner) == NULL) {
            setup_refuse(plan, "Install the package that creates it.", "there is no user %s",
                         step->owner);
            return;
        }
    }
}

static const char *write_draft(struct setup_plan *plan, const struct setup_step *step,
                               const char *draft, const char *text, mode_t mode)
{
    const struct passwd *user = step->owner != NULL ? getpwnam(step->owner) : NULL;
    struct gtm_error err = {0};

    if (plan->failed || (step->owner != NULL && user == NULL))
        return plan->failed ? "out of memory" : "the owner does not exist";
    if (gtm_fs_write_atomic(draft, text, step->binary_len > 0 ? step->binary_len : strlen(text),
                            mode, &err) != GTM_OK)
        return setup_text(plan, "%s", err.text);
    return user == NULL || lchown(draft, user->pw_uid, user->pw_gid) == 0 ? NULL : strerror(errno);
}

/* A file gets its name only when it has its owner, or a run that died in between would leave a key
 * that looks finished and that its service cannot read. Both files of a pair are on the disk before
 * either replaces an old one, so that a full disk cannot part a certificate from its key. */
static const char *write_files(struct setup_plan *plan, const struct setup_step *step)
{
    const char *const paths[] = {step->path, step->key_path}, *const texts[] = {step->text,
                                                                                step->key};
    const char *drafts[] = {"", ""}, *why = NULL;
    size_t count = step->action == SETUP_PAIR ? 2 : 1;

    for (size_t i = 0; why == NULL && i < count; i++) {
        drafts[i] = setup_text(plan, "%s.gtm-new", paths[i]);
        why = write_draft(plan, step, drafts[i], texts[i], i == 0 ? step->mode : 0600);
    }
    for (size_t i = 0; i < count; i++) {
        if (why == NULL && rename(drafts[i], paths[i]) != 0)
            why = strerror(errno);
        if (why != NULL)
            (void)unlink(drafts[i]);
    }
    return why;
}

/* This does not run mv, which copies what it cannot rename. */
static const char *move_as_owner(const struct setup_step *step)
{
    const struct passwd *user = getpwnam(step->owner);
    int status = 0;

    if (user == NULL)
        return "the owner does not exist";
    uid_t uid = user->pw_uid;
    gid_t gid = user->pw_gid;
    pid_t child = fork();
    if (child == 0) {
        bool moved = initgroups(step->owner, gid) == 0 && setgid(gid) == 0 && setuid(uid) == 0 &&
                     rename(step->path, step->text) == 0;
        _exit(moved ? 0 : errno);
    }
    if (child < 0 || waitpid(child, &status, 0) < 0)
        return strerror(errno);
    return status == 0 ? NULL : strerror(WIFEXITED(status) ? WEXITSTATUS(status) : EINTR);
}

static const char *try_once(struct setup_plan *plan, const struct setup_step *step,
                            int64_t began_ms)
{
    if (step->action == SETUP_AWAIT_FILE)
        return access(step->path, F_OK) == 0 ? NULL : strerror(errno);
    if (step->action == SETUP_DELETE_REPORT || step->action == SETUP_AWAIT_PROXY)
        return setup__proxy_step(plan, step, began_ms);
    if (step->action == SETUP_STORE_TRUST)
        return setup__store_trust(plan, step->path, step->text);
    if (step->action == SETUP_AWAIT_TRUST)
        return setup__port_trusts(plan, step->path, step->text);
    if (step->action != SETUP_AWAIT_PORT)
        return setup__etcd_step(plan, step);
    enum setup_port port = setup__knock(step->path, step->port, NULL);
    return port == SETUP_OPEN     ? NULL
           : port == SETUP_CLOSED ? "nothing listens there"
                                  : "nothing answers there: a firewall may drop the packets";
}

/* etcd refuses changes to its members for some seconds after the last one, and promotes a learner
 * only when that has caught up. */
static const char *try_until(struct setup_plan *plan, const struct setup_step *step,
                             uint64_t timeout_ms)
{
    uint64_t end_ms = gtm_mono_ms(gtm_clock_system()) + timeout_ms;
    int64_t began_ms = gtm_wall_ms(gtm_clock_system());
    const char *why;

    while ((why = try_once(plan, step, began_ms)) != NULL &&
           gtm_mono_ms(gtm_clock_system()) < end_ms)
        nanosleep(&(struct timespec){.tv_nsec = RETRY_NS}, NULL);
    return why;
}

const char *setup_apply(struct setup_plan *plan, const struct setup_step *step, uint64_t timeout_ms)
{
    struct gtm_error err = {0};
    const char *output;

    switch (step->action) {
    case SETUP_FOLDER:
        return gtm_fs_mkdirs(step->path, step->mode, &err) == GTM_OK
                   ? NULL
                   : setup_text(plan, "%s", err.text);
    case SETUP_CREATE:
    case SETUP_REPLACE:
    case SETUP_PAIR:
        return write_files(plan, step);
    case SETUP_MOVE:
        if (step->owner != NULL)
            return move_as_owner(step);
        return rename(step->path, step->text) == 0 ? NULL : strerror(errno);
    case SETUP_RUN:
        return setup__run(plan, step->argv, timeout_ms, &output) ? NULL : output;
    default:
        return try_until(plan, step, timeout_ms);
    }
}
