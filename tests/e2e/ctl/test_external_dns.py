# SPDX-License-Identifier: Apache-2.0
"""gtmctl external-dns against a real gtmd. Sync asks as external-dns does with its TXT registry, and compares as strictly."""
import contextlib
import http.client
import json
import os
import shutil
import signal
import socket
import subprocess
import tempfile

import pytest
import yaml

from certs import API_PORT, Certs
from cluster_harness import Etcd, Node
from gtmctl import ENV, GTMCTL, run
from harness import DEADLINE_S, ROOT, ZONE, Reply, address, gtmd, wait_for
from lengths import long
from openapi import fits_openapi
from page_access import ui
from record_world import FILES, INTENT, at, change, ctl, serial, step, with_certificates
from single_node import gtmd_at

MEDIA = "application/external.dns.webhook+json;version=1"
MORE = (INTENT + "  - {name: eu.example.com, file: eu.zone}\n"
        f"  - {{name: copy.example.com, primaries: [{{address: {address(200)}, port: 5353}}]}}\n")
ZONES = {**FILES, "eu.zone": ZONE}


def free_port(host):
    with socket.socket() as s:
        s.bind((host, 0))
        return s.getsockname()[1]


class Webhook:
    def __init__(self, *args):
        self.port, self.health = free_port("127.0.0.1"), (address(3), free_port(address(3)))
        self.log = tempfile.NamedTemporaryFile("a+")
        self.process = subprocess.Popen([GTMCTL, "external-dns", "--port", str(self.port), "--health", "%s:%d" % self.health, *map(str, args)],
                                        stderr=self.log, env=ENV)

    def lines(self, msg):
        with open(self.log.name) as log:
            return [e for e in (json.loads(line) for line in log if line.startswith("{") and line.endswith("\n")) if e["msg"] == msg]

    def ask(self, method, path, body=None, to=None, **headers):
        headers = {"Accept": MEDIA, **({"Content-Type": MEDIA} if method == "POST" else {}), **{k.replace("_", "-"): v for k, v in headers.items()}}
        with contextlib.closing(http.client.HTTPConnection(*(to or ("127.0.0.1", self.port)), timeout=4 * DEADLINE_S)) as con:
            con.request(method, path, body if isinstance(body, bytes) or method == "GET" else json.dumps(body), headers)
            got = con.getresponse()
            return Reply(got.status, got.headers, got.read().decode())

    def read(self, method, path, body=None):
        reply = self.ask(method, path, body)
        assert (reply.status, reply.headers["Content-Type"]) == (200, MEDIA), reply.body
        return json.loads(reply.body)

    def descriptors(self):
        return len(os.listdir(f"/proc/{self.process.pid}/fd"))

    def metric(self, name):
        text = self.ask("GET", "/metrics", to=self.health).body
        return float(next(line for line in text.splitlines() if line.startswith(f"gtm_external_dns_{name} ")).split()[-1])


@contextlib.contextmanager
def webhook(*args):
    hook = Webhook("--timeout", "100s", *args)
    try:
        wait_for(lambda: hook.lines("listening"), "it listens")
        yield hook
        hook.process.terminate()
        assert hook.process.wait(DEADLINE_S) == 0
    finally:
        hook.process.kill()
        hook.process.wait()
        hook.log.close()


def ep(name, rtype, *targets, **more):
    full = name if "example" in name.lower() else f"{name}.example.com"
    return {"dnsName": full, "recordType": rtype, "targets": list(targets), "labels": {"resource": "ingress/shop/web"}, **more}


