# SPDX-License-Identifier: Apache-2.0
"""gtmctl user and context import, on joined hosts (changing_hosts.py) with the real etcd and gtmd."""
import contextlib
import json
import re
import shutil
import time

import pytest

from certs import Client, ask, context
from changing_hosts import SPARES, Fleet
from gtmctl import GTMCTL, run
from harness import wait_for
from setup_hosts import REGIONS, join

DENIED = 10


@pytest.fixture(name="fleet")
def fixture_fleet(tmp_path):
    with Fleet(tmp_path) as fleet:
        yield fleet


class Laptop:
    def __init__(self, fleet, name):
        self.home = fleet.folder / name
        self.home.mkdir()
        self.pair = tuple(str(self.home / f".config/gtm/shop.user.{end}") for end in ("pem", "key"))

    def ctl(self, *args, code=0, stdin=""):
        ran = run(*args, env={"HOME": str(self.home), "XDG_CONFIG_HOME": ""}, cwd=self.home, stdin=stdin)
        assert ran.code == code or (code is None and ran.code != 0), f"{args}: exit {ran.code}\n{ran.out}{ran.err}"
        return " ".join((ran.out + ran.err).split())

    def take(self, access, code=0):
        return self.ctl("context", "import", "-", stdin=access, code=code)


def people(fleet):
    return {row["name"]: (row["role"], row["state"]) for row in fleet.items("user", "list")}


def refuses(host, ca, pair):
    try:
        return ask(host.address, ca, pair).status == 403
    except OSError:
        return True


def test_an_access_file_from_the_first_seconds_names_a_server(fleet):
    fleet.init(regions=REGIONS[:1])
    host = fleet.host(REGIONS[0])
    join(host, fleet.file(REGIONS[0]))
    access = wait_for(lambda: fleet.ctl("user", "add", "alice", code=None), "the cluster takes a person", every_s=0.05)
    assert json.loads(access)["servers"] == [f"{host.address}:8443"]
    assert {"*.access", "*.key"} <= set((fleet.folder / "shop/.gitignore").read_text().split())


def test_access_is_given_renewed_and_ended_on_every_node(fleet):
    hosts = [*fleet.found(REGIONS[:1]), fleet.host(SPARES[0])]
    fleet.change("host", "add", f"us-east={hosts[1].address}", "--yes")
    secrets, laptop, thief = fleet.folder / "shop/secrets", Laptop(fleet, "own"), Laptop(fleet, "thief")
    ca = str(secrets / "ca.pem")

    assert "cannot be a person" in fleet.ctl("user", "add", "a b", code=2)
    assert "cannot give the role" in fleet.ctl("user", "add", "alice", "--role", "breakglass", code=DENIED)
    fleet.ctl("user", "add", "alice")  # its output gets lost
    access = fleet.ctl("user", "add", "alice", "--role", "operator")
    assert people(fleet)["alice"] == ("operator", "invited")
    assert "cut off" in laptop.take(access[:200], code=1)
    assert "You are alice, with the role operator" in laptop.take(access.replace("\n", "\r\n"))
    wait_for(lambda: [len(p["certificates"]) for p in fleet.items("user", "list") if p["name"] == "alice"] == [1], "the file is used up")
    assert "works once" in thief.take(access, code=None) and not (thief.home / ".config").exists()
    assert "works once" in laptop.take(access, code=None) and "operator" in laptop.ctl("whoami")
    assert "has access already" in fleet.ctl("user", "add", "Alice", code=5)
    assert "needs role admin" in laptop.ctl("user", "add", "mallory", code=DENIED)
    assert hosts[0].run("sh", "-c", f"ETCDCTL_API=3 etcdctl --cacert {ca} --cert {laptop.pair[0]} --key {laptop.pair[1]} --command-timeout 1s "
                        f"--endpoints https://{hosts[0].address}:2379 get x").code != 0

    old = tuple(shutil.copy(path, fleet.folder) for path in laptop.pair)
    laptop.ctl("user", "renew")
    wait_for(lambda: all(refuses(host, ca, old) for host in hosts), "the renewed certificate has ended")

    # A revocation also ends her certificate from the CA, an open connection and a browser's session.
    fleet.ctl("cert", "make", "-d", secrets, "user", "viewer", "Alice")
    from_ca = (str(secrets / "Alice.pem"), str(secrets / "Alice.key"))
    assert "cannot renew itself" in fleet.ctl("user", "renew", "--context", "shop", "--cert", from_ca[0], "--key", from_ca[1], code=DENIED)
    assert ask(hosts[1].address, ca, laptop.pair, "POST", "/session/links", "{}").status == 200
    with contextlib.closing(Client(hosts[1].address, context(ca, laptop.pair))) as kept:
        assert kept.ask("GET", "/status").status == 200
        fleet.ctl("user", "revoke", "alice", code=2)
        fleet.ctl("user", "revoke", "ALICE", "--yes", "--reason", "has left")
        wait_for(lambda: all(refuses(host, ca, pair) for host in hosts for pair in (laptop.pair, from_ca)), "all nodes refuse her", 5)
        assert kept.ask("GET", "/status").status == 403
    wait_for(lambda: "link ended unused" in hosts[1].sh("cat /run/units/gtmd.log"), "her link has ended", 5)
    assert "admin has revoked" in laptop.ctl("whoami", code=DENIED) and people(fleet)["alice"][1] == "revoked"

    # Neither a reinstatement nor new access revives the old certificates.
    fleet.ctl("user", "reinstate", "alice")
    wait_for(lambda: people(fleet)["alice"][1] != "revoked", "she is admitted again")
    assert refuses(hosts[0], ca, from_ca) and refuses(hosts[0], ca, laptop.pair)
    laptop.take(fleet.ctl("user", "add", "alice", "--force"))
    assert "viewer" in laptop.ctl("whoami") and refuses(hosts[0], ca, from_ca)
    assert {"user add", "user renew", "user revoke"} <= {entry["verb"] for entry in fleet.items("audit", "list")}


