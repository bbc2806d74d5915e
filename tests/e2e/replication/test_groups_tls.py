# SPDX-License-Identifier: Apache-2.0
"""Replication of PostgreSQL is encrypted and verified without a setting, and the server starts wherever its files are taken."""
import contextlib
import os
import select
import shutil
import socket
import ssl
import struct
import threading

import psycopg2
import pytest

from certs import Certs
from group_harness import MANUAL, Group, group_cluster
from group_log_voter import group_with_log_voter
from group_servers import PG_BIN, Server, as_owner, give, owned_folder
from group_world import findings, wait_found
from harness import address, wait_for
from lengths import long

PLAIN = "SELECT application_name FROM pg_stat_ssl JOIN pg_stat_activity USING (pid) WHERE usename = 'gtm_replication' AND NOT ssl"
SSL_REQUEST = struct.pack("!II", 8, 80877103)


@contextlib.contextmanager
def certificate():
    certs = Certs(owned_folder())
    try:
        yield [give(path) for path in certs.odd("db", f"IP:{address(31)}", usage="serverAuth", days=("20200101000000Z", "20210101000000Z"))]
    finally:
        shutil.rmtree(certs.dir)


@contextlib.contextmanager
def relay(server, cert, key):
    """A proxy that ends TLS with another certificate, and speaks TLS to the server. Yields its port."""
    front, back = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER), ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    front.load_cert_chain(cert, key)
    back.check_hostname, back.verify_mode = False, ssl.CERT_NONE

    def serve():
        with contextlib.suppress(OSError), listener.accept()[0] as near, socket.create_connection((server.address, server.port)) as far:
            far.sendall(near.recv(len(SSL_REQUEST)))
            near.sendall(far.recv(1))
            with front.wrap_socket(near, server_side=True) as client, back.wrap_socket(far) as backend:
                ends = {client: backend, backend: client}
                client.setblocking(False)
                backend.setblocking(False)
                while ready := select.select(list(ends), [], [], 10)[0]:
                    with contextlib.suppress(ssl.SSLWantReadError):
                        if not (data := ready[0].recv(1 << 16)):
                            return
                        ends[ready[0]].sendall(data)
    with socket.create_server((server.address, 0)) as listener:
        threading.Thread(target=serve, daemon=True).start()
        yield listener.getsockname()[1]


def wait_protected(group):
    primary = group.wait_whole()
    servers = [host for host in group.hosts if host.pid()]
    wait_for(lambda: all("channel_binding=require" in host.value("SHOW primary_conninfo") for host in servers if host is not primary) and
             not any(host.sql(PLAIN) for host in servers), "all of gtm's connections use TLS", shown=lambda: [host.sql(PLAIN) for host in servers])
    wait_for(lambda: not {"plain_replication", "unverified_replication", "client_rules"} & set(findings(group)), "nothing is found",
             shown=lambda: findings(group))
    return group.wait_whole()


def check_only_the_primary_is_accepted(standby, primary):
    conninfo = standby.value("SHOW primary_conninfo") + " application_name=test"
    passfile = standby.dir / "test-passfile"
    passfile.write_bytes(next(standby.agent.state.rglob("passfile")).read_bytes())
    passfile.chmod(0o600)
    with certificate() as pair:
        with relay(primary, *pair) as port:
            psycopg2.connect(conninfo, port=port, passfile=passfile, channel_binding="disable").close()
        with relay(primary, *pair) as port, pytest.raises(psycopg2.OperationalError, match="channel binding"):
            psycopg2.connect(conninfo, port=port, passfile=passfile)


def check_a_backup_starts(primary):
    copy = Server(address(39))
    try:
        as_owner(PG_BIN / "pg_basebackup", "-D", copy.data, "--no-sync", "-c", "fast", "-h", primary.address, "-p", primary.port, "-U", "copier")
        with open(copy.data / "postgresql.auto.conf", "a") as conf:
            conf.write(f"listen_addresses = ''\nunix_socket_directories = '{copy.dir}'\n")
        copy.start()
    finally:
        copy.close()


def test_a_server_without_tls_gets_it_and_a_relay_is_refused():
    with group_cluster() as world, Group(world) as group:
        assert group.hosts[0].value("SHOW ssl") == "off"
        for host in group.hosts:
            (host.dir / "closed").mkdir(0)
            host.env = {"HOME": str(host.dir / "closed")}  # as after su or setpriv
        group.found(failover=MANUAL)
        primary = wait_protected(group)
        check_only_the_primary_is_accepted(group.standbys()[0], primary)
        check_a_backup_starts(primary)


@long
def test_tls_outlasts_a_rewind_a_rebuild_and_the_removal_of_gtm():
    with group_cluster() as world, Group(world) as group:
        old = group.found()
        wait_protected(group)
        old.kill_host()
        group.primary(but=old)
        primary = group.heal()
        group.rebuild(old)
        wait_protected(group)
        assert primary.value("SHOW ssl") == old.value("SHOW ssl") == "on"
        world.apply(args=["--allow-mass-delete"])
        for host in group.hosts:
            wait_for(lambda: "ssl_cert_file" in (host.data / "postgresql.auto.conf").read_text(), f"{host} has left")
            host.agent.stop()
            shutil.rmtree(host.agent.state)
        for host in group.hosts:
            host.stop()
            host.start()
        wait_for(lambda: group.streams(primary) == 2, "the standbys stream without gtm")
        assert not primary.sql(PLAIN)
        check_a_backup_starts(primary)


@long
def test_the_owners_settings_win_and_even_an_expired_certificate_is_verified():
    with certificate() as (cert, key), group_with_log_voter(settings="ssl = off") as group:
        primary, standby = group.primary(), group.standby()
        assert "set ssl = on" in wait_found(group, primary, "plain_replication")["plain_replication"]["found"]
        assert primary.value("SHOW ssl") == "off"
        for host in (primary, standby):
            with open(host.data / "postgresql.conf", "a") as conf:
                conf.write(f"ssl = on\nssl_cert_file = '{cert}'\nssl_key_file = '{key}'\n")
            os.chmod(key, 0o600)
            host.sql("SELECT pg_reload_conf()")
        assert wait_protected(group).value("SHOW ssl_cert_file") == str(cert)
        check_only_the_primary_is_accepted(standby, primary)


@long
def test_tls_that_a_reload_could_not_turn_on_is_not_demanded():
    with certificate() as (cert, key), group_with_log_voter(settings="ssl = off") as group:
        primary = group.primary()
        os.chmod(key, 0o644)
        with open(primary.data / "postgresql.conf", "a") as conf:
            conf.write(f"ssl = on\nssl_cert_file = '{cert}'\nssl_key_file = '{key}'\n")
        primary.sql("SELECT pg_reload_conf()")
        wait_for(lambda: primary.value("SHOW ssl") == "on", "the server shows TLS as on")
        primary.agent.stop()
        primary.agent.start()  # it checks the server before its first report
        since = primary.value("SELECT now()")
        wait_for(lambda: primary.value("SELECT now() > %s + interval '8 s'", since), "the others have had its reports", every_s=0.5)
        primary.sql("SELECT pg_terminate_backend(pid, 5000) FROM pg_stat_replication")
        with group.writer() as writer:
            writer.wait()
        assert "offers no TLS" in wait_found(group, primary, "plain_replication")["plain_replication"]["found"]
        os.chmod(key, 0o600)
        primary.sql("SELECT pg_reload_conf()")
        wait_for(lambda: "channel_binding=require" in group.standby().value("SHOW primary_conninfo"), "the standby verifies it")
