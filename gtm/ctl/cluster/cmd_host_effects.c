/* SPDX-License-Identifier: Apache-2.0
 *
 * See cmd_host_int.h.
 */
#include "gtm/ctl/client.h"
#include "gtm/ctl/cluster/cmd_host_int.h"

#include <string.h>

static bool has_member(const struct gtm_json *row)
{
    return !has_state(row, "removed") && !has_state(row, "invited") &&
           strcmp(gtm_json_str(row, "etcd_entry", "none"), "none") != 0;
}

static void warn_of_quorum(struct job *job, const char *verb, size_t members)
{
    if (members != job->warned_members && (members == 1 || (members > 0 && members % 2 == 0)))
        SAY(job,
            "etcd %s %zu member%s, and stops with the loss of %zu. Three or five members are best. "
            "To add one: gtmctl host add REGION=ADDRESS --etcd-member",
            verb, members, members > 1 ? "s" : "", (members + 1) / 2);
    job->warned_members = members;
}

static void warn_of_services(struct job *job, const struct gtm_json *listed)
{
    const char *edit = "does not learn etcd's members, so correct etcd.endpoints in its file";
    bool etcd_changes =
        job->invitation.host != NULL && job->invitation.entry.etcd != SETUP_NO_MEMBER;

    EACH_ITEM(row, job->leaving)
        etcd_changes |= strcmp(gtm_json_str(row, "etcd_entry", "none"), "none") != 0;
    EACH_ITEM(row, gtm_json_get(listed, "items")) {
        if (etcd_changes && !gtm_json_bool(row, "joined", false))
            SAY(job, "The node %s %s.", ctl_text(row, "name"), edit);
        EACH_ITEM(db, gtm_json_get(row, "databases")) {
            const char *group = ctl_text(db, "group");
            if (etcd_changes && !has_state(row, "removed") &&
                gtm_json_bool(db, "fixed_endpoints", false))
                SAY(job, "The agent of %s %s.", ctl_text(db, "member"), edit);
            if (gtm_json_bool(db, "primary", false) && !gtm_json_bool(db, "runs", false))
                SAY(job,
                    "The primary of %s is not known to run. If it is lost: gtmctl failover run %s",
                    group, group);
        }
    }
}

/* A proxy's options are known only on its host, and applications may connect to its address. */
static void warn_of_proxies(struct job *job, const char *host)
{
    const char *session = setup_text(&job->plan, "%s-session", host);
    const char *transaction = setup_text(&job->plan, "%s-transaction", host);
    struct gtm_json *groups = NULL;

    (void)ctl_request_quietly(job->ctl, "GET", ctl_path("/api/v1/groups"), NULL, &groups);
    EACH_ITEM(row, gtm_json_get(groups, "items")) {
        const char *group = ctl_text(row, "name");
        struct gtm_json *root = NULL;
        (void)ctl_request_quietly(job->ctl, "GET", ctl_path("/api/v1/groups/%s", group), NULL,
                                  &root);
        EACH_ITEM(proxy, gtm_json_pointer(root, "/item/poolers")) {
            const char *name = ctl_text(proxy, "name");
            if (strcmp(name, session) == 0 || strcmp(name, transaction) == 0)
                SAY(job,
                    "The proxy %s does not move. Give its applications a new one: gtmctl db proxy "
                    "%s\n"
                    "When the old host is off, run: gtmctl problems --acknowledge "
                    "PoolerTrouble:%s:%s",
                    name, group, group, name);
        }
        gtm_json_free(root);
    }
    gtm_json_free(groups);
}

void ctl_host__tell_revocation(struct job *job, const char *host, bool revoked)
{
    const struct gtm_json *cluster = gtm_json_get(job->listed, "cluster");

    if (revoked)
        SAY(job,
            "The certificates of %s are revoked, and the replication passwords will be replaced "
            "within a minute. "
            "If somebody else may get its disk, also follow \"After a theft\" in "
            "docs/reference/renewal.md.",
            host);
    else if (!job->has_secrets)
        SAY(job,
            "Warning: %s keeps its access to etcd, since the cluster does not know its issuer. "
            "Repeat the command with -d and the cluster's folder.",
            host);
    if (gtm_json_count(gtm_json_get(cluster, "external_etcd")) > 0)
        SAY(job, "Warning: your own etcd still accepts %s. Revoke its certificate there.", host);
    else if (job->issuer_listed)
        SAY(job,
            "Warning: etcd trusts an old issuer of %s by itself. In the cluster's folder, revoke "
            "each issuer-%s of "
            "secrets/ as gtm-make-certs(8) describes, and run: gtmctl store secure",
            host, host);
}

