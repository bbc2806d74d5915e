# SPDX-License-Identifier: Apache-2.0
"""What the owner had set before gtm stays: TLS, settings, time-outs, the server's environment, and the clients' way in. The tests
go through one cluster's life, in their order."""
import contextlib
import json
import re
import shutil

import pytest

from group_debian import DebianHost
from group_harness import AUTO, GROUP, MANUAL, Group, group_cluster
from group_servers import PG_BIN, as_owner, give, proc, shared_folder
from group_world import problem, wait_allowed
from harness import wait_for
from lengths import long

IN_ORDER = True  # see lengths.py
SECRET, PASSWORD = "key of the 'archive'", "agent's pass word"
HBA = """\
local all tester trust
local all postgres {method}
local all admin scram-sha-256
hostnossl replication all all reject
hostssl replication copier all trust clientcert=verify-ca
hostssl all admin all cert
host postgres app all trust
host all all all scram-sha-256
"""
PATIENT = "-c statement_timeout=0 -c idle_session_timeout=0"
SHOP = "host shop app 192.0.2.0/24 ldap ldapserver=ldap ldapbasedn=x ldapbinddn=y ldapbindpasswd=unsaid\n"


def certificate(path, name, names=None):
    ca = shared_folder() / "ca"
    signed = ["-CA", f"{ca}.crt", "-CAkey", f"{ca}.key", "-addext", "basicConstraints=CA:FALSE"] if path != ca else []
    as_owner("openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-days", "2", "-subj", f"/CN={name}",
             "-keyout", f"{path}.key", "-out", f"{path}.crt", *signed, *(["-addext", f"subjectAltName={names}"] if names else []))


class OwnersHost(DebianHost):
    """Its client certificate lies in its data folder, and is named by a relative path."""

    def create(self, source=None, foreign=False, empty=False):
        ca = shared_folder() / "ca"
        if not source:
            certificate(ca, "ca")
        certificate(self.dir / "server", self.name, f"IP:{self.address}")
        self.settings += f"ssl = on\nssl_ca_file = '{ca}.crt'\nssl_cert_file = '{self.dir}/server.crt'\nssl_key_file = '{self.dir}/server.key'\n"
        if source:  # lets the first copy through
            source.rules(before="host replication copier all trust\n")
        super().create(source)
        if source:
            source.rules()
            (self.data / "postgresql.auto.conf").write_text(
                f"primary_conninfo = 'host={source.address} port={source.port} user=copier sslmode=verify-full sslrootcert={ca}.crt"
                " sslcert=client.crt sslkey=client.key keepalives_idle=17'\n")
        else:
            self.sql("CREATE ROLE admin LOGIN SUPERUSER PASSWORD %s", PASSWORD)
        if self.pid():
            self.stop()
        certificate(self.data / "client", "copier")
        (self.etc / "environment").write_text("FROM_FILE = 'key of the ''archive'''  # as Debian documents it\nPGPASSWORD = 'of another role'\n")
        self.rules()
        return self

    def debian(self, *words):
        return super().debian("prlimit", "--nofile=777:", *words)

    def rules(self, before="", method="peer"):
        text = (self.etc / "pg_hba.conf").read_text()
        block = text[:text.index("# gtm: end\n") + 11] if "# gtm: end\n" in text else ""
        (self.etc / "pg_hba.conf").write_text(block + before + HBA.format(method=method))
        if self.pid():
            self.sql("SELECT pg_reload_conf()")

    def keys(self, **keys):
        """Further keys of its agent's entry, in place of earlier ones."""
        self.agent.stop()
        text = re.sub(r"(guard/socket).*", r"\1", self.agent.config.read_text().rstrip())
        self.agent.config.write_text(text + "".join(f", {key}: {json.dumps(value)}" for key, value in keys.items()) + "}]}\n")
        self.agent.start()

    def start_by_hand(self, **variables):
        """As a unit would, with variables that stand in no file."""
        self.stop()
        self.debian("env", *(f"{k}={v}" for k, v in variables.items()), PG_BIN / "pg_ctl", "start", "-D", self.data, "-l", self.log,
                    "-o", f"-c config_file={self.etc}/postgresql.conf")

    def variables(self):
        return dict(pair.split("=", 1) for pair in proc(self.pid(), "environ").split("\0") if "=" in pair)

    def file_settings(self):
        return dict(self.sql("SELECT name, setting FROM pg_file_settings ORDER BY seqno"))


