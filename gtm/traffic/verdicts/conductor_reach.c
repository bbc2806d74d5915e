/* SPDX-License-Identifier: Apache-2.0
 *
 * Local verdicts (policies/reach.h): who decides looks at the paths once a second, and feeds the
 * pipeline, whose verdicts then have them. What is out is the pipeline's, and outlives a leader;
 * only the clocks are kept here, and a successor begins them anew. See conductor.h.
 */
#include "gtm/base/log.h"
#include "gtm/base/loop.h"
#include "gtm/base/mem.h"
#include "gtm/base/num.h"
#include "gtm/traffic/verdicts/conductor_int.h"

#include <stdlib.h>

#define GAP_MS 5000u /* after so long without a look nobody knows what has lasted */

struct conductor__path {
    uint16_t region, endpoint;
    uint8_t family;
    struct policy_reach reach;
};

/* What may change in one pool. */
struct candidates {
    struct gtm_unreached *list;
    size_t count, cap;
    bool failed;
};

static struct gtm_unreached address_of(const struct conductor__path *path)
{
    return (struct gtm_unreached){
        .region = path->region, .endpoint = path->endpoint, .family = path->family};
}

static int compare_paths(const void *a, const void *b)
{
    struct gtm_unreached x = address_of(a), y = address_of(b);
    return gtm_unreached_compare(&x, &y);
}

static void add(void *ctx, const struct gtm_unreached *one, uint64_t wait_ms)
{
    struct candidates *all = ctx;
    (void)wait_ms;
    all->failed = all->failed || GTM_GROW(all->list, all->cap, all->count + 1) != GTM_OK;
    if (!all->failed)
        all->list[all->count++] = *one;
}

static uint64_t wait_of(const struct gtm_intent *intent, const struct gtm_pool *pool)
{
    uint64_t most = 0;
    for (size_t m = 0; m < pool->monitors_count; m++) {
        const struct gtm_monitor *monitor = &intent->monitors[pool->monitors[m]];
        if (policy_reach_measures(monitor))
            most = gtm_max(most, policy_reach_wait_ms(monitor->interval_ms, monitor->timeout_ms));
    }
    return most;
}

/* One pool, while its candidates are gone through in order. */
struct look {
    struct gtm_conductor *c;
    size_t pool;
    uint64_t wait_ms, now_ms;
    struct conductor__paths next;
    size_t room; /* for more that are out */
    bool changed;
};

/* Returns whether it is out; `one` then has since when, and why. */
static bool step(struct look *l, struct gtm_unreached *one)
{
    const struct conductor__paths *before = &l->c->pools[l->pool].paths;
    const struct gtm_unreached *out =
        gtm_states_unreached_find(gtm_state_facts(l->c->pipe)->states, l->pool, one->endpoint,
                                  (enum gtm_family)one->family, one->region);
    struct conductor__path path = {one->region, one->endpoint, one->family, {.out = out != NULL}};
    const struct conductor__path *was =
        before->count ? bsearch(&path, before->list, before->count, sizeof(path), compare_paths)
                      : NULL;
    if (!out && l->room == 0)
        return false;
    if (was && was->reach.out == path.reach.out)
        path.reach = was->reach;
    enum policy_reach_word word = gtm_quorum_table_reach(l->c->opts.table, l->pool, one);
    l->changed |= policy_reach_step(&path.reach, word, l->wait_ms, l->now_ms);
    if (path.reach.against_ms)
        l->next.list[l->next.count++] = path;
    if (out)
        *one = *out;
    else if (path.reach.out)
        gtm_quorum_table_why_lost(l->c->opts.table, l->pool, one);
    l->room -= !out && path.reach.out;
    return path.reach.out;
}

/* Leaves those that are out at the beginning of the list, and returns how many. */
static size_t step_all(struct look *l, struct candidates *all)
{
    size_t kept = 0;
    struct gtm_unreached last = {.region = UINT16_MAX};
    qsort(all->list, all->count, sizeof(*all->list), gtm_unreached_compare);
    for (size_t i = 0; i < all->count; i++) {
        if (gtm_unreached_compare(&all->list[i], &last) == 0)
            continue;
        last = all->list[i];
        if (step(l, &last))
            all->list[kept++] = last;
    }
    return kept;
}

