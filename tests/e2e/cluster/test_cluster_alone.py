# SPDX-License-Identifier: Apache-2.0
"""etcd is well, but too few vantages speak through it for a verdict: a node that sees a server dead takes it out of its own
answers, and nobody is sent back to it when the others return."""
import re
import signal
import time

import pytest

from bad_store import FIRST, complains
from cluster_harness import Cluster
from harness import problem_names, wait_for
from lengths import long


def serves(world, want):
    return [world.place.web(want)]


def leave(world, nodes, deadline_s):
    """us-east's server is killed: these nodes send users to eu-west."""
    start = time.monotonic()
    world.webs["us-east"].set("stopped")
    for node in nodes:
        wait_for(lambda n=node: n.answers(FIRST) == serves(world, "eu-west"), f"{node.name} leaves it", deadline_s=deadline_s)
        print(f"{node.name}: out of its answers after {time.monotonic() - start:.1f} s")


def gave_up_waiting(node):
    """At its last start: on a crowded machine a verdict may take longer than a node holds back its first answers."""
    return "first answers go by older verdicts" in node.log_text()[node.log_start:]


def never_back(world, deadline_s=60):
    """Until all follow one verdict again, which says that us-east is down."""
    def settled():
        sent = [n.name for n in world.running() if n.answers(FIRST) == serves(world, "us-east") and not gave_up_waiting(n)]
        assert not sent, f"{sent} send users back to the dead server"
        return all(n.mode() in ("follow", "lead") for n in world.running()) and \
            all(world.health(n).get("www-us-east") == "down" for n in world.running())
    wait_for(settled, "all follow the verdict", deadline_s=deadline_s)


@pytest.fixture(scope="module", name="module_world")
def fixture_module_world():
    with Cluster() as world:
        world.apply()
        yield world


@pytest.fixture(name="world")
def fixture_world(module_world):
    world = module_world
    for web in world.webs.values():
        web.set("ok")
    for member in world.etcd.members:
        if member.process is None:
            member.start()
    for node in world.nodes:
        if node.process is None:
            node.spawn_only()
    for node in world.nodes:
        wait_for(node.up, f"{node.name} is up")
        wait_for(lambda n=node: n.answers(FIRST) == serves(world, "us-east") and n.mode() in ("follow", "lead"),
                 f"{node.name} follows", deadline_s=60)
    world.wait_healthy()
    world.wait_leader()
    return world


def share(node, endpoint):
    return next(v for k, v in node.metrics().items() if k.startswith("gtm_endpoint_share{") and f'"{endpoint}"' in k)


def sees(node, endpoint):
    """What this node's own checks say."""
    return next(h["health"] for h in node.get("/health?pool=www").items if h["endpoint"] == endpoint)


def answers_one(node):
    assert len(node.answers(FIRST) or []) == 1, f"{node.name} answers {node.answers(FIRST)}"


def stay(world, nodes, want, until, what):
    """These nodes answer the same until then."""
    def look():
        for node in nodes:
            assert node.answers(FIRST) == serves(world, want), f"{node.name} answers {node.answers(FIRST)}"
        return until()
    wait_for(look, what)


def stay_for(world, nodes, want, seconds):
    end = time.monotonic() + seconds
    stay(world, nodes, want, lambda: time.monotonic() > end, f"{seconds} s")


def lose_vantages(world):
    """gtmd is lost in two regions, their servers and etcd are not. Returns who is left, two of one region."""
    for node in world.region("eu-west") + world.region("ap-south"):
        node.kill()
    rest = world.region("us-east")
    for node in rest:
        complains(node, "VantageQuorumLost", "1 of 3", log=False)
    return rest


def test_gtmd_is_lost_in_most_regions(world):
    rest = lose_vantages(world)
    wait_for(lambda: any(n.metrics()["gtm_leader"] == 1 for n in rest), "one of the rest leads")
    leave(world, rest, deadline_s=10)
    for node in rest:
        wait_for(lambda n=node: n.mode() == "isolated", f"{node.name} says that it goes by its own checks")
        assert complains(node, "NoVerdict", "www/www-us-east", "1 of 3 regions vote", log=False)["severity"] == "critical"
    # Who leads does so on: what operators order over time goes its way.
    order = rest[0].ctl("endpoint", "drain", "www/www-ap-south", "--over", "2s", "--yes", "--reason", "test")
    assert order.code == 0, order.err
    for node in rest:
        wait_for(lambda n=node: share(n, "www-ap-south") == 0, f"{node.name} has drained it")
    assert rest[0].ctl("endpoint", "auto", "www/www-ap-south", "--yes").code == 0
    # Never the last: all are dead.
    for web in world.webs.values():
        web.set("stopped")
    for node in rest:
        wait_for(lambda n=node: {sees(n, f"www-{r}") for r in world.regions} == {"down"}, f"{node.name} sees all dead")
    end = time.monotonic() + 5
    wait_for(lambda: [answers_one(n) for n in rest] and time.monotonic() > end, "time goes by")
    for region in ("eu-west", "ap-south"):
        world.webs[region].set("ok")
    for node in rest:
        wait_for(lambda n=node: n.answers(FIRST) == serves(world, "eu-west"), f"{node.name} has it back")
    for node in world.nodes:
        if node.process is None:
            node.spawn_only()
    never_back(world)
    assert "NoVerdict" not in problem_names(rest[0])


def test_a_node_that_starts_while_etcd_is_silent_sends_nobody_to_a_server_that_died_meanwhile(world):
    node = world.nodes[-1]
    assert node.stop() == 0  # it saves that all are well
    leave(world, world.running(), deadline_s=10)
    try:
        for member in world.etcd.members:
            member.signal(signal.SIGSTOP)
        node.spawn_only()
        wait_for(node.up, "it is up")
        first = wait_for(lambda: node.answers(FIRST), "it answers by its saved copy")
        ready = wait_for(lambda: re.search(r"ready after (\d+) ms", node.log_text()[node.log_start:]), "it says so")
    finally:
        for member in world.etcd.members:
            member.signal(signal.SIGCONT)
    assert first == serves(world, "eu-west") or gave_up_waiting(node)
    assert int(ready[1]) >= 900, "etcd was given its time"


@long
def test_then_etcd_is_lost_as_well_and_comes_back(world):
    rest = lose_vantages(world)
    leave(world, rest, deadline_s=10)
    for member in world.etcd.members:
        member.kill()

    stay(world, rest, "eu-west", lambda: all(n.status()["cluster"]["store"]["link"] == "away" for n in rest), "etcd is away")
    for member in world.etcd.members:
        member.start()
    stay(world, rest, "eu-west", lambda: all(n.status()["cluster"]["store"]["link"] == "fresh" for n in rest), "it is heard")
    stay_for(world, rest, "eu-west", 8)


@long
def test_the_others_are_there_but_have_no_vote(world):
    """All drained: gtmctl refuses that, so it is as if two people had done it at the same moment."""
    others = [n for n in world.nodes if n.region != "us-east"]
    for node in others:
        world.etcd.ctl("put", f"/gtm/v1/override/node/{node.name}", '{"v":1,"state":"drain","owner":"x","reason":"test"}')
    wait_for(lambda: "VantageQuorumLost" in problem_names(world.nodes[0]), "they have no vote")
    leave(world, world.nodes, deadline_s=10)
    for node in others:
        world.etcd.ctl("del", f"/gtm/v1/override/node/{node.name}")
    never_back(world)
