# SPDX-License-Identifier: Apache-2.0
"""The running setup of a plan, and the record of what the campaign has done to it."""
import contextlib
import functools
import http.client
import itertools
import os
import pathlib
import shutil
import signal
import subprocess
import time
import types
from collections.abc import Iterator
from typing import NamedTuple

import pytest

import campaign_judge as judge
from campaign_engine import SQL_ERRORS, Engine
from campaign_load import Load
from campaign_mysql import Mysql
from campaign_plan import Plan
from campaign_postgresql import Postgresql
from certs import Certs
from cluster_harness import REGIONS, Cluster, Etcd, Node, OverWan
from group_harness import GROUP, Host
from group_servers import as_owner, give, owned_folder, proc, signal_family
from gtmctl import Ran
from netns_harness import Wan
from undo_world import let_ann_in

US, EU, AP = REGIONS
ELSEWHERE = "elsewhere"
THREE = [("us1", US), ("eu1", EU), ("ap1", AP)]
FOUR = [("us1", US), ("us2", US), ("eu1", EU), ("eu2", EU)]


class Layout(NamedTuple):
    places: list[tuple[str, str]]
    voters: int
    survives: tuple[str, ...] = ("host", "region")  # the losses after which writes must resume
    keys: str = ""


LAYOUTS = {
    "three_copies": Layout(THREE, 2),
    "pair": Layout(THREE[:2], 1, ()),
    "two_sites": Layout(FOUR, 2),
    "two_sites_local": Layout(FOUR, 1, ("host",), "    sync: {standbys: same_region}\n"),
    "asynchronous": Layout(THREE, 0, keys="    on_store_loss: keep\n"),
    "log_voter": Layout([*THREE[:2], ("voter", AP)], 2),
    "delayed": Layout([*THREE, ("late", AP)], 2),
}


class NoMember:
    """Stands for the etcd member of a region that has none."""
    process = tls = None

    def ignore(self, *args: object) -> bool:
        return True

    start = signal = kill = healthy = ignore


class EtcdElsewhere(Etcd):
    """One member in a fourth place. A member in each region would take more processor time than the databases do."""

    def __init__(self, wan: Wan | None) -> None:
        super().__init__(1, place=wan and types.SimpleNamespace(prefix=lambda _: wan.prefix(ELSEWHERE), etcd=lambda _: wan.address(ELSEWHERE, 101)))
        self.members[:0] = [NoMember()] * len(REGIONS)

    @property
    def urls(self) -> list[str]:
        return [self.members[-1].url]


@functools.cache
def engine_of(server: str) -> Engine:
    return Postgresql(server) if server.startswith("postgresql") else Mysql(server)


def power_off(host: Host) -> None:
    """Also ends what an earlier agent has left behind. Only this host's processes name its folder, or work in it."""
    host.kill_host()
    for pid in filter(str.isdigit, os.listdir("/proc")):
        with contextlib.suppress(OSError):
            if f"{host.dir}/" in proc(pid, "cmdline") + os.readlink(f"/proc/{pid}/cwd"):
                signal_family(int(pid), signal.SIGKILL)


def empty_data(host: Host) -> None:
    power_off(host)
    shutil.rmtree(host.data, ignore_errors=True)
    as_owner("mkdir", "-m", "700", host.data)
    host.start_host()


def copy_disk(host: Host, paths: list[pathlib.Path], folder: pathlib.Path) -> None:
    """The copy is of one moment, as a snapshot of the disk is. The host stands still meanwhile, so the copy must not wait for a processor."""
    host.signal_host(signal.SIGSTOP)
    try:
        subprocess.run(["nice", "-n", "-20", "cp", "-a", "--sparse=always", *paths, folder], check=True)
    finally:
        host.signal_host(signal.SIGCONT)


