#!/usr/bin/python3
# SPDX-License-Identifier: Apache-2.0
"""Writes the five dashboards into dashboards/ beside this file, or into the folder that is named.

What a node counts is summed over nodes: `rate`. What every node says of the whole cluster must not be: `agreed`."""
import argparse
import json
from pathlib import Path

from panels import Json, Panel, States, dashboard, graph, stat, steps, table, timeline, variable

HERE = 'region=~"$region"'
NODES = 'node_region=~"$region",node_name=~"$nodes"'
NODE = 'node_name="$node"'
ANY = 'node_name!=""'
REGION = variable("region", "Region", 'label_values(gtm_region_state{job="$job"}, region)', multi=True)
SOME_NODES = variable("nodes", "Nodes", 'label_values(gtm_node_info{job="$job",node_region=~"$region"}, node_name)', multi=True)

HEALTH: States = {1: ("up", "green"), 2: ("unknown", "blue"), 3: ("degraded", "orange"), 4: ("down", "red")}
ENDPOINT: States = {**HEALTH, 5: ("draining", "purple"), 6: ("disabled", "gray")}
MODE: States = {1: ("follow", "green"), 2: ("lead", "blue"), 3: ("start", "gray"), 4: ("merge", "yellow"), 5: ("held", "orange"),
                6: ("isolated", "red")}
FLEET: States = {1: ("acting", "green"), 2: ("advice", "blue"), 3: ("paused", "orange")}
GOOD: States = {0: ("no", "red"), 1: ("yes", "green")}
BAD: States = {0: ("no", "green"), 1: ("yes", "red")}
RUNS: States = {0: ("idle", "green"), 1: ("runs", "orange")}
NONE_IS_GOOD = steps("green", (1, "red"))


def series(metric: str, *matchers: str) -> str:
    return metric + "{" + ",".join(['job="$job"', *matchers]) + "}"


def labels(*lists: str) -> str:
    return ", ".join(dict.fromkeys(label for some in lists for label in some.split(", ") if label))


def on_nodes(expr: str, nodes: str, how: str = "group") -> str:
    """A target may be scraped twice, and a join fails unless its right side has one series for each. `count` divides by the copies."""
    info = f"{how} by (job, instance, node_name, node_region) ({series('gtm_node_info', nodes)})"
    return f"{expr} / on (job, instance) group_left (node_name, node_region) topk by (job, instance) (1, {info})"


def rate(by: str, metric: str, *matchers: str, nodes: str = NODES) -> str:
    """Each node once, under however many addresses it is scraped."""
    counted = ", ".join(label for label in by.split(", ") if not label.startswith("node_"))
    targets = f"sum by ({labels('job, instance', counted)}) (rate({series(metric, *matchers)}[$__rate_interval]))"
    return f"sum by ({by}) (max by ({labels(by, 'node_name')}) ({on_nodes(targets, nodes, 'count')}))"


def own(by: str, metric: str, *matchers: str, nodes: str = NODE) -> str:
    """A gauge that a node has of itself."""
    return f"max by ({by}) ({on_nodes(series(metric, *matchers), nodes)})"


def agreed(by: str, metric: str, *matchers: str, how: str = "max") -> str:
    """Once for the cluster. A node that does not hear etcd remembers the past: it counts only when no node hears etcd."""
    etcd = series("gtm_etcd_up")
    return f"{how} by ({by}) ({series(metric, *matchers)} unless on (job, instance) ({etcd} == 0 and on (job) {etcd} == 1))"


def coded(by: str, label: str, states: States, expr: str) -> str:
    """Of series that are 1 for the state they name, that state's number; the highest where nodes differ."""
    number = " or ".join(f'label_replace(vector({n}), "{label}", "{word}", "", "")' for n, (word, _) in states.items())
    return f"max by ({by}) (({expr} == 1) * on ({label}) group_left () ({number}))"


def state(by: str, states: States, metric: str, *matchers: str, label: str = "state") -> str:
    return coded(by, label, states, agreed(f"{by}, {label}", metric, *matchers))


