/* SPDX-License-Identifier: Apache-2.0
 *
 * The commands for the overview, the intent and its revisions, alerts.
 */
#include "gtm/ctl/cmd_rollout.h"
#include "gtm/ctl/commands_int.h"

static const struct ctl_option opt_follow[] = {
    SWITCH("--follow", follow, "wait for more", .letter = 'f'), {0}};
static const struct ctl_option opt_acknowledge[] = {
    TEXT("--acknowledge", "PROBLEM", acknowledge, "you know: end one that lasts until then"), {0}};
static const struct ctl_option opt_client[] = {
    TEXT("--client", "ADDRESS[/LENGTH]", client_address, "whose question it is"),
    TEXT("--resolver", "ADDRESS", resolver, "who sends it (default 127.0.0.1)"),
    {0}};
static const struct ctl_option opt_expect[] = {
    SWITCH("--now", now, "on all nodes at once, without a roll-out: for emergencies"),
    COUNT("--expect-rev", "REV", expect_rev, 0, 9999999999,
          "only on top of this revision (exit 6 when another is in force)"),
    {0}};
static const struct ctl_option opt_signed[] = {
    SWITCH("--allow-signed", allow_signed,
           "also zones with DNSSEC signatures, as they may be in force"),
    {0}};
static const struct ctl_option opt_to[] = {
    COUNT("--to", "REV", to, 1, 9999999999, "the revision to go back to"), {0}};
static const struct ctl_option opt_pipeline[] = {
    TEXT("--plan", "FILE", plan, "the plan as JSON: diff writes it, apply applies just that"),
    TEXT("--repository", "NAME", pipeline.repository, "where the files come from; needs --commits"),
    TEXT("--commits", "FILE", pipeline.commits, "their commit, then its ancestors, one a line"),
    COUNT("--replaces", "REV", pipeline.replaces, 1, 9999999999,
          "although the commit does not come from this revision in force"),
    {0}};
static const struct ctl_option opt_sign_off[] = {TEXT("--signed-off-by", "WHO",
                                                      pipeline.signed_off_by,
                                                      "who approved it, as the pipeline claims"),
                                                 {0}};
static const struct ctl_option opt_rev[] = {
    COUNT("--rev", "REV", rev, 1, 9999999999, "this revision instead of the present one"), {0}};
static const struct ctl_option opt_dir[] = {
    TEXT("--dir", "DIR", dir, "write all files into this folder", .letter = 'd'), {0}};
static const struct ctl_option opt_ui[] = {
    COUNT("--port", "N", port, 1, 65535, "on this port of 127.0.0.1 (default: a free one)"),
    SWITCH("--link", link, "only print a link to the node's api.listen"),
    TEXT("--end", "NAME|all", whose, "end what was let in by --link (role admin)"),
    {0}};

#define CHANGE                                                                                 \
    OUT, ctl_opt_dry_run, ctl_opt_yes, ctl_opt_reason, ctl_opt_wait, ctl_opt_mass, opt_expect, \
        ctl_opt_no_wait

#define CHANGE_HELP                                                                               \
    "  Shows the differences, and whether it undoes a newer revision, and asks first when it\n"   \
    "  changes or removes something; without a terminal that needs --yes. More than 30 % of a\n"  \
    "  kind, or more than 10, go only with --allow-mass-delete (exit 5). Exit 6: somebody else\n" \
    "  applied meanwhile, or since the revision of --expect-rev. --wait: until this node\n"       \
    "  serves it. It follows the roll-out (gtmctl rollout status); exit 1: it was taken back.\n"

#define IMPORT OUT, opt_dir, ctl_opt_dry_run
#define IMPORT_HELP                                                                               \
    "  Writes cluster.yaml, zone files and secrets into the new folder of -d, validated, or\n"    \
    "  nothing (exit 1). Says what has no counterpart, with file and line, also in IMPORT.txt.\n" \
    "  Exit 9: it is written, but a name is lost or something is left to do. Needs no gtmd.\n"

