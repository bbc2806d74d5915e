# SPDX-License-Identifier: Apache-2.0
"""The ways in which MariaDB and MySQL acknowledge a write that no standby has, or drop one that a standby has acknowledged."""
import concurrent.futures
import contextlib
import ctypes
import os
import pathlib
import secrets
import signal
import subprocess
import threading

import pymysql
import pytest

from group_harness import GROUP, MANUAL, WHOLE_S
from group_lost_rows import dismiss, dismiss_all, export
from group_world import findings, fixture_group, fixture_writer, frozen, long, operation, says, wait_trouble, wait_voters  # noqa: F401
from harness import address, wait_for
from mysql_harness import FLAVOURS, Host, connect, mysql_group, rows, wait_finding

RESET_COUNTERS = "FLUSH NO_WRITE_TO_BINLOG /*M!110500 GLOBAL */ STATUS"
FOREVER = 4294967295
ROWS = 100


@pytest.fixture(scope="module", name="shared", params=FLAVOURS)
def fixture_shared(request):
    with mysql_group(request.param) as group:
        yield group


class Commits:
    """Clients that each send one INSERT, which has to wait."""

    def __init__(self, host, count=1, first=None):
        self.host, self.name = host, secrets.token_hex(4)
        self.sessions = [connect(host.address, database="app", timeout_s=WHOLE_S) for _ in range(count)]
        self.ids = [con.thread_id() for con in self.sessions]
        pool = concurrent.futures.ThreadPoolExecutor(count)
        self.results = [pool.submit(self.insert, con, n, first) for n, con in enumerate(self.sessions)]
        pool.shutdown(wait=False)
        running = f"SELECT COUNT(*) FROM information_schema.PROCESSLIST WHERE INFO LIKE 'INSERT%{self.name}%'"
        wait_for(lambda: host.value(running) == count and host.counter("wait_sessions"), "the commits wait")

    def insert(self, con, n, first):
        with contextlib.closing(con), contextlib.suppress(pymysql.Error):
            if first:
                con.cursor().execute(first)
            con.cursor().execute("INSERT INTO orders VALUES (%s, %s)", (self.name, n))
            return "OK"
        return "error"

    def told(self, within_s=WHOLE_S):
        concurrent.futures.wait(self.results, within_s)
        return {result.result() if result.done() else "waits" for result in self.results}


@contextlib.contextmanager
def stopped(hosts, what):
    """As their owner would stop replication. The agents leave that alone."""
    for host in hosts:
        host.sql(f"STOP REPLICA {what}")
    try:
        yield
    finally:
        for host in hosts:
            with contextlib.suppress(pymysql.Error):
                if host.replica():
                    host.sql("START REPLICA")


def write_rows(host):
    name = secrets.token_hex(4)
    with contextlib.closing(connect(host.address, database="app")) as con:
        for n in range(ROWS):
            con.cursor().execute("INSERT INTO orders VALUES (%s, %s)", (name, n))
    return name


# --- commits that no standby has

@long
def test_a_commit_waits_beyond_the_servers_time_out_and_a_statements_limit(group):
    primary = group.primary()
    with stopped(group.standbys(), "IO_THREAD"):
        commits = Commits(primary, first="SET max_statement_time = 1" if primary.mariadb else "SET max_execution_time = 1000")
        assert commits.told(11) == {"waits"} and rows(primary, commits.name) == 0
        wait_finding(group, group.standbys()[0], "replica_stopped")
    assert commits.told() == {"OK"}


def test_whoever_restarts_a_primary_gets_one_that_acknowledges_nothing(group):
    primary = group.primary()
    group.apply(MANUAL)
    primary.kill_host()
    primary.start()
    assert primary.role() == "standby" and primary.value(f"SELECT @@{primary.semi_sync('master_timeout')}") == FOREVER
    assert primary.value(f"SELECT @@{primary.semi_sync('master_enabled')}") == 1
    pid = primary.pid()
    assert group.heal() is primary and primary.pid() == pid
    group.apply()


