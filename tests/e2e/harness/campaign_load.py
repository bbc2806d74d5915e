# SPDX-License-Identifier: Apache-2.0
"""The campaign's application: a client in each region, and a ledger of the rows that were acknowledged to them."""
import contextlib
import itertools
import threading
import time
from collections.abc import Iterator

from campaign_engine import FIRST_ROWS, SQL_ERRORS, Engine, Session
from campaign_judge import UNWAITED
from cluster_harness import REGIONS
from group_harness import WRITER, Group, Host
from group_writer import Ack
from netns_harness import in_netns

# For how long each region's client keeps the answer for the writer's name, and how long it waits for a commit. A client without a
# cache tries all members in turn instead, and is the only one that asks whether a server takes writes.
CLIENTS = ((1, 8), (8, 2), (None, 2))
PAUSE_S, RETRY_S = 0.1, 0.4
CANCEL_S = 1  # then the driver cancels the statement, and takes an answer without an error for success


class Load(contextlib.AbstractContextManager):
    def __init__(self, engine: Engine, group: Group, members: list[Host]) -> None:
        self.engine, self.group, self.members = engine, group, members
        self.rows: dict[str, set[int]] = {}  # by table, the ids that must exist
        self.risks: dict[int, str] = {}  # the ids that a plan may give up in general words, with those words
        self.acks: list[Ack] = []
        self.numbers = itertools.count(1)
        self.last_error = ""
        self.over, self.pauses = threading.Event(), 0
        self.busy = {region: threading.Lock() for region in REGIONS}
        self.threads: list[threading.Thread] = []

    def create(self, table: str, primary: Host) -> None:
        kind = self.engine.tables[table]
        with self.engine.admin(primary, 30) as session:
            session.run(f"{kind.create}; {self.engine.fill}".format(table=table, repeats=kind.note_bytes // 32))
        self.rows[table] = set(range(-FIRST_ROWS, 0))

    def __enter__(self) -> "Load":
        def live(region: str, *habits: float) -> None:
            if self.group.wan:
                in_netns(self.group.wan.names[region], lambda: self.client(region, *habits))
            else:
                self.client(region, *habits)
        self.threads = [threading.Thread(target=live, args=(region, *habits), daemon=True) for region, habits in zip(REGIONS, CLIENTS)]
        for thread in self.threads:
            thread.start()
        return self

    def __exit__(self, *exc: object) -> None:
        self.over.set()
        for thread in self.threads:
            thread.join()

    @contextlib.contextmanager
    def paused(self) -> Iterator[None]:
        """No client is connected during the block."""
        self.pauses += 1
        try:
            for lock in self.busy.values():
                with lock:
                    pass
            yield
        finally:
            self.pauses -= 1

    def client(self, region: str, cache_s: float | None, timeout_s: float) -> None:
        turns, host, expires = itertools.cycle(self.members), None, 0.0
        while not self.over.wait(RETRY_S):
            node, = self.group.world.region(region)
            if cache_s is None:
                host = next(turns)
            elif time.monotonic() > expires and node.process and (answer := node.answers(WRITER)):
                host, expires = self.group[answer[0]], time.monotonic() + cache_s
            with self.busy[region]:
                try:
                    if host and not self.pauses:
                        self.write(host, timeout_s, careful=cache_s is None)
                except SQL_ERRORS as error:
                    self.last_error = f"{host}: {error}"

    def commit(self, session: Session, script: str, n: int) -> None:
        def cancel() -> None:
            if session.cancel_risk:
                self.risks[n] = session.cancel_risk
            with contextlib.suppress(*SQL_ERRORS):
                session.cancel()
        timer = threading.Timer(CANCEL_S, cancel)
        timer.daemon = True
        timer.start()
        try:
            session.run(script)
        finally:
            timer.cancel()

    def write(self, host: Host, timeout_s: float, careful: bool) -> None:
        with self.engine.client(host, timeout_s) as session:
            (writable, timeline, waits), = session.query(self.engine.role)
            for _ in range(100):  # as in a pool, a connection has a lifetime
                if self.pauses or self.over.is_set() or (careful and not writable):
                    return
                n, sent, tables = next(self.numbers), time.monotonic(), list(self.rows.items())
                table, ids = tables[n % len(tables)]
                if not waits:
                    self.risks[n] = UNWAITED
                self.commit(session, self.engine.tables[table].write.format(table=table, n=n), n)
                ids.add(n)
                if writable and self.engine.tables[table].crash_safe:  # only such a commit shows that this is a working primary
                    self.acks.append(Ack(n, sent, time.monotonic(), host.address, None if n in self.risks else timeline))
                self.over.wait(PAUSE_S)

    def served(self, host: Host, since: float) -> bool:
        return any(ack.sent > since and ack.address == host.address for ack in self.acks[-10:])

    def take_missing(self, primary: Host) -> dict[str, set[int]]:
        """Returns the rows that the primary lacks, by table, and expects them no longer. An unreadable table lacks all its rows."""
        missing, gone = {}, []
        with self.engine.admin(primary) as session:
            for table, ids in self.rows.items():
                missing[table] = set(ids)
                try:
                    missing[table] -= {n for n, in session.query(f"SELECT id FROM {table}")}
                except SQL_ERRORS as error:
                    session.query("SELECT 1")  # raises if it was the connection that failed
                    print(f"{table} is unreadable on {primary}: {error}")
                    gone.append(table)
        for table, ids in missing.items():
            self.rows[table] -= ids
        if "imported" in gone:
            del self.rows["imported"]
        return {table: ids for table, ids in missing.items() if ids}
