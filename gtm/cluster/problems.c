/* SPDX-License-Identifier: Apache-2.0
 *
 * What is wrong with a node among others. See cluster.h.
 */
#include "gtm/base/problems.h"
#include "gtm/base/credentials.h"
#include "gtm/base/fs.h"
#include "gtm/base/mem.h"
#include "gtm/cluster/cluster_int.h"
#include "gtm/cluster/levels.h"
#include "gtm/coord/secret.h"

#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

/* etcd's quota is 2 GiB when nobody says otherwise. */
#define DB_LARGE_BYTES (INT64_C(1700) << 20)

/* The reader's shell is in another folder than gtmd. */
static void add_file_option(struct gtm_buf *out, const char *option, const char *path)
{
    char here[PATH_MAX];
    char *whole = path ? gtm_fs_join(getcwd(here, sizeof(here)) ? here : ".", path) : NULL;
    if (whole)
        gtm_buf_addf(out, strchr(whole, ' ') ? " %s '%s'" : " %s %s", option, whole);
    gtm_free(whole);
}

/* The options with which etcdctl gets in, on this node. */
static void add_connection(struct gtm_buf *out, const struct gtm_cluster *c, const char *user)
{
    const struct gtm_node_etcd *etcd = &c->opts.now->node->etcd;
    for (size_t i = 0; i < c->members.count; i++)
        gtm_buf_addf(out, "%s%s", i ? "," : " --endpoints ", c->members.members[i].url);
    add_file_option(out, "--cacert", etcd->ca);
    add_file_option(out, "--cert", etcd->cert);
    add_file_option(out, "--key", etcd->key);
    if (etcd->user)
        gtm_buf_addf(out, " --user %s", user);
}

/* Where etcd has users, only root may maintain it. */
static const char *hint_etcdctl(const struct gtm_cluster *c, const char *hint, struct gtm_buf *out)
{
    gtm_buf_addf(out, "%s. On %s, give each command these options:", hint, c->opts.now->node->name);
    add_connection(out, c, "root");
    return out->failed ? hint : out->data;
}

static void add_unwritable(struct gtm_problem_list *list, const struct gtm_cluster *c,
                           const struct gtm_store_etcd_info *info)
{
    struct gtm_buf text = {0};
    bool full = info->unwritable_code == ETCDC_E_NO_SPACE;
    const char *hint =
        full                                      ? hint_etcdctl(c,
                                                                 "raise --quota-backend-bytes; or read the revision with etcdctl "
                                                                                                      "endpoint status -w fields, "
                                                                                                      "then etcdctl compaction REVISION, etcdctl defrag --cluster, and "
                                                                                                      "etcdctl alarm disarm",
                                                                 &text)
        : info->unwritable_code == ETCDC_E_DENIED ? "give the etcd user readwrite on /gtm/v1/"
        : info->unwritable_code == ETCDC_E_CORRUPT
            ? hint_etcdctl(c,
                           "etcdctl endpoint hashkv --cluster shows the member that differs: "
                           "replace it, then etcdctl alarm disarm",
                           &text)
            : "check whether a proxy is in the way; see cluster.store.endpoints in gtmctl status "
              "-o json";
    gtm_problem_add(list,
                    &(struct gtm_problem){GTM_PROBLEM_CRITICAL,
                                          full ? "StoreFull" : "StoreNotWritable", "etcd", hint,
                                          info->unwritable_since_ms},
                    "health status, overrides and configuration cannot change, because etcd serves "
                    "reads but refuses writes; %s",
                    info->unwritable);
    gtm_buf_fini(&text);
}

/* Is a slow member the likely reason that this node has lost etcd? */
static bool is_slow_not_lost(const struct gtm_cluster *c)
{
    const struct gtm_member_speed *speeds = gtm_slow_members_speeds(c->slow);
    size_t replying = 0;
    bool slow = false;
    for (size_t i = 0; i < c->members.count; i++) {
        replying += speeds[i].replies > 0;
        slow |= speeds[i].looks != GTM_NOT_SLOW;
    }
    return slow && replying > c->members.count / 2;
}