def test_a_killed_statement_is_acknowledged_only_by_mariadb_and_preflight_says_so(group):
    primary = group.primary()
    assert ("killed_commits" in findings(group, primary)) == primary.mariadb
    with stopped(group.standbys(), "IO_THREAD"):
        commits = Commits(primary)
        with contextlib.closing(connect(primary.address)) as con:
            con.cursor().execute(f"KILL QUERY {commits.ids[0]}")
        assert commits.told(WHOLE_S if primary.mariadb else 2) == {"OK" if primary.mariadb else "waits"}
    if primary.mariadb:
        assert wait_finding(group, primary, "unconfirmed_commits")["found"].endswith(": 1")
        assert "ended unconfirmed" in " ".join(group.ctl("failover", "run", GROUP, "--force", "--dry-run").out.split())
        primary.sql(RESET_COUNTERS)
        wait_for(lambda: "unconfirmed_commits" not in findings(group), "the count is reset")


@long
def test_a_killed_connection_gets_an_error(group):
    primary = group.primary()
    with stopped(group.standbys(), "IO_THREAD"):
        commits = Commits(primary)
        primary.sql(f"KILL CONNECTION {commits.ids[0]}")
        assert commits.told() == {"error"}
    group.wait_same_rows()
    primary.sql(RESET_COUNTERS)


@pytest.mark.parametrize("how", ["failover", pytest.param("lease", marks=long)])
def test_a_primary_that_is_deposed_while_commits_wait_acknowledges_none(group, how):
    """A shutdown would acknowledge them on MySQL, and read_only would hang behind them."""
    old = group.primary()
    with stopped(group.standbys(), "IO_THREAD"):
        commits = Commits(old, 8)
        if how == "failover":
            group.run("failover", "--force")
        else:
            with frozen(*group.etcd.members):
                commits.told()
        assert commits.told() == {"error"}
    if how == "failover":
        assert rows(group.heal(), commits.name) == 0
    group.heal()
    group.wait_same_rows()


@long
def test_a_shutdown_of_mysql_that_lets_waiting_commits_go_is_named(group):
    primary = group.primary()
    group.only_on("mysql", "every failover of MariaDB names killed commits")
    group.apply(MANUAL)
    with stopped(group.standbys(), "IO_THREAD"):
        Commits(primary)
        with frozen(primary.agent):
            primary.stop()
        wait_finding(group, primary, "unconfirmed_commits")
    group.wait_whole()
    group.apply()


def test_the_agent_takes_back_a_time_out_or_a_switch(group, writer):
    primary = group.primary()
    for name, wrong, right in (("master_enabled", 0, 1), ("master_timeout", 1000, FOREVER), ("master_wait_point", "AFTER_COMMIT", "AFTER_SYNC")):
        primary.sql(f"SET GLOBAL {primary.semi_sync(name)} = %s", wrong)
        wait_for(lambda n=name, r=right: primary.value(f"SELECT @@{primary.semi_sync(n)}") == r, f"{name} is {right} again")


def test_a_replica_that_is_no_member_and_acknowledges_voids_the_promise(group):
    primary = group.primary()
    with contextlib.closing(Host("stranger", "us-east", address(39), [], "", flavour=group.flavour)) as stranger:
        stranger.create().start()
        if not stranger.mariadb:
            stranger.sql("INSTALL PLUGIN rpl_semi_sync_replica SONAME 'semisync_replica.so'")
        stranger.sql(f"SET GLOBAL {stranger.semi_sync('slave_enabled')} = ON")
        if stranger.mariadb:  # the primary may be a copy, without the first binary logs
            stranger.sql("SET GLOBAL gtid_slave_pos = %s", primary.value("SELECT @@gtid_binlog_pos"))
        else:
            stranger.sql("SET GLOBAL gtid_purged = %s", primary.value("SELECT @@gtid_executed"))
        stranger.follow(primary)
        assert wait_finding(group, primary, "semi_sync_clients")["verdict"] == "blocks"
        assert "copier" in findings(group, primary)["other_standbys"]["found"]
        stranger.sql("STOP REPLICA")
        wait_for(lambda: "semi_sync_clients" not in findings(group), "the finding goes")


def test_a_voter_that_was_dropped_while_it_was_away_cannot_acknowledge(group):
    primary, (away, other) = group.primary(), group.standbys()
    with frozen(away.agent):
        wait_voters(group, [other])
        wait_for(lambda: "locked" in away.replica()["Last_IO_Error"], "the primary turns it away", shown=away.replica)
        with stopped([other], "IO_THREAD"):
            commits = Commits(primary)
            assert commits.told(1.5) == {"waits"}
    assert commits.told() == {"OK"}


