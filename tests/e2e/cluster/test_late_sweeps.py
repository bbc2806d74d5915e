# SPDX-License-Identifier: Apache-2.0
"""Clean-ups remove what is old and nothing else. The one node keeps its leadership while its commit is held on the way, so only
what it has seen can stop that commit."""
import contextlib
import json
import os
import time

import pytest

from clocks import MINUTE_MS, move_clocks, stepped
from cluster_harness import Cluster, Etcd
from etcd_data import put_key
from etcd_gateway import PREFIX, Slow
from harness import address, cluster, wait_for
from lengths import long

pytestmark = long

EXTRA = "fleets: [{name: www, pool: www}]\nhealth: {vantages: [us-east]}\n"
HISTORY = {ring: {"end": 5, "values": ""} for ring in ("slots", "days")}


class World:
    def __init__(self, nodes, slow):
        self.cluster, self.etcd, self.slow, self.node = nodes, nodes.etcd, slow, nodes.nodes[0]
        self.ahead_ms = 0
        move_clocks(nodes.files, 0)
        key = nodes.files / "secret.key"
        key.touch(0o600)
        key.write_text(os.urandom(32).hex() + "\n")
        self.node.write("node.yaml", self.node.node_text.replace(self.etcd.urls[0], slow.url) + f"secret_key: {{file: {key}}}\n")
        self.node.prefix = ["env", *(f"{name}={value}" for name, value in stepped(nodes.files).items())]

    def apply(self, extra=""):
        text = cluster(addresses=[address(11), address(12)], regions=("us-east", "eu-west"), extra=EXTRA + extra)
        self.cluster.apply(text.replace("interval: 200ms", "interval: 5s, timeout: 4s"), args=["--allow-mass-delete"])

    def put(self, key, value):
        put_key(self.etcd, key, value)

    def age(self, done, what, minutes=70):
        """Lets so many minutes pass, again and again, until it is done."""
        def step():
            self.ahead_ms += minutes * MINUTE_MS
            move_clocks(self.cluster.files, self.ahead_ms)

        wait_for(lambda: done() or step(), what, 90, 2.5)

    @contextlib.contextmanager
    def held(self, key, deed, minutes=70):
        """In the block the first commit of that key which follows the deed is on its way. Then it arrives, and changes nothing."""
        self.slow.catch(key, lambda: None)
        try:
            deed()
            self.age(lambda: self.slow.caught, f"a commit of {key}", minutes)
            yield
            before = self.etcd.get(key)
            answer = self.etcd.members[0].post("/v3/kv/txn", json.loads(self.slow.caught))
            assert "header" in answer and not answer.get("succeeded") and self.etcd.get(key) == before
        finally:
            self.slow.let_go()


@pytest.fixture(scope="module", name="shared")
def fixture_shared():
    with Etcd(1) as etcd, Slow(etcd.members[0].address) as slow:
        nodes = Cluster(nodes=1, regions=("us-east",), etcd=etcd)
        world = World(nodes, slow)
        nodes.regions = ("us-east", "eu-west")  # a web server in each
        with nodes:
            yield world


@pytest.fixture(name="world")
def fixture_world(shared):
    shared.cluster.wait_leader()
    shared.apply("signals: [{name: queue}]\n")
    shared.cluster.wait_leader()
    return shared


def test_junk_does_not_block_a_reservation(world):
    key = "capacity/reserve/eu-west"
    world.put(key, "no JSON")
    world.apply("plans: [{name: room, steps: [{name: ask, capacity: {reserve_for: eu-west}}]}]\n")
    world.cluster.wait_healthy()
    ran = world.node.ctl("plan", "run", "room", "--yes", "--no-wait", "--force", "--reason", "a test")
    assert ran.code in (0, 7), ran.out + ran.err
    wait_for(lambda: "until" in (world.etcd.get(key) or ""), "the room is asked for")


@pytest.mark.parametrize("key, old, minutes", [
    ("plan/took/gone", {}, 70), ("plan/run/gone", {}, 70), ("capacity/mix/gone", {}, 1), ("capacity/word/gone", {}, 13 * 60),
    ("fleet/gone/us-east", {}, 13 * 60), ("group/gone/seen/us-east", {}, 70), ("group/gone/pooler/a", {}, 70), ("scout/gone/a/1", {}, 1),
    ("signal/queue", {"value": 1, "at_ms": 1}, 70), ("ahead/gone/us-east", HISTORY, 70)])
def test_a_late_sweep_spares_what_was_written_since(world, key, old, minutes):
    with world.held(key, lambda: world.put(key, old), minutes):
        world.put(key, {**old, "again": True})
    world.age(lambda: not world.etcd.get(key), "the next sweep takes it", minutes)


def test_sweeps_spare_what_is_young(world):
    young = {"signal/queue/us-east": {"value": 1, "at_ms": int(time.time() * 1000)}, "capacity/word/young": {}}
    for key, value in {**young, "signal/old": {"value": 1, "at_ms": 1}}.items():
        world.put(key, value)
    for _ in range(2):
        world.age(lambda: not world.etcd.get("signal/old"), "a sweep")
        world.put("signal/old", {"value": 1, "at_ms": 1})
    assert all(map(world.etcd.get, young))


@pytest.mark.parametrize("key", ["plan/took/new", "capacity/mix/new"])
def test_a_leader_on_an_older_intent_sweeps_nothing_of_the_newer(world, key):
    """The newer one cannot be loaded. First it comes while a sweep is on its way."""
    cur = world.etcd.get("intent/cur")
    try:
        with world.held(key, lambda: world.put(key, {}), 2):
            world.put("intent/cur", {**json.loads(cur), "rev": json.loads(cur)["rev"] + 1})
        for _ in range(2):
            world.put("plan/run/gone", {})
            world.age(lambda: not world.etcd.get("plan/run/gone"), "a sweep", 2)
        assert world.etcd.get(key)
    finally:
        world.put("intent/cur", cur)
    world.age(lambda: not world.etcd.get(key), "on the newest it is swept", 2)


@pytest.mark.parametrize("key", ["capacity/allocation/www", "secret/dns-cookie"])
def test_what_the_leader_makes_anew_replaces_nothing_newer(world, key):
    with world.held(key, lambda: world.etcd.ctl("del", PREFIX + key), 2):
        world.put(key, {"v": 1})
