# SPDX-License-Identifier: Apache-2.0
"""What an administrator does to MariaDB and MySQL loses no row, kills no primary and costs no standby."""
import concurrent.futures
import contextlib
import pathlib
import secrets
import shutil
import tempfile
import threading

import pymysql
import pytest

from group_harness import GROUP, MANUAL, WHOLE_S
from group_servers import as_owner, give
from group_world import findings, fixture_group, fixture_writer, frozen, long, no_restart, said, says, wait_trouble, wait_voters  # noqa: F401
from harness import address, wait_for
from mysql_harness import FLAVOURS, Host, connect, mysql_group, rebuild, wait_finding

INSERT = "INSERT INTO app.orders VALUES (%s, 0)"
ACCOUNT_LOCKED = ("SELECT account_locked FROM mysql.user WHERE User = 'gtm_replication' "
                  "AND @@super_read_only AND NOT @@transaction_read_only AND @@max_connections > 1")
READ_ONLY_SERVER = 1290
COUNT = "SELECT COUNT(*) FROM app.orders WHERE writer = %s"
NEWEST = "SELECT MAX(generation) FROM gtm.generation"


@pytest.fixture(scope="module", name="shared", params=FLAVOURS[:2])
def fixture_shared(request):
    with mysql_group(request.param, found=False) as group:
        group.found(failover=MANUAL)
        yield group


@contextlib.contextmanager
def switching_over(group, old, new, late=None):
    """Begins a switchover. The agent of the standby `late` is frozen from before the handover until the end of the context."""
    with contextlib.ExitStack() as stack:
        with frozen(old.agent) if late else contextlib.nullcontext():
            wait_for(lambda: group.ctl("switchover", "run", GROUP, "--to", new.name, "--yes", "--no-wait").code == 0, "the switchover begins",
                     every_s=0.3)
            if late:
                group.wait(lambda g: (g["members"][late.name]["upstream"], g["members"][late.name]["stream"]) == (new.name, "streaming"),
                           "the other standby follows the target")
                stack.enter_context(frozen(late.agent))
        yield


def write(host):
    name = secrets.token_hex(4)
    host.sql(INSERT, name)
    return name


def write_errant(host):
    host.force(INSERT % repr(secrets.token_hex(4)))


def replicates(group):
    name = write(group.primary())
    wait_for(lambda: all(host.value(COUNT, name) for host in group.hosts), "all have the row", WHOLE_S, every_s=0.2)


def move(group, kind, *args):
    words = (kind, "run", GROUP, *args, "--dry-run")
    wait_for(lambda: group.ctl(*words).code == 0, f"a {kind} may begin", every_s=0.3, shown=lambda: said(group, *words))
    return group.run(kind, *args)


def wait_repaired(group):
    standbys = group.standbys()
    wait_for(lambda: all(host.value(ACCOUNT_LOCKED) == "N" for host in standbys), "the account is repaired", WHOLE_S, every_s=0.2)


@contextlib.contextmanager
def privileged_account(group):
    group.primary().sql("CREATE USER mighty IDENTIFIED BY 'mighty'")
    group.primary().sql("GRANT ALL ON *.* TO mighty")
    replicates(group)
    try:
        yield
    finally:
        group.primary().sql("DROP USER mighty")


@contextlib.contextmanager
def stubborn_client(login):
    """It logs in again whenever its session ends. Yields the rows that were acknowledged, and the numbers of its errors."""
    acknowledged, errors, over = [], set(), threading.Event()

    def run():
        con = None
        while not over.wait(0.002):
            try:
                con = con if con and con.open else login()
                con.cursor().execute(INSERT, name := secrets.token_hex(8))
                acknowledged.append(name)
            except (pymysql.Error, OSError) as error:
                errors.add(error.args[0])
    with concurrent.futures.ThreadPoolExecutor(1) as pool:
        done = pool.submit(run)
        try:
            yield acknowledged, errors
        finally:
            over.set()
        done.result()


