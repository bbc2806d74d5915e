# SPDX-License-Identifier: Apache-2.0
"""A group of real Patroni clusters on a cluster of cluster_harness.py, as group_harness.py has one of PostgreSQL."""
import base64
import contextlib
import http.client
import json
import shutil
import signal
import subprocess
import sys

from cluster_harness import CLIENT_PORT, REGIONS
from group_harness import GROUP, MANUAL, NAMES, WHOLE_S, Agent, Group, group_cluster
from group_servers import AS_OWNER, ENV, PG_BIN, PG_PORT, Server, give, owned_folder, signal_family
from harness import address, cluster, wait_for

REST_PORT = 18008
API_USER, API_PASSWORD, PASSWORD = "operator", "of-the-api", "of its 'superuser'"
HBA = """\
local all tester trust
local replication copier trust
host postgres tester all scram-sha-256
host postgres app all trust
host replication copier all trust
"""
# Patroni's own times: what the driver does must not wait for its loop.
CONFIG = {"ttl": 30, "loop_wait": 10, "retry_timeout": 10,
          "postgresql": {"use_pg_rewind": True, "parameters": {"max_connections": 40, "wal_keep_size": "64MB", "wal_level": "logical"}}}


class Node(Server):
    """A server and its Patroni."""

    def __init__(self, name, at):
        super().__init__(at)
        self.name, self.patroni = name, None

    def begin(self, foreign=False):
        """As a primary, without Patroni."""
        self.create(foreign=foreign)
        (self.data / "pg_hba.conf").write_text(HBA)
        with open(self.data / "postgresql.conf", "a") as file:
            file.write("wal_level = logical\n")
        self.start().sql("ALTER ROLE tester PASSWORD %s", PASSWORD)

    def configure(self, scope, etcd, **more):
        rest, listen = f"{self.address}:{REST_PORT}", f"{self.address}:{self.port}"
        (self.dir / "patroni.yml").write_text(json.dumps({
            "scope": scope, "name": self.name, "etcd3": {"hosts": [f"{etcd.address}:{CLIENT_PORT}"], "use_proxies": True},
            "restapi": {"listen": rest, "connect_address": rest, "authentication": {"username": API_USER, "password": API_PASSWORD}},
            "postgresql": {"listen": listen, "connect_address": listen, "data_dir": str(self.data), "bin_dir": str(PG_BIN),
                           "pgpass": str(self.dir / "pgpass"), "use_unix_socket": True, "use_unix_socket_repl": True,
                           "parameters": {"unix_socket_directories": str(self.dir)},
                           "authentication": {"superuser": {"username": "tester", "password": PASSWORD}, "replication": {"username": "copier"}}},
            "watchdog": {"mode": "off"}, **more}))
        give(self.dir / "patroni.yml")

    def start_patroni(self):
        """Unless it runs. Whatever names no host or port ends at a socket in its own folder, where there is none."""
        if self.patroni is None:
            env = {k: v for k, v in ENV.items() if not k.startswith("PATRONI")} | {"PGHOST": str(self.dir / "nobody"), "PGPORT": str(self.port)}
            if not self.pid():  # the locks of a killed server count until process 1 has reaped it
                for lock in (self.data / "postmaster.pid", *self.dir.glob(".s.PGSQL.*.lock")):
                    lock.unlink(missing_ok=True)
            with open(self.log, "ab") as log:
                self.patroni = subprocess.Popen([*AS_OWNER, "patroni", "patroni.yml"], cwd=self.dir, env=env,
                                                stdin=subprocess.DEVNULL, stdout=log, stderr=log)

    def kill_patroni(self, server=True):
        if self.patroni is not None:
            self.patroni.send_signal(signal.SIGSTOP)
            if server:
                self.kill()
                signal_family(self.patroni.pid, signal.SIGKILL)
            self.patroni.kill()
            self.patroni.wait()
        self.patroni = None

    def freeze(self):
        """As a host that is gone: nothing answers, and nothing is refused."""
        signal_family(self.patroni.pid, signal.SIGSTOP)
        self.signal(signal.SIGSTOP)

    def rest(self, method, path, body=None):
        """None: it does not answer."""
        login = base64.b64encode(f"{API_USER}:{API_PASSWORD}".encode()).decode()
        with contextlib.suppress(OSError, http.client.HTTPException), \
                contextlib.closing(http.client.HTTPConnection(self.address, REST_PORT, timeout=WHOLE_S)) as con:
            con.request(method, path, body and json.dumps(body), {"Authorization": f"Basic {login}"})
            reply = con.getresponse()
            text = reply.read().decode()
            return json.loads(text) if text.startswith("{") else {"status": reply.status, "text": text}
        return None

    def close(self):
        self.kill_patroni()
        super().close()


