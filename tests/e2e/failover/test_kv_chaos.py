# SPDX-License-Identifier: Apache-2.0
"""Keys and values under faults. etcd's own history is the judge: every answer must fit the revision that it names, revisions must fit
real time (so it is linearizable), and a copy must at each of its revisions be a state that the source once had.

    GTM_CHAOS_SEED=2 GTM_CHAOS_ROUNDS=50 /usr/bin/python3 -m pytest -qs tests/e2e/failover/test_kv_chaos.py
"""
import collections
import contextlib
import dataclasses
import http.client
import itertools
import json
import os
import random
import signal
import threading
import time

from cluster_harness import REGIONS
from etcd_gateway import Gateway
from harness import DEADLINE_S, address, wait_for
from kv_world import CURSOR, History, b64, copy_anomalies, world
from lengths import LONG

SEED = int(os.environ.get("GTM_CHAOS_SEED", "1"))
ROUNDS = int(os.environ.get("GTM_CHAOS_ROUNDS", "6" if LONG else "1"))
KEYS = ("flags/a", "flags/b", "routes/a", "rest")


@dataclasses.dataclass
class Op:
    kind: str  # put, delete, get, local
    key: bytes
    began: float
    ended: float = 0.0
    outcome: str = "unknown"  # done; differs; no: nothing happened
    revision: int = 0
    value: bytes = None
    match: int = None
    least: int = 0
    id: str = ""


def write_anomaly(op, history):
    made = history.by_key.get(b"\xffgtm/id/" + op.id.encode(), [])
    copies = [r for r, value in history.by_key.get(op.key, []) if op.kind == "put" and value == op.value]
    if len(copies) > 1 or len([value for _, value in made if value]) > 1:
        return "happened twice"
    if op.outcome in ("no", "differs") and (made or copies):
        return "got a no, and happened"
    if op.outcome == "done" and (not made or made[0][0] != op.revision or history.at(op.key, op.revision)[1] != op.value):
        return "is not at its revision"
    if made and op.match is not None and history.at(op.key, made[0][0] - 1)[0] != op.match:
        return "happened against its condition"
    closed = history.by_key.get(b"\xffgtm/no/" + op.id.encode(), [(op.revision, None)])[0][0]
    return "got a no though its condition held" if op.outcome == "differs" and history.at(op.key, closed)[0] == op.match else None


def anomalies(ops, history):
    found = []
    for op in ops:
        if op.kind in ("put", "delete"):
            wrong = write_anomaly(op, history)
        elif op.outcome == "done" and history.at(op.key, op.revision)[1] != op.value:
            wrong = "is not what the key was at its revision"
        else:
            wrong = "went back" if op.outcome == "done" and op.revision < op.least else None
        found += [f"{op} {wrong}"] if wrong else []
    ordered = [op for op in ops if op.outcome in ("done", "differs") and op.kind != "local"]
    newest = 0
    for _, ends, op in sorted([(op.began, False, op) for op in ordered] + [(op.ended, True, op) for op in ordered], key=lambda e: e[:2]):
        if ends:
            newest = max(newest, op.revision)
        elif op.revision < newest + (op.kind != "get" and op.outcome == "done"):
            found.append(f"{op} is before revision {newest}, which had been answered when it began")
    return found


