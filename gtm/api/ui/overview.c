/* SPDX-License-Identifier: Apache-2.0
 *
 * /overview. See overview.h and deploy/openapi.yaml.
 */
#include "gtm/api/ui/overview.h"

#include "gtm/api/cluster/hosts.h"
#include "gtm/api/failover/groups.h"
#include "gtm/api/handlers.h"
#include "gtm/api/monitoring/problems.h"
#include "gtm/api/objects.h"
#include "gtm/api/ui/throttle.h"
#include "gtm/base/mem.h"
#include "gtm/config/config.h"
#include "gtm/model/headline.h"
#include "gtm/model/problem_explain.h"
#include "gtm/operations/emergency/emergency.h"

#include <string.h>

#define PROBLEMS_MAX   50
#define GROUPS_MAX     50
#define HOSTS_MAX      100
#define OPERATIONS_MAX 20
#define ELSEWHERE_MAX  10
#define LARGE          5000 /* endpoints from which equal requests share one answer */

/* --- groups --- */

struct groups {
    const struct gtm_api_parts *d;
    struct gtm_json *lists[3]; /* down or asking; otherwise not well; up */
};

static void add_group(void *arg, const char *name)
{
    struct groups *groups = arg;
    struct gtm_buf why = {0};
    struct repl_group group;
    const char *health = gtm_api_group_health(groups->d, name, &group, &why);
    const struct repl_view *view = &group.view;
    const struct repl_own *own = view->own;
    struct gtm_json *list = groups->lists[own->asks || strcmp(health, "down") == 0 ? 0
                                          : strcmp(health, "up") != 0              ? 1
                                                                                   : 2];
    if (gtm_json_count(list) < GROUPS_MAX) {
        struct gtm_json *one = gtm_json_append_object(list);
        gtm_json_add_str(one, "name", name);
        gtm_json_add_str(one, "health", health);
        gtm_json_add_text(one, "why", why.data);
        gtm_api_add_member(one, "writer", view->spec,
                           own->state == REPL_ACTIVE ? own->member : REPL_NOBODY);
        gtm_json_add_str(one, "region",
                         own->member < 0 ? NULL : view->spec->members[own->member].region);
        gtm_api_kv_overview(groups->d, name, one);
        gtm_json_add_bool(one, "awaits_approval", own->asks);
        gtm_json_add_text(one, "operation", own->operation);
        gtm_api_add_seconds(one, "outage_so_far_seconds", gtm_group_outage_ms(view));
    }
    gtm_buf_fini(&why);
}

static struct gtm_json *groups_json(const struct gtm_api_parts *d)
{
    struct groups groups = {d, {gtm_json_array(), gtm_json_array(), gtm_json_array()}};
    struct gtm_json *all = gtm_json_array();
    size_t taken = 0;
    gtm_api_groups_each(d, add_group, &groups);
    for (size_t i = 0; i < sizeof(groups.lists) / sizeof(groups.lists[0]); i++) {
        for (const struct gtm_json *one = gtm_json_first(groups.lists[i]);
             one && taken++ < GROUPS_MAX; one = gtm_json_next(one))
            gtm_json_append(all, gtm_json_copy(one));
        gtm_json_free(groups.lists[i]);
    }
    return all;
}

/* --- operations --- */

struct running {
    const struct gtm_api_parts *d;
    struct gtm_json *list;
    enum gtm_operation_state wanted;
};

static int add_running(void *arg, const struct gtm_store_entry *entry)
{
    struct running *running = arg;
    char id[GTM_OPERATION_ID_BYTES];
    struct gtm_operation op;
    int64_t revision;
    if (gtm_json_count(running->list) < OPERATIONS_MAX &&
        gtm_journal_running(running->d->store, entry->key + strlen(GTM_RUN_PREFIX), id) &&
        gtm_journal_get(running->d->store, id, &op, &revision, NULL) == GTM_OK &&
        op.state == running->wanted)
        gtm_json_append(running->list, gtm_api_operation_brief(running->d, &op));
    return 0;
}

