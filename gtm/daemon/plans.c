/* SPDX-License-Identifier: Apache-2.0
 *
 * What gtm/failover/plans needs of the daemon.
 */
#include "gtm/daemon/daemon.h"

int gtmd__start_plans(struct gtmd *d)
{
    d->plans = gtm_plans_new(
        &(struct gtm_plans_opts){.loop = d->loop,
                                 .clock = &d->common,
                                 .now = &d->now,
                                 .store = d->store,
                                 .state = d->state,
                                 .events = d->events,
                                 .operations = d->operations,
                                 .groups = d->groups,
                                 .lead = d->cluster ? gtm_cluster_lead(d->cluster) : gtm_lead_alone,
                                 .sync = &d->intent_sync,
                                 .begun = gtmd_begun,
                                 .serves = gtmd__serves,
                                 .older = gtmd__older_than_capacity,
                                 .ctx = d});
    return d->plans ? GTMD_OK : gtmd__say(GTMD_FAILED, "out of memory");
}
