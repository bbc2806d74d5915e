# SPDX-License-Identifier: Apache-2.0
"""Certificates that are wrong at a start, a reload or a hand-over: DNS is answered all the same, the fault is told, and the
right files are taken without a restart."""
import contextlib
import pathlib
import re
import shutil
import socket
import ssl
import time

import pytest

from certs import API_PORT, Certs, connect, context
from clocks import own_clock, set_clock
from gtmctl import run
from handovers import replace
from harness import ROOT, address, cluster, health_of, problem_names, settle, wait_for
from lengths import one_in
from listeners import PUSH_PORT, SECTIONS, SERVES, TLS_PORT, api_serves, dot_serves, install, tls_node
from mtls_world import Etcd, applies, cluster_node

ENDED = ("20200101000000Z", "20200201000000Z")
OWN = "URI:gtm:node/us-east/test-1"
BOTH = "serverAuth,clientAuth"
FAULT = "CertificateWrong"


@pytest.fixture(scope="module", name="certs")
def fixture_certs(tmp_path_factory):
    made = Certs(tmp_path_factory.mktemp("certs"))
    made.node("us-east", "test-1")
    made.user("admin", "admin")
    made.odd("other", "URI:gtm:node/us-east/test-2", usage=BOTH)
    made.odd("ended", OWN, usage=BOTH, days=ENDED)
    return made


def faults(node):
    return {p["subject"]: p for p in node.get("/problems").items if p["name"] == FAULT}


def refused(port):
    """At once: nobody listens, or the connection ends before a word was said."""
    began = time.monotonic()
    try:
        with socket.create_connection((address(1), port), timeout=20) as sock:
            sock.sendall(b"\x16\x03\x01")
            assert sock.recv(100) == b""
    except ConnectionError:
        pass
    return time.monotonic() - began < 8


PORTS = {"api.tls": API_PORT, "dns.tls": TLS_PORT, "push.tls": PUSH_PORT}


def all_right(node, certs, sections=SECTIONS):
    settle(sections, lambda section: SERVES[section](certs), every_s=0.1)
    assert faults(node) == {}


# --- the start

@pytest.mark.parametrize("kind, says", [("missing", "No such file"), ("garbage", ""), ("other key", "key"), ("not for all", "Is a directory|key")])
def test_a_wrong_certificate_keeps_nobody_from_dns(certs, kind, says):
    with tls_node(certs) as node:
        for section in SECTIONS:
            if kind == "missing":
                (node.dir / f"{section}.pem").unlink()
            elif kind == "garbage":
                node.write(f"{section}.pem", "-----BEGIN CERTIFICATE-----\nAAAA\n-----END CERTIFICATE-----\n")
            elif kind == "other key":
                install(node, certs, "test-1", [section], key="other")
            else:  # root reads everything: what nobody can
                (node.dir / f"{section}.key").unlink()
                (node.dir / f"{section}.key").mkdir()
        node.start()
        assert node.addresses("plain.example.com") == ["192.0.2.99"]
        found = faults(node)
        assert set(found) == set(SECTIONS)
        for section, one in found.items():
            assert one["severity"] == "critical" and section in one["detail"] and re.search(says, one["detail"]), one
            assert refused(PORTS[section]), section
        assert node.metrics()['gtm_dns_tls_handshakes_total{result="failed"}'] >= 1
        code, text = node.run("--check", "--config", "node.yaml")
        assert code == 2 and all(section in text for section in SECTIONS), text
        for section in SECTIONS:
            with contextlib.suppress(OSError):
                (node.dir / f"{section}.key").rmdir()
        install(node, certs, "test-1")
        all_right(node, certs)


