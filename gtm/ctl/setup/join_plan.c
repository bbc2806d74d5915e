/* SPDX-License-Identifier: Apache-2.0
 *
 * The decisions of join: what it refuses, and how it sets up the node. See host_int.h.
 */
#include "gtm/ctl/setup/host_int.h"

#include <stdlib.h>
#include <string.h>

#define CLOCK_OFF_MAX_S 5
#define SET_CLOCK       "Fix the clock that is wrong, for example with timedatectl set-ntp true."

/* ---- refusals ---- */

static bool check_history(struct setup_plan *plan, const struct setup_join_facts *facts)
{
    static const char hint[] =
        "Check that this is the right file for this host. To use the host "
        "for something else, see \"Start again\" in docs/reference/setup.md.";
    const struct setup_join_file *file = facts->file, *joined = facts->joined;

    if (joined != NULL && strcmp(joined->cluster.id, file->cluster.id) != 0)
        return setup_refuse(plan, hint,
                            "this host belongs to the cluster %s (ID %s), and the join file is for "
                            "another cluster: %s (ID %s)",
                            joined->cluster.name, joined->cluster.id, file->cluster.name,
                            file->cluster.id);
    if (joined != NULL && strcmp(joined->host->name, file->host->name) != 0)
        return setup_refuse(plan, hint, "this host has joined as %s, and the join file is for %s",
                            joined->host->name, file->host->name);
    if (joined != NULL && (joined->host->local == NULL) != (file->host->local == NULL))
        return setup_refuse(plan, hint, "this host has joined %s NAT, and cannot change that",
                            joined->host->local != NULL ? "behind" : "without");
    if (facts->older)
        return setup_refuse(plan, "Use a new token, or the file " SETUP_HOST_FILE ".",
                            "the join file is out of date: this host has got a newer issuer since");
    const char *left = facts->has_node_file   ? SETUP_NODE_FILE
                       : facts->has_etcd_data ? SETUP_ETCD_DATA
                       : facts->has_node_data ? SETUP_NODE_DATA
                                              : NULL;
    if (joined == NULL && left != NULL && file->host->role != SETUP_AGENT_ONLY)
        return setup_refuse(plan, hint, "this host was set up for gtm before, and still has %s",
                            left);
    return true;
}

static void check_ports(struct setup_plan *plan, const struct setup_join_facts *facts)
{
    const struct setup_host *host = facts->file->host;

    for (size_t i = 0; i < SETUP_PORTS; i++) {
        unsigned number = facts->ports[i].number;
        bool udp = facts->ports[i].udp;
        bool needed = facts->ports[i].of_etcd    ? host->etcd != SETUP_NO_MEMBER
                      : number == SETUP_DNS_PORT ? host->role == SETUP_NODE
                                                 : host->role != SETUP_AGENT_ONLY;
        bool ours =
            facts->joined != NULL && (facts->ports[i].of_etcd ? facts->etcd : facts->gtmd).running;
        if (needed && !ours && facts->ports[i].error != 0)
            setup_refuse(plan,
                         setup_text(plan,
                                    "Stop the program that has it, or bind that to other "
                                    "addresses. This shows which it is: ss -lnp%s sport = :%u",
                                    udp ? "u" : "t", number),
                         "%s port %u of %s cannot be used: %s", udp ? "UDP" : "TCP", number,
                         setup_own_address(host), strerror(facts->ports[i].error));
    }
}

void setup__check_host(struct setup_plan *plan, const struct setup_join_facts *facts)
{
    const struct setup_host *host = facts->file->host;

    if (!check_history(plan, facts))
        return;
    if (facts->address_error != 0)
        setup_refuse(
            plan,
            "Each host has its own join file. Behind 1:1 NAT, also name the address that the host "
            "itself has, as in us-east=192.0.2.5,local=10.0.0.5.",
            "the join file is for the host %s at %s, and this host does not have that "
            "address",
            host->name, setup_own_address(host));
    else
        check_ports(plan, facts);
    if (facts->args->new_etcd != 0 && host->etcd == SETUP_NO_MEMBER)
        setup_refuse(plan, "Run the command on the hosts that have a member.",
                     "the host %s runs no member of etcd", host->name);
    const char *lacking = host->etcd != SETUP_NO_MEMBER && !facts->etcd.installed
                              ? "gtm-etcd.service"
                          : !facts->gtmd.installed  ? "gtmd.service"
                          : !facts->timer.installed ? "gtm-renew.timer"
                                                    : NULL;
    if (lacking != NULL)
        setup_refuse(plan, "Install the package gtm-node, which brings gtmd and etcd.",
                     "%s is not installed, or is masked", lacking);
}

