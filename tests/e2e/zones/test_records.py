# SPDX-License-Identifier: Apache-2.0
"""Records that are written into a zone beside its file: gtmctl record and /zones/ZONE/sets, standalone and in a cluster."""
import concurrent.futures
import contextlib
import itertools
import json
import signal
import socket
import threading
import time

import dns.dnssec
import dns.message
import dns.name
import dns.opcode
import dns.query
import dns.rcode
import dns.rdatatype
import dns.tsig

import gtmctl
import keyless_world
import recover_world
import update_world
from bad_store import problem
from certs import API_PORT, Client, context
from cluster_harness import REGIONS, Cluster, Etcd
from etcd_gateway import Gateway
from handovers import replace
from harness import DNS_PORT, ZONE, address, gtmd, wait_for
from lengths import long
from openapi import fits_openapi
from record_world import FILES, INTENT, NAME, SETS, at, change, ctl, serial, step, with_certificates

SERIAL = 2026112001
SIGNED = INTENT + "    dnssec: {sign: true}\n"


def validate(node, name, rtype="A"):
    """The reply, every set of which is signed rightly."""
    def ask(qname, qtype):
        return dns.query.tcp(dns.message.make_query(qname, qtype, want_dnssec=True), node.address, timeout=5, port=DNS_PORT)
    keys, reply = {dns.name.from_text(NAME): ask(NAME, "DNSKEY").answer[0]}, ask(name, rtype)
    assert reply.answer or reply.authority
    for section in (reply.answer, reply.authority):
        for rrset in (r for r in section if r.rdtype != dns.rdatatype.RRSIG):
            dns.dnssec.validate(rrset, next(s for s in section if s.name == rrset.name and s.covers == rrset.rdtype), keys)
    return reply


@contextlib.contextmanager
def cluster_of(regions):
    with Etcd(1) as etcd, Cluster(nodes=1, regions=regions, etcd=etcd) as c:
        c.apply(INTENT, FILES)
        yield c


# ---- a standalone node ----

def test_an_operator_writes_only_what_the_zone_allows(tmp_path):
    keyed = INTENT.replace("zones:", "keys: [{name: all, secret: {file: update.key}}]\nzones:")
    with with_certificates(tmp_path, keyed, update_world.FILES) as (node, certs):
        pairs = {name: certs.user("operator", name) for name in ("ci", "ann")}

        def ask(who, *steps):
            with contextlib.closing(Client(node.address, context(certs.ca, pairs[who]))) as client:
                return client.ask("POST", SETS, json.dumps({"changes": steps}), {"Content-Type": "application/json"})

        def allow(rules):
            node.write("cluster.yaml", keyed + f"    updates: [{rules}]\n")
            ctl(node, "reload")
        shop, proof = step("set", "a.shop", "A", "192.0.2.7"), step("add", "_acme-challenge", "TXT", "x")
        reply = ask("ci", step("if_absent", "a.shop"), shop)
        assert (reply.status, reply.json.get("refusal"), reply.json.get("step")) == (403, "no_rule", 1), reply.body
        line = "{operator: 'ci', names: 'a.shop', types: A}"
        assert reply.json["detail"] == f"a.shop.example.com. A: no rule lets operator ci write it; an admin can add to the zone's updates: - {line}"
        assert "names: '@', types: TXT}" in ask("ci", step("set", "@", "TXT", "x")).json["detail"]
        assert ask("ci", step("set", "example.org.", "TXT", "x")).status == 400
        assert node.metrics().get('gtm_record_changes_total{result="no_rule"}') == 2

        # A name that no rule can spell gets the nearest pattern that covers it.
        odd = {"_owner-a.*.apps": "*.apps", "7.0/25.in": "*.in", "a\\.b.c": "*.c", "*.any": "*.any"}
        for name, names in (*odd.items(), ("it's", "*")):
            assert f"names: '{names}', types: TXT}}" in ask("ci", step("set", name, "TXT", "x")).json["detail"]
        allow(f"{{operator: ci, names: {list(odd.values())}}}")
        assert [ask("ci", *(step("set", name, "TXT", "x") for name in odd)).status, ask("ci", {"op": "clear"}).status] == [200, 200]

        allow(line)
        assert [ask("ci", shop, proof).status, ask("ann", shop).status, ask("ci", step("set", "a.shop", "TXT", "x")).status] == [403] * 3
        assert not at(node, "a.shop") and ask("ci", shop).status == 200 and at(node, "a.shop")

        # A rule for operators gives a key nothing, and lets nobody transfer.
        for rules, rcode in (("{operator: '*'}", "NOTIMP"), ("{operator: '*'}, {key: all, names: other}", "REFUSED")):
            allow(rules)
            assert ask("ann", proof).status == 200
            assert update_world.send(node, ("add", "k", 60, "A", "192.0.2.9"))[0] == rcode
            transfer = dns.message.make_query(NAME, "AXFR")
            transfer.use_tsig(dns.tsig.Key("all", update_world.SECRET))
            assert dns.query.tcp(transfer, node.address, timeout=5, port=DNS_PORT).rcode() != dns.rcode.NOERROR

        allow("{key: all}")
        assert [ask("ci", shop).status, ask("ann", step("remove", "a.shop")).status] == [403, 409]
        assert [ask("ci", step("remove", "a.shop", "A")).status, ask("ann", {"op": "clear"}).status] == [200, 200]
        assert node.get(SETS).items == []