class Client(threading.Thread):
    """Asks any node that is not frozen; what has no clear answer it asks again with the same id, as the manual says."""

    def __init__(self, chaos, number, only=None):
        super().__init__(daemon=True)
        self.chaos, self.number, self.rand = chaos, number, random.Random(SEED * 100 + number)
        self.ops, self.seen, self.known, self.only = [], 0, {}, only

    def ask(self, *args, **kw):
        try:
            return (self.only or self.rand.choice([n for n in self.chaos.w.nodes if n is not self.chaos.frozen])).kv(*args, **kw)
        except (OSError, http.client.HTTPException):
            return None

    def write(self, op):
        op.id = f"c{self.number}-{len(self.ops)}"
        op.value = op.id.encode() if op.kind == "put" else None
        op.match = self.known.get(op.key, 0) if self.rand.random() < 0.4 else None
        forgets = self.rand.random() < 0.2  # as if the first answer had been lost
        for tries in itertools.count():
            reply = self.ask(op.kind.upper(), op.key, op.value, op.match, id=op.id, acks=self.rand.choice(("all", "majority", "majority")))
            if reply and reply.status in (200, 412) and not (forgets and tries == 0):
                op.outcome = "done" if reply.status == 200 else "differs"
                op.revision = reply.json.get("item", reply.json)["revision"]
                return
            if reply and reply.status == 503 and tries == 0:
                op.outcome = "no"
                return
            assert not reply or reply.status in (200, 412, 503, 504), reply.body

    def read(self, op):
        op.least = self.seen if op.kind == "local" else 0
        reply = self.ask("GET", op.key, **({"read": "local", "min_revision": op.least} if op.kind == "local" else {}))
        if reply and reply.status in (200, 404):
            item = reply.json.get("item", reply.json)
            op.outcome, op.revision, op.value = "done", item["revision"], item["value"].encode() if reply.status == 200 else None
            self.known[op.key] = item.get("key_revision") or 0

    def run(self):
        while not self.chaos.over.is_set():
            for kind in (self.rand.choice(("put", "put", "put", "delete", "local")), self.rand.choice(("get", "get", "local"))):
                op = Op(kind, self.rand.choice(KEYS).encode(), time.monotonic())
                (self.write if kind in ("put", "delete") else self.read)(op)
                op.ended = time.monotonic()
                self.seen = max(self.seen, op.revision) if op.kind == "local" or self.rand.random() < 0.3 else self.seen
                self.ops.append(op)
            self.chaos.over.wait(self.rand.random() * 0.2)
        self.chaos.ended.append(self)


class Chaos:
    def __init__(self, w, gateway):
        self.w, self.gateway, self.rand, self.history = w, gateway, random.Random(SEED), History()
        self.over, self.ended, self.frozen, self.ops = threading.Event(), [], None, []
        self.clients = [Client(self, n) for n in range(3)]

    def goes_on(self, count=12):
        def done():
            return sum(op.outcome == "done" for c in self.clients for op in c.ops)
        before = done()
        wait_for(lambda: done() >= before + count, "clients get answers", 2 * DEADLINE_S)

    def leader(self):
        return wait_for(self.w.source.leader, "a leader")

    def bulk(self):
        """More in one revision than one transaction of the copy holds."""
        self.w.txn({f"routes/bulk/{i:03}": str(self.rand.random()) for i in range(40)})
        self.w.delete_prefix(f"routes/bulk/0{self.rand.randrange(4)}")

    def read_history(self):
        self.history.read(self.leader(), self.w.revision())

    def kill_the_leader(self):
        member = self.leader()
        member.kill()
        self.bulk()
        self.goes_on()
        member.start()

    def freeze_a_member(self):
        member = self.rand.choice(self.w.source.members)
        member.signal(signal.SIGSTOP)
        self.goes_on()
        member.signal(signal.SIGCONT)

    def read_at_a_member_that_has_slept(self):
        """The question waits at its door, beside the write that it has missed."""
        near, other = self.w.source.members[:2]
        for _ in range(2):
            if self.leader() is near:
                self.drain()
            near.signal(signal.SIGSTOP)
            with contextlib.suppress(OSError, KeyError):
                other.post("/v3/kv/put", {"key": b64(b"\xffload"), "value": b64(bytes(1400000))}, timeout=1.0)  # it takes time to catch up
                began = time.monotonic()
                revision = int(other.post("/v3/kv/put", {"key": b64("slept")}, timeout=1.0)["header"]["revision"])
                self.ops.append(Op("get", b"slept", began, time.monotonic(), "done", revision, b""))
            read = Op("get", b"slept", time.monotonic())
            waking = threading.Timer(0.1, near.signal, [signal.SIGCONT])
            waking.start()
            Client(self, 0, self.w.near).read(read)
            read.ended = time.monotonic()
            self.ops.append(read)
            waking.join()

    def drain(self):
        region = REGIONS[self.leader().index]
        for node in self.w.nodes:
            assert node.put(f"/regions/{region}/admin", {"state": "drain", "reason": "chaos"}).status == 200
        wait_for(lambda: REGIONS[self.leader().index] != region, "the leader has left", 2 * DEADLINE_S)
        for node in self.w.nodes:
            assert node.put(f"/regions/{region}/admin", {"state": "auto"}).status == 200

    def two_believe_it_is_their_turn(self):
        """The feeder sleeps with work in its hands while the other takes over, behind a compaction."""
        self.w.copied()
        self.bulk()
        self.frozen = next(n for n in self.w.nodes if self.w.cursor()["by"].startswith(n.name + "/"))
        with self.frozen.frozen():
            for _ in range(3):
                self.bulk()
            self.read_history()
            self.w.compact(self.history.revision)
            self.w.copied()
        self.frozen = None
        steps = [json.loads(body) for _, body in self.gateway.asked.copy() if b"request_put" in body]
        for step in self.rand.sample(steps, min(3, len(steps))):  # what a node has sent may arrive at any later time
            self.w.copy.post("/v3/kv/txn", step, timeout=DEADLINE_S)

    def kill_the_copy(self):
        self.bulk()
        self.w.copy.kill()
        self.goes_on()
        self.w.copy.start()
        wait_for(self.w.copy.healthy, "the copy is back")

    def kill_a_node(self):
        node = self.rand.choice(self.w.nodes)
        self.bulk()
        node.stop(self.rand.choice((signal.SIGKILL, signal.SIGTERM)))
        node.start()


