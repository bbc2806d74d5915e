# SPDX-License-Identifier: Apache-2.0
"""What the owner of MariaDB or MySQL had before gtm goes on working: backups, readers of the binary log, proxies."""
import contextlib
import shutil

import pymysql
import pytest

from cluster_harness import REGIONS
from drill_world import begin, end
from group_drills import export, measures, moves, verify
from group_harness import GROUP, WHOLE_S
from group_poolers import Haproxy, let_proxies_ask
from group_servers import PG_PORT, as_owner
from group_world import fixture_group, fixture_writer, frozen, long, nothing_changes  # noqa: F401
from harness import address, wait_for
from mysql_harness import FLAVOURS, Host, connect, mysql_group, wait_finding
from redis_harness import drills

pytestmark = long


@pytest.fixture(scope="module", name="shared", params=FLAVOURS[:2])
def fixture_shared(request):
    """MySQL draws a plugin at random for an unknown user. If that one is off, the refusal is as harmless, but is not logged."""
    with mysql_group(request.param, found=False, settings="" if request.param == "mariadb" else "mysql_native_password = ON") as group:
        for host in group.hosts:
            let_proxies_ask(host)
        group.found()
        yield group


@contextlib.contextmanager
def beside(group):
    with contextlib.closing(Host("beside", "us-east", address(39), [], "", flavour=group.flavour)) as host:
        yield host


def back_up(host, folder):
    if host.mariadb:
        as_owner("mariadb-backup", f"--defaults-file={host.config}", "--backup", f"--target-dir={folder}", "--user=tester", f"--socket={host.socket}")
        as_owner("mariadb-backup", "--no-defaults", "--prepare", f"--target-dir={folder}")
    else:
        host.sql(f"CLONE LOCAL DATA DIRECTORY = '{folder}'")


def test_a_copy_of_the_primarys_files_opens_for_writes_without_gtm(group):
    primary = group.primary()
    with beside(group) as restored:
        back_up(primary, restored.data)
        restored.start()
        with contextlib.closing(connect(restored.address, database="app")) as con:
            assert con.cursor().execute("INSERT INTO orders VALUES ('restored', 1)") == 1


def test_a_backups_lock_is_no_failover(group, writer):
    group.apply("{mode: auto, cooldown: 0s, commit_timeout: 2s}")
    primary = group.primary()
    waited = "SELECT MAX(TIME) FROM information_schema.PROCESSLIST WHERE INFO LIKE 'UPDATE gtm.heartbeat%'"
    with nothing_changes(group), contextlib.closing(primary.admin()) as backup:
        backup.cursor().execute("FLUSH TABLES WITH READ LOCK")
        wait_for(lambda: (primary.value(waited) or 0) >= 7, "the heartbeat has waited long")
    writer.wait(primary.address)
    group.apply()


def test_a_reader_of_the_binary_log_goes_on_after_each_move(group):
    """It names its GTID position, as Debezium does. A replica is the reader that every server brings along."""
    primary = group.primary()
    with beside(group) as reader, group.writer() as writer:
        reader.create().start()
        dump = primary.tool("mariadb-dump" if primary.mariadb else "mysqldump",
                            "--single-transaction", "--databases", "app", "gtm", *(["--gtid", "--master-data"] if primary.mariadb else []))
        reader.tool("mariadb" if primary.mariadb else "mysql", stdin=dump)
        reader.follow(primary)
        assert "copier" in wait_finding(group, primary, "other_standbys")["found"]
        for move in ("switchover", "failover"):
            old = group.wait_whole()
            reader.sql("STOP REPLICA")
            writer.wait()
            if move == "switchover":
                group.run("switchover", "--to", group.standbys()[0].name)
            else:
                old.kill_host()
            reader.follow(group.primary(but=old))
            writer.wait()
        group.heal()
        acks = list(writer.acks)
        wait_for(lambda: not set(writer.lost(reader)) & set(acks), "the reader has every acknowledged row", shown=reader.replica)


def test_haproxy_follows_the_primary(group):
    def server(port):
        with contextlib.suppress(pymysql.Error), contextlib.closing(connect(proxy.address, port)) as con, con.cursor() as cursor:
            cursor.execute("SELECT @@bind_address")
            return cursor.fetchone()[0]
        return None
    with Haproxy(group) as proxy:
        proxy.server = server
        for _ in range(2):
            proxy.wait_at([group.primary()])
            proxy.wait_at(group.standbys(), PG_PORT + 1)
            group.run("switchover", "--to", group.standbys()[0].name)


