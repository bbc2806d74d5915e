# SPDX-License-Identifier: Apache-2.0
"""Six gtmd in three regions and three etcd members: one truth, whoever is lost."""
import json
import signal

import pytest

from cluster_harness import REGIONS, gtm_cluster
from harness import ZONE, cluster, settle, wait_for
from lengths import long
from node_steps import FIRST, never_back, repaired, restart, sees


@pytest.fixture(scope="module", name="module_world")
def fixture_module_world():
    with gtm_cluster() as c:
        yield c


@pytest.fixture(name="world")
def fixture_world(module_world):
    return repaired(module_world)


def verdict(world):
    return json.loads(world.etcd.get("verdict/www"))["e"]["www-us-east"]["4"]


def test_what_is_applied_and_seen_is_the_same_everywhere(world):
    settle(world.nodes, lambda n: (n.status()["cluster"]["leader"] or {}).get("node"), world.wait_leader().name)
    settle(world.nodes, lambda n: n.status()["cluster"]["view"] == json.loads(world.etcd.get("view/rev"))["rev"])
    # A server dies: every node moves on, by the verdict of all vantages.
    world.webs["us-east"].set("stopped")
    world.agreed("eu-west", deadline_s=20)
    wait_for(lambda: verdict(world)["h"] == "down", "the verdict is stored", 1)
    assert "regions" in verdict(world)["c"]
    world.webs["us-east"].set("ok")
    world.agreed("us-east", deadline_s=20)
    # Everything is in the store under leases or guards, and nothing else is there.
    kinds = {k.split("/")[0] for k in world.etcd.keys()}
    assert kinds <= {"blob", "intent", "known", "node", "obs", "verdict", "view", "override", "leader", "head", "audit", "store",
                     "secret", "acts", "resume", "cool", "rtt", "signed", "records"}, kinds
    assert sorted(k for k in world.etcd.keys("node/")) == sorted(f"node/{n.name}" for n in world.nodes)


@long
def test_a_nodes_entry_that_was_lost_comes_back(world):
    name = world.nodes[0].name
    wait_for(lambda: len({n.status()["cluster"]["view"] for n in world.nodes}) == 1, "one view")
    for _ in range(2):
        world.etcd.ctl("del", f"/gtm/v1/node/{name}")
        wait_for(lambda: world.etcd.get(f"node/{name}"), f"{name} is a vantage again")


def test_an_order_given_to_one_node_is_in_force_on_all(world):
    node = world["ap-south-2"]
    assert node.ctl("endpoint", "drain", "www/www-us-east", "--yes", "--reason", "test").code == 0
    world.agreed("eu-west", deadline_s=20)
    other = world["eu-west-1"].get("/pools/www/endpoints/www-us-east").item
    assert other["admin"]["state"] == "drain" and other["admin"]["reason"] == "test"
    # It outlives everybody.
    for n in world.nodes:
        n.kill()
    for region in REGIONS:
        world.start_region(region)
    world.agreed("eu-west", deadline_s=20)
    assert world["us-east-1"].ctl("endpoint", "auto", "www/www-us-east", "--yes").code == 0
    world.agreed("us-east", deadline_s=20)


@pytest.mark.parametrize("how", [pytest.param(signal.SIGKILL, marks=long), signal.SIGSTOP])
def test_a_leader_that_dies_or_hangs_delays_no_user(world, how):
    leader = world.wait_leader()
    leader.signal(how)
    others = [n for n in world.nodes if n is not leader]
    world.webs["us-east"].set("stopped")
    # Without a leader every node merges by itself after two seconds.
    world.agreed("eu-west", nodes=others, deadline_s=8.0)
    new = wait_for(lambda: next((n for n in others if n.mode() == "lead"), None), "another leads")
    assert new is not leader
    leader.signal(signal.SIGCONT)
    if how == signal.SIGKILL:
        leader.kill()
    world.webs["us-east"].set("ok")
    world.agreed("us-east", nodes=others, deadline_s=20)
    if how == signal.SIGSTOP:
        wait_for(lambda: leader.mode() == "follow", "the old one follows")
        world.agreed("us-east", nodes=[leader], deadline_s=20)


def test_without_etcd_the_last_answers_stay_also_after_a_restart(world):
    world.webs["us-east"].set("stopped")
    world.agreed("eu-west", deadline_s=20)
    for member in world.etcd.members:
        member.kill()
    for node in world.nodes:
        wait_for(lambda n=node: n.mode() == "isolated", f"{node.name} knows that it is alone")
        assert node.metrics()["gtm_etcd_up"] == 0
    shown = world["eu-west-1"].ctl("status").out
    assert "etcd unreachable; this node's mode is isolated:" in shown and "; leader " in shown
    verify = world["eu-west-1"].ctl("audit", "verify")
    assert verify.code == 1 and "cannot be checked" in verify.err and "broken" not in verify.err, "nobody is alarmed"
    again = world["us-east-1"]
    again.kill()
    restart(again)
    world.agreed("eu-west", deadline_s=20)
    # Own checks may take out what they see dead, but bring nothing back, and never take the last one.
    world.webs["eu-west"].set("stopped")
    world.agreed("ap-south", deadline_s=20)
    world.webs["us-east"].set("ok")
    world.webs["ap-south"].set("stopped")
    for node in world.nodes:
        wait_for(lambda n=node: sees(n, "www-ap-south") == "down", f"{node.name} has seen it")
        assert node.answers(FIRST), "never empty"
    world.webs["ap-south"].set("ok")
    world.webs["eu-west"].set("ok")
    for member in world.etcd.members:
        member.start()
    world.agreed("us-east", deadline_s=20)
    world.wait_connected()


def test_a_server_that_died_without_etcd_gets_no_users_when_etcd_is_back(world):
    for member in world.etcd.members:
        member.kill()
    settle(world.nodes, lambda n: n.mode(), "isolated")
    world.webs["us-east"].set("stopped")
    world.agreed("eu-west", deadline_s=20)
    for member in world.etcd.members:
        member.start()
    never_back(world, lambda: verdict(world)["h"] == "down", deadline_s=30)
    world.agreed("eu-west", deadline_s=20)


def test_a_lost_region_takes_leader_and_member_with_it(world):
    lost = world.wait_leader().region
    rest = [r for r in REGIONS if r != lost]
    others = [n for n in world.nodes if n.region in rest]
    world.kill_region(lost)
    world.agreed(next(r for r in REGIONS if r != lost), nodes=others, deadline_s=20)
    wait_for(lambda: any(n.mode() == "lead" for n in others), "a node of the others leads")
    world.start_region(lost)
    world.agreed("us-east", deadline_s=20)
    world.wait_connected()


@long
def test_a_second_intent_replaces_the_first(world):
    """Last: it leaves another configuration."""
    text = cluster(addresses=[world.place.web(r) for r in REGIONS]).replace("order: [us-east, eu-west, ap-south]",
                                                                           "order: [ap-south, eu-west, us-east]")
    world.apply(text, zones={"example.com.zone": ZONE + "extra IN A 192.0.2.5\n"})
    world.agreed("ap-south", deadline_s=20)
    for node in world.nodes:
        assert node.answers("extra.example.com") == ["192.0.2.5"]
