# SPDX-License-Identifier: Apache-2.0
"""DNS updates (RFC 2136): what is done is served when the reply comes; what is refused changes nothing, and says why."""
import base64
import concurrent.futures
import signal
import socket
import ssl
import subprocess
import threading

import dns.dnssec
import dns.message
import dns.query
import dns.tsig
import dns.xfr
import dns.zone
import pytest

import gtmctl
from certs import TLS_PORT, make_pair
from cluster_harness import Etcd, gtm_cluster
from handovers import replace
from harness import DNS_PORT, address, gtmd, managed, problems_of, settle, wait_for
from lengths import long
from single_node import gtmd_at
from update_world import FILES, SECRET, counted, data, intent, logged, message, outcome, send

DONE = ("NOERROR", "")


@pytest.fixture(scope="module", name="node")
def fixture_node():
    node = gtmd_at(20, intent(), FILES)
    cert, key = make_pair(node.dir, "one")
    node.write("node.yaml", node.node_text.replace(
        "threads: 1}", f"threads: 1, tls: {{listen: [{{address: {node.address}, port: {TLS_PORT}}}], cert: {cert}, key: {key}}}}}"))
    with managed(node):
        yield node.start()


def over_tls(update, where, **kw):
    context = ssl.create_default_context()
    context.check_hostname, context.verify_mode = False, ssl.CERT_NONE
    return dns.query.tls(update, where, **{**kw, "port": TLS_PORT}, ssl_context=context)


@pytest.mark.parametrize("how", [dns.query.udp, dns.query.tcp, over_tls])
def test_every_form_is_served_when_the_reply_comes(node, how):
    assert send(node, ("absent", "a"), ("add", "a", 60, "A", "192.0.2.5", "192.0.2.6"), ("add", "a", 60, "MX", "5 mail"), how=how) == DONE
    assert data(node, "a") == ["192.0.2.5", "192.0.2.6"] and data(node, "a", "MX") == ["5 mail.example.com."]
    assert {s["owner"] for s in node.get("/zones/example.com/sets?name=a.example.com.").items} == {"key:all"}
    assert send(node, ("present", "a", "A", "192.0.2.6", "192.0.2.5"), ("delete", "a", "A", "192.0.2.5"), how=how) == DONE
    assert data(node, "a") == ["192.0.2.6"]
    assert send(node, ("present", "a", "MX"), ("absent", "a", "TXT"), ("replace", "a", 30, "A", "192.0.2.7"), how=how) == DONE
    assert data(node, "a") == ["192.0.2.7"]
    assert send(node, ("present", "a"), ("delete", "a"), how=how) == DONE
    assert outcome(node.ask("a.example.com"))[0] == "NXDOMAIN"
    assert send(node, how=how) == DONE, "an empty one, by which clients try their key"


@pytest.mark.parametrize("step, kw, rcode, says", [
    (("present", "nothing"), {}, "NXDOMAIN", "nothing.example.com"),
    (("absent", "plain"), {}, "YXDOMAIN", "plain.example.com"),
    (("present", "plain", "A", "192.0.2.98"), {}, "NXRRSET", "plain.example.com"),
    (("absent", "www", "A"), {}, "YXRRSET", "www.example.com"),
    (("add", "www", 60, "A", "192.0.2.9"), {}, "REFUSED", "www.example.com"),
    (("delete", "plain", "A"), {}, "REFUSED", "file"),
    (("add", "@", 60, "NS", "ns2"), {}, "REFUSED", "NS"),
    (("add", "a.example.net.", 60, "A", "192.0.2.9"), {}, "NOTZONE", "a.example.net. is not in the zone example.com."),
    (("add", "www", 60, "TXT", "x"), {"key": "acme"}, "REFUSED", "lets this key change TXT of www.example.com."),
    (("present", "plain"), {"key": "none"}, "REFUSED", "no rule in the zone's updates has this key"),
    (("present", "plain"), {"key": "near"}, "REFUSED", "has this key and the client's network"),
    (("present", "a"), {"zone": "b.example.com"}, "NOTAUTH", "b.example.com is no zone here"),
    (("present", "plain"), {"key": None}, "REFUSED", ""),
    (("present", "plain"), {"zone": "example.org"}, "NOTIMP", ""),
])
def test_what_is_refused_changes_nothing(node, step, kw, rcode, says):
    got = send(node, ("add", "_acme-challenge.no", 60, "TXT", "x"), step, **kw)
    assert got[0] == rcode and says in got[1], got
    assert data(node, "_acme-challenge.no", "TXT") == [] and data(node, "www") == ["192.0.2.1"]


