# SPDX-License-Identifier: Apache-2.0
"""The main flows on Redis 8 and Valkey 9, and on servers that speak only TLS."""
import re
import shutil
import socket
import types

import pytest

import redis_harness
from certs import Certs, context
from drill_world import begin, end
from group_drills import measures
from group_harness import GROUP
from group_servers import give, owned_folder, tool_bin
from group_world import frozen, no_operation, operation, says, wait_trouble
from harness import lasts, wait_for
from lengths import long
from redis_harness import BEFORE, PORT, drills, redis_group

pytestmark = long


def main_flows(group):
    """A switchover, a slow command, a drill and a killed master."""
    first, second, _ = group.hosts
    with group.writer() as writer:
        writer.wait(first.address)
        group.run("switchover", "--to", second.name)
        writer.wait(second.address)
    assert group.wait_whole() is second and not writer.lost(second)
    with no_operation(group):
        second.ask("DEBUG", "SLEEP", 5)
        assert group.wait_whole() is second
    first.ask("ACL", "SETUSER", "app", "on", ">secret", "~*", "+@read")
    second.ask("ACL", "SETUSER", "app", "on", ">secret", "~*", "+@all")
    says(group, "user app has other rights", "switchover", "run", GROUP, "--to", first.name, "--dry-run")
    second.ask("ACL", "DELUSER", "app")
    first.ask("ACL", "DELUSER", "app")
    with drills(group, "switchover") as node:
        done = end(node, begin(node), "PASS")
        assert measures(done)["acknowledged rows lost"]["actual"] == 0
        assert all(row["acknowledged"] for row in done["parts"]["writers"]["tables"][0]["rows"])
    old = group.wait_whole()
    old.kill()
    new = group.primary(but=old)
    assert operation(group)["automatic"] and new.members("before") == BEFORE and group.heal() is new
    group.wait_same("before")


@pytest.mark.parametrize("name, program", [("redis-8", "redis-server"), ("valkey-forky", "valkey-server")])
def test_main_flows(monkeypatch, name, program):
    monkeypatch.setattr(redis_harness, "SERVER", str(tool_bin(name) / program))
    with redis_group(settings="enable-debug-command yes\n") as group:
        group.world.apply(group.intent())
        assert group.wait_whole().ask("CONFIG", "GET", "repl-backlog-size")[1] == str(16 << 20)
        main_flows(group)


def test_valkey_copies_over_two_channels_and_gtm_repairs_its_user(monkeypatch):
    monkeypatch.setattr(redis_harness, "SERVER", str(tool_bin("valkey-forky") / "valkey-server"))
    with redis_group(settings="dual-channel-replication-enabled yes\n") as group:
        group.world.apply(group.intent())
        master, replica = group.wait_whole(), group.hosts[1]
        master.ask("ACL", "SETUSER", "gtm_replication", "-@all")
        replica.kill()
        for saved in replica.dir.rglob("*.rdb"):
            saved.unlink()
        assert group.heal() is master and replica.members("before") == BEFORE


@pytest.mark.parametrize("valkey", [False, True])
def test_a_replica_that_was_refused_psync_applies_no_write_twice(monkeypatch, valkey):
    if valkey:
        monkeypatch.setattr(redis_harness, "SERVER", str(tool_bin("valkey-forky") / "valkey-server"))
    with redis_group(settings="dual-channel-replication-enabled yes\n" * valkey) as group:
        group.world.apply(group.intent())
        master, replica = group.wait_whole(), group.hosts[1]
        with frozen(master.agent):
            master.ask("ACL", "SETUSER", "gtm_replication", "-psync")
            for _ in range(20):
                master.ask("INCR", "counter")
            replica.ask("CLIENT", "KILL", "TYPE", "master")
            wait_for(lambda: re.search("Retrying with SYNC.*(Finished with success|NOPERM)", replica.log.read_text(), re.S), "it has tried SYNC")
        if valkey:
            wait_trouble(group, replica, "run CLIENT KILL TYPE master")
        wait_for(lambda: master.ask("ACL", "DRYRUN", "gtm_replication", "PSYNC", "?", -1) == "OK", "the user is repaired")
        replica.ask("CLIENT", "KILL", "TYPE", "master")
        wait_for(lambda: master.ask("WAIT", 2, 100) == 2 and len({h.info()["master_repl_offset"] for h in group.hosts}) == 1, "the offsets agree")
        assert group.wait_whole() is master and replica.ask("GET", "counter") == "20"


@pytest.fixture(name="tls")
def fixture_tls(monkeypatch):
    """The settings of servers that speak only TLS; the harness's clients then speak it too."""
    folder = owned_folder()
    certs = Certs(folder)
    cert, key = pair = certs.node("us-east", "redis")
    for path in folder.iterdir():
        give(path)
    client = context(certs.ca, pair)
    client.check_hostname = False
    monkeypatch.setattr(redis_harness, "socket", types.SimpleNamespace(create_connection=lambda *a: client.wrap_socket(socket.create_connection(*a))))
    create = redis_harness.Server.create
    monkeypatch.setattr(redis_harness.Server, "create",
                        lambda self, source=None, more="": create(self, source, f"{more}unixsocket {self.dir}/socket\n"))
    yield f"port 0\ntls-port {PORT}\ntls-replication yes\ntls-cert-file {cert}\ntls-key-file {key}\ntls-ca-cert-file {certs.ca}\n"
    shutil.rmtree(folder)


def test_with_only_tls_the_log_stays_quiet_and_a_lost_host_is_seen(tls):
    with redis_group(settings=tls + "enable-debug-command yes\n") as group:
        group.world.apply(group.intent())
        master = group.wait_whole()
        errors = master.log.read_text().count("Error accepting")
        lasts(4, lambda: master.log.read_text().count("Error accepting") <= errors + 3, "no node knocks five times a second")
        main_flows(group)
        old = group.wait_whole()
        old.kill_host()
        assert group.primary(but=old).members("before") == BEFORE
