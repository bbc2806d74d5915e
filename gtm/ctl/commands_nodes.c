/* SPDX-License-Identifier: Apache-2.0
 *
 * The commands for nodes, the store, and gtmctl itself.
 */
#include "gtm/ctl/commands_int.h"
#include "gtm/ctl/login.h"
#include "gtm/ctl/monitoring/bundle.h"
#include "gtm/ctl/monitoring/doctor.h"

static const struct ctl_option opt_batch[] = {
    COUNT("--batch", "N", batch, 1, 8, "Drain N nodes at a time (default: 1)"),
    SWITCH("--keep-primaries", keep, "Leave the database primaries on the nodes' hosts"),
    SWITCH("--strict", exit_code, "Exit with 9 if a primary or etcd's leader cannot be moved"),
    {0}};
static const struct ctl_option opt_keep[] = {
    SWITCH("--keep", keep, "Write the data that etcd has lost back into it"), {0}};
static const struct ctl_option opt_login[] = {
    SWITCH("--browser", browser, "Log in with a browser that reaches this machine's port 8453"),
    SWITCH("--device", device, "Log in by confirming a code on any device"),
    {0}};
static const struct ctl_option opt_strict[] = {
    SWITCH("--strict", exit_code, "Exit with 9 also for warnings and unknown results"), {0}};

static const struct ctl_column node_columns[] = {
    {"NODE", "name", CTL_COL_TEXT, false, false},
    {"REGION", "region", CTL_COL_TEXT, false, false},
    {"STATE", "state", CTL_COL_WORD, false, false},
    {"MODE", "mode", CTL_COL_TEXT, false, false},
    {"VOTES", "vantage", CTL_COL_TEXT, false, false},
    {"VIEW", "view", CTL_COL_TEXT, false, true},
    {"CONFIG", "intent", CTL_COL_TEXT, false, true},
    {"UP", "started", CTL_COL_AGE, false, true},
    {"SEEN BY", "seen_by", CTL_COL_SEEN, true, false},
    {"BUILD", "build", CTL_COL_TEXT, true, false},
    {"API", "api", CTL_COL_TEXT, true, false},
    {"WHY", "vantage_why", CTL_COL_LINE, false, false},
    {"OWNER", "/admin/owner", CTL_COL_TEXT, true, false},
    {"REASON", "/admin/reason", CTL_COL_NOTE, true, false},
    {"PROBLEMS", "problems", CTL_COL_COUNTS, false, false},
    {0}};
static const struct ctl_column peer_columns[] = {
    {"NODE", "name", CTL_COL_TEXT, false, false},
    {"REGION", "region", CTL_COL_TEXT, false, false},
    {"UP", "up", CTL_COL_TEXT, false, false},
    {"MODE", "mode", CTL_COL_TEXT, false, false},
    {"VIEW", "view", CTL_COL_TEXT, false, true},
    {"SERVING", "serving", CTL_COL_TEXT, false, false},
    {"SEEN BY", "seen_by", CTL_COL_TEXT, false, false},
    {"API", "api", CTL_COL_TEXT, true, false},
    {"LATENCY", "latency_seconds", CTL_COL_MS, true, true},
    {"FAILURES", "failures", CTL_COL_TEXT, true, true},
    {"ERROR", "error", CTL_COL_LINE, true, false},
    {0}};
static const struct ctl_column context_columns[] = {
    {"CONTEXT", "name", CTL_COL_TEXT, false, false},
    {"CURRENT", "current", CTL_COL_TEXT, false, false},
    {"SERVERS", "servers", CTL_COL_TEXT, false, false},
    {"NODE", "node", CTL_COL_TEXT, true, false},
    {"CERTIFICATE", "cert", CTL_COL_TEXT, true, false},
    {0}};

