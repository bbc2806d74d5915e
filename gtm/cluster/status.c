/* SPDX-License-Identifier: Apache-2.0
 *
 * How a node among others shows itself: GET /status, GET /nodes, metrics. See cluster.h.
 */
#include "gtm/cluster/cluster_int.h"
#include "gtm/model/fate.h"

#include <stdio.h>
#include <string.h>

static const char *const link_words[] = {"connecting", "fresh", "away", "refused"};

static void add_leader(struct gtm_json *item, const struct gtm_store *store)
{
    struct gtm_leader_info leader;
    gtm_leader_info(store, &leader);
    struct gtm_json *one = gtm_json_add_object(item, "leader");
    gtm_json_add_text(one, "node", leader.node);
    gtm_json_add_text(one, "region", leader.region);
    gtm_json_add_i64(one, "fence", leader.fence);
    gtm_json_add_time(one, "since", leader.since_ms);
}

/* A single member is not asked by itself, so the link to etcd speaks for it. */
static void add_answers(struct gtm_json *one, const struct gtm_cluster *c, const char *url)
{
    struct gtm_store_etcd_info info;
    gtm_store_etcd_info(c->store, &info);
    bool up = info.link == GTM_STORE_FRESH, away = info.link == GTM_STORE_AWAY;
    const char *why = info.why;
    for (size_t i = 0; c->members.count > 1 && i < c->members.count; i++) {
        const struct gtm_etcd_member *member = &c->members.members[i];
        if (strcmp(member->url, url) != 0)
            continue;
        up = member->steady_ms && !member->failures;
        away = gtm_members_away(&c->members, i) != NULL;
        why = member->why;
    }
    gtm_json_add_str(one, "why", away && why[0] ? why : NULL);
    gtm_json_add_bool_if(one, "answers", up || away, up);
}

static void add_endpoints(struct gtm_json *store, const struct gtm_cluster *c)
{
    struct etcdc_endpoint_info info[ETCDC_ENDPOINTS_MAX];
    size_t n = etcdc_endpoints(c->client, info, ETCDC_ENDPOINTS_MAX);
    struct gtm_json *list = gtm_json_add_array(store, "endpoints");
    for (size_t i = 0; i < n && i < ETCDC_ENDPOINTS_MAX; i++) {
        struct gtm_json *one = gtm_json_append_object(list);
        gtm_json_add_str(one, "url", info[i].url);
        gtm_json_add_bool(one, "chosen", info[i].chosen);
        gtm_json_add_bool(one, "leader",
                          c->members.leader && c->members.members[i].id == c->members.leader);
        add_answers(one, c, info[i].url);
        gtm_json_add_num(one, "ejected_seconds", (double)info[i].ejected_ms / 1000.0);
        gtm_json_add_num(one, "latency_seconds", (double)info[i].latency_us / 1e6);
        gtm_json_add_str(one, "version", info[i].version);
        gtm_json_add_text(one, "error", info[i].error);
        gtm_json_add_time(one, "certificate_expires",
                          gtm_paths_get(c->members.paths, info[i].url)->expires_ms);
    }
}

static void add_members(struct gtm_json *store, const struct gtm_cluster *c)
{
    const struct gtm_intent *intent = c->opts.now->intent;
    gtm_etcd_peers_list(c->members.peers, gtm_json_add_array(store, "members"));
    struct gtm_json *stated = gtm_json_add_object(store, "members_by_region");
    for (size_t r = 0; r < intent->regions_count; r++)
        if (intent->regions[r].fate && intent->regions[r].fate->has_etcd_members)
            gtm_json_add_i64(stated, intent->regions[r].name,
                             intent->regions[r].fate->etcd_members);
}

static void add_store(struct gtm_json *item, const struct gtm_cluster *c)
{
    struct gtm_store_etcd_info info;
    char id[24];
    gtm_store_etcd_info(c->store, &info);
    struct gtm_json *one = gtm_json_add_object(item, "store");
    gtm_json_add_str(one, "link", link_words[info.link]);
    gtm_json_add_time(one, "since", info.since_ms);
    gtm_json_add_text(one, "why", info.why);
    if (info.age_ms == UINT64_MAX)
        gtm_json_add_null(one, "age_seconds");
    else
        gtm_json_add_num(one, "age_seconds", (double)info.age_ms / 1000.0);
    gtm_json_add_bool(one, "saved_copy", info.saved_copy);
    snprintf(id, sizeof(id), "%llx", (unsigned long long)info.cluster_id);
    gtm_json_add_str(one, "cluster_id", id);
    gtm_json_add_i64(one, "epoch", info.epoch);
    gtm_json_add_i64(one, "revision", info.revision);
    gtm_json_add_i64(one, "alien_objects", (int64_t)info.alien);
    if (info.alien) {
        gtm_json_add_str(one, "alien_key", info.alien_key);
        gtm_json_add_str(one, "alien_why", info.alien_why);
    }
    add_endpoints(one, c);
    add_members(one, c);
}

struct tally {
    int64_t nodes, vantages, fit, controllers;
};

static void count_node(void *arg, const struct gtm_node_entry *node)
{
    struct tally *tally = arg;
    tally->nodes++;
    tally->vantages += node->health;
    tally->fit += node->health && node->fit;
    tally->controllers += node->controller;
}