@long
def test_a_plan_says_that_the_list_of_tables_is_outdated(group):
    primary, plan = group.primary(), ("switchover", "run", GROUP, "--to", group.standbys()[0].name, "--dry-run")
    group.only_on("mariadb", "no lock holds up MySQL's list")
    with primary.admin() as lock:
        lock.cursor().execute("LOCK TABLES mysql.event WRITE")
        primary.sql("CREATE TABLE app.unseen (n INT) ENGINE = MyISAM")
        says(group, "rows of tables that are not InnoDB, if there are any", *plan)
    primary.sql("DROP TABLE app.unseen")
    wait_for(lambda: "loss: none" in said(group, *plan), "the next scan, after a pause for the slow one", WHOLE_S, every_s=0.5)


@long
@pytest.mark.parametrize("statement, skips",
                         [("FLUSH PRIVILEGES", False), ("FLUSH PRIVILEGES", True), ("INSERT INTO app.orders VALUES ('late', 0)", False)])
def test_only_a_change_of_data_after_its_handover_costs_the_former_primary_a_copy(group, statement, skips):
    """skips: the other standby reports late, as a distant one does, so the switchover leaves out a generation."""
    def run():
        with contextlib.suppress(AssertionError):  # it waits for a standby until its session is ended
            old.force(statement)
    old, (new, other) = group.primary(), group.standbys()
    if not old.mariadb and "INSERT" in statement:
        pytest.skip("super_read_only stops every account")
    pid, before, generation = old.pid(), len(old.agent.log_text()), old.value(NEWEST)
    with switching_over(group, old, new, other if skips else None):
        wait_for(lambda: f'"state":"PROMOTING","primary":"{new.name}"' in old.agent.log_text()[before:], "the successor is chosen")
    wait_for(lambda: f'"state":"ACTIVE","primary":"{new.name}"' in old.agent.log_text()[before:], "its agent knows the successor")
    assert not skips or new.value(NEWEST) == generation + 2
    with concurrent.futures.ThreadPoolExecutor(1) as pool, frozen(old.agent):
        wait_for(lambda: other.replica().get("Master_Host") == new.address, "the other standby has left")
        done = pool.submit(run)
        wait_for(lambda: done.done() or old.value("SELECT 1 FROM information_schema.PROCESSLIST WHERE STATE LIKE '%%emi-sync ACK%%'"), "it is logged")
    group.wait_whole()
    replicates(group)
    group.wait_same_rows()
    assert (old.pid() == pid) == ("FLUSH" in statement), old.agent.log_text()


def test_maintenance_statements_on_every_member_cost_no_standby(group, writer):
    with no_restart(group):
        for host in group.hosts:
            with host.admin() as admin:
                if host.mariadb and host is group.standbys()[0]:  # as if its applier were about to commit others
                    admin.cursor().execute("SET gtid_seq_no = CAST(SUBSTRING_INDEX(@@gtid_slave_pos, '-', -1) AS UNSIGNED) + 1000")
                admin.cursor().execute("FLUSH PRIVILEGES")
            host.sql("FLUSH BINARY LOGS")
            host.force("OPTIMIZE TABLE app.orders" if host.mariadb else "FLUSH SLOW LOGS")
        wait_for(lambda: all(len(host.sql("SHOW BINARY LOGS")) == 1 for host in group.standbys()), "their GTIDs are gone", every_s=0.2)
        replicates(group)
        move(group, "switchover", "--to", group.standbys()[0].name)


def test_dropped_tables_and_altered_accounts_are_repaired(group):
    primary, (first, second) = group.primary(), group.standbys()
    forks = "SELECT GROUP_CONCAT(generation, ' ', parent, ' ', began ORDER BY generation) FROM gtm.generation"
    before = primary.value(forks)
    with no_restart(group):
        primary.sql("DROP DATABASE gtm")
        wait_for(lambda: primary.value("SELECT COUNT(*) FROM information_schema.TABLES WHERE TABLE_SCHEMA = 'gtm'") == 3 and
                 primary.value(forks) == before, "the tables are back", every_s=0.2)
        for text in (f"ALTER USER `gtm_voter_{first.name}` PASSWORD EXPIRE", f"REVOKE REPLICATION SLAVE ON *.* FROM `gtm_voter_{second.name}`",
                     "ALTER USER gtm_replication IDENTIFIED BY 'other' ACCOUNT LOCK", f"DROP USER `gtm_voter_{first.name}`"):
            primary.sql(text)
            for stream, in primary.sql("SELECT ID FROM information_schema.PROCESSLIST WHERE COMMAND LIKE 'Binlog Dump%'"):
                primary.value(f"KILL {stream}")
            replicates(group)


