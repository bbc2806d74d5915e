/* SPDX-License-Identifier: Apache-2.0
 *
 * gtmctl context and whoami: which cluster gtmctl talks to, and as whom. The context commands ask
 * no gtmd. All return an exit code. One thread.
 */
#ifndef GTM_CTL_CLUSTER_CMD_CONTEXT_H
#define GTM_CTL_CLUSTER_CMD_CONTEXT_H

#include "gtm/ctl/ctl.h"

int ctl_context_list(struct ctl *ctl);
int ctl_context_show(struct ctl *ctl);
int ctl_context_use(struct ctl *ctl);
int ctl_whoami(struct ctl *ctl);

#endif