void gtm_cluster_status(struct gtm_cluster *cluster, struct gtm_json *item)
{
    struct gtm_json *one = gtm_json_add_object(item, "cluster");
    struct tally tally = {0};
    const char *why = "";
    bool fit = gtm_cluster__fit(cluster, &why);
    gtm_json_add_str(one, "mode", policy_role_word(cluster->mode));
    gtm_json_add_str(one, "why", cluster->why);
    gtm_json_add_time(one, "mode_since", cluster->mode_since_ms);
    gtm_json_add_i64(one, "view", gtm_cluster_view(cluster));
    gtm_json_add_i64(one, "intent", gtm_cluster_intent(cluster));
    gtm_json_add_bool(one, "drained", gtm_cluster_drained(cluster));
    struct gtm_json *vantage = gtm_json_add_object(one, "vantage");
    gtm_json_add_bool(vantage, "fit", fit);
    gtm_json_add_str(vantage, "why", why);
    add_leader(one, cluster->store);
    add_store(one, cluster);
    gtm_last_snapshot_show(cluster->store, one);
    gtm_nodes_each(cluster->store, count_node, &tally);
    struct gtm_json *nodes = gtm_json_add_object(one, "nodes");
    gtm_json_add_i64(nodes, "total", tally.nodes);
    gtm_json_add_i64(nodes, "vantages", tally.vantages);
    gtm_json_add_i64(nodes, "fit", tally.fit);
    gtm_json_add_i64(nodes, "controllers", tally.controllers);
}

size_t gtm_cluster_etcd_members(const struct gtm_cluster *cluster, size_t *ret_away)
{
    struct gtm_store_etcd_info info;
    gtm_store_etcd_info(cluster->store, &info);
    *ret_away = cluster->members.count == 1 && info.link == GTM_STORE_AWAY; /* it is not asked */
    for (size_t i = 0; i < cluster->members.count; i++)
        *ret_away += gtm_members_away(&cluster->members, i) != NULL;
    return cluster->members.count;
}

bool gtm_cluster_etcd_answers(const struct gtm_cluster *cluster, const char *url)
{
    return gtm_store_etcd_linked_ms(cluster->store) && gtm_members_answers(&cluster->members, url);
}

uint64_t gtm_cluster_votes_changed(const struct gtm_cluster *cluster)
{
    return cluster->verdicts ? gtm_quorum_table_changed(gtm_verdicts_table(cluster->verdicts)) : 0;
}

bool gtm_cluster_saved(const struct gtm_cluster *cluster)
{
    struct gtm_store_etcd_info info;
    gtm_store_etcd_info(cluster->store, &info);
    return !info.unsaved[0];
}

void gtm_cluster_metrics(const struct gtm_cluster *cluster, struct gtm_metrics *m)
{
    struct gtm_store_etcd_info info;
    struct etcdc_counters counters;
    struct tally tally = {0};
    gtm_store_etcd_info(cluster->store, &info);
    etcdc_counters(cluster->client, &counters);
    gtm_nodes_each(cluster->store, count_node, &tally);
    gtm_metrics_gauge(m, "gtm_etcd_up", info.link == GTM_STORE_FRESH,
                      "1 if a quorum of etcd answered within the last three seconds.");
    gtm_metrics_gauge(m, "gtm_store_refused", info.link == GTM_STORE_REFUSED,
                      "1 if etcd does not hold this cluster's data.");
    gtm_metrics_gauge(m, "gtm_store_unwritable", info.unwritable[0] != 0,
                      "1 if etcd answers, but refuses writes.");
    if (info.age_ms != UINT64_MAX)
        gtm_metrics_gauge(m, "gtm_store_age_seconds", (double)info.age_ms / 1000.0,
                          "Time since a quorum of etcd last answered.");
    gtm_metrics_gauge(m, "gtm_store_revision", (double)info.revision,
                      "Revision of this node's copy of etcd.");
    gtm_metrics_gauge(m, "gtm_store_alien_objects", (double)info.alien,
                      "Keys in etcd that this node ignores, because it cannot read them.");
    gtm_metrics_gauge(m, "gtm_view_revision", (double)gtm_cluster_view(cluster),
                      "Revision of the agreed health status that is served.");
    gtm_metrics_gauge(m, "gtm_leader", cluster->duty == POLICY_ROLE_LEAD, "1 if this node leads.");
    gtm_metrics_family(m, "gtm_mode", "gauge", "What this node's answers follow.");
    for (unsigned i = 0; i < POLICY_ROLE_COUNT; i++)
        gtm_metrics_sample(m, i == cluster->mode, "mode", policy_role_word(i), NULL);
    gtm_metrics_gauge(m, "gtm_vantage_fit", gtm_cluster__fit(cluster, NULL),
                      "1 if this node's health checks have a vote.");
    int64_t since_ms;
    gtm_metrics_gauge(m, "gtm_node_name_taken",
                      gtm_registry_rival(cluster->registry, &since_ms) != NULL,
                      "1 if another gtmd has this node's name.");
    gtm_metrics_gauge(m, "gtm_nodes", (double)tally.nodes, "Nodes that are registered in etcd.");
    gtm_metrics_family(m, "gtm_etcd_requests_total", "counter", "Calls of etcd by outcome.");
    uint64_t failed = 0;
    for (int code = 1; code < 32; code++) {
        failed += counters.failures[code];
        if (counters.failures[code])
            gtm_metrics_sample(m, (double)counters.failures[code], "code", etcdc_word(-code), NULL);
    }
    gtm_metrics_sample(m, (double)(counters.calls - failed), "code", "ok", NULL);
    gtm_metrics_counter(m, "gtm_etcd_events_total", (double)counters.events,
                        "Changes received from etcd.");
}
