/* SPDX-License-Identifier: Apache-2.0
 *
 * The list of hosts. A row joins a host's record with its node, its member of etcd and its
 * databases. A node without a record is a row too. See hosts.h.
 */
#include "gtm/api/cluster/hosts.h"

#include "gtm/cluster/cluster.h"
#include "gtm/cluster/joins/joins.h"
#include "gtm/failover/groups/groups.h"
#include "gtm/model/schema/schema_forms.h"
#include "gtm/model/tables/host_file.h"
#include "replication/store/table.h"

#include <arpa/inet.h>
#include <stdio.h>
#include <string.h>

#define NAME_BYTES 96

struct listing {
    const struct gtm_api_parts *d;
    struct gtm_json *records, *rows;
    struct gtm_etcd_seat seats[GTM_MEMBERSHIP_MAX];
    size_t seats_count;
};

/* Returns 1 if the agent of a database on the host reports, 0 if none does, and -1 without one. */
static int add_databases(const struct listing *l, const struct gtm_json *record,
                         struct gtm_json *row)
{
    const struct gtm_intent *intent = l->d->now->intent;
    struct gtm_json *list = gtm_json_add_array(row, "databases");
    int reports = -1;
    for (size_t i = 0; l->d->groups && i < intent->groups_count; i++)
        for (size_t k = 0; k < intent->groups[i].members_count; k++) {
            const struct gtm_group *g = &intent->groups[i];
            const struct gtm_member *m = &g->members[k];
            struct repl_group group;
            int at = repl_table_get(gtm_groups_table(l->d->groups), g->name, &group, NULL) == GTM_OK
                         ? repl_member_find(group.view.spec, m->name)
                         : -1;
            if (!gtm_host_has_member(l->records, record, m) &&
                !(at >= 0 &&
                  gtm_host_is_reached_at(l->records, record, group.view.spec->members[at].host)))
                continue;
            const struct repl_report *fresh = at >= 0 ? repl_fresh_report(&group.view, at) : NULL;
            const struct repl_report *primary =
                at >= 0 && group.view.own && group.view.own->member >= 0
                    ? repl_fresh_report(&group.view, group.view.own->member)
                    : NULL;
            struct gtm_json *one = gtm_json_append_object(list);
            gtm_json_add_str(one, "group", g->name);
            gtm_json_add_str(one, "member", m->name);
            gtm_json_add_str(one, "driver", gtm_group_driver_words[g->driver]);
            gtm_json_add_bool(one, "primary",
                              at >= 0 && group.view.own && group.view.own->member == at);
            gtm_json_add_bool(one, "log_voter", m->holds == GTM_HOLDS_LOG);
            gtm_json_add_bool(one, "reports", fresh != NULL);
            gtm_json_add_bool(one, "streams", primary && primary->db.followers[at].connected);
            gtm_json_add_bool(one, "fixed_endpoints",
                              fresh && fresh->risks.surveyed && !fresh->risks.follows_etcd);
            gtm_json_add_bool(
                one, "runs",
                fresh && fresh->sound && m->holds != GTM_HOLDS_LOG &&
                    (fresh->db.role == REPL_PRIMARY || fresh->db.role == REPL_STANDBY));
            reports = fresh || reports > 0;
        }
    return reports;
}

static void add_etcd(const struct gtm_etcd_seat *seat, struct gtm_json *row)
{
    if (!seat) {
        gtm_json_add_null(row, "etcd");
        return;
    }
    struct gtm_json *etcd = gtm_json_add_object(row, "etcd");
    gtm_json_add_bool_if(etcd, "healthy", seat->asked, seat->healthy);
    gtm_json_add_bool(etcd, "leader", seat->leads);
    gtm_json_add_bool(etcd, "learner", seat->member.learner);
}