@long
def test_a_former_primary_refuses_privileged_writes_and_keeps_those_of_a_maintenance(group):
    old = group.primary()
    group.only_on("mariadb", "super_read_only stops every account")
    tails = next(old.agent.config.parent.rglob("log_bin_index")).with_name("tails")
    other_volume = "/var/tmp" if tails.is_relative_to("/dev/shm") else "/dev/shm"  # so the logs are copied instead of linked
    with privileged_account(group), tempfile.TemporaryDirectory(dir=other_volume) as folder, contextlib.ExitStack() as stack:
        old.kill_host()
        move(group, "failover")
        group.heal()
        replicates(group)
        give(pathlib.Path(folder))
        shutil.rmtree(tails, ignore_errors=True)
        tails.symlink_to(folder)
        stack.callback(tails.unlink)
        assert group.ctl("replication", "maintenance", GROUP, old.name, "on", "--yes").code == 0
        with stubborn_client(lambda: connect(old.address, user="mighty")) as (remote, errors), stubborn_client(old.admin) as (local, _):
            wait_for(lambda: READ_ONLY_SERVER in errors and local, "only a local administrator can write")
        assert group.ctl("replication", "maintenance", GROUP, old.name, "off", "--yes").code == 0
        says(group, "discards its errant transactions", "replication", "rebuild", GROUP, old.name, "--dry-run")
        rebuild(group, old)
        kept = b"".join(log.read_bytes() for log in pathlib.Path(folder).glob("*/*"))
        assert not remote and not [name for name in local if name.encode() not in kept]
        replicates(group)


@long
def test_a_privileged_application_cannot_write_on_a_standby_whose_accounts_are_repaired(group):
    primary, standby = group.primary(), group.standbys()[0]
    group.only_on("mysql", "it has no super_read_only")
    with privileged_account(group), no_restart(group), stubborn_client(
            lambda: connect(standby.address, user="mighty", init_command="SET SESSION TRANSACTION READ WRITE")) as (acknowledged, errors):
        wait_for(lambda: READ_ONLY_SERVER in errors, "its writes are refused")
        for _ in range(3):
            with frozen(standby.agent):
                primary.sql("ALTER USER gtm_replication ACCOUNT LOCK")
                wait_for(lambda: standby.value(ACCOUNT_LOCKED) == "Y", "the account is locked")
            wait_repaired(group)
            assert not acknowledged
    replicates(group)


@long
def test_an_agent_that_dies_while_it_refuses_logins_gets_its_standby_back(group):
    primary, standby = group.primary(), group.standbys()[0]
    group.only_on("mysql", "it has no super_read_only")
    primary.sql("GRANT BACKUP_ADMIN ON *.* TO app")
    with privileged_account(group), connect(standby.address) as backup, connect(standby.address):
        cursor = backup.cursor()
        with frozen(standby.agent):
            primary.sql("ALTER USER gtm_replication ACCOUNT LOCK")
            wait_for(lambda: standby.value(ACCOUNT_LOCKED) == "Y", "the account is locked")
            cursor.execute("LOCK INSTANCE FOR BACKUP")  # each try of the repair waits a second for it
        wait_for(lambda: cursor.execute("SELECT 1 WHERE @@max_connections = 1"), "logins are refused")
        standby.agent.kill()
        cursor.execute("UNLOCK INSTANCE")
        standby.agent.start()
        wait_repaired(group)
    primary.sql("REVOKE BACKUP_ADMIN ON *.* FROM app")
    replicates(group)