static void check_slow_member(struct gtm_problem_list *list, const struct gtm_cluster *c, size_t i)
{
    const struct gtm_member_speed *speed = &gtm_slow_members_speeds(c->slow)[i];
    const struct gtm_etcd_member *member = &c->members.members[i];
    bool leads = c->members.count == 1 || (member->id && member->id == c->members.leader);
    bool disk = speed->looks == GTM_SLOW_DISK;
    const char *host = strstr(member->url, "//");
    char subject[GTM_PATH_URL_BYTES + 8], hint[320];
    /* During StoreAway, which has paged already, the cause must not wait for a confirmation. */
    if (!speed->slow && !(speed->looks && c->away_since_ms))
        return;
    snprintf(subject, sizeof(subject), "etcd/%s", host ? host + 2 : member->url);
    snprintf(hint, sizeof(hint), "%s%s",
             disk ? "give that member a faster disk, or stop what else uses the disk"
                  : "check the network to that member for packet loss, and its processor load",
             leads && c->members.count > 2
                 ? "; meanwhile let a healthy member lead with etcdctl move-leader ID, which nodes "
                   "with etcd.move_leader do at most once in ten minutes"
                 : "");
    gtm_problem_add(list,
                    &(struct gtm_problem){leads ? GTM_PROBLEM_CRITICAL : GTM_PROBLEM_WARNING,
                                          "StoreMemberSlow", subject, hint, 0},
                    "%s %s is slow: %s",
                    leads ? "changes and failovers are delayed, because etcd's leader"
                          : "failovers may be delayed if another member fails, because etcd member",
                    member->url,
                    disk ? "its disk flushes take 250 ms or more" : "many of its replies are late");
}

static void check_store(struct gtm_problem_list *list, const struct gtm_cluster *c)
{
    struct gtm_store_etcd_info info;
    gtm_store_etcd_info(c->store, &info);
    if (info.link == GTM_STORE_REFUSED)
        gtm_problem_add(
            list,
            &(struct gtm_problem){
                GTM_PROBLEM_CRITICAL, "StoreRefused", "etcd",
                "if this is the right etcd, gtmctl store recover --reason TEXT restores it from "
                "the nodes, and gtmctl snapshot adopt accepts it as it is (try both with --dry-run "
                "first); otherwise correct etcd.endpoints",
                info.since_ms},
            "%s; answers follow the last agreed health status", info.why);
    else if (info.link != GTM_STORE_FRESH)
        gtm_problem_add(
            list,
            &(struct gtm_problem){
                GTM_PROBLEM_CRITICAL, "StoreAway", "etcd",
                is_slow_not_lost(c)
                    ? "etcd is slow, and has lost no data: StoreMemberSlow in gtmctl problems "
                      "names the member and the remedy"
                    : "see cluster.store.endpoints in gtmctl status -o json; if most "
                      "members are lost for good, run gtmctl store recover --dry-run",
                info.since_ms},
            "this node cannot reach a quorum of etcd%s%s; answers follow the last agreed health "
            "status%s",
            info.why[0] ? ": " : "", info.why, info.saved_copy ? " (from this node's disk)" : "");
    else if (info.unwritable[0])
        add_unwritable(list, c, &info);
}

