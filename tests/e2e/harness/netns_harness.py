# SPDX-License-Identifier: Apache-2.0
"""Regions as network namespaces, joined by tests/support/programs/wan_link: delay, loss, bandwidth, stalls and cuts, also one-way.

Each region's network is 10.77.N.0/24 on its device wan0. The test itself lives in a namespace of its own, from where it
reaches every region over a management link that no cut touches. Needs root, network namespaces and /dev/net/tun; where
those are not permitted the test is skipped, and says so.
"""
import ctypes
import errno
import itertools
import math
import os
import pathlib
import signal
import socket
import subprocess
import threading

import pytest

from harness import BUILD, wait_for

CLONE_NEWNET = 0x40000000
FAR_MS = (70, 80, 150)  # round trips between the first and second, the first and third, and the second and third region
JITTER_MS, MBIT = 2, 1000
LIBC = ctypes.CDLL(None, use_errno=True)


def run(*args, stdin=None):
    done = subprocess.run(args, input=stdin, capture_output=True, text=True, timeout=30, check=False)
    if done.returncode:
        raise OSError(f"{' '.join(args)}: {done.stderr.strip()}")


def etcd_timers(round_trips_ms):
    """As distance.md advises: etcd's defaults up to 150 ms, twice as long up to 300 ms, and so on."""
    times = max(1, math.ceil(max(round_trips_ms) / 150))
    return f"--heartbeat-interval={100 * times}", f"--election-timeout={1000 * times}"


def in_netns(name, work):
    """Calls work() on a thread inside the namespace (a name, or a path): sockets that it makes stay there."""
    result = {}

    def body():
        fd = os.open(os.path.join("/var/run/netns", name), os.O_RDONLY)
        try:
            if LIBC.setns(fd, CLONE_NEWNET):
                raise OSError(ctypes.get_errno(), "setns")
            result["value"] = work()
        except BaseException as e:  # pylint: disable=broad-except
            result["error"] = e
        finally:
            os.close(fd)

    thread = threading.Thread(target=body)
    thread.start()
    thread.join()
    if "error" in result:
        raise result["error"]
    return result.get("value")