static const struct ctl_command rows[] = {
    {"doctor", NULL, "", 0, 0, OPTIONS(OUT, opt_strict),
     "Check that the cluster is ready for the loss of a region",
     "  The command checks nodes, etcd, certificates, secret.key, clocks, versions, the delegation "
     "of zones, "
     "standbys, tuning, alerts, snapshots and drills, and says how to fix what it finds. It "
     "changes "
     "nothing. The exit status is 9 if a check fails. A step that is still to do is a warning.\n",
     .run = ctl_doctor},
    {"cert", "list", "", 0, 0, OPTIONS(OUT, opt_strict), "Show when each TLS certificate expires",
     "  The list has the CAs and the certificates of nodes, etcd members, agents, database servers "
     "and "
     "your own, the earliest expiry first. With --strict the exit status is 9 if one expires "
     "within 14 days, or if an expiry is unknown.\n",
     .run = ctl_cert_list},
    {"config", "show", "", 0, 0, OPTIONS(OUT),
     "Show the active configuration, with defaults filled in", NULL,
     .action = {.route = "GET /api/v1/config", .print = ctl_print_config}},
    {"config", "schema", "[intent|node]", 0, 1, OPTIONS(OUT),
     "Print the JSON Schema of a configuration file, without gtmd",
     "  The schema follows draft 2020-12. The argument intent stands for cluster.yaml and is the "
     "default; node stands for the node file.\n",
     .run = ctl_config_schema},
    {"config", "docs", "[intent|node]", 0, 1, NULL,
     "Describe every key of a configuration file, without gtmd",
     "  The argument intent stands for cluster.yaml and is the default; node stands for the node "
     "file.\n",
     .run = ctl_config_docs},
    {"config", "check", "[FILE]", 0, 1, OPTIONS(OUT, ctl_opt_file),
     "Check a node file, without gtmd",
     "  Without FILE, the command checks the file of --config.\n", .run = ctl_config_check},
    {"node", "list", "", 0, 0, OPTIONS(WATCH), "List the nodes, and what each one serves",
     "  PROBLEMS counts a node's own problems, and WHY says why a node has no vote. With -o "
     "wide, the list also shows which other nodes can reach each node: either \"5 of 5\", or the "
     "nodes that cannot, and the nodes from which the node that you ask has no report. A node "
     "that is down stays in the list as missing until you run node forget.\n",
     .action = {.fetch = ctl_fetch_nodes, .columns = node_columns}},
    {"node", "drain", "NODE…", 1, CTL_ARGS_MAX, OPTIONS(GIVE, ctl_opt_for, ctl_opt_rule, opt_batch),
     "Prepare the hosts of nodes for maintenance",
     "  The nodes leave health votes and leader elections, but still answer DNS queries. They stop "
     "being ready (/readyz), so that anycast or a load balancer sends queries elsewhere. Database "
     "primaries at a node's address are switched over, and etcd's leader moves away. The command "
     "says what has to stay.\n"
     "  After each batch, the remaining nodes must serve the same agreed health status, and must "
     "vote in a majority of the probing regions. Otherwise the batch is undone, and the command "
     "stops with exit status 1.\n",
     .run = ctl_node_drain},
    {"node", "undrain", "NODE…", 1, CTL_ARGS_MAX, OPTIONS(GIVE),
     "Let drained nodes take part in votes and elections again", NULL, .run = ctl_node_undrain},
    {"node", "forget", "NODE", 1, 1, OPTIONS(CHANGE_NOW, ctl_opt_yes),
     "Remove a node that is permanently gone",
     "  The node's row and its problem NodeMissing disappear, and DNSSEC key changes stop "
     "waiting for it. Make sure that the node no longer answers DNS queries: it would keep "
     "answering with old keys, or with none.\n",
     .action = {.route = "POST /api/v1/nodes/{0}/forget",
                .warning =
                    "if that node still answers, validating resolvers will reject its answers",
                .print = ctl_print_key_change}},
    {"leader", "show", "", 0, 0, OPTIONS(WATCH), "Show which node is the leader", NULL,
     .action = {.route = "GET /api/v1/leader"}},
    {"leader", "resign", "", 0, 0, OPTIONS(OUT, ctl_opt_dry_run, ctl_opt_yes),
     "Make the leader step down",
     "  You can send this to any node. The command waits until another node leads, and names "
     "that node. If the leader does not accept the request within 3 s, it stays the leader (exit "
     "status 1).\n",
     .run = ctl_leader_resign},
    {"audit", "list", "", 0, 0, OPTIONS(OUT, ctl_opt_limit), "List who changed what, and why", NULL,
     .action = {.route = "GET /api/v1/audit?limit={--limit=100}", .print = ctl_print_audit}},
    {"audit", "export", "", 0, 0, NULL, "Print the whole audit log on standard output",
     "  Each entry is one line of JSON, and the last line is the head of the hash chain. "
     "Example:\n"
     "    gtmctl audit export > audit.jsonl\n",
     .run = ctl_audit_export},
    {"audit", "verify", "", 0, 0, OPTIONS(OUT, ctl_opt_file),
     "Check that the hash chain of the audit log is intact",
     "  With -f, the command checks an exported file, and needs no gtmd (- is standard input). "
     "The exit status is 1 if an entry was altered, removed, moved or inserted, or if the file "
     "was truncated. Store the printed hash somewhere else: someone with full write access could "
     "rebuild the chain, but not with that hash.\n",
     .action = {.fetch = ctl_fetch_audit_check, .status = ctl_audit_status}},
    {"snapshot", "save", "PATH", 1, 1, OPTIONS(OUT, ctl_opt_dry_run, ctl_opt_yes, ctl_opt_reason),
     "Save gtm's data in etcd to a new file on the node's host",
     "  PATH must be absolute, and an existing file is never replaced. From another host, you "
     "can save only into DATA_DIR/snapshots. Example, for a nightly job:\n"
     "    gtmctl snapshot save /var/lib/gtm/snapshots/$(date +%F)\n",
     .action = {.route = "POST /api/v1/snapshots/save", .body = ctl_snapshot_body}},
    {"snapshot", "restore", "PATH", 1, 1, OPTIONS(GIVE),
     "Replace gtm's data in etcd with a snapshot",
     "  The command first shows which overrides and configuration revisions would be replaced; "
     "with --dry-run, it stops there. It needs the role breakglass and --reason.\n",
     .run = ctl_snapshot_restore},
    {"snapshot", "adopt", "", 0, 0, OPTIONS(GIVE, opt_keep),
     "Accept the current contents of etcd, although they look older",
     "  Use this after etcd was restored from a backup. With --dry-run, the command lists what "
     "was done after the backup and is now lost, as far as this node knows: overrides that were "
     "set or removed, and configuration revisions.\n"
     "  With --keep, the overrides and the active revision are first written back into etcd, so "
     "that no node's answers change because of them; on a terminal, the command asks about this. "
     "It needs the role breakglass and --reason.\n",
     .run = ctl_snapshot_adopt},
    {"store", "recover", "[NODE]", 0, 1, OPTIONS(GIVE),
     "Restore gtm's data into a new etcd after quorum was lost",
     "  The command compares the saved copies of all nodes and says what may be missing. It then "
     "writes the newest copy, or that of NODE, into the new etcd. With --dry-run, it needs no "
     "etcd, and explains how to start one. It needs the role breakglass and --reason.\n",
     .run = ctl_store_recover},
    {"debug", "bundle", "[FILE]", 0, 1, NULL,
     "Collect state, log and configuration for a bug report",
     "  The command writes a new tar.gz file with mode 0600. FILE defaults to "
     "gtm-bundle-TIME.tar.gz, and - is standard output. Secrets are removed, but names and "
     "addresses stay. The file CONTENTS in the bundle lists what could not be collected. If gtmd "
     "is not running, the command collects the files (see --config) and the journal instead. "
     "Collecting gtmd's log needs the role operator.\n",
     .run = ctl_debug_bundle},
    {"node", "show", "", 0, 0, OPTIONS(OUT), "Show the active node file", NULL,
     .action = {.route = "GET /api/v1/node"}},
    {"node", "ready", "", 0, 0, NULL, "Check whether this node is ready for DNS queries",
     "  The command gives the same answer as /readyz. The exit status is 0 if the node is ready, "
     "and 1 if it is not ready or does not answer.\n",
     .run = ctl_node_ready},
    {"node", "peers", "", 0, 0, OPTIONS(OUT), "Show the other nodes as this node sees them", NULL,
     .action = {.route = "GET /api/v1/peers", .columns = peer_columns}},
    {"reload", NULL, "", 0, 0, OPTIONS(OUT, ctl_opt_dry_run, ctl_opt_mass, ctl_opt_limit),
     "Reload the configuration, zones and GeoIP databases",
     "  The reload succeeds as a whole or not at all. The command shows the differences; with "
     "--dry-run, it stops there. A reload that removes a large part of the configuration is "
     "refused as by apply (exit status 5), unless you give --allow-mass-delete. This also applies "
     "to zone files whose changes gtmd has noticed but not loaded.\n"
     "  A child process of gtmd first loads the new files and answers test queries. The lines "
     "after \"validation:\" show which answers change.\n",
     .run = ctl_reload},
    {"metrics", NULL, "", 0, 0, NULL, "Print the node's Prometheus metrics", NULL,
     .run = ctl_metrics},
    {"context", "list", "", 0, 0, OPTIONS(OUT), "List the clusters that you have a context for",
     "  A context in ~/.config/gtm/gtmctl.yaml names the servers of a cluster, and the "
     "certificate that you use there.\n",
     .action = {.fetch = ctl_fetch_contexts, .columns = context_columns}},
    {"context", "show", "[NAME]", 0, 1, OPTIONS(OUT),
     "Show the current context, or the one that you name", NULL,
     .action = {.fetch = ctl_fetch_context}},
    {"context", "use", "NAME", 1, 1, OPTIONS(ctl_opt_dry_run), "Make a context the current one",
     "  Commands without --context then go to that cluster, unless GTM_SOCKET is set. The "
     "command changes only the key current in ~/.config/gtm/gtmctl.yaml.\n",
     .run = ctl_context_use},
    {"login", NULL, "", 0, 0, OPTIONS(opt_login),
     "Log in with single sign-on (OIDC) instead of a certificate",
     "  It prints an address and a code, which you confirm on any device. If the provider blocks "
     "that, it opens a browser with xdg-open, or with the program that BROWSER names.\n"
     "  The context must have no cert and key, and the nodes need the section oidc in their node "
     "files.\n"
     "  The tokens are saved beside the file of contexts, and refreshed when they expire.\n",
     .run = ctl_login_command},
    {"logout", NULL, "", 0, 0, NULL, "Remove the saved login of the context, and revoke it",
     "  The exit status is 1 if the provider could not be asked to revoke the refresh token. The "
     "saved login is removed in either case.\n",
     .run = ctl_logout_command},
    {"whoami", NULL, "", 0, 0, OPTIONS(OUT), "Show your name and role, and where you are connected",
     "  With a client certificate, the command also shows when your access expires.\n",
     .action = {.route = "GET /api/v1/session", .print = ctl_print_session}},
    {"version", NULL, "", 0, 0, OPTIONS(OUT), "Show the versions of gtmctl and gtmd", NULL,
     .run = ctl_version},
    {"completion", NULL, "bash|zsh|fish", 1, 1, NULL, "Print the completion script for a shell",
     "  Example:\n"
     "    gtmctl completion bash > /etc/bash_completion.d/gtmctl\n",
     .run = ctl_completion},
    {"help", NULL, "[NOUN [VERB]]", 0, 2, NULL,
     "Show the common commands, or the help of one command",
     "  With the word all, the command lists all commands, their aliases and the common "
     "options.\n",
     .run = ctl_help_command},
};
const struct ctl_subject ctl_commands_nodes = {rows, sizeof(rows) / sizeof(rows[0])};
