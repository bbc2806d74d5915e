# SPDX-License-Identifier: Apache-2.0
"""A replicated group on a cluster of cluster_harness.py: a PostgreSQL server and an agent in each region.

    with gtm_group(loses_regions=True) as group, group.writer() as writer:
        group.kill_region(group.primary().region)
        writer.wait()
        check_writers(group.primary(), writer)
"""
import contextlib
import functools
import http.client
import json
import os
import re
import secrets
import shutil
import signal
import subprocess
import sys
import time

from cluster_harness import REGIONS, Cluster, Etcd, OverWan
from group_guard import Guard
from group_servers import AS_OWNER, ENV, PG_PORT, Server, give, shared_folder, signal_family
from group_writer import Writer, check_writers
from harness import BUILD, DEADLINE_S, ROOT, ZONE, address, cluster, wait_for
from lengths import LONG

GROUP = "orders"
WRITER, READER = "writer.orders.example.com", "reader.orders.example.com"
NAMES = """\
      - {name: writer.orders, types: [A], group: orders, role: writer}
      - {name: reader.orders, types: [A], group: orders, role: reader, max_lag: 2s}
"""
AUTO, MANUAL = "{mode: auto, cooldown: 0s}", "{mode: manual}"
STRICT = "{mode: auto, cooldown: 0s, strict: true}"
WHOLE_S = 3 * DEADLINE_S  # a rebuild on a busy machine
PARKED_S = 10  # for an operator's word to arrive
STREAMS = ("SELECT count(*) FROM pg_stat_replication r JOIN pg_stat_activity USING (pid) WHERE r.state = 'streaming' AND datid IS NULL"
           " AND r.application_name NOT LIKE 'gtm keeper %%'")
SANITIZER = re.compile(r"(ERROR|WARNING): \w+Sanitizer|: runtime error: ")


def short_run():
    """It saves processor time on etcd members and on background writes. The long run and the benchmarks do not."""
    return not LONG and "PYTEST_CURRENT_TEST" in os.environ


def group_cluster(nodes=1, loses_regions=False, **kw):
    """A Cluster. In the short run its etcd has a single member, unless it loses regions or lies on a WAN."""
    if loses_regions or kw.get("place") or kw.get("etcd") or not short_run():
        return Cluster(nodes, **kw)
    world = Cluster(nodes, etcd=Etcd(1), **kw)
    world.own_etcd = True
    return world


@functools.cache
def agent_program():
    """gtmd and its environment for the databases' owner, who may be unable to read the checkout."""
    suppressions = ROOT / "tests" / "support" / "tsan.supp"
    program, copy = (give(shutil.copy(path, shared_folder())) for path in (BUILD / "bin" / "gtmd", suppressions))
    return program, {**ENV, "TSAN_OPTIONS": re.sub("suppressions=[^:]*", f"suppressions={copy}", ENV.get("TSAN_OPTIONS", ""))}


@functools.cache
def released_agent(release):
    return give(shutil.copy(release / "gtmd", shared_folder() / "released-gtmd"))


