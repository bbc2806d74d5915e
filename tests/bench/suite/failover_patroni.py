# SPDX-License-Identifier: Apache-2.0
"""Patroni over the servers and the etcd of the end-to-end tests, with the verbs of failover_gtm.World."""
import base64
import contextlib
import http.client
import json
import signal
import subprocess

from cluster_harness import CLIENT_PORT, REGIONS, Etcd, Loopback, OverWan
from group_harness import WHOLE_S
from group_servers import AS_OWNER, ENV, HBA, PG_BIN, Server, give, signal_family
from harness import address, wait_for

REST_PORT = 8008


def call(host, port, path, body=None):
    with contextlib.closing(http.client.HTTPConnection(host, port, timeout=WHOLE_S)) as con:
        con.request("POST" if body else "GET", path, body and json.dumps(body))
        reply = con.getresponse()
        return reply.status, reply.read().decode()


class Host(Server):
    def __init__(self, name, region, at, **kw):
        super().__init__(at, **kw)
        self.name, self.region, self.patroni = name, region, None

    def configure(self, etcd, tuning):
        rest, listen, spare = f"{self.address}:{REST_PORT}", f"{self.address}:{self.port}", self.name == "pg-spare"
        # Patroni overrides the first two with defaults of its own; the third is what gtm's agent sets.
        parameters = {name: self.value(f"SHOW {name}") for name in ("max_connections", "wal_keep_size")}
        parameters["recovery_init_sync_method"] = "syncfs"
        (self.data / "pg_hba.conf").write_text(HBA + "host postgres tester all trust\nlocal replication copier trust\n")
        (self.dir / "patroni.yml").write_text(json.dumps({
            "scope": "orders", "name": self.name, "restapi": {"listen": rest, "connect_address": rest},
            # Its own region's member, as gtm's agents begin with: else it draws one, and may wait for the one that is lost.
            "etcd3": {"hosts": [f"{etcd.members[REGIONS.index(self.region)].address}:{CLIENT_PORT}"], "use_proxies": True},
            "bootstrap": {"dcs": {**tuning, "synchronous_mode": True, "synchronous_mode_strict": True,
                                  "postgresql": {"use_pg_rewind": True, "parameters": parameters}}},
            "postgresql": {"listen": listen, "connect_address": listen, "data_dir": str(self.data), "bin_dir": str(PG_BIN),
                           "pgpass": str(self.dir / "pgpass"), "use_unix_socket": True,
                           "parameters": {"unix_socket_directories": str(self.dir)},
                           "authentication": {"superuser": {"username": "tester"}, "replication": {"username": "copier"}}},
            "watchdog": {"mode": "off"}, "tags": {"nosync": spare, "nofailover": spare}}))
        give(self.dir / "patroni.yml")

    def start_host(self):
        if self.patroni is None:
            with open(self.log, "ab") as log:
                self.patroni = subprocess.Popen([*self.prefix, *AS_OWNER, "patroni", "patroni.yml"], cwd=self.dir,
                                                env={k: v for k, v in ENV.items() if not k.startswith("PATRONI")},
                                                stdin=subprocess.DEVNULL, stdout=log, stderr=log)

    def kill_host(self):
        if self.patroni is not None and self.patroni.poll() is None:
            self.patroni.send_signal(signal.SIGSTOP)
            self.kill()
            signal_family(self.patroni.pid, signal.SIGKILL)
            self.patroni.wait()
        self.patroni = None


class World:
    def __init__(self, stack, wan, spare, settings, tuning):
        place = OverWan(wan) if wan else Loopback()
        self.wan, self.hosts, self.period_s = wan, [], tuning["loop_wait"]
        self.etcd = stack.enter_context(Etcd(place=place))
        for i, (name, region) in enumerate([("pg-" + r[:2], r) for r in REGIONS] + [("pg-spare", REGIONS[-1])] * spare):
            host = Host(name, region, wan.address(region, 15 + i) if wan else address(31 + i), prefix=place.prefix(region), settings=settings)
            stack.callback(host.close)
            stack.callback(host.kill_host)
            self.hosts.append(host)
            host.create(self.hosts[0] if i else None).start().configure(self.etcd, tuning)
        for host in self.hosts[1:]:
            host.stop()
        self.hosts[0].sql("SELECT pg_reload_conf()")
        # Patroni ends on "not_decided", and takes 3.0 for an etcd with other paths.
        wait_for(lambda: all(json.loads(call(m.address, CLIENT_PORT, "/version")[1])["etcdcluster"] not in ("not_decided", "3.0.0")
                             for m in self.etcd.members), "etcd knows its version", every_s=0.2)
        self.hosts[0].start_host()
        wait_for(lambda: self.key("config"), "Patroni has taken the primary over", WHOLE_S, every_s=0.2)
        self.revive()

    def key(self, name):
        with contextlib.suppress(OSError, KeyError):
            found = self.etcd.members[0].post("/v3/kv/range", {"key": base64.b64encode(f"/service/orders/{name}".encode()).decode()})
            return json.loads(base64.b64decode(found["kvs"][0]["value"]))
        return {}

    def wait_whole(self):
        def whole():
            sync = self.key("sync")
            primary = next((h for h in self.hosts if h.name == sync.get("leader")), None)
            if not primary or not sync.get("sync_standby") or any(self.key("members/" + h.name).get("state") != "running" for h in self.hosts):
                return None
            return primary.value("SELECT count(*) = %s AND bool_or(sync_state = 'sync' AND application_name = %s) FROM pg_stat_replication "
                                 "WHERE state = 'streaming'", len(self.hosts) - 1, sync["sync_standby"]) and primary
        return wait_for(whole, "Patroni's cluster is whole", WHOLE_S, every_s=0.5)

    def gather_leaders(self):
        primary = self.wait_whole()
        member = self.etcd.members[REGIONS.index(primary.region)]
        self.etcd.ctl("move-leader", f"{int(member.status()['header']['member_id']):x}")
        wait_for(lambda: self.etcd.leader() is member, f"etcd's leader is in {primary.region}")
        return primary

    def switchover(self, old):
        status, text = call(old.address, REST_PORT, "/switchover", {"leader": old.name, "candidate": self.key("sync")["sync_standby"]})
        assert status == 200 or "status unknown" in text, text  # it has stopped waiting; the client will tell

    def kill_region(self, old):
        self.etcd.members[REGIONS.index(old.region)].kill()
        old.kill_host()

    def revive(self):
        if self.wan:
            self.wan.heal()
        for member in self.etcd.members:
            if member.process is None:
                member.start()
        for host in self.hosts:
            host.start_host()

    def named_writers(self, region):  # pylint: disable=unused-argument
        return []

    def steps(self, region, since):  # pylint: disable=unused-argument
        return {}

    def logs(self):
        return [h.log for h in self.hosts]
