/* SPDX-License-Identifier: Apache-2.0
 *
 * The commands that set a cluster and its hosts up.
 */
#include "gtm/ctl/cmd_setup.h"
#include "gtm/ctl/commands_int.h"

static const struct ctl_option opt_init[] = {
    TEXT("--zone", "ZONE", setup.zone, "the DNS zone that gtm answers for"),
    TEXT("--host", "REGION=ADDRESS", setup.hosts, "a host; repeat it for each one",
         .repeats = CTL_TEXTS_MAX),
    TEXT("--witness", "PLACE=ADDRESS", setup.witnesses, "a host that votes, but serves no users",
         .repeats = 1),
    TEXT("--etcd", "URL[,URL]", setup.etcd, "use your own etcd, at these client URLs"),
    TEXT("--etcd-ca", "FILE", setup.etcd_ca, "the CA of your own etcd"),
    TEXT("--etcd-cert", "FILE", setup.etcd_cert, "the client certificate for it"),
    TEXT("--etcd-key", "FILE", setup.etcd_key, "the key of that certificate"),
    {0}};
static const struct ctl_option opt_folder[] = {
    TEXT("--dir", "FOLDER", dir, "the cluster's folder, with hosts.json", .letter = 'd'), {0}};
static const struct ctl_option opt_invite[] = {
    SWITCH("--etcd-member", setup.etcd_member, "the host also runs a member of etcd"),
    SWITCH("--agent-only", setup.agent_only, "the host only runs a database, and no node"),
    {0}};
static const struct ctl_option opt_enroll[] = {
    SWITCH("--listen", setup.listen, "make PostgreSQL listen on the host's address (a restart)"),
    SWITCH("--standby", setup.standby, "move an unused cluster aside, for a copy of the primary"),
    TEXT("--cluster", "VERSION/NAME", setup.cluster, "which of several PostgreSQL clusters"),
    TEXT("--member", "MEMBER", setup.member, "its name in the group (default: pg-REGION)"),
    {0}};

static const struct ctl_command rows[] = {
    {"init", NULL, "CLUSTER", 1, 1, OPTIONS(opt_init, opt_folder, ctl_opt_dry_run),
     "create the files for a new cluster",
     "  Works offline. It writes a CA, a join file for each host, cluster.yaml and a zone file "
     "into the folder CLUSTER, and adds a context for you. Two regions need a --witness. You can "
     "repeat it: it keeps your edits, and never replaces a key. Example:\n"
     "    gtmctl init shop --zone gtm.example.com --host us-east=192.0.2.5 \\\n"
     "        --host eu-west=198.51.100.5 --host ap-south=203.0.113.5\n",
     ctl_init},
    {"join", NULL, "FILE", 1, 1, OPTIONS(ctl_opt_dry_run, ctl_opt_yes),
     "set this host up from its join file",
     "  Run it as root on a host with the package gtm-node. It checks the address, the ports and "
     "the clock, writes the keys and node.yaml, and starts etcd and gtmd. You can repeat it, also "
     "after it was interrupted. --yes is only needed to replace a member of etcd that has lost its "
     "data. Exit status 5: it was refused, and nothing was changed. Example:\n"
     "    ssh 192.0.2.5 sudo gtmctl join - < shop/us-east.join\n",
     ctl_join_cluster},
    {"node", "invite", "REGION=ADDRESS", 1, 1, OPTIONS(opt_invite, opt_folder, ctl_opt_dry_run),
     "create the join file for another host",
     "  Works offline, in the folder that init has made. A new member of etcd enters as a learner "
     "when its host joins, and votes once it has caught up. Example:\n"
     "    gtmctl node invite us-east=192.0.2.6 -d ./shop\n",
     ctl_node_invite},
    {"replication", "enroll", "GROUP", 1, 1, OPTIONS(opt_enroll, ctl_opt_dry_run, ctl_opt_yes),
     "start the agent for this host's PostgreSQL",
     "  Run it as root on a host that has joined. It finds Debian's PostgreSQL, writes db.yaml and "
     "the agent's keys, and starts the agent, which changes nothing until the group is adopted. "
     "The database is only touched for --listen and --standby, and after a question. Exit status "
     "5: it was refused, and nothing was changed.\n",
     ctl_replication_enroll},
};
const struct ctl_subject ctl_commands_setup = {rows, sizeof(rows) / sizeof(rows[0])};
