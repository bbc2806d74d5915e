# SPDX-License-Identifier: Apache-2.0
"""gtmctl ui: the page on a loopback port with the caller's rights, and links to a node's own port."""
import contextlib
import http.server
import os
import pty
import re
import select
import signal
import socketserver
import threading

import pytest

from cluster_harness import Etcd, Node as Member
from gtmctl import run
from harness import address, wait_for
from openapi import check
from page_access import CSP, DIST, DRAIN, Browser, fixture_certs, fixture_shared, next_event, refusal, running, ui  # noqa: F401


def test_the_page_with_the_callers_rights(shared):
    with ui("--socket", shared.socket, end=signal.SIGINT) as here, ui(*shared.flags("vera")) as there:
        for browser, who in ((here.first, shared.get("/session").item["name"]), (there.first, "vera")):
            page = browser.fetch("GET", "/?x", headers={"Sec-Fetch-Site": "cross-site", "X-Gtm-Page": None})
            assert (page.body, page.headers["Content-Security-Policy"]) == ((DIST / "index.html").read_bytes(), CSP)
            assert browser.fetch("GET", "/", headers={"If-None-Match": page.headers["ETag"]}).status == 304
            assert browser.fetch("GET", "/app.js", headers={"Accept-Encoding": "gzip"}).headers["Content-Encoding"] == "gzip"
            assert browser.fetch("HEAD", "/app.js").status == 200
            item = check(browser.use_link(), "Session")
            assert (item["name"], item["by"]) == (who, "gtmctl") and {"HttpOnly", "SameSite=Strict"} <= set(browser.set_cookie.split("; "))
            assert browser.ask("GET", "/session").item == {k: v for k, v in item.items() if k != "key"}
            assert refusal(browser.ask("POST", "/session/links", {})) == (403, "denied")
        assert refusal(there.first.ask(*DRAIN)) == (403, "denied")
        with here.first.stream() as stream:
            next_event(stream, "overview")
            assert here.first.ask(*DRAIN).status == 200
            wait_for(lambda: next_event(stream, "overview")["status"]["endpoints"]["overridden"], "the order comes by the stream")
        assert here.first.ask(DRAIN[0], DRAIN[1], {"state": "auto"}).status == 200
        with shared.without_actions():
            assert refusal(here.first.ask(*DRAIN)) == (403, "readonly")


def test_others_on_the_host_get_nothing(shared):
    with ui("--socket", shared.socket) as port:
        browser = port.first
        assert refusal(browser.ask("GET", "/status")) == (401, "session")
        assert refusal(browser.ask("POST", "/session", {"link": "0" * 64})) == (401, "session")
        assert refusal(browser.ask("POST", "/session", "[")) == (400, "badrequest")
        assert refusal(browser.ask("POST", "/session", {"link": browser.token}, {"Origin": "http://127.0.0.1:1"})) == (403, "denied")
        browser.enter()
        assert refusal(browser.use_link()) == (401, "session")
        for headers in ({"Cookie": None}, {"X-Gtm-Page": "1"}, {"X-Gtm-Page": "gtmctl"},
                        {"X-Gtm-Page": None, "Origin": None, "Sec-Fetch-Site": None}):
            assert refusal(browser.ask(*DRAIN, headers)) == (401, "session"), headers
        for headers in ({"Origin": "http://other.example"}, {"Sec-Fetch-Site": "same-site"}, {"X-Gtm-Page": None},
                        {"Host": "other.example", "Origin": "http://other.example"}):
            assert refusal(browser.ask(*DRAIN, headers)) == (403, "denied"), headers
        assert browser.fetch("GET", "/", headers={"Host": "localhost.other.example"}).status == 403
        for path in ("/metrics", "/a.js/../api/v1/status", "//api/v1/status", "/api/v1/../v1/status", "/api/v2/status"):
            assert browser.fetch("GET", path).status == 404, path
        assert shared.get("/overrides").items == []
        with browser.stream() as stream:
            assert browser.ask("DELETE", "/session").status == 200
            stream.read()  # it ends
        assert refusal(browser.ask("GET", "/status")) == (401, "session")


def test_more_links_and_a_port_of_ones_own(shared):
    keys, terminal = pty.openpty()
    with open(keys, "wb", buffering=0) as keyboard, ui("--socket", shared.socket, stdin=terminal) as port:
        os.close(terminal)
        keyboard.write(b"\n")
        port.link().enter()
        port.process.send_signal(signal.SIGUSR1)
        port.link().enter()
        number = port.first.enter().origin.rsplit(":", 1)[1]
        taken = run("ui", "--socket", str(shared.socket), "--port", number)
        assert taken.code == 1 and f"127.0.0.1:{number}: Address already in use" in taken.err
    assert run("ui", "--socket", str(shared.dir / "none")).code == 3
    assert run("ui", "--link", "--port", "1").code == 2