/* Each node writes the revocation list of its own host's member of etcd. */
static void warn_of_members(struct job *job, const struct gtm_json *listed)
{
    struct gtm_json *problems = NULL;
    bool ignores = false;

    (void)ctl_request_quietly(job->ctl, "GET", ctl_path("/api/v1/problems"), NULL, &problems);
    EACH_ITEM(problem, gtm_json_get(problems, "items"))
        if (ctl_has(problem, "name", "StoreIgnoresRevocations") && !ignores) {
            ignores = true;
            SAY(job,
                "Warning: a member of etcd still accepts revoked certificates. To end that, %s",
                ctl_text(problem, "hint"));
        }
    EACH_ITEM(row, gtm_json_get(listed, "items")) {
        const char *name = ctl_text(row, "name"), *version = gtm_json_str(row, "version", "");
        if (has_member(row) && has_state(row, "down"))
            SAY(job,
                "Warning: the etcd of %s accepts revoked certificates until its node runs again.",
                name);
        else if (has_state(row, "up") && version[0] != 0 && strverscmp(version, "0.4") < 0)
            SAY(job, "Warning: %s accepts revoked certificates until you upgrade it.", name);
    }
    gtm_json_free(problems);
}

void ctl_host__report(struct job *job, const struct gtm_json *listed)
{
    size_t members = 0;

    EACH_ITEM(row, gtm_json_get(listed, "items"))
        members += has_member(row);
    warn_of_quorum(job, "has", members);
    warn_of_services(job, listed);
    if (gtm_json_count(job->leaving) > 0 && !job->moves)
        warn_of_members(job, listed);
    EACH_ITEM(row, job->leaving) {
        const char *name = ctl_text(row, "name");
        if (!has_state(setup_listed_host(listed, name), "removed"))
            continue;
        warn_of_proxies(job, name);
        if (has_state(row, "up") && ctl_has(row, "role", "node"))
            SAY(job, "%s answers queries for 30 s more, or until you switch it off.", name);
    }
}

static bool stays(const struct job *job, const struct gtm_json *row)
{
    EACH_ITEM(one, job->leaving)
        if (ctl_same(one, row, "name"))
            return false;
    return true;
}

static bool is_node(const struct gtm_json *row)
{
    return !has_state(row, "removed") && ctl_has(row, "role", "node");
}

/* The quorum of the health checks counts the configured regions, also those without a node. */
static void warn_of_regions(struct job *job)
{
    EACH_ITEM(one, job->leaving) {
        const char *region = ctl_text(one, "region");
        bool is_last = is_node(one);
        EACH_ITEM(row, gtm_json_get(job->listed, "items"))
            if (is_node(row) && ctl_has(row, "region", region) &&
                (stays(job, row) || strcmp(ctl_text(row, "name"), ctl_text(one, "name")) < 0))
                is_last = false;
        if (is_last)
            SAY(job,
                "The region %s will have no node. Take it out of cluster.yaml, or add a host "
                "there: health checks freeze when half of the regions do not vote.",
                region);
    }
}

/* The node checks each removal as if the other hosts stayed, and a region may have several. */
int ctl_host__check_remaining(struct job *job)
{
    size_t members = 0, leaving_members = 0, nodes = 0;

    EACH_ITEM(row, gtm_json_get(job->listed, "items")) {
        members += stays(job, row) && has_member(row);
        leaving_members += !stays(job, row) && has_member(row);
        nodes += stays(job, row) && has_state(row, "up") && is_node(row);
    }
    if (gtm_json_count(job->leaving) > 1 && (nodes == 0 || (leaving_members > 0 && members == 0))) {
        setup_refuse(&job->plan, "Add one first: gtmctl host add REGION=ADDRESS --etcd-member",
                     "no host in another region %s",
                     nodes == 0 ? "answers queries" : "has a member of etcd");
        return ctl_setup_refusals(&job->plan, CTL_BLOCKED);
    }
    if (leaving_members > 0)
        warn_of_quorum(job, "will have", members);
    warn_of_regions(job);
    return CTL_OK;
}
