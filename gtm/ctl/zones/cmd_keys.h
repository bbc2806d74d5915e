/* SPDX-License-Identifier: Apache-2.0
 *
 * gtmctl zone sign, ds, keys, roll, unsign, cancel, vouch and backup, and node forget: the keys of
 * signed zones. Exit codes as in commands.h.
 */
#ifndef GTM_CTL_ZONES_CMD_KEYS_H
#define GTM_CTL_ZONES_CMD_KEYS_H

#include "gtm/ctl/commands.h"

int ctl_zone_sign(struct ctl *ctl);
int ctl_zone_ds(struct ctl *ctl);
int ctl_zone_keys(struct ctl *ctl);
int ctl_zone_roll(struct ctl *ctl);
int ctl_zone_unsign(struct ctl *ctl);
int ctl_zone_cancel(struct ctl *ctl);
int ctl_zone_vouch(struct ctl *ctl);
int ctl_zone_backup(struct ctl *ctl);
int ctl_node_forget(struct ctl *ctl);

#endif
