/* SPDX-License-Identifier: Apache-2.0
 *
 * gtmctl replication adopt: has the agents inspect running databases, and then applies the file
 * that adds them.
 */
#include "gtm/base/fs.h"
#include "gtm/base/mem.h"
#include "gtm/ctl/client.h"
#include "gtm/ctl/commands.h"
#include "gtm/ctl/failover/automatic.h"
#include "gtm/ctl/reply.h"
#include "gtm/ctl/say.h"
#include "gtm/ctl/show.h"
#include "gtm/model/revision/manifest.h"

#include <stdio.h>
#include <string.h>
#include <unistd.h>

#define POLL_MS       100
#define TRIAL_WAIT_MS 8000u /* an agent that has just started listens for a rival first */

static int get_trial(struct ctl *ctl, struct gtm_json **ret_root)
{
    return ctl_get(ctl, ctl_path("/api/v1/groups/%s/trial", ctl->argv[0]), ret_root);
}

/* A clock that stands still while gtmctl waits for etcd, since no agent can answer then. */
static uint64_t agents_now_ms(const struct ctl *ctl)
{
    return ctl_now_ms() - ctl->waited_ms;
}

/* Until all agents have answered, or should have. */
static int run_trial(struct ctl *ctl, const struct gtm_json *files, struct gtm_json **ret_root)
{
    struct gtm_json *body = gtm_json_object();
    gtm_json_add(body, "files", gtm_json_copy(files));
    int rc = ctl_post(ctl, ctl_path("/api/v1/groups/%s/trial", ctl->argv[0]), body, ret_root);
    int64_t ours = gtm_json_i64(gtm_json_get(*ret_root, "item"), "trial", 0);
    uint64_t end_ms = agents_now_ms(ctl) + (ctl->timeout_given ? ctl->timeout_ms : TRIAL_WAIT_MS);

    while (rc == CTL_OK) {
        ctl_sleep_ms(POLL_MS);
        gtm_json_free(*ret_root);
        *ret_root = NULL;
        rc = get_trial(ctl, ret_root);
        const struct gtm_json *item = gtm_json_get(*ret_root, "item");
        int64_t trial = gtm_json_i64(item, "trial", 0);
        bool late = agents_now_ms(ctl) >= end_ms;
        if (rc == CTL_OK && trial == ours &&
            (late || gtm_json_count(gtm_json_get(item, "silent")) == 0))
            break;
        if (rc == CTL_OK && (late || trial > ours))
            rc = ctl_fail(
                CTL_CONFLICT,
                "nothing was changed: the inspection of %s has expired, or someone else has "
                "started another; repeat the command",
                ctl->argv[0]);
    }
    return rc;
}

static void print_refusals(const struct gtm_json *list)
{
    EACH_ITEM(one, list)
        ctl_hint("%s%s%s", ctl_text(one, "member"), ctl_text(one, "member")[0] != 0 ? ": " : "",
                 ctl_text(one, "text"));
}

static void add_changes(struct gtm_buf *out, const struct gtm_json *item)
{
    const char *member = "";

    EACH_ITEM(one, gtm_json_get(item, "changes")) {
        if (strcmp(member, ctl_text(one, "member")) != 0) {
            member = ctl_text(one, "member");
            gtm_buf_adds(out, "\n");
            ctl_line(out, 2, "On %s%s, its agent", member,
                     strcmp(member, ctl_text(item, "primary")) == 0 ? ", the primary" : "");
        }
        ctl_line(out, 4, "  - %s", ctl_text(one, "text"));
    }
}

/* A change that several members share is printed once. */
static void add_after_restart(struct gtm_buf *out, const struct gtm_json *all)
{
    gtm_buf_addf(out,
                 "\n"
                 "Takes effect at the next restart\n"
                 "%s",
                 gtm_json_count(all) > 0 ? "" : "  nothing\n");
    EACH_ITEM(one, all) {
        struct gtm_buf who = {0};
        const struct gtm_json *first = NULL;
        EACH_ITEM(o, all) {
            if (!ctl_same(o, one, "text"))
                continue;
            gtm_buf_addf(&who, "%s%s", first != NULL ? ", " : "", ctl_text(o, "member"));
            first = first != NULL ? first : o;
        }
        if (first == one)
            ctl_line(out, 4, "  - on %s: %s", who.data != NULL ? who.data : "",
                     ctl_text(one, "text"));
        gtm_buf_fini(&who);
    }
}

/* Collects the checks that are not ok, except those that the adoption itself fixes. */
static void collect_unsafe(struct gtm_json *unsafe, const struct gtm_json *item, const char *key)
{
    bool hints = gtm_json_count(gtm_json_get(item, "after_restart")) > 0;

    EACH_ITEM(one, gtm_json_get(item, key))
        if (!ctl_has(one, "verdict", "ok") && !ctl_has(one, "name", "founded") &&
            !(hints && ctl_has(one, "name", "wal_log_hints")))
            gtm_json_append(unsafe, gtm_json_copy(one));
}

