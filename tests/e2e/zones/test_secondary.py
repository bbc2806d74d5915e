# SPDX-License-Identifier: Apache-2.0
"""gtmd as a secondary of Knot, NSD and BIND, signed: whole zones and differences, NOTIFY, expiry, restarts, dynamic names
on top; and of primaries that lie, stall, cut off or never end."""
import base64
import os
import signal
import time

import dns.flags
import dns.message
import dns.name
import dns.query
import dns.rcode
import dns.rdatatype
import dns.rrset
import pytest

import dns_peers
import zone_maker
from harness import DNS_PORT, address, in_time, problem_names, wait_for, webs
from primaries import BIND_PORT, KEY, SECRET, Knot, Liar, Primary, following, intent, quoted, running, secondary, serial, small

WRONG = base64.b64encode(b"another one of thirty-two octets").decode()
SEED = int(os.environ.get("GTM_DIFF_SEED", "1"))


class Nsd(Primary, dns_peers.Nsd):
    def configure(self):
        super().configure()
        conf = (self.dir / "nsd.conf").read_text().split("zone:\n")[0].replace("xfrdfile: \"\"", f"xfrdfile: \"{self.dir}/xfrd\"")
        conf += f"key:\n  name: {KEY}\n  algorithm: hmac-sha256\n  secret: \"{SECRET}\"\n"
        for i, origin in enumerate(self.zones):
            conf += (f"zone:\n  name: \"{quoted(origin)}\"\n  zonefile: {i}.zone\n  provide-xfr: 127.0.0.0/8 {KEY}\n"
                     f"  notify: {address(1)}@{DNS_PORT} {KEY}\n  outgoing-interface: {self.address}\n")
        (self.dir / "nsd.conf").write_text(conf)


class Bind(Primary, dns_peers.Bind):
    def __init__(self, _, __, zones):
        super().__init__("127.0.0.1", BIND_PORT, zones)

    def configure(self):
        conf = (f"key \"{KEY}\" {{ algorithm hmac-sha256; secret \"{SECRET}\"; }};\n"
                f"options {{ directory \"{self.dir}\"; listen-on port {self.port} {{ {self.address}; }}; listen-on-v6 {{ none; }};"
                f" pid-file none; session-keyfile none; recursion no; dnssec-validation no; check-names primary ignore;"
                f" notify explicit; also-notify {{ {address(1)} port {DNS_PORT} key \"{KEY}\"; }}; notify-source {self.address};"
                f" allow-transfer {{ key \"{KEY}\"; }}; managed-keys-directory \"{self.dir}\"; ixfr-from-differences yes;"
                f" check-integrity no; notify-delay 0; serial-query-rate 1000; }};\ncontrols {{ }};\n")
        for i, origin in enumerate(self.zones):
            conf += f"zone \"{quoted(origin)}\" {{ type primary; file \"{i}.zone\"; }};\n"
        (self.dir / "named.conf").write_text(conf)


KINDS = pytest.mark.parametrize("kind", [Knot, Nsd, Bind], ids=["knot", "nsd", "bind"])


def records(where, origin, key=None, port=DNS_PORT):
    keyring = {dns.name.from_text(KEY): base64.b64decode(SECRET)} if key else None
    found = {}
    for message in dns.query.xfr(where, origin, port=port, relativize=False, keyring=keyring, timeout=20, lifetime=60,
                                 keyname=dns.name.from_text(KEY) if key else None, keyalgorithm="hmac-sha256"):
        for rrset in message.answer:
            entry = found.setdefault((rrset.name.canonicalize(), rrset.rdtype), set())
            entry |= {(rrset.ttl, rd.to_digestable(dns.name.root)) for rd in rrset}
    return found


@KINDS
def test_everything_comes_over(kind):
    made = zone_maker.World(SEED, size=40)
    zones = {zone_maker.text(z.origin): z.file() for z in made.zones}
    with running(kind(address(2), DNS_PORT, zones)) as peer, secondary(intent(zones, [peer.address])) as node:
        for origin in zones:
            wait_for(lambda o=origin: node.ask(o, "SOA").rcode() == dns.rcode.NOERROR, f"{origin} has come", every_s=0.1)
            assert records(node.address, origin) == records(peer.address, origin, SECRET, peer.port), origin


