# SPDX-License-Identifier: Apache-2.0
"""A primary that runs on from a snapshot. No test can restore memory: a copy of the disk stands in for that, on which the server
is started as a primary behind its agent's back."""
import contextlib
import shutil

from group_servers import as_owner
from group_world import frozen, wait_trouble
from harness import wait_for

REFUSAL = "has lost WAL that it had sent"
FILLER = "SELECT pg_logical_emit_message(true, 'filler', repeat('x', 10000)) FROM generate_series(1, 50)"


@contextlib.contextmanager
def snapshot(host):
    """The host goes back to it at the end of the block, and would start as a primary."""
    with frozen(host.agent, host):
        as_owner("cp", "-a", host.data, copy := host.dir / "snapshot")
    yield
    host.kill_host()
    shutil.rmtree(host.data)
    copy.rename(host.data)
    (host.data / "standby.signal").unlink(missing_ok=True)


def acknowledges_nothing(group, old, writer, standby):
    """Until that standby has refused it, and the writer has given up two more commits."""
    wait_trouble(group, standby, REFUSAL)
    acks, tries = len(writer.acks), len(writer.unknown)
    wait_for(lambda: len(writer.unknown) >= tries + 2 or len(writer.acks) > acks, "two commits have waited in vain")
    assert len(writer.acks) == acks and not old.value("SELECT count(flush_lsn) FROM pg_stat_replication")