@long
@pytest.mark.parametrize("then", ["nothing", "restarted", "the other is silent"])
def test_a_flush_during_an_outage_keeps_the_log_that_the_other_standby_needs(group, then):
    old, (ahead, behind) = group.primary(), group.standbys()
    with frozen(behind.agent):
        behind.sql("STOP REPLICA IO_THREAD")
        name = write(old)
        old.kill_host()
    wait_for(lambda: (row := ahead.replica())["Read_Master_Log_Pos"] == row["Exec_Master_Log_Pos"], "all is applied")
    first_log = ahead.sql("SHOW BINLOG EVENTS LIMIT 2")
    if then == "the other is silent":
        behind.agent.kill()
        group.wait(lambda g: g["members"][behind.name]["agent"] != "heard", "its report is outdated")
    ahead.sql("FLUSH PRIVILEGES")
    if then != "nothing":
        ahead.kill_host()
        before = len(ahead.agent.log_text())
        ahead.start_host()
        wait_for(lambda: '"action":"follow","ms"' in ahead.agent.log_text()[before:], "it has read its relay log", WHOLE_S)
        assert ahead.sql("SHOW BINLOG EVENTS LIMIT 2") == first_log
    if then == "the other is silent":
        behind.agent.start()
    move(group, "failover", "--to", ahead.name)
    later = write(ahead)
    wait_for(lambda: behind.value(COUNT, name) and behind.value(COUNT, later), "the other standby has caught up")


@long
def test_a_standby_that_needs_a_binary_log_that_was_reset_is_rebuilt_as_advised(group):
    old, (ahead, behind) = group.primary(), group.standbys()
    group.only_on("mariadb", "the rules are the same, and MariaDB's copy is the one that needs a voter")
    with frozen(ahead.agent, behind.agent):
        behind.sql("STOP REPLICA IO_THREAD")
        names = [write(old)]
        wait_for(lambda: ahead.value(COUNT, names[0]), "it has applied the row")
        ahead.sql("FLUSH PRIVILEGES")
        names.append(write(old))
        old.kill_host()
    wait_for(lambda: group.ctl("failover", "run", GROUP, "--to", ahead.name, "--yes", "--no-wait").code == 0, "a failover begins", every_s=0.3)
    wait_trouble(group, behind, "when_no_voter: continue")
    group.apply(MANUAL, more="    sync: {when_no_voter: continue}\n")
    names.append(write(ahead))
    rebuild(group, behind)
    wait_for(lambda: all(behind.value(COUNT, name) for name in names), "it has all rows")
    group.apply(MANUAL)


@long
def test_an_older_dump_is_loaded_after_a_switchover(group):
    old, (new, other) = group.primary(), group.standbys()
    dump = old.dir / "dump.sql"
    old.tool("mariadb-dump", "--single-transaction", f"--result-file={dump}", *(["--all-databases"] if old.mariadb else ["-B", "app", "gtm"]))
    move(group, "switchover", "--to", new.name)
    group.wait_whole()
    generation = new.value(NEWEST)

    def is_back():
        with contextlib.suppress(pymysql.ProgrammingError):  # the repair drops the table first
            return all(host.value(NEWEST) == generation for host in group.hosts)
        return False
    with no_restart(group):
        new.tool("mysql", stdin=dump.read_text(errors="replace"))
        replicates(group)
        wait_for(is_back, "the generation is back", every_s=0.2)
    other.kill()
    replicates(group)


@long
def test_an_older_dump_is_loaded_before_any_standby_has_seen_the_new_generation(group):
    """The standby whose agent was frozen may need a copy. If the former primary needed one too, writes would stop."""
    old, (new, other) = group.primary(), group.standbys()
    dump, before, pid = old.dir / "dump.sql", len(old.agent.log_text()), old.pid()
    old.tool("mariadb-dump", "--single-transaction", f"--result-file={dump}", "-B", "gtm")
    with switching_over(group, old, new, other):
        wait_for(lambda: f'"state":"ACTIVE","primary":"{new.name}"' in old.agent.log_text()[before:], "its agent knows the successor")
        generation = new.value(NEWEST)
        new.tool("mysql", stdin=dump.read_text(errors="replace"))
    group.wait(lambda g: all(member["timeline"] == generation for member in g["members"].values()), "every agent has seen the new generation")
    group.wait_whole()
    replicates(group)
    assert old.pid() == pid


