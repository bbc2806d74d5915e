# SPDX-License-Identifier: Apache-2.0
"""Secondaries follow health checks, and one serial always stands for the same records."""
import collections
import contextlib
import json
import re
import secrets
import signal
import socket
import time

import dns.message
import dns.opcode
import dns.query
import dns.rdatatype
import dns.xfr

import keyless_world
import resolved_world
from cluster_harness import REGIONS, Cluster, Etcd
from dnssec_check import Checker, keys_at
from handovers import replace
from harness import DNS_PORT, NO_RULES, WEB_PORT, ZONE, Deadline, address, gtmd, problem_names, wait_for, webs
from lengths import long
from record_world import ctl
from secondary_servers import SECONDARIES, addresses_at, secondaries
from signed_net import ask

PLAIN, SIGNED = ZONES = ("example.com", "example.org")
FILES = {"z": ZONE}
FOLLOW, STAY = "", "secondaries_follow: false, "  # following is the default
SERIAL, STEP = 2026112001, 101
PATIENCE_S = 90  # on a busy machine health checks flap, and an address that comes back then waits for its turn
Copy = collections.namedtuple("Copy", "serial addresses")


def intent(servers, more_names="", key=FOLLOW):
    """In a signed zone, only a set of several addresses needs a signature that was not made ahead."""
    peers = f"file: z, {key}{SECONDARIES}, transfer: [{{networks: 127.0.0.0/8}}], names: [{{name: all, types: [A], policy: all}}{more_names}]"
    return (NO_RULES + "regions: [" + ", ".join(f"{{name: {region}}}" for region in REGIONS) + "]\n"
            f"monitors: [{{name: web, kind: http, port: {WEB_PORT}, path: /, interval: 200ms, fall: 2, rise: 2}}]\n"
            "pools:\n  - name: www\n    monitors: [web]\n    flap: {half_life: 0s}\n    endpoints:\n" +
            "".join(f"      - {{name: {region}, region: {region}, addresses: [{at}]}}\n" for region, at in zip(REGIONS, servers)) +
            "policies: [{name: all, pool: www, steer: multivalue, answers: 8, all_down: fail_closed}]\n"
            f"zones:\n  - {{name: {PLAIN}, {peers}}}\n  - {{name: {SIGNED}, dnssec: {{}}, {peers}}}\n")


class Ledger:
    """Fails when two transfers have the same serial and other records, or when a signature is wrong."""

    def __init__(self):
        self.seen, self.checkers, self.turn = {}, {}, 0

    def transfer(self, node, zone):
        """By AXFR and IXFR in turn. None: it was refused."""
        self.turn += 1
        how = {"rdtype": "IXFR", "serial": SERIAL - 1} if self.turn % 2 else {}
        whole = dns.message.Message()
        try:
            for part in dns.query.xfr(node.address, zone, port=DNS_PORT, relativize=False, lifetime=30, **how):
                for rrset in part.answer:
                    whole.find_rrset(whole.answer, rrset.name, rrset.rdclass, rrset.rdtype, rrset.covers, create=True).update(rrset)
        except dns.xfr.TransferError:
            return None
        sets = [rrset for rrset in whole.answer if rrset.rdtype != dns.rdatatype.RRSIG]
        for keys in (rrset for rrset in sets if rrset.rdtype == dns.rdatatype.DNSKEY):
            checker = self.checkers.setdefault(zone, Checker(keys))
            for rrset in sets:
                checker.signed(rrset, whole.answer)
        lines = sorted(line for rrset in sets for line in rrset.to_text().splitlines())
        serial = sets[0][0].serial
        assert self.seen.setdefault((zone, serial), lines) == lines, f"{zone} has changed under serial {serial}"
        return Copy(serial, sorted(line.split()[-1] for line in lines if line.startswith(f"all.{zone}. ") and " IN A " in line))

    def agreed(self, nodes, servers, zones=ZONES):
        """Waits until all nodes transfer these addresses under one serial, and returns the serial of each zone."""
        def serial_of(zone):
            first, *rest = [self.transfer(node, zone) for node in nodes]
            return first and first.addresses == sorted(servers) and all(copy == first for copy in rest) and first.serial
        return [wait_for(lambda z=zone: serial_of(z), f"all nodes transfer {servers} in {zone}", PATIENCE_S) for zone in zones]


