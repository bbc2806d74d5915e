# SPDX-License-Identifier: Apache-2.0
"""gtmctl cert rotate on joined hosts (setup_hosts.py), with the real etcd, gtmd and PostgreSQL."""
import base64
import json
import re
import shutil
import subprocess

import dns.message
import dns.query
import dns.rdatatype
import pytest

from access import made, make_certs, stored
from gtmctl import GTMCTL
from harness import BUILD, DEADLINE_S, SYSTEM_PG, TOOLS, wait_for
from lengths import long
from setup_hosts import REGIONS, etcdctl, join, own_etcd
from visited_hosts import VisitedWorld, await_health, traffic

# Like the usual one, but the connection is lost once a command that matches the file `cut` has run.
SSH = 'sh ssh "$@" || exit\n! { [ -e cut ] && echo "$*" | grep -qf cut && rm cut; } || exit 255\n'

FINGERPRINT = "openssl x509 -in /etc/gtm/ca.pem -outform DER | sha256sum"


class RotatedWorld(VisitedWorld):
    def found(self, regions, *more):
        (self.folder / "flaky-ssh").write_text(SSH)
        self.init(*more, regions=regions)
        shutil.copytree(self.secrets, self.folder / "stolen")

    def start(self, hosts, groups=None):
        """With a signed zone, whose private key is one of the stored secrets."""
        for host, region in zip(hosts, REGIONS):
            join(host, self.file(region))
        self.await_nodes(len(hosts))
        config = self.folder / "shop/cluster.yaml"
        config.write_text(config.read_text().replace("    names:\n", "    dnssec: {sign: true}\n    names:\n", 1) + (groups or ""))
        self.ctl("apply", "-f", config, "--now", "--yes")
        wait_for(lambda: "gtm.example.com" in self.ctl("zone", "sign", "gtm.example.com", code=None), "the zone has a key", every_s=0.5)
        wait_for(lambda: all(map(signs, hosts)), "the zone is signed", 60, 0.2)
        wait_for(lambda: self.ctl("host", "export", code=None).count('"address"') >= len(hosts), "all hosts are listed", every_s=0.3)

    def rotate(self, *args, code=0):
        done = subprocess.run([GTMCTL, "cert", "rotate", "--ssh", "sh flaky-ssh", "--timeout", "60s", *args], env=self.env, cwd=self.folder,
                              text=True, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, timeout=600, check=False)
        assert code in (None, done.returncode), done.stdout
        return " ".join(done.stdout.split())

    def await_checks(self, *args):
        wait_for(lambda: "nothing was changed" not in self.rotate(*args, "--dry-run", code=None), "all checks pass", 90, 1,
                 shown=lambda: self.rotate(*args, "--dry-run", code=None))


@pytest.fixture(name="world")
def fixture_world(tmp_path):
    with RotatedWorld(tmp_path) as world:
        yield world


def signs(host):
    answer = dns.query.udp(dns.message.make_query("gtm.example.com", "SOA", want_dnssec=True), host.address, DEADLINE_S).answer
    return any(rrset.rdtype == dns.rdatatype.RRSIG for rrset in answer)


def secrets_of(host):
    """The ID of the key that each stored secret needs."""
    entries = json.loads(etcdctl(host, "get --prefix /gtm/v1/ -w json"))["kvs"]
    found = {base64.b64decode(e["key"]).decode(): re.search(rb'"aes-256-gcm","key":"(\w+)"', base64.b64decode(e.get("value", ""))) for e in entries}
    return {name.removeprefix("/gtm/v1/"): match[1].decode() for name, match in found.items() if match}


def assert_only_the_new_keys_work(world, hosts, thieves, before):
    new_key = (world.secrets / "secret.key").read_text()
    for host in hosts:
        assert not any(thief.opens(host.address, port) for thief in thieves for port in (2379, 2380, 8443))
        assert stored(world.secrets, "admin").opens(host.address, 8443) and not stored(world.secrets, "admin").opens(host.address, 2379)
        assert set(host.sh("find /etc/gtm -name '*secret.key' -exec cat {} +").splitlines(True)) == {new_key}
        assert "rotation" not in host.files()
    after = secrets_of(hosts[0])
    assert after.keys() == before.keys() and len(set(after.values())) == 1 and not set(after.values()) & set(before.values())


