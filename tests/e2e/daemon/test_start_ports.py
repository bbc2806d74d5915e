# SPDX-License-Identifier: Apache-2.0
"""Ports that somebody else has and addresses that are not there when gtmd starts: DNS is answered all the same, the fault is
told, and each of them opens by itself as soon as it can."""
import contextlib
import pathlib
import socket

import dns.message
import dns.query
import pytest

from certs import API_PORT, Certs
from handovers import replace
from harness import DNS_PORT, METRICS_PORT, Gtmd, address, gtmd, managed, wait_for
from listeners import PUSH_PORT, SERVES, TLS_PORT, namespace, preload, tls_node
from netns_harness import in_netns, run
from single_node import UNWATCHED, ZONES, listens

NOT_HERE = "192.0.2.53"  # TEST-NET-1


@pytest.fixture(scope="module", name="certs")
def fixture_certs(tmp_path_factory):
    made = Certs(tmp_path_factory.mktemp("certs"))
    made.node("us-east", "test-1")
    made.user("admin", "admin")
    return made


def problems(node):
    return {(p["name"], p["subject"]): p for p in node.get("/problems").items}


def test_ports_that_another_program_has(certs):
    keys = {METRICS_PORT: ("MetricsNotListening", "metrics.listen"), API_PORT: ("ApiNotListening", "api.listen"),
            PUSH_PORT: ("PushNotListening", "push.listen"), TLS_PORT: ("DnsNotListening", "dns.tls.listen")}
    with tls_node(certs) as node, contextlib.ExitStack() as others:
        for port in keys:
            others.enter_context(socket.create_server((address(1), port)))
        node.start()
        assert node.addresses("plain.example.com") == ["192.0.2.99"]
        found = problems(node)
        for port, key in keys.items():
            assert found[key]["severity"] == "critical" and f"{address(1)}:{port}" in found[key]["detail"], found
            assert "in use" in found[key]["detail"]
        assert node.get("/node").item["metrics_listen"] == f"{address(1)}:{METRICS_PORT}"
        assert node.post("/reload").status == 200
        others.close()
        wait_for(lambda: not set(keys.values()) & set(problems(node)), "all are open")
        assert node.metrics()["gtm_ready"] == 1
        for serves in SERVES.values():
            assert serves(certs)


@pytest.mark.parametrize("kind", [socket.SOCK_STREAM, socket.SOCK_DGRAM])
def test_one_of_several_ports_for_dns(kind):
    """The others answer, and it opens by itself, over UDP and TCP. Without any there is nothing to start for."""
    node = Gtmd(UNWATCHED, zones=ZONES)
    node.write("node.yaml", node.node_text.replace("listen: [{", f"listen: [\"{address(2)}:{DNS_PORT}\", {{", 1))
    with managed(node), socket.socket(socket.AF_INET, kind) as taken:
        taken.bind((address(2), DNS_PORT))
        if kind == socket.SOCK_STREAM:
            taken.listen()
        node.start()
        assert node.addresses("plain.example.com") == ["192.0.2.99"]
        key = ("DnsNotListening", "dns.listen")
        assert f"{address(2)}:{DNS_PORT}" in problems(node)[key]["detail"]
        with socket.create_server((address(1), DNS_PORT + 1)):
            other = node.node_text.replace(f"port: {DNS_PORT}", f"port: {DNS_PORT + 1}").replace("/data", "/other")
            node.write("other.yaml", other.replace("api.sock", "other.sock").replace(f":{METRICS_PORT}", f":{METRICS_PORT + 1}"))
            assert node.run("--config", "other.yaml")[0] == 1
        taken.close()
        wait_for(lambda: key not in problems(node), "it opens")
        node.address = address(2)
        assert node.addresses("plain.example.com") == ["192.0.2.99"]
        assert node.ask("plain.example.com", tcp=True).answer


def test_addresses_that_are_not_there():
    text = f"push: {{listen: \"{NOT_HERE}:{PUSH_PORT}\"}}\n"
    node = Gtmd(UNWATCHED, zones=ZONES, node=text)
    node.write("node.yaml", node.node_text.replace("listen: [{", f"listen: [\"{NOT_HERE}:{DNS_PORT}\", {{")
               .replace(f"{address(1)}:{METRICS_PORT}", f"{NOT_HERE}:{METRICS_PORT}"))
    with managed(node):
        node.start()
        assert node.addresses("plain.example.com") == ["192.0.2.99"]
        assert {("PushNotListening", "push.listen"), ("MetricsNotListening", "metrics.listen")} <= set(problems(node))
        key = ("AddressMissing", f"{NOT_HERE}:{DNS_PORT}")
        told = wait_for(lambda: problems(node).get(key), "a slip of the pen would not be seen")
        assert told["severity"] == "critical" and "as soon as" in told["hint"]


