# SPDX-License-Identifier: Apache-2.0
"""A group of real Redis servers on a cluster of cluster_harness.py, as group_harness.py has one of PostgreSQL."""
import contextlib
import json
import os
import re
import secrets
import shutil
import signal
import socket
import subprocess
import threading
import time

from cluster_harness import REGIONS
from drill_world import NEVER
from group_harness import AUTO, GROUP, NAMES, WHOLE_S, Agent, Group, group_cluster, short_run
from group_servers import AS_OWNER, ENV, give, owned_folder
from harness import DEADLINE_S, address, cluster, wait_for

SERVER = os.environ.get("GTM_REDIS_SERVER", "redis-server")
PORT = 16379
PASSWORD = "of-its-owner"
APPENDS = "appendonly yes\nappendfsync always\n"
PROMISE = "    on_store_loss: promise\n    targets: {rpo: 2m}\n"
BEFORE = {str(n) for n in range(500)}
NOT_OF_REDIS = re.compile(r"timeline|\bWAL\b|checkpoint|postgres|pg_|standby\.signal", re.IGNORECASE)


class Refused(Exception):
    """An error that Redis answers."""


class Client:
    def __init__(self, at, port=PORT, password=PASSWORD, timeout_s=DEADLINE_S):
        self.socket = socket.create_connection((at, port), timeout_s)
        self.file = self.socket.makefile("rb")
        if password:
            try:
                self("AUTH", password)
            except (OSError, Refused):
                self.close()
                raise

    def __call__(self, *words):
        parts = [str(word).encode() for word in words]
        self.socket.sendall(b"*%d\r\n" % len(parts) + b"".join(b"$%d\r\n%s\r\n" % (len(p), p) for p in parts))
        return self.read()

    def read(self):
        line = self.file.readline()
        if not line.endswith(b"\r\n"):
            raise ConnectionResetError("the session has ended")
        kind, text = line[:1], line[1:-2].decode()
        if kind == b"-":
            raise Refused(text)
        if kind == b"$":
            return None if text == "-1" else self.file.read(int(text) + 2)[:-2].decode()
        if kind == b"*":
            return [self.read() for _ in range(int(text))]
        return int(text) if kind == b":" else text

    def close(self):
        self.file.close()
        self.socket.close()


class Server:
    """Set up as its owner would before gtm is known: with a password, and nothing on disk but by SAVE."""

    def __init__(self, at, port=PORT, prefix=()):
        self.address, self.port, self.prefix, self.process = at, port, prefix, None
        self.dir = owned_folder()
        self.data, self.log, self.config = self.dir / "data", self.dir / "redis.log", self.dir / "redis.conf"
        self.data.mkdir()
        give(self.data)

    def create(self, source=None, more=""):
        """Without data, and without a trace of gtm."""
        self.wipe()
        self.config.write_text(
            f'bind {self.address}\nport {self.port}\ndir {self.data}\nsave ""\nrepl-diskless-sync-delay 0\n'
            f'requirepass "{PASSWORD}"\nmasterauth "{PASSWORD}"\n' + (f"replicaof {source.address} {source.port}\n" if source else "") + more)
        give(self.config)
        return self

    def wipe(self):
        for path in self.data.iterdir():
            (shutil.rmtree if path.is_dir() else type(path).unlink)(path)

    def start(self, *args):
        """Unless it runs."""
        if self.process is None or self.process.poll() is not None:
            with open(self.log, "ab") as log:
                self.process = subprocess.Popen([*self.prefix, *AS_OWNER, SERVER, str(self.config), *args], env=ENV, cwd="/",
                                                stdin=subprocess.DEVNULL, stdout=log, stderr=log)
            wait_for(lambda: self.info() or self.process.poll() is not None, f"Redis on {self.address} answers", every_s=0.02)
            assert self.process.poll() is None, self.log.read_text(errors="replace")[-2000:]
        return self

    def ask(self, *words):
        """Its agent ends all sessions of a former master."""
        with contextlib.suppress(ConnectionResetError, BrokenPipeError):
            return self.ask_once(*words)
        return self.ask_once(*words)

    def ask_once(self, *words):
        with contextlib.closing(Client(self.address, self.port)) as client:
            return client(*words)

    def info(self):
        """Empty if it does not say."""
        try:
            return dict(line.split(":", 1) for line in self.ask("INFO").splitlines() if ":" in line)
        except (OSError, Refused):
            return {}

    def members(self, key):
        """Of a set; None if it does not say."""
        try:
            return set(self.ask("SMEMBERS", key))
        except (OSError, Refused):
            return None

    def pid(self):
        return self.process and self.process.pid

    def signal(self, signum):
        if self.process is not None:
            self.process.send_signal(signum)

    def kill(self):
        if self.process is not None:
            self.process.kill()
            self.process.wait()

    def close(self):
        self.kill()
        shutil.rmtree(self.dir, ignore_errors=True)


