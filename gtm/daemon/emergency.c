/* SPDX-License-Identifier: Apache-2.0
 *
 * What gtm/operations/emergency needs of the daemon.
 */
#include "gtm/operations/emergency/emergency.h"
#include "gtm/daemon/daemon.h"

int gtmd__start_emergency(struct gtmd *d)
{
    if (!d->cluster)
        return GTMD_OK;
    d->emergency =
        gtm_emergency_new(&(struct gtm_emergency_opts){.loop = d->loop,
                                                       .clock = &d->common,
                                                       .now = &d->now,
                                                       .store = d->store,
                                                       .state = d->state,
                                                       .events = d->events,
                                                       .serves = gtmd__serves,
                                                       .knows_the_time = gtmd__knows_the_time,
                                                       .ctx = d});
    return d->emergency ? GTMD_OK : gtmd__say(GTMD_FAILED, "out of memory");
}
