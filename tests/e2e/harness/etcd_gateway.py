# SPDX-License-Identifier: Apache-2.0
"""A proxy between gtmd and etcd that knows HTTP: it passes all on but what it is told to answer by itself, as a proxy with
rules of its own does, or an etcd with a trouble that cannot be made at will."""
import base64
import collections
import contextlib
import json
import socket
import threading

from cluster_harness import CLIENT_PORT
from harness import address

WRITES = ("/v3/kv/txn", "/v3/kv/put", "/v3/kv/deleterange")
GRANTS = ("/v3/lease/grant",)


def error(status, message, code=2):
    """As the gateway says it."""
    body = json.dumps({"error": message, "message": message, "code": code}).encode()
    return (f"HTTP/1.1 {status} X\r\nContent-Type: application/json\r\nContent-Length: {len(body)}\r\n"
            "Connection: close\r\n\r\n").encode() + body


class Gateway:
    """to: the address of a member. After set(), paths get that reply; None is never answered."""

    def __init__(self, to, at=60):
        self.address, self.to = address(at), to
        self.url = f"http://{self.address}:{CLIENT_PORT}"
        self.paths, self.reply = (), b""
        self.held = set()
        self.asked = collections.deque(maxlen=1000)  # the last requests: (path, body)
        self.listener = socket.create_server((self.address, CLIENT_PORT), backlog=64)
        threading.Thread(target=self.accept, daemon=True).start()

    def set(self, paths=(), reply=b""):
        self.paths, self.reply = paths, reply

    def close(self):
        with contextlib.suppress(OSError):
            self.listener.shutdown(socket.SHUT_RDWR)
        self.listener.close()
        for con in list(self.held):
            with contextlib.suppress(OSError):
                con.shutdown(socket.SHUT_RDWR)

    def __enter__(self):
        return self

    def __exit__(self, *exc):
        self.close()

    def accept(self):
        while True:
            try:
                con, _ = self.listener.accept()
            except OSError:
                return
            threading.Thread(target=self.serve, args=(con,), daemon=True).start()

    def serve(self, con):
        """One request a connection."""
        self.held.add(con)
        with contextlib.suppress(OSError, ValueError, IndexError), con, con.makefile("rb") as reader:
            head = [reader.readline()]
            while head[-1] not in (b"\r\n", b""):
                head.append(reader.readline())
            lengths = [int(line.split(b":")[1]) for line in head if line.lower().startswith(b"content-length:")]
            body = reader.read(lengths[0]) if lengths else b""
            self.asked.append((head[0].split()[1].decode(), body))
            if head[0].split()[1].decode() not in self.paths:
                self.pass_on(con, b"".join([head[0], b"Connection: close\r\n", *head[1:], body]))
            elif self.reply is None:
                con.recv(1)  # until the client gives up
            else:
                con.sendall(self.reply)
        self.held.discard(con)

    def pass_on(self, con, request):
        with socket.create_connection((self.to, CLIENT_PORT), timeout=5) as other:
            self.held.add(other)
            other.settimeout(None)
            other.sendall(request)
            ended = threading.Thread(target=self.end_with, args=(con, other), daemon=True)
            ended.start()
            with contextlib.suppress(OSError):
                while data := other.recv(65536):
                    self.before_reply(request)
                    con.sendall(self.change_reply(request, data))
            self.held.discard(other)

    def before_reply(self, request):
        """Is called before each piece of a reply is passed on."""

    def change_reply(self, request, data):  # pylint: disable=unused-argument
        """What is passed on in place of a piece of a reply."""
        return data

    @staticmethod
    def end_with(con, other):
        """A client that goes away ends its watch."""
        with contextlib.suppress(OSError):
            while con.recv(65536):
                pass
        with contextlib.suppress(OSError):
            other.shutdown(socket.SHUT_RDWR)


PREFIX = "/gtm/v1/"
JOURNAL = base64.b64encode(f"{PREFIX}operation/".encode())  # as a request names it


def written(body):
    """The keys that a transaction puts or deletes."""
    steps = json.loads(body).get("success", [])
    return [base64.b64decode(step[kind]["key"]).decode() for step in steps for kind in ("request_put", "request_delete_range") if kind in step]


class Slow(Gateway):
    """Keeps the next transaction that writes under a prefix, and all after it, until it is told to let go."""

    def __init__(self, to):
        super().__init__(to)
        self.prefix, self.on_catch, self.caught = None, None, None
        self.free = threading.Event()

    def catch(self, prefix, on_catch):
        self.free.clear()
        self.on_catch, self.caught, self.prefix = on_catch, None, PREFIX + prefix

    def pass_on(self, con, request):
        body = request.partition(b"\r\n\r\n")[2]
        if self.prefix and request.startswith(b"POST /v3/kv/txn"):
            if not self.caught and any(key.startswith(self.prefix) for key in written(body)):
                self.on_catch()
                self.caught = body
            if self.caught:
                self.free.wait()
        super().pass_on(con, request)

    def let_go(self):
        self.prefix = None
        self.free.set()


class Lagging(Slow):
    """Lets a node's copy of the store lag: it gets no news, while its writes and its reads of the journal go through."""

    def __init__(self, to):
        super().__init__(to)
        self.flows = threading.Event()
        self.flows.set()
        self.lag_s, self.journal_sent = None, False

    @contextlib.contextmanager
    def lagging(self, lag_s=0.3):
        """The lag also ends lag_s after the node has read the journal, unless that is None."""
        self.asked.clear()
        self.lag_s, self.journal_sent, self.flows = lag_s, False, threading.Event()
        try:
            yield
        finally:
            self.flows.set()

    def journal_reads(self):
        return sum(path == "/v3/kv/range" and JOURNAL in body for path, body in self.asked.copy())

    def pass_on(self, con, request):
        super().pass_on(con, request)
        if request.startswith(b"POST /v3/kv/range") and JOURNAL in request:
            self.journal_sent = True
            if self.lag_s is not None:
                threading.Timer(self.lag_s, self.flows.set).start()

    def before_reply(self, request):
        path = request.split()[1]
        if path == b"/v3/watch" or (path == b"/v3/kv/range" and JOURNAL not in request):
            self.flows.wait()
