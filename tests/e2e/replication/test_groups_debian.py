# SPDX-License-Identifier: Apache-2.0
"""What operations/members.md tells a DBA to do, with Debian's tools on Debian's layout."""
import pytest

from group_debian import DebianHost
from group_harness import GROUP, MANUAL, Group, group_cluster
from group_servers import PG_BIN, as_owner, proc
from group_world import fixture_group, fixture_writer, frozen, long  # noqa: F401
from harness import SYSTEM_PG, ZONE, wait_for

pytestmark = long


@pytest.fixture(scope="module", name="shared")
def fixture_shared():
    with group_cluster() as world, Group(world, host_class=DebianHost) as group:
        group.found(failover=MANUAL)
        yield group


def order(group, verb, *words):
    return group.order("replication", verb, GROUP, *words, "--yes", "--timeout", "90s")


def test_a_standby_gives_up_its_owners_slot(group, writer):
    standby = group["pg-ap"]
    standby.sql("ALTER SYSTEM SET primary_slot_name = ''")
    standby.sql("SELECT pg_reload_conf()")
    wait_for(lambda: "pg_drop_replication_slot('old_ap')" in " ".join(group.ctl("replication", "preflight", GROUP).out.split()),
             "preflight names it", every_s=0.2)
    group.primary().sql("SELECT pg_drop_replication_slot('old_ap')")


def test_a_restart_in_maintenance_brings_the_hints(group, writer):
    for host in (group["pg-ap"], group["pg-us"]):
        role = host.role()
        order(group, "maintenance", host.name, "on")
        host.debian("pg_ctlcluster", SYSTEM_PG, "main", "restart")
        order(group, "maintenance", host.name, "off")
        assert (host.role(), host.value("SHOW wal_log_hints")) == (role, "on")
        group.wait_whole()


def test_a_rebuilt_standby_keeps_its_configuration_and_debians_tools(group, writer):
    standby = group["pg-eu"]
    order(group, "rebuild", standby.name)
    assert standby.value("SHOW config_file") == str(standby.etc / "postgresql.conf")
    wait_for(lambda: "SlotIdle" in group.ctl("problems").out, "the slot that it had is named", every_s=0.2)
    assert "online,recovery" in standby.debian("pg_lsclusters")
    group.wait_whole()
    order(group, "maintenance", standby.name, "on")
    standby.stop()
    order(group, "maintenance", standby.name, "off")
    assert standby.role() == "standby"


@pytest.mark.parametrize("empty", [True, False])
def test_a_new_host_takes_a_members_place(group, writer, tmp_path, empty):
    host, path = group["pg-ap"], tmp_path / "cluster.yaml"
    (tmp_path / "example.com.zone").write_text(ZONE)
    path.write_text("".join(line for line in group.intent(MANUAL).splitlines(True) if f"name: {host.name}," not in line))
    order(group, "remove-member", host.name, "-f", str(path))
    host.agent.stop()
    host.debian("pg_dropcluster", "--stop", SYSTEM_PG, "main")
    as_owner("rm", "-r", host.agent.state)
    host.create(empty=True)
    if not empty:
        as_owner(PG_BIN / "pg_basebackup", "-D", host.data, "-R", "--no-sync", "-c", "fast", "-h", group.primary().address, "-p", host.port,
                 "-U", "copier")
        host.start()
    host.env["PGGEQO"] = "on"  # a node drops it for its monitors' sake, and an agent must not
    host.agent.start()
    path.write_text(group.intent(MANUAL))
    order(group, "add-member", host.name, "-f", str(path))
    assert group.primary().value("SELECT count(*) FROM pg_stat_replication WHERE application_name = %s", host.name) == 1
    assert not empty or "PGGEQO=on" in proc(host.pid(), "environ").split("\0")
    assert host.value("SHOW config_file") == str(host.etc / "postgresql.conf")
    group.wait_whole()


def test_a_lost_primary_with_hints_is_rewound(group, writer):
    old = group.primary()
    with frozen(*group.standbys()):  # so that it has a tail
        old.sql("CREATE TABLE tail AS SELECT generate_series(1, 500000)")
        old.kill_host()
    wait_for(lambda: group.ctl("failover", "run", GROUP, "--force", "--dry-run").code == 0, "the standbys are seen again", every_s=0.2)
    group.run("failover", "--force")
    old.start_host()
    group.wait_whole()
    assert "rewind" in old.agent.log_text() and "rebuild" not in old.agent.log_text().rpartition("rewind")[2]