def test_chaos():
    with Gateway(address(121)) as gateway, world(", in_flight: 16", gateway.url) as w, contextlib.ExitStack() as stack:
        chaos = Chaos(w, gateway)
        stack.callback(chaos.over.set)
        for client in chaos.clients:
            client.start()
        for _ in range(ROUNDS):
            faults = [chaos.kill_the_leader, chaos.drain, chaos.read_at_a_member_that_has_slept, chaos.two_believe_it_is_their_turn]
            faults += [chaos.freeze_a_member, chaos.kill_the_copy, chaos.kill_a_node] if ROUNDS > 1 else []
            for fault in chaos.rand.sample(faults, len(faults)):
                fault()
                chaos.goes_on()
        chaos.over.set()
        wait_for(lambda: len(chaos.ended) == len(chaos.clients), "all clients have ended well")
        w.copied()
        copy = w.copy_history()
        chaos.read_history()
    ops = chaos.ops + [op for client in chaos.clients for op in client.ops]
    cursors = [json.loads(value) for _, value in copy.by_key[CURSOR]]
    print(f"seed {SEED}: {dict(collections.Counter(f'{op.kind} {op.outcome}' for op in ops))}; {len(cursors)} states of the copy")
    assert anomalies(ops, chaos.history) + copy_anomalies(chaos.history, copy) == []
    assert len({c["by"] for c in cursors}) > 1 and any(k["held"] for c in cursors for k in c["classes"]), "what it is to show has happened"


def test_the_judges_find_what_is_wrong():
    history = History()
    for revision, value in ((2, b"one"), (3, b"two")):
        history.add(revision, b"k", value)
        history.add(revision, b"\xffgtm/id/" + value, b"digest")
    put = Op("put", b"k", 0, 1, "done", 3, b"two", id="two")
    assert not anomalies([put, Op("get", b"k", 0.5, 2, "done", 2, b"one")], history)
    for wrong in (Op("get", b"k", 2, 3, "done", 2, b"one"), Op("get", b"k", 2, 3, "done", 3, b"one"),
                  Op("local", b"k", 2, 3, "done", 2, b"one", least=3),
                  Op("put", b"k", 0, 1, "no", 0, b"one", id="one"), Op("put", b"k", 0, 1, "done", 2, b"lost", id="lost"),
                  Op("put", b"k", 0, 1, "done", 2, b"one", match=7, id="one")):
        assert anomalies([put, wrong], history), wrong
    for value, good in ((b"two", True), (b"one", False), (None, False)):
        copy = History()
        copy.add(2, b"k", value)
        copy.add(2, CURSOR, json.dumps({"classes": [{"revision": 3, "held": 0}] * 3}).encode())
        assert (not copy_anomalies(history, copy)) == good
