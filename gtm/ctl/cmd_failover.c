/* SPDX-License-Identifier: Apache-2.0
 *
 * gtmctl failover and switchover: the plan, the question, and the operation to its end.
 */
#include "gtm/ctl/client.h"
#include "gtm/ctl/commands.h"
#include "gtm/ctl/follow.h"
#include "gtm/ctl/order.h"
#include "gtm/ctl/say.h"

#include <stdio.h>

#define COUNT(columns) (sizeof(columns) / sizeof((columns)[0]))

static const struct ctl_column gate_columns[] = {
    {"GATE", "name", CTL_COL_TEXT, false, false},
    {"STATE", "state", CTL_COL_WORD, false, false},
    {"WHY", "text", CTL_COL_LINE, false, false},
};
static const struct ctl_column step_columns[] = {
    {"STEP", "name", CTL_COL_TEXT, false, false},
    {"ABOUT", "forecast_seconds", CTL_COL_TOOK, false, true},
    {"DOES", "does", CTL_COL_LINE, false, false},
};

static bool is_blocked(const struct gtm_json *plan)
{
    return gtm_json_first(gtm_json_get(plan, "blocked_by")) != NULL;
}

void ctl_add_forecast(struct gtm_buf *out, const struct gtm_json *plan)
{
    const struct gtm_json *forecast = gtm_json_get(plan, "forecast");
    const char *to = gtm_json_str(plan, "to", NULL);
    double bytes = gtm_json_num(forecast, "loss_bytes", -1);
    char text[CTL_AGE_BYTES];

    ctl_line(out, 2, "A %s of %s from %s to %s%s", gtm_json_str(plan, "kind", "?"),
             gtm_json_str(plan, "group", "?"), gtm_json_str(plan, "from", "nobody"),
             to != NULL ? to : "nobody", to != NULL ? ":" : ": no forecast");
    if (to == NULL)
        return;
    ctl_line(out, 8, "  time: about %s until %s takes writes",
             ctl_took(gtm_json_num(forecast, "outage_seconds", -1), text), to);
    if (gtm_json_bool(forecast, "lossless", false))
        ctl_line(out, 8, "  loss: none, every acknowledged write is kept");
    else if (bytes < 0)
        ctl_line(out, 8, "  loss: ACKNOWLEDGED WRITES MAY BE LOST; how many is unknown");
    else
        ctl_line(out, 8,
                 "  loss: ACKNOWLEDGED WRITES MAY BE LOST: %s at the primary's last report, and "
                 "whatever came since",
                 ctl_size(bytes, text));
}

static int show_plan(const struct ctl *ctl, const struct gtm_json *plan)
{
    struct gtm_buf out = {0};

    ctl_table(ctl, &out, gtm_json_get(plan, "gates"), gate_columns, COUNT(gate_columns));
    gtm_buf_addc(&out, '\n');
    if (gtm_json_count(gtm_json_get(plan, "steps")) > 0) {
        ctl_table(ctl, &out, gtm_json_get(plan, "steps"), step_columns, COUNT(step_columns));
        gtm_buf_addc(&out, '\n');
    }
    ctl_add_forecast(&out, plan);
    gtm_buf_adds(&out, "(dry run: nothing was changed)\n");
    return ctl_put(&out);
}

/* seen: the plan of the dry run; NULL: this is the dry run. Its epoch goes along, so that a yes
 * never moves a primary that came while the question stood. */
static int send_move(struct ctl *ctl, const struct gtm_json *seen, struct gtm_json **ret_root)
{
    struct gtm_json *body = ctl_order_body(ctl, NULL);

    if (ctl->target != NULL)
        gtm_json_add_str(body, "to", ctl->target);
    if (ctl->force)
        gtm_json_add_bool(body, "force", true);
    /* Who said yes to "loss: none" has accepted none. */
    if (ctl->accept_loss && !gtm_json_bool(gtm_json_get(seen, "forecast"), "lossless", false))
        gtm_json_add_bool(body, "accept_loss", true);
    if (seen != NULL)
        gtm_json_add_i64(body, "epoch", gtm_json_i64(seen, "epoch", 0));
    return ctl_post(ctl,
                    ctl_path("/api/v1/groups/%s/%s?dryRun=%s", ctl->argv[0], ctl->command->noun,
                             seen == NULL ? "true" : "false"),
                    body, ret_root);
}

static int run(struct ctl *ctl, const struct gtm_json *plan)
{
    struct gtm_json *root = NULL;
    struct gtm_buf out = {0};

    ctl_add_forecast(&out, plan);
    fputs(out.data != NULL ? out.data : "", stderr);
    gtm_buf_fini(&out);
    ctl_tell_gates(gtm_json_get(plan, "gates"));
    int rc = ctl_confirm(ctl);
    if (rc == CTL_OK)
        rc = send_move(ctl, plan, &root);
    if (rc == CTL_UNREACHABLE)
        ctl_hint("It may have begun all the same. On any node: gtmctl operation list");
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
        rc = ctl_machine(ctl) ? ctl_show_machine(ctl, dry) : show_plan(ctl, plan);
    if (rc == CTL_OK && is_blocked(plan)) {
        fflush(stdout);
        ctl_error("the %s of %s %s", ctl->command->noun, ctl->argv[0],
                  ctl->dry_run ? "would be blocked" : "is blocked; nothing was changed");
        ctl_tell_gates(gtm_json_get(plan, "gates"));
        rc = CTL_BLOCKED;
    }
    if (rc == CTL_OK && !ctl->dry_run)
        rc = run(ctl, plan);
    gtm_json_free(dry);
    return rc;
}

static int show_why(const struct ctl *ctl, const struct gtm_json *plan)
{
    struct gtm_buf out = {0}, names = {0};

    ctl_line(&out, 2, "An automatic failover of %s %s%s.", gtm_json_str(plan, "group", "?"),
             is_blocked(plan) ? "does not begin now; it is held by: "
                              : "is due now: no gate holds it",
             ctl_join(&names, gtm_json_get(plan, "blocked_by")));
    gtm_buf_fini(&names);
    gtm_buf_addc(&out, '\n');
    ctl_table(ctl, &out, gtm_json_get(plan, "gates"), gate_columns, COUNT(gate_columns));
    gtm_buf_addc(&out, '\n');
    ctl_add_forecast(&out, plan);
    ctl_line(&out, 2, "a failover now needs: %s", gtm_json_str(plan, "failover_needs", "?"));
    return ctl_put(&out);
}

int ctl_failover_why(struct ctl *ctl)
{
    struct gtm_json *root = NULL;
    int rc = ctl_get(ctl, ctl_path("/api/v1/groups/%s/why", ctl->argv[0]), &root);

    if (rc == CTL_OK)
        rc = ctl_machine(ctl) ? ctl_show_machine(ctl, root)
                              : show_why(ctl, gtm_json_get(root, "item"));
    gtm_json_free(root);
    return rc;
}