/* node: NULL if the host has none that the cluster knows. */
static void add_row(struct listing *l, const struct gtm_json *record,
                    const struct gtm_node_entry *node, bool has_record)
{
    static const char *const texts[] = {
        "name",           "region", "address",  "local_address",
        "public_address", "role",   "replaces", "former_public_address"};
    struct gtm_json *row = gtm_json_append_object(l->rows);
    bool runs = node && gtm_roster_is_registered(l->d->store, node->name);
    bool joined = gtm_json_bool(record, "joined", false);
    for (size_t i = 0; i < sizeof(texts) / sizeof(texts[0]); i++)
        gtm_json_add_str(row, texts[i], gtm_json_str(record, texts[i], NULL));
    gtm_json_add_str(row, "former_address",
                     gtm_json_as_str(gtm_json_first(gtm_json_get(record, "former_addresses"))));
    gtm_json_add_bool(row, "joined", has_record);
    gtm_json_add_str(row, "node", node ? node->name : NULL);
    gtm_json_add_str(row, "version", node ? node->build : NULL);
    gtm_json_add_bool(row, "drained", runs && strcmp(node->state, "draining") == 0);
    gtm_json_add_str(row, "etcd_entry", gtm_json_str(record, "etcd", "none"));
    add_etcd(gtm_host_seat(l->records, record, l->seats, l->seats_count), row);
    int reports = add_databases(l, record, row);
    gtm_json_add_str(row, "state",
                     gtm_host_is_removed(record)              ? "removed"
                     : !gtm_store_etcd_linked_ms(l->d->store) ? "unknown"
                     : node                                   ? (runs ? "up" : "down")
                     : reports >= 0 && gtm_json_is(record, "role", "agent")
                         ? (reports ? "up" : "down")
                     : joined ? "unknown"
                              : "invited");
}

static bool read_node(const struct gtm_store *store, const char *prefix, const char *host,
                      struct gtm_node_entry *ret)
{
    struct gtm_store_entry entry;
    char key[NAME_BYTES];
    snprintf(key, sizeof(key), "%s" GTM_HOST_NODE_PREFIX "%s", prefix, host);
    return gtm_store_get(store, key, &entry) == GTM_OK &&
           gtm_node_entry_parse(&entry, ret) == GTM_OK;
}

static const struct gtm_json *find_record(const struct gtm_json *records, const char *name)
{
    EACH_ITEM(one, records)
        if (gtm_json_is(one, "name", name))
            return one;
    return NULL;
}

static void add_node_without_record(void *arg, const struct gtm_node_entry *node)
{
    struct listing *l = arg;
    size_t prefix = strlen(GTM_HOST_NODE_PREFIX), brackets = node->api[0] == '[';
    const char *port = strrchr(node->api, ':');
    char address[sizeof(node->api)];
    if (strncmp(node->name, GTM_HOST_NODE_PREFIX, prefix) == 0 &&
        find_record(l->records, node->name + prefix))
        return;
    struct gtm_json *record = gtm_json_object();
    gtm_json_add_str(record, "name", node->name);
    gtm_json_add_str(record, "region", node->region);
    gtm_json_add_str(record, "role", node->witness ? "witness" : "node");
    if (port && port > node->api + 2 * brackets) {
        snprintf(address, sizeof(address), "%.*s", (int)((size_t)(port - node->api) - 2 * brackets),
                 node->api + brackets);
        gtm_json_add_str(record, "address", address);
    }
    add_row(l, record, node, false);
    gtm_json_free(record);
}

struct gtm_json *gtm_api_hosts(const struct gtm_api_parts *d)
{
    struct listing l = {.d = d, .rows = gtm_json_array()};
    if (!d->cluster)
        return l.rows;
    l.records = gtm_joins_hosts(d->store);
    l.seats_count = gtm_cluster_etcd_seats(d->cluster, l.seats);
    EACH_ITEM(one, l.records) {
        struct gtm_node_entry node;
        const char *name = gtm_json_str(one, "name", "");
        bool known = read_node(d->store, GTM_NODE_KEY_PREFIX, name, &node) ||
                     read_node(d->store, GTM_KNOWN_KEY_PREFIX, name, &node);
        add_row(&l, one, known ? &node : NULL, true);
    }
    gtm_nodes_each(d->store, add_node_without_record, &l);
    gtm_roster_each_absent(d->store, add_node_without_record, &l);
    gtm_json_free(l.records);
    return l.rows;
}

static void add_if_unused(const struct gtm_json *records, const char *address,
                          struct gtm_json *list)
{
    char server[NAME_BYTES];
    for (const struct gtm_json *one = gtm_json_first(records); one && address;
         one = gtm_json_next(one))
        if (!gtm_host_is_removed(one) && gtm_host_owns(records, one, address))
            return;
    if (!address)
        return;
    snprintf(server, sizeof(server), strchr(address, ':') ? "[%.64s]:8443" : "%.64s:8443", address);
    gtm_json_append_str(list, server);
}

