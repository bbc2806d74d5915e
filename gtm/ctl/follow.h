/* SPDX-License-Identifier: Apache-2.0
 *
 * An operation for people: its steps with their times and evidence, what it waits for, its ways
 * out; at once, or as it goes on. One thread. Both return an exit code.
 */
#ifndef GTM_CTL_FOLLOW_H
#define GTM_CTL_FOLLOW_H

#include "gtm/base/json.h"
#include "gtm/ctl/ctl.h"

/* As it is now. name is its id, or its group. */
int ctl_operation_once(struct ctl *ctl, const char *name);
/* Until it stands or has ended: CTL_BLOCKED unless that is in the state `wanted`. CTL_RUNNING when
 * a --timeout that was given is over before. With --no-wait as above. */
int ctl_operation_follow(struct ctl *ctl, const char *name, const char *wanted);

#endif
