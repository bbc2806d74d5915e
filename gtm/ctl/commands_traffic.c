/* SPDX-License-Identifier: Apache-2.0
 *
 * The commands for health, orders, rules, capacity and fleets.
 */
#include "gtm/ctl/commands_int.h"

static const struct ctl_option opt_over[] = {
    TIME("--over", over_ms, SECOND_MS, DAY_MS, "drain in steps that take TIME together (30s, 10m)"),
    {0}};
static const struct ctl_option opt_emergency[] = {
    SWITCH("--emergency", emergency, "from node to node, without etcd; ends by itself"), {0}};
static const struct ctl_option opt_steps[] = {
    TEXT("--steps", "PERCENTS", steps, "users gone after each step (default 10,50,100)"),
    TEXT("--from", "REGION", from, "the region that users leave"),
    TIME("--pause", pause_ms, SECOND_MS, DAY_MS, "between two steps (default 30s)"),
    {0}};
static const struct ctl_option opt_beat[] = {
    SWITCH("--up", up, "it is well (the default)"),
    SWITCH("--down", down, "it is not well"),
    TEXT("--text", "TEXT", text, "what it says; shown as evidence"),
    TEXT("--load", "NUMBER", load, "how full it is; 1 is full"),
    TEXT("--connections", "NUMBER", connections, "its connections now"),
    {0}};
static const struct ctl_option opt_scale[] = {
    TEXT("--min", "N", min, "at least so many replicas in each region"),
    SWITCH("--max", max, "as many as the ceiling allows"),
    TEXT("--region", "REGION", region, "only there"),
    SWITCH("--clear", clear, "end it now"),
    {0}};
static const struct ctl_option opt_load[] = {
    TEXT("--load", "FILE", load, "load, as CSV or CloudWatch JSON; with --file"), {0}};
static const struct ctl_option opt_lose[] = {
    TEXT("--lose", "REGION[,REGION]", region, "what is lost"),
    TEXT("--from", "now|normal", from, "normal: from a day on which everything serves"),
    {0}};
static const struct ctl_option opt_catalog[] = {
    TEXT("--regions", "NAME[,NAME]", catalog.regions, "as the list calls them; * is anything"),
    TEXT("--types", "NAME[,NAME]", catalog.types, "instance types; * is anything"),
    SWITCH("--skip-zero", catalog.skip_zero, "a price of 0 is unknown, not wrong"),
    TEXT("--write", "FILE", catalog.out, "replace this file, and only if all is well"),
    {0}};
static const struct ctl_option opt_pool[] = {TEXT("--pool", "POOL", pool, "only this pool"), {0}};

#define ORDER_HELP                                                                             \
    "  Shows what it would do and asks first when it takes the last serving endpoint out of\n" \
    "  an answer, or out of a region that a policy goes by. Without a terminal that needs\n"   \
    "  --yes.\n"                                                                               \
    "  The order stays through restarts and reloads until --for is over or auto is given.\n"

#define DRAIN_HELP                                                                            \
    "  With --over its share of users falls to nothing in steps, else at once. Users leave\n" \
    "  as their resolvers' TTLs run out.\n"

#define LOSSES STATUS, ctl_opt_file, opt_load, ctl_opt_limit