class Agent:
    """A crash, an end that nobody asked for, or a sanitizer's report fails the test when the agent is ended."""
    release = None  # as in Gtmd

    def __init__(self, host, urls, secret):
        self.host, self.process = host, None
        self.log, self.state, self.config = host.dir / "agent.log", host.dir / "agent", host.dir / "db.yaml"
        self.config.write_text(
            f"node: {{name: db-{host.name}, region: {host.region}}}\nroles: [agent]\ndata_dir: {self.state}\n"
            f"etcd: {{endpoints: {json.dumps(urls)}}}\nsecret_key: {{file: secret.key}}\n"
            f"agent: {{members: [{{group: {GROUP}, member: {host.name}, data: {host.data}, guard: {host.dir}/guard/socket}}]}}\n")
        (host.dir / "secret.key").write_text(secret)
        for path in (self.config, host.dir / "secret.key"):
            give(path).chmod(0o600)

    def start(self):
        """Unless it runs."""
        if self.process is None:
            program, env = (released_agent(self.release), ENV) if self.release else agent_program()
            with open(self.log, "ab") as log:
                self.process = subprocess.Popen([*self.host.prefix, *AS_OWNER, program, "--config", str(self.config)], env=env | self.host.env,
                                                cwd=self.host.dir, stdin=subprocess.DEVNULL, stdout=log, stderr=log)

    def log_text(self):
        return self.log.read_text(errors="replace") if self.log.exists() else ""

    def check(self):
        assert self.process is None or self.process.poll() is None, f"the agent of {self.host} has ended:\n{self.log_text()[-4000:]}"

    def stop(self, signum=signal.SIGTERM):
        """The agent alone: its server runs on."""
        if self.process is None:
            return
        if signum != signal.SIGKILL:
            self.signal(signal.SIGCONT)  # first: LeakSanitizer hangs when one meets its check at the exit
        self.signal(signum)
        process, self.process = self.process, None
        try:
            code = process.wait(DEADLINE_S)
        finally:
            process.kill()
        text = self.log_text()
        assert code in (0, -signum) and not SANITIZER.search(text), f"the agent of {self.host} ended with {code}:\n{text[-8000:]}"

    def signal(self, signum):
        if self.process is not None:
            self.process.send_signal(signum)

    def kill(self):
        self.stop(signal.SIGKILL)


class Host(Server):
    """A member: kill(), stop(), start() and signal() are its server's, the same of .agent its agent's."""
    env = {}  # more of it for the agent

    def __init__(self, name, region, at, urls, secret, **kw):
        super().__init__(at, **kw)
        self.name, self.region, self.guard = name, region, None
        self.agent = Agent(self, urls, secret)

    def __repr__(self):
        return self.name

    def signal_host(self, signum):
        """Server, agent and what that has started. The agent sees nothing of it. A guard goes on."""
        if signum != signal.SIGCONT:
            self.agent.signal(signal.SIGSTOP)
        self.signal(signum)
        if self.agent.process is not None and self.agent.process.poll() is None:
            signal_family(self.agent.process.pid, signum)

    def kill_host(self):
        self.signal_host(signal.SIGKILL)
        self.agent.kill()
        if self.guard:
            self.guard.stop()

    def start_host(self):
        """The agent starts the server."""
        if self.guard:
            self.guard.start()
        self.agent.start()


