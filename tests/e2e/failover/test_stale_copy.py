# SPDX-License-Identifier: Apache-2.0
"""A command that follows another at once, through a node whose copy of the store lags, is judged by what etcd has."""
import time
from concurrent.futures import ThreadPoolExecutor

import pytest

from cluster_harness import Cluster, Etcd
from drill_world import all_up, begin, drill, end, intent
from etcd_gateway import PREFIX, Lagging, error, written
from harness import wait_for

FAR = "ap-south"
PLANS = "plans: [{name: ask, steps: [{name: sure, approve: {}}]}]"


@pytest.fixture(name="world", scope="module")
def fixture_world():
    with Etcd(1) as etcd, Lagging(etcd.members[0].address) as gateway:
        cluster = Cluster(nodes=1, etcd=etcd, roles={FAR: ["dns", "health"]})  # the far node never leads
        near, far = cluster.nodes[0], cluster.region(FAR)[0]
        far.write("node.yaml", far.node_text.replace(etcd.urls[0], gateway.url))
        with cluster:
            cluster.apply(intent(drill(duration="10m"), extra=PLANS))
            all_up(near)
            yield near, far, gateway


@pytest.fixture(autouse=True)
def linked(world):
    wait_for(lambda: link(world[1]) == "fresh", "the far node hears etcd")


def link(node):
    return node.status()["cluster"]["store"]["link"]


def state(node, run):
    reply = node.get(f"/operations/{run}")
    return reply.item["state"] if reply.status == 200 else None


def test_a_drill_is_aborted_just_after_its_start_and_started_just_after_its_end(world):
    near, far, gateway = world
    with gateway.lagging():
        run = begin(near)
        reply = far.post("/drills/abort", {})
    assert reply.status == 202, reply.body
    end(near, run, "ABORTED")

    run = begin(near)
    wait_for(lambda: state(far, run), "the far node has the run")
    assert far.post("/drills/weekly/run", {}).status == 409
    with gateway.lagging():
        near.post("/drills/abort", {})
        end(near, run, "ABORTED")
        reply = far.post("/drills/weekly/run", {})
    assert reply.status == 202, reply.body
    far.post("/drills/abort", {})
    end(near, reply.item["operation"], "ABORTED")


@pytest.mark.parametrize("by_id", [False, True])
def test_an_abort_is_not_spent_on_a_run_that_has_ended(world, by_id):
    near, far, gateway = world
    first = begin(near)
    wait_for(lambda: state(far, first), "the far node has the run")
    with ThreadPoolExecutor() as pool, gateway.lagging():
        near.post("/drills/abort", {})
        end(near, first, "ABORTED")
        second = begin(near)
        asked = pool.submit(far.post, f"/operations/{first}/abort" if by_id else "/drills/abort", {})
        wait_for(lambda: any(path == "/v3/kv/txn" and PREFIX + "drill/stop" in written(body) for path, body in gateway.asked.copy()),
                 "the far node tries to stop the first run")
    reply = asked.result()
    near.post("/drills/abort", {})
    end(near, second, "ABORTED")
    if by_id:
        assert reply.status == 409, reply.body
    else:
        assert (reply.status, reply.item["operation"]) == (202, second)


@pytest.mark.parametrize("path, outcome", [("/operations/{}/abort", "ABORTED"), ("/plan-runs/ask/approve", "DONE")])
def test_a_plan_takes_a_command_just_after_its_start_and_starts_just_after_its_end(world, path, outcome):
    near, far, gateway = world
    with gateway.lagging():
        run = near.post("/plans/ask/run", {}).item["operation"]
        reply = far.post(path.format(run), {})
    assert reply.status == 200, reply.body
    wait_for(lambda: state(near, run) == outcome, "the run has ended")

    run = near.post("/plans/ask/run", {}).item["operation"]
    wait_for(lambda: state(far, run), "the far node has the run")
    with gateway.lagging():
        near.post(path.format(run), {})
        wait_for(lambda: state(near, run) == outcome, "the run has ended")
        reply = far.post("/plans/ask/run", {})
    assert reply.status == 202, reply.body
    far.post(path.format(reply.item["operation"]), {})
    wait_for(lambda: state(near, reply.item["operation"]) == outcome, "the run has ended")


def overrides(node):
    return [each["key"] for each in node.get("/overrides").items]


def events(node, subject):
    return [(each["from"], each["to"]) for each in node.get("/events").items if (each["type"], each["subject"]) == ("AdminChanged", subject)]


def ask_while_lagging(world, method, first, second, key):
    """The near node takes the first request, and the far node tries to write `key` for the second before its copy has the first."""
    near, far, gateway = world
    with ThreadPoolExecutor() as pool, gateway.lagging():
        assert near.request(method, *first).status == 200
        asked = pool.submit(far.request, method, *second)
        wait_for(lambda: asked.done() or any(PREFIX + key in written(body) for to, body in gateway.asked.copy() if to == "/v3/kv/txn"),
                 "the far node tries to store its change")
    return asked.result()


