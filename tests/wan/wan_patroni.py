# SPDX-License-Identifier: Apache-2.0
"""Patroni on the WAN bed, for comparison: strict synchronous mode, with the same TLS, SCRAM and etcd as gtm has."""
import json
import signal

from wan_bed import ALL, NAMES, PATIENCE_S, Bed, address, others
from group_servers import PG_BIN
from harness import wait_for

DEFAULTS = {"ttl": 30, "loop_wait": 10, "retry_timeout": 10}
# The minimums of Patroni's later manuals, and PostgreSQL's timers at least as short as gtm's agent sets them.
FASTEST = {"ttl": 20, "loop_wait": 1, "retry_timeout": 3, "primary_start_timeout": 0,
           "parameters": {"wal_retrieve_retry_interval": "100ms", "wal_receiver_status_interval": "1s", "wal_receiver_timeout": "10s",
                          "wal_sender_timeout": "10s"}}
HBA = ["local all all trust", "local replication all trust", "hostssl all all 10.77.0.0/16 scram-sha-256",
       "hostssl replication all 10.77.0.0/16 scram-sha-256"]
# The haproxy.cfg that comes with Patroni.
HAPROXY = """\
global
    maxconn 100
defaults
    mode tcp
    retries 2
    timeout client 30m
    timeout connect 4s
    timeout server 30m
    timeout check 5s
listen orders
    bind 127.0.0.1:5000
    option httpchk
    http-check expect status 200
    default-server inter 3s fall 3 rise 2 on-marked-down shutdown-sessions
""" + "".join(f"    server {NAMES[r]} {address(r)}:5432 maxconn 100 check port 8008\n" for r in ALL)


class PatroniBed(Bed):
    def found(self):
        for r in ALL:
            self.configure(r)
            self.start_etcd(r)
        # Patroni ends on "not_decided", and takes 3.0 for an etcd with other paths.
        wait_for(lambda: all(self.etcd(r, "/version").get("etcdcluster", "3.0.0") not in ("not_decided", "3.0.0") for r in ALL),
                 "etcd knows its version", PATIENCE_S, every_s=0.5)
        self.start_agent(0)
        wait_for(lambda: "leader with the lock" in (self.dir / "patroni-a.log").read_text(), "Patroni has a leader", PATIENCE_S, every_s=0.5)
        self.make_tables()
        for r in others(0):
            self.start_agent(r)

    def configure(self, region, nosync=False):
        n, at, timers = NAMES[region], address(region), dict(self.setup.patroni)
        parameters = {"wal_keep_size": "1GB", **timers.pop("parameters", {})}
        self.write(f"patroni-{n}.yaml", {
            "scope": "orders", "name": n, "restapi": {"listen": f"{at}:8008", "connect_address": f"{at}:8008"},
            "etcd3": {"hosts": [f"{address(r)}:2379" for r in self.nearest_first(region)], "protocol": "https", "cacert": "ca.pem",
                      "cert": f"db-{n}.pem", "key": f"db-{n}.key"},
            "bootstrap": {"initdb": ["no-sync"], "pg_hba": HBA,
                          "dcs": {**timers, "synchronous_mode": True, "synchronous_mode_strict": True,
                                  "postgresql": {"use_pg_rewind": True, "parameters": parameters}}},
            "postgresql": {"listen": f"{at}:5432", "connect_address": f"{at}:5432", "data_dir": f"{self.dir}/data/{n}/pg", "bin_dir": str(PG_BIN),
                           "use_unix_socket": True, "pgpass": f"{self.dir / n}/pgpass", "basebackup": [{"checkpoint": "fast"}],
                           "authentication": {"superuser": {"username": "postgres", "password": "trial"},
                                              "replication": {"username": "first", "password": "trial"}},
                           "parameters": {"unix_socket_directories": str(self.dir / n), **self.server_settings(region)}},
            "watchdog": {"mode": "off"}, "tags": {"nosync": nosync}})

    def start_agent(self, region):
        self.spawn(region, "patroni", "patroni", f"patroni-{NAMES[region]}.yaml")

    def start_haproxy(self, region):
        self.write(f"{NAMES[region]}/database.cfg", HAPROXY)
        self.spawn(region, "database-proxy", "haproxy", "-db", "-f", f"{NAMES[region]}/database.cfg")

    def start_region(self, region):
        self.start_etcd(region)
        self.start_agent(region)

    def reconnect(self, region):
        """A deposed Patroni 3.0.2 that reaches etcd again goes by its old copy of the keys: it takes the leader's key back, and what its
        successor has acknowledged is lost. So it is restarted, which the gap in writes does not include."""
        deposed = self.pids(region, "patroni")
        self.kill(deposed)
        super().reconnect(region)
        if deposed:
            self.start_agent(region)

    def agrees(self, primary):
        """Patroni promotes only a standby that it has recorded in etcd, which happens a few seconds after PostgreSQL has chosen it."""
        return "sync" in self.standbys(primary).values() and self.rest(primary, "/cluster").count("sync_standby") == 1

    def tag(self, region, nosync):
        self.configure(region, nosync)
        self.signal(self.pids(region, "patroni"), signal.SIGHUP)

    def prepare_switch(self, source, target):
        """Only the synchronous standby may take over, so the third member is kept from that role until the target has it."""
        third = next(r for r in others(source) if r != target)

        def ready():
            return self.standbys(source).get(NAMES[target]) == "sync" and self.agrees(source)
        if not ready():
            self.tag(third, True)
            wait_for(ready, "the target is the synchronous standby", PATIENCE_S, every_s=0.5)
            self.tag(third, False)

    def rest(self, region, path, *args):
        return self.run(region, "curl", "-s", "-m", PATIENCE_S, f"http://{address(region)}:8008{path}", *args, check=False).stdout

    def switch(self, source, target):
        def accepted():
            said = self.rest(source, "/switchover", "-d", json.dumps({"leader": NAMES[source], "candidate": NAMES[target]}))
            return "Successfully" in said or "status unknown" in said  # then it has stopped waiting, and the clients will tell
        wait_for(accepted, "Patroni accepts the switchover", PATIENCE_S, every_s=1)
