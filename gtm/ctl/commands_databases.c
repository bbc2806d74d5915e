/* SPDX-License-Identifier: Apache-2.0
 *
 * The commands for replicated groups, operations, plans, drills, keys and values.
 */
#include "gtm/ctl/commands_int.h"
#include "gtm/ctl/failover/cmd_drill.h"

static const struct ctl_option opt_drill[] = {
    TEXT("--region", "REGION", region,
         "Use this region instead of the one that the drill would choose"),
    TIME("--duration", drill.duration_ms, SECOND_MS, DAY_MS,
         "Use this duration instead of the configured one"),
    {0}};
static const struct ctl_option opt_days[] = {
    COUNT("--days", "N", drill.days, 1, 366, "Look N days ahead (default: 35)"), {0}};
static const struct ctl_option opt_finding[] = {
    TEXT("--severity", "WORD", drill.severity, "Rate the finding as low, medium or high"),
    TEXT("--owner", "NAME", drill.owner, "Name the person who is responsible for the finding"),
    TEXT("--due", "DAY", drill.due, "Set the due date, such as 2027-01-31"),
    TEXT("--repeat", "ID", drill.repeat, "Name the run that repeated the drill"),
    {0}};
static const struct ctl_option opt_region[] = {
    TEXT("--region", "REGION", region, "Act on a whole region instead of one database cluster"),
    {0}};
static const struct ctl_option opt_target[] = {
    TEXT("--to", "MEMBER|REGION", target,
         "Promote this member, or one in this region (default: the best candidate)"),
    {0}};
static const struct ctl_option opt_unconfirmed[] = {
    SWITCH("--force", force, "Fail over although the primary's failure is not confirmed"), {0}};
static const struct ctl_option opt_loss[] = {
    SWITCH("--accept-loss", accept_loss, "Proceed although acknowledged writes may be lost"), {0}};
static const struct ctl_option opt_not_green[] = {
    SWITCH("--force", force, "Run although the evaluation is not green. This needs --reason"), {0}};
static const struct ctl_option opt_plan[] = {
    TEXT("--plan", "HASH", plan,
         "Proceed only if the plan is still the one that was shown with this hash"),
    {0}};
static const struct ctl_option opt_kv_read[] = {
    SWITCH("--local", kv.local, "Read from this region; the data may be stale"),
    TEXT("--member", "MEMBER", kv.member, "Read from this member or copy; the data may be stale"),
    TEXT("--min-revision", "REV", kv.min_revision,
         "Accept no data that is older than this revision"),
    {0}};
static const struct ctl_option opt_kv_write[] = {
    TEXT("--if-match", "REV", kv.if_revision,
         "Proceed only if the key has this revision; 0 means that the key must not exist"),
    TEXT("--id", "ID", kv.id,
         "Requests with the same id take effect only once (default: a new id)"),
    TEXT("--acks", "all|majority", kv.acks,
         "Wait until all members, or a majority, have the write"),
    {0}};
static const struct ctl_option opt_kv_watch[] = {
    TEXT("--after", "REV", kv.after, "Start after this revision (default: from now on)"), {0}};
static const struct ctl_option opt_before[] = {
    TEXT("--before", "XID|TIME", from,
         "Name a transaction by its ID, or the first one from a time such as 2027-01-31T14:02:00Z"),
    {0}};
static const struct ctl_option opt_step[] = {
    COUNT("--step", "N", step, 1, 1000000,
          "Take this step of a look that has several (default: 1)"),
    {0}};
static const struct ctl_option opt_all_members[] = {
    SWITCH("--all", record.all, "Also restart the members that do not need it"), {0}};
static const struct ctl_option opt_lost_rows[] = {
    SWITCH("--csv", lost_rows.csv, "Print the rows as CSV instead of SQL"),
    TEXT("--only", "NAME", lost_rows.only,
         "Print only this database, or this table, such as shop.public.orders"),
    {0}};
static const struct ctl_option opt_graph[] = {
    SWITCH("--graph", graph, "Print a graph in Graphviz dot format"), {0}};

#define FOLLOW GIVE, ctl_opt_no_wait

#define MOVE FOLLOW, ctl_opt_rule, opt_target, opt_plan

