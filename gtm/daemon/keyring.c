/* SPDX-License-Identifier: Apache-2.0
 *
 * What gtm/zones/keyring needs of the daemon.
 */
#include "gtm/zones/keyring/keyring.h"

#include "gtm/base/log.h"
#include "gtm/daemon/daemon.h"
#include "gtm/traffic/publish/publish.h"

static bool serves(void *ctx, const char *zone, struct gtm_signer_serves *ret)
{
    const struct gtmd *d = ctx;
    return gtm_signer_serves(d->signer, zone, ret);
}

static bool drained(void *ctx, const char *node)
{
    return gtmd_node_drained(ctx, node);
}

static void changed(void *ctx)
{
    const struct gtmd *d = ctx;
    struct gtm_error err = {0};
    if (d->publisher)
        gtm_publisher_raises(d->publisher, gtm_keyring_serial_add, d->keyring);
    if (d->phase == GTMD_SERVING && gtm_publisher_show(d->publisher, &err) != GTM_OK)
        gtm_log(GTM_LOG_WARN, "keyring", "a raised serial is served with the next view",
                gtm_kv_str("error", err.text));
    gtm_signer_keys_changed(d->signer);
}

int gtmd__make_keyring(struct gtmd *d)
{
    d->keyring =
        gtm_keyring_new(&(struct gtm_keyring_opts){.loop = d->loop,
                                                   .clock = &d->common,
                                                   .now = &d->now,
                                                   .public_only = !d->now.node->dnssec_keys,
                                                   .acts = gtmd__serves,
                                                   .drained = drained,
                                                   .serves = serves,
                                                   .changed = changed,
                                                   .ctx = d});
    if (!d->keyring)
        return gtmd__say(GTMD_FAILED, "out of memory");
    const struct gtm_signer_keys keys = gtm_keyring_keys(d->keyring);
    gtm_signer_set_keys(d->signer, &keys);
    return GTMD_OK;
}

int gtmd__start_keyring(struct gtmd *d)
{
    const struct gtm_keyring_parts parts = {.store = d->store,
                                            .events = d->events,
                                            .parents = d->parents,
                                            .lead = d->cluster ? gtm_cluster_lead(d->cluster)
                                                               : gtm_lead_alone,
                                            .in_cluster = d->cluster != NULL};
    return gtm_keyring_start(d->keyring, &parts) == GTM_OK
               ? GTMD_OK
               : gtmd__say(GTMD_FAILED, "out of memory");
}
