# SPDX-License-Identifier: Apache-2.0
"""Primaries that differ, go back or cannot do everything; and a disk that takes no copies."""
import contextlib
import signal

import dns.flags
import dns.message
import dns.name
import dns.opcode
import dns.query
import dns.rcode
import dns.rdata
import dns.rdataclass
import dns.rdatatype
import dns.rrset
import pytest

import gtmctl
from harness import DNS_PORT, address, problem_names, wait_for
from primaries import Knot, Liar, intent, running, secondary, serial, small

RR = dns.rrset.from_text


class Primary(Liar):
    """Has a.test as it should be; differences and transfers may be refused in some way."""

    def __init__(self, host, refresh_s=2):
        super().__init__("honest", host)
        self.refresh_s = refresh_s
        self.more = []

    def soa(self, number=None):
        return RR("a.test.", 60, "IN", "SOA", f"ns.a.test. a.b. {number or self.number} {self.refresh_s} 1 600 60")

    def messages(self, differences):
        if differences and self.how == "rubbish for differences":
            yield [RR("x.a.test.", 60, "IN", "TXT", "x")]
        elif differences and self.how == "no differences":
            return
        else:
            yield [self.soa(), RR("a.test.", 60, "IN", "NS", "ns.a.test."), RR("ns.a.test.", 60, "IN", "A", "192.0.2.1"),
                   *self.more, self.soa()]


def notify(node, host):
    message = dns.message.make_query("a.test.", "SOA", flags=dns.flags.AA)
    message.set_opcode(dns.opcode.NOTIFY)
    return dns.query.udp(message, node.address, port=DNS_PORT, source=address(host), timeout=10).rcode()


@contextlib.contextmanager
def serving(*primaries, mute=()):
    for primary in primaries:
        primary.start()
    try:
        with secondary(intent(["a.test."], [p.address for p in primaries] + list(mute), key="")) as node:
            wait_for(lambda: serial(node, "a.test") == 5, "it has come")
            yield node
    finally:
        for primary in primaries:
            primary.close()


def detail(node, name):
    return next((p["detail"] for p in node.get("/problems").items if p["name"] == name), "")


def test_the_newest_of_several():
    first, second = Primary(2), Primary(3)
    with serving(first, second) as node:
        second.number = 6
        wait_for(lambda: serial(node, "a.test") == 6, "the second one's has come")
        # A newer one that cannot be fetched.
        second.how, second.number, first.number = "hangs up", 7, 6
        wait_for(lambda: "ZoneBehind" in problem_names(node), "it is told")
        assert address(3) in detail(node, "ZoneBehind") and "serial 7" in detail(node, "ZoneBehind")
        assert serial(node, "a.test") == 6
        second.how = "honest"
        wait_for(lambda: serial(node, "a.test") == 7 and "ZoneBehind" not in problem_names(node), "it is fetched")
        # Both were set up anew.
        first.number = second.number = 3
        wait_for(lambda: "ZoneSerialWentBack" in problem_names(node), "it is told")
        assert "serial 3" in detail(node, "ZoneSerialWentBack") and "copy's 7" in detail(node, "ZoneSerialWentBack")
        assert node.post("/zones/a.test/refresh").status == 202
        assert serial(node, "a.test") == 7
        assert node.post("/zones/a.test/refresh?force=maybe").status == 400
        assert gtmctl.run("--socket", str(node.socket), "zone", "refresh", "a.test", "--force").code == 0
        wait_for(lambda: serial(node, "a.test") == 3, "it is taken")
        wait_for(lambda: "ZoneSerialWentBack" not in problem_names(node), "all is well")


def test_who_tells_is_asked():
    """Long before refresh, and though the first one has nothing new."""
    first, second = Primary(2, 3600), Primary(3, 3600)
    with serving(first, second, mute=[address(4)]) as node:
        second.number = 6
        assert notify(node, 3) == dns.rcode.NOERROR
        wait_for(lambda: serial(node, "a.test") == 6, "it has come")
        assert notify(node, 4) == dns.rcode.NOERROR
        wait_for(lambda: "ZoneBehind" in problem_names(node), "nobody can ask the third one what it has")
        assert address(4) in detail(node, "ZoneBehind")


