/* SPDX-License-Identifier: Apache-2.0
 *
 * The commands that set a cluster and its hosts up.
 */
#include "gtm/ctl/cluster/cmd_setup.h"
#include "gtm/ctl/commands_int.h"

static const struct ctl_option opt_init[] = {
    TEXT("--zone", "ZONE", setup.zone, "Let gtm answer for this DNS zone"),
    TEXT("--host", "REGION=ADDRESS", setup.hosts,
         "Add this host. Repeat the option for each host. ADDRESS may be followed by "
         ",public=ADDRESS and ,local=ADDRESS",
         .repeats = CTL_TEXTS_MAX),
    TEXT("--witness", "PLACE=ADDRESS", setup.witnesses,
         "Add a host that votes, but serves no users", .repeats = 1),
    TEXT("--etcd", "URL[,URL]", setup.etcd, "Use your own etcd, at these client URLs"),
    TEXT("--etcd-ca", "FILE", setup.etcd_ca, "Verify your own etcd against this CA"),
    TEXT("--etcd-cert", "FILE", setup.etcd_cert, "Use this client certificate for your own etcd"),
    TEXT("--etcd-key", "FILE", setup.etcd_key,
         "Use this private key for the certificate of --etcd-cert"),
    {0}};
static const struct ctl_option opt_folder[] = {
    TEXT("--dir", "FOLDER", dir, "Use this as the cluster's folder, which holds hosts.json",
         .letter = 'd'),
    {0}};
static const struct ctl_option opt_join[] = {
    COUNT("--new-etcd", "EPOCH", setup.new_etcd, 1, INT64_MAX,
          "Replace a lost etcd with an empty one, as store recover tells you to"),
    TEXT("--etcd", "URL[,URL]", setup.etcd, "Give the new etcd the members with these client URLs"),
    {0}};
static const struct ctl_option opt_invite[] = {
    SWITCH("--etcd-member", setup.etcd_member, "Run a member of etcd on the host too"),
    SWITCH("--agent-only", setup.agent_only, "Run no node on the host, but only database proxies"),
    SWITCH("--with-database", setup.standby,
           "Give a host without a node the secret key, which db enroll needs"),
    TIME("--ttl", for_ms, SECOND_MS, DAY_MS, "Let the token expire after this time (default: 1h)"),
    SWITCH("--offline", setup.offline,
           "Write a join file in place of a token, and do not ask the cluster"),
    SWITCH("--new-issuer", setup.new_issuer,
           "Replace the intermediate CA with which the host renews its certificates"),
    {0}};
static const struct ctl_option opt_renew[] = {
    SWITCH("--force", force, "Also renew the certificates that are not due yet"), {0}};
static const struct ctl_option opt_cert_folder[] = {
    TEXT("--dir", "FOLDER", dir, "Keep the files in this folder", .letter = 'd'), {0}};
static const struct ctl_option opt_make[] = {
    COUNT("--days", "N", setup.days, 1, 99999,
          "Let it last N days, and a CA ten times as long (default: 365)"),
    SWITCH("--force", force, "Make it again although it exists"),
    {0}};
static const struct ctl_option opt_rotate[] = {
    TEXT("--from", "ADDRESS", from, "Get the list of hosts from this host, which must run a node"),
    TEXT("--host", "ADDRESS", setup.hosts,
         "Also visit this host, which the cluster does not list. You can repeat the option",
         .repeats = CTL_TEXTS_MAX),
    TEXT("--ssh", "COMMAND", setup.ssh, "Reach the hosts with this command (default: ssh)"),
    SWITCH("--force", force,
           "Go on although etcd pauses, or an agent that you have set up is shut out"),
    TEXT("--phase", "PHASE", setup.phase,
         "Take one step on this host. The command uses this over ssh"),
    {0}};
static const struct ctl_option opt_secure[] = {
    TEXT("--ssh", "COMMAND", setup.ssh, "Reach the hosts with this command (default: ssh)"),
    SWITCH("--local", setup.local, "Change only this host, with etcd-trust.pem on standard input"),
    SWITCH("--force", force, "Go on although etcd may refuse a node or an agent afterwards"),
    {0}};
