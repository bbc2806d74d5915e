/* SPDX-License-Identifier: Apache-2.0
 *
 * The commands for replicated groups, operations, plans, drills, keys and values.
 */
#include "gtm/ctl/cmd_drill.h"
#include "gtm/ctl/commands_int.h"

static const struct ctl_option opt_drill[] = {
    TEXT("--region", "REGION", region, "instead of the drill's own"),
    TIME("--duration", drill.duration_ms, SECOND_MS, DAY_MS, "instead of the drill's own"),
    {0}};
static const struct ctl_option opt_days[] = {
    COUNT("--days", "N", drill.days, 1, 366, "so far ahead (default 35)"), {0}};
static const struct ctl_option opt_finding[] = {
    TEXT("--severity", "WORD", drill.severity, "low, medium or high"),
    TEXT("--owner", "NAME", drill.owner, "who sees to it"),
    TEXT("--due", "DAY", drill.due, "until when (2027-01-31)"),
    TEXT("--repeat", "ID", drill.repeat, "the run that repeated it"),
    {0}};
static const struct ctl_option opt_region[] = {
    TEXT("--region", "REGION", region, "a whole region, not a group"), {0}};
static const struct ctl_option opt_target[] = {
    TEXT("--to", "MEMBER|REGION", target, "who takes over (default: the best)"), {0}};
static const struct ctl_option opt_unconfirmed[] = {
    SWITCH("--force", force, "although the primary is not confirmed lost"), {0}};
static const struct ctl_option opt_loss[] = {
    SWITCH("--accept-loss", accept_loss, "although acknowledged writes may be lost"), {0}};
static const struct ctl_option opt_not_green[] = {
    SWITCH("--force", force, "although it is not green; needs --reason"), {0}};
static const struct ctl_option opt_plan[] = {
    TEXT("--plan", "HASH", plan, "only if the plan is still this one, as it was shown"), {0}};
static const struct ctl_option opt_kv_read[] = {
    SWITCH("--local", kv.local, "from this region, perhaps old"),
    TEXT("--member", "MEMBER", kv.member, "from this member or copy, perhaps old"),
    TEXT("--min-revision", "REV", kv.min_revision, "but not older than this"),
    {0}};
static const struct ctl_option opt_kv_write[] = {
    TEXT("--if-match", "REV", kv.if_revision,
         "only if the key has this revision; 0: only if it is absent"),
    TEXT("--id", "ID", kv.id, "with the same id it happens once (default: a new one)"),
    TEXT("--acks", "all|majority", kv.acks, "who must have it before the answer"),
    {0}};
static const struct ctl_option opt_kv_watch[] = {
    TEXT("--after", "REV", kv.after, "what came after this revision (default: from now on)"), {0}};
static const struct ctl_option opt_graph[] = {SWITCH("--graph", graph, "as Graphviz dot"), {0}};

#define FOLLOW GIVE, ctl_opt_no_wait

#define MOVE FOLLOW, ctl_opt_rule, opt_target, opt_plan

#define FOLLOW_HELP                                                                            \
    "  Says what it costs and asks first; without a terminal it needs --yes. Then it follows " \
    "the\n"                                                                                    \
    "  operation as operation watch does. Exit 5: refused; 6: somebody else was first.\n"

#define MOVE_HELP                                                                             \
    "  With --dry-run: every gate, the steps, and a forecast of time and loss.\n" FOLLOW_HELP \
        RULES_HELP

