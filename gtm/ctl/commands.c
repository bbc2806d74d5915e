/* SPDX-License-Identifier: Apache-2.0
 *
 * See commands.h.
 */
#include "gtm/ctl/commands.h"

#include "gtm/ctl/cmd_drill.h"
#include "gtm/ctl/cmd_keys.h"
#include "gtm/ctl/cmd_rollout.h"

#include <stdio.h>

#define OUT    CTL_OPT_OUTPUT
#define WATCH  (CTL_OPT_OUTPUT | CTL_OPT_WATCH)
#define STATUS (WATCH | CTL_OPT_EXIT_CODE)
#define GIVE   (OUT | CTL_OPT_DRY_RUN | CTL_OPT_YES | CTL_OPT_REASON)
#define ORDER  (GIVE | CTL_OPT_FOR | CTL_OPT_RULE)

#define ORDER_HELP                                                                             \
    "  Shows what it would do and asks first when it takes the last serving endpoint out of\n" \
    "  an answer, or out of a region that a policy goes by. Without a terminal that needs\n"   \
    "  --yes.\n"                                                                               \
    "  The order stays through restarts and reloads until --for is over or auto is given.\n"

#define CHANGE                                                                            \
    (OUT | CTL_OPT_DRY_RUN | CTL_OPT_YES | CTL_OPT_REASON | CTL_OPT_WAIT | CTL_OPT_MASS | \
     CTL_OPT_EXPECT | CTL_OPT_NO_WAIT)
#define CHANGE_HELP                                                                               \
    "  Shows the differences, and whether it undoes a newer revision, and asks first when it\n"   \
    "  changes or removes something; without a terminal that needs --yes. More than 30 % of a\n"  \
    "  kind, or more than 10, go only with --allow-mass-delete (exit 5). Exit 6: somebody else\n" \
    "  applied meanwhile, or since the revision of --expect-rev. --wait: until this node\n"       \
    "  serves it. It follows the roll-out (gtmctl rollout status); exit 1: it was taken back.\n"

#define DRAIN_HELP                                                                            \
    "  With --over its share of users falls to nothing in steps, else at once. Users leave\n" \
    "  as their resolvers' TTLs run out.\n"

#define RULES_HELP                                                                                 \
    "  Safety rules (gtmctl rule list) may refuse it: exit 5, with the reasons. In an emergency\n" \
    "  --override-rule breaks them by name: role breakglass, audited.\n"

#define LOSSES (STATUS | CTL_OPT_FILE | CTL_OPT_LOAD | CTL_OPT_POOL | CTL_OPT_LIMIT)

#define FOLLOW (GIVE | CTL_OPT_NO_WAIT)
#define MOVE   (FOLLOW | CTL_OPT_RULE | CTL_OPT_TARGET | CTL_OPT_PLAN)
#define FOLLOW_HELP                                                                            \
    "  Says what it costs and asks first; without a terminal it needs --yes. Then it follows " \
    "the\n"                                                                                    \
    "  operation as operation watch does. Exit 5: refused; 6: somebody else was first.\n"
#define MOVE_HELP                                                                             \
    "  With --dry-run: every gate, the steps, and a forecast of time and loss.\n" FOLLOW_HELP \
        RULES_HELP

