# SPDX-License-Identifier: Apache-2.0
"""Who gets to the operators' page on api.listen and the socket: its files, other sites, ui.actions, links and sessions."""
import contextlib
import datetime
import gzip
import http.client
import os
import signal
import ssl
import time

import pytest

from certs import ask, connect, context
from harness import METRICS_PORT, UnixConnection, address, in_time, wait_for
from lengths import long
from openapi import check
from page_access import CSP, DIST, DRAIN, Browser, fixture_certs, fixture_shared, next_event, refusal, running  # noqa: F401

FAILED = (ssl.SSLError, ConnectionError)


@pytest.fixture(name="node")
def fixture_node(shared):
    yield shared
    assert shared.request("DELETE", "/sessions").status == 200


def link(node, name=None):
    """A browser without a certificate that has been given a link of that person, or of the socket's user."""
    reply = ask(node.address, node.certs.ca, node.certs.pair(name), "POST", "/session/links", "{}") if name else node.post("/session/links", {})
    return Browser(check(reply, "Link")["url"], node.certs.ca)


def certified(node, name):
    return Browser(f"https://{node.server}/", node.certs.ca, node.certs.pair(name))


def door_is_shut(node):
    try:
        return not Browser(f"https://{node.server}/", node.certs.ca).fetch("GET", "/")
    except FAILED:
        return True


def seconds_until(text):
    return datetime.datetime.fromisoformat(text).timestamp() - time.time()


# --- the files

def test_the_files_are_those_that_were_built(node):
    on_socket = certified(node, "vera")
    on_socket.connect = lambda: UnixConnection(node.socket, 30)
    types = {".html": "text/html", ".js": "text/javascript", ".css": "text/css", ".svg": "image/svg+xml"}
    for browser in (certified(node, "vera"), on_socket):
        for name in ("index.html", "app.js", "style.css", "mark.svg"):
            path = "/" + name.removesuffix("index.html")
            plain, packed = (browser.fetch("GET", path, headers={"Accept-Encoding": e}) for e in ("gzip;q=0", "br, gzip"))
            assert plain.body == gzip.decompress(packed.body) == (DIST / name).read_bytes()
            assert (plain.headers["Content-Encoding"], packed.headers["Content-Encoding"]) == (None, "gzip")
            assert plain.headers.get_content_type() == types[(DIST / name).suffix]
            assert [plain.headers[h] for h in ("Content-Security-Policy", "X-Content-Type-Options", "Referrer-Policy", "Cache-Control")] == \
                [CSP, "nosniff", "no-referrer", "no-cache"]
            again = [browser.fetch("GET", path, headers={"If-None-Match": r.headers["ETag"]}).status for r in (plain, packed)]
            assert again == [304, 200]
    assert on_socket.fetch("GET", "/../node.yaml").status == on_socket.fetch("POST", "/").status == 404
    with contextlib.closing(http.client.HTTPConnection(node.address, METRICS_PORT, timeout=30)) as con:
        assert on_socket.fetch("GET", "/", con=con).status == 404


def test_a_link_in_a_chat_loads_the_page(node):
    headers = {"Sec-Fetch-Site": "cross-site", "Sec-Fetch-Mode": "navigate", "X-Gtm-Page": None}
    for browser in (certified(node, "vera"), link(node)):
        assert browser.fetch("GET", "/?from=chat", headers=headers).status == 200


# --- a browser with a certificate

def test_who_asks(node):
    reply = certified(node, "otto").ask("GET", "/session")
    item = check(reply, "Session")
    assert (item["name"], item["role"], item["by"], item["actions"]) == ("otto", "operator", "certificate", True)
    assert 364 < seconds_until(item["ends"]) / 86400 <= 365 and "key" not in item
    assert (reply.headers["Cache-Control"], reply.headers["Content-Security-Policy"]) == ("no-store", CSP)
    assert node.get("/session").item["ends"] is None
    assert refusal(certified(node, "otto").ask("DELETE", "/session")) == (409, "conflict")


