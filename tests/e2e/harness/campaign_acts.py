# SPDX-License-Identifier: Apache-2.0
"""The acts of which a plan consists. An act does nothing where it makes no sense, so any part of a plan is a plan too."""
import contextlib
import functools
import random
import shutil
import signal
import subprocess
import threading
import time
from collections.abc import Callable, Sequence
from typing import NamedTuple

import campaign_undo
from campaign_judge import slowness
from campaign_operator import heal
from campaign_plan import Plan
from campaign_site import Site, copy_disk, empty_data, engine_of, power_off
from cluster_harness import REGIONS
from group_faults import CUTS, FAULTS
from group_harness import GROUP, Host
from group_servers import ENV, signal_family
from harness import Deadline, address, wait_for

NOTICE_S = 3  # gtm learns from periodic reports, so it gets this long before the campaign relies on what it says
STANDBY = ("standby1", "standby2")
DATABASE = ("primary", *STANDBY)
VICTIM = ("primary", "primary", "primary", *STANDBY, "extra")
Chooser = Callable[[random.Random, Plan], tuple[str, ...]]


def one_of(*choices: Sequence[str] | Callable[[Plan], Sequence[str]]) -> Chooser:
    """Draws one argument from each sequence."""
    return lambda chance, plan: tuple(chance.choice(choice(plan) if callable(choice) else choice) for choice in choices)


class Act(NamedTuple):
    kind: str  # "work" is the administrator's, and comes before the "fault"s of its round
    weight: float
    run: Callable[..., None]
    draw_args: Chooser = one_of()
    pauses_s: tuple[float, ...] = (0, 0.5, 1.5)
    sequel: str | None = None  # an act that follows in this round or a later one
    suits: Callable[[Plan], bool] = lambda plan: True


def patiently(condition: Callable[[], object], seconds: float = 20) -> bool:
    """For an administrator who waits for something, and goes on in any case."""
    with contextlib.suppress(Deadline):
        return bool(wait_for(condition, "", seconds * slowness(), every_s=0.4))
    return False


# --- SQL

def draw_statement(chance: random.Random, plan: Plan, lasting: bool = False) -> tuple[str, ...]:
    name, statement = chance.choice([pair for pair in engine_of(plan.server).statements.items() if (pair[1].end is not None) == lasting])
    return name, chance.choice(statement.on), *[chance.choice(("plain", *plan.table))] * ("{table}" in statement.script)


def run_script(site: Site, host: Host, script: str) -> None:
    with site.attempt(), site.engine.admin(host, 4) as session:
        session.run(script)


def sql(site: Site, name: str, role: str, table: str = "plain") -> None:
    statement = site.engine.statements[name]
    script = statement.script.format(table=table if table in site.load.rows else "plain", n=next(site.load.numbers))
    for host in site.hosts(role):
        if statement.end is None:
            run_script(site, host, script)
            continue
        with site.attempt():
            session = site.work.enter_context(site.engine.admin(host, 4))
            if statement.end:  # unless the member has been promoted or restarted since
                site.work.callback(lambda h=host, pid=host.pid(): h.pid() == pid and h.role() == "standby" and run_script(site, h, statement.end))
            session.run(script)


def bulk_load(site: Site, batches: str) -> None:
    """It runs beside the next steps."""
    def run(host: Host, n: int) -> None:
        create, batch = site.engine.bulk
        with site.attempt(), site.engine.admin(host, 10) as session:
            session.run("; ".join((create, *[batch] * int(batches), "TRUNCATE staging{n}", batch)).format(n=n))
    thread = threading.Thread(target=run, args=(site.primary, next(site.load.numbers)), daemon=True)
    thread.start()
    site.work.callback(thread.join)


def loader(site: Site, table: str) -> None:
    """An import with the setting that loaders use to be fast. The application then writes to its table too."""
    (setting, risk), kind = site.engine.loader, site.engine.tables[table]
    with site.attempt(), site.engine.admin(site.primary, 10) as session:
        session.run(setting)
        if table not in site.load.rows:
            session.run(kind.create.format(table=table))
        ids = [next(site.load.numbers) for _ in range(20)]
        site.load.risks.update(dict.fromkeys(ids, risk))
        session.run("; ".join(("BEGIN", *(kind.write.format(table=table, n=n) for n in ids), "COMMIT")))
        site.load.rows.setdefault(table, set()).update(ids)


# --- Backup and Restore

def start_program(site: Site, command: str, host: Host, **streams: object) -> subprocess.Popen:
    process = site.work.enter_context(subprocess.Popen(command.format(login=site.engine.login(host)), shell=True, env=ENV, **streams))
    site.work.callback(lambda: process.poll() is None and signal_family(process.pid, signal.SIGKILL))
    return process


def dump(site: Site, role: str, what: str) -> None:
    path = site.folder / f"dump{next(site.load.numbers)}"
    with open(path, "wb") as file:
        process = start_program(site, site.engine.dumps[what], *site.hosts(role), stdout=file)
    if patiently(lambda: process.poll() is not None) and process.returncode == 0:
        path.replace(site.folder / "dump.sql")


