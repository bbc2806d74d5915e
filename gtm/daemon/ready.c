/* SPDX-License-Identifier: Apache-2.0
 *
 * See ready.h.
 */
#include "gtm/daemon/ready.h"

#include "gtm/base/mem.h"
#include "gtm/config/config.h"
#include "gtm/coord/store_etcd.h"
#include "gtm/daemon/daemon.h"
#include "gtm/daemon/sdnotify.h"
#include "gtm/model/resolved.h"
#include "gtm/traffic/signer/signer.h"
#include "gtm/zones/keyring/keyring.h"

#include <stdio.h>
#include <string.h>

/* systemd ends a start that takes longer than its unit says, unless it hears this in time. */
#define MORE_TIME    "EXTEND_TIMEOUT_USEC=60000000"
#define MORE_TIME_MS 10000
#define DOUBTED_MS   5000

/* A node of a cluster that has no revision yet. */
static void say_missing(const struct gtmd *d, struct gtm_ready *ret)
{
    struct gtm_intent_status intent;
    gtm_intent_sync_status(d->intent_sync, &intent);
    if (intent.wanted_rev)
        snprintf(ret->text, sizeof(ret->text), "waiting for the configuration: revision %lld is %s",
                 (long long)intent.wanted_rev,
                 intent.problem[0] ? "not to be had; see gtmctl problems" : "on its way");
    else if (!gtm_store_etcd_is_fresh(d->store))
        snprintf(ret->text, sizeof(ret->text),
                 "waiting for etcd: this node has no configuration saved; see gtmctl problems");
    else {
        ret->to_apply = true;
        snprintf(ret->text, sizeof(ret->text),
                 "waiting for the first configuration: gtmctl apply -f FILE, on any node");
    }
}

static void say_served(const struct gtmd *d, struct gtm_ready *ret)
{
    struct gtm_store_etcd_info link = {.link = GTM_STORE_FRESH};
    struct gtm_intent_status intent;
    char what[64] = "";
    gtm_intent_sync_status(d->intent_sync, &intent);
    if (d->cluster)
        gtm_store_etcd_info(d->store, &link);
    if (intent.served_rev)
        snprintf(what, sizeof(what), " revision %lld", (long long)intent.served_rev);
    const char *why = !gtm_reload_status(d->reload)->config_ok  ? "the one in the files is wrong"
                      : gtm_kept_revisions(d->now.kept).shunned ? "gtmd died with a later one"
                      : link.link == GTM_STORE_REFUSED          ? "what etcd has was refused"
                      : link.link != GTM_STORE_FRESH            ? "etcd does not answer"
                                                                : NULL;
    ret->to_last = why != NULL;
    if (why)
        snprintf(ret->text, sizeof(ret->text),
                 "serving%s, the configuration that was good last: %s; see gtmctl problems", what,
                 why);
    else if (gtm_api_closed(d->api) & GTM_LACKS_SOCKET)
        snprintf(ret->text, sizeof(ret->text),
                 "serving%s; api.socket is closed, the log says why: gtmctl cannot ask here", what);
    else
        snprintf(ret->text, sizeof(ret->text), "serving%s", what);
}

static bool awaits_first_answers(const struct gtmd *d)
{
    const struct gtm_ready_told *told = &d->ready_told;
    return (d->now.node->roles & GTM_ROLE_DNS) && !told->served &&
           !(told->in_force_ms &&
             gtm_mono_ms(d->clock) - told->in_force_ms >= GTM_READY_COPIES_S * 1000u);
}

/* Zones that come from elsewhere and answer SERVFAIL until the first try has ended, well or not. */
static size_t first_copies(const struct gtmd *d)
{
    struct gtm_secondary_status copy;
    size_t n = 0;
    if (!awaits_first_answers(d))
        return 0;
    for (size_t z = 0; z < d->now.intent->zones_count; z++)
        n += gtm_secondary_status(d->secondary, z, &copy) && !copy.loaded && !copy.failed_ms;
    return n;
}

/* Is there an endpoint whose first lookup has not ended, or whose addresses are not signed yet? */
static bool first_addresses(const struct gtmd *d)
{
    const struct gtm_facts *facts =
        d->state && awaits_first_answers(d) ? gtm_state_facts(d->state) : NULL;
    for (size_t p = 0; facts && p < facts->intent->pools_count; p++) {
        const struct gtm_pool *pool = &facts->intent->pools[p];
        for (size_t e = 0; e < pool->endpoints_count; e++) {
            const struct gtm_resolved *set = gtm_states_resolved(facts->states, p, e);
            for (enum gtm_family f = GTM_FAMILY_V4; f < GTM_FAMILY_COUNT; f++)
                if (gtm_endpoint_has(&pool->endpoints[e], f) &&
                    gtm_states_unresolved(facts->states, p, e, f) &&
                    (!set || !set->faults[f].text[0] || gtm_resolved_count(set, f) > 0))
                    return true;
        }
    }
    return false;
}

