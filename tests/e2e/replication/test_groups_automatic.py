# SPDX-License-Identifier: Apache-2.0
"""A database cluster whose file names no failover mode is adopted, and then recovers by itself, again and again."""
import contextlib
import json
import signal

from group_debian import DebianHost
from group_harness import GROUP, Group, group_cluster
from group_world import problem, shared_world
from harness import wait_for
from lengths import long

IN_ORDER = True  # see lengths.py
MODE = "    failover: {mode: auto}\n"


@contextlib.contextmanager
def running():
    with group_cluster() as world, Group(world, host_class=DebianHost) as group:
        for host in group.hosts:
            host.agent.start()
        yield group


fixture_shared = shared_world(running)


def cools(group):
    return "cool_since_ms" in json.loads(group.etcd.get(f"group/{GROUP}/own"))


def test_the_adoption_writes_automatic_failover(shared):
    file = shared.intent_file(failover="{mode: auto}")
    wanted, link = file.read_text(), file.with_name("link.yaml")
    plain = wanted.replace(MODE, "")
    file.write_text(plain)
    file.chmod(0o640)
    link.symlink_to(file)
    words = "replication", "adopt", GROUP, "-f", str(link), "--timeout", "50s"
    ran = shared.ctl(*words, "--dry-run")
    assert ran.code == 0 and "mode: auto" in " ".join(ran.err.split()) and file.read_text() == plain, ran.out + ran.err
    assert shared.ctl(*words).code == 2 and file.read_text() == plain, "nobody has confirmed it"
    ran = shared.ctl(*words, "--yes")
    assert ran.code == 0 and shared.show()["automatic"], ran.out + ran.err
    assert file.read_text() == wanted and link.is_symlink() and file.stat().st_mode & 0o777 == 0o640
    file.write_text(plain)
    assert "mode: auto" not in " ".join(shared.ctl(*words, "--yes").err.split()) and file.read_text() == plain, "it is adopted already"


def test_a_second_lost_host_is_handled_like_the_first(shared):
    for _ in range(2):
        old = shared.wait_whole()
        old.kill_host()
        shared.primary(but=old)
        assert cools(shared) and shared.operations()[0]["automatic"]
        old.start_host()


@long
def test_a_server_that_fails_at_once_waits_for_a_person_until_it_has_served_well(shared):
    old = shared.wait_whole()
    old.kill_host()
    new = shared.primary(but=old)
    old.start_host()
    shared.wait_whole()
    new.signal(signal.SIGSTOP)
    try:
        problem(shared, "ApprovalWaits")
        assert "has not served well" in " ".join(shared.ctl("failover", "why", GROUP).out.split())
    finally:
        new.signal(signal.SIGCONT)
    wait_for(lambda: not cools(shared), "the cooldown ends", 90, every_s=0.5)
    assert shared.wait_whole() is new
    new.signal(signal.SIGSTOP)
    shared.primary(but=new)