/* Those that wait for a person first, so that the limit hides none of them behind others. */
struct gtm_json *gtm_api_operations_running(const struct gtm_api_parts *d)
{
    struct running running = {d, gtm_json_array(), GTM_OPERATION_PARKED};
    int rc = gtm_store_list(d->store, GTM_RUN_PREFIX, add_running, &running);
    running.wanted = GTM_OPERATION_RUNNING;
    if (!rc && !gtm_store_list(d->store, GTM_RUN_PREFIX, add_running, &running))
        return running.list;
    gtm_json_free(running.list);
    return NULL;
}

static void add_last_failover(struct gtm_json *item, const struct gtm_api_parts *d)
{
    const char *id = gtm_api_store_changes(d->chronicle)->last_failover, *name = NULL;
    struct gtm_operation op;
    struct repl_group group;
    int64_t revision;
    if (id[0] && d->groups && gtm_journal_get(d->store, id, &op, &revision, NULL) == GTM_OK)
        name = gtm_api_operation_group(&op);
    if (!name || repl_table_get(gtm_groups_table(d->groups), name, &group, NULL) != GTM_OK) {
        gtm_json_add_null(item, "last_failover");
        return;
    }
    const struct repl_own *own = group.view.own;
    int index = gtm_intent_group(d->now->intent, name);
    const struct gtm_group *g = index < 0 ? NULL : &d->now->intent->groups[index];
    struct gtm_json *one = gtm_json_add_object(item, "last_failover");
    gtm_json_add_str(one, "operation", op.id);
    gtm_json_add_str(one, "group", name);
    gtm_json_add_time(one, "ended", op.ended_ms);
    gtm_api_add_seconds(one, "outage_seconds", own->outage_ms ? (int64_t)own->outage_ms : -1);
    gtm_api_add_seconds(one, "rto_seconds", g && g->has_rto ? (int64_t)g->rto_ms : -1);
    gtm_json_add_bool(one, "lossless",
                      !op.loses_writes && (strcmp(own->loss.operation, op.id) != 0 ||
                                           (own->loss.counted && own->loss.transactions == 0)));
}

/* --- the cluster --- */

struct elsewhere {
    const char *own_name;
    struct gtm_json *list;
    bool fills; /* the second round: the first takes one node of each region */
};

static void add_elsewhere(void *arg, const struct gtm_node_entry *node)
{
    struct elsewhere *all = arg;
    if (!node->api[0] || strcmp(node->name, all->own_name) == 0 ||
        gtm_json_count(all->list) == ELSEWHERE_MAX)
        return;
    EACH_ITEM(one, all->list)
        if (gtm_json_is(one, all->fills ? "name" : "region",
                        all->fills ? node->name : node->region))
            return;
    struct gtm_json *one = gtm_json_append_object(all->list);
    gtm_json_add_str(one, "name", node->name);
    gtm_json_add_str(one, "region", node->region);
    gtm_json_add_str(one, "api", node->api);
}

static void add_cluster(struct gtm_json *item, const struct gtm_api_parts *d)
{
    struct elsewhere all = {d->now->node->name, gtm_json_add_array(item, "elsewhere"), false};
    if (!d->cluster) {
        gtm_json_add_null(item, "etcd");
        return;
    }
    gtm_api_former_servers(d, gtm_json_add_array(item, "former_servers"));
    gtm_nodes_each(d->store, add_elsewhere, &all);
    all.fills = true;
    if (gtm_json_count(all.list) > 0)
        gtm_nodes_each(d->store, add_elsewhere, &all);
    size_t away = 0, members = gtm_cluster_etcd_members(d->cluster, &away);
    struct gtm_json *etcd = gtm_json_add_object(item, "etcd");
    gtm_json_add_i64(etcd, "members", (int64_t)members);
    gtm_json_add_i64(etcd, "up", (int64_t)(members - away));
}

static bool has_state(const struct gtm_json *host, const char *state)
{
    return gtm_json_is(host, "state", state);
}