#define FOLLOW_HELP                                                                            \
    "  The command shows the impact and asks for confirmation; without a terminal, give "      \
    "--yes. It then follows the operation, as operation watch does. Exit status 5 means that " \
    "the request was refused, and 6 that someone else acted first.\n"

#define MOVE_HELP                                                                               \
    "  With --dry-run, the command shows every safety check, the steps, and a forecast of the " \
    "time and the data loss.\n" FOLLOW_HELP RULES_HELP

static const struct ctl_column kv_columns[] = {
    {.heading = "KEY", .key = "/shown/key"},
    {.heading = "REVISION", .key = "key_revision", .right = true},
    {.heading = "VALUE", .key = "/shown/value"},
    {0}};
static const struct ctl_column plan_columns[] = {
    {"PLAN", "name", CTL_COL_TEXT, false, false},
    {"VERSION", "version", CTL_COL_TEXT, false, false},
    {"STEPS", "steps_count", CTL_COL_TEXT, false, true},
    {"PARAMETERS", "parameters", CTL_COL_TEXT, false, false},
    {"STATE", "state", CTL_COL_WORD, false, false},
    {"EVALUATED", "evaluated", CTL_COL_AGE, false, true},
    {"RUNNING", "running", CTL_COL_TEXT, false, false},
    {"WHY", "why", CTL_COL_LINE, false, false},
    {0}};
static const struct ctl_column group_columns[] = {
    {"GROUP", "name", CTL_COL_TEXT, false, false},
    {"HEALTH", "health", CTL_COL_WORD, false, false},
    {"STATE", "state", CTL_COL_WORD, false, false},
    {"EPOCH", "epoch", CTL_COL_TEXT, false, true},
    {"WRITER", "writer", CTL_COL_TEXT, false, false},
    {"ACKS", "acks", CTL_COL_TEXT, false, true},
    {"SYNC STANDBYS", "voters", CTL_COL_TEXT, false, false},
    {"SINCE", "since", CTL_COL_AGE, false, true},
    {"MODE", "mode", CTL_COL_TEXT, true, false},
    {"AUTOMATIC", "automatic", CTL_COL_TEXT, true, false},
    {"OPERATION", "operation", CTL_COL_TEXT, true, false},
    {"NEEDS APPROVAL BECAUSE", "approval_reason", CTL_COL_NOTE, true, false},
    {"A FAILOVER NOW NEEDS", "failover_needs", CTL_COL_NOTE, false, false},
    {"WHY", "why", CTL_COL_NOTE, false, false},
    {0}};
static const struct ctl_column operation_columns[] = {
    {"OPERATION", "id", CTL_COL_TEXT, false, false},
    {"KIND", "kind", CTL_COL_TEXT, false, false},
    {"SUBJECT", "subject", CTL_COL_TEXT, false, false},
    {"STATE", "state", CTL_COL_WORD, false, false},
    {"STEP", "step", CTL_COL_TEXT, false, false},
    {"FROM", "from", CTL_COL_TEXT, true, false},
    {"TO", "to", CTL_COL_TEXT, false, false},
    {"AGE", "began", CTL_COL_AGE, false, true},
    {"TOOK", "seconds", CTL_COL_TOOK, false, true},
    {"BY", "by", CTL_COL_TEXT, false, false},
    {"OWNER", "owner", CTL_COL_TEXT, true, false},
    {"REASON", "reason", CTL_COL_NOTE, true, false},
    {"WHY", "why", CTL_COL_LINE, false, false},
    {0}};

