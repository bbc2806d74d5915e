/* SPDX-License-Identifier: Apache-2.0
 *
 * A host has a copy of the store, and the key to its secrets. So once its issuer is revoked, the
 * leader deletes each replication password and the secret of DNS cookies, and their owners make new
 * ones, which the host cannot fetch. A secret is old if it was written before the host's document.
 * That says "passwords":"due" meanwhile. See joins.h.
 *
 * An etcd that the owner runs keeps the connection through which an older agent on a removed host
 * follows its group. The document then says "later", and is due again when cluster.yaml has no
 * member there.
 */
#include "gtm/base/clock.h"
#include "gtm/cluster/cluster.h"
#include "gtm/cluster/joins/joins_int.h"
#include "gtm/model/audit.h"
#include "gtm/model/tables/host_file.h"
#include "gtm/traffic/publish/publish.h"
#include "replication/store/table.h"

#include <stdio.h>
#include <string.h>

struct pass {
    struct gtm_joins *joins;
    int64_t revision; /* of the host's document */
    bool waits;       /* an old secret is left */
    bool node_runs;   /* that of the host */
};

static void delete_if_old(struct pass *pass, const char *key, bool may)
{
    const struct gtm_host *host = pass->joins->host;
    struct gtm_store_entry secret;
    if (gtm_store_get(host->store, key, &secret) != GTM_OK || secret.revision > pass->revision)
        return;
    pass->waits = true;
    const struct gtm_audit_entry entry = {.time_ms = gtm_wall_ms(host->common),
                                          .who = "gtm",
                                          .node = host->now->node->name,
                                          .verb = "secret replace",
                                          .subject = key,
                                          .why = "a host's issuer was revoked"};
    if (may && !gtm_docs_busy(&pass->joins->docs, key))
        gtm_docs_write(&pass->joins->docs,
                       &(struct gtm_doc_write){.key = key,
                                               .remove = true,
                                               .expect = secret.revision,
                                               .lead = &host->lead,
                                               .audit = &entry},
                       NULL, NULL);
}

/* Only the primary's agent can set the new password, which the standbys use at once. */
static void visit_group(void *arg, const char *name)
{
    struct pass *pass = arg;
    struct repl_group group;
    char key[REPL_KEY_BYTES];
    bool active = repl_table_get(pass->joins->opts.groups, name, &group, NULL) == GTM_OK &&
                  group.view.own && group.view.own->state == REPL_ACTIVE &&
                  group.view.own->member >= 0;
    const struct repl_report *primary =
        active ? repl_fresh_report(&group.view, group.view.own->member) : NULL;
    delete_if_old(pass, repl_key(name, "secret", NULL, key),
                  primary && primary->db.role == REPL_PRIMARY);
}

/* The word that follows; "" when nothing is left to do. */
static const char *advance(struct pass *pass, const struct gtm_json *doc, bool has_member)
{
    const char *word = gtm_json_str(doc, "passwords", "");
    if (strcmp(word, "due") != 0)
        return word[0] && !has_member ? "due" : word;
    /* The host's node must have ended, or it could still see the new secrets. */
    if (gtm_wall_ms(pass->joins->host->common) - gtm_json_i64(doc, "revoked_ms", 0) <
        (pass->node_runs ? GTM_CLUSTER_REMOVED_MS + 5000 : JOINS_SETTLED_MS))
        return word;
    delete_if_old(pass, GTM_SHARED_COOKIE_KEY, true);
    repl_table_each(pass->joins->opts.groups, visit_group, pass);
    return pass->waits ? word : has_member ? "later" : "";
}

void joins__replace_passwords(struct gtm_joins *joins)
{
    const struct gtm_host *host = joins->host;
    struct gtm_json *hosts = joins->opts.groups ? gtm_joins_hosts(host->store) : NULL;
    EACH_ITEM(one, hosts) {
        char key[GTM_ISSUERS_KEY_BYTES];
        const char *group;
        snprintf(key, sizeof(key), GTM_HOST_NODE_PREFIX "%.64s", gtm_json_str(one, "name", ""));
        struct pass pass = {.joins = joins,
                            .node_runs = gtm_roster_is_registered(host->store, key)};
        struct gtm_json *doc =
            gtm_issuers_read(host->store, gtm_json_str(one, "name", ""), key, &pass.revision);
        bool has_member = gtm_json_get(doc, "passwords") && gtm_host_is_removed(one) &&
                          joins__find_member(host->now->intent, hosts, one, &group);
        const char *next = advance(&pass, doc, has_member);
        if (strcmp(next, gtm_json_str(doc, "passwords", "")) != 0 &&
            !gtm_docs_busy(&joins->docs, key)) {
            gtm_json_without(doc, "passwords");
            if (next[0])
                gtm_json_add_str(doc, "passwords", next);
            gtm_docs_write(
                &joins->docs,
                &(struct gtm_doc_write){
                    .key = key, .json = doc, .expect = pass.revision, .lead = &host->lead},
                NULL, NULL);
        }
        gtm_json_free(doc);
    }
    gtm_json_free(hosts);
}