static const struct ctl_command rows[] = {
    {"health", "list", "", 0, 0, OPTIONS(WATCH, opt_pool), "every check with its evidence", NULL,
     ctl_health_list},
    {"health", "votes", "", 0, 0, OPTIONS(WATCH, opt_pool),
     "every endpoint with what each region says of it", NULL, ctl_health_votes},
    {"health", "show", "POOL/ENDPOINT", 1, 1, OPTIONS(WATCH), "the checks of one endpoint", NULL,
     ctl_health_show},
    {"health", "check", "POOL[/ENDPOINT]", 1, 1, OPTIONS(OUT, ctl_opt_dry_run, ctl_opt_wait),
     "probe now",
     "  With --wait: until every check has a new result, which is then shown; exit 7 when\n"
     "  --timeout is over before.\n",
     ctl_health_check},
    {"health", "push", "POOL/ENDPOINT[/MONITOR]", 1, 1, OPTIONS(OUT, ctl_opt_dry_run, opt_beat),
     "a heartbeat in the name of an endpoint (monitors of kind push)",
     "  What the endpoint would send itself, without its token: it is well unless --down says\n"
     "  otherwise. It counts as one heartbeat: the monitor's fall and rise hold. Example:\n"
     "    gtmctl health push www/www-eu --load 0.7 --connections 120\n",
     ctl_health_push},
    {"endpoint", "list", "[POOL]", 0, 1, OPTIONS(WATCH),
     "endpoints: health, order, whether they serve", NULL, ctl_endpoint_list},
    {"endpoint", "show", "POOL/ENDPOINT", 1, 1, OPTIONS(OUT), "one endpoint", NULL,
     ctl_endpoint_show},
    {"endpoint", "up", "POOL/ENDPOINT", 1, 1, OPTIONS(ORDER), "serve, whatever the checks say",
     ORDER_HELP, ctl_endpoint_order},
    {"endpoint", "down", "POOL/ENDPOINT", 1, 1, OPTIONS(ORDER),
     "do not serve, whatever the checks say", ORDER_HELP, ctl_endpoint_order},
    {"endpoint", "drain", "POOL/ENDPOINT", 1, 1, OPTIONS(ORDER, opt_over),
     "no new users; checks go on", DRAIN_HELP ORDER_HELP, ctl_endpoint_order},
    {"endpoint", "resume", "POOL/ENDPOINT", 1, 1, OPTIONS(OUT, ctl_opt_dry_run),
     "end the wait of a recovered endpoint (hold, flap penalty, manual failback)",
     "  It ramps up from now, as failback.ramp says.\n", ctl_endpoint_resume},
    {"endpoint", "auto", "POOL/ENDPOINT", 1, 1, OPTIONS(ORDER), "follow the checks again", NULL,
     ctl_endpoint_order},
    {"pool", "list", "", 0, 0, OPTIONS(WATCH), "pools: health, order, endpoints", NULL,
     ctl_pool_list},
    {"pool", "show", "POOL", 1, 1, OPTIONS(WATCH), "one pool and its endpoints", NULL,
     ctl_pool_show},
    {"pool", "up", "POOL", 1, 1, OPTIONS(ORDER), "all its endpoints serve, whatever the checks say",
     NULL, ctl_pool_order},
    {"pool", "down", "POOL", 1, 1, OPTIONS(ORDER), "none of its endpoints serves",
     "  Shows what it would do and asks first; without a terminal it needs --yes.\n",
     ctl_pool_order},
    {"pool", "drain", "POOL", 1, 1, OPTIONS(ORDER, opt_over),
     "no new users for any of its endpoints",
     DRAIN_HELP "  Shows what it would do and asks first; without a terminal it needs --yes.\n",
     ctl_pool_order},
    {"pool", "auto", "POOL", 1, 1, OPTIONS(ORDER), "follow the checks again", NULL, ctl_pool_order},
    {"region", "list", "", 0, 0, OPTIONS(WATCH), "regions: health, order, endpoints", NULL,
     ctl_region_list},
    {"region", "show", "REGION", 1, 1, OPTIONS(WATCH), "one region and its endpoints", NULL,
     ctl_region_show},
    {"region", "drain", "REGION", 1, 1, OPTIONS(ORDER, opt_over, opt_emergency),
     "no new users for any endpoint of a region",
     DRAIN_HELP
     "  Shows what it would do and asks first; without a terminal it needs --yes.\n" RULES_HELP
     "  --emergency needs no etcd, leader or DNS: the nodes pass it on. It lasts 2h, with --for "
     "up\n"
     "  to 24h, and never takes the last region. Exit 9: it holds, but not on every node.\n",
     ctl_region_order},
    {"region", "undrain", "REGION", 1, 1, OPTIONS(GIVE, opt_emergency),
     "the region follows the checks again",
     "  With --emergency also without etcd, whether or not the drain was an emergency's.\n",
     ctl_region_order},
    {"region", "emergencies", "", 0, 0, OPTIONS(WATCH),
     "emergency orders, and whether they are audited", NULL, ctl_region_emergencies},
    {"traffic", "show", "", 0, 0, OPTIONS(WATCH), "where users are being moved away", NULL,
     ctl_traffic_show},
    {"traffic", "shift", "[REGION]", 0, 1, OPTIONS(ORDER, opt_steps),
     "move the users of a region away in steps",
     "  The first step is taken at once. It holds by itself when a rule forbids the next step,\n"
     "  or when an endpoint of its pools goes down elsewhere. Example:\n"
     "    gtmctl traffic shift --from eu-west --steps 10,50,100 --pause 1m --reason "
     "INC-4121\n" RULES_HELP,
     ctl_traffic_order},
    {"traffic", "hold", "REGION", 1, 1, OPTIONS(GIVE), "no further steps for now", NULL,
     ctl_traffic_order},
    {"traffic", "resume", "REGION", 1, 1, OPTIONS(GIVE, ctl_opt_rule), "go on with the steps", NULL,
     ctl_traffic_order},
    {"traffic", "undo", "REGION", 1, 1, OPTIONS(GIVE),
     "bring the users of a region back, all at once", NULL, ctl_traffic_order},
    {"override", "list", "", 0, 0, OPTIONS(WATCH), "all orders in force: who, why, until when",
     NULL, ctl_override_list},
    {"override", "show", "ORDER", 1, 1, OPTIONS(OUT), "one order, by its key", NULL,
     ctl_override_show},
    {"override", "clear", "ORDER", 1, 1, OPTIONS(GIVE), "withdraw an order, by its key",
     "  Example: gtmctl override clear endpoint/www/www-us\n", ctl_override_clear},
    {"rule", "list", "", 0, 0, OPTIONS(OUT), "safety rules in force", NULL, ctl_rule_list},
    {"rule", "test", "ORDER STATE...", 2, CTL_ARGS_MAX, OPTIONS(OUT, ctl_opt_file),
     "what the rules would say of an order",
     "  ORDER is region/REGION, pool/POOL, endpoint/POOL/ENDPOINT or switch/SWITCH; or\n"
     "  group/GROUP, with switchover, failover or automatic. Exit 5 when it would be blocked.\n"
     "  With --file it needs no gtmd: all is well and half full, but for up to three pairs before\n"
     "  the last. Their STATE may also be failed; of a group moving or failed-over; of store/etcd\n"
     "  degraded. Examples:\n"
     "    gtmctl rule test region/eu-west drain\n"
     "    gtmctl rule test --file cluster.yaml region/us-east failed region/eu-west drain\n",
     ctl_rule_test},
    {"rule", "switch", "SWITCH on|off", 2, 2, OPTIONS(ORDER),
     "set a switch that gates and assertions look at", NULL, ctl_rule_switch},
    {"automation", "status", "", 0, 0, OPTIONS(OUT), "whether anything is decided by itself", NULL,
     ctl_automation_status},
    {"automation", "pause", "", 0, 0, OPTIONS(GIVE, ctl_opt_for),
     "hold shifts, ramps, balancing and spillover; health is obeyed as ever",
     "  Ends by itself after an hour unless --for says otherwise (at most 7 days).\n",
     ctl_automation_order},
    {"automation", "resume", "", 0, 0, OPTIONS(GIVE), "decide again", NULL, ctl_automation_order},
    {"fate", NULL, "", 0, 0, OPTIONS(LOSSES), "what one zone, account or country would take",
     "  With --file it needs no gtmd. With --exit-code: 9 unless all is survived or accepted.\n",
     ctl_fate},
    {"capacity", NULL, "", 0, 0, OPTIONS(LOSSES, opt_pool), "can the others carry a lost region?",
     "  For each region: where its users go and how full the fullest is then, without and with\n"
     "  the split by room. With --file it needs no gtmd; --load has region,requests_per_s, or a\n"
     "  series, of which each loss gets its worst moment. With --exit-code: 9 unless every loss "
     "is\n"
     "  known to fit. Example:\n"
     "    gtmctl capacity --file cluster.yaml --load load.csv --exit-code\n",
     ctl_capacity},
    {"capacity", "simulate", "", 0, 0, OPTIONS(LOSSES, opt_pool, opt_lose),
     "one loss, minute by minute",
     "  Nothing is changed. With -o wide for each region: its own users, those who came, its room\n"
     "  and what it is short of. Example:\n"
     "    gtmctl capacity simulate --lose us-east\n",
     ctl_capacity_simulate},
    {"capacity", "promise", "", 0, 0, OPTIONS(OUT, ctl_opt_file, opt_load, opt_pool, ctl_opt_limit),
     "what surviving a region costs, and receipts",
     "  Replicas and money a month for each promise: not at all, by burst, by warm room, at once;\n"
     "  and for each loss so far what was promised and kept. With --file it needs no gtmd. "
     "Example:\n"
     "    gtmctl capacity promise --file cluster.yaml --load load.csv\n",
     ctl_capacity_promise},
    {"capacity", "forecast", "[KEY=VALUE...]", 0, CTL_ARGS_MAX,
     OPTIONS(WATCH, opt_pool, ctl_opt_file, opt_load),
     "demand minutes and months ahead; the calculator",
     "  With --load it needs no gtmd; the room is capacity=N, or that of --file.\n"
     "  timezone=ZONE names the users' time zone, for summer time. The calculator's\n"
     "  keys: users, requests_per_user, growth, months, safety, node_users, node_requests, "
     "cpu_ms,\n"
     "  memory, bandwidth, storage, retention_days. Example:\n"
     "    gtmctl capacity forecast users=250k requests_per_user=2 growth=20% storage=1TB\n",
     ctl_capacity_forecast},
    {"fleet", "list", "", 0, 0, OPTIONS(WATCH), "fleets: their floors, and what serves", NULL,
     ctl_fleet_list},
    {"fleet", "show", "FLEET", 1, 1, OPTIONS(WATCH),
     "one fleet: who acts, and how soon replicas start", NULL, ctl_fleet_show},
    {"fleet", "why", "FLEET", 1, 1, OPTIONS(WATCH), "every floor, ceiling and hold; * decides",
     NULL, ctl_fleet_why},
    {"fleet", "schedule", "FLEET", 1, 1, OPTIONS(OUT), "the next seven days, in local time and UTC",
     NULL, ctl_fleet_schedule},
    {"fleet", "start", "FLEET", 1, 1, OPTIONS(GIVE), "let it set its floors",
     "  Until then a fleet only advises. Every region's provider is asked first whether it would\n"
     "  take an order; exit status 5 with the call, the answer and what is missing. It also ends "
     "a\n"
     "  pause, and tries again where somebody has put a floor back.\n",
     ctl_fleet_say},
    {"fleet", "pause", "FLEET", 1, 1, OPTIONS(GIVE), "leave its floors as they are", NULL,
     ctl_fleet_say},
    {"fleet", "stop", "FLEET", 1, 1, OPTIONS(GIVE), "write its own floors back, and only advise",
     NULL, ctl_fleet_say},
    {"fleet", "scale", "FLEET", 1, 1, OPTIONS(GIVE, ctl_opt_for, opt_scale),
     "raise its floors for a time",
     "  For an hour unless --for says otherwise; then they go down in steps. While a --min is in\n"
     "  force, floors may also go below half of last week's size. Example:\n"
     "    gtmctl fleet scale www --max --for 2h --reason \"launch\"\n",
     ctl_fleet_scale},
    {"fleet", "mix", "[FLEET]", 0, 1, OPTIONS(OUT, ctl_opt_exit_code, ctl_opt_file, opt_load),
     "what fleets cost; the cheapest mix of one",
     "  What runs against the plan, by the month. With --file and --load it needs no gtmd.\n"
     "  For a series it also says what a month of that load costs.\n"
     "  -o wide adds the cheapest plan; --exit-code: 9 when no plan keeps every rule. Example:\n"
     "    gtmctl fleet mix www --file cluster.yaml --load load.csv\n",
     ctl_fleet_mix},
    {"fleet", "catalog", "import LIST...", 2, CTL_ARGS_MAX, OPTIONS(ctl_opt_file, opt_catalog),
     "make a catalogue from public price lists",
     "  Takes the regions and types of the fleets in --file, and those that are named; without\n"
     "  either, all. Later lists add to earlier ones. A LIST is CSV or a spot price history; give\n"
     "  an export of ec2instances.info as REGION=FILE. Needs no gtmd. Example:\n"
     "    gtmctl fleet catalog import index.csv spot.csv -f cluster.yaml --write prices.csv\n",
     ctl_fleet_catalog},
    {"signal", "list", "[NAME]", 0, 1, OPTIONS(WATCH),
     "numbers from outside, and why one is unknown", NULL, ctl_signal_list},
    {"signal", "push", "NAME[/REGION] VALUE", 2, 2, OPTIONS(OUT, ctl_opt_dry_run),
     "give a signal its number",
     "  For signals without prometheus. It counts for the signal's max_age. Example:\n"
     "    gtmctl signal push queue/eu-west 1200\n",
     ctl_signal_push},
};
const struct ctl_subject ctl_commands_traffic = {rows, sizeof(rows) / sizeof(rows[0])};
