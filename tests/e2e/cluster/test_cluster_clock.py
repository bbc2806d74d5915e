# SPDX-License-Identifier: Apache-2.0
"""A node whose clock is an hour off: it says so and leaves leading to another; what is down and when orders end goes on as before."""
import contextlib
import datetime
import os
import signal
import time

import pytest

from bad_store import complains, problem
from certs import Certs
from clocks import HOUR_MS, settle, step
from cluster_harness import Cluster, Etcd
from harness import problem_names, wait_for
from lengths import one_in
from node_steps import fail_over_and_back, restart

ORDER_S = 3.0


@pytest.fixture(scope="module", name="world")
def fixture_world(tmp_path_factory):
    with contextlib.ExitStack() as stack:
        certs = Certs(tmp_path_factory.mktemp("certs"), hours_old=2)  # a node whose clock is behind would refuse new ones
        world = Cluster(nodes=1, etcd=stack.enter_context(Etcd(1)))
        for node in world.nodes:
            settle(node, certs)
        stack.enter_context(world)
        world.apply()
        world.wait_healthy()
        world.wait_leader()
        yield world


def iso(at):
    return datetime.datetime.fromtimestamp(at, datetime.timezone.utc).strftime("%Y-%m-%dT%H:%M:%SZ")


def drain(node, until):
    return node.put("/pools/www/endpoints/www-us-east/admin", {"state": "drain", "reason": "x", "until": until})


def order_ends_in_time(world, node):
    """An operator, whose clock is right, gives an order with an end through this node."""
    end = int(time.time()) + ORDER_S
    assert drain(node, iso(end)).status == 200
    world.agreed("eu-west")
    world.agreed("us-east")
    assert -0.1 <= time.time() - end <= 5, "by the time of most nodes"
    reply = drain(node, iso(end - 1000))
    assert reply.status == 400 and f"it is {iso(time.time())[:14]}" in reply.body, reply.body


def clock_is_off(world, node, ahead_ms):
    others = [n for n in world.nodes if n is not node]
    step(node, ahead_ms)
    found = complains(node, "ClockOff", "ahead of that of most others" if ahead_ms > 0 else "behind that of most others",
                      "overrides and certificates expire", log=False)
    assert "chrony" in found["hint"] and found["subject"] == node.name
    fail_over_and_back(world)
    order_ends_in_time(world, node)
    for other in others:
        assert "ClockOff" not in problem_names(other), f"{other.name} is right"
        metric = f'gtm_peer_clock_ahead_seconds{{peer="{node.name}"}}'
        wait_for(lambda: abs(other.metrics()[metric] - ahead_ms / 1000) < 5, f"{other.name} has asked {node.name} again", every_s=0.1)


def alone_with_its_clock(world, node):
    """Others that do not answer for a moment are still right."""
    others = [n for n in world.nodes if n is not node]
    for other in others:
        os.kill(other.process.pid, signal.SIGSTOP)
    try:
        wait_for(lambda: all(node.metrics()[f'gtm_peer_up{{peer="{o.name}"}}'] == 0 for o in others), "they do not answer", every_s=0.1)
        assert "ClockOff" in problem_names(node)
        assert node.get("/automation").item["state"] == "paused"
    finally:
        for other in others:
            os.kill(other.process.pid, signal.SIGCONT)
    world.wait_connected()
    wait_for(lambda: all(n.metrics()[f'gtm_peer_up{{peer="{o.name}"}}'] for n in world.nodes for o in world.nodes if o is not n), "all are connected")


@pytest.mark.parametrize("who", one_in(2, ["leader", "follower"]))
def test_a_clock_an_hour_off(world, who):
    leader = world.wait_leader()
    fence = leader.get("/leader").item["fence"]
    node = leader if who == "leader" else next(n for n in world.nodes if n is not leader)
    pause = {"state": "paused", "reason": "x", "until": iso(time.time() + 1800)}
    assert world.nodes[0].put("/automation", pause).status == 200
    for ahead_ms in (HOUR_MS, -HOUR_MS):
        clock_is_off(world, node, ahead_ms)
        assert node.get("/automation").item["state"] == "paused", \
            f"an order with half an hour to go, {ahead_ms}: " + "; ".join(
                f"{e['time'][11:23]} {e['type']} {e['cause']}" for e in node.get("/events").items)
        if who == "leader" and ahead_ms > 0:
            alone_with_its_clock(world, node)
        wait_for(lambda: (n := world.leader()) and n is not node, "it does not lead")
        assert who == "leader" or {n.get("/leader").item["fence"] for n in world.nodes} == {fence}, "who led leads on"
    if who == "leader":
        node.kill()
        fail_over_and_back(world)
        restart(node)
    step(node, 0)
    wait_for(lambda: problem(node, "ClockOff") is None and node.mode() in ("follow", "lead"), "all is well")
    assert node.put("/automation", {"state": "auto"}).status == 200
    fail_over_and_back(world)
