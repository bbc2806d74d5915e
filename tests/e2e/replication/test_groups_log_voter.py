# SPDX-License-Identifier: Apache-2.0
"""A log voter (`holds: log`) beside two real PostgreSQL servers."""
import shutil
import signal
import socket
import subprocess

import pytest

from group_harness import GROUP, MANUAL, READER, WHOLE_S, check_writers
from group_layout import STRAY
from group_log_voter import VOTER, group_with_log_voter, on_small_disk
from group_servers import PG_BIN, send
from group_snapshots import FILLER, acknowledges_nothing, snapshot
from group_world import configured, frozen, says, shared_world, wait_named
from harness import wait_for
from lengths import long

# With segments of 1 MB, this record spans two or three files of the voter.
BIG_RECORD = "SELECT pg_logical_emit_message(true, '', repeat('x', 1500000))"
HAS_SEGMENT = "SELECT count(*) FROM pg_ls_waldir() WHERE name = pg_walfile_name('0/1'::pg_lsn + %s)"

fixture_shared = shared_world(group_with_log_voter)


@pytest.fixture
def group(shared):
    shared.mend()
    return shared


def leave_behind(primary, standby, writer):
    """Only the log voter gets what is written from now on, until the primary is killed."""
    send([primary.value("SELECT pid FROM pg_stat_replication WHERE application_name = %s", standby.name)], signal.SIGSTOP)
    primary.sql(BIG_RECORD)
    writer.wait()
    writer.wait()
    assert writer.lost(standby)


def fill(primary, megabytes):
    for _ in range(megabytes):
        primary.sql("SELECT pg_logical_emit_message(true, '', 'x'); SELECT pg_switch_wal()")


def files(group):
    return sorted(group.voter.data.glob("*.wal"))


def test_a_failover_fetches_the_writes_that_only_the_log_voter_has(group):
    old, standby = group.primary(), group.standby()
    shown = group.show()["members"][VOTER]
    assert (shown["holds"], shown["max_log_bytes"], shown["client_rules"]) == ("log", 64 << 20, None)
    wait_named(group, [standby], READER)
    for kind, *flags in (["switchover"], ["failover", "--force", "--accept-loss"]):
        refused = group.ctl(kind, "run", GROUP, "--to", VOTER, "--yes", *flags)
        assert refused.code and "holds only the WAL" in " ".join((refused.out + refused.err).split())
    with group.writer() as writer, socket.create_connection((group.voter.address, group.voter.port)):  # one that says nothing
        standby.agent.signal(signal.SIGSTOP)  # after 1.2 s its WAL keeper would get the writes
        leave_behind(old, standby, writer)
        old.kill_host()
        standby.agent.signal(signal.SIGCONT)
        writer.wait(standby.address)  # so the log voter has followed the new timeline
        check_writers(standby, writer)
    assert group.primary() is standby
    assert "a standby fetches WAL from the log voter" in group.voter.agent.log_text()
    assert "catchup" in group.ctl("operation", "show", group.operations()[0]["id"]).out


@long
def test_a_former_primary_fetches_across_a_fork_from_a_voter_that_was_restarted(group):
    first, second = group.primary(), group.standby()
    with group.writer() as writer:
        group.run("switchover", "--to", second.name)
        group.wait_whole()
        group.run("switchover", "--to", first.name, "--no-wait")
        writer.wait(first.address)
        second.kill_host()
        first.sql(BIG_RECORD)
        group.wait_voters(group.voter)
        says(group, "no standby could take over", "problems")
        writer.wait()
        group.voter.agent.kill()
        first.kill_host()
        with open(files(group)[-1], "ab") as last:  # as after a power cut in the middle of a write
            last.write(b"\x55" * 100)
        group.voter.agent.start()
        second.start_host()
        writer.wait(second.address)
        check_writers(second, writer)


