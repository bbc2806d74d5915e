/* SPDX-License-Identifier: Apache-2.0
 *
 * gtmctl replication maintenance, rebuild, dismiss-rows, add-member and remove-member. All wait
 * until the agents confirm the change: whoever stops a database next must not find it still a
 * voter, or still under its watchdog.
 */
#include "gtm/ctl/client.h"
#include "gtm/ctl/commands.h"
#include "gtm/ctl/order.h"
#include "gtm/ctl/reply.h"
#include "gtm/ctl/say.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#define POLL_MS         200
#define REPORT_EVERY_MS 2000u

struct member_change {
    enum { MAINTENANCE_ON, MAINTENANCE_OFF, REBUILD, DISMISS, ADD, REMOVE, ADOPT } kind;
    const char *member; /* NULL = all */
    const char *folder; /* of the rows to dismiss */
    bool voters_stay;   /* it stays a voter, since too few others are left */
    int64_t rebuild;    /* the number of the requested rebuild */
};

static bool flag(const struct gtm_json *object, const char *key)
{
    return gtm_json_bool(object, key, false);
}

static bool is_affected(const struct member_change *change, const struct gtm_json *m)
{
    return change->member == NULL || ctl_has(m, "name", change->member);
}

/* Returns what the change still waits for on this member, or NULL. */
static const char *why_waiting(const struct member_change *change, const struct gtm_json *group,
                               const struct gtm_json *m)
{
    bool writes = ctl_has(group, "writer", gtm_json_str(m, "name", "?"));

    if (change->kind == REMOVE)
        return "the database cluster has not released it yet";
    if (!ctl_has(m, "agent", "heard") && (writes || change->kind != MAINTENANCE_ON))
        return "its agent does not report";
    if (change->kind == DISMISS)
        return ctl_has(gtm_json_get(m, "lost_rows"), "folder", change->folder)
                   ? "its agent has not deleted them yet"
                   : NULL;
    if (change->kind == MAINTENANCE_ON) {
        if (writes && ctl_has(group, "driver", "redis")) /* it keeps standby-on-restart */
            return NULL;
        if (writes)
            return flag(m, "braked")    ? "its standby-on-restart is still on"
                   : flag(m, "guarded") ? "its watchdog is still on"
                                        : NULL;
        return !change->voters_stay && (flag(m, "voter") || !flag(group, "settled"))
                   ? "the primary has not yet confirmed synchronous standbys without it"
                   : NULL;
    }
    if (flag(m, "rebuilding") || ctl_has(m, "doing", "rebuild"))
        return ctl_has(m, "doing", "rebuild") ? "it is being copied" : "it is waiting to be copied";
    if (writes)
        return ctl_has(m, "role", "primary") ? NULL : "it does not run as the primary";
    if (change->kind == ADOPT && !ctl_has(m, "upstream", gtm_json_str(group, "writer", "?")))
        return "it does not use gtm's replication settings yet";
    /* After a restart, a delayed member receives nothing until it has replayed what it has. */
    if (ctl_has(gtm_json_get(m, "delay"), "state", "delaying") ||
        ctl_has(gtm_json_get(m, "delay"), "state", "held"))
        return NULL;
    return ctl_has(m, "stream", "streaming") && flag(m, "connected") ? NULL
                                                                     : "it does not replicate yet";
}

static bool is_protected(const struct gtm_json *group)
{
    return flag(group, "settled") &&
           (flag(group, "lossless") || ctl_has(group, "mode", "asynchronous"));
}

/* `rebuilt` alone would not do: it ends as soon as another member's rebuild begins. */
static bool is_rebuild_cancelled(const struct member_change *change, const struct gtm_json *m)
{
    return change->kind == REBUILD && !flag(m, "rebuilding") && !flag(m, "rebuilt") &&
           gtm_json_i64(m, "last_rebuild", -1) < change->rebuild;
}

/* Returns CTL_OK when the change is complete, CTL_RUNNING with the reason in `waits`, or
 * CTL_CONFLICT if somebody has cancelled it. */
static int check_progress(const struct member_change *change, const struct gtm_json *group,
                          struct gtm_buf *waits)
{
    int rc = CTL_CONFLICT;

