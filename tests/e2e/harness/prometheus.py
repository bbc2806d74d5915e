# SPDX-License-Identifier: Apache-2.0
"""A real Prometheus on loopback, what it scrapes, and a front for it that counts, refuses and hangs."""
import contextlib
import http.client
import http.server
import json
import pathlib
import ssl
import subprocess
import tempfile
import threading
import urllib.parse

from certs import openssl
from gtmctl import printed as ctl
from harness import address, wait_for
from node_steps import program

PORT, SCRAPED_PORT = 19090, 19091
TYPE = ("Content-Type", "text/plain")  # Prometheus 3 scrapes nothing without it


class Handler(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        status, body, *headers = self.server.answer(self)
        with contextlib.suppress(OSError):
            self.send_response(status)
            for name, value in [("Content-Length", len(body)), *headers]:
                self.send_header(name, str(value))
            self.end_headers()
            self.wfile.write(body)

    do_POST = do_GET

    def log_message(self, *_):
        pass


@contextlib.contextmanager
def serving(at, answer, tls=None):
    """A web server. answer(request) returns the status, the body, and a (name, value) for each further header."""
    with http.server.ThreadingHTTPServer(at, Handler) as server:
        server.answer = answer
        if tls:
            server.socket = tls.wrap_socket(server.socket, server_side=True, do_handshake_on_connect=False)
            server.handle_error = lambda *_: None  # a client that does not trust it hangs up
        threading.Thread(target=server.serve_forever, args=(0.05,), daemon=True).start()
        try:
            yield server
        finally:
            server.shutdown()


class Prometheus:
    def __init__(self):
        self.address, self.scraped, self.version = address(230), b"", 0
        self.url = f"http://{self.address}:{PORT}"

    def get(self, path):
        with contextlib.closing(http.client.HTTPConnection(self.address, PORT, timeout=20)) as con:
            con.request("GET", path)
            reply = con.getresponse()
            return reply.status, reply.read()

    def gives(self, query):
        try:
            status, body = self.get("/api/v1/query?query=" + urllib.parse.quote(query))
        except OSError:
            return None
        return status == 200 and json.loads(body)["data"]["result"]

    def show(self, *lines):
        """These are all series from now on; returns when Prometheus has them."""
        self.version += 1
        self.scraped = "".join(f"{line}\n" for line in (*lines, f"shown {self.version}")).encode()
        wait_for(lambda: self.gives(f"shown == {self.version}"), "Prometheus has scraped", 60, 0.1)


@contextlib.contextmanager
def prometheus():
    p = Prometheus()
    with tempfile.TemporaryDirectory(prefix="gtm-prometheus-") as folder, serving((p.address, SCRAPED_PORT), lambda _: (200, p.scraped, TYPE)):
        config = pathlib.Path(folder) / "prometheus.yml"
        config.write_text(json.dumps({"global": {"scrape_interval": "500ms"},
                                      "scrape_configs": [{"job_name": "www", "static_configs": [{"targets": [f"{p.address}:{SCRAPED_PORT}"]}]}]}))
        with program(["prometheus", f"--config.file={config}", f"--storage.tsdb.path={folder}/data",
                      f"--web.listen-address={p.address}:{PORT}"], stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL):
            wait_for(lambda: p.gives("vector(1)"), "Prometheus answers", 60, 0.1)
            yield p


class Front:
    """Below /prom, with TLS and a token where `folder` is given. mode: "ok", "hang", or a status."""

    def __init__(self, behind, folder=None):
        self.behind, self.asked, self.mode, self.token, self.tls, self.over = behind, [], "ok", None, None, threading.Event()
        self.url = f"http{'s' if folder else ''}://{address(231)}:{PORT}/prom"
        if folder:
            self.ca, key = folder / "front.pem", folder / "front.key"
            openssl("req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-subj", "/CN=front", "-days", "90",
                    "-addext", f"subjectAltName=IP:{address(231)}", "-keyout", str(key), "-out", str(self.ca))
            self.tls, self.token = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER), "sesame-open"
            self.tls.load_cert_chain(self.ca, key)

    def answer(self, request):
        self.asked.append(urllib.parse.unquote(request.path))
        if self.token and request.headers["Authorization"] != f"Bearer {self.token}":
            return 401, b"who?"
        if self.mode == "hang":
            self.over.wait()
        return (self.mode, b"<html>") if isinstance(self.mode, int) else self.behind.get(request.path.removeprefix("/prom"))


@contextlib.contextmanager
def front(behind, folder=None):
    made = Front(behind, folder)
    with serving((address(231), PORT), made.answer, made.tls):
        try:
            yield made
        finally:
            made.mode = 503
            made.over.set()


WEBS = [address(11 + i) for i in range(3)]


def listed(node):
    """{name or name/region: the value, or why there is none}"""
    items = json.loads(ctl(node, "signal", "list", "-o", "json"))["items"]
    return {"/".join(filter(None, (i["name"], i["region"]))): i["why"] or i["value"] for i in items}


def forecasts(node):
    return {f["region"]: f for f in node.get("/capacity/forecast").items}