static const struct ctl_command rows[] = {
    {"status", NULL, "", 0, 0, OPTIONS(STATUS), "regions, pools and problems at a glance", NULL,
     ctl_status},
    {"problems", NULL, "", 0, 0, OPTIONS(STATUS, opt_acknowledge, ctl_opt_dry_run, ctl_opt_reason),
     "what is wrong now, here and on other nodes, and what to do",
     "  Others' problems are those that they say of themselves. What follows from another problem\n"
     "  stands under it.\n",
     ctl_problems},
    {"events", NULL, "", 0, 0, OPTIONS(OUT, opt_follow, ctl_opt_limit),
     "what happened, oldest first", "  With -f and -o json: one event a line.\n", ctl_events},
    {"ui", NULL, "", 0, 0, OPTIONS(OUT, opt_ui), "the operators' page, in your browser",
     "  Opens a port on 127.0.0.1 with your own rights and prints a link to it, good for one use\n"
     "  within an hour. Enter or SIGUSR1 prints another; with -o json each is one line. When a\n"
     "  node that is asked over TLS is lost, it goes on through another, unless --node is given.\n"
     "  With --link: for a browser without a certificate, one use within a minute, then 10 hours\n"
     "  with your name and role, at most admin. The browser must trust the CA.\n",
     ctl_ui},
    {"explain", NULL, "NAME [TYPE]", 1, 2, OPTIONS(OUT, opt_client),
     "what a client gets, and why, step by step",
     "  TYPE is A when it is left out. Example:\n"
     "    gtmctl explain www.example.com A --client 203.0.113.0/24\n"
     "  A private subnet says nothing about the place; then that of --resolver decides.\n",
     ctl_explain},
    {"validate", NULL, "[FILE]", 0, 1, OPTIONS(OUT, ctl_opt_file, opt_signed),
     "check an intent and its zones, without gtmd",
     "  All errors at once, each with file:line:column; exit 1 when there is any.\n", ctl_validate},
    {"apply", NULL, "[FILE]", 0, 1, OPTIONS(CHANGE, ctl_opt_file, opt_pipeline, opt_sign_off),
     "put an intent in force in the whole cluster: whole or not at all",
     "  The file and the zone files and tables that it names travel; secrets, certificates and\n"
     "  absolute paths stay each node's own. It is checked as a node would load it.\n" CHANGE_HELP
     "  With --plan: exit 6 when the files or the cluster have changed since the plan. With\n"
     "  --repository: exit 6 when it would undo a newer commit, another repository's, or a\n"
     "  change by hand.\n"
     "  Example:\n"
     "    gtmctl apply -f cluster.yaml --reason \"new region\"\n",
     ctl_apply},
    {"diff", NULL, "[FILE]", 0, 1,
     OPTIONS(OUT, ctl_opt_file, ctl_opt_limit, opt_pipeline, ctl_opt_paper),
     "what apply would change; exit 8 when there is anything",
     "  At most 500 objects and 10 lines a file are shown, and the others counted, unless --limit\n"
     "  says otherwise (up to 100000). --plan writes the plan for apply; -o md prints it for a\n"
     "  merge request. With --repository: exit 6 when apply would be refused.\n",
     ctl_diff},
    {"rollback", NULL, "", 0, 0, OPTIONS(CHANGE, opt_to),
     "put an earlier revision in force again, as a new one", CHANGE_HELP, ctl_rollback},
    {"delete", NULL, "KIND NAME", 2, 2, OPTIONS(CHANGE), "take one object out of the intent",
     "  The operator's text stays as it is but for that object; what refers to it has to go\n"
     "  first. A dynamic name is ZONE/NAME. Example:\n"
     "    gtmctl delete name example.com/old\n" CHANGE_HELP,
     ctl_delete},
    {"rollout", "status", "", 0, 0, OPTIONS(OUT, opt_follow),
     "the revision that is on its way, or was last",
     "  With --follow it waits for the end; exit 1: the revision was taken back.\n",
     ctl_rollout_status},
    {"rollout", "abort", "", 0, 0, OPTIONS(OUT, ctl_opt_dry_run, ctl_opt_reason),
     "take back the revision that is on its way", NULL, ctl_rollout_abort},
    {"history", NULL, "", 0, 0, OPTIONS(OUT, ctl_opt_limit),
     "revisions of the intent, newest first",
     "  HERE is what the node that was asked keeps it as: good (it has served for ten minutes),\n"
     "  probation (in force, not yet so long), kept, or suspect (gtmd died after loading it).\n",
     ctl_history},
    {"export", NULL, "", 0, 0, OPTIONS(opt_rev, opt_dir, ctl_opt_yes),
     "the files of a revision, byte for byte",
     "  Without -d just cluster.yaml, on standard output.\n", ctl_export},
    {"import", "gdnsd", "FOLDER", 1, 1, OPTIONS(IMPORT), "make an intent of gdnsd's configuration",
     IMPORT_HELP "  Example: gtmctl import gdnsd /etc/gdnsd -d imported\n", ctl_import},
    {"import", "route53", "PATH...", 1, CTL_ARGS_MAX, OPTIONS(IMPORT),
     "make an intent of zones of Route 53",
     "  Files, or folders of them, with the JSON of aws route53 list-resource-record-sets for\n"
     "  each zone, and of list-health-checks.\n" IMPORT_HELP,
     ctl_import},
    {"import", "bind", "FILE [VIEW]", 1, 2, OPTIONS(IMPORT),
     "make an intent of named.conf and its zones",
     "  Of several views it takes the one that is named.\n" IMPORT_HELP, ctl_import},
    {"import", "powerdns", "PATH...", 1, CTL_ARGS_MAX, OPTIONS(IMPORT),
     "make an intent of zones with LUA records",
     "  Files, or folders of them: zone files, or what pdnsutil list-zone prints.\n" IMPORT_HELP,
     ctl_import},
    {"get", NULL, "KIND [NAME]", 1, 2, OPTIONS(OUT), "objects of the intent in force",
     "  KIND is regions, monitors, pools, policies, zones, names (ZONE/NAME), keys, groups, …\n",
     ctl_get_objects},
    {"describe", NULL, "KIND NAME", 2, 2, OPTIONS(OUT), "one object: what is wanted, and how it is",
     NULL, ctl_describe},
    {"alert", "list", "", 0, 0, OPTIONS(WATCH),
     "what people are told of, what is silenced, the receivers",
     "  Alerts stay for an hour after their end. The receivers' errors are this node's.\n",
     ctl_alert_list},
    {"alert", "ack", "ALERT", 1, 1, OPTIONS(GIVE), "somebody is on it: no repeating, no escalation",
     "  ALERT is an id, its first digits, or a name such as PoolDown for all of that name. It "
     "holds\n"
     "  until the problem is over.\n",
     ctl_alert_ack},
    {"alert", "silence", "ALERT [SUBJECT]", 1, 2, OPTIONS(GIVE, ctl_opt_for, ctl_opt_clear),
     "tell nobody of such problems for a time",
     "  ALERT is an id, or the name of a problem; a * at the end of a name or a subject stands "
     "for\n"
     "  any rest. Needs --for, at most 30d; --clear ends it. Example:\n"
     "    gtmctl alert silence '*' pool/www --for 2h --reason \"new servers\"\n",
     ctl_alert_silence},
    {"alert", "test", "[RECEIVER]", 0, 1, OPTIONS(GIVE), "send a test alert from this node",
     "  To one receiver, or to all. It may wake somebody, so it asks first; without a terminal it\n"
     "  needs --yes. Exit 1 when a receiver does not take it.\n",
     ctl_alert_test},
};
const struct ctl_subject ctl_commands_intent = {rows, sizeof(rows) / sizeof(rows[0])};