@long
def test_it_deletes_only_what_all_have_and_leaves_at_its_limit(group):
    primary, standby = group.primary(), group.standby()
    fill(primary, 10)
    wait_for(lambda: len(files(group)) <= 3, "the voter has deleted old WAL")
    standby.agent.stop()  # its server goes on confirming commits, but nobody reports what it holds
    with group.writer() as writer:
        fill(primary, 40)
        says(group, "more than half of max_log_mib", "problems")
        fill(primary, 30)
        group.wait_voters(standby)
        trouble = group.show()["members"][VOTER]["trouble"]
        assert "has reached max_log_mib" in trouble and standby.name in trouble
        assert 60 << 20 < sum(f.stat().st_size for f in files(group)) < 66 << 20
        writer.wait()
        standby.agent.start()
        group.wait(lambda g: not g["members"][VOTER]["trouble"], "the voter has room again", deadline_s=WHOLE_S)
        group.wait_voters(standby, group.voter, deadline_s=WHOLE_S)
        check_writers(primary, writer)


@long
def test_it_leaves_while_its_disk_is_full(group):
    primary, standby = group.primary(), group.standby()
    with on_small_disk(group.voter, 192) as disk, group.writer() as writer:
        wait_for(lambda: list(disk.glob("*.wal")), "the voter has a log on the small disk")
        group.wait_voters(standby, group.voter, deadline_s=WHOLE_S)
        with pytest.raises(OSError, match="No space left"), open(disk / "lost+found", "wb", buffering=0) as filler:  # a name that it tolerates
            for _ in range(200):
                filler.write(bytes(1 << 20))
        group.wait(lambda g: "its disk is full" in (g["members"][VOTER]["trouble"] or ""), "the voter says why it has stopped")
        group.wait_voters(standby)
        writer.wait()
        (disk / "lost+found").unlink()
        group.wait(lambda g: not g["members"][VOTER]["trouble"], "the voter has room again", deadline_s=WHOLE_S)
        group.wait_voters(standby, group.voter, deadline_s=WHOLE_S)
        check_writers(primary, writer)


@long
def test_it_cuts_its_tail_and_keeps_it_after_an_accepted_loss(group, request):
    old, standby = group.primary(), group.standby()
    old.sql(BIG_RECORD)
    shutil.rmtree(group.voter.data)  # its new log begins in the middle of a segment
    wait_for(lambda: files(group), "the voter has a log again")
    group.wait_whole()
    group.apply(MANUAL)
    request.addfinalizer(group.apply)
    with group.writer() as writer:
        leave_behind(old, standby, writer)
        group.voter.agent.kill()
        old.kill_host()
        lost = len(writer.lost(standby))
        wait_for(lambda: group.ctl("failover", "run", GROUP, "--accept-loss", "--yes", "--no-wait").code == 0, "the failover begins")
        group.wait(lambda g: g["writer"] == standby.name, "the standby has taken over")
        group.voter.agent.start()
        writer.wait(standby.address)
    tail = group.wait(lambda g: g["members"][VOTER]["tail"], "the voter shows its tail")["members"][VOTER]["tail"]
    segments = sorted(group.voter.agent.state.glob("*/tail-*/0*"))
    assert tail["folder"] == str(segments[0].parent)
    dump = subprocess.run([PG_BIN / "pg_waldump", segments[0], segments[-1]], capture_output=True, text=True, check=False)
    assert dump.stdout.count("INSERT_LEAF") >= lost > 0, dump.stderr
    folder = segments[0].parent
    older = shutil.copytree(folder, folder.with_name("tail-00000001-0000000000000001"))
    (older / "summary").write_text((folder / "summary").read_text().replace(folder.name, older.name))
    for path in (older, *older.iterdir()):
        shutil.chown(path, folder.owner())
    shutil.rmtree(folder)
    group.wait(lambda g: (g["members"][VOTER]["tail"] or {}).get("folder") == str(older), "it shows the tail of an earlier loss")
    shutil.rmtree(older)
    group.wait(lambda g: not g["members"][VOTER]["tail"], "it has no tail left")


