/* SPDX-License-Identifier: Apache-2.0
 *
 * The checks of nodes, etcd, clocks and versions. See doctor_int.h.
 */
#include "gtm/ctl/monitoring/doctor_int.h"
#include "policies/clocks.h"

#include <math.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>

#define STARTING_MS 15000 /* nodes need a few rounds to find each other */
#define MEMBERS_MAX 64

/* --- nodes --- */

static bool any_is_starting(const struct doctor__check *c, const struct gtm_json *nodes)
{
    EACH_ITEM(node, nodes) {
        int64_t age_ms = c->facts->now_ms - doctor__time(node, "started");
        if (age_ms > -STARTING_MS && age_ms < STARTING_MS)
            return true;
    }
    return false;
}

static void check_reach(struct doctor__check *c, const struct gtm_json *node, size_t count,
                        bool starting)
{
    const char *name = gtm_json_str(node, "name", "?"), *api = gtm_json_str(node, "api", NULL);
    const struct gtm_json *unseen_by = gtm_json_get(node, "unseen_by");
    char subject[DOCTOR_TEXT_BYTES];
    struct gtm_buf others = {0};

    snprintf(subject, sizeof(subject), "node/%s", name);
    if (api == NULL)
        doctor__warn(c, "Set api.listen and api.tls in its node file, and restart gtmd.",
                     "Other nodes cannot reach node %s, because it has no api.listen.", name);
    else if (gtm_json_count(unseen_by) > 0 && !starting)
        doctor__find(c,
                     &(struct doctor__finding){
                         .status = DOCTOR_FAIL,
                         .subject = subject,
                         .remedy = "Check that its gtmd runs, that firewalls let the other nodes "
                                   "reach that address, and that api.advertise is right.",
                         .command = "gtmctl node peers -o wide"},
                     "Node %s cannot be reached at %s from %s.", name, api,
                     ctl_join(&others, unseen_by));
    else if (gtm_json_count(gtm_json_get(node, "seen_by")) + 1 < count)
        doctor__unknown(c, starting ? "gtmctl doctor" : "gtmctl node list -o wide",
                        "Not all nodes have reported whether they reach node %s%s.", name,
                        starting ? ", since a node has just started" : "");
    gtm_buf_fini(&others);
}

static void add_missing(struct doctor__check *c, const struct gtm_json *node)
{
    const char *name = gtm_json_str(node, "name", "?");
    bool drained = doctor__is(gtm_json_get(node, "admin"), "state", "drain");
    char subject[DOCTOR_TEXT_BYTES], remedy[DOCTOR_TEXT_BYTES];

    snprintf(subject, sizeof(subject), "node/%s", name);
    snprintf(remedy, sizeof(remedy),
             "Start gtmd on its host, or restore its network. If the node is gone for good, remove "
             "it with gtmctl node forget %s.",
             name);
    doctor__find(c,
                 &(struct doctor__finding){.status = drained ? DOCTOR_WARNING : DOCTOR_FAIL,
                                           .subject = subject,
                                           .remedy = remedy},
                 "Node %s in %s is %sdown or not connected to etcd.", name,
                 gtm_json_str(node, "region", "?"), drained ? "drained, and is " : "");
}

void doctor__nodes(struct doctor__check *c)
{
    const struct gtm_json *root = doctor__need(c, CTL_FROM_NODES);
    const struct gtm_json *nodes = gtm_json_get(root, "items"),
                          *missing = gtm_json_get(root, "missing");
    size_t count = gtm_json_count(nodes);
    bool starting = any_is_starting(c, nodes);

    if (root == NULL)
        return;
    doctor__pass(c, "All %zu nodes reach each other.", count);
    if (!doctor__is(gtm_json_get(c->cluster, "store"), "link", "fresh")) {
        doctor__unknown(
            c, "gtmctl node peers",
            "The list of nodes may be out of date, because node %s does not reach etcd.", c->node);
        missing = NULL;
    } else if (count + gtm_json_count(missing) < 2) {
        doctor__warn(c, "Add a node in each of two other regions.",
                     "The cluster has only one node, so DNS stops when that node fails.");
    }
    EACH_ITEM(node, missing)
        add_missing(c, node);
    EACH_ITEM(node, count > 1 ? nodes : NULL)
        check_reach(c, node, count, starting);
}

/* --- etcd --- */

/* The region of each voting member. */
struct placement {
    const char *regions[MEMBERS_MAX];
    size_t count;
    const char *unplaced; /* the URL of a member whose region is not known, or NULL */
};

