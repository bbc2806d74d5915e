/* SPDX-License-Identifier: Apache-2.0
 *
 * Moves the record on. Every node works out the same step; the one that took the apply writes it at
 * once, controllers when it has not, and the others when they have not.
 */
#include "gtm/base/mem.h"
#include "gtm/cluster/cluster.h"
#include "gtm/cluster/rollout/rollout_int.h"
#include "gtm/coord/audit.h"
#include "gtm/coord/store_etcd.h"

#include <stdio.h>
#include <string.h>

#define LOOK_MS       250u
#define CONTROLLER_MS 500u
#define OTHERS_MS     3000u
#define STOOD_MS      3000u /* between two looks: this node has not been listening */

struct gathering {
    const struct gtm_rollouts *r;
    struct gtm_leader_info leader;
    uint64_t now_ms;
    struct policy_rollout_server *servers;
    size_t count, cap, able;
    int code;
};

/* Nobody would have signed what a node without keys were to try, and a removed host is about to be
 * switched off. */
static bool can_be_canary(const struct gtm_rollouts *r, const struct gtm_node_entry *node)
{
    return !node->keyless && !gtm_roster_is_removed(r->host->store, node->name);
}

static void gather(void *arg, const struct gtm_node_entry *node)
{
    struct gathering *g = arg;
    const struct gtm_rollouts *r = g->r;
    const struct policy_rollout_part *part = policy_rollout_part(&r->record, node->name);
    char key[sizeof(GTM_ROLLOUT_REPORT_PREFIX) + sizeof(node->name)];
    struct gtm_store_entry entry;
    if (!node->dns || g->code)
        return;
    g->code = GTM_GROW(g->servers, g->cap, g->count + 1);
    if (g->code)
        return;
    struct policy_rollout_server *server = &g->servers[g->count++];
    *server = (struct policy_rollout_server){
        .started_ms = node->started_ms,
        .able = can_be_canary(r, node),
        .leads = strcmp(g->leader.node, node->name) == 0,
        .drained = strcmp(node->state, "draining") == 0 || strcmp(node->state, "stopping") == 0,
        .faulty = node->faulty,
        .silent_ms = part ? g->now_ms - r->heard_ms[part - r->record.parts] : 0};
    snprintf(server->name, sizeof(server->name), "%s", node->name);
    snprintf(server->region, sizeof(server->region), "%s", node->region);
    snprintf(key, sizeof(key), GTM_ROLLOUT_REPORT_PREFIX "%s", node->name);
    if (gtm_store_get(r->host->store, key, &entry) == GTM_OK)
        policy_rollout_report_parse(entry.value, entry.value_len, &server->report);
}

static void count_server(void *arg, const struct gtm_node_entry *node)
{
    struct gathering *g = arg;
    g->count += node->dns;
    g->able += node->dns && can_be_canary(g->r, node);
}

bool gtm_rollouts_possible(const struct gtm_rollouts *rollouts)
{
    struct gathering g = {.r = rollouts};
    if (rollouts && !rollouts->stopped)
        gtm_nodes_each(rollouts->host->store, count_server, &g);
    return g.count >= 2 && g.able > 0;
}

static bool decide(const struct gtm_rollouts *r, uint64_t now_ms, struct policy_rollout *ret)
{
    struct gathering g = {.r = r, .now_ms = now_ms};
    struct gtm_store_entry manifest;
    gtm_leader_info(r->host->store, &g.leader);
    gtm_nodes_each(r->host->store, gather, &g);
    struct policy_rollout_world world = {.cur_rev = gtm_intent_cur_rev(r->host->store),
                                         .step_ms = now_ms - r->step_ms,
                                         .servers = g.servers,
                                         .servers_count = g.count};
    world.base_stands = world.cur_rev == r->record.base_rev &&
                        gtm_intent_next_manifest(r->host->store, &r->record, &manifest);
    *ret = r->record;
    bool moves = !g.code && policy_rollout_step(ret, &world);
    gtm_free(g.servers);
    return moves;
}

int gtm_rollouts_commit(struct gtm_rollouts *rollouts, struct policy_rollout *rollout,
                        int64_t expect, const char *who, const char *role, gtm_store_done_fn *done,
                        void *arg)
{
    struct gtm_intent_next_write write;
    char subject[48];
    if (!rollouts || rollouts->stopped)
        return GTM_ESTATE;
    const struct gtm_host *host = rollouts->host;
    bool back = rollout->state == POLICY_ROLLOUT_BACK;
    const char *region = rollout->found[POLICY_ROLLOUT_REGION];
    const char *found = region[0] ? region : rollout->found[POLICY_ROLLOUT_NODE];
    rollout->moved_ms = gtm_wall_ms(host->common);
    snprintf(subject, sizeof(subject), "intent/%lld", (long long)rollout->rev);
    struct gtm_audit_entry entry = {.time_ms = rollout->moved_ms,
                                    .who = who ? who : "gtmd",
                                    .role = role,
                                    .node = host->now->node->name,
                                    .verb = back ? "rollout take back" : "rollout pass",
                                    .subject = subject,
                                    .why = back ? rollout->why : found};
    int rc = gtm_intent_next_write(host->store, rollout, expect, &write);
    if (!rc && policy_rollout_runs(rollout))
        rc = gtm_store_commit(host->store, write.changes, write.count, done, arg);
    else if (!rc)
        rc = gtm_audit_commit(host->store, &entry, write.changes, write.count, done, arg);
    gtm_intent_next_write_fini(&write);
    return rc;
}

/* What has failed is worked out again at the next look. */
static void on_committed(void *arg, const struct gtm_store_result *result)
{
    struct gtm_rollouts *r = arg;
    (void)result;
    r->committing = false;
}

static uint64_t patience_ms(const struct gtm_rollouts *r)
{
    const struct gtm_node *node = r->host->now->node;
    return strcmp(node->name, r->record.origin) == 0 ? 0
           : node->roles & GTM_ROLE_CONTROLLER       ? CONTROLLER_MS
                                                     : OTHERS_MS;
}

uint64_t rollout__drive(struct gtm_rollouts *r)
{
    struct policy_rollout next;
    uint64_t now_ms = gtm_mono_ms(r->host->common);
    if (!policy_rollout_runs(&r->record))
        return 0;
    bool fresh = gtm_store_etcd_is_fresh(r->host->store);
    if (!fresh || now_ms - r->looked_ms > STOOD_MS)
        r->step_ms = now_ms; /* whom it could not hear was not silent */
    r->looked_ms = now_ms;
    if (!fresh || r->committing)
        return LOOK_MS;
    if (!decide(r, now_ms, &next)) {
        r->decided_ms = 0;
        return LOOK_MS;
    }
    r->decided_ms = r->decided_ms ? r->decided_ms : now_ms;
    if (now_ms - r->decided_ms >= patience_ms(r))
        r->committing =
            gtm_rollouts_commit(r, &next, r->revision, NULL, NULL, on_committed, r) == GTM_OK;
    return LOOK_MS;
}
