/* SPDX-License-Identifier: Apache-2.0
 *
 * The cluster's list of hosts is the truth, and hosts.json a copy of it. This file merges the two,
 * and places an invited host among them. See setup.h and folder_int.h.
 */
#include "gtm/ctl/setup/folder_int.h"
#include "gtm/ctl/setup/system_int.h"

#include <string.h>

static const struct gtm_json *first_row(const struct gtm_json *listed)
{
    return gtm_json_first(gtm_json_get(listed, "items"));
}

const struct gtm_json *setup_listed_host(const struct gtm_json *listed, const char *name)
{
    for (const struct gtm_json *row = first_row(listed); row != NULL; row = gtm_json_next(row))
        if (gtm_json_bool(row, "joined", false) && gtm_json_is(row, "name", name))
            return row;
    return NULL;
}

static bool add_row(struct setup_plan *plan, struct setup_cluster *cluster,
                    const struct gtm_json *row)
{
    struct setup_host host;

    if (!gtm_json_bool(row, "joined", false) || gtm_json_is(row, "state", "removed") ||
        setup_host_named(cluster, gtm_json_str(row, "name", "")) != NULL)
        return true;
    return (setup_read_host(plan, row, &host) && setup_add_host(plan, cluster, host) != NULL) ||
           setup_refuse(plan, "Remove it with: gtmctl host remove HOST",
                        "the cluster's host %s does not fit the others",
                        gtm_json_str(row, "name", ""));
}

static bool is_listed_address(const struct gtm_json *listed, const char *address)
{
    for (const struct gtm_json *row = first_row(listed); row != NULL; row = gtm_json_next(row))
        if (gtm_json_bool(row, "joined", false) && !gtm_json_is(row, "state", "removed") &&
            gtm_json_is(row, "address", address))
            return true;
    return false;
}

static bool is_unlisted(const struct gtm_json *listed, const struct setup_host *host)
{
    return setup_listed_host(listed, host->name) == NULL &&
           !is_listed_address(listed, host->address);
}

static bool check_cluster(struct setup_plan *plan, const char *folder,
                          const struct setup_cluster *cluster, const struct gtm_json *listed)
{
    const char *id = gtm_json_str(gtm_json_get(listed, "cluster"), "id", cluster->id);

    return strcmp(id, cluster->id) == 0 ||
           setup_refuse(plan, setup_text(plan, "Add --context %s.", cluster->name),
                        "the context is for another cluster than the one in %s", folder);
}

void setup_check_folder(struct setup_plan *plan, const char *folder, const struct gtm_json *listed)
{
    const char *path = setup_text(plan, "%s/" SETUP_HOSTS_FILE, folder);
    const char *text = setup__read(plan, path);
    struct setup_cluster cluster;

    if (text != NULL && setup_parse_hosts(plan, path, text, &cluster))
        (void)check_cluster(plan, folder, &cluster, listed);
}

bool setup__follow_list(struct setup_plan *plan, struct setup_folder *folder,
                        const struct gtm_json *listed)
{
    struct setup_cluster *cluster = &folder->cluster;
    const struct setup_cluster before = *cluster;
    bool ok = folder->known || setup_read_identity(plan, gtm_json_get(listed, "cluster"), cluster);

    if (!ok)
        return setup_refuse(plan,
                            "Ask the node of a host that has joined, with --server HOST:PORT.",
                            "the node that was asked does not know the cluster's description");
    if (!check_cluster(plan, folder->absolute, cluster, listed))
        return false;
    folder->known = true;
    cluster->count = 0;
    cluster->listed = gtm_json_get(listed, "items");
    /* The folder's order stays, since it numbers the name servers. */
    for (const struct setup_host *host = before.hosts; ok && host < before.hosts + before.count;
         host++)
        ok = is_unlisted(listed, host)
                 ? setup_add_host(plan, cluster, *host) != NULL
                 : add_row(plan, cluster, setup_listed_host(listed, host->name));
    for (const struct gtm_json *row = first_row(listed); ok && row != NULL;
         row = gtm_json_next(row))
        ok = add_row(plan, cluster, row);
    return ok;
}

const char *setup_export_hosts(struct setup_plan *plan, const struct gtm_json *listed)
{
    struct setup_folder folder = {0};

    if (!setup__follow_list(plan, &folder, listed))
        return NULL;
    if (folder.cluster.count > 0)
        return setup_print(plan, &folder.cluster, NULL, NULL);
    setup_refuse(plan, "A node enters its host a few seconds after its start. Try again then.",
                 "the cluster lists no host yet");
    return NULL;
}

