/* SPDX-License-Identifier: Apache-2.0
 *
 * The commands that make certificates in a folder, and that replace a cluster's CA. Handlers as in
 * commands.h. One thread.
 */
#ifndef GTM_CTL_CLUSTER_CMD_CERT_H
#define GTM_CTL_CLUSTER_CMD_CERT_H

#include "gtm/ctl/ctl.h"

int ctl_cert_make(struct ctl *ctl);
int ctl_cert_rotate(struct ctl *ctl);

#endif
