# SPDX-License-Identifier: Apache-2.0
"""How a member comes back, unattended: it follows, is rewound, or is rebuilt. What is not the group's is never touched."""
import pathlib
import shutil

from group_harness import GROUP, MANUAL, READER, Writer, gtm_group
from group_layout import STRAY, diverge
from group_restores import broken_waldump
from group_world import fixture_group, fixture_writer, frozen, refused, shared_world, wait_named  # noqa: F401
from harness import wait_for
from lengths import long

fixture_shared = shared_world(gtm_group, failover=MANUAL)


def watch(host):
    """Returns what tells by its files how the member has come back: a rewind copies all but the tables that nobody has changed."""
    files = host.data / "global" / "pg_filenode.map", host.data / host.value("SELECT pg_relation_filepath('pg_am')")
    before = [f.stat().st_ctime_ns for f in files]
    return lambda: ("followed", "rewound", "rebuilt")[sum(f.stat().st_ctime_ns != b for f, b in zip(files, before))]


def no_strays(group):
    return not any(h.sql("SELECT n FROM orders WHERE writer = 'stray'") for h in group.hosts)


def test_cleanly_stopped_primary_just_follows(group, writer):
    how = watch(group.primary())
    group.run("switchover")
    group.wait_whole()
    assert how() == "followed"


@long
def test_standby_that_missed_a_move_just_follows(group, writer):
    new, late = group.standbys()
    how = watch(late)
    late.agent.stop()
    group.run("switchover", "--to", new.name)
    ack = writer.wait(new.address)
    wait_for(lambda: ack not in writer.lost(late), "it has the new timeline through the old primary", every_s=0.1)
    group.heal()
    assert how() == "followed"


def test_diverged_primary_is_rewound_and_its_tail_is_kept(group, writer):
    old = group.primary()
    wait_for(lambda: old.value("SELECT timeline_id FROM pg_control_checkpoint()") == group.show()["timeline"],
             "a new primary soon has the checkpoint that pg_rewind needs", deadline_s=10)
    how = watch(old)
    diverge(group)
    group.heal()
    assert how() == "rewound" and no_strays(group)
    tail = group.show()["members"][old.name]["tail"]
    assert tail["transactions"] >= 3 and tail["bytes"] > 0 and "orders" in tail["tables"], tail
    assert any(b"stray" in f.read_bytes() for f in pathlib.Path(tail["folder"]).rglob("0*"))
    assert tail["folder"] in group.ctl("replication", "show", GROUP).out


@long
def test_no_rewind_discards_a_tail_that_pg_waldump_has_not_read(group, writer):
    old = group.primary()
    diverge(group)
    with broken_waldump(old.agent, "kill -9 $$"):
        old.start_host()
        wait_for(lambda: "pg_waldump failed" in group.ctl("problems").out, "the agent says why it does not rewind", every_s=0.2)
    group.heal()
    assert no_strays(group) and group.show()["members"][old.name]["tail"]["transactions"] >= 3


def test_deposed_primary_started_by_hand_acknowledges_nothing(group, writer):
    old = group.primary()
    diverge(group)
    old.start()
    with Writer([old.address], timeout_s=0.5, retry_s=0.05) as stale:
        wait_for(lambda: stale.unknown or stale.acks or old.role() == "standby", "a client tries it")
        group.heal()
    assert not stale.acks and no_strays(group)


def test_half_rewound_folder_is_rebuilt_not_started(group, writer):
    old = group.primary()
    how = watch(old)
    diverge(group)
    old.start_host()
    mark = wait_for(lambda: next(old.agent.state.glob("*/torn"), None), "the rewind has begun", every_s=0.002)
    old.kill_host()
    mark.write_text("copying\n")  # it may not have written yet; this is the mark of the last release
    group.heal()
    assert how() == "rebuilt" and no_strays(group)


@long
def test_standby_promoted_by_hand_acknowledges_nothing_and_is_rebuilt(group, writer):
    primary, twin = group.primary(), group.standbys()[0]
    how = watch(twin)
    with frozen(twin.agent):
        twin.sql("SELECT pg_promote()")
        twin.sql(STRAY)
        with Writer([twin.address], timeout_s=0.5) as misled:
            wait_for(lambda: misled.unknown or misled.acks, "a client tries it")
    assert not misled.acks
    assert group.wait_whole() is primary
    assert how() == "rebuilt" and no_strays(group)


@long
def test_standby_that_follows_a_standby_is_turned_to_the_primary(group, writer):
    primary, (first, second) = group.primary(), group.standbys()
    with frozen(second.agent):
        second.sql("ALTER SYSTEM SET primary_conninfo = %s", f"host={first.address} port={first.port} user=copier")
        second.sql("SELECT pg_reload_conf()")
        wait_for(lambda: second.value("SELECT sender_host FROM pg_stat_wal_receiver") == first.address, "it is a cascade")
    wait_for(lambda: second.value("SELECT sender_host FROM pg_stat_wal_receiver") == primary.address, "it follows the primary")


def test_foreign_database_is_left_untouched(group, writer):
    host, other = group.standbys()

    def untouched():
        return host.pid(), {f.name: f.read_bytes() for f in host.data.glob("*.*") if f.suffix != ".pid"}, host.sql("TABLE pg_roles")
    host.agent.stop()
    host.stop()
    own = host.data.rename(host.dir / "own")
    try:
        host.create(foreign=True).start()
        before = untouched()
        host.agent.start()
        group.wait(lambda g: "system id" in (g["members"][host.name]["trouble"] or ""), "it is named as a stranger")
        refused(group, 5, host.name, "switchover", "run", GROUP, "--to", host.name, "--yes")
        wait_named(group, [other], READER)
        assert host.name in group.ctl("problems").out
        assert untouched() == before
    finally:
        host.agent.stop()
        host.stop()
        shutil.rmtree(host.data)
        own.rename(host.data)


@long
def test_member_that_returns_as_a_database_of_its_own_is_left_alone(group):
    host = group.standbys()[0]
    group.world.apply("".join(line for line in group.intent(MANUAL).splitlines(True) if f"name: {host.name}," not in line))
    wait_for(lambda: "no such member" in host.agent.log_text(), "it has left")
    host.sql("SELECT pg_promote()")
    pid = host.pid()
    group.apply(MANUAL)
    group.wait(lambda g: "primary of its own" in (g["members"].get(host.name, {}).get("trouble") or ""), "it is named")
    assert host.pid() == pid and "SecondPrimary" in group.ctl("problems").out
    host.stop()
    host.data.rename(host.dir / "its own")
