# SPDX-License-Identifier: Apache-2.0
"""gtm-guard for a Host of group_harness.py, in a control group of its own below the test's. A context, or close() it."""
import os
import socket
import subprocess
import tempfile
from pathlib import Path
from signal import SIGKILL

import pytest
from harness import BUILD, DEADLINE_S, wait_for

PROGRAM = BUILD / "bin" / "gtm-guard"


def within(cgroup):
    """The words before a command that is to run there."""
    return ["sh", "-c", 'echo $$ >"$0" && exec "$@"', str(cgroup / "cgroup.procs")]


def pids_of(cgroup):
    return [int(p) for p in (cgroup / "cgroup.procs").read_text().split()]


class Guard:
    def __init__(self, host):
        self.host, self.dir, self.process = host, host.dir / "guard", None
        try:
            own = Path("/proc/self/cgroup").read_text().split("0::/")[1].strip()
            top = [p for p in map(Path, ("/sys/fs/cgroup", "/sys/fs/cgroup/unified")) if (p / "cgroup.controllers").exists()][0]
            self.cgroup = Path(tempfile.mkdtemp(prefix="gtm-test-", dir=top / own))
        except (OSError, IndexError) as error:
            pytest.skip(f"no control group can be had: {error}")
        if not (self.cgroup / "cgroup.kill").exists():
            self.cgroup.rmdir()
            pytest.skip("this kernel has no cgroup.kill")
        self.dir.mkdir(exist_ok=True)

    def ask(self, *words):
        with socket.socket(socket.AF_UNIX, socket.SOCK_SEQPACKET) as link:
            link.settimeout(DEADLINE_S)
            if link.connect_ex(str(self.dir / "socket")):
                return None
            link.send("".join(f"{w}\0" for w in words).encode())
            return link.recv(1024).decode()

    def start(self, prefix=()):
        if self.process is None:
            self.process = subprocess.Popen([*within(self.cgroup), *prefix, PROGRAM, self.host.dir.owner(), self.dir / "socket", self.dir])
            wait_for(lambda: self.ask("ping"), "the guard listens")
        return self

    def pids(self):
        return pids_of(self.cgroup)

    def held(self):
        """The processes that it has taken in."""
        return [pid for group in self.cgroup.glob("database-*") for pid in pids_of(group)]

    def signal(self, signum, both=False):
        """Its first process; both: as when the whole host freezes."""
        for pid in self.pids() if both else [self.process.pid]:
            os.kill(pid, signum)

    def stop(self, signum=SIGKILL):
        """Killed while armed, it takes the server along. SIGTERM is the orderly stop."""
        if self.process is not None:
            self.process.send_signal(signum)
            code = self.process.wait(DEADLINE_S)
            self.process = None
            assert signum == SIGKILL or code == 0, f"the guard ended with {code}"
            wait_for(lambda: not self.pids(), "its second process ends")

    def close(self):
        """Kills the server too."""
        (self.cgroup / "cgroup.kill").write_text("1")
        self.stop()
        wait_for(lambda: "populated 0" in (self.cgroup / "cgroup.events").read_text(), "the control group is empty")
        for path in (*filter(Path.is_dir, self.cgroup.iterdir()), self.cgroup):
            path.rmdir()

    def __enter__(self):
        try:
            return self.start()
        except BaseException:
            self.close()
            raise

    def __exit__(self, *exc):
        self.close()
