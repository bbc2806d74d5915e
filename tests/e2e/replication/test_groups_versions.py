# SPDX-License-Identifier: Apache-2.0
"""The main flows once more on the oldest and the newest versions of PostgreSQL."""
import pytest

from group_harness import gtm_group
from group_servers import PG_BIN, tool_bin
from lengths import long
from other_pytest import run_with

FLOWS = ["test_groups.py", "test_groups_rejoin.py", "test_groups_members.py", "test_groups_undo.py"]


@long
@pytest.mark.parametrize("flows", FLOWS)
@pytest.mark.parametrize("version", ["postgresql-13", "postgresql-18", "postgresql-19"])
def test_main_flows(version, flows):
    run_with(version, f"replication/{flows}")


@long
@pytest.mark.parametrize("version", ["postgresql-13", "postgresql-17", "postgresql-18", "postgresql-19"])
def test_undo_reads_the_wal_and_catalogs_of(version):
    run_with(version, "replication/test_groups_undo_damage.py", "not migrations")


@long
def test_version_13_needs_track_activities():
    if PG_BIN != tool_bin("postgresql-13"):
        run_with("postgresql-13", "replication/test_groups_versions.py", "track_activities")
        return
    with gtm_group() as group:
        host = group.standbys()[0]
        host.sql("ALTER SYSTEM SET track_activities = off")
        host.sql("SELECT pg_reload_conf()")
        group.wait(lambda g: "track_activities = on" in (g["members"][host.name]["trouble"] or ""), "its agent names the setting")
