# SPDX-License-Identifier: Apache-2.0
"""Who says what of an endpoint, on a standalone node and on every node of a cluster; and, with the same cluster, who changed what."""
import json
import time

import pytest

import gtmctl
from cluster_harness import REGIONS, Cluster, Etcd
from harness import WEB_PORT, ZONE, address, cluster, gtmd, health_of, problem_names, wait_for, webs
from openapi import check, check_problem

# Each node runs a program of its own, so one of them can see what the others do not.
SCRIPT = "  - {name: script, kind: exec, program: check.sh, interval: 300ms, timeout: 280ms, fall: 2, rise: 1}\n"
POOLS = (f"  - {{name: odd, monitors: [web, script], endpoints: [{{name: one, region: us-east, addresses: [\"{address(11)}\"]}}]}}\n"
         "  - {name: bare, endpoints: [{name: unchecked, region: us-east, addresses: [192.0.2.1]}]}\n")


def rows(node, query=""):
    return {row["endpoint"]: row for row in node.get("/health/votes" + query).items}


def votes(row):
    return [vote["vote"] for vote in row["votes"]]


def test_a_standalone_node_is_its_own_only_vantage():
    with webs(address(11), address(12), address(13)) as servers, gtmd(cluster(), zones={"example.com.zone": ZONE}) as node:
        wait_for(lambda: set(health_of(node).values()) == {"up"}, "all are up")
        reply = node.get("/health/votes")
        first = check(reply, "VoteList")[0]
        assert reply.json["vantages"] == [{"region": node.get("/status").item["region"], "nodes": 1, "fit": 1, "why": None}]
        assert (reply.json["total"], reply.json["next"]) == (3, None)
        assert (votes(first), first["agree"], first["needs"], first["of"]) == (["up"], 1, 1, 1)
        assert 0 < first["votes"][0]["latency_seconds"] < 1
        assert first["checks"] == [f"{address(11)}:{WEB_PORT}, http /healthz every 200 ms"]
        assert [row["history"] for row in rows(node, "?without=history").values()] == [[]] * 3
        assert node.get("/health/votes?without=").status == 400
        assert first["history"][:46] == [None] * 46 and first["history"][47] == {"down": 0, "degraded": 0}

        servers[1].set("503")
        wait_for(lambda: health_of(node)["www-eu-west"] == "down", "it is down")
        assert node.put("/regions/ap-south/admin", {"state": "drain", "reason": "<b>disk</b>"}).status == 200
        down, drained = check(node.get("/health/votes?only=unwell"), "VoteList")
        assert votes(down) == ["down"] and "503" in down["votes"][0]["evidence"] and down["votes"][0]["latency_seconds"] is None
        assert down["verdict"].startswith("down by this node's checks: status") and down["history"][47]["down"] > 0
        assert (drained["health"], drained["serves"], drained["admin"]["reason"]) == ("up", False, "<b>disk</b>")
        assert check(node.get("/pools"), "PoolList")[0]["unwell"] == 2

        # A page goes on where the one before ended, although that one's endpoint is well by now.
        page = node.get("/health/votes?only=unwell&limit=1").json
        assert (page["total"], len(page["items"])) == (2, 1)
        servers[1].set("ok")
        wait_for(lambda: "www-eu-west" not in rows(node, "?only=unwell"), "it is well")
        assert list(rows(node, f"?only=unwell&limit=1&after={page['next']}")) == ["www-ap-south"]

        node.write("cluster.yaml", cluster().replace("    endpoints:\n", "    endpoints:\n      - {name: new, region: us-east, "
                                                     f"addresses: [\"{address(13)}\"]}}\n"))
        assert node.post("/reload").status == 200
        was_down = [name for name, row in rows(node).items() if any(step and step["down"] for step in row["history"])]
        assert was_down == ["www-eu-west"], "history goes by name"

        check_problem(node.get("/intent/diff"), 422, "standalone")
        assert check(node.get("/audit?order=newest"), "AuditList")[0]["seq"] == node.get("/audit/verify?recent=true").item["last"]
        check_problem(node.get("/health/votes?pool=nope"), 404, "notfound")
        for query in ("only=sick", "limit=1001", "limit=0", "after=x"):
            check_problem(node.get("/health/votes?" + query), 400, "badrequest")


