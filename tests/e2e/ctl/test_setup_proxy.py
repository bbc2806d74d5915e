# SPDX-License-Identifier: Apache-2.0
"""gtmctl db proxy and db connect on hosts that are namespaces (setup_hosts.py), with the real PostgreSQL, HAProxy and pgbouncer."""
import json
import re
import shutil

import pytest

from docs_pages import DOCS
from gtmctl import GTMCTL
from harness import BUILD, SYSTEM_PG, TOOLS, wait_for
from lengths import long
from setup_hosts import World, etcdctl, join

PROXY = ("db", "proxy", "orders", "--timeout", "40s")
TLS = "-o ssl_cert_file=/etc/db.pem -o ssl_key_file=/etc/db.key"
CLUSTER = """regions: [{{name: us-east}}, {{name: eu-west}}]
groups:
  - name: orders
    driver: postgresql
    mode: asynchronous
    members: [{{name: pg-us-east, region: us-east, addresses: [{}]}}, {{name: pg-eu-west, region: eu-west, addresses: [{}]}}]
zones: [{{name: gtm.example.com, file: gtm.example.com.zone, names: [{{name: writer, types: [A], group: orders, role: writer}}]}}]
"""


@pytest.fixture(name="hosts", scope="module")
def fixture_hosts(tmp_path_factory):
    """The node with the primary, a standby, and a host that has only joined."""
    with World(tmp_path_factory.mktemp("proxy")) as world:
        world.init(regions=["us-east"])
        hosts = []
        for region in ("us-east", "eu-west", "ap-south"):
            hosts.append(world.host(region))
            if region != "us-east":
                world.ctl("node", "invite", f"{region}={hosts[-1].address}", "-d", "shop", "--agent-only", "--offline",
                          *["--with-database"] * (region == "eu-west"))
            join(hosts[-1], world.file(region))
        hosts[2].sh(f"cd {world.folder}; openssl req -x509 -newkey ec -pkeyopt group:P-256 -nodes -subj /CN=db.test -keyout db.key -out db.pem\n"
                    "cp db.pem /etc")
        for host, option in zip(hosts, ("--listen", "--standby")):
            host.sh(f"install -o postgres -m 600 {world.folder}/db.* /etc; chmod 644 /etc/db.pem\n"
                    f"pg_createcluster {SYSTEM_PG} main -o listen_addresses='*' {TLS} -- --no-sync; pg_conftool set ssl on\n"
                    f"echo hostssl all app all scram-sha-256 >>/etc/postgresql/{SYSTEM_PG}/main/pg_hba.conf\n"
                    f"pg_ctlcluster {SYSTEM_PG} main start; install {BUILD}/bin/gtmd /run; install -d -o postgres /var/lib/gtm-agent\n"
                    "echo exec runuser -u postgres -- /run/gtmd --config /etc/gtm/db.yaml >/run/units/gtm-agent.start")
            host.ctl("db", "enroll", "orders", option, "--yes")
        hosts[0].sh("cd /; runuser -u postgres -- psql -c \"CREATE USER app PASSWORD 'secret'\" -c 'CREATE DATABASE orders' "
                    "-c 'ALTER SYSTEM SET wal_compression = off' -c 'SELECT pg_reload_conf()'")
        (world.folder / "shop/cluster.yaml").write_text(CLUSTER.format(hosts[0].address, hosts[1].address))
        world.ctl("apply", "-f", "shop/cluster.yaml", "--yes")
        wait_for(lambda: item(hosts[0])["health"] == "up", "the standby follows", 120, 1, lambda: hosts[0].ctl("db", "show", "orders"))
        hosts[0].folder = world.folder
        yield hosts


def item(node):
    return json.loads(node.ctl("db", "show", "orders", "-o", "json"))["item"]


def server(host, url):
    """The member at which a client arrives."""
    ran = host.run("env", "PGUSER=app", "PGPASSWORD=secret", "psql", "-XAtc", "SELECT inet_server_addr()", url)
    print(ran.err)
    return ran.out.strip()


def printed(said):
    return re.search(r"libpq +(\S+)", said)[1]