@KINDS
def test_a_change_comes_over(kind):
    """Told by NOTIFY, long before refresh; by differences where the primary has them. The copy outlives restarts."""
    slow = {"a.test.": small(1).replace("1 2 1 6 60", "1 3600 600 86400 60")}
    with running(kind(address(2), DNS_PORT, slow)) as peer, secondary(intent(slow, [peer.address])) as node:
        wait_for(lambda: serial(node, "a.test") == 1, "it has come")
        for number in (2, 3):
            peer.change("a.test.", slow["a.test."].replace(" 1 3600", f" {number} 3600").replace(
                "n7 A 192.0.2.7\n", f"new{number} A 192.0.2.99\n"))
            wait_for(lambda n=number: serial(node, "a.test") == n, "the change has come")
            assert node.addresses(f"new{number}.a.test") == ["192.0.2.99"]
            assert node.ask("n7.a.test").rcode() == dns.rcode.NXDOMAIN
        assert node.ask("new2.a.test").rcode() == dns.rcode.NXDOMAIN
        assert records(node.address, "a.test.") == records(peer.address, "a.test.", SECRET, peer.port)
        assert ('"incremental":true' in node.log_text()) == (kind is not Nsd)
        node.stop()
        peer.process.send_signal(signal.SIGSTOP)
        node.start()
        assert node.addresses("new3.a.test") == ["192.0.2.99"]
        peer.process.send_signal(signal.SIGCONT)


def test_expiry_and_return():
    """No primary: served until expire, then SERVFAIL; other zones serve on; back when a primary confirms."""
    zones = {"a.test.": small(1)}
    with running(Knot(address(2), DNS_PORT, zones)) as peer, secondary(intent(zones, [address(3), peer.address])) as node:
        wait_for(lambda: serial(node, "a.test") == 1, "it has come from the second of two")
        peer.process.send_signal(signal.SIGSTOP)
        assert node.addresses("n1.a.test") == ["192.0.2.1"]
        wait_for(lambda: node.ask("n1.a.test").rcode() == dns.rcode.SERVFAIL, "it expires", deadline_s=60,
                 shown=lambda: node.get("/zones/a.test").body)
        assert "ZoneExpired" in problem_names(node)
        assert node.get("/zones/a.test").item["state"] == "expired"
        assert node.addresses("plain.example.com") == ["192.0.2.99"]
        node.post("/reload")
        assert node.ask("n1.a.test").rcode() == dns.rcode.SERVFAIL, "a reload does not revive it"
        peer.process.send_signal(signal.SIGCONT)
        wait_for(lambda: node.addresses("n1.a.test") == ["192.0.2.1"], "it is confirmed", deadline_s=60)
        assert not [p for p in problem_names(node) if p.startswith("Zone")]


def test_dynamic_names_on_top():
    zones = {"a.test.": small(1)}
    names = "    names:\n      - {name: www, types: [A, AAAA], policy: near}\n"
    with webs(address(11)), running(Nsd(address(2), DNS_PORT, zones)) as peer:
        with secondary(intent(zones, [peer.address], names=names)) as node:
            assert node.ask("www.example.com").rcode() == dns.rcode.NOERROR
            wait_for(lambda: serial(node, "a.test") == 1, "it has come")
            assert node.addresses("www.a.test") == [address(11)]
            assert node.addresses("n1.a.test") == ["192.0.2.1"]
            # Whatever the primary has there, the policy answers, and the rest is taken.
            for number, extra in ((2, "www A 192.0.2.200\n"), (3, "www CNAME n1\n"), (4, "www A 192.0.2.201\nx A 192.0.2.7\n")):
                peer.change("a.test.", small(number, extra))
                wait_for(lambda n=number: serial(node, "a.test") == n, "the change is taken")
                assert node.addresses("www.a.test") == [address(11)]
            assert node.addresses("x.a.test") == ["192.0.2.7"]
            # Names that are no longer dynamic are what the primary says.
            node.write("cluster.yaml", intent(zones, [peer.address]))
            assert node.post("/reload").status == 200
            assert node.addresses("www.a.test") == ["192.0.2.201"]
            assert not [p for p in problem_names(node) if p.startswith("Zone")]


