# SPDX-License-Identifier: Apache-2.0
"""Errors quote a node's files only to those on its socket who could read them. For callers over TLS see test_mtls.py."""
import os
import subprocess

import pytest

from harness import ZONE, cluster, gtmd

NOBODY, GROUP = 65534, 4242


@pytest.mark.skipif(os.geteuid() != 0, reason="asking as another user needs root")
def test_a_member_of_the_sockets_group_reads_no_file_through_errors():
    with gtmd(cluster(), zones={"example.com.zone": ZONE}) as node:
        def ask(path, *flags):
            return subprocess.run(["curl", "-qs", "--noproxy", "*", "--unix-socket", node.socket, *flags, f"http://gtmd/api/v1{path}"],
                                  user=NOBODY, group=NOBODY, extra_groups=[GROUP], text=True, capture_output=True, check=False).stdout

        def is_quoted():
            said = ask("/reload", "-X", "POST")
            assert "example.com.zone" in said
            return "wrongword" in said

        zone = node.dir / "example.com.zone"
        node.dir.chmod(0o755)
        os.chown(node.socket, 0, GROUP)
        node.write(zone.name, ZONE + "hunter2 wrongword hunter3\n")
        for group, mode, quoted in (0, 0o644, True), (GROUP, 0o640, True), (GROUP, 0o604, False), (0, 0o640, False):
            os.chown(zone, 0, group)
            zone.chmod(mode)
            assert is_quoted() == quoted, oct(mode)
        for path, *flags in ("/problems",), ("/events",), ("/log",), ("/events", "-m", "2", "-H", "Accept: text/event-stream"):
            said = ask(path, *flags)
            assert "example.com.zone" in said and "wrongword" not in said and "wrongword" in str(node.get(path).json), path

        closed = node.dir / "closed"
        closed.mkdir(0o700)
        zone.chmod(0o644)
        zone.symlink_to(zone.rename(closed / zone.name))
        assert not is_quoted()
        node.write("cluster.yaml", cluster().replace("file: example", "file: closed/example"))
        assert not is_quoted()
