/* SPDX-License-Identifier: Apache-2.0
 *
 * The commands for health, orders, rules, capacity and fleets.
 */
#include "gtm/ctl/capacity/capacity_show.h"
#include "gtm/ctl/commands_int.h"
#include "gtm/ctl/order.h"

static const struct ctl_option opt_over[] = {
    TIME("--over", over_ms, SECOND_MS, DAY_MS,
         "Drain in steps that take TIME in total, such as 30s or 10m"),
    {0}};
static const struct ctl_option opt_emergency[] = {
    SWITCH("--emergency", emergency,
           "Pass the change from node to node, without etcd. It expires automatically"),
    {0}};
static const struct ctl_option opt_empty[] = {
    SWITCH("--wait-empty", empty.wait, "Wait until measurements show that the region is empty"),
    TIME("--empty-for", empty.for_ms, SECOND_MS, DAY_MS,
         "Require the region to stay empty for this long (default: 5s)"),
    TEXT("--max-rate", "NUMBER", empty.max_rate,
         "Count up to this many requests per second as empty (default: 0)"),
    SWITCH("--skip-unmeasured", empty.skip_unmeasured,
           "Do not wait for endpoints whose traffic gtm does not measure"),
    {0}};
static const struct ctl_option opt_steps[] = {
    TEXT("--steps", "PERCENTS", steps,
         "Set the percentage of users who have left after each step (default: 10,50,100)"),
    TEXT("--from", "REGION", from, "Shift users away from this region"),
    TIME("--pause", pause_ms, SECOND_MS, DAY_MS, "Wait this long between two steps (default: 30s)"),
    {0}};
static const struct ctl_option opt_beat[] = {
    SWITCH("--up", up, "Report the endpoint as healthy (the default)"),
    SWITCH("--down", down, "Report the endpoint as unhealthy"),
    TEXT("--text", "TEXT", text, "Report this message, which is shown with the check's result"),
    TEXT("--load", "NUMBER", load, "Report this utilisation, where 1 means full"),
    TEXT("--connections", "NUMBER", connections, "Report this number of open connections"),
    {0}};
static const struct ctl_option opt_scale[] = {
    TEXT("--min", "N", min, "Keep at least N replicas in each region"),
    SWITCH("--max", max, "Raise the minimum to the maximum replicas"),
    TEXT("--region", "REGION", region, "Scale only this region"),
    SWITCH("--clear", clear, "End the temporary minimum now"),
    {0}};
static const struct ctl_option opt_load[] = {
    TEXT("--load", "FILE", load,
         "Read the load from this CSV or CloudWatch JSON file. Use it with --file"),
    {0}};
static const struct ctl_option opt_lose[] = {
    TEXT("--lose", "REGION[,REGION]", region, "Simulate the loss of these regions"),
    TEXT("--from", "now|normal", from,
         "Start from the present state (now), or from a day on which everything serves (normal)"),
    {0}};
static const struct ctl_option opt_catalog[] = {
    TEXT("--regions", "NAME[,NAME]", catalog.regions,
         "Import these regions, named as in the price list; * matches anything"),
    TEXT("--types", "NAME[,NAME]", catalog.types,
         "Import these instance types; * matches anything"),
    SWITCH("--skip-zero", catalog.skip_zero, "Treat a price of 0 as unknown, and not as an error"),
    TEXT("--write", "FILE", catalog.out, "Replace this file, but only if the import succeeds"),
    {0}};
static const struct ctl_option opt_pool[] = {TEXT("--pool", "POOL", pool, "Show only this pool"),
                                             {0}};

#define ORDER_HELP                                                                          \
    "  The command shows the effect and asks for confirmation if it would remove the last " \
    "serving endpoint from a DNS answer, or from a region that a policy uses. Without a "   \
    "terminal, give --yes in that case. The override survives restarts and reloads, until " \
    "--for expires or you run endpoint auto.\n"

