# SPDX-License-Identifier: Apache-2.0
"""gtmctl store secure, on joined hosts (setup_hosts.py) whose etcd trusts the CA that also signs people.

The folder is turned into one from before etcd-trust.pem."""
import json
import re
import subprocess

import pytest

from access import made, make_certs, stored
from gtmctl import GTMCTL
from harness import BUILD, wait_for
from lengths import long
from setup_hosts import REGIONS, join, members
from visited_hosts import VisitedWorld, await_health, traffic

END = "-----END CERTIFICATE-----\n"


class OldWorld(VisitedWorld):
    def old_ctl(self, *args):
        return subprocess.run([GTMCTL, *args], env=self.env, cwd=self.folder, check=True, stdout=subprocess.PIPE).stdout

    def make_old(self, *args):
        """The first run makes the issuers, and the second hands them out as they used to be."""
        self.old_ctl(*args)
        (self.secrets / "etcd-trust.pem").unlink(missing_ok=True)
        for issuer in self.secrets.glob("issuer-*.pem"):
            issuer.write_text(issuer.read_text().split(END)[0] + END)
        return self.old_ctl(*args)

    def found(self, regions):
        self.make_old("init", "shop", "--zone", "gtm.example.com", *(f"--host={r}={self.wan.address(r, 1)}" for r in regions))
        hosts = list(map(self.host, regions))
        for host, region in zip(hosts, regions):
            assert "gtmctl store secure" in " ".join(join(host, self.file(region)).split())
        self.await_nodes(len(hosts))
        return hosts

    def secure(self, *args, code=0):
        done = subprocess.run([GTMCTL, "store", "secure", "-d", "shop", "--ssh", "sh ssh", *args], env=self.env, cwd=self.folder, text=True,
                              stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, timeout=600, check=False)
        assert code in (None, done.returncode), done.stdout
        return " ".join(done.stdout.split())

    def await_checks(self):
        """A node takes a moment to report a new certificate."""
        wait_for(lambda: "nothing was changed" not in self.secure("--dry-run", code=None), "all checks pass", 90, 1)

    def reported(self):
        items = json.loads(self.ctl("problems", "-o", "json", code=None))["items"]
        return {port for p in items if (p["name"], p["severity"]) == ("StoreAcceptsUsers", "critical") and "store secure" in p["hint"]
                for port in re.findall(r"[\d.]+:\d+", p["detail"])}

    def await_open(self, hosts, open_hosts):
        """The problem names just the ports that let a person in."""
        wanted = {f"{host.address}:{port}" for host in open_hosts for port in (2379, 2380)}
        wait_for(lambda: self.reported() == wanted, f"the problem names {wanted}", 120, 0.5)
        assert {f"{h.address}:{port}" for h in hosts for port in (2379, 2380) if stored(self.secrets, "admin").opens(h.address, port)} == wanted


@pytest.fixture(name="world")
def fixture_world(tmp_path):
    with OldWorld(tmp_path) as world:
        yield world


def test_bad_input_changes_nothing_and_a_single_member_is_not_restarted(world):
    host, = world.found(REGIONS[:1])
    world.await_open([host], [host])
    assert "gtmctl store secure" in " ".join(world.ctl("user", "revoke", "vera", "--yes").split())
    with host.unchanged():
        assert "fewer than three members" in world.secure("--dry-run")
        assert "needs --yes" in world.secure(code=2)
        for path, said in ((world.secrets / "ca.key", "ca.key is missing"), (world.secrets / "issuer-us-east.pem", "etcd would refuse"),
                           (world.folder / f"{host.address}.pid", "the host us-east")):
            path.rename(world.folder / "aside")
            assert said in world.secure("--yes", code=5)
            (world.folder / "aside").rename(path)
        assert not (world.secrets / "etcd-trust.pem").exists()

    process = host.sh("cat /run/units/gtm-etcd.pid")
    for _ in range(2):  # the file alone is no success
        assert "systemctl restart gtm-etcd" in world.secure("--yes", code=1)
    assert host.sh("cat /run/units/gtm-etcd.pid") == process
    host.sh("systemctl stop gtm-etcd; systemctl start gtm-etcd")
    world.await_open([host], [])
    with host.unchanged():
        assert "now refuse" in world.secure("--yes")
        trust, ca, person = ((world.secrets / f"{name}.pem").read_bytes() for name in ("etcd-trust", "ca", "admin"))
        for text in (b"\n", trust[:-99], ca, trust + ca, trust + person, b"host: 192.0.2.1\n" + trust):
            host.ctl("store", "secure", "--local", "--yes", stdin=text, code=5)