def set_while_lagging(world, drained, path, admin):
    return ask_while_lagging(world, "PUT", (f"{drained}/admin", {"state": "drain"}), (f"{path}/admin", {"state": admin}), "head/orders")


@pytest.mark.parametrize("name, address, status", [("same", "192.0.2.1", 200), ("other", "192.0.2.2", 409)])
def test_a_host_is_described_just_after_it_has_described_itself(world, name, address, status):
    host = {"region": FAR, "address": "192.0.2.1", "role": "agent", "etcd": "none"}
    reply = ask_while_lagging(world, "PUT", (f"/hosts/{name}", host | {"joined": True}),
                              (f"/hosts/{name}", host | {"address": address, "only_new": True}), f"host/{name}")
    assert reply.status == status, reply.body
    assert reply.item["joined"] if status == 200 else "has just got the name" in reply.json["detail"]


def test_a_change_of_a_person_is_not_repeated_after_a_revocation(world):
    """The caller may be that person, who was let in before the revocation arrived."""
    reply = ask_while_lagging(world, "POST", ("/people/admin2/revoke", {}), ("/people/admin2/reset", {}), "person/admin2")
    assert (reply.status, reply.json["code"]) == (409, "conflict"), reply.body


def test_a_region_is_undrained_just_after_its_drain(world):
    region = f"/regions/{FAR}"
    reply = set_while_lagging(world, region, region, "auto")
    assert reply.status == 200, reply.body
    assert (overrides(world[1]), events(world[1], f"region/{FAR}")) == ([], [("drain", "auto")])


def test_the_safety_rules_judge_a_drain_just_after_another(world):
    near, far, _ = world
    first = "/pools/www/endpoints/us"
    reply = set_while_lagging(world, first, "/pools/www/endpoints/eu", "drain")
    seen = overrides(far), events(far, "endpoint/www/eu")
    assert near.put(f"{first}/admin", {"state": "auto"}).status == 200
    assert (reply.status, reply.json["code"]) == (409, "blocked"), reply.body
    assert seen == (["endpoint/www/us"], [])


def test_an_undrain_that_is_held_up_does_not_undo_a_later_drain(world):
    near, far, gateway = world
    path = "/pools/www/endpoints/ap/admin"

    def drain_later():
        caught = time.time()
        wait_for(lambda: time.time() > caught + 0.02, "the nodes' clocks have moved on")
        near.put(path, {"state": "drain"})
        gateway.let_go()
    gateway.catch("head/orders", drain_later)
    reply = far.put(path, {"state": "auto"})
    left = overrides(far)
    assert near.put(path, {"state": "auto"}).status == 200
    assert (reply.status, left) == (409, ["endpoint/www/ap"]), reply.body


def test_a_node_that_cannot_ask_etcd_does_not_claim_that_no_drill_runs(world):
    _, far, gateway = world
    assert far.post("/drills/abort", {}).status == 409
    gateway.set(("/v3/kv/range",), error(400, "no reads", code=3))
    reply = far.post("/drills/abort", {})
    gateway.set()
    assert (reply.status, "ask another" in reply.json["detail"]) == (503, True)


def test_a_copy_that_does_not_follow_costs_one_read_and_is_named(world):
    near, far, gateway = world
    with gateway.lagging(None):
        run = near.post("/plans/ask/run", {}).item["operation"]
        reply = far.post("/plan-runs/ask/approve", {})
        assert (reply.status, gateway.journal_reads(), "lags behind etcd" in reply.json["detail"]) == (503, 1, True)
    near.post(f"/operations/{run}/abort", {})
    wait_for(lambda: state(near, run) == "ABORTED", "the run has ended")


def test_a_node_that_has_lost_etcd_refuses_without_asking_it(world):
    _, far, gateway = world
    with gateway.lagging(None):
        wait_for(lambda: link(far) == "away", "the far node has lost etcd")
        for path in "/plan-runs/ask/approve", "/drills/abort", "/operations/unknown/abort":
            reply = far.post(path, {})
            assert (reply.status, gateway.journal_reads()) == (503, 0), path
            assert "cannot reach etcd" in reply.json["detail"]


def test_a_node_stops_while_a_command_waits_for_its_copy(world):
    near, far, gateway = world
    with ThreadPoolExecutor() as pool, gateway.lagging(None):
        near.post("/plans/ask/run", {})
        asked = pool.submit(far.post, "/plan-runs/ask/approve", {})
        wait_for(lambda: gateway.journal_sent and link(far), "the far node has had time to take etcd's answer")
        assert far.stop() == 0
        assert asked.result().status == 503