def test_an_address_that_comes_late_is_answered_from():
    """A virtual address; and IPv6 that still looks for duplicates, as after each boot. dnspython takes no answer from another
    address than the one that it asked."""
    late = {4: "192.0.2.53", 6: "2001:db8::53"}
    node = Gtmd(UNWATCHED, zones=ZONES)
    places = ", ".join(f'"{ip}:{DNS_PORT}"' for ip in (node.address, late[4], f"[{late[6]}]"))
    node.write("node.yaml", node.node_text.replace(f"[{{address: {node.address}, port: {DNS_PORT}}}]", f"[{places}]"))

    def ask(where, tcp=False, timeout=20.0):
        send = dns.query.tcp if tcp else dns.query.udp
        return str(send(dns.message.make_query("plain.example.com", "A"), where, port=DNS_PORT, timeout=timeout).answer[0][0])

    with managed(node), namespace() as name:
        # Ten seconds of looking for duplicates instead of one.
        in_netns(name, lambda: pathlib.Path("/proc/sys/net/ipv6/conf/late0/dad_transmits").write_text("10"))
        run("ip", "-n", name, "link", "set", "late0", "up")
        run("ip", "-n", name, "addr", "add", f"{late[6]}/64", "dev", "late0")
        node.prefix = ["ip", "netns", "exec", name]
        node.start()
        assert in_netns(name, lambda: ask(node.address)) == "192.0.2.99"
        keys = {("AddressMissing", f"{late[4]}:{DNS_PORT}"), ("AddressMissing", f"[{late[6]}]:{DNS_PORT}")}
        wait_for(lambda: keys <= set(problems(node)), "both are told")
        run("ip", "-n", name, "addr", "add", f"{late[4]}/24", "dev", "late0")
        wait_for(lambda: not keys & set(problems(node)), "both are there")
        for where in late.values():
            assert in_netns(name, lambda w=where: (ask(w), ask(w, tcp=True))) == ("192.0.2.99",) * 2


def test_a_host_without_ipv6(monkeypatch):
    preload(monkeypatch, "no_ipv6")
    node = Gtmd(UNWATCHED, zones=ZONES)
    node.write("node.yaml", node.node_text.replace("listen: [{", f"listen: [\"[::]:{DNS_PORT}\", {{"))
    with managed(node):
        node.start()
        assert node.addresses("plain.example.com") == ["192.0.2.99"]
        wait_for(lambda: ("AddressMissing", f"[::]:{DNS_PORT}") in problems(node), "it is told")
        assert node.stop() == 0
        node.write("node.yaml", node.node_text.replace(f"[{{address: {node.address}, port: {DNS_PORT}}}]", f"[\"[::]:{DNS_PORT}\"]"))
        code, text = node.run("--config", "node.yaml")
        assert code == 1 and f"[::]:{DNS_PORT}" in text, "nobody could ask it"


def test_a_folder_for_the_socket_that_cannot_be_made():
    node = Gtmd(UNWATCHED, zones=ZONES)
    node.write("run", "a file where the folder should be")
    node.socket = node.dir / "run" / "api.sock"
    node.write("node.yaml", node.node_text.replace("/api.sock", "/run/api.sock"))
    with managed(node):
        node.process = node.spawn("--config", "node.yaml")
        wait_for(lambda: listens(node.address, METRICS_PORT), "it listens")
        assert node.addresses("plain.example.com") == ["192.0.2.99"]
        assert node.metrics()['gtm_problems{severity="critical"}'] == 1
        assert "api.socket" in node.log_text()
        (node.dir / "run").unlink()
        wait_for(node.ready, "the socket is there")
        assert set(problems(node)) == {("PoolNotChecked", "pools")}, "a note, as the intent is"


def test_a_successor_waits_for_nothing_that_the_old_one_had_not():
    """And takes over all the same: an upgrade must not need a port that was never there."""
    text = f"push: {{listen: \"{address(1)}:{PUSH_PORT}\"}}\n"
    with socket.create_server((address(1), PUSH_PORT)), gtmd(UNWATCHED, zones=ZONES, node=text) as node:
        replace(node)
        assert ("PushNotListening", "push.listen") in problems(node)
