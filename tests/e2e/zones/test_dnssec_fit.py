# SPDX-License-Identifier: Apache-2.0
"""Signed zones among other servers: secondaries of gtm, BIND as its hidden primary, and as the provider before and after it."""
import contextlib
import itertools
import json
import shutil
import time

import dns.edns
import dns.message
import dns.query
import dns.rcode
import dns.rrset
import pytest

import dnssec_shapes as shapes
import dnssec_world as world
import gtmctl
import validators
from dnssec_check import ds_of, keys_at
from harness import Gtmd, address, problem_names, problems_of, wait_for
from lengths import long
from signed_net import DAY_S, Authority, Key, ask, place, tool
from signed_peers import ANYBODY, NAMES, PRIMARY, ZONE, Bind, Users, fixture_net, run, serial_at, small, small_zone  # noqa: F401


def judge_transfer(net, where):
    """All judges accept what a transfer gives; its records by name and type."""
    text = tool("dig", f"@{where}", ZONE, "AXFR", "+noall", "+answer", "+onesoa").stdout
    path = net.dir / "transferred"
    path.write_text(text)
    tool("dnssec-verify", "-z", "-o", ZONE, path)
    tool("ldns-verify-zone", path)
    tool("kzonecheck", "-d", "on", "-o", ZONE, path)
    records = [line.split(None, 4) for line in text.splitlines()]
    if all(r[4].split()[2] == "8" for r in records if r[3] == "DNSKEY"):  # Debian's validns verifies RSA only
        tool("validns", "-z", ZONE, path)
    return {key: [r[4] for r in group] for key, group in itertools.groupby(sorted(records, key=lambda r: (r[0], r[3])), lambda r: (r[0], r[3]))}


def transfer_refusal(where):
    reply = dns.query.tcp(dns.message.make_query(ZONE, "AXFR", use_edns=0), where, timeout=5)
    assert reply.rcode() == dns.rcode.SERVFAIL, reply
    return next(o.text for o in reply.options if o.otype == dns.edns.EDE)


def ixfr_records(where, serial):
    query = dns.message.make_query(ZONE, "IXFR")
    query.authority.append(dns.rrset.from_text(f"{ZONE}.", 0, "IN", "SOA", f". . {serial} 0 0 0 0"))
    return sum(len(s) for s in dns.query.tcp(query, where, timeout=5).answer)


def test_a_transfer_has_keys_chain_and_signatures(net):
    cut = "sub NS ns.sub\nns.sub A 192.0.2.53\n"
    with world.running(net, small("file: z", "dnssec: {}", ANYBODY), {"z": small_zone((1, 2), 100, cut)}) as node:
        at = node.place[0]
        world.sign(net, [node], "--algorithm", "rsasha256")
        got = judge_transfer(net, at)
        assert got["www.example.com.", "A"] == ["192.0.2.10"] and got["ns.sub.example.com.", "A"] and got["sub.example.com.", "NS"]
        assert ("ns.sub.example.com.", "RRSIG") not in got
        serial = serial_at(at)
        assert serial > 100 and int(got["example.com.", "SOA"][0].split()[2]) == serial
        assert ixfr_records(at, serial) == 1 and ixfr_records(at, 100) > 1


@long
@pytest.mark.parametrize("denial", ["nsec", "nsec3"])
def test_every_shape_is_transferred(net, denial):
    with world.standalone(net, denial, sign_with=["--split"] * (denial == "nsec3"), zone=ANYBODY) as node:
        got = judge_transfer(net, node.place[0])
        assert len(got["all.example.com.", "A"]) == 3 and len(got["weighted.example.com.", "A"]) == 1


@long
def test_a_copy_that_would_not_validate_is_refused(net):
    """The chain lists the type of a name that answers SERVFAIL."""
    intent = small("file: z", "dnssec: {}", ANYBODY).replace("steer: nearest", "steer: nearest, all_down: fail_closed")
    intent = intent.replace("name: www, endpoints", "name: www, monitors: [port], endpoints").replace("192.0.2.10", place(6)[0])
    intent += "monitors: [{name: port, kind: tcp, port: 9, interval: 500ms, timeout: 450ms}]\n"
    with world.running(net, intent, {"z": small_zone((1, 2))}) as node:
        world.sign(net, [node])
        wait_for(lambda: ask(node.place[0], f"www.{ZONE}").rcode() == dns.rcode.SERVFAIL, "the name has no answer")
        assert transfer_refusal(node.place[0]) == "a dynamic name has no answer now"


