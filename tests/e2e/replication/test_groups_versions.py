# SPDX-License-Identifier: Apache-2.0
"""The main flows once more on the newer versions of PostgreSQL."""
import os

import pytest

from group_harness import gtm_group
from group_servers import PG_BIN, tool_bin
from lengths import long
from other_pytest import run_file

FLOWS = ["test_groups.py", "test_groups_rejoin.py", "test_groups_members.py", "test_groups_undo.py"]


@long
@pytest.mark.parametrize("flows", FLOWS)
@pytest.mark.parametrize("version", ["postgresql-17", "postgresql-18"])
def test_main_flows(version, flows):
    programs = tool_bin(version)
    run_file(f"replication/{flows}", GTM_PG_BIN=str(programs), PATH=f"{programs}:{os.environ['PATH']}")


@long
@pytest.mark.parametrize("version", ["postgresql-13", "postgresql-17", "postgresql-18"])
def test_undo_reads_the_wal_and_catalogs_of(version):
    programs = tool_bin(version)
    run_file("replication/test_groups_undo_damage.py", "-k", "not migrations", GTM_PG_BIN=str(programs), PATH=f"{programs}:{os.environ['PATH']}")


@long
def test_version_13_needs_track_activities():
    if PG_BIN != tool_bin("postgresql-13"):
        run_file("replication/test_groups_versions.py", "-k", "track_activities", GTM_PG_BIN=str(tool_bin("postgresql-13")))
        return
    with gtm_group() as group:
        host = group.standbys()[0]
        host.sql("ALTER SYSTEM SET track_activities = off")
        host.sql("SELECT pg_reload_conf()")
        group.wait(lambda g: "track_activities = on" in (g["members"][host.name]["trouble"] or ""), "its agent names the setting")
