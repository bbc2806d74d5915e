# SPDX-License-Identifier: Apache-2.0
"""Replicated groups without databases: the test writes what their agents would report."""
import base64
import contextlib
import json
import os
import select
import subprocess
import threading
import time
from concurrent.futures import ThreadPoolExecutor

from cluster_harness import REGIONS
from harness import BUILD, DEADLINE_S, address, cluster, wait_for
from openapi import check

MEMBERS = ("pg-us", "pg-eu", "pg-ap")
GROUPS = ("idle", "shown", "planned", "raced", "again", "asked", "parked", "ruled", "twice", "broken")  # no test needs what another has left
ASYNC = "mode: asynchronous\n    on_store_loss: fence\n    targets: {rpo: 2s, rto: 1s}"
TERMS = {**dict.fromkeys((*GROUPS, "manual", "paused"), "mode: synchronous\n    failover: {mode: manual}"),
         **dict.fromkeys(("approved", "declined", "withdrawn", "mixed", "streamed"), "mode: synchronous"), "lagging": ASYNC, "lossy": ASYNC,
         **dict.fromkeys(("cooled", "unrehearsed"), "mode: synchronous\n    failover: {mode: auto}")}
QUORUM = {"acks": 1, "voters": ["pg-eu", "pg-ap"]}


def report(member, **more):
    db = {"role": "standby", "upstream": "pg-us", "streaming": True}
    if member == "pg-us":
        db = {"role": "primary", "writer": True, "quorum_known": True, "quorum": QUORUM, "settled": True,
              "followers": {"pg-eu": {"connected": True, "replay_lag_ms": 250, "replay_lag_bytes": 4096}, "pg-ap": {"connected": True}}}
    return {"node": f"db-{member}", "epoch": 1, "state": "ACTIVE", "sync_version": 1, "sound": True, "armed": member == "pg-us", "system_id": "7",
            "db": {"system_id": "7", "position": {"timeline": 1, "lsn": "0/3000148"}, **db}, **more}


def lose(reports, lost=True):
    """The primary has not served for a minute, says its agent; or it is back."""
    for member in MEMBERS[1:]:
        reports[member]["db"]["streaming"] = not lost
    old = reports["pg-us"]
    reports["pg-us"] = {**old, "down_ms": 60000 * lost, "trouble": "it does not start" * lost,
                        "db": {**old["db"], "role": "stopped" if lost else "primary"}}


class World:
    def __init__(self, etcd, node, asked):
        self.etcd, self.node, self.asked = etcd, node, asked

    def put(self, documents):
        def encoded(text):
            return base64.b64encode(text.encode()).decode()
        self.etcd.members[0].post("/v3/kv/txn", {"success": [
            {"request_put": {"key": encoded("/gtm/v1/" + key), "value": encoded(json.dumps({"v": 1, **value}))}}
            for key, value in documents.items()]}, timeout=DEADLINE_S)

    def wait(self, group, good):
        return wait_for(lambda: good(shown := check(self.node.get(f"/groups/{group}"), "Group")) and shown, f"{group} is as the test wants it")

    def ctl(self, *args, code=0):
        ran = self.node.ctl(*args)
        assert ran.code == code, ran.out + ran.err
        print("$", *args, "\n" + ran.out + ran.err)
        return ran.out + ran.err

    def wait_problems(self, group, *names):
        def found():
            return sorted(p["name"] for p in self.node.get("/problems").items if p["subject"].split("/")[:2] == ["group", group]
                          and p["name"] != "MemberUnreachable")  # no server listens behind the reports that are played
        wait_for(lambda: found() == sorted(names), f"{group} has only {names}; at first it had {found()}", every_s=0.1)

    def asking(self, group):
        return check(self.node.get("/operations/" + self.wait(group, lambda g: g["awaits_approval"])["operation"]), "Operation")

    @contextlib.contextmanager
    def hesitating(self, *args, code):
        """Says yes at a terminal, but only after the block."""
        ours, theirs = os.openpty()
        with subprocess.Popen([BUILD / "bin" / "gtmctl", "--socket", self.node.socket, *args], stdin=theirs, stdout=theirs, stderr=theirs) as slow:
            try:
                said = b""
                while b"Continue?" not in said:
                    assert select.select([ours], [], [], DEADLINE_S)[0], said
                    said += os.read(ours, 4096)
                yield
                os.write(ours, b"y\n")
                assert slow.wait(DEADLINE_S) == code
            finally:
                slow.kill()
                os.close(ours)
                os.close(theirs)

    @contextlib.contextmanager
    def playing(self, group, members=MEMBERS, documents=None, **own):
        """Founds it, and repeats the reports that it yields."""
        own = {"epoch": 1, "state": "ACTIVE", "member": "pg-us", "named": "pg-us", "system_id": "7", "timeline": 1, "history_timeline": 1, **own}
        reports, over = {m: report(m) for m in members}, threading.Event()
        quorum = {"acks": 0, "voters": []} if TERMS[group] == ASYNC else QUORUM
        if "pg-us" in reports:
            reports["pg-us"]["db"]["quorum"] = quorum

        def said():
            return {f"group/{group}/member/{m}": {**r, "at_ms": int(time.time() * 1000)} for m, r in reports.copy().items()}

        def repeat():
            while not over.wait(0.3):
                self.put(said())

        self.put({f"group/{group}/own": own, f"group/{group}/lineage/1": own, **said(),
                  f"group/{group}/sync": {"version": 1, "seal": quorum, "database": quorum}, **(documents or {})})
        with ThreadPoolExecutor(1) as pool:
            repeating = pool.submit(repeat)
            try:
                self.wait(group, lambda g: {m["name"] for m in g["members"] if m["agent"] == "heard"} == set(members))
                yield reports
            finally:
                over.set()
            repeating.result()


