# SPDX-License-Identifier: Apache-2.0
"""Measured traffic from load reports and pushed signals, and what `region drain --wait-empty` makes of it. For HAProxy, see
traffic/test_haproxy.py."""
import json
import re

import resolved_world
from gtmctl import ENV, GTMCTL, expect, printed
from harness import NO_RULES, address, gtmd, wait_for
from node_steps import program

WAIT = ("region", "drain", "eu-west", "--wait-empty", "--empty-for", "1s", "--yes")


def intent(pools, more=""):
    return (NO_RULES + "regions: [{name: us-east}, {name: eu-west}]\npools:\n" + "".join(
        f"  - {{name: {pool}, endpoints: [{{name: us, region: us-east, addresses: [{address(11)}]}},\n"
        f"                               {{name: eu, region: eu-west, addresses: [{address(12)}]}}]}}\n" for pool in pools) + more)


def shown(node):
    return re.search(r"^Requests: +(.*)", printed(node, "region", "show", "eu-west"), re.M)[1]


def drain_while(node, push, *args):
    """The exit code of a wait during which push() is called again and again."""
    with program([GTMCTL, "--socket", node.socket, *WAIT, *args], env=ENV) as drain:
        wait_for(lambda: push() and drain.poll() is not None, "gtmctl ends", every_s=0.2)
        return drain.returncode


def test_without_a_source_the_region_is_drained_but_never_called_empty():
    with gtmd(intent(["www"])) as node:
        assert "REQUESTS" not in printed(node, "region", "list", "-o", "wide")
        assert "need --wait-empty" in printed(node, "region", "drain", "eu-west", "--max-rate", "1", "--yes", code=2)
        assert "takes a number" in printed(node, *WAIT, "--max-rate", "nan", code=2)
        expect(node, *WAIT, "--dry-run")
        assert node.get("/regions/eu-west").item["admin"]["state"] == "auto"
        assert "gtm does not measure its traffic" in printed(node, *WAIT, code=9)
        assert node.get("/regions/eu-west").item["admin"]["state"] == "drain"


def test_a_shared_signal_counts_once_and_a_pool_without_one_leaves_the_sum_open():
    def push(value):
        return expect(node, "signal", "push", "requests/eu-west", value)

    load = ("signals: [{name: requests, max_age: 1h}]\n"
            "capacity: {load: [{pool: www, requests_per_minute: requests}, {pool: shop, requests_per_minute: requests}]}\n")
    with gtmd(intent(["www", "shop", "mail"], load)) as node:
        assert shown(node).startswith("unknown, because signal requests is unknown")
        push(600)
        assert shown(node).startswith("at least 10/s, because mail/eu has no signal")
        push(0)
        assert shown(node).startswith("unknown, because mail/eu")
        listed = json.loads(printed(node, "region", "list", "-o", "json"))["items"][1]
        assert listed["measured"]["requests_per_s"] is None and "requests" not in listed
        assert "--skip-unmeasured" in printed(node, *WAIT, code=9)
        assert drain_while(node, lambda: push(30), "--skip-unmeasured", "--max-rate", "0.5") == 0


def test_load_reports_of_a_drained_region_count_until_they_are_stale():
    def report(rate, connections=0):
        return node.post("/health/push", {"pool": "www", "endpoint": "eu", "requests_per_s": rate, "connections": connections}).item

    text = intent(["www"], "monitors: [{name: beat, kind: push, interval: 1s, token: {file: beat.token}}]\n")
    with gtmd(text.replace("name: www,", "name: www, monitors: [beat],"), zones={"beat.token": "0123456789abcdef\n"}) as node:
        wait_for(lambda: report(0.004) and "0.004/s" in printed(node, "region", "list"), "a small rate is not shown as 0")
        wait_for(lambda: report(0, 800) and shown(node) == "0/s, 800 in progress", "open connections are shown")
        assert drain_while(node, lambda: report(0, 800), "--timeout", "3s") == 7
        assert drain_while(node, lambda: report(0), "--over", "1s") == 0
        wait_for(lambda: shown(node) == "unknown, because this node has no recent load report from www/eu", "the report is stale", every_s=0.3)


def test_reported_connections_count_beside_a_signal():
    def shown_after_report():
        node.post("/health/push", {"pool": "www", "endpoint": "eu", "connections": 800})
        return shown(node)

    text = intent(["www"], "monitors: [{name: beat, kind: push, interval: 1s, token: {file: beat.token}}]\n"
                           "signals: [{name: requests, max_age: 1h}]\ncapacity: {load: {pool: www, requests_per_s: requests}}\n")
    with gtmd(text.replace("name: www,", "name: www, monitors: [beat],"), zones={"beat.token": "0123456789abcdef\n"}) as node:
        expect(node, "signal", "push", "requests/eu-west", 0)
        wait_for(lambda: shown_after_report() == "0/s, 800 in progress", "open connections are shown", every_s=0.3)


def test_one_report_does_not_stand_for_all_addresses_of_a_name():
    load = "signals: [{name: requests, max_age: 1h}]\ncapacity: {load: {pool: shop, requests_per_s: requests}}\n"
    text = intent(["www", "shop"], load).replace(f"addresses: [{address(12)}]", f"host: {resolved_world.EU}, resolve: true", 1)
    with resolved_world.balancers() as names, resolved_world.node_with(names, text) as node:
        expect(node, "signal", "push", "requests/eu-west", 10)
        assert shown(node).endswith("a load report covers only one of its addresses")
