/* SPDX-License-Identifier: Apache-2.0
 *
 * The zones of an intent as gtmd would load them, without gtmd. One thread.
 */
#ifndef GTM_CTL_CONFIG_CHECK_ZONES_H
#define GTM_CTL_CONFIG_CHECK_ZONES_H

#include "gtm/base/diag.h"
#include "gtm/model/intent.h"

/* Loads each zone with its dynamic names and follows their aliases. Zones whose records come from a
 * primary count as empty. False: there are errors in diags. */
bool ctl_check_zones(const struct gtm_intent *intent, bool allow_signed, struct gtm_diags *diags);

#endif
