/* SPDX-License-Identifier: Apache-2.0
 *
 * gtmctl apply, diff, rollback and delete: a preview first, then the change, which holds only when
 * nothing came in between.
 */
#include "gtm/base/fs.h"
#include "gtm/base/mem.h"
#include "gtm/ctl/client.h"
#include "gtm/ctl/cluster/cmd_rollout.h"
#include "gtm/ctl/commands.h"
#include "gtm/ctl/config/changes.h"
#include "gtm/ctl/config/check_prices.h"
#include "gtm/ctl/config/pipeline.h"
#include "gtm/ctl/operations/follow.h"
#include "gtm/ctl/say.h"
#include "gtm/ctl/show.h"
#include "gtm/ctl/upload.h"
#include "gtm/model/revision/claim.h"
#include "gtm/model/revision/intent_diff.h"

#include <errno.h>
#include <inttypes.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#define PATIENCE_MS  600000u /* a million records are checked before the answer */
#define DEFAULT_MS   30000u
#define WAIT_STEP_MS 50
#define SETTLE_MS    3000u

/* One change, asked for in dry first. */
struct change {
    int (*ask)(struct ctl *ctl, struct change *c, bool dry_run, struct gtm_json **ret_root);
    const char *path;   /* NULL: the arguments name it */
    const char *edited; /* stands for the text of that file; or NULL */
    struct ctl_intent_files files;
    struct gtm_json *list;        /* of files, kept for the second request */
    int64_t base_rev;             /* of --expect-rev or the preview; negative = neither */
    bool shown;                   /* the differences were */
    const char *done;             /* "applied" */
    const struct gtm_json *claim; /* of a pipeline, or NULL */
};

/* ---- requests ---- */

/* Takes path. A change is answered as soon as its rollout begins, which gtmctl then follows. */
static char *with_rollout(const struct ctl *ctl, char *path)
{
    return ctl_query(ctl_query(path, "follow", "true"), "now", ctl->now ? "true" : NULL);
}

static void add_common(const struct ctl *ctl, const struct change *c, struct gtm_json *body)
{
    if (c->base_rev >= 0)
        gtm_json_add_i64(body, "expect_rev", c->base_rev);
    if (ctl->allow_mass_delete)
        gtm_json_add_bool(body, "allow_mass_delete", true);
    if (ctl->reason != NULL)
        gtm_json_add_str(body, "reason", ctl->reason);
}

static int ask_apply(struct ctl *ctl, struct change *c, bool dry_run, struct gtm_json **ret_root)
{
    struct gtm_json *body = gtm_json_object();
    gtm_json_add(body, "files", gtm_json_copy(c->list));
    if (c->claim != NULL)
        gtm_json_add(body, GTM_CLAIM_KEY, gtm_json_copy(c->claim));
    add_common(ctl, c, body);
    char *path =
        ctl_query(ctl_path("/api/v1/intent"), "dryRun", dry_run || ctl->limit > 0 ? "true" : NULL);
    if (ctl->limit > 0)
        path = ctl_query_number(path, "limit", (int64_t)ctl->limit);
    return ctl_post(ctl, with_rollout(ctl, path), body, ret_root);
}

static int ask_rollback(struct ctl *ctl, struct change *c, bool dry_run, struct gtm_json **ret_root)
{
    struct gtm_json *body = gtm_json_object();
    gtm_json_add_i64(body, "to", (int64_t)ctl->to);
    add_common(ctl, c, body);
    char *path = ctl_query(ctl_path("/api/v1/intent/rollback"), "dryRun", dry_run ? "true" : NULL);
    return ctl_post(ctl, with_rollout(ctl, path), body, ret_root);
}

