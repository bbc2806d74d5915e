# SPDX-License-Identifier: Apache-2.0
"""A group of group_harness.py whose member in the last region is a log voter: it has an agent, and no server."""
import concurrent.futures
import contextlib
import ctypes
import os
import pathlib
import shutil

import pytest

from cluster_harness import REGIONS
from disks import mount
from group_harness import DEADLINE_S, Group, Host, group_cluster
from group_servers import OWNER, give

VOTER = "pg-" + REGIONS[-1][:2]
CLONE_NEWNS = 0x20000


class MaybeVoter(Host):
    def __init__(self, *args, **kw):
        super().__init__(*args, **kw)
        if self.name == VOTER:
            self.agent.config.write_text(self.agent.config.read_text().replace(" guard:", " holds: log, max_log_mib: 64, guard:"))

    def create(self, source=None, foreign=False):
        return self if self.name == VOTER else super().create(source, foreign)

    def start(self):
        return self if self.name == VOTER else super().start()


class VoterGroup(Group):
    def __init__(self, world, **kw):
        super().__init__(world, host_class=MaybeVoter, **kw)
        self.voter = self[VOTER]

    def intent(self, *args, **kw):
        return super().intent(*args, **kw).replace(f"{{name: {VOTER},", f"{{name: {VOTER}, holds: log,")

    def standby(self):
        return next(host for host in self.standbys() if host is not self.voter)

    def wait_voters(self, *hosts, deadline_s=DEADLINE_S):
        names = sorted(host.name for host in hosts)
        self.wait(lambda g: sorted(g["voters"]) == names and g["settled"], f"the synchronous standbys are {names}", deadline_s=deadline_s)


@contextlib.contextmanager
def on_small_disk(voter, megabytes):
    """Restarts the voter's agent in a mount namespace of its own, where its folder is an empty tmpfs. Yields a path to that folder."""
    def enter():  # in a thread, which alone changes its namespace
        if ctypes.CDLL(None).unshare(CLONE_NEWNS) or not mount("--make-rprivate", "/") or \
                not mount("-t", "tmpfs", "-o", f"size={megabytes}m,mode=700,uid={OWNER.pw_uid}", "none", voter.data):
            return None
        voter.agent.stop()
        voter.agent.start()
        return os.open(voter.data, os.O_RDONLY | os.O_DIRECTORY)
    with concurrent.futures.ThreadPoolExecutor(1) as thread:
        fd = thread.submit(enter).result()
    if fd is None:
        pytest.skip("needs root that may mount")
    try:
        yield pathlib.Path(f"/proc/self/fd/{fd}")
    finally:
        os.close(fd)
        voter.agent.stop()
        shutil.rmtree(voter.data)  # the log from before
        give(voter.data.mkdir(0o700) or voter.data)
        voter.agent.start()


@contextlib.contextmanager
def group_with_log_voter(found=True, **kw):
    with group_cluster() as world, VoterGroup(world, **kw) as group:
        if found:
            group.found()
        yield group
