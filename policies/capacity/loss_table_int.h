/* SPDX-License-Identifier: Apache-2.0
 *
 * What the loss table and the simulation share. Pure; any thread.
 */
#ifndef GTM_POLICIES_CAPACITY_LOSS_TABLE_INT_H
#define GTM_POLICIES_CAPACITY_LOSS_TABLE_INT_H

#include "policies/capacity/loss_table.h"

#define POLICY_TABLE_TEXT 800
#define POLICY_SPLIT_LINE "capacity: {survive: any_region}"
#define POLICY_NO_SPLIT   "That relies on rebalancing, which is not switched on."

/* Rounded to thousandths; null when negative. */
void policy__add_figure(struct gtm_json *object, const char *key, double value);
/* Negative = unknown. */
double policy__utilisation(double load, double capacity);
void policy__add_place(struct gtm_json *object, const struct gtm_intent *intent,
                       const struct policy_site *site);
/* "pool", "pools" and "unit". Returns whether that is requests a second. */
bool policy__add_service(struct gtm_json *object, const struct policy_survey *survey,
                         size_t service);
/* Short before unknown before fits. */
int policy__rank(enum policy_fit fit);
/* What makes an unknown figure of a site known; "" when none is. Returns out. */
const char *policy__say_next(const struct policy_table_of *of, size_t service, size_t site,
                             char out[POLICY_TABLE_TEXT]);

/* loss_sites.c */
const struct policy_table_fleet *policy__fleet_at(const struct policy_table_of *of,
                                                  const struct policy_site *site); /* or NULL */
const char *policy__ceiling_is(const struct policy_table_fleet *fleet);
/* "transfer": what those cost an hour whom others serve after the loss; null where a price is
 * missing. scratch: by site. */
void policy__add_transfer(struct gtm_json *to, const struct policy_table_of *of,
                          const struct policy_loss_row *row, const struct policy_split *split,
                          const double *load, double *scratch);
struct gtm_json *policy__sites_json(const struct policy_table_of *of, size_t service);
/* The cheapest way to cover a loss that is short. load: by site, after it. */
void policy__say_way_out(const struct policy_table_of *of, const struct policy_loss_row *row,
                         const double *load, struct gtm_buf *out);

#endif
