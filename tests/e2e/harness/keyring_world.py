# SPDX-License-Identifier: Apache-2.0
"""A zone that is signed through gtmctl, on a standalone node or in a cluster, and the states of its keys."""
import contextlib
import json
import os
import pathlib
import subprocess

import dns.dnssec
import dns.message
import dns.name
import dns.query

from cluster_harness import REGIONS, Cluster, Etcd
from dns_peers import Nsd
from gtmctl import both_streams as ctl
from harness import DNS_PORT, address, gtmd, problems_of, wait_for

NAME = "example.com"
APEX = dns.name.from_text(NAME)
ZONE = f"$TTL 1\n@ SOA ns1 hostmaster 1 3600 600 86400 1\n@ NS ns1\nns1 A {address(1)}\nplain A 192.0.2.99\n"
FILES = {"example.com.zone": ZONE}
UNSIGNED = ("regions:\n" + "".join(f"  - {{name: {r}, location: [{10 * i}, 0]}}\n" for i, r in enumerate(REGIONS)) +
            "zones:\n  - name: example.com\n    file: example.com.zone\n")
SIGNED = UNSIGNED + "    dnssec: {sign: true}\n"


def keys(node):
    return node.get(f"/zones/{NAME}/keys").item


def tags(node):
    return sorted(k["tag"] for k in keys(node)["keys"])


def wait_state(node, state, wait=None):
    def there():
        item = keys(node)
        return item if item["state"] == state and wait in (None, item["wait"]) else None
    return wait_for(there, f"the keys are {state}, and wait for {wait}", every_s=0.1)


def signers(node):
    """The tags of the keys that sign plain.example.com, each checked against the DNSKEY set; None: the set has changed meanwhile."""
    def ask(name, rtype):
        return dns.query.udp(dns.message.make_query(name, rtype, want_dnssec=True), node.address, timeout=5, port=DNS_PORT).answer
    answer, published = ask("plain." + NAME, "A"), ask(NAME, "DNSKEY")
    assert answer
    if len(answer) == 1:
        return []
    try:
        dns.dnssec.validate(answer[0], answer[1], {APEX: published[0]})
    except (dns.dnssec.ValidationFailure, IndexError):
        return None
    return sorted(s.key_tag for s in answer[1])


def problem(node, name):
    return next((p for p in problems_of(node) if p["name"] == name), None)


def key_file(node):
    return node.dir / "data" / "keys" / "example.com.json"


def keygen(folder, *args, zone=NAME):
    done = subprocess.run(["dnssec-keygen", "-q", "-K", str(folder), *(args if "-a" in args else ("-a", "13", *args)), zone],
                          capture_output=True, text=True, check=True)
    return folder / (done.stdout.strip() + ".key")


@contextlib.contextmanager
def signed_node(*args):
    with gtmd(SIGNED, zones=FILES) as node:
        ctl(node, "zone", "sign", NAME, *args)
        wait_for(lambda: signers(node), "signed answers")
        yield node


def give_secret_key(node, digit="a"):
    node.write("secret.key", digit * 64)
    os.chmod(node.dir / "secret.key", 0o600)
    node.write("node.yaml", node.node_text + "secret_key: {file: secret.key}\n")


def start(node):
    node.spawn_only()
    wait_for(lambda: node.up() and node.status()["state"] == "serving", f"{node.name} serves")


@contextlib.contextmanager
def cluster_of(regions=REGIONS, digits="aaa"):
    with Etcd(1) as etcd:
        c = Cluster(nodes=1, etcd=etcd, regions=regions)
        for node, digit in zip(c.nodes, digits):
            if digit != "-":
                give_secret_key(node, digit)
        with c:
            wait_for(lambda: len(etcd.keys("signed/")) == len(regions), "all name servers are known")
            yield c


def sign_all(c, *args):
    ctl(c.nodes[0], "zone", "sign", NAME, *args)
    c.apply(SIGNED, FILES)
    for node in c.nodes:
        assert signers(node)  # from the first answer on
    for node in c.nodes:
        wait_state(node, "signed")
    return tags(c.nodes[0])


@contextlib.contextmanager
def nsd(at, zones):
    server = Nsd(at, DNS_PORT, zones)
    try:
        yield server.start()
    finally:
        server.stop()


def imports(node, but=()):
    folder = pathlib.Path(json.loads(ctl(node, "zone", "backup", NAME, "-o", "json"))["item"]["folder"])
    return [word for path in folder.glob("*.private") if int(path.stem[-5:]) not in but for word in ("--import", path)]
