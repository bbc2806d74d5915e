# SPDX-License-Identifier: Apache-2.0
"""A signed cluster is never bogus: not in a roll, not when a region dies, not in a month. Four validators keep their caches
throughout, and go by the same clock as the nodes."""
import contextlib
import itertools
import random
import re
import socket
import threading
import time

import dns.message
import dns.rdatatype
import pytest

import dnssec_shapes as shapes
import dnssec_world as world
import validators
from dnssec_check import Checker, keys_at
from harness import ZONE, Deadline, wait_for
from lengths import long
from signed_net import DAY_S, RESOLVERS_AT, Internet, ask

pytestmark = long
HOUR_S = 3600
LOOK_S = 60  # a jump while the parent is waited for: a look at it proves nothing once it is ten minutes old
TURN_S = 0.4  # of real time between two jumps: nodes get their turn


class Watch:
    """Lets time pass, and looks at the zone after every jump."""

    def __init__(self, net, cluster):
        self.net, self.cluster = net, cluster
        self.resolvers = validators.start(net)
        self.rng = random.Random(1)
        self.cached = []  # (until when a cache may have it, a checker with a key set that some node has answered)

    def look(self, every_shape=False):
        """Each node's answers must be right by every key set that may be in a cache."""
        some = shapes.SHAPES if every_shape else [shapes.Shape("@", "DNSKEY"), *self.rng.sample(shapes.SHAPES, 12)]
        nodes = self.cluster.running()
        for keys in (keys_at(node.place[0]) for node in nodes):
            assert keys, "a node answers unsigned"
            same = [checker for _, checker in self.cached if checker.keys == keys] or [Checker(keys, self.net.now)]
            self.cached = [(until, checker) for until, checker in self.cached if until > self.net.now() and checker is not same[0]]
            self.cached.append((self.net.now() + keys.ttl, same[0]))
        for node, (_, checker) in itertools.product(nodes, self.cached):
            shapes.straight(checker, self.rng.choice(node.place), [s for s in some if s.type != "DNSKEY"])
        wrong = shapes.through(self.resolvers, some)
        assert not wrong, f"{self.net.ahead_s / DAY_S:.2f} days on, {self.state()}:\n" + "\n\n".join(wrong[:4])

    def state(self):
        keys = world.keys_of(self.cluster.running()[0])
        return keys["state"], keys["step"], keys["waits_for"]

    def step(self, seconds):
        self.net.pass_time(seconds)
        time.sleep(TURN_S)
        self.look()
        world.follow_cds(self.net, self.cluster.running())

    def until_signed(self):
        """In quarters of an hour; every shape in every step of the keys."""
        steps, end = [], time.monotonic() + 600
        while time.monotonic() < end:
            state, step, waits_for = self.state()
            if step not in steps:
                steps.append(step)
                self.look(every_shape=True)
            if state == "signed":
                return steps
            self.step(LOOK_S if re.search(r"\bDS\b|parent|next step", waits_for or "") else HOUR_S / 4)
        raise Deadline(f"it does not end: {self.state()}")

    def tags(self):
        return {key["tag"] for key in world.keys_of(self.cluster.running()[0])["keys"]}

    def order_roll(self, *words):
        world.ctl(self.cluster.running()[0], "zone", "roll", "example.com", *words)
        wait_for(lambda: self.state()[0] != "signed", "the roll has begun")

    def roll(self, *words):
        before = self.tags()
        self.order_roll(*words)
        assert len(self.until_signed()) > 1
        assert len(self.tags()) == len(before) and self.tags() != before


@contextlib.contextmanager
def watched(denial="nsec", sign_with=()):
    with Internet() as net, world.cluster(net, denial, sign_with, parent_check=RESOLVERS_AT[0]) as cluster:
        watch = Watch(net, cluster)
        watch.until_signed()
        yield watch


@pytest.mark.parametrize("denial", ["nsec", "nsec3"])
@pytest.mark.parametrize("sign_with, rolls", [((), [()]), (("--split",), [("zsk",), ("ksk",)])], ids=["csk", "zsk and ksk"])
def test_rolls(denial, sign_with, rolls):
    with watched(denial, sign_with) as watch:
        for words in rolls:
            watch.roll(*words)
        for _ in range(5):  # until no cache has anything of the old keys
            watch.step(HOUR_S / 4)
        watch.look(every_shape=True)
        assert set(watch.net.delegations[shapes.ORIGIN][1]) == set(world.ds_of(keys_at(watch.cluster.nodes[0].place[0])))