def follow(peers, servers):
    for peer in peers:
        wait_for(lambda p=peer: all(addresses_at(*p.place, f"all.{zone}") == sorted(servers) for zone in ZONES),
                 f"{peer.name} answers {servers}", PATIENCE_S, shown=peer.log_text)


def sign(nodes):
    ctl(nodes[0], "zone", "sign", SIGNED)
    for node in nodes:
        wait_for(lambda n=node: keys_at(n.address, SIGNED + ".", port=DNS_PORT), "the zone is signed")


@contextlib.contextmanager
def standalone(key=FOLLOW):
    servers = [address(11 + i) for i in range(len(REGIONS))]
    with webs(*servers) as web, gtmd(intent(servers, key=key), zones=FILES) as node:
        sign([node])
        yield node, web, servers


@contextlib.contextmanager
def in_cluster(folder, key=FOLLOW):
    (folder / "secret").write_text(secrets.token_hex(32) + "\n")
    (folder / "secret").chmod(0o600)
    with Etcd(1) as etcd, Cluster(nodes=1, etcd=etcd, node=f"secret_key: {{file: {folder}/secret}}\n") as c:
        servers = [c.place.web(region) for region in REGIONS]
        c.apply(intent(servers, key=key), FILES, args=("--now",))
        yield c, [c.webs[region] for region in REGIONS], servers


def test_secondaries_follow_a_standalone_node():
    ledger = Ledger()
    with standalone() as (node, web, servers), secondaries(ZONES, [node]) as peers:
        ledger.agreed([node], servers)
        follow(peers, servers)
        web[0].set("stopped")
        before = ledger.agreed([node], servers[1:])
        assert (before[0] - SERIAL) % STEP == 0 < before[0] - SERIAL
        follow(peers, servers[1:])  # the SOA's refresh time is an hour, so they were notified

        for restart in (lambda: node.stop(signal.SIGKILL) and node.start(), lambda: replace(node)):
            restart()
            for zone, serial in zip(ZONES, before):
                assert wait_for(lambda z=zone: ledger.transfer(node, z), "the zone is transferred").serial >= serial
        assert node.get(f"/zones/{PLAIN}").item["serial"] >= before[0] <= node.ask(PLAIN, "SOA").answer[0][0].serial

        node.write("cluster.yaml", intent(servers, ", {name: new, types: [A], policy: all}"))
        ctl(node, "reload")
        for zone, serial in zip(ZONES, before):
            wait_for(lambda z=zone, s=serial: (copy := ledger.transfer(node, z)) and copy.serial > s, "a new name raises the serial")
            wait_for(lambda z=zone: all(addresses_at(*peer.place, f"new.{z}") for peer in peers), "the secondaries have the new name")
        assert not {"ZoneSerial", "ZoneSerialWentBack"} & set(problem_names(node))


def test_the_serial_moves_only_with_the_key_and_never_falls():
    def now(zone=PLAIN):
        return Ledger().transfer(node, zone)

    def configure(key):
        node.write("cluster.yaml", intent(servers, key=key))
        ctl(node, "reload")

    with standalone(STAY) as (node, web, servers):
        web[0].set("stopped")
        wait_for(lambda: now() == (SERIAL, servers[1:]), "it transfers what it answers, under the file's serial")
        signed = wait_for(lambda: now(SIGNED), "the signed zone is transferred").serial
        configure(FOLLOW)
        wait_for(lambda: now().serial > SERIAL and (copy := now(SIGNED)) and copy.serial > signed, "the first version has a serial of its own")

        followed = [now(zone).serial for zone in ZONES]
        configure(STAY)
        wait_for(lambda: all((copy := now(zone)) and copy.serial > was for zone, was in zip(ZONES, followed)), "the serial rises once more")
        wait_for(lambda: '"layout":"0000' in (node.dir / "data" / "state.jsonl").read_text().replace("\\", ""), "the last version is saved")
        last = now().serial
        web[1].set("stopped")
        assert node.stop() == 0
        node.start()
        wait_for(lambda: now() == (last, servers[2:]), "it transfers what it answers, and the serial stays raised")


