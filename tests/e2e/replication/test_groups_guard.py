# SPDX-License-Identifier: Apache-2.0
"""gtm-guard with a real PostgreSQL; the test plays the agent. test_groups_fencing.py has it with real ones."""
import contextlib
import os
import signal
import subprocess
import time

import pytest
from group_guard import PROGRAM, Guard, pids_of, within
from group_servers import AS_OWNER, OWNER, Server, alive, proc, send
from harness import DEADLINE_S, address, wait_for

FAR_MS = 600000


def hold(guard, for_ms, service="", needed=1):
    """The first answer that is not about a slow move."""
    def ask():
        now = time.clock_gettime_ns(time.CLOCK_BOOTTIME)
        answer = guard.ask("hold", now, guard.host.data, service, for_ms and now // 10**6 + for_ms, needed)
        return "still taking" not in answer and answer
    return wait_for(ask, "the guard has taken the server in")


def wait_dead(pid):
    wait_for(lambda: not alive(pid), "the server is dead")


@pytest.fixture(name="guard")
def fixture_guard():
    """Its server is not started."""
    with contextlib.closing(Server(address(31))) as server, Guard(server) as guard:
        server.create()
        yield guard


@pytest.mark.parametrize("fault", ["frozen", "first killed", "second killed", "both killed"])
def test_the_server_outlives_neither_deadline_nor_guard(guard, fault):
    pid = guard.host.start().pid()
    assert hold(guard, FAR_MS) == "ok" and pid in guard.held()
    if fault == "frozen":
        os.kill(pid, signal.SIGSTOP)
        assert hold(guard, 500) == "ok"
        guard.signal(signal.SIGSTOP)
    elif fault == "both killed":
        guard.signal(signal.SIGSTOP, both=True)
        wait_for(lambda: all(") T " in proc(p, "stat") for p in guard.pids()), "both stand still")
        send(guard.pids(), signal.SIGKILL)
        guard.stop()
        assert alive(pid)
        subprocess.run([PROGRAM, "--kill", OWNER.pw_name, guard.dir], check=True, timeout=DEADLINE_S)  # as its unit does
    else:
        os.kill(next(p for p in guard.pids() if (p == guard.process.pid) == (fault == "first killed")), signal.SIGKILL)
    wait_for(lambda: not guard.held() and not alive(pid), "the server is dead")
    guard.stop()
    assert (guard.start().dir / "armed").exists()
    assert hold(guard, 0) == "ok" and not (guard.dir / "armed").exists()


def test_bad_requests_change_nothing(guard):
    pid = guard.host.start().pid()
    assert hold(guard, FAR_MS) == "ok"
    assert "out of order" in guard.ask("hold", 1, guard.host.data, "", 1, 1)
    assert "another database" in guard.ask("hold", time.clock_gettime_ns(time.CLOCK_BOOTTIME), guard.host.dir, "", 1, 1)
    for words in (["x" * 9000], ["hold"], [""] * 9, ["hold", -1, "/", "", 0, 1], ["hold", 1, "/", "", 0, "yes"]):
        assert "does not know" in guard.ask(*words)
    for words, why in (([OWNER.pw_name, guard.dir / "other", guard.dir], "lock FOLDER"), (["root", guard.dir / "other", guard.dir], "or root"),
                       ([OWNER.pw_name, guard.dir / "other", guard.dir, "true"], "only process 1"), (["--help"], "usage")):
        ran = subprocess.run([PROGRAM, *words], capture_output=True, text=True, timeout=DEADLINE_S, check=False)
        assert ran.returncode and why in ran.stderr, ran.stderr
    assert alive(pid) and hold(guard, FAR_MS) == "ok"


def test_a_server_started_by_hand_after_the_deadline_is_killed(guard):
    assert hold(guard, 1) == "ok"
    with contextlib.suppress(AssertionError):  # it may not get as far as to answer
        guard.host.start()
    wait_for(lambda: not guard.host.pid(), "the server is dead")
    assert hold(guard, FAR_MS) == "ok" and guard.host.start().role() == "primary"


@pytest.mark.parametrize("needed", [0, 1])
def test_a_guard_that_is_stopped_lets_go_only_when_nobody_relies_on_it(guard, needed):
    pid = guard.host.start().pid()
    assert hold(guard, FAR_MS) == "ok"
    guard.signal(signal.SIGTERM, both=True)
    wait_for(lambda: "being stopped" in hold(guard, FAR_MS), "the guard says that it goes")
    assert "being stopped" in hold(guard, 300, needed=needed)
    guard.stop(signal.SIGTERM)
    assert (pid in guard.held()) == (not needed)
    subprocess.run([PROGRAM, "--kill", OWNER.pw_name, guard.dir], check=True, timeout=DEADLINE_S)
    assert alive(pid) == (not needed) and (guard.dir / "armed").exists() == bool(needed)


@pytest.mark.parametrize("stranger, service, stays", [
    (None, "", True), ("owner", "", False), ("owner", "db@main", True), ("owner", "db", False), ("root", "db@main.service", False)])
def test_a_unit_with_nothing_else_in_it_is_killed_where_it_is(guard, stranger, service, stays):
    if stranger == "root" and not AS_OWNER:
        pytest.skip("there is no second user")
    unit = guard.cgroup / "db@main.service"
    unit.mkdir()
    guard.host.prefix = within(unit)
    pid = guard.host.start().pid()
    with contextlib.ExitStack() as stack:
        if stranger:
            other = stack.enter_context(subprocess.Popen([*within(unit), *(AS_OWNER if stranger == "owner" else ()), "cat"],
                                                         stdin=subprocess.PIPE, cwd="/"))
            wait_for(lambda: proc(other.pid, "comm") == "cat\n", "the stranger is there")
        assert hold(guard, FAR_MS, service) == "ok"
        assert pid in (pids_of(unit) if stays else guard.held())
        assert hold(guard, 1, service) == "ok"
        wait_dead(pid)
        if stranger and stays:
            wait_dead(other.pid)
        assert not stranger or stays or alive(other.pid)


@pytest.mark.parametrize("ends", [True, False])
def test_a_server_is_not_moved_while_its_unit_starts(guard, ends):
    """Debian's pg_ctlcluster outlasts the server's start by two seconds, and the unit fails if the server has left by then."""
    unit = guard.cgroup / "db@main.service"
    unit.mkdir()
    guard.host.prefix = within(unit)
    pid = guard.host.start().pid()
    with subprocess.Popen([*within(unit), *AS_OWNER, "cat"], stdin=subprocess.PIPE, cwd="/") as starter:
        wait_for(lambda: proc(starter.pid, "comm") == "cat\n", "the starter is there")
        assert hold(guard, 0) == "ok" and pid in pids_of(unit)
        if ends:
            starter.communicate()
        assert hold(guard, FAR_MS) == "ok" and pid in (pids_of(unit) if ends else guard.held())
        assert hold(guard, 1) == "ok"
        wait_dead(pid)


def test_the_top_control_group_of_a_container_will_do(guard):
    container = ["unshare", "--cgroup", "--mount", "sh", "-c",
                 'mount -t tmpfs none /sys/fs && mkdir /sys/fs/cgroup && mount -t cgroup2 none /sys/fs/cgroup && exec "$@"', "sh"]
    if subprocess.run([*within(guard.cgroup), *container, "true"], check=False, timeout=DEADLINE_S).returncode:
        pytest.skip("no namespaces can be had")
    guard.stop()
    guard.start(container)
    guard.host.prefix = within(guard.cgroup)
    pid = guard.host.start().pid()
    assert hold(guard, FAR_MS) == "ok" and pid in guard.held()
    assert hold(guard, 1) == "ok"
    wait_dead(pid)
    assert guard.ask("ping") == "ok"