def slowest(by: str, metric: str, nodes: str = NODES) -> str:
    return f"histogram_quantile(0.99, {rate(f'{by}, le' if by else 'le', metric + '_bucket', nodes=nodes)})"


def problems(nodes: str) -> Panel:
    columns = ["severity", "title", "name", "subject", "because_of"]
    return table("Problems", "gtmctl problems has the detail and the next step of each.",
                 f"count by ({labels(*columns)}) ({own(labels(*columns, 'node_name'), 'gtm_problem_info', nodes=nodes)})", columns, "nodes", "none")


def traffic() -> Json:
    requests, responses = "gtm_dns_requests_total", "gtm_dns_responses_total"
    servfail = rate("", responses, 'rcode="servfail"')
    return dashboard("gtm-traffic", "Traffic", [REGION, SOME_NODES], [
        [stat("Queries", "reqps", "Of the chosen nodes.", {"queries": rate("", requests)}),
         stat("SERVFAIL", "percentunit", "Share of all answers.", {"share": f"{servfail} / ({rate('', responses)} > 0)"},
              steps("green", (0.02, "red"))),
         stat("Names that are not served", "none", "Dynamic names whose users get no working address.",
              {"names": agreed("", "gtm_names", 'state="unserved"')}, NONE_IS_GOOD),
         stat("Active overrides", "none", "Overrides on endpoints and pools.", {"overrides": f"sum({agreed('kind', 'gtm_overrides_active')})"})],
        "Where users are sent",
        [graph("Users by region", "percentunit", "Share of all users that is sent there now.",
               {"{{region}}": agreed("region", "gtm_region_users_ratio", HERE, how="avg")}, stack=True),
         graph("Users gained and lost", "percentunit", "Compared with the share whose first choice the region is.",
               {"{{region}}": agreed("region", "gtm_region_users_ratio", HERE, how="avg") + " - "
                + agreed("region", "gtm_region_users_before_ratio", HERE, how="avg")}, signed=True),
         timeline("Shifts and failovers of regions", "Includes those that are blocked.",
                  {"{{region}}": agreed("region", "gtm_region_operation_in_progress", HERE)}, RUNS)],
        "DNS",
        [graph("Queries by region", "reqps", "By the region of the node that was asked.", {"{{node_region}}": rate("node_region", requests)}, True),
         graph("Queries by node", "reqps", "A click leads to the node.", {"{{node_name}}": rate("node_name", requests)}),
         graph("Queries by transport", "reqps", "Much TCP follows from truncated answers.", {"{{proto}}": rate("proto", requests)}, True)],
        [graph("Answers by code", "reqps", "refused: a zone that gtm does not have.", {"{{rcode}}": rate("rcode", responses)}, True),
         graph("SERVFAIL by node", "reqps", "On all nodes: a policy or a zone. On one: that node.",
               {"{{node_name}}": rate("node_name", responses, 'rcode="servfail"')}),
         graph("Not answered in full", "reqps", "A truncated answer is asked for again over TCP.",
               {"dropped": rate("", "gtm_dns_dropped_total"), "truncated": rate("", "gtm_dns_truncated_total"),
                "rate limit: {{action}}": rate("action", "gtm_dns_rate_limited_total")})],
        [graph("Queries by type", "reqps", "What is asked for.", {"{{qtype}}": rate("qtype", "gtm_dns_questions_total")}, True),
         graph("Steered, and with a client subnet", "percentunit", "Shares of all queries. Without a subnet, users are placed by their resolver.",
               {legend: f"{rate('', metric)} / ({rate('', requests)} > 0)"
                for legend, metric in (("steered", "gtm_dns_dynamic_answers_total"), ("client subnet", "gtm_dns_ecs_requests_total"))}),
         graph("Answers sent", "Bps", "Without the headers of IP, UDP and TCP.",
               {"{{node_region}}": rate("node_region", "gtm_dns_response_bytes_total")}, True)]])