/* GTM_ENOMEM: all stays as it is. */
static int look_at(struct gtm_conductor *c, size_t pool, bool *ret_changed)
{
    struct conductor__paths *paths = &c->pools[pool].paths;
    struct candidates all = {0};
    size_t count = 0;
    const struct gtm_unreached *out =
        gtm_states_unreached(gtm_state_facts(c->pipe)->states, pool, &count);
    gtm_quorum_table_each_lost(c->opts.table, pool, add, &all);
    for (size_t i = 0; i < count; i++)
        add(&all, &out[i], 0);
    struct look l = {.c = c,
                     .pool = pool,
                     .wait_ms = wait_of(c->intent, &c->intent->pools[pool]),
                     .now_ms = gtm_mono_ms(c->clock) + 1,
                     .room = GTM_UNREACHED_MAX - count};
    if (all.count > 0 && !all.failed)
        l.next.list = gtm_calloc(all.count, sizeof(*l.next.list));
    int rc = all.failed || (all.count > 0 && !l.next.list) ? GTM_ENOMEM : GTM_OK;
    size_t kept = l.next.list ? step_all(&l, &all) : 0;
    if (l.changed)
        rc = gtm_state_feed_unreached(c->pipe, pool, all.list, kept);
    if (rc == GTM_OK) {
        gtm_free(paths->list);
        *paths = l.next.count > 0 ? l.next : (struct conductor__paths){0};
    }
    if (rc != GTM_OK || l.next.count == 0)
        gtm_free(l.next.list);
    *ret_changed |= l.changed;
    gtm_free(all.list);
    return rc;
}

static bool decides(const struct gtm_conductor *c)
{
    return c->pipe && !c->kept && c->intent->local_verdicts && !conductor__behind(c) &&
           gtm_quorum_table_whole(c->opts.table);
}

void conductor__reach(void *arg)
{
    struct gtm_conductor *c = arg;
    struct conductor__round *round = &c->round;
    struct gtm_turn turn = gtm_turn_begin(c->clock);
    bool changed = false;
    if (!decides(c)) {
        round->on = false;
        round->changed = 0;
        return;
    }
    for (; round->at < c->intent->pools_count; round->at++) {
        if (!round->all && c->pools[round->at].paths.count == 0)
            continue;
        if (!gtm_turn_step(&turn))
            break;
        if (look_at(c, round->at, &changed) == GTM_OK)
            continue;
        if (round->changed)
            gtm_log0(GTM_LOG_ERROR, "conductor", "out of memory: local verdicts stay for now");
        round->changed = 0;
    }
    round->last_ms = gtm_mono_ms(c->clock);
    round->on = round->at < c->intent->pools_count;
    if (round->on)
        gtm_timer_soon(round->timer, 0);
    if (changed)
        gtm_state_fed(c->pipe);
}

void conductor__reach_second(struct gtm_conductor *c)
{
    struct conductor__round *round = &c->round;
    if (round->on || !decides(c))
        return;
    if (gtm_mono_ms(c->clock) - round->last_ms > GAP_MS)
        conductor__reach_forget(c);
    uint64_t changed = gtm_quorum_table_changed(c->opts.table) + 1;
    round->all = changed != round->changed;
    round->changed = changed;
    round->at = 0;
    conductor__reach(c);
}

void conductor__reach_carry(struct gtm_conductor *c, size_t old, const struct gtm_intent *intent,
                            size_t pool, struct conductor__paths *ret)
{
    struct conductor__paths *from = &c->pools[old].paths;
    *ret = (struct conductor__paths){.list = from->list};
    for (size_t i = 0; i < from->count; i++) {
        struct conductor__path path = from->list[i];
        int e = gtm_pool_endpoint_near(&intent->pools[pool],
                                       c->intent->pools[old].endpoints[path.endpoint].name,
                                       path.endpoint);
        int region = gtm_intent_region(intent, c->intent->regions[path.region].name);
        path.endpoint = (uint16_t)e;
        path.region = (uint16_t)region;
        if (e >= 0 && region >= 0)
            ret->list[ret->count++] = path;
    }
    if (ret->count > 1)
        qsort(ret->list, ret->count, sizeof(*ret->list), compare_paths);
    *from = (struct conductor__paths){0};
}

void conductor__reach_forget(struct gtm_conductor *c)
{
    for (size_t p = 0; c->pools && p < c->intent->pools_count; p++) {
        gtm_free(c->pools[p].paths.list);
        c->pools[p].paths = (struct conductor__paths){0};
    }
    c->round.on = false;
    c->round.changed = 0;
    if (c->round.timer)
        gtm_timer_stop(c->round.timer);
}