def long_dump(site: Site, role: str, what: str) -> None:
    """Nobody reads its output, so it lasts like the dump of a large database."""
    start_program(site, site.engine.dumps[what], *site.hosts(role), stdout=subprocess.PIPE, pipesize=4096)


def load_dump(site: Site) -> None:
    """The administrator stops the application for this, and means to lose the rows that are newer than the dump."""
    if not (site.folder / "dump.sql").exists():
        return
    heal(site)
    with site.load.paused(), open(site.folder / "dump.sql", "rb") as file:
        process = start_program(site, site.engine.load, site.primary, stdin=file)
        ended = patiently(lambda: site.check_processes() or process.poll() is not None, 60)
        site.say(f"  the load has ended with {process.returncode}" if ended else "  the load hangs")
        try:
            site.load.take_missing(site.primary)
        finally:
            site.check_processes()


def disk_of(host: Host) -> list:
    """The harness keeps its logs and sockets beside these."""
    return [path for path in host.dir.iterdir() if path.name.startswith(("data", "binlog", "gtm.cnf")) or path == host.agent.state]


def snapshot(site: Site, role: str) -> None:
    host, = site.hosts(role)
    if host not in site.struck:
        shutil.rmtree(site.folder / "snapshot", ignore_errors=True)
        (site.folder / "snapshot").mkdir()
        copy_disk(host, disk_of(host), site.folder / "snapshot")
        site.snapshot = host
        time.sleep(NOTICE_S)


def revert(site: Site, what: str) -> None:
    """The host boots with its whole "disk" as in the snapshot, or only with the volume that has its "data"."""
    host, site.snapshot = site.snapshot, None
    if not host:
        return
    site.strike(host, "host", kills=True)
    power_off(host)
    kept = () if what == "disk" else (host.agent.state.name, "gtm.cnf")
    subprocess.run(["rm", "-rf", *(path for path in disk_of(host) if path.name not in kept)], check=True)
    subprocess.run(["mv", *(path for path in (site.folder / "snapshot").iterdir() if path.name not in kept), host.dir], check=True)
    if not site.lost or host is not site.lost[1]:
        host.start_host()


def clone(site: Site, role: str, beside: str) -> None:
    """A replica for reports, from a standby's disk. gtm is not told of it."""
    (source,), (neighbour,), wan = site.hosts(role), site.hosts(beside), site.group.wan
    if source in site.struck or not source.role():
        return
    number = 3 + next(site.load.numbers) % 8
    copy = type(source)("reports", neighbour.region, wan.address(neighbour.region, number) if wan else address(40 + number), [], "",
                        prefix=neighbour.prefix, settings=source.settings, **{"flavour": source.flavour} if hasattr(source, "flavour") else {})
    site.work.callback(copy.close)
    copy_disk(source, [source.data], copy.dir)
    try:
        with site.attempt():
            site.engine.start_clone(copy, source)
    except AssertionError as error:
        site.say(f"  not done: the clone does not start: {error}")


# --- gtm's own manual

def restart(site: Site, role: str) -> None:
    """A standby is only stopped, and its agent starts it. A primary is restarted during maintenance."""
    host, = site.hosts(role)
    if host is not site.primary:
        with contextlib.suppress(Deadline):
            host.stop()
        site.struck.add(host)
        return
    heal(site)
    host = site.primary
    if site.ctl("replication", "maintenance", GROUP, host, "on", "--yes").code == 0:
        site.primary_pid = None
        time.sleep(NOTICE_S)
        host.stop()
        host.start()
        site.ctl("replication", "maintenance", GROUP, host, "off", "--yes")
        heal(site)


def restart_agent(site: Site, role: str) -> None:
    for host in set(site.hosts(role)) - site.struck:
        host.agent.stop()
        host.agent.start()


def has_voters(site: Site) -> bool:
    shown = site.show()
    return bool(shown and shown["settled"] and len(shown["voters"]) >= site.layout.voters)


def rebuild(site: Site, role: str) -> None:
    host, = site.hosts(role)
    if site.ctl("replication", "rebuild", GROUP, host, "--yes", "--no-wait").code == 0:
        site.struck.add(host)
        patiently(lambda: (shown := site.show()) and shown["members"][host.name]["rebuilding"], 2)
        if patiently(lambda: (shown := site.show()) and shown["health"] == "up" and not shown["members"][host.name]["rebuilding"]) and \
                patiently(lambda: has_voters(site), 8):
            site.struck.discard(host)


def replace_disk(site: Site, role: str) -> None:
    if not site.struck:
        site.struck.update(site.hosts(role))
        empty_data(*site.hosts(role))


def move(site: Site, *words: object) -> bool:
    """Begins a move, unless gtm refuses it. After a time-out, the move may have begun all the same."""
    if site.ctl(*words, "--yes", "--no-wait", "--timeout", "3s").code == 5:
        return False
    site.primary_pid, site.must_survive = None, False
    site.struck.add(site.primary)
    return True


