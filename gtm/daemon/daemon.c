/* SPDX-License-Identifier: Apache-2.0
 *
 * See daemon.h.
 */
#include "gtm/daemon/daemon.h"

#include "dns/server/server.h"
#include "gtm/api/status/status.h"
#include "gtm/base/log.h"
#include "gtm/base/mem.h"
#include "gtm/base/rand.h"
#include "gtm/config/config.h"
#include "gtm/config/trial/trial.h"
#include "gtm/coord/store_file.h"
#include "gtm/daemon/client_files.h"
#include "gtm/daemon/init.h"
#include "gtm/daemon/sdnotify.h"
#include "gtm/operations/operations.h"
#include "gtm/traffic/publish/publish.h"
#include "gtm/traffic/signer/signer.h"
#include "gtm/zones/keyring/keyring.h"
#include "gtm/zones/records/records.h"

#include <errno.h>
#include <malloc.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

/* --- callbacks --- */

static void on_view(void *ctx, struct dns_view *view)
{
    struct gtmd *d = ctx;
    if (d->dns && !gtm_rollouts_answers(GTM_MODULE(&d->host, rollouts)))
        dns_server_publish(d->dns, view);
    else
        dns_view_unref(view);
    gtm_rollouts_flipped(GTM_MODULE(&d->host, rollouts), NULL);
    gtm_signer_flipped(d->signer);
    gtm_serials_flipped(GTM_MODULE(&d->host, serials));
}

static int on_flip(void *ctx, const struct gtm_states *states, const struct gtm_touched *touched)
{
    struct gtmd *d = ctx;
    if (!gtm_publisher_revision(d->publisher))
        return 0; /* starting: the first install takes the states as they are then */
    struct gtm_error err = {0};
    int rc = gtm_publisher_flip(d->publisher, states, touched, &err);
    if (d->now.compiled) { /* not yet during the first install, which may end a rebalancing */
        gtm_rollouts_flipped(GTM_MODULE(&d->host, rollouts), touched);
        gtm_fleets_look(GTM_MODULE(&d->host, fleets));
    }
    if (rc)
        gtm_log_error(GTM_LOG_ERROR, "publish", "the old answers stay; trying again", &err);
    return rc;
}

static void on_published(void *ctx, const struct gtm_touched *touched)
{
    const struct gtmd *d = ctx;
    gtm_status_published(d->status, touched);
}

static bool report_of(void *ctx, const char *key, struct health_report *ret)
{
    struct gtmd *d = ctx;
    return d->health && health_engine_report(d->health, key, ret) == GTM_OK;
}

static void on_observed(void *ctx, size_t pool)
{
    struct gtmd *d = ctx;
    gtm_cluster_observed(d->cluster, pool);
}

static void on_copied(void *ctx, size_t zone)
{
    const struct gtmd *d = ctx;
    gtm_reload_zone(d->reload, zone);
}

static void on_hup(void *arg, int signum)
{
    (void)signum;
    struct gtmd *d = arg;
    if (gtm_reload_request(d->reload, false, NULL, NULL))
        gtm_log0(GTM_LOG_ERROR, "config", "too many reloads are waiting");
}

/* The program that is installed now, perhaps a newer one, takes over. */
static void on_usr2(void *arg, int signum)
{
    struct gtmd *d = arg;
    struct gtm_error err = {0};
    pid_t pid = 0;
    (void)signum;
    if (!d->handover || gtm_handover_upgrade(d->handover, &pid, &err) != GTM_OK)
        gtm_log_error(GTM_LOG_ERROR, "handover", "no successor was started", &err);
    else
        gtm_log(GTM_LOG_INFO, "handover", "a successor was started", gtm_kv_int("pid", pid));
}

