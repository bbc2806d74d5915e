/* SPDX-License-Identifier: Apache-2.0
 *
 * What gtm/monitoring/alerts asks of the other rooms. See daemon.h.
 */
#include "gtm/monitoring/alerts/alerts.h"
#include "gtm/daemon/daemon.h"

static struct gtm_json *problems(void *ctx)
{
    struct gtmd *d = ctx;
    d->api_parts.renew(&d->api_parts);
    return gtm_api_problems_json(&d->api_parts, NULL);
}

static bool hears_store(void *ctx)
{
    const struct gtmd *d = ctx;
    struct gtm_store_etcd_info info;
    if (!d->cluster)
        return true;
    gtm_store_etcd_info(d->store, &info);
    return info.link == GTM_STORE_FRESH;
}

/* Without memory a node is missed: then somebody may be told twice. */
static void add_registered(void *names, const struct gtm_node_entry *node)
{
    if (gtm_features_have(node->can, GTM_FEATURE_CAPACITY))
        (void)!gtm_map_put(names, node->name, names, NULL);
}

static void add_answering(void *names, const struct gtm_peer *peer)
{
    if (peer->up)
        (void)!gtm_map_put(names, peer->name, names, NULL);
}

/* Those whose books this node hears. One that has lost etcd, and its entry with it, may still
 * answer, and keeps its alerts. */
static void alive(void *ctx, struct gtm_map *names)
{
    struct gtmd *d = ctx;
    if (d->cluster && hears_store(d))
        gtm_nodes_each(d->store, add_registered, names);
    gtm_peers_each(d->peers, add_answering, names);
}

static void hear_peer(void *alerts, const struct gtm_peer *peer)
{
    if (peer->up)
        gtm_alerts_hear(alerts, peer->alerts);
}

static void listen_to_peers(void *ctx)
{
    const struct gtmd *d = ctx;
    gtm_peers_each(d->peers, hear_peer, d->alerts);
}

int gtmd__start_alerts(struct gtmd *d)
{
    d->alerts = gtm_alerts_new(&(struct gtm_alerts_opts){.loop = d->loop,
                                                         .clock = &d->common,
                                                         .now = &d->now,
                                                         .store = d->store,
                                                         .begun = gtmd_begun,
                                                         .problems = problems,
                                                         .is_problem = gtm_api_is_problem,
                                                         .hears_store = hears_store,
                                                         .alive = alive,
                                                         .listen = listen_to_peers,
                                                         .ctx = d});
    return d->alerts ? GTMD_OK : gtmd__say(GTMD_FAILED, "out of memory");
}