def test_ten_thousand_endpoints_come_a_page_at_a_time():
    def pool(p):
        return f"  - name: p{p}\n    endpoints:\n" + "".join(
            f"      - {{name: e{e}, region: us-east, addresses: [192.0.2.1]}}\n" for e in range(1000))

    with webs(address(11), address(12), address(13)), gtmd(cluster().replace("policies:\n", "".join(map(pool, range(10))) + "policies:\n"),
                                                           zones={"example.com.zone": ZONE}) as node:
        assert node.put("/pools/p9/endpoints/e999/admin", {"state": "down", "reason": "test"}).status == 200
        wait_for(lambda: list(rows(node, "?only=unwell")) == ["e999"], "the last one is found")
        began = time.monotonic()
        page = node.get("/health/votes").json
        print(f"a page of 200 among 10,003: {time.monotonic() - began:.3f} s")
        assert (len(page["items"]), page["total"], page["next"]) == (200, 10003, 200)
        assert len(node.get("/health/votes?limit=1000&after=9003").items) == 1000
        assert len(gtmctl.run("--socket", str(node.socket), "health", "votes").out.splitlines()) == 1 + 10003


@pytest.fixture(scope="module", name="world")
def fixture_world():
    with Etcd(1) as etcd, Cluster(nodes=1, etcd=etcd, node="exec_dir: exec\n") as world:
        for node in world.nodes:
            (node.dir / "exec").mkdir(mode=0o755)
            node.write("exec/check.sh", f"#!/bin/sh\ntest ! -e {node.dir}/broken\n")
            (node.dir / "exec" / "check.sh").chmod(0o755)
        world.text = cluster().replace("pools:\n", SCRIPT + "pools:\n").replace("policies:\n", POOLS + "policies:\n")
        world.apply(world.text)
        world.wait_healthy()
        yield world


def test_every_node_tells_that_one_vantage_disagrees(world):
    for node in world.nodes:
        wait_for(lambda n=node: votes(rows(n)["one"]) == ["up"] * 3, "all see it up")
        wait_for(lambda n=node: all(v["latency_seconds"] for v in rows(n)["one"]["votes"]), "all say how long it takes")
    world["ap-south-1"].write("broken", "")
    for node in world.nodes:
        wait_for(lambda n=node: votes(rows(n)["one"]) == ["up", "up", "down"], "one disagrees")
        reply = node.get("/health/votes?pool=odd")
        row, = check(reply, "VoteList")
        assert reply.json["vantages"] == [{"region": r, "nodes": 1, "fit": 1, "why": None} for r in REGIONS]
        assert (row["health"], row["agree"], row["needs"], row["of"]) == ("up", 2, 2, 3)
        assert row["verdict"].startswith("script: up: 2 of 3 regions (needs 2); down: ap-south ")
        assert row["votes"][2]["evidence"].startswith("script: ") and row["votes"][2]["latency_seconds"] is None
    head, line = (text.split() for text in world.nodes[0].ctl("health", "votes", "--pool", "odd").out.splitlines())
    assert head[5:8] == list(REGIONS) and "up up down script: up: 2 of 3" in " ".join(line)
    bare = rows(world.nodes[0])["unchecked"]
    assert (bare["verdict"], bare["agree"], bare["unwell"], bare["history"]) == ("nothing checks it", None, False, [None] * 48)
    assert set(json.loads(world.etcd.get("rtt/us-east-1"))["us"]) <= {"odd/one", *(f"www/www-{r}" for r in REGIONS)}


def test_a_revision_is_compared_with_its_parent_or_any_other(world):
    first, other = world.nodes[:2]
    world.apply(world.text.replace("ttl: 30s", "ttl: 20s"), zones={"example.com.zone": ZONE + "new IN TXT \"<b>\"\n"})
    world.apply(world.text + "# only a comment\n")
    diff = check(other.get("/intent/diff?to=2"), "IntentDiff")
    assert (diff["from"], diff["to"]) == (1, 2) and diff["objects"][0]["fields"] == [{"path": "ttl", "before": "30s", "after": "20s"}]
    main, zone = diff["files"]
    old = world.text.splitlines()
    at = next(i for i, line in enumerate(old) if "ttl: 30s" in line)
    assert main["name"] == "cluster.yaml" and "".join(line["sign"] for line in main["lines"]) == "   -+   "
    assert main["lines"][3] == {"sign": "-", "number": at + 1, "text": old[at]}
    assert zone["lines"][-1]["text"] == "new IN TXT \"<b>\"" and zone["lines_more"] == 0
    assert check(first.get("/intent/diff"), "IntentDiff")["from"] == 2
    same, = check(first.get("/intent/diff?from=1&to=3"), "IntentDiff")["files"]
    assert [line["text"] for line in same["lines"] if line["sign"] != " "] == ["# only a comment"]
    assert not check(first.get("/intent/diff?from=3"), "IntentDiff")["changed"]
    for blob in (other.dir / "data" / "intent" / "blobs").iterdir():
        blob.unlink()  # as on a node that joined later: they come from the store
    born = check(other.get("/intent/diff?to=1"), "IntentDiff")
    assert born["from"] is None and [line["text"] for line in born["files"][0]["lines"]] == old
    for query, status, code in (("to=9", 404, "notfound"), ("from=9", 404, "notfound"), ("to=0", 400, "badrequest")):
        check_problem(first.get("/intent/diff?" + query), status, code)