#define DRAIN_HELP                                                                             \
    "  The share of users drops to zero at once, or in steps if you give --over. Users leave " \
    "as the TTL expires in their resolvers.\n"

#define ASK_HELP                                                                          \
    "  The command shows the effect and asks for confirmation; without a terminal, give " \
    "--yes.\n"

#define LOSSES STATUS, ctl_opt_file, opt_load, ctl_opt_limit

#define FLEET_CHANGE                                                                \
    .route = "POST /api/v1/fleets/{0}/{verb}", .preview = ctl_preview_fleet_change, \
    .print = ctl_print_fleet_change

static const struct ctl_column pool_columns[] = {
    {"POOL", "name", CTL_COL_TEXT, false, false},
    {"HEALTH", "health", CTL_COL_WORD, false, false},
    {"ADMIN", "/admin/state", CTL_COL_WORD, false, false},
    {"ENDPOINTS", "endpoints", CTL_COL_OF, false, false},
    {"IPV4", "serving_ipv4", CTL_COL_TEXT, true, true},
    {"IPV6", "serving_ipv6", CTL_COL_TEXT, true, true},
    {"MONITORS", "monitors", CTL_COL_TEXT, false, false},
    {"PANIC", "panic", CTL_COL_TEXT, true, false},
    {"OVERFLOW", "sheds", CTL_COL_NOTE, true, false},
    {"SINCE", "since", CTL_COL_AGE, false, true},
    {"OWNER", "/admin/owner", CTL_COL_TEXT, true, false},
    {"UNTIL", "/admin/until", CTL_COL_TEXT, true, false},
    {"REASON", "/admin/reason", CTL_COL_NOTE, true, false},
    {0}};
static const struct ctl_column emergency_columns[] = {
    {"REGION", "region", CTL_COL_TEXT, false, false},
    {"OVERRIDE", "order", CTL_COL_TEXT, false, false},
    {"STATE", "state", CTL_COL_WORD, false, false},
    {"OWNER", "owner", CTL_COL_TEXT, false, false},
    {"NODE", "node", CTL_COL_TEXT, false, false},
    {"AGE", "given", CTL_COL_AGE, false, true},
    {"UNTIL", "until", CTL_COL_TEXT, true, false},
    {"AUDITED", "audited", CTL_COL_TEXT, false, false},
    {"ID", "id", CTL_COL_TEXT, true, false},
    {"REASON", "reason", CTL_COL_NOTE, false, false},
    {"WHY", "why", CTL_COL_LINE, false, false},
    {0}};
static const struct ctl_column traffic_columns[] = {
    {"REGION", "name", CTL_COL_TEXT, false, false},
    {"HEALTH", "health", CTL_COL_WORD, false, false},
    {"ADMIN", "effective_admin", CTL_COL_WORD, false, false},
    {"MOVED", "moved", CTL_COL_PERCENT, false, true},
    {"STEPS", "/shift/steps", CTL_COL_TEXT, false, false},
    {"NEXT", "/shift/next", CTL_COL_LEFT, false, true},
    {"HELD", "/shift/held_why", CTL_COL_NOTE, false, false},
    {"OWNER", "/shift/owner", CTL_COL_TEXT, false, false},
    {"USERS", "users", CTL_COL_PERCENT, true, true},
    {"BEFORE", "users_before", CTL_COL_PERCENT, true, true},
    {"REASON", "/shift/reason", CTL_COL_NOTE, true, false},
    {0}};
static const struct ctl_column rule_columns[] = {{"RULE", "name", CTL_COL_TEXT, false, false},
                                                 {"KIND", "kind", CTL_COL_TEXT, false, false},
                                                 {"REQUIRES", "wants", CTL_COL_TEXT, false, false},
                                                 {"WHEN", "when", CTL_COL_TEXT, false, false},
                                                 {"NOW", "now", CTL_COL_TEXT, false, false},
                                                 {"PEOPLE", "people", CTL_COL_TEXT, true, true},
                                                 {"DEFAULT", "default", CTL_COL_TEXT, true, false},
                                                 {0}};
