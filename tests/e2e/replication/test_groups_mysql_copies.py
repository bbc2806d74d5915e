# SPDX-License-Identifier: Apache-2.0
"""Copies of MariaDB and MySQL work with the owner's settings, and a member keeps its data until they do."""
import contextlib
import secrets
import shutil

import pytest

from group_harness import GROUP, MANUAL, WHOLE_S, group_cluster
from group_servers import as_owner, give
from group_world import fixture_group, long, says, wait_trouble  # noqa: F401
from harness import wait_for
from mysql_harness import FLAVOURS, MysqlGroup, rebuild, wait_finding

pytestmark = long
ENCRYPTION = "plugin_load_add = file_key_management\ninnodb_encrypt_tables = ON\ninnodb_encrypt_log = ON\nencrypt_binlog = ON\n"


class OwnersGroup(MysqlGroup):
    """With scheduled events and binary logs outside the data folder. MariaDB is encrypted, and has its key in that folder."""

    def start_servers(self):
        key = f"1;{secrets.token_hex(32)}\n"
        for host in self.hosts:
            host.create()
            (host.data / "secrets").write_text(key)
            give(host.data / "secrets")
            own = f"{ENCRYPTION}file_key_management_filename = {host.data}/secrets\n" * host.mariadb
            host.config.write_text(host.config.read_text().replace("log_bin = bin\n", f"log_bin = {host.dir}/bin\nevent_scheduler = ON\n{own}"))
            host.configure_agent("rebuild: {megabytes_per_second: 10}" + ", accept: engines" * (host is self.hosts[2]))
            host.launch()
        self.hosts[0].wait_up().sql("INSERT INTO app.orders VALUES ('before', 0)")
        for host in self.hosts[1:]:
            host.wait_up().follow(self.hosts[0])


@pytest.fixture(scope="module", name="shared", params=FLAVOURS[:2])
def fixture_shared(request):
    with group_cluster() as world, OwnersGroup(world, request.param) as group:
        group.found(failover=MANUAL)
        yield group


def begin_rebuild(group, host):
    group.rebuild(host, "--no-wait")


def test_a_copy_that_does_not_start_gives_way_to_the_old_data(group):
    host = group.hosts[1]
    as_owner("touch", host.data / "mark")
    config = host.config.read_text()
    host.config.write_text(config.replace("[mysqld]\n", "[mysqld]\ndefault_storage_engine = none\n"))
    begin_rebuild(group, host)
    group.wait(lambda g: g["members"][host.name].get("percent"), "the copy shows its progress", deadline_s=WHOLE_S)
    group.wait(lambda g: not g["members"][host.name]["rebuilding"], "the rebuild is called off", deadline_s=WHOLE_S)
    host.config.write_text(config)
    group.wait_whole()
    assert (host.data / "mark").exists() and not list(host.dir.rglob("*.gtm-*"))


def test_data_is_deleted_for_lack_of_space_only_with_consent(group):
    host = group.hosts[1]
    redo = host.data / "ib_logfile0"
    as_owner("truncate", "--size", str(shutil.disk_usage(host.data).total), redo)  # gtm expects a redo log of that size in the copy
    wait_finding(group, host, "rebuild_space")
    says(group, "accept: rebuild_space", "replication", "rebuild", GROUP, host.name, "--dry-run")
    host.configure_agent("accept: rebuild_space")
    host.agent.stop()
    host.agent.start()
    begin_rebuild(group, host)
    group.wait(lambda g: g["members"][host.name].get("percent"), "the copy runs", deadline_s=WHOLE_S)
    assert not list(host.data.glob(".gtm-old/app"))
    group.wait_whole()
    group.wait_same_rows()


def test_progress_never_falls_and_a_copy_whose_log_is_purged_is_repeated_after_a_pause(group):
    primary, host, _ = group.hosts
    percents = []

    def is_futile(shown):
        member = shown["members"][host.name]
        percents.extend(filter(None, [member.get("percent")]))
        if member["doing"] == "rebuild":
            primary.sql("INSERT INTO app.orders VALUES (%s, 0)", secrets.token_hex(8))
            primary.sql("FLUSH LOCAL BINARY LOGS")
            primary.sql("PURGE BINARY LOGS TO %s", primary.sql("SHOW BINARY LOGS")[-1][0])
        return "binlog_expire_logs_seconds" in (member["trouble"] or "")
    begin_rebuild(group, host)
    group.wait(is_futile, "it names the setting", deadline_s=WHOLE_S)
    assert percents and percents == sorted(percents)


def test_a_copy_that_is_cut_off_is_rolled_back_without_a_primary_but_not_in_maintenance(group):
    primary, host, _ = group.hosts
    begin_rebuild(group, host)
    wait_for((host.data / ".gtm-old").exists, "the old data is set aside")
    host.kill_host()
    as_owner("mkdir", "-p", host.data / "mysql", host.data / "restored")
    assert group.ctl("replication", "maintenance", GROUP, host.name, "on", "--yes", "--no-wait").code == 0  # calls the rebuild off
    primary.kill_host()
    before = len(host.agent.log_text())
    host.start_host()
    wait_for(lambda: '"is":"stopped"' in host.agent.log_text()[before:], "its agent has looked")
    assert (host.data / "restored").exists() and (host.data / ".gtm-old").exists()
    assert group.ctl("replication", "maintenance", GROUP, host.name, "off", "--yes", "--no-wait").code == 0
    wait_for(lambda: host.value("SELECT COUNT(*) FROM app.orders"), "it runs on its old data", WHOLE_S, every_s=0.2)
    kept, = host.data.glob(".gtm-found-*/restored")
    shutil.rmtree(kept.parent)