/* text is a URL or HOST:PORT. Returns the length of the host, which begins at *ret_host. */
static size_t host_of(const char *text, const char **ret_host)
{
    const char *slashes = strstr(text, "//");

    *ret_host = slashes != NULL ? slashes + 2 : text;
    return strcspn(*ret_host, **ret_host == '[' ? "]" : ":/");
}

static const char *region_of(const struct gtm_json *nodes, const char *url)
{
    const char *host = NULL, *other = NULL;
    size_t len = host_of(url, &host);

    EACH_ITEM(node, nodes)
        if (len > 0 && host_of(gtm_json_str(node, "api", ""), &other) == len &&
            strncasecmp(host, other, len) == 0)
            return gtm_json_str(node, "region", NULL);
    return NULL;
}

/* A member is in the region of the node that has its address. */
static struct placement place_by_address(const struct gtm_json *members, const char *url_key,
                                         const struct gtm_json *nodes)
{
    struct placement p = {0};

    EACH_ITEM(member, members) {
        const char *url = gtm_json_str(member, url_key, "?");
        const char *region = region_of(gtm_json_get(nodes, "items"), url);
        if (gtm_json_bool(member, "learner", false) || p.count == MEMBERS_MAX)
            continue;
        region = region != NULL ? region : region_of(gtm_json_get(nodes, "missing"), url);
        p.regions[p.count++] = region;
        p.unplaced = region == NULL ? url : p.unplaced;
    }
    return p;
}

static struct placement place_as_stated(const struct gtm_json *by_region)
{
    struct placement p = {0};

    EACH_ITEM(region, by_region)
        for (int64_t n = gtm_json_as_i64(region, 0); n > 0 && p.count < MEMBERS_MAX; n--)
            p.regions[p.count++] = gtm_json_key(region);
    return p;
}

/* Returns how many members the region with the most has. */
static size_t fullest(const struct placement *p, const char **ret_region)
{
    size_t most = 0;

    for (size_t i = 0; i < p->count; i++) {
        size_t same = 0;
        for (size_t k = 0; p->regions[i] != NULL && k < p->count; k++)
            same += p->regions[k] != NULL && strcmp(p->regions[i], p->regions[k]) == 0;
        *ret_region = same > most ? p->regions[i] : *ret_region;
        most = same > most ? same : most;
    }
    return most;
}

static bool is_in_one_region(const struct gtm_json *nodes)
{
    const struct gtm_json *items = gtm_json_get(nodes, "items");

    EACH_ITEM(node, items)
        if (!doctor__is(node, "region", gtm_json_str(gtm_json_first(items), "region", "")))
            return false;
    return gtm_json_count(gtm_json_get(nodes, "missing")) == 0;
}

static void judge_placement(struct doctor__check *c, const struct placement *p,
                            const struct gtm_json *nodes)
{
    const struct doctor__finding spread = {
        .status = is_in_one_region(nodes) ? DOCTOR_WARNING : DOCTOR_FAIL,
        .remedy = "Run three or five members of etcd, with less than half of them in any one "
                  "region. A third region needs only a small host."};
    const char *region = NULL;
    size_t most = fullest(p, &region);

    if (2 * most >= p->count && p->count > 1 && region != NULL)
        doctor__find(c, &spread,
                     "The loss of %s would stop changes and database failovers: it has %zu of "
                     "etcd's %zu voting members.",
                     region, most, p->count);
    else if (p->count < 3)
        doctor__find(c, &spread,
                     "The loss of one host would stop changes and database failovers: etcd has "
                     "fewer than three voting members.");
    else if (p->unplaced != NULL)
        doctor__find(c,
                     &(struct doctor__finding){
                         .status = DOCTOR_UNKNOWN,
                         .remedy = "In the cluster configuration, give each region etcd_members: "
                                   "N, so that they add up to the number of voting members."},
                     "The region of etcd member %s is not known, because no node has that address.",
                     p->unplaced);
    doctor__pass(c, "etcd keeps a majority of its %zu voting members after the loss of any region.",
                 p->count);
}

static const char *remedy_without_etcd(const struct doctor__check *c)
{
    EACH_ITEM(problem, gtm_json_get(c->facts->answers[CTL_FROM_PROBLEMS].root, "items"))
        if (doctor__is(problem, "name", "StoreAway") &&
            strstr(gtm_json_str(problem, "hint", ""), "StoreMemberSlow") != NULL)
            return "Repair the slow member of etcd. No data is lost, so etcd needs no recovery.";
    return "Start the members of etcd, or restore the network to them. If most of them are lost "
           "for good, begin with gtmctl store recover --dry-run.";
}