class Secondary(Authority):
    """NSD, which has the zone only by transfer."""

    def __init__(self, net, address, primary):
        super().__init__(net.dir / "secondary", [address], {})
        (self.dir / "nsd.conf").write_text(f"""\
server:
  ip-address: {address}
  ip-address: {place(3)[1]}
  username: ""
  zonesdir: {self.dir}
  database: ""
  zonelistfile: zone.list
  pidfile: ""
  xfrdfile: ""
  xfrdir: {self.dir}
  xfrd-reload-timeout: 0
  rrl-ratelimit: 0
remote-control:
  control-enable: no
zone:
  name: {ZONE}
  allow-notify: 0.0.0.0/0 NOKEY
  request-xfr: {primary} NOKEY
  outgoing-interface: {address}
""")
        net.keep(self).spawn("nsd", "-d", "-c", self.dir / "nsd.conf")


@long
def test_a_secondary_stays_valid_for_weeks(net):
    """Nobody raises the serial; NSD hears of each renewal and each step by NOTIFY."""
    theirs = place(3)[0]
    zone = small_zone((3,), 100)
    with world.running(net, small("file: z", "dnssec: {}", f"secondaries: [{{address: {theirs}}}]"), {"z": zone}) as node:
        at = node.place[0]
        Secondary(net, theirs, at)
        net.delegate(servers=(3,))
        world.sign(net, [node])
        unbound, = validators.start(net, [validators.Unbound])
        serial = 100
        for _ in range(8):
            serial = wait_for(lambda old=serial: (serial_at(at) or 0) > old and serial_at(at), "the serial rises")
            wait_for(lambda: serial_at(theirs) == serial_at(at), "NSD follows")
            for name in ("www", "plain", "x.wild", "nothing"):
                assert validators.secure(unbound.ask(f"{name}.{ZONE}")), name
            serial = serial_at(at)
            net.pass_time(2.5 * DAY_S)
        before = wait_for(lambda: serial_at(at) > serial and serial_at(at), "the serial rises")
        node.stop()
        node.start()
        assert serial_at(at) >= before


@long
def test_the_serial_stays_raised_after_the_way_back(net):
    resolver, = validators.start(net, [validators.Unbound])
    net.delegate(servers=(1, 2))
    with checking(net, resolver, small("file: z", "dnssec: {}", ANYBODY), {"z": small_zone((1, 2), 100)}) as node:
        world.ctl(node, "zone", "sign", ZONE)
        wait_for(lambda: keys_at(node.place[0]), "it is signed")
        world.ctl(node, "zone", "unsign", ZONE, "--yes")

        ends, serials = [None], []

        def unsigned():
            """Time passes only in a wait whose end stands: a look at the parent must be fresh when it is noted."""
            ends.append(node.get(f"/zones/{ZONE}/keys").item["until"])
            if ends[-1] and ends[-1] == ends[-2]:
                net.pass_time(DAY_S + 60)
            serial, signed = serial_at(node.place[0]), keys_at(node.place[0])
            serials.extend([serial] * bool(signed))
            return not signed
        wait_for(unsigned, "it is unsigned", deadline_s=90, every_s=1.2)
        serial = serial_at(node.place[0])
        assert serial > max(serials) and "ZoneSerialWentBack" not in problem_names(node)
        node.write("cluster.yaml", small("file: z", ANYBODY))
        node.stop()
        node.start()
        assert serial_at(node.place[0]) == node.get(f"/zones/{ZONE}").item["serial"] == serial
        assert ask(node.place[0], f"nothing.{ZONE}").authority[0][0].serial == serial
        assert ixfr_records(node.place[0], serial) == 1 and ixfr_records(node.place[0], max(serials)) > 1


@long
def test_a_copy_without_all_signatures_is_refused(net):
    with world.running(net, small("file: z", "dnssec: {}", ANYBODY), {"z": small_zone((1, 2))}) as node:
        world.sign(net, [node])
        node.stop()
        shutil.rmtree(node.dir / "data" / "signatures", ignore_errors=True)
        net.pass_time(DAY_S - time.time())  # a clock that has not been set signs nothing
        node.start()
        assert "signatures" in transfer_refusal(node.place[0])