@contextlib.contextmanager
def played(world, count, failover, more=""):
    """Groups whose agents obey nothing. Yields a function by which all primaries fail."""
    names, over = [f"g{g}" for g in range(count)], threading.Event()
    put, reports = World(world.etcd, None, None).put, {m: report(m) for m in MEMBERS}
    own = {"epoch": 1, "state": "ACTIVE", "member": "pg-us", "named": "pg-us", "system_id": "7", "timeline": 1, "history_timeline": 1}
    world.apply(cluster(addresses=[world.place.web(r) for r in REGIONS], extra="groups:\n" + "".join(
        f"  - name: {name}\n    driver: postgresql\n    mode: synchronous\n    failover: {failover}\n    members:\n" + "".join(
            f"      - {{name: {m}, region: {REGIONS[i]}, addresses: [{address(31 + i)}], dsn: port={26000 + g}}}\n" for i, m in enumerate(MEMBERS))
        for g, name in enumerate(names)) + more))
    wait_for(lambda: sum(k.endswith("/spec") for k in world.etcd.keys("group/")) == count, "the groups are in the store", every_s=0.3)
    for name in names:
        put({f"group/{name}/own": own, f"group/{name}/sync": {"version": 1, "seal": QUORUM, "database": QUORUM}})

    def say():
        for at in range(0, count, 40):
            put({f"group/{n}/member/{m}": {**r, "at_ms": int(time.time() * 1000)} for n in names[at:at + 40] for m, r in reports.items()})

    def repeat():
        while not over.wait(0.8):
            say()

    def fail():
        for m in MEMBERS[1:]:
            reports[m]["db"]["streaming"] = False
        reports["pg-us"] = report("pg-us", down_ms=60000)
        say()

    with ThreadPoolExecutor(1) as pool:
        repeating = pool.submit(repeat)
        try:
            yield fail
        finally:
            over.set()
        repeating.result()


def wait_claims(world, count):
    """A failover claims in the commit with which it begins."""
    keys = {k: base64.b64encode(b"/gtm/v1/run/group" + end).decode() for k, end in (("key", b"/"), ("range_end", b"0"))}
    wait_for(lambda: int(world.etcd.members[0].post("/v3/kv/range", {**keys, "count_only": True}).get("count", 0)) == count,
             f"{count} groups are claimed", 60, every_s=0.03)


AT = {name: address(21 + i) for i, name in enumerate("abcde")}


def put(world, documents):
    """In one transaction."""
    lines = "".join(f"put /gtm/v1/{key} {json.dumps(json.dumps({'v': 1, **value}))}\n" for key, value in documents.items())
    world.etcd.ctl("txn", stdin=f"\n{lines}\n\n")


def reign(world, group, epoch, member, voters, **more):
    quorum = {"acks": 1, "voters": list(voters)}
    put(world, {f"group/{group}/own": {"epoch": epoch, "state": "ACTIVE", "member": member, "named": member, **more},
                f"group/{group}/sync": {"version": epoch, "seal": quorum, "database": quorum}})


def members_of(world, group):
    """Those that are leaving in capitals."""
    spec = json.loads(world.etcd.get(f"group/{group}/spec") or '{"members": []}')
    return "".join(m["name"].upper() if m.get("leaving") else m["name"] for m in spec["members"])
