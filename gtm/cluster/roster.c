/* SPDX-License-Identifier: Apache-2.0
 *
 * See roster.h.
 */
#include "gtm/cluster/roster.h"

#include "gtm/base/log.h"
#include "gtm/base/map.h"
#include "gtm/base/mem.h"
#include "gtm/cluster/cluster_int.h"
#include "gtm/coord/docs.h"
#include "gtm/model/tables/host_file.h"

#include <stdio.h>
#include <string.h>

#define MISSING_MS 30000u /* a restart or an upgrade takes less */

/* All zero if there is none. */
static struct gtm_store_entry stored(const struct gtm_store *store, const char *prefix,
                                     const char *name, char key[GTM_KNOWN_KEY_BYTES])
{
    struct gtm_store_entry entry;
    snprintf(key, GTM_KNOWN_KEY_BYTES, "%s%.64s", prefix, name);
    return gtm_store_get(store, key, &entry) == GTM_OK ? entry : (struct gtm_store_entry){0};
}

bool gtm_roster_knows(const struct gtm_store *store, const char *name)
{
    char key[GTM_KNOWN_KEY_BYTES];
    return stored(store, GTM_KNOWN_KEY_PREFIX, name, key).value != NULL;
}

bool gtm_roster_is_registered(const struct gtm_store *store, const char *name)
{
    char key[GTM_KNOWN_KEY_BYTES];
    return stored(store, GTM_NODE_KEY_PREFIX, name, key).value != NULL;
}

bool gtm_roster_is_removed(const struct gtm_store *store, const char *name)
{
    char key[GTM_KNOWN_KEY_BYTES];
    if (strncmp(name, GTM_HOST_NODE_PREFIX, strlen(GTM_HOST_NODE_PREFIX)) != 0)
        return false;
    struct gtm_store_entry host =
        stored(store, GTM_HOST_KEY_PREFIX, name + strlen(GTM_HOST_NODE_PREFIX), key);
    return host.value && gtm_doc_number(host.value, host.value_len, "removed_ms") > 0;
}

struct gtm_store_change gtm_roster_forget(const struct gtm_store *store, const char *name,
                                          char key[GTM_KNOWN_KEY_BYTES])
{
    int64_t revision = stored(store, GTM_KNOWN_KEY_PREFIX, name, key).revision;
    return (struct gtm_store_change){.kind = GTM_STORE_DELETE, .key = key, .expect = revision};
}

struct walk {
    const struct gtm_store *store;
    void (*visit)(void *arg, const struct gtm_node_entry *node);
    void *arg;
    unsigned count;
};

static int visit_known(void *arg, const struct gtm_store_entry *entry)
{
    struct walk *walk = arg;
    struct gtm_node_entry node;
    if (gtm_roster_is_registered(walk->store, entry->key + strlen(GTM_KNOWN_KEY_PREFIX)) ||
        gtm_node_entry_parse(entry, &node) != GTM_OK ||
        gtm_roster_is_removed(walk->store, node.name))
        return 0;
    snprintf(node.state, sizeof(node.state), "missing");
    snprintf(node.mode, sizeof(node.mode), "unknown");
    snprintf(node.why, sizeof(node.why), "it is not connected to etcd");
    walk->visit(walk->arg, &node);
    return ++walk->count == GTM_NODES_MAX;
}

void gtm_roster_each_absent(const struct gtm_store *store,
                            void (*visit)(void *arg, const struct gtm_node_entry *node), void *arg)
{
    (void)!gtm_store_list(store, GTM_KNOWN_KEY_PREFIX, visit_known,
                          &(struct walk){store, visit, arg, 0});
}

/* --- noticing --- */

/* A commit that fails is made again after MISSING_MS. */
static void mark_missing(const struct gtm_cluster *c, const char *name)
{
    char key[GTM_KNOWN_KEY_BYTES], node_key[GTM_KNOWN_KEY_BYTES];
    struct gtm_store_entry entry = stored(c->store, GTM_KNOWN_KEY_PREFIX, name, key);
    struct gtm_json *json = gtm_json_parse(entry.value, entry.value_len, NULL);
    gtm_json_add_i64(json, "missing", gtm_wall_ms(c->opts.common) - MISSING_MS);
    snprintf(node_key, sizeof(node_key), GTM_NODE_KEY_PREFIX "%s", name);
    const struct gtm_store_change absent = {
        .kind = GTM_STORE_CHECK, .key = node_key, .expect = GTM_STORE_ABSENT};
    const struct gtm_doc_write write = {
        .key = key, .json = json, .expect = entry.revision, .more = &absent, .more_count = 1};
    if (gtm_doc_commit(c->store, &write, NULL, NULL) == GTM_OK)
        gtm_log(GTM_LOG_WARN, "cluster", "a node is missing", gtm_kv_str("peer", name));
    gtm_json_free(json);
}

struct timing {
    struct gtm_cluster *cluster;
    struct gtm_map *before;
};

