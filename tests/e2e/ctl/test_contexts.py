# SPDX-License-Identifier: Apache-2.0
"""gtmctl's contexts: several servers, remembered nodes, nodes that die or fall silent, and the user's own files."""
import contextlib
import http.server
import json
import signal
import socket
import ssl
import threading
import time

import pytest

import gtmctl
from certs import API_PORT, Certs
from cluster_harness import Etcd, Node
from gtmctl import background, run
from harness import address, in_time, wait_for

DEAD, SILENT = f"{address(8)}:{API_PORT}", f"{address(9)}:{API_PORT}"


@pytest.fixture(scope="module", name="certs")
def fixture_certs(tmp_path_factory):
    made = Certs(tmp_path_factory.mktemp("certs"))
    made.user("admin", "ada")
    return made


def start_node(certs, number, urls):
    node = Node(address(2 + number), f"n{number}", "us-east", urls)
    certs.node("us-east", node.name)
    node.server = f"{node.address}:{API_PORT}"
    return certs.listen(node, node.name).spawn_only()


@pytest.fixture(scope="module", name="nodes")
def fixture_nodes(certs):
    with Etcd(members=1) as etcd, socket.create_server((address(9), API_PORT)), contextlib.ExitStack() as stack:
        nodes = [stack.enter_context(contextlib.closing(start_node(certs, i, etcd.urls))) for i in (1, 2)]
        wait_for(lambda: all(n.up() and n.get("/overview").item["elsewhere"] for n in nodes), "they know of each other")
        yield nodes


@pytest.fixture(name="context")
def fixture_context(certs, tmp_path, monkeypatch):
    monkeypatch.setitem(gtmctl.ENV, "XDG_CONFIG_HOME", str(tmp_path))
    (tmp_path / "gtm").mkdir()

    def write(**keys):
        cert, key = certs.pair("ada")
        contexts = [{"name": "prod", "ca": certs.ca, "cert": cert, "key": key, **keys}]
        (tmp_path / "gtm/gtmctl.yaml").write_text(json.dumps({"current": "prod", "contexts": contexts}))
    return write


def who(*args):
    """The node that answers, or the exit code."""
    ran = run(*args, "status", "-o", "json")
    return json.loads(ran.out)["item"]["node"] if ran.out else ran.code


@contextlib.contextmanager
def frozen(node):
    node.signal(signal.SIGSTOP)
    try:
        yield
    finally:
        node.signal(signal.SIGCONT)


def test_whoami(nodes, context):
    context(servers=[DEAD, nodes[1].server])
    said = dict(line.split() for line in run("whoami").out.splitlines())
    assert said.pop("Expires:") and said == {"User:": "ada", "Role:": "admin", "Context:": "prod", "Server:": nodes[1].server}


LIST = "[{name: prod, server: 'a:1', ca: c, cert: c, key: k}, {name: 'true', servers: ['b:1', 'c:1'], ca: c, cert: c, key: k}]"


@pytest.mark.parametrize("before, after", [
    ("# Zoë\ncontexts: LIST\ncurrent: prod  # now\n", '# Zoë\ncontexts: LIST\ncurrent: "true"  # now\n'),
    ("\ufeffcurrent: 'gone'\r\ncontexts: LIST\r\n", 'current: "true"\ncontexts: LIST\n'),
    ("---\n# mine\n  contexts: LIST", '---\n# mine\n  current: "true"\n  contexts: LIST'),
    ('{"contexts": LIST}', '{"current": "true", "contexts": LIST}')])
def test_context_use_changes_only_current(tmp_path, before, after):
    def ctl(*args, **env):
        return run(*args, env={"XDG_CONFIG_HOME": str(tmp_path), **env})
    assert ctl("context", "list").code == ctl("context", "use", "prod").code == 4
    real, before = tmp_path / "dotfiles.yaml", before.replace("LIST", LIST).encode()
    real.write_bytes(before)
    real.chmod(0o640)
    (tmp_path / "gtm").mkdir()
    (tmp_path / "gtm/gtmctl.yaml").symlink_to(real)
    assert [ctl("context", "use", *args).code for args in (["nope"], [""], ["true", "--dry-run"])] == [4, 2, 0] and real.read_bytes() == before
    ran = ctl("context", "use", "true", GTM_SOCKET="/x")
    assert ran.code == 0 and "GTM_SOCKET is set" in ran.err
    assert real.read_text() == after.replace("LIST", LIST) and real.stat().st_mode & 0o777 == 0o640
    rows = ctl("context", "list", "--no-headers").out.splitlines()
    assert [row.split() for row in rows] == [["prod", "no", "a:1"], ["true", "yes", "b:1,c:1"]]
    assert json.loads(ctl("context", "show", "-o", "json").out)["item"]["ca"] == str(tmp_path / "gtm/c")
    assert "a:1" in ctl("context", "show", "prod").out and ctl("context", "show", "nope").code == 4
    real.write_text(f"colour: red\ncontexts: {LIST}")
    ran = ctl("context", "use", "prod")
    assert ran.code == 1 and "colour" in ran.err and "current" not in real.read_text()
    assert ctl("completion", "bash").code == 0
    real.write_text(f"contexts: {LIST}\n\0# mine")
    assert ctl("context", "use", "prod").code == 1 and real.read_text().endswith("# mine")