/* This node's copy of it. */
static void check_copy(struct gtm_problem_list *list, const struct gtm_cluster *c)
{
    struct gtm_store_etcd_info info;
    gtm_store_etcd_info(c->store, &info);
    if (info.unsaved[0])
        gtm_problem_add(
            list,
            &(struct gtm_problem){GTM_PROBLEM_CRITICAL, "StateNotSaved", "state",
                                  "free disk space in data_dir, or let gtmd's user write to "
                                  "everything in it; gtmd retries every two seconds",
                                  info.unsaved_since_ms},
            "a restart without etcd would begin with an older health status and older overrides: "
            "%s",
            info.unsaved);
    if (info.alien)
        gtm_problem_add(list,
                        &(struct gtm_problem){GTM_PROBLEM_WARNING, "StoreAlienObjects",
                                              info.alien_key,
                                              "remove what does not belong under /gtm/v1/, or "
                                              "upgrade this node",
                                              0},
                        "%llu keys in etcd are ignored; %s: %s", (unsigned long long)info.alien,
                        info.alien_key, info.alien_why);
}

static const char *hint_member_away(const struct gtm_cluster *c, const char *why,
                                    struct gtm_buf *out)
{
    bool runs = strstr(why, "certificate") || strstr(why, "resolve");
    if (!runs && gtm_membership_follows(c->membership))
        return "start the member again, or restore the network to it; if its host is gone, run: "
               "gtmctl host replace HOST ADDRESS";
    gtm_buf_addf(out, "%s; to see all members, run on %s: etcdctl",
                 runs ? gtm_path_hint(why)
                      : "start the member again, restore the network to it, or replace it",
                 c->opts.now->node->name);
    add_connection(out, c, c->opts.now->node->etcd.user);
    gtm_buf_adds(out, " endpoint status");
    return out->failed ? "start the member again, or replace it" : out->data;
}

static void check_member_certificates(struct gtm_problem_list *list, const struct gtm_cluster *c)
{
    char subject[GTM_PATH_URL_BYTES + 8], what[GTM_PATH_URL_BYTES + 40];
    int64_t expires_ms[ETCDC_ENDPOINTS_MAX] = {0};
    const struct gtm_problem like = {
        .severity = GTM_PROBLEM_CRITICAL,
        .subject = subject,
        .hint = "renew the member's certificate and its peer certificate (gtm-make-certs(8)), and "
                "install them on its host; without etcd nothing fails over"};
    for (size_t i = 0; i < c->members.count; i++) {
        const char *url = c->members.members[i].url, *host = strstr(url, "//");
        snprintf(subject, sizeof(subject), "etcd/%s", host ? host + 2 : url);
        snprintf(what, sizeof(what), "the certificate of etcd member %s", url);
        expires_ms[i] = gtm_paths_get(c->members.paths, url)->expires_ms;
        gtm_problem_add_expiry(list, &like, what, expires_ms[i]);
    }
    gtm_etcd_peers_problems(c->members.peers, expires_ms, c->members.count, list);
}

struct unreached {
    const struct gtm_cluster *cluster;
    struct gtm_problem_list *list;
};

static int check_unreached(void *arg, const struct gtm_store_entry *entry)
{
    const struct unreached *u = arg;
    if (!strstr(entry->value, "\"etcd_unreached\""))
        return 0;
    struct gtm_json *json = gtm_json_parse(entry->value, entry->value_len, NULL);
    EACH_ITEM(one, gtm_json_get(json, "etcd_unreached")) {
        const char *url = gtm_json_key(one), *why = gtm_json_as_str(one);
        if (url && why && gtm_cluster_etcd_answers(u->cluster, url))
            gtm_problem_add(
                u->list,
                &(struct gtm_problem){GTM_PROBLEM_WARNING, "StoreMemberUnreachable", entry->key,
                                      gtm_path_hint(why), 0},
                "node %s may lose etcd when another member fails: it cannot connect to %s (%s)",
                entry->key + strlen(GTM_NODE_KEY_PREFIX), url, why);
    }
    gtm_json_free(json);
    return 0;
}

