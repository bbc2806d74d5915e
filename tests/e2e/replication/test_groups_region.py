# SPDX-License-Identifier: Apache-2.0
"""Failover and failback of a region: on a standalone node, with many played groups, and with two real ones."""
import contextlib
import importlib.util
import time
from concurrent.futures import ThreadPoolExecutor

import pytest

from cluster_harness import REGIONS, Cluster, Etcd
from drill_world import intent
from etcd_gateway import PREFIX, Lagging, written
from group_harness import AUTO, MANUAL, NAMES, Group, agent_program, check_writers, group_cluster
from group_world import long, wait_named
from harness import ZONE, Web, address, cluster, gtmd, wait_for
from openapi import check
from plan_world import ctl
from played_groups import played, wait_claims

US, EU, AP = REGIONS


def wait_state(node, op, state):
    return wait_for(lambda: (shown := node.get(f"/operations/{op['id']}").json.get("item")) and shown["state"] == state and shown,
                    f"the {op['kind']} is {state}", 60, every_s=0.1)


def wait_users(node, at):
    wait_for(lambda: node.ask("first.example.com").answer[0][0].address == at, f"users are sent to {at}", 60, every_s=0.1)


@contextlib.contextmanager
def alone(text):
    with contextlib.ExitStack() as stack:
        for i in range(3):
            stack.enter_context(contextlib.closing(Web(address(11 + i))))
        yield stack.enter_context(gtmd(text.replace("interval: 200ms", "interval: 1s, timeout: 900ms"),
                                       zones={"example.com.zone": ZONE}))


def test_a_standalone_node_moves_users_through_the_safety_rules():
    with alone(cluster(extra="rules: [{name: no-freeze, kind: gate, switch: freeze, allow: off}]\n")) as node:
        for words, code in (("", 2), (f"orders --region {US}", 2), ("--region mars", 4), (f"--region {US} --to mars", 4)):
            ctl(node, f"failover run {words} --yes", code)
        assert node.post(f"/regions/{US}/failover", {"to": US}).status == 400
        assert node.post(f"/regions/{US}/failover", {"plan": "0123456789ab"}).status == 409
        assert "drained at once" in ctl(node, f"failover run --region {US} --dry-run")
        assert node.get("/operations").items == node.get("/overrides").items == []
        ctl(node, f"traffic shift --from {US} --yes")
        assert "another operation" in ctl(node, f"failover run --region {US} --yes", 5)
        assert [node.metrics()[f'gtm_region_operation_in_progress{{region="{r}"}}'] for r in REGIONS] == [1, 0, 0]
        ctl(node, f"operation abort {node.get('/operations').items[0]['id']} --yes")
        ctl(node, "rule switch freeze on")
        assert check(node.get(f"/regions/{US}/why"), "RegionPlan")["blocked_by"] == ["no-freeze"]
        assert "no-freeze" in ctl(node, f"failover run --region {US} --yes", 5)
        ctl(node, f"failover run --region {US} --yes --override-rule no-freeze --reason INC-1")
        wait_users(node, address(12))
        ctl(node, f"failback run --region {US} --yes")
        wait_users(node, address(11))
        ctl(node, f"region drain {US} --yes --override-rule no-freeze --reason INC-1")
        assert "ends the override 'drain'" in ctl(node, f"failback run --region {US} --yes")


@long
def test_a_degraded_region_loses_its_share_in_steps():
    with alone(cluster().replace("    endpoints:\n", f"    endpoints:\n      - {{name: dead, region: {US}, addresses: [{address(19)}]}}\n")) as node:
        wait_for(lambda: node.get(f"/regions/{US}").item["health"] == "degraded", "it is degraded")
        op = ctl(node, f"failover run --region {US} --yes --no-wait -o json")
        wait_for(lambda: "a part" in (node.get(f"/operations/{op['id']}").item["waits_for"] or ""), "it keeps a part")
        assert "a drain stays" in ctl(node, f"operation abort {op['id']} --yes")
        wait_state(node, ctl(node, f"failover run --region {US} --yes --no-wait -o json"), "DONE")
        wait_users(node, address(12))


def test_an_abort_that_loses_a_race_with_a_step_is_tried_again():
    with Etcd(1) as etcd, Lagging(etcd.members[0].address) as gateway:
        world = Cluster(nodes=1, etcd=etcd, roles={AP: ["dns", "health"]})  # the far node never leads
        near, far = world.nodes[0], world.region(AP)[0]
        far.write("node.yaml", far.node_text.replace(etcd.urls[0], gateway.url))
        with world:
            # A degraded region loses its share in steps, so its operation keeps running.
            world.apply(intent().replace("    endpoints:\n", f"    endpoints:\n      - {{name: dead, region: {US}, addresses: [{address(19)}]}}\n"))
            wait_for(lambda: near.get(f"/regions/{US}").item["health"] == "degraded", "it is degraded", 60)
            op = ctl(near, f"failover run --region {US} --yes --no-wait -o json")
            path, key = f"/operations/{op['id']}", f"{PREFIX}operation/{op['id']}"
            wait_for(lambda: "a part" in (far.get(path).json.get("item", {}).get("waits_for") or ""), "it keeps a part")
            with ThreadPoolExecutor() as pool, gateway.lagging(None):
                etcd.ctl("put", key, etcd.ctl("get", "--print-value-only", key).strip())
                asked = pool.submit(far.post, f"{path}/abort", {})
                wait_for(lambda: any(to == "/v3/kv/txn" and key in written(body) for to, body in gateway.asked.copy()),
                         "the far node tries to abort it")
            check(asked.result(), "OperationChange")
            wait_state(near, op, "ABORTED")


