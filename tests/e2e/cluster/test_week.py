# SPDX-License-Identifier: Apache-2.0
"""A week in fast motion without etcd, while nodes are restarted at random: the answers stay, but for a zone whose SOA says
that it expires. An order whose time is over stays too: only a leader ends it."""
import contextlib
import os
import random
import signal
import struct
import time

import dns.exception
import dns.query
import dns.rcode
import dns.rrset

from cluster_harness import Cluster, Etcd
from group_harness import READER, WRITER
from gtmctl import expect
from harness import BUILD, DNS_PORT, WEB_PORT, address, settle, wait_for
from lengths import long
from node_steps import sample
from primaries import Liar
from redis_harness import RedisGroup

SEED = int(os.environ.get("GTM_WEEK_SEED", "1"))
WEEK_H, ORDER_H, EXPIRE_H = 168, 60, 132
US, EU, AP, NOBODY = (address(n) for n in (11, 12, 13, 14))
CLIENTS = [f"198.51.{n}.0/24" for n in range(100, 132)]
FIRST = {"drained": "us-east", "forced": "us-east", "timed": "us-east", "dead": "us-east", "region": "sa-east", "shifted": "ap-south"}
TIMES = "198.51.100.0/24 us-east 90\n198.51.100.0/24 eu-west 10\n"


class Primary(Liar):
    def soa(self, number=None):
        return dns.rrset.from_text("a.test.", 60, "IN", "SOA", f"ns.a.test. a.b. 5 3600 600 {EXPIRE_H * 3600} 60")


def intent(group, primary):
    """For each word of FIRST a name whose users have a reason to be in eu-west, the second region of its order."""
    pools = policies = names = ""
    for name, region in {**FIRST, "measured": "us-east"}.items():
        first = NOBODY if name == "dead" else AP if name == "shifted" else US
        pools += (f"  - {{name: {name}, monitors: [port], endpoints: [{{name: first, region: {region}, addresses: [{first}]}}, "
                  f"{{name: second, region: eu-west, addresses: [{EU}]}}]}}\n")
        steer = "latency" if name == "measured" else f"failover, order: [{region}, eu-west]"
        policies += f"  - {{name: {name}, pool: {name}, steer: {steer}}}\n"
        names += f"      - {{name: {name}, types: [A], policy: {name}}}\n"
    text = group.intent().replace("\nmonitors:\n", "\n  - {name: sa-east, location: [-23.5, -46.6]}\nmonitors:\n"
                                  f"  - {{name: port, kind: tcp, port: {WEB_PORT}, interval: 1s, timeout: 900ms, fall: 3}}\n")
    for head, more in (("\npools:\n", pools), ("\npolicies:\n", policies), ("\n    names:\n", names)):
        text = text.replace(head, head + more)
    return text.replace("\ngroups:\n", f"\n  - {{name: a.test, primaries: [{{address: {primary.address}, port: {DNS_PORT}}}]}}\ngroups:\n")


def answers(node, names):
    """By name, what many clients get."""
    def one(name, client):
        return sample(node, name, subnet=client)[0] or [dns.rcode.to_text(node.ask(name, subnet=client).rcode())]
    many = ("shifted", "reader")
    return {name: {a for client in (CLIENTS if name.startswith(many) else CLIENTS[:1]) for a in one(name, client)} for name in names}


def first_answers(node, names):
    """As soon as it gives any."""
    def heard():
        assert node.process.poll() is None, node.log_text()[-3000:]
        # A query may get the port of an earlier one that timed out, and with it that one's answer.
        with contextlib.suppress(dns.exception.Timeout, dns.query.BadResponse, OSError):
            return node.ask("plain.example.com", timeout=0.05)
        return None
    wait_for(heard, f"{node.name} answers", every_s=0)
    return answers(node, names)


def set_up(stack, clock):
    """A cluster with orders of every kind, and what it answers."""
    world = Cluster(nodes=1, etcd=stack.enter_context(Etcd(1)))
    for node in world.nodes:
        node.prefix += ["env", f"LD_PRELOAD={BUILD / 'tests' / 'libclock_step.so'}",
                        *(f"GTM_TEST_{which}={clock}" for which in ("CLOCK", "MONOTONIC", "BOOTTIME")),
                        "ASAN_OPTIONS=" + os.environ.get("ASAN_OPTIONS", "") + ":verify_asan_link_order=0"]
    stack.enter_context(world)
    group = stack.enter_context(RedisGroup(world))
    with contextlib.closing(Primary("honest", host=15)) as primary:
        primary.start()
        world.apply(intent(group, primary))
        for words in (("endpoint", "drain", "drained/first"), ("endpoint", "down", "forced/first"), ("region", "drain", "sa-east"),
                      ("endpoint", "drain", "timed/first", "--for", f"{ORDER_H}h"), ("traffic", "shift", "--from", "ap-south", "--steps", "50")):
            expect(world.nodes[0], *words, "--reason", "a week", "--yes")
        master = group.primary()
        wanted = {f"{name}.example.com": {EU} for name in (*FIRST, "measured")}
        wanted |= {"shifted.example.com": {AP, EU}, "ns.a.test": {"192.0.2.1"}, WRITER: {master.address},
                   READER: {h.address for h in group.hosts if h is not master}}
        for node in world.nodes:
            assert node.put("/policies/measured/latency", TIMES).status == 200
        settle(world.nodes, lambda n: answers(n, wanted), wanted)
    return world, wanted


def week(hours, rest_s, tmp_path):
    rng, clock = random.Random(SEED), tmp_path / "clock"
    clock.write_bytes(bytes(8))
    with contextlib.ExitStack() as stack:
        world, wanted = set_up(stack, clock)
        world.etcd.members[0].kill()
        for hour in hours:
            with open(clock, "r+b") as file:
                file.write(struct.pack("=q", hour * 3600000))
            ended = {"ns.a.test": {"SERVFAIL"}} if hour > EXPIRE_H else {}
            wanted |= ended
            for node in world.nodes:
                wait_for(lambda n=node: answers(n, ended) == ended, f"hour {hour}: on {node.name} it has ended by its own word: {ended}")
            until = time.monotonic() + rest_s  # for whatever goes by timers
            while time.monotonic() < until:
                for node in world.nodes:
                    assert answers(node, wanted) == wanted, f"hour {hour}: {node.name}"
                time.sleep(0.1)
            for node in rng.sample(world.nodes, rng.choice([1, 1, 2, 3])):
                how = rng.choice([signal.SIGTERM, signal.SIGKILL])
                assert node.stop(how) in (0, -signal.SIGKILL)
                assert first_answers(node.spawn_only(), wanted) == wanted, f"hour {hour}: {node.name} after {how.name}"


def test_a_week_in_four_steps(tmp_path):
    week([1, 48, 100, WEEK_H], 0.3, tmp_path)


@long
def test_a_week(tmp_path):
    week([*range(1, WEEK_H, 5), WEEK_H], 1.5, tmp_path)
