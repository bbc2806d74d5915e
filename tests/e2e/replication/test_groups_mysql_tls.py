# SPDX-License-Identifier: Apache-2.0
"""Replication of MariaDB and MySQL is encrypted and verified without a setting, and its password is in no log."""
import contextlib
import pathlib
import shutil

import pytest

from certs import Certs
from group_harness import MANUAL
from group_restarts import restart
from group_servers import give, owned_folder
from group_world import findings
from harness import address, wait_for
from lengths import long
from mysql_harness import FLAVOURS, mysql_group, rows, wait_finding

LOGS = "general_log = ON\ngeneral_log_file = general.log\nslow_query_log = ON\nslow_query_log_file = slow.log\nlong_query_time = 0\n"
NAMES = ",".join(f"IP:{address(31 + i)}" for i in range(3))


@contextlib.contextmanager
def owners_certificate(names=NAMES, **kw):
    """Yields a CA, and the settings of a server with a certificate from it."""
    certs = Certs(owned_folder())
    try:
        cert, key = issue(certs, names, **kw)
        yield certs, f"ssl_ca = {certs.ca}\nssl_cert = {cert}\nssl_key = {key}\n"
    finally:
        shutil.rmtree(certs.dir)


def issue(certs, names=NAMES, **kw):
    pair = certs.odd("db", names, usage="serverAuth", **kw)
    for path in certs.dir.iterdir():
        give(path)
    return pair


def verifies(standby, primary):
    stream = standby.replica()
    return (stream.get("Slave_IO_Running"), stream.get("Master_SSL_Allowed"), stream.get("Master_SSL_CA_File")) == (
        "Yes", "Yes", f"{standby.data}/gtm-trust-{primary.name}.pem")


def wait_verified(group):
    primary = group.wait_whole()
    wait_for(lambda: all(verifies(host, primary) for host in group.standbys()), "the standbys verify the primary")
    wait_for(lambda: not {"plain_replication", "unverified_replication", "tls_pending"} & set(findings(group)), "nothing is found",
             shown=lambda: findings(group))
    return primary


def swap_certificate(primary):
    """The server gets a valid certificate for its address from another CA, and the streams must log in again."""
    with owners_certificate() as (other, _):
        files = {name: primary.data / path for name in ("ca", "cert", "key") if (path := primary.value(f"SELECT @@ssl_{name}"))}
        cert, key, ca = (pathlib.Path(path).read_text() for path in (*other.pair("db"), other.ca))
    for path in files.values():
        path.write_text(ca if path == files.get("ca") else cert + ca + key)
    primary.sql("FLUSH LOCAL SSL" if primary.mariadb else "ALTER INSTANCE RELOAD TLS")


def end_streams(primary):
    for stream, in primary.sql("SELECT ID FROM information_schema.PROCESSLIST WHERE COMMAND LIKE 'Binlog Dump%'"):
        primary.value(f"KILL {stream}")  # it may have ended meanwhile


@pytest.mark.parametrize("flavour", FLAVOURS)
def test_streams_are_verified_and_only_the_agent_vouches_for_a_new_certificate(flavour):
    with mysql_group(flavour, found=False, settings=LOGS) as group:
        group.found(failover=MANUAL)
        if flavour == "mariadb":
            for host in group.hosts:
                wait_finding(group, host, "tls_pending")
            restart(group)
        primary = wait_verified(group)
        standby = group.standbys()[0]
        if primary.mariadb:  # without that, its stream would accept a server that denies TLS
            assert standby.replica()["Master_SSL_Verify_Server_Cert"] == "Yes"
        primary.agent.stop()
        swap_certificate(primary)
        end_streams(primary)
        wait_for(lambda: "SSL" in standby.replica()["Last_IO_Error"], "the standby refuses the certificate", shown=standby.replica)
        assert standby.replica()["Slave_IO_Running"] != "Yes"
        primary.agent.start()
        assert wait_verified(group) is primary
        for host in group.hosts:
            logs = [host.log, host.data / "general.log", host.data / "slow.log", *host.data.glob("bin.0*")]
            assert [log for log in logs if b"Gg1-" in log.read_bytes()] == []
        if primary.mariadb:
            assert primary.value("SELECT @@max_connect_errors") == 100
            primary.sql("SET GLOBAL require_secure_transport = ON")
            wait_for(lambda: primary.value("SELECT @@max_connect_errors") == 2**32 - 1, "gtm's probes can get no host blocked")