@long
@pytest.mark.parametrize("harm", ["emptied", "damaged", "left behind", "segment removed"])
def test_it_starts_again_when_its_log_is_of_no_use(group, harm):
    primary, standby = group.primary(), group.standby()
    if harm == "emptied":
        shutil.rmtree(group.voter.data)
    else:
        group.voter.agent.stop()
    if harm == "damaged":
        with open(files(group)[-1], "r+b") as last:
            last.write(b"garbage")
        group.voter.agent.start()
        group.wait(lambda g: "is damaged" in (g["members"][VOTER]["trouble"] or ""), "the voter names the file")
        shutil.rmtree(group.voter.data)
    if harm == "left behind":
        fill(primary, 70)
    if harm == "segment removed":
        primary.sql("ALTER SYSTEM SET wal_keep_size = 0")
        primary.sql("ALTER SYSTEM SET max_slot_wal_keep_size = '8MB'")
        primary.sql("SELECT pg_reload_conf()")
        fill(primary, 12)
        wait_for(lambda: primary.sql("CHECKPOINT") or not primary.value(HAS_SEGMENT, int(files(group)[-1].stem, 16)), "the primary has removed it")
        primary.sql("ALTER SYSTEM RESET wal_keep_size")
        primary.sql("ALTER SYSTEM RESET max_slot_wal_keep_size")
        primary.sql("SELECT pg_reload_conf()")
    if harm in ("left behind", "segment removed"):
        group.voter.agent.start()
    wait_for(lambda: files(group), "the voter has a log again")
    group.wait_whole()
    with group.writer() as writer:
        leave_behind(primary, standby, writer)
        primary.kill_host()
        writer.wait(standby.address)
        check_writers(standby, writer)


@long
@pytest.mark.parametrize("harm", ["emptied", "left behind"])
def test_its_new_log_begins_where_an_absent_standby_has_stopped(group, harm):
    primary, standby = group.primary(), group.standby()
    group.voter.agent.stop()
    fill(primary, 70 if harm == "left behind" else 1)
    group.wait_voters(standby, deadline_s=WHOLE_S)
    standby.kill_host()
    primary.sql(BIG_RECORD)
    if harm == "emptied":
        shutil.rmtree(group.voter.data)
    group.voter.agent.start()
    group.wait_voters(group.voter, deadline_s=WHOLE_S)
    with group.writer() as writer:
        writer.wait()
        primary.kill_host()
        standby.start_host()
        writer.wait(standby.address)
        check_writers(standby, writer)


@long
def test_remote_apply_keeps_it_from_voting(group):
    primary, standby = group.primary(), group.standby()
    primary.sql("ALTER ROLE app SET synchronous_commit = remote_apply")
    try:
        group.wait_voters(standby)
        assert "remote_apply for role app" in " ".join(group.ctl("replication", "preflight", GROUP).out.split())
        group.wait(lambda g: "gtm uses no log voter" in (g["members"][VOTER]["trouble"] or ""), "the voter says why")
    finally:
        primary.sql("ALTER ROLE app RESET synchronous_commit")


@long
def test_it_confirms_nothing_for_a_primary_that_runs_on_from_a_snapshot(group):
    old, standby = group.primary(), group.standby()
    group.order("automation", "pause", "--yes")  # or a slow restore would count as the primary's loss
    try:
        with group.writer() as writer:
            old.agent.stop()
            with snapshot(old):
                writer.wait()
            old.start().sql(FILLER)
            acknowledges_nothing(group, old, writer, standby)
    finally:
        group.order("automation", "resume", "--yes")
    old.agent.start()
    assert group.primary(but=old) is standby
    check_writers(standby, writer)
    old.kill_host()
    shutil.rmtree(old.data)
    group.heal()


@long
def test_a_former_primary_that_cannot_be_rewound_is_copied_without_an_operator(group):
    old, new = group.primary(), group.standby()
    with configured(old, "full_page_writes = off"), configured(new, "full_page_writes = off"):
        with frozen(new.agent, new, group.voter.agent):
            old.sql("SELECT pg_terminate_backend(pid, 5000) FROM pg_stat_replication")
            old.sql(STRAY)
            old.kill_host()
        assert group.primary(but=old) is new
        logged = len(old.agent.log_text())
        old.start_host()
        group.wait_whole()
    assert '"action":"rebuild","ms"' in old.agent.log_text()[logged:]
    assert old.value("SELECT count(*) FROM orders WHERE writer = 'stray'") == 0
    says(group, "LostRowsKept", "problems")
