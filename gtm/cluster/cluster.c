/* SPDX-License-Identifier: Apache-2.0
 *
 * See cluster.h: the parts of a node among others, and what it does with what it knows
 * (policies/role.h).
 */
#include "gtm/cluster/cluster.h"

#include "gtm/base/log.h"
#include "gtm/base/loop.h"
#include "gtm/base/map.h"
#include "gtm/base/mem.h"
#include "gtm/cluster/cluster_int.h"
#include "gtm/cluster/peers.h"
#include "gtm/config/config.h"
#include "gtm/traffic/state/state.h"

#include <string.h>

#define LEAD_NEED_MS 500u /* of its session's time, to act as the leader */
#define LOOK_MS      1000u
#define OVERDUE_MS   (GTM_PEERS_EVERY_MS * 5 / 4) /* since the last answer of a node */

/* --- the mode --- */

/* Health checks find a lost region before the call to its leader times out, so an overdue answer
 * counts too. A leader that stays out of reach for longer, and keeps its lease, has only a broken
 * path. */
static bool has_fallen_silent(const struct gtm_cluster *c, const char *node)
{
    const struct gtm_peer *peer = gtm_peers_get(*c->opts.peers, node);
    return peer && peer->answered_ms && !peer->unreachable &&
           (!peer->up || gtm_mono_ms(c->opts.clock) >= (uint64_t)peer->answered_ms + OVERDUE_MS);
}

static uint64_t leader_overdue_ms(const struct gtm_cluster *c)
{
    struct gtm_leader_info leader;
    gtm_leader_info(c->store, &leader);
    const struct gtm_peer *peer = gtm_peers_get(*c->opts.peers, leader.node);
    return peer ? (uint64_t)peer->answered_ms + OVERDUE_MS : 0;
}

static struct policy_role_input look_around(struct gtm_cluster *c)
{
    uint64_t now_ms = gtm_mono_ms(c->opts.clock);
    struct gtm_store_etcd_info store;
    struct gtm_leader_info leader;
    gtm_store_etcd_info(c->store, &store);
    gtm_leader_info(c->store, &leader);
    bool fresh = store.link == GTM_STORE_FRESH;
    if (fresh)
        c->away_since_ms = 0;
    else if (!c->away_since_ms)
        c->away_since_ms = now_ms;
    if (leader.node[0])
        c->leader_gone_ms = 0;
    else if (!c->leader_gone_ms)
        c->leader_gone_ms = now_ms;
    /* While etcd takes nothing, what others said before may be old: no answer. */
    bool heard = fresh && !store.unwritable[0];
    c->alone = gtm_verdicts_alone(c->verdicts, heard);
    gtm_cluster__isolation(c); /* also what of its own is up may differ by now */
    return (struct policy_role_input){
        .now_ms = now_ms,
        .fresh = fresh,
        .refused = store.link == GTM_STORE_REFUSED,
        .alone = c->alone.count > 0 && !gtm_follower_own_why(gtm_verdicts_follower(c->verdicts))[0],
        .away_since_ms = c->away_since_ms,
        .start_extra_ms = store.link == GTM_STORE_CONNECTING ? gtm_cluster_catch_up_ms(c) : 0,
        .lead = gtm_leader_valid(c->leader, LEAD_NEED_MS),
        .leader_stands = leader.node[0] != 0,
        .leader_silent = gtm_verdicts_view_fence(c->verdicts) < leader.fence,
        .leader_unheard = has_fallen_silent(c, leader.node),
        .leader_gone_ms = c->leader_gone_ms,
        .unanswered_ms = gtm_verdicts_unanswered_ms(c->verdicts),
    };
}

static void tell_mode(struct gtm_cluster *c, enum policy_role_mode before)
{
    bool worse = c->mode == POLICY_ROLE_ISOLATED || c->mode == POLICY_ROLE_HELD ||
                 (c->mode == POLICY_ROLE_MERGE && c->leader_gone_ms);
    c->mode_since_ms = gtm_wall_ms(c->opts.clock);
    gtm_events_add(c->events, &(struct gtm_event){.type = GTM_EVENT_MODE_CHANGED,
                                                  .level = worse ? GTM_LOG_WARN : GTM_LOG_INFO,
                                                  .subject = "node",
                                                  .from = policy_role_word(before),
                                                  .to = policy_role_word(c->mode),
                                                  .cause = c->why});
    gtm_registry_poke(c->registry);
}

