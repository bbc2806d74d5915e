/* SPDX-License-Identifier: Apache-2.0
 *
 * What gtm/failover/drills needs of the daemon.
 */
#include "gtm/daemon/daemon.h"

int gtmd__start_drills(struct gtmd *d)
{
    d->drills = gtm_drills_new(&(struct gtm_drills_opts){
        .loop = d->loop,
        .clock = &d->common,
        .now = &d->now,
        .store = d->store,
        .state = d->state,
        .events = d->events,
        .operations = d->operations,
        .groups = d->groups,
        .capacity = d->capacity,
        .signals = d->signals,
        .plans = d->plans,
        .scouts = d->scouts,
        .lead = d->cluster ? gtm_cluster_lead(d->cluster) : gtm_lead_alone,
        .begun = gtmd_begun,
        .serves = gtmd__serves,
        .knows_the_time = gtmd__knows_the_time,
        .older = gtmd__older_than_capacity,
        .ctx = d});
    return d->drills ? GTMD_OK : gtmd__say(GTMD_FAILED, "out of memory");
}
