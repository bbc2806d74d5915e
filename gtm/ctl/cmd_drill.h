/* SPDX-License-Identifier: Apache-2.0
 *
 * The commands of the noun drill (cmd_drill.c, cmd_drill_report.c). All return an exit code. One
 * thread.
 */
#ifndef GTM_CTL_CMD_DRILL_H
#define GTM_CTL_CMD_DRILL_H

#include "gtm/ctl/order.h"

int ctl_drill_list(struct ctl *ctl);
int ctl_drill_calendar(struct ctl *ctl);
int ctl_drill_show(struct ctl *ctl);
int ctl_drill_run(struct ctl *ctl);
int ctl_drill_abort(struct ctl *ctl);
int ctl_drill_report(struct ctl *ctl);
int ctl_drill_note(struct ctl *ctl);
int ctl_drill_sign(struct ctl *ctl);

/* Prints the envelope of a report in the form that was asked for. changed: as ctl_drill_draw. */
int ctl_drill_put(const struct ctl *ctl, const struct gtm_json *root, bool changed);
/* Asks for it first. ret_outcome is for drill run, which prints only a summary of a pass as a
 * table; it stays as it is while the run goes on. Others give NULL. */
int ctl_drill_print(struct ctl *ctl, const char *id, char ret_outcome[CTL_AGE_BYTES]);

#endif