def test_dead_and_silent_servers_cost_little_time(nodes, context):
    context(servers=[SILENT, DEAD, nodes[1].server])
    began = time.monotonic()
    assert who() == "n2"
    in_time(time.monotonic() - began, 8)
    ran = run("ui", "--link")
    assert ran.out.startswith(f"https://{nodes[1].server}/") and f"continuing through {nodes[1].server}" in ran.err
    with background("ui") as lines:
        wait_for(lambda: lines, "the web UI starts")


def test_every_server_is_named_when_none_answers(nodes, context):
    context(servers=[DEAD, SILENT])
    ran = run("--timeout", "1s", "status")
    assert ran.code == 3 and f"{DEAD} (" in ran.err and f"{SILENT} (no answer" in ran.err, ran.err


def test_what_is_meant_for_one_node_goes_to_no_other(nodes, context):
    context(servers=[DEAD, nodes[0].server])
    assert who("--server", nodes[1].server) == who("--context", "prod", "--server", nodes[1].server) == "n2"
    assert who("--server", DEAD) == run("reload").code == run("ui", "--end", "all").code == 3
    assert f"cannot reach gtmd at {DEAD}" in run("node", "ready").err


def test_nodes_are_remembered_for_their_cluster_only(nodes, context, tmp_path):
    memory = tmp_path / "gtm/prod.nodes.json"
    memory.write_text('{"server": [')
    context(server=nodes[0].server)
    assert who() == "n1"
    with frozen(nodes[0]):
        assert who() == who() == "n2"
        memory.write_text(memory.read_text().replace('"n2"', '"n7"'))
        assert "it is node n2, not n7" in run("--timeout", "2s", "status").err
    memory.write_text(memory.read_text().replace('"n7"', '"n2"'))
    context(server=DEAD)
    assert who() == 3


def test_a_running_command_leaves_a_node_that_falls_silent(nodes, context):
    context(servers=[n.server for n in nodes])
    with background("status", "--watch", "-o", "yaml", "--timeout", "10m") as lines:
        wait_for(lambda: "  node: n1\n" in lines, "it shows the first node")
        with frozen(nodes[0]):
            wait_for(lambda: "  node: n2\n" in lines, "and then the second")


def test_a_node_without_etcd_is_the_last_choice(nodes, certs, context):
    with contextlib.closing(start_node(certs, 3, [f"http://{DEAD}"])) as cut_off:
        wait_for(lambda: cut_off.up() and cut_off.get("/overview").item["etcd"]["up"] == 0, "it misses etcd")
        context(servers=[cut_off.server, SILENT])
        assert who() == "n3"
        context(servers=[cut_off.server, nodes[1].server])
        assert who() == "n2"


def test_a_change_is_never_sent_twice(certs, context):
    """Neither to another node, nor by libcurl on a second connection to the same one."""
    changes = []

    class DiesOfChanges(http.server.BaseHTTPRequestHandler):
        protocol_version = "HTTP/1.1"

        def do_GET(self):
            self.wfile.write(b"HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\n{}")

        def do_POST(self):
            changes.append(self.rfile.read(int(self.headers["Content-Length"])))
            self.close_connection = True

    tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    tls.load_cert_chain(*certs.node("us-east", "n1"))
    with contextlib.ExitStack() as stack:
        for n in 6, 7:
            server = stack.enter_context(http.server.ThreadingHTTPServer((address(n), API_PORT), DiesOfChanges))
            server.socket = tls.wrap_socket(server.socket, server_side=True)
            threading.Thread(target=server.serve_forever).start()
            stack.callback(server.shutdown)
        context(servers=[DEAD, *(f"{address(n)}:{API_PORT}" for n in (6, 7))])
        ran = run("signal", "push", "queue", "1")
    assert (ran.code, len(changes)) == (3, 1) and "may have taken effect" in ran.err, ran.err


def test_the_users_files_are_explained(nodes, certs, context, tmp_path):
    context(server=nodes[1].server, ca="ca.pem")
    ran = run("status")
    assert ran.code == 2 and "No such file" in ran.err and f"starts at {tmp_path}/gtm/" in ran.err, ran.err
    assert run("capacity", "forecast", "users=5").code == 0, "it needs no node"
    assert "expires" not in run("--context", "prod", "--ca", certs.ca, "status").err
    cert, key = certs.odd("soon", "URI:gtm:user/viewer/soon", days="3")
    context(server=nodes[1].server, cert=cert, key=key)
    ran = run("node", "list")
    assert ran.code == 0 and ran.err.count(f"your certificate {cert} expires at") == 1
    for wrong in {}, {"servers": []}, {"server": DEAD, "servers": [DEAD]}, {"servers": [DEAD, SILENT], "node": "n1"}:
        context(**wrong)
        assert who() == 2