def health() -> Json:
    unwell = agreed("pool, endpoint, state", "gtm_endpoint_state", 'state!="up"')
    serving, every = (agreed("pool", "gtm_pool_endpoints", f'state="{word}"', how="min") for word in ("serving", "all"))
    return dashboard("gtm-health", "Health", [REGION, SOME_NODES], [
        [stat("Nodes that do not answer", "none", "Targets of the job that cannot be scraped.",
              {"nodes": f"sum(1 - max by (instance) ({series('up')}))"}, NONE_IS_GOOD),
         stat("Leader", "none", "Nodes of a cluster that say that they lead.", {"{{node_name}}": own("node_name", "gtm_leader", nodes=ANY) + " == 1"},
              text="name"),
         stat("Nodes without etcd", "none", "They answer from the last known state.",
              {"nodes": f"sum(1 - {own('node_name', 'gtm_etcd_up', nodes=ANY)})"}, NONE_IS_GOOD),
         stat("Policies with no serving endpoint", "none", "Counted for each TTL; they answer all the same, or with SERVFAIL.",
              {"policies": f"{agreed('', 'gtm_dns_fail_open_tables')} + {agreed('', 'gtm_dns_fail_closed_tables')}"}, NONE_IS_GOOD)],
        [problems(NODES)],
        "Agreed health status",
        [timeline("Regions", "The worst that a node says.", {"{{region}}": state("region", HEALTH, "gtm_region_state", HERE)}, HEALTH),
         timeline("Pools", "The worst that a node says.", {"{{pool}}": state("pool", HEALTH, "gtm_pool_state")}, HEALTH)],
        [timeline("Endpoints that are not up", "Empty while all are.",
                  {"{{pool}}/{{endpoint}}": coded("pool, endpoint", "state", ENDPOINT, unwell)}, ENDPOINT),
         graph("Endpoints that serve", "percentunit", "Of each pool.", {"{{pool}}": f"{serving} / {every}"})],
        "Checks",
        [graph("Checks by result", "ops", "Of the chosen nodes.", {"{{result}}": rate("result", "gtm_health_checks_total") + " > 0"}, True),
         graph("Failed checks by probing region", "percentunit", "If one region is above the others, check its own network.",
               {"{{node_region}}": rate("node_region", "gtm_health_checks_total", 'result!="ok"') + " / ("
                + rate("node_region", "gtm_health_checks_total") + " > 0)"}),
         graph("Duration of checks", "s", "99th percentile.", {"{{monitor}}": slowest("monitor", "gtm_health_check_duration_seconds")})],
        "Nodes",
        [timeline("What answers follow", "isolated and held: a node is on its own.",
                  {"{{node_name}}": coded("node_name", "mode", MODE, own("node_name, mode", "gtm_mode", nodes=NODES))}, MODE),
         graph("Configuration revision", "none", "The lines differ during a rollout.",
               {"{{node_name}}": own("node_name", "gtm_intent_revision", nodes=NODES)})]])