/* A node without keys cannot sign the addresses that it starts with, and has to fetch that. */
static bool first_signatures(const struct gtmd *d)
{
    if (d->now.node->dnssec_keys || !d->state || !awaits_first_answers(d))
        return false;
    const struct gtm_intent *intent = gtm_state_facts(d->state)->intent;
    bool *lagging = gtm_calloc(intent->pools_count + 1, sizeof(*lagging)), waits = !lagging;
    if (lagging)
        gtm_signer_lagging_pools(d->signer, intent, lagging);
    for (size_t p = 0; !waits && p < intent->pools_count; p++)
        for (size_t e = 0; lagging[p] && e < intent->pools[p].endpoints_count; e++)
            waits |= intent->pools[p].endpoints[e].resolved;
    gtm_free(lagging);
    return waits;
}

/* Not at a start, which the service manager would wait for. */
static bool is_left_behind(const struct gtmd *d)
{
    return d->ready_told.ready && d->outlook.behind_s >= GTM_OUTLOOK_BEHIND_S &&
           gtm_cluster_is_left_behind(d->cluster);
}

bool gtmd_node_drained(const struct gtmd *d, const char *node)
{
    const struct gtm_facts *facts = d->state ? gtm_state_facts(d->state) : NULL;
    char key[GTM_ORDER_KEY_BYTES];
    return facts && gtm_order_key_of("node", node, key) && gtm_orders_get(&facts->orders, key);
}

void gtmd_ready(const struct gtmd *d, struct gtm_ready *ret)
{
    size_t copies;
    *ret = (struct gtm_ready){.drained = gtmd_node_drained(d, d->now.node->name)};
    if (d->phase == GTMD_STARTING)
        snprintf(ret->text, sizeof(ret->text), "starting: compiling the configuration");
    else if (d->phase == GTMD_STOPPING || d->stop_delay)
        snprintf(ret->text, sizeof(ret->text), "stopping");
    else if (d->cluster && gtm_intent_source_empty(d->now.intent))
        say_missing(d, ret);
    else if (is_left_behind(d))
        snprintf(ret->text, sizeof(ret->text),
                 "this node cannot load the revision that the others serve; see gtmctl problems");
    else if ((copies = first_copies(d)) > 0)
        snprintf(ret->text, sizeof(ret->text),
                 "waiting for the first copies of zones from their primaries: %zu", copies);
    else if (gtm_keyring_unready(d->keyring, !d->ready_told.served, ret->text, sizeof(ret->text)))
        ret->to_apply = true; /* this, too, waits for a person */
    else if (first_addresses(d))
        snprintf(ret->text, sizeof(ret->text),
                 "waiting for the first addresses of endpoints that are looked up in DNS");
    else if (first_signatures(d))
        snprintf(ret->text, sizeof(ret->text),
                 "waiting for the signatures of addresses that are looked up in DNS");
    else {
        ret->serves = true;
        say_served(d, ret);
    }
}

void gtmd_tell_ready(struct gtmd *d)
{
    struct gtm_ready_told *told = &d->ready_told;
    uint64_t now_ms = gtm_mono_ms(d->clock);
    struct gtm_ready now;
    const char *failed = gtm_handover_failed(d->handover);
    char status[GTM_READY_STATUS_BYTES], text[GTM_READY_STATUS_BYTES + 64];
    if ((d->phase != GTMD_STARTING && d->phase != GTMD_SERVING) || d->stop_delay)
        return;
    if (!told->in_force_ms && d->phase == GTMD_SERVING &&
        !(d->cluster && gtm_intent_source_empty(d->now.intent)))
        told->in_force_ms = now_ms;
    gtmd_ready(d, &now);
    told->served |= now.serves;
    snprintf(status, sizeof(status), "%s%s%s", now.text, failed[0] ? "; upgrade failed at " : "",
             failed);
    bool ready = told->ready || now.serves ||
                 (now.to_apply && now_ms - d->started_mono_ms >= GTM_READY_APPLY_S * 1000u);
    bool again = !ready || now_ms < told->doubted_until_ms;
    if (ready == told->ready && strcmp(status, told->status) == 0 &&
        !(again && now_ms >= told->again_ms))
        return;
    const char *word = !ready ? MORE_TIME "\n" : !told->ready || again ? "READY=1\n" : "";
    snprintf(text, sizeof(text), "%sSTATUS=%s", word, status);
    gtm_sdnotify(text);
    told->ready = ready;
    told->again_ms = now_ms + (ready ? 1000 : MORE_TIME_MS);
    memcpy(told->status, status, sizeof(status));
}

void gtmd_tell_took_over(struct gtmd *d)
{
    d->ready_told.doubted_until_ms = gtm_mono_ms(d->clock) + DOUBTED_MS;
}

void gtmd_tell_reload(const struct gtmd *d, bool ended)
{
    if (d->stop_delay)
        return;
    if (d->ready_told.ready && ended)
        gtm_sdnotify("READY=1");
    else if (d->ready_told.ready)
        gtm_sdnotify_reloading();
}