static void print_plan(const struct ctl *ctl, struct gtm_buf *out, const struct gtm_json *item)
{
    struct gtm_json *unsafe = gtm_json_array();

    (void)ctl;
    ctl_line(
        out, 2,
        "Database cluster %s can be adopted. %s stays the primary, and no server is restarted.",
        ctl_text(item, "group"), ctl_text(item, "primary"));
    add_changes(out, item);
    add_after_restart(out, gtm_json_get(item, "after_restart"));
    collect_unsafe(unsafe, item, "proofs");
    collect_unsafe(unsafe, item, "findings");
    ctl_add_checks(out, "Unsafe or worth knowing, but not changed by gtm", unsafe);
    gtm_buf_adds(out, "\n");
    gtm_json_free(unsafe);
}

/* Returns another group that the file would add, or NULL. */
static const char *other_group(const struct ctl *ctl, const struct gtm_json *change)
{
    const struct gtm_json *one = gtm_json_first(gtm_json_get(change, "begins"));

    while (one != NULL && (!ctl_has(one, "kind", "group") || ctl_has(one, "name", ctl->argv[0])))
        one = gtm_json_next(one);
    return one != NULL ? ctl_text(one, "name") : NULL;
}

static int may_adopt(struct ctl *ctl, const struct ctl_proposal *what)
{
    struct gtm_json *root = NULL;
    const char *other = other_group(ctl, what->item);

    if (other != NULL) {
        ctl_error("nothing was changed: %s would also add the database cluster %s, which has not "
                  "been inspected",
                  ctl->file, other);
        ctl_hint("Add one database cluster at a time to the file, or correct the name %s.",
                 ctl->argv[0]);
        return CTL_BLOCKED;
    }
    ctl->repeatable = true;
    int rc = run_trial(ctl, what->files, &root);
    ctl->repeatable = false; /* the apply comes next */
    const struct gtm_json *item = gtm_json_get(root, "item");
    bool refused = rc == CTL_OK && ctl_text(item, "primary")[0] == 0;
    if (rc == CTL_OK && ctl_machine(ctl)) /* the file may change more than the group */
        gtm_json_add(gtm_json_get(root, "item"), "apply", gtm_json_copy(what->item));
    if (rc == CTL_OK && !what->again && (ctl_machine(ctl) || !refused))
        rc = ctl_print(ctl, root, print_plan);
    fflush(stdout); /* before the confirmation prompt */
    if (refused) {
        ctl_error("%s was not adopted, and nothing was changed", ctl->argv[0]);
        print_refusals(gtm_json_get(item, "silent"));
        print_refusals(gtm_json_get(item, "refusals"));
    }
    gtm_json_free(root);
    return refused ? CTL_BLOCKED : rc;
}

/* The result has no `after` if the file is to stay as it is. A database cluster that gtm has
 * already keeps the mode that its file gave it. */
static struct ctl_edit turn_automatic_failover_on(struct ctl *ctl)
{
    struct gtm_json *group = NULL;
    struct ctl_edit edit = {0};
    size_t len = 0;

    if (strcmp(ctl->file, "-") != 0 && access(ctl->file, W_OK) == 0 &&
        gtm_fs_read(ctl->file, GTM_MANIFEST_FILE_MAX, &edit.before, &len, NULL) == GTM_OK &&
        ctl_request_quietly(ctl, "GET", ctl_path("/api/v1/groups/%s", ctl->argv[0]), NULL,
                            &group) == 404)
        edit.after = ctl_with_automatic_failover(ctl->file, edit.before, len, ctl->argv[0]);
    if (edit.after != NULL)
        ctl_hint("The adoption adds failover: {mode: auto} to %s, so that gtm fails over by itself "
                 "when that is safe. To be asked each time, write mode: approve there first.",
                 ctl->file);
    gtm_json_free(group);
    return edit;
}

int ctl_replication_adopt(struct ctl *ctl)
{
    struct gtm_json *root = NULL;

    if (ctl->file == NULL)
        return ctl_fail(
            CTL_USAGE,
            "a database cluster is part of the configuration: add it to your file, and name "
            "the file with -f cluster.yaml");
    ctl->repeatable = true;         /* the inspection changes nothing */
    int rc = get_trial(ctl, &root); /* a standalone node says so, before files are sent */
    gtm_json_free(root);
    struct ctl_edit edit = rc == CTL_OK ? turn_automatic_failover_on(ctl) : (struct ctl_edit){0};
    if (rc == CTL_OK)
        rc = ctl_apply_if(ctl, edit.after != NULL ? &edit : NULL, may_adopt);
    gtm_free(edit.before);
    gtm_free(edit.after);
    return rc != CTL_OK || ctl->dry_run || ctl->no_wait ? rc : ctl_await_whole(ctl);
}
