/* SPDX-License-Identifier: Apache-2.0
 *
 * What a node among others tells its parts, and what they ask it: see cluster.h.
 */
#include "gtm/base/assert.h"
#include "gtm/cluster/cluster_int.h"

#include <arpa/inet.h>
#include <stdio.h>
#include <string.h>

/* --- what the parts ask --- */

static bool lead_valid(void *ctx, uint32_t need_ms)
{
    struct gtm_cluster *c = ctx;
    return c->leader && gtm_leader_valid(c->leader, need_ms);
}

static int64_t lead_fence(void *ctx)
{
    struct gtm_cluster *c = ctx;
    return c->leader ? gtm_leader_fence(c->leader) : 0;
}

static int lead_guard(void *ctx, struct gtm_store_change *ret_change)
{
    struct gtm_cluster *c = ctx;
    return c->leader ? gtm_leader_guard(c->leader, ret_change) : GTM_ESTATE;
}

struct gtm_lead gtm_cluster_lead(struct gtm_cluster *cluster)
{
    return (struct gtm_lead){lead_valid, lead_fence, lead_guard, cluster};
}

static void lead_resign(void *ctx, uint64_t pause_ms)
{
    struct gtm_cluster *c = ctx;
    gtm_leader_resign(c->leader, pause_ms); /* a fence was had, so it is there */
}

static void on_poke(void *ctx)
{
    gtm_cluster__poke(ctx);
}

static void on_view(void *ctx, int64_t rev)
{
    (void)rev;
    gtm_cluster__poke(ctx);
}

static void check_now(void *ctx, const char *key)
{
    struct gtm_cluster *c = ctx;
    c->opts.check_now(c->opts.ctx, key);
}

/* --- canaries --- */

static void set_canary(struct gtm_canary_target *target, const struct gtm_canary *canary)
{
    char text[INET6_ADDRSTRLEN] = "";
    const struct gtm_network *from = &canary->address;
    *target = (struct gtm_canary_target){0};
    if (from->family == 6) {
        struct sockaddr_in6 *at = (struct sockaddr_in6 *)&target->addr;
        *at = (struct sockaddr_in6){.sin6_family = AF_INET6, .sin6_port = htons(canary->port)};
        memcpy(&at->sin6_addr, from->addr, sizeof(at->sin6_addr));
        target->addr_len = sizeof(*at);
        inet_ntop(AF_INET6, from->addr, text, sizeof(text));
        snprintf(target->text, sizeof(target->text), "[%s]:%u", text, canary->port);
        return;
    }
    struct sockaddr_in *at = (struct sockaddr_in *)&target->addr;
    *at = (struct sockaddr_in){.sin_family = AF_INET, .sin_port = htons(canary->port)};
    memcpy(&at->sin_addr, from->addr, sizeof(at->sin_addr));
    target->addr_len = sizeof(*at);
    inet_ntop(AF_INET, from->addr, text, sizeof(text));
    snprintf(target->text, sizeof(target->text), "%s:%u", text, canary->port);
}

static void set_canaries(struct gtm_cluster *c)
{
    const struct gtm_intent *intent = c->opts.now->intent;
    struct gtm_canary_target targets[GTM_CANARIES_MAX];
    size_t n = 0;
    for (; n < intent->canaries_count && n < GTM_CANARIES_MAX; n++)
        set_canary(&targets[n], &intent->canaries[n]);
    gtm_canaries_set(c->canaries, targets, n);
}

/* Whoever comes back must tell the others first what it saw, and they decide: until then what its
 * own checks took out stays out, or its users would go back to what died meanwhile. Words of
 * vantages that are gone stand until their leases end, and look like an answer. */
#define REJOIN_MS POLICY_ANSWERED_MS