static void take_role(struct gtm_cluster *c, const struct policy_role *role)
{
    enum policy_role_mode mode = c->mode, duty = c->duty;
    c->mode = role->mode;
    c->duty = role->duty;
    c->why = role->why;
    if (c->mode != mode)
        tell_mode(c, mode);
    if (c->duty != duty)
        gtm_cluster__duty_changed(c);
    else
        gtm_verdicts_duty(c->verdicts, c->duty); /* a merge may be over without another duty */
}

/* The earliest of these times (monotonic, 0 = none), but no later than in LOOK_MS. */
static uint64_t next_look_ms(uint64_t now_ms, const uint64_t *at_ms, size_t count)
{
    uint64_t wait_ms = LOOK_MS;
    for (size_t i = 0; i < count; i++)
        if (at_ms[i] > now_ms && at_ms[i] - now_ms < wait_ms)
            wait_ms = at_ms[i] - now_ms;
    return wait_ms;
}

static void on_look(void *arg)
{
    struct gtm_cluster *c = arg;
    struct policy_role_input input = look_around(c);
    gtm_cluster__check_removal(c);
    struct policy_role role = policy_role(c->duty, &input);
    take_role(c, &role);
    const uint64_t times[] = {c->rejoin_ms, role.look_again_ms, c->alone.again_ms,
                              input.unanswered_ms ? leader_overdue_ms(c) : 0};
    gtm_timer_start(c->look, next_look_ms(input.now_ms, times, sizeof(times) / sizeof(times[0])));
    if (gtm_cluster_intent(c) != c->intent_told)
        gtm_cluster_intent_changed(c);
    gtm_registry_poke(c->registry);
}

void gtm_cluster__poke(struct gtm_cluster *cluster)
{
    if (cluster->look)
        gtm_timer_soon(cluster->look, 0);
}

/* --- what it hears --- */

bool gtm_cluster_is_refused(const struct gtm_cluster *c)
{
    char why[GTM_LEVELS_TEXT_BYTES];
    if (!c || (c->registry && gtm_registry_name(c->registry) == GTM_NAME_OURS))
        return false;
    return gtm_levels_refuse(c->store, c->opts.now->node->name, why);
}

static bool candidate(const struct gtm_cluster *c)
{
    return (c->opts.now->node->roles & GTM_ROLE_CONTROLLER) && !c->drained && !c->yields &&
           !c->leaves && !gtm_registry_is_shut_out(c->registry) && !gtm_cluster_is_refused(c);
}

/* How the other nodes stand, beside this one. */
struct others {
    const char *name;
    struct policy_rollout_standing own;
    int64_t latest_rev;
    size_t servers, ahead; /* undrained name servers, with this one; serving a later revision */
    bool leads;            /* one of them should lead in this one's place */
};

static void note_other(void *arg, const struct gtm_node_entry *node)
{
    struct others *all = arg;
    bool serves = strcmp(node->state, "serving") == 0;
    all->servers += node->dns && strcmp(node->state, "draining") != 0;
    if (strcmp(node->name, all->name) == 0)
        return;
    all->ahead += node->dns && serves && node->intent > all->own.rev;
    all->latest_rev = node->intent > all->latest_rev ? node->intent : all->latest_rev;
    all->leads |= node->controller && serves &&
                  policy_rollout_yields(
                      all->own, (struct policy_rollout_standing){node->intent, node->faulty});
}

static struct others look_at_others(const struct gtm_cluster *c)
{
    struct others all = {.name = c->opts.now->node->name,
                         .own = {gtm_cluster_intent(c), c->fault != NULL}};
    gtm_nodes_each(c->store, note_other, &all);
    return all;
}

bool gtm_cluster_all_shun(const struct gtm_cluster *cluster)
{
    int64_t rev = gtm_kept_revisions(cluster->opts.now->kept).shunned;
    return rev && gtm_store_etcd_is_fresh(cluster->store) &&
           look_at_others(cluster).latest_rev < rev;
}

const char *gtm_cluster_fault(const struct gtm_cluster *cluster)
{
    return cluster->fault;
}

bool gtm_cluster_is_left_behind(const struct gtm_cluster *cluster)
{
    struct others all = look_at_others(cluster);
    return gtm_store_etcd_is_fresh(cluster->store) &&
           policy_rollout_stands_aside(all.ahead, all.servers);
}

void gtm_cluster__yield(struct gtm_cluster *cluster)
{
    cluster->fault = cluster->opts.fault(cluster->opts.ctx);
    bool yields = cluster->fault && look_at_others(cluster).leads;
    if (yields == cluster->yields)
        return;
    cluster->yields = yields;
    if (yields)
        gtm_log(GTM_LOG_WARN, "cluster", "this node leaves leading to another",
                gtm_kv_str("why", cluster->fault));
    else
        gtm_log0(GTM_LOG_INFO, "cluster", "this node may lead again");
    if (cluster->leader)
        gtm_leader_stand(cluster->leader, candidate(cluster));
}