def test_set_list_unset_and_a_restart():
    with gtmd(INTENT, zones=FILES) as node:
        assert "1 set would change" in ctl(node, "record", "set", NAME, "shop", "A", "192.0.2.7", "--dry-run") and not at(node, "shop")
        assert "+ shop.example.com. 60 A 192.0.2.8" in ctl(node, "record", "set", NAME, "shop", "A", "192.0.2.7", "192.0.2.8", "--ttl", "60s")
        assert at(node, "shop") == ["192.0.2.7", "192.0.2.8"] and serial(node) == SERIAL + 1
        assert "already up to date" in ctl(node, "record", "set", "Example.COM.", "SHOP.example.com", "a", "192.0.2.8", "--add", "--ttl", "1m")
        text = 'v=DMARC1; p="none" ' + "x" * 300
        ctl(node, "record", "set", NAME, "_dmarc", "TXT", text, "--owner", "mail", "--reason", "spoofing")
        assert b"".join(node.ask("_dmarc." + NAME, "TXT").answer[0][0].strings).decode() == text
        assert at(node, "www") == ["192.0.2.1"] and node.addresses(NAME) == ["192.0.2.99"]

        assert "192.0.2.7" in ctl(node, "record", "list", NAME, "shop") and "shop" not in ctl(node, "record", "list", NAME, "--owner", "mail")
        assert "NOT ANSWERED" not in ctl(node, "record", "list", NAME)
        assert '0 issue "ca.example"' in ctl(node, "record", "set", NAME, "@", "CAA", '0 issue "ca.example"', "--dry-run")
        assert "192.0.2.7" in ctl(node, "zone", "records", NAME)
        for name, source in (("shop", "the records that were written into the zone"), ("plain", "the zone file")):
            assert "answered from " + source in ctl(node, "explain", f"{name}.{NAME}", "--client", "203.0.113.1")
        fits_openapi(node.get(SETS))
        entry = next(e for e in node.get("/audit").items if e["why"] == "spoofing")
        assert entry["verb"] == "record change" and "_dmarc.example.com. TXT, TTL 300, of mail" in entry["after"]

        assert "www.example.com. A: gtm steers this name and type" in ctl(node, "record", "set", NAME, "www", "A", "192.0.2.7", code=5)
        assert "gtm steers this name" in ctl(node, "record", "set", NAME, "@", "A", "192.0.2.7", code=5)
        assert "the zone file has this set" in ctl(node, "record", "unset", NAME, "plain", "A", code=5)
        assert "it belongs to mail" in ctl(node, "record", "unset", NAME, "_dmarc", code=5)
        assert "changes[0]: '192.0.2'" in ctl(node, "record", "set", NAME, "x", "A", "192.0.2", code=2)
        ctl(node, "record", "set", "example.net", "x", "A", "192.0.2.1", code=4)
        ctl(node, "record", "unset", NAME, code=2)
        refused = change(node, step("remove", "shop"), step("if_absent", "shop", "A"), status=409)
        assert (refused.json["refusal"], refused.json["step"]) == ("has_set", 1)
        for wrong in ({"op": "remove", "name": "shop", "type": "A", "data": []}, {"op": "remove", "name": "shop", "typ": "AAAA"}, {"op": "remove"}):
            change(node, wrong, status=400)
        assert serial(node) == SERIAL + 2

        node.stop(signal.SIGKILL)
        assert at(node.start(), "shop") == ["192.0.2.7", "192.0.2.8"]
        fits_openapi(change(node, step("if_present", "shop", "A", "192.0.2.8", "192.0.2.7"), step("remove", "shop", "A", "192.0.2.7")))
        assert at(node, "shop") == ["192.0.2.8"] and node.metrics()['gtm_record_sets{zone="example.com"}'] == 2
        assert "--yes" in ctl(node, "record", "unset", NAME, "--all", "--take-over", code=2)
        ctl(node, "record", "unset", NAME, "--all", "--take-over", "--yes")
        assert node.ask("shop." + NAME).rcode() == dns.rcode.NXDOMAIN and serial(node) == SERIAL + 4
        node.stop()
        assert serial(node.start()) == SERIAL + 4