class Site:
    """A member: a Patroni cluster, and an agent with a folder of its own. With two nodes its address is an HAProxy's, which is 3 s late."""
    env, guard, prefix, port = {}, None, (), PG_PORT

    def __init__(self, region, first, nodes, urls):
        self.name, self.region, self.proxy = "pt-" + region[:2], region, None
        self.nodes = [Node(f"{self.name}-{i}", address(first + i)) for i in range(nodes)]
        self.address = address(first + nodes) if nodes > 1 else self.nodes[0].address
        self.dir = self.data = owned_folder()
        self.log = self.nodes[0].log
        self.agent = Agent(self, urls, "")
        self.agent.config.write_text(
            f"node: {{name: db-{self.name}, region: {region}}}\nroles: [agent]\ndata_dir: {self.agent.state}\n"
            f"etcd: {{endpoints: {json.dumps(urls)}}}\n"
            f"agent:\n  members:\n    - group: {GROUP}\n      member: {self.name}\n      driver: patroni\n"
            f"      api: {json.dumps([f'http://{n.address}:{REST_PORT}' for n in self.nodes[::-1]])}\n"
            f"      api_user: {API_USER}\n      api_password: {{file: api.password}}\n      user: tester\n      password: {{file: password}}\n")
        self.set_secret("api.password", API_PASSWORD)
        self.set_secret("password", PASSWORD)

    def __repr__(self):
        return self.name

    def set_secret(self, name, text):
        (self.dir / name).write_text(text + "\n")
        give(self.dir / name).chmod(0o600)

    def start_proxy(self):
        if len(self.nodes) > 1:
            (self.dir / "haproxy.cfg").write_text(
                "global\n  maxconn 200\n  nbthread 1\ndefaults\n  mode tcp\n  timeout connect 5s\n"
                "  timeout client 1h\n  timeout server 1h\n  timeout check 5s\n"
                f"listen leader\n  bind {self.address}:{self.port}\n  option httpchk GET /leader\n" +
                "".join(f"  server {n.name} {n.address}:{n.port} check port {REST_PORT} inter 300ms rise 10 fall 1 on-marked-down shutdown-sessions\n"
                        for n in self.nodes))
            with open(self.dir / "haproxy.log", "ab") as log:
                self.proxy = subprocess.Popen(["haproxy", "-db", "-f", str(self.dir / "haproxy.cfg")],
                                              stdin=subprocess.DEVNULL, stdout=log, stderr=log)

    def rest(self, *args):
        return next(filter(None, (n.rest(*args) for n in self.nodes)), {})

    def leader(self):
        names = [m["name"] for m in self.rest("GET", "/cluster").get("members", ()) if m["role"].endswith("leader")]
        return next((n for n in self.nodes if n.name in names), None)

    def config(self):
        self.leader()
        return self.rest("GET", "/config")

    def patch(self, **keys):
        assert "ttl" in (self.leader() or self).rest("PATCH", "/config", keys)

    def sql(self, *args):
        return wait_for(self.leader, f"{self} has a leader", every_s=0.2).sql(*args)

    def value(self, *args):
        leader = self.nodes[0] if len(self.nodes) == 1 else self.leader()
        return leader and leader.value(*args)

    def streams_from(self, site):
        return self.value("SELECT sender_host FROM pg_stat_wal_receiver WHERE status = 'streaming'") == site.address

    def kill_cluster(self):
        for node in self.nodes:
            node.kill_patroni()

    def start_cluster(self):
        for node in self.nodes:
            node.start_patroni()

    def close(self):
        if self.proxy:
            self.proxy.kill()
            self.proxy.wait()
        for node in self.nodes:
            node.close()
        shutil.rmtree(self.dir, ignore_errors=True)