def test_a_delegation_above_a_dynamic_name():
    """The policy answers for its name, also after a restart; all else below the delegation is referred."""
    zones = {"a.test.": small(1)}
    names = "    names:\n      - {name: www.sub, types: [A, AAAA], policy: near}\n"
    with webs(address(11)), running(Nsd(address(2), DNS_PORT, zones)) as peer:
        with secondary(intent(zones, [peer.address], names=names)) as node:
            wait_for(lambda: serial(node, "a.test") == 1, "it has come")
            peer.change("a.test.", small(2, "sub NS ns.example.net.\n"))
            wait_for(lambda: serial(node, "a.test") == 2, "the change has come")
            for _ in range(2):
                assert node.addresses("www.sub.a.test") == [address(11)]
                for name, rdtype in (("www.sub.a.test", "TXT"), ("x.sub.a.test", "A"), ("x.www.sub.a.test", "A"), ("sub.a.test", "A")):
                    reply = node.ask(name, rdtype)
                    assert not reply.answer and [str(ns) for ns in reply.authority[0]] == ["ns.example.net."], name
                node.stop()
                node.start()


def test_a_wrong_key_gives_nothing():
    zones = {"a.test.": small(1)}
    with running(Bind(address(2), DNS_PORT, zones)) as peer:
        for text, secret in ((intent(zones, [peer.address]), WRONG), (intent(zones, [peer.address], key=""), SECRET)):
            with secondary(text, secret) as node:
                wait_for(lambda: "ZoneNotTransferred" in problem_names(node), "the problem is told")
                assert node.ask("n1.a.test").rcode() == dns.rcode.SERVFAIL
                assert node.addresses("plain.example.com") == ["192.0.2.99"]


@pytest.mark.parametrize("how, says", [
    ("cut off", "closed the connection"), ("another end", "SOA differ"), ("no SOA", "does not begin"),
    ("no zone", "what it sent is no zone"), ("another id", "answers nothing asked"),
    ("another question", "another query"), ("octets too many", "malformed"), ("endless", None), ("silent", None)])
def test_liars(how, says):
    """Nothing of it is served; the zone's state says why; everything else goes on; it can always be stopped."""
    liar = Liar(how)
    with following(liar) as node:
        wait_for(lambda: liar.asked, "it is asked")
        if says:
            wait_for(lambda: says in (node.get("/zones/a.test").item["last_error"] or ""), says)
        else:
            time.sleep(0.5)  # it is in the middle of it
        assert node.ask("ns.a.test").rcode() == dns.rcode.SERVFAIL
        assert node.addresses("plain.example.com") == ["192.0.2.99"]
        assert not list(node.dir.glob("data/zones/*"))
        before = time.monotonic()
        assert node.stop() == 0
        in_time(time.monotonic() - before, 5)


@pytest.mark.parametrize("how", ["differences of another version", "differences that leave no zone"])
def test_useless_differences(how):
    """The whole zone is taken instead; the same differences would be of no more use the next time."""
    liar = Liar(how)
    with following(liar) as node:
        wait_for(lambda: serial(node, "a.test") == 5, "it has come")
        liar.number = 6
        wait_for(lambda: serial(node, "a.test") == 6, "it has come again")
        assert node.addresses("ns.a.test") == ["192.0.2.1"]


def test_an_honest_one_is_believed():
    liar = Liar("honest")
    with following(liar) as node:
        wait_for(lambda: serial(node, "a.test") == 5, "it has come")
        assert node.addresses("ns.a.test") == ["192.0.2.1"]
        assert [p.name for p in node.dir.glob("data/zones/*")] == ["a.test.zone"]