static int ask_delete(struct ctl *ctl, struct change *c, bool dry_run, struct gtm_json **ret_root)
{
    char *path = ctl_path("/api/v1/intent/objects/%s/%s?dryRun=%s", ctl_kind(ctl->argv[0]),
                          ctl->argv[1], dry_run ? "true" : "false");
    if (c->base_rev >= 0)
        path = ctl_query_number(path, "expectRev", c->base_rev);
    path = ctl_query(path, "reason", ctl->reason);
    path = ctl_query(path, "allowMassDelete", ctl->allow_mass_delete ? "true" : NULL);
    return ctl_request(ctl, "DELETE", with_rollout(ctl, path), NULL, ret_root);
}

/* ---- showing ---- */

/* What shows all of long differences. */
static const char *seen_by(const struct ctl *ctl)
{
    return strcmp(ctl->command->noun, "apply") == 0 ? "gtmctl diff FILE --limit 100000" : "-o json";
}

/* Follows a roll-out, which changes the item. */
static int show(struct ctl *ctl, const struct change *c, const struct gtm_json *root)
{
    struct gtm_json *item = gtm_json_get(root, "item");
    struct gtm_buf out = {0};
    ctl_tell_findings(ctl, gtm_json_get(item, "diagnostics"));
    if (!ctl->dry_run && !c->shown && gtm_json_bool(item, "changed", false))
        ctl_tell_changes(item, seen_by(ctl));
    if (!ctl_machine(ctl) && !c->shown && c->done != NULL && gtm_json_bool(item, "changed", false))
        ctl_tell_trial(item); /* not in a diff, which shows just that */
    int rc = ctl_rollout_follow(ctl, item);
    if (ctl_machine(ctl)) {
        int shown = ctl_show_machine(ctl, root);
        return rc != CTL_OK ? rc : shown;
    }
    if (rc != CTL_OK)
        return rc;
    if (!c->shown)
        ctl_tell_holders(gtm_json_get(item, "operations"));
    if (ctl->dry_run)
        ctl_add_changes(&out, item, c->done != NULL ? seen_by(ctl) : NULL);
    else if (ctl_rollout_runs(gtm_json_get(item, "rollout")))
        ctl_addf(&out, "rolling out: revision %" PRId64 " (gtmctl rollout status)\n",
                 gtm_json_i64(item, "rev", 0));
    else if (gtm_json_i64(item, "rev", 0) > 0)
        ctl_addf(&out, "%s: revision %" PRId64 " (was %" PRId64 ")\n", c->done,
                 gtm_json_i64(item, "rev", 0), gtm_json_i64(item, "base_rev", 0));
    else
        ctl_addf(&out, "nothing to do: revision %" PRId64 " has no differences\n",
                 gtm_json_i64(item, "base_rev", 0));
    return ctl_put(&out);
}

/* Until this node serves the revision; a node that cannot says why. */
static int wait_served(struct ctl *ctl, int64_t rev)
{
    uint64_t deadline_ms = ctl_now_ms() + ctl->timeout_ms;
    while (ctl_now_ms() <= deadline_ms) {
        struct gtm_json *root = NULL;
        int rc = ctl_get(ctl, ctl_path("/api/v1/intent"), &root);
        /* The answer lists every file, and making it competes with loading them. */
        size_t files = gtm_json_count(gtm_json_pointer(root, "/item/files"));
        const struct gtm_json *item = gtm_json_get(root, "item");
        bool served = gtm_json_i64(item, "served_rev", 0) >= rev;
        const char *problem = gtm_json_str(item, "problem", NULL);
        if (rc == CTL_OK && !served && problem != NULL)
            rc = ctl_fail(CTL_FAILED, "revision %" PRId64 " is not active on this node: %s", rev,
                          problem);
        gtm_json_free(root);
        if (rc != CTL_OK || served)
            return rc;
        ctl_sleep_ms(WAIT_STEP_MS + (unsigned)files / 20);
    }
    return ctl_fail(CTL_RUNNING, "revision %" PRId64 " is not active on this node yet", rev);
}

/* Without --wait the next command should see the change too. The revision is stored, so a node that
 * takes longer is worth a note but is no failure. */
