/* SPDX-License-Identifier: Apache-2.0
 *
 * /nodes and /leader: what a cluster's operators look at and do to its nodes. See
 * deploy/openapi.yaml.
 */
#include "gtm/cluster/cluster.h"
#include "gtm/api/handlers.h"
#include "gtm/api/objects.h"
#include "gtm/api/orders.h"
#include "gtm/base/mem.h"
#include "gtm/coord/store_etcd.h"
#include "gtm/model/level.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

/* --- nodes --- */

static const struct gtm_order *node_order(const struct gtm_api_parts *d, const char *name)
{
    char key[GTM_ORDER_KEY_BYTES];
    return gtm_order_key_of("node", name, key) ? gtm_orders_get(&gtm_api_facts(d)->orders, key)
                                               : NULL;
}

struct node_list {
    const struct gtm_api_parts *d;
    struct gtm_json *items;
    const char *wanted;
    bool found;
};

/* Which of the others see it; null where nobody can ask (no api.listen, here or there). */
static void add_seen(const struct gtm_api_parts *d, struct gtm_json *one,
                     const struct gtm_node_entry *node)
{
    const char *name = node->name;
    if (!d->peers || !node->api[0]) {
        gtm_json_add_null(one, "seen_by");
        gtm_json_add_null(one, "unseen_by");
        gtm_json_add_null(one, "unheard");
        return;
    }
    gtm_json_add(one, "seen_by", gtm_peers_seen_by(d->peers, name));
    gtm_json_add(one, "unseen_by", gtm_peers_unseen_by(d->peers, name));
    gtm_json_add(one, "unheard", gtm_peers_unheard(d->peers, name));
}

/* Why a node that is there has no say in what is down. NULL: it has. */
static const char *no_vote(const struct gtm_api_parts *d, const struct gtm_node_entry *node,
                           char out[320])
{
    const struct gtm_intent *intent = d->now->intent;
    bool wanted = false;
    char regions[200] = "";
    size_t n = 0;
    for (size_t i = 0; i < intent->vantages_count; i++) {
        const char *region = intent->regions[intent->vantages[i]].name;
        wanted = wanted || strcmp(region, node->region) == 0;
        if (n + strlen(region) + 8 < sizeof(regions))
            n += (size_t)snprintf(regions + n, sizeof(regions) - n, "%s%s", n ? ", " : "", region);
    }
    if (!node->health)
        return "it does not have the role health";
    if (!node->fit)
        return node->why[0] ? node->why : "it does not say why";
    if (wanted)
        return NULL;
    if (d->cluster && !gtm_cluster_intent(d->cluster))
        return "nothing is applied yet";
    snprintf(out, 320, "its region is none of health.vantages (%s)", regions);
    return out;
}

static void add_problem_counts(struct gtm_json *one, const struct gtm_node_entry *node)
{
    if (node->critical < 0) {
        gtm_json_add_null(one, "problems"); /* it is missing */
        return;
    }
    struct gtm_json *problems = gtm_json_add_object(one, "problems");
    gtm_json_add_i64(problems, "critical", node->critical);
    gtm_json_add_i64(problems, "warning", node->warning);
}

static void add_node(void *arg, const struct gtm_node_entry *node)
{
    struct node_list *list = arg;
    struct gtm_json *one = gtm_json_append_object(list->items);
    char text[320];
    const char *why = no_vote(list->d, node, text);
    gtm_json_add_str(one, "name", node->name);
    gtm_json_add_str(one, "region", node->region);
    gtm_json_add_str(one, "state", node->state);
    gtm_json_add_str(one, "mode", node->mode);
    gtm_json_add(one, "admin", gtm_api_order(node_order(list->d, node->name)));
    gtm_json_add_bool(one, "vantage", why == NULL);
    gtm_json_add_str(one, "vantage_why", why);
    gtm_json_add_i64(one, "view", node->view);
    gtm_json_add_i64(one, "intent", node->intent);
    gtm_json_add_str(one, "build", node->build);
    if (node->level)
        gtm_json_add_i64(one, "level", node->level);
    gtm_level_add_features(gtm_json_add_array(one, "features"), node->level);
    gtm_json_add_text(one, "api", node->api);
    gtm_json_add_time(one, "started", node->started_ms);
    add_seen(list->d, one, node);
    add_problem_counts(one, node);
    list->found = list->found || (list->wanted && !strcmp(list->wanted, node->name));
}

