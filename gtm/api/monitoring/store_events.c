/* SPDX-License-Identifier: Apache-2.0
 *
 * See store_events.h.
 */
#include "gtm/api/monitoring/store_events.h"

#include "gtm/api/failover/drills.h"
#include "gtm/api/failover/groups.h"
#include "gtm/api/ui/throttle.h"
#include "gtm/base/loop.h"
#include "gtm/base/map.h"
#include "gtm/base/mem.h"
#include "gtm/model/trace.h"
#include "gtm/operations/operations.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#define PLANNED_PAUSE_MS 60000 /* as in gtm/ui/src/say/verdict.ts */
#define GROUPS_MS        1000  /* groups are polled: an agent's silence changes no key */
#define GROUPS_SOON_MS   50
#define GROUPS_SHARE     500 /* checking all groups takes at most 1/500 of the time */
#define UNKNOWN          "unknown"

struct group {
    const char *health; /* static; NULL: not known since the start */
    char writer[REPL_NAME_BYTES];
    uint64_t round; /* the last round in which the group existed */
};

struct gtm_api_chronicle {
    struct gtm_api_parts *parts;
    struct gtm_events *events;
    struct gtm_api_store_changes changes;
    struct gtm_map *states; /* id of an operation → the static name of its state */
    int64_t started_ms, last_failover_ms;
    struct gtm_map *groups; /* name → struct group */
    uint64_t round, rest_ms;
    struct gtm_timer *groups_timer, *leader_timer;
    char leader[sizeof(((struct gtm_leader_info *)NULL)->node)];
    bool had_leader; /* there has been a leader since the start */
};

/* --- operations --- */

static void emit_operation_event(struct gtm_api_chronicle *c, const struct gtm_operation *op,
                                 const char *from)
{
    char subject[sizeof(GTM_OPERATION_PREFIX) + sizeof(op->id)], cause[3 * sizeof(op->why)];
    const char *why = op->why[0] ? op->why : op->reason;
    snprintf(subject, sizeof(subject), GTM_OPERATION_PREFIX "%s", op->id);
    bool drill = gtm_api_is_drill(op); /* its `to` is its name */
    snprintf(cause, sizeof(cause), "%s%s%s%s%s%s%s%s%s", op->kind, drill ? "" : " of ",
             drill ? "" : op->subject,
             drill       ? " "
             : op->to[0] ? " to "
                         : "",
             op->to, op->by[0] && !op->automatic ? " by " : "", op->automatic ? "" : op->by,
             why[0] ? ": " : "", why);
    gtm_events_add(c->events,
                   &(struct gtm_event){.type = GTM_EVENT_OPERATION_CHANGED,
                                       .level = op->state == GTM_OPERATION_PARKED ? GTM_LOG_WARN
                                                                                  : GTM_LOG_INFO,
                                       .subject = subject,
                                       .from = from,
                                       .to = gtm_operation_state_words[op->state],
                                       .cause = cause});
}

static void note_operation(struct gtm_api_chronicle *c, const struct gtm_store_entry *entry,
                           bool emits)
{
    const char *id = entry->key + strlen(GTM_OPERATION_PREFIX);
    struct gtm_operation op;
    struct gtm_error err = {0};
    c->changes.operations++;
    /* An unreadable operation makes no event; GET /operations lists it as unreadable. */
    if (!entry->value || gtm_operation_parse(entry->value, entry->value_len, &op, &err)) {
        gtm_map_remove(c->states, id);
        return;
    }
    if (emits || !gtm_operation_ended(&op))
        gtm_trace_tell_log(op.id, op.parent);
    const char *from = gtm_map_get(c->states, id), *to = gtm_operation_state_words[op.state];
    if (op.state == GTM_OPERATION_DONE && strcmp(op.kind, repl_failover.kind) == 0 &&
        op.ended_ms >= c->last_failover_ms) {
        c->last_failover_ms = op.ended_ms;
        memcpy(c->changes.last_failover, op.id, sizeof(op.id));
    }
    /* A node that starts without a copy of the store is sent the whole journal. */
    bool history = !from && gtm_operation_ended(&op) && op.ended_ms < c->started_ms;
    if (from != to && gtm_map_put(c->states, id, (void *)to, NULL) == GTM_OK && emits && !history)
        emit_operation_event(c, &op, from);
}

static void on_operation(void *arg, const struct gtm_store_entry *entry)
{
    note_operation(arg, entry, true);
}

static int on_earlier_operation(void *arg, const struct gtm_store_entry *entry)
{
    note_operation(arg, entry, false);
    return 0;
}

static void on_order(void *arg, const struct gtm_store_entry *entry)
{
    struct gtm_api_chronicle *c = arg;
    (void)entry;
    c->changes.orders++;
}

/* --- groups --- */

static void emit_group_event(struct gtm_api_chronicle *c, const char *name, struct gtm_event event)
{
    char subject[REPL_KEY_BYTES];
    snprintf(subject, sizeof(subject), REPL_PREFIX "%s", name);
    event.type = GTM_EVENT_GROUP_CHANGED;
    event.subject = subject;
    gtm_events_add(c->events, &event);
}

