# SPDX-License-Identifier: Apache-2.0
"""What does no harm while a group streams, and would on the day of a failover or a restore."""
from group_harness import GROUP, MANUAL, gtm_group
from group_world import fixture_group, refused, says, shared_world, wait_voters  # noqa: F401
from harness import wait_for
from lengths import long

ARCHIVE = "archive_mode = on\narchive_command = 'while test -e ../slow; do sleep 0.1; done; touch ../%f'"

fixture_shared = shared_world(gtm_group, settings=ARCHIVE, failover=MANUAL)


def hold_archive(primary):
    """Returns a file that is there once the archiver has gone on."""
    (primary.dir / "slow").touch()
    return primary.dir / primary.value("SELECT pg_walfile_name(pg_logical_emit_message(false, '', ''))")


def test_the_old_primary_finishes_its_archive_while_writes_go_on(group):
    old = group.primary()
    segment = hold_archive(old)
    group.run("switchover", "--to", group.standbys()[0].name)
    says(group, "archives its last WAL", "problems")
    (old.dir / "slow").unlink()
    wait_for(segment.exists, "the last segment is archived")


def test_a_standby_that_does_not_listen_is_no_target_and_no_voter(group):
    deaf, other = group.standbys()
    deaf.sql("ALTER SYSTEM SET listen_addresses = ''")
    deaf.stop()
    says(group, f"does not listen on {deaf.address}", "problems")
    refused(group, 5, "does not listen", "switchover", "run", GROUP, "--to", deaf.name, "--yes")
    wait_voters(group, [other])
    deaf.sql("ALTER SYSTEM RESET listen_addresses")
    deaf.stop()


@long
def test_writes_come_before_the_archive_and_both_say_when_they_suffer(group):
    """Afterwards the third has to stream through a timeline that began and ended in one segment."""
    old, (new, third) = group.primary(), group.standbys()
    third.kill_host()
    hold_archive(old)
    group.run("switchover", "--to", new.name)
    says(group, "the archive may lack WAL segments", "problems")
    (old.dir / "slow").unlink()
    wait_voters(group, [old])

    new.kill_host()
    state = old.agent.state / f"{GROUP}@{old.name}"
    assert group.ctl("failover", "run", GROUP, "--force", "--yes", "--no-wait").code == 0
    says(group, f"commits on {old.name} hang", "problems")
    state.chmod(0o500)
    says(group, "cannot write holds up a failover", "problems")
    state.chmod(0o700)

    group.world.apply(args=["--allow-mass-delete"])
    says(group, "its agents act until operation", "problems")
    group.apply(MANUAL)