    if (change->kind == ADD && ctl_named(gtm_json_get(group, "members"), change->member) == NULL) {
        gtm_buf_adds(
            waits,
            "the database cluster has not added the member yet; if this lasts, see: gtmctl status");
        return CTL_RUNNING;
    }
    if (change->kind == ADOPT && ctl_has(group, "writer", "")) {
        gtm_buf_adds(waits, ctl_text(group, "why"));
        return CTL_RUNNING;
    }
    if (change->kind == REMOVE && ctl_named(gtm_json_get(group, "members"), change->member) == NULL)
        return gtm_json_count(gtm_json_get(group, "members")) > 0 ? CTL_OK : CTL_CONFLICT;
    EACH_ITEM(m, gtm_json_get(group, "members")) {
        if (!is_affected(change, m))
            continue;
        if ((change->kind != REMOVE && change->kind != DISMISS &&
             flag(m, "maintenance") != (change->kind == MAINTENANCE_ON)) ||
            is_rebuild_cancelled(change, m))
            return CTL_CONFLICT;
        const char *text = why_waiting(change, group, m);
        rc = text != NULL || rc == CTL_RUNNING ? CTL_RUNNING : CTL_OK;
        if (text == NULL)
            continue;
        gtm_buf_addf(waits, "%s%s: %s", waits->len > 0 ? "; " : "", gtm_json_str(m, "name", "?"),
                     text);
        if (gtm_json_i64(m, "percent", 0) > 0)
            gtm_buf_addf(waits, ", %" PRId64 " %%", gtm_json_i64(m, "percent", 0));
        if (!ctl_has(m, "trouble", ""))
            gtm_buf_addf(waits, " (%s)", ctl_text(m, "trouble"));
    }
    if (rc == CTL_OK && change->kind == ADOPT && !is_protected(group)) {
        gtm_buf_adds(waits, "the primary has not confirmed its synchronous standbys");
        return CTL_RUNNING;
    }
    return rc;
}

static int show_done(const struct ctl *ctl, const struct member_change *change,
                     const struct gtm_json *group)
{
    struct gtm_buf out = {0};

    EACH_ITEM(m, gtm_json_get(group, "members")) {
        const char *name = gtm_json_str(m, "name", "?");
        if (is_affected(change, m) && change->kind == MAINTENANCE_ON)
            ctl_line(&out, 2, "%s is in maintenance. %s", name,
                     ctl_has(group, "writer", name) && ctl_has(group, "driver", "redis")
                         ? "If you restart it, writes fail until you fail over: switch over first."
                     : ctl_has(group, "writer", name) ? "If you stop it, no member accepts writes."
                     : flag(m, "voter") || change->voters_stay
                         ? "If you stop it, writes may wait: there are too few other synchronous "
                           "standbys."
                         : "You may stop it: no write waits for it.");
        else if (is_affected(change, m) && change->kind == DISMISS)
            ctl_line(&out, 2, "The lost rows of %s in %s are dismissed.", name, change->folder);
        else if (is_affected(change, m))
            ctl_line(&out, 2, "%s is %s, and runs as %s.", name,
                     change->kind == REBUILD ? "rebuilt"
                     : change->kind >= ADD   ? "a member"
                                             : "out of maintenance",
                     gtm_json_str(m, "role", "?"));
    }
    if (change->kind == REMOVE)
        ctl_line(&out, 2,
                 "%s has left, and keeps its data. You may stop its agent and its database.",
                 change->member);
    if (change->kind == ADOPT)
        ctl_line(&out, 2, "%s is adopted. Next: gtmctl replication preflight %s", ctl->argv[0],
                 ctl->argv[0]);
    if (change->kind == MAINTENANCE_ON)
        ctl_line(&out, 2, "Afterwards: gtmctl replication maintenance %s%s%s off", ctl->argv[0],
                 change->member != NULL ? " " : "", change->member != NULL ? change->member : "");
    return ctl_put(&out);
}