@long
def test_a_copy_that_streams_in_a_voters_place_voids_the_promise(group):
    primary, voter = group.primary(), group.standbys()[0]
    with contextlib.closing(Host("copy", "us-east", address(39), [], "", flavour=group.flavour)) as copy:
        voter.kill_host()
        as_owner("cp", "-a", voter.data, copy.data)
        (copy.data / "auto.cnf").unlink(missing_ok=True)
        group.heal()
        copy.start(f"--{copy.semi_sync('slave_enabled')}=ON")
        assert wait_finding(group, primary, "semi_sync_clients")["verdict"] == "blocks"
    wait_for(lambda: "semi_sync_clients" not in findings(group), "the finding goes")


@long
@pytest.mark.parametrize("lock, count", [("LOCK TABLES app.orders READ", 1), ("FLUSH TABLES WITH READ LOCK", 2)])
def test_locks_on_standbys_do_not_keep_the_new_primary_from_committing(group, lock, count):
    old, locked = group.primary(), group.standbys()[:count]
    with contextlib.ExitStack() as stack:
        for host in locked:
            stack.enter_context(contextlib.closing(host.admin())).cursor().execute(lock)
        name = write(old)
        assert "waits for a lock" in wait_finding(group, locked[0], "backlog")["found"]
        old.kill_host()
        move(group, "failover")
        write(group.primary(but=old))
        assert group.primary().value(COUNT, name)


@long
def test_a_locked_standby_that_was_made_writable_is_not_taken_for_a_primary(group):
    old, (locked, new) = group.primary(), group.standbys()
    pid = locked.pid()
    with contextlib.closing(locked.admin()) as con:
        with frozen(locked.agent):
            locked.force("SET GLOBAL read_only = OFF")
            con.cursor().execute("LOCK TABLES app.orders WRITE")
        write(old)
        wait_trouble(group, locked, "read_only")
        old.kill_host()
        move(group, "failover", "--to", new.name)
        write(new)
    assert locked.pid() == pid


@long
def test_a_flush_during_a_backup_of_a_standby_holds_up_no_failover(group):
    old, host = group.primary(), group.standbys()[0]
    group.only_on("mariadb", "only MariaDB's agent takes the backup lock")
    with contextlib.closing(host.admin()) as backup:
        backup.cursor().execute("BACKUP STAGE START")
        backup.cursor().execute("BACKUP STAGE BLOCK_DDL")
        old.kill_host()
        host.sql("FLUSH SLOW LOGS")
        host.force("ANALYZE TABLE app.orders")
        wait_trouble(group, host, "BACKUP STAGE START")
        move(group, "failover")
        write(group.primary(but=old))


@long
def test_a_switchover_waits_for_a_large_commit(group):
    """The lock holds read_only up, so that the commit can begin within the handover. MariaDB's standbys need 15 s to receive it."""
    old, new = group.primary(), group.standbys()[0]
    rows = 1500 if old.mariadb else 12000
    old.sql("CREATE TABLE app.large (id SERIAL, b BLOB)")
    closes = "SELECT 1 FROM information_schema.PROCESSLIST WHERE INFO LIKE 'SET%read_only = ON%'"
    with no_restart(group), old.admin(read_timeout=WHOLE_S) as con, old.admin() as lock, concurrent.futures.ThreadPoolExecutor(1) as pool:
        if old.mariadb:
            new.sql("SET GLOBAL read_binlog_speed_limit = 800")
        con.begin()
        con.cursor().execute("INSERT INTO app.large (b) VALUES " + ",".join(["(REPEAT('x', 8000))"] * rows))
        lock.cursor().execute("LOCK TABLES app.orders WRITE")
        moved = pool.submit(move, group, "switchover", "--to", new.name)
        wait_for(lambda: con.cursor().execute(closes), "the primary stops", WHOLE_S, every_s=0.01)
        with contextlib.suppress(pymysql.OperationalError):  # its session may end before the answer
            con.commit()
        moved.result()
    if old.mariadb:
        new.sql("SET GLOBAL read_binlog_speed_limit = 0")
    assert new.value("SELECT COUNT(*) FROM app.large") == rows
    new.sql("DROP TABLE app.large")