static void note_writer(struct gtm_api_chronicle *c, const char *name, struct group *g,
                        const struct repl_view *view)
{
    char cause[2 * REPL_NAME_BYTES + 64];
    if (!view->own->epoch || view->own->state != REPL_ACTIVE)
        return;
    const struct repl_member *writer = &view->spec->members[view->own->member];
    if (strcmp(g->writer, writer->name) == 0)
        return;
    snprintf(cause, sizeof(cause), "%s in %s is the writer of epoch %" PRId64, writer->name,
             writer->region, view->own->epoch);
    if (g->writer[0])
        emit_group_event(
            c, name,
            (struct gtm_event){
                .level = GTM_LOG_INFO, .from = g->writer, .to = writer->name, .cause = cause});
    snprintf(g->writer, sizeof(g->writer), "%s", writer->name);
}

/* The same for a key-value cluster. While it has no leader, the last one is remembered. */
static void note_kv_leader(struct gtm_api_chronicle *c, const char *name, struct group *g)
{
    char cause[2 * REPL_NAME_BYTES + 64];
    struct gtm_json *kv = gtm_kvs_json(GTM_MODULE(c->parts, kvs), name);
    const char *leader = gtm_json_str(kv, "leader", NULL);
    if (leader && strcmp(g->writer, leader) != 0) {
        snprintf(cause, sizeof(cause), "%s in %s leads its etcd", leader,
                 gtm_json_str(kv, "leader_region", ""));
        if (g->writer[0])
            emit_group_event(
                c, name,
                (struct gtm_event){
                    .level = GTM_LOG_INFO, .from = g->writer, .to = leader, .cause = cause});
        snprintf(g->writer, sizeof(g->writer), "%s", leader);
    }
    c->changes.groups = gtm_api_digest(c->changes.groups, (uint64_t)gtm_json_i64(kv, "term", 0));
    gtm_json_free(kv);
}

static void note_health(struct gtm_api_chronicle *c, const char *name, struct group *g,
                        const char *health, const char *why)
{
    char subject[REPL_KEY_BYTES];
    if (!g->health && strcmp(health, UNKNOWN) == 0)
        return;
    snprintf(subject, sizeof(subject), REPL_PREFIX "%s", name);
    /* An outage that began before this node's restart must also end in its history. */
    if (strcmp(g->health ? g->health : "up", health) != 0 ||
        (!g->health && gtm_events_mention(c->events, subject)))
        emit_group_event(
            c, name,
            (struct gtm_event){.level = strcmp(health, "down") ? GTM_LOG_INFO : GTM_LOG_WARN,
                               .from = g->health ? g->health : UNKNOWN,
                               .to = health,
                               .cause = why ? why : "it has a writer, and all follow it"});
    g->health = health;
}

/* The pause in a planned switchover is no outage, unless it gets blocked or drags on. */
static bool is_switching(const struct gtm_api_chronicle *c, const struct repl_own *own)
{
    struct gtm_operation op;
    struct gtm_error err = {0};
    int64_t revision;
    return own->operation[0] &&
           gtm_journal_get(c->parts->store, own->operation, &op, &revision, &err) == GTM_OK &&
           gtm_wall_ms(c->parts->common) - op.began_ms < PLANNED_PAUSE_MS &&
           op.state == GTM_OPERATION_RUNNING && strcmp(op.kind, repl_switchover.kind) == 0;
}

static uint64_t digest_group(uint64_t digest, const struct repl_group *group)
{
    digest = gtm_api_digest(digest, (uint64_t)group->spec_revision);
    digest = gtm_api_digest(digest, (uint64_t)group->own_revision);
    digest = gtm_api_digest(digest, (uint64_t)group->sync_revision);
    for (int m = 0; m < group->view.spec->members_count; m++) {
        const struct repl_report *now = repl_fresh_report(&group->view, m);
        digest = gtm_api_digest(digest, now ? 1 + (uint64_t)now->db.role : 0);
        digest = gtm_api_digest(digest, now ? (uint64_t)now->doing : 0);
    }
    return digest;
}

static void check_group(void *arg, const char *name)
{
    struct gtm_api_chronicle *c = arg;
    struct group *g = gtm_map_get(c->groups, name);
    if (!g && (g = gtm_calloc(1, sizeof(*g))) != NULL && gtm_map_put(c->groups, name, g, NULL)) {
        gtm_free(g);
        return;
    }
    if (!g)
        return;
    struct gtm_buf why = {0};
    struct repl_group group;
    const char *health = gtm_api_group_health(c->parts, name, &group, &why);
    g->round = c->round;
    note_writer(c, name, g, &group.view);
    note_kv_leader(c, name, g);
    if (!is_switching(c, group.view.own))
        note_health(c, name, g, health, why.data);
    c->changes.groups = gtm_api_digest_sentence(digest_group(c->changes.groups, &group), health);
    c->changes.groups = gtm_api_digest_sentence(c->changes.groups, why.data);
    gtm_buf_fini(&why);
}