class Sync:
    """One external-dns. Calling it with all that it wants gives the answer to its changes, or None when it has none."""

    def __init__(self, hook, owner="one", prefix="{}-"):
        self.hook, self.owner, self.prefix = hook, owner, prefix

    def with_ownership(self, endpoints):
        mine = [{**e, "labels": {**e.get("labels", {}), "owner": self.owner}} for e in endpoints]
        return mine + [{"dnsName": self.prefix.format(e["recordType"].lower()) + e["dnsName"], "recordType": "TXT",
                        "labels": {"ownedRecord": e["dnsName"]},
                        "targets": ['"heritage=external-dns,' + ",".join(f"external-dns/{k}={v}" for k, v in sorted(e["labels"].items())) + '"'],
                        **({"setIdentifier": e["setIdentifier"]} if "setIdentifier" in e else {})} for e in mine]

    def __call__(self, *wanted):
        def by_key(endpoints):
            return {(e["dnsName"], e["recordType"], e.get("setIdentifier")): e for e in endpoints}

        def essence(e):
            return e["targets"], e.get("recordTTL"), e.get("providerSpecific")
        held = self.hook.read("GET", "/records")
        marks = {e["dnsName"]: e["targets"][0] for e in held if e["targets"][0].startswith('"heritage=')}
        have = by_key(e for e in held if not e["targets"][0].startswith('"heritage='))
        want = by_key(self.hook.read("POST", "/adjustendpoints", list(wanted) or None))
        mine = [k for k in have if f"/owner={self.owner}," in marks.get(self.prefix.format(k[1].lower()) + k[0], "")]
        updated = [k for k in mine if k in want and essence(want[k]) != essence(have[k])]
        lists = {"create": [want[k] for k in want if k not in have], "delete": [have[k] for k in mine if k not in want],
                 "updateOld": [have[k] for k in updated], "updateNew": [want[k] for k in updated]}
        changes = {k: self.with_ownership(v) for k, v in lists.items() if v}
        return self.hook.ask("POST", "/records", changes) if changes else None


@pytest.fixture(name="shared", scope="module")
def fixture_shared():
    with gtmd(MORE, zones=ZONES) as node, webhook("--socket", node.socket) as hook:
        yield node, hook


@pytest.fixture(name="both")
def fixture_both(shared):
    yield shared
    for zone in ("example.com", "eu.example.com"):
        assert shared[0].post(f"/zones/{zone}/sets", {"changes": [{"op": "clear"}], "take_over": True}, timeout=60).status == 200


def sets(node, zone="example.com"):
    return sorted(f"{s['name'][:-len(zone) - 2]} {s['type']}" for s in node.get(f"/zones/{zone}/sets").items)


def data(node, name, rtype):
    return sorted(str(r) for rrset in node.ask(f"{name}.example.com", rtype, tcp=True).answer for r in rrset)


def test_a_second_sync_changes_nothing(both):
    node, hook = both
    assert sorted(hook.read("GET", "/")["include"]) == ["eu.example.com", "example.com"]
    fits_openapi(node.get("/zones"))
    sync = Sync(hook)
    wanted = [ep("Shop.Example.COM.", "A", "192.0.2.9", "192.0.2.10", "192.0.2.9", providerSpecific=[{"name": "alias", "value": "false"}]),
              ep("shop", "AAAA", "2001:DB8:0:0::1", recordTTL=60), ep("*.apps", "CNAME", "LB.example.net."),
              ep("bücher", "CNAME", "straße.example.net"), ep("mail", "MX", "20 B.example.net.", "10  a.example.net"),
              ep("nomail", "MX", "0 ."), ep("_sip._udp", "SRV", "0 5 5060 sip.example.net"),
              ep("sub", "NS", "ns.example.net"), ep("7", "PTR", "host.example.net."), ep("enum", "NAPTR", '10 1 "U" "E2U+sip" "!^.*$!sip:a@b;c!" .'),
              ep("t", "TXT", 'v=1; a="b" \\', '"one" "two"', "k" * 300, "grüße", '"\\255"', ""),
              ep("app.eu", "A", "192.0.2.5", labels={"resource": "ingress/ü/" + "n" * 250})]
    reply = sync(*wanted)
    assert (reply.status, reply.body) == (204, "")
    before = serial(node)
    assert sync(*wanted) is None and serial(node) == before
    assert at(node, "shop") == ["192.0.2.10", "192.0.2.9"] and node.ask("shop.example.com").answer[0].ttl == 300
    assert data(node, "x.apps", "CNAME") == ["lb.example.net."] and data(node, "xn--bcher-kva", "CNAME") == ["xn--strae-oqa.example.net."]
    assert data(node, "mail", "MX") == ["10 a.example.net.", "20 b.example.net."] and data(node, "_sip._udp", "SRV") == ["0 5 5060 sip.example.net."]
    assert {r.strings for r in node.ask("t.example.com", "TXT", tcp=True).answer[0]} == {
        (b'v=1; a="b" \\',), (b"one", b"two"), (b"k" * 255, b"k" * 45), ("grüße".encode(),), (b"\xff",), (b"",)}
    assert sets(node, "eu.example.com") == ["a-app TXT", "app A"]
    held = {e["dnsName"]: e for e in hook.read("GET", "/records")}
    assert held["app.eu.example.com"]["labels"] == {**wanted[-1]["labels"], "owner": "one"}
    assert held["a-app.eu.example.com"]["targets"] == sync.with_ownership(wanted[-1:])[1]["targets"]

    assert sync(ep("shop", "CNAME", "lb.example.net"), ep("app.eu", "A", "192.0.2.6")).status == 204
    assert sets(node) == ["cname-shop TXT", "shop CNAME"] and at(node, "app.eu") == ["192.0.2.6"]
    assert sync().status == 204 and sets(node) == sets(node, "eu.example.com") == []


