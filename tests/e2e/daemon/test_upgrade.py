# SPDX-License-Identifier: Apache-2.0
"""An upgrade as systemd and the package do it: the watchdog hears somebody all the time, and a program that cannot take
over is told of, with what runs, what is installed, why, and what to do."""
import contextlib
import os
import shutil
import signal
import socket
import subprocess

import pytest

from handovers import replace
from harness import BUILD, DNS_PORT, ROOT, ZONE, Gtmd, address, cluster, problem_names, wait_for
from manager import Manager

WATCHDOG_S = 4


class Installed(Gtmd):
    """A gtmd whose program is a file of its own, which may be replaced."""

    def __init__(self):
        super().__init__(cluster(), zones={"example.com.zone": ZONE})
        self.program = self.dir / "gtmd"
        shutil.copy(BUILD / "bin" / "gtmd", self.program)

    def spawn(self, *args):
        with open(self.log, "ab") as log:
            return subprocess.Popen([str(self.program), *args], stdin=subprocess.DEVNULL, stdout=log, stderr=log,
                                    cwd=self.dir)

    def install(self, text):
        new = self.dir / "gtmd.new"
        new.write_text(text)
        new.chmod(0o755)
        new.replace(self.program)


@pytest.fixture(name="node")
def fixture_node():
    with contextlib.closing(Installed()) as node:
        yield node


def upgraded(node, manager):
    """What the package says when it was upgraded. systemctl is one that knows no more than the manager was told; the rest
    of what the package does to a host is left out."""
    first = node.process.pid
    tools = node.dir / "tools"
    tools.mkdir(exist_ok=True)
    (node.dir / "booted").mkdir(exist_ok=True)
    for name, text in {"systemd-sysusers": "", "install": "", "deb-systemd-invoke": "",
                       "systemctl": f'[ "$1" != show ] || cat "{tools}/${{2#--property=}}"\n'}.items():
        (tools / name).write_text("#!/bin/sh\n" + text)
        (tools / name).chmod(0o755)
    script = (ROOT / "deploy" / "debian" / "gtmd.postinst").read_text()
    assert "/run/systemd/system" in script and "/etc/gtm" in script
    node.write("postinst", script.replace("/run/systemd/system", f"{node.dir}/booted"))

    def know():
        heard = list(manager.heard(first))
        mains = [t.words["MAINPID"] for t in heard if "MAINPID" in t.words]
        status = [t.words["STATUS"] for t in heard if "STATUS" in t.words]
        for name, value in (("MainPID", mains[-1] if mains else first), ("StatusText", status[-1])):
            node.write(f"tools/{name}", f"{value}\n")

    manager.wait_status("serving")
    know()
    env = {**os.environ, "PATH": f"{tools}:{os.environ['PATH']}"}
    with subprocess.Popen(["/bin/sh", str(node.dir / "postinst"), "configure", "0.0.1"], env=env, text=True,
                          stdout=subprocess.PIPE, stderr=subprocess.STDOUT) as script:
        wait_for(lambda: know() or script.poll() is not None, "the package is configured", deadline_s=120)
        assert script.returncode == 0
        return script.stdout.read()


def test_the_package_tells_of_a_failed_upgrade(node):
    with Manager(node.dir) as manager:
        node.start()
        node.write("example.com.zone", ZONE + "plain IN A not-an-address\n")
        said = upgraded(node, manager)
        assert "the old one goes on" in said and "example.com.zone:7" in said and "systemctl kill" in said, said
        node.write("example.com.zone", ZONE)
        assert upgraded(node, manager) == ""
        assert node.process.wait(60) == 0
        node.process = None
        end(wait_for(lambda: pid_of(node), "the new one serves"))


def end(pid):
    """It is no child of ours to wait for: nobody has its port any more."""
    os.kill(pid, signal.SIGTERM)

    def closed():
        with socket.socket() as sock:
            return sock.connect_ex((address(1), DNS_PORT)) != 0

    wait_for(closed, "it stops")


def failure(node):
    return next((p for p in node.get("/problems").items if p["name"] == "UpgradeFailed"), None)