@pytest.mark.parametrize("kind, says", [("ended", "has expired"), ("other", "this node is gtm:node/us-east/test-1"), ("ca", "api.tls.ca")])
def test_a_wrong_identity_closes_the_api_only(certs, kind, says):
    with tls_node(certs, ["api.tls"]) as node:
        if kind == "ca":
            (node.dir / "ca.pem").unlink()
        else:
            install(node, certs, kind, ["api.tls"])
        node.start()
        assert node.addresses("plain.example.com") == ["192.0.2.99"]
        one = faults(node)["api.tls"]
        assert says in one["detail"] and ("put the file back" if kind == "ca" else "make-certs node us-east test-1 --force") in one["hint"], one
        assert refused(API_PORT)
        assert [p["name"] for p in node.get("/problems").items if p["subject"] == "api.tls"] == [FAULT], "told once"
        assert run("--socket", str(node.socket), "status").code == 0
        node.write("ca.pem", pathlib.Path(certs.ca).read_text())
        install(node, certs, "test-1", ["api.tls"])
        all_right(node, certs, ["api.tls"])


def test_one_that_has_ended_is_better_than_none(certs):
    """Resolvers that do not look at it are served; those who send heartbeats may look, so it is told."""
    with tls_node(certs, ["dns.tls", "push.tls"]) as node:
        install(node, certs, "ended")
        node.start()
        made = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
        made.check_hostname, made.verify_mode = False, ssl.CERT_NONE
        for port in (TLS_PORT, PUSH_PORT):
            with made.wrap_socket(socket.create_connection((address(1), port), timeout=20)) as sock:
                assert sock.version()
        found = {(p["name"], p["subject"]) for p in node.get("/problems").items if p["subject"].endswith(".tls")}
        assert found == {("CertificateExpiresSoon", "dns.tls"), (FAULT, "push.tls")}
        install(node, certs, "test-1")
        all_right(node, certs, ["dns.tls", "push.tls"])
        assert "dns.tls" not in [p["subject"] for p in node.get("/problems").items]


def test_a_clock_that_was_wrong_at_the_start(certs):
    """Every certificate has expired until the time of day is right; its files have not changed since."""
    with tls_node(certs, ["api.tls"]) as node:
        set_clock(own_clock(node), 1000 * 86400)
        node.start()
        assert "has expired" in faults(node)["api.tls"]["detail"]
        set_clock(node, 0)
        all_right(node, certs, ["api.tls"])


def test_who_cannot_be_heard_is_not_taken_for_silent(certs):
    """A closed push.listen must not take down all that send heartbeats."""
    beat = "{name: beat, kind: push, token: {file: beat.token}, interval: 1s, fall: 2, rise: 1}"
    intent = cluster().replace("monitors:", f"monitors:\n  - {beat}", 1)
    with tls_node(certs, ["push.tls"], intent.replace("monitors: [web]", "monitors: [beat]")) as node:
        node.start()
        good = {"pool": "www", "endpoint": "www-us-east"}
        wait_for(lambda: node.post("/health/push", good).status == 200 and health_of(node)["www-us-east"] == "up", "it is up")
        (node.dir / "push.tls.pem").unlink()
        assert node.stop() == 0
        node.start()
        wait_for(lambda: "CheckNotMade" in problem_names(node), "two silences later")
        assert health_of(node)["www-us-east"] == "up"
        install(node, certs, "test-1", ["push.tls"])
        wait_for(lambda: health_of(node)["www-us-east"] == "down", "now it could be heard, and is silent")


def test_the_service_runs_no_check_before_the_start():
    """It is stricter than the start, which goes on without what is wrong."""
    assert "ExecStartPre=" not in (ROOT / "deploy" / "systemd" / "gtmd.service").read_text()


# --- reloads

def new_name(node, name):
    """In the intent: zone files that changed are loaded by themselves."""
    node.write("cluster.yaml", cluster() + f"      - {{name: {name}, types: [A], policy: first}}\n")


