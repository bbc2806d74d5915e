# SPDX-License-Identifier: Apache-2.0
"""The cluster in which drills.py measures: a gtmd in each of three regions, etcd, perhaps a PostgreSQL group, and a drill of
each level. The regions are far apart, and etcd's one member is in the first. Each process can have one such cluster."""
import base64
import contextlib
import http.client
import json
import signal
import socket
import sys
import threading
import time

import common
import dns.message
import far
import harness
from cluster import NAME
from cluster_harness import CLIENT_PORT, Cluster, Etcd, OverWan
from group_harness import GROUP, MANUAL, Group
from plan_world import Hooks, hook

DEMO = common.ROOT / "deploy" / "demo.d"
LEFT, NEIGHBOUR = "us-east", "eu-west"
PREFIX = "/gtm/v1/"
OF_A_RUN = ("practice", "scout/", "run/", "drill/run", "drill/stop", f"group/{GROUP}/ledger", f"group/{GROUP}/copy")
PLAN = f"""plans:
  - name: mine
    steps:
      - {{name: jobs, {hook("jobs", look=True)}}}
      - {{name: users, shift: {{from: {LEFT}, steps: 100}}, after: jobs}}
"""
COPY = {"level": "isolated", "with": {"group": GROUP}}
OF_USERS = {"drain": {}, "fault": {"level": "fault"}, "plan": {"plan": "mine", "with": {}}}
OF_DATA = {"switchover": {"level": "switchover"}, "isolated": {**COPY, "copy": {"keep_free": 0}},
           "held": {**COPY, "copy": {"keep_free": 0, "check_timeout": "1h"}, "checks": "SELECT pg_sleep(3000) IS NULL"}}


def drills(which):
    """None runs by its schedule."""
    return "drills: " + json.dumps([
        {"name": name, "schedule": f"0 {2 * i} 29 2 *", **({} if "copy" in keys else {"with": {"region": LEFT}, "duration": "2s", "target": "30s"}),
         **keys} for i, (name, keys) in enumerate(which.items())]) + "\n"


class Web:
    """The demo's: a process, so that it can hang and go on."""

    def __init__(self, region, address, scratch, prefix):
        self.process = common.Process(address, [*prefix, sys.executable, DEMO / "region_server.py", region, scratch / "none", address,
                                                harness.WEB_PORT], scratch)

    def close(self):
        self.process.stop()


class Place(OverWan):
    def __init__(self, wan, scratch):
        super().__init__(wan)
        self.scratch = scratch

    def make_web(self, region):
        return Web(region, self.web(region), self.scratch, self.prefix(region))


def coded(text):
    return base64.b64encode(text.encode()).decode()


def span(prefix):
    return {"key": coded(PREFIX + prefix), "range_end": coded(PREFIX + prefix + "\x7f")}


