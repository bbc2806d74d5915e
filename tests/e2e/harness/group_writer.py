# SPDX-License-Identifier: Apache-2.0
"""A client that numbers its rows, and remembers which of them were acknowledged, when, and by whom. It knows nothing of gtm."""
import collections
import contextlib
import itertools
import secrets
import select
import threading
import time

import psycopg2
import psycopg2.extensions

from group_servers import PG_PORT
from harness import DEADLINE_S, wait_for
from netns_harness import in_netns

Ack = collections.namedtuple("Ack", "n sent at address timeline")  # times by time.monotonic()
INSERT = "INSERT INTO orders VALUES (%s, %s) RETURNING host(inet_server_addr()), left(pg_walfile_name(pg_current_wal_insert_lsn()), 8)"


class Writer:
    """Use as a context. hosts: addresses, tried in turns for one that takes writes, as libpq does with several in a DSN (whose
    time-out cannot be below 2 s); or a function that gives them, asked for every connection. netns: where it lives."""

    def __init__(self, hosts, port=PG_PORT, timeout_s=1.0, pause_s=0.01, retry_s=0.02, netns=None):
        self.hosts = hosts if callable(hosts) else lambda: hosts
        self.port, self.timeout_s, self.pause_s, self.retry_s = port, timeout_s, pause_s, retry_s
        self.name = secrets.token_hex(4)
        self.acks = []
        self.unknown = []  # numbers that were sent and not acknowledged: they may be there or not
        self.broken = 0    # connections that the server ended, or statements that it refused
        self.last_error = None
        self.over = threading.Event()
        self.thread = threading.Thread(target=(lambda: in_netns(netns, self._run)) if netns else self._run, daemon=True)

    def __enter__(self):
        self.thread.start()
        return self

    def __exit__(self, *exc):
        self.over.set()
        self.thread.join()

    def _finish(self, con):
        end = time.monotonic() + self.timeout_s
        while (state := con.poll()) != psycopg2.extensions.POLL_OK:
            poll = select.poll()
            poll.register(con, select.POLLIN if state == psycopg2.extensions.POLL_READ else select.POLLOUT)
            if not poll.poll(max(0.0, end - time.monotonic()) * 1000):
                raise TimeoutError("no answer in time")

    def _session(self, address):
        with contextlib.closing(psycopg2.connect(host=address, port=self.port, user="app", dbname="postgres", sslmode="disable",
                                                 gssencmode="disable", target_session_attrs="read-write", async_=True)) as con:
            self._finish(con)
            cursor = con.cursor()
            while not self.over.is_set():
                n, sent = len(self.acks) + len(self.unknown), time.monotonic()
                try:
                    cursor.execute(INSERT, (self.name, n))
                    self._finish(con)
                    server, timeline = cursor.fetchone()  # not `address` behind a pooler
                    self.acks.append(Ack(n, sent, time.monotonic(), server, int(timeline, 16)))
                except (psycopg2.Error, TimeoutError) as e:
                    self.unknown.append(n)
                    self.broken += not isinstance(e, TimeoutError)
                    raise
                self.over.wait(self.pause_s)

    def _run(self):
        for turn in itertools.count():
            hosts = self.hosts()
            try:
                if hosts:
                    self._session(hosts[turn % len(hosts)])
            except (psycopg2.Error, TimeoutError) as e:
                self.last_error = str(e)
            if self.over.wait(self.retry_s):
                return

    def wait(self, address=None, deadline_s=DEADLINE_S):
        """Until a row that is sent from now on is acknowledged, by that server if one is named; returns its Ack."""
        now = time.monotonic()
        return wait_for(lambda: next((a for a in self.acks[-1:] if a.sent > now and address in (None, a.address)), None),
                        f"a write is acknowledged by {address or 'anybody'}", deadline_s,
                        shown=lambda: f"the last was {self.acks[-1:]}, the last error: {self.last_error}")

    def outage_s(self, since=0.0):
        """The longest gap between two acknowledgements that ended after `since`."""
        return max((b.at - a.at for a, b in itertools.pairwise(self.acks) if b.at > since), default=0.0)

    def lost(self, server):
        """What was acknowledged and is not on that server."""
        acks = list(self.acks)
        there = {n for n, in server.sql("SELECT n FROM orders WHERE writer = %s", self.name)}
        return [a for a in acks if a.n not in there]


def check_writers(server, *writers):
    """Nothing acknowledged is lost, and check_epochs()."""
    for writer in writers:
        lost = writer.lost(server)
        assert not lost, f"{len(lost)} of {len(writer.acks)} acknowledged rows are lost: {lost[:3]}"
    check_epochs(*writers)


def lost_s(lost):
    """For how long acknowledged writes were lost, at least: from the first answer to the last request."""
    return max(0.0, max(a.sent for a in lost) - min(a.at for a in lost)) if lost else 0.0


def check_epochs(*writers):
    """Each timeline had one writer, and none acknowledged what was sent after a later one did."""
    first, last = {}, {}
    for ack in sorted((a for w in writers for a in w.acks), key=lambda a: a.at):
        assert first.setdefault(ack.timeline, ack).address == ack.address, f"two writers: {first[ack.timeline]} and {ack}"
        last[ack.timeline] = max(last.get(ack.timeline, ack), ack, key=lambda a: a.sent)
    for old, new in itertools.combinations(sorted(first), 2):
        assert last[old].sent < first[new].at, f"a deposed primary acknowledged {last[old]} after {first[new]}"
