/* SPDX-License-Identifier: Apache-2.0
 *
 * Connects gtm/failover/scouts. They go out from nodes that check, which can reach the endpoints;
 * of a large cluster from some, so that a drill is no load test.
 */
#include "gtm/failover/scouts/scouts.h"

#include "gtm/base/rand.h"
#include "gtm/capacity/capacity.h"
#include "gtm/daemon/daemon.h"

struct lots {
    uint64_t own;
    size_t lower;
};

/* Not by name, which would take the nodes of one region. */
static uint64_t lot_of(const char *name)
{
    uint64_t lot = 0;
    for (; *name; name++)
        lot = gtm_scatter64(lot + (unsigned char)*name);
    return lot;
}

static void on_node(void *arg, const struct gtm_node_entry *node)
{
    struct lots *lots = arg;
    lots->lower += node->health && lot_of(node->name) < lots->own;
}

static bool takes_part(void *ctx)
{
    const struct gtmd *d = ctx;
    struct lots lots = {.own = lot_of(d->now.node->name)};
    if (d->phase != GTMD_SERVING || !d->health)
        return false;
    gtm_nodes_each(d->store, on_node, &lots);
    return lots.lower < GTM_SCOUTS_NODES_MAX;
}

static double ready(void *ctx, size_t pool, size_t region)
{
    const struct gtmd *d = ctx;
    return gtm_capacity_ready(d->capacity, pool, region);
}

int gtmd__start_scouts(struct gtmd *d)
{
    d->scouts = gtm_scouts_new(&(struct gtm_scouts_opts){.loop = d->loop,
                                                         .clock = d->clock,
                                                         .now = &d->now,
                                                         .store = d->store,
                                                         .state = d->state,
                                                         .publisher = d->publisher,
                                                         .signals = &d->signals,
                                                         .ready = ready,
                                                         .in_cluster = d->cluster != NULL,
                                                         .takes_part = takes_part,
                                                         .ctx = d});
    return d->scouts ? GTMD_OK : gtmd__say(GTMD_FAILED, "out of memory");
}