@long
def test_a_later_file_wins_and_a_zone_that_leaves_keeps_them():
    other = "  - {name: example.net, file: example.com.zone}\n"
    with gtmd(INTENT + other, zones=FILES) as node:
        change(node, step("set", "shop", "A", "192.0.2.7"), step("set", "stays", "A", "192.0.2.8"))
        node.write("cluster.yaml", INTENT.replace("names: [", "names: [{name: shop, types: [A], policy: first}, ") + other)
        assert "takes the place of 1 of the record sets" in ctl(node, "reload")
        assert at(node, "shop") == ["192.0.2.1"] and "1 of the dynamic record sets" in problem(node, "RecordsHidden")["detail"]
        hidden = ctl(node, "record", "list", NAME, "--hidden")
        assert "gtm steers this name and type" in hidden and "stays" not in hidden
        node.write("cluster.yaml", INTENT + other)
        ctl(node, "reload")
        assert at(node, "shop") == ["192.0.2.7"] and not problem(node, "RecordsHidden")

        node.write("example.com.zone", ZONE.replace(str(SERIAL), str(SERIAL + 1)) + "shop A 192.0.2.9\n")
        wait_for(lambda: at(node, "shop") == ["192.0.2.9"], "the file is loaded")
        assert at(node, "stays") and serial(node) == SERIAL + 2 and problem(node, "RecordsHidden")

        node.write("cluster.yaml", INTENT[:INTENT.index("  - name: example.com")] + other)
        ctl(node, "reload", "--allow-mass-delete")
        assert "2 of the dynamic record sets" in problem(node, "RecordsHidden")["detail"]
        assert "no such zone" in ctl(node, "record", "set", NAME, "x", "A", "192.0.2.1", code=4)
        ctl(node, "record", "unset", NAME, "shop")
        node.write("cluster.yaml", INTENT + other + f"  - {{name: example.org, primaries: [{{address: {address(41)}, port: 5354}}]}}\n")
        ctl(node, "reload")
        assert at(node, "stays") and serial(node) == SERIAL + 3 and not problem(node, "RecordsHidden")
        assert "comes from its primaries" in ctl(node, "record", "set", "example.org", "x", "A", "192.0.2.1", code=5)


