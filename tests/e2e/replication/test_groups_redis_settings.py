# SPDX-License-Identifier: Apache-2.0
"""Redis keeps its owner's settings, and what a move would break is found beforehand."""
import contextlib

import pytest

from group_harness import GROUP
from group_world import fixture_group, operation, said, says, wait_allowed  # noqa: F401
from harness import wait_for
from lengths import long
from redis_harness import redis_group

OWNERS = {"repl-backlog-size": "1048576", "repl-ping-replica-period": "2", "min-replicas-to-write": "1", "min-replicas-max-lag": "6"}


def setting(host, name):
    return host.ask("CONFIG", "GET", name)[1]


def adopt_says(group, text, *args):
    return wait_for(lambda: (lambda ran: text in " ".join((ran.out + ran.err).split()) and ran)(group.adopt(*args)), f"adopt says: {text}")


@pytest.fixture(scope="module", name="shared")
def fixture_shared():
    with redis_group() as group:
        for host in group.hosts:
            host.config.write_text(host.config.read_text() + "repl-backlog-size 1mb\n")  # Redis's default, but named
            host.ask("CONFIG", "SET", *(word for pair in OWNERS.items() for word in pair))
        group.world.apply()
        group.hosts[1].ask("CONFIG", "SET", "replica-read-only", "no")
        group.refusal = adopt_says(group, "replica-read-only is no", "--dry-run")
        group.hosts[1].ask("CONFIG", "SET", "replica-read-only", "yes")
        group.adoption = adopt_says(group, "keeps your min-replicas-to-write 1", "--yes")
        yield group


def test_the_owners_settings_stay_through_a_move(group):
    assert (group.refusal.code, group.adoption.code) == (5, 0)
    assert "repl-backlog-ttl" in group.adoption.out and "repl-backlog-size" not in group.adoption.out
    target = group.standbys()[0]
    with group.writer() as writer:
        writer.wait()
        group.run("switchover", "--to", target.name)
        writer.wait(target.address)
    assert group.wait_whole() is target and not writer.lost(target)
    for host in group.hosts:
        assert {name: setting(host, name) for name in OWNERS} == OWNERS and setting(host, "repl-backlog-ttl") == "0"
    says(group, "refuses writes within 8 s", "replication", "preflight", GROUP)


def plan(target):
    return "switchover", "run", GROUP, "--to", target.name, "--dry-run"


@contextlib.contextmanager
def changed(host, name, value):
    before = setting(host, name)
    host.ask("CONFIG", "SET", name, value)
    try:
        yield
    finally:
        host.ask("CONFIG", "SET", name, before)


@pytest.mark.parametrize("name, value, text, code", [
    ("maxmemory", 1000, "larger than its maxmemory 1000", 5),
    ("min-replicas-to-write", 0, "min-replicas-to-write 0 (the master has 1)", 0),
    pytest.param("maxmemory-policy", "allkeys-lru", "maxmemory-policy allkeys-lru (the master has noeviction)", 0, marks=long),
    pytest.param("replica-priority", 0, "replica-priority is 0", 5, marks=long),
    pytest.param("min-replicas-to-write", 3, "min-replicas-to-write is 3", 5, marks=long),
    pytest.param("maxclients", 100, "maxclients 100", 0, marks=long)])
def test_a_setting_of_the_target_is_in_preflight_and_in_the_plan(group, name, value, text, code):
    target = group.standbys()[0]
    with changed(target, name, value):
        says(group, text, *plan(target))
        assert group.ctl(*plan(target)).code == code and text in said(group, "replication", "preflight", GROUP)
    wait_for(lambda: text not in said(group, "replication", "preflight", GROUP), "the finding is gone")


def test_a_replica_that_lacks_a_user_is_no_target(group):
    old, (lacking, other) = group.primary(), group.standbys()
    for host in (other, old):
        host.ask("ACL", "SETUSER", "app", "on", ">secret", "~app:*", "+get", "+set")
    says(group, "user app is missing", *plan(lacking))
    lacking.ask("ACL", "SETUSER", "app", "on", ">another", "~app:*", "+set", "+get")
    says(group, "user app has another password", *plan(lacking))
    assert group.ctl(*plan(lacking)).code == 5
    wait_allowed(group, "switchover", to=other.name)
    old.kill()
    assert group.primary(but=old) is other and operation(group)["automatic"]
    lacking.ask("ACL", "SETUSER", "app", ">secret")
    wait_for(lambda: "user app" not in said(group, "replication", "preflight", GROUP), "a further password does no harm")
    other.ask("ACL", "DELUSER", "app")