@long
def test_gtm_keeps_what_gtm_has_signed(net):
    intent = small(f"primaries: [{{address: {place(1)[0]}}}]", "dnssec: {mode: keep}").replace(NAMES, "")
    resolver, = validators.start(net, [validators.Unbound])
    net.delegate(servers=(3,))
    with world.running(net, small("file: z", "dnssec: {}", ANYBODY), {"z": small_zone((3,))}) as node:
        world.sign(net, [node])
        second = Gtmd(intent)
        second.node_text, second.address = second.node_text.replace(second.address, address(9)), address(9)
        with contextlib.closing(net.attach(second, 3, parent_check=resolver.address)):
            second.start()
            wait_for(lambda: serial_at(second.place[0]) == serial_at(node.place[0]), "the copy has come")
            for name in ("www", "plain", "x.wild", "nothing"):
                assert validators.secure(resolver.ask(f"{name}.{ZONE}")), name
            assert "DomainWouldBreak" not in problem_names(second)
            net.delegate(ds=[Key(net.dir, f"{ZONE}.").ds])
            second.stop()
            second.start()
            wait_for(lambda: "has no key for the parent's DS" in str(problems_of(second)), "a DS of another key is told")


# --- a hidden primary


def secure_through_unbound(net):
    unbound, = validators.start(net, [validators.Unbound])
    for name, rtype in (("www", "TXT"), ("www", "A"), ("plain", "A"), ("x.wild", "TXT"), ("nothing", "A")):
        reply = unbound.ask(f"{name}.{ZONE}", rtype)
        assert validators.secure(reply), reply
    assert unbound.ask(f"www.{ZONE}").answer[0][0].address == "192.0.2.10"
    return unbound


@long
@pytest.mark.parametrize("options", ["", "dnssec-policy default; inline-signing yes;"], ids=["unsigned", "signed"])
def test_a_hidden_primarys_zone_is_signed_here(net, options):
    primary = Bind(net, [5], options)
    primary.load(lambda serial: small_zone((1, 2), serial))
    if options:
        primary.wait(lambda: keys_at(primary.addresses[0]), "BIND has signed")
    with world.running(net, small(PRIMARY, "dnssec: {}", ANYBODY), {}) as node:
        wait_for(lambda: serial_at(node.place[0]), "the copy has come")
        world.sign(net, [node])
        assert not set(keys_at(node.place[0])) & set(keys_at(primary.addresses[0]) or ())
        unbound = secure_through_unbound(net)
        primary.load(lambda serial: small_zone((1, 2), serial, "fresh A 192.0.2.7"))
        world.ctl(node, "zone", "refresh", ZONE)
        wait_for(lambda: ask(node.place[0], f"fresh.{ZONE}").answer, "the change has come")
        net.pass_time(700)
        assert validators.secure(unbound.ask(f"fresh.{ZONE}")) and unbound.ask(f"fresh.{ZONE}").answer
        net.pass_time(-700)
        judge_transfer(net, node.place[0])