def test_an_agent_whose_certificate_is_elsewhere_is_not_cut_off(world):
    host, = world.found(REGIONS[:1])
    away, config = world.folder / "away", world.folder / "shop/cluster.yaml"
    away.mkdir()
    make_certs(world.secrets, "node", "us-east", "agent", "--days", "200")
    for path in world.secrets.glob("agent.*"):
        path.rename(away / path.name)
    make_certs(world.secrets, "node", "us-east", "agent")  # renewed, but never installed
    (away / "redis.conf").write_text(f"dir {away}\n")
    (away / "db.yaml").write_text(json.dumps({
        "node": {"name": "agent", "region": "us-east"}, "roles": ["agent"], "data_dir": "/var/lib/agent",
        "secret_key": {"file": f"{world.secrets}/secret.key"},
        "etcd": {"endpoints": [f"https://{host.address}:2379"], "tls": {"ca": f"{world.secrets}/ca.pem", "cert": "agent.pem", "key": "agent.key"}},
        "agent": {"members": [{"group": "carts", "member": "one", "driver": "redis", "data": str(away), "config": f"{away}/redis.conf"}]}}))
    config.write_text(config.read_text() + "groups: " + json.dumps([{"name": "carts", "driver": "redis", "mode": "asynchronous", "members": [
        {"name": name, "region": "us-east", "addresses": [at]} for name, at in (("one", host.address), ("two", "127.0.0.2"))]}]))
    world.ctl("apply", "-f", config, "--now", "--yes")
    host.sh(f"echo exec {BUILD}/bin/gtmd --config {away}/db.yaml >/run/units/gtm-agent.start; systemctl start gtm-agent")
    wait_for(lambda: re.search("carts/one +valid", world.ctl("cert", "list", code=None)), "the agent reports", 90, 1,
             shown=lambda: host.sh("tail /run/units/gtm-agent.log"))

    with host.unchanged():
        said = world.secure("--yes", code=5)
    assert "carts/one: its certificate expires" in said and "carts/two: its certificate is unknown" in said and "the node" not in said
    (world.secrets / "in-use.pem").write_text((away / "agent.pem").read_text())
    said = world.secure("--yes", "--force", code=1)
    assert "Warning: etcd may refuse the agent carts/two" in said and "carts/one" not in said and "accepted until" not in said
    host.sh("systemctl stop gtm-etcd; systemctl start gtm-etcd")
    await_health(host)
    assert stored(away, "agent").writes_by_gateway(host.address) and not stored(world.secrets, "admin").opens(host.address, 2379)


@long
def test_three_hosts_are_secured_under_traffic_and_old_files_keep_working(world):
    hosts = us, eu, ap = world.found(REGIONS[:3])
    later, old_file = world.host("sa-east"), world.file("ap-south")
    invite = ("node", "invite", f"sa-east={later.address}", "-d", "shop")
    world.old_ctl("apply", "-f", "shop/cluster.yaml", "--now", "--yes")
    old_token, agent = world.make_old(*invite), made(world.secrets, "node", "us-east", "redis-us")
    eu.ctl("cert", "renew", "--force")
    world.await_open(hosts, hosts)

    ap.sh("systemctl stop gtm-etcd")
    with us.unchanged():
        assert "etcd-ap-south" in world.secure("--yes", code=5)
        ap.sh("systemctl stop gtmd")
        wait_for(lambda: "the node gtm-ap-south is away" in world.secure("--yes", code=5), "the node is missed", 90, 2)
    assert len(world.reported()) == 6, "a member that is down has not been secured"
    ap.sh("systemctl start gtm-etcd; systemctl start gtmd")
    await_health(us)
    wait_for(lambda: len(json.loads(world.ctl("node", "list", "-o", "json"))["items"]) == 3, "the node is back", every_s=0.5)
    world.await_checks()

    with traffic(world, hosts):
        eu.sh("touch /run/units/gtm-etcd.broken")  # the run ends between the file and the restart
        assert "the host eu-west" in world.secure("--yes", code=1)
        world.await_open(hosts, [eu, ap])
        eu.sh("rm /run/units/gtm-etcd.broken")
        with us.unchanged():
            world.secure("--yes")
        world.await_open(hosts, [])
    assert agent.writes_by_gateway(us.address) and made(world.secrets, "node", "us-east", "redis-2").writes_by_gateway(us.address)

    join(later, old_token)
    us.ctl("cert", "renew", "--force")
    ap.sh("systemctl stop gtmd; systemctl stop gtm-etcd; rm -r /etc/gtm/* /var/lib/gtm/* /var/lib/gtm-etcd")
    join(ap, old_file, "--yes")
    world.await_open(hosts, [])
    assert len(members(us)) == 3

    # A revoked issuer leaves the list, or its certificates would get in by not sending it.
    later.sh(f"cd /etc/gtm; openssl x509 -in client-*.pem >{world.folder}/bare.pem; cp client-*.key {world.folder}/bare.key")
    bare = stored(world.folder, "bare")
    join(later, world.ctl(*invite, "--new-issuer").encode(), "--yes")
    assert "store secure" in make_certs(world.secrets, "revoke", next(world.secrets.glob("issuer-sa-east.old-*")).stem)
    assert bare.opens(us.address, 2379)
    wait_for(lambda: len(json.loads(world.ctl("node", "list", "-o", "json"))["items"]) == 4, "all nodes run", 90, 0.5)
    world.await_checks()
    with traffic(world, hosts):
        world.secure("--yes")
    assert not any(bare.opens(host.address, 2379) for host in hosts)
    assert stored(later.root / "etc/gtm", "client-sa-east").writes_by_gateway(us.address)