class World:
    def __init__(self, stack, scratch, databases, options):
        place = Place(far.place(stack, options).wan, scratch)
        self.hooks = stack.enter_context(Hooks())
        etcd = stack.enter_context(Etcd(1, place=place))  # the heartbeats of three, in ten clusters, would take a core
        self.c = stack.enter_context(Cluster(nodes=1, etcd=etcd, node=self.hooks.node, place=place))
        self.group = stack.enter_context(Group(self.c)) if databases else None
        self.query = dns.message.make_query(NAME, "A").to_wire()
        for host in self.group.hosts if databases else ():
            host.agent.start()
        self.c.apply(self.intent())
        self.c.wait_healthy()
        self.c.wait_leader()
        if databases:
            self.group.wait_whole()
        common.wait_for(lambda: self.users_home() and not self.left_over(), "a calm day", every_s=0.2)
        self.before = self.picture()

    def intent(self):
        webs = [self.c.place.web(region) for region in self.c.regions]
        text = self.group.intent(MANUAL, drills(OF_DATA)) if self.group else harness.cluster(addresses=webs, extra=PLAN + drills(OF_USERS))
        # A monitor that notices the hang would end the drill.
        for old, new in (("interval: 1s, timeout: 900ms" if self.group else "interval: 200ms", "interval: 1s, timeout: 1s"),
                         ("ttl: 30s", "ttl: 1s"), ("ttl: 5s", "ttl: 1s"), ("    endpoints:", "    failback: {hold: 0s, ramp: 0s}\n    endpoints:")):
            if old not in text:
                raise common.Unable("the harness's intent is another")
            text = text.replace(old, new)
        return text

    # --- what is there

    def answer(self, node):
        with socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as sock:
            sock.settimeout(1)
            try:
                sock.connect((node.address, harness.DNS_PORT))
                sock.send(self.query)
                return sock.recv(512)
            except OSError:
                return b""

    def all_answer(self, region):
        wanted = socket.inet_aton(self.c.place.web(region))
        return all(reply[6:8] == b"\x00\x01" and wanted in reply[12:] for reply in map(self.answer, self.c.running()))

    def users_home(self):
        return self.all_answer(LEFT)

    def copies(self):
        return [str(folder) for host in (self.group.hosts if self.group else ()) for folder in host.agent.state.glob("*.copy-*")]

    def orders(self):
        return [f"{node.name} obeys {order['key']}" for node in self.c.running() for order in node.get("/overrides").items]

    def ledger(self):
        return [f"{host} has a ledger" for host in (self.group.hosts if self.group else ()) if host.value("SELECT to_regclass('gtm.ledger')")]

    def keys(self):
        found = self.c.etcd.members[0].post("/v3/kv/range", {**span(""), "keys_only": True})
        if "header" not in found:
            return ["etcd does not answer"]
        return [key for kv in found.get("kvs", ()) if (key := base64.b64decode(kv["key"]).decode()[len(PREFIX):]).startswith(OF_A_RUN)]

    def left_over(self):
        return self.orders() + self.keys() + self.copies() + self.ledger() + ["what the hook made"] * (self.hooks.dir / "jobs").exists()

    def picture(self):
        """Equal before and after a drill."""
        seen = {"users are at home": self.users_home(), "left over": self.left_over()}
        for node in self.c.nodes:
            seen[f"endpoints on {node.name}"] = [(e["name"], e["health"], [a["share"] for a in e["addresses"]])
                                                 for e in node.get("/pools/www/endpoints").items]
            if self.group and (group := self.group.show(node)):
                seen[f"group on {node.name}"] = (group["writer"], group["health"], group["settled"], group["operation"], sorted(group["voters"]))
        return seen

    def differences(self, deadline_s=90):
        """What is not as before, even after that time."""
        end = time.monotonic() + deadline_s
        while True:
            now = self.picture()
            found = [f"{what}: {now.get(what)}" for what, was in self.before.items() if now.get(what) != was]
            if not found or time.monotonic() > end:
                return found
            time.sleep(0.2)

    def warnings(self):
        """The last of each node."""
        return [line for node in self.c.nodes for line in [x for x in node.log_text().splitlines() if '"level":"info"' not in x][-5:]]

    # --- runs

    def report(self, operation):
        with contextlib.suppress(OSError, http.client.HTTPException):
            return self.c.running()[0].get(f"/drill-reports/{operation}").json.get("item", {})
        return {}

    def begin(self, node, drill, duration_s=None):
        reply = node.post(f"/drills/{drill}/run", {"reason": "benchmark", **({"duration_s": duration_s} if duration_s else {})})
        if reply.status != 202:
            raise common.Unable(f"the drill does not begin: {reply.body}")
        return reply.item["operation"]

    def end(self, operation):
        return common.wait_for(lambda: (report := self.report(operation)).get("ended") and report, "the drill ends", 180, 0.2)

    @contextlib.contextmanager
    def journal(self):
        """Gives a function that returns when an operation has come to a step, or has ended; without a step, when one that it has begun
        goes on. Most steps are too short to be asked for."""
        def reach(operation, step=None):
            while True:
                for event in json.loads(reply.readline())["result"].get("events", ()):
                    op = json.loads(base64.b64decode(event["kv"].get("value", "")) or "{}")
                    if op.get("id") == operation and (op.get("ended_ms") or step in (s["name"] for s in op["steps"])):
                        return
                    if not step and op.get("parent") == operation and not op.get("ended_ms"):
                        return
        with contextlib.closing(http.client.HTTPConnection(self.c.etcd.members[0].address, CLIENT_PORT, timeout=120)) as con:
            con.request("POST", "/v3/watch", json.dumps({"create_request": span("operation/")}))
            reply = con.getresponse()
            reply.readline()  # the watch stands
            yield reach

    def kill(self, owner):
        for process in (owner, *self.c.etcd.members):
            process.signal(signal.SIGKILL)
        for process in (owner, *self.c.etcd.members):
            process.kill()

    def revive(self, owner):
        for member in self.c.etcd.members:
            member.start()
        owner.spawn_only()
        common.wait_for(lambda: all(m.healthy() for m in self.c.etcd.members) and owner.up(), f"etcd and {owner.name} are up", every_s=0.2)


class Since:
    """A context that looks all the time. took_s: from began until the first look after which all were good; None if the last was not."""

    def __init__(self, began, good, every_s, was_good=True):
        self.began, self.good, self.every_s = began, good, every_s
        self.took_s, self.over = 0.0 if was_good else None, threading.Event()
        self.thread = threading.Thread(target=self.run, daemon=True)

    def look(self):
        try:
            good = self.good()
        except (OSError, http.client.HTTPException, AssertionError):
            good = False
        if not good:
            self.took_s = None
        elif self.took_s is None:
            self.took_s = time.time() - self.began

    def run(self):
        while not self.over.wait(self.every_s * (1 if self.took_s is None else 5)):
            self.look()

    def __enter__(self):
        self.look()
        self.thread.start()
        return self

    def __exit__(self, *_):
        self.over.set()
        self.thread.join()
        self.look()