/* etcd.endpoints may name a load balancer, or only some members, so etcd's own list comes first. */
void doctor__etcd(struct doctor__check *c)
{
    const struct gtm_json *nodes = doctor__need(c, CTL_FROM_NODES);
    const struct gtm_json *store = gtm_json_get(c->cluster, "store");
    const struct doctor__finding list_all = {
        .status = DOCTOR_UNKNOWN,
        .remedy = "List all members in etcd.endpoints of each node file."};
    struct placement p = place_by_address(gtm_json_get(store, "members"), "peer_url", nodes);
    struct placement named = place_by_address(gtm_json_get(store, "endpoints"), "url", nodes);
    struct placement stated = place_as_stated(gtm_json_get(store, "members_by_region"));

    if (nodes == NULL)
        return;
    if (!doctor__is(store, "link", "fresh")) {
        doctor__find(
            c,
            &(struct doctor__finding){
                .status = DOCTOR_FAIL, .subject = "etcd", .remedy = remedy_without_etcd(c)},
            "Node %s can make no change or database failover, because it does not reach a majority "
            "of etcd (%s).",
            c->node, gtm_json_str(store, "why", "it is still connecting"));
        return;
    }
    if (p.count == 0 && named.count < 3 && stated.count == 0) {
        doctor__find(c, &list_all,
                     "Node %s does not know how many members etcd has, and etcd.endpoints names "
                     "fewer than three.",
                     c->node);
        return;
    }
    if (p.count == 0 || (p.unplaced != NULL && named.unplaced == NULL && named.count == p.count))
        p = named;
    if (p.unplaced != NULL &&
        (stated.count == p.count ||
         (stated.count > p.count && gtm_json_count(gtm_json_get(store, "members")) == 0)))
        p = stated;
    judge_placement(c, &p, nodes);
    if (named.count < p.count)
        doctor__find(c, &list_all,
                     "Node %s may not notice a dead member of etcd, because its etcd.endpoints "
                     "names only %zu of %zu.",
                     c->node, named.count, p.count);
}

/* --- clocks and versions --- */

void doctor__clocks(struct doctor__check *c)
{
    const struct gtm_json *root = doctor__need(c, CTL_FROM_PEERS);
    const char *slowest = c->node, *fastest = c->node;
    double least_s = 0, most_s = 0;
    int64_t known = 1, nodes = gtm_json_i64(gtm_json_get(c->cluster, "nodes"), "total", 0);

    EACH_ITEM(peer, gtm_json_get(root, "items")) {
        double ahead_s = gtm_json_num(peer, "clock_ahead_seconds", NAN);
        if (isnan(ahead_s) || !gtm_json_bool(peer, "up", false))
            continue;
        known++;
        slowest = ahead_s < least_s ? gtm_json_str(peer, "name", "?") : slowest;
        fastest = ahead_s > most_s ? gtm_json_str(peer, "name", "?") : fastest;
        least_s = ahead_s < least_s ? ahead_s : least_s;
        most_s = ahead_s > most_s ? ahead_s : most_s;
    }
    doctor__pass(c, "The clocks of the %lld running nodes differ by %.0f ms at most.",
                 (long long)known, (most_s - least_s) * 1000);
    if ((most_s - least_s) * 1000 >= POLICY_CLOCK_OFF_MS)
        doctor__find(c,
                     &(struct doctor__finding){
                         .status = DOCTOR_FAIL,
                         .remedy = "Keep the time on both hosts with chrony or systemd-timesyncd."},
                     "The clock of node %s is %.0f seconds ahead of that of node %s.", fastest,
                     most_s - least_s, slowest);
    else if (root != NULL && known < nodes)
        doctor__unknown(c, "gtmctl node peers",
                        "Node %s knows the clocks of only %lld of the %lld nodes.", c->node,
                        (long long)known, (long long)nodes);
    else if (known == 1)
        doctor__skip(c, "There is no other running node to compare the clock with.");
}

void doctor__versions(struct doctor__check *c)
{
    const struct gtm_json *nodes = gtm_json_get(doctor__need(c, CTL_FROM_NODES), "items");
    const struct gtm_json *status = gtm_json_get(c->facts->answers[CTL_FROM_STATUS].root, "item");
    const char *version = gtm_json_str(status, "version", "?");

    doctor__pass(c, "All running nodes have version %s.", version);
    EACH_ITEM(node, nodes)
        if (!doctor__is(node, "build", version))
            doctor__warn(c, "Finish the upgrade. New features stay off while an older node runs.",
                         "Node %s has version %s, but node %s has %s.",
                         gtm_json_str(node, "name", "?"), gtm_json_str(node, "build", "?"), c->node,
                         version);
}