static void on_second(void *arg)
{
    struct gtmd *d = arg;
    struct dns_counters counters = {0};
    gtmd_tell_ready(d);
    if (d->phase == GTMD_STARTING || d->phase == GTMD_SERVING)
        gtmd__open_listeners(d);
    gtm_addresses_look(d);
    gtm_client_files_look(d);
    gtmd_probe_again(d);
    if (d->dns)
        dns_server_counters(d->dns, &counters);
    gtm_tracking_look(&d->tracking, d->dns, counters.n[DNS_CNT_UDP]);
    if (d->health)
        gtm_state_look_again(d->state, d->health);
    if (d->phase == GTMD_SERVING && d->cluster)
        gtmd__cluster_second(d);
    if (d->phase == GTMD_SERVING && !d->cluster) {
        gtm_state_weigh_impaired(d->state);
        gtm_state_balance(d->state, d->health);
    }
    if (d->phase == GTMD_SERVING) {
        gtmd__kept_second(d);
        gtm_operations_second(d->operations);
        gtm_lost_second(&d->lost);
        gtm_auditor_second(d->auditor);
        gtm_notifier_zones(d->notifier); /* serials of signed zones rise by themselves */
        gtm_modules_second(&d->modules);
    }
    gtm_signer_second(d->signer);
    gtm_history_look(d->history, gtm_state_facts(d->state));
    gtm_outlook_second(d);
    gtm_users_second(d->users, d->dns);
    d->queries_at = (d->queries_at + 1) % (GTMD_QPS_SECONDS + 1);
    d->queries[d->queries_at] =
        counters.n[DNS_CNT_UDP] + counters.n[DNS_CNT_TCP] + counters.n[DNS_CNT_TLS];
    d->limited[d->queries_at] = counters.n[DNS_CNT_RRL_DROPPED] + counters.n[DNS_CNT_RRL_SLIPPED];
    if (d->queries_filled < GTMD_QPS_SECONDS)
        d->queries_filled++;
    gtm_timer_start(d->second, 1000);
}

static void on_watchdog(void *arg)
{
    struct gtmd *d = arg;
    gtm_sdnotify("WATCHDOG=1");
    gtm_timer_start(d->watchdog, d->watchdog_ms);
}

/* --- what others ask --- */

void gtmd_stop(struct gtmd *d, int code)
{
    d->phase = GTMD_STOPPING;
    if (d->exit_code == GTMD_OK)
        d->exit_code = code;
    gtm_sdnotify("STOPPING=1");
    gtm_loop_stop(d->loop);
}

static void resume_store(struct gtmd *d)
{
    if (d->cluster)
        gtm_store_etcd_resume(d->store);
    else
        gtm_store_file_resume(d->store);
}

int gtmd_freeze(struct gtmd *d)
{
    gtm_forecasts_save(GTM_MODULE(&d->host, forecasts));
    d->phase = GTMD_FROZEN;
    d->frozen = true;
    gtm_kept_pause(d->now.kept, true);
    gtmd__pause_cluster(d, true);
    gtm_secondary_pause(d->secondary, true);
    gtm_state_flush(d->state);
    gtmd__close_listeners(d);
    return d->cluster ? gtm_store_etcd_pause(d->store) : gtm_store_file_pause(d->store);
}

void gtmd_thaw(struct gtmd *d)
{
    if (d->phase != GTMD_FROZEN)
        return;
    d->phase = GTMD_SERVING;
    d->frozen = false;
    gtm_kept_pause(d->now.kept, false);
    gtmd__pause_cluster(d, false);
    resume_store(d);
    gtm_secondary_pause(d->secondary, false);
    gtm_reload_resume(d->reload);
    gtmd__open_listeners(d);
}

/* What was another process's is ours from here on. */
static int finish_takeover(struct gtmd *d, struct gtm_error *err)
{
    int rc = gtm_takeover_serving(d->takeover, err);
    gtm_takeover_free(d->takeover);
    d->takeover = NULL;
    if (rc == GTM_OK)
        resume_store(d);
    return rc;
}

/* Without it the node serves all the same. */
static void open_handover(struct gtmd *d)
{
    struct gtm_error err = {0};
    d->handover = gtm_handover_new(d, &err);
    if (!d->handover)
        gtm_log_error(GTM_LOG_WARN, "handover", "no other process can take over", &err);
}

