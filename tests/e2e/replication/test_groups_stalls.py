# SPDX-License-Identifier: Apache-2.0
"""Silence at the default settings: of a primary, of etcd, and of a switchover's target."""
import json
import signal
import time
from concurrent.futures import ThreadPoolExecutor
from datetime import datetime

import pytest

from group_harness import AUTO, GROUP, MANUAL, gtm_group
from group_stalls import settle, stall
from group_world import attempts, fixture_group, fixture_writer, frozen, long, operation, problems, shared_world  # noqa: F401
from harness import wait_for

APPROVE = "{mode: approve}"

fixture_shared = shared_world(gtm_group)


def stored(group, key):
    return json.loads(group.etcd.get(f"group/{GROUP}/{key}"))


def own(group):
    return stored(group, "own")


@pytest.mark.parametrize("kind", ["host", pytest.param("server", marks=long), pytest.param("region", marks=long)])
def test_a_short_stall_moves_nothing(group, writer, kind):
    for _ in attempts(group):
        old, before = settle(group, writer), group.operations()
        pid = old.pid()
        stall(group, old, kind, 2.2)  # on a busy machine the first answer after it can come a second later
        if (settle(group, writer), old.pid(), group.operations()) == (old, pid, before):
            break


@long
def test_a_silent_primary_is_lost_after_three_seconds(group, writer):
    old, began = group.primary(), time.time()
    old.signal_host(signal.SIGSTOP)
    writer.wait(group.primary(but=old).address)
    assert datetime.fromisoformat(operation(group)["began"]).timestamp() - began >= 2.9


def wake_during_the_seal(group, writer):
    """A standby's agent stands still from just before the claim on, so the seal waits. False: that moment was missed."""
    old, standby = settle(group, writer), group.standbys()[0]
    pid, before = old.pid(), own(group)
    old.signal_host(signal.SIGSTOP)
    wait_for(lambda: not stored(group, f"member/{standby.name}")["db"].get("streaming"), "the standby hears nothing")
    with frozen(standby.agent):
        in_time, end = own(group)["epoch"] == before["epoch"], time.monotonic() + 6  # later the standby's report is too old
        wait_for(lambda: own(group)["epoch"] > before["epoch"] or time.monotonic() > end, "the failover has claimed the group")
        if not in_time or own(group)["state"] != "SEALING":
            return False
        old.signal_host(signal.SIGCONT)
        if group.primary() is not old:
            return False
    ended = operation(group)
    assert ended["state"] == "ABORTED" and "answers again" in ended["why"], ended
    writer.wait(old.address)
    assert own(group).get("cool_since_ms") == before.get("cool_since_ms")
    return old.pid() == pid  # its agent restarts it if the abort takes more than two seconds to arrive


def test_a_primary_that_answers_before_the_promotion_is_kept(group, writer):
    group.apply(AUTO, "    on_store_loss: keep\n")  # else it stops itself on a machine that is busy
    try:
        for _ in attempts(group):
            if wake_during_the_seal(group, writer):
                break
    finally:
        group.heal()
        group.apply(AUTO)


def lose_evidence(group):
    """etcd stands still until every vote and report is old; returns when the nodes have had time to act on that."""
    with frozen(*group.etcd.members):
        time.sleep(4)  # the fault itself
    standby = next(h for h in group.hosts if h.name != own(group)["member"])
    since_ms = time.time() * 1000
    wait_for(lambda: stored(group, f"member/{standby.name}")["at_ms"] > since_ms + 4000, "the agents report again", every_s=0.2)


@long
@pytest.mark.parametrize("failover", [APPROVE, MANUAL], ids=["approve", "manual"])
def test_a_loss_stands_until_the_primary_is_seen_healthy(group, failover):
    group.apply(failover)
    old = group.primary()
    old.kill_host()
    wait_for(lambda: own(group).get("lost_ms"), "the loss is noted")
    before = own(group)
    lose_evidence(group)
    assert own(group) == before
    if failover == APPROVE:
        assert group.ctl("operation", "abort", GROUP, "--yes").code == 0
        before = own(group)
        assert before["declined"]
    others = group.world.nodes[1:]
    with frozen(*others):  # too few regions vote
        group.wait(lambda g: "has not seen it healthy" in g["why"], "the evidence is old")
        assert "PrimaryLost" in problems(group) and own(group) == before
    old.start_host()
    wait_for(lambda: not {"lost_ms", "declined"} & set(own(group)), "the primary is seen healthy")
    group.apply(AUTO)


@pytest.mark.parametrize("returns", [True, pytest.param(False, marks=long)], ids=["for a moment", "for good"])
def test_a_switchover_whose_target_is_silent_ends_on_it_or_goes_back(group, writer, returns):
    for _ in attempts(group):  # the claim must come while the target's last report is fresh
        old, target = group.primary(), group.standbys()[0]
        with ThreadPoolExecutor(1) as pool, frozen(target.agent):
            running = pool.submit(group.ctl, "switchover", "run", GROUP, "--to", target.name, "--yes", "-o", "json")
            group.wait(lambda g, r=running: g["state"] != "ACTIVE" or r.done(), "the primary hands over")
            if returns:
                time.sleep(4)  # the fault itself
                target.agent.signal(signal.SIGCONT)
            ran = running.result()
        if '"handover"' in ran.out and not (returns and group.primary() is old):  # a busy machine lengthens the silence
            break
    assert (ran.code, json.loads(ran.out)["item"]["state"]) == ((0, "DONE") if returns else (5, "ABORTED")), ran.out + ran.err
    assert group.primary() is (target if returns else old)
    writer.wait(group.primary().address)
