# SPDX-License-Identifier: Apache-2.0
"""A firewall that tracks DNS is told of, and the rule that is shipped ends it. Server and client have networks of their own."""
import contextlib
import pathlib
import subprocess

import dns.message
import dns.query
import pytest

from harness import BUILD, DNS_PORT, Gtmd, problems_of, wait_for
from listeners import namespace
from netns_harness import in_netns, run
from single_node import UNWATCHED, ZONES

RULE = pathlib.Path(__file__).resolve().parents[3] / "deploy/examples/dns/notrack.nft"
SERVER = {4: "192.0.2.53", 6: "2001:db8::53"}
FIREWALL = "add table inet f; add chain inet f in { type filter hook input priority 0; }; add rule inet f in ct state established accept"
NAT = "add table ip n; add chain ip n in { type nat hook prerouting priority -100; }; add rule ip n in tcp dport 5353 redirect to :53"


class Host:
    def __init__(self, node, server, client):
        self.node, self.server, self.client = node, server, client

    def nft(self, *words):
        run("ip", "netns", "exec", self.server, "nft", *words)

    def ask(self, send, family=4, port=53):
        question = dns.message.make_query("plain.example.com", "A")
        assert in_netns(self.client, lambda: send(question, SERVER[family], port=port, timeout=20)).answer

    def told(self, family=4, port=53):
        self.ask(dns.query.tcp, family, port)
        return [p["severity"] for p in problems_of(self.node) if p["name"] == "DnsTracked"]

    def entries(self):
        return in_netns(self.server, lambda: pathlib.Path("/proc/thread-self/net/nf_conntrack").read_text().count("udp "))


@pytest.fixture(name="host")
def fixture_host():
    node = Gtmd(UNWATCHED, zones=ZONES)
    node.write("node.yaml", node.node_text.replace(f"[{{address: {node.address}, port: {DNS_PORT}}}]", '["0.0.0.0:53", "[::]:53"]'))
    with contextlib.closing(node), namespace() as server, namespace("c") as client:
        run("ip", "-n", server, "link", "add", "wire", "type", "veth", "peer", "name", "wire", "netns", client)
        for name, last in ((server, 53), (client, 54)):
            run("ip", "-n", name, "addr", "add", f"192.0.2.{last}/24", "dev", "wire")
            run("ip", "-n", name, "addr", "add", f"2001:db8::{last}/64", "dev", "wire", "nodad")
            run("ip", "-n", name, "link", "set", "wire", "up")
        host = Host(node, server, client)
        try:
            host.nft(FIREWALL)
            host.entries()
        except OSError as e:
            pytest.skip(f"this kernel shows no connection tracking: {e}")
        with open(node.log, "ab") as log:
            node.process = subprocess.Popen(["ip", "netns", "exec", server, str(BUILD / "bin" / "gtmd"), "--config", "node.yaml"],
                                            stdin=subprocess.DEVNULL, stdout=log, stderr=log, cwd=node.dir)
        wait_for(node.ready, "gtmd is ready")
        yield host
        assert node.stop() == 0


def test_tracking_is_told_until_the_rule_is_loaded(host):
    wait_for(lambda: host.told(6) == ["note"], "tracking is told")
    host.nft(NAT)
    wait_for(lambda: not host.told(port=5353), "what cannot be helped is not told")
    wait_for(lambda: host.told(4) == ["note"], "tracking is told")
    host.ask(dns.query.udp)
    assert host.entries() == 1
    for _ in range(2):
        host.nft("-f", str(RULE))
    wait_for(lambda: not host.told(), "it is over")
    for family in SERVER:
        host.ask(dns.query.udp, family)
    assert host.entries() == 1
