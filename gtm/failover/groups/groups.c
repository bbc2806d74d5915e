/* SPDX-License-Identifier: Apache-2.0
 *
 * The module's life cycle, and the path from the store to DNS names and the executor. See groups.h.
 */
#include "gtm/failover/groups/groups.h"

#include "gtm/base/log.h"
#include "gtm/base/mem.h"
#include "gtm/base/paths.h"
#include "gtm/failover/groups/groups_int.h"

#include <string.h>

#define LAGS_MS 100 /* changes of lags are gathered for so long; those of `own` are not */

/* Returns NULL when memory runs out; the next second then loads all groups again. */
static struct gtm__group *get_or_add_group(struct gtm_groups *groups, const char *name)
{
    struct gtm__group *g = gtm_map_ensure(groups->all, name, sizeof(*g));
    if (!g)
        groups->incomplete = true;
    return g;
}

/* --- names --- */

static void fill_names(const struct repl_view *view, struct gtm_group_names *ret)
{
    const struct repl_member *members = view->spec->members;
    struct repl_names names;
    repl_names(view, &names);
    *ret = (struct gtm_group_names){.epoch = view->own->epoch,
                                    .moving = names.moving,
                                    .why = view->own->epoch == 0 ? "is not initialised"
                                           : view->own->parked
                                               ? "has no writer: its operation is blocked"
                                               : "has no writer"};
    if (view->cut_off)
        ret->why = "has no known writer: this node reaches neither etcd nor the standbys that the "
                   "last primary needs";
    if (names.writer >= 0) {
        memcpy(ret->writer, members[names.writer].name, sizeof(ret->writer));
        memcpy(ret->address, members[names.writer].address, sizeof(ret->address));
    }
    if (names.writing >= 0)
        memcpy(ret->writing, members[names.writing].name, sizeof(ret->writing));
    for (int i = 0; i < view->spec->members_count; i++) {
        if (names.lag_ms[i] == REPL_NO_READER)
            continue;
        memcpy(ret->standbys[ret->standbys_count].name, members[i].name, REPL_NAME_BYTES);
        ret->standbys[ret->standbys_count++].lag_ms = names.lag_ms[i];
    }
}

/* The last answers stay while the keys cannot be read. When the spec is gone, they stay until the
 * configuration without the group is active here too (specs.c). */
static void update_names(struct gtm_groups *groups, const char *name, struct gtm__group *g)
{
    struct repl_group group;
    struct gtm_group_names names;
    g->names_stale = false;
    if (repl_table_get(groups->table, name, &group, NULL) != GTM_OK)
        return;
    gtm_lags_note_group(&groups->lags, &group.view, gtm_mono_ms(groups->opts.clock));
    /* A restored store names a former primary, until the agents have set it right. */
    if (group.view.own->epoch < g->active_epoch && repl_member_ahead(&group.view) >= 0)
        return;
    fill_names(&group.view, &names);
    if (g->withdrawn && !group.view.linked_ms && names.writer[0]) {
        /* Evidence against the old primary says nothing about its promoted successor. */
        if (strcmp(names.writing, names.writer) == 0 || g->peer_epoch > names.epoch)
            names.writing[0] = '\0';
        names.writer[0] = '\0';
        names.why = g->withdrawn;
    }
    g->names_stale = gtm_publisher_group(groups->opts.publisher, name, &names) != GTM_OK;
    if (!g->names_stale && group.view.own->state == REPL_ACTIVE)
        g->active_epoch = names.epoch;
}

static void note_published(struct gtm_groups *groups)
{
    const char *name;
    void *value;
    for (size_t it = 0; gtm_map_next(groups->all, &it, &name, &value);) {
        struct gtm__group *g = value;
        if (groups->executor && g->named_epoch != g->active_epoch)
            gtm_executor_set_named(groups->executor, name, g->active_epoch);
        g->named_epoch = g->active_epoch;
    }
}

int gtm_groups_await_change(struct gtm_groups *groups, void (*woken)(void *arg, bool serves),
                            void *arg)
{
    if (groups->waiters_count == GTM__WAITERS_MAX)
        return GTM_ELIMIT;
    groups->waiters[groups->waiters_count++] = (struct gtm__waiter){woken, arg};
    return GTM_OK;
}

/* A callback may register itself again. */
static void wake_waiters(struct gtm_groups *groups, bool serves)
{
    struct gtm__waiter due[GTM__WAITERS_MAX];
    size_t count = groups->waiters_count;
    memcpy(due, groups->waiters, count * sizeof(*due));
    groups->waiters_count = 0;
    for (size_t i = 0; i < count; i++)
        due[i].woken(due[i].arg, serves);
}

static void on_names(void *arg)
{
    struct gtm_groups *groups = arg;
    const char *name;
    void *value;
    for (size_t it = 0; gtm_map_next(groups->all, &it, &name, &value);) {
        struct gtm__group *g = value;
        if (g->names_stale)
            update_names(groups, name, g);
    }
    if (groups->opts.now->compiled && groups->opts.publish(groups->opts.ctx) == GTM_OK)
        note_published(groups);
    wake_waiters(groups, groups->acts);
}

