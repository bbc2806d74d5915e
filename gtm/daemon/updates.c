/* SPDX-License-Identifier: Apache-2.0
 *
 * Connects gtm/zones/updates.
 */
#include "gtm/zones/updates/updates.h"

#include "gtm/daemon/daemon.h"

int gtmd__start_updates(struct gtmd *d)
{
    if (!d->dns)
        return GTMD_OK;
    d->updates = gtm_updates_new(&(struct gtm_updates_opts){
        .loop = d->loop, .clock = d->clock, .now = &d->now, .dns = d->dns, .records = d->records});
    return d->updates ? GTMD_OK : gtmd__say(GTMD_FAILED, "out of memory");
}
