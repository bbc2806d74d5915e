/* SPDX-License-Identifier: Apache-2.0
 *
 * What gtm/signer needs of the daemon.
 */
#include "gtm/signer/signer.h"
#include "gtm/daemon/daemon.h"

int gtmd__make_signer(struct gtmd *d)
{
    d->signer = gtm_signer_new(&(struct gtm_signer_opts){.loop = d->loop,
                                                         .clock = d->clock,
                                                         .data_dir = d->now.node->data_dir,
                                                         .may_write = gtmd__serves,
                                                         .ctx = d});
    return d->signer ? GTMD_OK : gtmd__say(GTMD_FAILED, "out of memory");
}