def test_an_old_primary_rejoins_without_the_commits_that_nobody_acknowledged(group):
    """MariaDB cuts them off its binary log. MySQL commits them at its start, and gets a copy."""
    old = group.primary()
    dismiss_all(group)
    mark = old.data / "mark"
    mark.write_text("a rebuild removes this")
    with stopped(group.standbys(), "IO_THREAD"):
        commits = Commits(old, 4)
        old.kill_host()
        group.primary(but=old)
    group.heal()
    group.wait_same_rows()
    assert rows(old, commits.name) == 0 and mark.exists() == old.mariadb and old.value("SELECT @@server_id") == old.server_id
    kept = pathlib.Path(group.wait(lambda g: g["members"][old.name]["tail"], "its last writes are kept")["members"][old.name]["tail"]["folder"])
    assert any(commits.name.encode() in log.read_bytes() for log in kept.glob("*.0*"))
    assert commits.name in export(group, old).out
    dismiss(group, old)


# --- acknowledged rows that are only in relay logs

@pytest.mark.parametrize("then", ["nothing", "receiver stopped", "restarted", pytest.param("restarted without a log name", marks=long)])
def test_rows_in_a_relay_log_survive_a_failover(group, then):
    if then == "restarted without a log name":
        group.only_on("mariadb", "MySQL recovers its relay log by itself")
    old, standbys = group.primary(), group.standbys()
    for host in standbys:
        host.sql("STOP REPLICA SQL_THREAD")
    if old.mariadb:  # as in a dump; the relay log shows these settings before the COMMIT of a table that is not InnoDB
        old.tool("mysql", "-e", "SET foreign_key_checks = 0, unique_checks = 0; UPDATE mysql.help_category SET url = UUID() LIMIT 1")
    name = write_rows(old)
    with frozen(*(host.agent for host in standbys)):
        old.kill_host()
        for host in standbys:
            assert rows(host, name) == 0
            if then == "receiver stopped":
                host.sql("STOP REPLICA IO_THREAD")
            elif then == "restarted":
                host.kill_host()
                host.start_host()
            elif then == "restarted without a log name":  # as after a crash soon after CHANGE MASTER
                host.kill()
                info = (host.data / "master.info").read_text().split("\n")
                (host.data / "master.info").write_text("\n".join([info[0], "", "4", *info[3:]]))
                host.start("--slave-parallel-threads=3")
    assert rows(group.primary(but=old), name) == ROWS
    assert not any("got signal" in host.log.read_text(errors="replace") for host in standbys)


@pytest.mark.parametrize("how", ["repointed", pytest.param("relay_log_recovery", marks=long)])
def test_a_voter_that_has_dropped_its_relay_log_proves_nothing(group, how):
    old, (keeps, drops) = group.primary(), group.standbys()
    keeps.sql("STOP REPLICA IO_THREAD")
    drops.sql("STOP REPLICA SQL_THREAD")
    name = write_rows(old)
    seen = group.show()["members"][drops.name]
    group.wait(lambda g: g["members"][drops.name] != seen, "its agent has looked again")
    with frozen(drops.agent):
        old.kill_host()
        if how == "repointed":
            drops.sql("STOP REPLICA")
            drops.sql("CHANGE MASTER TO MASTER_PORT = 1" if drops.mariadb else "CHANGE REPLICATION SOURCE TO SOURCE_PORT = 1")
        else:
            drops.kill()
            drops.start("--relay-log-recovery=ON")
    if how != "repointed" and drops.mariadb:  # it would drop the log only when its replication starts, and the agent applies it first
        assert rows(group.primary(but=old), name) == ROWS
    else:
        says(group, "may hold less than it acknowledged", "failover", "why", GROUP)
    if how != "repointed":
        assert "relay_log_recovery" in wait_finding(group, drops, "option_file")["found"]
        drops.kill_host()
        drops.start()
    if keeps.replica():  # unless it is the primary by now
        keeps.sql("START REPLICA")
    assert rows(group.heal(), name) == ROWS
    group.wait_same_rows()


@long
def test_a_voter_with_a_backlog_stays_one_and_holds_up_no_promotion(group):
    old, (slow, quick) = group.primary(), group.standbys()
    with contextlib.closing(slow.admin()) as lock:
        lock.cursor().execute("LOCK TABLES app.orders READ")
        name = write_rows(old)
        shown = group.wait(lambda g: (g["members"][slow.name]["lag_seconds"] or 0) > 7, "it is far behind")
        assert slow.name in shown["voters"]
        old.kill_host()
        group.wait(lambda g: g["writer"] == quick.name, "the other one is promoted")
        assert rows(quick, name) == ROWS


