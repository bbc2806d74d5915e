/* SPDX-License-Identifier: Apache-2.0
 *
 * The commands for the overview, the intent and its revisions, alerts.
 */
#include "gtm/ctl/cluster/cmd_rollout.h"
#include "gtm/ctl/commands_int.h"
#include "gtm/ctl/zones/route53.h"

static const struct ctl_option opt_follow[] = {
    SWITCH("--follow", follow, "Keep running, and print updates as they happen", .letter = 'f'),
    {0}};
static const struct ctl_option opt_acknowledge[] = {
    TEXT("--acknowledge", "PROBLEM", acknowledge,
         "End a problem that lasts until someone acknowledges it"),
    {0}};
static const struct ctl_option opt_client[] = {
    TEXT("--client", "ADDRESS[/LENGTH]", client_address,
         "Answer for a client with this address or subnet"),
    TEXT("--resolver", "ADDRESS", resolver,
         "Assume that this resolver sends the query (default: 127.0.0.1)"),
    {0}};
static const struct ctl_option opt_expect[] = {
    SWITCH("--now", now, "Change all nodes at once, without a rollout. This is for emergencies"),
    COUNT("--expect-rev", "REV", expect_rev, 0, 9999999999,
          "Proceed only if this revision is active; otherwise exit with status 6"),
    {0}};
static const struct ctl_option opt_validate[] = {
    SWITCH("--allow-signed", allow_signed,
           "Accept zone files that contain DNSSEC signatures, as an active configuration may have "
           "them"),
    SWITCH("--standalone", standalone,
           "Accept files that only a standalone node can use, such as those outside the folder"),
    {0}};
static const struct ctl_option opt_to[] = {
    COUNT("--to", "REV", to, 1, 9999999999, "Go back to this revision"), {0}};
static const struct ctl_option opt_pipeline[] = {
    TEXT("--plan", "FILE", plan,
         "Use this JSON file for the plan: diff writes it, and apply applies exactly that plan"),
    TEXT("--repository", "NAME", pipeline.repository,
         "Name the repository that the files come from. This needs --commits"),
    TEXT("--commits", "FILE", pipeline.commits,
         "Read the files' commit and then its ancestors from FILE, one per line"),
    COUNT("--replaces", "REV", pipeline.replaces, 1, 9999999999,
          "Replace this active revision, although the commit does not descend from it"),
    {0}};
static const struct ctl_option opt_sign_off[] = {
    TEXT("--signed-off-by", "WHO", pipeline.signed_off_by,
         "Record who approved the change, as claimed by the pipeline"),
    {0}};
static const struct ctl_option opt_rev[] = {
    COUNT("--rev", "REV", rev, 1, 9999999999, "Export this revision instead of the active one"),
    {0}};
static const struct ctl_option opt_dir[] = {
    TEXT("--dir", "DIR", dir, "Write all files into this folder", .letter = 'd'), {0}};
static const struct ctl_option opt_route53[] = {
    TEXT("--status", "REGION=HOST:PORT", route53.nodes,
         "Let Route 53 poll this node's status.listen. Repeat the option for at least two nodes",
         .repeats = CTL_TEXTS_MAX),
    SWITCH("--terraform", route53.terraform, "Print a Terraform file instead of a shell script"),
    {0}};
static const struct ctl_option opt_ui[] = {
    COUNT("--port", "N", port, 1, 65535, "Listen on this port of 127.0.0.1 (default: a free port)"),
    SWITCH("--link", link, "Only print a link to the node's api.listen address"),
    TEXT("--end", "NAME|all", whose,
         "End the links and sessions that --link has created. This needs the role admin"),
    {0}};

#define CHANGE                                                                                 \
    OUT, ctl_opt_dry_run, ctl_opt_yes, ctl_opt_reason, ctl_opt_wait, ctl_opt_mass, opt_expect, \
        ctl_opt_no_wait

#define CHANGE_HELP                                                                             \
    "  The command shows the differences, and whether the change undoes a newer revision. It "  \
    "asks for confirmation before it changes or removes anything; without a terminal, give "    \
    "--yes. Removing more than 30 % of the objects of one kind, or more than 10 objects, "      \
    "needs --allow-mass-delete (exit status 5).\n"                                              \
    "  It then follows the rollout, as gtmctl rollout status does. With --wait, it waits "      \
    "until this node serves the revision. Exit status 1 means that the revision was reverted. " \
    "Exit status 6 means that someone else has applied a revision in the meantime, or since "   \
    "the revision of --expect-rev.\n"

#define IMPORT OUT, opt_dir, ctl_opt_dry_run
#define IMPORT_HELP                                                                             \
    "  The command needs no gtmd. It writes a validated cluster.yaml, zone files and secrets "  \
    "into the new folder that -d names; if it fails, it writes nothing (exit status 1). It "    \
    "lists everything that gtm has no equivalent for, with file and line, and saves that list " \
    "as IMPORT.txt. Exit status 9 means that the files were written, but a name was lost or "   \
    "you have something left to do.\n"

