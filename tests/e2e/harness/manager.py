# SPDX-License-Identifier: Apache-2.0
"""A service manager as gtmd sees systemd: the socket of sd_notify(3), and who said what there."""
import os
import socket
import struct
import threading
import time
from collections import namedtuple

from harness import DEADLINE_S, wait_for

Told = namedtuple("Told", "at_s pid words")


class Manager:
    """Use as a context; what is started inside tells it. told: what it heard, words by their name."""

    def __init__(self, folder, watchdog_s=None):
        self.path = str(folder / "notify")
        self.env = {"NOTIFY_SOCKET": self.path}
        if watchdog_s:
            self.env["WATCHDOG_USEC"] = str(int(watchdog_s * 1e6))
        self.sock = socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM)
        self.told = []
        self.listener = threading.Thread(target=self._listen, daemon=True)  # few messages wait in such a socket

    def __enter__(self):
        self.sock.bind(self.path)
        self.sock.setsockopt(socket.SOL_SOCKET, socket.SO_PASSCRED, 1)
        self.listener.start()
        os.environ.update(self.env)
        return self

    def __exit__(self, *exc):
        for name in self.env:
            os.environ.pop(name, None)
        self.sock.shutdown(socket.SHUT_RDWR)
        self.listener.join()
        self.sock.close()
        os.unlink(self.path)

    def _listen(self):
        while True:
            data, control, _, _ = self.sock.recvmsg(8192, 256)
            if not data:
                return
            pid = struct.unpack("=iII", control[0][2][:12])[0]
            words = dict(line.split("=", 1) for line in data.decode().splitlines())
            self.told.append(Told(time.monotonic(), pid, words))

    def ready(self):
        return any("READY" in told.words for told in self.told)

    def status(self):
        """The last STATUS=, which `systemctl status` shows; "" = none."""
        return next((told.words["STATUS"] for told in reversed(self.told) if "STATUS" in told.words), "")

    def wait_status(self, part, deadline_s=DEADLINE_S):
        wait_for(lambda: part in self.status(), f"the manager is told: {part}", deadline_s)
        return self.status()

    def heard(self, main):
        """What counts for systemd with NotifyAccess=main: the words of the main process, which may name another."""
        for told in list(self.told):
            if told.pid == main:
                yield told
                main = int(told.words.get("MAINPID", main))
