# SPDX-License-Identifier: Apache-2.0
"""Hands a gtmd over to its successor, under a load of queries of which none may be lost."""
import contextlib
import select
import socket
import struct
import threading
import time

import dns.message

from harness import DNS_PORT, address, wait_for

LOST_S = 5.0
QUERY = dns.message.make_query("plain.example.com", "A").to_wire()


def question(number):
    """The query as octets, with the number as its id."""
    return struct.pack("!H", number & 0xFFFF) + QUERY[2:]


class UdpLoad(threading.Thread):
    """Keeps a few queries on their way from each of several sockets; a query unanswered for LOST_S is lost."""

    def __init__(self, at, pause_s, sockets=8, window=4):
        super().__init__(daemon=True)
        self.sockets = [socket.socket(socket.AF_INET, socket.SOCK_DGRAM) for _ in range(sockets)]
        self.at, self.pause_s, self.window = at, pause_s, window
        self.ended = False
        self.sent = self.answered = self.wrong = 0
        self.lost = []
        self.slowest_s = 0.0
        self.waiting = {}
        self.error = None

    def run(self):
        try:
            self.load()
        except Exception as e:  # pylint: disable=broad-except
            self.error = e

    def load(self):
        poll = select.epoll()
        by_fd, free = {}, {}
        for sock in self.sockets:
            sock.setblocking(False)
            sock.connect((self.at, DNS_PORT))
            poll.register(sock, select.EPOLLIN)
            by_fd[sock.fileno()] = sock
            free[sock.fileno()] = self.window
        number = 0
        while not self.ended or self.waiting:
            for fd, sock in by_fd.items():
                while free[fd] and not self.ended:
                    number = (number + 1) & 0xFFFF
                    if (fd, number) in self.waiting:
                        break
                    sock.send(question(number))
                    self.waiting[fd, number] = time.monotonic()
                    free[fd] -= 1
                    self.sent += 1
            for fd, _ in poll.poll(0.1):
                with contextlib.suppress(BlockingIOError):
                    while True:
                        self.take(fd, by_fd[fd].recv(4096), free)
            self.give_up(free)
            time.sleep(self.pause_s)

    def take(self, fd, reply, free):
        now = time.monotonic()
        began = self.waiting.pop((fd, struct.unpack("!H", reply[:2])[0]), None)
        if began is None:
            return  # late, or twice
        free[fd] += 1
        self.answered += 1
        self.wrong += reply[3] & 15 != 0 or reply[6:8] != b"\x00\x01"
        self.slowest_s = max(self.slowest_s, now - began)

    def give_up(self, free):
        now = time.monotonic()
        for (fd, number), began in list(self.waiting.items()):
            if now - began > LOST_S:
                del self.waiting[fd, number]
                free[fd] += 1
                self.lost.append(now)


class TcpLoad(threading.Thread):
    """A connection and a query after another; any that fails is lost."""

    def __init__(self, at, pause_s):
        super().__init__(daemon=True)
        self.at, self.pause_s = at, pause_s
        self.ended = False
        self.answered = 0
        self.lost = []
        self.slowest_s = 0.0

    def run(self):
        query = question(7)
        while not self.ended:
            began = time.monotonic()
            try:
                with socket.create_connection((self.at, DNS_PORT), timeout=LOST_S) as con:
                    con.sendall(struct.pack("!H", len(query)) + query)
                    reply = con.recv(4096)
                    while len(reply) < 2 or len(reply) < 2 + struct.unpack("!H", reply[:2])[0]:
                        part = con.recv(4096)
                        if not part:
                            raise OSError("closed before the answer")
                        reply += part
                self.answered += 1
                self.slowest_s = max(self.slowest_s, time.monotonic() - began)
            except OSError as e:
                self.lost.append(e)
            time.sleep(self.pause_s)


@contextlib.contextmanager
def load(pause_s=0, at=None):
    """Without pauses it takes a whole core. That is worth it where sockets are closed, so that queries are always in flight."""
    at = at or address(1)
    threads = [UdpLoad(at, pause_s), TcpLoad(at, pause_s), TcpLoad(at, pause_s)]
    for thread in threads:
        thread.start()
    try:
        wait_for(lambda: all(t.answered > 20 for t in threads), "the load runs")
        yield threads
    finally:
        for thread in threads:
            thread.ended = True
        for thread in threads:
            thread.join(30)


def check_load(threads):
    for thread in threads:
        thread.ended = True
    for thread in threads:
        thread.join(30)
    assert threads[0].error is None
    assert not threads[0].wrong
    lost = [t.lost for t in threads]
    assert lost == [[], [], []], f"of {[t.answered for t in threads]}"


def replace(node, deadline_s=60):
    """Starts a successor and waits until it serves and the old one has ended by itself."""
    old = node.process
    node.process = node.spawn("--config", "node.yaml", "--replace")
    wait_for(lambda: old.poll() is not None or node.process.poll() is not None, "one of the two has ended", deadline_s)
    said = [line for line in node.log_text().splitlines() if '"level":"info"' not in line or "handover" in line]
    assert old.poll() == 0, "\n".join(said[-20:])
    wait_for(node.ready, "the successor serves")
