/* SPDX-License-Identifier: Apache-2.0
 *
 * gtmctl replication restart: the standbys one at a time, a switchover, and the former primary. The
 * command keeps no state. Each step is safe by itself, and the members say whether they still need
 * a restart, so it can be interrupted and repeated.
 */
#include "gtm/ctl/client.h"
#include "gtm/ctl/commands.h"
#include "gtm/ctl/failover/switchover.h"
#include "gtm/ctl/order.h"
#include "gtm/ctl/reply.h"
#include "gtm/ctl/say.h"
#include "gtm/ctl/show.h"
#include "replication/core/kinds.h"

#include <string.h>

#define REFUSED_MS 15000u  /* the member before may need a moment to count as caught up */
#define BEGIN_MS   130000u /* an agent drops a request that it could not act on for two minutes */
#define REPORT_MS  10000u

static int get_group(struct ctl *ctl, struct gtm_json **root)
{
    gtm_json_free(*root);
    *root = NULL;
    return ctl_get(ctl, ctl_path("/api/v1/groups/%s", ctl->argv[0]), root);
}

static int64_t process_of(const struct gtm_json *member)
{
    return gtm_json_i64(member, "process", 0);
}

/* A delayed member receives nothing after a restart until it has replayed what it has. */
static bool is_back(const struct gtm_json *group, const struct gtm_json *m)
{
    if (ctl_has(group, "writer", gtm_json_str(m, "name", "?")))
        return ctl_has(m, "role", "primary") && gtm_json_bool(group, "settled", false);
    return ctl_has(m, "role", "standby") && !gtm_json_bool(m, "stopping", false) &&
           (gtm_json_type(gtm_json_get(m, "delay")) == GTM_JSON_OBJECT ||
            (ctl_has(m, "stream", "streaming") && gtm_json_bool(m, "connected", false) &&
             gtm_json_num(m, "flush_lag_seconds", 1) < 1));
}

/* Waits until the member serves again, with another process than `old` unless that is 0. *root is
 * the group by then. */
static int await_member(struct ctl *ctl, const char *name, int64_t old, struct gtm_json **root)
{
    for (uint64_t began_ms = ctl_now_ms(), reported_ms = began_ms;; ctl_poll_pause()) {
        int rc = get_group(ctl, root);
        const struct gtm_json *group = gtm_json_get(*root, "item");
        const struct gtm_json *m = ctl_named(gtm_json_get(group, "members"), name);
        const char *error = ctl_text(m, "trouble");
        uint64_t waited_ms = ctl_now_ms() - began_ms;
        bool unchanged = old != 0 && process_of(m) == old;
        if (rc != CTL_OK || (!unchanged && is_back(group, m)))
            return rc;
        bool failed = m == NULL || strncmp(error, "restart: ", strlen("restart: ")) == 0 ||
                      (waited_ms > REPORT_MS && ctl_has(m, "role", "stopped") &&
                       strstr(error, "the server ended: ") != NULL) ||
                      (unchanged && waited_ms > BEGIN_MS && ctl_has(m, "doing", ""));
        if (failed || (ctl->timeout_given && waited_ms >= ctl->timeout_ms)) {
            ctl_error("%s %s%s%s", name,
                      failed ? "was not restarted" : "is not back yet (--timeout has expired)",
                      error[0] ? ": " : "", error);
            return failed ? CTL_FAILED : CTL_RUNNING;
        }
        if (ctl_now_ms() - reported_ms >= REPORT_MS) {
            ctl_hint("waiting for %s, whose role is %s%s%s", name, gtm_json_str(m, "role", "?"),
                     error[0] ? ": " : "", error);
            reported_ms = ctl_now_ms();
        }
    }
}