def test_reloads_go_on_while_it_is_wrong(certs):
    with tls_node(certs) as node:
        install(node, certs, "test-1", key="other")
        node.start()
        new_name(node, "fresh")
        reply = node.post("/reload")
        assert reply.status == 200 and reply.item["warnings"] == 3, reply.body
        assert all(section in reply.body for section in SECTIONS)
        assert node.addresses("fresh.example.com") != []
        assert set(faults(node)) == set(SECTIONS)
        install(node, certs, "test-1")
        assert node.post("/reload").item["warnings"] == 0
        assert faults(node) == {}
        all_right(node, certs)


@pytest.mark.parametrize("section", SECTIONS)
def test_a_reload_that_would_lose_a_good_one_is_refused(certs, section):
    with tls_node(certs) as node:
        node.start()
        all_right(node, certs)
        install(node, certs, "test-1", [section], key="other")
        new_name(node, "fresh")
        for path in ("/reload?dryRun=true", "/reload"):
            reply = node.post(path)
            assert reply.status == 422 and section in reply.body, reply.body
        assert node.addresses("fresh.example.com") == []
        assert SERVES[section](certs), "what was read before is in force"


@pytest.mark.parametrize("section", one_in(3, SECTIONS))
def test_files_that_change_while_all_is_well(certs, section):
    """A new certificate is taken without a reload; one that is lost is told of long before the next start."""
    certs.odd("renewed", OWN, usage=BOTH)
    with tls_node(certs) as node:
        node.start()
        all_right(node, certs)
        install(node, certs, "renewed", [section])
        new = pathlib.Path(certs.pair("renewed")[0]).read_text()
        wait_for(lambda: ssl.get_server_certificate((address(1), PORTS[section])) == new, "the new one is shown", every_s=0.2)
        assert faults(node) == {}
        (node.dir / f"{section}.key").unlink()
        told = wait_for(lambda: faults(node), "it is told")
        assert list(told) == [section] and f"{section}.key" in told[section]["detail"], told
        assert SERVES[section](certs), "what was read before is in force"
        install(node, certs, "renewed", [section])
        wait_for(lambda: faults(node) == {}, "it is mended")


def test_one_that_ends_while_it_is_in_force(certs):
    """Other changes are applied, and a new one is taken without a word."""
    certs.odd("brief", OWN, usage=BOTH, days="30")
    with tls_node(certs, ["api.tls"]) as node:
        install(node, certs, "brief", ["api.tls"])
        own_clock(node).start()
        all_right(node, certs, ["api.tls"])
        set_clock(node, 60 * 86400)
        new_name(node, "fresh")
        assert node.post("/reload").status == 200
        assert node.addresses("fresh.example.com") != []
        assert [p["name"] for p in node.get("/problems").items if p["subject"] == "api.tls"] == ["CertificateExpiresSoon"]
        install(node, certs, "test-1", ["api.tls"])
        wait_for(lambda: "api.tls" not in [p["subject"] for p in node.get("/problems").items], "it is taken")
        all_right(node, certs, ["api.tls"])


def test_a_revision_of_the_cluster_needs_no_certificate_of_this_node(certs, tmp_path):
    """Neither the check of a proposal nor its coming into force: the fault stands beside it."""
    etcd_certs = Certs(tmp_path)
    etcd = Etcd(etcd_certs)
    tls = "tls: {ca: %s, cert: %s, key: %s}" % (etcd_certs.ca, *etcd_certs.node("us-east", "test-1"))
    with contextlib.closing(etcd), tls_node(certs, ["api.tls"]) as node:
        node.write("node.yaml", node.node_text.replace("cluster_file: cluster.yaml\n", "") + f"etcd: {{endpoints: \"{etcd.url}\", {tls}}}\n")
        install(node, certs, "test-1", ["api.tls"], key="other")
        wait_for(lambda: etcd.keys("/") is not None, "etcd answers")
        node.process = node.spawn("--config", "node.yaml")
        wait_for(lambda: applies(node), "the intent is applied")
        wait_for(node.ready, "it serves")
        assert set(faults(node)) == {"api.tls"}
        install(node, certs, "test-1", ["api.tls"])
        all_right(node, certs, ["api.tls"])
        for name in ("ended", "missing"):
            if name == "missing":
                (node.dir / "api.tls.pem").unlink()
            else:
                install(node, certs, name, ["api.tls"])
            new_name(node, name)
            assert applies(node)
            wait_for(lambda n=name: node.addresses(f"{n}.example.com"), "the revision is in force")
            assert "stays in use" in faults(node)["api.tls"]["detail"]
            assert api_serves(certs), "what was read before is in force"
        assert "ConfigReloadFailed" not in [p["name"] for p in node.get("/problems").items]
        install(node, certs, "test-1", ["api.tls"])
        wait_for(lambda: faults(node) == {}, "the right one is seen")