def test_a_lost_laptop_is_replaced(world):
    world.found(REGIONS[:1])
    made(world.secrets, "user", "viewer", "left")
    make_certs(world.secrets, "revoke", "left")
    world.init(regions=REGIONS[:1])  # the host gets a revocation list, which outlives its CA
    host = world.host("us-east")
    world.start([host])
    wait_for(lambda: "secret/dns-cookie" in secrets_of(host), "the node has stored its secrets", every_s=0.5)
    old_file, before = world.file("us-east"), secrets_of(host)
    thieves = [stored(world.folder / "stolen", "admin"), made(world.folder / "stolen", "node", "us-east", "thief")]
    assert thieves[1].opens(host.address, 2379) and thieves[0].opens(host.address, 8443)
    assert before.keys() == {"secret/dns-cookie", "secret/dnssec-gtm.example.com"}
    make_certs(world.folder / "own", "ca")
    own_ca, own_person = (world.folder / "own/ca.pem").read_text(), made(world.folder / "own", "user", "viewer", "vera")
    host.sh(f"cat {world.folder}/own/ca.pem >>/etc/gtm/ca.pem")
    made(world.folder / "own", "user", "viewer", "alice")
    (world.folder / "alice.access").write_text(world.ctl("user", "add", "alice", "--role", "admin", "--force"))
    world.ctl("context", "import", "alice.access", "--name", "alice")
    shutil.copytree(world.folder / ".config/gtm", world.folder / "alice")
    host.ctl("user", "revoke", "admin", "--yes")
    # A thief with access to etcd can hide a record from the list, by leaving out its name.
    (world.folder / "eve.access").write_text(host.run(GTMCTL, "user", "add", "eve", "--role", "admin").out)
    world.ctl("context", "import", "eve.access", "--name", "eve")
    record = json.loads(etcdctl(host, "get --print-value-only /gtm/v1/person/eve"))
    etcdctl(host, f"put /gtm/v1/person/eve '{json.dumps({**record, 'name': ''})}'")
    wait_for(lambda: not world.ctl("whoami", "--context", "eve", code=None), "the hidden record lets nobody in")
    assert "--from ADDRESS" in world.rotate("-d", "shop", "--ssh", "false", code=5)
    for lost in ("shop", ".config"):
        shutil.rmtree(world.folder / lost)

    here = ("--from", host.address, "--yes")
    with host.unchanged():
        assert "--from ADDRESS" in world.rotate("--yes", code=5)
        assert "not the address of a host" in world.rotate("--from", "a;b", code=5)
        assert "fewer than three members" in world.rotate(*here, code=5)
        assert f"us-east ({host.address})" in world.rotate(*here, "--force", "--dry-run")
        assert "needs --yes" in world.rotate(*here[:2], "--force", code=2)
        entry = {"v": 1, "node": "hand-1", "region": "us-east", "credentials": {"expires": {}}}
        etcdctl(host, f"put /gtm/v1/node/hand-1 '{json.dumps(entry)}'")
        wait_for(lambda: "hand-1" in host.ctl("node", "list"), "the node is listed")
        assert "the node hand-1 was set up by hand" in world.rotate(*here, "--force", code=5)
        etcdctl(host, "del /gtm/v1/node/hand-1")
        wait_for(lambda: "hand-1" not in host.run(GTMCTL, "node", "forget", "hand-1", "--yes").out + host.ctl("node", "list"), "it is gone")
        assert not (world.folder / "shop").exists()

    cas = [host.sh(FINGERPRINT)]
    said = world.rotate(*here, "--force")
    cas.append(host.sh(FINGERPRINT.replace("/etc/gtm", str(world.secrets))))
    entries = json.loads(world.ctl("audit", "list", "-o", "json"))["items"]
    assert [[entry["before"], entry["after"]] for entry in entries if entry["verb"] == "cert rotate"] == [[ca[:64] for ca in cas]]
    assert "gtmctl user list" in said and "gtmctl export -d shop" in said
    assert_only_the_new_keys_work(world, [host], thieves, before)
    assert own_ca in host.sh("cat /etc/gtm/ca.pem") and own_person.opens(host.address, 8443)
    assert "admin" in world.ctl("whoami") and re.search(r"^alice +admin +expired", world.ctl("user", "list"), re.M)
    assert not world.ctl("whoami", "--context", "shop", "--cert", "alice/alice.user.pem", "--key", "alice/alice.user.key", code=None)
    assert "withdrawn" in world.ctl("whoami", "--context", "shop", "--cert", "own/alice.pem", "--key", "own/alice.key", code=10)
    assert "out of date" in join(host, old_file, code=5)
    world.ctl("export", "-d", "shop", "--yes")
    world.ctl("apply", "-f", "shop/cluster.yaml", "--now", "--yes")
    host.sh("systemctl stop gtmd; systemctl start gtmd")  # the private key must now come from its encrypted copy
    wait_for(lambda: host.run(GTMCTL, "node", "ready").code == 0 and signs(host), "the node signs again", 60, 0.5)
    later = world.host("eu-west")
    join(later, world.ctl("node", "invite", f"eu-west={later.address}", "-d", "shop").encode())
    world.await_nodes(2)