static void settle(struct ctl *ctl, int64_t rev)
{
    char why[512] = "";
    uint64_t timeout_ms = ctl->timeout_ms;
    ctl->timeout_ms = SETTLE_MS;
    ctl_keep_errors(why, sizeof(why));
    int rc = wait_served(ctl, rev);
    ctl_keep_errors(NULL, 0);
    ctl->timeout_ms = timeout_ms;
    if (rc != CTL_OK)
        ctl_hint("The change is stored, but this node may not use it yet (%s).", why);
}

/* ---- the course of a change ---- */

/* CTL_OK: go on. Else the exit code. */
static int preview(struct ctl *ctl, struct change *c)
{
    struct gtm_json *root = NULL;
    int rc = c->ask(ctl, c, true, &root);
    const struct gtm_json *item = gtm_json_get(root, "item");
    c->shown = rc == CTL_OK && gtm_json_bool(item, "changed", false);
    if (c->shown) {
        ctl_tell_changes(item, seen_by(ctl));
        ctl_tell_trial(item);
        ctl_tell_holders(gtm_json_get(item, "operations"));
    }
    if (rc == CTL_OK && !ctl->allow_mass_delete &&
        gtm_json_count(gtm_json_get(item, "mass_delete")) > 0) {
        rc = ctl_tell_mass(item);
    } else if (rc == CTL_OK) {
        c->base_rev = gtm_json_i64(item, "base_rev", 0);
        bool undoes = gtm_json_get(item, "again") != NULL && ctl_has_terminal();
        if (c->shown && (undoes || gtm_intent_diff_hurts(gtm_json_get(item, "diff"))))
            rc = ctl_confirm(ctl);
    }
    gtm_json_free(root);
    return rc;
}

static int carry_out(struct ctl *ctl, struct change *c)
{
    struct gtm_json *root = NULL;
    if (ctl->timeout_ms == DEFAULT_MS)
        ctl->timeout_ms = PATIENCE_MS;
    if (ctl->expect_rev != CTL_NO_REV)
        c->base_rev = (int64_t)ctl->expect_rev;
    int rc = ctl->dry_run || ctl->yes ? CTL_OK : preview(ctl, c);
    if (rc == CTL_OK)
        rc = c->ask(ctl, c, ctl->dry_run, &root);
    if (rc == CTL_OK)
        rc = show(ctl, c, root);
    const struct gtm_json *item = gtm_json_get(root, "item");
    if (rc == CTL_OK && ctl->dry_run && !ctl->allow_mass_delete &&
        gtm_json_count(gtm_json_get(item, "mass_delete")) > 0)
        rc = ctl_tell_mass(item);
    if (rc == CTL_OK && ctl->wait && !ctl->no_wait && gtm_json_i64(item, "rev", 0) > 0)
        rc = wait_served(ctl, gtm_json_i64(item, "rev", 0));
    else if (rc == CTL_OK && !ctl->dry_run && !ctl->no_wait && gtm_json_i64(item, "rev", 0) > 0)
        settle(ctl, gtm_json_i64(item, "rev", 0));
    gtm_json_free(root);
    return rc;
}

/* The file to read; NULL after having said that it is missing. */
static const char *file_of(const struct ctl *ctl)
{
    const char *path = ctl->argc > 0 ? ctl->argv[0] : ctl->file;
    if (path != NULL && (ctl->argc == 0 || ctl->file == NULL))
        return path;
    ctl_error("which file? for example: gtmctl %s -f cluster.yaml", ctl->command->noun);
    return NULL;
}

