/* SPDX-License-Identifier: Apache-2.0
 *
 * See cluster.h. This is plain wiring in place of that of gtm/daemon and gtm/cluster.
 */
#include "tests/sim/lib/cluster.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define LOOK_MS  500u
#define STALE_MS 3000u

static bool yes(void *ctx)
{
    return true;
}

/* --- who leads --- */

static bool leads(void *ctx, uint32_t need_ms)
{
    const struct sim_node *n = ctx;
    const struct change *key = table_get(&n->copy, LEADER_KEY);
    return n->runs && key && key->revision == n->fence &&
           *sim_clock + need_ms < n->heard_ms + LEASE_MS;
}

static int64_t fence(void *ctx)
{
    return leads(ctx, 0) ? ((const struct sim_node *)ctx)->fence : 0;
}

static int guard(void *ctx, struct gtm_store_change *ret)
{
    *ret =
        (struct gtm_store_change){.kind = GTM_STORE_CHECK, .key = LEADER_KEY, .expect = fence(ctx)};
    return ret->expect ? GTM_OK : GTM_ESTATE;
}

static void poke(void *ctx)
{
    const struct sim_node *n = ctx;
    if (n->runs)
        gtm_timer_soon(n->look, 0);
}

static void on_stood(void *arg, const struct gtm_store_result *result)
{
    struct sim_node *n = arg;
    n->standing = false;
    if (result->code)
        return;
    n->fence = result->revision;
    sim_say("%s leads", n->name);
    poke(n);
}

static void put_leased(struct sim_node *n, const char *key, const char *text, int64_t expect,
                       gtm_store_done_fn *done)
{
    const struct gtm_store_change change = {GTM_STORE_PUT, key, text, strlen(text), expect, true};
    if (gtm_store_commit(&n->store, &change, 1, done, n))
        abort();
}

void sim_node_session(struct sim_node *n)
{
    char key[32], text[96];
    snprintf(key, sizeof(key), "node/%s", n->name);
    snprintf(text, sizeof(text), "{\"v\":1,\"region\":\"r%d\",\"vantage\":{\"fit\":true}}",
             n->index);
    put_leased(n, key, text, GTM_STORE_ANY, NULL);
    gtm_verdicts_session(n->verdicts, n->lease);
    poke(n);
}

static void tell_isolation(struct sim_node *n, uint64_t now_ms)
{
    bool isolated = n->duty == POLICY_ROLE_ISOLATED;
    n->rejoin_ms = isolated ? now_ms + POLICY_ANSWERED_MS : n->rejoin_ms;
    gtm_verdicts_own_checks(
        n->verdicts, &(struct gtm_follower_own){
                         .isolated = isolated, .rejoins = now_ms < n->rejoin_ms, .allowed = true});
}

static void on_look(void *arg)
{
    struct sim_node *n = arg;
    const struct change *leader = table_get(&n->copy, LEADER_KEY);
    uint64_t now_ms = gtm_mono_ms(&n->clock);
    bool fresh = *sim_clock < n->heard_ms + STALE_MS;
    gtm_timer_start(n->look, LOOK_MS);
    n->away_ms = fresh ? 0 : n->away_ms ? n->away_ms : now_ms;
    n->leaderless_ms = leader ? 0 : n->leaderless_ms ? n->leaderless_ms : now_ms;
    if (!leader && n->lease && !n->standing) {
        n->standing = true;
        put_leased(n, LEADER_KEY, n->name, GTM_STORE_ABSENT, on_stood);
    }
    const struct policy_role_input input = {
        .now_ms = now_ms,
        .fresh = fresh,
        .alone = gtm_verdicts_alone(n->verdicts, fresh && !cluster.store_full).count > 0,
        .away_since_ms = n->away_ms,
        .lead = leads(n, 0),
        .leader_stands = leader != NULL,
        .leader_silent = leader && gtm_verdicts_view_fence(n->verdicts) < leader->revision,
        .leader_gone_ms = n->leaderless_ms,
        .unanswered_ms = gtm_verdicts_unanswered_ms(n->verdicts)};
    enum policy_role_mode before = n->duty;
    n->duty = policy_role(before, &input).duty;
    gtm_verdicts_duty(n->verdicts, n->duty);
    tell_isolation(n, now_ms);
    if (n->duty != before)
        gtm_verdicts_look(n->verdicts);
}