@pytest.fixture(scope="module", name="shared")
def fixture_shared():
    with group_cluster() as world, Group(world, host_class=OwnersHost, settings="wal_sender_timeout = 5min\n") as group:
        us, eu, ap = group.hosts
        us.start_by_hand(FROM_UNIT=SECRET, PGHOST="/nowhere", PGPASSWORD="of another role")
        eu.set("wal_keep_size", "2GB")
        (eu.dir / "password").write_text(PASSWORD + "\n")
        certificate(ap.dir / "admin", "admin")
        for host in (eu, ap):
            host.rules(method="reject")
        us.agent.start()
        eu.keys(user="admin", password={"file": str(give(eu.dir / "password"))})
        ap.keys(user="admin", dsn=f"host={ap.address} sslmode=require sslcert={ap.dir}/admin.crt sslkey={ap.dir}/admin.key")
        yield group


@pytest.fixture(name="group")
def fixture_group(shared):
    yield shared
    shared.tell()


def adopt(group, *args):
    return group.adopt("--timeout", "50s", *args, failover=MANUAL)


def refused(group, *causes):
    ran = adopt(group, "--dry-run")
    assert ran.code == 5 and all(cause in " ".join(ran.err.split()) for cause in causes), (ran.code, ran.out, ran.err)


def findings(group, name):
    item = group.world.running()[0].get(f"/groups/{GROUP}/preflight").json["item"]
    return {f["member"]: f["found"] for f in item["findings"] if f["name"] == name}


def role_gets_in(host, options):
    passfile = next(host.agent.state.rglob("passfile"))
    with contextlib.suppress(AssertionError):
        return as_owner(PG_BIN / "psql", "-XAtw", "-c", "SELECT 1",
                        f"host={host.address} port={host.port} user=gtm_replication dbname=postgres passfile={passfile} {options}"
                        f" options='{PATIENT}'") == "1\n"
    return False


def check_protection(group):
    primary = group.wait_whole()
    senders = primary.sql("SELECT ssl, client_dn FROM pg_stat_replication JOIN pg_stat_ssl USING (pid)")  # WAL keepers may be among them
    assert len(senders) >= 2 and set(senders) == {(True, "/CN=copier")}
    for host in group.standbys():
        conninfo = host.value("SHOW primary_conninfo")
        assert all(option in conninfo for option in ("sslmode=verify-full", "sslcert=client.crt", "keepalives_idle=17")), conninfo
    assert role_gets_in(primary, f"sslcert={primary.data}/client.crt sslkey={primary.data}/client.key")
    assert not role_gets_in(primary, "sslmode=disable") and not role_gets_in(primary, "sslmode=require")


def test_a_member_that_could_not_keep_the_protection_is_refused(group):
    us, _, ap = group.hosts
    (us.data / "client.crt").rename(us.dir / "away")
    refused(group, "pg-us: pg_hba.conf demands TLS and a client certificate", "replication_options")
    (us.dir / "away").rename(us.data / "client.crt")
    certificate(ap.dir / "server", ap.name, "DNS:another.example.com")
    ap.sql("SELECT pg_reload_conf()")
    refused(group, "pg-ap: with the TLS options of replication", "does not match host name")
    certificate(ap.dir / "server", ap.name, f"IP:{ap.address}")
    ap.sql("SELECT pg_reload_conf()")