REFUSED = [
    (ep("www", "A", "192.0.2.7"), "www.example.com. A: gtm steers this name and type; change its policy or pool, or use another name"),
    (ep("plain", "A", "192.0.2.7"), "plain.example.com. A: the zone file has this set"),
    (ep("theirs", "A", "192.0.2.7"), "theirs.example.com. A: it belongs to terraform, not to"),
    (ep("marked", "A", "192.0.2.7"), "a-marked.example.com. TXT: it belongs to terraform, not to"),
    (ep("by-hand", "A", "192.0.2.7"), "by-hand.example.com A: the set was written for something else"),
    (ep("x.copy", "A", "192.0.2.7"), "the zone comes from its primaries"),
    (ep("x.example.org", "A", "192.0.2.7"), "x.example.org: gtm has no zone for this name"),
    (ep("example.com", "MX", "1 mx.example.net"), "example.com: its ownership record mx-example.com is not in zone example.com; give external-dns a"),
    (ep("weighted", "A", "192.0.2.7", setIdentifier="blue"), "weighted.example.com A: it has the set identifier 'blue'"),
    (ep("moved", "DNAME", "example.net"), "moved.example.com DNAME: the types are A, AAAA,"),
    (ep("bad", "A", "192.0.2.7 ; no"), "bad.example.com A: target '192.0.2.7 ; no': it is not valid data for type A"),
    (ep("nul", "TXT", "a\0b"), "it has a NUL, or is not UTF-8"),
    (ep("empty", "A"), "empty.example.com A: it has no targets"),
    (ep("two", "CNAME", "a.example.net", "b.example.net"), "two.example.com. CNAME: "),
    (ep("old", "A", "192.0.2.7", recordTTL=10 ** 10), "ttl_seconds is a whole number"),
    (ep("a b", "A", "192.0.2.7"), "a b.example.com"),
    (ep("many", "A", *(f"192.0.2.{i}" for i in range(101))), "a set has at most 100 targets")]


def test_what_is_refused_is_said_and_holds_up_nothing(both):
    node, hook = both
    change(node, step("set", "theirs", "A", "192.0.2.2"), step("set", "a-marked", "TXT", "x"), owner="terraform")
    change(node, step("set", "by-hand", "A", "192.0.2.3"))
    sync, good, others = Sync(hook), [ep("first", "A", "192.0.2.7"), ep("last", "A", "192.0.2.8")], sets(node)
    for _ in range(2):
        reply = sync(good[0], *(e for e, _ in REFUSED), good[1])
        assert reply.status == 500 and [why for _, why in REFUSED if why not in reply.body] == [], reply.body
        assert sets(node) == sorted(others + ["a-first TXT", "a-last TXT", "first A", "last A"])
        assert len(hook.lines("refused")) == hook.metric("names_refused") == len(REFUSED)
    assert (at(node, "www"), at(node, "theirs"), at(node, "by-hand")) == (["192.0.2.1"], ["192.0.2.2"], ["192.0.2.3"])
    assert sync(*good) is None and sync(*good) is None and hook.metric("names_refused") == 0

    # A name that cannot become what is wanted stays what it was.
    assert sync(ep("first", "CNAME", "no..name"), {**good[1], "setIdentifier": "blue"}).status == 500
    assert sync(*good) is None
    assert Sync(hook, prefix="_owner-{}.")(ep("example.com", "MX", "1 mx.example.net")).status == 204


