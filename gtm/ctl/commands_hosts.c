/* SPDX-License-Identifier: Apache-2.0
 *
 * The commands for the cluster's hosts and people.
 */
#include "gtm/ctl/cluster/cmd_host.h"
#include "gtm/ctl/commands_int.h"

static const struct ctl_option opt_folder[] = {
    TEXT("--dir", "FOLDER", dir, "Use this as the cluster's folder (default: the current one)",
         .letter = 'd'),
    {0}};
static const struct ctl_option opt_ssh[] = {
    TEXT("--ssh", "COMMAND", setup.ssh, "Reach the host with this command (default: ssh)"), {0}};
static const struct ctl_option opt_add[] = {
    SWITCH("--etcd-member", setup.etcd_member, "Run a member of etcd on the host too"),
    SWITCH("--agent-only", setup.agent_only, "Run no node on the host, but only database proxies"),
    SWITCH("--with-database", setup.standby,
           "Give a host without a node the secret key, which db enroll needs"),
    TEXT("--standby-of", "GROUP", setup.groups,
         "Make the host's unused database a standby of this group", .repeats = 1),
    {0}};
static const struct ctl_option opt_all[] = {
    SWITCH("--all", record.all, "Also list the hosts that have been removed"), {0}};
static const struct ctl_option opt_user[] = {
    TEXT("--role", "ROLE", setup.role,
         "Give the role viewer (the default), operator, admin or breakglass"),
    SWITCH("--force", force, "Replace all certificates that the person has, and lift a revocation"),
    {0}};
static const struct ctl_option opt_import[] = {
    TEXT("--name", "NAME", name, "Use this name for the context (default: the cluster's)"), {0}};

#define CHANGE ctl_opt_dry_run, ctl_opt_reason
#define SSH_HELP                                                                                  \
    "The command needs the folder secrets that init has made, the role admin, and ssh with sudo " \
    "on the host, which must have the package gtm-node. "
#define REPEAT_HELP                                                                               \
    "You can repeat it after an interruption. It updates the zone file in the cluster's folder, " \
    "and says what to change in cluster.yaml and in the parent zone."

static const struct ctl_column user_columns[] = {
    {"NAME", "name", CTL_COL_TEXT, false, false},
    {"ROLE", "role", CTL_COL_TEXT, false, false},
    {"STATE", "state", CTL_COL_WORD, false, false},
    {"EXPIRES IN", "expires", CTL_COL_LEFT, false, false},
    {"ADDED BY", "added_by", CTL_COL_TEXT, false, false},
    {"REVOKED BY", "revoked_by", CTL_COL_RARE, false, false},
    {0}};

static const struct ctl_command rows[] = {
    {"host", "list", "", 0, 0, OPTIONS(WATCH, opt_all),
     "List the hosts with their nodes, etcd and databases", NULL,
     .action = {.route = "GET /api/v1/hosts", .print = ctl_print_hosts}},
    {"host", "add", "REGION=ADDRESS", 1, 1,
     OPTIONS(opt_add, opt_folder, opt_ssh, CHANGE, ctl_opt_yes), "Add a host, also in a new region",
     "  " SSH_HELP REPEAT_HELP
     " Example:\n    gtmctl host add sa-east=192.0.2.9 --etcd-member --standby-of orders -d shop\n",
     .run = ctl_host_add},
    {"host", "replace", "HOST ADDRESS", 2, 2, OPTIONS(opt_folder, opt_ssh, CHANGE, ctl_opt_yes),
     "Replace a dead or running host with a new one",
     "  The new host gets the old one's region and role, a member of etcd if that had one, and "
     "standbys of its databases. "
     "The old host is removed for good, unless ADDRESS is its own. " SSH_HELP REPEAT_HELP "\n",
     .run = ctl_host_replace},
    {"host", "readdress", "HOST ADDRESS", 2, 2, OPTIONS(opt_folder, opt_ssh, CHANGE, ctl_opt_yes),
     "Move a host to another address, with its data",
     "  The host must have the new address already. If it still has the old one too, its primaries "
     "are switched over first. " SSH_HELP REPEAT_HELP "\n",
     .run = ctl_host_readdress},
    {"host", "remove", "HOST", 1, 1, OPTIONS(opt_folder, CHANGE, ctl_opt_yes),
     "Remove a host for good",
     "  The command switches the host's primaries over, and removes its member from etcd. The node "
     "loses its vote, answers queries for 30 s more, and never starts again. Exit status 1 means "
     "that "
     "the host may still have access, and 5 that etcd would lose its "
     "quorum, a database its last copy, or a zone its last name server. " REPEAT_HELP "\n",
     .run = ctl_host_remove},
    {"host", "export", "", 0, 0, NULL, "Print the list of hosts in the format of hosts.json", NULL,
     .run = ctl_host_export},
    {"region", "retire", "REGION", 1, 1, OPTIONS(opt_folder, CHANGE, ctl_opt_yes),
     "Remove all hosts of a region for good",
     "  It does for each host what gtmctl host remove does. The region's endpoints serve users "
     "until you take them out of cluster.yaml.\n",
     .run = ctl_region_retire},
    {"user", "list", "", 0, 0, OPTIONS(OUT), "List the people who have or had access", NULL,
     .action = {.route = "GET /api/v1/people", .columns = user_columns}},
    {"user", "add", "NAME", 1, 1, OPTIONS(opt_user, CHANGE), "Create an access file for a person",
     "  The file works once, within a week. On a terminal it is written to NAME.access, and "
     "otherwise to standard output. "
     "The command needs an admin's certificate, or root on a host, and no key of the CA. Example:\n"
     "    ssh 192.0.2.5 sudo gtmctl user add alice --role admin | gtmctl context import -\n",
     .run = ctl_user_add},
    {"user", "revoke", "NAME", 1, 1, OPTIONS(CHANGE, ctl_opt_yes),
     "End a person's certificates, logins and sessions",
     "  All nodes that reach etcd refuse the name within seconds, in any case of its letters. The "
     "last admin cannot be revoked.\n",
     .run = ctl_user_revoke},
    {"user", "reinstate", "NAME", 1, 1, OPTIONS(CHANGE),
     "Admit a revoked person's logins and new certificates again", NULL,
     .action = {.route = "POST /api/v1/people/{0}/reinstate", .print = ctl_print_reinstated}},
    {"user", "renew", "", 0, 0, OPTIONS(CHANGE), "Renew your own certificate for a year",
     "  The command replaces the certificate and the key of your context. It works only until the "
     "present certificate expires.\n",
     .run = ctl_user_renew},
    {"context", "import", "FILE", 1, 1, OPTIONS(opt_import, ctl_opt_dry_run),
     "Create a context from an access file",
     "  The file comes from gtmctl user add, and - stands for standard input. The command makes a "
     "key of your own, and uses the file up.\n",
     .run = ctl_context_import},
};
const struct ctl_subject ctl_commands_hosts = {rows, sizeof(rows) / sizeof(rows[0])};