def test_the_operator_is_told_why(node):
    assert send(node, ("add", "app", 60, "TXT", "mine"), key="near", source=address(9)) == DONE
    before = counted(node, "refused")
    for _ in range(20):
        assert send(node, ("delete", "app", "TXT"), key="terraform", edns=False, source=address(8)) == ("REFUSED", "")
    assert counted(node, "refused") == before + 20 and 0 < len(logged(node, "refused")) < 20
    problem, = [p for p in problems_of(node) if p["name"] == "UpdateRefused" and p["subject"] == "zone/example.com/terraform"]
    assert problem["detail"].startswith(f"refused 20 updates with the key terraform, the last from {address(8)}: ")
    assert "key:near" in problem["detail"]

    with pytest.raises(dns.tsig.PeerBadSignature):
        send(node, ("delete", "app"), key="acme", secret=base64.b64encode(b"wrong").decode(), source=address(7))
    line, = wait_for(lambda: logged(node, "bad_signature"), "the log has it")
    assert (line["zone"], line["key"], line["client"]) == ("example.com", "acme", address(7)) and SECRET not in node.log_text()
    assert counted(node, "bad_signature") == 1 and data(node, "app", "TXT") == ['"mine"']


def test_a_datagram_that_comes_again_does_no_harm(node):
    update = message()
    update.absent("again")
    update.add("again", 60, "A", "192.0.2.5")
    wire = update.to_wire()
    with socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as s:
        s.settimeout(30)
        s.connect((node.address, DNS_PORT))

        def replies(times):
            for _ in range(times):
                s.send(wire)
            return [outcome(dns.message.from_wire(s.recv(2000), keyring=update.keyring, request_mac=update.mac)) for _ in range(times)]

        assert replies(3) == [DONE] * 3
        assert send(node, ("delete", "again")) == DONE
        assert replies(1) == [DONE] and data(node, "again") == []
    assert counted(node, "repeated") == 3


def test_only_a_key_for_the_whole_zone_may_transfer_it(node):
    def transfer(key, source=None):
        return dns.zone.from_xfr(dns.query.xfr(node.address, "example.com", port=DNS_PORT, keyring=dns.tsig.Key(key, SECRET),
                                               source=source, timeout=30))
    assert send(node, ("add", "listed", 60, "A", "192.0.2.5")) == DONE
    assert transfer("all").get_rdataset("listed", "A") and transfer("near", address(9))
    for key in ("acme", "terraform", "near", "none"):
        with pytest.raises(dns.xfr.TransferError, match="REFUSED"):
            transfer(key)