def test_two_of_them(both):
    node, hook = both
    one, two, shop = Sync(hook), Sync(hook, "two"), ep("shop", "A", "192.0.2.7")
    assert one(shop).status == 204 and two(ep("shop", "A", "192.0.2.8")) is None and two() is None
    late = hook.ask("POST", "/records", {"create": two.with_ownership([ep("shop", "A", "192.0.2.8")])})
    assert late.status == 500 and "shop.example.com A: it belongs to the external-dns with owner id 'one'" in late.body
    with webhook("--socket", node.socket, "--owner", "east") as other:
        assert other.read("GET", "/records") == []
        reply = Sync(other, "east")(ep("shop", "A", "192.0.2.8"), ep("east", "A", "192.0.2.9"))
        assert reply.status == 500 and ", not to east" in reply.body
        assert other.ask("POST", "/records", {"delete": one.with_ownership([shop])}).status == 204
    assert at(node, "shop") == ["192.0.2.7"] and one(shop) is None
    assert "east.example.com" in ctl(node, "record", "list", "example.com", "--owner", "east")


def test_an_operator_gets_the_zones_and_names_that_allow_him(tmp_path):
    intent = INTENT + "    updates: {operator: dns, names: '*.k8s'}\n  - {name: eu.example.com, file: eu.zone, updates: {operator: other}}\n"
    with with_certificates(tmp_path, intent, ZONES) as (node, certs):
        pem, key = certs.user("operator", "dns")
        with webhook("--server", f"{node.address}:{API_PORT}", "--ca", certs.ca, "--cert", pem, "--key", key) as hook:
            assert hook.read("GET", "/")["include"] == ["example.com"]
            reply = Sync(hook)(*(ep(name, "A", "192.0.2.7") for name in ("a.k8s", "shop", "app.eu", "z.k8s")))
            assert reply.status == 500 and "2 done, 2 refused, 0 postponed" in reply.body and "{operator: 'dns', names: " in reply.body, reply.body
            assert sets(node) == ["a-a.k8s TXT", "a-z.k8s TXT", "a.k8s A", "z.k8s A"]


def test_a_new_ca_needs_no_restart_of_gtmctl(tmp_path):
    for folder in ("old", "new"):
        (tmp_path / folder).mkdir()
    with with_certificates(tmp_path / "old", INTENT, FILES) as (node, old):
        pem, key = old.user("admin", "dns")
        flags = "--server", f"{node.address}:{API_PORT}", "--ca", old.ca, "--cert", pem, "--key", key
        with webhook(*flags) as hook, ui(*flags) as page:
            page.first.enter()
            assert [hook.ask("GET", "/").status, page.first.ask("GET", "/version").status] == [200, 200]
            new = Certs(tmp_path / "new")
            assert node.stop() == 0
            for path in (new.ca, *new.node("us-east", "test-1"), *new.user("admin", "dns")):
                shutil.copy(path, old.dir)
            node.start()
            assert [hook.ask("GET", "/").status, page.first.ask("GET", "/version").status] == [200, 200]