@long
def test_a_long_statement_on_a_standby_does_not_keep_the_new_primary_from_committing(group, writer):
    """It holds no lock that could be ended. Several commits wait meanwhile, which blocks some statements on the new primary."""
    old, (slow, quick) = group.primary(), group.standbys()
    usual = slow.value("SELECT @@global.connect_timeout")
    slow.sql("SET GLOBAL connect_timeout = 77")
    with group.writer(), group.writer():
        sleep = "0 * SLEEP(600 * (@@global.connect_timeout = 77))"  # an interrupted SLEEP can return 1
        old.tool("mysql", "-e", f"SET binlog_format = STATEMENT; INSERT INTO app.orders VALUES ('slow', {sleep})")
        wait_for(lambda: slow.value("SELECT ID FROM information_schema.PROCESSLIST WHERE STATE = 'User sleep'"), "its applier is busy")
        slow.sql("SET GLOBAL connect_timeout = %s", usual)
        with contextlib.closing(old.admin()) as lock:  # the failover would rightly wait for a write that only the slow one has
            lock.cursor().execute("FLUSH TABLES WITH READ LOCK")
            position = "SELECT @@gtid_binlog_pos" if old.mariadb else "SELECT @@gtid_executed"
            wait_for(lambda: quick.value(position) == old.value(position), "the other standby has every write")
            old.kill_host()
        move(group, "failover", "--to", quick.name)
        writer.wait(quick.address)


@long
def test_a_primary_from_a_snapshot_stays_closed_although_no_report_shows_it(group):
    old, standbys = group.primary(), group.standbys()
    old.agent.kill()
    with frozen(*(host.agent for host in standbys)):
        with frozen(old):
            as_owner("cp", "-a", old.data, old.dir / "snapshot")
        name = write(old)
        old.kill()
        shutil.rmtree(old.data)
        (old.dir / "snapshot").rename(old.data)
        old.start_host()
        wait_trouble(group, old, "until it has heard")
    wait_trouble(group, old, "it holds less than")
    assert old.role() == "standby"
    move(group, "failover")
    assert group.wait_whole().value(COUNT, name)
    group.wait_same_rows()


@long
def test_a_primary_that_runs_on_from_a_snapshot_acknowledges_nothing(group):
    """No test can restore memory. The server is opened behind its agent's back instead."""
    old, standbys = group.primary(), group.standbys()
    old.agent.kill()
    with frozen(old):
        as_owner("cp", "-a", old.data, old.dir / "snapshot")
    names = [write(old) for _ in range(5)]
    old.kill()
    shutil.rmtree(old.data)
    (old.dir / "snapshot").rename(old.data)
    old.start().force("SET GLOBAL read_only = OFF")
    with connect(old.address, timeout_s=5) as client, pytest.raises(pymysql.OperationalError, match="timed out"):
        for host in standbys:
            wait_for(lambda: "fatal error 1236" in host.replica()["Last_IO_Error"], f"{host} is refused", shown=host.replica)
        client.cursor().execute(INSERT, "after")
    old.agent.start()
    move(group, "failover")
    assert all(group.heal().value(COUNT, name) for name in names)


@long
def test_a_standby_from_a_snapshot_does_not_vouch_for_its_lost_relay_log(group):
    primary, (voter, other) = group.primary(), group.standbys()
    other.sql("STOP REPLICA IO_THREAD")
    voter.sql("STOP REPLICA SQL_THREAD")
    with frozen(voter):
        as_owner("cp", "-a", voter.data, voter.dir / "copy")
    name = write(primary)
    wait_voters(group, [voter])  # which takes several reports
    voter.kill_host()
    primary.kill_host()
    shutil.rmtree(voter.data)
    (voter.dir / "copy").rename(voter.data)
    voter.start_host()
    says(group, "may hold less than it acknowledged", "failover", "run", GROUP, "--dry-run")
    other.sql("START REPLICA")
    assert group.heal().value(COUNT, name)