void gtm_cluster_leave(struct gtm_cluster *cluster)
{
    if (!cluster)
        return;
    cluster->leaves = true;
    if (!cluster->leader)
        return;
    gtm_leader_stand(cluster->leader, false);
    gtm_registry_poke(cluster->registry); /* another may have left leading to this one */
}

static void on_link(void *arg, enum gtm_store_link link)
{
    struct gtm_cluster *c = arg;
    struct gtm_store_etcd_info info;
    gtm_store_etcd_info(c->store, &info);
    if (link == GTM_STORE_AWAY || link == GTM_STORE_REFUSED)
        gtm_log(GTM_LOG_WARN, "cluster",
                link == GTM_STORE_AWAY ? "etcd is away; the last answers stay"
                                       : "this is not our etcd; the last answers stay",
                gtm_kv_str("why", info.why));
    gtm_cluster__poke(c);
}

static void on_leader_change(void *arg)
{
    struct gtm_cluster *c = arg;
    int64_t lease = gtm_leader_lease(c->leader);
    if (lease != c->lease) {
        c->lease = lease;
        gtm_registry_session(c->registry);
        gtm_cluster__session_changed(c);
    }
    gtm_cluster__poke(c);
}

void gtm_cluster__name_changed(struct gtm_cluster *cluster)
{
    if (cluster->leader)
        gtm_leader_stand(cluster->leader, candidate(cluster));
    gtm_cluster__session_changed(cluster);
}

static void on_leader_key(void *arg, const struct gtm_store_entry *entry)
{
    (void)entry;
    gtm_cluster__poke(arg);
}

static void on_node_order(void *arg, const struct gtm_store_entry *entry)
{
    struct gtm_cluster *c = arg;
    bool drained = gtm_cluster_drained(c);
    (void)entry;
    if (drained == c->drained)
        return;
    c->drained = drained;
    gtm_log0(GTM_LOG_INFO, "cluster",
             drained ? "this node is drained: it answers, but has no vote and does not lead"
                     : "this node is no longer drained");
    if (c->leader)
        gtm_leader_stand(c->leader, candidate(c));
    gtm_cluster__session_changed(c);
    gtm_registry_poke(c->registry);
}

static void on_host(void *arg, const struct gtm_store_entry *entry)
{
    struct gtm_cluster *c = arg;
    gtm_membership_refresh(c->membership);
    on_node_order(c, entry);
    gtm_cluster__poke(c);
}

static void on_canaries(void *arg)
{
    struct gtm_cluster *c = arg;
    const char *why = "";
    bool fit = gtm_canaries_fit(c->canaries, &why);
    gtm_log(fit ? GTM_LOG_INFO : GTM_LOG_WARN, "cluster",
            fit ? "the connectivity checks pass: this node votes on health again"
                : "the connectivity checks fail: this node does not vote on health",
            gtm_kv_str("why", why));
    gtm_cluster__isolation(c);
    gtm_registry_poke(c->registry);
}

/* --- life --- */

int gtm_cluster_open(const struct gtm_cluster_opts *opts, int lock_fd, struct gtm_cluster **ret,
                     struct gtm_error *err)
{
    struct gtm_error damage = {0};
    struct gtm_cluster *c = gtm_calloc(1, sizeof(*c));
    if (!c)
        return gtm_error_nomem(err);
    c->opts = *opts;
    c->why = "starting";
    c->mode_since_ms = opts->started_ms;
    /* With an intent to serve it is as if etcd were away, until the files are right. */
    c->client = gtm_store_etcd_client(&opts->now->node->etcd, opts->loop, opts->clock,
                                      !gtm_intent_source_empty(opts->now->intent), err);
    if (c->client)
        c->membership = gtm_membership_new(
            &(struct gtm_membership_opts){opts->loop, opts->clock, c->client, opts->now->node,
                                          .saves = true, gtm_cluster__members_changed, c});
    if (c->client && !c->membership)
        gtm_error_nomem(err);
    int rc = c->membership
                 ? gtm_store_etcd_open(
                       &(struct gtm_store_etcd_opts){.loop = opts->loop,
                                                     .clock = opts->clock,
                                                     .client = c->client,
                                                     .data_dir = opts->now->node->data_dir,
                                                     .node = opts->now->node->name,
                                                     .on_link = on_link,
                                                     .arg = c},
                       lock_fd, &c->store, &damage, err)
                 : err->code;
    if (rc) {
        gtm_cluster_free(c);
        return rc;
    }
    if (damage.code)
        gtm_log_error(GTM_LOG_ERROR, "state", "the saved copy of etcd is damaged: waiting for etcd",
                      &damage);
    *ret = c;
    return GTM_OK;
}