def test_other_sites_get_nothing_of_a_certificate(node):
    browser = certified(node, "bea")
    for headers in ({"Origin": "https://other.example", "Sec-Fetch-Site": None}, {"Origin": f"https://{node.address}:1", "Sec-Fetch-Site": None},
                    {"Origin": "null", "Sec-Fetch-Site": None}, {"Sec-Fetch-Site": "cross-site", "Origin": None}, {"Sec-Fetch-Site": "same-site"},
                    {"X-Gtm-Page": None}):
        for request in (DRAIN, ("GET", "/status", None), ("POST", "/reload", None)):
            assert refusal(browser.ask(*request, headers=headers)) == (403, "denied"), (headers, request)
    preflight = browser.ask("OPTIONS", "/reload", headers={"Origin": "https://other.example", "Access-Control-Request-Method": "POST"})
    assert preflight.status == 405 and not any(h.lower().startswith("access-control") for h in preflight.headers)
    assert node.get("/overrides").items == []
    assert browser.ask("GET", "/status", headers={"Sec-Fetch-Site": "none", "X-Gtm-Page": None}).status == 200  # typed


def test_without_actions_a_browser_only_looks(node):
    dry = (DRAIN[0], DRAIN[1] + "?dryRun=true", DRAIN[2])
    assert certified(node, "otto").ask(*dry).status == 200
    with node.without_actions():
        guest = link(node).enter()
        for browser in (certified(node, "bea"), guest):
            assert browser.ask("GET", "/session").item["actions"] is False
            for request in (DRAIN, dry, ("POST", "/reload"), ("DELETE", "/sessions")):
                assert refusal(browser.ask(*request)) == (403, "readonly")
        as_script = {"X-Gtm-Page": None, "Origin": None, "Sec-Fetch-Site": None}
        assert certified(node, "otto").ask(*dry, headers=as_script).status == 200
        assert guest.ask("DELETE", "/session").status == 200


# --- links and sessions

def test_a_link_lets_in_once_in_its_makers_name(node):
    assert door_is_shut(node)
    browser = link(node, "otto")
    assert browser.ask("POST", "/session?dryRun=true", {"link": browser.token}).headers["Set-Cookie"] is None
    item = check(browser.use_link(), "Session")
    assert (item["name"], item["role"], item["by"]) == ("otto", "operator", "link") and 35900 < seconds_until(item["ends"]) <= 36000
    name, *attributes = browser.set_cookie.split("; ")
    assert name.startswith("__Host-") and {"Secure", "HttpOnly", "SameSite=Strict", "Path=/"} <= set(attributes)
    assert refusal(browser.use_link()) == (401, "session")
    assert browser.ask(*DRAIN).status == 200
    entry = node.get("/audit").items[-1]
    assert (entry["who"], entry["role"], entry["why"]) == ("otto", "operator", "from the page")
    assert browser.ask(DRAIN[0], DRAIN[1], {"state": "auto"}).status == 200
    assert refusal(browser.ask("POST", "/reload")) == (403, "denied")
    file = node.dir / "data" / "sessions.json"
    wait_for(file.exists, "it is saved")
    assert file.stat().st_mode & 0o777 == 0o600
    for secret in (browser.token, browser.key, browser.cookie.split("=")[1]):
        assert secret not in file.read_text() + node.log_text()
    for what in ("link made", "link used"):
        assert any(what in line and '"otto"' in line for line in node.log_text().splitlines())
    with contextlib.closing(browser.connect()) as con:
        assert "Max-Age=0" in browser.ask("DELETE", "/session", con=con).headers["Set-Cookie"]
        assert refusal(browser.ask("GET", "/status", con=con)) == (401, "session")
    assert door_is_shut(node)
    wait_for(lambda: not file.exists(), "nothing is left of it")


def test_a_session_is_cookie_and_key(node):
    browser, other = link(node, "otto").enter(), link(node, "vera").enter()
    for headers in ({"Cookie": None}, {"X-Gtm-Page": None}, {"X-Gtm-Page": "1"}, {"X-Gtm-Page": other.key}, {"Cookie": other.cookie},
                    {"Origin": "https://other.example"}, {"Sec-Fetch-Site": "same-site"}):
        assert refusal(browser.ask("GET", "/status", headers=headers)) == (401, "session"), headers
    assert browser.ask("GET", "/status", headers={"Cookie": f"a=b; {browser.cookie}; c=d"}).status == 200


