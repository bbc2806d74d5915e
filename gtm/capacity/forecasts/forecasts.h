/* SPDX-License-Identifier: Apache-2.0
 *
 * Ahead of the load.
 *
 *   demand (gtm/capacity, or a signal) ► history ► forecast, growth ─┬► items, problems, metrics
 *        ahead/<pool>/<region> ◄── hourly ──┘           signals ► scaling ─┴► wishes
 * (gtm/capacity/fleets)
 *
 * Every node keeps the histories itself, so that a new leader misses nothing; the leader stores
 * them, and every node fills its gaps from there. The control thread. Without memory, a store or
 * Prometheus there is less history, and a problem says so; nothing is lowered for it.
 */
#ifndef GTM_CAPACITY_FORECASTS_FORECASTS_H
#define GTM_CAPACITY_FORECASTS_FORECASTS_H

#include "gtm/capacity/fleets/fleets.h"
#include "gtm/capacity/signals/signals.h"
#include "gtm/coord/module.h"

#define GTM_FORECASTS_MAX 512 /* pools × regions, those of fleets first; 36 kB each */

struct gtm_forecasts;

/* Everything is borrowed. */
struct gtm_forecasts_opts {
    struct gtm_capacity *capacity;
    struct gtm_signals *signals;
    struct gtm_fleets *fleets;
};
/* Returns NULL when memory runs out. */
struct gtm_forecasts *gtm_forecasts_new(const struct gtm_host *host,
                                        const struct gtm_forecasts_opts *opts);
extern const struct gtm_module gtm_forecasts_module;
/* Call this before a hand-over: the leader stores the history that is new. forecasts may be NULL.
 */
void gtm_forecasts_save(struct gtm_forecasts *forecasts);

/* Items of policies/capacity/forecast_item.h, of one pool or (-1) all. New; NULL: out of memory. */
struct gtm_json *gtm_forecasts_list(struct gtm_forecasts *forecasts, int pool, bool with_history);

#endif