def test_thirty_days():
    with watched(sign_with=["--split"]) as watch:
        cluster, rng = watch.cluster, random.Random(2)
        away, store = cluster.nodes[2], cluster.etcd.members[0]
        first = watch.tags()

        def restart():
            node = rng.choice(cluster.running())
            node.kill() if rng.random() < 0.5 else node.stop()
            node.start()

        def store_returns():
            store.start()
            wait_for(lambda: all(n.mode() in ("lead", "follow") for n in cluster.running()), "all follow the store")

        def comes_back():
            assert watch.state()[0] != "signed", "the roll has waited for it"
            away.start()
            watch.look(every_shape=True)
            watch.until_signed()

        days = {2: lambda: watch.roll("zsk"), 4: restart, 6: away.kill, 8: lambda: watch.order_roll("zsk"), 13: comes_back, 15: restart,
                17: lambda: watch.order_roll("ksk"), 18: restart, 21: store.kill, 21.5: restart, 22: store_returns, 24: restart,
                25.5: watch.until_signed, 26: lambda: watch.roll("zsk"), 28: restart}  # the KSK rollover can be late
        for quarter in range(30 * 4):
            days.get(quarter / 4, lambda: None)()
            watch.step(DAY_S / 4)
        watch.until_signed()
        assert not watch.tags() & first


# --- a region dies

MANY = 10000
POLICIES = ("failover", "weighted", "two", "all", "sticky-two")
UNSIGNED = "  - {name: example.org, file: example.org.zone, names: [{name: all, types: [A], policy: all}]}\n"


class Asker(threading.Thread):
    """Asks one node for the unsigned name and right after it for a signed one, name after name. Judging comes later."""

    def __init__(self, node, questions, over):
        super().__init__()
        self.node, self.questions, self.over = node, questions, over
        self.pairs, self.error = [], None

    def run(self):
        plain = dns.message.make_query("all.example.org", "A").to_wire()
        with socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as s:
            s.connect((self.node.place[0], 53))
            s.settimeout(20)
            try:
                for question in itertools.cycle(self.questions):
                    self.pairs.append([s.send(wire) and s.recv(4096) for wire in (plain, question)])
                    if self.over.is_set():
                        return
            except OSError as error:
                self.error = error


def test_a_region_dies_while_many_names_are_asked():
    names = [f"{{name: n{i}, types: [A], policy: {POLICIES[i % len(POLICIES)]}}}" for i in range(MANY)]
    questions = [dns.message.make_query(f"n{i}.example.com", "A", want_dnssec=True).to_wire() for i in range(MANY)]
    dead, over = socket.inet_aton(shapes.ENDPOINTS4[0]), threading.Event()
    with Internet() as net, world.cluster(net, members=3, names=names, more=UNSIGNED, zones={"example.org.zone": ZONE}) as c:
        resolvers, rng = validators.start(net), random.Random(3)
        checker = world.checker(net, c.nodes[1])
        askers = [Asker(node, questions, over) for node in c.nodes[1:]]

        def validated_until(condition, what):
            def look():
                wrong = shapes.through(resolvers, [shapes.Shape(f"n{rng.randrange(MANY)}", "A")])
                assert not wrong and not any(a.error for a in askers), (wrong, [a.error for a in askers])
                return condition()
            wait_for(look, what, deadline_s=120)

        try:
            for asker in askers:
                asker.start()
            validated_until(lambda: all(len(a.pairs) > 1000 for a in askers), "they are asking")
            c.webs6["us-east"].set("stopped")
            c.kill_region("us-east")
            validated_until(lambda: all(dead not in a.pairs[-1][0] for a in askers), "the region is out")
            counts = [len(a.pairs) for a in askers]
            validated_until(lambda: all(len(a.pairs) > n + MANY for a, n in zip(askers, counts)), "every name was asked again")
        finally:
            over.set()
            for asker in askers:
                asker.join()
        for wire in {wire for a in askers for _, wire in a.pairs}:
            assert checker.check(dns.message.from_wire(wire)).answer[0].rdtype == dns.rdatatype.A
        late = [wire for a in askers for plain, wire in a.pairs if dead not in plain and b"\0\4" + dead in wire]
        assert not late, dns.message.from_wire(late[0])
        assert any(b"\0\4" + dead in wire for _, wire in askers[0].pairs), "at first it was there"
        for name in ("n2", "n3", f"n{MANY - 3}", f"n{MANY - 2}"):
            wait_for(lambda n=name: len(ask(c.nodes[1].place[0], shapes.full(n)).answer[0]) == 2, "sets of several are whole again")
