/* SPDX-License-Identifier: Apache-2.0
 *
 * The life cycle of the module and of its groups. A group whose configuration changes is created
 * again: all that lasts is in its etcd. See kv.h.
 */
#include "gtm/base/log.h"
#include "gtm/base/map.h"
#include "gtm/base/mem.h"
#include "gtm/failover/kv/copy.h"
#include "gtm/model/intent_later.h"

#include <stdio.h>
#include <string.h>

#define TICK_MS       100u
#define CHECK_MS      500u
#define MOVE_TICK_MS  10u
#define LATE_MS       300u /* a request that takes so long may wait for an election */
#define LATE_CHECK_MS 25u

bool kv_may_act(const struct kv_group *g)
{
    return g->runs && g->agreed && g->kvs->host->serves(g->kvs->host->ctx);
}

const char *kv_why_closed(const struct kv_group *g, char out[KV_TEXT_BYTES])
{
    const struct gtm_host *host = g->kvs->host;
    const struct gtm_kvs_opts *opts = &g->kvs->opts;
    if (g->conf_error[0])
        return g->conf_error;
    if (!(host->now->node->roles & GTM_ROLE_CONTROLLER))
        return "this node does not have the role controller: ask one that has";
    if (!g->runs)
        return "it waits to begin, since an upgrade starts nothing: see gtmctl problems";
    if (host->in_cluster && !opts->own_cluster(opts->ctx))
        return "this node has never reached gtm's own etcd, so it cannot tell the two apart: see "
               "gtmctl problems";
    if (!g->own_etcd_member)
        return NULL;
    snprintf(out, KV_TEXT_BYTES,
             "member %s is gtm's own etcd, whose space must stay free for steering: give the "
             "group an etcd cluster of its own",
             g->own_etcd_member->name);
    return out;
}

static bool has_late_calls(const struct kv_group *g)
{
    uint64_t now_ms = kv_now_ms(g);
    for (const struct kv_call *c = g->calls; c; c = c->next)
        if (c->req.verb != GTM_KVS_WATCH && !c->committed && now_ms - c->began_ms >= LATE_MS)
            return true;
    return false;
}

static void on_tick(void *arg)
{
    struct kv_group *g = arg;
    kv_move_read_drains(g);
    bool moves = kv_move_advance(g), late = has_late_calls(g);
    kv_members_check(g, moves ? MOVE_TICK_MS : late ? LATE_CHECK_MS : CHECK_MS);
    kv_writes_tick(g);
    kv_watches_tick(g);
    kv_copies_tick(g);
    gtm_timer_start(g->timer, moves ? MOVE_TICK_MS : late ? LATE_CHECK_MS : TICK_MS);
}

static void group_free(void *arg)
{
    struct kv_group *g = arg;
    if (!g)
        return;
    kv_calls_end(g, "the group was changed or removed, or gtmd stops");
    kv_preflight_free(g->preflight);
    kv_tail_stop(&g->tail);
    for (size_t i = 0; i < g->members_count; i++)
        kv_copy_free(g->members[i].copy);
    for (size_t i = 0; i < g->members_count; i++) {
        etcdc_free(g->members[i].client);
        etcdc_free(g->members[i].status_client);
        gtm_free(g->members[i].url);
    }
    gtm_timer_free(g->timer);
    gtm_json_free(g->conf);
    gtm_free(g->members);
    gtm_free(g->conf_text);
    gtm_free(g);
}

/* False: out of memory. */
static bool load_group(struct gtm_kvs *kvs, const struct gtm_group *group,
                       const struct gtm_json *conf)
{
    char *conf_text = gtm_json_print(conf, false);
    struct kv_group *g = gtm_map_get(kvs->groups, group->name);
    if (g && (!conf_text || strcmp(g->conf_text, conf_text) == 0)) {
        bool same = conf_text != NULL;
        g->kept = true;
        g->waits = group->waits;
        gtm_free(conf_text);
        return same;
    }
    group_free(gtm_map_remove(kvs->groups, group->name));
    g = conf_text ? gtm_calloc(1, sizeof(*g)) : NULL;
    if (!g) {
        gtm_free(conf_text);
        return false;
    }
    g->kvs = kvs;
    g->conf_text = conf_text;
    g->kept = true;
    g->waits = group->waits;
    g->timer = gtm_timer_new(kvs->host->loop, on_tick, g);
    if (g->timer && kv_configure(g, group, conf) && !gtm_map_put(kvs->groups, g->name, g, NULL))
        return true;
    group_free(g);
    return false;
}

static void load_intent(struct gtm_kvs *kvs, const struct gtm_intent *intent)
{
    const struct gtm_json *conf = gtm_json_first(gtm_intent_section(intent, "groups"));
    bool whole = true;
    const char *name;
    void *value;
    for (size_t it = 0; gtm_map_next(kvs->groups, &it, &name, &value);)
        ((struct kv_group *)value)->kept = false;
    for (size_t i = 0; i < intent->groups_count && conf; i++, conf = gtm_json_next(conf))
        if (intent->groups[i].driver == GTM_DRIVER_KV)
            whole &= load_group(kvs, &intent->groups[i], conf);
    for (size_t it = 0; gtm_map_next(kvs->groups, &it, &name, &value);)
        if (!((struct kv_group *)value)->kept)
            group_free(gtm_map_remove(kvs->groups, name));
    gtm_intent_unref(kvs->intent);
    kvs->intent = whole ? gtm_intent_ref(intent) : NULL;
    if (!whole)
        gtm_log0(GTM_LOG_ERROR, "kv", "out of memory: a group is left out; trying again");
}

static void on_second(void *self)
{
    struct gtm_kvs *kvs = self;
    const char *name;
    void *value;
    if (!kvs->host->now->intent)
        return;
    if (kvs->intent != kvs->host->now->intent)
        load_intent(kvs, kvs->host->now->intent);
    for (size_t it = 0; gtm_map_next(kvs->groups, &it, &name, &value);) {
        struct kv_group *g = value;
        if (g->runs || g->conf_error[0] || !(kvs->host->now->node->roles & GTM_ROLE_CONTROLLER) ||
            g->waits || !kv_connect(g))
            continue;
        g->runs = true;
        g->led_ms = kv_now_ms(g);
        gtm_timer_start(g->timer, 0);
    }
}

static void destroy(void *self)
{
    struct gtm_kvs *kvs = self;
    gtm_map_free(kvs->groups, group_free);
    gtm_intent_unref(kvs->intent);
    gtm_free(kvs);
}

struct gtm_kvs *gtm_kvs_new(const struct gtm_host *host, const struct gtm_kvs_opts *opts)
{
    struct gtm_kvs *kvs = gtm_calloc(1, sizeof(*kvs));
    if (!kvs || (kvs->groups = gtm_map_new()) == NULL) {
        gtm_free(kvs);
        return NULL;
    }
    kvs->host = host;
    kvs->opts = *opts;
    gtm_rand_seed_os(&kvs->rand);
    on_second(kvs);
    return kvs;
}

const struct gtm_module gtm_kvs_module = {
    .second = on_second,
    .installed = on_second,
    .problems_own = kv_problems_own,
    .metrics = kv_metrics,
    .stop = destroy,
};
