# SPDX-License-Identifier: Apache-2.0
"""Where users go: real questions with client subnets, and what /regions, /traffic/flows, /traffic/users and /names make of them."""
import contextlib
import datetime
import time

import pytest

from certs import Certs
from cluster_harness import Cluster, Etcd
from gtmctl import run
from harness import NO_RULES, WEB_PORT, ZONE, Gtmd, address, gtmd, health_of, wait_for, webs
from lengths import long
from node_steps import listen
from openapi import check, check_problem

REGIONS = US, EU, AP = "us-east", "eu-west", "ap-south"
PLACES = {US: "198.51.100.0/24", EU: "203.0.113.0/24", AP: "192.0.2.0/24"}
NEXT = {US: EU, EU: AP, AP: US}  # a circle: who loses a region goes to its own next one, not to the sum of the rest
ZONES = {"example.com.zone": ZONE}


def intent(addresses, following=NEXT, ttl="30s", more="", pools=""):
    routes = ", ".join(f"{{match: {{networks: [\"{PLACES[r]}\"]}}, regions: [{r}, {following[r]}]}}" for r in REGIONS)
    endpoints = ", ".join(f"{{name: www-{r}, region: {r}, addresses: [\"{a}\"]}}" for r, a in zip(REGIONS, addresses))
    return f"""{NO_RULES}regions: [{{name: {US}}}, {{name: {EU}}}, {{name: {AP}}}]
monitors:
  - {{name: web, kind: http, port: {WEB_PORT}, interval: 200ms, fall: 2, rise: 2}}
{more}pools:
  - {{name: www, monitors: [web], flap: {{half_life: 0s}}, endpoints: [{endpoints}]}}
{pools}policies:
  - {{name: place, pool: www, steer: geo, ttl: {ttl}, routes: [{routes}]}}
  - {{name: canary, steer: weighted, all_down: fail_closed, to: [{{policy: place, weight: 90}}, {{endpoint: www/www-{AP}, weight: 10}}]}}
zones:
  - name: example.com
    file: example.com.zone
    names:
      - {{name: www, policy: place}}
      - {{name: "@", alias: www}}
      - {{name: fixed, alias: plain, types: [A]}}
      - {{name: canary, types: [A], policy: canary}}
"""


def ask(node, name, counts, **how):
    for region, count in counts.items():
        for _ in range(count):
            node.ask(name + ".example.com", subnet=PLACES[region], **how)


def users(node):
    return check(node.get("/traffic/users"), "Users")


def shares(node, key="users"):
    return [region[key] for region in check(node.get("/regions"), "RegionList")]


def flows(node):
    return [(f["from"], f["to"], round(f["share"], 3), f["why"]) for f in check(node.get("/traffic/flows"), "FlowList")]


def names(node, query=""):
    return {row["name"].removesuffix(".example.com"): row for row in check(node.get("/names" + query), "NameList")}


def counted(node, questions):
    wait_for(lambda: users(node)["answered"]["questions"] >= questions, f"{questions} questions are counted", every_s=0.2)
    assert users(node)["answered"]["questions"] == questions


def near(*values, by=1e-3):
    return pytest.approx(list(values), abs=by)