def test_a_standby_that_has_missed_a_reset_of_the_primarys_log_is_rebuilt(group):
    """MariaDB has another error for that if the standby's last transaction is from an earlier primary than the reset's."""
    first, absent, second = group.hosts
    absent.kill_host()
    for target in (second, first):
        words = ("switchover", "run", GROUP, "--to", target.name, "--yes")
        wait_for(lambda: group.ctl(*words).code == 0, "the switchover is done", WHOLE_S, every_s=0.5)
        if target is second:
            group.wait(lambda g: g["members"][first.name]["stream"] == "streaming", "the former primary follows")
            first.sql("FLUSH LOCAL BINARY LOGS")
            first.sql("FLUSH PRIVILEGES")
            wait_for(lambda: len(first.sql("SHOW BINARY LOGS")) == 1, "its log is reset", every_s=0.2)
    absent.start_host()
    group.wait_whole()
    group.wait_same_rows()


def test_standbys_that_have_applied_a_write_twice_are_rebuilt_as_advised(group):
    primary, *standbys = group.hosts
    group.only_on("mariadb", "MySQL's own GTIDs do not collide with its primary's")
    primary.sql("CREATE TABLE app.aria (n INT PRIMARY KEY) ENGINE = Aria")
    waiting = "SELECT COUNT(*) FROM information_schema.PROCESSLIST WHERE USER = 'system user' AND STATE LIKE 'Waiting for table%'"
    with contextlib.ExitStack() as locks:
        for host in standbys:
            wait_for(lambda: host.value("SHOW TABLES FROM app LIKE 'aria'"), "it has the table")
            locks.enter_context(host.admin()).cursor().execute("LOCK TABLES app.aria READ")
        primary.sql("INSERT INTO app.aria VALUES (1)")
        wait_for(lambda: all(host.value(waiting) for host in standbys), "the appliers have begun the write")
        for host in standbys:
            host.sql("FLUSH PRIVILEGES")
    for host in standbys:
        wait_finding(group, host, "applier_error")
        wait_finding(group, host, "incomplete")
        host.kill()  # it cannot stream again before it has applied its relay log
    says(group, "apply sync: {when_no_voter: continue} first", "replication", "rebuild", GROUP, standbys[0].name, "--dry-run")
    group.world.apply(group.intent(MANUAL, "    sync: {when_no_voter: continue}\n"))
    for host in standbys:
        begin_rebuild(group, host)
        group.wait(lambda g: g["members"][host.name]["stream"] == "streaming" and not g["members"][host.name]["rebuilding"], "it is rebuilt",
                   deadline_s=WHOLE_S)
    primary.sql("DROP TABLE app.aria")
    group.apply(MANUAL)


def test_a_copy_runs_no_events_and_says_which_tables_it_lacks(group):
    primary, strict, host = group.hosts
    primary.sql("CREATE TABLE app.ticks (id SERIAL, server INT)")
    primary.sql("CREATE EVENT app.tick ON SCHEDULE EVERY 1 SECOND DO INSERT INTO app.ticks (server) VALUES (@@server_id)")
    primary.sql("CREATE TABLE app.legacy (n INT) ENGINE = MyISAM")
    primary.sql("INSERT INTO app.legacy VALUES (1)")
    if host.mariadb:
        primary.tool("mysql", "-e", f"SET sql_log_bin = 0; CREATE TABLE app.far (n INT) DATA DIRECTORY = '{primary.dir}/far' SELECT 7 n")
    else:
        says(group, "CLONE would leave app.legacy empty", "replication", "rebuild", GROUP, strict.name, "--dry-run")
    rebuild(group, host)
    ticks = "SELECT COUNT(*) FROM app.ticks WHERE server = %s"
    before = primary.value(ticks, primary.server_id)
    wait_for(lambda: host.value(ticks, primary.server_id) > before + 1, "the primary's event runs")
    assert host.value(ticks, host.server_id) == 0 and not list(host.dir.rglob("*.gtm-*"))
    if host.mariadb:
        assert host.value("SELECT n FROM app.far") == 7 and host.value("SELECT n FROM app.legacy") == 1
        group.wait_whole()
        assert "app.legacy" in group.run("switchover", "--to", host.name)["loses"]
        wait_for(lambda: host.value(ticks, host.server_id), "the new primary runs the event")
        return
    primary.sql("ALTER TABLE app.legacy ENGINE = InnoDB")
    assert "app.legacy" in wait_finding(group, host, "incomplete")["found"]
    wait_trouble(group, host, "replication rebuild")
    assert group.ctl("switchover", "run", GROUP, "--to", host.name, "--dry-run").code == 5
    rebuild(group, host)
    assert host.value("SELECT n FROM app.legacy") == 1