def databases() -> Json:
    member = "{{group}}/{{member}}"
    return dashboard("gtm-databases", "Databases and drills", [REGION], [
        "Databases",
        [stat("Primary", "none", "The member that may write.",
              {"{{group}}: {{member}} in {{region}}": agreed("group, member, region", "gtm_group_member_active") + " == 1"}, text="name"),
         stat("Waits for an approval", "none", "A failover that a person must allow.",
              {"{{group}}": agreed("group", "gtm_group_approval_waiting")}, states=BAD),
         stat("Last failover", "s", "From the old primary's last sign of life to its end. Empty before the first.",
              {"{{group}}": agreed("group", "gtm_group_last_outage_seconds")})],
        [timeline("Roles", "Who may write.", {member: agreed("group, member", "gtm_group_member_active", HERE)},
                  {0: ("not primary", "blue"), 1: ("primary", "green")}),
         timeline("Failovers and switchovers", "Includes those that are blocked.",
                  {"{{group}}": agreed("group", "gtm_group_operation_in_progress")}, RUNS),
         timeline("Safety checks that would block a failover", "Empty while an automatic failover could run.",
                  {"{{group}}: {{gate}}": agreed("group, gate", "gtm_group_gate_blocked") + " == 1"}, {1: ("blocks", "red")})],
        [graph("Writes at risk, and the RPO", "s", "Age of the oldest acknowledged write that only the primary holds.",
               {"{{group}}": agreed("group", "gtm_group_exposure_seconds"), "{{group}}: RPO": agreed("group", "gtm_group_target_rpo_seconds")}),
         graph("Outages, and the RTO", "s", "An outage between two scrapes shows only as the last one.",
               {"{{group}}": agreed("group", "gtm_group_outage_seconds"), "{{group}}: the last": agreed("group", "gtm_group_last_outage_seconds"),
                "{{group}}: RTO": agreed("group", "gtm_group_target_rto_seconds")})],
        [graph("Lag of standbys", "s", "Age of the oldest write that is not replayed.",
               {member: agreed("group, member", "gtm_group_lag_seconds", HERE)}),
         graph("Lag in bytes", "bytes", "As the primary sees it.", {member: agreed("group, member", "gtm_group_lag_bytes", HERE)}),
         graph("Synchronous standbys", "none", "Writes hang while there are fewer than needed.",
               {"{{group}}": agreed("group", "gtm_group_voters", how="min"), "{{group}}: needed": agreed("group", "gtm_group_acks")})],
        "Drills and plans",
        [stat("Last pass", "dateTimeFromNow", "Of each drill.", {"{{drill}}": agreed("drill", "gtm_drill_last_pass_timestamp_seconds") + " * 1000"},
              states={0: ("never", "orange")}),
         stat("Overdue", "none", "Two rounds have gone by without a pass.", {"{{drill}}": agreed("drill", "gtm_drill_overdue")}, states=BAD),
         stat("Region last emptied", "dateTimeFromNow", "By a drill that passed.",
              {"{{region}}": agreed("region", "gtm_drill_region_last_pass_timestamp_seconds", HERE) + " * 1000"})],
        [timeline("Drills", "When they ran.", {"{{drill}}": agreed("drill", "gtm_drill_in_progress")}, RUNS),
         timeline("Plans that would work", "By their last evaluation.", {"{{plan}}": agreed("plan", "gtm_plan_green", how="min")}, GOOD)]])


def capacity() -> Json:
    site, fleet = "{{pool}} in {{region}}", "{{fleet}} in {{region}}"
    demand = agreed("pool, region", "gtm_capacity_demand", HERE)
    hot = agreed("pool, region", "gtm_capacity_room", HERE, 'tier="hot"', how="min")
    lost = 'lost=~"$region"'
    return dashboard("gtm-capacity", "Capacity and cost", [REGION], [
        "Capacity",
        [timeline("Could the others carry a lost region?", "gtmctl capacity says where its users would go.",
                  {"{{pool}} without {{lost}}": agreed("pool, lost", "gtm_capacity_loss_covered", lost, how="min")}, GOOD),
         graph("The fullest region after a loss", "percentunit", "With the capacity that runs now.",
               {"{{pool}} without {{lost}}": agreed("pool, lost", "gtm_capacity_loss_utilisation_ratio", lost)})],
        [graph("Demand and capacity", "short", "Requests a second where those are known.", {site: demand, site + ": capacity": hot}),
         graph("Own demand by capacity", "percentunit", "The load of a region's own users, divided by its running capacity.",
               {site: f"{demand} / ({hot} > 0)"}),
         graph("Demand expected in 30 minutes", "short", "Needs a scaling target with a forecast.",
               {site: agreed("pool, region", "gtm_forecast_demand", HERE, 'ahead="30m"')})],
        "Scaling targets",
        [graph("Replicas and their minimum", "short", "The minimum is what gtm has computed, also in dry-run mode.",
               {fleet: agreed("fleet, region", "gtm_fleet_ready_replicas", HERE),
                fleet + ": minimum": agreed("fleet, region", "gtm_fleet_advised_floor", HERE)}),
         timeline("Mode", "In dry-run mode (advice) nothing is scaled.", {"{{fleet}}": state("fleet", FLEET, "gtm_fleet_mode", label="mode")}, FLEET),
         timeline("Scaling requests fail", "Refused, hindered or late.", {fleet: agreed("fleet, region", "gtm_fleet_orders_failing", HERE)}, BAD)],
        "Cost",
        [graph("Monthly cost, and the budget", "short", "In the currency of the prices; all regions.",
               {"what runs": f"sum({agreed('fleet', 'gtm_fleet_cost_per_month')})", "budget": agreed("", "gtm_budget_per_month")}),
         graph("Monthly cost by scaling target", "short", "In the currency of the prices; all regions.",
               {"{{fleet}}": agreed("fleet", "gtm_fleet_cost_per_month"), "{{fleet}}: plan": agreed("fleet", "gtm_fleet_plan_cost_per_month"),
                "{{fleet}}: cheapest": agreed("fleet", "gtm_fleet_cheapest_cost_per_month")}),
         graph("Efficiency", "percentunit", "The cost of the cheapest plan with the same objectives, divided by the present cost.",
               {"{{fleet}}": agreed("fleet", "gtm_fleet_cost_efficiency", how="min")})]])