static int read_and_upload(struct ctl *ctl, struct change *c)
{
    const char *path = c->path != NULL ? c->path : file_of(ctl);
    int rc = path != NULL ? ctl_files_read(&c->files, path, c->edited) : CTL_USAGE;
    ctl->sent_file = path;
    ctl->sent_dir = c->files.dir;
    if (rc == CTL_OK && c->files.local > 0)
        ctl_note(ctl, "%zu files have absolute paths, and are not uploaded", c->files.local);
    if (rc == CTL_OK)
        rc = ctl_check_prices_of(path, c->files.texts[0], c->files.manifest->files[0].bytes);
    if (rc == CTL_OK)
        rc = ctl_files_upload(ctl, &c->files, &c->list);
    return rc;
}

/* What is judged holds for one revision in force, so the change is bound to that one. */
static int admit(struct ctl *ctl, struct change *c, struct ctl_pipeline *p)
{
    int rc = ctl_pipeline_begin(ctl, c->files.manifest, p);
    if (rc == CTL_OK && ctl->expect_rev != CTL_NO_REV && (int64_t)ctl->expect_rev != p->base_rev)
        rc = ctl_fail(CTL_CONFLICT,
                      "revision %" PRId64
                      " is active, but this change was based on revision %" PRIu64
                      ": nothing was changed; see the newer revisions (gtmctl history)",
                      p->base_rev, ctl->expect_rev);
    if (rc == CTL_OK && ctl->plan != NULL)
        rc = ctl_pipeline_check_plan(ctl, p);
    c->base_rev = p->base_rev;
    c->claim = p->claims ? p->claim : NULL;
    return rc == CTL_OK ? ctl_pipeline_guard(ctl, p) : rc;
}

int ctl_apply(struct ctl *ctl)
{
    struct change c = {.ask = ask_apply, .base_rev = -1, .done = "applied"};
    struct ctl_pipeline pipeline = {0};
    int rc = read_and_upload(ctl, &c);
    if (rc == CTL_OK && ctl_pipeline_wanted(ctl))
        rc = admit(ctl, &c, &pipeline);
    if (rc == CTL_OK)
        rc = carry_out(ctl, &c);
    ctl_pipeline_fini(&pipeline);
    ctl_files_fini(&c.files);
    gtm_json_free(c.list);
    return rc;
}

/* The confirmation may have stood for long. */
static int check_unchanged(const char *path, const char *before)
{
    char *text = NULL;
    size_t len = 0;
    bool same = gtm_fs_read(path, GTM_MANIFEST_FILE_MAX, &text, &len, NULL) == GTM_OK &&
                strcmp(text, before) == 0;
    gtm_free(text);
    return same ? CTL_OK
                : ctl_fail(CTL_CONFLICT,
                           "nothing was applied, since %s has changed: repeat the command", path);
}

/* The file keeps its owner and mode, and a link stays a link. */
static void save_edit(const char *link, const char *text)
{
    struct stat was;
    char path[PATH_MAX];
    if (realpath(link, path) == NULL || stat(path, &was) != 0 ||
        gtm_fs_write_atomic(path, text, strlen(text), was.st_mode & ALLPERMS, NULL) != GTM_OK)
        ctl_hint("%s cannot be saved, so the next apply would undo a change: see gtmctl diff -f "
                 "%s, and edit the file.",
                 link, link);
    else if (chown(path, was.st_uid, was.st_gid) != 0)
        ctl_hint("%s now belongs to you: %s.", link, strerror(errno));
}