@long
def test_a_kept_zone_has_the_primarys_signatures_and_ours(net):
    theirs, ours = Key(net.dir, f"{ZONE}."), Key(net.dir, f"{ZONE}.")
    primary = Bind(net, [5])
    primary.load(lambda serial: theirs.sign(small_zone((1, 2), serial, f"www A 192.0.2.1\n{ours.dnskey}")))
    net.delegate(ds=[theirs.ds])
    with world.running(net, small(PRIMARY, "dnssec: {mode: keep}", ANYBODY), {}) as node:
        wait_for(lambda: "need a key of ours" in str(problems_of(node)), "the copy is refused")
        world.ctl(node, "zone", "sign", ZONE, "--import", f"{ours.path}.key")
        wait_for(lambda: len(ask(node.place[0], f"www.{ZONE}").answer) == 2, "the dynamic name is signed")
        secure_through_unbound(net)
        signers = [ask(node.place[0], f"{name}.{ZONE}").answer[1][0].key_tag for name in ("plain", "www")]
        assert signers == [int(key.ds.split()[0]) for key in (theirs, ours)]
        assert transfer_refusal(node.place[0]) == "a kept zone with dynamic names: transfer it from its signer"
        ran = run(node, "zone", "unsign", ZONE, "--yes")
        assert ran.code == 5 and "take those out" in ran.err, ran.err
        intent = small(PRIMARY, "dnssec: {mode: keep}")
        node.write("cluster.yaml", intent.replace(NAMES, ""))
        world.ctl(node, "reload", "--allow-mass-delete")
        world.ctl(node, "zone", "unsign", ZONE, "--yes")
        assert ask(node.place[0], f"www.{ZONE}").answer[1][0].key_tag == signers[0], "the placeholder"
        world.ctl(node, "zone", "sign", ZONE)
        fresh = world.keys_of(node)["keys"][0]
        primary.load(lambda serial: theirs.sign(small_zone((1, 2), serial, f"www A 192.0.2.1\n{fresh['dnskey']}")))
        world.ctl(node, "zone", "refresh", ZONE)
        wait_for(lambda: serial_at(node.place[0]) == primary.serial, "the copy has the new key")
        node.write("cluster.yaml", intent)
        world.ctl(node, "reload")
        wait_for(lambda: ask(node.place[0], f"www.{ZONE}").answer[1][0].key_tag == fresh["tag"], "the new key signs")

        primary.load(lambda serial: theirs.sign(small_zone((1, 2), serial, "www A 192.0.2.1")))
        world.ctl(node, "zone", "refresh", ZONE)
        wait_for(lambda: "is not in its DNSKEY set" in str(problems_of(node)), "a version without our key is refused")
        node.stop()
        node.start()
        assert [len(ask(node.place[0], f"{name}.{ZONE}").answer) for name in ("plain", "www")] == [2, 2]
        wait_for(lambda: "is not in its DNSKEY set" in str(problems_of(node)), "it is refused again")
        assert serial_at(node.place[0]) == primary.serial - 10, "the version before"


@long
def test_a_kept_zone_outlives_a_bad_version_an_ended_signature_and_a_restart(net):
    theirs = Key(net.dir, f"{ZONE}.")
    primary = Bind(net, [5])

    def with_one_that_ends_soon(serial):
        text = small_zone((1, 2), serial)
        late, soon = theirs.sign(text).splitlines(), theirs.sign(text, valid=("now-3600", "now+600")).splitlines()
        return "".join(f"{line}\n" for line in [x for x in late if not x.startswith("ns4.")] + [x for x in soon if x.startswith("ns4.")])

    primary.load(with_one_that_ends_soon)
    static = small(PRIMARY, "dnssec: {mode: keep}").replace("    names: [{name: www, types: [A], policy: www}]\n", "")
    with world.running(net, static, {}) as node:
        at = node.place[0]
        wait_for(lambda: serial_at(at) == 10, "the copy is served")
        primary.load(lambda serial: theirs.sign(small_zone((1, 2), serial)) + f"\nnew.{ZONE}. 60 A 192.0.2.1\n")
        run(node, "zone", "refresh", ZONE)
        wait_for(lambda: "sign the zone again" in str(problems_of(node)), "the version is refused")
        node.stop()
        net.pass_time(1200)
        node.start()
        assert serial_at(at) == 10 and [len(ask(at, f"{name}.{ZONE}").answer) for name in ("plain", "ns4")] == [2, 2]  # validators judge dates
        wait_for(lambda: "the zone's own signatures expired" in str(problems_of(node)), "the one that ended is told")


@long
def test_a_zone_below_a_signed_one_needs_its_delegation(net):
    intent = small("file: z", "dnssec: {sign: true}") + f"  - {{name: sub.{ZONE}, file: sub}}\n"
    with world.running(net, intent, {"z": small_zone((1, 2)), "sub": small_zone((1, 2))}) as node:
        world.sign(net, [node])
        unbound, = validators.start(net, kinds=[validators.Unbound])
        assert unbound.ask(f"plain.sub.{ZONE}").rcode() == dns.rcode.SERVFAIL
        wait_for(lambda: "does not delegate it" in str(problems_of(node)), "it is told")
        node.write("z", small_zone((1, 2), 2, "sub NS ns1\nsub NS ns2"))
        world.ctl(node, "reload")
        wait_for(lambda: "does not delegate it" not in str(problems_of(node)), "it is mended")
        validators.restart([unbound])
        assert unbound.ask(f"plain.sub.{ZONE}").answer


