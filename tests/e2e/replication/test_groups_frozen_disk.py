# SPDX-License-Identifier: Apache-2.0
"""A PostgreSQL primary that accepts connections while its disk hangs. Only a file system that the test has made is frozen."""
import contextlib
import os
import shutil
import subprocess

import pytest

import group_servers
from group_drills import export, verify
from group_harness import GROUP, Group, check_writers, group_cluster
from group_servers import alive, give
from group_world import operation, problem
from harness import wait_for


@contextlib.contextmanager
def own_disk():
    """A file system in a file, which no other test uses."""
    if os.geteuid() != 0 or not all(map(shutil.which, ("mkfs.ext4", "fsfreeze"))):
        pytest.skip("needs root, mkfs.ext4 and fsfreeze")
    folder = group_servers.owned_folder(in_memory=True)
    disk = folder / "disk"
    disk.mkdir()
    try:
        subprocess.run(["mkfs.ext4", "-q", folder / "image", "400M"], check=True, capture_output=True)
        if subprocess.run(["mount", "-o", "loop", folder / "image", disk], check=False).returncode:
            pytest.skip("needs a loop device")
        try:
            yield give(disk)
        finally:
            subprocess.run(["umount", "-l", disk], check=True)
    finally:
        shutil.rmtree(folder, ignore_errors=True)


@contextlib.contextmanager
def frozen_disk(disk):
    """The shell thaws it when its input ends, so also if this process is killed."""
    assert os.path.ismount(disk)
    with subprocess.Popen(["sh", "-c", 'fsfreeze -f "$0" && echo frozen && read -r _; fsfreeze -u "$0"', disk], stdin=subprocess.PIPE,
                          stdout=subprocess.PIPE, start_new_session=True) as shell:
        assert shell.stdout.readline() == b"frozen\n"
        yield


def test_a_frozen_disk_is_critical_and_fails_over(monkeypatch):
    """The agent's data_dir and its log are on that disk too."""
    usual = group_servers.owned_folder
    group_servers.template()
    with own_disk() as disk, group_cluster() as world:
        (disk / "host").mkdir()
        first = [give(disk / "host")]
        monkeypatch.setattr(group_servers, "owned_folder", lambda **kw: first.pop() if first else usual(**kw))
        with Group(world) as group:
            old = group.found(failover="{mode: auto, cooldown: 0s, commit_timeout: 10s}")
            assert old.dir.parent == disk
            with group.writer() as writer:
                writer.wait(old.address)
                postmaster = old.pid()
                with frozen_disk(disk):
                    found = problem(group, "PrimaryCannotCommit")
                    assert found["severity"] == "critical" and "takes no writes" in found["detail"]
                    new = group.primary(but=old)
                    writer.wait(new.address)
                    wait_for(lambda: not alive(postmaster), "the old primary takes no more connections")
                assert operation(group)["automatic"] and verify(export(group, GROUP), code=9)["votes"] == "holds"  # 9: no fsync
                assert group.wait_whole() is new
            check_writers(new, writer)
