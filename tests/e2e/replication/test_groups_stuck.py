# SPDX-License-Identifier: Apache-2.0
"""Failovers that cannot go on, or whose controller or store goes: none stands for ever, and each has a way out."""
import signal
import subprocess

import dns.rcode

from etcd_data import live_on, restore
from group_harness import GROUP, MANUAL, WRITER, gtm_group
from group_world import fixture_group, fixture_writer, frozen, long, operation, refused, shared_world, wait_named  # noqa: F401
from harness import settle, wait_for

fixture_shared = shared_world(gtm_group, failover=MANUAL)


def stick(group):
    """A failover whose seal misses a voter, since that one's agent hangs from just before the gate: old primary, missed, left."""
    old, (missed, left) = group.primary(), group.standbys()
    old.kill_host()
    missed.agent.signal(signal.SIGSTOP)
    reply = group.world.nodes[0].post(f"/groups/{GROUP}/failover", {"force": True})
    assert reply.status == 202, reply.body
    group.wait(lambda g: g["members"][left.name]["sealed"], "the other voter is sealed")
    return old, missed, left


def wait_parked(group):
    wait_for(lambda: group.operations()[0]["state"] == "PARKED", "it is parked", deadline_s=60, every_s=0.2)
    return operation(group)


def test_failover_outlives_its_controller(group, writer):
    old, missed, _ = stick(group)
    begun = operation(group)
    group.world[begun["owner"]].kill()
    missed.agent.signal(signal.SIGCONT)
    writer.wait(group.primary(but=old).address)
    done = operation(group)
    assert (done["id"], done["state"]) == (begun["id"], "DONE") and done["owner"] != begun["owner"]
    refused(group, 5, "DONE", "operation", "abort", done["id"], "--yes")


def test_aborted_failover_leaves_the_old_primary_and_the_next_asks_about_the_loss(group, writer):
    old, missed, _ = stick(group)
    wait_named(group, [old])
    refused(group, 5, "not PARKED", "operation", "resume", GROUP, "--yes")
    group.order("operation", "abort", GROUP, "--yes")
    group.wait(lambda g: all(g["members"][h.name]["agent"] == "silent" for h in (old, missed)), "two are missed")
    wait_for(lambda: "--accept-loss" in group.ctl("failover", "run", GROUP, "--force", "--dry-run").out, "the voter is given up", every_s=0.5)
    refused(group, 5, "--accept-loss", "failover", "run", GROUP, "--force", "--yes")
    assert group.heal() is old and operation(group)["state"] == "ABORTED"


@long
def test_old_primary_started_by_hand_in_the_middle_of_a_failover_takes_no_write(group, writer):
    old, missed, _ = stick(group)
    old.start()
    assert old.role() == "standby" and operation(group)["state"] in ("RUNNING", "PARKED")
    refused(group, 5, "another operation", "switchover", "run", GROUP, "--to", old.name, "--yes")
    missed.agent.signal(signal.SIGCONT)
    writer.wait(group.primary(but=old).address)


def test_no_failing_over_for_days_it_parks_names_who_is_missed_and_is_resumed(group, writer):
    old, missed, _ = stick(group)
    parked = wait_parked(group)
    assert f"{missed.name} has been silent" in parked["why"]
    assert {w["verb"] for w in parked["ways_out"] if w["possible"]} == {"resume", "abort", "resolve"}
    assert group.ctl("operation", "watch", parked["id"]).code == 5
    settle(group.world.nodes, lambda node: node.ask(WRITER).rcode(), dns.rcode.SERVFAIL)
    refused(group, 5, parked["id"], "failover", "run", GROUP, "--force", "--yes")
    missed.agent.signal(signal.SIGCONT)
    group.order("operation", "resume", GROUP, "--yes")
    wait_named(group, [group.primary(but=old)])


@long
def test_last_site_does_not_wait_for_ever_when_the_loss_is_accepted(group):
    _, missed, left = stick(group)
    missed.kill_host()
    wait_parked(group)
    refused(group, 5, "--accept-loss", "operation", "resolve", GROUP, "--yes")
    group.order("operation", "resolve", GROUP, "--yes", "--accept-loss", "--no-wait")
    wait_named(group, [left])
    assert group.heal() is left and operation(group)["state"] == "DONE"
    group.wait_same_rows()


def test_restored_etcd_does_not_bring_back_a_former_primary(group, writer):
    subprocess.run(["/usr/bin/etcdctl", "--endpoints", group.etcd.urls[0], "snapshot", "save", group.etcd.dir / "backup"],
                   env={}, check=True, timeout=30)
    group.run("switchover")
    primary = group.wait_whole()
    writer.wait(primary.address)
    epoch, broken = group.show()["epoch"], writer.broken
    with frozen(*(h.agent for h in group.hosts)):  # so that nobody sets the store right at once
        restore(group.etcd)
        wait_for(lambda: group.ctl("snapshot", "adopt", "--dry-run").code == 0, "etcd answers, noticed or not", every_s=0.2)
        group.order("snapshot", "adopt", "--yes", "--reason", "disks lost")
        for node in group.world.nodes:
            group.wait(lambda g: (g["epoch"] or 0) < epoch, f"{node.name} reads the restored store", node)
        refused(group, 5, "restored", "failover", "run", GROUP, "--force", "--yes")
        assert [n.answers(WRITER) for n in group.world.nodes] == [[primary.address]] * len(group.world.nodes)
        live_on(group.etcd, 100)  # past the revision at which the agents' watches go on
    group.wait(lambda g: (g["epoch"] or 0) > epoch, "the store has overtaken the agents")
    assert group.wait_whole() is primary and writer.broken == broken
    wait_named(group, [group[group.run("switchover")["to"]]])
