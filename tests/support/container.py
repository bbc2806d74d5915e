# SPDX-License-Identifier: Apache-2.0
"""A container without an engine: process 1 of namespaces of its own, on a read-only root, as a user without capabilities.
Needs root. Its mounts are in its namespace only, so nothing is left however it ends."""
import contextlib
import os
import pathlib
import shlex
import signal
import subprocess
from collections.abc import Mapping, Sequence

Mounts = Sequence[tuple[pathlib.Path, str, bool]]  # what, where, and whether it is read-only


def ip(words: str) -> None:
    subprocess.run(["ip", *words.split()], check=True, timeout=60)


class Network:
    """A network namespace that lasts until close(). `prefix` is the words before a command that is to run in it."""

    def __init__(self) -> None:
        self.holder = subprocess.Popen(["unshare", "--net", "sh", "-c", "ip link set lo up && echo made && exec cat"],
                                       stdin=subprocess.PIPE, stdout=subprocess.PIPE)
        assert self.holder.stdout and self.holder.stdout.readline() == b"made\n", "no network namespace"
        self.pid = self.holder.pid
        self.prefix = ["nsenter", f"--net=/proc/{self.pid}/ns/net"]

    def run(self, script: str) -> None:
        subprocess.run([*self.prefix, "sh", "-ec", script], check=True, timeout=60)

    def sysctl(self, name: str, value: str) -> None:
        assert name.startswith("net."), f"{name} is not of a network namespace"
        self.run(f"echo {shlex.quote(value)} > /proc/sys/{name.replace('.', '/')}")

    def close(self) -> None:
        self.holder.communicate()


class Container:
    """Starts at once. user: UID:GID; log: the file for all that it prints."""

    def __init__(self, root: pathlib.Path, command: Sequence[str], user: str, env: Mapping[str, str], mounts: Mounts,
                 network: Network, log: pathlib.Path) -> None:
        uid, gid = user.split(":")
        self.log = log
        self.as_user = ["/usr/bin/setpriv", f"--reuid={uid}", f"--regid={gid}", "--clear-groups", "--no-new-privs", "--inh-caps=-all",
                        "--bounding-set=-all", "/usr/bin/env", "-i", *(f"{name}={value}" for name, value in env.items())]
        devices = [(pathlib.Path("/dev", name), f"/dev/{name}", False) for name in ("null", "urandom")]
        steps = [["mount", "--bind", str(root), str(root)], ["mount", "-o", "remount,bind,ro", str(root)]]
        for source, where, read_only in [*devices, *mounts]:
            target = root / where.lstrip("/")
            target.parent.mkdir(parents=True, exist_ok=True)
            if source.is_dir():
                target.mkdir(exist_ok=True)
            elif not target.exists():
                target.touch()
            steps.append(["mount", "--bind", "-o", "ro" if read_only else "rw", str(source), str(target)])
        (root / "proc").mkdir(exist_ok=True)
        steps += [["mount", "-t", "proc", "proc", str(root / "proc")], ["exec", "chroot", str(root), *self.as_user, *command]]
        with open(log, "ab") as out:
            self.process = subprocess.Popen([*network.prefix, "unshare", "--mount", "--pid", "--fork", "--kill-child", "sh", "-ec",
                                             "\n".join(map(shlex.join, steps))], stdin=subprocess.DEVNULL, stdout=out, stderr=out)

    def first(self) -> int | None:
        """What its process 1 is called outside, while it is there."""
        with contextlib.suppress(OSError, ValueError):
            return int(pathlib.Path(f"/proc/{self.process.pid}/task/{self.process.pid}/children").read_text())
        return None

    def signal(self, number: int) -> None:
        if pid := self.first():
            with contextlib.suppress(ProcessLookupError):
                os.kill(pid, number)

    def run(self, *command: str) -> subprocess.CompletedProcess[str]:
        """As an engine's `exec`. Before the container has its root, that fails."""
        pid = self.first()
        if not pid or os.path.samefile(f"/proc/{pid}/root", "/"):
            return subprocess.CompletedProcess(command, 125, "the container does not run")
        return subprocess.run(["nsenter", f"--target={pid}", "--mount", "--pid", "--net", "--root", "--wd", *self.as_user, *command],
                              stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, timeout=120, check=False)

    def kill(self) -> None:
        self.signal(signal.SIGKILL)
        self.process.kill()
        self.process.wait()