static int send_restart(struct ctl *ctl, const struct gtm_json *group, const char *name,
                        bool dry_run, struct gtm_json **ret_root)
{
    struct gtm_json *body = ctl_order_body(&(struct ctl){.reason = ctl->reason}, NULL);

    gtm_json_add_str(body, "member", name);
    gtm_json_add_i64(body, "epoch", gtm_json_i64(group, "epoch", 0));
    return ctl_post_change(ctl, ctl_path("/api/v1/groups/%s/restart", ctl->argv[0]), body, dry_run,
                           ret_root);
}

/* `group` has the epoch in which the caller saw the member's role. */
static int restart_member(struct ctl *ctl, const struct gtm_json *group, const char *name)
{
    struct gtm_json *reply = NULL, *now = NULL;
    uint64_t end_ms = ctl_now_ms() + (ctl->dry_run ? 0 : REFUSED_MS);
    char muted[8];

    ctl_keep_errors(muted, sizeof(muted));
    while (ctl_now_ms() < end_ms && send_restart(ctl, group, name, true, NULL) == CTL_BLOCKED)
        ctl_poll_pause();
    ctl_keep_errors(NULL, 0);
    int rc = get_group(ctl, &now);
    int64_t old = process_of(ctl_named(gtm_json_get(gtm_json_get(now, "item"), "members"), name));
    if (rc == CTL_OK)
        rc = send_restart(ctl, group, name, ctl->dry_run, &reply);
    if (rc == CTL_OK)
        ctl_progress(ctl, "%s: %s", ctl->argv[0],
                     gtm_json_str(gtm_json_get(reply, "item"), "means", "?"));
    if (rc == CTL_OK && !ctl->dry_run)
        rc = await_member(ctl, name, old, &now);
    gtm_json_free(reply);
    gtm_json_free(now);
    return rc;
}

static bool is_due(const struct gtm_json *member, bool all)
{
    return !ctl_has(member, "holds", "log") && (all || !ctl_has(member, "needs_restart", ""));
}

static int restart_standbys(struct ctl *ctl, const struct gtm_json *group, bool all)
{
    int rc = CTL_OK;

    for (const struct gtm_json *m = gtm_json_first(gtm_json_get(group, "members"));
         m != NULL && rc == CTL_OK; m = gtm_json_next(m))
        if (is_due(m, all) && !ctl_has(group, "named", gtm_json_str(m, "name", "?")))
            rc = restart_member(ctl, group, gtm_json_str(m, "name", "?"));
    return rc;
}

/* PostgreSQL's handover restarts the former primary anyway. */
static int restart_by_switchover(struct ctl *ctl, const struct gtm_json *group,
                                 const struct gtm_json *primary)
{
    const char *name = gtm_json_str(primary, "name", "?");
    struct gtm_json *now = NULL;
    int rc = ctl_switch_over(ctl, group, NULL, 0);

    if (rc == CTL_OK && !ctl->dry_run)
        rc = await_member(ctl, name, 0, &now);
    const struct gtm_json *after = gtm_json_get(now, "item");
    if (rc == CTL_OK && !ctl->dry_run &&
        process_of(ctl_named(gtm_json_get(after, "members"), name)) == process_of(primary))
        rc = restart_member(ctl, after, name);
    else if (rc == CTL_OK)
        ctl_progress(ctl, "%s: %s is restarted as a standby", ctl->argv[0], name);
    if (rc == CTL_OK && !ctl->dry_run)
        ctl_progress(ctl, "To move the primary back: gtmctl switchover run %s --to %s",
                     ctl->argv[0], name);
    gtm_json_free(now);
    return rc;
}

/* No standby can start with a lower limit than its primary has. So after the primary's restart, the
 * standbys need another. Their first one has raised whatever else the primary raises. */
