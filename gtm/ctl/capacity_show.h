/* SPDX-License-Identifier: Apache-2.0
 *
 * The items of policies/capacity/loss_table.h and promise.h, for people. One thread.
 */
#ifndef GTM_CTL_CAPACITY_SHOW_H
#define GTM_CTL_CAPACITY_SHOW_H

#include "gtm/ctl/show.h"

void ctl_add_loss_table(const struct ctl *ctl, struct gtm_buf *out, const struct gtm_json *item);
void ctl_add_simulation(const struct ctl *ctl, struct gtm_buf *out, const struct gtm_json *item);
void ctl_add_promise(const struct ctl *ctl, struct gtm_buf *out, const struct gtm_json *item);

/* "eu-west", or "www/eu-west" where pools share their users. Returns out. */
const char *ctl_place_of(const struct gtm_json *service, const struct gtm_json *site,
                         char out[160]);
/* A table without the columns in which no row has anything. Takes rows. */
void ctl_add_used_columns(const struct ctl *ctl, struct gtm_buf *out, struct gtm_json *rows,
                          const struct ctl_column *all, size_t count);

#endif
