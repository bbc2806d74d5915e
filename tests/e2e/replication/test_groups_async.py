# SPDX-License-Identifier: Apache-2.0
"""An asynchronous group with guards: what a move loses, who must agree, and what is counted afterwards. Network namespaces."""
import contextlib
import json

import pytest

from cluster_harness import REGIONS, OverWan
from group_harness import GROUP, gtm_group
from group_world import fixture_group, fixture_writer, long, operation  # noqa: F401
from group_writer import check_epochs, lost_s
from netns_harness import Wan

RPO_S = 20


def terms(rpo_s=RPO_S):
    return {"mode": "asynchronous", "more": f"    on_store_loss: fence\n    targets: {{rpo: {rpo_s}s}}\n"}


@pytest.fixture(scope="module", name="shared")
def fixture_shared():
    with Wan(REGIONS, seed=6, delay_ms=2) as wan, gtm_group(place=OverWan(wan), guards=True, **terms()) as group:
        yield group


def set_rpo(group, rpo_s):
    group.apply(**terms(rpo_s))
    for node in group.world.nodes:
        group.wait(lambda g: g["targets"]["rpo_seconds"] == rpo_s, "the target is in force", node)


@contextlib.contextmanager
def cut_off_with_loss(group):
    """Yields the old primary and a node outside, for a failover. Then the loss must be what gtm says."""
    group.wait_guarded()
    old, other = group.primary(), group.standbys()[0]
    node = group.world.region(other.region)[0]
    with group.writer(region=other.region) as outside, group.writer(region=old.region) as inside:
        outside.wait()
        inside.wait()
        group.wan.cut(old.region)
        inside.wait(old.address)
        yield old, node
        new = group.primary(but=old, node=node)
        outside.wait(new.address)
        assert "WritesLost" in group.ctl("problems", "-o", "json", node=node).out
        assert group.heal() is new
    check_epochs(inside, outside)
    lost = inside.lost(new) + outside.lost(new)
    loss = group.wait(lambda g: g["loss"]["back"], "the loss is counted")["loss"]
    print(f"{len(lost)} rows of {lost_s(lost):.1f} s are lost: {loss}")
    assert lost and lost_s(lost) <= loss["forecast_seconds"] and loss["member"] == old.name
    assert len(lost) <= loss["transactions"] <= len(lost) + len(inside.unknown) + len(outside.unknown)
    assert "orders" in group.show()["members"][old.name]["tail"]["tables"]
    group.wait_same_rows()


def test_a_switchover_loses_nothing(group, writer):
    writer.pause_s = 0.01
    target = group.standbys()[0]
    group.run("switchover", "--to", target.name)
    writer.wait(target.address)
    assert not group.show()["loss"]


def test_a_failover_within_the_target_is_automatic_and_its_loss_is_counted(group):
    with cut_off_with_loss(group) as (old, node):
        group.primary(but=old, node=node)
    assert operation(group)["automatic"] and group.show()["loss"]["forecast_seconds"] <= RPO_S
    assert node.get("/overview").item["last_failover"]["lossless"] is False


@long
def test_a_failover_above_the_target_asks_and_accept_loss_shows_what(group):
    set_rpo(group, 2)
    try:
        ran = group.ctl("replication", "preflight", GROUP)
        assert ran.code == 5 and "raise targets.rpo" in ran.out, ran.out
        with cut_off_with_loss(group) as (old, node):
            group.wait(lambda g: g["awaits_approval"], "the failover asks", node)
            ran = group.ctl("failover", "run", GROUP, "--yes", node=node)
            assert ran.code == 5 and "--accept-loss" in ran.out + ran.err and "more than targets.rpo" in ran.out + ran.err, ran.out + ran.err
            ran = group.ctl("failover", "run", GROUP, "--accept-loss", "--dry-run", node=node)
            assert ran.code == 0 and "at most the last" in ran.out, ran.out + ran.err
            plan = json.loads(group.ctl("failover", "run", GROUP, "--accept-loss", "--dry-run", "-o", "json", node=node).out)["item"]
            assert {h.role() for h in group.hosts if h is not old} == {"standby"}
            group.run("failover", "--accept-loss", node=node)
        assert group.show()["loss"]["forecast_seconds"] <= 1.2 * plan["forecast"]["loss_seconds"]
    finally:
        group.revive()
        set_rpo(group, RPO_S)


@long
def test_a_server_that_is_killed_with_its_host_alive_loses_nothing(group, writer):
    group.primary().kill()
    writer.wait()