static const struct ctl_option opt_enroll[] = {
    SWITCH("--listen", setup.listen,
           "Make PostgreSQL listen on the host's address, which restarts it"),
    SWITCH("--configure", setup.configure,
           "Give MySQL or MariaDB the settings that it lacks, which restarts it"),
    SWITCH("--standby", setup.standby,
           "Move an unused database aside, to make way for a copy of the primary"),
    TEXT("--settings", "FILE", setup.settings,
         "Give a new standby what --print-settings has printed; - is standard input"),
    SWITCH("--print-settings", setup.print_settings,
           "Only print the pg_hba.conf and the settings of this host's member"),
    TEXT("--driver", "DRIVER", setup.driver,
         "Use postgresql, mysql or mariadb, if the host has several"),
    TEXT("--cluster", "CLUSTER", setup.cluster,
         "Use this PostgreSQL cluster: VERSION/NAME, or the full path of a data folder"),
    TEXT("--member", "MEMBER", setup.member,
         "Use this name for the member (default: pg-HOST or DRIVER-HOST)"),
    TEXT("--holds", "log", setup.holds,
         "Set up a log voter, which keeps only the WAL and needs no PostgreSQL server"),
    {0}};
static const struct ctl_option opt_proxy[] = {
    TEXT("--pooling", "MODE", proxy.pooling,
         "Use session (HAProxy; the default) or transaction (pgbouncer)"),
    COUNT("--port", "N", port, 1024, 65535, "Listen for writers on this port"),
    COUNT("--reader-port", "N", proxy.reader_port, 1024, 65535, "Listen for readers on this port"),
    TEXT("--listen", "ADDRESS", proxy.listen, "Listen on this address (default: 127.0.0.1)"),
    TEXT("--allow", "NETWORK", proxy.allow,
         "Accept clients from this network. You can repeat the option", .repeats = CTL_TEXTS_MAX),
    TEXT("--role", "ROLE", proxy.roles,
         "Let only this role log in, and pool it by transaction. You can repeat the option",
         .repeats = CTL_TEXTS_MAX),
    COUNT("--pool-size", "N", proxy.pool_size, 1, 5000,
          "Open at most N connections for each role and database (default: 20)"),
    COUNT("--warm", "N", proxy.warm, 0, 5000,
          "Keep N of them open to every member (default: half)"),
    TEXT("--tls-cert", "FILE", proxy.cert,
         "Show clients this certificate (default: a self-signed one)"),
    TEXT("--tls-key", "FILE", proxy.key, "Use this private key for --tls-cert"),
    TEXT("--server-ca", "FILE", proxy.server_ca, "Verify the members against this CA"),
    TEXT("--server-cert", "FILE", proxy.server_cert, "Show the members this client certificate"),
    TEXT("--server-key", "FILE", proxy.server_key, "Use this private key for --server-cert"),
    SWITCH("--remove", proxy.remove, "Stop the proxy, and delete its files and its report"),
    {0}};
static const struct ctl_option opt_connect[] = {
    TEXT("--client", "NAME", proxy.client, "Print only the strings for this client"),
    TEXT("--database", "NAME", proxy.database, "Name this database (default: the group's name)"),
    {0}};