const struct ctl_command ctl_commands[] = {
    {"status", NULL, "", 0, 0, STATUS, "regions, pools and problems at a glance", NULL, ctl_status},
    {"problems", NULL, "", 0, 0, STATUS | CTL_OPT_ACKNOWLEDGE | CTL_OPT_DRY_RUN | CTL_OPT_REASON,
     "what is wrong now, here and on other nodes, and what to do",
     "  Others' problems are those that they say of themselves. What follows from another problem\n"
     "  stands under it.\n",
     ctl_problems},
    {"events", NULL, "", 0, 0, OUT | CTL_OPT_FOLLOW | CTL_OPT_LIMIT, "what happened, oldest first",
     "  With -f and -o json: one event a line.\n", ctl_events},
    {"ui", NULL, "", 0, 0, OUT | CTL_OPT_UI, "the operators' page, in your browser",
     "  Opens a port on 127.0.0.1 with your own rights and prints a link to it, good for one use\n"
     "  within an hour. Enter or SIGUSR1 prints another; with -o json each is one line. When a\n"
     "  node that is asked over TLS is lost, it goes on through another, unless --node is given.\n"
     "  With --link: for a browser without a certificate, one use within a minute, then 10 hours\n"
     "  with your name and role, at most admin. The browser must trust the CA.\n",
     ctl_ui},
    {"explain", NULL, "NAME [TYPE]", 1, 2, OUT | CTL_OPT_CLIENT,
     "what a client gets, and why, step by step",
     "  TYPE is A when it is left out. Example:\n"
     "    gtmctl explain www.example.com A --client 203.0.113.0/24\n"
     "  A private subnet says nothing about the place; then that of --resolver decides.\n",
     ctl_explain},
    {"validate", NULL, "[FILE]", 0, 1, OUT | CTL_OPT_FILE | CTL_OPT_SIGNED,
     "check an intent and its zones, without gtmd",
     "  All errors at once, each with file:line:column; exit 1 when there is any.\n", ctl_validate},
    {"apply", NULL, "[FILE]", 0, 1, CHANGE | CTL_OPT_FILE,
     "put an intent in force in the whole cluster: whole or not at all",
     "  The file and the zone files and tables that it names travel; secrets, certificates and\n"
     "  absolute paths stay each node's own. It is checked as a node would load it.\n" CHANGE_HELP
     "  Example:\n"
     "    gtmctl apply -f cluster.yaml --reason \"new region\"\n",
     ctl_apply},
    {"diff", NULL, "[FILE]", 0, 1, OUT | CTL_OPT_FILE | CTL_OPT_LIMIT,
     "what apply would change; exit 8 when there is anything",
     "  At most 500 objects and 10 lines a file are shown, and the others counted, unless --limit\n"
     "  says otherwise (up to 100000).\n",
     ctl_diff},
    {"rollback", NULL, "", 0, 0, CHANGE | CTL_OPT_TO,
     "put an earlier revision in force again, as a new one", CHANGE_HELP, ctl_rollback},
    {"delete", NULL, "KIND NAME", 2, 2, CHANGE, "take one object out of the intent",
     "  The operator's text stays as it is but for that object; what refers to it has to go\n"
     "  first. A dynamic name is ZONE/NAME. Example:\n"
     "    gtmctl delete name example.com/old\n" CHANGE_HELP,
     ctl_delete},
    {"rollout", "status", "", 0, 0, OUT | CTL_OPT_FOLLOW,
     "the revision that is on its way, or was last",
     "  With --follow it waits for the end; exit 1: the revision was taken back.\n",
     ctl_rollout_status},
    {"rollout", "abort", "", 0, 0, OUT | CTL_OPT_DRY_RUN | CTL_OPT_REASON,
     "take back the revision that is on its way", NULL, ctl_rollout_abort},
    {"history", NULL, "", 0, 0, OUT | CTL_OPT_LIMIT, "revisions of the intent, newest first",
     "  HERE is what the node that was asked keeps it as: good (it has served for ten minutes),\n"
     "  probation (in force, not yet so long), kept, or suspect (gtmd died after loading it).\n",
     ctl_history},
    {"export", NULL, "", 0, 0, CTL_OPT_REV | CTL_OPT_DIR | CTL_OPT_YES,
     "the files of a revision, byte for byte",
     "  Without -d just cluster.yaml, on standard output.\n", ctl_export},
    {"get", NULL, "KIND [NAME]", 1, 2, OUT, "objects of the intent in force",
     "  KIND is regions, monitors, pools, policies, zones, names (ZONE/NAME), keys, groups, …\n",
     ctl_get_objects},
    {"describe", NULL, "KIND NAME", 2, 2, OUT, "one object: what is wanted, and how it is", NULL,
     ctl_describe},
    {"alert", "list", "", 0, 0, WATCH, "what people are told of, what is silenced, the receivers",
     "  Alerts stay for an hour after their end. The receivers' errors are this node's.\n",
     ctl_alert_list},
    {"alert", "ack", "ALERT", 1, 1, GIVE, "somebody is on it: no repeating, no escalation",
     "  ALERT is an id, its first digits, or a name such as PoolDown for all of that name. It "
     "holds\n"
     "  until the problem is over.\n",
     ctl_alert_ack},
    {"alert", "silence", "ALERT [SUBJECT]", 1, 2, GIVE | CTL_OPT_FOR | CTL_OPT_CLEAR,
     "tell nobody of such problems for a time",
     "  ALERT is an id, or the name of a problem; a * at the end of a name or a subject stands "
     "for\n"
     "  any rest. Needs --for, at most 30d; --clear ends it. Example:\n"
     "    gtmctl alert silence '*' pool/www --for 2h --reason \"new servers\"\n",
     ctl_alert_silence},
    {"alert", "test", "[RECEIVER]", 0, 1, GIVE, "send a test alert from this node",
     "  To one receiver, or to all. It may wake somebody, so it asks first; without a terminal it\n"
     "  needs --yes. Exit 1 when a receiver does not take it.\n",
     ctl_alert_test},
    {"health", "list", "", 0, 0, WATCH | CTL_OPT_POOL, "every check with its evidence", NULL,
     ctl_health_list},
    {"health", "votes", "", 0, 0, WATCH | CTL_OPT_POOL,
     "every endpoint with what each region says of it", NULL, ctl_health_votes},
    {"health", "show", "POOL/ENDPOINT", 1, 1, WATCH, "the checks of one endpoint", NULL,
     ctl_health_show},
    {"health", "check", "POOL[/ENDPOINT]", 1, 1, OUT | CTL_OPT_DRY_RUN | CTL_OPT_WAIT, "probe now",
     "  With --wait: until every check has a new result, which is then shown; exit 7 when\n"
     "  --timeout is over before.\n",
     ctl_health_check},
    {"health", "push", "POOL/ENDPOINT[/MONITOR]", 1, 1, OUT | CTL_OPT_DRY_RUN | CTL_OPT_BEAT,
     "a heartbeat in the name of an endpoint (monitors of kind push)",
     "  What the endpoint would send itself, without its token: it is well unless --down says\n"
     "  otherwise. It counts as one heartbeat: the monitor's fall and rise hold. Example:\n"
     "    gtmctl health push www/www-eu --load 0.7 --connections 120\n",
     ctl_health_push},
    {"endpoint", "list", "[POOL]", 0, 1, WATCH, "endpoints: health, order, whether they serve",
     NULL, ctl_endpoint_list},
    {"endpoint", "show", "POOL/ENDPOINT", 1, 1, OUT, "one endpoint", NULL, ctl_endpoint_show},
    {"endpoint", "up", "POOL/ENDPOINT", 1, 1, ORDER, "serve, whatever the checks say", ORDER_HELP,
     ctl_endpoint_order},
    {"endpoint", "down", "POOL/ENDPOINT", 1, 1, ORDER, "do not serve, whatever the checks say",
     ORDER_HELP, ctl_endpoint_order},
    {"endpoint", "drain", "POOL/ENDPOINT", 1, 1, ORDER | CTL_OPT_OVER, "no new users; checks go on",
     DRAIN_HELP ORDER_HELP, ctl_endpoint_order},
    {"endpoint", "resume", "POOL/ENDPOINT", 1, 1, OUT | CTL_OPT_DRY_RUN,
     "end the wait of a recovered endpoint (hold, flap penalty, manual failback)",
     "  It ramps up from now, as failback.ramp says.\n", ctl_endpoint_resume},
    {"endpoint", "auto", "POOL/ENDPOINT", 1, 1, ORDER, "follow the checks again", NULL,
     ctl_endpoint_order},
    {"pool", "list", "", 0, 0, WATCH, "pools: health, order, endpoints", NULL, ctl_pool_list},
    {"pool", "show", "POOL", 1, 1, WATCH, "one pool and its endpoints", NULL, ctl_pool_show},
    {"pool", "up", "POOL", 1, 1, ORDER, "all its endpoints serve, whatever the checks say", NULL,
     ctl_pool_order},
    {"pool", "down", "POOL", 1, 1, ORDER, "none of its endpoints serves",
     "  Shows what it would do and asks first; without a terminal it needs --yes.\n",
     ctl_pool_order},
    {"pool", "drain", "POOL", 1, 1, ORDER | CTL_OPT_OVER, "no new users for any of its endpoints",
     DRAIN_HELP "  Shows what it would do and asks first; without a terminal it needs --yes.\n",
     ctl_pool_order},
    {"pool", "auto", "POOL", 1, 1, ORDER, "follow the checks again", NULL, ctl_pool_order},
    {"region", "list", "", 0, 0, WATCH, "regions: health, order, endpoints", NULL, ctl_region_list},
    {"region", "show", "REGION", 1, 1, WATCH, "one region and its endpoints", NULL,
     ctl_region_show},
    {"region", "drain", "REGION", 1, 1, ORDER | CTL_OPT_OVER | CTL_OPT_EMERGENCY,
     "no new users for any endpoint of a region",
     DRAIN_HELP
     "  Shows what it would do and asks first; without a terminal it needs --yes.\n" RULES_HELP
     "  --emergency needs no etcd, leader or DNS: the nodes pass it on. It lasts 2h, with --for "
     "up\n"
     "  to 24h, and never takes the last region. Exit 9: it holds, but not on every node.\n",
     ctl_region_order},
    {"region", "undrain", "REGION", 1, 1, GIVE | CTL_OPT_EMERGENCY,
     "the region follows the checks again",
     "  With --emergency also without etcd, whether or not the drain was an emergency's.\n",
     ctl_region_order},
    {"region", "emergencies", "", 0, 0, WATCH, "emergency orders, and whether they are audited",
     NULL, ctl_region_emergencies},
    {"traffic", "show", "", 0, 0, WATCH, "where users are being moved away", NULL,
     ctl_traffic_show},
    {"traffic", "shift", "[REGION]", 0, 1, ORDER | CTL_OPT_STEPS,
     "move the users of a region away in steps",
     "  The first step is taken at once. It holds by itself when a rule forbids the next step,\n"
     "  or when an endpoint of its pools goes down elsewhere. Example:\n"
     "    gtmctl traffic shift --from eu-west --steps 10,50,100 --pause 1m --reason "
     "INC-4121\n" RULES_HELP,
     ctl_traffic_order},
    {"traffic", "hold", "REGION", 1, 1, GIVE, "no further steps for now", NULL, ctl_traffic_order},
    {"traffic", "resume", "REGION", 1, 1, GIVE | CTL_OPT_RULE, "go on with the steps", NULL,
     ctl_traffic_order},
    {"traffic", "undo", "REGION", 1, 1, GIVE, "bring the users of a region back, all at once", NULL,
     ctl_traffic_order},
    {"override", "list", "", 0, 0, WATCH, "all orders in force: who, why, until when", NULL,
     ctl_override_list},
    {"override", "show", "ORDER", 1, 1, OUT, "one order, by its key", NULL, ctl_override_show},
    {"override", "clear", "ORDER", 1, 1, GIVE, "withdraw an order, by its key",
     "  Example: gtmctl override clear endpoint/www/www-us\n", ctl_override_clear},
    {"rule", "list", "", 0, 0, OUT, "safety rules in force", NULL, ctl_rule_list},
    {"rule", "test", "ORDER STATE...", 2, CTL_ARGS_MAX, OUT | CTL_OPT_FILE,
     "what the rules would say of an order",
     "  ORDER is region/REGION, pool/POOL, endpoint/POOL/ENDPOINT or switch/SWITCH; or\n"
     "  group/GROUP, with switchover, failover or automatic. Exit 5 when it would be blocked.\n"
     "  With --file it needs no gtmd: all is well and half full, but for up to three pairs before\n"
     "  the last. Their STATE may also be failed; of a group moving or failed-over; of store/etcd\n"
     "  degraded. Examples:\n"
     "    gtmctl rule test region/eu-west drain\n"
     "    gtmctl rule test --file cluster.yaml region/us-east failed region/eu-west drain\n",
     ctl_rule_test},
    {"rule", "switch", "SWITCH on|off", 2, 2, ORDER,
     "set a switch that gates and assertions look at", NULL, ctl_rule_switch},
    {"automation", "status", "", 0, 0, OUT, "whether anything is decided by itself", NULL,
     ctl_automation_status},
    {"automation", "pause", "", 0, 0, GIVE | CTL_OPT_FOR,
     "hold shifts, ramps, balancing and spillover; health is obeyed as ever",
     "  Ends by itself after an hour unless --for says otherwise (at most 7 days).\n",
     ctl_automation_order},
    {"automation", "resume", "", 0, 0, GIVE, "decide again", NULL, ctl_automation_order},
    {"fate", NULL, "", 0, 0, LOSSES & ~CTL_OPT_POOL, "what one zone, account or country would take",
     "  With --file it needs no gtmd. With --exit-code: 9 unless all is survived or accepted.\n",
     ctl_fate},
    {"capacity", NULL, "", 0, 0, LOSSES, "can the others carry a lost region?",
     "  For each region: where its users go and how full the fullest is then, without and with\n"
     "  the split by room. With --file it needs no gtmd; --load has region,requests_per_s, or a\n"
     "  series, of which each loss gets its worst moment. With --exit-code: 9 unless every loss "
     "is\n"
     "  known to fit. Example:\n"
     "    gtmctl capacity --file cluster.yaml --load load.csv --exit-code\n",
     ctl_capacity},
    {"capacity", "simulate", "", 0, 0, LOSSES | CTL_OPT_LOSE, "one loss, minute by minute",
     "  Nothing is changed. With -o wide for each region: its own users, those who came, its room\n"
     "  and what it is short of. Example:\n"
     "    gtmctl capacity simulate --lose us-east\n",
     ctl_capacity_simulate},
    {"capacity", "promise", "", 0, 0,
     OUT | CTL_OPT_FILE | CTL_OPT_LOAD | CTL_OPT_POOL | CTL_OPT_LIMIT,
     "what surviving a region costs, and receipts",
     "  Replicas and money a month for each promise: not at all, by burst, by warm room, at once;\n"
     "  and for each loss so far what was promised and kept. With --file it needs no gtmd. "
     "Example:\n"
     "    gtmctl capacity promise --file cluster.yaml --load load.csv\n",
     ctl_capacity_promise},
    {"capacity", "forecast", "[KEY=VALUE...]", 0, CTL_ARGS_MAX,
     WATCH | CTL_OPT_POOL | CTL_OPT_FILE | CTL_OPT_LOAD,
     "demand minutes and months ahead; the calculator",
     "  With --load it needs no gtmd; the room is capacity=N, or that of --file. The calculator's\n"
     "  keys: users, requests_per_user, growth, months, safety, node_users, node_requests, "
     "cpu_ms,\n"
     "  memory, bandwidth, storage, retention_days. Example:\n"
     "    gtmctl capacity forecast users=250k requests_per_user=2 growth=20% storage=1TB\n",
     ctl_capacity_forecast},
    {"fleet", "list", "", 0, 0, WATCH, "fleets: their floors, and what serves", NULL,
     ctl_fleet_list},
    {"fleet", "show", "FLEET", 1, 1, WATCH, "one fleet: who acts, and how soon replicas start",
     NULL, ctl_fleet_show},
    {"fleet", "why", "FLEET", 1, 1, WATCH, "every floor, ceiling and hold; * decides", NULL,
     ctl_fleet_why},
    {"fleet", "schedule", "FLEET", 1, 1, OUT, "the next seven days, in local time and UTC", NULL,
     ctl_fleet_schedule},
    {"fleet", "start", "FLEET", 1, 1, GIVE, "let it set its floors",
     "  Until then a fleet only advises. Every region's provider is asked first whether it would\n"
     "  take an order; exit status 5 with the call, the answer and what is missing. It also ends "
     "a\n"
     "  pause, and tries again where somebody has put a floor back.\n",
     ctl_fleet_say},
    {"fleet", "pause", "FLEET", 1, 1, GIVE, "leave its floors as they are", NULL, ctl_fleet_say},
    {"fleet", "stop", "FLEET", 1, 1, GIVE, "write its own floors back, and only advise", NULL,
     ctl_fleet_say},
    {"fleet", "scale", "FLEET", 1, 1, GIVE | CTL_OPT_FOR | CTL_OPT_SCALE,
     "raise its floors for a time",
     "  For an hour unless --for says otherwise; then they go down in steps. While a --min is in\n"
     "  force, floors may also go below half of last week's size. Example:\n"
     "    gtmctl fleet scale www --max --for 2h --reason \"launch\"\n",
     ctl_fleet_scale},
    {"fleet", "mix", "[FLEET]", 0, 1, OUT | CTL_OPT_EXIT_CODE | CTL_OPT_FILE | CTL_OPT_LOAD,
     "what fleets cost; the cheapest mix of one",
     "  What runs against the plan, by the month. With --file and --load it needs no gtmd.\n"
     "  -o wide adds the cheapest plan; --exit-code: 9 when no plan keeps every rule. Example:\n"
     "    gtmctl fleet mix www --file cluster.yaml --load load.csv\n",
     ctl_fleet_mix},
    {"fleet", "catalog", "import LIST...", 2, CTL_ARGS_MAX, CTL_OPT_FILE | CTL_OPT_CATALOG,
     "make a catalogue from public price lists (CSV)",
     "  Takes the regions and types of the fleets in --file, and those that are named; without\n"
     "  either, all. Later lists add to earlier ones. Needs no gtmd. Example:\n"
     "    gtmctl fleet catalog import index.csv spot.csv -f cluster.yaml --write prices.csv\n",
     ctl_fleet_catalog},
    {"signal", "list", "[NAME]", 0, 1, WATCH, "numbers from outside, and why one is unknown", NULL,
     ctl_signal_list},
    {"signal", "push", "NAME[/REGION] VALUE", 2, 2, OUT | CTL_OPT_DRY_RUN,
     "give a signal its number",
     "  For signals without prometheus. It counts for the signal's max_age. Example:\n"
     "    gtmctl signal push queue/eu-west 1200\n",
     ctl_signal_push},
    {"replication", "list", "", 0, 0, WATCH, "replicated groups: who writes, what a failover needs",
     NULL, ctl_replication_list},
    {"replication", "show", "GROUP", 1, 1, WATCH, "one group, its members and its lineage",
     "  What is not known now, as of a member whose agent is silent, is shown as ?.\n",
     ctl_replication_show},
    {"replication", "preflight", "GROUP", 1, 1, OUT,
     "unsafe settings, and the proofs of a failover",
     "  Says what each costs, how to mend it, and whether that needs a restart. Exit status 5: a\n"
     "  proof is missing, so that auto counts as approve; 9: there are warnings; 0: notes at "
     "most.\n",
     ctl_replication_preflight},
    {"replication", "lag", "[GROUP]", 0, 1, WATCH, "how far members are behind their primary",
     "  FLUSH is the age of the oldest write that is not on a member's disk, REPLAY of the oldest\n"
     "  that its readers do not see. The primary measures both: without its word they are ?.\n",
     ctl_replication_lag},
    {"replication", "adopt", "GROUP", 1, 1, FOLLOW | CTL_OPT_FILE,
     "bring running databases under gtm",
     "  The file of -f has the group, and its agents run. They look first: it says what will be\n"
     "  changed and what is unsafe, applies the file, and waits until every member follows.\n"
     "  No server is restarted. Exit status 5: it is refused, and nothing was changed. Agents\n"
     "  have 8 s to answer, or as long as --timeout says.\n",
     ctl_replication_adopt},
    {"replication", "add-member", "GROUP MEMBER", 2, 2, FOLLOW | CTL_OPT_FILE,
     "apply a file that has one more member",
     "  The file of -f must differ in nothing else (exit status 5).\n"
     "  Waits until the member follows; its agent fills an empty folder.\n",
     ctl_replication_add_member},
    {"replication", "remove-member", "GROUP MEMBER", 2, 2, FOLLOW | CTL_OPT_FILE,
     "apply a file that has one member less",
     "  The file of -f must differ in nothing else. Waits until the member has left; it runs on.\n"
     "  Exit status 5 for the primary, and for a voter whose place nobody can take.\n",
     ctl_replication_remove_member},
    {"replication", "maintenance", "GROUP [MEMBER] on|off", 2, 3, FOLLOW,
     "leave a member, or all, to you",
     "  gtm neither starts nor promotes it; without MEMBER, any member. Waits until a standby has\n"
     "  left the voters, or a primary's brake and guard are off; after off, until it runs again.\n",
     ctl_replication_maintenance},
    {"replication", "rebuild", "GROUP MEMBER", 2, 2, FOLLOW,
     "delete a standby's data and copy it anew",
     "  It leaves the voters first. Waits until it follows again. Exit status 6: it was called "
     "off.\n",
     ctl_replication_rebuild},
    {"failover", "run", "[GROUP]", 0, 1, CTL_OPT_REGION | MOVE | CTL_OPT_UNCONFIRMED | CTL_OPT_LOSS,
     "replace a lost primary, or leave a region",
     "  With --region its users are drained, and every primary there moves.\n"
     "  No acknowledged write is lost, also with --force, unless --accept-loss allows "
     "it.\n" MOVE_HELP,
     ctl_group_or_region},
    {"failover", "why", "[GROUP]", 0, 1, CTL_OPT_REGION | WATCH,
     "every gate of an automatic failover now", NULL, ctl_group_or_region},
    {"failback", "run", "[GROUP]", 0, 1, FOLLOW | CTL_OPT_RULE | CTL_OPT_REGION | CTL_OPT_PLAN,
     "move a primary, or a region, back",
     "  A switchover to the primary before the last move. With --region: of every group that\n"
     "  had to leave it; then its users return.\n" MOVE_HELP,
     ctl_group_or_region},
    {"switchover", "run", "GROUP", 1, 1, MOVE, "let a primary that is well hand over",
     MOVE_HELP "  Example:\n"
               "    gtmctl switchover run orders --to eu-west --reason \"new kernel\"\n",
     ctl_move_run},
    {"plan", "list", "", 0, 0, WATCH, "plans, and how their last evaluation went", NULL,
     ctl_plan_list},
    {"plan", "show", "PLAN", 1, 1, OUT, "its steps, and how long they usually take", NULL,
     ctl_plan_show},
    {"plan", "evaluate", "PLAN [NAME=VALUE...]", 1, CTL_ARGS_MAX, OUT,
     "what it would meet now; touches nothing",
     "  Without values: with those of its evaluate and of its drills. Exit 8: it is not green.\n",
     ctl_plan_evaluate},
    {"plan", "run", "PLAN [NAME=VALUE...]", 1, CTL_ARGS_MAX,
     FOLLOW | CTL_OPT_RULE | CTL_OPT_PLAN | CTL_OPT_NOT_GREEN, "run a plan, if it is green now",
     "  operation abort takes its steps back, the last first.\n" FOLLOW_HELP RULES_HELP
     "  Example: gtmctl plan run leave-region region=eu-west to=us-east --dry-run\n",
     ctl_plan_word},
    {"plan", "approve", "ID|PLAN [STEP]", 1, 2, FOLLOW | CTL_OPT_PLAN,
     "let a run go on that waits for an approval",
     "  It holds only for this version of the plan and the forecast that was shown.\n" FOLLOW_HELP,
     ctl_plan_word},
    {"plan", "skip", "ID|PLAN STEP", 2, 2, FOLLOW,
     "go on without a step that stands, or end a wait",
     "  For a step that you have done by hand. It needs --reason.\n" FOLLOW_HELP, ctl_plan_word},
    {"operation", "list", "", 0, 0, WATCH | CTL_OPT_LIMIT,
     "failovers, switchovers, shifts and drills",
     "  Those that have not ended, then the newest; 20 unless --limit says otherwise.\n",
     ctl_operation_list},
    {"operation", "show", "ID", 1, 1, WATCH, "its steps, what it waits for, its ways out",
     "  Wherever an ID is taken, a group's name stands for its present or last operation.\n",
     ctl_operation_show},
    {"operation", "watch", "[ID]", 0, 1, OUT, "follow an operation to its end",
     "  Without ID the first of operation list. Exit 0: DONE; 5: PARKED or ABORTED; 7: a\n"
     "  --timeout was given and is over. Ending gtmctl does not end the operation. With -o json:\n"
     "  one document, at the end.\n",
     ctl_operation_watch},
    {"operation", "approve", "ID", 1, 1, MOVE | CTL_OPT_LOSS,
     "let a failover begin that waits for an approval",
     "  A yes at the terminal, or --plan, holds only for the plan that was shown. To decline it:\n"
     "  operation abort.\n" MOVE_HELP,
     ctl_move_run},
    {"operation", "resume", "ID", 1, 1, FOLLOW, "try the step of a PARKED operation again",
     FOLLOW_HELP, ctl_operation_say},
    {"operation", "abort", "ID", 1, 1, FOLLOW, "take an operation back, while there is a way",
     FOLLOW_HELP "  Exit 0 when it is ABORTED.\n", ctl_operation_say},
    {"operation", "resolve", "ID", 1, 1, FOLLOW | CTL_OPT_LOSS,
     "go on without what a PARKED operation misses",
     "  Acknowledged writes may be lost, so it needs --accept-loss.\n" FOLLOW_HELP,
     ctl_operation_say},
    {"operation", "export", "ID", 1, 1, 0, "the certificate of a failover or switchover",
     "  JSON on standard output: its journal, what each decision rested on, and its part of the\n"
     "  audit chain. Example: gtmctl operation export orders > failover.json\n",
     ctl_operation_export},
    {"operation", "verify", "FILE", 1, 1, OUT | CTL_OPT_FILE, "check a certificate, without gtmd",
     "  Counts votes and seals, and compares positions, epochs and hashes anew (- is standard\n"
     "  input). With -f: also that it is part of that exported audit chain. Exit 0: all is\n"
     "  proven; 9: it is whole, but a claim has no proof; 1: it was changed, or a claim is "
     "false.\n",
     ctl_operation_verify},
    {"operation", "states", "", 0, 0, OUT | CTL_OPT_GRAPH,
     "the steps of each kind of operation, without gtmd",
     "  Example: gtmctl operation states --graph | dot -Tsvg > states.svg\n", ctl_operation_states},
    {"drill", "list", "", 0, 0, WATCH, "drills: the last outcome, the next run", NULL,
     ctl_drill_list},
    {"drill", "calendar", "", 0, 0, OUT | CTL_OPT_DAYS, "runs to come, and what holds them", NULL,
     ctl_drill_calendar},
    {"drill", "show", "[DRILL]", 0, 1, WATCH | CTL_OPT_LIMIT,
     "one drill, its runs, and the one that goes on", NULL, ctl_drill_show},
    {"drill", "run", "[DRILL]", 0, 1, FOLLOW | CTL_OPT_DRILL | CTL_OPT_PAPER,
     "run a drill now, and print its report",
     "  Asks first; without a terminal it needs --yes. --dry-run shows the precheck. Exit 0: "
     "PASS,\n"
     "  or begun with --no-wait; 9: FAIL; 6: ABORTED; 1: INCONCLUSIVE; 5: refused, "
     "PRECHECK_FAILED\n"
     "  or CAPACITY_FAILED; 7: PARKED, a --timeout is over, or a dry run has a check that waits.\n"
     "  Ending gtmctl does not end the drill.\n",
     ctl_drill_run},
    {"drill", "abort", "[DRILL|ID]", 0, 1, FOLLOW, "end the drill that runs: users come home",
     "  Asks nothing, on any node, and follows the way back. Exit 5: none runs, or it is PARKED.\n",
     ctl_drill_abort},
    {"drill", "report", "[DRILL|ID]", 0, 1, OUT | CTL_OPT_FILE | CTL_OPT_PAPER,
     "a report; also with -o md and -o html",
     "  Without ID that of the last run that has ended. --file draws one that was saved with -o\n"
     "  json, without gtmd; exit 1 when it was changed since. Example:\n"
     "    gtmctl drill report weekly -o html > weekly.html\n",
     ctl_drill_report},
    {"drill", "note", "DRILL|ID TEXT", 2, 2, OUT | CTL_OPT_DRY_RUN | CTL_OPT_FINDING,
     "add a finding to a report",
     "  It stands beside what was measured, and in the audit chain, for good.\n", ctl_drill_note},
    {"drill", "sign", "DRILL|ID [TEXT]", 1, 2, OUT | CTL_OPT_DRY_RUN | CTL_OPT_YES,
     "sign a report off, in your name",
     "  Shows its verdict and SHA-256, and asks first; without a terminal it needs --yes.\n",
     ctl_drill_sign},
    {"kv", "get", "GROUP KEY", 2, 2, OUT | CTL_OPT_KV_READ, "the value of a key",
     "  Its bytes as they are; -o json adds the revisions. Linearizable, unless --local or\n"
     "  --member is given. A copy's age goes to standard error.\n",
     ctl_kv_get},
    {"kv", "put", "GROUP KEY [VALUE]", 2, 3,
     OUT | CTL_OPT_DRY_RUN | CTL_OPT_KV_WRITE | CTL_OPT_FILE, "write a value in all regions",
     "  VALUE, or the bytes of --file. Exit 6: --if-match does not hold. Exit 7: INDETERMINATE,\n"
     "  it may have been written; send it again with the --id that is named.\n",
     ctl_kv_put},
    {"kv", "delete", "GROUP KEY", 2, 2, OUT | CTL_OPT_DRY_RUN | CTL_OPT_KV_WRITE, "delete a key",
     "  Exit 0 also when it was absent; 6 and 7 as of kv put.\n", ctl_kv_delete},
    {"kv", "list", "GROUP [PREFIX]", 1, 2, WATCH | CTL_OPT_KV_READ | CTL_OPT_LIMIT,
     "keys and values, in their order", NULL, ctl_kv_list},
    {"kv", "watch", "GROUP [PREFIX]", 1, 2, OUT | CTL_OPT_KV_WATCH | CTL_OPT_LIMIT,
     "every change of keys, as it happens",
     "  Goes on through elections and restarts. With -o json one object a line. --limit: end\n"
     "  after so many. Exit 1 when changes are compacted away: list again.\n",
     ctl_kv_watch},
    {"kv", "dead", "GROUP [COPY]", 1, 2, WATCH, "keys that copies have refused, and why",
     "  A newer write of the key, or its deletion, cures one.\n", ctl_kv_dead},
    {"zone", "list", "", 0, 0, OUT, "zones served", NULL, ctl_zone_list},
    {"zone", "show", "ZONE", 1, 1, OUT, "one zone and its dynamic names", NULL, ctl_zone_show},
    {"zone", "records", "ZONE", 1, 1, OUT | CTL_OPT_NAME | CTL_OPT_LIMIT, "records of a zone",
     "  At most 1000 unless --limit says otherwise.\n", ctl_zone_records},
    {"zone", "move", "ZONE [from|to SERVER…]", 1, CTL_ARGS_MAX, OUT,
     "the next safe step of a move between providers",
     "  Name all of the other's servers, as NAME[@ADDRESS]. Exit 7: not yet; 9: at risk.\n",
     ctl_zone_move},
    {"zone", "refresh", "ZONE", 1, 1, OUT | CTL_OPT_DRY_RUN | CTL_OPT_FORCE,
     "ask the primaries of a secondary zone now",
     "  A zone with an older serial than the copy's is not taken. With --force it is: what the\n"
     "  first primary that answers has. Each node has a copy of its own: ask each of them.\n"
     "  Example, after a primary was set up anew:\n"
     "    gtmctl zone refresh example.com --force\n",
     ctl_zone_refresh},
    {"zone", "notify", "ZONE", 1, 1, OUT | CTL_OPT_DRY_RUN,
     "tell the secondaries of a zone now that it may have changed", NULL, ctl_zone_notify},
    CTL_ZONE_KEY_COMMANDS,
    {"zone", "check", "FILE", 1, 1, OUT | CTL_OPT_ORIGIN, "check a zone file, without gtmd",
     "  Without --origin the zone's name is taken from the file's: example.com.zone.\n"
     "  Names that cluster.yaml answers dynamically are not known here, so it may warn that they\n"
     "  are missing; validate knows them.\n",
     ctl_zone_check},
    {"geo", "status", "", 0, 0, OUT, "geography databases and class maps", NULL, ctl_geo_status},
    {"geo", "lookup", "ADDRESS", 1, 1, OUT, "where the databases place an address", NULL,
     ctl_geo_lookup},
    {"policy", "list", "", 0, 0, OUT, "policies", NULL, ctl_policy_list},
    {"policy", "show", "POLICY", 1, 1, OUT, "one policy with its routes and targets", NULL,
     ctl_policy_show},
    {"policy", "latency", "POLICY", 1, 1, OUT | CTL_OPT_DRY_RUN | CTL_OPT_FILE | CTL_OPT_CLEAR,
     "push the table of a latency policy, instead of its file",
     "  With --dry-run it is only checked; with --clear the file counts again. The table is\n"
     "  kept through restarts. All errors at once, each with its line. Example:\n"
     "    measure | gtmctl policy latency fast -f -\n",
     ctl_policy_latency},
    {"config", "show", "", 0, 0, OUT, "the intent in force, defaults filled in", NULL,
     ctl_config_show},
    {"config", "schema", "[intent|node]", 0, 1, OUT,
     "JSON Schema (2020-12) of a file, without gtmd", NULL, ctl_config_schema},
    {"config", "docs", "[intent|node]", 0, 1, 0, "every key of a file, without gtmd", NULL,
     ctl_config_docs},
    {"config", "check", "[FILE]", 0, 1, OUT | CTL_OPT_FILE, "check a node file, without gtmd",
     "  Without FILE: the file of --config.\n", ctl_config_check},
    {"node", "list", "", 0, 0, WATCH, "who is there, and what each serves",
     "  PROBLEMS are a node's own, WHY says why it has no vote. With -o wide also which of the\n"
     "  others see it: \"5 of 5\", else who does not, and whose word the node that was asked does\n"
     "  not have.\n",
     ctl_node_list},
    {"node", "drain", "NODE…", 1, CTL_ARGS_MAX, GIVE | CTL_OPT_FOR | CTL_OPT_RULE | CTL_OPT_BATCH,
     "take nodes out of votes and elections; their DNS answers on",
     "  They are not ready any more (/readyz), so that anycast or a load balancer moves away.\n"
     "  After each batch the nodes that are left must serve the same view and vote in a majority\n"
     "  of the vantage regions: else the batch is taken back, and it stops with exit 1.\n",
     ctl_node_drain},
    {"node", "undrain", "NODE…", 1, CTL_ARGS_MAX, GIVE, "nodes take part again", NULL,
     ctl_node_undrain},
    CTL_NODE_FORGET_COMMAND,
    {"leader", "show", "", 0, 0, WATCH, "who leads", NULL, ctl_leader_show},
    {"leader", "resign", "", 0, 0, OUT | CTL_OPT_DRY_RUN | CTL_OPT_YES,
     "the leader gives leadership up, whichever node is asked",
     "  Waits until another one leads, and says which. A leader that does not take it in 3 s goes\n"
     "  on (exit 1).\n",
     ctl_leader_resign},
    {"audit", "list", "", 0, 0, OUT | CTL_OPT_LIMIT, "who changed what and why", NULL,
     ctl_audit_list},
    {"audit", "export", "", 0, 0, 0, "the whole audit chain as it stands, on standard output",
     "  A line of JSON for each entry, and at the end the chain's head. Example:\n"
     "    gtmctl audit export > audit.jsonl\n",
     ctl_audit_export},
    {"audit", "verify", "", 0, 0, OUT | CTL_OPT_FILE, "whether the audit chain is whole",
     "  With -f: of an exported file, without gtmd (- is standard input). Exit 1 when an entry "
     "was\n"
     "  changed, removed, moved or put in, or the file was cut off. Keep the hash that it prints\n"
     "  elsewhere: whoever can write everything could make a chain anew, but not with that hash.\n",
     ctl_audit_verify},
    {"snapshot", "save", "PATH", 1, 1, OUT | CTL_OPT_DRY_RUN | CTL_OPT_YES | CTL_OPT_REASON,
     "write everything that etcd has into a new file of the node's host",
     "  PATH is absolute; what has that name already is never replaced. From elsewhere only into\n"
     "  DATA_DIR/snapshots. Example, for every night:\n"
     "    gtmctl snapshot save /var/lib/gtm/snapshots/$(date +%F)\n",
     ctl_snapshot},
    {"snapshot", "restore", "PATH", 1, 1, GIVE, "replace what etcd has by a snapshot's content",
     "  Shows first which orders and revisions of the intent that replaces; with --dry-run\n"
     "  nothing else. Role breakglass and --reason.\n",
     ctl_snapshot_restore},
    {"snapshot", "adopt", "", 0, 0, GIVE | CTL_OPT_KEEP,
     "take what etcd has now for the truth, though it looks older",
     "  After etcd was restored from a backup. With --dry-run: what was done after the backup and "
     "is\n"
     "  lost, as far as this node knows it: orders that were given or withdrawn, revisions of the\n"
     "  intent. With --keep orders and the revision in force are written back into etcd first, and "
     "no\n"
     "  node's answers change for them; on a terminal it asks. Role breakglass and --reason.\n",
     ctl_snapshot_adopt},
    {"store", "recover", "[NODE]", 0, 1, GIVE,
     "etcd has lost its majority: write the newest copy into a new one",
     "  Compares the copies of all nodes, says what may be missing, and writes the newest, or "
     "that\n"
     "  of NODE. --dry-run needs no etcd, and says how to start one. Role breakglass and "
     "--reason.\n",
     ctl_store_recover},
    {"node", "show", "", 0, 0, OUT, "the node file in force", NULL, ctl_node_show},
    {"node", "peers", "", 0, 0, OUT, "the other nodes as this one sees them", NULL, ctl_node_peers},
    {"reload", NULL, "", 0, 0, OUT | CTL_OPT_DRY_RUN | CTL_OPT_MASS | CTL_OPT_LIMIT,
     "read the intent, zones and databases again: whole or not at all",
     "  Shows the differences; with --dry-run nothing else is done. What removes most of the\n"
     "  world is held as by apply (exit 5) unless --allow-mass-delete says that it is meant,\n"
     "  also of zone files that gtmd saw change and did not take. A child process of gtmd\n"
     "  loads and asks it first; the lines after \"trial:\" say which answers change.\n",
     ctl_reload},
    {"metrics", NULL, "", 0, 0, 0, "Prometheus metrics", NULL, ctl_metrics},
    {"version", NULL, "", 0, 0, OUT, "versions of gtmctl and gtmd", NULL, ctl_version},
    {"completion", NULL, "bash|zsh|fish", 1, 1, 0, "completion for a shell, on standard output",
     "  Example: gtmctl completion bash > /etc/bash_completion.d/gtmctl\n", ctl_completion},
    {"help", NULL, "[NOUN [VERB]]", 0, 2, 0, "this text, or that of one command", NULL,
     ctl_help_command},
};
const size_t ctl_commands_count = sizeof(ctl_commands) / sizeof(ctl_commands[0]);

const char *ctl_command_text(const struct ctl_command *command, char out[CTL_COMMAND_TEXT_BYTES])
{
    snprintf(out, CTL_COMMAND_TEXT_BYTES, "%s%s%s%s%s", command->noun, command->verb ? " " : "",
             command->verb ? command->verb : "", command->args[0] ? " " : "", command->args);
    return out;
}
