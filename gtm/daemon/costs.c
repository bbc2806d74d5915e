/* SPDX-License-Identifier: Apache-2.0
 *
 * What gtm/capacity/costs needs of the daemon.
 */
#include "gtm/daemon/daemon.h"

int gtmd__start_costs(struct gtmd *d)
{
    d->costs = gtm_costs_new(&(struct gtm_costs_opts){
        .loop = d->loop,
        .clock = &d->common,
        .now = &d->now,
        .store = d->store,
        .fleets = d->fleets,
        .sync = &d->intent_sync,
        .lead = d->cluster ? gtm_cluster_lead(d->cluster) : gtm_lead_alone});
    return d->costs ? GTMD_OK : gtmd__say(GTMD_FAILED, "out of memory");
}