static const struct ctl_command rows[] = {
    {"init", NULL, "CLUSTER", 1, 1, OPTIONS(opt_init, opt_folder, ctl_opt_dry_run),
     "Create the files for a new cluster",
     "  The command works offline. It writes a CA, a join file for each host, cluster.yaml and a "
     "zone file "
     "into the folder CLUSTER, and adds a context for you. Two regions need a --witness. You can "
     "repeat it: it keeps your edits, and never replaces a key. Example:\n"
     "    gtmctl init shop --zone gtm.example.com --host us-east=192.0.2.5 \\\n"
     "        --host eu-west=198.51.100.5 --host ap-south=203.0.113.5\n",
     .run = ctl_init},
    {"join", NULL, "TOKEN|FILE", 1, 1, OPTIONS(opt_join, ctl_opt_dry_run, ctl_opt_yes),
     "Set this host up from a join token or a join file",
     "  Run it as root on a host with the package gtm-node. It checks the address, the ports and "
     "the clock, writes the keys and node.yaml, and starts etcd and gtmd. You can repeat it, also "
     "after it was interrupted. It asks before a step that could harm etcd. "
     "Exit status 5 means that it was refused, and nothing was changed. Example:\n"
     "    ssh 192.0.2.5 sudo gtmctl join - < shop/us-east.join\n",
     .run = ctl_join_cluster},
    {"node", "invite", "REGION=ADDRESS", 1, 1,
     OPTIONS(opt_invite, opt_folder, ctl_opt_dry_run, ctl_opt_reason),
     "Create a join token for another host",
     "  The command needs the folder that init has made, and the role admin. The token works once. "
     "If standard output is not a terminal, only the token is written there. A new member of etcd "
     "enters as a learner "
     "when its host joins, and votes once it has caught up. Example:\n"
     "    gtmctl node invite us-east=192.0.2.6 | ssh 192.0.2.6 sudo gtmctl join -\n",
     .run = ctl_node_invite},
    {"cert", "renew", "", 0, 0, OPTIONS(opt_renew, ctl_opt_dry_run),
     "Renew this host's certificates",
     "  Run it as root on a host that has joined; gtm-renew.timer does so every hour. It replaces "
     "the certificates and keys of the node, the member of etcd and the agents that are damaged or "
     "have 60 days or less left, also if they have expired. It needs no network.\n",
     .run = ctl_cert_renew},
    {"cert", "rotate", "", 0, 0, OPTIONS(opt_rotate, opt_cert_folder, ctl_opt_dry_run, ctl_opt_yes),
     "Replace the cluster's CA, certificates and secret key",
     "  Use it after the cluster's folder was lost or stolen. It needs only ssh with sudo on the "
     "hosts, and makes a new folder and a context if you have none. "
     "It checks all hosts, and restarts the members of etcd one at a time. Nodes, agents and "
     "proxies keep running. If it was interrupted, repeat it. "
     "Exit status 5 means that it was refused, and nothing was changed. Example:\n"
     "    gtmctl cert rotate --from 192.0.2.5\n",
     .run = ctl_cert_rotate},
    {"cert", "make", "WHAT [ARGUMENT...]", 1, CTL_ARGS_MAX, OPTIONS(opt_make, opt_cert_folder),
     "Create a CA or a certificate in a folder, or revoke one",
     "  The command works offline. The folder is that of ca.pem, such as shop/secrets. What exists "
     "is left alone. An ADDRESS may be a list with commas. See gtm-make-certs(8). The forms are:\n"
     "    gtmctl cert make ca\n"
     "    gtmctl cert make etcd-trust\n"
     "    gtmctl cert make node REGION NAME [ADDRESS...]\n"
     "    gtmctl cert make user ROLE NAME\n"
     "    gtmctl cert make etcd NAME ADDRESS...\n"
     "    gtmctl cert make revoke NAME\n"
     "    gtmctl cert make list\n",
     .run = ctl_cert_make},
    {"store", "secure", "", 0, 0, OPTIONS(opt_secure, opt_folder, ctl_opt_dry_run, ctl_opt_yes),
     "Make etcd accept only the certificates of hosts",
     "  The command needs the folder that init has made, and ssh with sudo on the hosts. It checks "
     "all hosts, and then restarts the members of etcd one at a time, while all others are "
     "healthy. "
     "You can repeat it, also after it was interrupted. Exit status 5 means that it was refused, "
     "and nothing was changed. Example:\n"
     "    gtmctl store secure -d shop --dry-run\n",
     .run = ctl_store_secure},
    {"replication", "enroll", "GROUP", 1, 1, OPTIONS(opt_enroll, ctl_opt_dry_run, ctl_opt_yes),
     "Start the agent for this host's database",
     "  Run it as root on a host that has joined. It finds Debian's PostgreSQL, MariaDB or MySQL, "
     "writes the agent's file and "
     "keys, and starts the agent, which changes nothing until the group is adopted. "
     "The database is only touched for --listen, --configure and --standby, or to create the "
     "agent's account, and after a question. Exit status "
     "5 means that it was refused, and nothing was changed.\n",
     .run = ctl_replication_enroll},
    {"replication", "proxy", "GROUP", 1, 1, OPTIONS(opt_proxy, ctl_opt_dry_run, ctl_opt_yes),
     "Start a proxy that leads applications to the primary",
     "  Run it as root on a host that has joined. It starts HAProxy or pgbouncer with an agent, "
     "waits until that leads to the primary, and prints the connection strings. The options for "
     "roles, pools and certificates need --pooling transaction. That shares connections between "
     "transactions only for the roles that --role names, whose applications must use no session "
     "state. You "
     "can repeat the command; with other options, it restarts the proxy after a question. Exit "
     "status 5 means that it was refused, and nothing was changed.\n",
     .run = ctl_replication_proxy},
    {"replication", "connect", "GROUP", 1, 1, OPTIONS(OUT, opt_connect),
     "Print connection strings for applications",
     "  The clients are libpq, django, sqlalchemy, rails, jdbc, node-postgres and pgx for "
     "PostgreSQL; jdbc, jdbc-mysql and sqlalchemy for MySQL and MariaDB; and redis-py and "
     "node-redis for Redis. Add your user, password and TLS options to the string.\n",
     .run = ctl_replication_connect},
};
const struct ctl_subject ctl_commands_setup = {rows, sizeof(rows) / sizeof(rows[0])};
