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

#define KEEPS_ACCESS(job, ...) ((job)->keeps_access = true, SAY(job, "Warning: " __VA_ARGS__))

/* A ZSK is replaced without anybody's help. Any other key needs a new DS record at the parent, for
 * which its owner chooses the time. A key in an HSM was never on the host. */
static void replace_zone_keys(struct job *job, const char *zone, const char *revoked)
{
    struct gtm_json *root = NULL;

    if (ctl_get(job->ctl, ctl_path("/api/v1/zones/%s/keys", zone), &root) != CTL_OK)
        job->keeps_access = true;
    EACH_ITEM(key, gtm_json_pointer(root, "/item/keys")) {
        struct gtm_json *answer = NULL;
        bool zsk = ctl_has(key, "role", "zsk");
        if (ctl_has(key, "phase", "going") || gtm_json_str(key, "hook", NULL) != NULL ||
            (revoked != NULL && strcmp(ctl_text(key, "made"), revoked) > 0))
            continue;
        if (zsk && ctl_request_quietly(job->ctl, "POST", ctl_path("/api/v1/zones/%s/roll", zone),
                                       "{\"key\": \"zsk\", \"reason\": \"a host was removed\"}",
                                       &answer) == 200)
            SAY(job, "The ZSK of %s is being replaced, as gtmctl zone keys shows.", zone);
        else
            SAY(job,
                "It can forge answers of %s. Once no rollover runs, run: gtmctl zone roll %s%s%s",
                zone, zone,
                zsk                           ? " zsk"
                : ctl_has(key, "role", "ksk") ? " ksk"
                                              : "",
                zsk ? ""
                    : setup_text(&job->plan,
                                 "\nThen give the parent the new record from: gtmctl zone ds %s",
                                 zone));
        gtm_json_free(answer);
    }
    gtm_json_free(root);
}

void ctl_host__replace_secrets(struct job *job, const struct gtm_json *row, const char *revoked)
{
    struct gtm_json *zones = NULL;

    if (ctl_has(row, "role", "agent") && gtm_json_count(gtm_json_get(row, "databases")) == 0) {
        SAY(job,
            "If it has ever had secret.key, see \"After a theft\" in docs/reference/renewal.md.");
        return;
    }
    SAY(job, "Its secret.key opens the secrets in snapshots and backups of etcd, also later ones. "
             "Unless you wipe its disk, run: gtmctl cert rotate");
    if (ctl_get(job->ctl, ctl_path("/api/v1/dnssec"), &zones) != CTL_OK)
        job->keeps_access = true;
    EACH_ITEM(zone, gtm_json_get(zones, "items"))
        if (!ctl_has(zone, "state", "unsigned"))
            replace_zone_keys(job, ctl_text(zone, "zone"), revoked);
    gtm_json_free(zones);
}

void ctl_host__check_access(struct job *job, const struct gtm_json *row,
                            const struct gtm_json *removal)
{
    const char *host = ctl_text(row, "name");

    if (gtm_json_count(gtm_json_pointer(job->listed, "/cluster/external_etcd")) > 0)
        KEEPS_ACCESS(job,
                     "gtm cannot shut %s out of your own etcd. Revoke its certificate there, "
                     "and restart one member at a time.",
                     host);
    else if (job->issuer_listed)
        KEEPS_ACCESS(job,
                     "etcd trusts an old issuer of %s by itself. In the cluster's folder, revoke "
                     "each issuer-%s of "
                     "secrets/ as gtm-make-certs(8) describes, and run: gtmctl store secure",
                     host, host);
    /* A new password ends no stream. A successor takes the member's place in a step of its own. */
    EACH_ITEM(db, gtm_json_get(row, "databases")) {
        if (!gtm_json_bool(db, "streams", false))
            continue;
        job->keeps_access |= job->invitation.host == NULL;
        SAY(job,
            "Warning: %s still gets the changes of %s. Take it out of cluster.yaml, and stop its "
            "database.",
            ctl_text(db, "member"), ctl_text(db, "group"));
    }
    if (gtm_json_i64(removal, "revoked_issuers", 0) == 0) {
        KEEPS_ACCESS(job,
                     "%s keeps its access to etcd, since the cluster does not know its issuer. "
                     "Repeat the command with -d and the cluster's folder. If that is lost, run: "
                     "gtmctl cert rotate",
                     host);
        return;
    }
    if (gtm_json_bool(removal, "knows_passwords", true))
        KEEPS_ACCESS(job,
                     "%s still knows a replication password. gtm replaces it once the "
                     "database's primary and its agent run: gtmctl db list",
                     host);
    else
        SAY(job, "The certificates of %s are revoked, and the replication passwords replaced.",
            host);
    ctl_host__replace_secrets(job, row, ctl_text(removal, "revoked"));
}

/* Each node writes the revocation list of its own host's member of etcd. */
static void warn_of_members(struct job *job, const struct gtm_json *listed)
{
    struct gtm_json *problems = NULL;

    if (ctl_get(job->ctl, ctl_path("/api/v1/problems"), &problems) != CTL_OK)
        job->keeps_access = true;
    EACH_ITEM(problem, gtm_json_get(problems, "items"))
        EACH_ITEM(node, gtm_json_get(problem, "nodes"))
            if (ctl_has(problem, "name", "StoreIgnoresRevocations") &&
                gtm_json_as_str(node) != NULL)
                KEEPS_ACCESS(job, "on %s, %s. To end that, %s", gtm_json_as_str(node),
                             ctl_text(problem, "detail"), ctl_text(problem, "hint"));
    EACH_ITEM(row, gtm_json_get(listed, "items")) {
        const char *name = ctl_text(row, "name"), *version = gtm_json_str(row, "version", "");
        if (has_member(row) && has_state(row, "down"))
            KEEPS_ACCESS(job,
                         "the etcd of %s accepts revoked certificates until you start its node, or "
                         "remove that host.",
                         name);
        else if (has_state(row, "up") && version[0] != 0 && strverscmp(version, "0.4") < 0)
            KEEPS_ACCESS(job, "%s accepts revoked certificates until you upgrade it.", name);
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
