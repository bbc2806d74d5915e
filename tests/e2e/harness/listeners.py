# SPDX-License-Identifier: Apache-2.0
"""A node with every listener that speaks TLS, and network namespaces for tests of ports."""
import contextlib
import http.client
import os
import pathlib
import socket
import subprocess

import dns.message
import dns.query
import pytest

from certs import API_PORT, ask, context
from harness import BUILD, ZONE, Gtmd, address, cluster, managed
from netns_harness import run

TLS_PORT, PUSH_PORT = 8853, 9180
SECTIONS = ("api.tls", "dns.tls", "push.tls")


def install(node, certs, name, sections=SECTIONS, key=None):
    """The pair of that name becomes the node's, whole."""
    cert, own = certs.pair(name)
    for section in sections:
        node.write(f"{section}.key", pathlib.Path(certs.pair(key)[1] if key else own).read_text())
        node.write(f"{section}.pem", pathlib.Path(cert).read_text())


@contextlib.contextmanager
def tls_node(certs, sections=SECTIONS, intent=None):
    """Not started; its certificates are right."""
    node = Gtmd(intent or cluster(), zones={"example.com.zone": ZONE, "beat.token": "token"})
    node.write("ca.pem", pathlib.Path(certs.ca).read_text())
    text = node.node_text
    if "api.tls" in sections:
        text = text.replace(f"api: {{socket: {node.socket}}}", f"api: {{socket: {node.socket}, listen: \"{address(1)}:{API_PORT}\", "
                            "tls: {ca: ca.pem, cert: api.tls.pem, key: api.tls.key}}")
    if "dns.tls" in sections:
        text = text.replace("threads: 1}", f"threads: 1, tls: {{listen: \"{address(1)}:{TLS_PORT}\", cert: dns.tls.pem, key: dns.tls.key}}}}")
    if "push.tls" in sections:
        text += f"push: {{listen: \"{address(1)}:{PUSH_PORT}\", tls: {{cert: push.tls.pem, key: push.tls.key}}}}\n"
    node.node_text = text
    node.write("node.yaml", text)
    install(node, certs, "test-1")
    with managed(node):
        yield node


def api_serves(certs):
    try:
        return ask(address(1), certs.ca, certs.pair("admin")).status == 200
    except (OSError, http.client.HTTPException):
        return False


def dot_serves(certs):
    made = context(certs.ca)
    try:
        with made.wrap_socket(socket.create_connection((address(1), TLS_PORT), timeout=20)) as sock:
            return bool(dns.query.tcp(dns.message.make_query("plain.example.com", "A"), address(1), sock=sock, timeout=20).answer)
    except (OSError, EOFError):
        return False


def push_serves(certs):
    con = http.client.HTTPSConnection(address(1), PUSH_PORT, timeout=20, context=context(certs.ca))
    try:
        con.request("POST", "/v1/heartbeat/www/none")
        return con.getresponse().status in (401, 503)
    except (OSError, http.client.HTTPException):
        return False
    finally:
        con.close()


SERVES = {"api.tls": api_serves, "dns.tls": dot_serves, "push.tls": push_serves}


def preload(monkeypatch, name):
    """For every process that is started from now on."""
    monkeypatch.setenv("LD_PRELOAD", str(BUILD / "tests" / f"lib{name}.so"))
    monkeypatch.setenv("ASAN_OPTIONS", os.environ.get("ASAN_OPTIONS", "") + ":verify_asan_link_order=0")


@contextlib.contextmanager
def namespace(end="p"):
    """A network of its own: its name."""
    if os.geteuid() != 0:
        pytest.skip("needs root: network namespaces")
    name = f"gtm{os.getpid()}-{end}"
    try:
        run("ip", "netns", "add", name)
        run("ip", "-n", name, "link", "set", "lo", "up")
        run("ip", "-n", name, "link", "add", "late0", "type", "veth", "peer", "name", "late1")
        run("ip", "-n", name, "link", "set", "late1", "up")
    except OSError as e:
        subprocess.run(["ip", "netns", "del", name], check=False, capture_output=True)
        pytest.skip(f"network namespaces are not permitted here: {e}")
    try:
        yield name
    finally:
        subprocess.run(["ip", "netns", "del", name], check=False, capture_output=True)
