# SPDX-License-Identifier: Apache-2.0
"""Runs drills that make a copy beside a standby, and sees that nothing of it is left."""
import ctypes
import json
import os
import re

import pytest

from group_harness import GROUP
from group_servers import proc
from harness import DEADLINE_S, wait_for

RUN_S = 4 * DEADLINE_S
# The call is landlock_create_ruleset(NULL, 0, LANDLOCK_CREATE_RULESET_VERSION), which has this number on amd64 and arm64.
needs_landlock = pytest.mark.skipif(ctypes.CDLL(None).syscall(*map(ctypes.c_long, (444, 0, 0, 1))) < 1, reason="the kernel has no Landlock")


def begin(group, name, deadline_s=RUN_S):
    """Its id. The precheck's patience is for a calm day, not for a busy machine."""
    wait_for(lambda: not (tried := try_it(group, name))["outcome"] and not tried["waits"], f"{name} could begin", deadline_s, every_s=0.3)
    return json.loads(group.order("drill", "run", name, "--yes", "--no-wait", "-o", "json"))["item"]["id"]


def try_it(group, name):
    return json.loads(group.ctl("drill", "run", name, "--dry-run", "-o", "json").out)["item"]


def folders(host):
    return list(host.agent.state.glob("*.copy-*"))


def processes(host):
    """Of its copies."""
    def works_there(pid):
        try:
            return os.readlink(f"/proc/{pid}/cwd").startswith((str(host.agent.state), str(host.dir / "copies")))
        except OSError:
            return False
    folder = f"{host.agent.state}/{GROUP}@{host}.copy-"
    return [pid for pid in os.listdir("/proc") if pid.isdigit() and (works_there(pid) or folder in proc(pid, "cmdline"))]


def ended(group, run, outcome, words):
    """The report; nothing of the copy is left."""
    report = json.loads(wait_for(lambda: group.etcd.get(f"archive/drill/{run}"), "its report", RUN_S, every_s=0.5))
    assert report["outcome"] == outcome and re.search(words, report["verdict"]), json.dumps(report, indent=1)
    assert not any(folders(h) or processes(h) for h in group.hosts) and not group.etcd.get(f"group/{GROUP}/copy")
    return report