def test_a_session_proxy_from_its_start_to_its_removal(hosts):
    node, standby, host = hosts
    with node.unchanged():
        assert "port 8443" in node.ctl(*PROXY, "--port", "8443", "--listen", node.address, "--allow", "192.0.2.0/24", code=5)
    with host.unchanged():
        assert "no database group stock" in host.ctl("replication", "proxy", "stock", code=5)
        assert "start gtm-haproxy@orders" in host.ctl(*PROXY, "--dry-run")
    host.sh("echo sleep 100 >/run/units/gtm-haproxy@orders.start")
    assert "libpq" not in host.ctl(*PROXY, "--timeout", "3s", code=1)
    host.sh("rm -f /run/units/gtm-haproxy@orders.start /run/units/gtm-haproxy@orders.pid")
    url = printed(host.ctl(*PROXY))
    assert server(host, url) == node.address and printed(node.ctl("db", "connect", "orders")) == url
    assert server(host, "host=db.test hostaddr=127.0.0.1 port=15432 dbname=orders sslmode=verify-full sslrootcert=/etc/db.pem") == node.address
    wait_for(lambda: server(host, url.replace("15432", "15433")) == standby.address, "readers get the standby", every_s=0.5)
    opened = (*PROXY, "--listen", "0.0.0.0", "--allow", standby.address)
    with host.unchanged():
        assert "Nothing needs to be changed" in host.ctl(*PROXY)
        assert re.search("ends its clients' sessions.*pg_hba.conf", host.ctl(*opened, code=2), re.S)
    assert "proxy/proxy-ap-south.pem" in host.ctl("cert", "renew", "--force")
    url = printed(host.ctl(*opened, "--yes"))
    assert (server(standby, url), server(node, url)) == (node.address, "")
    host.ctl(*PROXY, "--remove", "--yes")
    assert host.sh("find /etc/gtm /var/lib/gtm-proxy -type f ! -name 'host.j*'") == "" and not server(standby, url)
    assert "ap-south" not in etcdctl(node, "get --prefix --keys-only /gtm/v1/group/orders/pooler/")
    assert "Nothing needs to be changed" in host.ctl(*PROXY, "--remove")


def test_a_port_that_is_taken_on_the_new_address_is_refused(hosts):
    node = hosts[0]
    node.ctl(*PROXY, "--listen", "127.0.0.2", "--port", "2380")  # etcd has it on the host's address
    with node.unchanged():
        for address in node.address, "0.0.0.0":
            assert "port 2380" in node.ctl(*PROXY, "--listen", address, "--allow", node.address, "--yes", code=5)
        node.ctl(*PROXY, "--listen", "127.0.0.3", "--dry-run")
    node.ctl(*PROXY, "--remove", "--yes")


def test_both_kinds_beside_a_member(hosts):
    node, host, _ = hosts
    program = shutil.which(TOOLS / "pgbouncer-1.24/bin/pgbouncer")
    if program:
        host.sh(f"""echo '#!/bin/sh\nexec {program} "$@"' | install /dev/stdin /usr/local/sbin/pgbouncer""")
    if host.run("pgbouncer", "-V").out < "PgBouncer 1.24":
        pytest.skip("needs pgbouncer 1.24")
    pooled = (*PROXY, "--pooling", "transaction", "--pool-size", "2", "--server-ca", "/etc/db.pem")
    session = printed(host.ctl(*PROXY, "--port", "6432"))
    wait_for(lambda: etcdctl(node, "get /gtm/v1/group/orders/member/pg-us-east/clients"), "the primary's limit is known", every_s=0.5)
    with host.unchanged():
        assert "leaves 97 connections" in host.ctl(*pooled, "--pool-size", "98", code=5)
        assert "cannot read /etc/missing.pem" in host.ctl(*pooled, "--server-ca", "/etc/missing.pem", code=5)
    assert "secret" not in host.sh("ls /etc/gtm/proxy")
    own = "/etc/gtm-proxy/orders.transaction"
    host.sh(f"for end in pem key; do install -D -o gtm-proxy /etc/db.$end {own}.$end; done")
    said = host.ctl(*pooled)
    assert "advisory locks" in said and ":6434/" in printed(said)
    for text in (said, node.ctl("db", "connect", "orders"), (DOCS / "reference/connection-strings.md").read_text()):
        assert all(text.count(setting) == 1 for setting in ("ATTR_EMULATE_PREPARES", "pg_server_prepare=0", "binary_parameters=yes")), text
    assert server(host, printed(said) + "?sslmode=verify-full&" + re.search(r"sslrootcert=\S+", said)[0]) == node.address
    with host.unchanged():
        assert "Nothing needs to be changed" in host.ctl(*pooled)
        assert "not a certificate for" in host.ctl(*pooled, "--yes", "--tls-cert", f"{own}.key", "--tls-key", f"{own}.pem", code=5)
        other = re.search(r"sslrootcert=(\S+)", said)[1]
        assert "not a certificate for" in host.ctl(*pooled, "--yes", "--server-cert", other, "--server-key", f"{own}.key", code=5)
        host.ctl(*pooled, "--dry-run", "--tls-cert", f"{own}.pem", "--tls-key", f"{own}.key")
    host.ctl(*pooled, "--remove", "--yes")
    assert "secret" not in host.sh(f"cmp /etc/db.key {own}.key && cmp /etc/db.pem {own}.pem && ls /etc/gtm/proxy")
    assert server(host, session) == node.address and "proxy-eu-west.key" in host.files()


