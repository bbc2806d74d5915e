/* SPDX-License-Identifier: Apache-2.0
 *
 * Formats the answers of the capacity routes as text for people. The items are those that
 * loss_table.h and objectives.h in policies/capacity make, whether in gtmd or in gtmctl.
 *
 * The ctl_add_ functions append to `out`, in which a lack of memory shows. Arguments are borrowed
 * unless stated otherwise. Main thread.
 */
#ifndef GTM_CTL_CAPACITY_CAPACITY_SHOW_H
#define GTM_CTL_CAPACITY_CAPACITY_SHOW_H

#include "gtm/ctl/show.h"

/* Appends a Capacity: each pool's load by region, and what the loss of each region would do. */
void ctl_add_loss_table(const struct ctl *ctl, struct gtm_buf *out, const struct gtm_json *item);
/* Appends a CapacitySimulation: the stages of one loss, with the utilisation in each. */
void ctl_add_simulation(const struct ctl *ctl, struct gtm_buf *out, const struct gtm_json *item);
/* Appends a CapacityPromise: the replicas and cost of each recovery objective. Unless --file was
 * given, the results of past losses follow. */
void ctl_add_objectives(const struct ctl *ctl, struct gtm_buf *out, const struct gtm_json *item);

/* Writes a site's name: "eu-west", or "www/eu-west" where pools share their users. Returns out. */
const char *ctl_site_name(const struct gtm_json *service, const struct gtm_json *site,
                          char out[160]);
/* Appends a table without the columns that are null in every row, and frees rows. There must be
 * at most CTL_COLUMNS_MAX. */
void ctl_add_used_columns(const struct ctl *ctl, struct gtm_buf *out, struct gtm_json *rows,
                          const struct ctl_column *all);

#endif