static const struct ctl_command rows[] = {
    {"status", NULL, "", 0, 0, OPTIONS(STATUS), "Show whether users are served, and what is wrong",
     "  The first line is the headline of the web UI. The state of the node that you ask "
     "follows, then regions, pools and problems.\n",
     .run = ctl_status},
    {"problems", NULL, "", 0, 0, OPTIONS(STATUS, opt_acknowledge, ctl_opt_dry_run, ctl_opt_reason),
     "List the current problems of all nodes, and what to do",
     "  Each node reports its own problems. A problem that is caused by another one is listed "
     "under its cause.\n",
     .run = ctl_problems},
    {"events", NULL, "", 0, 0, OPTIONS(OUT, opt_follow, ctl_opt_limit),
     "List recent events, oldest first",
     "  With -f and -o json, each event is printed as one line.\n", .run = ctl_events},
    {"ui", NULL, "", 0, 0, OPTIONS(OUT, opt_ui), "Open the web UI in your browser",
     "  The command opens a port on 127.0.0.1 that acts with your own permissions, and prints a "
     "link to it. The link works once, within an hour. Press Enter or send SIGUSR1 for another "
     "link; with -o json, each link is one line. If a node that is reached over TLS fails, the "
     "web UI continues through another node, unless you gave --node.\n"
     "  With --link, the command prints a link for a browser that has no client certificate. "
     "That link works once, within a minute. It starts a session of 10 hours with your name and "
     "your role, but at most admin. The browser must trust the CA.\n",
     .run = ctl_ui},
    {"explain", NULL, "NAME [TYPE]", 1, 2, OPTIONS(OUT, opt_client),
     "Show which DNS answer a client gets, and why",
     "  The command shows each step of the decision. TYPE defaults to A. A private subnet says "
     "nothing about the client's location, so the address of --resolver decides in that case. "
     "Example:\n"
     "    gtmctl explain www.example.com A --client 203.0.113.0/24\n",
     .run = ctl_explain},
    {"validate", NULL, "[FILE]", 0, 1, OPTIONS(OUT, ctl_opt_file, opt_validate),
     "Check a cluster configuration and its zones, without gtmd",
     "  The command reports all errors at once, each as file:line:column. The exit status is 1 "
     "if there is any error. It also refuses files that apply cannot upload, unless the "
     "node.yaml beside the file is that of a standalone node. What depends on a node or on the "
     "active revision is found only by gtmctl diff.\n",
     .run = ctl_validate},
    {"apply", NULL, "[FILE]", 0, 1, OPTIONS(CHANGE, ctl_opt_file, opt_pipeline, opt_sign_off),
     "Apply a configuration to the whole cluster, all or nothing",
     "  The command uploads the file, with the zone files and tables that it names. Secrets, "
     "certificates and files with absolute paths are not uploaded: each node reads its own. The "
     "configuration is checked in the same way as a node loads it.\n" CHANGE_HELP
     "  With --plan, the exit status is 6 if the files or the cluster have changed since the "
     "plan was made. With --repository, it is 6 if the change would undo a newer commit, a "
     "commit of another repository, or a manual change. Example:\n"
     "    gtmctl apply -f cluster.yaml --reason \"new region\"\n",
     .run = ctl_apply},
    {"diff", NULL, "[FILE]", 0, 1,
     OPTIONS(OUT, ctl_opt_file, ctl_opt_limit, opt_pipeline, ctl_opt_paper),
     "Show what apply would change",
     "  The exit status is 8 if there are differences. The command shows at most 500 objects and "
     "10 lines of each file, and counts the rest; --limit raises that up to 100000. With "
     "--plan, it writes the plan for apply. With -o md, it prints the plan for a merge request. "
     "With --repository, the exit status is 6 if apply would be refused.\n",
     .run = ctl_diff},
    {"rollback", NULL, "", 0, 0, OPTIONS(CHANGE, opt_to),
     "Restore an earlier revision of the configuration",
     "  The earlier revision is applied again, as a new revision.\n" CHANGE_HELP,
     .run = ctl_rollback},
    {"delete", NULL, "KIND NAME", 2, 2, OPTIONS(CHANGE), "Remove one object from the configuration",
     "  The rest of your file's text stays as it is. First remove everything that refers to the "
     "object. Write a dynamic name as ZONE/NAME. Example:\n"
     "    gtmctl delete name example.com/old\n" CHANGE_HELP,
     .run = ctl_delete},
    {"rollout", "status", "", 0, 0, OPTIONS(OUT, opt_follow),
     "Show the current or the last rollout of a revision",
     "  With --follow, the command waits until the rollout ends. Exit status 1 then means that "
     "the revision was reverted.\n",
     .run = ctl_rollout_status},
    {"rollout", "abort", "", 0, 0, OPTIONS(OUT, ctl_opt_dry_run, ctl_opt_reason),
     "Stop the current rollout, and revert its revision", NULL,
     .action = {.route = "POST /api/v1/intent/rollout/abort", .print = ctl_print_rollout}},
    {"history", NULL, "", 0, 0, OPTIONS(OUT, ctl_opt_limit),
     "List the revisions of the configuration, newest first",
     "  The column HERE shows how the node that you ask rates each revision: good (last known "
     "good: it has served for ten minutes), probation (active, but not yet confirmed), kept "
     "(stored, but never confirmed), or suspect (quarantined, because gtmd died after loading "
     "it).\n",
     .action = {.route = "GET /api/v1/intent/history?limit={--limit}", .print = ctl_print_history}},
    {"export", NULL, "", 0, 0, OPTIONS(opt_rev, opt_dir, ctl_opt_yes),
     "Download the files of a revision, byte for byte",
     "  Without -d, the command prints only cluster.yaml, on standard output.\n",
     .run = ctl_export},
    {"export", "route53", "POLICY", 1, 1, OPTIONS(opt_route53, ctl_opt_file),
     "Print the Route 53 health checks and records for a policy",
     "  The policy needs followed_by. The command prints a shell script for the AWS CLI, and "
     "changes nothing. With -f it reads a file instead of the active configuration.\n"
     "  Example:\n"
     "    gtmctl export route53 www --status us-east=192.0.2.5:8053 --status "
     "eu-west=198.51.100.5:8053\n",
     .run = ctl_export_route53},
    {"import", "gdnsd", "FOLDER", 1, 1, OPTIONS(IMPORT), "Convert a gdnsd configuration for gtm",
     IMPORT_HELP "  Example:\n"
                 "    gtmctl import gdnsd /etc/gdnsd -d imported\n",
     .run = ctl_import},
    {"import", "route53", "PATH...", 1, CTL_ARGS_MAX, OPTIONS(IMPORT),
     "Convert Route 53 zones for gtm",
     "  Each PATH is a file or a folder of files. They hold the JSON output of aws route53 "
     "list-resource-record-sets for each zone, and of list-health-checks.\n" IMPORT_HELP,
     .run = ctl_import},
    {"import", "bind", "FILE [VIEW]", 1, 2, OPTIONS(IMPORT),
     "Convert BIND's named.conf and its zones for gtm",
     "  If named.conf has several views, VIEW names the one to convert.\n" IMPORT_HELP,
     .run = ctl_import},
    {"import", "powerdns", "PATH...", 1, CTL_ARGS_MAX, OPTIONS(IMPORT),
     "Convert PowerDNS zones with LUA records for gtm",
     "  Each PATH is a file or a folder of files. They are zone files, or the output of pdnsutil "
     "list-zone.\n" IMPORT_HELP,
     .run = ctl_import},
    {"get", NULL, "KIND [NAME]", 1, 2, OPTIONS(OUT),
     "List objects of the active configuration, or show one",
     "  KIND is regions, monitors, pools, policies, zones, names, keys, groups, or another "
     "section of cluster.yaml. Write a dynamic name as ZONE/NAME.\n",
     .action = {.fetch = ctl_fetch_objects, .print = ctl_print_objects}},
    {"describe", NULL, "KIND NAME", 2, 2, OPTIONS(OUT),
     "Show the configuration and the current state of one object", NULL,
     .action = {.fetch = ctl_fetch_description, .print = ctl_print_description}},
    {"alert", "list", "", 0, 0, OPTIONS(WATCH), "List alerts, silences and receivers",
     "  An alert stays in the list for an hour after it has ended. The errors of receivers are "
     "those that this node has seen.\n",
     .action = {.route = "GET /api/v1/alerts", .print = ctl_print_alerts}},
    {"alert", "ack", "ALERT", 1, 1, OPTIONS(GIVE),
     "Acknowledge an alert, so that it neither repeats nor escalates",
     "  ALERT is an id, the first digits of an id, or a name such as PoolDown, which selects all "
     "alerts of that name. The acknowledgement lasts until the problem is resolved.\n",
     .action = {.route = "POST /api/v1/alerts/{0}/acknowledge?dryRun={--dry-run}",
                .print = ctl_print_acknowledged,
                .status = ctl_alert_status}},
    {"alert", "silence", "ALERT [SUBJECT]", 1, 2, OPTIONS(GIVE, ctl_opt_for, ctl_opt_clear),
     "Silence the alerts for some problems for a time",
     "  ALERT is an id or the name of a problem. A * at the end of a name or a subject matches "
     "any remaining text. You must give --for, up to 30d. With --clear, the silence ends. "
     "Example:\n"
     "    gtmctl alert silence '*' pool/www --for 2h --reason \"new servers\"\n",
     .run = ctl_alert_silence},
    {"alert", "test", "[RECEIVER]", 0, 1, OPTIONS(GIVE), "Send a test alert from this node",
     "  The alert goes to one receiver, or to all. It may wake someone, so the command asks for "
     "confirmation; without a terminal, give --yes. The exit status is 1 if a receiver does not "
     "accept the alert.\n",
     .action = {.route = "POST /api/v1/alerts/test?dryRun={--dry-run}",
                .body = ctl_alert_test_body,
                .preview = ctl_print_alert_test,
                .print = ctl_print_alert_test,
                .status = ctl_alert_test_status}},
};
const struct ctl_subject ctl_commands_intent = {rows, sizeof(rows) / sizeof(rows[0])};