@long
def test_secondaries_are_told_and_get_them():
    with socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as peer:
        peer.bind((address(41), 5354))
        peer.settimeout(30)
        peers = f"    secondaries: [{{address: {address(41)}, port: 5354}}]\n    transfer: [{{networks: [127.0.0.0/8]}}]\n"
        with gtmd(INTENT + peers + "    secondaries_follow: false\n", zones=FILES) as node:  # which would raise the serial, too
            change(node, step("set", "shop", "A", "192.0.2.7"))
            while True:
                told = dns.message.from_wire(peer.recv(2000))
                if told.opcode() == dns.opcode.NOTIFY and told.answer[0][0].serial == SERIAL + 1:
                    break
            for how in ({}, {"rdtype": "IXFR", "serial": SERIAL}):
                records = [r for m in dns.query.xfr(node.address, NAME, port=DNS_PORT, lifetime=30, **how) for r in m.answer]
                assert records[0][0].serial == SERIAL + 1 and any(str(r.name) == "shop" for r in records)
            ctl(node, "reload")
            assert not problem(node, "ZoneSerial")


def test_a_signed_zone_is_never_without_signatures():
    with gtmd(SIGNED, zones=FILES) as node:
        ctl(node, "zone", "sign", NAME)
        wait_for(lambda: node.get(f"/zones/{NAME}").item["dnssec"] == "signed", "it is signed")
        change(node, step("set", "shop", "A", "192.0.2.7"), step("set", "a.b.c", "CNAME", "www"), step("set", "sub", "NS", "ns.example.net."))
        assert len(validate(node, "shop." + NAME).answer) == 2 and len(validate(node, "a.b.c." + NAME).answer) == 4
        assert not validate(node, "sub." + NAME, "DS").answer
        replace(node)
        assert validate(node, "shop." + NAME).answer
        change(node, step("remove", "shop"))
        assert validate(node, "shop." + NAME).rcode() == dns.rcode.NXDOMAIN


@long
def test_what_cannot_be_signed_is_refused():
    """RSA signs 100,000 sets at most, and each name between counts."""
    deep = [step("set", ".".join("x" * 100) + f".h{i}", "A", "192.0.2.7") for i in range(1100)]
    with gtmd(SIGNED, zones=FILES) as node:
        ctl(node, "zone", "sign", NAME, "--algorithm", "rsasha256")
        wait_for(lambda: node.get(f"/zones/{NAME}").item["dnssec"] == "signed", "it is signed")
        change(node, step("set", "shop", "A", "192.0.2.7"))
        refused = change(node, *deep, status=409).json
        assert refused["refusal"] == "too_much" and "sign the zone with an ECDSA key" in refused["detail"]
        node.stop()
        assert validate(node.start(), "shop." + NAME).answer and serial(node) == SERIAL + 1


def test_a_name_of_a_zone_below_is_refused():
    with gtmd(INTENT + "  - {name: sub.example.com, file: example.com.zone}\n", zones=FILES) as node:
        for name in ("sub", "a.b.sub"):
            assert "zone sub.example.com answers for it" in change(node, step("set", name, "TXT", "x"), status=409).json["detail"]
        change(node, step("set", "sub", "NS", "ns1"))


# ---- a cluster ----

def test_two_nodes_at_once_and_a_start_without_etcd():
    with cluster_of(REGIONS[:2]) as c:
        a, b = c.nodes

        def write(i):
            node = c.nodes[i % 2]
            won = node.post(SETS, {"changes": [step("if_absent", "lock"), step("set", "lock", "A", f"192.0.2.{i}")]}).status
            change(node, step("add", "all", "A", f"192.0.2.{i}"))
            assert f"192.0.2.{i}" in at(node, "all")
            return won
        with concurrent.futures.ThreadPoolExecutor(8) as pool:
            assert sorted(pool.map(write, range(8))) == [200] + [409] * 7
        wait_for(lambda: all(len(at(n, "all")) == 8 and serial(n) == SERIAL + 9 for n in c.nodes), "both have all")
        c.apply(INTENT, {"example.com.zone": ZONE.replace(str(SERIAL), str(SERIAL + 1))}, args=("--now",))
        assert all(len(at(n, "all")) == 8 and serial(n) == SERIAL + 10 for n in c.nodes)
        b.stop()
        c.etcd.members[0].kill()
        assert len(at(b.start(), "all")) == 8 and serial(b) == SERIAL + 10