def test_forms_of_requests(both):
    node, hook = both
    shop = ep("shop", "A", "192.0.2.7")
    assert hook.ask("POST", "/records", {"Create": [shop], "UpdateOld": None, "UpdateNew": None, "Delete": None}).status == 204
    assert hook.ask("POST", "/records", {}).status == 204
    for status, words, reply in (
            (500, "it is in updateOld, and not in updateNew", hook.ask("POST", "/records", {"updateOld": [shop]})),
            (500, "it is asked for twice",
             hook.ask("POST", "/records", {"updateNew": [ep("shop", "A", "192.0.2.8"), ep("shop", "A", "192.0.2.9")]})),
            (400, "", hook.ask("POST", "/records", b'{"delete": [')), (400, "", hook.ask("POST", "/records", b"")),
            (400, "delete is not one list", hook.ask("POST", "/records", {"delete": shop})),
            (400, "not a list of endpoints", hook.ask("POST", "/adjustendpoints", {})),
            (413, "", hook.ask("POST", "/records", b"", Content_Length=str((32 << 20) + 1))),
            (415, MEDIA, hook.ask("POST", "/records", {"delete": [shop]}, Content_Type="text/plain")),
            (406, MEDIA, hook.ask("GET", "/", Accept=MEDIA[:-1] + "2")), (403, "web pages", hook.ask("GET", "/records", Origin="null")),
            (404, "/adjustendpoints", hook.ask("GET", "/metrics")), (404, "/healthz", hook.ask("GET", "/records", to=hook.health))):
        assert reply.status == status and words in reply.body, reply.body
    assert at(node, "shop") == ["192.0.2.7"]
    for code, words, args in ((1, "cannot listen on 127.0.0.1:", ()), (2, "--health takes ADDRESS:PORT", ("--health", "127.0.0.1")),
                              (2, "--owner is empty", ("--owner", ""))):
        ran = run("external-dns", "--socket", str(node.socket), "--port", str(hook.port), *args)
        assert ran.code == code and words in ran.err, ran.err


def test_too_much_is_refused_before_any_work_and_does_not_end_external_dns(tmp_path):
    def many(count, one):
        return b"[" + b",".join([one] * count) + b"]"
    with webhook("--socket", tmp_path / "s") as hook:
        for path, body, words in (
                ("/adjustendpoints", b'[{"labels":' + many(2_000_000, b"0") + b"}]", "more than 2000000 JSON values"),
                ("/adjustendpoints", many(200_001, b"{}"), "more than 200000 endpoints"),
                ("/records", b'{"create":%s,"delete":[{}]}' % many(200_000, b"{}"), "more than 200000 endpoints"),
                ("/records", b'{"create":[{"targets":%s},{"targets":[0]}]}' % many(400_000, b"0"), "more than 400000 targets")):
            reply = hook.ask("POST", path, body)
            assert reply.status == 503 and words in reply.body and "--domain-filter" in reply.body, reply.body[:200]
        assert len(hook.read("POST", "/adjustendpoints", [{"dnsName": '"' + "," * 2_000_001}])) == 1


def test_a_line_without_an_end_is_cut_off(tmp_path):
    with webhook("--socket", tmp_path / "s") as hook:
        before = hook.descriptors()
        with socket.create_connection(hook.health, DEADLINE_S) as con, pytest.raises(ConnectionError):
            con.sendall(b"POST /healthz HTTP/1.1\r\nHost: h\r\nTransfer-Encoding: chunked\r\n\r\n" + b"0" * (16 << 20))
        wait_for(lambda: hook.descriptors() == before, "the connection is gone")
        assert hook.ask("GET", "/healthz", to=hook.health).status == 200


def test_a_gtmd_that_is_away_or_silent_does_not_end_external_dns(tmp_path):
    with webhook("--socket", tmp_path / "s", "--timeout", "200ms") as hook, socket.socket(socket.AF_UNIX) as silent:
        for _ in range(2):
            for reply in (hook.ask("GET", "/"), hook.ask("GET", "/records"), hook.ask("POST", "/records", {})):
                assert reply.status == 503 and f"no answer from gtmd at {tmp_path}/s" in reply.body
            assert hook.ask("GET", "/healthz", to=hook.health).status == 200
            if not (tmp_path / "s").exists():
                silent.bind(str(tmp_path / "s"))
                silent.listen(8)
        assert hook.metric('requests_total{call="apply",result="failed"}') == 2


def test_the_example_has_options_that_exist():
    values = yaml.safe_load((ROOT / "deploy" / "examples" / "external-dns" / "values.yml").read_text())
    ran = run(*values["provider"]["webhook"]["args"], "--help")
    assert ran.code == 0 and "--health" in ran.out, ran.err


