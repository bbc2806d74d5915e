# SPDX-License-Identifier: Apache-2.0
"""etcd is well, but too few vantages speak through it for a verdict: a node that sees a server dead takes it out of its own
answers, and nobody is sent back to it when the others return."""
import re
import signal

import pytest

from bad_store import FIRST, complains
from cluster_harness import Cluster
from gtmctl import expect
from harness import lasts, problem_names, settle, wait_for
from lengths import long
from node_steps import never_back, repaired, restart, sees


def serves(world, want):
    return [world.place.web(want)]


def leave(world, nodes, deadline_s):
    """us-east's server is killed: these nodes send users to eu-west."""
    world.webs["us-east"].set("stopped")
    world.agreed("eu-west", nodes=nodes, deadline_s=deadline_s)


def gave_up_waiting(node):
    """At its last start: on a crowded machine a verdict may take longer than a node holds back its first answers."""
    return "first answers go by older verdicts" in node.log_text()[node.log_start:]


def follow_again(world):
    """Until all follow one verdict again, which says that us-east is down."""
    never_back(world, lambda: all(world.health(n).get("www-us-east") == "down" for n in world.running()), gave_up_waiting)


@pytest.fixture(scope="module", name="module_world")
def fixture_module_world():
    with Cluster() as world:
        world.apply()
        yield world


@pytest.fixture(name="world")
def fixture_world(module_world):
    return repaired(module_world)


def share(node, endpoint):
    return next(v for k, v in node.metrics().items() if k.startswith("gtm_endpoint_share{") and f'"{endpoint}"' in k)


def stay(world, nodes, want, until, what):
    """These nodes answer the same until then."""
    def look():
        for node in nodes:
            assert node.answers(FIRST) == serves(world, want), f"{node.name} answers {node.answers(FIRST)}"
        return until()
    wait_for(look, what, every_s=0.02)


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
    expect(rest[0], "endpoint", "drain", "www/www-ap-south", "--over", "2s", "--yes", "--reason", "test")
    settle(rest, lambda n: share(n, "www-ap-south"), 0)
    assert rest[0].ctl("endpoint", "auto", "www/www-ap-south", "--yes").code == 0
    # Never the last: all are dead.
    for web in world.webs.values():
        web.set("stopped")
    settle(rest, lambda n: {sees(n, f"www-{r}") for r in world.regions}, {"down"})
    lasts(5, lambda: all(len(n.answers(FIRST) or []) == 1 for n in rest), "each answers with one server", 0.02)
    for region in ("eu-west", "ap-south"):
        world.webs[region].set("ok")
    world.agreed("eu-west", nodes=rest)
    for node in world.nodes:
        if node.process is None:
            node.spawn_only()
    follow_again(world)
    assert "NoVerdict" not in problem_names(rest[0])


def test_a_node_that_starts_while_etcd_is_silent_sends_nobody_to_a_server_that_died_meanwhile(world):
    node = world.nodes[-1]
    assert node.stop() == 0  # it saves that all are well
    leave(world, world.running(), deadline_s=10)
    try:
        for member in world.etcd.members:
            member.signal(signal.SIGSTOP)
        restart(node)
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
    lasts(8, lambda: all(n.answers(FIRST) == serves(world, "eu-west") for n in rest), "nobody goes back", 0.02)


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
    follow_again(world)