void gtm_cluster__isolation(struct gtm_cluster *c)
{
    uint64_t now_ms = gtm_mono_ms(c->opts.clock);
    bool isolated = c->duty == POLICY_ROLE_ISOLATED || c->duty == POLICY_ROLE_HELD;
    if (isolated)
        c->rejoin_ms = now_ms + REJOIN_MS;
    else if (now_ms >= c->rejoin_ms && !c->alone.again_ms) /* nothing waits for an answer */
        c->rejoin_ms = 0;
    gtm_verdicts_own_checks(
        c->verdicts, &(struct gtm_follower_own){
                         .isolated = isolated,
                         .rejoins = c->rejoin_ms > 0,
                         .allowed = c->opts.now->node->dns.when_isolated == GTM_ISOLATED_LOCAL,
                         .have_canaries = gtm_canaries_count(c->canaries) > 0,
                         .canaries_fit = gtm_canaries_fit(c->canaries, NULL)});
}

/* --- life --- */

int gtm_cluster__make_parts(struct gtm_cluster *c)
{
    const struct gtm_node *node = c->opts.now->node;
    c->verdicts =
        gtm_verdicts_new(&(struct gtm_verdicts_opts){.loop = c->opts.loop,
                                                     .clock = c->opts.clock,
                                                     .common = c->opts.common,
                                                     .store = c->store,
                                                     .events = c->events,
                                                     .state = c->state,
                                                     .node = node->name,
                                                     .region = node->region,
                                                     .observes = node->roles & GTM_ROLE_HEALTH,
                                                     .lead = gtm_cluster_lead(c),
                                                     .check_now = check_now,
                                                     .on_view = on_view,
                                                     .poke = on_poke,
                                                     .ctx = c});
    c->resign = gtm_resign_new(&(struct gtm_resign_opts){.loop = c->opts.loop,
                                                         .clock = c->opts.clock,
                                                         .store = c->store,
                                                         .node = node->name,
                                                         .lead = gtm_cluster_lead(c),
                                                         .resign = lead_resign,
                                                         .ctx = c});
    return c->verdicts && c->resign ? GTM_OK : GTM_ENOMEM;
}

void gtm_cluster__free_parts(struct gtm_cluster *c)
{
    gtm_resign_free(c->resign);
    gtm_verdicts_free(c->verdicts);
    c->resign = NULL;
    c->verdicts = NULL;
}

/* --- what happens --- */

void gtm_cluster__duty_changed(struct gtm_cluster *c)
{
    gtm_verdicts_duty(c->verdicts, c->duty);
    gtm_cluster__isolation(c);
    gtm_verdicts_look(c->verdicts); /* observations that came meanwhile may deny what is back */
}

void gtm_cluster__session_changed(struct gtm_cluster *c)
{
    /* Else another's words are there. Who is drained speaks on, without a vote. */
    bool ours = gtm_registry_name(c->registry) == GTM_NAME_OURS;
    if (c->verdicts)
        gtm_verdicts_session(c->verdicts, ours ? c->lease : 0);
}

void gtm_cluster_observed(struct gtm_cluster *cluster, size_t pool)
{
    if (cluster->verdicts)
        gtm_verdicts_observed(cluster->verdicts, pool);
}

void gtm_cluster_intent_changed(struct gtm_cluster *cluster)
{
    struct gtm_cluster *c = cluster;
    if (!c->verdicts)
        return; /* starting */
    c->intent_told = gtm_cluster_intent(c);
    gtm_verdicts_intent(c->verdicts, c->intent_told);
    set_canaries(c);
    gtm_registry_poke(c->registry); /* the node file may say another api.advertise */
    gtm_cluster__poke(c);
}

#define CATCH_UP_ANSWERS 8u /* the identity, a listing, a lease, observations, a verdict */
#define CATCH_UP_MAX_MS  5000u

uint64_t gtm_cluster_catch_up_ms(const struct gtm_cluster *cluster)
{
    uint64_t ms = CATCH_UP_ANSWERS * (uint64_t)etcdc_answer_ms(cluster->client);
    return ms < CATCH_UP_MAX_MS ? ms : CATCH_UP_MAX_MS;
}