static int follow_change(struct ctl *ctl, const struct member_change *change)
{
    uint64_t began_ms = ctl_now_ms(), reported_ms = 0;
    char reported[512] = "";

    for (;;) {
        struct gtm_json *root = NULL;
        struct gtm_buf waits = {0};
        ctl_sleep_ms(POLL_MS);
        int rc = ctl_get(ctl, ctl_path("/api/v1/groups/%s", ctl->argv[0]), &root);
        const struct gtm_json *group = gtm_json_get(root, "item");
        uint64_t waited_ms = ctl_now_ms() - began_ms;
        bool late = ctl->timeout_given && waited_ms >= ctl->timeout_ms;
        if (rc == CTL_OK)
            rc = check_progress(change, group, &waits);
        const char *text = waits.data != NULL ? waits.data : "";
        if (rc == CTL_OK) {
            if (!ctl_machine(ctl))
                rc = show_done(ctl, change, group);
            else if (change->kind < ADD) /* the others have shown their change */
                rc = ctl_show_machine(ctl, root);
        } else if (rc == CTL_CONFLICT) {
            ctl_error("the change was cancelled in the meantime: gtmctl replication show %s",
                      ctl->argv[0]);
        } else if (rc != CTL_RUNNING) {
            ctl_hint("The change continues without gtmctl: gtmctl replication show %s",
                     ctl->argv[0]);
        } else if (late) {
            ctl_error("the change is still in progress (--timeout has expired): %s", text);
        } else if (waited_ms - reported_ms >= REPORT_EVERY_MS &&
                   strncmp(reported, text, sizeof(reported) - 1) != 0) {
            ctl_hint("%s", text);
            snprintf(reported, sizeof(reported), "%s", text);
            reported_ms = waited_ms;
        }
        gtm_buf_fini(&waits);
        gtm_json_free(root);
        if (rc != CTL_RUNNING || late)
            return rc;
    }
}

int ctl_await_whole(struct ctl *ctl)
{
    return follow_change(ctl, &(struct member_change){.kind = ADOPT});
}

/* seen: the dry run, whose epoch goes along; NULL: this is the dry run. */
static int send_request(struct ctl *ctl, const struct member_change *change,
                        const struct gtm_json *seen, struct gtm_json **ret_root)
{
    struct gtm_json *body = ctl_order_body(ctl, NULL);

    if (change->member != NULL)
        gtm_json_add_str(body, "member", change->member);
    if (change->kind == DISMISS)
        gtm_json_add_str(body, "folder", change->folder);
    else if (change->kind != REBUILD)
        gtm_json_add_bool(body, "maintenance", change->kind == MAINTENANCE_ON);
    if (seen != NULL)
        gtm_json_add_i64(body, "epoch", gtm_json_i64(seen, "epoch", 0));
    return ctl_post_change(ctl, ctl_path("/api/v1/groups/%s/%s", ctl->argv[0], ctl->command->verb),
                           body, seen == NULL, ret_root);
}

static void print_request(const struct ctl *ctl, struct gtm_buf *out, const struct gtm_json *item)
{
    ctl_line(out, 2, "%s", gtm_json_str(item, "means", "?"));
    gtm_buf_adds(out, ctl->dry_run ? "(dry run: nothing was changed)\n"
                                   : "(requested, without waiting for the result)\n");
}

static int run_change(struct ctl *ctl, struct member_change *change)
{
    struct gtm_json *dry = NULL, *root = NULL;
    int rc = send_request(ctl, change, NULL, &dry);

    if (rc == CTL_OK && ctl->dry_run) {
        rc = ctl_print(ctl, dry, print_request);
    } else if (rc == CTL_OK) {
        ctl_hint("%s", gtm_json_str(gtm_json_get(dry, "item"), "means", "?"));
        rc = ctl_confirm(ctl);
        if (rc == CTL_OK)
            rc = send_request(ctl, change, gtm_json_get(dry, "item"), &root);
        change->voters_stay = flag(gtm_json_get(root, "item"), "voters_stay");
        change->rebuild = gtm_json_i64(gtm_json_get(root, "item"), "rebuild", INT64_MAX);
        if (rc == CTL_OK)
            rc = ctl->no_wait ? ctl_print(ctl, root, print_request) : follow_change(ctl, change);
    }
    gtm_json_free(dry);
    gtm_json_free(root);
    return rc;
}

int ctl_replication_maintenance(struct ctl *ctl)
{
    const char *word = ctl->argv[ctl->argc - 1];
    bool on = strcmp(word, "on") == 0;

    if (!on && strcmp(word, "off") != 0)
        return ctl_fail(CTL_USAGE, "the last argument must be on or off, not '%s'", word);
    return run_change(ctl, &(struct member_change){.kind = on ? MAINTENANCE_ON : MAINTENANCE_OFF,
                                                   .member = ctl->argc > 2 ? ctl->argv[1] : NULL});
}