class Wan:
    """Namespaces for the regions and what carries packets between them. Use as a context."""

    def __init__(self, regions, seed=1, delay_ms=0):
        self.regions = list(regions)
        self.seed, self.delay_ms = seed, delay_ms
        self.names = {r: f"gtm{os.getpid()}-{i + 1}" for i, r in enumerate(self.regions)}
        self.link = None
        self.made = []

    def number(self, region):
        return self.regions.index(region) + 1

    def address(self, region, host):
        return f"10.77.{self.number(region)}.{host}"

    def prefix(self, region):
        """The words before a command that is to run in the region."""
        return ["ip", "netns", "exec", self.names[region]]

    def __enter__(self):
        if os.geteuid() != 0:
            pytest.skip("needs root: network namespaces")
        if not pathlib.Path("/dev/net/tun").exists():
            pytest.skip("needs /dev/net/tun")
        assert (BUILD / "tests" / "wan_link").exists(), "wan_link is not built"
        # For this thread, and whatever it starts from now on.
        if LIBC.unshare(CLONE_NEWNET):
            pytest.skip(f"network namespaces are not permitted here: {os.strerror(ctypes.get_errno())}")
        try:
            run("ip", "link", "set", "lo", "up")
            for region in self.regions:
                self.make_region(region)
            self.start_link()
        except OSError as e:
            self.__exit__(None, None, None)
            if not any(cause in str(e) for cause in ("not permitted", "Permission denied", "Unknown device type")):
                raise
            pytest.skip(f"namespaces, veth or TUN are not permitted here: {e}")
        if self.delay_ms:
            self.set_all(delay_us=self.delay_ms * 500)
        return self

    def make_namespace(self, region):
        run("ip", "netns", "add", self.names[region])

    def make_region(self, region):
        name, n = self.names[region], self.number(region)
        self.make_namespace(region)
        self.made.append(name)
        run("ip", "link", "add", f"m{n}", "type", "veth", "peer", "name", "mgmt", "netns", name)
        run("ip", "addr", "add", f"10.78.{n}.1/30", "dev", f"m{n}")
        run("ip", "link", "set", f"m{n}", "up")
        inside = ["ip", "-n", name]
        run(*inside, "link", "set", "lo", "up")
        run(*inside, "addr", "add", f"10.78.{n}.2/30", "dev", "mgmt")
        run(*inside, "link", "set", "mgmt", "up")
        run("ip", "route", "add", f"10.77.{n}.0/24", "via", f"10.78.{n}.2")

    def start_link(self):
        sites = [f"{self.names[r]}={self.number(r)}" for r in self.regions]
        self.link = subprocess.Popen([str(BUILD / "tests" / "wan_link"), str(self.seed), *sites], text=True,
                                     stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.PIPE)
        if self.link.stdout.readline() != "ready\n":
            raise OSError(self.link.stderr.read().strip())
        for region in self.regions:
            inside = ["ip", "-n", self.names[region]]
            # The link is a process: what waits for its turn on a busy machine must not be lost here.
            run(*inside, "link", "set", "wan0", "txqueuelen", "10000", "up")
            run(*inside, "-batch", "-", stdin="".join(f"addr add {self.address(region, host)}/24 dev wan0\n" for host in [*range(1, 21), 101]))
            run(*inside, "route", "add", "10.77.0.0/16", "dev", "wan0", "src", self.address(region, 1))

    def __exit__(self, *exc):
        if self.link is not None:
            self.link.stdin.close()
            self.link.send_signal(signal.SIGKILL)
            self.link.wait()
            self.link.stdout.close()
            self.link.stderr.close()
        for name in self.made:
            subprocess.run(["ip", "netns", "del", name], check=False, capture_output=True)
        self.made = []

    def say(self, text):
        self.link.stdin.write(text + "\n")
        self.link.stdin.flush()
        answer = self.link.stdout.readline().strip()
        assert not answer.startswith("error") and answer, (text, answer)
        return answer

    def set(self, source, to, **settings):
        """One direction: delay_us, jitter_us, loss_ppm, dup_ppm, cut, ordered, mbit, stall_us; see wan_link.c."""
        words = " ".join(f"{k}={int(v)}" for k, v in settings.items())
        self.say(f"link {self.names[source]} {self.names[to]} {words}")

    def set_all(self, **settings):
        for a in self.regions:
            for b in self.regions:
                if a != b:
                    self.set(a, b, **settings)

    def spread(self, round_trips_ms=FAR_MS, loss_percent=0.0, mbit=MBIT):
        """Puts the regions far apart: a round trip for each pair of them, with some jitter, and Debian's congestion control."""
        for (a, b), ms in zip(itertools.combinations(self.regions, 2), round_trips_ms, strict=True):
            jitter_ms = min(JITTER_MS, ms / 2)
            for ends in ((a, b), (b, a)):
                self.set(*ends, delay_us=(ms - jitter_ms) * 500, jitter_us=jitter_ms * 1000, ordered=1, loss_ppm=loss_percent * 1e4, mbit=mbit)
        for region in self.names:
            self.set_congestion_control(region, "cubic")

    def set_congestion_control(self, region, name):
        run("ip", "-n", self.names[region], "route", "replace", "10.77.0.0/16", "dev", "wan0", "src", self.address(region, 1), "congctl", name)

    def stall(self, region, seconds):
        """Nothing reaches or leaves the region for so long, and nothing is lost. Returns at once."""
        for other in self.regions:
            if other != region:
                self.set(region, other, stall_us=seconds * 1e6)
                self.set(other, region, stall_us=seconds * 1e6)

    def late_ms(self):
        """The most that a packet came too late since the last call, because the machine was busy."""
        return int(self.say("late").split()[1]) / 1000

    def cut(self, region, others=None, ways="both"):
        """Cuts a region off; ways: "both", "out" (nothing leaves it) or "in"."""
        for other in others or [r for r in self.regions if r != region]:
            if ways in ("both", "out"):
                self.set(region, other, cut=1)
            if ways in ("both", "in"):
                self.set(other, region, cut=1)

    def heal(self):
        self.set_all(cut=0)

    def counts(self):
        words = self.say("counts").split()
        return dict(zip(words[::2], map(int, words[1::2])))

    def reach(self, source, to, deadline_s=5.0):
        """Does a packet get from one region to the other and back?"""
        def knock():
            with socket.socket() as sock:
                sock.settimeout(1)
                return sock.connect_ex((self.address(to, 1), 9)) == errno.ECONNREFUSED
        return wait_for(lambda: in_netns(self.names[source], knock), f"{source} reaches {to}", deadline_s=deadline_s)