void gtmd_serve(struct gtmd *d)
{
    struct gtm_error err = {0};
    bool took_over = d->takeover != NULL;
    if ((d->dns && dns_server_start(d->dns, &err)) || (d->takeover && finish_takeover(d, &err))) {
        gtmd__say_error(GTMD_FAILED, &err);
        gtmd_stop(d, GTMD_FAILED);
        return;
    }
    d->phase = GTMD_SERVING;
    d->served = true;
    gtm_kept_take(d->now.kept);
    if (took_over)
        gtmd_tell_took_over(d);
    if (d->watchdog_ms) /* the process before may have said it last long ago */
        on_watchdog(d);
    open_handover(d);
    gtm_secondary_start(d->secondary);
    gtmd__serve_cluster(d);
    gtm_status_serve(d->status);
    char cause[96];
    snprintf(cause, sizeof(cause), "version %s, ready after %llu ms", GTM_VERSION,
             (unsigned long long)(gtm_mono_ms(d->clock) - d->started_mono_ms));
    gtm_events_add(d->events, &(struct gtm_event){.type = GTM_EVENT_STARTED,
                                                  .level = GTM_LOG_INFO,
                                                  .subject = "node",
                                                  .cause = cause});
    gtmd_tell_ready(d);
    malloc_trim(0);
}

/* How much the ring's counter rose in a second, of the seconds that it holds. */
static double per_second(const struct gtmd *d, const uint64_t *ring)
{
    unsigned n = d->queries_filled;
    if (n == 0)
        return 0;
    unsigned then = (d->queries_at + GTMD_QPS_SECONDS + 1 - n) % (GTMD_QPS_SECONDS + 1);
    return (double)(ring[d->queries_at] - ring[then]) / n;
}

double gtmd_qps(const struct gtmd *d)
{
    return per_second(d, d->queries);
}

double gtmd_limited_per_s(const struct gtmd *d)
{
    return per_second(d, d->limited);
}

/* --- start --- */

static int open_store(struct gtmd *d)
{
    struct gtm_error damage = {0}, err = {0};
    int lock = -1, rc = d->takeover ? gtm_takeover_freeze(d->takeover, &lock, &err) : GTM_OK;
    if (rc == GTM_OK && d->now.node->has_etcd)
        return gtmd__open_cluster(d, lock);
    if (rc == GTM_OK && lock >= 0)
        rc = gtm_store_file_take(d->loop, d->now.node->data_dir, lock, &d->store, &damage, &err);
    else if (rc == GTM_OK)
        rc = gtm_store_file_open(d->loop, d->now.node->data_dir, &d->store, &damage, &err);
    if (rc)
        return gtmd__say_error(GTMD_FAILED, &err);
    if (damage.code)
        gtm_log_error(GTM_LOG_ERROR, "state", "the saved state is damaged", &damage);
    gtm_lost_begin(&d->lost, d->store, d->clock, d->started_ms, &damage);
    return GTMD_OK;
}

static int start_peers(struct gtmd *d)
{
    const struct gtm_node_api *api = &d->now.node->api;
    struct gtm_rand rand;
    if (!api->has_listen)
        return GTMD_OK;
    gtm_rand_seed_os(&rand);
    d->peers = gtm_peers_new(&(struct gtm_peers_opts){.loop = d->loop,
                                                      .clock = d->clock,
                                                      .store = d->store,
                                                      .name = d->now.node->name,
                                                      .ca = api->ca,
                                                      .cert = api->cert,
                                                      .key = api->key,
                                                      .crl = api->crl,
                                                      .removed = gtmd__hear_removal,
                                                      .ctx = d,
                                                      .seed = gtm_rand_next(&rand)});
    return d->peers ? GTMD_OK : gtmd__say(GTMD_FAILED, "out of memory");
}