@long
@pytest.mark.parametrize("count", (10, 100))
@pytest.mark.parametrize("how", ("region", "automatic", "crash"))
def test_no_group_waits_for_a_slow_one(count, how):
    """With -s it prints how long the claims took."""
    with group_cluster() as world, played(world, count, AUTO if how == "automatic" else MANUAL) as fail:
        node, began = world.nodes[1], time.monotonic()
        fail()
        if how != "automatic":
            wait_for(lambda: all("failover to" in g["text"] for g in node.get(f"/regions/{US}/why").item["groups"]), "all are lost")
            began = time.monotonic()
            parent = node.post(f"/regions/{US}/failover", {}).item["operation"]
        if how == "crash":
            node.kill()
        wait_claims(world, count)
        print(f"\nlast claim of {count}, {how}: {time.monotonic() - began:.2f} s")
        if how != "automatic":
            wait_for(lambda: sum(o["parent"] == parent for o in world.nodes[0].get("/operations").items) == count, "each has one operation")


def second_group(world):
    """The harness once more, for the group "carts" on other addresses."""
    spec = importlib.util.find_spec("group_harness")
    module = importlib.util.module_from_spec(spec)
    spec.loader.exec_module(module)
    vars(module).update(GROUP="carts", WRITER="writer.carts.example.com", address=lambda n: address(n + 10), agent_program=agent_program)
    group = module.Group(world)
    for host in group.hosts:
        host.agent.config.write_text(host.agent.config.read_text().replace("name: db-", "name: carts-"))
    return group


@pytest.fixture(scope="module", name="shared")
def fixture_shared():
    with group_cluster() as world, Group(world) as orders, second_group(world) as carts:
        for host in orders.hosts + carts.hosts:
            host.agent.start()
        world.apply(orders.intent(AUTO).replace(NAMES, NAMES + NAMES.replace("orders", "carts")) + carts.intent(MANUAL).split("groups:\n")[1])
        yield world, orders, carts


@pytest.fixture(name="both")
def fixture_both(shared):
    """Both are written to, by name, through the whole test, and lose nothing."""
    _, orders, carts = shared
    orders.mend(), carts.mend()
    with orders.writer(by_name=True) as one, carts.writer(by_name=True) as other:
        one.wait(), other.wait()
        yield shared
        one.wait(), other.wait()
    check_writers(orders.primary(), one)
    check_writers(carts.primary(), other)


def wait_writers(both, region):
    for group, name in zip(both[1:], ("orders", "carts")):
        wait_named(group, [group[region]], f"writer.{name}.example.com")


def fail_back(both):
    world, orders, carts = both
    orders.heal(), carts.heal()
    wait_for(lambda: not world.nodes[1].post(f"/regions/{US}/failback?dryRun=true", {}).item["blocked_by"], "the way back is open")
    ctl(world.nodes[1], f"failback run --region {US} --yes")
    wait_writers(both, US)
    wait_users(world.nodes[1], world.place.web(US))


def test_an_evacuation_outlives_its_controller_and_failback_needs_no_journal(both):
    world = both[0]
    first, node, doomed = world.nodes
    assert "has not moved" in ctl(node, "failback run orders --yes", 5)
    assert ctl(first, f"failover why --region {US}").count("loss: none") == 2
    op = {"id": check(doomed.post(f"/regions/{US}/failover", {"to": EU}), "RegionPlan", 202)["operation"], "kind": "evacuation"}
    doomed.kill()
    done = wait_state(node, op, "DONE")
    assert [(g["group"], g["primary"]) for g in done["groups"]] == [("carts", "pg-eu"), ("orders", "pg-eu")]
    assert {g["operation"] for g in done["groups"]} == {o["id"] for o in node.get("/operations").items if o["parent"] == op["id"]}
    wait_writers(both, EU)
    wait_users(node, world.place.web(EU))
    world.etcd.ctl("del", "--prefix", "/gtm/v1/operation/")
    fail_back(both)
    assert ctl(node, f"failback run --region {EU} --dry-run -o json")["groups"] == []


@long
def test_a_refused_group_holds_up_no_other(both):
    world, orders, carts = both
    node = world.nodes[1]
    carts[EU].agent.stop()
    carts.wait(lambda g: g["members"]["pg-eu"]["agent"] != "heard", "its agent is missed", node)
    ctl(node, f"failover run --region {US} --to {EU} --dry-run", 5)
    op = ctl(node, f"failover run --region {US} --to {EU} --yes -o json", 5)
    assert op["state"] == "PARKED" and "carts: pg-eu has a silent agent" in op["why"] and orders.primary().region == EU
    assert "operation resume" in ctl(node, f"operation show {op['id']}")
    assert ("OperationParked", f"region/{US}") in [(p["name"], p["subject"]) for p in node.get("/problems").items]
    assert op["id"] in ctl(node, f"traffic shift --from {US} --yes", 6)
    assert carts.heal().region == US
    ctl(node, f"operation resume {op['id']} --yes")
    wait_writers(both, EU)
    carts.wait_whole()
    ctl(node, "failback run carts --yes")
    assert carts.primary(node=node).region == US
    fail_back(both)


@long
def test_failback_to_a_region_that_is_not_back_yet_is_refused(both):
    """cnpg#9273: the way back has the gates of the way there."""
    world, orders, carts = both
    node = world.nodes[1]
    carts[US].kill_host()
    orders.kill_region(US)
    orders.primary(but=orders[US], node=node)  # by itself; failback takes it along
    ctl(node, f"failover run --region {US} --yes")
    assert carts.primary(node=node).region != US
    wait_named(carts, [carts.primary()], "writer.carts.example.com")
    wait_users(node, world.place.web(EU))
    for what in ("carts", f"--region {US}"):
        assert "pg-us" in ctl(node, f"failback run {what} --yes", 5).split("target:")[1]
    fail_back(both)
