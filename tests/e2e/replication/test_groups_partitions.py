# SPDX-License-Identifier: Apache-2.0
"""The primary's region is cut off, and clients go on writing on both sides. Network namespaces."""
import pytest

from cluster_harness import REGIONS, OverWan
from group_harness import Writer, check_writers, gtm_group
from group_world import fixture_group, wait_named  # noqa: F401
from harness import wait_for
from netns_harness import Wan


@pytest.fixture(scope="module", name="shared")
def fixture_shared():
    # The cut-off primary does not stop itself, so only the seal keeps it from acknowledging.
    with Wan(REGIONS, seed=4, delay_ms=4) as wan, gtm_group(place=OverWan(wan), more="    on_store_loss: keep\n") as group:
        yield group


def keeping_last_answer(resolve, **kw):
    """A client with a cache. The cut-off region's node stops answering for the writer's name."""
    last = []

    def hosts():
        last[:] = resolve() or last
        return last
    return Writer(hosts, **kw)


def test_cut_off_primary_acknowledges_nothing_to_its_own_side(group):
    old = group.gather_leaders()
    others = [n for n in group.world.nodes if n.region != old.region]
    with (group.writer(by_name=True, region=old.region, writer_class=keeping_last_answer) as inside,
          group.writer(region=old.region, timeout_s=60) as patient,
          group.writer(by_name=True, region=others[0].region) as outside):
        writers = inside, patient, outside
        for writer in writers:
            writer.wait(old.address)
        group.wan.cut(old.region)
        new = group.primary(but=old, node=others[0])
        outside.wait(new.address)
        wait_named(group, [new], nodes=others)
        acknowledged, tried = len(inside.acks), len(inside.unknown)
        wait_for(lambda: len(inside.unknown) >= tried + 2, "the cut-off side goes on trying")
        assert len(inside.acks) == acknowledged
        assert group.heal() is new
        for writer in writers:
            writer.wait(new.address)
    check_writers(new, *writers)
    group.wait_same_rows()
    assert "orders" in group.show()["members"][old.name]["tail"]["tables"]
