/* SPDX-License-Identifier: Apache-2.0
 *
 * See etcd_leader.h.
 */
#include "gtm/cluster/etcd_leader.h"

#include "gtm/base/log.h"
#include "gtm/cluster/cluster_int.h"
#include "gtm/model/tables/node.h"

#include <stdio.h>
#include <string.h>

#define NEXT_ROUND_MS 15000u /* members.h asks every ten seconds */
#define AFTER_MOVE_MS 30000u
/* While etcd tries in vain, it takes no writes for an election timeout. */
#define AFTER_FAILURE_MS 600000u
#define AFTER_SLOW_MS    600000u
#define REGIONS_MS       5000u
#define RETRY_MS         8000u
#define RETRY_DOUBLES    6u

int gtm_etcd_successor(const struct gtm_etcd_follower *followers, size_t count)
{
    int best = -1;
    for (size_t i = 0; i < count; i++) {
        const struct gtm_etcd_follower *f = &followers[i];
        if (f->fails) /* an election would have no vote to spare */
            return -1;
        if (f->steady && f->offered && !f->shunned && !f->slow &&
            (best < 0 || f->round_trip_ms < followers[best].round_trip_ms))
            best = (int)i;
    }
    return best;
}

int gtm_etcd_faster_successor(const struct gtm_etcd_follower *members, size_t count)
{
    size_t faster = 0;
    int best = -1;
    for (size_t i = 0; i < count; i++) {
        const struct gtm_etcd_follower *m = &members[i];
        faster += m->faster;
        if (m->faster && m->offered && !m->slow &&
            (best < 0 || (members[best].shunned && !m->shunned)))
            best = (int)i;
    }
    return faster > count / 2 ? best : -1;
}

bool gtm_etcd_handover_due(struct gtm_etcd_handover *h, uint64_t leader, bool looks_slow,
                           bool has_successor, uint64_t now_ms)
{
    if (h->from && h->from != leader) {
        /* Without a request it may have lost an election, and must be moved if it wins the next. */
        if (h->asked)
            h->next_ms = h->from_ms + AFTER_SLOW_MS;
        h->asked = false;
        h->tries = 0;
        if (now_ms < h->from_ms + AFTER_SLOW_MS)
            return false;
    }
    if (!looks_slow)
        return false;
    h->from = leader;
    h->from_ms = now_ms;
    if (!has_successor || now_ms < h->next_ms)
        return false;
    h->asked = true;
    h->next_ms = now_ms + (RETRY_MS << h->tries);
    h->tries += h->tries < RETRY_DOUBLES;
    return true;
}

static bool was_slow(const struct gtm_member_speed *speed, uint64_t now_ms)
{
    return speed->looks || (speed->slow_ms && now_ms - speed->slow_ms < AFTER_SLOW_MS);
}

static void note_region(void *arg, const struct gtm_node_entry *node)
{
    struct gtm_cluster *c = arg;
    for (size_t i = 0; node->etcd_member && i < c->members.count; i++)
        if (c->members.members[i].id == node->etcd_member)
            snprintf(c->etcd_regions[i], sizeof(c->etcd_regions[i]), "%s", node->region);
}

struct drain_search {
    uint64_t member;
    bool found;
};

static void note_drain(void *arg, const struct gtm_node_entry *node)
{
    struct drain_search *search = arg;
    search->found |= node->etcd_member == search->member && strcmp(node->state, "draining") == 0;
}

static bool is_drained(const struct gtm_cluster *c, const struct gtm_etcd_member *member)
{
    struct drain_search search = {.member = member->id};
    gtm_nodes_each(c->store, note_drain, &search);
    return member->id && search.found;
}

static int faster_successor(const struct gtm_cluster *c, size_t leader, uint64_t now_ms)
{
    const struct gtm_member_speed *speeds = gtm_slow_members_speeds(c->slow);
    struct gtm_etcd_follower members[ETCDC_ENDPOINTS_MAX];
    enum gtm_slowness kind = speeds[leader].looks;
    for (size_t i = 0; i < c->members.count; i++) {
        const struct gtm_etcd_member *member = &c->members.members[i];
        members[i] = (struct gtm_etcd_follower){
            /* If only the link between here and the leader is lossy, a third region must lead. */
            .offered = (i > 0 || kind == GTM_SLOW_DISK) && !is_drained(c, member),
            .shunned = c->etcd_regions[i][0] && c->opts.shunned(c->opts.ctx, c->etcd_regions[i]),
            .slow = was_slow(&speeds[i], now_ms),
            .faster = member->id && !member->learner && !gtm_members_away(&c->members, i) &&
                      gtm_speed_is_better(&speeds[i], &speeds[leader], kind)};
    }
    return gtm_etcd_faster_successor(members, c->members.count);
}

