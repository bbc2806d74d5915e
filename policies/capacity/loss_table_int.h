/* SPDX-License-Identifier: Apache-2.0
 *
 * Helpers that the loss table, the simulation, objectives.c and the recovery results share;
 * loss_sites.c has them. `service` and `site` are indexes into the survey. Pure; any thread.
 */
#ifndef GTM_POLICIES_CAPACITY_LOSS_TABLE_INT_H
#define GTM_POLICIES_CAPACITY_LOSS_TABLE_INT_H

#include "policies/capacity/loss_table.h"

#define POLICY_TABLE_TEXT   800
#define POLICY_SURVIVE_LINE "capacity: {survive: any_region}"
#define POLICY_NO_REBALANCE "That relies on rebalancing, which is not switched on."

/* Adds a number rounded to thousandths, or null if it is negative or not finite. */
void policy__add_figure(struct gtm_json *object, const char *key, double value);
/* Returns load ÷ capacity, at most POLICY_UTILISATION_MAX; -1 if either is unknown. */
double policy__utilisation(double load, double capacity);
/* Adds the site's "pool" and "region". */
void policy__add_place(struct gtm_json *object, const struct gtm_intent *intent,
                       const struct policy_site *site);
/* Adds "pool", "pools" and "unit". Returns whether the unit is requests a second. */
bool policy__add_service(struct gtm_json *object, const struct policy_survey *survey,
                         size_t service);
/* Returns 2 for short, 1 for unknown and 0 for fits. */
int policy__fit_severity(enum policy_fit fit);
/* Tells the operator how to supply or correct a site's figures; "" if they are fine. Returns
 * out. */
const char *policy__next_step(const struct policy_table_input *in, size_t service, size_t site,
                              char out[POLICY_TABLE_TEXT]);

/* Returns the fleet at this site, or NULL. */
const struct policy_table_fleet *policy__fleet_at(const struct policy_table_input *in,
                                                  const struct policy_site *site);
/* Returns what messages call the fleet's maximum. */
const char *policy__maximum_name(const struct policy_table_fleet *fleet);
/* Adds "transfer": the hourly cost of the users whom other sites serve after the loss, or null if a
 * price is missing. `load` is the load under `rebalance`; it and `scratch` are by site. */
void policy__add_transfer(struct gtm_json *to, const struct policy_table_input *in,
                          const struct policy_loss_row *row,
                          const struct policy_rebalance *rebalance, const double *load,
                          double *scratch);
/* Returns a new array with the figures of each site of the service. The caller owns it. */
struct gtm_json *policy__sites_json(const struct policy_table_input *in, size_t service);
/* Writes the cheapest way to cover a loss that is short into `out`, which must be empty. `load` is
 * by site, after the loss. */
void policy__describe_remedy(const struct policy_table_input *in, const struct policy_loss_row *row,
                             const double *load, struct gtm_buf *out);

#endif