/* --- the executor --- */

static void start_executor(struct gtm_groups *groups, const struct gtm_executor_inputs *inputs)
{
    bool logged = groups->executor_error.code != GTM_OK;
    const char *name;
    void *value;
    groups->executor_error = (struct gtm_error){0};
    groups->executor = gtm_executor_new(groups->opts.now->node, inputs, &groups->executor_error);
    if (!groups->executor && !logged)
        gtm_log_error(GTM_LOG_ERROR, "groups", "this node runs no failover; trying again",
                      &groups->executor_error);
    for (size_t it = 0; groups->executor && gtm_map_next(groups->all, &it, &name, &value);) {
        const struct gtm__group *g = value;
        if (g->named_epoch)
            gtm_executor_set_named(groups->executor, name, g->named_epoch);
    }
}

static bool next_group(const struct gtm_groups *groups, size_t *it, struct repl_group *ret)
{
    for (const char *name; gtm_map_next(groups->all, it, &name, NULL);)
        if (repl_table_get(groups->table, name, ret, NULL) == GTM_OK)
            return true;
    return false;
}

static void pass_targets(const struct gtm_groups *groups, const struct repl_view *view)
{
    gtm_executor__set_targets(groups->executor, view->spec->name,
                              gtm_groups__slow_targets(groups, view).members,
                              gtm_groups__distances(groups, view));
}

static void on_inputs(void *arg)
{
    struct gtm_groups *groups = arg;
    struct gtm_executor_inputs inputs;
    unsigned roles = groups->opts.now->node->roles & (GTM_ROLE_CONTROLLER | GTM_ROLE_HEALTH);
    gtm_groups__read_drills(groups);
    if (!groups->acts || !roles || groups->stored == 0) {
        gtm_executor_free(groups->executor);
        groups->executor = NULL;
        groups->executor_error.code = GTM_OK;
        return;
    }
    /* Before the inputs, whose revision guards the move against a newer drain. */
    struct repl_group group;
    for (size_t it = 0; groups->executor && next_group(groups, &it, &group);)
        pass_targets(groups, &group.view);
    gtm_groups__read_inputs(groups, &inputs);
    if (groups->executor)
        gtm_executor_set_inputs(groups->executor, &inputs);
    else
        start_executor(groups, &inputs);
}

/* --- changes in the store --- */

static void on_head(void *arg, const struct gtm_store_entry *entry)
{
    struct gtm_groups *groups = arg;
    (void)entry;
    gtm_timer_soon(groups->inputs_timer, 0); /* after the whole transaction */
}

/* A rebuild that starts over does not advance until it has come further than before. With a new
 * spec, the members may have other numbers. */
static void note_rebuilds(struct gtm__group *g, const struct repl_view *view, bool new_spec)
{
    for (int m = 0; m < REPL_MEMBERS_MAX; m++) {
        const struct repl_report *report = view->reports[m];
        struct gtm__rebuild *seen = &g->rebuilds[m];
        if (new_spec)
            *seen = (struct gtm__rebuild){0};
        if (report && report->doing == REPL_DO_REBUILD &&
            (!seen->advanced_ms || report->percent > seen->percent))
            *seen = (struct gtm__rebuild){report->percent, view->wall_ms};
    }
}

static void on_changed(void *arg, const char *name)
{
    struct gtm_groups *groups = arg;
    struct gtm__group *g = get_or_add_group(groups, name);
    struct repl_group now;
    if (!g)
        return;
    int rc = repl_table_get(groups->table, name, &now, NULL);
    if (rc)
        now = (struct repl_group){.view.own = &repl_own_none};
    if (g->stored != (rc != GTM_ENOTFOUND)) {
        g->stored = !g->stored;
        g->active_epoch = g->named_epoch = 0;
        groups->stored = g->stored ? groups->stored + 1 : groups->stored - 1;
        gtm_timer_soon(groups->inputs_timer, 0);
    }
    bool spec = now.spec_revision != g->spec_revision, own = now.own_revision != g->own_revision;
    if (spec || (own && now.view.own->epoch > GTM__LINEAGE_KEEP))
        groups->sweep_ms = 0;
    if (spec) {
        g->spec_ms = gtm_mono_ms(groups->opts.clock);
        g->reach = (struct gtm_member_reach){0}; /* the members may have other numbers */
    }
    note_rebuilds(g, &now.view, spec);
    gtm_groups__note_proxies(g, &now.view);
    if (!rc && groups->executor) /* a failover may begin before the next second */
        pass_targets(groups, &now.view);
    groups->heard_ms = gtm_mono_ms(groups->opts.clock);
    g->names_stale = true;
    bool awaits_promotion = repl_is_moving(now.view.own) && now.view.own->state != REPL_ACTIVE;
    gtm_timer_soon(groups->names_timer,
                   spec || own || awaits_promotion || now.view.cut_off ? 0 : LAGS_MS);
    if (rc || spec || own || now.sync_revision != g->sync_revision) {
        g->due = true;
        gtm_timer_soon(groups->specs_timer, 0);
    }
    g->spec_revision = now.spec_revision;
    g->own_revision = now.own_revision;
    g->sync_revision = now.sync_revision;
}

