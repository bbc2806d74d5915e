/* SPDX-License-Identifier: Apache-2.0
 *
 * A node among others: gtm/cluster/cluster.h joined with what follows and cleans up the cluster's
 * intent, and with its groups. See daemon.h.
 */
#include "gtm/cluster/cluster.h"
#include "gtm/api/status/status.h"
#include "gtm/base/log.h"
#include "gtm/config/config.h"
#include "gtm/daemon/daemon.h"
#include "gtm/zones/keyring/keyring.h"

/* --- what they ask --- */

static int64_t served(void *ctx)
{
    const struct gtmd *d = ctx;
    struct gtm_intent_status status;
    gtm_intent_sync_status(d->intent_sync, &status);
    return status.served_rev;
}

static void check_now(void *ctx, const char *key)
{
    struct gtmd *d = ctx;
    if (d->health)
        (void)!health_engine_check_now(d->health, key);
}

static bool shunned(void *ctx, const char *region)
{
    return gtm_groups_has_primary(((const struct gtmd *)ctx)->groups, region) ||
           gtmd__region_drained(ctx, region);
}

static bool primary_moves(void *ctx)
{
    return gtm_groups_any_moves(((const struct gtmd *)ctx)->groups);
}

/* With this exit code, systemd does not start gtmd again. */
void gtmd__hear_removal(void *ctx)
{
    const struct gtmd *d = ctx;
    if (d->cluster)
        gtm_cluster_hear_removal(d->cluster);
}

static void on_removed(void *ctx)
{
    gtmd_stop(ctx, GTMD_USAGE);
}

static bool copy_whole(void *ctx)
{
    const struct gtmd *d = ctx;
    struct gtm_store_etcd_info info;
    gtm_store_etcd_info(d->store, &info);
    return info.link == GTM_STORE_FRESH && info.alien == 0;
}

static int publish_groups(void *ctx)
{
    const struct gtmd *d = ctx;
    struct gtm_error err = {0};
    int rc = gtm_publisher_flip(d->publisher, gtm_state_facts(d->state)->states,
                                &(struct gtm_touched){0}, &err);
    gtm_status_writers(d->status);
    gtm_rollouts_flipped(GTM_MODULE(&d->host, rollouts), NULL);
    if (rc)
        gtm_log_error(GTM_LOG_ERROR, "publish", "names of groups stay; trying again", &err);
    return rc;
}

static void try_store(void *ctx)
{
    const struct gtmd *d = ctx;
    gtm_cluster_try_store(d->cluster);
}

static bool store_degraded(void *ctx)
{
    const struct gtmd *d = ctx;
    size_t away = 0;
    gtm_cluster_etcd_members(d->cluster, &away);
    return away > 0;
}

static bool etcd_answers(void *ctx, const char *url)
{
    return gtm_cluster_etcd_answers(((const struct gtmd *)ctx)->cluster, url);
}

static bool serves_revision(void *ctx, int64_t rev, const char *sha256)
{
    const struct gtmd *d = ctx;
    return gtm_intent_sync_serves(d->intent_sync, rev, sha256);
}

static const struct policy_survey *survey(void *ctx)
{
    const struct gtmd *d = ctx;
    return gtm_capacity_now(GTM_MODULE(&d->host, capacity));
}

static const struct gtm_picture *users_now(void *ctx)
{
    const struct gtmd *d = ctx;
    return gtm_users_now(d->users);
}

static int refuses_apply(void *ctx, struct gtm_error *err)
{
    const struct gtmd *d = ctx;
    char why[GTM_LEVELS_TEXT_BYTES];
    if (!gtm_levels_are_apart(d->store, why))
        return GTM_OK;
    return gtm_error_set(err, GTM_EUNSUPPORTED, "%s: nothing was changed; " GTM_LEVELS_STEP, why);
}

static bool find_older(void *ctx, char ret_name[GTM_NAME_MAX + 1])
{
    const struct gtmd *d = ctx;
    return gtm_levels_find_older(d->store, ret_name);
}

/* --- life --- */

int gtmd__check_levels(const struct gtmd *d)
{
    char why[GTM_LEVELS_TEXT_BYTES];
    struct gtm_error err = {0};
    if (!gtm_levels_refuse_handover(d->now.node, why))
        return GTMD_OK;
    gtm_error_set(&err, GTM_EUNSUPPORTED, "%s: " GTM_LEVELS_STEP, why);
    return gtmd__say_error(GTMD_USAGE, &err);
}

int gtmd__open_cluster(struct gtmd *d, int lock_fd)
{
    struct gtm_error err = {0};
    int rc = gtm_cluster_open(&(struct gtm_cluster_opts){.loop = d->loop,
                                                         .clock = d->clock,
                                                         .common = &d->common,
                                                         .now = &d->now,
                                                         .told = &d->told,
                                                         .peers = &d->peers,
                                                         .started_ms = d->started_ms,
                                                         .served = served,
                                                         .fault = gtm_outlook_fault,
                                                         .check_now = check_now,
                                                         .credentials = gtm_outlook_credentials,
                                                         .shunned = shunned,
                                                         .primary_moves = primary_moves,
                                                         .removed = on_removed,
                                                         .ctx = d},
                              lock_fd, &d->cluster, &err);
    if (rc)
        return gtmd__say_error(GTMD_FAILED, &err);
    d->store = gtm_cluster_store(d->cluster);
    return GTMD_OK;
}

