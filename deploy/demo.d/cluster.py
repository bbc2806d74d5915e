#!/usr/bin/python3
# SPDX-License-Identifier: Apache-2.0
"""The demo of a cluster: see deploy/demo. Three regions on loopback, an etcd member and two gtmd in each, mutual TLS
between all of them. What is lost is lost for good reasons only: processes are killed, or stopped so that they are as
silent as behind a cut cable."""
import json
import math
import os
import secrets
import signal
import socket
import statistics
import subprocess
import sys
import time

from base import BOTH, HERE, NAME, REGIONS, STREAM, ZONE, Demo, Failed, main, nearest, pause
from databases import RESOLVER, Databases
from drill import Drill, slowly
from empty import Empty
from impaired import Impaired
from postgres import RESTORED_AT
from room import Room
from signed import VALIDATOR, Signatures
from small import FailSmall, poison_library

# Two of each region's own users; networks that have long belonged to universities and telephone companies.
CLIENTS = [
    ("US", "12.0.0.0"), ("BR", "200.160.0.0"), ("IE", "134.226.0.0"), ("DE", "80.146.0.0"), ("SG", "203.116.0.0"),
    ("JP", "133.11.0.0"),
]
PER_REGION = 2
SHIFT_STEPS, SHIFT_PAUSE_S, SHIFT_ASKS = (40, 100), 4, 60
INTENT = """\
policies:
  - {name: nearest-www, pool: www, steer: nearest, ttl: 5s}
zones:
  - name: example.com
    file: example.com.zone
    dnssec: {sign: true}
    names:
      - {name: www, types: [A], policy: nearest-www}
rules:
  - {name: none, kind: answers_left, min: 0}   # no default rules: the demo moves regions faster than `settle` allows
  - {name: never-empty, kind: answers_left, min: 1}
  - {name: one-at-a-time, kind: regions_out, max: 1}
"""
MISTAKE = ("steer: nearest", "steer: failover, order: [ap-south, eu-west, us-east]")


class Node:
    def __init__(self, region, number, address):
        self.name, self.region, self.address = f"{region}-{number}", region, address