static const struct ctl_column schedule_columns[] = {
    {"LOCAL", "local", CTL_COL_TEXT, false, false},
    {"ZONE", "timezone", CTL_COL_TEXT, false, false},
    {"UTC", "at", CTL_COL_TEXT, false, false},
    {"MIN", "min", CTL_COL_TEXT, false, true},
    {"MAX", "max", CTL_COL_TEXT, false, true},
    {"FACTOR", "factor", CTL_COL_TEXT, false, true},
    {"WHAT", "what", CTL_COL_TEXT, false, false},
    {0}};

static const struct ctl_command rows[] = {
    {"health", "list", "", 0, 0, OPTIONS(WATCH, opt_pool),
     "List all health checks with their results", NULL,
     .action = {.route = "GET /api/v1/health?pool={--pool}",
                .paged = true,
                .columns = ctl_health_columns}},
    {"health", "votes", "", 0, 0, OPTIONS(WATCH, opt_pool),
     "Show how each region rates the health of each endpoint", NULL, .run = ctl_health_votes},
    {"health", "show", "POOL/ENDPOINT", 1, 1, OPTIONS(WATCH),
     "Show the health checks of one endpoint", NULL,
     .action = {.fetch = ctl_fetch_checks, .columns = ctl_health_columns}},
    {"health", "check", "POOL[/ENDPOINT]", 1, 1, OPTIONS(OUT, ctl_opt_dry_run, ctl_opt_wait),
     "Run the health checks of a pool or an endpoint now",
     "  With --wait, the command waits until every check has a new result, and shows the "
     "results. The exit status is 7 if --timeout expires first.\n",
     .run = ctl_health_check},
    {"health", "push", "POOL/ENDPOINT[/MONITOR]", 1, 1, OPTIONS(OUT, ctl_opt_dry_run, opt_beat),
     "Send a heartbeat for an endpoint with a push monitor",
     "  The command sends what the endpoint itself would send, but needs no token. The endpoint "
     "is reported healthy unless you give --down. This counts as one heartbeat, so the monitor's "
     "fall and rise still apply. Example:\n"
     "    gtmctl health push www/www-eu --load 0.7 --connections 120\n",
     .action = {.route = "POST /api/v1/health/push",
                .body = ctl_heartbeat_body,
                .print = ctl_print_heartbeat}},
    {"endpoint", "list", "[POOL]", 0, 1, OPTIONS(WATCH),
     "List endpoints, their health and overrides, and which serve", NULL,
     .action = {.fetch = ctl_fetch_endpoints, .print = ctl_print_endpoints}},
    {"endpoint", "show", "POOL/ENDPOINT", 1, 1, OPTIONS(OUT), "Show one endpoint", NULL,
     .action = {.fetch = ctl_fetch_endpoint}},
    {"endpoint", "up", "POOL/ENDPOINT", 1, 1, OPTIONS(ORDER),
     "Force an endpoint into service, whatever its health", ORDER_HELP, .run = ctl_endpoint_order},
    {"endpoint", "down", "POOL/ENDPOINT", 1, 1, OPTIONS(ORDER),
     "Force an endpoint out of service, whatever its health", ORDER_HELP,
     .run = ctl_endpoint_order},
    {"endpoint", "drain", "POOL/ENDPOINT", 1, 1, OPTIONS(ORDER, opt_over),
     "Stop sending new users to an endpoint",
     "  The endpoint's health checks continue.\n" DRAIN_HELP ORDER_HELP, .run = ctl_endpoint_order},
    {"endpoint", "resume", "POOL/ENDPOINT", 1, 1, OPTIONS(OUT, ctl_opt_dry_run),
     "Return a recovered endpoint to service without further wait",
     "  The command ends a hold time, a flap penalty, or the wait for a manual failback. The "
     "endpoint's traffic then ramps up as failback.ramp says.\n",
     .action = {.fetch = ctl_resume_endpoint, .columns = ctl_endpoint_columns}},
    {"endpoint", "auto", "POOL/ENDPOINT", 1, 1, OPTIONS(ORDER),
     "Remove an endpoint's override, so that health checks decide", NULL,
     .run = ctl_endpoint_order},
    {"pool", "list", "", 0, 0, OPTIONS(WATCH),
     "List pools with their health, overrides and endpoints", NULL,
     .action = {.route = "GET /api/v1/pools", .paged = true, .columns = pool_columns}},
    {"pool", "show", "POOL", 1, 1, OPTIONS(WATCH), "Show one pool and its endpoints", NULL,
     .action = {.route = "GET /api/v1/pools/{0}"}},
    {"pool", "up", "POOL", 1, 1, OPTIONS(ORDER),
     "Force a pool's endpoints into service, whatever their health", NULL, .run = ctl_pool_order},
    {"pool", "down", "POOL", 1, 1, OPTIONS(ORDER), "Force all endpoints of a pool out of service",
     ASK_HELP, .run = ctl_pool_order},
    {"pool", "drain", "POOL", 1, 1, OPTIONS(ORDER, opt_over),
     "Stop sending new users to any endpoint of a pool", DRAIN_HELP ASK_HELP,
     .run = ctl_pool_order},
    {"pool", "auto", "POOL", 1, 1, OPTIONS(ORDER),
     "Remove a pool's override, so that health checks decide", NULL, .run = ctl_pool_order},
    {"region", "list", "", 0, 0, OPTIONS(WATCH),
     "List regions with their health, overrides and endpoints",
     "  If gtm measures traffic, USERS shows the share of users that DNS sends to each region, "
     "and REQUESTS shows the requests per second that the region really serves.\n",
     .action = {.route = "GET /api/v1/regions", .print = ctl_print_regions}},
    {"region", "show", "REGION", 1, 1, OPTIONS(WATCH), "Show one region and its endpoints", NULL,
     .action = {.fetch = ctl_fetch_region, .print = ctl_print_region}},
    {"region", "drain", "REGION", 1, 1, OPTIONS(ORDER, opt_over, opt_emergency, opt_empty),
     "Move users out of a region; databases stay",
     "  No endpoint of the region gets new users. Database primaries do not move; failover run "
     "--region moves them too.\n" DRAIN_HELP ASK_HELP RULES_HELP
     "  With --emergency, the drain needs no etcd, leader or DNS, because the nodes pass it on "
     "to each other. It lasts 2h, or up to 24h with --for, and never drains the last region. "
     "Exit status 9 means that it is active, but not on every node.\n"
     "  With --wait-empty, the exit status is 0 only if measurements that began after the drain "
     "show no requests in the region. It is 7 if --timeout expires first (default: 10 minutes, "
     "plus --over and --empty-for), 9 if the traffic is not measured, and 6 if the drain ends "
     "meanwhile. The wait never undoes the drain.\n",
     .run = ctl_region_order},
    {"region", "undrain", "REGION", 1, 1, OPTIONS(GIVE, opt_emergency),
     "End the drain of a region, so that its users return",
     "  Health checks decide again which endpoints of the region serve. With --emergency, the "
     "command works without etcd too, whether or not the drain was an emergency drain.\n",
     .run = ctl_region_order},
    {"region", "emergencies", "", 0, 0, OPTIONS(WATCH),
     "List emergency overrides, and whether they are audited yet", NULL,
     .action = {.route = "GET /api/v1/emergency", .columns = emergency_columns}},
    {"traffic", "show", "", 0, 0, OPTIONS(WATCH),
     "Show from which regions users are being shifted away", NULL,
     .action = {.route = "GET /api/v1/traffic", .columns = traffic_columns}},
    {"traffic", "shift", "[REGION]", 0, 1, OPTIONS(ORDER, opt_steps),
     "Shift the users of a region to other regions in steps",
     "  The first step is taken at once. The shift pauses automatically if a safety rule forbids "
     "the next step, or if an endpoint of its pools goes down in another region. Example:\n"
     "    gtmctl traffic shift --from eu-west --steps 10,50,100 --pause 1m --reason "
     "INC-4121\n" RULES_HELP,
     .run = ctl_traffic_order},
    {"traffic", "hold", "REGION", 1, 1, OPTIONS(GIVE), "Pause a traffic shift at its current step",
     NULL, .run = ctl_traffic_order},
    {"traffic", "resume", "REGION", 1, 1, OPTIONS(GIVE, ctl_opt_rule),
     "Continue a paused traffic shift", NULL, .run = ctl_traffic_order},
    {"traffic", "undo", "REGION", 1, 1, OPTIONS(GIVE),
     "End a traffic shift, and bring all users back at once", NULL, .run = ctl_traffic_order},
    {"override", "list", "", 0, 0, OPTIONS(WATCH),
     "List active overrides with their owner, reason and expiry", NULL,
     .action = {.route = "GET /api/v1/overrides", .print = ctl_print_overrides}},
    {"override", "show", "OVERRIDE", 1, 1, OPTIONS(OUT), "Show one override",
     "  OVERRIDE is the key of the override, as override list shows it.\n",
     .action = {.fetch = ctl_fetch_override}},
    {"override", "clear", "OVERRIDE", 1, 1, OPTIONS(GIVE), "Remove one override",
     "  OVERRIDE is the key of the override, as override list shows it. Example:\n"
     "    gtmctl override clear endpoint/www/www-us\n",
     .run = ctl_override_clear},
    {"rule", "list", "", 0, 0, OPTIONS(OUT), "List the active safety rules", NULL,
     .action = {.route = "GET /api/v1/rules", .columns = rule_columns}},
    {"rule", "test", "OVERRIDE STATE...", 2, CTL_ARGS_MAX, OPTIONS(OUT, ctl_opt_file),
     "Show whether the safety rules would allow an override",
     "  OVERRIDE is region/REGION, pool/POOL, endpoint/POOL/ENDPOINT or switch/SWITCH. It can also "
     "be group/GROUP, with switchover, failover or automatic as the STATE. The exit status is 5 "
     "if the action would be blocked.\n"
     "  With --file, the command needs no gtmd, and assumes that everything is healthy and half "
     "loaded. Up to three pairs of OVERRIDE and STATE before the last pair change that assumption. "
     "In these pairs, STATE may also be failed; for a database cluster, moving or failed-over; "
     "and for store/etcd, degraded. Examples:\n"
     "    gtmctl rule test region/eu-west drain\n"
     "    gtmctl rule test --file cluster.yaml region/us-east failed region/eu-west drain\n",
     .run = ctl_rule_test},
    {"rule", "switch", "SWITCH on|off", 2, 2, OPTIONS(ORDER),
     "Set a switch that gate and assertion rules read", NULL, .run = ctl_rule_switch},
    {"automation", "status", "", 0, 0, OPTIONS(OUT),
     "Show whether automatic traffic decisions are paused", NULL,
     .action = {.route = "GET /api/v1/automation"}},
    {"automation", "pause", "", 0, 0, OPTIONS(GIVE, ctl_opt_for),
     "Pause traffic shifts, ramps, rebalancing and spillover",
     "  DNS answers still follow the health checks. The pause ends after an hour, or after the "
     "time of --for, which may be up to 7 days.\n",
     .run = ctl_automation_order},
    {"automation", "resume", "", 0, 0, OPTIONS(GIVE), "Resume automatic traffic decisions", NULL,
     .run = ctl_automation_order},
    {"fate", NULL, "", 0, 0, OPTIONS(LOSSES),
     "Show what the loss of each failure domain would take down",
     "  A failure domain is something that regions share, such as a zone, an account or a "
     "country. With --file, the command needs no gtmd. With --exit-code, the exit status is 9 "
     "unless every loss is survived or accepted.\n",
     .action = {.fetch = ctl_fetch_domains,
                .print = ctl_print_domains,
                .status = ctl_domains_status}},
    {"capacity", NULL, "", 0, 0, OPTIONS(LOSSES, opt_pool),
     "Show whether the other regions can carry a failed one",
     "  For the loss of each region, the command shows where its users go, and the utilisation "
     "of the busiest remaining region, both without and with rebalancing by headroom.\n"
     "  With --file, it needs no gtmd. The file of --load has the columns region,requests_per_s, "
     "or is a time series, from which each loss is judged at its worst moment. With "
     "--exit-code, the exit status is 9 unless every loss is known to fit. Example:\n"
     "    gtmctl capacity --file cluster.yaml --load load.csv --exit-code\n",
     .action = {.fetch = ctl_fetch_capacity,
                .print = ctl_add_loss_table,
                .status = ctl_capacity_status}},
    {"capacity", "simulate", "", 0, 0, OPTIONS(LOSSES, opt_pool, opt_lose),
     "Simulate the loss of regions, minute by minute",
     "  The command changes nothing. With -o wide, it shows for each region its own users, the "
     "users who arrived, its capacity and its shortfall. Example:\n"
     "    gtmctl capacity simulate --lose us-east\n",
     .action = {.fetch = ctl_fetch_capacity,
                .print = ctl_add_simulation,
                .status = ctl_capacity_status}},
    {"capacity", "promise", "", 0, 0, OPTIONS(OUT, ctl_opt_file, opt_load, opt_pool, ctl_opt_limit),
     "Show what each recovery objective costs, and past results",
     "  The command shows the replicas and the monthly cost of each way to survive the loss of a "
     "region: not at all, with burst capacity, with warm capacity, or at once. For each past "
     "loss, it compares the objective with the result. With --file, it needs no gtmd. Example:\n"
     "    gtmctl capacity promise --file cluster.yaml --load load.csv\n",
     .action = {.fetch = ctl_fetch_capacity, .print = ctl_add_objectives}},
    {"capacity", "forecast", "[KEY=VALUE...]", 0, CTL_ARGS_MAX,
     OPTIONS(WATCH, opt_pool, ctl_opt_file, opt_load),
     "Forecast demand for minutes and months, or size a system",
     "  With --load, the command needs no gtmd. It then takes the capacity from capacity=N or "
     "from --file. Give timezone=ZONE to name the users' time zone, so that daylight saving time "
     "is taken into account.\n"
     "  The sizing calculator takes these keys: users, requests_per_user, growth, months, "
     "safety, node_users, node_requests, cpu_ms, memory, bandwidth, storage and retention_days. "
     "Example:\n"
     "    gtmctl capacity forecast users=250k requests_per_user=2 growth=20% storage=1TB\n",
     .run = ctl_capacity_forecast},
    {"fleet", "list", "", 0, 0, OPTIONS(WATCH),
     "List scaling targets with their minimum and serving replicas", NULL,
     .action = {.route = "GET /api/v1/fleets", .print = ctl_print_fleets}},
    {"fleet", "show", "FLEET", 1, 1, OPTIONS(WATCH),
     "Show one scaling target, who scales it, and its start-up time", NULL,
     .action = {.route = "GET /api/v1/fleets/{0}", .print = ctl_print_fleet}},
    {"fleet", "why", "FLEET", 1, 1, OPTIONS(WATCH),
     "Explain the minimum replicas of a scaling target",
     "  The command lists every minimum, every maximum, and everything that holds a change back. "
     "A * marks the one that decides.\n",
     .action = {.route = "GET /api/v1/fleets/{0}", .print = ctl_print_fleet_why}},
    {"fleet", "schedule", "FLEET", 1, 1, OPTIONS(OUT),
     "Show a scaling target's schedule for the next seven days",
     "  Times are shown in local time and in UTC.\n",
     .action = {.route = "GET /api/v1/fleets/{0}/schedule", .columns = schedule_columns}},
    {"fleet", "start", "FLEET", 1, 1, OPTIONS(GIVE),
     "Let gtm set the minimum replicas of a scaling target",
     "  Until you start it, a scaling target is in dry-run mode. The provider of every region is "
     "first asked whether it would accept a change. If one would not, the command shows the "
     "call, the response and what is missing, and exits with status 5. The command also ends a "
     "pause, and tries again where someone has reset a minimum.\n",
     .action = {FLEET_CHANGE}},
    {"fleet", "pause", "FLEET", 1, 1, OPTIONS(GIVE),
     "Leave the minimum replicas of a scaling target as they are", NULL, .action = {FLEET_CHANGE}},
    {"fleet", "stop", "FLEET", 1, 1, OPTIONS(GIVE),
     "Restore your own minimum replicas, and return to dry-run mode", NULL,
     .action = {FLEET_CHANGE}},
    {"fleet", "scale", "FLEET", 1, 1, OPTIONS(GIVE, ctl_opt_for, opt_scale),
     "Raise the minimum replicas of a scaling target for a time",
     "  The higher minimum lasts for an hour, or for the time of --for, and then goes down in "
     "steps. While a --min is active, the minimum may also go below half of last week's size. "
     "Example:\n"
     "    gtmctl fleet scale www --max --for 2h --reason \"launch\"\n",
     .action = {FLEET_CHANGE, .body = ctl_fleet_scale_body}},
    {"fleet", "mix", "[FLEET]", 0, 1, OPTIONS(OUT, ctl_opt_exit_code, ctl_opt_file, opt_load),
     "Show what scaling targets cost, or the cheapest instance mix",
     "  The command compares the monthly cost of what runs with that of the plan. With --file "
     "and --load, it needs no gtmd. For a time series, it also shows what a month of that load "
     "costs. With -o wide, it adds the cheapest plan. With --exit-code, the exit status is 9 if "
     "no plan meets every rule. Example:\n"
     "    gtmctl fleet mix www --file cluster.yaml --load load.csv\n",
     .action = {.fetch = ctl_fetch_costs, .print = ctl_print_costs, .status = ctl_costs_status}},
    {"fleet", "catalog", "import LIST...", 2, CTL_ARGS_MAX, OPTIONS(ctl_opt_file, opt_catalog),
     "Build a price catalogue from public price lists",
     "  The command needs no gtmd. It takes the regions and instance types of the scaling "
     "targets in --file, and those that you name; without either, it takes all. Later lists add "
     "to earlier ones. A LIST is a CSV file or a spot price history. Give an export of "
     "ec2instances.info as REGION=FILE. Example:\n"
     "    gtmctl fleet catalog import index.csv spot.csv -f cluster.yaml --write prices.csv\n",
     .run = ctl_fleet_catalog},
    {"signal", "list", "[NAME]", 0, 1, OPTIONS(WATCH),
     "List signals (external metrics), and why any is unknown", NULL,
     .action = {.fetch = ctl_fetch_signals, .print = ctl_print_signals}},
    {"signal", "push", "NAME[/REGION] VALUE", 2, 2, OPTIONS(OUT, ctl_opt_dry_run),
     "Set the value of a signal",
     "  Use this for signals that have no prometheus query. The value is valid for the signal's "
     "max_age. Example:\n"
     "    gtmctl signal push queue/eu-west 1200\n",
     .action = {.fetch = ctl_push_signal, .print = ctl_print_signal}},
};
const struct ctl_subject ctl_commands_traffic = {rows, sizeof(rows) / sizeof(rows[0])};