/* A slow leader often hands over after the call has timed out. */
static void on_handed_over(void *arg, const struct etcdc_answer *answer)
{
    (void)arg;
    if (answer->code != ETCDC_OK && !strstr(answer->text, "not leader"))
        gtm_log(GTM_LOG_WARN, "cluster", "etcd's slow leader has not confirmed that it hands over",
                gtm_kv_str("error", answer->text));
}

static void replace_slow_leader(struct gtm_cluster *c, uint64_t now_ms)
{
    const struct gtm_etcd_member *members = c->members.members;
    const struct gtm_member_speed *speeds = gtm_slow_members_speeds(c->slow);
    size_t leader = 0;
    while (leader < c->members.count && members[leader].id != c->members.leader)
        leader++;
    if (!c->members.leader || leader == c->members.count)
        return;
    int next = speeds[leader].slow ? faster_successor(c, leader, now_ms) : -1;
    if (gtm_etcd_handover_due(&c->handover, c->members.leader, speeds[leader].looks, next >= 0,
                              now_ms) &&
        etcdc_move_leader(c->client, leader, members[next].id, on_handed_over, c) == ETCDC_OK)
        gtm_log(GTM_LOG_WARN, "cluster", "moving etcd's leader away from a slow member",
                gtm_kv_str("from", members[leader].url), gtm_kv_str("to", members[next].url));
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

static struct survey survey_followers(const struct gtm_cluster *c, uint64_t since_ms,
                                      uint64_t now_ms)
{
    struct survey s = {.cluster = c};
    for (size_t i = 1; i < c->members.count; i++) {
        const struct gtm_etcd_member *member = &c->members.members[i];
        s.followers[i - 1] = (struct gtm_etcd_follower){
            .fails = member->failures > 0 || member->asking || member->asked_ms < since_ms,
            .steady = gtm_members_steady(member) && !member->learner && !is_drained(c, member),
            .slow = was_slow(&gtm_slow_members_speeds(c->slow)[i], now_ms),
            .round_trip_ms = member->round_trip_ms};
    }
    gtm_nodes_each(c->store, visit_node, &s);
    return s;
}

static void move_leader(struct gtm_cluster *c, int follower, const char *why, uint64_t now_ms)
{
    const struct gtm_etcd_member *to = &c->members.members[follower + 1];
    c->etcd_move_ms = now_ms + AFTER_FAILURE_MS;
    if (etcdc_move_leader(c->client, 0, to->id, on_moved, c) == ETCDC_OK)
        gtm_log(GTM_LOG_INFO, "cluster", why, gtm_kv_str("to", to->url));
}

/* An operator waits for this, and even a region with a primary is better than this host. */
static void leave_drained_host(struct gtm_cluster *c, uint64_t now_ms)
{
    struct survey s = survey_followers(c, 0, now_ms);
    int next = gtm_etcd_successor(s.followers, c->members.count - 1);
    for (size_t i = 0; i < ETCDC_ENDPOINTS_MAX; i++)
        s.followers[i].shunned = false;
    if (next < 0)
        next = gtm_etcd_successor(s.followers, c->members.count - 1);
    if (next >= 0 && !c->opts.primary_moves(c->opts.ctx))
        move_leader(c, next, "moving etcd's leader away from this drained node", now_ms);
}

void gtm_cluster__place_etcd_leader(struct gtm_cluster *c)
{
    uint64_t now_ms = gtm_mono_ms(c->opts.clock);
    bool leads = c->members.members[0].leads;
    c->members.members[0].leads = false; /* an older answer is no reason to act */
    if (!gtm_cluster__first_is_local(c) || c->life != GTM_CLUSTER__SERVES)
        return;
    if (now_ms - c->etcd_regions_ms >= REGIONS_MS) {
        c->etcd_regions_ms = now_ms;
        gtm_nodes_each(c->store, note_region, c);
    }
    replace_slow_leader(c, now_ms);
    if (gtm_cluster_drained(c) && c->members.leader &&
        c->members.leader == c->members.members[0].id && now_ms >= c->etcd_move_ms)
        leave_drained_host(c, now_ms);
    if (!leads)
        return;
    uint64_t since_ms = misplaced_since_ms(c, now_ms);
    if (!c->etcd_misplaced_ms || now_ms < c->etcd_move_ms)
        return;
    struct survey s = survey_followers(c, since_ms, now_ms);
    int next = gtm_etcd_successor(s.followers, c->members.count - 1);
    /* A slow follower delays nobody here, so only a measurement shows it. */
    if (next < 0 || !gtm_slow_members_measure(c->slow) || !since_ms)
        return;
    move_leader(c, next,
                "moving etcd's leader out of this region, which has a primary or is drained",
                now_ms);
}