@long
def test_an_operator_gets_a_writer_and_then_copies_when_every_standby_is_errant(group):
    old, (chosen, other) = group.primary(), group.standbys()
    with frozen(chosen.agent, other.agent):
        for host in (chosen, other):
            if not host.mariadb:
                host.sql("SET GLOBAL super_read_only = OFF")
            write_errant(host)
    for host in (chosen, other):
        wait_trouble(group, host, "1 errant transaction")
    name = write(old)
    old.agent.kill()  # no more heartbeats
    wait_for(lambda: {host.replica()["Read_Master_Log_Pos"] for host in (chosen, other)} == {old.sql("SHOW BINARY LOGS")[-1][1]}, "both have all")
    old.kill()
    says(group, "--to and --accept-loss", "failover", "run", GROUP, "--dry-run")
    move(group, "failover", "--to", chosen.name, "--accept-loss")
    assert chosen.value(COUNT, name) and chosen.value(COUNT, write(chosen))
    old.start_host()
    wait_voters(group, [old])
    rebuild(group, other)
    if old.mariadb:
        wait_trouble(group, old, f"the errant transactions with which {chosen.name} was promoted")
        rebuild(group, old)
    group.wait_same_rows()


@long
def test_two_errant_standbys_are_rebuilt_as_advised(group):
    standbys = group.standbys()
    group.only_on("mariadb", "the rules are the same, and MariaDB's copy is the one that needs a voter")
    for host in standbys:
        write_errant(host)
        wait_trouble(group, host, "replication rebuild")
    for host in reversed(standbys):
        rebuild(group, host)
    group.wait_same_rows()


@long
def test_a_standby_that_skipped_writes_under_the_primarys_server_id_is_no_target(group):
    primary, host = group.primary(), group.standbys()[0]
    own = host.value("SELECT @@global.server_id")
    host.sql("SET GLOBAL server_id = %s", primary.value("SELECT @@global.server_id"))
    if "MariaDB" in host.value("SELECT VERSION()"):  # it skips nothing, and must stay whole
        replicates(group)
        host.sql("SET GLOBAL server_id = %s", own)
        return
    name = write(primary)
    wait_finding(group, host, "incomplete")
    assert not host.value(COUNT, name)
    host.sql("SET GLOBAL server_id = %s", own)
    assert group.ctl("switchover", "run", GROUP, "--to", host.name, "--dry-run").code == 5
    rebuild(group, host)
    wait_for(lambda: host.value(COUNT, name) and "incomplete" not in findings(group, host), "the copy is complete", WHOLE_S, every_s=0.2)


@long
@pytest.mark.parametrize("gives_up", [False, True])
def test_start_replica_skips_nothing_of_a_relay_log_that_is_being_recovered(group, gives_up):
    group.only_on("mariadb", "MySQL recovers its relay log by itself")
    primary, (host, other) = group.primary(), group.standbys()
    other.kill_host()  # so the primary does not lock the first one's account
    wait_voters(group, [host])
    host.force("SET STATEMENT sql_log_bin = 0 FOR INSERT INTO app.orders VALUES ('twice', 0)")
    primary.sql("INSERT INTO app.orders VALUES ('twice', 0), ('once', 0)")
    wait_trouble(group, host, "its applier has stopped")
    host.stop()
    wait_for(lambda: host.replica().get("Using_Gtid") == "No", "the agent applies the relay log", WHOLE_S)
    with frozen(host.agent):
        host.sql("START REPLICA")
        wait_for(lambda: host.replica()["Last_IO_Errno"] or host.replica()["Slave_IO_Running"] == "Yes", "the receiver has tried to log in")
    wait_for(lambda: host.replica()["Slave_IO_Running"] == "No" or host.replica()["Using_Gtid"] != "No", "the agent has stopped it")
    with frozen(host.agent):
        host.sql("STOP REPLICA")
        host.sql("RESET REPLICA ALL" if gives_up else "DO 0")
    host.force("SET STATEMENT sql_log_bin = 0 FOR DELETE FROM app.orders WHERE writer = 'twice'")
    wait_for(lambda: host.replica().get("Using_Gtid") == "Slave_Pos" and host.replica()["Slave_IO_Running"] == "Yes", "it follows again")
    host.sql("START REPLICA")
    group.heal()
    group.wait_same_rows()
    primary.sql("DELETE FROM app.orders WHERE writer IN ('once', 'twice')")
    group.wait_same_rows()