/* Without etcd, a node's own checks decide only once it counts as isolated. Until then it answers
 * by its saved verdicts, so it must not begin before its checks have confirmed them. */
static bool saved_verdicts_will_do(const struct gtm_cluster *c)
{
    if (c->mode != POLICY_ROLE_START)
        return true;
    struct gtm_state_alone differs = gtm_verdicts_alone(c->verdicts, false);
    return gtm_state_unheard(c->state) == 0 && differs.count == 0 && differs.again_ms == 0;
}

bool gtm_cluster_caught_up(const struct gtm_cluster *cluster)
{
    struct gtm_store_etcd_info info;
    gtm_store_etcd_info(cluster->store, &info);
    if (info.link == GTM_STORE_CONNECTING && !info.why[0])
        return false; /* etcd is only slower than the saved copy */
    if (info.link != GTM_STORE_FRESH)
        return saved_verdicts_will_do(cluster);
    return info.unwritable[0] || gtm_registry_is_shut_out(cluster->registry) ||
           gtm_verdicts_caught_up(cluster->verdicts);
}

void gtm_cluster_try_store(struct gtm_cluster *cluster)
{
    gtm_registry_rewrite(cluster->registry);
}

void gtm_cluster_serve(struct gtm_cluster *cluster)
{
    gtm_invariant(cluster->life == GTM_CLUSTER__STARTED, "a node begins to serve once");
    cluster->life = GTM_CLUSTER__SERVES;
    gtm_registry_poke(cluster->registry);
}

void gtm_cluster_pause(struct gtm_cluster *cluster, bool paused)
{
    gtm_invariant(cluster->life == (paused ? GTM_CLUSTER__SERVES : GTM_CLUSTER__PAUSED),
                  "who serves is taken over from, and only who was goes on");
    cluster->life = paused ? GTM_CLUSTER__PAUSED : GTM_CLUSTER__SERVES;
}

void gtm_cluster_second(struct gtm_cluster *cluster, struct health_engine *engine)
{
    gtm_cluster__yield(cluster);
    gtm_cluster__roster_second(cluster);
    gtm_members_second(&cluster->members);
    gtm_etcd_access_second(&cluster->etcd_access, &cluster->members, cluster->opts.now->node);
    if (cluster->slow)
        gtm_slow_members_second(cluster->slow, cluster->away_since_ms != 0);
    gtm_cluster__place_etcd_leader(cluster);
    if (cluster->verdicts)
        gtm_verdicts_second(cluster->verdicts, engine);
}

/* --- what others ask --- */

const struct gtm_verdicts *gtm_cluster_verdicts(const struct gtm_cluster *cluster)
{
    return cluster->verdicts;
}

int64_t gtm_cluster_view(const struct gtm_cluster *cluster)
{
    return cluster->verdicts ? gtm_follower_view(gtm_verdicts_follower(cluster->verdicts)) : 0;
}

int64_t gtm_cluster_intent(const struct gtm_cluster *cluster)
{
    return cluster->opts.served(cluster->opts.ctx);
}

struct gtm_resign *gtm_cluster_resign(struct gtm_cluster *cluster)
{
    return cluster->resign;
}

bool gtm_cluster_drained(const struct gtm_cluster *cluster)
{
    return gtm_cluster__is_drained(cluster, cluster->opts.now->node->name);
}

bool gtm_cluster__is_drained(const struct gtm_cluster *cluster, const char *name)
{
    struct gtm_store_entry entry;
    struct gtm_order order;
    char key[96];
    if (gtm_roster_is_removed(cluster->store, name))
        return true;
    snprintf(key, sizeof(key), "override/node/%s", name);
    return gtm_store_get(cluster->store, key, &entry) == GTM_OK &&
           gtm_order_parse(entry.value, entry.value_len, &order) == GTM_OK &&
           order.admin == GTM_ADMIN_DRAIN;
}
