# SPDX-License-Identifier: Apache-2.0
"""Everybody comes back at once: caches first, and etcd is asked for little. Times are measured by tests/bench/run blackout."""
import shutil

import pytest

from blackout_world import blackout_world
from harness import wait_for
from lengths import long

NODES, RECORDS = 6, 20000
ZONE_BYTES = RECORDS * 25


@pytest.fixture(scope="module", name="world")
def fixture_world():
    with blackout_world(nodes=NODES // 3, records=RECORDS) as world:
        yield world


def test_nodes_answer_before_etcd_and_fetch_nothing_that_they_have(world):
    seen = world.blackout("late", late_s=None)
    assert not seen["missing"] and seen["before_etcd"] == NODES
    assert seen["sent_bytes"] < NODES * ZONE_BYTES / 2


@long
def test_nodes_without_their_disks(world):
    seen = world.blackout("with", warm=False)
    assert not seen["missing"] and seen["sent_bytes"] > NODES * ZONE_BYTES


def test_chunks_that_came_are_kept_though_one_is_missing(world):
    node, etcd = world.nodes[0], world.etcd
    manifest = etcd.get(etcd.keys("intent/rev/")[-1])
    gone, *others = sorted((key[len("blob/"):] for key in etcd.keys("blob/")), key=manifest.index)
    text = etcd.ctl("get", "/gtm/v1/blob/" + gone, "--print-value-only")[:-1]
    etcd.ctl("del", "/gtm/v1/blob/" + gone)
    node.kill()
    shutil.rmtree(node.dir / "data")
    node.spawn_only()
    assert others
    wait_for(lambda: all(list((node.dir / "data").rglob(name)) for name in others), "the others are on its disk")
    etcd.ctl("put", "/gtm/v1/blob/" + gone, stdin=text)
    wait_for(lambda: world.follows(node), "it serves", 60)


@long
def test_one_login_for_each_node(world):
    """A busy machine may cost some a second one."""
    world.ask_for_passwords()
    seen = world.blackout("before")
    assert not seen["missing"] and NODES <= seen["calls"]["Authenticate"] < 2 * NODES
