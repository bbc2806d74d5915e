/* SPDX-License-Identifier: Apache-2.0
 *
 * See move_plan.h.
 */
#include "gtm/ctl/failover/move_plan.h"

#include "gtm/ctl/reply.h"

static const struct ctl_column gate_columns[] = {{"CHECK", "name", CTL_COL_TEXT, false, false},
                                                 {"STATE", "state", CTL_COL_WORD, false, false},
                                                 {"WHY", "text", CTL_COL_LINE, false, false},
                                                 {0}};

void ctl_add_move_gates(const struct ctl *ctl, struct gtm_buf *out, const struct gtm_json *plan)
{
    ctl_table(ctl, out, gtm_json_get(plan, "gates"), gate_columns);
}

void ctl_add_move_forecast(struct gtm_buf *out, const struct gtm_json *plan)
{
    const struct gtm_json *forecast = gtm_json_get(plan, "forecast");
    const char *to = gtm_json_str(plan, "to", NULL);
    const char *loses = gtm_json_str(forecast, "loses", NULL);
    double bytes = gtm_json_num(forecast, "loss_bytes", -1);
    double loss_s = gtm_json_num(forecast, "loss_seconds", -1);
    double outage_s = gtm_json_num(plan, "outage_so_far_seconds", -1);
    char text[CTL_AGE_BYTES];

    if (outage_s >= 0)
        ctl_line(out, 2, "Writes have been unavailable for about %s.", ctl_took(outage_s, text));
    bool undoes = ctl_has(plan, "kind", "undo");
    ctl_line(out, 2, "%s %s of %s from %s to %s%s", undoes ? "An" : "A",
             gtm_json_str(plan, "kind", "?"), gtm_json_str(plan, "group", "?"),
             gtm_json_str(plan, "from", "nobody"), to != NULL ? to : "nobody",
             to != NULL ? ":" : ": no forecast");
    if (to == NULL)
        return;
    ctl_line(out, 8, "  time: about %s until %s accepts writes",
             ctl_took(gtm_json_num(forecast, "outage_seconds", -1), text), to);
    if (loses != NULL)
        ctl_line(out, 8, "  loss: %s", loses);
    if (undoes)
        ctl_line(out, 8, "        These are THE ACKNOWLEDGED WRITES OF THE LAST %s.",
                 ctl_took(loss_s, text));
    else if (loses != NULL && gtm_json_bool(forecast, "keeps_all_else", false))
        ctl_line(out, 8, "        %s",
                 gtm_json_bool(forecast, "may_use_rpo", false)
                     ? "Up to targets.rpo of writes is lost too, unless all the data that the new "
                       "primary needs can be read."
                 : gtm_json_bool(forecast, "lossless", false)
                     ? "Every acknowledged write is kept."
                     : "Every other acknowledged write is kept.");
    else if (gtm_json_bool(forecast, "lossless", false))
        ctl_line(out, 8, "  loss: none, %s",
                 gtm_json_bool(forecast, "may_use_rpo", false)
                     ? "if all the data that the new primary needs can be read; otherwise up to "
                       "targets.rpo"
                     : "every acknowledged write is kept");
    else if (loss_s >= 0)
        ctl_line(out, 8,
                 "  loss: ACKNOWLEDGED WRITES MAY BE LOST: at most those of the primary's last %s",
                 ctl_took(loss_s, text));
    else if (bytes < 0)
        ctl_line(out, 8, "  loss: ACKNOWLEDGED WRITES MAY BE LOST; how many is unknown");
    else
        ctl_line(out, 8,
                 "  loss: ACKNOWLEDGED WRITES MAY BE LOST: %s at the primary's last report, and "
                 "any written since",
                 ctl_size(bytes, text));
    if (gtm_json_bool(plan, "unfenced", false))
        ctl_line(out, 8,
                 "  risk: TWO PRIMARIES (split brain), unless you have verified that %s is off",
                 gtm_json_str(plan, "from", "?"));
    if (gtm_json_str(plan, "plan_hash", NULL) != NULL)
        ctl_line(out, 8, "  plan: %s", ctl_text(plan, "plan_hash"));
}

void ctl_add_move_approval(struct gtm_buf *out, const struct gtm_json *plan)
{
    ctl_line(out, 4, "  gtmctl operation approve %s --plan %s%s",
             gtm_json_str(plan, "approves", "?"), gtm_json_str(plan, "plan_hash", "?"),
             gtm_json_bool(plan, "accepts_loss", false) ? " --accept-loss" : "");
}