def test_the_serial_wraps_is_in_each_notify_and_outlives_its_zone():
    def serial():
        return node.ask(PLAIN, "SOA").answer[0][0].serial

    def notified():
        wire, (source, _) = listener.recvfrom(4096)
        told = dns.message.from_wire(wire)
        assert source == node.address
        return told.opcode() == dns.opcode.NOTIFY and told.question[0].name.to_text(True) == PLAIN and told.answer[0][0].serial == serial()

    def configure(text):
        node.write("cluster.yaml", text)
        ctl(node, "reload")

    servers, first = [address(11 + i) for i in range(len(REGIONS))], 2 ** 32 - 2 * STEP  # the second version has serial 0
    text = intent(servers).replace("secondaries: [", f"secondaries: [{{address: {address(42)}, port: {DNS_PORT}}}, ")
    with webs(*servers) as web, socket.socket(type=socket.SOCK_DGRAM) as listener:
        listener.bind((address(42), DNS_PORT))
        listener.settimeout(PATIENCE_S)
        with gtmd(text, zones={"z": ZONE.replace(str(SERIAL), str(first))}) as node, secondaries(ZONES, [node]) as peers:
            follow(peers, servers)
            web[0].set("stopped")
            follow(peers, servers[1:])
            assert serial() < first
            wait_for(notified, "a NOTIFY has the raised serial", PATIENCE_S)

            configure(text.replace(f"name: {PLAIN},", "name: example.net,"))
            web[1].set("stopped")
            assert node.stop() == 0
            node.start()
            configure(text)
            follow(peers, servers[2:])


def test_one_serial_has_one_content_in_a_cluster(tmp_path):
    ledger = Ledger()
    with in_cluster(tmp_path) as (c, web, servers):
        sign(c.nodes)
        wait_for(lambda: len(c.etcd.keys("transfer/")) == len(ZONES), "both zones have a first version")
        first = c.etcd.get(f"transfer/{PLAIN}")
        web[0].set("stopped")
        ledger.agreed(c.nodes, servers[1:])

        for lose in (("put", f"/gtm/v1/transfer/{PLAIN}", first), ("del", f"/gtm/v1/transfer/{PLAIN}")):
            c.etcd.ctl(*lose)
            wait_for(lambda: json.loads(c.etcd.get(f"transfer/{PLAIN}") or "{}").get("version", 0) > 1, "the nodes put their version back")
        ledger.agreed(c.nodes, servers[1:])

        # Without etcd each node removes a dead server by its own checks, but keeps it in transfers, also after a restart.
        c.etcd.members[0].kill()
        web[1].set("stopped")
        assert c.nodes[0].stop() == 0
        c.nodes[0].start()
        for node in c.nodes:
            wait_for(lambda n=node: n.answers(f"all.{PLAIN}") == n.answers(f"all.{SIGNED}") == servers[2:], "own checks decide")
            assert all(ledger.transfer(node, zone) for zone in ZONES)
        c.etcd.members[0].start()
        ledger.agreed(c.nodes, servers[2:])


@long
def test_a_name_that_fails_keeps_its_last_records():
    ledger = Ledger()
    with standalone() as (node, web, servers):
        web[0].set("stopped")
        web[1].set("stopped")
        ledger.agreed([node], servers[2:])
        web[2].set("stopped")
        wait_for(lambda: not node.addresses(f"all.{PLAIN}"), "the name fails")
        node.write("cluster.yaml", intent(servers) + "  - {name: example.net, file: z, transfer: [{networks: 127.0.0.0/8}], " +
                   "secondaries_follow: true, names: [{name: all, types: [A], policy: all}]}\n")
        ctl(node, "reload")
        wait_for(lambda: "transfer/example.net" in (node.dir / "data" / "state.jsonl").read_text(), "the node has looked at all zones since")
        assert [ledger.transfer(node, zone).addresses for zone in ZONES] == [servers[2:]] * 2
        web[0].set("ok")
        ledger.agreed([node], servers[:1])