class Group:
    """Use as a context inside a Cluster's: pg-us, the primary, pg-eu and pg-ap run then; found() hands them to gtm.
    spare: also pg-spare, an asynchronous standby. settings: more lines of postgresql.conf. guards: a gtm-guard on each host,
    or the test is skipped. places: other members instead, as (name, region)."""
    foreign_words = None     # a pattern of other drivers' words, which gtmctl must not use for this group
    patience_s = DEADLINE_S  # for an agent to notice something

    def __init__(self, world, spare=False, settings="", guards=False, host_class=Host, places=None):
        self.guards, self.ruined = guards, False
        self.world, self.etcd, self.hosts = world, world.etcd, []
        self.wan = world.place.wan if isinstance(world.place, OverWan) else None
        self.voters = len(REGIONS) - 1
        self.stack = contextlib.ExitStack()
        secret, urls = secrets.token_hex(32) + "\n", world.etcd.urls
        for i, (name, region) in enumerate(places or [("pg-" + r[:2], r) for r in REGIONS] + [("pg-spare", REGIONS[-1])] * spare):
            near = REGIONS.index(region) % len(urls)
            host = host_class(name, region, self.wan.address(region, 15 + i) if self.wan else address(31 + i), urls[near:] + urls[:near],
                              secret, prefix=world.place.prefix(region), settings=settings)
            self.hosts.append(host)
            self.stack.callback(host.close)
            self.stack.callback(host.agent.stop)  # sanitizers report leaks at a clean end

    def start_servers(self):
        self.hosts[0].create().start()
        for host in self.hosts[1:]:
            host.create(self.hosts[0]).start()

    def __enter__(self):
        with self.stack:
            self.start_servers()
            for host in self.hosts if self.guards else ():
                host.guard = self.stack.enter_context(Guard(host))
                self.stack.callback(host.agent.stop)  # before its guard goes
            self.stack = self.stack.pop_all()
        return self

    def __exit__(self, kind, *exc):
        with self.stack:
            if kind is not None:
                self.tell()

    def __getitem__(self, name):
        """By name, region or address."""
        return next(h for h in self.hosts if name in (h.name, h.region, h.address))

    def tell(self):
        """What helps to understand a failure, to standard error."""
        for host in self.hosts:
            for log in (host.agent.log, host.log, *host.agent.state.rglob("*.log")):
                with contextlib.suppress(OSError):
                    sys.stderr.write(f"--- {host} {log.name}\n{log.read_text(errors='replace')[-4000:]}\n")
        for words in (("replication", "show"), ("failover", "why"), ("operation", "show")):
            sys.stderr.write(self.ctl(*words, GROUP, "--timeout", "2s").out if self.world.running() else "")

    # --- as an operator

    def intent(self, failover=AUTO, more="", mode="synchronous"):
        """cluster.yaml; more: further lines of the group."""
        members = "".join(f"      - {{name: {h.name}, region: {h.region}, addresses: [{h.address}], dsn: \"port={h.port}\", "
                          f"async: {json.dumps(h.name == 'pg-spare')}}}\n" for h in self.hosts)
        text = cluster(addresses=[self.world.place.web(r) for r in REGIONS], extra=(
            f"{NAMES}groups:\n  - name: {GROUP}\n    driver: postgresql\n    mode: {mode}\n    failover: {failover}\n"
            f"    members:\n{members}{more}"))
        return text.replace("interval: 200ms", "interval: 1s, timeout: 900ms")

    def apply(self, failover=AUTO, more="", mode="synchronous"):
        self.world.apply(self.intent(failover, more, mode))
        self.voters = len(REGIONS) - 1 if mode == "synchronous" else 0
        self.wait(lambda g: g["automatic"] == ("auto" in failover), f"the group has failover: {failover}")

    def found(self, **kw):
        for host in self.hosts:
            host.agent.start()
        self.apply(**kw)
        return self.wait_whole()

    def intent_file(self, **kw):
        """Writes intent(**kw) and its zone, and applies nothing."""
        (self.world.files / "example.com.zone").write_text(ZONE)
        (self.world.files / "cluster.yaml").write_text(self.intent(**kw))
        return self.world.files / "cluster.yaml"

    def adopt(self, *args, name=GROUP, **kw):
        return self.ctl("replication", "adopt", name, "-f", str(self.intent_file(**kw)), *args)

    def wait_guarded(self):
        """In a group that wants guards."""
        self.wait(lambda g: all(m["guarded"] for m in g["members"].values()), "a guard holds every member")

    def ctl(self, *args, node=None):
        """Each node counts failover.after by itself, so the one that is asked for a failover may be a little later than the one
        that has reported the loss. Such a refusal changes nothing, and the command is repeated."""
        def answer():
            ran = (node or self.world.running()[0]).ctl(*args)
            early = args[:2] == ("failover", "run") and ran.code == 5 and re.search("blocked.*not for long enough yet", ran.out + ran.err)
            return not early and ran
        return wait_for(answer, "this node has counted failover.after", every_s=0.1)

    def order(self, *args, node=None):
        """A command of gtmctl that must succeed; returns its output."""
        ran = self.ctl(*args, node=node)
        assert ran.code == 0, ran.out + ran.err
        return ran.out

    def rebuild(self, host, *args, deadline_s=DEADLINE_S, refusal=""):
        """A member that is still catching up can make gtm refuse just after a dry run has passed, so the command itself is repeated."""
        def accepted():
            ran = self.ctl("replication", "rebuild", GROUP, host.name, "--yes", *args)
            assert ran.code == 0 or ran.code == 5 and refusal in " ".join(ran.err.split()), ran.out + ran.err
            sys.stderr.write(ran.err)
            return ran.code == 0
        wait_for(accepted, f"{host} may be rebuilt", deadline_s, every_s=0.3)

    def run(self, kind, *args, node=None):
        """A switchover or failover to its end, DONE; returns the operation."""
        return json.loads(self.order(kind, "run", GROUP, *args, "--yes", "-o", "json", node=node))["item"]

    def run_until_done(self, kind, *args, node=None):
        """On a busy machine a gate may be shut for a moment, or the move be given up before it has changed anything."""
        def done():
            ran = self.ctl(kind, "run", GROUP, *args, "--yes", "-o", "json", node=node)
            sys.stderr.write(ran.out + ran.err if ran.code else "")
            return ran.code == 0 and json.loads(ran.out)["item"]
        return wait_for(done, f"a {kind} is DONE", self.patience_s, every_s=0.5)

    def show(self, node=None):
        """GET /groups/orders, with its members by name; None when the node does not say."""
        try:
            item = (node or self.world.running()[0]).get(f"/groups/{GROUP}", timeout=5).json.get("item")
        except (OSError, http.client.HTTPException):
            return None
        return item and {**item, "members": {m["name"]: m for m in item["members"]}}

    def operations(self, node=None):
        """The newest first."""
        return (node or self.world.running()[0]).get(f"/operations?subject=group/{GROUP}&limit=200").items

    def parked(self):
        """What an operator began stays PARKED until an operator says how it goes on."""
        try:
            reply = self.world.running()[0].get(f"/operations?subject=group/{GROUP}&limit=1", timeout=5)
        except (OSError, http.client.HTTPException):
            return False
        return any(o["state"] == "PARKED" and not o["automatic"] for o in reply.json.get("items", ()))

    def wait(self, good, what, node=None, deadline_s=DEADLINE_S):
        """Until good(show()); returns what was shown."""
        def look():
            for host in self.hosts:
                host.agent.check()
            shown = self.show(node)
            return shown if shown and good(shown) else None
        return wait_for(look, what, deadline_s, every_s=0.1 if short_run() else 0.05)

    def primary(self, but=None, node=None):
        """Waits until there is one, and no operation runs."""
        return self[self.wait(lambda g: g["writer"] and self[g["writer"]] is not but and not g["operation"],
                              f"there is a primary other than {but}", node)["writer"]]

    def standbys(self):
        """Those that may be voters."""
        primary = self.primary()
        return [h for h in self.hosts[:len(REGIONS)] if h is not primary]

    def streams(self, primary):
        return primary.value(STREAMS)

    def wait_whole(self, deadline_s=WHOLE_S):
        """Every standby streams and votes, by the word of every node and of the primary, which is returned."""
        moved = time.monotonic()

        def whole(g):
            nonlocal moved
            if not (g["operation"] and self.parked()):
                moved = time.monotonic()
            assert time.monotonic() - moved < PARKED_S, f"{g['operation']} is PARKED, and nobody resumes it"
            return (g["health"] == "up" and g["settled"] and not g["operation"] and len(g["voters"]) == self.voters and
                    (node is not self.world.running()[-1] or self.streams(self[g["writer"]]) == len(self.hosts) - 1))
        for node in self.world.running():
            shown = self.wait(whole, f"{node.name} says that the group is whole", node, deadline_s)
        return self[shown["writer"]]

    # --- as a client

    def writer(self, by_name=False, region=None, writer_class=Writer, **kw):
        """With all members in its DSN, or asking a node for every connection. region: where it lives, over a WAN."""
        def resolve():
            nodes = [n for n in self.world.running() if region in (None, n.region)]
            return secrets.choice(nodes).answers(WRITER) if nodes else []
        if short_run():
            kw = {"pause_s": 0.05, "retry_s": 0.15, **kw}
        return writer_class(resolve if by_name else [h.address for h in self.hosts],
                            netns=self.wan.names[region] if self.wan and region else None, **kw)

    def wait_same_rows(self):
        """When nobody writes."""
        def same():
            sums = {h.value("SELECT (count(*), sum(hashtext(writer || n)))::text FROM orders") for h in self.hosts}
            return len(sums) == 1 and None not in sums
        wait_for(same, "all members hold the same rows", every_s=0.1)

    # --- regions

    def kill_region(self, region):
        """Databases, agents, gtmd, web server and etcd member; none sees another go."""
        assert len(self.etcd.members) > 1, "this needs group_cluster(loses_regions=True)"
        hosts = [h for h in self.hosts if h.region == region]
        for part in (*self.world.region(region), self.etcd.members[REGIONS.index(region)], *(h.agent for h in hosts)):
            part.signal(signal.SIGKILL if not isinstance(part, Agent) else signal.SIGSTOP)
        for host in hosts:
            host.kill_host()
        self.world.kill_region(region)

    def signal_region(self, region, signum):
        for part in (*self.world.region(region), self.etcd.members[REGIONS.index(region)]):
            part.signal(signum)
        for host in self.hosts:
            if host.region == region:
                host.signal_host(signum)

    def gather_leaders(self):
        """Brings the primary and etcd's leader into the region of gtm's leader; returns the primary."""
        region = self.world.wait_leader().region
        if self.primary().region != region:
            self.run("switchover", "--to", self[region].name)
        member = self.etcd.members[REGIONS.index(region)]
        self.etcd.ctl("move-leader", f"{int(member.status()['header']['member_id']):x}")
        wait_for(lambda: self.etcd.leader() is member, f"etcd's leader is in {region}")
        return self.wait_whole()

    def revive(self):
        """Starts and wakes all that was killed or stopped, and does nothing else."""
        if self.wan:
            self.wan.heal()
        for member in self.etcd.members:
            if member.process is None:
                member.start()
        for part in (*self.etcd.members, *self.world.nodes):
            part.signal(signal.SIGCONT)
        for host in self.hosts:
            host.signal_host(signal.SIGCONT)
        for web in self.world.webs.values():
            web.set("ok")
        for node in self.world.nodes:
            if node.process is None:
                node.spawn_only()
            wait_for(node.up, f"{node.name} is up")
        for host in self.hosts:
            host.start_host()

    def heal(self):
        """Returns the primary of the whole group."""
        self.revive()
        return self.wait_whole()

    def heal_without_data(self, host):
        """Kills the host, deletes its data, and heals. Its last report may still be fresh, so only its server shows that it has a copy."""
        host.kill_host()
        shutil.rmtree(host.data)
        self.revive()
        wait_for(lambda: host.value("SELECT 1"), f"{host} runs again", WHOLE_S, every_s=0.2)
        return self.wait_whole()

    def mend(self):
        """Before a test: what the last one has left PARKED by failing is resumed. If the group does not become whole even so, the
        tests that follow fail at once."""
        def ended(shown):
            if shown["operation"] and self.parked():
                self.ctl("operation", "resume", GROUP, "--yes", "--no-wait")
            return not shown["operation"]
        assert not self.ruined, "the group has not become whole after an earlier test: see that one"
        self.ruined = True
        self.revive()
        self.wait(ended, "the last operation ends", deadline_s=WHOLE_S)
        self.wait_whole()
        self.ruined = False


@contextlib.contextmanager
def gtm_group(nodes=1, spare=False, settings="", failover=AUTO, guards=False, mode="synchronous", more="", **kw):
    """A whole group on a cluster of its own; kw as of group_cluster. gtm_group(guards=True, failover=STRICT) fails over by its guards."""
    with group_cluster(nodes, **kw) as world, Group(world, spare, settings, guards) as group:
        group.found(failover=failover, mode=mode, more=more)
        if guards and (failover == STRICT or mode != "synchronous"):
            group.wait_guarded()
        yield group


__all__ = ["AUTO", "GROUP", "Group", "MANUAL", "PG_PORT", "READER", "STRICT", "WRITER", "Writer", "check_writers", "gtm_group"]