static int make_parts(struct gtmd *d)
{
    d->events = gtm_events_new(d->clock);
    d->publisher = gtm_publisher_new(on_view, d);
    d->notifier = gtm_notifier_new(&(struct gtm_notifier_opts){
        .loop = d->loop, .clock = d->clock, .now = &d->now, .publisher = d->publisher});
    d->copies = gtm_copies_new();
    d->secondary = gtm_secondary_new(&(struct gtm_secondary_opts){.loop = d->loop,
                                                                  .clock = d->clock,
                                                                  .now = &d->now,
                                                                  .publisher = d->publisher,
                                                                  .copies = d->copies,
                                                                  .copied = on_copied,
                                                                  .ctx = d});
    d->second = gtm_timer_new(d->loop, on_second, d);
    d->watchdog = gtm_timer_new(d->loop, on_watchdog, d);
    if (!d->events || !d->publisher || !d->notifier || !d->copies || !d->secondary || !d->second ||
        !d->watchdog)
        return gtmd__say(GTMD_FAILED, "out of memory");
    gtm_events_file_load(d->events, d->now.node->data_dir);
    gtm_publisher_raises(d->publisher, gtm_keyring_serial_add, d->keyring);
    const struct gtm_state_opts state = {.loop = d->loop,
                                         .clock = d->clock,
                                         .store = d->store,
                                         .events = d->events,
                                         .flip = on_flip,
                                         .published = on_published,
                                         .observed = on_observed,
                                         .report = report_of,
                                         .ctx = d};
    d->state = d->cluster ? gtm_state_new_follower(&state) : gtm_state_new_alone(&state);
    struct gtm_state_next *next = NULL;
    d->history = gtm_history_new(d->clock);
    d->auditor = gtm_auditor_new(d->store, d->clock);
    if (!d->state || !d->history || !d->auditor || gtm_state_restore(d->state) ||
        !(next = gtm_state_prepare(d->state, d->now.intent)))
        return gtmd__say(GTMD_FAILED, "out of memory");
    gtm_state_commit(d->state, next);
    d->operations = gtm_operations_new(&(struct gtm_operations_opts){
        .loop = d->loop,
        .clock = &d->common,
        .store = d->store,
        .state = d->state,
        .events = d->events,
        .node = d->now.node->name,
        .cluster = d->cluster != NULL,
        .lead = d->cluster ? gtm_cluster_lead(d->cluster) : gtm_lead_alone,
        .knows_the_time = gtmd__knows_the_time,
        .ctx = d});
    if (!d->operations)
        return gtmd__say(GTMD_FAILED, "out of memory");
    if (gtm_loop_signal(d->loop, SIGTERM, gtmd__on_stop_signal, d) ||
        gtm_loop_signal(d->loop, SIGINT, gtmd__on_stop_signal, d) ||
        gtm_loop_signal(d->loop, SIGHUP, on_hup, d) ||
        gtm_loop_signal(d->loop, SIGUSR2, on_usr2, d))
        return gtmd__say(GTMD_FAILED, "cannot catch signals");
    return GTMD_OK;
}

static int start_health(struct gtmd *d)
{
    if (!(d->now.node->roles & GTM_ROLE_HEALTH))
        return GTMD_OK;
    struct gtm_error err = {0};
    d->health = health_engine_new(&(struct health_engine_opts){.clock = d->clock,
                                                               .on_change = gtm_state_on_change,
                                                               .on_load = gtm_state_on_load,
                                                               .on_history = gtm_state_on_history,
                                                               .ctx = d->state,
                                                               .exec_dir = d->now.node->exec_dir},
                                  &err);
    if (!d->health)
        return gtmd__say_error(GTMD_FAILED, &err);
    if (d->push)
        gtm_push_set_engine(d->push, d->health);
    gtmd_probe(d);
    return GTMD_OK;
}

/* --- stop --- */

