# SPDX-License-Identifier: Apache-2.0
"""Skipped timelines in an archive that an archive_library writes."""
import shutil

import pytest

from group_backups import finish_archive, skip_a_timeline
from group_harness import MANUAL, gtm_group
from group_servers import give, owned_folder
from harness import wait_for
from lengths import long


@pytest.fixture(name="folder")
def fixture_folder():
    folder = owned_folder(in_memory=True)
    yield folder
    shutil.rmtree(folder)


@long
def test_a_gap_is_filled_and_a_history_that_is_there_holds_nothing_up(folder):
    settings = (f"archive_mode = on\narchive_library = basic_archive\nbasic_archive.archive_directory = '{folder}'\n"
                f"restore_command = 'cp {folder}/%f %p'")
    with gtm_group(settings=settings, failover=MANUAL) as group:
        skip_a_timeline(group)
        wait_for((folder / "00000002.history").exists, "the gap is filled")

        real, text = folder / "00000004.history", "3\t0/F000000\tof a member that was lost right after its promotion\n"
        real.write_text(text)
        give(real)
        primary = skip_a_timeline(group)
        wait_for(lambda: primary.value("SELECT last_failed_wal FROM pg_stat_archiver") == real.name, "the filler is refused", every_s=0.2)
        wait_for(lambda: not (primary.data / "pg_wal" / "archive_status" / f"{real.name}.ready").exists(), "it is withdrawn")
        finish_archive(primary)
        assert real.read_text() == text
