/* SPDX-License-Identifier: Apache-2.0
 *
 * Connects gtm/zones/parents.
 */
#include "gtm/zones/parents/parents.h"

#include "gtm/daemon/daemon.h"
#include "gtm/traffic/signer/signer.h"

static bool keys_of(void *ctx, const struct gtm_zone_conf *zone, const struct dns_keyset **ret)
{
    const struct gtmd *d = ctx;
    struct gtm_signer_serves serves;

    if (!gtm_signer_serves(d->signer, zone->name, &serves))
        return false;
    *ret = dns_keyset_ref(serves.keys);
    return true;
}

int gtmd__start_parents(struct gtmd *d)
{
    d->parents = gtm_parents_new(&(struct gtm_parents_opts){.loop = d->loop,
                                                            .clock = d->clock,
                                                            .now = &d->now,
                                                            .publisher = d->publisher,
                                                            .keys_of = keys_of,
                                                            .ctx = d});
    return d->parents ? GTMD_OK : gtmd__say(GTMD_FAILED, "out of memory");
}
