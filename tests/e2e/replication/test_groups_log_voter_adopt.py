# SPDX-License-Identifier: Apache-2.0
"""The adoption of a database cluster with a log voter (`holds: log`)."""
import contextlib
import socket

from group_harness import GROUP, WHOLE_S
from group_log_voter import group_with_log_voter
from group_servers import give
from group_world import said
from harness import wait_for
from lengths import long


@long
def test_an_adoption_names_each_mistake_and_changes_nothing():
    with group_with_log_voter(found=False, settings="synchronous_commit = remote_apply") as group:
        group.world.apply()
        voter, file = group.voter, group.intent_file()

        def adopt():
            return said(group, "replication", "adopt", GROUP, "-f", str(file), "--dry-run", "--timeout", "20s")

        def says(words, what):
            wait_for(lambda: words in adopt(), what, WHOLE_S, shown=adopt)

        def take_port():
            with contextlib.suppress(OSError):  # the agent is trying it just now
                return socket.create_server((voter.address, voter.port))
            return None
        give(voter.data.mkdir() or voter.data)
        (voter.data / "PG_VERSION").write_text("15\n")
        for host in group.hosts:
            host.agent.start()
        says("needs a folder of its own", "a database's folder is refused")
        (voter.data / "PG_VERSION").unlink()
        says("remote_apply", "remote_apply is refused")
        for host in group.hosts[:2]:
            host.sql("ALTER SYSTEM SET synchronous_commit = on")
            host.sql("SELECT pg_reload_conf()")
        with wait_for(take_port, "the test has the port"):
            says("cannot listen on port", "a port in use is refused")
        says("keeps up to 64 MiB", "the adoption would go on")
        assert not list(voter.data.iterdir())
