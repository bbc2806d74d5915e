/* SPDX-License-Identifier: Apache-2.0
 *
 * The commands for nodes, the store, and gtmctl itself.
 */
#include "gtm/ctl/bundle.h"
#include "gtm/ctl/cmd_keys.h"
#include "gtm/ctl/commands_int.h"

static const struct ctl_option opt_batch[] = {
    COUNT("--batch", "N", batch, 1, 8, "so many at a time (default 1)"), {0}};
static const struct ctl_option opt_keep[] = {
    SWITCH("--keep", keep, "write back what etcd has lost"), {0}};

static const struct ctl_command rows[] = {
    {"config", "show", "", 0, 0, OPTIONS(OUT), "the intent in force, defaults filled in", NULL,
     ctl_config_show},
    {"config", "schema", "[intent|node]", 0, 1, OPTIONS(OUT),
     "JSON Schema (2020-12) of a file, without gtmd", NULL, ctl_config_schema},
    {"config", "docs", "[intent|node]", 0, 1, NULL, "every key of a file, without gtmd", NULL,
     ctl_config_docs},
    {"config", "check", "[FILE]", 0, 1, OPTIONS(OUT, ctl_opt_file),
     "check a node file, without gtmd", "  Without FILE: the file of --config.\n",
     ctl_config_check},
    {"node", "list", "", 0, 0, OPTIONS(WATCH), "who is there, and what each serves",
     "  PROBLEMS are a node's own, WHY says why it has no vote. With -o wide also which of the\n"
     "  others see it: \"5 of 5\", else who does not, and whose word the node that was asked does\n"
     "  not have. A node that is down stays listed as missing until node forget.\n",
     ctl_node_list},
    {"node", "drain", "NODE…", 1, CTL_ARGS_MAX, OPTIONS(GIVE, ctl_opt_for, ctl_opt_rule, opt_batch),
     "take nodes out of votes and elections; their DNS answers on",
     "  They are not ready any more (/readyz), so that anycast or a load balancer moves away.\n"
     "  After each batch the nodes that are left must serve the same view and vote in a majority\n"
     "  of the vantage regions: else the batch is taken back, and it stops with exit 1.\n",
     ctl_node_drain},
    {"node", "undrain", "NODE…", 1, CTL_ARGS_MAX, OPTIONS(GIVE), "nodes take part again", NULL,
     ctl_node_undrain},
    {"node", "forget", "NODE", 1, 1, OPTIONS(CHANGE_NOW, ctl_opt_yes),
     "remove a node that is gone for good",
     "  Its row and its problem NodeMissing go, and DNSSEC key changes stop waiting for it. Be "
     "sure\n"
     "  that it no longer answers DNS: it would go on with old keys, or with none.\n",
     ctl_node_forget},
    {"leader", "show", "", 0, 0, OPTIONS(WATCH), "who leads", NULL, ctl_leader_show},
    {"leader", "resign", "", 0, 0, OPTIONS(OUT, ctl_opt_dry_run, ctl_opt_yes),
     "the leader gives leadership up, whichever node is asked",
     "  Waits until another one leads, and says which. A leader that does not take it in 3 s goes\n"
     "  on (exit 1).\n",
     ctl_leader_resign},
    {"audit", "list", "", 0, 0, OPTIONS(OUT, ctl_opt_limit), "who changed what and why", NULL,
     ctl_audit_list},
    {"audit", "export", "", 0, 0, NULL, "the whole audit chain as it stands, on standard output",
     "  A line of JSON for each entry, and at the end the chain's head. Example:\n"
     "    gtmctl audit export > audit.jsonl\n",
     ctl_audit_export},
    {"audit", "verify", "", 0, 0, OPTIONS(OUT, ctl_opt_file), "whether the audit chain is whole",
     "  With -f: of an exported file, without gtmd (- is standard input). Exit 1 when an entry "
     "was\n"
     "  changed, removed, moved or put in, or the file was cut off. Keep the hash that it prints\n"
     "  elsewhere: whoever can write everything could make a chain anew, but not with that hash.\n",
     ctl_audit_verify},
    {"snapshot", "save", "PATH", 1, 1, OPTIONS(OUT, ctl_opt_dry_run, ctl_opt_yes, ctl_opt_reason),
     "write everything that etcd has into a new file of the node's host",
     "  PATH is absolute; what has that name already is never replaced. From elsewhere only into\n"
     "  DATA_DIR/snapshots. Example, for every night:\n"
     "    gtmctl snapshot save /var/lib/gtm/snapshots/$(date +%F)\n",
     ctl_snapshot},
    {"snapshot", "restore", "PATH", 1, 1, OPTIONS(GIVE),
     "replace what etcd has by a snapshot's content",
     "  Shows first which orders and revisions of the intent that replaces; with --dry-run\n"
     "  nothing else. Role breakglass and --reason.\n",
     ctl_snapshot_restore},
    {"snapshot", "adopt", "", 0, 0, OPTIONS(GIVE, opt_keep),
     "take what etcd has now for the truth, though it looks older",
     "  After etcd was restored from a backup. With --dry-run: what was done after the backup and "
     "is\n"
     "  lost, as far as this node knows it: orders that were given or withdrawn, revisions of the\n"
     "  intent. With --keep orders and the revision in force are written back into etcd first, and "
     "no\n"
     "  node's answers change for them; on a terminal it asks. Role breakglass and --reason.\n",
     ctl_snapshot_adopt},
    {"store", "recover", "[NODE]", 0, 1, OPTIONS(GIVE),
     "etcd has lost its majority: write the newest copy into a new one",
     "  Compares the copies of all nodes, says what may be missing, and writes the newest, or "
     "that\n"
     "  of NODE. --dry-run needs no etcd, and says how to start one. Role breakglass and "
     "--reason.\n",
     ctl_store_recover},
    CTL_DEBUG_BUNDLE_COMMAND,
    {"node", "show", "", 0, 0, OPTIONS(OUT), "the node file in force", NULL, ctl_node_show},
    {"node", "ready", "", 0, 0, NULL, "whether users may be sent to this node",
     "  Says what /readyz does. Exit status 0: it is ready; 1: it is not, or does not answer.\n",
     ctl_node_ready},
    {"node", "peers", "", 0, 0, OPTIONS(OUT), "the other nodes as this one sees them", NULL,
     ctl_node_peers},
    {"reload", NULL, "", 0, 0, OPTIONS(OUT, ctl_opt_dry_run, ctl_opt_mass, ctl_opt_limit),
     "read the intent, zones and databases again: whole or not at all",
     "  Shows the differences; with --dry-run nothing else is done. What removes most of the\n"
     "  world is held as by apply (exit 5) unless --allow-mass-delete says that it is meant,\n"
     "  also of zone files that gtmd saw change and did not take. A child process of gtmd\n"
     "  loads and asks it first; the lines after \"trial:\" say which answers change.\n",
     ctl_reload},
    {"metrics", NULL, "", 0, 0, NULL, "Prometheus metrics", NULL, ctl_metrics},
    {"version", NULL, "", 0, 0, OPTIONS(OUT), "versions of gtmctl and gtmd", NULL, ctl_version},
    {"completion", NULL, "bash|zsh|fish", 1, 1, NULL, "completion for a shell, on standard output",
     "  Example: gtmctl completion bash > /etc/bash_completion.d/gtmctl\n", ctl_completion},
    {"help", NULL, "[NOUN [VERB]]", 0, 2, NULL,
     "Show the common commands, or the help of one command",
     "  With the word all, it lists every command, the aliases and the options of every command.\n",
     ctl_help_command},
};
const struct ctl_subject ctl_commands_nodes = {rows, sizeof(rows) / sizeof(rows[0])};
