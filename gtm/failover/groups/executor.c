/* SPDX-License-Identifier: Apache-2.0
 *
 * See executor.h. While the executor's thread runs, it owns everything that `mutex` does not guard.
 */
#include "gtm/failover/groups/executor.h"

#include "gtm/base/log.h"
#include "gtm/base/map.h"
#include "gtm/base/mem.h"
#include "gtm/base/rand.h"
#include "gtm/base/thread.h"
#include "gtm/coord/docs.h"
#include "gtm/coord/membership.h"
#include "gtm/coord/store_etcd.h"
#include "gtm/failover/groups/groups_int.h"
#include "gtm/failover/groups/vantage.h"
#include "gtm/operations/operations.h"
#include "policies/clocks.h"
#include "replication/core/checks/slow.h"
#include "replication/core/documents/documents.h"

#include <pthread.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define TICK_MS           100u
#define FAILURES_A_MINUTE 10u /* in the log */
#define RENEW_VOTE_MS     (REPL_FRESH_MS - REPL_REPORT_MS)

/* What the executor keeps about one group. */
struct tracked_group {
    struct gtm_executor *executor;
    char name[REPL_NAME_BYTES];
    struct gtm_vantage *vantage;
    bool committing, voting; /* the commit of a change, of a vote, is under way */
    /* Since when a change of another node's operation has been due; 0 = none is. */
    uint64_t due_ms;
    bool vote_conflicted;  /* the last vote met another revision of its key … */
    int64_t vote_revision; /* … than this */
    uint64_t voted_ms;     /* when the vote was sent */
    int64_t op_revision;
    uint64_t op_heard_ms;
    char text[REPL_TEXT_BYTES];             /* of the commit under way */
    char operation[GTM_OPERATION_ID_BYTES]; /* the same; "" = none */
    struct repl_probe probe; /* with the next: for the control thread, under `mutex` */
    int64_t probed_epoch;
    _Atomic uint32_t targets;         /* of a slow primary; from the control thread */
    struct repl_distances to_clients; /* the same, under `mutex` */
};

struct gtm_executor {
    char node[REPL_NAME_BYTES], region[REPL_NAME_BYTES];
    struct gtm_loop *loop;
    struct etcdc *client;
    struct gtm_membership *membership;
    struct gtm_store *store;
    struct repl_table *table;
    struct gtm_timer *tick;
    struct gtm_map *groups; /* by name; changed, and read by the control thread, under `mutex` */
    struct gtm_rand rand;
    struct gtm_log_limit failures;
    struct gtm_operation op; /* scratch space, like `change` */
    struct repl_change change;
    const struct tracked_group
        *counted; /* whose commit of a counted move is under way; NULL = none */
    pthread_t thread;
    bool started;

    pthread_mutex_t mutex;
    struct gtm_executor_inputs inputs;
    struct gtm_map *named_epochs; /* group → epoch */
};

static void service_group(struct tracked_group *tracked);

static void log_failure(const struct tracked_group *tracked, const char *operation, const char *why)
{
    uint64_t more;
    if (gtm_log_allow(&tracked->executor->failures, gtm_mono_ms(gtm_clock_system()),
                      FAILURES_A_MINUTE, &more))
        gtm_log(GTM_LOG_WARN, "groups", "a change was not written; trying again",
                gtm_kv_str("group", tracked->name), gtm_kv_str("why", why),
                gtm_kv_int("more", more), gtm_kv_operation(operation));
}

/* --- this region's votes --- */

static void on_vote_committed(void *arg, const struct gtm_store_result *result)
{
    struct tracked_group *tracked = arg;
    tracked->voting = false;
    tracked->vote_conflicted = result->code == GTM_ECONFLICT;
    if (result->code && !tracked->vote_conflicted)
        log_failure(tracked, NULL, result->err->text);
}

/* A vote that has waited for a long election in etcd would be too old when it arrives, and the
 * failover would wait for a second commit. */
static void renew_vote(struct tracked_group *tracked, const char *key,
                       const struct repl_probe_vote *vote, uint64_t now_ms)
{
    if (now_ms - tracked->voted_ms < RENEW_VOTE_MS)
        return;
    char *text = repl_probe_vote_print(vote);
    if (text) /* the store amends a commit only once */
        gtm_store_etcd_amend(tracked->executor->store, key, text);
    gtm_free(text);
}

