# SPDX-License-Identifier: Apache-2.0
"""Replication of a Redis without a TLS port is encrypted and verified without a setting."""
import contextlib
import shutil
import socket
import ssl

import pytest

from certs import Certs
from group_servers import give, owned_folder
from group_world import findings, wait_found
from harness import wait_for
from lengths import long
from redis_harness import BEFORE, PORT, redis_group

TLS_PORT = PORT + 1138


def adopt(group):
    group.world.apply()
    wait_for(lambda: group.adopt("--yes").code == 0, "the group is adopted")
    return group.wait_whole()


def wait_encrypted(group):
    master = group.wait_whole()
    wait_for(lambda: [f":{TLS_PORT} " in line for line in master.ask("CLIENT", "LIST", "TYPE", "replica").splitlines()] == [True, True],
             "both replicas use the port for TLS")
    wait_for(lambda: not {"plain_replication", "logins", "tls_port"} & set(findings(group)), "nothing is found", shown=lambda: findings(group))
    return group.wait_whole()


@contextlib.contextmanager
def other_certificate():
    certs = Certs(owned_folder())
    try:
        yield [give(path) for path in certs.odd("other", usage="serverAuth,clientAuth")]
    finally:
        shutil.rmtree(certs.dir)


def test_replicas_use_a_port_that_only_members_get_into_and_refuse_another_certificate():
    with redis_group(settings="slowlog-log-slower-than 0\nslowlog-max-len 100000\n") as group, other_certificate() as (cert, key):
        adopt(group)
        master, empty = wait_encrypted(group), group.hosts[2]
        assert f"{master.address}:{PORT}" not in empty.log.read_text() and empty.members("before") == BEFORE
        password, commands = master.ask("CONFIG", "GET", "masterauth")[1], str(master.ask("SLOWLOG", "GET", -1))
        assert "(redacted)" in commands and password not in commands + master.log.read_text()
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
        context.check_hostname, context.verify_mode = False, ssl.CERT_NONE
        context.load_cert_chain(cert, key)
        with context.wrap_socket(socket.create_connection((master.address, TLS_PORT), 10)) as stranger, pytest.raises(OSError):
            stranger.sendall(b"PING\r\n")
            stranger.recv(100)
        group.run("switchover", "--to", empty.name)
        assert wait_encrypted(group) is empty
        empty.agent.stop()
        empty.ask("CONFIG", "SET", "tls-cert-file", cert, "tls-key-file", key)
        empty.ask("CLIENT", "KILL", "TYPE", "replica")
        wait_for(lambda: "certificate verify failed" in master.log.read_text(), "the replica refuses the certificate")


@long
def test_a_port_that_is_taken_is_named_and_replication_goes_on():
    with redis_group() as group:
        master = group.hosts[0]
        with socket.create_server((master.address, TLS_PORT)):
            adopt(group)
            assert "a port for TLS" in wait_found(group, master, "plain_replication")["plain_replication"]["found"]
        wait_encrypted(group)
        replica = group.hosts[1]
        replica.kill()
        replica.start()
        assert wait_encrypted(group) is master