/* A store that can be used, and is nearer to its end than it looks. */
static void check_members(struct gtm_problem_list *list, const struct gtm_cluster *c)
{
    struct etcdc_endpoint_info info[ETCDC_ENDPOINTS_MAX];
    size_t count = etcdc_endpoints(c->client, info, ETCDC_ENDPOINTS_MAX), away = 0, first = 0;
    int64_t db_bytes = 0, since_ms = 0;
    for (size_t i = 0; i < count && i < ETCDC_ENDPOINTS_MAX; i++) {
        const struct gtm_etcd_member *member = gtm_members_away(&c->members, i);
        if (c->members.members[i].db_bytes > db_bytes)
            db_bytes = c->members.members[i].db_bytes;
        if (!member || gtm_slow_members_speeds(c->slow)[i].slow) /* that needs another remedy */
            continue;
        first = away++ ? first : i;
        since_ms = since_ms && since_ms < member->since_ms ? since_ms : member->since_ms;
    }
    const char *why = c->members.members[first].why;
    bool has_url = away && strstr(why, info[first].url);
    struct gtm_buf hint = {0};
    if (away && gtm_store_etcd_is_fresh(c->store))
        gtm_problem_add(list,
                        &(struct gtm_problem){GTM_PROBLEM_WARNING, "StoreMemberAway", "etcd",
                                              hint_member_away(c, why, &hint), since_ms},
                        "%zu of %zu members in etcd.endpoints do not answer; nothing is lost yet, "
                        "but without a quorum nothing can be changed: %s%s%s",
                        away, count, has_url ? "" : info[first].url, has_url ? "" : ": ", why);
    gtm_buf_fini(&hint);
    if (db_bytes > DB_LARGE_BYTES)
        gtm_problem_add(
            list,
            &(struct gtm_problem){
                GTM_PROBLEM_NOTE, "StoreLarge", "etcd",
                hint_etcdctl(c,
                             "raise --quota-backend-bytes; or turn on compaction "
                             "(--auto-compaction-mode=periodic --auto-compaction-retention=10m), "
                             "then run etcdctl defrag --cluster",
                             &hint),
                0},
            "etcd's database has %.1f GB; etcd refuses writes once it reaches its quota, which is "
            "2.1 GB by default",
            (double)db_bytes / 1e9);
    gtm_buf_fini(&hint);
}

/* One lost packet can make a leader's answer overdue. */
static void check_leader(struct gtm_problem_list *list, const struct gtm_cluster *c)
{
    if (c->duty == POLICY_ROLE_MERGE &&
        (c->leader_gone_ms || gtm_wall_ms(c->opts.clock) - c->mode_since_ms >= GTM_PEERS_EVERY_MS))
        gtm_problem_add(list,
                        &(struct gtm_problem){GTM_PROBLEM_WARNING, "NoLeader", "cluster",
                                              "if this lasts, check that a node has the role "
                                              "controller, and that etcd is fast enough",
                                              c->mode_since_ms},
                        "%s", c->why);
}

static bool quorum_lost(const struct gtm_quorum_table_info *info)
{
    unsigned regions = (unsigned)info->regions;
    return regions &&
           info->voting < policy_quorum_needed(GTM_QUORUM_MAJORITY, regions, GTM_HEALTH_DOWN);
}

/* Why no verdict comes of what this node sees, as far as it can be told from here; what decides
 * does not ask. *ret_hint: what to do. */
static const char *why_none(const struct gtm_cluster *c, const struct gtm_state_lone *lone,
                            char text[POLICY_QUORUM_TEXT], const char **ret_hint)
{
    struct gtm_store_etcd_info store;
    const struct gtm_quorum_target target = {lone->pool, lone->endpoint, lone->monitor,
                                             lone->family};
    gtm_store_etcd_info(c->store, &store);
    *ret_hint = "fix the other problems of etcd; meanwhile gtmctl health list shows the results of "
                "the checks";
    if (store.unwritable[0])
        return "etcd refuses writes";
    if (!gtm_leader_lease(c->leader))
        return "this node has no session with etcd";
    *ret_hint = "gtmctl node list shows which nodes have no vote, and why; if enough have one, "
                "gtmctl leader resign lets another node lead";
    return gtm_quorum_table_text(gtm_verdicts_table(c->verdicts), &target, text);
}

