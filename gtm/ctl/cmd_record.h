/* SPDX-License-Identifier: Apache-2.0
 *
 * gtmctl record list, set and unset: record sets beside a zone's file. Exit codes as in commands.h.
 */
#ifndef GTM_CTL_CMD_RECORD_H
#define GTM_CTL_CMD_RECORD_H

#include "gtm/ctl/commands.h"

#define CTL_OPT_RECORD_LIST  (UINT64_C(1) << 54)
#define CTL_OPT_RECORD_SET   (UINT64_C(1) << 56)
#define CTL_OPT_RECORD_UNSET (UINT64_C(1) << 61)
#define CTL_OPT_RECORD_OWNER (UINT64_C(1) << 22)
#define CTL_OPT_RECORD_TAKE  (UINT64_C(1) << 31)
#define CTL_RECORD_CHANGE \
    (CTL_OPT_OUTPUT | CTL_OPT_DRY_RUN | CTL_OPT_REASON | CTL_OPT_RECORD_OWNER | CTL_OPT_RECORD_TAKE)

int ctl_record_list(struct ctl *ctl);
int ctl_record_set(struct ctl *ctl);
int ctl_record_unset(struct ctl *ctl);

#endif