@long
@pytest.mark.parametrize("statement", ["SET GLOBAL read_only = OFF", "FLUSH SLOW LOGS"])
def test_a_standby_is_repaired_although_its_applier_has_half_a_transaction(group, statement):
    primary, host = group.primary(), group.standbys()[0]
    primary.sql("CREATE TABLE app.large (n SERIAL, line TEXT)")
    replicates(group)
    numbers = "(" + " UNION ".join(f"SELECT {n}" for n in range(100)) + ")"
    with host.admin() as admin, concurrent.futures.ThreadPoolExecutor(1) as pool:
        before = host.replica()["Read_Master_Log_Pos"]
        pool.submit(primary.sql, f"INSERT INTO app.large (line) SELECT REPEAT('x', 2000) FROM {numbers} a, {numbers} b")
        wait_for(lambda: host.replica()["Read_Master_Log_Pos"] > before + 100000, "a part has arrived", every_s=0.005)
        admin.cursor().execute("STOP REPLICA IO_THREAD")
    host.force(statement)
    if "FLUSH" in statement and not host.mariadb:
        wait_for(lambda: not host.value("SELECT GTID_SUBTRACT(@@global.gtid_executed, %s)", primary.value("SELECT @@global.gtid_executed")),
                 "its GTID is gone", every_s=0.2)
    wait_for(lambda: host.role() == "standby", "it is read-only again")
    host.value("START REPLICA")
    wait_for(lambda: host.value("SELECT COUNT(*) FROM app.large") == 10000, "it has the whole transaction", WHOLE_S, every_s=0.3)
    primary.sql("DROP TABLE app.large")


@long
def test_a_standby_that_ran_with_a_filter_is_no_target(group):
    primary, host = group.primary(), group.standbys()[0]

    def ignore(table):
        host.sql("STOP REPLICA")
        host.sql(f"SET GLOBAL replicate_ignore_table = '{table}'" if host.mariadb else
                 f"CHANGE REPLICATION FILTER REPLICATE_IGNORE_TABLE = ({table})")
        host.sql("START REPLICA")
    ignore("app.orders")
    name = write(primary)
    wait_finding(group, host, "incomplete")
    ignore("")
    wait_for(lambda: "replication_settings" not in findings(group, host), "the filter is gone")
    assert group.ctl("switchover", "run", GROUP, "--to", host.name, "--dry-run").code == 5
    rebuild(group, host)
    wait_for(lambda: host.value(COUNT, name) and "incomplete" not in findings(group, host), "the copy is complete", WHOLE_S, every_s=0.2)


@long
def test_a_deleted_gtid_domain_costs_no_primary_and_hides_no_write(group):
    group.only_on("mariadb", "MySQL has no domains")
    primary, host = group.primary(), group.standbys()[0]
    pid = primary.pid()
    with primary.admin() as admin:
        for statement in ("SET gtid_domain_id = 7", "SET gtid_seq_no = 100000", "CREATE DATABASE imported", "FLUSH BINARY LOGS"):
            admin.cursor().execute(statement)
    group.wait(lambda g: all(int(m["position"]) > 100000 for m in g["members"].values()), "all have reported that domain")
    newest = primary.sql("SHOW MASTER STATUS")[0][0]
    wait_for(lambda: primary.sql("PURGE BINARY LOGS TO %s", newest) or len(primary.sql("SHOW BINARY LOGS")) == 1, "its log is purged")
    primary.sql("FLUSH BINARY LOGS DELETE_DOMAIN_ID = (7)")
    wait_for(lambda: ",7-" in (primary.value("SELECT @@gtid_slave_pos") or ""), "the domain counts again")
    replicates(group)
    assert primary.pid() == pid and ",7-" not in primary.value("SELECT @@gtid_binlog_pos")

    with frozen(host.agent):
        host.sql("STOP REPLICA")
        host.force(f"SET GLOBAL gtid_slave_pos = '{host.value('SELECT @@gtid_slave_pos').split(',')[0]}'")
        host.sql("START REPLICA")
    wait_trouble(group, host, "lacks a GTID domain")
    rebuild(group, host)
    group.wait_whole()
    group.run("switchover", "--to", host.name)
    group.wait_whole()
    replicates(group)