static const struct ctl_command rows[] = {
    {"replication", "list", "", 0, 0, OPTIONS(WATCH),
     "List database clusters and their primaries (alias: db list)",
     "  The list also shows what a failover of each cluster needs. In all commands, GROUP is the "
     "name of a database cluster, from groups in the configuration.\n",
     .action = {.route = "GET /api/v1/groups", .columns = group_columns}},
    {"replication", "show", "GROUP", 1, 1, OPTIONS(WATCH),
     "Show one database cluster, its members and its past primaries",
     "  A value that is not known now, for example because a member's agent does not report, is "
     "shown as a question mark.\n",
     .action = {.route = "GET /api/v1/groups/{0}", .print = ctl_print_group}},
    {"replication", "preflight", "GROUP", 1, 1, OPTIONS(OUT),
     "Check a database cluster's settings and failover readiness",
     "  The command lists unsafe settings, and the proofs that a failover needs. For each "
     "finding, it says what is at risk, how to fix it, and whether the fix needs a restart. Exit "
     "status 5 means that a proof is missing, so that the failover mode auto acts like approve. "
     "Exit status 9 means that there are warnings, and 0 that there are at most notes.\n",
     .action = {.route = "GET /api/v1/groups/{0}/preflight",
                .print = ctl_print_preflight,
                .status = ctl_preflight_status}},
    {"replication", "lag", "[GROUP]", 0, 1, OPTIONS(WATCH),
     "Show the replication lag of each standby",
     "  FLUSH is the age of the oldest write that is not yet on a member's disk. REPLAY is the "
     "age of the oldest write that its readers cannot see yet. The primary measures both, so "
     "they are shown as a question mark when the primary does not report.\n",
     .action = {.fetch = ctl_fetch_groups, .print = ctl_print_lags}},
    {"replication", "adopt", "GROUP", 1, 1, OPTIONS(FOLLOW, ctl_opt_file),
     "Put a running database cluster under gtm's control",
     "  The file of -f must define the database cluster, and its agents must be running. The "
     "agents inspect the servers first, and the command shows what will change and what is "
     "unsafe. It then applies the file, and waits until every member replicates. No server is "
     "restarted.\n"
     "  If the file names no failover.mode, and a failover would lose nothing, the command writes "
     "mode: auto into the file.\n"
     "  Exit status 5 means that the adoption was refused, and nothing was changed. The agents "
     "have 8 s to answer, or the time of --timeout.\n",
     .run = ctl_replication_adopt},
    {"replication", "add-member", "GROUP MEMBER", 2, 2, OPTIONS(FOLLOW, ctl_opt_file),
     "Add a member to a database cluster",
     "  The command applies the file of -f, which must add this member and change nothing else "
     "(exit status 5). It waits until the member replicates. If the member's data folder is "
     "empty, its agent fills it.\n",
     .run = ctl_replication_add_member},
    {"replication", "remove-member", "GROUP MEMBER", 2, 2, OPTIONS(FOLLOW, ctl_opt_file),
     "Remove a member from a database cluster",
     "  The command applies the file of -f, which must remove this member and change nothing "
     "else. It waits until the member has left; the member's server keeps running. The exit "
     "status is 5 for the primary, and for a synchronous standby that no other member can "
     "replace.\n",
     .run = ctl_replication_remove_member},
    {"replication", "maintenance", "GROUP [MEMBER] on|off", 2, 3, OPTIONS(FOLLOW),
     "Turn maintenance mode on or off for one member or for all",
     "  In maintenance mode, gtm neither starts nor promotes the member. Without MEMBER, this "
     "applies to every member. After on, the command waits until a standby is no longer "
     "synchronous, or until a primary's standby-on-restart and watchdog are off. After off, it "
     "waits until the member runs again.\n",
     .run = ctl_replication_maintenance},
    {"replication", "rebuild", "GROUP MEMBER", 2, 2, OPTIONS(FOLLOW),
     "Delete a standby's data, and copy it again",
     "  The member first stops being a synchronous standby. The command waits until it "
     "replicates again. Exit status 6 means that the rebuild was cancelled.\n",
     .run = ctl_replication_rebuild},
    {"replication", "restart", "GROUP", 1, 1, OPTIONS(GIVE, ctl_opt_rule, opt_all_members),
     "Restart the servers of a database cluster in a safe order",
     "  The command restarts the standbys one at a time, switches over, and restarts the former "
     "primary. It takes the members whose program was replaced or whose settings wait for a "
     "restart, and all members if there are none. A PostgreSQL primary that lowers max_connections "
     "or a similar limit is restarted in place. You can interrupt the command and repeat it. Exit "
     "status 5 means that the next step is not safe now.\n",
     .run = ctl_replication_restart},
    {"replication", "lost-rows", "GROUP|FOLDER", 1, 1, OPTIONS(OUT, opt_lost_rows),
     "List the rows that only a former primary had, or print them as SQL or CSV",
     "  With GROUP, the command lists what the members keep, and where. With a FOLDER of that "
     "list, it prints the rows, and names on standard error what cannot be given as rows. Run "
     "that on the member's host, as root or as the agent's user; it needs no gtmd. The SQL is for "
     "psql or mysql, and stops at a row that has changed since. For Redis, the output is for "
     "redis-cli --pipe.\n"
     "  The CSV has a header line for each table. NULL is an empty field without quotes. A text "
     "that a spreadsheet would run as a formula gets an apostrophe in front.\n",
     .run = ctl_replication_lost_rows},
    {"replication", "dismiss-rows", "GROUP MEMBER FOLDER", 3, 3, OPTIONS(FOLLOW),
     "Delete lost rows that you have dealt with",
     "  The member's agent deletes the folder, and the command waits for that. If the member "
     "could not read all of its lost rows, it then rejoins, which destroys them.\n",
     .run = ctl_replication_dismiss_rows},
    {"replication", "clean", "FOLDER", 1, 1, OPTIONS(ctl_opt_dry_run, ctl_opt_yes),
     "Remove gtm's settings from a restored backup, without gtmd",
     "  The command removes gtm's settings and gtm's standby.signal from a PostgreSQL data "
     "folder. Only older backups need this. It lists the changes and asks for confirmation. Run "
     "it as the owner of the folder. Exit status 5 means that a server is running there, or that "
     "the folder belongs to a member.\n",
     .run = ctl_replication_clean},
    {"failover", "run", "[GROUP]", 0, 1, OPTIONS(opt_region, MOVE, opt_unconfirmed, opt_loss),
     "Replace a failed primary, or fail over a whole region",
     "  With --region, the region's users are drained, and every primary in the region moves. "
     "Even with --force, gtm refuses a failover that it expects to lose acknowledged writes, "
     "unless --accept-loss allows it. For the known losses that it does not foresee, see "
     "docs/start/when-to-use.md.\n" MOVE_HELP,
     .run = ctl_group_or_region},
    {"failover", "why", "[GROUP]", 0, 1, OPTIONS(opt_region, WATCH),
     "Show which safety checks would block an automatic failover",
     "  The command shows the current result of every safety check (gate).\n",
     .run = ctl_group_or_region},
    {"failback", "run", "[GROUP]", 0, 1, OPTIONS(FOLLOW, ctl_opt_rule, opt_region, opt_plan),
     "Move a primary, or a whole region, back after a failover",
     "  A failback is a switchover to the member that was the primary before the last move. With "
     "--region, every database cluster that had to leave the region moves back, and then the "
     "region's users return.\n" MOVE_HELP,
     .run = ctl_group_or_region},
    {"switchover", "run", "GROUP", 1, 1, OPTIONS(MOVE), "Move a healthy primary to another member",
     MOVE_HELP "  Example:\n"
               "    gtmctl switchover run orders --to eu-west --reason \"new kernel\"\n",
     .run = ctl_move_run},
    {"undo", "hold", "GROUP", 1, 1, OPTIONS(GIVE), "Stop the delayed member's replay at once",
     "  Run this first after a mistake such as DROP TABLE. The member with the key delay replays "
     "no further commit until undo release, also after a restart. After a restart it receives no "
     "WAL either, and the primary must keep that. The "
     "command asks for no confirmation, and waits until the hold is in effect.\n",
     .run = ctl_undo_hold},
    {"undo", "list", "GROUP", 1, 1, OPTIONS(OUT, opt_before),
     "List the destructive transactions that can still be undone",
     "  The command lists the last 12 transactions in the delay that drop, truncate, rewrite or "
     "rename something, or delete or update 1,000 rows, with their tables and columns. With "
     "--before, it lists those before "
     "that transaction. Exit status 9 means that the newest WAL could not be read.\n",
     .run = ctl_undo_list},
    {"undo", "look", "GROUP", 1, 1, OPTIONS(GIVE, opt_before, opt_step),
     "Open the moment before a transaction for reading",
     "  The command holds the delayed member, lets it replay up to the transaction of --before, "
     "and prints the commands that copy the damaged tables. It first says which commits the look "
     "lacks. The primary is not changed. Replay cannot go back, so look at the "
     "earliest suspect first. Exit status 5 means that the tables cannot be shown any more.\n"
     "  Example:\n"
     "    gtmctl undo look orders --before 1230\n",
     .run = ctl_undo_go},
    {"undo", "script", "GROUP [TABLE]", 1, 2, OPTIONS(opt_before, opt_step),
     "Print a psql script that copies the damaged rows from a look",
     "  Run the script with psql on the delayed member, and its output with psql on the primary. "
     "That puts the old rows into the new schema undo_XID, and changes no existing table. The "
     "command undo look prints the whole command line. With a name such as public.orders, the "
     "script copies that table instead of the damaged ones.\n",
     .run = ctl_undo_script},
    {"undo", "run", "GROUP", 1, 1, OPTIONS(FOLLOW, ctl_opt_rule, opt_before),
     "Take a whole database cluster back to before a transaction",
     "  The delayed member becomes the primary, and the other members are rewound. The transaction "
     "of --before and every later commit are discarded. Their WAL is saved, as far as disk space "
     "allows. Two users with the "
     "role admin must give the same command within 15 minutes; the first gets exit status "
     "5.\n" MOVE_HELP,
     .run = ctl_undo_go},
    {"undo", "release", "GROUP", 1, 1, OPTIONS(GIVE), "Let the delayed member replay again",
     "  The command ends a hold or a look. The member then replays every commit whose delay has "
     "passed, and those can no longer be undone.\n",
     .run = ctl_undo_hold},
    {"plan", "list", "", 0, 0, OPTIONS(WATCH),
     "List runbooks (plans) with the result of their last evaluation", NULL,
     .action = {.route = "GET /api/v1/plans", .columns = plan_columns}},
    {"plan", "show", "PLAN", 1, 1, OPTIONS(OUT),
     "Show the steps of a runbook, and how long they usually take", NULL,
     .action = {.route = "GET /api/v1/plans/{0}", .print = ctl_print_runbook}},
    {"plan", "evaluate", "PLAN [NAME=VALUE...]", 1, CTL_ARGS_MAX, OPTIONS(OUT),
     "Check whether a runbook could run now, and change nothing",
     "  Without values, the command uses those of the runbook's evaluate key and of its drills. "
     "Exit status 8 means that the result is not green.\n",
     .action = {.fetch = ctl_fetch_evaluations,
                .print = ctl_print_evaluations,
                .status = ctl_evaluations_status}},
    {"plan", "run", "PLAN [NAME=VALUE...]", 1, CTL_ARGS_MAX,
     OPTIONS(FOLLOW, ctl_opt_rule, opt_plan, opt_not_green),
     "Run a runbook, if its evaluation is green now",
     "  To undo the steps in reverse order, use operation abort.\n" FOLLOW_HELP RULES_HELP
     "  Example:\n"
     "    gtmctl plan run leave-region region=eu-west to=us-east --dry-run\n",
     .run = ctl_plan_word},
    {"plan", "approve", "ID|PLAN [STEP]", 1, 2, OPTIONS(FOLLOW, opt_plan),
     "Approve a runbook that is waiting for an approval",
     "  The approval is valid only for this version of the runbook and for the forecast that was "
     "shown.\n" FOLLOW_HELP,
     .run = ctl_plan_word},
    {"plan", "skip", "ID|PLAN STEP", 2, 2, OPTIONS(FOLLOW),
     "Skip a blocked step of a runbook, or end a wait",
     "  Use this for a step that you have done by hand. You must give --reason.\n" FOLLOW_HELP,
     .run = ctl_plan_word},
    {"operation", "list", "", 0, 0, OPTIONS(WATCH, ctl_opt_limit),
     "List failovers, switchovers, traffic shifts and drills",
     "  Unfinished operations come first, then the newest ones. The list has 20 entries unless "
     "you give --limit.\n",
     .action = {.route = "GET /api/v1/operations?limit={--limit=20}",
                .columns = operation_columns}},
    {"operation", "show", "ID", 1, 1, OPTIONS(WATCH),
     "Show an operation's steps, what blocks it, and your options",
     "  Wherever a command takes an ID, the name of a database cluster stands for its current or "
     "last operation.\n",
     .run = ctl_operation_show},
    {"operation", "watch", "[ID]", 0, 1, OPTIONS(OUT), "Follow an operation until it ends",
     "  Without ID, the command follows the first entry of operation list. The exit status is 0 "
     "for DONE, 5 for PARKED (blocked) or ABORTED, and 7 if you gave --timeout and it has "
     "expired. Stopping the command does not stop the operation. With -o json, one document is "
     "printed at the end.\n",
     .run = ctl_operation_watch},
    {"operation", "approve", "ID", 1, 1, OPTIONS(MOVE, opt_loss),
     "Approve a failover that is waiting for an approval",
     "  Your confirmation at the terminal, or --plan, is valid only for the plan that was shown. "
     "To decline the failover, use operation abort.\n" MOVE_HELP,
     .run = ctl_move_run},
    {"operation", "resume", "ID", 1, 1, OPTIONS(FOLLOW),
     "Retry the current step of a blocked (PARKED) operation", FOLLOW_HELP,
     .run = ctl_operation_say},
    {"operation", "abort", "ID", 1, 1, OPTIONS(FOLLOW),
     "Abort an operation and undo it, while that is still possible",
     FOLLOW_HELP "  The exit status is 0 when the operation is ABORTED.\n",
     .run = ctl_operation_say},
    {"operation", "resolve", "ID", 1, 1, OPTIONS(FOLLOW, opt_loss),
     "Continue a blocked operation without what it is waiting for",
     "  The operation must be PARKED. Acknowledged writes may be lost, so you must give "
     "--accept-loss.\n" FOLLOW_HELP,
     .run = ctl_operation_say},
    {"operation", "export", "ID", 1, 1, NULL,
     "Print the failover record of a failover or switchover",
     "  The record (also called its certificate) is JSON, on standard output. It holds the "
     "operation's journal, the evidence for each decision, and its part of the audit log. "
     "Example:\n"
     "    gtmctl operation export orders > failover.json\n",
     .run = ctl_operation_export},
    {"operation", "verify", "FILE", 1, 1, OPTIONS(OUT, ctl_opt_file),
     "Verify a failover record, without gtmd",
     "  The command recounts votes and fences, and compares positions, epochs and hashes again. "
     "FILE may be - for standard input. With -f, it also checks that the record is part of that "
     "exported audit log. Exit status 0 means that everything is proven; 9 that the record is "
     "intact, but a claim has no proof; and 1 that the record was altered, or a claim is "
     "false.\n",
     .action = {.fetch = ctl_verify_record,
                .print = ctl_print_claims,
                .status = ctl_claims_status}},
    {"operation", "states", "", 0, 0, OPTIONS(OUT, opt_graph),
     "List the steps of each kind of operation, without gtmd",
     "  Example:\n"
     "    gtmctl operation states --graph | dot -Tsvg > states.svg\n",
     .action = {.fetch = ctl_fetch_machines, .print = ctl_print_machines}},
    {"drill", "list", "", 0, 0, OPTIONS(WATCH),
     "List drills with their last outcome and their next run", NULL,
     .action = {.route = "GET /api/v1/drills", .print = ctl_print_drills}},
    {"drill", "calendar", "", 0, 0, OPTIONS(OUT, opt_days),
     "List upcoming drill runs, and anything that blocks them", NULL,
     .action = {.route = "GET /api/v1/calendars?days={--days=35}", .print = ctl_print_calendar}},
    {"drill", "show", "[DRILL]", 0, 1, OPTIONS(WATCH, ctl_opt_limit),
     "Show one drill, its past runs and its current run", NULL, .run = ctl_drill_show},
    {"drill", "run", "[DRILL]", 0, 1, OPTIONS(FOLLOW, opt_drill, ctl_opt_paper),
     "Run a disaster recovery drill now, and print the result",
     "  The command asks for confirmation; without a terminal, give --yes. With --dry-run, it "
     "shows only the precheck. A run waits up to 15 minutes for a failback or a cooldown to end, "
     "and for scaling targets to add capacity. After a pass it prints a short summary, and "
     "otherwise the full report. With -o wide, it always prints each step and the full report. "
     "Stopping the command does not stop the drill.\n"
     "  The exit status is 0 for PASS, or for a start with --no-wait; 9 for FAIL; 6 for ABORTED; "
     "1 for INCONCLUSIVE; and 5 for a refusal, PRECHECK_FAILED or CAPACITY_FAILED. It is 7 if "
     "the drill is PARKED (blocked), if --timeout has expired, or if a check of a dry run is "
     "still waiting.\n",
     .run = ctl_drill_run},
    {"drill", "abort", "[DRILL|ID]", 0, 1, OPTIONS(FOLLOW),
     "Stop the running drill, and bring the users back",
     "  The command works on any node and does not ask for confirmation. It follows the drill "
     "until its changes are undone. Exit status 5 means that no drill is running, or that the "
     "drill is PARKED (blocked).\n",
     .run = ctl_drill_abort},
    {"drill", "report", "[DRILL|ID]", 0, 1, OPTIONS(OUT, ctl_opt_file, ctl_opt_paper),
     "Show the full report of a drill run",
     "  Without ID, the command shows the last run that has ended. It also takes -o md and -o "
     "html. With --file, it shows a report that was saved with -o json, and needs no gtmd; the "
     "exit status is then 1 if the file has been altered. Example:\n"
     "    gtmctl drill report weekly -o html > weekly.html\n",
     .run = ctl_drill_report},
    {"drill", "note", "DRILL|ID TEXT", 2, 2, OPTIONS(OUT, ctl_opt_dry_run, opt_finding),
     "Add a finding to the report of a drill",
     "  The finding is stored permanently, next to the measurements and in the audit log.\n",
     .run = ctl_drill_note},
    {"drill", "sign", "DRILL|ID [TEXT]", 1, 2, OPTIONS(OUT, ctl_opt_dry_run, ctl_opt_yes),
     "Sign off the report of a drill in your name",
     "  The command shows the report's outcome and SHA-256, and asks for confirmation; without a "
     "terminal, give --yes.\n",
     .run = ctl_drill_sign},
    {"kv", "get", "GROUP KEY", 2, 2, OPTIONS(OUT, opt_kv_read), "Print the value of a key",
     "  The value's bytes are printed unchanged; -o json adds the revisions. The read is "
     "linearizable unless you give --local or --member. When an asynchronous copy answers, its "
     "age is printed on standard error.\n",
     .action = {.fetch = ctl_fetch_value, .print = ctl_print_value}},
    {"kv", "put", "GROUP KEY [VALUE]", 2, 3,
     OPTIONS(OUT, ctl_opt_dry_run, opt_kv_write, ctl_opt_file),
     "Write the value of a key in all regions",
     "  The value is VALUE, or the bytes of --file. Exit status 6 means that the condition of "
     "--if-match is not met. Exit status 7 means INDETERMINATE: the value may have been written. "
     "In that case, send it again with the --id that the message names.\n",
     .run = ctl_kv_put},
    {"kv", "delete", "GROUP KEY", 2, 2, OPTIONS(OUT, ctl_opt_dry_run, opt_kv_write), "Delete a key",
     "  The exit status is 0 even if the key did not exist. Exit statuses 6 and 7 mean the same "
     "as for kv put.\n",
     .run = ctl_kv_delete},
    {"kv", "list", "GROUP [PREFIX]", 1, 2, OPTIONS(WATCH, opt_kv_read, ctl_opt_limit),
     "List keys and their values, sorted by key", NULL,
     .action = {.fetch = ctl_fetch_keys, .columns = kv_columns}},
    {"kv", "watch", "GROUP [PREFIX]", 1, 2, OPTIONS(OUT, opt_kv_watch, ctl_opt_limit),
     "Print every change of keys as it happens",
     "  The command keeps running through leader elections and restarts. With -o json, it prints "
     "one object per line. With --limit, it ends after that many changes. Exit status 1 means "
     "that etcd has compacted changes away; list the keys again in that case.\n",
     .run = ctl_kv_watch},
    {"kv", "dead", "GROUP [COPY]", 1, 2, OPTIONS(WATCH),
     "List the keys that asynchronous copies have refused, and why",
     "  Writing the key again, or deleting it, clears its entry.\n", .run = ctl_kv_dead},
};
const struct ctl_subject ctl_commands_databases = {rows, sizeof(rows) / sizeof(rows[0])};
