# SPDX-License-Identifier: Apache-2.0
"""A cluster of many small nodes that loses its power, and gets it back in one moment. For test_blackout.py and the benchmark.

    with blackout_world(nodes=16, password=True) as world:
        figures = world.blackout(etcd="late", warm=False)
"""
import collections
import contextlib
import fcntl
import http.client
import pathlib
import re
import selectors
import shutil
import signal
import socket
import threading
import time

import dns.message

from bad_store import auth_on
from cluster_harness import CLIENT_PORT, REGIONS, Cluster, Etcd
from group_harness import GROUP
from group_servers import give
from harness import DNS_PORT, ZONE, Deadline, address, cluster, wait_for
from redis_harness import RedisGroup

SERVER_PORT = 8081
CHECK_S = 10
ETCD = ("--heartbeat-interval", "100", "--election-timeout", "1000")  # its defaults
USER = "user: gtm, password: {file: password}"
SAMPLE = re.compile(r'^(\w+)(?:\{[^}]*grpc_method="(\w+)"[^}]*\})? (\S+)$', re.M)


class Servers(threading.Thread):
    """Servers that are checked by TCP; `hits` has the time of each connection, by server."""

    def __init__(self, count):
        super().__init__(daemon=True)
        self.addresses = [address(120 + i) for i in range(count)]
        self.hits, self.ended, self.selector = collections.defaultdict(list), False, selectors.DefaultSelector()
        for at in self.addresses:
            self.selector.register(socket.create_server((at, SERVER_PORT), backlog=512), selectors.EVENT_READ, at)
        self.start()

    def run(self):
        while not self.ended:
            for key, _ in self.selector.select(0.1):
                with contextlib.suppress(OSError):
                    key.fileobj.accept()[0].close()
                    self.hits[key.data].append(time.monotonic())

    def most(self, within_s, since=0.0):
        """The most checks that one server got within that time."""
        each = [[t for t in times if t >= since] for times in list(self.hits.values())]
        return max((sum(t <= other < t + within_s for other in times) for times in each for t in times), default=0)

    def close(self):
        self.ended = True
        self.join()
        for key in list(self.selector.get_map().values()):
            key.fileobj.close()
        self.selector.close()


class Users(threading.Thread):
    """Ask every node until it answers with an address; `first` has when, by node."""

    def __init__(self, nodes):
        super().__init__(daemon=True)
        self.names, self.first, self.ended = {n.address: n.name for n in nodes}, {}, False
        self.start()

    def run(self):
        wire = dns.message.make_query("www.example.com", "A").to_wire()
        with socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as sock:
            sock.settimeout(0.05)
            while not self.ended and len(self.first) < len(self.names):
                for at, name in self.names.items():
                    if name not in self.first:
                        sock.sendto(wire, (at, DNS_PORT))
                with contextlib.suppress(TimeoutError):
                    while True:
                        reply, (at, _) = sock.recvfrom(4096)
                        if reply[3] & 15 == 0 and reply[6:8] != b"\0\0":
                            self.first.setdefault(self.names[at], time.monotonic())

    def close(self):
        self.ended = True
        self.join()


def counters(member):
    """Of a member's /metrics: by name, and the calls that it began by method."""
    with contextlib.closing(http.client.HTTPConnection(member.address, CLIENT_PORT, timeout=30)) as con:
        con.request("GET", "/metrics")
        text = con.getresponse().read().decode()
    found = collections.Counter()
    for name, method, value in SAMPLE.findall(text):
        if not method or name == "grpc_server_started_total":
            found[method or name] += float(value)
    return found


