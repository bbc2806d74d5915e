# SPDX-License-Identifier: Apache-2.0
"""Single links are cut, slowed and lose packets: nobody is cut off, and all nodes go on knowing the same."""
import signal

import pytest

from harness import lasts, wait_for
from lengths import long, one_in
from node_steps import FIRST, fail_over_and_back
from partition_world import fixture_module_world, fixture_wan, fixture_world, modes, whole  # noqa: F401


@long
def test_a_link_between_two_regions_is_cut_and_nothing_changes(world):
    world.wan.cut("us-east", others=["eu-west"])
    # etcd has a quorum by the third region, every server is seen by two regions of three.
    lasts(8, lambda: all(n.answers(FIRST) == [world.place.web("us-east")] for n in world.nodes), "nobody moves", 0.01)
    wait_for(lambda: all(m in ("follow", "lead") for m in modes(world.nodes)), "all find the members that have a quorum")
    # What happens now is still known to all.
    fail_over_and_back(world, deadline_s=20)
    world.wan.heal()
    whole(world)


@pytest.mark.parametrize("ways", one_in(2, ["out", "in"]))
def test_a_link_of_one_direction(world, ways):
    world.wan.cut("us-east", others=["ap-south"], ways=ways)
    fail_over_and_back(world, deadline_s=20)
    world.wan.heal()
    whole(world)


def test_slow_links_that_lose_packets(world):
    world.wan.set_all(delay_us=60000, jitter_us=15000, loss_ppm=50000)
    world.webs["us-east"].set("hang")
    world.agreed("eu-west", deadline_s=30)
    world.webs["us-east"].set("ok")
    world.agreed("us-east", deadline_s=30)
    leader = world.wait_leader()
    leader.signal(signal.SIGSTOP)
    rest = [n for n in world.nodes if n is not leader]
    try:
        world.webs["us-east"].set("stopped")
        world.agreed("eu-west", nodes=rest, deadline_s=30)
        wait_for(lambda: any(m == "lead" for m in modes(rest)), "another leads")
    finally:
        leader.signal(signal.SIGCONT)
    world.webs["us-east"].set("ok")
    world.agreed("us-east", deadline_s=30)
