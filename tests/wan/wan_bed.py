# SPDX-License-Identifier: Apache-2.0
"""Three regions a, b and c (0, 1 and 2) that are far apart, each with an etcd member, a PostgreSQL server and clients.

wan_gtm.py and wan_patroni.py add what manages the servers. A bed is a context, and a process has one at a time. Whatever does
not happen in time raises AssertionError. README.md has the method.
"""
import contextlib
import dataclasses
import functools
import glob
import http.client
import json
import os
import pathlib
import shutil
import signal
import ssl
import subprocess
import sys
import tempfile
import threading
import time

import psycopg2

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "e2e" / "harness"))

from group_servers import AS_OWNER, PG_BIN, give  # noqa: E402
from harness import BUILD, ROOT, wait_for  # noqa: E402
from netns_harness import FAR_MS, MBIT, Wan, etcd_timers  # noqa: E402
from wan_history import History  # noqa: E402

NAMES, ALL = "abc", (0, 1, 2)
PATIENCE_S = 120
SEGMENT = 16 << 20
PGBENCH_CLIENTS = 8
ETCD_FLAGS = "--pre-vote --auto-compaction-mode=periodic --auto-compaction-retention=10m --log-level=error"  # as in start/first-cluster.md
# An agent may hold replication connections of its own. These report no replay position, and so are not taken for standbys.
STANDBYS = ("SELECT DISTINCT ON (client_addr) application_name, sync_state FROM pg_stat_replication WHERE state = 'streaming' AND "
            "CASE WHEN NOT pg_is_in_recovery() THEN pg_current_wal_lsn() - replay_lsn < 2e6 END ORDER BY client_addr")
UNBOUND = """\
server:
  chroot: ""
  username: ""
  pidfile: ""
  use-syslog: no
  do-ip6: no
  module-config: iterator
{zone}
remote-control:
  control-enable: no
"""


@dataclasses.dataclass
class Setup:
    round_trips_ms: tuple = FAR_MS  # a-b, a-c, b-c
    loss_percent: float = 0.0
    mbit: int = MBIT
    rate: int = 100       # of pgbench, in transactions a second; 0 for no pgbench
    scale: int = 5        # of pgbench's tables, 15 MB each
    disk: bool = False    # otherwise the data is in memory, since three regions do not share one disk
    etcd_flags: str = ""  # beyond the manual's
    move_leader: bool = False  # the nodes' etcd.move_leader
    logs: str = ""        # a folder that gets the logs at the end
    bins: tuple = (str(BUILD / "bin"),)  # the folder of gtmd and gtmctl, or one for each region
    group: dict = dataclasses.field(default_factory=dict)     # more keys of the group
    failover: dict = dataclasses.field(default_factory=dict)  # more keys of its failover
    pool: dict = dataclasses.field(default_factory=dict)      # more keys of the web servers' pools
    member_regions: str = NAMES  # in which region gtm is told that the member of a, b and c is
    log_voter: bool = False   # the member in c holds only the WAL
    guards: bool = False
    pooler: bool = False  # pgbouncer in region c
    patroni: dict = dataclasses.field(default_factory=dict)   # its timers


def address(region):
    return f"10.77.{region + 1}.1"


def others(region):
    return [r for r in ALL if r != region]


def descendants(pid):
    found = [pid]
    for parent in found:
        for children in glob.glob(f"/proc/{parent}/task/*/children"):  # pathlib's glob fails when the process ends meanwhile
            with contextlib.suppress(OSError):
                found += map(int, pathlib.Path(children).read_text().split())
    return found[1:]