class Sentinel(Server):
    def watch(self, master, quorum=1, down_after_ms=3600000):
        self.config.write_text(
            f'bind {self.address}\nport {self.port}\ndir {self.data}\nrequirepass "{PASSWORD}"\nsentinel announce-ip {self.address}\n'
            f'sentinel monitor it {master.address} {master.port} {quorum}\nsentinel auth-pass it "{PASSWORD}"\n'
            f"sentinel down-after-milliseconds it {down_after_ms}\nsentinel failover-timeout it 5000\n")
        give(self.config)
        return self.start("--sentinel")


class Host(Server):
    env, guard = {}, None

    def __init__(self, name, region, at, urls, secret, prefix):
        super().__init__(at, prefix=prefix)
        self.name, self.region = name, region
        self.agent = Agent(self, urls, secret)
        self.agent.config.write_text(self.agent.config.read_text().replace(f"guard: {self.dir}/guard/socket", "driver: redis, config: redis.conf"))

    def __repr__(self):
        return self.name

    def signal_host(self, signum):
        self.agent.signal(signum)
        self.signal(signum)

    def kill_host(self):
        self.agent.signal(signal.SIGSTOP)
        self.kill()
        self.agent.kill()

    def start_host(self):
        self.start()
        self.agent.start()


class Writer(threading.Thread):
    """Adds numbers to a set, one after the other, on whichever of find() takes them. A context."""

    def __init__(self, find, pause_s=0.005, timeout_s=1.0, port=PORT, stays=lambda at: True):
        super().__init__(daemon=True)
        self.port, self.stays = port, stays
        self.find, self.pause_s, self.timeout_s, self.key = find, pause_s, timeout_s, f"written-{secrets.token_hex(4)}"
        self.acks, self.ending = [], False  # (number, when, by whom)
        self.unanswered = set()  # sent, and no word came

    def run(self):
        number = 0
        while not self.ending:
            for at in self.find():
                with contextlib.suppress(OSError, Refused), contextlib.closing(Client(at, self.port, timeout_s=self.timeout_s)) as client:
                    while not self.ending and self.stays(at):
                        number += 1
                        self.add(client, number)
                        self.acks.append((number, time.monotonic(), at))
                        time.sleep(self.pause_s)
            time.sleep(0.05 if short_run() else self.pause_s)

    def add(self, client, number):
        try:
            client("SADD", self.key, number)
        except OSError:
            self.unanswered.add(number)
            raise

    def wait(self, at=None):
        """For a further write, acknowledged by that address."""
        count = len(self.acks)
        wait_for(lambda: len(self.acks) > count and at in (None, self.acks[-1][2]), f"{at or 'somebody'} acknowledges a write")

    def lost(self, master):
        held = master.members(self.key)
        return [number for number, _, _ in self.acks if str(number) not in held]

    def perhaps_lost(self, master):
        return {str(number) for number in self.unanswered} - master.members(self.key)

    def __enter__(self):
        self.start()
        return self

    def __exit__(self, *exc):
        self.ending = True
        self.join()