static int start_leader(struct gtm_cluster *c)
{
    const struct gtm_node *node = c->opts.now->node;
    c->leader = gtm_leader_new(&(struct gtm_leader_opts){.loop = c->opts.loop,
                                                         .clock = c->opts.clock,
                                                         .client = c->client,
                                                         .store = c->store,
                                                         .node = node->name,
                                                         .region = node->region,
                                                         .candidate = candidate(c),
                                                         .ttl_s = node->etcd.session_ttl_s,
                                                         .on_change = on_leader_change,
                                                         .arg = c});
    return c->leader ? GTM_OK : GTM_ENOMEM;
}

int gtm_cluster_start(struct gtm_cluster *cluster, struct gtm_state *state,
                      struct gtm_events *events)
{
    struct gtm_cluster *c = cluster;
    c->state = state;
    c->events = events;
    c->registry = gtm_registry_new(c);
    c->canaries = gtm_canaries_new(c->opts.loop, on_canaries, c);
    c->look = gtm_timer_new(c->opts.loop, on_look, c);
    c->leaders = gtm_store_watch(c->store, "leader/", on_leader_key, c);
    c->orders = gtm_store_watch(c->store, "override/node/", on_node_order, c);
    c->hosts = gtm_store_watch(c->store, GTM_HOST_KEY_PREFIX, on_host, c);
    c->drained = gtm_cluster_drained(c);
    gtm_cluster__yield(c);
    c->slow = gtm_slow_members_new(c->opts.loop, &c->members, &c->opts.now->node->etcd);
    if (!c->slow || !c->registry || !c->canaries || !c->look || !c->leaders || !c->orders ||
        !c->hosts || gtm_cluster__make_parts(c) ||
        gtm_members_start(&c->members, c->opts.loop, c->client, c->opts.clock,
                          &c->opts.now->node->etcd))
        return GTM_ENOMEM;
    gtm_cluster_intent_changed(c);
    if (start_leader(c))
        return GTM_ENOMEM;
    c->life = GTM_CLUSTER__STARTED;
    gtm_timer_start(c->look, 0);
    return GTM_OK;
}

void gtm_cluster_stop(struct gtm_cluster *cluster)
{
    if (!cluster)
        return;
    cluster->life = GTM_CLUSTER__STOPPED;
    gtm_timer_free(cluster->look);
    cluster->look = NULL;
    gtm_cluster__free_parts(cluster);
    gtm_registry_free(cluster->registry);
    gtm_canaries_free(cluster->canaries);
    gtm_etcd_access_fini(&cluster->etcd_access);
    gtm_members_stop(&cluster->members);
    gtm_slow_members_free(cluster->slow);
    cluster->slow = NULL;
    gtm_store_unwatch(cluster->store, cluster->leaders);
    gtm_store_unwatch(cluster->store, cluster->orders);
    gtm_store_unwatch(cluster->store, cluster->hosts);
    gtm_leader_free(cluster->leader);
    cluster->registry = NULL;
    cluster->canaries = NULL;
    cluster->leaders = cluster->orders = cluster->hosts = NULL;
    cluster->leader = NULL;
}

void gtm_cluster_free(struct gtm_cluster *cluster)
{
    if (!cluster)
        return;
    gtm_membership_free(cluster->membership);
    etcdc_free(cluster->client);
    gtm_map_free(cluster->absent, gtm_free);
    gtm_free(cluster);
}

/* --- what others ask --- */

enum policy_role_mode gtm_cluster_mode(const struct gtm_cluster *cluster)
{
    return cluster->mode;
}

struct gtm_store *gtm_cluster_store(const struct gtm_cluster *cluster)
{
    return cluster->store;
}

bool gtm_cluster__fit(const struct gtm_cluster *cluster, const char **ret_why)
{
    if (gtm_cluster_drained(cluster)) {
        if (ret_why)
            *ret_why = "drained";
        return false;
    }
    if (gtm_registry_is_shut_out(cluster->registry)) {
        if (ret_why)
            *ret_why = gtm_registry_name(cluster->registry) == GTM_NAME_TAKEN
                           ? "another gtmd has this node's name"
                           : "its version is too far from another node's";
        return false;
    }
    return gtm_canaries_fit(cluster->canaries, ret_why);
}