/* A removed host matters only while it still has a member of etcd or of a database. */
static bool is_past(const struct gtm_json *host)
{
    return has_state(host, "removed") && gtm_json_count(gtm_json_get(host, "etcd")) == 0 &&
           gtm_json_count(gtm_json_get(host, "databases")) == 0;
}

/* Those that are down or drained come first, so that the limit hides none of them. Without etcd the
 * copy of the store is old, and says nothing of other hosts. */
static struct gtm_json *hosts_json(const struct gtm_api_parts *d)
{
    struct gtm_json *all = gtm_api_hosts(d), *list = gtm_json_array();
    struct gtm_store_etcd_info store = {.link = GTM_STORE_FRESH};
    if (d->cluster)
        gtm_store_etcd_info(d->store, &store);
    for (int round = 0; round < 2; round++)
        EACH_ITEM(host, all) {
            bool calm = !has_state(host, "down") && !gtm_json_bool(host, "drained", false);
            if (calm != (round == 1) || is_past(host) || gtm_json_count(list) == HOSTS_MAX)
                continue;
            struct gtm_json *one = gtm_json_copy(host);
            bool own = gtm_json_is(host, "node", d->now->node->name);
            if (store.link != GTM_STORE_FRESH && !has_state(host, "invited") &&
                !has_state(host, "removed"))
                gtm_json_add_str(gtm_json_without(one, "state"), "state", own ? "up" : "unknown");
            gtm_json_append(list, one);
        }
    gtm_json_free(all);
    return list;
}

static void add_rollout(struct gtm_json *item, const struct gtm_api_parts *d)
{
    struct policy_rollout rollout;
    if (d->cluster && gtm_intent_next_read(d->store, &rollout) && policy_rollout_runs(&rollout))
        gtm_json_add(item, "rollout", policy_rollout_json(&rollout));
}

/* --- versions --- */

struct versions {
    uint64_t health, names, groups, operations, intent, audit;
};

static uint64_t with_key(uint64_t digest, const struct gtm_api_parts *d, const char *key)
{
    struct gtm_store_entry entry;
    return gtm_api_digest(digest,
                          gtm_store_get(d->store, key, &entry) ? 0 : (uint64_t)entry.revision);
}

/* As far as counts tell. Counts begin anew with the process, so its start is in all of them. */
static struct versions versions_of(const struct gtm_api_parts *d)
{
    const struct gtm_api_store_changes *changes = gtm_api_store_changes(d->chronicle);
    uint64_t start = gtm_api_digest(0, (uint64_t)d->started_ms);
    struct versions v = {.audit = with_key(start, d, GTM_AUDIT_HEAD),
                         .operations = gtm_api_digest(start, changes->operations)};
    uint64_t loaded = gtm_api_digest(start, (uint64_t)d->now->intent_loaded_ms);
    loaded = gtm_api_digest(loaded, gtm_events_count(d->events, GTM_EVENT_CONFIG_RELOADED));
    v.intent = with_key(loaded, d, GTM_INTENT_CUR_KEY);
    v.intent = with_key(v.intent, d, GTM_INTENT_NEXT_KEY);
    v.intent =
        gtm_api_digest(v.intent, gtm_events_count(d->events, GTM_EVENT_CONFIG_RELOAD_FAILED));
    v.groups = gtm_api_digest(loaded, changes->groups);
    uint64_t states = gtm_api_digest(loaded, gtm_state_changes(d->state));
    states = gtm_api_digest(states, changes->orders);
    states = gtm_api_digest(states, gtm_emergency_changes(GTM_MODULE(d, emergency)));
    states = gtm_api_digest(states, gtm_events_count(d->events, GTM_EVENT_PANIC));
    states = gtm_api_digest(states, gtm_events_count(d->events, GTM_EVENT_REACH_CHANGED));
    v.health = gtm_api_digest(states, d->cluster ? gtm_cluster_votes_changed(d->cluster) : 0);
    v.names = gtm_api_digest(states, v.groups);
    v.names = gtm_api_digest(v.names, gtm_events_count(d->events, GTM_EVENT_GEO_LOADED));
    return v;
}