class PatroniGroup(Group):
    """pt-us, the primary cluster, and a standby cluster in each further region; nodes: how many each has. Their store is the last
    member of gtm's etcd."""
    patience_s = WHOLE_S
    run = Group.run_until_done

    def __init__(self, world, nodes):  # pylint: disable=super-init-not-called
        self.world, self.etcd, self.hosts, self.ruined, self.wan = world, world.etcd, [], False, None
        self.stack = contextlib.ExitStack()
        for i, count in enumerate(nodes):
            self.hosts.append(Site(REGIONS[i], 31 + 4 * i, count, world.etcd.urls[i:] + world.etcd.urls[:i]))
            self.stack.callback(self.hosts[i].close)
            self.stack.callback(self.hosts[i].agent.stop)

    def put(self, site, key, value):
        self.etcd.members[-1].post("/v3/kv/put", {name: base64.b64encode(text.encode()).decode()
                                                  for name, text in (("key", f"/service/{site.name}/{key}"), ("value", value))})

    def __enter__(self):
        """Patroni takes over folders that are there, which is much quicker than its bootstrap."""
        with self.stack:
            first, store = self.hosts[0].nodes[0], self.etcd.members[-1]
            first.begin()
            system_id = first.value("SELECT system_identifier::text FROM pg_control_system()")
            for site in self.hosts:
                config = dict(CONFIG)
                if site is not self.hosts[0]:
                    config["standby_cluster"] = {"host": self.hosts[0].address, "port": PG_PORT, "create_replica_methods": ["basebackup"]}
                self.put(site, "config", json.dumps(config))
                self.put(site, "initialize", system_id)
                for node in site.nodes:
                    if node is not first:
                        node.create(first).start()  # Patroni would take a fresh copy for a primary that has crashed
                    node.configure(site.name, store)
                site.start_proxy()
            # Patroni ends on "not_decided", and takes 3.0 for an etcd with other paths.
            wait_for(lambda: version_of(store) not in ("not_decided", "3.0.0"), "etcd knows its version", every_s=0.1)
            try:
                for site in self.hosts:
                    site.nodes[0].start_patroni()
                for site in self.hosts:
                    wait_for(lambda s=site: s.leader() or s.nodes[0].rest("PATCH", "/config", {"nothing": None}) and None,
                             f"{site} has a leader", WHOLE_S, every_s=0.2)
                    site.start_cluster()
            except AssertionError:
                self.tell()
                raise
            for site in self.hosts:
                site.agent.start()
            self.stack = self.stack.pop_all()
        return self

    def tell(self):
        for node in (n for site in self.hosts for n in site.nodes[1:] if n.log.exists()):
            sys.stderr.write(f"--- {node.name}\n{node.log.read_text(errors='replace')[-4000:]}\n")
        super().tell()

    def intent(self, failover=MANUAL, more="", mode="asynchronous"):
        members = "".join(f"      - {{name: {s.name}, region: {s.region}, addresses: [{s.address}], dsn: \"port={s.port}\"}}\n" for s in self.hosts)
        text = cluster(addresses=[self.world.place.web(r) for r in REGIONS], extra=(
            f"{NAMES}groups:\n  - name: {GROUP}\n    driver: patroni\n    mode: {mode}\n    failover: {failover}\n    members:\n{members}{more}"))
        return text.replace("interval: 200ms", "interval: 5s, timeout: 4s")

    def found(self, **kw):
        """Returns what the adoption said."""
        def adopted():
            ran = self.adopt("--yes", **kw)
            sys.stderr.write(ran.out + ran.err if ran.code else "")
            return ran.code == 0 and ran.out
        said = wait_for(adopted, "the group is adopted", WHOLE_S, every_s=0.3)
        self.wait_whole()
        return said

    def wait_whole(self, deadline_s=WHOLE_S):
        """Returns the primary cluster, from which all others stream."""
        def whole(g):
            return (g["health"] == "up" and not g["operation"] and not any(m["trouble"] for m in g["members"].values()) and
                    all(s.streams_from(self[g["writer"]]) for s in self.hosts if s.name != g["writer"]))
        return self[self.wait(whole, "the group is whole", deadline_s=deadline_s)["writer"]]

    def other(self):
        primary = self.primary()
        return next(s for s in self.hosts if s is not primary)


def version_of(member):
    with contextlib.closing(http.client.HTTPConnection(member.address, CLIENT_PORT, timeout=WHOLE_S)) as con:
        con.request("GET", "/version")
        return json.load(con.getresponse())["etcdcluster"]


@contextlib.contextmanager
def patroni_group(nodes=(1, 1)):
    """Its agents run; it is not in the intent yet."""
    with group_cluster() as world, PatroniGroup(world, nodes) as group:
        world.apply()
        yield group


def move(group, writer, target):
    done = group.run("switchover", "--to", target.name)
    writer.wait(target.address)
    assert group.wait_whole() is target
    return done