@long
def test_no_zone_never_means_all():
    node = gtmd_at(2, MORE[:MORE.index("zones:")] + "zones:\n" + MORE.splitlines()[-1])
    with contextlib.closing(node), webhook("--socket", node.start().socket) as hook:
        reply = hook.ask("GET", "/")
        assert reply.status == 503 and "no zone of gtmd accepts records" in reply.body


@long
def test_more_than_one_change_takes(both):
    node, hook = both
    sync, wanted = Sync(hook), [ep(f"h{i}", "A", "192.0.2.7") for i in range(3000)] + [ep(f"t{i}", "TXT", "x" * 15000) for i in range(80)]
    reply = sync(*wanted[:1700], REFUSED[0][0], REFUSED[-3][0], *wanted[1700:])
    assert reply.status == 500 and "names: 3080 done, 2 refused, 0 postponed" in reply.body
    assert sync(*wanted) is None and at(node, "h2999") == ["192.0.2.7"]
    assert sync().status == 204 and sets(node) == []


@long
@pytest.mark.parametrize("every", (1, 2))
def test_a_refusal_does_not_cost_a_whole_batch(both, every):
    node, hook = both

    def read_by_gtmd():
        with open(f"/proc/{node.process.pid}/io") as io:
            return int(io.readline().split()[1])
    change(node, *(step("set", f"h{i}", "A", "192.0.2.2") for i in range(0, 1000, every)), owner="terraform")
    body, before = {"create": Sync(hook).with_ownership([ep(f"h{i}", "A", "192.0.2.7") for i in range(1100)])}, read_by_gtmd()
    reply = hook.ask("POST", "/records", body)
    assert f"{1100 - 1000 // every} done, {1000 // every} refused, 0 postponed" in reply.body
    assert 1 < (read_by_gtmd() - before) / len(json.dumps(body)) < 100


@long
def test_by_certificate_through_another_node_and_without_etcd(tmp_path):
    certs = Certs(tmp_path)
    (tmp_path / "cluster.yaml").write_text(INTENT + "    updates: {operator: operator-dns}\n")
    (tmp_path / "example.com.zone").write_text(ZONE)
    with Etcd(members=1) as etcd, contextlib.ExitStack() as stack:
        nodes = [stack.enter_context(contextlib.closing(Node(address(4 + i), f"n{i}", "us-east", etcd.urls))) for i in (1, 2)]
        for node in nodes:
            pem, key = certs.node("us-east", node.name)
            node.write("node.yaml", node.node_text.replace(f"socket: {node.socket}", f"socket: {node.socket}, listen: \"{node.address}:{API_PORT}\", "
                                                           f"tls: {{ca: {certs.ca}, cert: {pem}, key: {key}}}"))
            node.spawn_only()
        wait_for(lambda: nodes[0].up() and nodes[0].get("/overview").item["elsewhere"], "they know of each other")
        ctl(nodes[0], "apply", "-f", tmp_path / "cluster.yaml", "--yes")
        wait_for(lambda: all(n.answers("plain.example.com") for n in nodes), "both have the zone")

        def as_user(role):
            pem, key = certs.user(role, role + "-dns")
            return webhook("--server", f"{nodes[0].address}:{API_PORT}", "--ca", certs.ca, "--cert", pem, "--key", key)
        with as_user("viewer") as hook:
            reply = Sync(hook)(ep("shop", "A", "192.0.2.7"))
            assert reply.status == 503 and "operator" in reply.body, reply.body
        with as_user("operator") as hook:
            sync = Sync(hook)
            assert sync(ep("shop", "A", "192.0.2.7")).status == 204
            wait_for(lambda: at(nodes[1], "shop"), "the other node answers it")
            nodes[0].stop(signal.SIGKILL)
            assert sync(ep("shop", "A", "192.0.2.8")).status == 204 and at(nodes[1], "shop") == ["192.0.2.8"]
            etcd.members[0].kill()
            reply = sync(ep("shop", "A", "192.0.2.9"))
            assert reply.status == 503 and "0 refused, 1 postponed" in reply.body and at(nodes[1], "shop") == ["192.0.2.8"]