void setup__check_offset(struct setup_plan *plan, const struct setup_peer *peer)
{
    if (llabs(peer->ahead_s) > CLOCK_OFF_MAX_S)
        setup_refuse(plan, SET_CLOCK, "this host's clock is %lld seconds %s that of %s",
                     llabs(peer->ahead_s), peer->ahead_s > 0 ? "behind" : "ahead of", peer->url);
}

/* Returns how many answer. */
static size_t check_peers(struct setup_plan *plan, const struct setup_join_facts *facts)
{
    const char *address = setup_own_address(facts->file->host);
    size_t answering = 0;

    for (size_t i = 0; i < facts->peers_count; i++) {
        const struct setup_peer *peer = &facts->peers[i];
        answering += peer->answers;
        if (peer->source != NULL && strcmp(peer->source, address) != 0)
            setup_refuse(plan,
                         "Add a route to that host with the right source address, or give init the "
                         "address that is used.",
                         "this host sends to %s from %s, and etcd there accepts it only from %s",
                         peer->url, peer->source, address);
        else if (peer->error != NULL)
            setup_refuse(plan,
                         "Check that this is the cluster's etcd, that it trusts the cluster's "
                         "certificates, that both clocks are right, and that no NAT hides this "
                         "host's address.",
                         "%s does not answer as this cluster's etcd: %s", peer->url, peer->error);
        else
            setup__check_offset(plan, peer);
    }
    return answering;
}

/* ---- the node ---- */

static const char *node_file(struct setup_plan *plan, const struct setup_join_facts *facts)
{
    const struct setup_join_file *file = facts->file;
    const struct setup_host *host = file->host;
    struct setup_identity who = setup_identity(plan, host, SETUP_FOR_NODE);
    struct gtm_buf out = {0};

    gtm_buf_addf(&out,
                 "# This node of the cluster %s. You may edit this file: join never changes it.\n"
                 "# Every key is listed by: gtmctl config docs node\n%s",
                 file->cluster.name, setup__common_sections(plan, file, SETUP_FOR_NODE, ""));
    if (host->role == SETUP_WITNESS)
        gtm_buf_adds(&out, "roles: [witness]\n");
    else if (host->public != NULL && facts->has_public_address)
        gtm_buf_addf(&out, "dns:\n  listen: [\"%s\", \"%s\"]\n",
                     setup_host_port(plan, setup_own_address(host), SETUP_DNS_PORT),
                     setup_host_port(plan, host->public, SETUP_DNS_PORT));
    else /* one address only, since a local resolver may have port 53 of another */
        gtm_buf_addf(&out,
                     "dns:\n  listen: [\"%s\"]  # add the host's public address, if it has one\n",
                     setup_host_port(plan, setup_own_address(host), SETUP_DNS_PORT));
    if (host->role != SETUP_WITNESS && facts->resolver != NULL)
        gtm_buf_addf(&out,
                     "  parent_check: \"%s\"  # the resolver with which delegations are checked\n",
                     facts->resolver);
    gtm_buf_addf(&out, "api:\n  listen: \"%s\"\n",
                 setup_host_port(plan, setup_own_address(host), SETUP_API_PORT));
    if (host->local != NULL)
        gtm_buf_addf(&out, "  advertise: \"%s\"\n",
                     setup_host_port(plan, host->address, SETUP_API_PORT));
    gtm_buf_addf(&out, "  tls: {ca: " SETUP_CA ", cert: %s, key: %s%s}\n", who.cert, who.key,
                 gtm_json_str(file->files, SETUP_CRL, NULL) != NULL ? ", crl: " SETUP_CRL : "");
    return setup_take(plan, &out);
}