@long
def test_the_certificate_for_your_own_etcd_is_kept_and_a_stranger_agent_is_named(world):
    host = world.host("us-east")
    world.found(REGIONS[:1], *own_etcd(world, host))
    world.start([host], "groups: " + json.dumps([{"name": "carts", "driver": "redis", "mode": "asynchronous", "members": [
        {"name": name, "region": "us-east", "addresses": [at]} for name, at in (("one", host.address), ("two", "127.0.0.2"))]}]))
    shutil.rmtree(world.folder / "shop")
    before, go = host.sh("cat /etc/gtm/external-*"), ("--from", host.address, "-d", "other", "--yes")
    agent = {"members": [{"group": "carts", "member": "one", "driver": "redis", "data": "/run/redis", "config": "/run/redis/redis.conf"}]}
    host.sh("mkdir /run/redis; echo dir /run/redis >/run/redis/redis.conf; cd /etc/gtm\n"
            "{ sed -n '/^etcd:/,/^secret_key:/p' node.yaml; echo 'node: {name: redis, region: us-east}\nroles: [agent]\ndata_dir: /var/lib/agent\n"
            f"agent: {json.dumps(agent)}'; }} >redis.yaml")
    said = world.rotate(*go, code=5)
    assert "the agent of carts/two" in said and "carts/one" not in said
    said = world.rotate(*go, "--force")
    assert "Warning: the agent of carts/two" in said and "still open that etcd" in said and "--context shop-2" in said
    assert host.sh("cat /etc/gtm/external-*") == before == host.sh(f"cat {world.folder}/other/secrets/external-*")
    assert "gtm-us-east" in world.ctl("node", "list", "--context", "shop-2")
    assert not stored(world.folder / "stolen", "admin").opens(host.address, 8443)


@long
def test_your_own_etcd_with_certificates_from_the_cluster_is_waited_for(world):
    host = world.host("us-east")
    url, staged = f"https://{host.address}:2379", world.folder / "shop/secrets.new"

    def restart_etcd(folder, *trusted):
        make_certs(folder, "etcd", "member", host.address)
        host.sh(f"cat {' '.join(f'{one}/etcd-trust.pem' for one in trusted)} >/run/trust.pem; rm -f /run/units/theirs.log\n"
                f"echo exec env ETCD_UNSAFE_NO_FSYNC=true etcd --data-dir /var/lib/theirs --listen-client-urls {url} --advertise-client-urls {url} "
                f"--cert-file {folder}/member.pem --key-file {folder}/member.key --trusted-ca-file /run/trust.pem --client-cert-auth "
                ">/run/units/gtm-theirs.start; [ ! -e /run/units/gtm-theirs.pid ] || systemctl stop gtm-theirs\n"
                "rm -f /run/units/gtm-theirs.log; systemctl start gtm-theirs")
        wait_for(lambda: "serving client " in host.sh("cat /run/units/gtm-theirs.log"), "etcd runs", every_s=0.2)

    world.found(REGIONS[:1], "--etcd", url)
    restart_etcd(world.secrets, world.secrets)
    world.start([host])
    assert "to the CAs that its members trust" in world.rotate("-d", "shop", "--yes", code=1)
    restart_etcd(world.secrets, world.secrets, staged)
    assert "gtmctl cert make etcd" in world.rotate("-d", "shop", "--yes", code=1)
    restart_etcd(staged, world.secrets, staged)
    assert "If your own etcd trusts the old CA" in world.rotate("-d", "shop", "--yes")
    wait_for(lambda: host.run(GTMCTL, "record", "set", "gtm.example.com", "w", "A", "192.0.2.1").code == 0, "the node writes", every_s=0.5)