@pytest.mark.parametrize("command", [["nsupdate"], ["nsupdate", "-v"], ["knsupdate"]], ids=" ".join)
def test_nsupdate(node, command):
    def run(*lines):
        text = "\n".join([f"server {node.address} {DNS_PORT}", "zone example.com.", *lines, "send", ""])
        return subprocess.run([*command, "-y", f"hmac-sha256:all:{SECRET}"], input=text, text=True, timeout=60, check=False,
                              stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
    assert run("prereq nxdomain n.example.com.", "update add n.example.com. 60 SRV 1 1 443 www.example.com.").returncode == 0
    assert data(node, "n", "SRV") == ["1 1 443 www.example.com."]
    assert run("update delete n.example.com.").returncode == 0 and data(node, "n", "SRV") == []
    refused = run("update add www.example.com. 60 A 192.0.2.9")
    assert refused.returncode != 0 and "REFUSED" in refused.stdout


def test_many_at_once_and_a_large_one(node):
    with concurrent.futures.ThreadPoolExecutor(16) as pool:
        ends = pool.map(lambda i: send(node, ("add", "many", 60, "A", f"192.0.2.{i}"), how=(dns.query.udp, dns.query.tcp)[i % 2]), range(32))
        assert list(ends) == [DONE] * 32
    assert len(data(node, "many")) == 32
    assert send(node, *[("add", f"h{i}.large", 60, "A", "192.0.2.5") for i in range(1000)], how=dns.query.tcp, edns=False) == DONE
    assert data(node, "h999.large") == ["192.0.2.5"]


@long
def test_what_was_acknowledged_outlives_a_kill_and_a_reload_closes_the_zone():
    with gtmd(intent(), zones=FILES) as node:
        assert send(node, ("add", "kept", 60, "A", "192.0.2.5")) == DONE
        node.stop(signal.SIGKILL)
        assert data(node.start(), "kept") == ["192.0.2.5"]
        node.write("cluster.yaml", intent().split("    updates:")[0])
        node.process.send_signal(signal.SIGHUP)
        wait_for(lambda: send(node)[0] == "NOTIMP", "the zone takes no updates")
        assert data(node, "kept") == ["192.0.2.5"]


@long
def test_a_hand_over_loses_nothing_that_was_acknowledged():
    ends, over = [], threading.Event()

    def write(name, how):
        while not over.is_set():
            mine = f"{name}{len(ends)}"
            ends.append((mine, send(node, ("add", mine, 60, "A", "192.0.2.5"), how=how)[0]))

    with gtmd(intent(), zones=FILES) as node, concurrent.futures.ThreadPoolExecutor(2) as pool:
        writers = [pool.submit(write, "u", dns.query.udp), pool.submit(write, "t", dns.query.tcp)]
        try:
            for _ in range(3):
                replace(node)
        finally:
            over.set()
        for writer in writers:
            writer.result()
        assert {rcode for _, rcode in ends} - {"SERVFAIL"} == {"NOERROR"}
        assert [name for name, rcode in ends if rcode == "NOERROR" and not data(node, name)] == []


@long
def test_in_a_signed_zone_it_is_signed_when_the_reply_comes():
    with gtmd(intent(zone="    dnssec: {sign: true}\n"), zones=FILES) as node:
        assert gtmctl.run("--socket", str(node.socket), "zone", "sign", "example.com").code == 0
        keys, = wait_for(lambda: node.ask("example.com", "DNSKEY", tcp=True).answer, "it has keys")
        assert send(node, ("add", "_acme-challenge.www", 60, "TXT", "token"), key="acme") == DONE
        query = dns.message.make_query("_acme-challenge.www.example.com", "TXT", want_dnssec=True)
        records, signatures = dns.query.tcp(query, node.address, port=DNS_PORT, timeout=30).answer
        dns.dnssec.validate(records, signatures, {keys.name: keys})


@long
def test_in_a_cluster(tmp_path):
    (tmp_path / "update.key").write_text(SECRET)
    with Etcd(1) as etcd, gtm_cluster(apply=False, nodes=1, etcd=etcd) as world:
        world.apply(intent(tmp_path / "update.key"))
        for i, node in enumerate(world.nodes):
            assert send(node, ("add", "all", 60, "A", f"192.0.2.{i}")) == DONE
            assert len(data(node, "all")) == i + 1
        settle(world.nodes, lambda node: len(data(node, "all")), 3)
        etcd.members[0].kill()
        rcode, why = send(world.nodes[0], ("delete", "all"), how=dns.query.tcp)
        assert rcode == "SERVFAIL" and why and len(data(world.nodes[0], "all")) == 3