int ctl_replication_rebuild(struct ctl *ctl)
{
    return run_change(ctl, &(struct member_change){.kind = REBUILD, .member = ctl->argv[1]});
}

int ctl_replication_dismiss_rows(struct ctl *ctl)
{
    return run_change(ctl, &(struct member_change){
                               .kind = DISMISS, .member = ctl->argv[1], .folder = ctl->argv[2]});
}

/* ---- members change through the operator's file, so that it matches the cluster ---- */

/* absent: the side, "before" or "after", that lacks the member. */
static int check_diff(const struct ctl *ctl, const struct gtm_json *diff, const char *absent)
{
    const struct gtm_json *objects = gtm_json_get(diff, "objects"),
                          *group = gtm_json_first(objects);
    const struct gtm_json *fields = gtm_json_get(group, "fields"), *field = gtm_json_first(fields);
    char path[CTL_NAME_BYTES];

    snprintf(path, sizeof(path), "members/%s", ctl->argv[1]);
    if (gtm_json_count(objects) == 1 && gtm_json_count(fields) == 1 &&
        gtm_json_count(gtm_json_get(diff, "files")) == 0 && ctl_has(group, "kind", "groups") &&
        ctl_has(group, "name", ctl->argv[0]) && ctl_has(field, "path", path) &&
        ctl_has(field, absent, ""))
        return CTL_OK;
    ctl_error("nothing was changed: %s must differ from the active configuration only in that %s "
              "%s the member %s",
              ctl->file, ctl->argv[0], strcmp(absent, "before") == 0 ? "gains" : "loses",
              ctl->argv[1]);
    ctl_hint("Edit the file accordingly, and check it with: gtmctl diff -f %s. For other changes, "
             "use gtmctl apply FILE.",
             ctl->file);
    return CTL_BLOCKED;
}

static int may_add(struct ctl *ctl, const struct ctl_proposal *what)
{
    return check_diff(ctl, gtm_json_get(what->item, "diff"), "before");
}

/* Returns why the group still needs the member, or NULL. */
static const char *why_needed(const struct gtm_json *group, const char *name)
{
    int64_t others = 0;

    EACH_ITEM(m, gtm_json_get(group, "members"))
        others += !ctl_has(m, "name", name) && flag(m, "connected") &&
                  ctl_has(m, "stream", "streaming") && !flag(m, "async") && !flag(m, "leaving") &&
                  !flag(m, "maintenance") && !flag(m, "rebuilding");
    if (ctl_has(group, "writer", name))
        return "it is the primary: switch it over first";
    if (!ctl_has(group, "operation", ""))
        return "an operation is running on the database cluster: wait until it ends";
    if (flag(ctl_named(gtm_json_get(group, "members"), name), "voter") &&
        others < gtm_json_i64(group, "acks", 0))
        return "too few other members could replace it as a synchronous standby: add one, or bring "
               "one back";
    return NULL;
}

static int may_remove(struct ctl *ctl, const struct ctl_proposal *what)
{
    struct gtm_json *root = NULL;
    int rc = check_diff(ctl, gtm_json_get(what->item, "diff"), "after");

    if (rc == CTL_OK)
        rc = ctl_get(ctl, ctl_path("/api/v1/groups/%s", ctl->argv[0]), &root);
    const char *why = rc == CTL_OK ? why_needed(gtm_json_get(root, "item"), ctl->argv[1]) : NULL;
    if (why != NULL)
        ctl_error("%s was not removed, because %s", ctl->argv[1], why);
    gtm_json_free(root);
    return why != NULL ? CTL_BLOCKED : rc;
}

static int change_members(struct ctl *ctl, const struct member_change *change)
{
    if (ctl->file == NULL)
        return ctl_fail(
            CTL_USAGE, "members are part of the configuration: edit your file, and name it with -f "
                       "cluster.yaml");
    int rc = ctl_apply_if(ctl, NULL, change->kind == ADD ? may_add : may_remove);
    return rc != CTL_OK || ctl->dry_run || ctl->no_wait ? rc : follow_change(ctl, change);
}

int ctl_replication_add_member(struct ctl *ctl)
{
    return change_members(ctl, &(struct member_change){.kind = ADD, .member = ctl->argv[1]});
}

int ctl_replication_remove_member(struct ctl *ctl)
{
    return change_members(ctl, &(struct member_change){.kind = REMOVE, .member = ctl->argv[1]});
}
