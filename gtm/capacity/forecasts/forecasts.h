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

#define GTM_FORECASTS_MAX 512 /* pools × regions, those of fleets first; 36 kB each */

struct gtm_forecasts;

struct gtm_forecasts_opts {
    struct gtm_loop *loop;         /* borrowed, as all here */
    const struct gtm_clock *clock; /* its time of day is that of most nodes */
    const struct gtm_in_force *now;
    struct gtm_store *store;
    struct gtm_capacity *capacity;
    struct gtm_signals *signals;
    struct gtm_fleets *fleets;
    struct gtm_lead lead;
    bool (*begun)(void *ctx); /* may what an older version accepted ask Prometheus? */
    void *ctx;
};
/* NULL: out of memory. */
struct gtm_forecasts *gtm_forecasts_new(const struct gtm_forecasts_opts *opts);
/* Before the rooms below and the store; NULL is fine. */
void gtm_forecasts_free(struct gtm_forecasts *forecasts);
void gtm_forecasts_second(struct gtm_forecasts *forecasts);
/* The process ends, or hands over: the leader stores what is new. NULL is fine. */
void gtm_forecasts_save(struct gtm_forecasts *forecasts);

/* Items of policies/capacity/forecast_item.h, of one pool or (-1) all. New; NULL: out of memory. */
struct gtm_json *gtm_forecasts_list(struct gtm_forecasts *forecasts, int pool, bool with_history);
void gtm_forecasts_problems(struct gtm_forecasts *forecasts, struct gtm_problem_list *list);
void gtm_forecasts_problems_own(struct gtm_forecasts *forecasts, struct gtm_problem_list *list);
void gtm_forecasts_metrics(struct gtm_forecasts *forecasts, struct gtm_metrics *m);

#endif