/* gtmd counts as started only when it has a configuration, so the start is not waited for. */
static void add_node(struct setup_plan *plan, const struct setup_join_facts *facts, bool moved)
{
    struct setup_unit unit = facts->gtmd;

    setup__add_keys(plan, facts->file, SETUP_FOR_NODE);
    if (!moved)
        setup_add_file(plan, SETUP_CREATE, SETUP_NODE_FILE, "root", 0644, node_file(plan, facts));
    if (facts->resolver == NULL && !facts->has_node_file && facts->file->host->role == SETUP_NODE)
        gtm_buf_adds(&plan->notes,
                     "This node does not check its zones' delegations, because /etc/resolv.conf "
                     "names no resolver. To change that, set dns.parent_check in " SETUP_NODE_FILE
                     ".\n");
    /* After an interrupted move, only the free port shows that gtmd has the former address. */
    if (unit.running && (moved || (facts->node_file_fits && facts->ports[2].error == 0))) {
        if (facts->has_agent_file) /* its file names this host's member of etcd too */
            SETUP_ADD_RUN(plan, NULL, "systemctl", "try-restart", setup__agent_unit(facts->file));
        SETUP_ADD_RUN(plan, NULL, "systemctl", "stop", "gtmd.service");
        unit.running = false;
    }
    setup_add_unit(plan, "gtmd.service", &unit, false);
    if (!unit.running)
        setup_await_port(plan, setup_own_address(facts->file->host), SETUP_API_PORT,
                         "The log says why: journalctl -u gtmd");
}

void setup__plan_join(struct setup_plan *plan, const struct setup_join_facts *facts)
{
    const struct setup_join_file *file = facts->file;
    const struct setup_host *host = file->host;
    const char *crl = gtm_json_str(file->files, SETUP_CRL, NULL);
    size_t answering = check_peers(plan, facts);
    bool quorum = true;

    if (!setup_refused(plan) && host->etcd == SETUP_NO_MEMBER && answering == 0)
        setup_refuse(plan,
                     file->cluster.external_count > 0
                         ? "Start etcd, and open its client port to this host."
                         : "Join the hosts that run etcd first, and open their port 2379 to this "
                           "host.",
                     "no member of etcd answers; the first one is %s", facts->peers[0].url);
    if (setup_refused(plan))
        return;
    /* Only the old join file tells the former address. */
    bool moved = setup__plan_move(plan, facts);
    /* From this step on, whatever else is found here is this cluster's. */
    plan->exclusive = facts->joined == NULL;
    setup_add_file(plan, SETUP_REPLACE, SETUP_HOST_FILE, "root", 0600, file->text);
    setup__add_description(plan, file);
    if (facts->has_token_file)
        SETUP_ADD_RUN(plan, NULL, "rm", SETUP_TOKEN_FILE);
    /* A list that is there stays, since it may be newer than the join file. */
    if (crl != NULL && host->role != SETUP_AGENT_ONLY)
        setup_add_file(plan, SETUP_CREATE, SETUP_CRL_FILE, "root", 0644,
                       setup_text(plan, "%s", crl));
    if (host->etcd != SETUP_NO_MEMBER)
        quorum = setup__plan_member(plan, facts);
    if (host->role != SETUP_AGENT_ONLY)
        add_node(plan, facts, moved);
    if (facts->has_agent_file && facts->joined != NULL)
        setup__add_keys(plan, file, SETUP_FOR_AGENT);
    if (facts->has_proxy && facts->joined != NULL)
        setup__add_keys(plan, file, SETUP_FOR_PROXY);
    setup_add_unit(plan, "gtm-renew.timer", &facts->timer, true);
    if (!facts->synchronized)
        gtm_buf_adds(&plan->notes, "This host's clock is not synchronized. Run an NTP client, such "
                                   "as systemd-timesyncd or chrony.\n");
    gtm_buf_addf(&plan->closing, "The host %s has joined the cluster %s.\n", host->name,
                 file->cluster.name);
    if (facts->args->new_etcd != 0)
        gtm_buf_adds(&plan->closing, "Once most members of the new etcd run, fill it. Run on any "
                                     "node: gtmctl store recover --reason TEXT\n");
    else if (!quorum)
        gtm_buf_adds(&plan->closing, "etcd has no quorum yet. It starts to work once most of its "
                                     "hosts have joined, so join the next one.\n");
    else if (host->role == SETUP_AGENT_ONLY)
        gtm_buf_addf(&plan->closing, "Next, run here: gtmctl db %s GROUP\n",
                     setup__has_only_proxy_key(file) ? "proxy" : "enroll");
    else
        gtm_buf_adds(&plan->closing, "To see the nodes that have joined, run: gtmctl node list\n");
}