static void stop_parts(struct gtmd *d)
{
    gtm_trial_stop();
    gtm_handover_free(d->handover);
    dns_server_stop(d->dns);
    bool signs = !gtm_signer_stop(d->signer);
    gtm_secondary_free(d->secondary);
    gtm_notifier_free(d->notifier);
    gtm_modules_stop(&d->modules);
    gtm_push_free(d->push);
    gtm_status_close(d->status);
    gtm_peers_free(d->peers);
    d->peers = NULL;
    gtm_shared_cookie_free(d->cookie);
    d->cookie = NULL;
    gtmd__end_health(d);
    gtmd__stop_cluster(d);
    if (d->state) /* a store that was handed over drops it */
        gtm_state_flush(d->state);
    gtm_store_close(d->store); /* waits for the disk; calls back into state and api */
    d->store = NULL;
    gtm_cluster_free(d->cluster);
    d->cluster = NULL;
    bool busy = signs || (d->reload && gtm_reload_running(d->reload));
    gtm_api_free(d->api);
    d->api = NULL;
    gtm_api_catch_up_stop();
    dns_server_free(d->dns);
    /* Last: while the connection stands, the old process waits. */
    gtm_takeover_free(d->takeover);
    if (busy) {
        /* Work of seconds is on a helper thread; nobody needs its result any more. */
        gtm_log0(GTM_LOG_INFO, "daemon", "stopped");
        _exit(d->exit_code);
    }
}

void gtmd__free_parts(struct gtmd *d)
{
    gtm_api_feed_free(d->feed);
    gtm_api_chronicle_free(d->chronicle);
    gtm_reload_free(d->reload);
    gtm_operations_free(d->operations);
    gtm_modules_free(&d->modules);
    gtm_records_free(d->records);
    gtm_users_free(d->users);
    gtm_status_free(d->status);
    gtm_state_free(d->state);
    gtm_history_free(d->history);
    gtm_auditor_free(d->auditor);
    gtm_signer_free(d->signer);
    gtm_publisher_free(d->publisher);
    gtm_events_free(d->events);
    gtm_told_fini(&d->told);
    gtm_lost_fini(&d->lost);
    gtm_client_files_free(d);
    gtm_faults_free(d->faults);
    gtm_timer_free(d->second);
    gtm_timer_free(d->watchdog);
    gtm_timer_free(d->catch_up);
    gtm_timer_free(d->stop_delay);
    gtm_loop_free(d->loop);
    gtm_keyring_free(d->keyring);
    gtm_compiled_unref(d->now.compiled);
    gtm_copies_free(d->copies);
    gtm_kept_free(d->now.kept);
    gtm_geo_unref(d->now.geo);
    gtm_settings_unref(d->now.settings);
    gtm_intent_unref(d->now.intent);
    gtm_node_free(d->now.node);
    gtm_free(d->node_path);
}

static int begin_takeover(struct gtmd *d)
{
    struct gtm_error err = {0};
    int rc = gtm_takeover_begin(d->now.node->data_dir, &d->takeover, &err);
    if (rc)
        return gtmd__say_error(GTMD_FAILED, &err);
    if (!d->takeover)
        gtm_log0(GTM_LOG_INFO, "handover", "no other process runs here: nothing to take over");
    return GTMD_OK;
}

static int begin(struct gtmd *d, const char *node_path, bool replace)
{
    d->faults = gtm_faults_new(d->clock);
    if (!d->faults)
        return gtmd__say(GTMD_FAILED, "out of memory");
    int rc = replace ? gtmd__load_node(d, node_path) : gtmd__load_node_on(d, node_path);
    if (rc)
        return rc;
    /* libpq obeys these whatever options it is given, so they would change what a monitor checks.
     * An agent has no monitors, and hands them on to its servers. No other thread runs yet. */
    static const char *const libpq[] = {"PGSERVICE", "PGTZ", "PGDATESTYLE", "PGGEQO"};
    for (size_t i = 0; !gtm_node_is_agent(d->now.node) && i < sizeof(libpq) / sizeof(*libpq); i++)
        unsetenv(libpq[i]);
    gtm_log_set_level((enum gtm_log_level)d->now.node->log_level);
    gtm_log_set_node(d->now.node->name);
    gtm_proxy_set(&d->now.node->proxy);
    d->loop = gtm_loop_new();
    if (!d->loop)
        return gtmd__say(GTMD_FAILED, "cannot make the event loop");
    return GTMD_OK;
}

