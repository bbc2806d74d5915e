/* SPDX-License-Identifier: Apache-2.0
 *
 * Switchovers that are part of another command, such as the drain of a host. They ask for no
 * confirmation, honour --dry-run, --reason and --override-rule, and wait until the new primary
 * takes writes. A switchover is refused if it would lose something that the owner has not accepted,
 * such as unlogged tables, or if its target is on a drained host.
 *
 * A function that returns int returns an exit code, and has printed the error unless that is
 * CTL_OK. Arguments are borrowed. Main thread.
 */
#ifndef GTM_CTL_FAILOVER_SWITCHOVER_H
#define GTM_CTL_FAILOVER_SWITCHOVER_H

#include "gtm/base/err.h"
#include "gtm/base/json.h"
#include "gtm/ctl/ctl.h"

/* Switches over every database cluster whose primary is at one of these IP addresses, to a member
 * at none of them. It first waits up to 15 s for running operations. Returns CTL_BLOCKED if no such
 * member can take over in some cluster; the other clusters have moved all the same. */
int ctl_move_primaries_from(struct ctl *ctl, const char *const *addresses, size_t count);
/* Switches over `group`, an item of the API's Group, to the best member at none of the addresses.
 * count may be 0. gtmd refuses if the group's epoch has changed since the item was read. */
int ctl_switch_over(struct ctl *ctl, const struct gtm_json *group, const char *const *addresses,
                    size_t count);
/* A proxy that fails its test after one of these switchovers is named, but stops no command. This
 * turns the command's success into CTL_FAILED if there was one. */
int ctl_exit_after_switchovers(int code);

/* Prints a line at once: on standard output, or on standard error if the former carries JSON. */
void ctl_progress(const struct ctl *ctl, const char *fmt, ...) GTM_PRINTF(2, 3);
/* Sleeps for 100 ms, between two requests that poll for something. */
void ctl_poll_pause(void);

#endif