def test_a_cluster_counts_all_its_nodes(tmp_path):
    certs = Certs(tmp_path)
    with Etcd(1) as etcd:
        world = Cluster(nodes=1, regions=REGIONS, etcd=etcd)
        for node in world.nodes:
            listen(node, certs)
        with world:
            world.apply(intent([world.place.web(r) for r in REGIONS]))
            us, eu, ap = world.nodes
            wait_for(lambda: all(users(node)["nodes_counted"] == 3 for node in (us, eu)), "they hear all", every_s=0.2)
            # Each node sees users of one place only.
            for node, count in ((us, 50), (eu, 30), (ap, 20)):
                ask(node, "www", {node.region: count})
            check(ap.get("/peer"), "Peer")
            for node in (us, eu):
                counted(node, 100)
                # Each node divides its count by its own growing window, so the shares move every second. One reply has both columns.
                regions = check(node.get("/regions"), "RegionList")
                now = [region["users"] for region in regions]
                assert now == [region["users_before"] for region in regions] and flows(node) == []
                assert all(share > 0.05 for share in now) and sum(now) == pytest.approx(1, abs=1e-5)

            world.webs[EU].set("stopped")
            wait_for(lambda: health_of(us)[f"www-{EU}"] == "down", "it is down")
            assert [(f[0], f[1], f[3]) for f in flows(us)] == [(EU, AP, "down")], "with the verdict, of users who ask another node"

            world.kill_region(AP, etcd=False)
            wait_for(lambda: users(us)["nodes_counted"] == 2, "the lost node is left out", every_s=0.2)
            item = users(us)
            assert (item["nodes_total"], item["answered"]["questions"]) == (3, 100), "what it has answered stays"
            assert shares(us, "users_before")[2] == 0


def test_a_name_that_fails_all_users_of_one_family_is_counted():
    text = f"""{NO_RULES}regions: [{{name: {US}}}]
monitors: [{{name: web, kind: http, port: {WEB_PORT}, interval: 200ms}}]
pools:
  - {{name: v4, monitors: [web], endpoints: [{{name: dead, region: {US}, addresses: ["{address(29)}"]}}]}}
  - {{name: v6, endpoints: [{{name: unchecked, region: {US}, addresses: ["2001:db8::1"]}}]}}
policies:
  - {{name: both, steer: weighted, to: [{{endpoint: v4/dead, weight: 1}}, {{endpoint: v6/unchecked, weight: 1}}]}}
zones: [{{name: example.com, file: example.com.zone, names: [{{name: www, types: [A, AAAA], policy: both}}]}}]
"""
    with gtmd(text, zones=ZONES) as node:
        wait_for(lambda: (names(node)["www"]["why"] or "").startswith("IPv4: "), "the IPv4 endpoint is down", shown=lambda: names(node))
        counts = node.get("/overview").item["names"]
        assert (counts["degraded"], counts["unserved"], counts["partly_unserved"]) == (1, 0, 1)


def test_what_a_rate_limit_holds_back_is_nobody():
    node = Gtmd(intent([address(11 + i) for i in range(3)]), zones=ZONES)
    node.write("node.yaml", node.node_text.replace("threads: 1}", "threads: 1, rate_limit: {responses_per_s: 1, slip: 1}}"))
    with contextlib.closing(node):
        node.start()
        whole = sum(bool(node.ask("www.example.com", subnet=PLACES[US]).answer) for _ in range(100))
        assert 0 < whole < 100
        ask(node, "www", {EU: whole}, tcp=True)
        counted(node, 2 * whole)
        assert shares(node, "users_before") == near(0.5, 0.5, 0)


@long
def test_200000_names_do_not_stall_the_loop():
    rows = "".join(f"      - {{name: n{i}, policy: {'canary' if i % 1000 == 999 else 'place'}}}\n" for i in range(199_990))
    node = Gtmd(intent([address(11 + i) for i in range(3)]) + rows, zones=ZONES)
    with contextlib.closing(node):
        node.start()
        wait_for(lambda: set(health_of(node).values()) == {"down"}, "nothing listens there")
        page = node.get("/names?search=n19998&limit=5&after=1").json
        assert (page["total"], page["items"][0]["name"], page["items"][0]["shared"]) == (11, "n199980.example.com", 199_793)
        assert node.metrics()['gtm_names{state="unserved"}'] == 199_993


