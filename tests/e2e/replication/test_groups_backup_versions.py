# SPDX-License-Identifier: Apache-2.0
"""Backups and restore drills once more with the newest packaged pgBackRest and Barman."""
import pytest

from lengths import long
from other_pytest import run_with

DRILLS = "random_moment or damaged or missing_segment or lost_key or tablespaces"


@long
@pytest.mark.parametrize("folders, path, selection", [
    ("pgbackrest-forky postgresql-18", "replication/test_groups_restore.py", DRILLS),
    ("barman-forky postgresql-18", "replication/test_groups_restore.py", f"{DRILLS} or incremental or checksums"),
    ("pgbackrest-forky barman-forky", "replication/test_groups_backup_tools.py", "not DebianHost"),
    ("pgbackrest-forky", "replication/test_groups_rebuild_archive.py", "earlier_timeline or only_the_archive"),
])
def test_newest(folders, path, selection):
    run_with(folders, path, selection, GTM_WITH_BARMAN="1" if folders.startswith("barman") else "")