/* The store is heard, and yet no verdict comes. */
static void check_alone(struct gtm_problem_list *list, const struct gtm_cluster *c)
{
    struct gtm_state_lone lone;
    char text[POLICY_QUORUM_TEXT];
    const char *hint = "";
    if (c->duty == POLICY_ROLE_START || c->duty == POLICY_ROLE_ISOLATED ||
        c->duty == POLICY_ROLE_HELD || !gtm_state_lone(c->state, &lone))
        return;
    const struct gtm_pool *pool = &gtm_state_facts(c->state)->intent->pools[lone.pool];
    const char *why = why_none(c, &lone, text, &hint);
    gtm_problem_add(
        list,
        &(struct gtm_problem){GTM_PROBLEM_CRITICAL, "NoVerdict", "health", hint, lone.since_ms},
        "this node sees %s/%s down (%s), but there is no agreed health status: %s; of %zu such "
        "addresses its own checks have removed %zu from its answers, but never the last",
        pool->name, pool->endpoints[lone.endpoint].name, lone.evidence, why, c->alone.count,
        gtm_state_isolated_out(c->state));
}

/* Regions that should have a vote and have none, each with what its nodes say of it. */
struct voteless {
    const struct gtm_intent *intent;
    bool votes[GTM_REGIONS_MAX];
    char why[GTM_REGIONS_MAX][80];
};

static void look_at_vote(void *arg, const struct gtm_node_entry *node)
{
    struct voteless *all = arg;
    for (size_t i = 0; i < all->intent->vantages_count && i < GTM_REGIONS_MAX; i++) {
        if (strcmp(all->intent->regions[all->intent->vantages[i]].name, node->region) != 0)
            continue;
        all->votes[i] = all->votes[i] || (node->health && node->fit);
        snprintf(all->why[i], sizeof(all->why[i]), "%.32s: %.40s", node->name,
                 !node->health ? "no role health" : node->why);
    }
}

/* " (ap-south: no node is there)" */
static const char *name_voteless(const struct gtm_cluster *c, char out[400])
{
    struct voteless *all = gtm_calloc(1, sizeof(*all));
    size_t n = 0;
    out[0] = 0;
    if (!all)
        return out;
    all->intent = c->opts.now->intent;
    gtm_nodes_each(c->store, look_at_vote, all);
    for (size_t i = 0; i < all->intent->vantages_count && i < GTM_REGIONS_MAX && n < 200; i++)
        if (!all->votes[i])
            n += (size_t)snprintf(out + n, 400 - n, "%s%s (%s)", n ? ", " : ": none in ",
                                  all->intent->regions[all->intent->vantages[i]].name,
                                  all->why[i][0] ? all->why[i] : "no node is there");
    gtm_free(all);
    return out;
}

static void check_vantages(struct gtm_problem_list *list, const struct gtm_cluster *c)
{
    struct gtm_quorum_table_info info;
    char missing[400];
    gtm_quorum_table_info(gtm_verdicts_table(c->verdicts), &info);
    if (quorum_lost(&info))
        gtm_problem_add(
            list,
            &(struct gtm_problem){
                GTM_PROBLEM_CRITICAL, "VantageQuorumLost", "health",
                "start gtmd with the role health in more of the regions in health.vantages", 0},
            "%zu of %zu probing regions have a vote: the agreed health status is frozen, and each "
            "node removes what its own checks find down%s",
            info.voting, info.regions, name_voteless(c, missing));
    else if (info.voting < info.regions)
        gtm_problem_add(list,
                        &(struct gtm_problem){GTM_PROBLEM_WARNING, "VantageMissing", "health",
                                              "run gtmctl node list to see why", 0},
                        "%zu of %zu probing regions have a vote%s", info.voting, info.regions,
                        name_voteless(c, missing));
    if (info.bad)
        gtm_problem_add(
            list,
            &(struct gtm_problem){GTM_PROBLEM_WARNING, "ObservationsDamaged", info.bad_key,
                                  "compare the nodes' versions with gtmctl node list -o wide", 0},
            "%zu health check results cannot be read: %s", info.bad, info.bad_why);
}