def test_the_manual_has_the_strings_that_connect_prints(hosts):
    node, standby, host = hosts
    page = (DOCS / "reference/connection-strings.md").read_text()
    strings = {one["client"]: one["string"] for one in json.loads(node.ctl("db", "connect", "orders", "-o", "json"))["items"] if not one["proxy"]}
    for client, string in strings.items():
        general = string.replace("writer.gtm.example.com:5432", "WRITER").replace(f"{node.address}:5432,{standby.address}:5432", "MEMBERS")
        assert f"| {client} | `{general}` |" in page
    host.sh(f"echo {node.address} writer.gtm.example.com >>/etc/hosts")
    assert server(host, strings["libpq"]) == node.address
    assert not server(host, strings["libpq"].replace("writer.gtm.example.com", standby.address))
    assert "no such client" in node.ctl("replication", "connect", "orders", "--client", "redis-py", code=4)


def test_agents_report_the_settings_that_doctor_checks(hosts):
    node = hosts[0]
    wait_for(lambda: item(node)["hosts"][0]["untuned"] == "autovacuum", "the owner's wal_compression counts", every_s=1)
    assert item(node)["hosts"][0]["congestion_control"] == node.sh("cat /proc/sys/net/ipv4/tcp_congestion_control").strip()


def test_a_host_with_only_proxies_never_gets_the_secret_key(hosts):
    node, standby, host = hosts
    secret = node.sh("cat /etc/gtm/secret.key")
    search = ("grep", "-rlF", secret.strip(), "/etc/gtm", "/var/lib/gtm-proxy")
    old = json.loads((node.folder / "shop/ap-south.join").read_text())
    assert secret.strip() not in str(old)

    # A database's host keeps the key when it joins again without the option.
    node.ctl("node", "invite", f"eu-west={standby.address}", "-d", node.folder / "shop", "--offline")
    join(standby, (node.folder / "shop/eu-west.join").read_bytes())
    assert "/etc/gtm/host.join" in standby.run(*search).out

    del old["only_proxy_key"]  # as version 0.3.0 has written the file
    old["files"]["secret.key"] = secret
    (host.root / "etc/gtm/host.join").write_text(json.dumps(old))
    assert server(host, printed(host.ctl(*PROXY, "--yes"))) == node.address and host.run(*search).out == ""
    assert "Join it again" in host.ctl("db", "enroll", "orders", "--driver", "postgresql", "--holds", "log", code=5)
    program = shutil.which(TOOLS / "pgbouncer-1.24/bin/pgbouncer")
    if not program:
        pytest.skip("needs pgbouncer 1.24")
    host.sh(f"""echo '#!/bin/sh\nexec {program} "$@"' | install /dev/stdin /usr/local/sbin/pgbouncer""")
    pooled = printed(host.ctl(*PROXY, "--pooling", "transaction", "--pool-size", "2"))
    assert server(host, pooled) == node.address and host.run(*search).out == ""


@long
def test_the_replication_password_is_replaced_when_a_host_is_removed(hosts):
    node, standby, host = hosts

    def sql(host, query):
        return host.sh(f'cd /; runuser -u postgres -- psql -XAtc "{query}"')

    verifier, sender = "SELECT rolpassword FROM pg_authid WHERE rolname LIKE 'gtm%'", "SELECT pid FROM pg_stat_replication"
    before = sql(node, verifier)
    host.ctl(*PROXY, "--yes")
    assert "gtmctl cert rotate" not in node.ctl("host", "remove", "ap-south", "--yes", "-d", node.folder / "shop")
    assert "has been removed from the cluster" in host.sh("cat /run/units/gtm-proxy-agent@orders.session.log")
    wait_for(lambda: sql(node, verifier) != before, "the role has a new password", 60, 1)
    stream = sql(node, sender)
    sql(node, f"SELECT pg_terminate_backend({stream})")
    wait_for(lambda: sql(node, sender) not in ("", stream) and item(node)["health"] == "up", "the standby has connected again", 60, 0.5)
    assert sql(standby, verifier) == sql(node, verifier)

    said = " ".join(node.ctl("host", "remove", "eu-west", "--yes", "-d", node.folder / "shop", code=1).split())
    assert "pg-eu-west still gets the changes of orders" in said and "gtmctl cert rotate" in said
    assert "has been removed from the cluster" in standby.sh("cat /run/units/gtm-agent.log")
    standby.sh(f"pg_ctlcluster {SYSTEM_PG} main stop")
    wait_for(lambda: node.run(GTMCTL, "host", "remove", "eu-west", "--yes").code == 0, "the access has ended", every_s=1)