def test_silent_primaries_hold_up_no_notify():
    """Refreshes of 60 zones that each waited for three silent primaries would take far longer than a test waits."""
    origins = [f"z{i}.test." for i in range(60)]

    def text(number):
        return small(number).replace(" 2 1 6 60", " 2 1 3600 60")

    with contextlib.ExitStack() as stack:
        *silent, healthy = peers = [stack.enter_context(running(Knot(address(n), DNS_PORT, dict.fromkeys(origins, text(1))))) for n in range(2, 6)]
        node = stack.enter_context(secondary(intent(origins, [p.address for p in peers])))

        def serials():
            return {z["name"] + ".": z.get("serial") for z in node.get("/zones").items if z["role"] == "secondary" and z["state"] == "serving"}

        wait_for(lambda: serials() == dict.fromkeys(origins, 1), "all have come")
        for peer in silent:
            peer.process.send_signal(signal.SIGSTOP)
            stack.callback(peer.process.send_signal, signal.SIGCONT)
        waiting = wait_for(lambda: [z["name"] + "." for z in node.get("/zones").items if z.get("transferring")], "refreshes wait for them")
        changed = {waiting[0], *origins[::10], origins[-1]}
        for origin in changed:
            healthy.change(origin, text(2))
        wait_for(lambda: all(serials()[origin] == 2 for origin in changed), "the changes have come")


def test_without_differences():
    primary = Primary(2)
    primary.more = [RR("www.b.test.", 60, "IN", "A", "192.0.2.66"), RR("d.a.test.", 60, "IN", "DNAME", "b.test."),
                    RR("x.d.a.test.", 60, "IN", "A", "192.0.2.67")]
    with serving(primary) as node:
        reply = node.ask("x.d.a.test")
        assert [r.rdtype for r in reply.answer] == [dns.rdatatype.DNAME, dns.rdatatype.CNAME]
        assert "www.b.test" in node.log_text()
        primary.more = []
        for number, how in ((6, "honest"), (7, "rubbish for differences"), (8, "no differences")):
            primary.how, primary.number = how, number
            wait_for(lambda n=number: serial(node, "a.test") == n, how)
        assert not [p for p in problem_names(node) if p.startswith("Zone")]
        # What is no zone leaves the old copy, which lives on.
        cut = dns.rrset.RRset(dns.name.from_text("x.a.test."), dns.rdataclass.IN, dns.rdatatype.A)
        cut.add(dns.rdata.GenericRdata(dns.rdataclass.IN, dns.rdatatype.A, b"abc"), 60)
        primary.more, primary.number = [cut], 9
        wait_for(lambda: "ZoneBehind" in problem_names(node), "it is told")
        before = node.get("/zones/a.test").item
        wait_for(lambda: node.get("/zones/a.test").item["expires"] > before["expires"], "it does not expire")
        assert node.get("/zones/a.test").item["transfers"] == before["transfers"]
        assert serial(node, "a.test") == 8 and "no zone" in detail(node, "ZoneBehind")


@pytest.mark.parametrize("restart", [False, True])
def test_a_disk_that_takes_no_copy(restart):
    """Served from memory, also after a reload; written when it can be."""
    primary = Primary(2)
    with serving(primary) as node:
        zones, aside = node.dir / "data/zones", node.dir / "data/aside"
        zones.rename(aside)
        zones.write_text("no folder")
        primary.number = 6
        primary.more = [RR("new.a.test.", 60, "IN", "A", "192.0.2.6")]
        wait_for(lambda: serial(node, "a.test") == 6, "it is refreshed all the same")
        wait_for(lambda: "ZoneNotSaved" in problem_names(node), "it is told")
        assert node.post("/reload").status == 200
        assert serial(node, "a.test") == 6 and node.addresses("new.a.test") == ["192.0.2.6"]
        zones.unlink()
        aside.rename(zones)
        if restart:
            node.stop()
            node.start()
            wait_for(lambda: serial(node, "a.test") == 6, "it is fetched again")
        else:
            wait_for(lambda: "ZoneNotSaved" not in problem_names(node), "it is written")
        assert "192.0.2.6" in (zones / "a.test.zone").read_text()