void gtm_api_former_servers(const struct gtm_api_parts *d, struct gtm_json *list)
{
    struct gtm_json *records = d->cluster ? gtm_joins_hosts(d->store) : NULL;
    EACH_ITEM(one, records) {
        if (gtm_host_is_removed(one))
            add_if_unused(records, gtm_json_str(one, "address", NULL), list);
        EACH_ITEM(former, gtm_json_get(one, "former_addresses"))
            add_if_unused(records, gtm_json_as_str(former), list);
    }
    gtm_json_free(records);
}

void gtm_api_get_hosts(struct gtm_api_req *req)
{
    const struct gtm_api_parts *d = gtm_api_parts(req);
    const struct gtm_json *file = gtm_joins_host_file(GTM_MODULE(d, joins));
    struct gtm_json *root = gtm_api_list_root("HostList", 0, gtm_api_hosts(d));
    if (file)
        gtm_json_add(root, "cluster", gtm_json_without(gtm_json_copy(file), "hosts"));
    else
        gtm_json_add_null(root, "cluster");
    gtm_api_json(req, 200, root);
}

/* --- PUT --- */

static bool is_address(const char *text)
{
    uint8_t octets[16];
    return inet_pton(AF_INET, text, octets) == 1 || inet_pton(AF_INET6, text, octets) == 1;
}

/* "" for a member that is there, but is no text. */
static const char *optional_text(const struct gtm_json *entry, const char *key, const char *absent)
{
    return gtm_json_type(gtm_json_get(entry, key)) == GTM_JSON_NULL ? absent
                                                                    : gtm_json_str(entry, key, "");
}

/* NULL, or what is wrong. */
static const char *check_entry(const struct gtm_json *entry)
{
    if (!optional_text(entry, "replaces", "none")[0])
        return "replaces must be a host's name";
    if (gtm_form_name.parse(gtm_json_str(entry, "name", ""), NULL, &(struct gtm_error){0}) !=
            GTM_OK ||
        gtm_form_name.parse(gtm_json_str(entry, "region", ""), NULL, &(struct gtm_error){0}) !=
            GTM_OK)
        return "the host and its region must be names";
    if (!is_address(gtm_json_str(entry, "address", "")) ||
        !is_address(optional_text(entry, "local_address", "::")) ||
        !is_address(optional_text(entry, "public_address", "::")))
        return "address, local_address and public_address must be IP addresses";
    if (!gtm_api_list_has("node witness agent", gtm_json_str(entry, "role", "")))
        return "role must be node, witness or agent";
    return gtm_api_list_has("none first later", gtm_json_str(entry, "etcd", ""))
               ? NULL
               : "etcd must be none, first or later";
}

void gtm_api_put_host(struct gtm_api_req *req)
{
    const struct gtm_api_parts *d = gtm_api_parts(req);
    const char *name = gtm_api_path(req, "host");
    char key[NAME_BYTES];
    struct gtm_api_change change = {
        .write.key = key, .verb = "host describe", .kind = "Host", .repeats = true};
    struct gtm_json *body = gtm_api_read_change(
        req,
        "region address local_address public_address role etcd joined replaces only_new reason",
        &change.dry_run);
    if (!body)
        return;
    gtm_json_add_str(body, "name", name);
    snprintf(key, sizeof(key), GTM_HOST_KEY_PREFIX "%.64s", name);
    struct gtm_error err = {0};
    const char *wrong = check_entry(body);
    struct gtm_json *old = wrong ? NULL : gtm_doc_read(d->store, key, &change.write.expect);
    struct gtm_json *all = gtm_joins_hosts(d->store);
    struct gtm_json *record = gtm_host_record(old, body, gtm_json_bool(body, "joined", false));
    if (wrong) {
        gtm_api_bad_request(req, "%s", wrong);
    } else if (!d->cluster) {
        gtm_api_problem(req, 409, "conflict", "a standalone node has no list of hosts");
    } else if (gtm_host_admit(all, old, body, &err) != GTM_OK) {
        gtm_api_problem(req, 409, err.code == GTM_ECONFLICT ? "conflict" : "blocked", "%s",
                        err.text);
    } else {
        change.write.json = record;
        change.reason = gtm_json_str(body, "reason", NULL);
        change.item = gtm_json_without(gtm_json_copy(record), "v");
        gtm_api_write_document(req, &change);
    }
    gtm_json_free(record);
    gtm_json_free(all);
    gtm_json_free(old);
    gtm_json_free(body);
}