class World:
    def __init__(self, stack, nodes, password, servers, records, agents):
        self.etcd = stack.enter_context(Etcd(3, extra=ETCD))
        self.servers = stack.enter_context(contextlib.closing(Servers(servers)))
        self.cluster = Cluster(nodes=nodes, etcd=self.etcd)
        self.nodes, self.group, self.committed = self.cluster.nodes, None, 0
        stack.enter_context(self.cluster)
        if agents:
            self.group = stack.enter_context(RedisGroup(self.cluster))
        self.agents = [host.agent for host in self.group.hosts] if agents else []
        self.zone = ZONE + "".join(f"host-{i} IN A 10.{i >> 16}.{i >> 8 & 255}.{i & 255}\n" for i in range(records))
        self.cluster.apply(self.intent(), zones={"example.com.zone": self.zone})
        if agents:
            self.group.wait(lambda g: g["health"] == "up" and not g["operation"], "the group is up", deadline_s=120)
        wait_for(lambda: all(self.follows(n) for n in self.nodes), "all follow", 120, 0.2)
        if password:
            self.ask_for_passwords()

    def intent(self):
        text = self.group.intent() if self.group else cluster().replace("interval: 200ms", "interval: 5s, timeout: 4s")
        pools = "".join(f"  - {{name: p{i}, monitors: [port], endpoints: [{{name: e, region: {REGIONS[i % 3]}, addresses: [{at}]}}]}}\n"
                        for i, at in enumerate(self.servers.addresses))
        return text.replace("\npools:\n", f"\n  - {{name: port, kind: tcp, port: {SERVER_PORT}, interval: {CHECK_S}s, timeout: 4s}}\npools:\n{pools}")

    def ask_for_passwords(self):
        """From the next start on."""
        self.cut_power(etcd=False)
        auth_on(self.etcd)
        self.etcd.user = "root:rootpw"
        for config in [n.dir / "node.yaml" for n in self.nodes] + [a.config for a in self.agents]:
            config.write_text(re.sub(r"(?m)^(etcd: .*)}$", rf"\1, {USER}}}", config.read_text()))
            (config.parent / "password").write_text("secret\n")
            give(config.parent / "password").chmod(0o600)

    def cut_power(self, etcd=True):
        for node in self.nodes:
            node.signal(signal.SIGKILL)
        for process in self.agents + (self.etcd.members if etcd else []) + self.nodes:
            process.kill()

    def start_etcd(self):
        for member in self.etcd.members:
            member.start()

    @staticmethod
    def status(node):
        with contextlib.suppress(OSError, http.client.HTTPException):
            return node.get("/status", timeout=5).json.get("item", {})
        return {}

    def follows(self, node):
        status = self.status(node)
        return status.get("state") == "serving" and status["cluster"]["mode"] in ("follow", "lead")

    def missing(self, since):
        """What keeps the cluster from being ready, or nothing: every node has entered itself anew, follows, and the group is up."""
        late = next((n for n in self.nodes if not self.follows(n)), None)
        if late:
            assert late.process.poll() is None, late.log_text()[-3000:]
            return f"{late.name} does not follow"
        entered = [e for e in self.nodes[0].get("/nodes").items if e.get("started") and e["started"] >= since]
        if len(entered) < len(self.nodes):
            return f"{len(entered)} nodes have entered themselves"
        if self.group and self.nodes[0].get(f"/groups/{GROUP}").json.get("item", {}).get("health") != "up":
            return "the group is not up"
        return ""

    def blackout(self, etcd="with", warm=True, late_s=20.0, deadline_s=180.0):
        """etcd comes "before" the nodes, "with" them, or "late": after late_s, or with None when all answer. Seconds count from the
        start of the nodes, but ready_s from etcd's if that is later."""
        self.committed = max(int(m.status().get("raftIndex", 0)) for m in self.etcd.members)
        self.cut_power()
        for node in self.nodes if not warm else ():
            shutil.rmtree(node.dir / "data")
        if etcd == "before":
            self.start_etcd()
            wait_for(lambda: all(m.healthy() for m in self.etcd.members), "etcd has a leader")
        self.servers.hits.clear()
        since = time.strftime("%Y-%m-%dT%H:%M:%S", time.gmtime())
        with contextlib.closing(Users(self.nodes)) as users:
            began = complete = self.start_all(with_etcd=etcd == "with")
            if etcd == "late":
                wait_for(lambda: time.monotonic() > began + late_s if late_s else len(users.first) == len(self.nodes), "it is time for etcd")
                complete = time.monotonic()
                self.start_etcd()
            with contextlib.suppress(Deadline):
                wait_for(lambda: not self.missing(since), "all are ready", deadline_s, every_s=0.25)
            ready_s, missing = time.monotonic() - complete, self.missing(since)
            wait_for(lambda: missing or len(users.first) == len(self.nodes), "all answer")
        return {"etcd": etcd, "warm": warm, "ready_s": ready_s, "missing": missing, "before_etcd": sum(t < complete for t in users.first.values()),
                "answers_s": sorted(t - began for t in users.first.values()), "checks_in_100_ms": self.servers.most(0.1),
                "later_checks_in_100_ms": self.servers.most(0.1, max(users.first.values(), default=0) + 2), **self.asked()}

    def start_all(self, with_etcd):
        """Forking takes its time: each node waits at a gate, which opens for all at once."""
        with open(self.cluster.files / "gate", "w", encoding="ascii") as gate:
            fcntl.flock(gate, fcntl.LOCK_EX)
            for node in self.nodes:
                node.prefix = ["sh", "-c", 'flock -s "$0" true && exec "$@"', gate.name]
                node.spawn_only()
        began = time.monotonic()
        if with_etcd:
            self.start_etcd()
        for agent in self.agents:
            agent.start()
        return began

    def asked(self):
        """What etcd's members have counted since they started."""
        each = [counters(m) for m in self.etcd.members]
        total = sum(each, collections.Counter())
        peak_kb = max(int(re.search(r"VmHWM:\s*(\d+)", pathlib.Path(f"/proc/{m.process.pid}/status").read_text())[1]) for m in self.etcd.members)
        return {"calls": {name: int(n) for name, n in total.items() if name[0].isupper()},
                "sent_bytes": int(total["etcd_network_client_grpc_sent_bytes_total"]),
                "proposals": int(max(c["etcd_server_proposals_committed_total"] for c in each)) - self.committed,
                "failed_proposals": int(total["etcd_server_proposals_failed_total"]),
                "elections": int(max(c["etcd_server_leader_changes_seen_total"] for c in each)),
                "etcd_cpu_s": total["process_cpu_seconds_total"], "etcd_peak_bytes": peak_kb << 10}


@contextlib.contextmanager
def blackout_world(nodes=2, password=False, servers=3, records=1000, agents=False):
    """nodes: in each of three regions, 30 at most. agents: a group of three Redis servers."""
    with contextlib.ExitStack() as stack:
        yield World(stack, nodes, password, servers, records, agents)
