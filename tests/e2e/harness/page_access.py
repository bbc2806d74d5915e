# SPDX-License-Identifier: Apache-2.0
"""What the tests of the ways to the page share: a node with api.listen, and a client that asks as the page does in a browser."""
import contextlib
import http.client
import json
import pathlib
import re
import select
import signal
import subprocess
import time
import urllib.parse

import pytest

from certs import API_PORT, Certs, Client, context
from gtmctl import ENV, GTMCTL
from harness import DEADLINE_S, ROOT, ZONE, Deadline, Gtmd, Reply, address, cluster, managed
from single_node import edit

DRAIN = ("PUT", "/pools/www/endpoints/www-us-east/admin", {"state": "drain", "reason": "from the page"})


class Node(Gtmd):
    """Standalone, on the n-th address, which its certificate names."""

    def __init__(self, certs, n=1, actions=True):
        super().__init__(cluster(), zones={"example.com.zone": ZONE})
        self.certs, self.address = certs, address(n)
        self.server = f"{self.address}:{API_PORT}"
        certs.make("node", "us-east", "test-1", address(1), address(2))
        if not (certs.dir / "ca.crl").exists():
            certs.user("viewer", "gone")
            certs.make("revoke", "gone")
        edit(self, address(1), self.address)
        certs.listen(self, more=f", crl: {certs.dir}/ca.crl")
        self.write("node.yaml", self.node_text + ("ui: {actions: true}\n" if actions else ""))

    @contextlib.contextmanager
    def without_actions(self):
        before = (self.dir / "node.yaml").read_text()
        self.write("node.yaml", self.node_text)
        assert self.post("/reload").status == 200
        try:
            yield
        finally:
            self.write("node.yaml", before)
            assert self.post("/reload").status == 200

    def flags(self, name):
        """gtmctl's, for asking as that person."""
        return self.certs.flags(self, self.certs.pair(name))


class Browser:
    """Keeps the cookie and the key, and sends the headers that a browser adds. A header given as None is left out."""

    def __init__(self, url, ca=None, pair=None):
        parts = urllib.parse.urlsplit(url)
        self.origin, self.token = f"{parts.scheme}://{parts.netloc}", parts.fragment.removeprefix("link=")
        self.cookie, self.key, self.set_cookie = None, "1", None
        self.connect = (lambda: Client(parts.hostname, context(ca, pair))) if parts.scheme == "https" else \
            (lambda: http.client.HTTPConnection(parts.hostname, parts.port, timeout=DEADLINE_S))

    def send(self, con, method, path, body=None, headers=None):
        usual = {"X-Gtm-Page": self.key, "Cookie": self.cookie, "Sec-Fetch-Site": "same-origin", "Origin": None if method == "GET" else self.origin,
                 "Content-Type": None if body is None else "application/json"}
        con.request(method, path, body=json.dumps(body) if isinstance(body, dict) else body,
                    headers={k: v for k, v in {**usual, **(headers or {})}.items() if v is not None})
        return con.getresponse()

    def fetch(self, method, path, body=None, headers=None, con=None):
        """The body stays bytes."""
        with contextlib.nullcontext(con) if con else contextlib.closing(self.connect()) as used:
            reply = self.send(used, method, path, body, headers)
            return Reply(reply.status, reply.headers, reply.read())

    def ask(self, method, path, body=None, headers=None, con=None):
        return self.fetch(method, "/api/v1" + path, body, headers, con)

    def use_link(self):
        reply = self.ask("POST", "/session", {"link": self.token})
        if reply.status == 200:
            self.set_cookie = reply.headers["Set-Cookie"]
            self.cookie, self.key = self.set_cookie.split(";")[0], reply.item["key"]
        return reply

    def enter(self):
        reply = self.use_link()
        assert reply.status == 200, reply.body
        return self

    @contextlib.contextmanager
    def stream(self):
        with contextlib.closing(self.connect()) as con:
            with contextlib.closing(self.send(con, "GET", "/api/v1/events", headers={"Accept": "text/event-stream"})) as reply:
                assert (reply.status, reply.headers.get_content_type()) == (200, "text/event-stream")
                yield reply


def next_event(stream, name):
    """The data of the next event of that name."""
    end = time.monotonic() + DEADLINE_S
    for line in stream:
        if time.monotonic() > end:
            raise Deadline(f"no event {name}")
        if line == f"event: {name}\n".encode():
            return json.loads(next(x for x in stream if x.startswith(b"data:"))[5:])
    raise AssertionError(f"the stream has ended without {name}")


def refusal(reply):
    assert reply.headers["Content-Type"] == "application/problem+json" and reply.json["detail"], reply.body
    return reply.status, reply.json["code"]


DIST = ROOT / "gtm" / "ui" / "dist"
CSP = ("default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; connect-src 'self'; base-uri 'none'; form-action 'none'; "
       "frame-ancestors 'none'; require-trusted-types-for 'script'")


@pytest.fixture(scope="module", name="certs")
def fixture_certs(tmp_path_factory):
    made = Certs(tmp_path_factory.mktemp("certs"))
    for role, name in (("viewer", "vera"), ("operator", "otto"), ("breakglass", "bea")):
        made.user(role, name)
    return made


@contextlib.contextmanager
def running(certs, n):
    with managed(Node(certs, n)) as node:
        yield node.start()


@pytest.fixture(scope="module", name="shared")
def fixture_shared(certs):
    with running(certs, 1) as node:
        yield node


class Ui:
    def __init__(self, process):
        self.process = process
        self.first = self.link()

    def link(self):
        assert select.select([self.process.stdout], [], [], DEADLINE_S)[0], "no link"
        line = self.process.stdout.readline()
        assert line, self.process.stderr.read()
        return Browser(json.loads(line)["url"])

    def memory_bytes(self):
        return int(re.search(r"VmHWM:\s*(\d+)", pathlib.Path(f"/proc/{self.process.pid}/status").read_text()).group(1)) * 1024


@contextlib.contextmanager
def ui(*args, stdin=subprocess.DEVNULL, end=signal.SIGTERM):
    with subprocess.Popen([GTMCTL, "ui", "-o", "json", *map(str, args)], stdin=stdin, stdout=subprocess.PIPE, stderr=subprocess.PIPE, env=ENV,
                          bufsize=0) as process:
        try:
            yield Ui(process)
            process.send_signal(end)
            assert process.wait(timeout=DEADLINE_S) == 0, process.stderr.read()
        finally:
            process.kill()