struct gtm_json *setup_unlisted_hosts(const char *folder, const struct gtm_json *listed)
{
    struct gtm_json *list = gtm_json_array();
    struct setup_plan aside = {0};
    struct setup_cluster cluster;
    const char *text = setup__read(&aside, setup_text(&aside, "%s/" SETUP_HOSTS_FILE, folder));
    /* Only a node that has joined can show that the folder is this cluster's. */
    bool ours = text != NULL && gtm_json_type(gtm_json_get(listed, "cluster")) == GTM_JSON_OBJECT &&
                setup_parse_hosts(&aside, folder, text, &cluster) &&
                check_cluster(&aside, folder, &cluster, listed);

    for (size_t i = 0; ours && i < cluster.count; i++)
        if (is_unlisted(listed, &cluster.hosts[i]))
            gtm_json_append(list, setup_host_json(&cluster.hosts[i]));
    setup_plan_fini(&aside);
    return list;
}

bool setup_host_answers(const char *address)
{
    return setup__knock(address, SETUP_API_PORT, NULL) != SETUP_SILENT;
}

/* ---- an invited host ---- */

/* etcd takes no learner while a member is away, and would lose its quorum if a second one
 * restarted. */
static bool check_members(struct setup_plan *plan, const struct setup_invite_args *args,
                          const struct setup_host *host)
{
    const struct gtm_json *own =
        host->name != NULL ? setup_listed_host(args->listed, host->name) : NULL;
    bool has_member = gtm_json_type(gtm_json_get(own, "etcd")) == GTM_JSON_OBJECT;

    if (host->etcd == SETUP_NO_MEMBER ||
        (has_member &&
         (args->moves == NULL || !gtm_json_bool(gtm_json_get(own, "etcd"), "healthy", true))))
        return true;
    for (const struct gtm_json *row = first_row(args->listed); row != NULL;
         row = gtm_json_next(row)) {
        const char *name = gtm_json_str(row, "name", "");
        const struct gtm_json *etcd = gtm_json_get(row, "etcd");
        bool leaves_first =
            args->replaces != NULL && strcmp(args->replaces, name) == 0 &&
            (!gtm_json_is(row, "state", "up") || !gtm_json_bool(etcd, "healthy", true));
        if (row == own || leaves_first)
            continue;
        if (!has_member && gtm_json_bool(etcd, "learner", false))
            return setup_refuse(
                plan,
                setup_text(plan, "Repeat the command for that host, or run: gtmctl host remove %s",
                           name),
                "etcd takes one new member at a time, and %s (%s) has not finished its join", name,
                gtm_json_str(row, "address", ""));
        if (!gtm_json_bool(etcd, "healthy", true))
            return setup_refuse(
                plan,
                setup_text(
                    plan,
                    "Start that member. If its host is gone, run: gtmctl host replace %s ADDRESS",
                    name),
                "etcd's members cannot change while etcd-%s (%s) does not answer", name,
                gtm_json_str(row, "address", ""));
    }
    return true;
}

static const struct setup_host *move_host(struct setup_plan *plan, struct setup_cluster *cluster,
                                          const struct setup_host *moving, struct setup_host *to)
{
    const struct setup_host *there = setup_host_at(cluster, to->address);
    size_t others = 0;

    for (size_t i = 0; i < cluster->count; i++)
        others += cluster->hosts[i].etcd != SETUP_NO_MEMBER && &cluster->hosts[i] != moving;
    if (there != NULL && there != moving)
        setup_refuse(plan, "Give each host its own address.", "the host %s has the address %s",
                     there->name, to->address);
    else if ((moving->local == NULL) != (to->local == NULL) ||
             (strchr(moving->address, ':') == NULL) != (strchr(to->address, ':') == NULL))
        setup_refuse(plan,
                     "Give ,local=ADDRESS only if the host had one. Otherwise run: gtmctl host "
                     "replace HOST ADDRESS",
                     "a host cannot change between IPv4 and IPv6, or go behind NAT or leave it");
    else if (moving->etcd != SETUP_NO_MEMBER && others == 0 && cluster->count > 1)
        setup_refuse(
            plan, "Add a second member first: gtmctl host add REGION=ADDRESS --etcd-member",
            "%s has etcd's only member, so the other hosts could not learn its new address",
            moving->name);
    if (setup_refused(plan))
        return NULL;
    struct setup_host *host = &cluster->hosts[moving - cluster->hosts];
    host->address = to->address;
    host->local = to->local;
    host->public = to->public != NULL ? to->public : host->public;
    if (host->public != NULL && strcmp(host->public, host->address) == 0)
        host->public = NULL;
    return host;
}

