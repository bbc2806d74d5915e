/* SPDX-License-Identifier: Apache-2.0
 *
 * The catalogues that an intent names, read as gtmd will. The first release took any file, or none:
 * so one that is missing, is no price list at all, or lacks a price is only a warning. One thread.
 */
#ifndef GTM_CTL_CONFIG_CHECK_PRICES_H
#define GTM_CTL_CONFIG_CHECK_PRICES_H

#include "gtm/base/diag.h"
#include "policies/capacity/prices.h"

/* Reads prices->path, if there is one. Errors as gtm_fs_read and policy_prices_read_catalog. */
int ctl_read_catalog(struct policy_prices *prices, struct gtm_error *err) GTM_MUST_CHECK;
/* False: diags has an error. travelling: leaves out those that each node has by itself. */
bool ctl_check_prices(const struct gtm_intent *intent, bool travelling, struct gtm_diags *diags);
/* Before an apply of this text: an exit code, with the reason said. Its other errors are gtmd's to
 * find. */
int ctl_check_prices_of(const char *path, const char *text, size_t len);

#endif
