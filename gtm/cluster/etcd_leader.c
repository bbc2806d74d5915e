/* SPDX-License-Identifier: Apache-2.0
 *
 * See etcd_leader.h.
 */
#include "gtm/cluster/etcd_leader.h"

#include "gtm/base/log.h"
#include "gtm/cluster/cluster_int.h"
#include "gtm/model/tables/node.h"

#include <string.h>

#define NEXT_ROUND_MS 15000u /* members.h asks every ten seconds */
#define AFTER_MOVE_MS 30000u
/* While etcd tries in vain, it takes no writes for an election timeout. */
#define AFTER_FAILURE_MS 600000u

int gtm_etcd_successor(const struct gtm_etcd_follower *followers, size_t count)
{
    int best = -1;
    for (size_t i = 0; i < count; i++) {
        const struct gtm_etcd_follower *f = &followers[i];
        if (f->fails) /* an election would have no vote to spare */
            return -1;
        if (f->steady && f->offered && !f->shunned &&
            (best < 0 || f->round_trip_ms < followers[best].round_trip_ms))
            best = (int)i;
    }
    return best;
}

/* The follower at index i is the endpoint i + 1. */
struct survey {
    const struct gtm_cluster *cluster;
    struct gtm_etcd_follower followers[ETCDC_ENDPOINTS_MAX];
};

static void visit_node(void *arg, const struct gtm_node_entry *node)
{
    struct survey *s = arg;
    const struct gtm_cluster *c = s->cluster;
    for (size_t i = 1; node->etcd_member && i < c->members.count; i++) {
        if (c->members.members[i].id != node->etcd_member)
            continue;
        s->followers[i - 1].offered = true;
        s->followers[i - 1].shunned |= c->opts.shunned(c->opts.ctx, node->region);
    }
}

static void on_moved(void *arg, const struct etcdc_answer *answer)
{
    struct gtm_cluster *c = arg;
    if (c->life == GTM_CLUSTER__STOPPED)
        return;
    const char *why = answer->text && *answer->text ? answer->text : etcdc_text(answer->code);
    /* Another node of this region may have been quicker. */
    if (answer->code == ETCDC_OK || strstr(why, "not leader"))
        c->etcd_move_ms = gtm_mono_ms(c->opts.clock) + AFTER_MOVE_MS;
    else
        gtm_log(GTM_LOG_WARN, "cluster",
                "etcd has not confirmed that it moved its leader; the next try is in ten minutes",
                gtm_kv_str("error", why));
}

/* Returns when the leader was found misplaced in the round before, if it still is; else 0. Right
 * after a failover, the lost region's member has not failed to answer yet. */
static uint64_t misplaced_since_ms(struct gtm_cluster *c, uint64_t now_ms)
{
    uint64_t before_ms = c->etcd_misplaced_ms;
    bool misplaced = c->opts.shunned(c->opts.ctx, c->opts.now->node->region) &&
                     !c->opts.primary_moves(c->opts.ctx) && !c->away_since_ms;
    c->etcd_misplaced_ms = misplaced ? now_ms : 0;
    return misplaced && now_ms - before_ms < NEXT_ROUND_MS ? before_ms : 0;
}

void gtm_cluster__place_etcd_leader(struct gtm_cluster *c)
{
    uint64_t now_ms = gtm_mono_ms(c->opts.clock);
    bool leads = c->members.members[0].leads;
    c->members.members[0].leads = false; /* an older answer is no reason to act */
    if (!leads || !c->opts.now->node->etcd.move_leader || c->life != GTM_CLUSTER__SERVES)
        return;
    uint64_t since_ms = misplaced_since_ms(c, now_ms);
    if (!since_ms || now_ms < c->etcd_move_ms)
        return;
    struct survey s = {.cluster = c};
    for (size_t i = 1; i < c->members.count; i++) {
        const struct gtm_etcd_member *member = &c->members.members[i];
        s.followers[i - 1] = (struct gtm_etcd_follower){
            .fails = member->failures > 0 || member->asking || member->asked_ms < since_ms,
            .steady = gtm_members_steady(member) && !member->learner,
            .round_trip_ms = member->round_trip_ms};
    }
    gtm_nodes_each(c->store, visit_node, &s);
    int next = gtm_etcd_successor(s.followers, c->members.count - 1);
    if (next < 0)
        return;
    const struct gtm_etcd_member *to = &c->members.members[next + 1];
    c->etcd_move_ms = now_ms + AFTER_FAILURE_MS;
    if (etcdc_move_leader(c->client, 0, to->id, on_moved, c) == ETCDC_OK)
        gtm_log(GTM_LOG_INFO, "cluster",
                "moving etcd's leader out of this region, which has a primary or is drained",
                gtm_kv_str("to", to->url));
}
