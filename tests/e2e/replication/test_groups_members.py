# SPDX-License-Identifier: Apache-2.0
"""Members come, go, rest and are rebuilt: when gtmctl returns, it is so."""
import shutil
import signal
import subprocess

from group_harness import GROUP, MANUAL, WHOLE_S, gtm_group
from group_world import fixture_group, fixture_writer, frozen, long, nothing_changes, refused, shared_world  # noqa: F401
from gtmctl import GTMCTL
from harness import ZONE

fixture_shared = shared_world(gtm_group)


def order(group, verb, *words):
    return group.order("replication", verb, GROUP, *words, "--yes", "--reason", "INC-1")


def test_refusals_and_dry_runs_change_nothing(group):
    standby = group.standbys()[0].name
    refused(group, 5, "it is the primary", "replication", "rebuild", GROUP, group.primary().name, "--yes")
    refused(group, 4, "no member", "replication", "maintenance", GROUP, "nobody", "on", "--yes")
    refused(group, 2, "on or off", "replication", "maintenance", GROUP, standby)
    refused(group, 2, "--yes", "replication", "rebuild", GROUP, standby)
    with nothing_changes(group):
        assert "replaced" in order(group, "rebuild", standby, "--dry-run")
        assert group.ctl("replication", "maintenance", GROUP, "", "on", "--yes").code != 0


def test_a_standby_in_maintenance_has_left_the_voters(group, writer):
    primary, standby = group.primary(), group.standbys()[0]
    assert "You may stop it" in order(group, "maintenance", standby.name, "on")
    assert standby.name not in primary.value("SHOW synchronous_standby_names")
    standby.stop()
    writer.wait()
    refused(group, 5, "in maintenance", "replication", "rebuild", GROUP, standby.name, "--yes")
    order(group, "maintenance", standby.name, "off")
    assert standby.value("SELECT status FROM pg_stat_wal_receiver") == "streaming" and not writer.broken


@long
def test_a_rebuild_is_a_new_copy(group, writer):
    standby = group.standbys()[0]
    mark = standby.data / "base" / "of_the_old_copy"
    mark.touch()
    assert "is rebuilt" in order(group, "rebuild", standby.name)
    assert not mark.exists() and not writer.broken
    assert standby.value("SELECT status FROM pg_stat_wal_receiver") == "streaming"


@long
def test_a_rebuild_is_not_called_cancelled_when_another_has_followed_it(group):
    first, second = group.standbys()
    node = group.world.running()[0]
    words = [GTMCTL, "--socket", node.socket, "replication", "rebuild", GROUP, first.name, "--yes"]
    with frozen(first.agent):
        waiting = subprocess.Popen(words, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)
        group.wait(lambda g: g["members"][first.name]["rebuilding"], "the rebuild is requested")
        waiting.send_signal(signal.SIGSTOP)
    try:
        group.wait(lambda g: g["members"][first.name]["rebuilt"], "it is rebuilt", deadline_s=WHOLE_S)
        group.rebuild(second, deadline_s=WHOLE_S)
    finally:
        waiting.send_signal(signal.SIGCONT)
    assert f"{first.name} is rebuilt" in waiting.communicate(timeout=WHOLE_S)[0] and waiting.returncode == 0


def test_a_member_goes_and_comes_by_the_file(group, writer, tmp_path):
    primary, standby = group.primary(), group.standbys()[0]
    other, path = group.standbys()[1], tmp_path / "cluster.yaml"
    (tmp_path / "example.com.zone").write_text(ZONE)

    def without(name, **kw):
        path.write_text("".join(line for line in group.intent(**kw).splitlines(True) if f"name: {name}," not in line))
        return "-f", str(path)
    remove = ("replication", "remove-member", GROUP, "--yes")
    refused(group, 5, "it is the primary", *remove, primary.name, *without(primary.name))
    refused(group, 5, "must differ", *remove, standby.name, *without(other.name))
    refused(group, 5, "must differ", *remove, standby.name, *without(standby.name, failover=MANUAL))
    refused(group, 5, "must differ", "replication", "add-member", GROUP, standby.name, "--yes", *without(standby.name))
    order(group, "maintenance", other.name, "on")
    refused(group, 5, "too few other members", *remove, standby.name, *without(standby.name))
    order(group, "maintenance", other.name, "off")
    order(group, "remove-member", standby.name, *without(standby.name), "--dry-run")
    assert "has left" in order(group, "remove-member", standby.name, *without(standby.name))
    assert standby.name not in primary.value("SHOW synchronous_standby_names")
    standby.agent.stop()
    standby.stop()
    shutil.rmtree(standby.agent.state)
    standby.agent.start()
    assert "is a member" in order(group, "add-member", standby.name, *without("nobody"))
    assert standby.value("SELECT status FROM pg_stat_wal_receiver") == "streaming" and not writer.broken


@long
def test_a_primary_in_maintenance_restarts_by_hand_as_the_primary(group, writer):
    primary = group.primary()
    assert "no member accepts writes" in order(group, "maintenance", "on")
    primary.stop()
    primary.start()
    writer.wait(primary.address)
    order(group, "maintenance", "off")
    assert group.primary() is primary