int ctl_apply_if(struct ctl *ctl, const struct ctl_edit *edit,
                 int (*check)(struct ctl *ctl, const struct ctl_proposal *what))
{
    struct change c = {.ask = ask_apply,
                       .path = ctl->file,
                       .edited = edit != NULL ? edit->after : NULL,
                       .base_rev = -1,
                       .shown = true,
                       .done = "applied"};
    struct gtm_json *dry = NULL, *root = NULL;
    if (!ctl->timeout_given)
        ctl->timeout_ms = PATIENCE_MS;
    int rc = read_and_upload(ctl, &c);
    if (rc == CTL_OK)
        rc = ask_apply(ctl, &c, true, &dry);
    const struct gtm_json *item = gtm_json_get(dry, "item");
    if (rc == CTL_OK)
        rc = check(ctl, &(struct ctl_proposal){item, c.list, false});
    if (rc == CTL_OK && !ctl->dry_run) {
        c.base_rev = gtm_json_i64(item, "base_rev", 0);
        ctl_tell_changes(item, "gtmctl diff FILE --limit 100000");
        rc = ctl_confirm(ctl);
        if (rc == CTL_OK && !ctl->yes) /* the question may have stood for long */
            rc = check(ctl, &(struct ctl_proposal){item, c.list, true});
        if (rc == CTL_OK && edit != NULL)
            rc = check_unchanged(ctl->file, edit->before);
        if (rc == CTL_OK)
            rc = ask_apply(ctl, &c, false, &root);
        if (rc == CTL_OK && edit != NULL)
            save_edit(ctl->file, edit->after);
    }
    /* One document: that of an adoption is its trial. */
    if (rc == CTL_OK && !(ctl_machine(ctl) && ctl->command->run == ctl_replication_adopt))
        rc = show(ctl, &c, ctl->dry_run ? dry : root);
    else if (rc == CTL_OK)
        rc = ctl_rollout_follow(ctl, gtm_json_get(root, "item"));
    if (rc == CTL_OK && root != NULL && !ctl->no_wait)
        rc = wait_served(ctl, gtm_json_i64(gtm_json_get(root, "item"), "rev", 0));
    gtm_json_free(dry);
    gtm_json_free(root);
    ctl_files_fini(&c.files);
    gtm_json_free(c.list);
    return rc;
}

int ctl_diff(struct ctl *ctl)
{
    struct change c = {.ask = ask_apply, .base_rev = -1};
    struct ctl_pipeline pipeline = {0};
    struct gtm_json *root = NULL;
    bool plans = ctl_pipeline_wanted(ctl);
    if (ctl->timeout_ms == DEFAULT_MS)
        ctl->timeout_ms = PATIENCE_MS;
    ctl->dry_run = true;
    if (ctl->output == CTL_HTML)
        return ctl_fail(CTL_USAGE, "diff supports the output formats table, json, yaml and md");
    int rc = read_and_upload(ctl, &c);
    if (rc == CTL_OK && plans) {
        rc = ctl_pipeline_begin(ctl, c.files.manifest, &pipeline);
        c.base_rev = pipeline.base_rev;
    }
    if (rc == CTL_OK)
        rc = ask_apply(ctl, &c, true, &root);
    if (rc == CTL_OK && plans)
        rc = ctl_pipeline_plan(ctl, &pipeline, root);
    if (rc == CTL_OK)
        rc = ctl->output == CTL_MARKDOWN ? ctl_pipeline_markdown(gtm_json_get(root, "item"))
                                         : show(ctl, &c, root);
    if (rc == CTL_OK)
        rc = ctl_pipeline_guard(ctl, &pipeline);
    ctl_pipeline_fini(&pipeline);
    if (rc == CTL_OK && gtm_json_bool(gtm_json_get(root, "item"), "changed", false))
        rc = CTL_DIFFERENCES;
    gtm_json_free(root);
    ctl_files_fini(&c.files);
    gtm_json_free(c.list);
    return rc;
}

int ctl_rollback(struct ctl *ctl)
{
    struct change c = {.ask = ask_rollback, .base_rev = -1, .done = "rolled back"};
    if (ctl->to == 0)
        return ctl_fail(
            CTL_USAGE, "to which revision? gtmctl history lists them; for example: gtmctl rollback "
                       "--to 7");
    return carry_out(ctl, &c);
}

int ctl_delete(struct ctl *ctl)
{
    struct change c = {.ask = ask_delete, .base_rev = -1, .done = "deleted"};
    return ctl_kind(ctl->argv[0]) != NULL ? carry_out(ctl, &c) : CTL_USAGE;
}
