# SPDX-License-Identifier: Apache-2.0
"""Readers of logical slots, and what gtm says of a group that has them."""
import contextlib
import re
import subprocess
import threading

import group_servers
from group_harness import GROUP
from group_servers import ENV
from group_world import findings, said
from harness import Deadline, wait_for


class Consumer:
    """pg_recvlogical with test_decoding. As a service manager would, this starts it again whenever it ends, on whichever member is
    the primary then."""

    def __init__(self, group, slot):
        self.group, self.slot, self.process = group, slot, None
        self.rows, self.errors, self.ending = set(), [], threading.Event()
        self.thread = threading.Thread(target=self.run, daemon=True)

    def run(self):
        while not self.ending.wait(0.2):
            primary = next((h for h in self.group.hosts if h.role() == "primary"), None)
            if primary is None:
                continue
            with subprocess.Popen([group_servers.PG_BIN / "pg_recvlogical", "-h", primary.dir, "-p", str(primary.port), "-U", "tester",
                                   "-d", "postgres", "--slot", self.slot, "--start", "--no-loop", "-F", "1", "-s", "1", "-f", "-"],
                                  env=ENV, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True) as self.process:
                if self.ending.is_set():
                    self.process.kill()
                for line in self.process.stdout:
                    if row := re.match(r"table public.orders: INSERT: writer\[text\]:'(.*)' n\[bigint\]:(\d+)$", line):
                        self.rows.add((row[1], int(row[2])))
                    elif line.startswith("pg_recvlogical"):
                        self.errors.append(line)

    def wait_all(self, primary):
        """It has every row that the primary has now. Returns those."""
        rows = set(primary.sql("TABLE orders"))
        with contextlib.suppress(Deadline):
            wait_for(lambda: rows <= self.rows, "the consumer has every row", every_s=0.1)
        assert not (missed := rows - self.rows), f"it has missed {len(missed)} of {len(rows)} rows: {self.errors[-3:]}"
        return rows

    def __enter__(self):
        self.thread.start()
        return self

    def __exit__(self, *exc):
        self.ending.set()
        if self.process:
            self.process.kill()
        self.thread.join()


def wait_nothing_found(group, deadline_s=30):
    """The test's servers have fsync off, and accept that."""
    def found():
        return {(h.name, name): f["found"] for h in group.hosts for name, f in findings(group, h).items() if name != "fsync"}
    wait_for(lambda: not found(), "nothing is found", deadline_s, every_s=0.3, shown=found)


def plan(group, kind, to):
    """The dry run of a move, in one line."""
    return said(group, kind, "run", GROUP, "--to", to.name, "--dry-run", *["--force"] * (kind == "failover"))