class Cluster(Demo):
    def __init__(self, options):
        super().__init__(options)
        self.nodes = [Node(region, i + 1, web.rsplit(".", 1)[0] + f".{11 + i}")
                      for region, _, _, web in REGIONS for i in range(PER_REGION)]
        self.members = {region: web.rsplit(".", 1)[0] + ".10" for region, _, _, web in REGIONS}
        self.lost = set()   # names of nodes that are dead or stopped
        self.ready = set()  # of nodes that have said that they serve
        self.via = self.nodes[0].name
        self.last_words = self.via
        self.env = {**os.environ, "XDG_CONFIG_HOME": os.path.join(self.scratch, "config")}
        self.etcd_port = self.peer_port = self.api_port = None
        self.countries = {}
        self.table = []  # (step, its times on the nodes)
        self.databases = self.room = None
        self.patience = ("", "")

    # --- the parts ---

    def words_of_gtmctl(self):
        return ["--context", self.via]

    def make_certs(self, *args):
        made = subprocess.run([os.path.join(os.path.dirname(HERE), "make-certs"), *args, "-d", "certs"], cwd=self.scratch,
                              env={**os.environ, "GTMCTL": os.path.abspath(f"{self.options.bin}/gtmctl")},
                              capture_output=True, text=True, timeout=30, check=False)
        if made.returncode != 0:
            raise Failed(f"make-certs {' '.join(args)}: {made.stderr}")

    def configure(self):
        nodes = [n.address for n in self.nodes]
        self.dns_port = self.free_port([*nodes, VALIDATOR], BOTH)
        self.api_port = self.free_port(nodes, STREAM)
        self.etcd_port = self.free_port(list(self.members.values()), STREAM)
        self.peer_port = self.free_port(list(self.members.values()), STREAM)
        self.http_port = self.free_port(list(self.addresses), STREAM)
        self.make_certs("ca")
        self.make_certs("etcd-trust")
        self.make_certs("user", "breakglass", "operator")
        for region, address in self.members.items():
            # a member looks where another one comes from, and on loopback that is 127.0.0.1
            self.make_certs("etcd", f"etcd-{region}", address, "127.0.0.1")
        for node in self.nodes:
            self.make_certs("node", node.region, node.name, node.address)
            self.write(node.name + ".yaml", self.node_file(node))
        self.write("secret.key", secrets.token_hex(32) + "\n")
        os.chmod(os.path.join(self.scratch, "secret.key"), 0o600)
        self.write("cluster.yaml", self.intent({"www": ""}, INTENT).replace(*self.patience))
        self.write("example.com.zone", ZONE)
        contexts = "".join(
            f"  - {{name: {n.name}, server: \"{n.address}:{self.api_port}\", node: {n.name}, ca: {self.cert('ca.pem')}, "
            f"cert: {self.cert('operator.pem')}, key: {self.cert('operator.key')}}}\n" for n in self.nodes)
        os.makedirs(os.path.join(self.scratch, "config", "gtm"))
        self.write("config/gtm/gtmctl.yaml", f"current: {self.via}\ncontexts:\n{contexts}")

    def cert(self, name):
        return os.path.join(self.scratch, "certs", name)

    def etcd_of(self, region, name):
        """That section of a node's file."""
        near = [region] + [r for r in self.members if r != region]
        return f"{{endpoints: {json.dumps([self.etcd_url(r) for r in near])}, tls: {tls_of(name)}}}"

    def etcd_url(self, region):
        return f"https://{self.members[region]}:{self.etcd_port}"

    def etcdctl(self, regions, *args):
        name = f"etcd-{regions[0]}"
        return subprocess.run(["/usr/bin/etcdctl", "--endpoints", ",".join(map(self.etcd_url, regions)), "--cacert", self.cert("ca.pem"),
                               "--cert", self.cert(name + ".pem"), "--key", self.cert(name + ".key"), *args],
                              env={}, capture_output=True, text=True, timeout=30, check=False).stdout

    def etcd_leads_in(self, region):
        """If not, etcd is asked to move its leader there."""
        for member in json.loads(self.etcdctl([region], "endpoint", "status", "-w", "json") or "null") or ():
            own = member["Status"]["header"]["member_id"]
            if member["Status"].get("leader") == own:
                return True
            self.etcdctl(list(self.members), "move-leader", f"{own:x}")
        return False

    def node_file(self, node):
        return f"""\
node: {{name: {node.name}, region: {node.region}}}
data_dir: {self.scratch}/{node.name}
etcd: {self.etcd_of(node.region, node.name)}
secret_key: {{file: secret.key}}
dns: {{listen: [{{address: {node.address}, port: {self.dns_port}}}], threads: 1}}
api: {{socket: {self.scratch}/{node.name}.sock, listen: "{node.address}:{self.api_port}", tls: {tls_of(node.name)}}}
ui: {{actions: true}}
"""

    def start_etcd(self, region):
        client = self.etcd_url(region)
        peer = f"https://{self.members[region]}:{self.peer_port}"
        name = f"etcd-{region}"
        tls = [self.cert(name + ".pem"), self.cert(name + ".key"), self.cert("etcd-trust.pem")]
        self.start(name, [
            "/usr/bin/etcd", "--name", name, "--data-dir", os.path.join(self.scratch, name), "--log-level", "error",
            "--listen-client-urls", client, "--advertise-client-urls", client,
            "--cert-file", tls[0], "--key-file", tls[1], "--trusted-ca-file", tls[2], "--client-cert-auth",
            "--listen-peer-urls", peer, "--initial-advertise-peer-urls", peer,
            "--peer-cert-file", tls[0], "--peer-key-file", tls[1], "--peer-trusted-ca-file", tls[2],
            "--peer-client-cert-auth", "--initial-cluster-token", "demo", "--initial-cluster",
            ",".join(f"etcd-{r}=https://{a}:{self.peer_port}" for r, a in self.members.items())])

    def start_node(self, node):
        self.ready.discard(node.name)
        self.start_gtmd(node.name, node.name + ".yaml", preload=poison_library(self.options.bin))

    def in_region(self, region):
        """Names of all processes of a region."""
        return [region, f"etcd-{region}"] + [n.name for n in self.nodes if n.region == region]

    def running(self):
        return [n for n in self.nodes if n.name not in self.lost]

    # --- asking ---

    def item(self, node, *args):
        """Of a command's JSON by one node: item or items; None when it cannot say."""
        before, self.via = self.via, node.name
        try:
            run = self.run_gtmctl(*args, "-o", "json")
            reply = json.loads(run.stdout) if run.returncode == 0 else {}
        finally:
            self.via = before
        return reply.get("item", reply.get("items"))

    def poll(self, node, path):
        """Like item(), but from the API on the node's socket, which costs far less than starting gtmctl."""
        try:
            with socket.socket(socket.AF_UNIX) as api, api.makefile("rb") as replies:
                api.settimeout(10)
                api.connect(os.path.join(self.scratch, node.name + ".sock"))
                api.sendall(f"GET /api/v1/{path} HTTP/1.0\r\nHost: localhost\r\n\r\n".encode())
                reply = json.loads(replies.read().partition(b"\r\n\r\n")[2])
        except (OSError, ValueError):
            return None
        return reply.get("item", reply.get("items"))

    def cluster_of(self, node):
        return (self.poll(node, "status") or {}).get("cluster") or {}

    def leader(self, nodes=None):
        """The node that leads by its own word, or None."""
        return next((n for n in nodes or self.running() if self.cluster_of(n).get("mode") == "lead"), None)

    def wait_for_leader(self, followed=True):
        """The leader. Answers recover before an election ends, and a node that was paused may still believe that it leads:
        so by default, all other nodes must follow."""
        leaders = []

        def elected():
            modes = {n: self.cluster_of(n).get("mode") for n in self.running()}
            leaders[:] = [n for n, mode in modes.items() if mode == "lead"]
            return len(leaders) == 1 and (not followed or set(modes.values()) == {"lead", "follow"})
        if self.until("an election", slowly(elected), 60) is None:
            self.show("node", "list")
            self.claim("the nodes elect a leader", False)
        return leaders[0]

    def goes(self, node, country, without=()):
        """Are this country's users sent by this node to the nearest region that is left?"""
        place = self.countries[country]
        return self.ask(place["client"], server=node.address)[0] == nearest(place, without)[1]

    def all_go(self, node, without=()):
        return all(self.goes(node, c, without) for c in self.countries)

    def everywhere(self, step, good, deadline_s, record=True):
        """Waits until good(node) holds on every node that runs, asking them in turns. The longest time as text, or None."""
        begun, times, waiting = time.monotonic(), {}, self.running()
        while waiting:
            for node in list(waiting):
                if good(node):
                    times[node.name] = time.monotonic() - begun
                    waiting.remove(node)
            if waiting and time.monotonic() - begun > deadline_s:
                self.say(f"gave up after {deadline_s} s: {step}: {', '.join(n.name for n in waiting)}")
                self.last_words = waiting[0].name
                return None
            pause(begun)
        if record:
            self.table.append((step, times.values()))
        return f"{max(times.values()):.2f} s"

    # --- the story ---

    def boot(self):
        self.title("Three regions start on this machine, each with two gtm nodes, an etcd member and a web server")
        for name, _, _, address in REGIONS:
            own = ", ".join(n.address for n in self.nodes if n.region == name)
            self.narrate(f"{name:<9} nodes {own}   etcd {self.members[name]}   http://{address}:{self.http_port}/")
        if not self.options.drill:
            self.narrate("Health checks run every 500 ms and there is no network delay, so real regions take longer.")
            self.narrate("Each line with [seen] is a claim that the demo has checked. In brackets is how long it waited for that.")
        self.say(f"every gtmd answers DNS on port {self.dns_port}, and gtmctl on port {self.api_port}")
        for region in self.members:
            self.start_etcd(region)
        self.start_webs()
        for node in self.nodes:
            self.start_node(node)
        up = self.everywhere("started", self.is_there, 60, record=False)
        if up is None:
            raise Failed(f"{self.last_words} did not come up; its log:\n" + self.log(self.last_words))
        leader = self.wait_for_leader()
        self.show("node", "list")
        self.claim(f"six nodes form a cluster over mutual TLS, and elect {leader.name} as their leader", up is not None)

    def is_there(self, node):
        if self.processes[node.name].poll() is not None:
            raise Failed(f"{node.name} ended; its log:\n" + self.log(node.name))
        return self.cluster_of(node).get("mode") in ("lead", "follow") and len(self.item(node, "node", "list") or ()) == 6

    def serves(self, node):
        """A node that was started: what comes before it serves waits, and would count as unanswered."""
        if node.name not in self.ready and (self.poll(node, "status") or {}).get("state") == "serving":
            self.ready.add(node.name)
        return node.name in self.ready

    def apply(self):
        self.title("The configuration is applied once, on any node", shown=False)
        path = os.path.join(self.scratch, "cluster.yaml")
        code, _ = self.show("apply", "-f", path, "--yes", "--reason", "the first one")
        served = self.everywhere("first configuration → served", lambda n: self.cluster_of(n).get("intent") == 1, 30, record=False)
        self.check("every node serves revision 1", code == 0 and served is not None, served)
        healthy = self.everywhere("checked", lambda n: [e["health"] for e in self.poll(n, "pools/www/endpoints") or ()] ==
                                  ["up"] * len(REGIONS), 20, record=False)
        self.check("every node finds all three web servers healthy", healthy is not None)

    def sign(self):
        self.title("example.com is signed with DNSSEC, including its dynamic names", shown=False)
        self.signatures = Signatures(self)
        self.signatures.sign()

    def through_unbound(self, *without):
        """It asks whichever node it likes, also those that are lost."""
        def agrees():
            return all(self.addresses.get(self.signatures.validated(NAME, place["client"])) == nearest(place, without)[1]
                       for place in self.countries.values())
        self.check("through unbound, which validates DNSSEC, all users get the same answers", self.until("unbound", agrees, 20) is not None)

    def validator(self):
        self.signatures.start_validator()
        self.until("unbound listens", lambda: "start of service" in self.log("validator"), 10)
        self.through_unbound()
        self.check("unbound also validates that another name does not exist", self.signatures.validated("nothing.example.com") == "NXDOMAIN")

    def world(self):
        self.title(f"Users in six countries ask each node for {NAME}")
        self.until("the GeoIP database is loaded", lambda: all((self.poll(n, "geo") or {}).get("loaded")
                                                               for n in self.running()), 30)

        def look_up(network):
            item = self.item(self.nodes[0], "geo", "lookup", network) or {}
            return item.get("location", item)
        self.countries = self.places(CLIENTS, look_up)
        homes = {nearest(place)[1] for place in self.countries.values()}
        if homes != set(self.members):
            raise Failed("the GeoIP database knows too few of the demo's networks")
        self.narrate("country  client network     " + "".join(f"{n.name:<12}" for n in self.nodes).rstrip())
        right = True
        for country, place in self.countries.items():
            got = [self.ask(place["client"], server=n.address)[0] for n in self.nodes]
            right = right and set(got) == {nearest(place)[1]}
            self.narrate(f"{country:<8} {place['client'] + '/24':<18} " + "".join(f"{g or 'none':<12}" for g in got).rstrip())
        self.claim("every node sends each user to the nearest region", right)

    def home(self, step, deadline_s=60, shown=False):
        """Everybody is where they belong, on every node; that is claimed. The next step starts from a cluster with a leader."""
        back = self.everywhere(step, lambda n: self.serves(n) and self.all_go(n), deadline_s)
        self.claim(f"{step}, and all users return to their nearest region", back is not None, back, shown)
        self.wait_for_leader()

    def servers(self, region):
        users = " and ".join(c for c, p in self.countries.items() if nearest(p)[1] == region)
        self.title(f"The web server of {region} is killed")
        self.kill(region)
        left = self.everywhere(f"{region}: web server killed", lambda n: self.all_go(n, (region,)), 15)
        self.claim(f"every node sends the users of {users} to the next nearest region", left is not None, left)
        self.through_unbound(region)
        self.show("problems")
        self.show("explain", NAME, "A", "--client",
                  next(p["client"] for p in self.countries.values() if nearest(p)[1] == region) + "/24", excerpt="skipped|no usable|answers for")
        self.start_web(region)
        self.home("the web server restarts", shown=True)

    def away(self, region, act):
        """What is done to all of a region at once; whom to ask now."""
        leader = self.leader()
        self.lost = {n.name for n in self.nodes if n.region == region}
        self.via = self.running()[0].name
        for name in self.in_region(region):
            act(name)
        return leader is not None and leader.name in self.lost

    def region_dies(self):
        region = self.wait_for_leader().region
        self.title(f"All of {region} is killed: its web server, its etcd member and both nodes, including the leader")
        with_leader = self.away(region, self.kill)
        left = self.everywhere(f"{region} dies, with the leader", lambda n: self.all_go(n, (region,)), 20)
        self.claim("the four remaining nodes send its users elsewhere", left and with_leader, left)
        begun = time.monotonic()
        leader = self.wait_for_leader(followed=False)
        self.check(f"{leader.name} is the leader {time.monotonic() - begun:.1f} s later", leader.region != region)
        self.through_unbound(region)
        self.show("node", "list")
        self.show("problems")
        self.start_region(region)
        self.home(f"{region} restarts", shown=True)

    def start_region(self, region):
        self.start_etcd(region)
        self.start_web(region)
        for node in self.nodes:
            if node.region == region:
                self.start_node(node)
        self.lost = set()

    def region_is_cut_off(self, region):
        self.title(f"{region} goes silent, as if its cable were cut: all of its processes are frozen")
        self.away(region, lambda name: self.send(name, signal.SIGSTOP))
        left = self.everywhere(f"{region} is cut off", lambda n: self.all_go(n, (region,)), 20)
        self.claim("the four remaining nodes send its users elsewhere", left is not None, left)
        self.through_unbound(region)
        self.title(f"The processes of {region} continue", shown=False)
        for name in self.in_region(region):
            self.send(name, signal.SIGCONT)
        self.lost = set()
        self.via = self.nodes[0].name
        self.home(f"{region} wakes up", shown=True)
        views = self.everywhere("agree", self.same_view, 20, record=False)
        self.check("all six nodes serve the same agreed health status", views is not None)

    def same_view(self, node):
        return len({self.cluster_of(n).get("view") for n in (node, *self.running())}) == 1

    def etcd_is_gone(self, region):
        self.title(f"All of etcd is frozen, and then the web server of {region} is killed")
        for name in self.members:
            self.send(f"etcd-{name}", signal.SIGSTOP)
        alone = self.everywhere("alone", lambda n: self.cluster_of(n).get("mode") == "isolated", 20, record=False)
        stay = all(self.all_go(n) for n in self.nodes)
        self.claim("every node notices that etcd is unreachable, and answers as before", alone is not None and stay)
        self.kill(region)
        left = self.everywhere(f"{region}: web server killed without etcd", lambda n: self.all_go(n, (region,)), 15)
        self.claim("each node relies on its own health checks, and moves the users", left is not None, left)
        self.through_unbound(region)
        self.show("problems")
        for name in self.members:
            self.send(f"etcd-{name}", signal.SIGCONT)
        self.start_web(region)
        self.home("etcd and the web server are back")

    def leader_dies(self, region):
        leader = self.wait_for_leader()
        self.title(f"The leader, {leader.name}, is killed, and the web server of {region} right after it")
        self.kill(leader.name)
        self.lost = {leader.name}
        self.via = self.running()[0].name
        self.kill(region)
        begun = time.monotonic()
        left = self.everywhere(f"{region}: web server killed while nobody leads", lambda n: self.all_go(n, (region,)), 20)
        self.claim("the other five nodes move the users", left is not None, left)
        new = self.wait_for_leader(followed=False)
        took = time.monotonic() - begun
        self.show("leader", "show")
        self.claim(f"{new.name} is elected as the new leader", new is not leader, f"{took:.1f} s")
        self.through_unbound(region)
        self.table.append(("leader killed → next one leads", [took]))
        self.start_web(region)
        self.start_node(leader)
        self.lost = set()
        self.home(f"{leader.name} and the web server restart")

    def drain(self, region, another):
        self.title(f"An operator drains {region} for maintenance, and later moves the users of {another} in steps")
        self.gtmctl("region", "drain", region, "--reason", "maintenance", "--yes")
        left = self.everywhere(f"{region} is drained", lambda n: self.all_go(n, (region,)), 10)
        self.claim(f"no node sends users to {region}", left is not None, left)
        code, text = self.show("region", "drain", another, "--reason", "why not", "--yes")
        self.claim("a safety rule refuses to drain a second region at the same time", code == 5 and "one-at-a-time" in text)
        self.check("the refused drain has changed no answer", all(self.all_go(n, (region,)) for n in self.running()))
        self.show("override", "list")
        self.gtmctl("region", "undrain", region)
        self.home(f"{region} is undrained", 10)

    def shift(self, region):
        """In steps: the leader takes them, and every node's answers follow. Held between two, so that there is time to count."""
        steps = ",".join(map(str, SHIFT_STEPS))
        self.title(f"The users of {region} are moved away in steps of {steps} %", shown=False)
        self.show("traffic", "shift", "--from", region, "--steps", steps, "--pause", f"{SHIFT_PAUSE_S}s", "--reason",
                  "an upgrade", "--yes")
        self.show("traffic", "hold", region, "--reason", "to count who has left")
        country = next(c for c, p in self.countries.items() if nearest(p)[1] == region)
        for percent in SHIFT_STEPS:
            taken = self.everywhere(f"{region}: shift to {percent} %",
                                    lambda n, p=percent: self.share(n, region) == 1 - p / 100, SHIFT_PAUSE_S + 10,
                                    record=percent == SHIFT_STEPS[0])
            if percent == SHIFT_STEPS[0]:
                self.show("traffic", "show")
            got = {n.name: sum(not self.goes(n, country) for _ in range(SHIFT_ASKS)) for n in self.running()}
            self.say(f"of {SHIFT_ASKS} answers, these lead elsewhere: " + ", ".join(f"{name} {g}" for name, g in got.items()))
            deviation = math.sqrt(SHIFT_ASKS * percent * (100 - percent)) / 100
            self.claim(f"with {percent} % of {region} shifted, {sum(got.values())} of {SHIFT_ASKS * len(got)} answers for {country} lead elsewhere",
                       taken is not None and all(abs(g - SHIFT_ASKS * percent / 100) <= 4 * deviation for g in got.values()))
            if percent == SHIFT_STEPS[0]:
                self.show("traffic", "resume", region, "--yes")
        self.gtmctl("traffic", "undo", region)
        self.home(f"the shift of {region} is undone", 10)

    def share(self, node, region):
        return next((e["addresses"][0]["share"] for e in self.poll(node, "pools/www/endpoints") or ()
                     if e["region"] == region), None)

    def mistake(self):
        self.title("A wrong configuration sends all users to ap-south")
        path = os.path.join(self.scratch, "cluster.yaml")
        with open(path, encoding="utf-8") as f:
            text = f.read()
        self.write("cluster.yaml", text.replace(*MISTAKE))
        code, _ = self.show("apply", "-f", path, "--yes", "--reason", "what could go wrong")
        wrong = self.everywhere("another configuration is applied", lambda n: all(
            self.ask(p["client"], server=n.address)[0] == "ap-south" for p in self.countries.values()), 20)
        self.check("it is active on every node", code == 0 and wrong is not None, wrong)
        self.write("cluster.yaml", text)
        self.show("rollback", "--to", "1", "--yes", "--reason", "that was wrong")
        self.home("`gtmctl rollback` reverts it", 20, shown=True)
        self.show("history")

    def database(self):
        addresses = {region: web.rsplit(".", 1)[0] + ".9" for region, _, _, web in REGIONS}
        self.databases = Databases(self, addresses, self.free_port([*addresses.values(), RESOLVER, RESTORED_AT], BOTH))
        self.databases.run()

    def run(self):
        if self.options.drill:  # it gives way to every check that fails, also because the machine is busy
            self.patience = ("interval: 500ms, timeout: 300ms", "interval: 2s, timeout: 2s")
        self.configure()
        if not self.options.drill:
            self.room = Room(self)
            self.room.start_kubes()
        self.boot()
        self.apply()
        self.sign()
        self.world()
        if self.options.drill:
            Drill(self).run()
        else:
            self.losses()

    def losses(self):
        self.validator()
        self.questions = self.unanswered = 0
        self.servers("eu-west")
        self.region_dies()
        self.region_is_cut_off("ap-south")
        self.etcd_is_gone("eu-west")
        self.leader_dies("us-east")
        self.drain("eu-west", "us-east")
        self.shift("us-east")
        self.mistake()
        self.stop("validator")
        self.room.start_monitoring()
        self.database()
        self.room.run()
        impaired = Impaired(self.room)
        impaired.run()
        FailSmall(self).run()
        Empty(self).run()
        impaired.check_over()
        self.show("status")
        self.title("What was done, and by whom", shown=False)
        self.show("audit", "list", "--limit", "8")
        code, _ = self.show("audit", "verify")
        self.check("the audit chain is intact", code == 0)
        self.title("How long it took until the answers were right, from every node", shown=False)
        self.say(f"{'':<48} {'min':>8} {'median':>8} {'max':>8}")
        for step, times in self.table:
            low, middle, high = (f"{t:.2f} s" for t in (min(times), statistics.median(times), max(times)))
            self.say(f"{step:<48} {low:>8} {middle:>8} {high:>8}")
        self.databases.sum_up()
        self.title("Through all of this")
        self.claim(f"each of {self.questions} queries to a running node was answered", self.unanswered == 0)
        self.claim(f"each of {self.signatures.checked} answers had a valid DNSSEC signature", self.signatures.wrong == 0)

    def how_to_stop(self):
        return super().how_to_stop() + (f"; {self.databases.how_to_stop()}" if self.databases else "")

    def clean(self):
        super().clean()
        if self.databases:
            self.databases.clean()

    def examples(self):
        if self.options.drill:
            return ["drill run weekly --yes", "drill report weekly -o html"]
        return ["replication show orders", f"capacity simulate --lose {self.nodes[2].region}"]

    def leave_running(self):
        self.title("Still running (--keep)")
        node = self.nodes[2]
        self.via = self.nodes[0].name
        link = self.open_page([network for _, network in CLIENTS], [n.address for n in self.nodes])
        region = " ".join(str(self.processes[name].pid) for name in self.in_region(node.region))
        examples = "".join(f"  {self.options.bin}/gtmctl {words}\n" for words in self.examples())
        print(f"""\
  web UI: {link}      # for one browser; another link: gtmctl ui
  to watch it lose {node.region}: kill -STOP {region}      # and back: kill -CONT with the same ids
  dig @{node.address} -p {self.dns_port} {NAME} A +subnet=134.226.0.0/24 +dnssec      # dig is in the package bind9-dnsutils
  export XDG_CONFIG_HOME={self.env['XDG_CONFIG_HOME']}
  {self.options.bin}/gtmctl --context {node.name} status      # or another: {', '.join(n.name for n in self.nodes)}
{examples}  {self.options.bin}/gtmctl apply -f {self.scratch}/cluster.yaml
{self.how_to_stop()}""")


def tls_of(name):
    return f"{{ca: certs/ca.pem, cert: certs/{name}.pem, key: certs/{name}.key}}"


if __name__ == "__main__":
    sys.exit(main(Cluster))
