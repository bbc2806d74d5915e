/* SPDX-License-Identifier: Apache-2.0
 *
 * What gtm/capacity/signals and gtm/capacity/forecasts need of the daemon.
 */
#include "gtm/daemon/daemon.h"

int gtmd__start_forecasts(struct gtmd *d)
{
    d->signals = gtm_signals_new(&(struct gtm_signals_opts){
        .loop = d->loop, .clock = &d->common, .now = &d->now, .store = d->store});
    if (d->signals)
        d->forecasts = gtm_forecasts_new(&(struct gtm_forecasts_opts){
            .loop = d->loop,
            .clock = &d->common,
            .now = &d->now,
            .store = d->store,
            .capacity = d->capacity,
            .signals = d->signals,
            .fleets = d->fleets,
            .lead = d->cluster ? gtm_cluster_lead(d->cluster) : gtm_lead_alone,
            .begun = gtmd_begun,
            .ctx = d});
    return d->forecasts ? GTMD_OK : gtmd__say(GTMD_FAILED, "out of memory");
}

void gtmd__stop_forecasts(struct gtmd *d)
{
    if (d->phase != GTMD_FROZEN)
        gtm_forecasts_save(d->forecasts);
    gtm_forecasts_free(d->forecasts);
    gtm_signals_free(d->signals);
    d->forecasts = NULL;
    d->signals = NULL;
}
