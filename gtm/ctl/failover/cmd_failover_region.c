/* SPDX-License-Identifier: Apache-2.0
 *
 * gtmctl failover and failback with --region. Each shows the plan, asks for a confirmation, and
 * follows the operation to its end.
 */
#include "gtm/ctl/client.h"
#include "gtm/ctl/commands.h"
#include "gtm/ctl/failover/move_plan.h"
#include "gtm/ctl/operations/follow.h"
#include "gtm/ctl/order.h"
#include "gtm/ctl/reply.h"
#include "gtm/ctl/say.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

static bool has_state(const struct gtm_json *object, const char *state)
{
    return ctl_has(object, "state", state);
}

static void add_gates(struct gtm_buf *out, const struct gtm_json *plan, bool all)
{
    EACH_ITEM(g, gtm_json_get(plan, "gates"))
        if (all || !has_state(g, "ok"))
            ctl_line(out, 4, "  %-10s %s: %s", gtm_json_str(g, "state", "?"),
                     gtm_json_str(g, "name", "?"), ctl_text(g, "text"));
}

static void add_users(struct gtm_buf *out, const struct gtm_json *users)
{
    const char *order = gtm_json_str(users, "order", NULL);
    double over_s = gtm_json_num(users, "over_seconds", 0);
    char took[CTL_AGE_BYTES];

    if (order == NULL) {
        ctl_line(out, 4, "  users: no override changes");
        return;
    }
    ctl_line(out, 4, "  users: %s%s; serving endpoints: %" PRId64 " -> %" PRId64,
             strcmp(order, "drain") != 0 ? "return after the database clusters"
             : over_s > 0                ? "the region is degraded, and is drained over "
                                         : "the region is drained at once",
             over_s > 0 ? ctl_took(over_s, took) : "", gtm_json_i64(users, "serving_before", 0),
             gtm_json_i64(users, "serving_after", 0));
    ctl_order_effects(out, users);
}

/* all: also the gates that are open. Returns how many groups cannot move. */
static size_t add_plan(struct gtm_buf *out, const struct gtm_json *plan, bool all)
{
    const struct gtm_json *groups = gtm_json_get(plan, "groups");
    size_t held = 0;

    EACH_ITEM(g, groups) {
        held += has_state(g, "blocked") || has_state(g, "stands");
        if (has_state(g, "due"))
            ctl_add_move_forecast(out, gtm_json_get(g, "plan"));
        else
            ctl_line(out, 2, "Database cluster %s (%s): %s", gtm_json_str(g, "group", "?"),
                     gtm_json_str(g, "state", "?"), ctl_text(g, "text"));
        add_gates(out, gtm_json_get(g, "plan"), all);
        gtm_buf_addc(out, '\n');
    }
    ctl_line(out, 2, "The %s of %s:", gtm_json_str(plan, "kind", "?"),
             gtm_json_str(plan, "region", "?"));
    ctl_line(out, 4, "  database clusters: %zu of %zu can move", gtm_json_count(groups) - held,
             gtm_json_count(groups));
    if (!ctl_has(plan, "plan", "lossless"))
        ctl_line(out, 4, "  loss: ACKNOWLEDGED WRITES MAY BE LOST, see above (plan %s)",
                 gtm_json_str(plan, "plan", "?"));
    add_users(out, gtm_json_get(plan, "users"));
    add_gates(out, plan, all);
    return held;
}

/* seen: the plan of the dry run, to whose risks the yes is bound; NULL: this is the dry run. */
static int send_move(struct ctl *ctl, const struct gtm_json *seen, struct gtm_json **ret_root)
{
    struct gtm_json *body = ctl_order_body(ctl, NULL);

    if (ctl->target != NULL)
        gtm_json_add_str(body, "to", ctl->target);
    if (ctl->force)
        gtm_json_add_bool(body, "force", true);
    if (ctl->accept_loss)
        gtm_json_add_bool(body, "accept_loss", true);
    gtm_json_add_str(body, "plan", gtm_json_str(seen, "plan", ctl->plan));
    return ctl_post_change(ctl, ctl_path("/api/v1/regions/%s/%s", ctl->region, ctl->command->noun),
                           body, seen == NULL, ret_root);
}

static int confirm_and_run(struct ctl *ctl, const struct gtm_json *plan)
{
    struct gtm_json *root = NULL;
    int rc = ctl_confirm(ctl);

    if (rc == CTL_OK)
        rc = send_move(ctl, plan, &root);
    if (rc == CTL_UNREACHABLE)
        ctl_hint("The operation may have started anyway. To check, run on any node: gtmctl "
                 "operation list");
    if (rc == CTL_OK)
        rc = ctl_operation_follow(ctl, gtm_json_str(gtm_json_get(root, "item"), "operation", "?"),
                                  "DONE");
    gtm_json_free(root);
    return rc;
}

static int show_and_run(struct ctl *ctl, const struct gtm_json *root, bool why)
{
    const struct gtm_json *plan = gtm_json_get(root, "item");
    bool only_shows = why || ctl->dry_run;
    struct gtm_buf out = {0};
    size_t held = add_plan(&out, plan, only_shows);
    int rc = CTL_OK;

    if (ctl->dry_run)
        gtm_buf_adds(&out, "(dry run: nothing was changed)\n");
    if (only_shows)
        rc = ctl_show_text(ctl, root, &out);
    else
        ctl_put_stderr(&out);
    if (rc != CTL_OK || why)
        return rc;
    bool blocked = gtm_json_first(gtm_json_get(plan, "blocked_by")) != NULL;
    if (!blocked && !(only_shows && held > 0))
        return only_shows ? CTL_OK : confirm_and_run(ctl, plan);
    fflush(stdout);
    return ctl_fail(CTL_BLOCKED, "the %s of %s %s", ctl->command->noun, ctl->region,
                    !blocked     ? "would move what it can, and then be blocked (PARKED)"
                    : only_shows ? "would be blocked"
                                 : "is blocked; nothing was changed");
}

int ctl_group_or_region(struct ctl *ctl)
{
    static const struct ctl_action why_group = {.route = "GET /api/v1/groups/{0}/why",
                                                .print = ctl_print_failover_why};
    bool why = strcmp(ctl->command->verb, "why") == 0;
    struct gtm_json *root = NULL;

    if ((ctl->argc > 0) == (ctl->region != NULL))
        return ctl_fail(CTL_USAGE, "%s %s takes either a GROUP or --region REGION",
                        ctl->command->noun, ctl->command->verb);
    if (ctl->region == NULL)
        return why ? ctl_perform(ctl, &why_group) : ctl_move_run(ctl);
    int rc = why ? ctl_get(ctl, ctl_path("/api/v1/regions/%s/why", ctl->region), &root)
                 : send_move(ctl, NULL, &root);
    if (rc == CTL_OK)
        rc = show_and_run(ctl, root, why);
    gtm_json_free(root);
    return rc;
}