def node() -> Json:
    def counted(by: str, metric: str) -> str:
        return rate(by, metric, nodes=NODE)
    return dashboard("gtm-node", "Node", [variable("node", "Node", 'label_values(gtm_node_info{job="$job"}, node_name)')], [
        [stat("Serves", "none", "Whether it answers DNS.", {"serves": f"{own('', 'gtm_ready')} or vector(-1)"},
              states={-1: ("not scraped", "red"), **GOOD}),
         stat("Drained", "none", "A drained node still answers, but is not ready.", {"drained": own("", "gtm_node_drained")}, states=BAD),
         stat("Version", "none", "Of gtmd, and the node's region.",
              {"{{version}} in {{node_region}}": own("version, node_region", "gtm_build_info")}, text="name"),
         stat("Running for", "s", "Since its last start or graceful restart.", {"time": "time() - " + own("", "process_start_time_seconds")}),
         stat("Last reload succeeded", "none", "Otherwise the previous configuration is active.",
              {"reload": own("", "gtm_config_last_reload_successful")}, states=GOOD),
         stat("State is saved", "none", "Overrides and health status are on disk.", {"saved": own("", "gtm_state_saved")}, states=GOOD)],
        [problems(NODE)],
        "Work",
        [graph("Answers", "reqps", "By code.", {"{{rcode}}": counted("rcode", "gtm_dns_responses_total")}, True),
         graph("Connections", "short", "Those that are open.",
               {"DNS": own("", "gtm_dns_tcp_connections"), "API": own("", "gtm_api_connections")}),
         graph("API requests", "reqps", "By status; scrapes are among them.", {"{{code}}": counted("code", "gtm_api_requests_total")}, True),
         graph("Checks start late by", "s", "99th percentile; it grows when the host is short of CPU.",
               {"delay": slowest("", "gtm_health_start_jitter_seconds", NODE)})],
        "Cluster",
        [graph("Since etcd last answered", "s", "After three seconds etcd counts as unreachable.", {"age": own("", "gtm_store_age_seconds")}),
         graph("Calls of etcd", "ops", "By outcome.", {"{{code}}": counted("code", "gtm_etcd_requests_total")}, True),
         graph("Answers of other nodes take", "s", "Needs api.listen.", {"{{peer}}": own("peer", "gtm_peer_latency_seconds")}),
         graph("Their clocks are ahead by", "s", "Needs api.listen.", {"{{peer}}": own("peer", "gtm_peer_clock_ahead_seconds")}, signed=True)],
        "Process",
        [graph("CPU", "percentunit", "100 % is one core.", {"CPU": counted("", "process_cpu_seconds_total")}),
         graph("Memory", "bytes", "Resident.", {"memory": own("", "process_resident_memory_bytes")}),
         graph("File descriptors", "percentunit", "Of the limit.", {"open": f"{own('', 'process_open_fds')} / {own('', 'process_max_fds')}"})]])


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("folder", nargs="?", type=Path, default=Path(__file__).resolve().parent / "dashboards")
    folder = parser.parse_args().folder
    folder.mkdir(exist_ok=True)
    for board in (traffic(), health(), databases(), capacity(), node()):
        (folder / f"{board['uid']}.json").write_text(json.dumps(board, indent=1) + "\n", encoding="utf-8")


if __name__ == "__main__":
    main()