int gtmd__start_cluster(struct gtmd *d)
{
    if (!d->cluster)
        return GTMD_OK;
    d->intent_sync = gtm_intent_sync_new(&(struct gtm_intent_sync_opts){.loop = d->loop,
                                                                        .clock = d->clock,
                                                                        .store = d->store,
                                                                        .faults = d->faults,
                                                                        .events = d->events,
                                                                        .now = &d->now,
                                                                        .reload = d->reload,
                                                                        .refuses = refuses_apply,
                                                                        .find_older = find_older,
                                                                        .ctx = d});
    d->collector = gtm_chunks_collector_new(
        &(struct gtm_chunks_collector_opts){.loop = d->loop,
                                            .clock = d->clock,
                                            .store = d->store,
                                            .data_dir = d->now.node->data_dir,
                                            .lead = gtm_cluster_lead(d->cluster),
                                            .whole = copy_whole,
                                            .ctx = d});
    d->groups = gtm_groups_new(&(struct gtm_groups_opts){.loop = d->loop,
                                                         .clock = d->clock,
                                                         .common = &d->common,
                                                         .store = d->store,
                                                         .now = &d->now,
                                                         .publisher = d->publisher,
                                                         .peers = &d->peers,
                                                         .publish = publish_groups,
                                                         .serves = serves_revision,
                                                         .try_store = try_store,
                                                         .store_degraded = store_degraded,
                                                         .etcd_answers = etcd_answers,
                                                         .survey = survey,
                                                         .users = users_now,
                                                         .ctx = d});
    bool ok = d->intent_sync && d->groups && d->collector &&
              gtm_cluster_start(d->cluster, d->state, d->events) == GTM_OK;
    return ok ? GTMD_OK : gtmd__say(GTMD_FAILED, "out of memory");
}

/* --- the first answers --- */

#define CATCH_UP_MS      2000
#define CATCH_UP_LOOK_MS 20

static bool caught_up(const struct gtmd *d)
{
    return gtm_cluster_caught_up(d->cluster) && gtm_keyring_caught_up(d->keyring) &&
           gtm_signer_caught_up(d->signer);
}

static void on_catch_up(void *arg)
{
    struct gtmd *d = arg;
    if (d->phase != GTMD_STARTING)
        return;
    bool behind = !caught_up(d);
    uint64_t extra_ms = gtm_cluster_catch_up_ms(d->cluster);
    if (behind && gtm_mono_ms(d->clock) < d->catch_up_until_ms + extra_ms) {
        gtm_timer_start(d->catch_up, CATCH_UP_LOOK_MS);
        return;
    }
    if (behind)
        gtm_log(GTM_LOG_WARN, "cluster",
                "first answers go by older verdicts: etcd, checks or the leader are slow",
                gtm_kv_int("waited_ms", CATCH_UP_MS + (int64_t)extra_ms));
    gtmd_serve(d);
    gtm_reload_resume(d->reload);
}

/* A server may have died while this node was away, unseen by the others: its first answers would
 * send users there; and a zone may have got keys. Whoever takes over from another process has known
 * all along. */
void gtmd__serve_soon(struct gtmd *d)
{
    bool wait = d->cluster && !d->takeover && !caught_up(d);
    d->catch_up = wait ? gtm_timer_new(d->loop, on_catch_up, d) : NULL;
    if (!d->catch_up) {
        gtmd_serve(d);
        return;
    }
    d->catch_up_until_ms = gtm_mono_ms(d->clock) + CATCH_UP_MS;
    gtm_timer_start(d->catch_up, CATCH_UP_LOOK_MS);
}

/* A failover needs no leader, so a refused node must keep out of it by itself. */
static void let_groups_act(struct gtmd *d, bool serves)
{
    d->groups_wait = serves && gtm_cluster_is_refused(d->cluster);
    gtm_groups_act(d->groups, serves && !d->groups_wait);
}

void gtmd__serve_cluster(struct gtmd *d)
{
    if (!d->cluster)
        return;
    gtm_intent_sync_start(d->intent_sync);
    gtm_cluster_serve(d->cluster);
    let_groups_act(d, true);
}

void gtmd__pause_cluster(struct gtmd *d, bool paused)
{
    if (!d->cluster)
        return;
    gtm_cluster_pause(d->cluster, paused);
    let_groups_act(d, !paused);
}

void gtmd__cluster_second(struct gtmd *d)
{
    struct gtm_lead lead = gtm_cluster_lead(d->cluster);
    struct gtm_store_etcd_info store;
    gtm_store_etcd_info(d->store, &store);
    if (store.unwritable_code == ETCDC_E_NO_SPACE)
        gtm_practice_end_here(d->operations, "etcd is full");
    gtm_cluster_second(d->cluster, d->health);
    if (d->groups_wait != gtm_cluster_is_refused(d->cluster))
        let_groups_act(d, true);
    gtm_groups_second(d->groups);
    if (lead.valid(lead.ctx, 0))
        gtm_chunks_collector_second(d->collector);
}

void gtmd__stop_cluster(struct gtmd *d)
{
    gtm_groups_free(d->groups);
    d->groups = NULL;
    gtm_cluster_stop(d->cluster);
    gtm_chunks_collector_free(d->collector);
    gtm_intent_sync_free(d->intent_sync);
    d->collector = NULL;
    d->intent_sync = NULL;
}