def switchover(site: Site, role: str) -> None:
    (target,), old, calm = site.hosts(role), site.primary, not site.struck
    if not move(site, "switchover", "run", GROUP, "--to", target):
        return
    patiently(lambda: (shown := site.show()) and (shown["operation"] or shown["writer"] == target.name), 2)
    if patiently(lambda: (shown := site.show()) and not shown["operation"]) and (site.show() or {}).get("writer") == target.name:
        site.primary, site.primary_pid = target, target.pid() if calm else None
        if patiently(lambda: has_voters(site), 8) and calm:
            site.struck.discard(old)


def force_failover(site: Site) -> None:
    site.crashed |= move(site, "failover", "run", GROUP, "--force")


# --- faults

def fault(name: str, site: Site, role: str) -> None:
    host, = site.hosts(role)
    if name in FAULTS or site.group.wan:
        site.strike(host, "all" if "etcd" in name else "host" if name.endswith(("server", "agent", "host")) else "region",
                    kills=name in ("kill server", "kill host", "kill region"))
        (FAULTS | CUTS)[name](site.group, host)


def lose(site: Site, how: str) -> None:
    """The primary's place stays away. If that is the only fault, and gtm has given no warning, the group must do without it."""
    if site.lost or (how == "cut_both" and not site.group.wan):
        return
    time.sleep(max(0.0, site.worked_at + NOTICE_S - time.monotonic()))
    warnings = [p["name"] for p in site.problems()
                if p["severity"] == "critical" and p["name"] != "LostRowsKept" or p["name"] == "GroupUnprotected"]
    warnings += [check["name"] for key in ("proofs", "findings") for check in site.preflight().get(key, ())
                 if check["verdict"] == "blocks" and check["name"] not in ("on_store_loss", "rpo")]  # these two only call for an approval
    reach = "host" if how == "kill_host" else "region"
    must_survive = not site.struck and not warnings and reach in site.layout.survives
    site.say(f"  writes {'must' if must_survive else 'need not'} resume; gtm's warnings: {', '.join(warnings) or 'none'}")
    fault(how.replace("_", " "), site, "primary")
    site.lost, site.must_survive = (reach, site.primary), must_survive


def slow_link(site: Site, role: str, mbit: str) -> None:
    host, = site.hosts(role)
    for region in set(REGIONS) - {host.region} if site.group.wan else ():
        site.group.wan.set(region, host.region, mbit=int(mbit))


def dumps(plan: Plan) -> list[str]:
    return list(engine_of(plan.server).dumps)


FAULT_S = (0.2, 3, 7)
ACTS = {
    "sql": Act("work", 14, sql, draw_statement),
    "session": Act("work", 3, sql, functools.partial(draw_statement, lasting=True), (0.5, 3, 10)),
    "bulk_load": Act("work", 1.5, bulk_load, one_of(("2", "10", "30")), (0.5, 3)),
    "loader": Act("work", 1.5, loader, one_of(("plain", "imported"))),
    "dump": Act("work", 1.5, dump, one_of(DATABASE, dumps), sequel="load_dump"),
    "load_dump": Act("work", 0, load_dump),
    "long_dump": Act("work", 1.5, long_dump, one_of(STANDBY, dumps)),
    "snapshot": Act("work", 2, snapshot, one_of(VICTIM), (0,), sequel="revert"),
    "clone": Act("work", 1, clone, one_of(STANDBY, ("primary", "primary", "standby1"))),
    "restart": Act("work", 1, restart, one_of(DATABASE)),
    "restart_agent": Act("work", 0.5, restart_agent, one_of((*DATABASE, "extra", "all"))),
    "rebuild": Act("work", 1.5, rebuild, one_of((*STANDBY, "extra"))),
    "replace_disk": Act("work", 0.5, replace_disk, one_of((*STANDBY, "extra"))),
    "switchover": Act("work", 3, switchover, one_of(STANDBY)),
    "slow_link": Act("work", 1, slow_link, one_of((*STANDBY, "extra"), ("20", "100")), (0,)),
    "undo": Act("work", 8, campaign_undo.undo, campaign_undo.draw_args, suits=lambda plan: plan.layout == "delayed"),
    **{name.replace(" ", "_"): Act("fault", 1, functools.partial(fault, name), one_of(VICTIM), FAULT_S) for name in FAULTS | CUTS},
    "lose": Act("fault", 10, lose, one_of(("kill_host", "kill_host", "kill_region", "cut_both")), (0, 0, 3)),
    "revert": Act("fault", 0, revert, one_of(("disk", "disk", "data")), FAULT_S),
    "repair": Act("fault", 1, Site.repair, pauses_s=(0.2, 3)),
    "begin_switchover": Act("fault", 1.5, lambda site: move(site, "switchover", "run", GROUP)),
    "force_failover": Act("fault", 1.5, force_failover),
    "heal": Act("", 0, heal),
}
