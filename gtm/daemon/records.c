/* SPDX-License-Identifier: Apache-2.0
 *
 * What gtm/zones/records needs of the daemon.
 */
#include "gtm/zones/records/records.h"

#include "gtm/daemon/daemon.h"

static void changed(void *ctx)
{
    const struct gtmd *d = ctx;
    gtm_reload_overlays(d->reload);
}

static const char *fault(void *ctx, size_t zone)
{
    const struct gtmd *d = ctx;
    return gtm_reload_overlay_error(d->reload, zone);
}

static const struct gtm_compiled *tried(void *ctx)
{
    const struct gtmd *d = ctx;
    return gtm_rollouts_compiled(d->rollouts);
}

int gtmd__make_records(struct gtmd *d)
{
    d->records = gtm_records_new(&(struct gtm_records_opts){.loop = d->loop,
                                                            .clock = &d->common,
                                                            .now = &d->now,
                                                            .signer = d->signer,
                                                            .acts = gtmd__serves,
                                                            .changed = changed,
                                                            .fault = fault,
                                                            .tried = tried,
                                                            .ctx = d});
    return d->records ? GTMD_OK : gtmd__say(GTMD_FAILED, "out of memory");
}

int gtmd__start_records(struct gtmd *d)
{
    return gtm_records_start(d->records, d->store) == GTM_OK
               ? GTMD_OK
               : gtmd__say(GTMD_FAILED, "out of memory");
}