uint64_t gtm_api_overview_mark(const struct gtm_api_parts *d)
{
    const struct versions v = versions_of(d);
    uint64_t mark = gtm_api_digest(gtm_events_last_id(d->events), gtm_state_published(d->state));
    mark = gtm_api_digest(mark, gtm_users_late(d->users));
    return gtm_api_digest(mark, v.health ^ v.names ^ v.operations ^ v.intent ^ v.audit);
}

static void add_version(struct gtm_json *versions, const char *key, uint64_t digest)
{
    gtm_json_add_i64(versions, key, (int64_t)(digest >> 16)); /* exact in JavaScript */
}

/* Nothing counts that a hold has ended on a node that follows: the endpoints' figures show it. */
static void add_versions(struct gtm_json *item, const struct gtm_api_parts *d)
{
    const struct versions v = versions_of(d);
    uint64_t serving = gtm_api_digest_overview(0, gtm_json_pointer(item, "/status/endpoints"));
    uint64_t hurt = gtm_api_digest_overview(serving, gtm_json_get(item, "names"));
    struct gtm_json *versions = gtm_json_add_object(item, "versions");
    add_version(versions, "health", gtm_api_digest(v.health, serving));
    add_version(versions, "names", gtm_api_digest(v.names, hurt));
    add_version(versions, "groups", v.groups);
    add_version(versions, "operations", v.operations);
    add_version(versions, "intent", v.intent);
    add_version(versions, "audit", v.audit);
}

/* --- the document --- */

struct gtm_json *gtm_api_overview(const struct gtm_api_parts *d)
{
    struct gtm_problem_counts counts;
    struct gtm_json *item = gtm_json_object(), *problems = gtm_api_problems_json(d, &counts);
    struct gtm_json *worst = problems ? gtm_problems_worst(problems, PROBLEMS_MAX) : NULL;
    size_t more = counts.critical + counts.warning + counts.note - gtm_json_count(worst);
    gtm_json_free(problems);
    gtm_json_add_time(item, "now", gtm_wall_ms(d->clock));
    gtm_json_add(item, "status", gtm_api_status_json(d, &counts));
    struct gtm_measured *measured = gtm_capacity_measure(GTM_MODULE(d, capacity), gtm_api_facts(d));
    gtm_json_add(item, "regions", gtm_api_regions(gtm_api_facts(d), gtm_users_now(d->users)));
    gtm_api_regions_measured(gtm_json_get(item, "regions"), measured);
    gtm_free(measured);
    gtm_json_add(item, "flows", gtm_api_flows_json(d));
    gtm_api_add_known(item, "users", gtm_api_users_json(d, false));
    gtm_api_add_known(item, "names", gtm_api_name_counts_json(d));
    gtm_json_add(item, "hosts", hosts_json(d));
    gtm_api_problems_place_on_hosts(d, worst, gtm_json_get(item, "hosts"));
    gtm_json_add(item, "problems", worst);
    gtm_json_add_i64(item, "problems_more", (int64_t)more);
    gtm_json_add(item, "groups", groups_json(d));
    gtm_json_add(item, "operations", gtm_api_operations_running(d));
    add_last_failover(item, d);
    gtm_json_add(item, "automation", gtm_api_automation_json(d));
    add_cluster(item, d);
    add_rollout(item, d);
    gtm_api_add_emergency(d, item);
    add_versions(item, d);
    gtm_api_add_known(item, "headline", gtm_headline(item));
    return item;
}

void gtm_api_get_overview(struct gtm_api_req *req)
{
    const struct gtm_api_parts *d = gtm_api_parts(req);
    if (gtm_api_facts(d)->endpoints < LARGE || gtm_api_large(req))
        gtm_api_item(req, 200, "Overview", gtm_api_overview(d));
}