static int start(struct gtmd *d, bool replace)
{
    int rc = gtmd__make_signer(d);
    if (!rc)
        rc = gtmd__make_zone_modules(d);
    if (!rc)
        rc = gtmd__make_reload(d);
    if (!rc && replace)
        rc = begin_takeover(d);
    if (!rc && d->takeover)
        rc = gtmd__check_levels(d);
    if (!rc)
        rc = gtmd__open_kept(d);
    if (!rc)
        rc = gtmd__find_intent(d);
    /* All that takes long is done before that one is asked for anything but its sockets. */
    if (!rc && d->takeover && !gtmd__prepare_reload(d))
        rc = GTMD_USAGE;
    if (!rc)
        rc = open_store(d);
    if (!rc)
        rc = make_parts(d);
    if (!rc)
        rc = gtmd__open_sockets(d);
    if (!rc)
        rc = start_peers(d);
    if (!rc)
        rc = gtmd__count_users(d);
    if (!rc)
        rc = start_health(d);
    if (!rc)
        rc = gtmd__start_cluster(d);
    if (!rc)
        rc = gtmd__start_modules(d);
    if (!rc)
        rc = gtmd__share_cookie(d);
    return rc ? rc : gtmd__make_feed(d);
}

static uint64_t common_mono_ns(void *ctx)
{
    const struct gtmd *d = ctx;
    return gtm_mono_ns(d->clock);
}

static int64_t common_wall_ms(void *ctx)
{
    const struct gtmd *d = ctx;
    /* The clock may be set between the two readings, so the correction must hold on both sides. */
    int64_t off_ms = gtm_peers_clock_off_ms(d->peers), wall_ms = gtm_wall_ms(d->clock);
    int64_t again_ms = gtm_peers_clock_off_ms(d->peers);
    return llabs(again_ms - off_ms) < 1000 ? wall_ms + off_ms : gtm_wall_ms(d->clock) + again_ms;
}

static struct gtm_json *own_problems(const void *d, struct gtm_problem_counts *ret_counts)
{
    return gtm_problems(d, GTM_API_PROBLEMS_OWN, ret_counts);
}

int gtmd_run(const char *node_path, bool replace)
{
    gtmd__prepare_process();
    struct gtmd d = {.clock = gtm_clock_system(), .health_mutex = PTHREAD_MUTEX_INITIALIZER};
    d.common = (struct gtm_clock){common_mono_ns, common_wall_ms, &d};
    d.told = (struct gtm_told){.clock = d.clock, .own = own_problems, .ctx = &d};
    d.started_ms = d.now.intent_loaded_ms = gtm_wall_ms(d.clock);
    d.started_mono_ms = gtm_mono_ms(d.clock);
    d.exit_code = begin(&d, node_path, replace);
    bool agent = d.exit_code == GTMD_OK && gtm_node_is_agent(d.now.node);
    if (d.exit_code == GTMD_OK)
        d.exit_code = agent ? gtmd__run_agent(&d, replace) : start(&d, replace);
    if (d.exit_code == GTMD_OK && !agent) {
        gtm_timer_start(d.second, 1000);
        d.watchdog_ms = gtm_sdnotify_watchdog_ms();
        if (d.watchdog_ms)
            on_watchdog(&d);
        gtmd__first_reload(&d);
        if (gtm_loop_run(d.loop) && d.exit_code == GTMD_OK)
            d.exit_code = gtmd__say(GTMD_FAILED, "the event loop failed");
    }
    d.phase = GTMD_STOPPING;
    if (d.exit_code != GTMD_OK && !d.served)
        gtmd__tell_failure(&d, replace);
    gtmd__kept_ends(&d);
    gtmd_init_ends(d.exit_code);
    stop_parts(&d);
    gtmd__free_parts(&d);
    return d.exit_code;
}