static void probe_and_vote(struct tracked_group *tracked, struct repl_view *view, bool votes)
{
    struct gtm_executor *x = tracked->executor;
    struct repl_probe_vote vote;
    char key[REPL_KEY_BYTES];
    bool due = gtm_vantage_poll(tracked->vantage, view, votes, &vote);
    pthread_mutex_lock(&x->mutex);
    tracked->probe = view->probe;
    tracked->probed_epoch = view->own->epoch;
    pthread_mutex_unlock(&x->mutex);
    int64_t left_ms = (int64_t)repl_silence_limit_ms(view) - view->probe.silent_ms;
    if (left_ms > 0 && left_ms < TICK_MS) /* a failover may be due then */
        gtm_timer_soon(x->tick, (uint64_t)left_ms);
    if (!due)
        return;
    repl_key(tracked->name, "seen", x->region, key);
    if (tracked->voting) {
        renew_vote(tracked, key, &vote, view->now_ms);
        return;
    }
    char *text = repl_probe_vote_print(&vote);
    int64_t revision = repl_store_entry(x->store, key).revision;
    /* lint: late — a vote without a stamp ages from its arrival, so it goes only over what was
     * seen. What the copy does not show is no JSON, and is written over. */
    bool junk = tracked->vote_conflicted && tracked->vote_revision == revision;
    tracked->vote_revision = revision;
    tracked->voted_ms = view->now_ms;
    const struct gtm_doc_write write = {
        .key = key, .text = text, .expect = junk ? GTM_STORE_ANY : revision};
    int rc = gtm_doc_commit(x->store, &write, on_vote_committed, tracked);
    gtm_free(text);
    tracked->voting = rc == GTM_OK;
    if (rc)
        log_failure(tracked, NULL, gtm_err_text(rc));
}

/* --- what is next --- */

/* If the answer was lost, it need not be known whether the commit happened: the next decision sees
 * what is in the store. */
static void on_committed(void *arg, const struct gtm_store_result *result)
{
    struct tracked_group *tracked = arg;
    tracked->committing = false;
    if (tracked->executor->counted == tracked) {
        tracked->executor->counted = NULL;
        gtm_timer_soon(tracked->executor->tick,
                       result->code && result->code != GTM_ECONFLICT ? TICK_MS : 0);
    }
    if (result->code && result->code != GTM_ECONFLICT)
        log_failure(tracked, tracked->operation, result->err->text);
    if (result->code)
        return;
    gtm_log(GTM_LOG_INFO, "groups", tracked->text, gtm_kv_str("group", tracked->name),
            gtm_kv_operation(tracked->operation));
    if (tracked->executor->table)
        service_group(tracked);
}

static void read_operation(struct tracked_group *tracked, struct repl_world *world)
{
    struct gtm_executor *x = tracked->executor;
    const char *id = world->view->own->operation;
    int64_t revision;
    if (!id[0] || gtm_journal_get(x->store, id, &x->op, &revision, NULL))
        return;
    if (revision != tracked->op_revision) {
        tracked->op_revision = revision;
        tracked->op_heard_ms = world->view->now_ms;
        tracked->due_ms = 0;
    }
    world->op = &x->op;
    world->op_heard_ms = tracked->op_heard_ms;
}

/* Only to spare etcd a commit by every controller: any of them would do. */
static bool defers_to_owner(struct tracked_group *tracked, const struct repl_world *world)
{
    if (!world->op || strcmp(world->op->owner, world->node) == 0)
        return false;
    if (!tracked->due_ms)
        tracked->due_ms = world->view->now_ms;
    return world->view->now_ms - tracked->due_ms < REPL_TAKE_OVER_MS;
}

static void decide_and_commit(struct tracked_group *tracked, const struct repl_group *group,
                              const struct gtm_executor_inputs *inputs, int64_t named_epoch)
{
    struct gtm_executor *x = tracked->executor;
    struct repl_world world = {.view = &group->view,
                               .node = x->node,
                               .id_seed = (uint32_t)gtm_rand_next(&x->rand),
                               .named_epoch = named_epoch,
                               .paused = inputs->paused,
                               .drill_overdue = inputs->drill_overdue,
                               .forbidden = inputs->forbidden,
                               .drained = inputs->drained,
                               .refusing_rules = inputs->refusing_rules};
    const struct gtm_limits_source limits = {&inputs->limits, x->store, x->table};
    gtm_limits_set_gate(&limits, &world);
    const struct gtm__targets targets = {group->view.spec, tracked->targets};
    if (repl_slowness(world.view, NULL) && !repl_is_lost(world.view, NULL))
        gtm_groups__gate_targets(&targets, &world);
    read_operation(tracked, &world);
    if (!repl_decide(&world, &x->change)) {
        tracked->due_ms = 0;
        return;
    }
    /* Of two counted moves on one reading the second would only fail, and cost a round. */
    if (defers_to_owner(tracked, &world) || (x->change.counted && x->counted))
        return;
    memcpy(tracked->text, x->change.text, sizeof(tracked->text));
    memcpy(tracked->operation, x->change.has_op ? x->change.op.id : group->view.own->operation,
           sizeof(tracked->operation));
    int rc = gtm_group_commit(x->store,
                              &(struct gtm_group_write){.group = group,
                                                        .change = &x->change,
                                                        .op_revision = tracked->op_revision,
                                                        .orders_head = inputs->orders_head,
                                                        .who = "gtmd",
                                                        .role = "gtmd",
                                                        .node = x->node},
                              on_committed, tracked);
    tracked->committing = rc == GTM_OK;
    if (tracked->committing && x->change.counted)
        x->counted = tracked;
    if (rc)
        log_failure(tracked, tracked->operation, gtm_err_text(rc));
}