@long
@pytest.mark.parametrize("flavour", FLAVOURS)
def test_a_new_copy_comes_from_a_verified_server_and_has_a_certificate_of_its_own(flavour):
    with mysql_group(flavour) as group:
        if flavour == "mariadb":
            restart(group)
        primary = wait_verified(group)
        empty = group.standbys()[0]
        assert group.heal_without_data(empty) is primary
        group.run_until_done("switchover", "--to", empty.name)
        assert wait_verified(group) is empty
        empty.agent.stop()
        empty.kill()
        shutil.rmtree(empty.agent.state)
        empty.start()  # as after gtm's removal


@long
@pytest.mark.parametrize("flavour", FLAVOURS[:2])
def test_the_owners_certificate_is_verified_and_an_expired_one_still_encrypts(flavour):
    with owners_certificate() as (certs, settings), mysql_group(flavour, settings=settings) as group:
        primary = wait_verified(group)
        assert primary.value("SELECT @@ssl_cert") == certs.pair("db")[0] and "ssl" not in primary.option_file.read_text()
        issue(certs, days=("20200101000000Z", "20210101000000Z"))
        assert "expired" in wait_finding(group, primary, "unverified_replication")["found"]
        primary.sql("FLUSH LOCAL SSL" if primary.mariadb else "ALTER INSTANCE RELOAD TLS NO ROLLBACK ON ERROR")
        end_streams(primary)
        primary.sql("INSERT INTO app.orders VALUES ('expired', 1)")
        for standby in group.standbys():
            wait_for(lambda: rows(standby, "expired") == 1, f"{standby} streams")
            assert standby.replica()["Master_SSL_Allowed"] == "Yes"


@long
@pytest.mark.parametrize("flavour", FLAVOURS[:2])
def test_a_certificate_that_was_replaced_but_not_loaded_locks_nobody_out(flavour):
    with owners_certificate() as (certs, settings), mysql_group(flavour, found=False, settings=settings) as group:
        issue(certs)
        group.found(failover=MANUAL)
        primary = group.wait_whole()
        assert "has not loaded" in wait_finding(group, primary, "unverified_replication")["found"]
        assert all(standby.replica()["Master_SSL_Allowed"] == "Yes" for standby in group.standbys())


@long
def test_an_owner_who_has_switched_tls_off_is_told():
    with mysql_group(settings="skip_ssl\n") as group:
        assert "offers no TLS" in wait_finding(group, group.hosts[0], "plain_replication")["found"]
        assert "ssl" not in group.hosts[0].option_file.read_text()
        wait_for(lambda: "ReplicationProtection" in group.ctl("problems").out, "it is a problem")


@long
def test_the_default_verification_of_newer_mariadbs_works_or_names_the_library_that_it_needs():
    with mysql_group("mariadb", found=False) as group:
        primary, standby = group.hosts[:2]
        if primary.value("SELECT @@have_ssl") != "YES":
            pytest.skip("it needs MariaDB 11.4 or later")
        for host in group.hosts[1:]:
            host.sql("STOP REPLICA")
            host.follow(primary, ", MASTER_SSL_VERIFY_SERVER_CERT = 1")
        group.world.apply(group.intent())
        for host in group.hosts:
            host.agent.start()
        wait_for(lambda: "install the libmariadb3" in standby.agent.log.read_text() or
                 standby.replica().get("Master_User", "").startswith("gtm_") and standby.replica()["Slave_IO_Running"] == "Yes",
                 "it streams, or says why not")
        assert standby.replica()["Master_SSL_Verify_Server_Cert"] == "Yes"
