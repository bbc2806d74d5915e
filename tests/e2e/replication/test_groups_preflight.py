# SPDX-License-Identifier: Apache-2.0
"""gtmctl replication preflight, the gate of that name, and the archive across a failover."""
import contextlib
import shutil

import pytest

from group_harness import GROUP, Group, group_cluster
from group_servers import Server, owned_folder
from group_world import configured, findings, fixture_group, long, operation, problem, problems, wait_found  # noqa: F401
from harness import address, wait_for

# As in PostgreSQL's manual, it refuses a file that is there already.
SETTINGS = """\
archive_mode = on
archive_command = 'test ! -e ../broken && test ! -e {0}/%f && cp %p {0}/%f'
max_prepared_transactions = 2
"""


@pytest.fixture(scope="module", name="shared")
def fixture_shared():
    archive = owned_folder(in_memory=True)
    try:
        with group_cluster() as world, Group(world, settings=SETTINGS.format(archive)) as group:
            group.archive = archive
            group.apply()
            ran = preflight(group)
            assert ran.code == 5 and "founded: not yet" in ran.out and "silent: pg-" in ran.out and "store/id" in ran.out, ran.out + ran.err
            group.found()
            yield group
    finally:
        shutil.rmtree(archive)


def preflight(group, *args):
    return group.ctl("replication", "preflight", GROUP, *args)


def leave_unarchived(group, primary, segments):
    """Returns their names, once the standbys have them and know of them."""
    (primary.dir / "broken").touch()
    names = [primary.sql("SELECT pg_logical_emit_message(false, '', ''), pg_walfile_name(pg_switch_wal())")[0][1] for _ in range(segments)]
    wait_for(lambda: primary.value("SELECT to_json(h) ->> 'unarchived' FROM gtm.heartbeat h"), "it keeps track of its archive", every_s=0.1)
    lsn = primary.value("SELECT pg_logical_emit_message(true, '', '')")
    for host in group.standbys():
        wait_for(lambda h=host: h.value("SELECT pg_last_wal_replay_lsn() >= %s", lsn), f"{host} has them", every_s=0.1)
    return names


def lose(group, primary):
    primary.kill_host()
    (primary.dir / "broken").unlink()
    return group.primary(but=primary)


def test_unsafe_settings_are_named_and_none_is_changed(group):
    """Also what makes a rewind fail for want of rights: patroni#3685."""
    primary, (standby, _) = group.primary(), group.standbys()
    ran = preflight(group)
    assert ran.code == 0 and "has every proof" in ran.out, ran.out
    primary.sql("ALTER ROLE copier SET synchronous_commit = off; REVOKE ALL ON FUNCTION pg_stat_file(text, bool) FROM gtm_replication")
    primary.sql("BEGIN; PREPARE TRANSACTION 'pay\x1b[2J'")
    (standby.data / "server.key").touch(0o000)
    with configured(standby, "synchronous_commit = local\nfull_page_writes = off\nwal_level = minimal"):
        found = wait_found(group, standby, "synchronous_commit", "full_page_writes", "wal_level", "unreadable")
        assert (found["wal_level"]["takes"], found["full_page_writes"]["takes"]) == ("restart", "reload")
        wait_found(group, primary, "commit_override", "prepared_transactions")
        ran = preflight(group)
        assert ran.code == 9 and "server.key" in ran.out and "needs a restart" in ran.out and "\x1b" not in ran.out
    (standby.data / "server.key").unlink()
    gate = next(g for g in group.run("switchover", "--to", standby.name, "--dry-run")["gates"] if g["name"] == "preflight")
    assert "role copier" in str(gate) and "prepared transactions pay" in str(gate)
    primary.sql("COMMIT PREPARED 'pay\x1b[2J'")
    primary.sql("ALTER ROLE copier RESET ALL")
    wait_for(lambda: primary.value("SELECT has_function_privilege('gtm_replication', 'pg_stat_file(text, bool)', 'execute')"), "its right is back",
             every_s=0.2)
    assert group.ctl("replication", "preflight", "nothing").code == 4


def test_no_hole_in_the_archive_after_a_hard_failover(group):
    """ubicloud#6279"""
    old = group.primary()
    names = leave_unarchived(group, old, 3)
    shutil.copy(old.data / "pg_wal" / names[0], group.archive)  # its last deed, of which nobody has heard
    (group.archive / names[0]).chmod(0o644)
    wanted = (old.data / "pg_wal" / names[2]).read_bytes()
    new = lose(group, old)
    old.start_host()
    problem(group, "ArchiveHole")
    assert any(n for key, n in group.world.running()[0].metrics().items() if key.startswith("gtm_group_archive_holes"))
    wait_for(lambda: new.sql("SELECT max(file), count(*) - count(tried) FROM gtm.archive_hole") == [(names[0], 0)], "the others are filled")
    assert (group.archive / names[2]).read_bytes() == wanted and (group.archive / names[1]).exists()
    assert new.value("SELECT failed_count FROM pg_stat_archiver") == 0, "the file that was there holds up no archiver"
    with configured(new, f"restore_command = 'cp {group.archive}/%f %p'"):
        wait_for(lambda: not new.sql("TABLE gtm.archive_hole"), "it has found the first in the archive", every_s=0.2)


@long
def test_archiver_fails_after_a_promotion_and_the_history_file_is_never_archived(group):
    """plugin-barman-cloud#842, cnpg#11219"""
    new = group.standbys()[0]
    (new.dir / "broken").touch()
    group.run("switchover", "--to", new.name)
    history = f"{group.show()['timeline']:08X}.history"
    problem(group, "ArchiverFails")
    assert history in findings(group, new)["archiver"]["found"]
    assert not new.sql("TABLE gtm.archive_hole"), "a switchover leaves none"
    group.wait_whole()
    names = leave_unarchived(group, new, 1)
    lose(group, new)
    wait_for(lambda: all((group.archive / name).exists() for name in (history, *names)), "they are archived", every_s=0.2)
    wait_for(lambda: "ArchiveHole" not in problems(group), "the hole is filled", every_s=0.1)


@long
def test_auto_asks_when_a_setting_of_the_lost_primary_voids_the_proof(group):
    old = group.primary()
    with configured(old, "synchronous_commit = local"):
        problem(group, "AutoNeedsApproval")
        assert preflight(group).code == 5 and "synchronous_commit" in group.show()["approval_reason"]
        old.kill_host()
    group.wait(lambda g: g["operation"], "it asks")
    assert operation(group)["steps"][-1]["name"] == "approve"
    assert not group.run("failover", "--dry-run")["forecast"]["lossless"]
    group.run("failover")


@long
def test_standbys_that_are_no_members_and_limits_that_differ(group):
    primary, (voter, other) = group.primary(), group.standbys()
    for source, kind, verdict in ((primary, "application_name", "blocks"), (voter, "cascade", "note")):
        with contextlib.closing(Server(address(39), settings=f"max_prepared_transactions = 2\ncluster_name = '{voter.name}'")) as stranger:
            stranger.create(source).start()
            assert wait_found(group, source, kind)[kind]["verdict"] == verdict
    with configured(other, "max_connections = 50\nmax_prepared_transactions = 1\narchive_mode = off"):
        other.stop()
        found = wait_found(group, other, "limits_high", "limits_low", "archive_mode")
    other.stop()
    assert "max_connections=50" in found["limits_high"]["found"] and "max_prepared_transactions=2" in found["limits_low"]["found"]