def test_a_viewer_tries_an_action(node):
    reply = link(node, "vera").enter().ask(*DRAIN)
    assert refusal(reply) == (403, "denied") and reply.json["detail"] == "vera has role viewer; this needs role operator"


def test_who_makes_links(node):
    assert link(node, "bea").use_link().item["role"] == link(node).use_link().item["role"] == "admin"
    for browser in (link(node).enter(), certified(node, "otto")):
        assert refusal(browser.ask("POST", "/session/links", {})) == (403, "denied")
    assert refusal(ask(node.address, node.certs.ca, node.certs.pair("test-1"), "POST", "/session/links", "{}")) == (403, "denied")
    assert check(node.request("DELETE", "/sessions?name=bea"), "SessionsEnd")["ended"] == 1
    assert node.request("DELETE", "/sessions").item["ended"] == 2
    assert check(node.post("/session/links?dryRun=true", {}), "Link")["url"] is None and door_is_shut(node)
    assert node.post("/session/links", {"address": "a/b:1"}).status == 400
    assert [node.post("/session/links", {"address": a}).item["address_certified"] for a in (None, "other.example:8443")] == [True, False]


def test_another_site_cannot_use_a_link(node):
    browser = link(node)
    for headers in ({"Origin": "https://other.example"}, {"X-Gtm-Page": None}):
        assert refusal(browser.ask("POST", "/session", {"link": browser.token}, headers)) == (403, "denied")
    assert refusal(node.post("/session", {"link": browser.token})) == (401, "session")  # nor the socket
    browser.enter()


def test_who_has_no_session_gets_nothing_else(node):
    stranger = link(node)
    with contextlib.closing(stranger.connect()) as con:
        for route in [*node.get("/routes").items, {"method": "GET", "path": "/nothing"}, {"method": "PATCH", "path": "/api/v1/session"}]:
            if (route["method"], route["path"]) != ("POST", "/api/v1/session") and not route["path"].startswith("/api/v1/login"):
                path = route["path"].replace("{", "").replace("}", "")
                assert refusal(stranger.fetch(route["method"], path, con=con)) == (401, "session"), route
    assert stranger.ask("GET", "/login").item["issuer"] is None and refusal(stranger.ask("POST", "/login/code")) == (409, "conflict")
    for body in ({"link": "0" * 64}, {"link": ""}, {"link": stranger.token + "0"}):
        assert refusal(stranger.ask("POST", "/session", body)) == (401, "session")
    assert [stranger.ask("POST", "/session", body).status for body in ({}, {"link": 1}, "[" * 2000)] == [400, 400, 413]
    with pytest.raises(FAILED):
        certified(node, "gone").fetch("GET", "/")  # a certificate that is shown must be good


def test_without_a_certificate_nothing_large_is_read(node):
    link(node)
    head = b"POST /api/v1/intent HTTP/1.1\r\nHost: x\r\n"
    with connect(node.address, context(node.certs.ca), timeout=10) as sock:
        sock.sendall(head + b"Content-Length: 70000\r\n\r\n")
        assert sock.recv(100).startswith(b"HTTP/1.1 413")
    with connect(node.address, context(node.certs.ca), timeout=10) as sock, pytest.raises(FAILED):
        sock.sendall(head + b"Transfer-Encoding: chunked\r\n\r\n")
        for _ in range(400):  # the line that begins a chunk never ends
            sock.sendall(b"0" * 65536)
    assert ask(node.address, node.certs.ca, node.certs.pair("vera"), "POST", "/config/validate", "#" * 200000).status != 413