static const struct ctl_command rows[] = {
    {"replication", "list", "", 0, 0, OPTIONS(WATCH),
     "replicated groups: who writes, what a failover needs", NULL, ctl_replication_list},
    {"replication", "show", "GROUP", 1, 1, OPTIONS(WATCH), "one group, its members and its lineage",
     "  What is not known now, as of a member whose agent is silent, is shown as ?.\n",
     ctl_replication_show},
    {"replication", "preflight", "GROUP", 1, 1, OPTIONS(OUT),
     "unsafe settings, and the proofs of a failover",
     "  Says what each costs, how to mend it, and whether that needs a restart. Exit status 5: a\n"
     "  proof is missing, so that auto counts as approve; 9: there are warnings; 0: notes at "
     "most.\n",
     ctl_replication_preflight},
    {"replication", "lag", "[GROUP]", 0, 1, OPTIONS(WATCH),
     "how far members are behind their primary",
     "  FLUSH is the age of the oldest write that is not on a member's disk, REPLAY of the oldest\n"
     "  that its readers do not see. The primary measures both: without its word they are ?.\n",
     ctl_replication_lag},
    {"replication", "adopt", "GROUP", 1, 1, OPTIONS(FOLLOW, ctl_opt_file),
     "bring running databases under gtm",
     "  The file of -f has the group, and its agents run. They look first: it says what will be\n"
     "  changed and what is unsafe, applies the file, and waits until every member follows.\n"
     "  No server is restarted. Exit status 5: it is refused, and nothing was changed. Agents\n"
     "  have 8 s to answer, or as long as --timeout says.\n",
     ctl_replication_adopt},
    {"replication", "add-member", "GROUP MEMBER", 2, 2, OPTIONS(FOLLOW, ctl_opt_file),
     "apply a file that has one more member",
     "  The file of -f must differ in nothing else (exit status 5).\n"
     "  Waits until the member follows; its agent fills an empty folder.\n",
     ctl_replication_add_member},
    {"replication", "remove-member", "GROUP MEMBER", 2, 2, OPTIONS(FOLLOW, ctl_opt_file),
     "apply a file that has one member less",
     "  The file of -f must differ in nothing else. Waits until the member has left; it runs on.\n"
     "  Exit status 5 for the primary, and for a voter whose place nobody can take.\n",
     ctl_replication_remove_member},
    {"replication", "maintenance", "GROUP [MEMBER] on|off", 2, 3, OPTIONS(FOLLOW),
     "leave a member, or all, to you",
     "  gtm neither starts nor promotes it; without MEMBER, any member. Waits until a standby has\n"
     "  left the voters, or a primary's brake and guard are off; after off, until it runs again.\n",
     ctl_replication_maintenance},
    {"replication", "rebuild", "GROUP MEMBER", 2, 2, OPTIONS(FOLLOW),
     "delete a standby's data and copy it anew",
     "  It leaves the voters first. Waits until it follows again. Exit status 6: it was called "
     "off.\n",
     ctl_replication_rebuild},
    {"replication", "clean", "FOLDER", 1, 1, OPTIONS(ctl_opt_dry_run, ctl_opt_yes),
     "remove gtm from a restored backup, without gtmd",
     "  Removes gtm's settings and its standby.signal from a data folder of PostgreSQL. Only "
     "older\n"
     "  backups need that. It lists the changes and asks first. Run it as the folder's owner.\n"
     "  Exit status 5: a server runs there, or the folder is a member's.\n",
     ctl_replication_clean},
    {"failover", "run", "[GROUP]", 0, 1, OPTIONS(opt_region, MOVE, opt_unconfirmed, opt_loss),
     "replace a lost primary, or leave a region",
     "  With --region its users are drained, and every primary there moves.\n"
     "  No acknowledged write is lost, also with --force, unless --accept-loss allows "
     "it.\n" MOVE_HELP,
     ctl_group_or_region},
    {"failover", "why", "[GROUP]", 0, 1, OPTIONS(opt_region, WATCH),
     "every gate of an automatic failover now", NULL, ctl_group_or_region},
    {"failback", "run", "[GROUP]", 0, 1, OPTIONS(FOLLOW, ctl_opt_rule, opt_region, opt_plan),
     "move a primary, or a region, back",
     "  A switchover to the primary before the last move. With --region: of every group that\n"
     "  had to leave it; then its users return.\n" MOVE_HELP,
     ctl_group_or_region},
    {"switchover", "run", "GROUP", 1, 1, OPTIONS(MOVE), "let a primary that is well hand over",
     MOVE_HELP "  Example:\n"
               "    gtmctl switchover run orders --to eu-west --reason \"new kernel\"\n",
     ctl_move_run},
    {"plan", "list", "", 0, 0, OPTIONS(WATCH), "plans, and how their last evaluation went", NULL,
     ctl_plan_list},
    {"plan", "show", "PLAN", 1, 1, OPTIONS(OUT), "its steps, and how long they usually take", NULL,
     ctl_plan_show},
    {"plan", "evaluate", "PLAN [NAME=VALUE...]", 1, CTL_ARGS_MAX, OPTIONS(OUT),
     "what it would meet now; touches nothing",
     "  Without values: with those of its evaluate and of its drills. Exit 8: it is not green.\n",
     ctl_plan_evaluate},
    {"plan", "run", "PLAN [NAME=VALUE...]", 1, CTL_ARGS_MAX,
     OPTIONS(FOLLOW, ctl_opt_rule, opt_plan, opt_not_green), "run a plan, if it is green now",
     "  operation abort takes its steps back, the last first.\n" FOLLOW_HELP RULES_HELP
     "  Example: gtmctl plan run leave-region region=eu-west to=us-east --dry-run\n",
     ctl_plan_word},
    {"plan", "approve", "ID|PLAN [STEP]", 1, 2, OPTIONS(FOLLOW, opt_plan),
     "let a run go on that waits for an approval",
     "  It holds only for this version of the plan and the forecast that was shown.\n" FOLLOW_HELP,
     ctl_plan_word},
    {"plan", "skip", "ID|PLAN STEP", 2, 2, OPTIONS(FOLLOW),
     "go on without a step that stands, or end a wait",
     "  For a step that you have done by hand. It needs --reason.\n" FOLLOW_HELP, ctl_plan_word},
    {"operation", "list", "", 0, 0, OPTIONS(WATCH, ctl_opt_limit),
     "failovers, switchovers, shifts and drills",
     "  Those that have not ended, then the newest; 20 unless --limit says otherwise.\n",
     ctl_operation_list},
    {"operation", "show", "ID", 1, 1, OPTIONS(WATCH), "its steps, what it waits for, its ways out",
     "  Wherever an ID is taken, a group's name stands for its present or last operation.\n",
     ctl_operation_show},
    {"operation", "watch", "[ID]", 0, 1, OPTIONS(OUT), "follow an operation to its end",
     "  Without ID the first of operation list. Exit 0: DONE; 5: PARKED or ABORTED; 7: a\n"
     "  --timeout was given and is over. Ending gtmctl does not end the operation. With -o json:\n"
     "  one document, at the end.\n",
     ctl_operation_watch},
    {"operation", "approve", "ID", 1, 1, OPTIONS(MOVE, opt_loss),
     "let a failover begin that waits for an approval",
     "  A yes at the terminal, or --plan, holds only for the plan that was shown. To decline it:\n"
     "  operation abort.\n" MOVE_HELP,
     ctl_move_run},
    {"operation", "resume", "ID", 1, 1, OPTIONS(FOLLOW), "try the step of a PARKED operation again",
     FOLLOW_HELP, ctl_operation_say},
    {"operation", "abort", "ID", 1, 1, OPTIONS(FOLLOW),
     "take an operation back, while there is a way", FOLLOW_HELP "  Exit 0 when it is ABORTED.\n",
     ctl_operation_say},
    {"operation", "resolve", "ID", 1, 1, OPTIONS(FOLLOW, opt_loss),
     "go on without what a PARKED operation misses",
     "  Acknowledged writes may be lost, so it needs --accept-loss.\n" FOLLOW_HELP,
     ctl_operation_say},
    {"operation", "export", "ID", 1, 1, NULL, "the certificate of a failover or switchover",
     "  JSON on standard output: its journal, what each decision rested on, and its part of the\n"
     "  audit chain. Example: gtmctl operation export orders > failover.json\n",
     ctl_operation_export},
    {"operation", "verify", "FILE", 1, 1, OPTIONS(OUT, ctl_opt_file),
     "check a certificate, without gtmd",
     "  Counts votes and seals, and compares positions, epochs and hashes anew (- is standard\n"
     "  input). With -f: also that it is part of that exported audit chain. Exit 0: all is\n"
     "  proven; 9: it is whole, but a claim has no proof; 1: it was changed, or a claim is "
     "false.\n",
     ctl_operation_verify},
    {"operation", "states", "", 0, 0, OPTIONS(OUT, opt_graph),
     "the steps of each kind of operation, without gtmd",
     "  Example: gtmctl operation states --graph | dot -Tsvg > states.svg\n", ctl_operation_states},
    {"drill", "list", "", 0, 0, OPTIONS(WATCH), "drills: the last outcome, the next run", NULL,
     ctl_drill_list},
    {"drill", "calendar", "", 0, 0, OPTIONS(OUT, opt_days), "runs to come, and what holds them",
     NULL, ctl_drill_calendar},
    {"drill", "show", "[DRILL]", 0, 1, OPTIONS(WATCH, ctl_opt_limit),
     "one drill, its runs, and the one that goes on", NULL, ctl_drill_show},
    {"drill", "run", "[DRILL]", 0, 1, OPTIONS(FOLLOW, opt_drill, ctl_opt_paper),
     "run a drill now, and print its report",
     "  Asks first; without a terminal it needs --yes. --dry-run shows the precheck. Exit 0: "
     "PASS,\n"
     "  or begun with --no-wait; 9: FAIL; 6: ABORTED; 1: INCONCLUSIVE; 5: refused, "
     "PRECHECK_FAILED\n"
     "  or CAPACITY_FAILED; 7: PARKED, a --timeout is over, or a dry run has a check that waits.\n"
     "  Ending gtmctl does not end the drill.\n",
     ctl_drill_run},
    {"drill", "abort", "[DRILL|ID]", 0, 1, OPTIONS(FOLLOW),
     "end the drill that runs: users come home",
     "  Asks nothing, on any node, and follows the way back. Exit 5: none runs, or it is PARKED.\n",
     ctl_drill_abort},
    {"drill", "report", "[DRILL|ID]", 0, 1, OPTIONS(OUT, ctl_opt_file, ctl_opt_paper),
     "a report; also with -o md and -o html",
     "  Without ID that of the last run that has ended. --file draws one that was saved with -o\n"
     "  json, without gtmd; exit 1 when it was changed since. Example:\n"
     "    gtmctl drill report weekly -o html > weekly.html\n",
     ctl_drill_report},
    {"drill", "note", "DRILL|ID TEXT", 2, 2, OPTIONS(OUT, ctl_opt_dry_run, opt_finding),
     "add a finding to a report",
     "  It stands beside what was measured, and in the audit chain, for good.\n", ctl_drill_note},
    {"drill", "sign", "DRILL|ID [TEXT]", 1, 2, OPTIONS(OUT, ctl_opt_dry_run, ctl_opt_yes),
     "sign a report off, in your name",
     "  Shows its verdict and SHA-256, and asks first; without a terminal it needs --yes.\n",
     ctl_drill_sign},
    {"kv", "get", "GROUP KEY", 2, 2, OPTIONS(OUT, opt_kv_read), "the value of a key",
     "  Its bytes as they are; -o json adds the revisions. Linearizable, unless --local or\n"
     "  --member is given. A copy's age goes to standard error.\n",
     ctl_kv_get},
    {"kv", "put", "GROUP KEY [VALUE]", 2, 3,
     OPTIONS(OUT, ctl_opt_dry_run, opt_kv_write, ctl_opt_file), "write a value in all regions",
     "  VALUE, or the bytes of --file. Exit 6: --if-match does not hold. Exit 7: INDETERMINATE,\n"
     "  it may have been written; send it again with the --id that is named.\n",
     ctl_kv_put},
    {"kv", "delete", "GROUP KEY", 2, 2, OPTIONS(OUT, ctl_opt_dry_run, opt_kv_write), "delete a key",
     "  Exit 0 also when it was absent; 6 and 7 as of kv put.\n", ctl_kv_delete},
    {"kv", "list", "GROUP [PREFIX]", 1, 2, OPTIONS(WATCH, opt_kv_read, ctl_opt_limit),
     "keys and values, in their order", NULL, ctl_kv_list},
    {"kv", "watch", "GROUP [PREFIX]", 1, 2, OPTIONS(OUT, opt_kv_watch, ctl_opt_limit),
     "every change of keys, as it happens",
     "  Goes on through elections and restarts. With -o json one object a line. --limit: end\n"
     "  after so many. Exit 1 when changes are compacted away: list again.\n",
     ctl_kv_watch},
    {"kv", "dead", "GROUP [COPY]", 1, 2, OPTIONS(WATCH), "keys that copies have refused, and why",
     "  A newer write of the key, or its deletion, cures one.\n", ctl_kv_dead},
};
const struct ctl_subject ctl_commands_databases = {rows, sizeof(rows) / sizeof(rows[0])};
