/* SPDX-License-Identifier: Apache-2.0
 *
 * Switchovers that are part of another command, such as the drain of a host. They ask no question,
 * honour --dry-run, --reason and --override-rule, and wait until the new primary takes writes. One
 * that would lose something that its owner has not accepted, such as unlogged tables, is refused,
 * and so is one to a drained host. One thread. The functions return an exit code, and have said why
 * if it is not CTL_OK.
 */
#ifndef GTM_CTL_EVACUATE_H
#define GTM_CTL_EVACUATE_H

#include "gtm/base/err.h"
#include "gtm/base/json.h"
#include "gtm/ctl/ctl.h"

/* Switches over every database cluster whose primary is at one of these IP addresses, to a member
 * at none of them. It first waits a while for running operations. CTL_BLOCKED: no such member can
 * take over in one of them; the others have moved.
 */
int ctl_move_primaries_from(struct ctl *ctl, const char *const *addresses, size_t count);
/* Switches one over, as the API's Group shows it, to the best member at none of the addresses. */
int ctl_switch_over(struct ctl *ctl, const struct gtm_json *group, const char *const *addresses,
                    size_t count);

/* Prints a line at once: on standard output, or on standard error if the former carries JSON. */
void ctl_progress(const struct ctl *ctl, const char *fmt, ...) GTM_PRINTF(2, 3);
/* Sleeps between two requests that wait for something. */
void ctl_poll_pause(void);

#endif
