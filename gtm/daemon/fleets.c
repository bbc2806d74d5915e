/* SPDX-License-Identifier: Apache-2.0
 *
 * What gtm/capacity/fleets needs of the daemon.
 */
#include "gtm/daemon/daemon.h"

int gtmd__start_fleets(struct gtmd *d)
{
    d->fleets = gtm_fleets_new(&(struct gtm_fleets_opts){
        .loop = d->loop,
        .clock = &d->common,
        .now = &d->now,
        .store = d->store,
        .state = d->state,
        .capacity = d->capacity,
        .lead = d->cluster ? gtm_cluster_lead(d->cluster) : gtm_lead_alone,
        .in_cluster = d->cluster != NULL,
        .begun = gtmd_begun,
        .serves = gtmd__serves,
        .ctx = d});
    return d->fleets ? GTMD_OK : gtmd__say(GTMD_FAILED, "out of memory");
}
