# SPDX-License-Identifier: Apache-2.0
"""Regions that are neither up nor down: the problem, autoshift and its guards, partial failover, and servers that are needed.
tests/sim/outages judges the decisions over time."""
import contextlib
import json
import re
import time

import pytest

from cluster_harness import Cluster, Etcd
from gtmctl import printed, run_at
from harness import ZONE, address, gtmd, lasts, problem_names, settle, wait_for
from prometheus import prometheus
from room_world import REGIONS, Place, intent, loaded, shares

US, EU, AP = ADDRESSES = [address(n) for n in (11, 12, 13)]
WELL = {"load": 0.3, "rps": 300, "errors": 0}


def config(pool, addresses=ADDRESSES, figures="load: /load, requests_per_s: /rps, errors: /errors", capacity="", **kw):
    text = intent(addresses, capacity=capacity, pool=pool, ttl="1s", **kw)
    return text.replace(", load: {load: /load, requests_per_s: /rps}", f", load: {{{figures}}}" if figures else "")


@contextlib.contextmanager
def running(text, report=None):
    with loaded() as servers:
        for server in servers:
            server.report = report or WELL
        with gtmd(text, zones={"example.com.zone": ZONE}) as node:
            wait_for(lambda: all(endpoint(node, name)["health"] == "up" for name in ("us", "eu", "ap")), "all are up")
            yield node, servers


def endpoint(node, name):
    return node.get(f"/pools/www/endpoints/{name}").item["addresses"][0]


def problem(node, name, text=""):
    return wait_for(lambda: next((p for p in node.get("/problems").items if p["name"] == name and text in p["detail"]), None),
                    f"{name}: {text}", 60, shown=lambda: node.get("/problems").items)


def at_home(node, share, us=US):
    wait_for(lambda: shares(node, "us-east", 200).get(us, 0) == pytest.approx(share, abs=0.04), f"{share} of the users are at home", 60, 0.5,
             shown=lambda: endpoint(node, "us"))


def test_errors_page_and_move_users_only_as_far_as_allowed():
    with running(config("autoshift: false")) as (node, servers):
        servers[0].report = {**WELL, "errors": 30}
        problem(node, "ErrorRateUnknown", "1 of 3")
        assert "RegionImpaired" not in problem_names(node)
        servers[0].report = {**WELL, "errors": 0.3}
        found = problem(node, "RegionImpaired", "30 %")
        assert (found["severity"], found["subject"]) == ("critical", "pool/www/us-east") and shares(node, "us-east", 50) == {US: 1}
        printed(node, *found["hint"].partition("gtmctl ")[2].split(), "--dry-run")

        printed(node, "rule", "switch", "change-freeze", "on", "--reason", "sale")
        node.write("cluster.yaml", config(""))
        assert node.post("/reload").status == 200
        problem(node, "RegionImpaired", "the rule freeze")
        servers[0].report = {**WELL, "errors": 0.5}
        problem(node, "RegionImpaired", "50 % fail); 0 % of its users")
        printed(node, "rule", "switch", "change-freeze", "off", "--reason", "over")
        at_home(node, 0.05)
        printed(node, "endpoint", "up", "www/us", "--reason", "known", "--yes")
        at_home(node, 1)


def test_by_default_nobody_moves_while_a_utilisation_is_unknown():
    with running(config(""), {"rps": 300, "errors": 0}) as (node, servers):
        servers[0].report = {**WELL, "errors": 0.3}
        problem(node, "RegionImpaired", "the utilisation of every region")
        servers[0].report = {**WELL, "errors": 0.5}
        problem(node, "RegionImpaired", "50 % fail); 0 % of its users")
        servers[1].report = servers[2].report = WELL
        at_home(node, 0.05)


def test_a_restart_ends_the_rebalancing_that_is_no_longer_needed():
    with running(config("autoshift: true", capacity="capacity: {survive: any_region}")) as (node, servers):
        for server in servers:
            server.report = {**WELL, "load": 0.5, "rps": 500}
        servers[0].report = {**servers[0].report, "errors": 0.3}
        wait_for(lambda: len(shares(node, "us-east", 200).keys() - {US}) == 2, "the users are spread over both other regions", 60, 0.5)
        node.stop()
        servers[0].report = servers[1].report
        node.start()
        wait_for(lambda: [shares(node, region, 50) for region in REGIONS] == [{home: 1} for home in ADDRESSES], "all users are at home", every_s=0.5)


def test_rebalancing_does_not_count_on_an_impaired_region():
    def drain(region):
        return run_at(node, "region", "drain", region, "--dry-run")

    with running(config("autoshift: false", capacity="capacity: {survive: any_region}")) as (node, servers):
        for server in servers:
            server.report = {**WELL, "load": 0.5, "rps": 500}
        servers[0].report = {**servers[0].report, "errors": 0.3}
        problem(node, "RegionImpaired")
        wait_for(lambda: re.search("rebalancing.*impaired regions do not count", " ".join(drain("eu-west").out.split())), "the rule blocks",
                 every_s=0.5, shown=lambda: drain("eu-west").out)
        assert drain("eu-west").code != 0 and drain("us-east").code == 0


