/* SPDX-License-Identifier: Apache-2.0
 *
 * What gtm/cluster/recover needs of the daemon.
 */
#include "gtm/daemon/daemon.h"

#include "gtm/cluster/recover/recover.h"
#include "gtm/operations/emergency/emergency.h"

struct visiting {
    gtm_recover_node_fn *visit;
    void *arg;
};

static void visit_peer(void *arg, const struct gtm_peer *peer)
{
    const struct visiting *v = arg;
    v->visit(v->arg, peer->name, peer->region, peer->api);
}

static void each_node(void *ctx, gtm_recover_node_fn *visit, void *arg)
{
    const struct gtmd *d = ctx;
    gtm_emergency_nodes_each(d->emergency, visit, arg);
    gtm_peers_each(d->peers, visit_peer, &(struct visiting){visit, arg});
}

int gtmd__start_recover(struct gtmd *d)
{
    if (!d->cluster)
        return GTMD_OK;
    d->recover = gtm_recover_new(&(struct gtm_recover_opts){.loop = d->loop,
                                                            .clock = d->clock,
                                                            .now = &d->now,
                                                            .cluster = d->cluster,
                                                            .events = d->events,
                                                            .nodes = each_node,
                                                            .ctx = d});
    return d->recover ? GTMD_OK : gtmd__say(GTMD_FAILED, "out of memory");
}
