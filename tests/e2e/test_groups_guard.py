# SPDX-License-Identifier: Apache-2.0
"""gtm-guard with a real PostgreSQL."""
import contextlib
import os
import signal
import time

import pytest
from group_guard import Guard
from group_harness import gtm_group
from group_servers import Server, alive
from harness import address, wait_for
from lengths import long


def hold(guard, for_ms):
    now = time.clock_gettime_ns(time.CLOCK_BOOTTIME)
    return guard.ask("hold", now, guard.host.data, "", for_ms and now // 10**6 + for_ms)


def inside(guard):
    return [int(p) for p in (guard.cgroup / "database" / "cgroup.procs").read_text().split()]


@pytest.mark.parametrize("fault", ["frozen", "first killed", "second killed"])
def test_the_server_outlives_neither_deadline_nor_guard(fault):
    with contextlib.closing(Server(address(31))) as server, Guard(server) as guard:
        server.create().start()
        pid = int((server.data / "postmaster.pid").read_text().split()[0])
        assert hold(guard, 600000) == "ok" and pid in inside(guard)
        assert "out of order" in guard.ask("hold", 1, server.data, "", 0)
        for words in (["x" * 9000], ["hold"], [""] * 9, ["hold", -1, "/", "", 0]):
            assert "does not know" in guard.ask(*words)
        assert alive(pid)
        if fault == "frozen":
            os.kill(pid, signal.SIGSTOP)
            assert hold(guard, 500) == "ok"
            guard.signal(signal.SIGSTOP)
        else:
            os.kill(next(p for p in guard.pids() if (p == guard.process.pid) == (fault == "first killed")), signal.SIGKILL)
        wait_for(lambda: not inside(guard) and not alive(pid), "the server is dead")
        guard.stop()
        assert (guard.start().dir / "armed").exists()
        assert hold(guard, 0) == "ok" and not (guard.dir / "armed").exists()


@long
def test_the_agent_starts_its_server_under_the_guard():
    with gtm_group() as group, Guard(group.standbys()[0]) as guard:
        before = set(wait_for(lambda: inside(guard), "the server is gathered"))
        guard.host.kill()
        wait_for(lambda: inside(guard) and not before & set(inside(guard)), "another runs there")
        group.wait_whole()