# --- other providers

@contextlib.contextmanager
def checking(net, resolver, intent, zones):
    """A node with dns.parent_check."""
    with world.running(net, intent, zones) as node:
        node.write("node.yaml", node.node_text.replace("dns: {listen:", f"dns: {{parent_check: {resolver.address}, listen:"))
        world.ctl(node, "reload")
        yield node


@long
def test_files_of_other_signers_are_checked(net):
    other = Key(net.dir, f"{ZONE}.")
    with world.running(net, small("file: z", "dnssec: {other_signers: [other.key]}"), {"z": small_zone((1, 2)), "other.key": other.dnskey}) as node:
        at = node.place[0]
        world.sign(net, [node])
        assert other.ds.lower() in ds_of(keys_at(at)) and len(keys_at(at)) == 2
        for text, words in ((Key(net.dir, f"{ZONE}.", "ED25519").dnskey, "both signers need the same"), ("", "no DNSKEY"),
                            (Key(net.dir, "example.org.").dnskey, "example.org"), (other.dnskey.replace(" 257 ", " 385 "), "flags 256 or 257")):
            node.write("other.key", text)
            ran = run(node, "reload")
            assert ran.code != 0 and words in ran.err and "other.key" in ran.err, ran.err
        assert other.ds.lower() in ds_of(keys_at(at))
        (node.dir / "other.key").unlink()
        ran = gtmctl.run("validate", "-f", str(node.dir / "cluster.yaml"))
        assert ran.code != 0 and "other_signers" in ran.err, ran.err
        node.stop()
        node.start()
        assert len(keys_at(at)) == 1 and "other.key" in str(problems_of(node)), "signed all the same"
        newer = Key(net.dir, f"{ZONE}.")
        node.write("other.key", newer.dnskey)
        wait_for(lambda: newer.ds.lower() in ds_of(keys_at(at)), "the file is found by itself")
        node.write("other.key", other.dnskey)
        world.ctl(node, "reload")
        assert other.ds.lower() in ds_of(keys_at(at))
        ran = run(node, "zone", "move", ZONE)
        assert ran.code != 0 and "dns.parent_check" in ran.err
        ran = run(node, "zone", "move", ZONE, "to", "192.0.2.1")
        assert ran.code != 0 and "'192.0.2.1' is no name server" in ran.err


@long
def test_files_of_other_signers_travel(net):
    other = Key(net.dir, f"{ZONE}.")
    with world.cluster(net) as c:
        c.apply(shapes.intent("{other_signers: [other.key]}"), {"example.com.zone": shapes.zone_text(net, (1, 2, 3)), "other.key": other.dnskey})
        wait_for(lambda: all(other.ds.lower() in ds_of(keys_at(node.place[0])) for node in c.nodes), "all nodes publish the key")
        world.ctl(c.nodes[1], "export", "--dir", net.dir / "exported")
        assert (net.dir / "exported" / "other.key").read_text() == other.dnskey


