/* SPDX-License-Identifier: Apache-2.0
 *
 * gtmctl failover, switchover, undo run and operation approve. Each shows the plan, asks for a
 * confirmation, and follows the operation.
 */
#include "gtm/ctl/client.h"
#include "gtm/ctl/commands.h"
#include "gtm/ctl/failover/move_plan.h"
#include "gtm/ctl/operations/follow.h"
#include "gtm/ctl/order.h"
#include "gtm/ctl/say.h"

#include <stdio.h>
#include <string.h>

static const struct ctl_column step_columns[] = {
    {"STEP", "name", CTL_COL_TEXT, false, false},
    {"ESTIMATE", "forecast_seconds", CTL_COL_TOOK, false, true},
    {"DOES", "does", CTL_COL_LINE, false, false},
    {0}};

static bool is_blocked(const struct gtm_json *plan)
{
    return gtm_json_first(gtm_json_get(plan, "blocked_by")) != NULL;
}

static void print_plan(const struct ctl *ctl, struct gtm_buf *out, const struct gtm_json *plan)
{
    ctl_add_move_gates(ctl, out, plan);
    gtm_buf_addc(out, '\n');
    if (gtm_json_count(gtm_json_get(plan, "steps")) > 0) {
        ctl_table(ctl, out, gtm_json_get(plan, "steps"), step_columns);
        gtm_buf_addc(out, '\n');
    }
    ctl_add_move_forecast(out, plan);
    gtm_buf_adds(out, "(dry run: nothing was changed)\n");
}

/* seen: the plan of the dry run; NULL: this is the dry run. Its epoch is sent along, so that a yes
 * never moves a primary that was promoted during the prompt. */
static int send_move(struct ctl *ctl, const struct gtm_json *seen, struct gtm_json **ret_root)
{
    struct gtm_json *body = ctl_order_body(ctl, NULL);
    /* With --yes nobody has read the plan. */
    const char *hash = ctl->yes ? ctl->plan : gtm_json_str(seen, "plan_hash", ctl->plan);

    if (hash != NULL)
        gtm_json_add_str(body, "plan", hash);
    if (ctl->target != NULL)
        gtm_json_add_str(body, "to", ctl->target);
    if (ctl->force)
        gtm_json_add_bool(body, "force", true);
    /* An operator who confirmed "loss: none" has accepted no loss. */
    const struct gtm_json *forecast = gtm_json_get(seen, "forecast");
    if (ctl->accept_loss &&
        !gtm_json_bool(forecast, "keeps_all_else", gtm_json_bool(forecast, "lossless", false)))
        gtm_json_add_bool(body, "accept_loss", true);
    if (seen != NULL)
        gtm_json_add_i64(body, "epoch", gtm_json_i64(seen, "epoch", 0));
    bool undoes = strcmp(ctl->command->noun, "undo") == 0;
    if (undoes)
        gtm_json_add_str(body, "before", ctl->from);
    const char *id = gtm_json_str(seen, "approves", ctl->argv[0]);
    char *path = strcmp(ctl->command->verb, "approve") == 0
                     ? ctl_path("/api/v1/operations/%s/approve", id)
                 : undoes ? ctl_path("/api/v1/groups/%s/undo/run", ctl->argv[0])
                          : ctl_path("/api/v1/groups/%s/%s", ctl->argv[0], ctl->command->noun);
    return ctl_post_change(ctl, path, body, seen == NULL, ret_root);
}

static void print_forecast(const struct gtm_json *plan)
{
    struct gtm_buf out = {0};

    ctl_add_move_forecast(&out, plan);
    ctl_put_stderr(&out);
}

/* Prints the plan again, after it has changed during the prompt. */
static void print_new_plan(struct ctl *ctl)
{
    struct gtm_json *dry = NULL;

    if (send_move(ctl, NULL, &dry) == CTL_OK)
        print_forecast(gtm_json_get(dry, "item"));
    gtm_json_free(dry);
}

static int confirm_and_run(struct ctl *ctl, const struct gtm_json *plan)
{
    struct gtm_json *root = NULL;

    print_forecast(plan);
    ctl_tell_gates(gtm_json_get(plan, "gates"));
    int rc = ctl_confirm(ctl);
    if (rc == CTL_OK)
        rc = send_move(ctl, plan, &root);
    if (rc == CTL_BLOCKED && gtm_json_str(plan, "plan_hash", NULL) != NULL)
        print_new_plan(ctl);
    if (rc == CTL_UNREACHABLE)
        ctl_hint("The operation may have started anyway. To check, run on any node: gtmctl "
                 "operation list");
    if (rc == CTL_OK)
        rc = ctl_operation_follow(ctl, gtm_json_str(gtm_json_get(root, "item"), "operation", "?"),
                                  "DONE");
    gtm_json_free(root);
    return rc;
}

int ctl_move_run(struct ctl *ctl)
{
    struct gtm_json *dry = NULL;
    int rc = send_move(ctl, NULL, &dry);
    const struct gtm_json *plan = gtm_json_get(dry, "item");

    if (rc == CTL_OK && ctl->dry_run)
        rc = ctl_print(ctl, dry, print_plan);
    if (rc == CTL_OK && is_blocked(plan)) {
        fflush(stdout);
        ctl_error("the %s of %s %s", gtm_json_str(plan, "kind", "?"),
                  gtm_json_str(plan, "group", "?"),
                  ctl->dry_run ? "would be blocked" : "is blocked; nothing was changed");
        ctl_tell_gates(gtm_json_get(plan, "gates"));
        if (ctl->plan != NULL && !ctl->dry_run)
            print_forecast(plan);
        rc = CTL_BLOCKED;
    }
    if (rc == CTL_OK && !ctl->dry_run)
        rc = confirm_and_run(ctl, plan);
    gtm_json_free(dry);
    return rc;
}

void ctl_print_failover_why(const struct ctl *ctl, struct gtm_buf *out, const struct gtm_json *plan)
{
    const struct gtm_json *approval = gtm_json_get(plan, "plan");
    struct gtm_buf names = {0};

    ctl_line(out, 2, "An automatic failover of %s %s%s.", gtm_json_str(plan, "group", "?"),
             is_blocked(plan) ? "would not start now; it is blocked by: "
                              : "is due now: no safety check blocks it",
             ctl_join(&names, gtm_json_get(plan, "blocked_by")));
    gtm_buf_fini(&names);
    gtm_buf_addc(out, '\n');
    ctl_add_move_gates(ctl, out, plan);
    gtm_buf_addc(out, '\n');
    ctl_add_move_forecast(out, plan);
    ctl_line(out, 2, "a failover now needs: %s", gtm_json_str(plan, "failover_needs", "?"));
    if (approval != NULL) {
        gtm_buf_adds(out, "\n"
                          "The failover is waiting for an approval. To approve or decline it:\n");
        ctl_add_move_approval(out, approval);
        ctl_line(out, 4, "  gtmctl operation abort %s", gtm_json_str(approval, "approves", "?"));
    }
}