/* --- life --- */

static void on_observed(void *ctx, size_t pool)
{
    const struct sim_node *n = ctx;
    if (n->verdicts)
        gtm_verdicts_observed(n->verdicts, pool);
}

static int on_flip(void *ctx, const struct gtm_states *states, const struct gtm_touched *touched)
{
    ((struct sim_node *)ctx)->flips++;
    return GTM_OK;
}

static void open_verdicts(struct sim_node *n, struct gtm_lead lead)
{
    const char region[] = {'r', (char)('0' + n->index), '\0'};
    n->events = gtm_events_new(&n->clock);
    n->state = gtm_state_new_follower(&(struct gtm_state_opts){.loop = &n->loop,
                                                               .clock = &n->clock,
                                                               .store = &n->store,
                                                               .events = n->events,
                                                               .flip = on_flip,
                                                               .observed = on_observed,
                                                               .report = n->report,
                                                               .ctx = n});
    if (!n->state || gtm_state_restore(n->state))
        abort();
    gtm_state_commit(n->state, gtm_state_prepare(n->state, n->now.intent));
    n->verdicts = gtm_verdicts_new(&(struct gtm_verdicts_opts){.loop = &n->loop,
                                                               .clock = &n->clock,
                                                               .common = &n->clock,
                                                               .store = &n->store,
                                                               .events = n->events,
                                                               .state = n->state,
                                                               .node = n->name,
                                                               .region = region,
                                                               .observes = true,
                                                               .lead = lead,
                                                               .check_now = n->check_now,
                                                               .poke = poke,
                                                               .ctx = n});
    gtm_verdicts_intent(n->verdicts, 1);
}

void sim_node_add(struct sim_node *n)
{
    n->index = cluster.count++;
    cluster.nodes[n->index] = n;
    snprintf(n->name, sizeof(n->name), "n%c", '0' + n->index);
}

void sim_node_start(struct sim_node *n, struct gtm_intent *intent)
{
    const struct gtm_lead lead = {leads, fence, guard, n};
    sim_say("%s starts", n->name);
    n->runs = true;
    n->loop = (struct gtm_loop){.node = n};
    n->file.name = n->name;
    n->now = (struct gtm_in_force){.node = &n->file, .intent = intent};
    n->duty = POLICY_ROLE_START;
    n->standing = false;
    n->fence = 0;
    n->away_ms = n->leaderless_ms = n->rejoin_ms = 0;
    n->look = gtm_timer_new(&n->loop, on_look, n);
    store_open(n);
    open_verdicts(n, lead);
    n->host = (struct gtm_host){.loop = &n->loop,
                                .clock = &n->clock,
                                .common = &n->clock,
                                .now = &n->now,
                                .store = &n->store,
                                .events = n->events,
                                .lead = lead,
                                .serves = yes,
                                .knows_the_time = yes,
                                .ctx = n};
    gtm_timer_start(n->look, LOOK_MS);
}

void sim_node_stop(struct sim_node *n)
{
    sim_say("%s is killed", n->name);
    n->runs = false;
    gtm_verdicts_free(n->verdicts);
    n->verdicts = NULL;
    store_close(n);
}

void sim_node_free(struct sim_node *n)
{
    gtm_state_free(n->state);
    gtm_events_free(n->events);
    gtm_timer_free(n->look);
    sim_drop(&n->loop);
}

struct gtm_intent *sim_parse_config(const char *text)
{
    struct gtm_diags diags = {0};
    struct gtm_intent *intent = gtm_intent_parse("sim.yaml", text, strlen(text), &diags);
    if (!intent) {
        gtm_diags_print(&diags, stderr);
        abort();
    }
    gtm_diags_fini(&diags);
    return intent;
}