static void check_own_vote(struct gtm_problem_list *list, const struct gtm_cluster *c)
{
    const char *why = "";
    if ((c->opts.now->node->roles & GTM_ROLE_HEALTH) && !gtm_canaries_fit(c->canaries, &why))
        gtm_problem_add(list,
                        &(struct gtm_problem){
                            GTM_PROBLEM_WARNING, "VantageUnfit", c->opts.now->node->name,
                            "check this node's network, and the addresses in health.canaries", 0},
                        "this node's health checks have no vote: %s", why);
    const char *alone = gtm_follower_own_why(gtm_verdicts_follower(c->verdicts));
    if (alone[0])
        gtm_problem_add(
            list,
            &(struct gtm_problem){
                GTM_PROBLEM_WARNING, "IsolatedFrozen", "dns",
                "restore this node's network; see dns.when_isolated and health.canaries", 0},
            "this node may not remove endpoints by its own checks: %s", alone);
}

static void check_verdicts(struct gtm_problem_list *list, const struct gtm_cluster *c)
{
    char key[160] = "", why[160] = "";
    int64_t since_ms = 0;
    size_t bad = gtm_follower_bad(gtm_verdicts_follower(c->verdicts), key, why, &since_ms);
    if (bad)
        gtm_problem_add(list,
                        &(struct gtm_problem){GTM_PROBLEM_CRITICAL, "VerdictsDamaged", key,
                                              "the last readable status stays in use; compare the "
                                              "nodes' versions with gtmctl node list -o wide",
                                              since_ms},
                        "%zu records of the agreed health status cannot be read: %s", bad, why);
}

static bool has_nothing(const struct gtm_cluster *c)
{
    return !gtm_cluster_intent(c) && !c->opts.now->intent->zones_count &&
           c->life == GTM_CLUSTER__SERVES;
}

static void check_own_intent(struct gtm_problem_list *list, const struct gtm_cluster *c)
{
    if (has_nothing(c) && !gtm_store_etcd_is_fresh(c->store))
        gtm_problem_add(
            list,
            &(struct gtm_problem){GTM_PROBLEM_CRITICAL, "NothingServed", "intent",
                                  "make etcd reachable; the node then starts serving automatically",
                                  c->opts.started_ms},
            "this node has no configuration yet, and refuses every query");
}

static void check_applied(struct gtm_problem_list *list, const struct gtm_cluster *c)
{
    struct gtm_store_entry entry;
    if (has_nothing(c) && gtm_store_etcd_is_fresh(c->store) &&
        gtm_store_get(c->store, "intent/cur", &entry) == GTM_ENOTFOUND)
        gtm_problem_add(list,
                        &(struct gtm_problem){GTM_PROBLEM_WARNING, "NothingApplied", "intent",
                                              "run gtmctl apply -f cluster.yaml once, on any node",
                                              c->opts.started_ms},
                        "the cluster has no configuration yet: every query is refused");
}

void gtm_cluster_problems(const struct gtm_cluster *c, struct gtm_problem_list *list)
{
    if (!c || !c->verdicts)
        return;
    check_store(list, c); /* who is alone with this is not heard, and missed */
    check_alone(list, c);
    check_applied(list, c);
    check_members(list, c);
    check_member_certificates(list, c);
    gtm_etcd_access_problems(&c->etcd_access, list);
    (void)!gtm_store_list(c->store, GTM_NODE_KEY_PREFIX, check_unreached,
                          &(struct unreached){c, list});
    gtm_last_snapshot_problems(c->store, list);
    gtm_levels_problems(c->store, list);
    check_leader(list, c);
    check_vantages(list, c);
    check_verdicts(list, c);
    gtm_verdicts_problems(c->verdicts, list);
}

