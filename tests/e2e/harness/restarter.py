# SPDX-License-Identifier: Apache-2.0
"""gtmd under a service manager that does what the unit says, with a bug that a configuration can set off (libpoison.so) and a
monotonic clock that the test moves."""
import http.client
import os
import resource
import signal
import struct
import subprocess
import threading
import time

import dns.exception

from harness import BUILD, DEADLINE_S, wait_for

RESTART_S = 0.5  # RestartSec
FINAL = (0, 2, -signal.SIGTERM)  # Restart=on-failure, RestartPreventExitStatus


class Restarter:
    """Runs the node from start() to stop(). deaths: (monotonic time, exit code) of each process that was not stopped."""

    def __init__(self, node, restart_s=RESTART_S):
        self.node, self.restart_s = node, restart_s
        self.deaths, self.process, self.thread = [], None, None
        self.lock, self.wanted = threading.Lock(), False
        self.clock = node.dir / "monotonic"
        self.clock.write_bytes(struct.pack("q", 0))
        self.env = {**os.environ, "GTM_TEST_MONOTONIC": str(self.clock),
                    "LD_PRELOAD": f"{BUILD}/tests/libpoison.so {BUILD}/tests/libclock_step.so"}
        for name in ("ASAN_OPTIONS", "TSAN_OPTIONS", "UBSAN_OPTIONS"):  # the faults here are sent by the tests
            self.env[name] = os.environ.get(name, "") + ":handle_segv=0:handle_sigbus=0:handle_abort=0"
        self.env["ASAN_OPTIONS"] += ":verify_asan_link_order=0"

    def __enter__(self):
        return self

    def __exit__(self, kind, *_):
        self.stop(signal.SIGTERM if kind is None else signal.SIGKILL)
        if kind is not None:
            print(self.node.log_text()[-8000:])

    def spawn(self, *args):
        with open(self.node.log, "ab") as log:
            process = subprocess.Popen([str(BUILD / "bin" / "gtmd"), "--config", "node.yaml", *args], env=self.env,
                                       stdin=subprocess.DEVNULL, stdout=log, stderr=log, cwd=self.node.dir)
        resource.prlimit(process.pid, resource.RLIMIT_CORE, (0, 0))
        return process

    def start(self):
        self.wanted = True
        self.process = self.spawn()
        self.thread = threading.Thread(target=self.watch, daemon=True)
        self.thread.start()
        return self

    def watch(self):
        while True:
            process = self.process
            code = process.wait()
            with self.lock:
                if not self.wanted:
                    return
                if process is not self.process:  # it has handed over
                    continue
                self.deaths.append((time.monotonic(), code))
            if code in FINAL:
                return
            time.sleep(self.restart_s)
            with self.lock:
                if not self.wanted:
                    return
                self.process = self.spawn()

    def stop(self, signum=signal.SIGTERM):
        with self.lock:
            self.wanted = False
        if self.thread is not None:
            self.process.send_signal(signum)
            self.thread.join(DEADLINE_S)
            self.thread = None

    def hand_over(self):
        with self.lock:
            old, self.process = self.process, self.spawn("--replace")
        wait_for(lambda: old.poll() == 0, "the old one ends")
        self.serving()

    @property
    def codes(self):
        return [code for _, code in self.deaths]

    def status(self):
        """{} while no process answers."""
        try:
            return self.node.get("/status", timeout=2.0).json.get("item", {})
        except (OSError, http.client.HTTPException):
            return {}

    def serving(self):
        wait_for(lambda: self.status().get("state") == "serving", "it serves")
        return self

    def kill(self, signum):
        """Until the next one serves."""
        count = len(self.deaths)
        self.process.send_signal(signum)
        wait_for(lambda: len(self.deaths) > count, "it dies")
        self.serving()

    def answer(self, name, subnet="192.0.2.0/24", timeout=0.5):
        """The addresses of an answer; None: there was no answer."""
        try:
            return [str(rd) for rrset in self.node.ask(name, subnet=subnet, timeout=timeout).answer for rd in rrset]
        except (OSError, dns.exception.DNSException):
            return None

    def back_s(self, deaths, name, want):
        """Waits for that many deaths; the seconds from the last to the first answer, which has to be `want`."""
        wait_for(lambda: len(self.deaths) >= deaths, f"it has died {deaths} times")
        got = wait_for(lambda: [a for a in [self.answer(name, timeout=0.02)] if a is not None], "it answers", every_s=0.002)
        seconds = time.monotonic() - self.deaths[deaths - 1][0]
        assert got == [want], got
        self.serving()
        return seconds

    def serve(self, minutes):
        """So much time passes, as fast as gtmd believes it: a minute for each look at the clock."""
        for _ in range(minutes):
            with open(self.clock, "r+b") as clock:
                step_ms, = struct.unpack("q", clock.read(8))
                clock.seek(0)
                clock.write(struct.pack("q", step_ms + 60_000))
            self.serving().serving()  # the first wakes its loop, the second is behind its timers