@long
def test_a_move_from_bind_and_back(net):
    """Does what gtmctl zone move says, and no more, as deploy/docs/guides/dnssec-move.md has it."""
    key, bind = Key(net.dir, f"{ZONE}."), Bind(net, [3, 4])

    def provide(servers, more=""):
        bind.load(lambda serial: key.sign(small_zone(servers, serial, f"www 5 A 192.0.2.1\n{more}")))

    provide((3, 4))
    net.delegate(servers=(3, 4), ds=[key.ds])
    unbound, = validators.start(net, [validators.Unbound])
    users = Users(net, unbound)
    users.start()
    try:
        with checking(net, unbound, small("file: z"), {"z": small_zone((1, 2))}) as node:
            def look(*args):
                return json.loads(run(node, "zone", "move", ZONE, *args, "-o", "json").out)["item"]

            def expect(stage, words, *args):
                move = look(*args)
                assert (move["stage"], move["at_risk"]) == (stage, False) and words in move["next"], move
                return move

            def configure(dnssec, servers=(1, 2)):
                node.write("cluster.yaml", small("file: z", f"dnssec: {dnssec}"))
                node.write("z", small_zone(servers, int(net.ahead_s) + 2))
                world.ctl(node, "reload")

            def exchange_keys(*args):
                expect("preparing", "dnssec.other_signers", *args)
                node.write("other.key", tool("dig", f"@{place(3)[0]}", ZONE, "DNSKEY").stdout)
                configure("{other_signers: [other.key]}")
                ours = expect("preparing", "publish the DNSKEY below")["dnskey"][0]
                ran = run(node, "zone", "move", ZONE)
                assert ran.code == 7 and ours in ran.out and "[x] gtm signs the zone" in ran.out, ran.out
                return ours

            def wait_out(stage, words):
                users.pass_time(expect(stage, words)["left_seconds"] + 1)

            expect("preparing", "gtmctl zone sign")
            world.ctl(node, "zone", "sign", ZONE)
            configure("{}")
            ours = exchange_keys()
            provide((3, 4), ours)
            wait_for(lambda: users.pass_time(1200) or run(node, "zone", "ds", ZONE).code == 0, "the DS is shown", deadline_s=120)
            wait_for(lambda: "give the registrar" in look()["next"], "the DS is due")
            assert not ask(node.place[0], ZONE, "CDS").answer, "ours alone would have the parent drop the other's DS"
            our_ds = world.ctl(node, "zone", "ds", ZONE).splitlines()[0].split("DS", 1)[1].strip()
            net.delegate(ds=[key.ds, our_ds])
            wait_out("settling", "do not change the name servers yet")
            expect("ready", "change the name servers at the registrar")
            net.delegate(servers=(1, 2))
            provide((1, 2), ours)
            wait_out("leaving", "both providers must go on answering")
            expect("cleaning", "remove the other provider's DS")
            net.delegate(ds=[our_ds])
            expect("cleaning", "remove dnssec.other_signers")
            configure("{}")
            expect("done", "nothing")
            key = Key(net.dir, f"{ZONE}.")
            provide((3, 4))
            users.pass_time(7200)
            assert users.addresses[-1] == "192.0.2.10"

            ours = exchange_keys("to", f"ns3.{ZONE}", f"ns4.{ZONE}@{place(4)[0]}")
            provide((3, 4), ours)
            expect("preparing", "give the registrar the other provider's DS")
            net.delegate(ds=[our_ds, key.ds])
            wait_out("settling", "do not change the name servers yet")
            expect("ready", "change the NS set of the zone in gtm")
            configure("{other_signers: [other.key]}", (3, 4))
            expect("ready", "change the name servers at the registrar")
            net.delegate(servers=(3, 4))
            wait_out("leaving", "both providers must go on answering")
            expect("cleaning", "remove gtm's DS")
            net.delegate(ds=[key.ds])
            expect("cleaning", "remove gtm's DNSKEY")
            provide((3, 4))
            expect("done", "take the zone out")
        users.pass_time(7200)
    finally:
        users.over.set()
        users.join()
    assert not users.wrong, users.wrong[:3]
    assert users.addresses[0] == users.addresses[-1] == "192.0.2.1"


@long
def test_a_move_without_preparing_is_at_risk_and_bogus(net):
    """The check of the test above can fail."""
    key, bind = Key(net.dir, f"{ZONE}."), Bind(net, [3, 4])
    bind.load(lambda serial: key.sign(small_zone((3, 4), serial)))
    net.delegate(servers=(1, 2), ds=[key.ds])
    unbound, = validators.start(net, [validators.Unbound])
    with checking(net, unbound, small("file: z", "dnssec: {}"), {"z": small_zone((1, 2))}) as node:
        world.ctl(node, "zone", "sign", ZONE)
        wait_for(lambda: keys_at(node.place[0]), "it is signed")
        assert "name the other provider's" in run(node, "zone", "move", ZONE).err
        ran = run(node, "zone", "move", ZONE, "from", f"ns3.{ZONE}", f"ns4.{ZONE}")
        assert ran.code == 9 and "AT RISK" in ran.out, ran.out
        assert validators.bogus(unbound.ask(f"www.{ZONE}"))
        bind.stop()
        assert "does not answer for the zone" in run(node, "zone", "move", ZONE).out