class Bed:
    """A subclass has found(), start_region(region), agrees(primary) and switch(source, target)."""
    sites = ALL              # of the network
    clients = ("local", "reader")
    no_database = ()         # regions whose member has none
    held_lsn = "replay_lsn"  # how far a standby is, by pg_stat_replication

    def __init__(self, setup):
        self.setup, self.history, self.stack = setup, History(), contextlib.ExitStack()
        self.wan = self.dir = self.init = self.etcd_ids = None

    def __enter__(self):
        with self.stack:
            self.wan = self.stack.enter_context(Wan(self.sites))
            with contextlib.suppress(PermissionError):  # a wire waits for no processor; where it must, late_ms() tells
                os.sched_setscheduler(self.wan.link.pid, os.SCHED_FIFO, os.sched_param(1))
            self.dir = give(pathlib.Path(tempfile.mkdtemp(prefix="gtm-wan-", dir="/var/tmp")))
            self.stack.callback(self.remove_folder)
            self.start_init()
            self.make_certificates()
            self.spread()
            self.found()
            self.wait_whole()
            self.start_clients()
            self.stack = self.stack.pop_all()
        return self

    def __exit__(self, *exc):
        self.stack.close()

    def remove_folder(self):
        if self.setup.logs:
            os.makedirs(self.setup.logs, exist_ok=True)
            for log in self.dir.glob("*.log"):
                shutil.copy(log, self.setup.logs)
        shutil.rmtree(self.dir)

    def spread(self):
        self.wan.spread(self.setup.round_trips_ms, self.setup.loss_percent, self.setup.mbit)

    def nearest_first(self, region):
        return [region, *sorted(others(region), key=lambda r: self.setup.round_trips_ms[region + r - 1])]

    # --- processes

    def start_init(self):
        """The servers live in a pid namespace whose first process ends with its input, so none outlives this program. That process
        ignores SIGCHLD, which reaps a killed server at once."""
        (self.dir / "data").mkdir()
        mounts = "mount -t tmpfs none /dev/shm" + ("" if self.setup.disk else " && mount -t tmpfs none data")
        holder = self.stack.enter_context(subprocess.Popen(
            ["unshare", "--pid", "--ipc", "--fork", "--mount-proc", "sh", "-c",
             f"{mounts} && chown postgres data && echo ready && exec env --ignore-signal=CHLD cat"],
            cwd=self.dir, stdin=subprocess.PIPE, stdout=subprocess.PIPE, start_new_session=True))
        assert holder.stdout.readline(), "no pid namespace can be had"
        self.init = descendants(holder.pid)[0]

    def netns(self, region):
        return f"/run/netns/{self.wan.names[region]}"

    def command(self, region, argv, user=AS_OWNER):
        return ["nsenter", f"--target={self.init}", "--pid", "--mount", "--ipc", f"--net={self.netns(region)}", "env", "-i", "-C", self.dir,
                "PATH=/usr/sbin:/usr/bin:/sbin:/bin", f"HOME={self.dir}", "LANG=C.UTF-8", f"PG_CLUSTER_CONF_ROOT={self.dir}/etc",
                "PGDATABASE=postgres", *user, *map(str, argv)]

    def run(self, region, *argv, check=True, user=AS_OWNER):
        """As the user postgres, in the bed's folder."""
        done = subprocess.run(self.command(region, argv, user), stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=5 * PATIENCE_S,
                              start_new_session=True, check=False)
        assert not (check and done.returncode), f"{' '.join(map(str, argv))}: {done.stdout}{done.stderr}"
        return done

    def spawn(self, region, name, *argv, user=AS_OWNER):
        with open(self.dir / f"{name}-{NAMES[region]}.log", "ab") as log:
            give(pathlib.Path(log.name))
            subprocess.run(self.command(region, ["setsid", "--fork", *argv], user), stdin=subprocess.DEVNULL, stdout=log, stderr=log, check=True)

    def pids(self, region, program=None):
        """The bed's processes in that region."""
        found, netns = [], os.stat(self.netns(region)).st_ino
        for pid in descendants(self.init):
            with contextlib.suppress(OSError):
                if os.stat(f"/proc/{pid}/ns/net").st_ino == netns and program in (None, pathlib.Path(f"/proc/{pid}/comm").read_text().strip()):
                    found.append(pid)
        return found

    def signal(self, pids, signum=signal.SIGKILL):
        for pid in pids:
            with contextlib.suppress(ProcessLookupError):
                os.kill(pid, signum)

    def kill(self, pids):
        """None of them sees another go."""
        self.signal(pids, signal.SIGSTOP)
        self.signal(pids)

    def lose_region(self, region):
        """As in a power cut, nobody is told: the region is cut off before its processes die."""
        self.wan.cut(region)
        wait_for(lambda: self.kill(self.pids(region)) or not self.pids(region), "the region's processes have ended")

    def reconnect(self, region):
        for other in others(region):
            self.wan.set(region, other, cut=0)
            self.wan.set(other, region, cut=0)

    def write(self, name, content, mode=0o644):
        """A file in the bed's folder, as its servers see that."""
        path = pathlib.Path(f"/proc/{self.init}/root{self.dir}") / name
        path.write_text(content if isinstance(content, str) else json.dumps(content))
        give(path).chmod(mode)

    # --- etcd

    def make_certificates(self):
        shutil.copy(ROOT / "deploy" / "make-certs", self.dir)
        (self.dir / "bin").mkdir(exist_ok=True)
        shutil.copy(BUILD / "bin/gtmctl", self.dir / "bin")  # where a copy of that script looks for it
        self.run(0, "./make-certs", "ca")
        for r, n in enumerate(NAMES):
            (self.dir / n).mkdir()
            give(self.dir / n)
            self.run(r, "mkdir", f"data/{n}")
            self.run(r, "./make-certs", "etcd", f"host-{n}", address(r))  # PostgreSQL and the web server use it, too
            for region, name in ((n, f"gtm-{n}"), (self.setup.member_regions[r], f"db-{n}")):
                self.run(r, "./make-certs", "node", region, name)
        self.run(0, "./make-certs", "etcd-trust")

    def start_etcd(self, region):
        n, url = NAMES[region], f"https://{address(region)}"
        tls = [f"cert-file=host-{n}.pem", f"key-file=host-{n}.key", "trusted-ca-file=etcd-trust.pem", "client-cert-auth"]
        self.spawn(region, "etcd", "etcd", f"--name={n}", f"--data-dir=data/{n}/etcd", f"--listen-client-urls={url}:2379",
                   f"--advertise-client-urls={url}:2379", f"--listen-peer-urls={url}:2380", f"--initial-advertise-peer-urls={url}:2380",
                   "--initial-cluster=" + ",".join(f"{NAMES[r]}=https://{address(r)}:2380" for r in ALL),
                   *(f"--{side}{flag}" for side in ("", "peer-") for flag in tls), *ETCD_FLAGS.split(),
                   *etcd_timers(self.setup.round_trips_ms), *self.setup.etcd_flags.split())

    @functools.cached_property
    def etcd_tls(self):
        tls = ssl.create_default_context(cafile=self.dir / "ca.pem")
        tls.load_cert_chain(self.dir / "gtm-a.pem", self.dir / "gtm-a.key")
        return tls

    def connect_to_etcd(self, region):
        """The bed asks over a link of its own, which has no delay and no cuts."""
        return http.client.HTTPSConnection(address(region), 2379, timeout=5, context=self.etcd_tls)

    def etcd(self, region, path="/v3/maintenance/status", body=None):
        """The member's answer, or {}."""
        with contextlib.suppress(OSError, ValueError, http.client.HTTPException), contextlib.closing(self.connect_to_etcd(region)) as con:
            con.request(*(("POST", path, json.dumps(body or {})) if path.startswith("/v3") else ("GET", path)))
            return json.load(con.getresponse())
        return {}

    def move_etcd_leader(self, region):
        self.etcd_ids = self.etcd_ids or [wait_for(lambda r=r: self.etcd(r).get("header"), "etcd answers", every_s=0.2)["member_id"] for r in ALL]

        def leads():
            leader = self.etcd(region).get("leader")
            if leader and leader != self.etcd_ids[region]:
                self.etcd(self.etcd_ids.index(leader), "/v3/maintenance/transfer-leadership", {"targetID": self.etcd_ids[region]})
            return leader == self.etcd_ids[region]
        wait_for(leads, f"etcd's leader is in {NAMES[region]}", PATIENCE_S, every_s=0.5)

    def etcd_term(self, region):
        return int(wait_for(lambda: self.etcd(region).get("raftTerm"), "etcd answers", every_s=0.2))

    def await_election(self, without):
        """Until a member outside that region leads etcd. Returns when that was seen. The connections are kept, since a handshake
        for each look would load the members that are being timed."""
        with contextlib.ExitStack() as stack:
            kept = {r: stack.enter_context(contextlib.closing(self.connect_to_etcd(r))) for r in others(without)}

            def leads(region):
                kept[region].request("POST", "/v3/maintenance/status", "{}")
                return json.load(kept[region].getresponse()).get("leader") == self.etcd_ids[region]
            wait_for(lambda: any(map(leads, kept)), "etcd has a new leader", PATIENCE_S, every_s=0.05)
            return time.time()

    # --- PostgreSQL

    def sql(self, region, text, database="postgres"):
        """As the superuser, whose commits wait for no standby."""
        with contextlib.closing(psycopg2.connect(host=self.dir / NAMES[region], port=5432, user="postgres", dbname=database, connect_timeout=5,
                                                 options=f"-c synchronous_commit=local -c statement_timeout={PATIENCE_S}s")) as con:
            con.autocommit = True
            with con.cursor() as cursor:
                cursor.execute(text)
                return cursor.fetchall() if cursor.description else None

    def server_settings(self, region):
        host = f"{self.dir}/host-{NAMES[region]}"
        return {"ssl": "on", "ssl_cert_file": f"{host}.pem", "ssl_key_file": f"{host}.key", "wal_log_hints": "on",
                "wal_compression": "on" if self.setup.loss_percent else "off"}  # as reference/distance.md says

    def make_tables(self):
        self.sql(0, "CREATE ROLE app LOGIN PASSWORD 'trial'; CREATE TABLE history (id bigint PRIMARY KEY)")
        if self.setup.rate:
            self.run(0, "env", "PGOPTIONS=-c synchronous_commit=local", PG_BIN / "pgbench", "-iIdtGvp", "-s", self.setup.scale, "-h", self.dir / "a")
        self.sql(0, "GRANT ALL ON ALL TABLES IN SCHEMA public TO app")

    def standbys(self, region):
        """{name: sync_state} of those that stream from that member and keep up; empty unless it is a primary."""
        with contextlib.suppress(psycopg2.Error):
            return dict(self.sql(region, STANDBYS.replace("replay_lsn", self.held_lsn)))
        return {}

    def wait_whole(self):
        """Until a primary has two standbys and its manager is at rest. Returns its region."""
        return wait_for(lambda: [r for r in ALL if len(self.standbys(r)) == 2 and self.agrees(r)], "the group is whole", PATIENCE_S, every_s=0.25)[0]

    def prepare_switch(self, source, target):
        """What an operator must do before a switchover, outside the measurement."""

    def operations(self, region, since):
        """What the manager has recorded of its moves."""
        return []

    def fill_segment(self, region, share):
        """Writes WAL up to that share of a segment, since standbys fetch the last segment again after a move."""
        used = int(self.sql(region, f"SELECT (pg_current_wal_lsn() - '0/0') % {SEGMENT}")[0][0])
        end = self.sql(region, f"SELECT pg_logical_emit_message(true, 'filler', repeat('x', {(int(share * SEGMENT) - used) % SEGMENT}))")[0][0]
        wait_for(lambda: self.sql(region, f"SELECT count(DISTINCT client_addr) FROM pg_stat_replication WHERE {self.held_lsn} >= '{end}'")[0][0] == 2,
                 "the standbys have caught up", PATIENCE_S, every_s=0.1)

    def lost(self, primary):
        """The acknowledged writes of the whole history that the primary lacks."""
        before = time.time()
        return self.history.lost({row[0] for row in self.sql(primary, "SELECT id FROM history")}, before)

    # --- clients

    def start_clients(self):
        wanted = [(kind, r) for kind in self.clients for r in ALL if r not in self.no_database or kind in ("named", "dns")]
        wanted += [("pooled", 2)] * self.setup.pooler
        clients = subprocess.Popen([BUILD / "tests" / "wan_clients", *(f"{kind}:{r}:{self.netns(r)}" for kind, r in wanted)],
                                   stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True, start_new_session=True)
        over = threading.Event()
        for work in (lambda: self.record(clients), lambda: self.keep_pgbench(over)):
            thread = threading.Thread(target=work, daemon=True)
            thread.start()
            self.stack.callback(thread.join)
        self.stack.callback(over.set)
        self.stack.callback(clients.stdin.close)
        self.wait_writes(time.time())

    def record(self, clients):
        with clients, open(self.dir / "history.log", "w", encoding="ascii", buffering=1) as log:
            for line in clients.stdout:
                self.history.take(line)
                log.write(line)

    def keep_pgbench(self, over):
        """pgbench ends with its connections, so it is started again in the region that has last acknowledged a write."""
        running = dict.fromkeys(ALL, ())
        while self.setup.rate and not over.wait(0.25):
            for region in {a.member for a in self.history.since(time.time() - 0.25)[-1:]}:
                running[region] = [pid for pid in running[region] if os.path.exists(f"/proc/{pid}")] or self.pids(region, "pgbench")
                if not running[region]:
                    self.spawn(region, "pgbench", PG_BIN / "pgbench", "--no-vacuum", "--builtin=simple-update", f"--client={PGBENCH_CLIENTS}",
                               f"--rate={self.setup.rate}", "--latency-limit=1000", "--time=600", "--progress=5", "--progress-timestamp",
                               f"host={address(region)} user=app password=trial")

    def wait_writes(self, moment, but=None, deadline_s=PATIENCE_S, everybody=True):
        """Until a write that began after that moment is acknowledged: to the local client, and with `everybody` to every other.
        The member and the clients of the region `but` do not count. Returns the local client's first."""
        wanted = {("named", r) for r in others(but) if "named" in self.clients} | ({("pooled", 2)} if self.setup.pooler else set())

        def written():
            acks = [a for a in self.history.since(moment) if a.begun > moment and a.member != but]
            return (not everybody or wanted <= {(a.kind, a.region) for a in acks}) and next((a for a in acks if a.kind == "local"), None)
        return wait_for(written, "writes are acknowledged", deadline_s, every_s=0.05)
