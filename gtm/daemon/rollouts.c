/* SPDX-License-Identifier: Apache-2.0
 *
 * What gtm/cluster/rollout needs of the daemon.
 */
#include "gtm/daemon/daemon.h"

int gtmd__start_rollouts(struct gtmd *d)
{
    if (!d->cluster)
        return GTMD_OK;
    d->rollouts = gtm_rollouts_new(&(struct gtm_rollouts_opts){.loop = d->loop,
                                                               .clock = &d->common,
                                                               .now = &d->now,
                                                               .store = d->store,
                                                               .events = d->events,
                                                               .reload = d->reload,
                                                               .sync = d->intent_sync,
                                                               .state = d->state,
                                                               .publisher = d->publisher,
                                                               .signer = d->signer,
                                                               .dns = d->dns,
                                                               .started_ms = d->started_ms});
    return d->rollouts ? GTMD_OK : gtmd__say(GTMD_FAILED, "out of memory");
}