class RedisGroup(Group):
    """r-us, the master, and r-eu, which its agent reaches by a unix socket, replicate already; r-ap is new and empty."""
    foreign_words = NOT_OF_REDIS
    run = Group.run_until_done

    def __init__(self, world, settings=""):  # pylint: disable=super-init-not-called
        self.settings = settings
        self.world, self.etcd, self.hosts, self.ruined = world, world.etcd, [], False
        self.wan = getattr(world.place, "wan", None)
        self.stack = contextlib.ExitStack()
        secret, urls = secrets.token_hex(32) + "\n", world.etcd.urls
        for i, region in enumerate(REGIONS):
            at = self.wan.address(region, 15) if self.wan else address(31 + i)
            self.hosts.append(Host("r-" + region[:2], region, at, urls[i:] + urls[:i], secret, world.place.prefix(region)))
            self.stack.callback(self.hosts[i].close)
            self.stack.callback(self.hosts[i].agent.stop)

    def __enter__(self):
        with self.stack:
            first, second, third = self.hosts
            first.create(more=self.settings).start().ask("SADD", "before", *range(500))
            second.create(first, f"unixsocket {second.dir}/socket\nreplica-serve-stale-data no\n{self.settings}").start()
            third.create(more=self.settings).start()
            wait_for(lambda: second.members("before"), "the replica has its copy")
            for host in self.hosts:
                host.agent.start()
            self.stack = self.stack.pop_all()
        return self

    def intent(self, failover=AUTO, more=PROMISE, mode="asynchronous"):
        members = "".join(f"      - {{name: {h.name}, region: {h.region}, addresses: [{h.address}], dsn: \"redis://{h.address}:{h.port}\"}}\n"
                          for h in self.hosts)
        text = cluster(addresses=[self.world.place.web(r) for r in REGIONS], extra=(
            f"{NAMES}groups:\n  - name: {GROUP}\n    driver: redis\n    mode: {mode}\n    failover: {failover}\n    members:\n{members}{more}"))
        return text.replace("interval: 200ms", "interval: 5s, timeout: 4s")

    def wait_whole(self, deadline_s=WHOLE_S):
        """Returns the master, on which all replicas hang."""
        def whole(shown):
            if shown["health"] != "up" or shown["operation"]:
                return False
            # A new master has not yet told how far its replicas are: lost now, it would wait for an operator.
            gates = self.world.running()[0].get(f"/groups/{GROUP}/why").json.get("item", {}).get("gates", ())
            if "rpo:" in self.intent() and not any(g["name"] == "seal" and g["state"] != "blocked" for g in gates):
                return False
            checks = self.world.running()[0].get(f"/groups/{GROUP}/preflight").json.get("item", {}).get("proofs", ())
            return self[shown["writer"]].info().get("connected_slaves") == "2" and any(c["name"] == "tether" and c["verdict"] == "ok" for c in checks)
        for node in self.world.running():
            shown = self.wait(whole, f"{node.name} says that the group is whole", node, deadline_s)
        return self[shown["writer"]]

    def writer(self, **kw):  # pylint: disable=arguments-differ
        return Writer(lambda: [h.address for h in self.hosts], **kw)

    def wait_same(self, key):
        """When nobody writes."""
        master = self.primary()
        wait_for(lambda: all(h.members(key) == master.members(key) for h in self.hosts), f"all members hold the same {key}", every_s=0.05)


@contextlib.contextmanager
def redis_group(place=None, settings=""):
    """Its agents run; it is not in the intent yet."""
    with group_cluster(place=place) as world, RedisGroup(world, settings) as group:
        yield group


@contextlib.contextmanager
def drills(group, level, failover=AUTO, terms=PROMISE, subject=None):
    """Yields the node that runs them; the master is in the one region that has users."""
    drill = {"name": "weekly", "level": level, "with": subject or {"region": group.hosts[0].region}, "schedule": NEVER, "target": "60s",
             **({} if subject else {"duration": "1s"})}
    if group.primary() is not group.hosts[0]:
        group.run("switchover", "--to", group.hosts[0].name)
        group.wait_whole()
    group.world.apply(re.sub(r"ttl: \d+s", "ttl: 1s", group.intent(failover, f"{terms}drills: [{json.dumps(drill)}]\n")))
    try:
        yield group.world.nodes[-1]
    finally:
        group.world.apply(group.intent(), args=["--allow-mass-delete"])