def test_the_watchdog_hears_somebody_through_a_handover(node):
    with Manager(node.dir, watchdog_s=WATCHDOG_S) as manager:
        node.start()
        first = node.process.pid
        main = first
        for _ in range(3):
            os.kill(main, signal.SIGUSR2)
            main = int(wait_for(lambda main=main: next((t.words["MAINPID"] for t in manager.heard(first)
                                                        if t.pid == main and "MAINPID" in t.words), None), "another is main"))
        wait_for(lambda: [t.pid for t in manager.heard(first) if "WATCHDOG" in t.words].count(main) > 3, "it goes on")
        wait_for(lambda: any(t.pid == main and t.words.get("STATUS") == "serving" for t in manager.heard(first)), "status")
        beats = [t.at_s for t in manager.heard(first) if "WATCHDOG" in t.words]
        gaps = [b - a for a, b in zip(beats, beats[1:])]
        assert max(gaps) < WATCHDOG_S, gaps
        end(main)
        assert manager.told[-1].words.get("STOPPING")
        assert node.process.wait(30) == 0
        node.process = None


def test_a_successor_that_refuses_the_configuration_is_told_of(node):
    with Manager(node.dir) as manager:
        node.start()
        node.write("example.com.zone", ZONE + "plain IN A not-an-address\n")
        node.process.send_signal(signal.SIGUSR2)
        told = wait_for(lambda: failure(node), "it is a problem")
        version = node.get("/version").item["version"]
        assert told["severity"] == "critical" and "example.com.zone:7" in told["detail"], told
        assert told["detail"].count(version) == 2 and "systemctl kill -s USR2" in told["hint"], told
        assert "example.com.zone:7" in manager.wait_status("upgrade failed at")
        assert node.addresses("plain.example.com") == ["192.0.2.99"]
        # What is installed is what runs: once the files are right there is nothing left to upgrade to.
        node.write("example.com.zone", ZONE)
        assert node.post("/reload").status == 200
        assert failure(node) is None and manager.wait_status("serving") == "serving"


def test_an_empty_table_of_latencies_keeps_nobody(node):
    """Earlier versions took one, and the running process goes without it, too: nothing is lost by going on."""
    node.write("cluster.yaml", cluster().replace(
        "policies:", "policies:\n  - {name: fast, pool: www, steer: latency, latency: {table: times.txt}}"))
    node.write("times.txt", "# none yet\n")
    node.start()
    assert "LatencyTableWrong" in problem_names(node)
    replace(node)
    assert "LatencyTableWrong" in problem_names(node)
    # Broken is something else: what was measured is in the memory of the running one only, perhaps.
    node.write("times.txt", "192.0.2.0/24 us-east soon\n")
    failed = node.spawn("--config", "node.yaml", "--replace")
    assert failed.wait(60) == 2 and "times.txt:1" in failure(node)["detail"]


@pytest.mark.parametrize("program, why", [
    ("#!/bin/sh\nexit 127\n", "status 127"),
    ("#!/bin/sh\nkill -SEGV $$\n", "signal 11"),
    ("#!/nowhere/sh\n", "No such file"),
])
def test_a_program_that_does_not_start_is_told_of(node, program, why):
    node.start()
    node.install(program)
    node.process.send_signal(signal.SIGUSR2)
    assert why in wait_for(lambda: failure(node), "it is a problem")["detail"]
    assert node.post("/reload").status == 200
    assert failure(node), "what is installed still cannot start"
    # The next one can.
    shutil.copy(BUILD / "bin" / "gtmd", node.dir / "good")
    (node.dir / "good").replace(node.program)
    node.process.send_signal(signal.SIGUSR2)
    old, node.process = node.process, None
    assert old.wait(60) == 0
    pid = wait_for(lambda: pid_of(node), "the next one serves")
    try:
        assert "UpgradeFailed" not in problem_names(node)
    finally:
        end(pid)


def pid_of(node):
    try:
        return node.get("/node").item["pid"]
    except OSError:
        return None
