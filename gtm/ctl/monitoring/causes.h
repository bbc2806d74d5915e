/* SPDX-License-Identifier: Apache-2.0
 *
 * Problems as people read them: what follows from another stands under that one. Pure.
 */
#ifndef GTM_CTL_MONITORING_CAUSES_H
#define GTM_CTL_MONITORING_CAUSES_H

#include "gtm/base/json.h"

/* A new array with every problem once; the detail of one that follows begins with "because" and its
 * cause's title. NULL: out of memory. */
struct gtm_json *ctl_under_causes(const struct gtm_json *problems);

#endif