def test_root_replaces_a_lost_laptop_and_a_snapshot_does_not_undo_that(fleet):
    (host,) = fleet.found(REGIONS[:1])
    laptop = Laptop(fleet, "new")
    fleet.ctl("user", "renew")
    fleet.init(regions=REGIONS[:1])
    wait_for(lambda: people(fleet) == {"admin": ("admin", "active")}, "the first admin is listed")
    assert "last admin" in fleet.ctl("user", "revoke", "admin", "--yes", code=5)
    host.ctl("snapshot", "save", "/var/lib/gtm/before.snapshot")

    access = host.run(GTMCTL, "user", "add", "carol", "--role", "admin").out
    assert "last admin" in host.ctl("user", "revoke", "admin", "--yes", code=5)
    laptop.take(access)
    laptop.ctl("user", "revoke", "admin", "--yes")
    assert "person/" not in host.ctl("snapshot", "restore", "/var/lib/gtm/before.snapshot", "--dry-run")
    host.ctl("snapshot", "restore", "/var/lib/gtm/before.snapshot", "--yes", "--reason", "test")
    host.sh("systemctl stop gtm-etcd")
    wait_for(lambda: "revoked_ms" in host.run("cat", "/var/lib/gtm/cluster.jsonl").out, "the node has saved its copy")
    host.sh("systemctl stop gtmd; systemctl start gtmd")
    wait_for(lambda: host.run(GTMCTL, "whoami").code == 0, "the node has started without etcd")
    assert "carol has revoked" in fleet.ctl("whoami", code=DENIED) and json.loads(laptop.ctl("whoami", "-o", "json"))["item"]["role"] == "admin"


def test_an_import_keeps_the_key_of_another_person_or_cluster(fleet):
    (host,) = fleet.found(REGIONS[:1])
    laptop = Laptop(fleet, "own")
    laptop.take(fleet.ctl("user", "add", "carol", "--role", "admin"))
    assert "--name" in laptop.take(fleet.ctl("user", "add", "bob"), code=5) and "carol" in laptop.ctl("whoami")

    contexts = laptop.home / ".config/gtm/gtmctl.yaml"
    written = contexts.read_text()
    contexts.write_text(re.sub(r"(?<=[ \"])shop(?![./])", "renamed", written))  # the context keeps its files
    assert "--name" in laptop.take(fleet.ctl("user", "add", "dora"), code=5) and "carol" in laptop.ctl("whoami", "--context", "renamed")
    contexts.write_text(written)

    # All hosts have been replaced since the context was written. With another CA too, it may be for another cluster.
    contexts.write_text(contexts.read_text().replace(host.address, "10.77.5.9"))
    assert f'servers: ["{host.address}:8443"]' in laptop.take(fleet.ctl("user", "add", "Carol", "--force"))
    fleet.ctl("cert", "make", "-d", "other", "ca")
    shutil.copy(fleet.folder / "other/ca.pem", laptop.home / ".config/gtm/shop.ca.pem")
    assert "--name" in laptop.take(fleet.ctl("user", "add", "carol", "--force"), code=5)


def test_nobody_adds_the_second_person_of_a_rule_over_the_network(fleet):
    (host,) = fleet.found(REGIONS[:1])
    laptop, added = Laptop(fleet, "own"), host.run(GTMCTL, "user", "add", "carol", "--role", "breakglass")
    laptop.take(added.out)
    assert "root on a host" in laptop.ctl("user", "add", "double", "--role", "breakglass", code=DENIED)
    assert "the role breakglass" in added.err and "the role breakglass" in laptop.ctl("user", "renew")


def test_a_new_certificate_from_the_ca_works_right_after_a_reinstatement(fleet):
    (host,) = fleet.found(REGIONS[:1])
    secrets = fleet.folder / "shop/secrets"
    ca, pair = str(secrets / "ca.pem"), (str(secrets / "bob.pem"), str(secrets / "bob.key"))
    fleet.ctl("cert", "make", "-d", secrets, "user", "viewer", "bob")
    lost = tuple(shutil.copy(path, fleet.folder) for path in pair)
    assert "etcd" not in fleet.ctl("user", "revoke", "bob", "--yes")
    second = int(time.time())
    wait_for(lambda: int(time.time()) > second, "a certificate would begin after the revocation")
    fleet.ctl("user", "reinstate", "bob")
    fleet.ctl("cert", "make", "-d", secrets, "user", "viewer", "bob", "--force")
    assert not refuses(host, ca, pair) and refuses(host, ca, lost)