# From here on one node has the addresses of those above.
@pytest.fixture(name="world", scope="module")
def fixture_world():
    """100 users: 50, 30 and 20 by place. They ask once, here; what the tests change shows without a further question."""
    addresses = [address(11 + i) for i in range(3)]
    text = intent(addresses, more="  - {name: beat, kind: push, token: {file: beat.token}, interval: 60s}\n",
                  pools=f"  - {{name: told, monitors: [beat], endpoints: [{{name: a, region: {EU}, addresses: [192.0.2.1]}}, "
                        f"{{name: b, region: {EU}, addresses: [192.0.2.2]}}]}}\n")
    with webs(*addresses) as servers, gtmd(text, zones={**ZONES, "beat.token": "0123456789abcdef0123456789abcdef\n"}) as node:
        wait_for(lambda: set(health_of(node).values()) == {"up"}, "all are up")
        node.before = (shares(node), shares(node, "users_before"), users(node), flows(node), names(node), node.metrics())
        for _ in range(20):
            assert node.get(f"/explain?name=www.example.com&client={PLACES[AP]}").status == 200
        ask(node, "www", {US: 50, EU: 30})
        ask(node, "www", {AP: 20}, tcp=True)
        ask(node, "www", {AP: 10}, rtype="AAAA")  # empty: the same users
        for name in ("plain", "fixed", "nope"):
            node.ask(name + ".example.com")
        node.ask("example.org")
        counted(node, 113)
        yield node, dict(zip(REGIONS, servers)), text


def test_without_questions_shares_are_unknown(world):
    now, before, item, moving, rows, metrics = world[0].before
    assert now == before == [None] * 3 and moving == []
    assert (item["questions_per_s"], item["nowhere"], item["answered"]["share"], item["choices"]) == (0, None, None, [])
    assert (rows["www"]["users"], rows["www"]["questions_per_s"]) == (None, 0)
    assert not [name for name in metrics if name.startswith("gtm_region_users")]


def test_a_calm_day(world):
    node = world[0]
    assert shares(node) == shares(node, "users_before") == near(0.5, 0.3, 0.2) and flows(node) == []
    item = users(node)
    assert [(c["first"], c["second"], c["share"]) for c in item["choices"]] == [(US, EU, 0.5), (EU, AP, 0.3), (AP, US, 0.2)]
    assert (item["nodes_counted"], item["nodes_total"], item["nowhere"], item["answered"]["share"]) == (1, 1, 0, 1)
    assert 110 / (item["window_seconds"] + 0.5) <= item["questions_per_s"] <= 110 / (item["window_seconds"] - 0.5)
    assert 0 < time.time() - datetime.datetime.fromisoformat(item["answered"]["since"]).timestamp() < 120
    rows = names(node)
    assert list(rows) == ["www", "example.com", "fixed", "canary"] and {row["state"] for row in rows.values()} == {"served"}
    assert rows["www"]["users"] == rows["example.com"]["users"] == [{"region": r, "share": s} for r, s in zip(REGIONS, (0.5, 0.3, 0.2))]
    assert (rows["www"]["shared"], rows["example.com"]["policy"], rows["www"]["types"]) == (2, "place", ["A", "AAAA"])
    assert "shared" not in rows["canary"] and (rows["fixed"]["policy"], rows["fixed"]["questions_per_s"]) == (None, None)
    assert node.metrics()[f'gtm_region_users_ratio{{region="{EU}"}}'] == pytest.approx(0.3)
    for words in (("region", "list"), ("traffic", "show")):
        shown = run("--socket", str(node.socket), *words, "-o", "wide").out
        assert "USERS" in shown and "BEFORE" in shown and shown.count("30 %") == 2, shown


def test_names_are_paged_and_searched(world):
    node = world[0]
    page = node.get("/names?limit=3").json
    assert (len(page["items"]), page["total"], page["next"]) == (3, 4, 3)
    assert list(names(node, "?limit=3&after=3")) == ["canary"] and node.get("/names?limit=3&after=3").json["next"] is None
    assert list(names(node, "?search=CANARY.example.com.")) == ["canary"] and node.get("/names?search=%3Cb%3E").json["total"] == 0
    for query in ("limit=0", "limit=1001", "after=-1", "search=" + "x" * 256):
        check_problem(node.get("/names?" + query), 400, "badrequest")