def start_databases(world, hosts, app):
    """The last agent has a node file and a certificate that were made by hand. Returns the URL of a proxy on `app`."""
    for host, option in zip(hosts, ("--listen", "--standby", "--standby")):
        host.sh(f"pg_createcluster {SYSTEM_PG} main -o listen_addresses='*' -- --no-sync\n"
                f"echo host all app all scram-sha-256 >>/etc/postgresql/{SYSTEM_PG}/main/pg_hba.conf\n"
                f"pg_ctlcluster {SYSTEM_PG} main start; install {BUILD}/bin/gtmd /run; install -d -o postgres /var/lib/gtm-agent\n"
                "echo exec runuser -u postgres -- /run/gtmd --config /etc/gtm/db.yaml >/run/units/gtm-agent.start")
        if host is hosts[-1]:
            make_certs(world.secrets, "node", "ap-south", "db-ap-south")
            host.sh("cd /etc/gtm; echo 'cp -a agent hand; sed s,agent/,hand/,g db.yaml >hand.yaml; rm -r agent db.yaml\n"
                    f"install -o postgres -m 600 {world.secrets}/db-ap-south.* hand' >/run/units/by-hand\n"
                    "sed -i 's,^,cd /etc/gtm; . /run/units/by-hand; ,; s,db.yaml,hand.yaml,' /run/units/gtm-agent.start")
        host.ctl("db", "enroll", "orders", option, "--yes")
    hosts[0].sh("cd /; runuser -u postgres -- psql -c \"CREATE USER app PASSWORD 'secret'\" -c 'CREATE DATABASE orders OWNER app'")
    members = [{"name": f"pg-{region}", "region": region, "addresses": [host.address]} for host, region in zip(hosts, REGIONS)]
    config = world.folder / "shop/cluster.yaml"
    config.write_text(config.read_text() + "groups: " + json.dumps([{"name": "orders", "driver": "postgresql", "mode": "synchronous",
                                                                     "members": members}]))
    world.ctl("db", "adopt", "orders", "-f", config, "--yes")
    await_database(hosts[0])
    program = shutil.which(TOOLS / "pgbouncer-1.24/bin/pgbouncer")
    if program:
        app.sh(f"""echo '#!/bin/sh\nexec {program} "$@"' | install /dev/stdin /usr/local/sbin/pgbouncer""")
    said = app.ctl("db", "proxy", "orders", *(("--pooling", "transaction", "--pool-size", "2") if program else ()))
    return re.search(r"libpq +(\S+)", said)[1]


def await_database(host):
    wait_for(lambda: json.loads(host.ctl("db", "show", "orders", "-o", "json"))["item"]["health"] == "up", "the standbys follow", 180, 1,
             lambda: host.ctl("db", "show", "orders"))