def test_the_audit_is_read_backwards_and_a_broken_chain_is_everybodys_problem(world):
    node, other = world.nodes[:2]

    def order(state):
        assert node.put("/pools/bare/admin", {"state": state, "reason": "audit"}).status == 200

    for state in ("up", "auto", "up"):
        order(state)
    whole = check(node.get("/audit/verify"), "AuditCheck")
    seen, query = [], ""
    while query is not None:
        reply = node.get("/audit?order=newest&limit=2" + query)
        seen += [entry["seq"] for entry in check(reply, "AuditList")]
        query = reply.json["next"] and f"&before={reply.json['next']}"
    assert seen == list(range(whole["last"], 0, -1))
    assert node.get("/audit?order=newest&limit=1&before=999999").items[0]["seq"] == whole["last"]
    for query in ("order=up", "before=3", "order=newest&after=1", "order=newest&before=0"):
        check_problem(node.get("/audit?" + query), 400, "badrequest")

    key = "audit/000000000002"
    text = world.etcd.get(key)
    world.etcd.ctl("put", "/gtm/v1/" + key, "[]")
    order("auto")
    recent = node.get("/audit/verify?recent=true").item
    assert (recent["sound"], recent["last"], recent["checked"]) == (True, whole["last"] + 1, whole["checked"]), "only the new one is read"
    broken = check(node.get("/audit/verify"), "AuditCheck")
    assert (broken["sound"], broken["wrong"]) == (False, 2) and node.get("/audit/verify?recent=true").item == broken
    assert check(node.get("/audit?order=newest&before=3"), "AuditList")[0] == {"seq": 2, "damaged": True, "at": None}
    problem = wait_for(lambda: next((p for p in other.get("/problems").items if p["name"] == "AuditBroken"), None), "another node tells")
    assert "entry 2" in problem["detail"]
    world.etcd.ctl("put", "/gtm/v1/" + key, text)
    assert node.get("/audit/verify").item["sound"] and "AuditBroken" not in problem_names(node)


def test_a_region_without_nodes_is_silent(world):
    world.webs["eu-west"].set("stopped")
    world["eu-west-1"].stop()
    for node in world.running():
        wait_for(lambda n=node: votes(rows(n)["www-eu-west"]) == ["down", "silent", "down"] and
                 rows(n)["www-eu-west"]["health"] == "down", "two say down, one says nothing")
        reply = node.get("/health/votes?only=unwell&pool=www")
        row, = check(reply, "VoteList")
        assert reply.json["vantages"][1] == {"region": "eu-west", "nodes": 0, "fit": 0, "why": "none of its nodes is there"}
        assert row["verdict"].startswith("down: 2 of 3 regions (needs 2): us-east") and row["verdict"].endswith("silent: eu-west")
        assert [bool(v["evidence"] and "refused" in v["evidence"]) for v in row["votes"]] == [True, False, True]
        assert rows(node)["www-us-east"]["votes"][1]["latency_seconds"] is None


def test_without_etcd_old_votes_of_others_are_not_repeated(world):
    node = world["us-east-1"]
    world.etcd.members[0].kill()
    wait_for(lambda: votes(rows(node)["www-us-east"]) == ["up", "unknown", "unknown"], "only its own vote is known", every_s=0.1)
    reply = node.get("/health/votes")
    assert check(reply, "VoteList")[0]["agree"] is None
    assert all(v["nodes"] is None and "etcd" in v["why"] for v in reply.json["vantages"])
    check(node.get("/intent/diff"), "IntentDiff")  # what the disk has needs no store