static void drop_removed_groups(struct gtm_api_chronicle *c)
{
    const char *name;
    void *value;
    for (size_t it = 0; gtm_map_next(c->groups, &it, &name, &value);)
        if (((const struct group *)value)->round != c->round)
            gtm_free(gtm_map_remove(c->groups, name));
}

static void on_groups_timer(void *arg)
{
    struct gtm_api_chronicle *c = arg;
    uint64_t began_ns = gtm_thread_cpu_ns();
    c->parts->renew(c->parts);
    c->round++;
    c->changes.groups = 0;
    gtm_api_groups_each(c->parts, check_group, c);
    drop_removed_groups(c);
    c->rest_ms = (gtm_thread_cpu_ns() - began_ns) * GROUPS_SHARE / 1000000;
    if (gtm_map_count(c->groups) > 0)
        gtm_timer_start(c->groups_timer, GROUPS_MS + c->rest_ms);
}

/* Agents report every second. A change of `own` or `spec` is rare, and is checked sooner. */
static void on_group_key(void *arg, const struct gtm_store_entry *entry)
{
    struct gtm_api_chronicle *c = arg;
    const char *what = strchr(entry->key + strlen(REPL_PREFIX), '/');
    bool decided = what && (strcmp(what, "/own") == 0 || strcmp(what, "/spec") == 0);
    gtm_timer_soon(c->groups_timer,
                   decided ? GROUPS_SOON_MS + c->rest_ms / 20 : 2 * GROUPS_SOON_MS + c->rest_ms);
}

/* --- the leader --- */

static void on_leader_timer(void *arg)
{
    struct gtm_api_chronicle *c = arg;
    struct gtm_leader_info info;
    char cause[sizeof(info.node) + sizeof(info.region) + 32];
    gtm_leader_info(c->parts->store, &info);
    if (strcmp(info.node, c->leader) == 0)
        return;
    snprintf(cause, sizeof(cause), "%s in %s leads", info.node, info.region);
    if (c->had_leader)
        gtm_events_add(c->events,
                       &(struct gtm_event){.type = GTM_EVENT_LEADER_CHANGED,
                                           .level = GTM_LOG_INFO,
                                           .subject = "cluster",
                                           .from = c->leader[0] ? c->leader : NULL,
                                           .to = info.node[0] ? info.node : NULL,
                                           .cause = info.node[0] ? cause : "there is no leader"});
    memcpy(c->leader, info.node, sizeof(c->leader));
    c->had_leader = true;
}

static void on_leader_key(void *arg, const struct gtm_store_entry *entry)
{
    struct gtm_api_chronicle *c = arg;
    (void)entry;
    gtm_timer_soon(c->leader_timer, 0); /* after the whole transaction */
}

/* --- life --- */

static bool watch_store(struct gtm_api_chronicle *c, struct gtm_store *store)
{
    static const struct {
        const char *prefix;
        gtm_store_watch_fn *cb;
    } all[] = {{GTM_OPERATION_PREFIX, on_operation},
               {"override/", on_order},
               {REPL_PREFIX, on_group_key},
               {"leader/", on_leader_key}};
    struct gtm_store_watch *watches[sizeof(all) / sizeof(all[0])];
    for (size_t i = 0; i < sizeof(all) / sizeof(all[0]); i++) {
        watches[i] = gtm_store_watch(store, all[i].prefix, all[i].cb, c);
        if (watches[i])
            continue;
        while (i > 0)
            gtm_store_unwatch(store, watches[--i]);
        return false;
    }
    return true;
}

struct gtm_api_chronicle *gtm_api_chronicle_new(struct gtm_api_parts *parts)
{
    struct gtm_api_chronicle *c = gtm_calloc(1, sizeof(*c));
    if (!c)
        return NULL;
    parts->renew(parts);
    c->parts = parts;
    c->events = parts->events;
    c->started_ms = parts->started_ms;
    c->states = gtm_map_new();
    c->groups = gtm_map_new();
    c->groups_timer = gtm_timer_new(parts->loop, on_groups_timer, c);
    c->leader_timer = gtm_timer_new(parts->loop, on_leader_timer, c);
    if (!c->states || !c->groups || !c->groups_timer || !c->leader_timer ||
        gtm_store_list(parts->store, GTM_OPERATION_PREFIX, on_earlier_operation, c) ||
        !watch_store(c, parts->store)) {
        gtm_api_chronicle_free(c);
        return NULL;
    }
    on_leader_timer(c);
    gtm_timer_start(c->groups_timer, 0);
    return c;
}

void gtm_api_chronicle_free(struct gtm_api_chronicle *c)
{
    if (!c)
        return;
    gtm_timer_free(c->groups_timer);
    gtm_timer_free(c->leader_timer);
    gtm_map_free(c->states, NULL);
    gtm_map_free(c->groups, gtm_free);
    gtm_free(c);
}

const struct gtm_api_store_changes *gtm_api_store_changes(const struct gtm_api_chronicle *c)
{
    return &c->changes;
}