@long
def test_a_server_that_flaps_causes_no_storm():
    ledger = Ledger()
    with standalone() as (node, web, servers), secondaries(ZONES, [node]) as peers:
        first, began = ledger.agreed([node], servers)[0], time.monotonic()
        for turn in range(25):
            web[0].set("ok" if turn % 2 else "stopped")
            wait_for(lambda up=bool(turn % 2): (servers[0] in node.addresses(f"all.{PLAIN}")) == up, "the node's own answer follows")
            with contextlib.suppress(Deadline):  # each change gets its chance of a serial, and most must not take it
                wait_for(lambda: ledger.transfer(node, PLAIN).addresses == node.addresses(f"all.{PLAIN}"), "the transfer follows", 1)
            assert ledger.transfer(node, SIGNED)
        web[1].set("stopped")
        last = ledger.agreed([node], servers[2:])[0]
        assert (last - first) // STEP <= 10 + (time.monotonic() - began) / 5
        follow(peers, servers[2:])


@long
def test_secondaries_follow_a_cluster_that_loses_its_leader_and_then_etcd(tmp_path):
    ledger = Ledger()
    with in_cluster(tmp_path) as (c, web, servers):
        sign(c.nodes)
        ledger.agreed(c.nodes, servers)
        with secondaries(ZONES, c.nodes) as peers:
            c.wait_leader().kill()
            web[0].set("stopped")
            ledger.agreed(c.running(), servers[1:])
            follow(peers, servers[1:])
            c.etcd.members[0].kill()
            web[1].set("stopped")
            wait_for(lambda: all("ZoneTransfersStale" in problem_names(node) for node in c.running()), "it is reported", 180, 1)
            c.etcd.members[0].start()
            follow(peers, servers[2:])
            wait_for(lambda: not any("ZoneTransfersStale" in problem_names(node) for node in c.running()), "the problem ends")


@long
def test_a_node_without_keys_follows_and_keeps_its_signed_serial_without_a_source(tmp_path):
    def version():
        return json.loads(c.etcd.get(f"transfer/{PLAIN}"))["version"]

    def denial_serial():
        return next(rrset[0].serial for rrset in c.judge.check(ask(c.keyless.address, f"nobody.{PLAIN}", "A", port=DNS_PORT)).authority
                    if rrset.rdtype == dns.rdatatype.SOA)

    ledger = Ledger()
    with keyless_world.world(tmp_path, regions=REGIONS) as c:
        text = keyless_world.intent(c, transfers=True).replace("    names:", "    secondaries_follow: true\n    names:")
        c.apply(text, keyless_world.zone(), args=("--now",))
        servers = [c.place.web(region) for region in REGIONS]
        wait_for(lambda: c.etcd.keys("transfer/"), "the zone has a first version")
        c.webs[REGIONS[0]].set("stopped")
        wait_for(lambda: version() > 1, "the zone has a second version")
        ledger.agreed(c.nodes, servers[1:], [PLAIN])

        for node in c.nodes[:-1]:
            assert node.stop() == 0
        signed, stored = denial_serial(), json.loads(c.etcd.get(f"transfer/{PLAIN}"))
        later = stored["version"] + 100
        c.etcd.ctl("put", f"/gtm/v1/transfer/{PLAIN}", json.dumps({**stored, "version": later}))
        copy = c.keyless.dir / "data" / "cluster.jsonl"
        wait_for(lambda: copy.exists() and re.search(rf'version\W+{later}\b', copy.read_text()), "it has a later version")
        for restart in (lambda: c.keyless.stop() == 0 and c.keyless.start(), lambda: replace(c.keyless)):
            assert restart() is not False
            assert denial_serial() >= signed
        c.nodes[0].start()
        wait_for(lambda: (copy := ledger.transfer(c.keyless, PLAIN)) and copy.serial > SERIAL + later * STEP, "it catches up", PATIENCE_S)


def test_addresses_that_are_looked_up_move_the_serial():
    ledger, at = Ledger(), resolved_world.at
    text = resolved_world.intent(zone="    transfer: [{networks: 127.0.0.0/8}]\n    secondaries_follow: true\n    dnssec: {}\n",
                                 names="      - {name: all, types: [A], policy: first}\n")
    with resolved_world.balancers() as names, resolved_world.node_with(names, text) as node:
        ctl(node, "zone", "sign", PLAIN)
        wait_for(lambda: keys_at(node.address, port=DNS_PORT), "the zone is signed")
        before = ledger.agreed([node], at(11, 12), [PLAIN])
        names.set(resolved_world.US, "A", *at(13, 14))
        assert ledger.agreed([node], at(13, 14), [PLAIN]) > before