static bool take_role(struct setup_plan *plan, const struct setup_cluster *cluster,
                      const struct setup_invite_args *args, struct setup_host *host)
{
    struct setup_host old;

    for (size_t i = 0; i < cluster->count; i++)
        if (cluster->hosts[i].role == SETUP_WITNESS &&
            strcmp(cluster->hosts[i].region, host->region) == 0)
            host->role = SETUP_WITNESS;
    if (args->agent_only)
        host->role = SETUP_AGENT_ONLY;
    host->etcd = args->etcd_member ? SETUP_LATER_MEMBER : SETUP_NO_MEMBER;
    if (args->replaces == NULL ||
        !setup_read_host(plan, setup_listed_host(args->listed, args->replaces), &old))
        return args->replaces == NULL;
    host->role = old.role;
    host->etcd = old.etcd != SETUP_NO_MEMBER ? SETUP_LATER_MEMBER : SETUP_NO_MEMBER;
    return old.public == NULL || host->public != NULL || strcmp(old.address, host->address) == 0 ||
           setup_refuse(
               plan,
               setup_text(plan, "Name the new host's too, as in %s,public=ADDRESS.", host->address),
               "the host %s has a public address", old.name);
}

/* A repeated command with a mistyped address would otherwise add a second successor. */
static bool check_successor(struct setup_plan *plan, const struct setup_invite_args *args)
{
    for (const struct gtm_json *row = first_row(args->listed);
         row != NULL && args->replaces != NULL; row = gtm_json_next(row))
        if (gtm_json_is(row, "replaces", args->replaces) && gtm_json_is(row, "state", "up"))
            return setup_refuse(plan, "Repeat the command with that address, or replace that host.",
                                "the host %s (%s) replaces %s already",
                                gtm_json_str(row, "name", ""), gtm_json_str(row, "address", ""),
                                args->replaces);
    return true;
}

const struct setup_host *setup__place_host(struct setup_plan *plan, struct setup_cluster *cluster,
                                           const struct setup_invite_args *args)
{
    const struct setup_host *moving =
        args->moves != NULL ? setup_host_named(cluster, args->moves) : NULL;
    struct setup_host host;

    if (!setup_parse_host(plan, args->host, &host) || !take_role(plan, cluster, args, &host))
        return NULL;
    if (moving != NULL)
        return check_members(plan, args, moving) ? move_host(plan, cluster, moving, &host) : NULL;
    const struct setup_host *there = setup_host_at(cluster, host.address);
    if (there == NULL)
        return check_successor(plan, args) && check_members(plan, args, &host)
                   ? setup_add_host(plan, cluster, host)
                   : NULL;
    const struct gtm_json *row = setup_listed_host(args->listed, there->name);
    if (args->replaces != NULL && strcmp(args->replaces, there->name) != 0 &&
        !gtm_json_is(row, "replaces", args->replaces) &&
        strcmp(gtm_json_str(row, "state", "invited"), "invited") != 0) {
        setup_refuse(
            plan,
            setup_text(plan,
                       "Check the address. If no new host is needed, run: gtmctl host remove %s",
                       args->replaces),
            "%s is the address of the host %s, which is in the cluster already", host.address,
            there->name);
        return NULL;
    }
    if (gtm_json_is(row, "state", "invited")) { /* its join may have asked for these */
        struct setup_host *invited = &cluster->hosts[there - cluster->hosts];
        invited->local = host.local != NULL ? host.local : invited->local;
        invited->public = host.public != NULL ? host.public : invited->public;
    }
    if (strcmp(there->region, host.region) != 0 ||
        (host.etcd != SETUP_NO_MEMBER && there->etcd == SETUP_NO_MEMBER) ||
        (host.role == SETUP_AGENT_ONLY && there->role != SETUP_AGENT_ONLY) ||
        (host.local != NULL && strcmp(setup_own_address(there), host.local) != 0) ||
        (host.public != NULL && strcmp(setup_public_address(there), host.public) != 0)) {
        setup_refuse(
            plan,
            strcmp(gtm_json_str(row, "state", "invited"), "invited") != 0
                ? "Check the address."
                : setup_text(plan, "If that host has not joined, run: gtmctl host remove %s",
                             there->name),
            "%s is the address of the host %s, which has another region or role, or other options",
            host.address, there->name);
        return NULL;
    }
    return check_members(plan, args, there) ? there : NULL;
}