def test_nodes_see_each_other_once_it_is_right(tmp_path):
    """The certificate of one has ended: it serves alone, and is heard again without a word to it."""
    certs = Certs(tmp_path)
    certs.odd("api", "URI:gtm:node/us-east/a", usage=BOTH, days=ENDED)
    with contextlib.ExitStack() as stack:
        etcd = Etcd(certs)
        stack.callback(etcd.close)
        wait_for(lambda: etcd.keys("/") is not None, "etcd answers")
        a, b = nodes = [cluster_node(certs, name, n, "0123456789abcdef" * 4) for n, name in ((1, "a"), (2, "b"))]
        text = (a.dir / "node.yaml").read_text()
        a.write("node.yaml", text.replace(certs.pair("a")[0], certs.pair("api")[0], 1).replace(certs.pair("a")[1], certs.pair("api")[1], 1))
        for node in nodes:
            stack.callback(node.close)
            node.process = node.spawn("--config", "node.yaml")
        wait_for(lambda: applies(a), "it is applied")
        settle(nodes, lambda node: node.ready() and node.addresses("plain.example.com"), ["192.0.2.99"])

        def up():
            return [p["up"] for node in nodes for p in node.get("/peers").items]

        wait_for(lambda: up() == [False, False], "they know of each other")
        for old, new in zip(certs.pair("a"), certs.pair("api")):
            shutil.copy(old, new)
        wait_for(lambda: up() == [True, True], "they see each other")
        assert [node.stop() for node in nodes] == [0, 0]


# --- hand-over

@pytest.mark.parametrize("section", SECTIONS)
def test_a_successor_does_not_lose_a_good_one(certs, section):
    """It would have to do with what the files say; the running process has what was right."""
    with tls_node(certs) as node:
        node.start()
        all_right(node, certs)
        install(node, certs, "test-1", [section], key="other")
        failed = node.spawn("--config", "node.yaml", "--replace")
        assert failed.wait(timeout=60) == 1
        said = [line for line in node.log_text().splitlines() if line.startswith("gtmd: ")]
        assert section[:4] in said[-1] and "goes on" in said[-1], said
        wait_for(node.ready, "the old one goes on")
        assert all(SERVES[s](certs) for s in SECTIONS)
        assert list(wait_for(lambda: faults(node), "the next start is warned of")) == [section]


def test_a_successor_may_lack_what_the_old_one_lacked(certs):
    with tls_node(certs) as node:
        install(node, certs, "test-1", key="other")
        node.start()
        replace(node)
        assert set(faults(node)) == set(SECTIONS)
        install(node, certs, "test-1")
        all_right(node, certs)


def test_clients_over_tls_notice_no_hand_over(certs):
    """A connection that waited while the sockets changed hands is greeted like any other."""
    with tls_node(certs, ["api.tls", "dns.tls"]) as node:
        node.start()
        all_right(node, certs, ["api.tls", "dns.tls"])
        for _ in range(3):
            old = node.process
            node.process = node.spawn("--config", "node.yaml", "--replace")
            while old.poll() is None:
                assert dot_serves(certs)
            assert old.wait() == 0
            wait_for(node.ready, "the successor serves")
        with connect(address(1), context(certs.ca, certs.pair("admin"))) as sock:
            assert sock.version()