@long
def test_without_etcd_nothing_changes():
    with cluster_of(REGIONS[:1]) as c:
        node = c.nodes[0]
        change(node, step("set", "shop", "A", "192.0.2.7"))
        c.etcd.members[0].kill()
        for name in ("shop", "nothing"):
            assert change(node, step("remove", name), status=503).json["refusal"] == "unavailable"
        assert at(node, "shop")


@long
def test_damage_replaces_nothing_and_a_store_that_goes_back_takes_no_serial_along():
    with cluster_of(REGIONS[:1]) as c:
        node, prefix = c.nodes[0], f"records/{NAME}/"
        change(node, step("set", "shop", "A", "192.0.2.7"))
        before = {key: c.etcd.get(key) for key in c.etcd.keys(prefix)}
        change(node, step("set", "later", "A", "192.0.2.8"))
        c.etcd.ctl("put", "/gtm/v1/" + min(c.etcd.keys(prefix)), '{"v":1,"sets":[7]}')
        wait_for(lambda: problem(node, "RecordsDamaged"), "it is seen")
        assert at(node, "later") and "RecordsDamaged" in ctl(node, "record", "unset", NAME, "shop", code=5)
        for key, value in before.items():
            c.etcd.ctl("put", "/gtm/v1/" + key, value)
        wait_for(lambda: not at(node, "later") and json.loads(c.etcd.get(prefix + "head"))["version"] == 3, "it is followed")
        assert at(node, "shop") and serial(node) == SERIAL + 3 and not problem(node, "RecordsDamaged")

        change(node, step("set", "later", "A", "192.0.2.8"))
        node.stop()  # the same by its disk alone
        c.etcd.ctl("del", "--prefix", "/gtm/v1/" + prefix)
        for key, value in before.items():
            c.etcd.ctl("put", "/gtm/v1/" + key, value)
        node.start()
        wait_for(lambda: not at(node, "later"), "it is followed")
        assert serial(node) == SERIAL + 5

        c.etcd.ctl("del", f"/gtm/v1/{prefix}head")
        wait_for(lambda: problem(node, "RecordsDamaged"), "it is seen")
        node.stop()
        assert at(node.start(), "shop")
        ctl(node, "record", "unset", NAME, "--all", "--take-over", "--yes")
        assert not problem(node, "RecordsDamaged") and c.etcd.keys(prefix) == [prefix + "head"]
        change(node, step("set", "shop", "A", "192.0.2.9"))
        assert at(node, "shop") == ["192.0.2.9"]


@long
def test_a_canary_answers_them_at_once():
    with cluster_of(REGIONS) as c:
        (c.files / "cluster.yaml").write_text(INTENT.replace("192.0.2.1]", "192.0.2.2]") + "rollout: {wait: 10m}\n")
        ctl(c.nodes[0], "apply", "-f", c.files / "cluster.yaml", "--yes", "--no-wait")
        canary = wait_for(lambda: next((n for n in c.nodes if at(n, "www") == ["192.0.2.2"]), None), "a node tries it")
        change(canary, step("set", "shop", "A", "192.0.2.7"))
        assert at(canary, "shop") and at(canary, "www") == ["192.0.2.2"]
        wait_for(lambda: all(at(n, "shop") for n in c.nodes), "all answer it")


@long
def test_a_node_without_keys_answers_them_signed(tmp_path):
    with keyless_world.world(tmp_path, short=True) as c:
        for i, node in enumerate(c.nodes):
            change(node, step("set", f"h{i}", "A", "192.0.2.7"))
            assert validate(node, f"h{i}.{NAME}").answer
        wait_for(lambda: all(validate(n, f"h{i}.{NAME}").answer for n in c.nodes for i in (0, 1)), "both have both")
        for i in range(20):  # it never sees the signatures of most of these
            change(c.nodes[0], step("set", "burst", "A", f"192.0.2.{i}"))
        wait_for(lambda: at(c.keyless, "burst") == ["192.0.2.19"], "it has the last")
        assert validate(c.keyless, "burst." + NAME).answer and "changed records are not answered" not in c.keyless.log_text()
        replace(c.keyless)
        assert validate(c.keyless, f"h1.{NAME}").answer