static void recheck_soon(struct gtm_groups *groups, bool all)
{
    void *value;
    for (size_t it = 0; gtm_map_next(groups->all, &it, NULL, &value);) {
        struct gtm__group *g = value;
        g->due = g->due || g->again || all;
    }
    if (gtm_map_count(groups->all) == 0)
        return;
    gtm_timer_soon(groups->names_timer, 0);
    gtm_timer_soon(groups->inputs_timer, 0);
    gtm_timer_soon(groups->specs_timer, 0);
}

void gtm_groups_intent_changed(struct gtm_groups *groups)
{
    const struct gtm_intent *intent = groups->opts.now->intent;
    for (size_t i = 0; i < intent->groups_count; i++)
        if (gtm_group_has_agents(&intent->groups[i]))
            get_or_add_group(groups, intent->groups[i].name);
    recheck_soon(groups, true);
}

static void load_all_groups(struct gtm_groups *groups)
{
    groups->incomplete = false;
    repl_table_each(groups->table, on_changed, groups);
    gtm_groups_intent_changed(groups);
}

void gtm_groups_second(struct gtm_groups *groups)
{
    if (groups->incomplete)
        load_all_groups(groups);
    if (groups->heard_ms &&
        gtm_mono_ms(groups->opts.clock) - groups->heard_ms > REPL_FRESH_MS - REPL_REPORT_MS) {
        groups->heard_ms = 0;
        groups->opts.try_store(groups->opts.ctx);
    }
    gtm_groups__check_store(groups);
    gtm_groups__sweep(groups);
    gtm_groups__try_paths(groups);
    gtm_groups__check_writers(groups);
    gtm_lags_sweep(&groups->lags, gtm_mono_ms(groups->opts.clock));
    recheck_soon(groups, false);
}

/* --- life cycle --- */

struct gtm_groups *gtm_groups_new(const struct gtm_groups_opts *opts)
{
    struct gtm_groups *groups = gtm_calloc(1, sizeof(*groups));
    if (!groups)
        return NULL;
    groups->opts = *opts;
    groups->docs = (struct gtm_docs){.store = opts->store, .module = "groups"};
    groups->all = gtm_map_new();
    groups->rulings = gtm_calloc(1, sizeof(*groups->rulings));
    groups->names_timer = gtm_timer_new(opts->loop, on_names, groups);
    groups->specs_timer = gtm_timer_new(opts->loop, gtm_groups__on_specs, groups);
    groups->inputs_timer = gtm_timer_new(opts->loop, on_inputs, groups);
    groups->head_watch = gtm_store_watch(opts->store, GTM_ORDERS_HEAD, on_head, groups);
    groups->table = repl_table_new(&(struct repl_table_opts){.loop = opts->loop,
                                                             .clock = opts->common,
                                                             .store = opts->store,
                                                             .changed = on_changed,
                                                             .ctx = groups,
                                                             .detects_cuts = true});
    if (!groups->all || !groups->names_timer || !groups->specs_timer || !groups->inputs_timer ||
        !groups->head_watch || !groups->table) {
        gtm_groups_free(groups);
        return NULL;
    }
    load_all_groups(groups);
    on_names(groups); /* now, so that the first view has them */
    return groups;
}

void gtm_groups_act(struct gtm_groups *groups, bool acts)
{
    groups->acts = acts;
    on_inputs(groups);
    recheck_soon(groups, false);
}

void gtm_groups_free(struct gtm_groups *groups)
{
    if (!groups)
        return;
    wake_waiters(groups, false);
    gtm_executor_free(groups->executor);
    gtm_docs_close(&groups->docs);
    gtm_paths_free(groups->paths);
    gtm_paths_free(groups->isolated_paths);
    gtm_lags_fini(&groups->lags);
    repl_table_free(groups->table);
    gtm_store_unwatch(groups->opts.store, groups->head_watch);
    gtm_timer_free(groups->names_timer);
    gtm_timer_free(groups->specs_timer);
    gtm_timer_free(groups->inputs_timer);
    gtm_map_free(groups->all, gtm_free);
    gtm_free(groups->rulings);
    gtm_free(groups);
}

bool gtm_groups_has_primary(const struct gtm_groups *groups, const char *region)
{
    struct repl_group group;
    for (size_t it = 0; next_group(groups, &it, &group);) {
        const struct repl_view *view = &group.view;
        if (view->spec->automatic && view->own->member >= 0 &&
            strcmp(view->spec->members[view->own->member].region, region) == 0)
            return true;
    }
    return false;
}

bool gtm_groups_any_moves(const struct gtm_groups *groups)
{
    struct repl_group group;
    for (size_t it = 0; next_group(groups, &it, &group);)
        if (repl_is_moving(group.view.own))
            return true;
    return false;
}

const struct gtm_lags *gtm_groups_lags(const struct gtm_groups *groups)
{
    return &groups->lags;
}

struct repl_table *gtm_groups_table(const struct gtm_groups *groups)
{
    return groups->table;
}