static int restart_all(struct ctl *ctl, const struct gtm_json *group)
{
    const struct gtm_json *primary =
        ctl_named(gtm_json_get(group, "members"), ctl_text(group, "named"));
    bool any = false;

    EACH_ITEM(m, gtm_json_get(group, "members"))
        any |= is_due(m, false);
    bool all = ctl->record.all || !any;
    int rc = restart_standbys(ctl, group, all);
    if (rc != CTL_OK || !is_due(primary, all))
        return rc;
    if (ctl_has(primary, "lowers_limits", ""))
        return restart_by_switchover(ctl, group, primary);
    ctl_progress(ctl, "%s: PostgreSQL lowers %s only on a primary, so there is no switchover",
                 ctl->argv[0], ctl_text(primary, "lowers_limits"));
    rc = restart_member(ctl, group, gtm_json_str(primary, "name", "?"));
    return rc == CTL_OK ? restart_standbys(ctl, group, true) : rc;
}

/* Such a member cannot say that it needs a restart, so it has been left out. */
static int refuse_unknown(const struct ctl *ctl, const struct gtm_json *group)
{
    EACH_ITEM(m, gtm_json_get(group, "members"))
        if (is_due(m, true) && process_of(m) == 0 && !ctl_has(m, "role", "stopped") &&
            !ctl_has(m, "role", "empty"))
            return ctl_fail(CTL_BLOCKED,
                            "%s may still need a restart, since its agent is silent: gtmctl "
                            "replication show %s",
                            gtm_json_str(m, "name", "?"), ctl->argv[0]);
    return CTL_OK;
}

/* A step of an interrupted command may still be under way. Without the primary's report, it would
 * seem that no member needs a restart, which restarts them all. */
static int get_idle_group(struct ctl *ctl, struct gtm_json **root)
{
    for (uint64_t end_ms = ctl_now_ms() + REFUSED_MS;; ctl_poll_pause()) {
        int rc = get_group(ctl, root);
        const struct gtm_json *group = gtm_json_get(*root, "item");
        const struct gtm_json *primary =
            ctl_named(gtm_json_get(group, "members"), ctl_text(group, "writer"));
        enum repl_kind kind = repl_kind_find(ctl_text(group, "driver"));
        bool has_process = kind == REPL_KINDS || !repl_kind_traits[kind].managed;
        bool busy =
            !ctl_has(group, "operation", "") || (primary && has_process && !process_of(primary));
        EACH_ITEM(m, gtm_json_get(group, "members"))
            busy |= gtm_json_bool(m, "stopping", false) || ctl_has(m, "role", "starting") ||
                    ctl_has(m, "role", "stopped");
        if (!busy || ctl_now_ms() > end_ms)
            return rc;
    }
}

int ctl_replication_restart(struct ctl *ctl)
{
    struct gtm_json *root = NULL;
    bool dry_run = ctl->dry_run;
    int rc = get_idle_group(ctl, &root);
    const struct gtm_json *group = gtm_json_get(root, "item");

    if (rc == CTL_OK && ctl_has(group, "writer", ""))
        rc =
            ctl_fail(CTL_BLOCKED, "%s has no primary with an agent now: gtmctl replication show %s",
                     ctl->argv[0], ctl->argv[0]);
    if (rc == CTL_OK && (dry_run || !ctl->yes)) {
        ctl->dry_run = true;
        rc = restart_all(ctl, group);
        ctl->dry_run = dry_run;
        if (rc == CTL_OK)
            ctl_progress(ctl, "(%snothing was changed%s)", dry_run ? "dry run: " : "",
                         dry_run ? "" : " so far");
    }
    if (rc == CTL_OK && !dry_run && (rc = ctl_confirm(ctl)) == CTL_OK &&
        (rc = restart_all(ctl, group)) != CTL_OK)
        ctl_hint("To go on once that is resolved: gtmctl db restart %s", ctl->argv[0]);
    if (rc == CTL_OK)
        rc = refuse_unknown(ctl, group);
    if (rc == CTL_OK && ctl_machine(ctl) && (rc = get_group(ctl, &root)) == CTL_OK)
        rc = ctl_show_machine(ctl, root);
    gtm_json_free(root);
    return rc;
}