@long
def test_three_hosts_are_rotated_under_traffic_and_each_phase_is_interrupted(world):
    world.found(REGIONS[:3])
    hosts = us, eu, ap = list(map(world.host, REGIONS[:3]))
    world.start(hosts)
    app = world.host("sa-east")
    world.ctl("node", "invite", f"sa-east={app.address}", "-d", "shop", "--agent-only", "--offline")
    join(app, world.file("sa-east"))
    psql = f"PGUSER=app PGPASSWORD=secret psql -XAtq '{start_databases(world, hosts, app)}'"
    thieves = [stored(world.folder / "stolen", "admin"), made(world.folder / "stolen", "node", "us-east", "thief")]
    before, processes = secrets_of(us), [host.sh("cd /run/units; cat gtmd.pid gtm-agent.pid") for host in hosts]
    assert "group/orders/secret" in before and ("transaction" in app.files()) == ("group/orders/member/pg-us-east/logins" in before)
    assert "hand.yaml" in ap.files() and "db.yaml" not in ap.files()
    go = ("-d", "shop", "--yes", "--host", app.address)
    wait_for(lambda: "the agent of orders/sa-east" in world.rotate(*go[:2], "--dry-run", code=None), "the unlisted host is missed", 60, 1,
             lambda: world.rotate(*go[:2], "--dry-run", code=None))

    eu.sh("systemctl stop gtm-etcd")
    with ap.unchanged():  # it is visited first
        assert "etcd-eu-west" in world.rotate(*go, code=5)
        eu.sh("systemctl start gtm-etcd")
        await_health(us)
        world.await_checks(*go)
        (world.folder / f"{app.address}.pid").rename(world.folder / "aside")
        assert f"the host at {app.address} is away" in world.rotate(*go, code=5)
        (world.folder / "aside").rename(world.folder / f"{app.address}.pid")

    app.sh(f"{psql} -c 'CREATE TABLE t (at timestamptz)'\n"
           f"(while [ ! -e /run/stop ]; do echo 'INSERT INTO t VALUES (now());'; sleep 0.1; done | {psql} -v ON_ERROR_STOP=1; echo $? >/run/code) "
           ">/run/writer.log 2>&1 &")
    with traffic(world, hosts):
        eu.sh("touch /run/units/gtm-etcd.broken")  # the run ends between the file and the restart
        assert "is not finished" in world.rotate(*go, code=1)
        eu.sh("rm /run/units/gtm-etcd.broken")
        shutil.rmtree(world.folder / "shop/secrets.new")  # so the next run has to clean up after this one too
        for phase in ("issue", "retire"):
            (world.folder / "cut").write_text(f"{eu.address} .*--phase {phase}")
            assert "is not finished" in world.rotate(*go, code=1)
            assert not (world.folder / "cut").exists()
            ap.ctl("cert", "renew")
            wait_for(lambda: "RotationUnfinished" in ap.run(GTMCTL, "problems").out, "the rotation is listed", every_s=0.5)
            assert "cert rotate -d shop" in world.ctl("node", "invite", "eu-west=10.77.5.9", "-d", "shop", "--offline", code=5)
        with ap.unchanged():
            world.rotate(*go)
        wait_for(lambda: "RotationUnfinished" not in world.ctl("problems", code=None), "the rotation counts as finished", every_s=0.5)
    app.sh("touch /run/stop")
    wait_for(lambda: app.run("cat", "/run/code").out, "the writer has ended")
    assert app.sh("cat /run/code /run/writer.log") == "0\n"
    gaps = "SELECT at - lag(at) OVER (ORDER BY at) gap FROM t"
    rows, gap_s = app.sh(f"{psql} -c 'SELECT count(*), extract(epoch FROM max(gap)) FROM ({gaps}) g'").split("|")
    print(f"{rows} commits through the proxy, longest gap {float(gap_s):.2f} s")

    assert_only_the_new_keys_work(world, hosts, thieves, before)
    assert all(host.sh("grep -c BEGIN /etc/gtm/ca.pem /etc/gtm/etcd/ca.pem -h") == "1\n1\n" for host in hosts)
    assert processes == [host.sh("cd /run/units; cat gtmd.pid gtm-agent.pid") for host in hosts] and all(map(signs, hosts))
    assert app.sh("cat /etc/gtm/proxy/ca.pem") == (world.secrets / "ca.pem").read_text()
    assert (world.secrets / "old/secret.key").read_text() == (world.folder / "stolen/secret.key").read_text()
    world.ctl("db", "switchover", "orders", "--to", "pg-ap-south", "--yes", "--reason", "the agents work")
    await_database(us)

    # As the manual says to replace the replication password.
    verifier = "cd /; runuser -u postgres -- psql -XAtc \"SELECT rolpassword FROM pg_authid WHERE rolname LIKE 'gtm%'\""
    old = ap.sh(verifier)
    etcdctl(us, "del /gtm/v1/group/orders/secret")
    wait_for(lambda: ap.sh(verifier) != old, "the role has a new password", 60, 0.5)
    await_database(us)
    world.ctl("db", "switchover", "orders", "--to", "pg-us-east", "--yes", "--reason", "the new password works")
    await_database(us)


@long
def test_a_host_behind_nat_is_rotated(world):
    host = world.host("us-east")
    (world.folder / "flaky-ssh").write_text(SSH)
    host.sh("ip addr flush dev wan0; ip addr add 192.168.0.5/32 dev wan0; ip route replace 10.77.0.0/16 dev wan0 src 192.168.0.5\n"
            "nft 'add table ip nat; add chain ip nat i { type nat hook prerouting priority -100; }; "
            f"add rule ip nat i ip daddr {host.address} dnat to 192.168.0.5'")
    world.ctl("init", "shop", "--zone", "gtm.example.com", f"--host=us-east={host.address},local=192.168.0.5")
    world.start([host])
    world.rotate("-d", "shop", "--yes", "--force")
    assert not stored(world.secrets / "old", "admin").opens(host.address, 8443) and "gtm-us-east" in world.ctl("node", "list")