@long
def test_what_a_node_cannot_sign_holds_up_no_reload(tmp_path):
    with keyless_world.world(tmp_path, short=True) as c:
        c.nodes[0].stop()
        change(c.keyless, step("set", "shop", "A", "192.0.2.7"), status=504)
        assert "holds no keys" in wait_for(lambda: problem(c.keyless, "RecordsBehind"), "it is said", 60)["detail"]
        ctl(c.keyless, "reload")
        assert validate(c.keyless, "shop." + NAME).rcode() == dns.rcode.NXDOMAIN
        c.nodes[0].start()
        wait_for(lambda: at(c.keyless, "shop") and not problem(c.keyless, "RecordsBehind"), "it has caught up", 60)
        assert validate(c.keyless, "shop." + NAME).answer


class Far(Gateway):
    """An etcd in another region."""

    def pass_on(self, con, request):
        time.sleep(0.08)
        super().pass_on(con, request)


@long
def test_a_flood_leaves_room_for_a_node_that_is_further_from_etcd():
    enough = threading.Event()

    def flood(node, name):
        for i in itertools.takewhile(lambda _: not enough.is_set(), itertools.count()):
            change(node, step("set", name, "TXT", str(i)))

    with Etcd(1) as etcd, Far(etcd.members[0].address) as way:
        c = Cluster(nodes=1, regions=REGIONS[:2], etcd=etcd)
        near, far = c.nodes
        far.write("node.yaml", far.node_text.replace(etcd.urls[0], way.url))
        with c, concurrent.futures.ThreadPoolExecutor(8) as pool:
            c.apply(INTENT, FILES)
            floods = [pool.submit(flood, near, f"n{i}") for i in range(8)]
            try:
                wait_for(lambda: serial(near) > SERIAL + 10, "it runs")
                for _ in range(2):
                    ctl(far, "automation", "pause", "--reason", "a flood", "--yes")
                    ctl(far, "automation", "resume", "--yes")
                change(far, step("set", "shop", "A", "192.0.2.7"))
            finally:
                enough.set()
            for one in floods:
                one.result()


@long
def test_roles_and_a_recovered_store():
    with Etcd(1) as etcd, recover_world.listening_cluster(etcd=etcd) as c:
        def remote(role, *args):
            cert, key = c.certs.user(role, "the-" + role)
            return gtmctl.run("--server", f"{c.nodes[0].address}:{API_PORT}", "--ca", c.certs.ca, "--cert", cert, "--key", key, "record", *args).code
        c.apply(INTENT + "    updates: {operator: the-operator, names: shop}\n", FILES)
        shop = ("set", NAME, "shop", "A", "192.0.2.7")
        assert [remote("viewer", *shop), remote("operator", *shop, "--owner", "x"), remote("operator", *shop, "--take-over")] == [10, 10, 10]
        assert remote("operator", "set", NAME, "more", "A", "192.0.2.7") == 10
        assert [remote("operator", *shop), remote("viewer", "list", NAME), remote("admin", *shop)] == [0, 0, 5]
        assert remote("admin", *shop, "--take-over", "--owner", "key:ci") == 0
        wait_for(lambda: all(serial(n) == SERIAL + 2 for n in c.nodes), "all have it")

        recover_world.start_empty(etcd)
        wait_for(lambda: all(problem(n, "StoreRefused") for n in c.nodes), "nobody follows the empty one")
        ran = recover_world.try_recover(c.nodes[0])
        assert ran.code == 0, ran.out + ran.err
        recover_world.wait_following(c)
        change(c.nodes[1], step("set", "more", "A", "192.0.2.8"))
        assert [s["owner"] for s in c.nodes[1].get(SETS + "?name=shop").items] == ["key:ci"]
        wait_for(lambda: all(at(n, "shop") and serial(n) == SERIAL + 3 for n in c.nodes), "all go on")
