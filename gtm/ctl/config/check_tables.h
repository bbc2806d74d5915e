/* SPDX-License-Identifier: Apache-2.0
 *
 * The tables and the keys of other signers that an intent names, read as gtmd would, without gtmd.
 * One thread; reads files.
 */
#ifndef GTM_CTL_CONFIG_CHECK_TABLES_H
#define GTM_CTL_CONFIG_CHECK_TABLES_H

#include "gtm/base/diag.h"
#include "gtm/model/intent.h"

/* False when one is wrong or missing, which diags then has. intent NULL: there are none. */
bool ctl_check_tables(const struct gtm_intent *intent, struct gtm_diags *diags);

#endif
