/* SPDX-License-Identifier: Apache-2.0
 *
 * /certificates: when each TLS certificate of the cluster expires, and which secret key each node
 * has. Nodes and agents report their own through etcd, and the members of etcd show theirs in
 * handshakes. What is not known is listed with the reason.
 */
#include "gtm/api/failover/groups.h"
#include "gtm/api/handlers.h"
#include "gtm/coord/docs.h"
#include "replication/core/clients/pooler.h"

#include <stdio.h>
#include <string.h>

#define NOT_REPORTED "it has just started"

struct listing {
    const struct gtm_api_parts *d;
    struct gtm_json *items, *keys, *agents;
};

/* The caller adds "expires". `why` is NULL if that is known. */
static struct gtm_json *add_row(const struct listing *l, const char *kind, const char *holder,
                                const char *use, const char *why)
{
    struct gtm_json *one = gtm_json_append_object(l->items);
    gtm_json_add_str(one, "kind", kind);
    gtm_json_add_str(one, "holder", holder);
    gtm_json_add_str(one, "use", use);
    gtm_json_add_str(one, "why", why);
    return one;
}

static void add_unknown(const struct listing *l, const char *kind, const char *holder,
                        const char *why)
{
    gtm_json_add_null(add_row(l, kind, holder, NULL, why), "expires");
}

/* --- nodes --- */

static void add_credentials(const struct listing *l, const char *node, bool keyless,
                            const struct gtm_json *credentials)
{
    if (!credentials) {
        add_unknown(l, "node", node, NOT_REPORTED);
        return;
    }
    for (const struct gtm_json *one = gtm_json_first(gtm_json_get(credentials, "expires"));
         one && gtm_json_key(one); one = gtm_json_next(one)) {
        const char *use = gtm_json_key(one);
        int64_t ms = gtm_json_as_i64(one, 0);
        gtm_json_add_time(add_row(l, strstr(use, ".ca") ? "ca" : "node", node, use,
                                  ms ? NULL : "the file cannot be read"),
                          "expires", ms);
    }
    struct gtm_json *key = gtm_json_append_object(l->keys);
    gtm_json_add_str(key, "node", node);
    gtm_json_add_str(key, "id", gtm_json_str(credentials, "secret_key", NULL));
    gtm_json_add_bool(key, "keyless", keyless);
    if (gtm_json_get(credentials, "old_secrets"))
        gtm_json_add_i64(key, "old_secrets", gtm_json_i64(credentials, "old_secrets", 0));
}

static bool is_this_node(const struct listing *l, const struct gtm_node_entry *node)
{
    return strcmp(node->name, l->d->now->node->name) == 0;
}

static void add_node(void *arg, const struct gtm_node_entry *node)
{
    const struct listing *l = arg;
    char key[sizeof(GTM_NODE_KEY_PREFIX) + sizeof(node->name)];
    if (is_this_node(l, node) || gtm_roster_is_removed(l->d->store, node->name))
        return;
    snprintf(key, sizeof(key), GTM_NODE_KEY_PREFIX "%s", node->name);
    struct gtm_json *entry = gtm_doc_read(l->d->store, key, NULL);
    add_credentials(l, node->name, node->keyless, gtm_json_get(entry, "credentials"));
    gtm_json_free(entry);
}

static void add_missing_node(void *arg, const struct gtm_node_entry *node)
{
    if (!is_this_node(arg, node))
        add_unknown(arg, "node", node->name, "it is down, or not connected to etcd");
}

/* --- etcd --- */

static void add_members(const struct listing *l, const struct gtm_json *list, const char *url_key,
                        const char *use)
{
    EACH_ITEM(one, list) {
        const char *url = gtm_json_str(one, url_key, "");
        const char *expires = gtm_json_str(one, "certificate_expires", NULL);
        if (strncmp(url, "https://", strlen("https://")) == 0)
            gtm_json_add_str(
                add_row(l, "etcd", url, use,
                        expires ? NULL : "this node has not completed a TLS handshake with it"),
                "expires", expires);
    }
}

static void add_etcd(const struct listing *l)
{
    struct gtm_json *status = gtm_json_object();
    gtm_cluster_status(l->d->cluster, status);
    const struct gtm_json *store = gtm_json_pointer(status, "/cluster/store");
    add_members(l, gtm_json_get(store, "endpoints"), "url", "client port");
    add_members(l, gtm_json_get(store, "members"), "peer_url", "peer port");
    if (gtm_json_count(gtm_json_get(store, "members")) == 0)
        add_unknown(l, "etcd", "peer ports", "etcd has not listed its members to this node");
    gtm_json_free(status);
}

/* --- agents and databases --- */

static void add_known(const struct listing *l, const char *kind, const char *holder,
                      const char *use, int64_t ms)
{
    if (ms)
        gtm_json_add_time(add_row(l, kind, holder, use, NULL), "expires", ms);
}

static void add_agent(const struct listing *l, const char *group, const char *name,
                      const struct repl_risks *risks)
{
    char holder[2 * REPL_NAME_BYTES];
    snprintf(holder, sizeof(holder), "%s/%s", group, name);
    struct gtm_json *agent = gtm_json_append_object(l->agents);
    gtm_json_add_str(agent, "name", holder);
    if (risks)
        gtm_json_add_bool(agent, "rotates", risks->rotates);
    if (!risks || !risks->surveyed) {
        add_unknown(l, "agent", holder, risks ? NOT_REPORTED : "it does not report to etcd");
        return;
    }
    add_known(l, "agent", holder, "etcd.tls.cert", risks->cert_ms);
    add_known(l, "ca", holder, "etcd.tls.ca", risks->ca_ms);
    add_known(l, "database", holder, "server", risks->db_cert_ms);
    add_known(l, "ca", holder, "database", risks->db_ca_ms);
}

static void add_group(void *arg, const char *name)
{
    const struct listing *l = arg;
    struct repl_group group;
    if (repl_table_get(gtm_groups_table(l->d->groups), name, &group, NULL) != GTM_OK) {
        add_unknown(l, "agent", name, "the records of this database in etcd cannot be read");
        return;
    }
    const struct repl_view *view = &group.view;
    for (int m = 0; m < view->spec->members_count; m++) {
        const struct repl_report *report = repl_fresh_report(view, m);
        add_agent(l, name, view->spec->members[m].name, report ? &report->risks : NULL);
    }
    /* The agent of a pooler reports its files with a member, if it has one. */
    for (size_t i = 0; i < view->poolers_count; i++)
        if (view->poolers[i].risks.surveyed)
            add_agent(l, name, view->poolers[i].name, &view->poolers[i].risks);
}

void gtm_api_get_certificates(struct gtm_api_req *req)
{
    const struct gtm_api_parts *d = gtm_api_parts(req);
    struct listing l = {d, gtm_json_array(), gtm_json_array(), gtm_json_array()};
    struct gtm_json *own = d->credentials(d->ctx);
    add_credentials(&l, d->now->node->name, !d->now->node->dnssec_keys, own);
    gtm_json_free(own);
    if (d->cluster) {
        gtm_nodes_each(d->store, add_node, &l);
        gtm_roster_each_absent(d->store, add_missing_node, &l);
        add_etcd(&l);
    }
    if (d->groups)
        repl_table_each(gtm_groups_table(d->groups), add_group, &l);
    struct gtm_json *root =
        gtm_api_list_root("CertificateList", gtm_publisher_revision(d->publisher), l.items);
    gtm_json_add(root, "secret_keys", l.keys);
    gtm_json_add(root, "agents", l.agents);
    gtm_api_json(req, 200, root);
}
