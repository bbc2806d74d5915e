/* SPDX-License-Identifier: Apache-2.0
 *
 * Forecasts of the demand, and scaling by metrics. The module records the demand of each pool in
 * each region, from gtm/capacity or from a signal. From that history it forecasts the next 30
 * minutes, and the growth over weeks. It gives the forecasts, and the results of each fleet's
 * `scaling` rules, to gtm/capacity/fleets as requirements. A demand signal counts all traffic that
 * arrives at a region, so it is not recorded while users of the pool are moved.
 *
 * Every node keeps the histories itself, so that a new leader misses nothing. The leader stores
 * them hourly under ahead/<pool>/<region>, and every node fills its gaps from there. Without
 * memory, etcd or Prometheus there is less history, and a problem says so; nothing is lowered for
 * it. Call everything on the control thread.
 */
#ifndef GTM_CAPACITY_FORECASTS_FORECASTS_H
#define GTM_CAPACITY_FORECASTS_FORECASTS_H

#include "gtm/capacity/fleets/fleets.h"
#include "gtm/capacity/signals/signals.h"
#include "gtm/coord/module.h"

#define GTM_FORECASTS_MAX 512 /* pools × regions, those of fleets first; 36 kB each */

struct gtm_forecasts;

/* The modules that this one uses. They are borrowed, and must outlive it. */
struct gtm_forecasts_opts {
    struct gtm_capacity *capacity;
    struct gtm_signals *signals;
    struct gtm_fleets *fleets;
};
/* Returns NULL when memory runs out. The module's hook `stop` frees the result. */
struct gtm_forecasts *gtm_forecasts_new(const struct gtm_host *host,
                                        const struct gtm_forecasts_opts *opts);
extern const struct gtm_module gtm_forecasts_module;
/* On the leader, starts to write all unsaved history. Call this before a graceful restart.
 * forecasts may be NULL. */
void gtm_forecasts_save(struct gtm_forecasts *forecasts);

/* Returns a new array with an item (policies/capacity/forecast_item.h) for each region of a pool,
 * or of all pools if `pool` is -1. The caller frees it. Returns NULL when memory runs out. */
struct gtm_json *gtm_forecasts_list(struct gtm_forecasts *forecasts, int pool, bool with_history);

#endif