@long
def test_wrong_programs_logins_and_rules_are_refused(group):
    us, eu, _ = group.hosts
    programs = us.dir / "bin"
    programs.mkdir()
    for program in PG_BIN.iterdir():
        (programs / program.name).symlink_to(program)
    (programs / "pg_basebackup").unlink()
    (programs / "pg_basebackup").write_text("#!/bin/sh\necho 'pg_basebackup (PostgreSQL) 12.1'\n")
    (programs / "pg_basebackup").chmod(0o755)
    us.keys(bin_dir=str(programs))
    refused(group, "pg_basebackup is of PostgreSQL 12", "bin_dir")
    us.keys(user="admin", password={"file": str(eu.dir / "password")}, dsn=f"host={eu.dir}")
    refused(group, "pg-us:", "another server")
    us.keys(replication_options="sslmod=verify-full")
    refused(group, "pg-us:", "cannot have sslmod")
    us.keys()
    for method, cause in (("cert", "its client certificate is for copier"), ("gss", "write your own gss rule")):
        eu.rules(before=f"hostssl replication copier all {method}\n", method="reject")
        refused(group, "pg-us:", cause)
    eu.rules(method="reject")


def test_the_dry_run_names_all_that_changes(group):
    def state(host):
        files = {p: p.read_bytes() for p in host.etc.rglob("*") if p.is_file() and p.name != "log"}
        return host.file_settings(), files, {p.name for p in host.data.iterdir()}
    before = {host: state(host) for host in group.hosts}
    ran = adopt(group, "--dry-run", "-o", "json")
    assert ran.code == 0, ran.out + ran.err
    item = json.loads(ran.out)["item"]
    ran = adopt(group, "--yes")
    assert ran.code == 0, ran.out + ran.err
    group.wait(lambda g: not findings(group, "brake"), "the primary is protected against a restart")
    for host, (settings, files, names) in before.items():
        listed = [c["text"] for c in item["changes"] + item["after_restart"] if c["member"] == host.name]
        now, files_now, names_now = state(host)
        changed = [name for name in {*settings, *now} if settings.get(name) != now.get(name) and not name.startswith("gtm.")]
        changed += [str(path) for path in files_now if files.get(path) != files_now[path]] + list(names_now - names)
        assert "synchronous_standby_names" in changed and f"{host.etc}/pg_hba.conf" in changed
        assert [what for what in changed if what not in " ".join(listed)] == [], listed
        for text in ("only with TLS and a client certificate", "sslmode=verify-full", f"keeps the server's log in {host.log}"):
            assert text in " ".join(listed), listed
        assert ("keeps your wal_keep_size=2GB" in listed) == (host.name == "pg-eu")
    check_protection(group)
    assert not findings(group, "client_rules") and not findings(group, "replication_tls") and not findings(group, "weak_rules")


def test_defaults_give_way_to_the_owner(group):
    us, eu, ap = group.hosts
    assert [h.value("SHOW wal_keep_size") for h in group.hosts] == ["1GB", "2GB", "1GB"]
    assert us.value("SHOW wal_sender_timeout") == "5min" and us.value("SHOW wal_receiver_timeout") == "1min"
    assert "wal_sender_timeout=10s" in eu.value("SHOW primary_conninfo")
    us.sql("ALTER SYSTEM SET wal_keep_size = '200MB'")
    us.sql("SELECT pg_reload_conf()")
    ap.set("wal_retrieve_retry_interval", "7s")
    wait_for(lambda: "200MB" in findings(group, "wal_keep_size").get("pg-us", "") and "7s" in findings(group, "slow_settings").get("pg-ap", ""),
             "preflight says what they cost", every_s=0.2)
    assert us.value("SHOW wal_keep_size") == "200MB"
    us.sql("ALTER SYSTEM RESET wal_keep_size")
    wait_for(lambda: us.value("SHOW wal_keep_size") == "1GB", "the default is back", every_s=0.2)