class Site:
    """The servers run when this is made, but gtm does not manage them yet. `stack` takes everything down again."""

    def __init__(self, plan: Plan, stack: contextlib.ExitStack) -> None:
        self.plan, self.engine, self.layout, self.began = plan, engine_of(plan.server), LAYOUTS[plan.layout], time.monotonic()
        self.folder = owned_folder(in_memory=True)
        stack.callback(shutil.rmtree, self.folder, ignore_errors=True)
        self.start_servers(stack)
        self.members = [host for host in self.group.hosts if host.name != "voter"]  # those with a database
        self.load = Load(self.engine, self.group, self.members)
        self.work = stack.enter_context(contextlib.ExitStack())  # what the administrator has left running
        self.primary = self.members[0]         # as of the last move or healing
        self.primary_pid = self.primary.pid()  # None while gtm has a reason to stop that server
        self.struck: set[Host] = set()         # the hosts that faults have touched since the last healing
        self.unreachable: set[str] = set()     # the regions whose node is of no use to an operator
        self.lost: tuple[str, Host] | None = None  # "host" or "region": what stays away until writes have resumed without it
        self.must_survive = False
        self.crashed = False                   # whether any server may have ended uncleanly
        self.warnings = ""                     # all findings of preflight so far
        self.judged: set[str] = set()          # the operations that can excuse no further loss
        self.notes: set[str] = set()           # what makes a pass worth less than it seems
        self.delay = ""
        self.snapshot: Host | None = None
        self.worked_at = 0.0

    def start_servers(self, stack: contextlib.ExitStack) -> None:
        place = None
        with contextlib.suppress(pytest.skip.Exception):
            place = OverWan(stack.enter_context(Wan((*REGIONS, ELSEWHERE))), ("--heartbeat-interval=100", "--election-timeout=1000"))
        etcd = None if "etcd_in_regions" in self.plan.option else stack.enter_context(EtcdElsewhere(place and place.wan))
        self.world = Cluster(nodes=1, place=place, etcd=etcd)
        if self.plan.layout == "delayed":
            self.second_admin = let_ann_in(self.world.nodes[0], self.folder / "api")
        self.group = self.engine.group(stack.enter_context(self.world), self.plan, self.layout.places, self.folder)
        if "tls" in self.plan.option:
            Certs(self.folder).odd("db", ",".join(f"IP:{host.address}" for host in self.group.hosts), usage="serverAuth,clientAuth")
            for path in self.folder.iterdir():
                give(path)
        if self.plan.layout == "log_voter":
            config = self.group["voter"].agent.config
            config.write_text(config.read_text().replace(" guard:", " holds: log, guard:"))
        stack.enter_context(self.group)

    def configuration(self, without_voters: bool = False) -> str:
        keys = self.layout.keys
        if without_voters:
            keys = keys.replace("sync: {", "sync: {when_no_voter: continue, ") or "    sync: {when_no_voter: continue}\n"
        text = self.group.intent(f"{{mode: {self.plan.failover}, cooldown: 0s}}", keys,
                                 "synchronous" if self.layout.voters else "asynchronous")
        if self.plan.layout == "delayed":
            text = (f"delay: {self.delay}" if self.delay else "async: true").join(text.rsplit("async: false", 1))
        return text.replace("{name: voter,", "{name: voter, holds: log,").replace("interval: 1s", "interval: 10s")

    def say(self, text: object) -> None:
        print(f"{time.strftime('%T')} {time.monotonic() - self.began:5.1f}  {text}", flush=True)

    def hosts(self, role: str) -> list[Host]:
        """standby1 is the standby nearest to the primary. `extra` is the log voter or the delayed member, or else the last standby."""
        others = sorted((host for host in self.group.hosts if host is not self.primary), key=lambda host: host.region != self.primary.region)
        standbys = [host for host in others if host.name not in ("voter", "late")]
        return {"primary": [self.primary], "standby1": standbys[:1], "standby2": standbys[:2][-1:], "standbys": standbys,
                "all": [self.primary, *standbys], "extra": [host for host in others if host not in standbys] or standbys[-1:]}[role]

    # --- gtm, as an operator sees it

    def node(self) -> Node:
        return min(self.world.nodes, key=lambda node: node.region in self.unreachable)

    def get(self, path: str) -> dict:
        """Empty if the node does not answer."""
        try:
            return self.node().get(path, timeout=3).json
        except (OSError, http.client.HTTPException):
            return {}

    def show(self) -> dict | None:
        return self.group.show(self.node())

    def problems(self) -> list[dict]:
        return [problem for problem in self.get("/problems").get("items", ()) if GROUP in (problem["subject"] or "")]

    def preflight(self) -> dict:
        item = self.get(f"/groups/{GROUP}/preflight").get("item", {})
        self.warnings += " ".join(finding["found"] for finding in item.get("findings", ())) + " "
        return item

    def ctl(self, *words: object) -> Ran:
        ran = self.node().ctl(*map(str, words))
        self.say(f"$ gtmctl {' '.join(map(str, words))} (exit status {ran.code})\n{ran.out}{ran.err}".rstrip().replace("\n", "\n\t\t"))
        return ran

    # --- faults

    def strike(self, host: Host, reach: str, kills: bool) -> None:
        """Records a fault before it happens. It reaches a "host", a "region", or "all"."""
        self.check_processes()
        self.preflight()
        self.struck |= {h for h in self.group.hosts if h is host or reach == "all" or (reach == "region" and h.region == host.region)}
        if reach == "region":
            self.unreachable.add(host.region)
        # A primary may stop itself when it has lost both etcd and its standbys, and etcd pauses when it loses a member.
        if self.primary in self.struck or (self.unreachable and len(self.struck) >= self.layout.voters):
            self.primary_pid = None
        self.crashed |= kills or not self.primary_pid
        self.must_survive = False

    def repair(self) -> None:
        """Ends every fault, except that of the place which is lost."""
        reach, lost = self.lost or ("", None)
        regions = [region for region in REGIONS if reach != "region" or region != lost.region]
        for ends in itertools.permutations((*regions, ELSEWHERE), 2) if self.group.wan else ():
            self.group.wan.set(*ends, cut=0, mbit=0)
        for member in self.group.etcd.members:
            member.signal(signal.SIGCONT)
        for region in regions:
            self.group.signal_region(region, signal.SIGCONT)
            if (member := self.group.etcd.members[REGIONS.index(region)]).process is None:
                member.start()
        for region in regions:
            self.world.start_region(region)
        for host in self.group.hosts:
            if host.region in regions and host is not lost:
                host.start_host()
        self.unreachable -= set(regions)

    # --- evidence for the judge

    def check_processes(self) -> None:
        for host in self.group.hosts:
            host.agent.check()
        for node in self.world.running():
            assert node.process.poll() is None, f"the node {node.name} has ended:\n{node.log_text()[-4000:]}"
        if self.primary_pid:
            judge.check_primary(self.primary.name, self.primary_pid, self.primary.pid())

    def exempt_tables(self) -> list[str]:
        """The tables that a crash may have damaged, as preflight has warned."""
        self.preflight()
        return [table for table in self.load.rows if self.crashed and not self.engine.tables[table].crash_safe and judge.names(self.warnings, table)]

    def check_rows(self) -> None:
        operations = [operation for operation in self.group.operations(self.node()) if operation["id"] not in self.judged]
        missing = self.load.take_missing(self.primary)
        judge.check_rows(missing, operations, self.load.risks, self.exempt_tables())
        if missing:
            reasons = {"accepted" if any(map(judge.accepts_loss, operations)) else self.load.risks.get(n, table)
                       for table, ids in missing.items() for n in ids}
            self.notes.add(f"announced loss ({', '.join(sorted(reasons))})")
            self.say(f"lost as announced: { {table: len(ids) for table, ids in missing.items()} }")
        if any(map(judge.accepts_loss, operations)):
            self.load.acks.clear()
        judge.check_one_writer(self.load.acks)
        self.judged |= {operation["id"] for operation in operations}

    @contextlib.contextmanager
    def attempt(self) -> Iterator[None]:
        """A server may refuse what an administrator tries. That is no outcome."""
        try:
            yield
        except SQL_ERRORS as error:
            self.say(f"  not done: {' '.join(str(error).split())}")

    def keep_logs(self, folder: pathlib.Path) -> None:
        for host in self.group.hosts:
            for log in (host.agent.log, host.log, *host.agent.state.rglob("*.log"), *host.data.glob("log/*.log")):
                with contextlib.suppress(OSError), open(folder / f"{host}-{log.name}", "ab") as kept:  # two may have one name
                    kept.write(log.read_bytes())
        for node in self.world.nodes:
            (folder / f"{node.name}.log").write_text(node.log_text())

    def describe(self) -> None:
        for words in (("problems",), ("replication", "show", GROUP), ("replication", "preflight", GROUP), ("operation", "list")):
            self.ctl(*words, "--timeout", "2s")