def unsent_bytes(host):
    """What the kernel still has to send on each of the server's connections, which it does also while the server is frozen."""
    lines = subprocess.check_output(["ss", "-Htn", "src", f"{host.address}:{host.port}"], text=True).splitlines()
    return [int(line.split()[2]) for line in lines]


@long
def test_half_a_transaction_in_the_relay_logs_holds_up_no_failover(group):
    old, standbys = group.primary(), group.standbys()
    old.sql("CREATE TABLE IF NOT EXISTS app.large (b LONGBLOB)")
    read = [host.replica()["Read_Master_Log_Pos"] for host in standbys]
    with concurrent.futures.ThreadPoolExecutor(1) as pool:
        with frozen(*standbys):
            pool.submit(old.sql, "INSERT INTO app.large SELECT REPEAT('x', 100000) FROM information_schema.COLUMNS LIMIT 200")
            wait_for(lambda: sum(count > 500000 for count in unsent_bytes(old)) == len(standbys), "a part is on its way to each standby",
                     shown=lambda: unsent_bytes(old))
            old.signal_host(signal.SIGSTOP)
        wait_for(lambda: all(h.replica()["Read_Master_Log_Pos"] > at + 100000 for h, at in zip(standbys, read)), "they have a part of it")
        old.kill_host()
    new = group.primary(but=old)
    assert new.value("SELECT COUNT(*) FROM app.large") == 0 and [step["name"] for step in operation(group)["steps"]].count("promote") == 1


@long
def test_a_standby_that_was_restarted_and_started_by_hand_follows_again(group):
    """Its option file makes commits wait, and so the applier's too."""
    host = group.standbys()[0]
    host.kill_host()
    name = write_rows(group.primary())
    host.start().sql("START REPLICA")
    wait_for(lambda: host.counter("wait_sessions"), "its applier waits")
    group.heal()
    wait_for(lambda: rows(host, name) == ROWS, "it has caught up")


@long
def test_a_gtid_domain_that_the_primary_lacks_does_not_count(group):
    host, other = group.standbys()
    group.only_on("mariadb", "MySQL has no domains")

    def add(more):
        with frozen(host.agent):
            host.sql("STOP REPLICA")
            position = host.value("SELECT @@gtid_slave_pos").split(",")[0] + more
            host.force(f"SET GLOBAL gtid_slave_pos = '{position}'")  # read_only forbids that in 11.8
            host.sql("START REPLICA")
    add(",7-99-1000000")
    wait_trouble(group, host, "a domain that the primary lacks")
    wait_voters(group, [other])
    add("")


def hold_thread(tid):
    """Stops one thread, as a debugger does, until its process ends."""
    ptrace_seize, ptrace_interrupt = 0x4206, 0x4207
    for request in (ptrace_seize, ptrace_interrupt):
        ctypes.CDLL(None).ptrace(request, tid, None, None)
    while os.WIFSTOPPED(os.waitpid(tid, 0)[1]):
        pass


@long
def test_an_applier_that_cannot_be_killed_does_not_stop_the_new_primarys_commits(group, writer):
    old, (new, stuck) = group.primary(), group.standbys()
    if not old.mariadb or os.geteuid():
        pytest.skip("this needs root, and a server that names its threads")
    waiting = "SELECT TID FROM information_schema.PROCESSLIST WHERE USER = 'system user' AND STATE LIKE 'Waiting for table%'"
    with stuck.admin() as lock:
        lock.cursor().execute("LOCK TABLES app.orders READ")
        tid = wait_for(lambda: stuck.value(waiting), "the applier waits")
        threading.Thread(target=hold_thread, args=[tid], daemon=True).start()
        wait_for(lambda: "tracing stop" in pathlib.Path(f"/proc/{tid}/status").read_text(), "it stands still")
    wait_for(lambda: "kill -9" in findings(group, stuck).get("backlog", {}).get("found", ""), "gtm names the stall", WHOLE_S, every_s=0.5)
    old.kill_host()
    writer.wait(new.address)
    assert "restarts the standby" in stuck.agent.log_text()