def test_a_standby_that_lacks_a_client_rule_is_no_target(group):
    us, eu, ap = group.hosts
    us.rules(before=SHOP + f"host all backup {us.address}/32 trust\n")
    ap.rules(before="host all app 192.0.0.0/16 trust\n", method="reject")
    wait_for(lambda: list(findings(group, "client_rules")) == ["pg-eu"], "only pg-eu lacks it", every_s=0.2)
    lacks = '"host shop app 192.0.2.0/24 ldap" of pg_hba.conf'
    problem(group, "StandbyRefusesClients")
    wait_for(lambda: "Standby pg-eu of database" in group.ctl("doctor").out, "doctor names it", every_s=0.2)
    ran = group.ctl("switchover", "run", GROUP, "--to", "pg-eu", "--yes")
    assert ran.code == 5 and lacks in " ".join((ran.out + ran.err).split()), ran.out + ran.err
    stored = group.etcd.ctl("get", "--prefix", "")
    assert "192.0.2.0/24" in str(stored) and "unsaid" not in str(stored) and "archive'" not in str(stored)
    us.rules()
    ap.rules(method="reject")
    wait_for(lambda: not findings(group, "client_rules"), "nothing is lacking", every_s=0.2)
    wait_for(lambda: "Every PostgreSQL standby has the client rules" in group.ctl("doctor").out, "doctor agrees", every_s=0.2)


def test_gtms_rules_follow_the_owners_networks_and_outlive_the_owners_rule(group):
    def block(host):
        return (host.etc / "pg_hba.conf").read_text().partition("# gtm: end")[0]
    assert all("gtm_replication all scram" in block(host) for host in group.hosts)
    for host in group.hosts:
        file = host.etc / "pg_hba.conf"
        file.write_text(re.sub("hostssl replication copier.*\n", "", file.read_text()))
    wait_for(lambda: not any("gtm_replication all scram" in block(host) for host in group.hosts), "only members get in", every_s=0.2)
    check_protection(group)
    assert all("clientcert=verify-ca" in block(host) for host in group.hosts)
    for host, method in zip(group.hosts, ("peer", "reject", "reject")):
        host.rules(method=method)
    wait_for(lambda: all("gtm_replication all scram" in block(host) for host in group.hosts), "the network is back", every_s=0.2)


def test_a_former_primary_keeps_its_environment_and_gets_the_tls_options(group):
    us = group.hosts[0]
    pid, logged = us.pid(), us.log.stat().st_size
    us.keys()
    group.run("switchover", "--to", "pg-eu")
    check_protection(group)
    variables = us.variables()
    assert us.pid() != pid and (variables["FROM_UNIT"], variables["FROM_FILE"], variables["PGHOST"]) == (SECRET, SECRET, "/nowhere")
    assert re.search(r"Max open files +777 ", proc(us.pid(), "limits"))
    assert "entering standby mode" in us.log.read_text()[logged:]
    assert [p.stat().st_mode & 0o777 for p in us.agent.state.rglob("*") if p.is_file() and SECRET.encode() in p.read_bytes()] == [0o600]
    assert SECRET not in us.agent.log_text()


@long
def test_time_outs_of_the_owner_do_not_end_the_agents_sessions(group):
    primary = group.wait_whole()
    names = [name for name, in primary.sql("SELECT name FROM pg_settings WHERE name ~ '^(statement|idle_.*session|transaction)_timeout$'")]
    for role in ("admin", "postgres", "gtm_replication"):
        for name in names:
            primary.sql(f"ALTER ROLE {role} SET {name} = 1")
    primary.sql("SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE application_name = 'gtm agent'")
    wait_for(lambda: group.ctl("switchover", "run", GROUP, "--to", "pg-ap", "--dry-run").code == 0, "the primary's agent is back", every_s=0.2)
    group.run("switchover", "--to", "pg-ap")
    check_protection(group)
    assert not [line for h in group.hosts for line in h.log.read_text().splitlines() if re.search("due to (statement|idle|transaction)", line)]