static void free_tracked(void *arg)
{
    struct tracked_group *tracked = arg;
    if (tracked)
        gtm_vantage_free(tracked->vantage);
    gtm_free(tracked);
}

/* Probes, votes and decides for one group. Frees `tracked` when the group is gone. A group that
 * cannot be read is skipped; problems.c reports it. */
static void service_group(struct tracked_group *tracked)
{
    struct gtm_executor *x = tracked->executor;
    struct repl_group group;
    int rc = repl_table_get(x->table, tracked->name, &group, NULL);
    if (rc == GTM_ENOTFOUND && !tracked->committing && !tracked->voting) {
        pthread_mutex_lock(&x->mutex);
        free_tracked(gtm_map_remove(x->groups, tracked->name));
        pthread_mutex_unlock(&x->mutex);
    }
    if (rc)
        return;
    pthread_mutex_lock(&x->mutex);
    const struct gtm_executor_inputs inputs = x->inputs;
    group.view.to_clients = tracked->to_clients;
    int64_t named_epoch = (intptr_t)gtm_map_get(x->named_epochs, tracked->name);
    pthread_mutex_unlock(&x->mutex);
    /* Nodes judge each other's times, as of the last failover, so a wrong clock gives way. */
    int64_t common_ms = inputs.common_base_ms + (int64_t)group.view.now_ms;
    if (inputs.common_base_ms && llabs(common_ms - group.view.wall_ms) >= POLICY_CLOCK_OFF_MS)
        group.view.wall_ms = common_ms;
    probe_and_vote(tracked, &group.view, inputs.votes);
    if (inputs.decides && !tracked->committing)
        decide_and_commit(tracked, &group, &inputs, named_epoch);
}

/* --- triggers --- */

static void on_group(void *ctx, const char *name)
{
    struct gtm_executor *x = ctx;
    struct tracked_group *tracked = gtm_map_get(x->groups, name);
    if (!tracked) {
        tracked = gtm_calloc(1, sizeof(*tracked));
        if (tracked)
            *tracked = (struct tracked_group){.executor = x,
                                              .vantage = gtm_vantage_new(x->loop, x->region)};
        pthread_mutex_lock(&x->mutex);
        bool kept = tracked && tracked->vantage && !gtm_map_put(x->groups, name, tracked, NULL);
        pthread_mutex_unlock(&x->mutex);
        if (!kept) {
            gtm_log(GTM_LOG_ERROR, "groups", "out of memory; trying again with the next report",
                    gtm_kv_str("group", name));
            free_tracked(tracked);
            return;
        }
        snprintf(tracked->name, sizeof(tracked->name), "%s", name);
    }
    service_group(tracked);
}

static void on_tick(void *arg)
{
    struct gtm_executor *x = arg;
    const char *name;
    void *tracked;
    gtm_timer_start(x->tick, TICK_MS);
    for (size_t it = 0; gtm_map_next(x->groups, &it, &name, &tracked);)
        service_group(tracked);
}

static void tick_soon(void *arg)
{
    const struct gtm_executor *x = arg;
    gtm_timer_soon(x->tick, 0);
}

static void on_operation(void *arg, const struct gtm_store_entry *entry)
{
    (void)entry;
    tick_soon(arg);
}

/* --- the control thread's side --- */

void gtm_executor_set_inputs(struct gtm_executor *executor,
                             const struct gtm_executor_inputs *inputs)
{
    pthread_mutex_lock(&executor->mutex);
    executor->inputs = *inputs;
    pthread_mutex_unlock(&executor->mutex);
}

void gtm_executor_set_named(struct gtm_executor *executor, const char *group, int64_t epoch)
{
    void *was = NULL, *is = (void *)(intptr_t)epoch;
    pthread_mutex_lock(&executor->mutex);
    int rc =
        gtm_map_put(executor->named_epochs, group, is, &was); /* else another node ends that step */
    pthread_mutex_unlock(&executor->mutex);
    if (!rc && was != is)
        gtm_loop_post(executor->loop, tick_soon, executor);
}

