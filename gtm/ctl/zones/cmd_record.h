/* SPDX-License-Identifier: Apache-2.0
 *
 * gtmctl record list, set and unset: record sets beside a zone's file. Exit codes as in commands.h.
 */
#ifndef GTM_CTL_ZONES_CMD_RECORD_H
#define GTM_CTL_ZONES_CMD_RECORD_H

#include "gtm/ctl/commands.h"

int ctl_record_list(struct ctl *ctl);
int ctl_record_set(struct ctl *ctl);
int ctl_record_unset(struct ctl *ctl);

#endif