@long
def test_a_rebuild_from_nothing_keeps_tls_and_environment(group):
    us = group.hosts[0]
    us.kill_host()
    shutil.rmtree(us.data)
    us.start_host()
    check_protection(group)
    assert us.variables()["FROM_UNIT"] == SECRET


@long
def test_a_failover_prefers_a_standby_that_lets_clients_in(group):
    _, eu, ap = group.hosts
    assert group.wait_whole() is ap
    group.apply(AUTO)
    ap.rules(before=SHOP, method="reject")
    wait_for(lambda: len(findings(group, "client_rules")) == 2, "both lack it", every_s=0.2)
    ap.kill_host()
    problem(group, "ApprovalWaits")
    wait_allowed(group, "failover")
    ran = group.ctl("failover", "run", GROUP, "--dry-run")
    assert ran.code == 0 and "can take over, but it lacks" in " ".join((ran.out + ran.err).split()), ran.out + ran.err
    eu.rules(before=SHOP, method="reject")
    wait_for(lambda: "pg-eu" not in findings(group, "client_rules"), "pg-eu has it", every_s=0.2)
    group.ctl("operation", "approve", GROUP, "--yes")  # unless gtm has gone on by itself
    assert group.primary(but=ap) is eu
    ap.start_host()
    check_protection(group)


@long
def test_a_group_of_an_older_agent_streams_on_and_is_tightened_when_it_can_be(group):
    """The files are put as an agent left them that knew nothing of the owner's settings."""
    primary = group.wait_whole()
    pids = [h.pid() for h in group.hosts]
    for host in group.hosts:
        host.agent.stop()
        state = next(host.agent.state.rglob("hba")).parent
        block = re.sub(r"# Protection.*\n|.* reject\n| clientcert=\S+", "", (state / "hba").read_text()).replace("hostssl", "host")
        hba = host.etc / "pg_hba.conf"
        hba.write_text(hba.read_text().replace((state / "hba").read_text(), block))
        (state / "hba").write_text(block)
        for name in ("connection", "unforced"):
            (state / name).unlink()
        give(state / "postgresql.auto.conf.original").write_text(
            "wal_receiver_timeout = '3min'\n" + ("primary_conninfo = 'sslmode=verify-full sslcert=client.crt'\n" if host.name == "pg-ap" else ""))
        for name in ("wal_sender_timeout", "wal_receiver_timeout"):
            host.sql(f"ALTER SYSTEM SET {name} = '10s'")
        host.sql("SELECT pg_reload_conf()")
    for host in group.hosts:
        host.agent.start()
    wait_for(lambda: len(findings(group, "weak_rules")) == 3 and "verify-full" in findings(group, "weak_stream").get("pg-ap", ""),
             "both weaknesses are named", every_s=0.2)
    wait_for(lambda: all(h.sql("SELECT current_setting('wal_sender_timeout'), current_setting('wal_receiver_timeout')") == [("5min", "3min")]
                         for h in group.hosts), "the owner's time-outs are back", every_s=0.2)
    wait_for(lambda: not any("client.crt" in h.value("SHOW primary_conninfo") for h in group.standbys()), "they stream without", every_s=0.2)
    assert group.wait_whole() is primary and role_gets_in(primary, "sslmode=require")
    options = f"sslmode=verify-full sslrootcert={shared_folder()}/ca.crt sslcert=client.crt sslkey=client.key keepalives_idle=17"
    for host in group.hosts:
        host.rules()
        host.keys(replication_options=options)
    wait_for(lambda: not role_gets_in(primary, "sslmode=require") and not findings(group, "weak_stream") and
             all("client.crt" in h.value("SHOW primary_conninfo") for h in group.standbys()), "the rules are tightened", every_s=0.2)
    check_protection(group)
    assert [h.pid() for h in group.hosts] == pids
