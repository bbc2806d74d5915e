/* SPDX-License-Identifier: Apache-2.0
 *
 * gtmctl zone sign, ds, keys, roll, unsign, cancel, vouch and backup, and node forget: the keys of
 * signed zones. Exit codes as in commands.h.
 */
#ifndef GTM_CTL_CMD_KEYS_H
#define GTM_CTL_CMD_KEYS_H

#include "gtm/ctl/commands.h"

#define CTL_OPT_SIGN   (UINT64_C(1) << 41)
#define CTL_OPT_VOUCH  (UINT64_C(1) << 42)
#define CTL_OPT_CDS    (UINT64_C(1) << 43)
#define CTL_OPT_ANYWAY (UINT64_C(1) << 45)
#define CTL_KEYS_ORDER (CTL_OPT_OUTPUT | CTL_OPT_DRY_RUN | CTL_OPT_REASON)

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
