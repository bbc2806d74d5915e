# SPDX-License-Identifier: Apache-2.0
"""What can go wrong when the agent reloads its pgbouncer, or points it at another primary."""
import contextlib
import socket
import ssl
import threading

import psycopg2
import pytest

from group_harness import GROUP
from group_servers import PG_PORT
from group_transaction_proxy import TransactionProxy, add_rule, answers, fixture_shared, value, wait_warm  # noqa: F401
from group_world import configured, fixture_group, long, problem, problems  # noqa: F401
from harness import lasts, wait_for

SSL_REQUEST = bytes.fromhex("0000000804d2162f")


@contextlib.contextmanager
def distant_stand_in(host):
    """Takes the host's place, needs 150 ms to agree to TLS and 300 ms for the handshake, and lets nobody in.
    Yields the list of finished handshakes."""
    def greet(peer):
        with contextlib.suppress(OSError), peer:
            if peer.recv(8) == SSL_REQUEST and not ended.wait(0.15) and peer.send(b"S") and not ended.wait(0.3):
                with context.wrap_socket(peer, server_side=True) as secure:
                    finished.append(secure.recv(200))

    def accept():
        with contextlib.suppress(OSError):
            while True:
                threading.Thread(target=greet, args=[listener.accept()[0]], daemon=True).start()
    ended, finished, context = threading.Event(), [], ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(host.data / "server.pem", host.data / "server.key")
    host.agent.kill()
    host.stop()
    with socket.create_server((host.address, PG_PORT)) as listener:
        threading.Thread(target=accept, daemon=True).start()
        try:
            yield finished
        finally:
            ended.set()
            listener.shutdown(socket.SHUT_RDWR)


@long
def test_no_reload_meets_a_handshake(group, monkeypatch):
    """pgbouncer would read freed memory, which these settings turn into a sure crash."""
    monkeypatch.setattr(TransactionProxy, "env", {"GLIBC_TUNABLES": "glibc.malloc.tcache_count=0:glibc.malloc.perturb=165"})
    with TransactionProxy(group, "pool_size: 2, warm: 1") as proxy:
        answers(proxy, group.primary().address)
        with proxy.connect() as client, distant_stand_in(group.standbys()[0]) as finished:
            wait_for(lambda: any(b"shop" in startup for startup in finished), "the warm pool tries to log in")
            for n in range(12):
                group.primary().sql(f"CREATE ROLE passing{n} LOGIN PASSWORD 'secret'")
                wait_for(lambda n=n: proxy.process.poll() or f"passing{n}" in str(proxy.console("SHOW USERS")), "it is loaded", every_s=0.1)
                assert proxy.process.poll() is None and value(client)


@long
def test_a_broken_certificate_stops_neither_a_move_nor_a_revocation(group):
    group.primary().sql("CREATE ROLE leaver LOGIN PASSWORD 'secret' IN ROLE people")
    with TransactionProxy(group, "pool_size: 3, warm: 2, roles: [shop, leaver]") as proxy:
        wait_warm(group, proxy)
        (proxy.dir / "proxy.key").write_text("half renewed")
        new = group.standbys()[0]
        with proxy.writes() as served, proxy.connect(user="leaver") as leaver:
            group.run("switchover", "--to", new.name)
            served(new)
            new.sql("ALTER ROLE leaver NOLOGIN")
            wait_for(lambda: all(row[1] != "leaver" or row[5] == "unix" for row in proxy.console("SHOW CLIENTS")), "it is out", every_s=0.2)
            with pytest.raises(psycopg2.Error):
                value(leaver)
        group.wait_whole()
        if "RELOAD failed" in (proxy.dir / "log").read_text():  # Before 1.25, only its log says so.
            assert "such as a certificate" in proxy.shown()["advice"]
        reloads = (proxy.dir / "log").read_text().count("RELOAD command")
        lasts(4, lambda: (proxy.dir / "log").read_text().count("RELOAD command") < reloads + 4, "the agent does not keep reloading")


@long
@pytest.mark.parametrize("roles", [", roles: [shop]", ""])
def test_a_move_fails_if_a_role_in_use_cannot_log_in_afterwards(group, roles):
    new = group.standbys()[0]
    hba = new.data / "pg_hba.conf"
    rules = hba.read_text()
    add_rule(new, "host all shop all reject")
    with TransactionProxy(group, f"pool_size: 3, warm: 2{roles}") as proxy, configured(new, "gtm.accept = 'client_rules'"):
        try:
            answers(proxy, group.primary().address)
            wait_for(lambda: "pg_hba.conf rejects" in (proxy.dir / "log").read_text(), "the agent knows the role")
            wait_for(lambda: group.ctl("switchover", "run", GROUP, "--to", new.name, "--dry-run").code == 0, "the finding is accepted", every_s=0.5)
            moved = group.ctl("switchover", "run", GROUP, "--to", new.name, "--yes")
            assert moved.code == 1 and "role shop does not get through" in " ".join(moved.err.split()), moved.out + moved.err
            assert problem(group, "PoolerTrouble")["severity"] == "critical"
        finally:
            hba.write_text(rules)
            new.sql("SELECT pg_reload_conf()")
        wait_for(lambda: "PoolerTrouble" not in problems(group), "the problem ends", every_s=0.2)
        assert group.ctl("operation", "watch", GROUP).code == 0