def test_probes_are_rare_and_never_count_towards_max_connect_errors(group):
    """The servers count unfinished handshakes, and not wrong passwords."""
    primary = group.primary()
    primary.sql("SET GLOBAL log_warnings = 2" if primary.mariadb else "SET GLOBAL log_error_verbosity = 3")

    def counts():
        aborted = int(primary.value("SHOW GLOBAL STATUS LIKE 'Aborted_connects'"))
        return aborted, primary.log.read_text(errors="replace").count("Access denied for user 'gtm_probe'")
    beats = primary.value("SELECT beat FROM gtm.heartbeat")
    wait_for(lambda: primary.value("SELECT beat FROM gtm.heartbeat") >= beats + 2, "the last probes are over")
    before = counts()
    wait_for(lambda: primary.value("SELECT beat FROM gtm.heartbeat") >= beats + 5, "three seconds pass")
    assert counts()[1] - before[1] < 6, "three regions would have probed 18 times"
    with frozen(primary.agent):
        wait_for(lambda: counts()[1] >= before[1] + 12, "the regions probe it", shown=counts)
    wait_for(lambda: (now := counts())[0] - before[0] == now[1] - before[1], "each was a wrong password", shown=lambda: (before, counts()))
    assert group.primary() is primary


def test_a_drill_moves_the_primary_and_counts_its_rows(group):
    home = group.hosts[0]
    with drills(group, "switchover", terms="") as node, group.writer() as writer:
        run = begin(node)
        done = end(node, run, "PASS")
        assert [state for _, _, state in moves(group, run)] == ["DONE", "DONE"] and measures(done)["acknowledged rows lost"]["actual"] == 0
        assert {r["from"] for r in done["parts"]["writers"]["tables"][0]["rows"] if r["acknowledged"]} == set(REGIONS)
        wait_for(lambda: all(h.value("SELECT COUNT(*) FROM gtm.ledger") == 0 for h in group.hosts), "the ledger is gone")
    assert group.primary() is home and not writer.lost(home)
    assert verify(export(group, GROUP))["handover"] == "holds"


def test_a_rebuild_starts_from_the_owners_backup(group, writer):
    primary, host = group.primary(), group.standbys()[0]
    backup = host.dir / "backup"
    back_up(primary, backup)
    as_owner("touch", backup / "mark")
    config = host.agent.config.read_text()
    host.kill_host()
    shutil.rmtree(host.data)
    host.configure_agent(f"rebuild: {{command: 'cp -a {backup}/. $DATADIR'}}")
    group.revive()
    wait_for((host.data / "mark").exists, "the backup is restored", WHOLE_S)
    wait_for(lambda: host.value("SELECT 1"), "the server runs on it", WHOLE_S, every_s=0.2)
    group.wait_whole()
    assert (host.data / "mark").exists()
    host.agent.config.write_text(config)


def test_maintenance_and_removal_take_gtms_settings_back(group):
    primary = group.primary()
    for state, braked in (("on", False), ("off", True)):
        assert group.ctl("replication", "maintenance", GROUP, state, "--yes").code == 0
        wait_for(lambda b=braked: ("read_only" in primary.option_file.read_text()) == b, f"maintenance is {state}")
    standbys = group.standbys()
    primary.sql("CREATE EVENT app.daily ON SCHEDULE EVERY 1 DAY DO DO 1")
    wait_for(lambda: standbys[0].value("SHOW TABLES FROM gtm LIKE 'events'") and standbys[0].value("SELECT enabled FROM gtm.events"), "it is listed")
    standbys.append(primary)
    group.run_until_done("switchover", "--to", standbys.pop(0).name)
    primary = group.wait_whole()
    group.world.apply(args=["--allow-mass-delete"])
    wait_for(lambda: all(h.sql("SHOW GRANTS") == primary.sql("SHOW GRANTS") for h in standbys), "the administrator has all privileges back")
    wait_for(lambda: [h for h in group.hosts if h.value("SELECT STATUS FROM information_schema.EVENTS") == "ENABLED"] == [primary],
             "only the primary has the event enabled")
    wait_for(lambda: "=" not in primary.option_file.read_text().replace("ssl_cert =", "")
             and not any("skip" in h.option_file.read_text() for h in standbys), "all are free, and keep only their certificates")
    for host in group.hosts:
        host.kill()
        host.start()
    with contextlib.closing(connect(primary.address, database="app")) as con:
        con.cursor().execute("INSERT INTO orders VALUES ('released', 1)")
    group.wait_same_rows()
    assert [h.role() for h in standbys] == ["standby"] * 2
    wait_for(lambda: group.adopt("--yes").code == 0, "it is adopted again", shown=lambda: group.adopt("--dry-run").err)