def test_a_drain_and_a_shift_show_at_once(world):
    node = world[0]
    assert node.put(f"/regions/{EU}/admin", {"state": "drain", "reason": "disk"}).status == 200
    assert flows(node) == [(EU, AP, 0.3, "drained")]
    assert node.get("/overview").item["flows"] == node.get("/traffic/flows").items
    assert shares(node) == near(0.5, 0, 0.5) and shares(node, "users_before") == near(0.5, 0.3, 0.2)
    assert names(node)["www"]["state"] == "served", "what is meant hurts nobody"
    assert node.put(f"/regions/{EU}/admin", {"state": "auto", "reason": "over"}).status == 200
    assert node.put(f"/traffic/{US}", {"state": "shift", "steps": [40, 100], "pause_s": 3600, "reason": "INC-1"}).status == 200
    assert flows(node) == [(US, EU, 0.2, "shifted")] and [r["users"] for r in check(node.get("/traffic"), "TrafficList")] == near(0.3, 0.5, 0.2)
    assert node.put(f"/traffic/{US}", {"state": "undo", "reason": "over"}).status == 200
    assert flows(node) == []


def test_load_is_what_endpoints_report(world):
    node = world[0]
    for endpoint, load, requests in (("a", 0.2, 100), ("b", 0.6, 50)):
        assert node.post("/health/push", {"pool": "told", "endpoint": endpoint, "load": load, "requests_per_s": requests}).status < 300
    wait_for(lambda: node.get(f"/regions/{EU}").item["load"] == {"requests_per_s": 150, "utilisation": 0.4}, "both are heard")
    assert node.get(f"/regions/{US}").item["load"] == {"requests_per_s": None, "utilisation": None}


def test_losses_and_reloads(world):
    """Last: it adds questions, and ends with another configuration."""
    node, servers, text = world
    node.write("cluster.yaml", text.replace("ttl: 30s", "ttl: 20s"))
    assert node.post("/reload").status == 200
    assert shares(node) == near(0.5, 0.3, 0.2), "who asks is still known"
    ask(node, "canary", {US: 50})
    counted(node, 163)
    assert shares(node) == shares(node, "users_before") == near(95 / 150, 30 / 150, 25 / 150) and flows(node) == []

    servers[US].set("stopped")
    wait_for(lambda: health_of(node)[f"www-{US}"] == "down", "it is down")
    assert flows(node) == [(US, EU, round(95 / 150, 3), "down")] and shares(node) == near(0, 125 / 150, 25 / 150)
    rows = names(node)
    assert list(rows)[-1] == "fixed" and (rows["www"]["state"], rows["www"]["why"]) == ("degraded", "pool www has unhealthy endpoints")

    for region in (EU, AP):
        servers[region].set("stopped")
    wait_for(lambda: set(health_of(node).values()) == {"down"}, "all are down")
    assert shares(node) == near(50 / 150, 30 / 150, 20 / 150) and flows(node) == [], "fail_open: as if all were well"
    assert users(node)["nowhere"] == pytest.approx(1 / 3, abs=1e-3)
    rows = names(node)
    assert [row["state"] for row in rows.values()] == ["unserved"] * 3 + ["served"] and "SERVFAIL" in rows["canary"]["why"]
    assert node.metrics()['gtm_names{state="unserved"}'] == 3
    overview = check(node.get("/overview"), "Overview")
    assert overview["names"] == {"total": 4, "degraded": 0, "unserved": 3, "unserved_writers": 0, "partly_unserved": 0,
                                 "hurt": ["www.example.com", "example.com", "canary.example.com"]}
    assert [r["users"] for r in overview["regions"]] == shares(node) and "choices" not in overview["users"]
    ask(node, "canary", {US: 7})
    counted(node, 170)
    assert users(node)["answered"]["share"] == pytest.approx(163 / 170)

    node.write("cluster.yaml", text.replace(f"regions: [{US}, {EU}]", f"regions: [{AP}, {EU}]"))
    assert node.post("/reload").status == 200
    assert shares(node) == [None] * 3, "they have other first choices now"
    assert users(node)["answered"]["questions"] == 170