/* A standalone node is all there is. */
static void each_node(struct node_list *list)
{
    const struct gtm_api_parts *d = list->d;
    if (d->now->node->has_etcd) {
        gtm_nodes_each(d->store, add_node, list);
        return;
    }
    struct gtm_node_entry self = {.dns = d->dns != NULL,
                                  .health = d->health != NULL,
                                  .fit = true,
                                  .level = GTM_LEVEL,
                                  .started_ms = d->started_ms,
                                  .view = (int64_t)gtm_publisher_revision(d->publisher)};
    snprintf(self.name, sizeof(self.name), "%s", d->now->node->name);
    snprintf(self.region, sizeof(self.region), "%s", d->now->node->region);
    snprintf(self.build, sizeof(self.build), "%s", GTM_VERSION);
    snprintf(self.mode, sizeof(self.mode), "standalone");
    snprintf(self.state, sizeof(self.state), "%s",
             node_order(d, d->now->node->name) ? "draining" : "serving");
    struct gtm_problem_counts counts = d->count_problems(d->ctx, GTM_API_PROBLEMS_OWN);
    self.critical = (int64_t)counts.critical;
    self.warning = (int64_t)counts.warning;
    add_node(list, &self);
}

void gtm_api_get_nodes(struct gtm_api_req *req)
{
    struct node_list list = {.d = gtm_api_parts(req), .items = gtm_json_array()};
    each_node(&list);
    /* Apart from the items, which scripts count as the nodes that run. */
    struct gtm_json *root =
        gtm_api_list_root("NodeList", gtm_publisher_revision(list.d->publisher), list.items);
    list.items = gtm_json_add_array(root, "missing");
    gtm_roster_each_absent(list.d->store, add_node, &list);
    gtm_api_json(req, 200, root);
}

void gtm_api_put_node_admin(struct gtm_api_req *req)
{
    const char *name = gtm_api_path(req, "node");
    struct node_list list = {.d = gtm_api_parts(req), .items = gtm_json_array(), .wanted = name};
    each_node(&list);
    gtm_json_free(list.items);
    if (list.found || gtm_roster_knows(list.d->store, name) ||
        node_order(list.d, name)) /* an order outlives its node */
        gtm_api_order_admin(req, "node", name, NULL);
    else
        gtm_api_problem(req, 404, "notfound", "there is no node '%.100s'", name);
}

/* --- leader --- */

bool gtm_api_has_store(struct gtm_api_req *req)
{
    if (gtm_api_parts(req)->cluster)
        return true;
    return gtm_api_problem(req, 409, "standalone", "this node has no etcd: it is standalone");
}

static struct gtm_json *leader_json(const struct gtm_api_parts *d)
{
    struct gtm_leader_info info;
    struct gtm_json *item = gtm_json_object();
    gtm_leader_info(d->store, &info);
    gtm_json_add_text(item, "node", info.node);
    gtm_json_add_text(item, "region", info.region);
    gtm_json_add_i64(item, "fence", info.fence);
    gtm_json_add_time(item, "since", info.since_ms);
    gtm_json_add_str(item, "this_node", d->now->node->name);
    return item;
}

void gtm_api_get_leader(struct gtm_api_req *req)
{
    if (gtm_api_has_store(req))
        gtm_api_item(req, 200, "Leader", leader_json(gtm_api_parts(req)));
}

static void on_resigned(void *arg, const struct gtm_resign_outcome *outcome)
{
    struct gtm_api_req *req = arg;
    if (outcome->code) {
        bool conflict = outcome->code == GTM_ECONFLICT;
        gtm_api_problem(req, conflict ? 409 : 503, conflict ? "conflict" : "unavailable", "%s",
                        outcome->err.text[0] ? outcome->err.text : gtm_err_text(outcome->code));
        return;
    }
    struct gtm_json *item = leader_json(gtm_api_parts(req));
    gtm_json_add_str(item, "resigned", outcome->before.node);
    gtm_api_item(req, 200, "Leader", item);
}

void gtm_api_post_leader_resign(struct gtm_api_req *req)
{
    const struct gtm_api_parts *d = gtm_api_parts(req);
    bool dry_run = false;
    char owner[GTM_API_OWNER_MAX];
    if (!gtm_api_has_store(req) || !gtm_api_query_dry_run(req, &dry_run) || !gtm_api_if_match(req))
        return;
    if (dry_run) {
        gtm_api_item(req, 200, "Leader", leader_json(d));
        return;
    }
    gtm_api_owner(req, owner);
    struct gtm_resign *resign = gtm_cluster_resign(d->cluster);
    int rc = resign ? gtm_resign_ask(resign, owner, gtm_api_role_word(gtm_api_role(req)),
                                     on_resigned, req)
                    : GTM_ESTATE;
    if (rc == GTM_ENOTFOUND)
        gtm_api_problem(req, 409, "conflict", "there is no leader now, so no node can resign");
    else if (rc)
        gtm_api_problem(req, 503, "unavailable", "%s", gtm_err_text(rc));
}