def test_a_link_to_the_node_itself(shared):
    for flags in (("--socket", str(shared.socket)), shared.flags("otto")):
        done = run("ui", "--link", *flags)
        assert re.fullmatch(rf"https://{shared.server}/#link=[0-9a-f]{{64}}\n", done.out) and "works once" in done.err and "warn" not in done.err
    browser = Browser(done.out.strip(), shared.certs.ca).enter()
    assert run("ui", "--end", "all", *shared.flags("otto")).code == 10
    assert run("ui", "--end", "otto", *shared.flags("bea")).out.endswith(": 1\n")
    assert refusal(browser.ask("GET", "/status")) == (401, "session")
    assert run("ui", "--end", "all", *shared.flags("bea")).out.endswith(": 1\n")


def test_gtmd_goes_and_comes_and_a_certificate_is_revoked(certs):
    certs.user("viewer", "ruth")
    with running(certs, 2) as node, ui("--socket", node.socket) as here, ui(*node.flags("ruth")) as there:
        with here.first.enter().stream() as stream:
            assert node.stop() == 0
            assert next_event(stream, "end")["detail"]
        there.first.enter()
        for browser in (here.first, there.first):
            reply = browser.ask(*DRAIN)
            assert refusal(reply) == (502, "unavailable") and "does not answer" in reply.json["detail"] and "may have" not in reply.json["detail"]
        node.start()
        assert here.first.ask("GET", "/status").status == there.first.ask("GET", "/status").status == 200
        certs.make("revoke", "ruth")
        for _ in range(2):  # on an open connection, then in the handshake
            wait_for(lambda: there.first.ask("GET", "/version").status == 403, "it is said", every_s=0.1)


class Endless(http.server.BaseHTTPRequestHandler):
    """In gtmd's place: a stream as fast as it is read, and an answer that breaks off."""
    sent_bytes, held = 0, threading.Event()

    def do_GET(self):
        self.send_response(200)
        self.send_header("Content-Type", "text/event-stream")
        if self.path != "/api/v1/events":
            self.send_header("Content-Length", "12" if self.path == "/api/v1/session" else "100")
            self.end_headers()
            self.wfile.write(b'{"item": {}}')
            return
        self.end_headers()
        with contextlib.suppress(OSError):
            while Endless.sent_bytes < 64 << 20:
                if not select.select([], [self.connection], [], 0.3)[1]:
                    Endless.held.set()
                    continue
                Endless.sent_bytes += self.connection.send(b":" * 16383 + b"\n")

    def log_message(self, *args):
        pass


def test_a_slow_browser_holds_gtmd_up_and_costs_no_memory(tmp_path):
    with socketserver.ThreadingUnixStreamServer(str(tmp_path / "sock"), Endless) as server:
        threading.Thread(target=server.serve_forever, args=(0.02,), daemon=True).start()
        with ui("--socket", tmp_path / "sock") as port:
            before = port.first.enter() and port.memory_bytes()
            with port.first.stream() as stream:
                wait_for(lambda: Endless.held.is_set() or Endless.sent_bytes >= 64 << 20, "nothing more is read")
                assert Endless.sent_bytes < 32 << 20 and port.memory_bytes() - before < 32 << 20
                assert len(stream.read()) == Endless.sent_bytes == 64 << 20
            with pytest.raises((http.client.HTTPException, ConnectionError)):
                port.first.ask("GET", "/status")
        server.shutdown()


def test_it_goes_on_through_another_node(certs):
    with Etcd(members=1), contextlib.ExitStack() as stack:
        nodes = [stack.enter_context(contextlib.closing(Member(address(2 + i), f"n{i}", "us-east", [f"http://{address(101)}:2379"]))) for i in (1, 2)]
        for node in nodes:
            certs.node("us-east", node.name)
            certs.listen(node, node.name).spawn_only()
        flags = certs.flags(nodes[0], certs.pair("vera"))
        wait_for(lambda: nodes[0].up() and nodes[0].get("/overview").item["elsewhere"], "they know of each other")
        asked = 'gtm_api_requests_total{route="/api/v1/overview",method="GET",code="200"}'
        before = nodes[0].metrics()[asked]
        with ui(*flags) as free, ui(*flags, "--node", "n1") as bound:
            wait_for(lambda: nodes[0].metrics()[asked] > before, "it has asked who else there is")
            assert free.first.enter().ask("GET", "/node").item["name"] == "n1"
            nodes[0].stop(signal.SIGKILL)
            assert bound.first.enter().ask("GET", "/node").status == 502
            wait_for(lambda: free.first.ask("GET", "/node").status == 200, "another node answers")
            assert free.first.ask("GET", "/node").item["name"] == "n2"
            assert bound.first.ask("GET", "/node").status == 502