void gtm_executor__set_targets(struct gtm_executor *executor, const char *group, uint32_t members,
                               struct repl_distances to_clients)
{
    pthread_mutex_lock(&executor->mutex);
    struct tracked_group *tracked = gtm_map_get(executor->groups, group);
    if (tracked) {
        tracked->targets = members;
        tracked->to_clients = to_clients;
    }
    pthread_mutex_unlock(&executor->mutex);
}

void gtm_executor_read_probe(struct gtm_executor *executor, struct repl_view *view)
{
    pthread_mutex_lock(&executor->mutex);
    const struct tracked_group *tracked = gtm_map_get(executor->groups, view->spec->name);
    if (tracked && tracked->probed_epoch == view->own->epoch)
        view->probe = tracked->probe;
    pthread_mutex_unlock(&executor->mutex);
}

static void *run_thread(void *arg)
{
    const struct gtm_executor *x = arg;
    if (gtm_loop_run(x->loop))
        gtm_log0(GTM_LOG_ERROR, "groups", "the loop of operations failed: restart this gtmd");
    return NULL;
}

static int start_thread(struct gtm_executor *x, const struct gtm_node *node, struct gtm_error *err)
{
    static const char *const prefixes[] = {REPL_PREFIX, "head/", GTM_OPERATION_PREFIX, NULL};
    const struct gtm_clock *clock = gtm_clock_system();
    char writer[2 * REPL_NAME_BYTES];
    struct gtm_error damage;
    x->client = gtm_store_etcd_client(&node->etcd, x->loop, clock, true, err);
    if (!x->client)
        return err->code;
    x->membership = gtm_membership_new(
        &(struct gtm_membership_opts){x->loop, clock, x->client, node, .saves = false});
    if (!x->membership)
        return gtm_error_nomem(err);
    snprintf(writer, sizeof(writer), "%s:operations", x->node);
    const struct gtm_store_etcd_opts opts = {
        .loop = x->loop, .clock = clock, .client = x->client, .node = writer, .prefixes = prefixes};
    int rc = gtm_store_etcd_open(&opts, -1, &x->store, &damage, err);
    if (rc)
        return rc;
    x->tick = gtm_timer_new(x->loop, on_tick, x);
    x->table = repl_table_new(&(struct repl_table_opts){
        .loop = x->loop, .clock = clock, .store = x->store, .changed = on_group, .ctx = x});
    if (!x->tick || !x->table || !gtm_store_watch(x->store, GTM_OPERATION_PREFIX, on_operation, x))
        return gtm_error_nomem(err);
    tick_soon(x);
    x->started = gtm_thread_start(&x->thread, run_thread, x) == 0;
    return x->started ? GTM_OK : gtm_error_set(err, GTM_ELIMIT, "no thread for operations");
}

struct gtm_executor *gtm_executor_new(const struct gtm_node *node,
                                      const struct gtm_executor_inputs *inputs,
                                      struct gtm_error *err)
{
    struct gtm_executor *x = gtm_calloc(1, sizeof(*x));
    if (x) {
        pthread_mutex_init(&x->mutex, NULL);
        snprintf(x->node, sizeof(x->node), "%s", node->name);
        snprintf(x->region, sizeof(x->region), "%s", node->region);
        gtm_rand_seed_os(&x->rand);
        x->inputs = *inputs;
        x->loop = gtm_loop_new();
        x->groups = gtm_map_new();
        x->named_epochs = gtm_map_new();
    }
    if (!x || !x->loop || !x->groups || !x->named_epochs)
        gtm_error_nomem(err);
    else if (start_thread(x, node, err) == GTM_OK)
        return x;
    gtm_executor_free(x);
    return NULL;
}

void gtm_executor_free(struct gtm_executor *executor)
{
    struct gtm_executor *x = executor;
    if (!x)
        return;
    if (x->started) {
        gtm_loop_stop(x->loop);
        pthread_join(x->thread, NULL);
    }
    repl_table_free(x->table);
    x->table = NULL;
    gtm_store_close(x->store); /* ends the groups' commits */
    gtm_map_free(x->groups, free_tracked);
    gtm_map_free(x->named_epochs, NULL);
    gtm_membership_free(x->membership);
    etcdc_free(x->client);
    gtm_timer_free(x->tick);
    gtm_loop_free(x->loop);
    pthread_mutex_destroy(&x->mutex);
    gtm_free(x);
}
