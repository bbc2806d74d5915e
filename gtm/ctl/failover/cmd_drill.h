/* SPDX-License-Identifier: Apache-2.0
 *
 * The commands of `gtmctl drill` (cmd_drill.c, cmd_drill_report.c). Each function returns an exit
 * code, and has printed the error unless that is CTL_OK. The handlers are called through the table
 * of commands (gtm/ctl/commands.h), with parsed options. Main thread.
 */
#ifndef GTM_CTL_FAILOVER_CMD_DRILL_H
#define GTM_CTL_FAILOVER_CMD_DRILL_H

#include "gtm/ctl/order.h"

/* Prints one drill with its past runs. */
int ctl_drill_show(struct ctl *ctl);
/* Starts a drill after a precheck and, if it acts, a confirmation. Unless --no-wait is given, it
 * follows the run, and the exit code tells the outcome. */
int ctl_drill_run(struct ctl *ctl);
/* Aborts the running drill without a confirmation. */
int ctl_drill_abort(struct ctl *ctl);
/* These print a report (from gtmd or from --file), add a note to one, and sign one. */
int ctl_drill_report(struct ctl *ctl);
int ctl_drill_note(struct ctl *ctl);
int ctl_drill_sign(struct ctl *ctl);

/* Prints the report in an answer of the API, in the output format of ctl. `changed` is passed to
 * ctl_drill_render. */
int ctl_drill_print_report(const struct ctl *ctl, const struct gtm_json *root, bool changed);
/* Fetches the report of run `id`, and prints it. ret_outcome may be NULL. Otherwise it must hold
 * "", and receives the outcome if the run has ended; with table output, a PASS is then only
 * summarised. */
int ctl_drill_fetch_and_print(struct ctl *ctl, const char *id, char ret_outcome[CTL_AGE_BYTES]);

#endif