void gtm_cluster_problems_own(const struct gtm_cluster *c, struct gtm_problem_list *list)
{
    int64_t since_ms = 0;
    if (!c || !c->verdicts)
        return;
    const char *name = c->opts.now->node->name, *rival = gtm_registry_rival(c->registry, &since_ms);
    check_copy(list, c);
    for (size_t i = 0; i < c->members.count; i++)
        check_slow_member(list, c, i);
    check_own_intent(list, c);
    check_own_vote(list, c);
    if (rival)
        gtm_problem_add(list,
                        &(struct gtm_problem){
                            GTM_PROBLEM_CRITICAL, "NodeNameTaken", name,
                            "give each node a unique name in node.yaml, and restart it", since_ms},
                        "%s; this node answers queries, but has no vote and does not lead", rival);
    char undrain[GTM_NAME_MAX + 32];
    snprintf(undrain, sizeof(undrain), "gtmctl node undrain %s", name);
    if (gtm_cluster_drained(c) && !gtm_roster_is_removed(c->store, name))
        gtm_problem_add(
            list, &(struct gtm_problem){GTM_PROBLEM_NOTE, "NodeDrained", name, undrain, 0},
            "this node is drained: it answers queries, but has no vote and does not lead");
}

static void check_peer(void *list, const struct gtm_peer *peer)
{
    char subject[GTM_KNOWN_KEY_BYTES], hint[400];
    if (!peer->unreachable)
        return;
    /* libcurl's text holds the time that it took, which would keep the nodes' reports apart. */
    const char *why = peer->code == GTM_ETIMEOUT                 ? "timed out"
                      : strstr(peer->error, "Failed to connect") ? "refused, or no route"
                                                                 : peer->error;
    snprintf(subject, sizeof(subject), GTM_NODE_KEY_PREFIX "%s", peer->name);
    snprintf(hint, sizeof(hint), "%s; the address is api.advertise or api.listen of %s",
             gtm_path_hint(why), peer->name);
    gtm_problem_add(list,
                    &(struct gtm_problem){GTM_PROBLEM_WARNING, "NodeUnreachable", subject, hint, 0},
                    "an emergency drain or a recovery of etcd from this node may miss %s, which "
                    "does not answer at %s (%s)",
                    peer->name, peer->api, why);
}

void gtm_peers_problems(const struct gtm_peers *peers, const char *own_name,
                        struct gtm_problem_list *list)
{
    long long off_ms = gtm_peers_clock_off_ms(peers);
    gtm_peers_each(peers, check_peer, list);
    if (off_ms)
        gtm_problem_add(
            list,
            &(struct gtm_problem){
                GTM_PROBLEM_WARNING, "ClockOff", own_name,
                "set the clock, and keep it synchronised with chrony or systemd-timesyncd", 0},
            "this node's clock is %lld s %s that of most others: overrides and certificates expire "
            "at the wrong time here, and the times it shows are wrong; health and elections do not "
            "depend on it",
            (off_ms < 0 ? -off_ms : off_ms) / 1000, off_ms < 0 ? "ahead of" : "behind");
}

void gtm_shared_cookie_problems(const struct gtm_shared_cookie *cookie,
                                struct gtm_problem_list *list)
{
    const char *why = gtm_shared_cookie_problem(cookie);
    const char *otherwise = why && (strstr(why, "secret_key") || strstr(why, "encrypted with key"))
                                ? GTM_HINT_SECRET_KEY
                                : "delete " GTM_STORE_PREFIX GTM_SHARED_COOKIE_KEY
                                  " in etcd; the leader makes a new one";
    if (why)
        gtm_problem_add(list,
                        &(struct gtm_problem){GTM_PROBLEM_WARNING, "SecretNotUsed",
                                              GTM_SHARED_COOKIE_KEY,
                                              gtm_credentials_hint(why, otherwise), 0},
                        "%s; this node makes cookies with a secret of its own", why);
}