static void time_absence(void *arg, const struct gtm_node_entry *node)
{
    const struct timing *timing = arg;
    struct gtm_cluster *c = timing->cluster;
    uint64_t now_ms = gtm_mono_ms(c->opts.clock);
    const uint64_t *since_ms = timing->before ? gtm_map_get(timing->before, node->name) : NULL;
    if (node->missing_ms)
        return;
    if (since_ms && now_ms - *since_ms >= MISSING_MS) {
        mark_missing(c, node->name);
        return;
    }
    c->absent = c->absent ? c->absent : gtm_map_new();
    void *kept = c->absent ? gtm_memdup(since_ms ? since_ms : &now_ms, sizeof(now_ms)) : NULL;
    if (kept && gtm_map_put(c->absent, node->name, kept, NULL) != GTM_OK)
        gtm_free(kept);
}

/* Only time in which the node could have registered counts. */
void gtm_cluster__roster_second(struct gtm_cluster *c)
{
    struct timing timing = {c, c->absent};
    struct gtm_store_etcd_info info;
    gtm_store_etcd_info(c->store, &info);
    c->absent = NULL;
    if (info.link == GTM_STORE_FRESH && !info.unwritable[0] &&
        gtm_roster_is_registered(c->store, c->opts.now->node->name))
        gtm_roster_each_absent(c->store, time_absence, &timing);
    gtm_map_free(timing.before, gtm_free);
}

/* --- problems --- */

struct check {
    const struct gtm_cluster *cluster;
    const struct gtm_peers *peers;
    struct gtm_problem_list *list;
    unsigned nodes, closed; /* registered; of them without api.listen */
    struct gtm_buf closed_names;
};

static void check_absent(void *arg, const struct gtm_node_entry *node)
{
    const struct check *check = arg;
    const struct gtm_peer *peer = gtm_peers_get(check->peers, node->name);
    char subject[GTM_KNOWN_KEY_BYTES], hint[320];
    if (!node->missing_ms || strcmp(node->name, check->cluster->opts.now->node->name) == 0)
        return;
    bool runs = peer && peer->up;
    bool joined = strncmp(node->name, GTM_HOST_NODE_PREFIX, strlen(GTM_HOST_NODE_PREFIX)) == 0 &&
                  stored(check->cluster->store, GTM_HOST_KEY_PREFIX,
                         node->name + strlen(GTM_HOST_NODE_PREFIX), subject)
                      .value;
    bool planned = gtm_cluster__is_drained(check->cluster, node->name);
    snprintf(subject, sizeof(subject), GTM_NODE_KEY_PREFIX "%s", node->name);
    snprintf(hint, sizeof(hint),
             runs ? "to see why, run on %s: gtmctl problems"
             : joined
                 ? "start gtmd on its host, or restore its network; if the host is gone for good: "
                   "gtmctl host replace %s ADDRESS"
                 : "start gtmd on its host, or restore its network; if the node is gone for good: "
                   "gtmctl node forget %s",
             node->name + (joined && !runs ? strlen(GTM_HOST_NODE_PREFIX) : 0));
    gtm_problem_add(check->list,
                    &(struct gtm_problem){planned ? GTM_PROBLEM_NOTE : GTM_PROBLEM_WARNING,
                                          "NodeMissing", subject, hint, node->missing_ms},
                    "%s %s in %s %s", node->dns ? "name server" : "node", node->name, node->region,
                    runs ? "runs, but is not connected to etcd: it has no vote, and misses "
                           "failovers and changes"
                         : "is down or cut off: it has no vote, and an emergency drain would not "
                           "reach it");
}

static void count_closed(void *arg, const struct gtm_node_entry *node)
{
    struct check *check = arg;
    check->nodes++;
    if (!node->api[0])
        gtm_buf_addf(&check->closed_names, "%s%s", check->closed++ ? ", " : "", node->name);
}

void gtm_roster_problems(const struct gtm_cluster *cluster, const struct gtm_peers *peers,
                         struct gtm_problem_list *list)
{
    struct check check = {.cluster = cluster, .peers = peers, .list = list};
    if (!cluster)
        return;
    gtm_roster_each_absent(cluster->store, check_absent, &check);
    gtm_nodes_each(cluster->store, count_closed, &check);
    /* A cluster in which no node listens was meant to be so. */
    if (check.nodes > 1 && check.closed_names.data)
        gtm_problem_add(list,
                        &(struct gtm_problem){
                            check.closed < check.nodes ? GTM_PROBLEM_WARNING : GTM_PROBLEM_NOTE,
                            "NodeWithoutApi", "cluster",
                            "add api.listen and api.tls to their node files, and restart them", 0},
                        "an emergency drain and a recovery of etcd cannot reach the nodes without "
                        "api.listen: %.600s",
                        check.closed_names.data);
    gtm_buf_fini(&check.closed_names);
}