def test_a_shift_by_prometheus_needs_the_figure_of_its_destination():
    def show(**failures):
        prom.show(*(f'rps{{region="{r}"}} 300' for r in REGIONS), *(f'bad{{region="{r}"}} {failures[r[:2]]}' for r in REGIONS))

    with prometheus() as prom:
        signals = [{"name": name, "prometheus": prom.url, "query": name, "region_label": "region", "interval": "1s"} for name in ("rps", "bad")]
        show(us=90, eu="NaN", ap=-1)
        with running(config("autoshift: true", figures="", capacity="capacity: {load: {pool: www, requests_per_s: rps, errors_per_s: bad}}",
                            more=f"signals: {json.dumps(signals)}")) as (node, _):
            problem(node, "RegionImpaired", "30 % fail); 0 % of its users")
            assert problem(node, "SignalUnknown")["subject"] == "signal/bad"
            show(us=90, eu=0, ap=0)
            at_home(node, 0.05)


def test_an_endpoint_that_a_query_removed_returns_on_trial():
    with prometheus() as prom:
        def show(value):
            prom.show(f'ratio{{name="us"}} {value}', 'ratio{name="eu"} 0', 'ratio{name="ap"} 0')

        show(0)
        monitor = {"name": "ratio", "kind": "prometheus", "prometheus": prom.url, "query": 'ratio{name="{endpoint}"}', "above": 0.05,
                   "interval": "1s"}
        text = config("partial_failover: true").replace("pools:", f"  - {json.dumps(monitor)}\npools:").replace("[web]", "[web, ratio]")
        with running(text) as (node, _):
            show(0.3)
            wait_for(lambda: endpoint(node, "us")["health"] == "down", "the query removes it")
            show("NaN")
            at_home(node, 0.05)
            assert "on trial" in endpoint(node, "us")["share_reason"]
            node.write("cluster.yaml", text.replace("partial_failover: true", "partial_failover: true\n    require: any\n    degraded_weight: 30%"))
            assert node.post("/reload").status == 200
            prom.show('ratio{name="us"} 0', 'ratio{name="eu"} 1', 'ratio{name="ap"} 0')
            wait_for(lambda: shares(node, "eu-west", 200).get(EU) == pytest.approx(0.3, abs=0.1), "30 % stay in a degraded region", every_s=0.5)


def test_a_slow_server_leaves_while_the_rest_has_headroom_and_then_stays():
    def late():
        time.sleep(1.5)  # the server's queue
        return WELL

    with running(config("", figures="").replace("ramp: 0s", "ramp: 1h")) as (node, servers):
        servers[0].set("stopped")
        wait_for(lambda: endpoint(node, "us")["health"] == "down", "us-east is down")
        servers[0].set("ok")
        at_home(node, 0.047)
        servers[0].report = late
        wait_for(lambda: endpoint(node, "us")["health"] == "down", "the first slow region leaves")
        servers[1].set("stopped")
        at_home(node, 1)
        wait_for(lambda: "lacks headroom" in endpoint(node, "us")["share_reason"], "the reason")
        servers[0].set("stopped")
        wait_for(lambda: shares(node, "us-east", 20) == {AP: 1}, "a dead server always leaves")


def test_a_wrong_status_gets_users_only_because_the_others_are_overloaded():
    # With this TTL, the share is not raised a second time.
    with running(config("").replace("ttl: 1s", "ttl: 1h")) as (node, servers):
        lasts(4, lambda: endpoint(node, "us")["health"] == "up", "gtm sees the servers side by side")
        servers[0].set("503")
        at_home(node, 0)
        servers[1].report = {**WELL, "load": 1, "errors": 0.3}
        wait_for(lambda: "keeps 25 % of its weight" in (endpoint(node, "us")["share_reason"] or ""), "the reason",
                 shown=lambda: endpoint(node, "us"))
        assert endpoint(node, "us")["health"] == "degraded"
        at_home(node, 0.25)
        servers[0].set("stopped")
        at_home(node, 0)


def test_a_shift_outlasts_its_leader_and_the_last_region_returns_without_etcd():
    with Etcd(1) as etcd, Cluster(nodes=1, etcd=etcd, place=Place()) as c:
        us, eu, _ = addresses = [c.place.web(r) for r in c.regions]
        for region, web in c.webs.items():
            web.report = {**WELL, "errors": 0.3 * (region == "us-east")}
        c.apply(config("autoshift: true", addresses))
        for node in c.nodes:
            problem(node, "RegionImpaired", "95 % of its users")
        assert node.ctl("automation", "pause", "--reason", "no new shift", "--yes").code == 0
        c.wait_leader().stop()
        c.webs["eu-west"].set("stopped")
        wait_for(lambda: json.loads(etcd.get("verdict/www"))["e"]["eu"]["4"]["h"] == "down", "the next leader decides")
        settle(c.running(), lambda n: endpoint(n, "eu")["health"], "down")
        at_home(c.running()[0], 0.05, us)

        etcd.members[0].kill()
        for region, web in c.webs.items():
            web.set("ok" if region == "eu-west" else "stopped")
        settle(c.running(), lambda n: shares(n, "us-east", 20), {eu: 1}, every_s=0.3)
