/* SPDX-License-Identifier: Apache-2.0
 *
 * What store secure does on the machine with the cluster's folder: it makes the trust list, and
 * takes it to each host. That goes over ssh, like a join file. No service of gtm may restart etcd,
 * and an order through etcd could come from the very people who are to be shut out. See setup.h.
 */
#include "gtm/ctl/setup/remote.h"
#include "gtm/ctl/setup/trust_int.h"

#include <stdio.h>
#include <string.h>
#include <unistd.h>

#define REMOTE_COMMAND "sudo gtmctl store secure --local"

/* A host that was invited but whose node has never run needs no visit: its issuer is in the list.
 */
static void choose_hosts(struct setup_plan *plan, const struct setup_folder *folder,
                         const struct gtm_json *nodes, struct setup_secure_hosts *ret)
{
    const struct setup_cluster *cluster = &folder->cluster;
    bool runs[SETUP_HOSTS_MAX] = {0};

    EACH_ITEM(node, gtm_json_get(nodes, "missing"))
        setup_refuse(plan, "Start it. If it is gone for good, run: gtmctl node forget NODE",
                     "the node %s is away", gtm_json_str(node, "name", ""));
    EACH_ITEM(node, gtm_json_get(nodes, "items")) {
        const char *name = gtm_json_str(node, "name", "");
        const struct setup_host *host = setup_host_of_node(plan, cluster, name);
        if (host != NULL)
            runs[host - cluster->hosts] = true;
    }
    for (size_t i = 0; i < cluster->count; i++)
        if (runs[i] || cluster->hosts[i].role == SETUP_AGENT_ONLY)
            ret->hosts[ret->count++] = cluster->hosts[i];
}

static void plan_folder(struct setup_plan *plan, const struct setup_folder *folder,
                        const struct gtm_json *nodes, struct setup_secure_hosts *ret)
{
    struct gtm_buf members = {0}, accepted = {0};
    const char *trust = setup__make_trust(plan, folder, &accepted);

    ret->accepted = setup_take(plan, &accepted);
    choose_hosts(plan, folder, nodes, ret);
    for (size_t i = 0; i < ret->count; i++)
        if (ret->hosts[i].etcd != SETUP_NO_MEMBER)
            gtm_buf_addf(&members, SETUP_INPUT_MEMBER "%s\n",
                         setup_url(plan, ret->hosts[i].address, SETUP_PEER_PORT));
    if (members.len == 0 && !setup_refused(plan))
        setup_refuse(plan, "Check --context, and start the nodes.",
                     "no node runs on a host that has a member of etcd");
    ret->input = setup_text(plan, "%s%s", setup_take(plan, &members), trust != NULL ? trust : "");
    setup_add_file(plan, SETUP_REPLACE,
                   setup_text(plan, "%s/" SETUP_SECRETS "/" SETUP_TRUST, folder->path), NULL, 0644,
                   trust);
    plan->risk = setup_text(plan,
                            "The hosts will take their steps one at a time. etcd will then accept "
                            "only the hosts, nodes and agents whose issuer or certificate is in "
                            "%s/" SETUP_SECRETS ", and those that you add later. Scripts that use "
                            "etcd with a person's certificate will stop working.",
                            folder->path);
}

void setup_secure(struct setup_plan *plan, const char *path, const struct gtm_json *nodes,
                  struct setup_secure_hosts *ret)
{
    struct setup_folder folder = {0};
    bool ok = setup__read_folder(plan, path, &folder);

    if (ok && folder.cluster.external_count > 0)
        setup_refuse(plan, "Follow the section \"etcd\" of docs/reference/security.md.",
                     "this cluster uses your own etcd, which gtm cannot restart");
    else if (ok)
        plan_folder(plan, &folder, nodes, ret);
    gtm_json_free(folder.secrets);
}

const char *setup_secure_check_clients(struct setup_plan *plan,
                                       const struct setup_secure_hosts *all,
                                       const struct gtm_json *certificates, bool force)
{
    struct gtm_buf warnings = {0};

    EACH_ITEM(row, gtm_json_get(certificates, "items")) {
        const char *kind = gtm_json_str(row, "kind", ""), *use = gtm_json_str(row, "use", NULL);
        const char *expires = gtm_json_str(row, "expires", NULL);
        if ((strcmp(kind, "node") != 0 && strcmp(kind, "agent") != 0) ||
            (use != NULL && strcmp(use, "etcd.tls.cert") != 0) ||
            (expires != NULL && strstr(all->accepted, expires) != NULL))
            continue;
        const char *why =
            expires == NULL
                ? setup_text(plan, "is unknown, because %s", gtm_json_str(row, "why", ""))
                : setup_text(
                      plan,
                      "expires %s, and is not among the valid host certificates in " SETUP_SECRETS
                      " or on the joined hosts",
                      expires);
        const char *text = setup_text(plan, "etcd may refuse the %s %s: its certificate %s", kind,
                                      gtm_json_str(row, "holder", ""), why);
        if (force)
            gtm_buf_addf(&warnings, "Warning: %s.\n", text);
        else
            setup_refuse(plan,
                         expires == NULL ? "Start it, and repeat the command. To go on "
                                           "without it, add --force."
                                         : "Copy the file of its etcd.tls.cert into " SETUP_SECRETS
                                           ", as NAME.pem. If it was renewed just now, only repeat "
                                           "the command. To go on without it, add --force.",
                         "%s", text);
    }
    return setup_take(plan, &warnings);
}

static int run_on_host(struct setup_plan *plan, const struct setup_host *host, const char *ssh,
                       const char *options, const char *text, int output_fd)
{
    return setup_run_on_host(
        plan, ssh, host->address, setup_text(plan, REMOTE_COMMAND " %s", options),
        setup_text(plan, SETUP_INPUT_HOST "%s\n%s", host->address, text), output_fd);
}

int setup_secure_visit(struct setup_plan *plan, const struct setup_secure_hosts *all,
                       const struct setup_host *host, const char *ssh, const char *options)
{
    return run_on_host(plan, host, ssh, options, all->input, STDOUT_FILENO);
}

int setup_secure_check_host(struct setup_plan *plan, struct setup_secure_hosts *all,
                            const struct setup_host *host, const char *ssh)
{
    struct gtm_buf accepted = {0};
    FILE *output = tmpfile();
    char line[256];

    if (output == NULL)
        return -1;
    int status = run_on_host(plan, host, ssh, "--dry-run",
                             setup_text(plan, SETUP_INPUT_REPORT "%s", all->input), fileno(output));
    gtm_buf_adds(&accepted, all->accepted);
    if (fseek(output, 0, SEEK_SET) == 0)
        while (fgets(line, sizeof(line), output) != NULL) {
            if (strncmp(line, SETUP_ACCEPTED, strlen(SETUP_ACCEPTED)) == 0)
                gtm_buf_adds(&accepted, line);
            else
                fputs(line, stdout);
        }
    fflush(stdout);
    fclose(output);
    all->accepted = setup_take(plan, &accepted);
    return status;
}