def test_strangers_make_room(node):
    """Each is in the middle of a request, for which anybody else would keep the place."""
    browser, made, source = link(node).enter(), context(node.certs.ca), address(9)
    with contextlib.ExitStack() as stack:
        def come(tls):
            con = stack.enter_context(contextlib.closing(browser.connect()))
            con.sock = connect(node.address, tls, source=source)
            return con
        known = come(made)
        assert browser.ask("GET", "/version", con=known).status == 200
        began = time.monotonic()
        for _ in range(140):
            come(made).sock.sendall(b"GET / HT")
        in_time(time.monotonic() - began, 50, "connecting the strangers")  # an idle connection is closed after a minute
        assert certified(node, "vera").ask("GET", "/version", con=come(context(node.certs.ca, node.certs.pair("vera")))).status == 200
        assert browser.ask("GET", "/version", con=known).status == 200
    with contextlib.closing(browser.connect()) as con:
        assert [browser.fetch("GET", "/", con=con).headers["Connection"] for _ in range(32)][-2:] == [None, "close"]


def test_nothing_outlasts_the_makers_certificate(node):
    link(node)  # so that the others are told in words
    end = datetime.datetime.now(datetime.timezone.utc) + datetime.timedelta(seconds=4)
    node.certs.odd("brief", "URI:gtm:user/viewer/brief", days=("20200101000000Z", end.strftime("%Y%m%d%H%M%SZ")))
    late, browser = link(node, "brief"), link(node, "brief").enter()
    assert seconds_until(browser.ask("GET", "/session").item["ends"]) <= 4
    with browser.stream() as of_session, certified(node, "brief").stream() as of_certificate:
        assert [next_event(s, "end")["code"] for s in (of_session, of_certificate)] == ["session", "denied"]
    assert refusal(browser.ask("GET", "/version")) == refusal(late.use_link()) == (401, "session")


@long
def test_200_pages_behind_one_address(node):
    """They stay for longer than a stranger may."""
    browser = link(node).enter()
    with contextlib.ExitStack() as stack:
        streams = [stack.enter_context(browser.stream()) for _ in range(200)]
        stranger = stack.enter_context(contextlib.closing(browser.connect()))
        assert browser.fetch("GET", "/", con=stranger).status == 200
        stranger.sock.settimeout(45)
        assert stranger.sock.recv(1) == b""
        assert browser.ask("GET", "/status").status == 200 and node.metrics()["gtm_api_streams"] == len(streams)


@long
def test_a_link_is_late_after_a_minute(node):
    assert node.request("DELETE", "/sessions").status == 200  # nothing else keeps the door open
    began, late = time.monotonic(), link(node)
    wait_for(lambda: late.ask("POST", "/session?dryRun=true", {"link": late.token}).status == 401, "it is late", deadline_s=90, every_s=0.1)
    assert time.monotonic() - began >= 59.9 and refusal(late.use_link()) == (401, "session")
    wait_for(lambda: "its time is over" in node.log_text().rsplit("link made", 1)[1], "it is forgotten")
    assert late.fetch("GET", "/").status == 200 and refusal(late.use_link()) == (401, "session")


def test_sessions_outlast_gtmd_but_not_a_revocation(certs):
    for name in ("rita", "rolf"):
        certs.user("operator", name)
    with running(certs, 2) as node:
        stays, left, rita, rolf = (link(node, name).enter() for name in ("otto", "vera", "rita", "rolf"))
        unused = link(node, "rita")
        certs.make("revoke", "rita")
        wait_for(lambda: rita.ask("GET", "/version").status == 401, "the revocation is seen", every_s=0.1)
        assert unused.use_link().status == 401 and rolf.ask("GET", "/version").status == 200
        assert left.ask("DELETE", "/session").status == 200

        old, node.process = node.process, node.spawn("--config", "node.yaml", "--replace")
        assert old.wait(timeout=30) == 0
        assert [b.ask("GET", "/version").status for b in (stays, rolf, left, rita)] == [200, 200, 401, 401]

        ends = stays.ask("GET", "/session").item["ends"]
        node.stop(signal.SIGKILL)
        certs.make("revoke", "rolf")
        node.start()
        assert [b.ask("GET", "/version").status for b in (stays, rolf)] == [200, 401]
        assert abs(seconds_until(stays.ask("GET", "/session").item["ends"]) - seconds_until(ends)) < 1

        assert node.stop() == 0
        os.truncate(node.dir / "data" / "sessions.json", 100)
        node.start()
        assert door_is_shut(node) and "sessions cannot be read" in node.log_text()
        link(node).enter()
