# SPDX-License-Identifier: Apache-2.0
"""The outgoing proxy, with a real tinyproxy; logins at Prometheus; passwords in URLs."""
import base64
import contextlib
import hashlib
import json
import re
import subprocess
import types

import pytest

from certs import Certs, ask
from cluster_harness import Etcd, Node
from gtmctl import printed as ctl
from harness import ROOT, ZONE, address, cluster, gtmd, health_of, wait_for
from prometheus import front, listed, prometheus, serving
from single_node import listens

ZONES = {"example.com.zone": ZONE}
PROXY, SERVER = address(210), f"{address(211)}:8080"


@pytest.fixture(scope="module", name="prom")
def fixture_prom():
    with prometheus() as made:
        yield made


@pytest.fixture(name="proxy")
def fixture_proxy(tmp_path):
    (tmp_path / "proxy.conf").write_text(f"Port 3128\nListen {PROXY}\nBasicAuth gtm hush-proxy\nConnectPort 19090\nMaxClients 50\n")
    (tmp_path / "password").write_text("hush-proxy\n")
    with subprocess.Popen(["tinyproxy", "-d", "-c", tmp_path / "proxy.conf"], stdout=subprocess.DEVNULL) as process:
        try:
            wait_for(lambda: listens(PROXY, 3128), "tinyproxy listens")
            yield types.SimpleNamespace(kill=process.kill,
                                        keys={"url": f"http://{PROXY}:3128", "user": "gtm", "password": {"file": str(tmp_path / "password")}})
        finally:
            process.kill()


@pytest.fixture(name="seen")
def fixture_seen(prom):
    """The headers of the last request at SERVER, by the first word of its path. Queries go on to Prometheus."""
    def answer(request):
        request.rfile.read(int(request.headers["Content-Length"] or 0))
        word, _, rest = request.path[1:].partition("/")
        seen[word] = request.headers
        if rest.startswith("api/v1/query"):
            return prom.get("/" + rest)
        return 200, b'{"AccessKeyId": "a", "SecretAccessKey": "b", "Token": "c"}' if word == "agent" else b"{}"

    seen = {}
    with serving((address(211), 8080), answer):
        yield seen


def test_what_goes_through_the_proxy(proxy, seen, tmp_path, monkeypatch):
    (tmp_path / "exec").mkdir(0o755)
    (tmp_path / "exec" / "page").write_text(f"#!/bin/sh\ncurl -sf http://{SERVER}/program\n")
    (tmp_path / "exec" / "page").chmod(0o755)
    text = cluster(addresses=[address(211)], regions=["us-east"], extra=f"""
alerts: [{{to: [{{webhook: "http://{SERVER}/alert"}}, {{command: [page]}}]}}]
signals:
  - {{name: a, prometheus: "http://{SERVER}/signal", query: "1", interval: 1s}}
  - {{name: b, cloudwatch: {{expression: x, region: us-east-1}}, interval: 1s}}
plans: [{{name: tell, steps: [{{name: one, http: {{url: "http://{SERVER}/hook"}}, class: safe}}]}}]
fleets:
  - {{name: www, pool: www, provider: {{kind: webhook, url: "http://{SERVER}/provider"}}}}
""")
    monkeypatch.setenv("AWS_CONTAINER_CREDENTIALS_FULL_URI", f"http://{SERVER}/agent")
    monkeypatch.setenv("http_proxy", f"http://gtm:hush-proxy@{PROXY}:3128")
    lines = f"exec_dir: {tmp_path}/exec\ntraces: {{url: 'http://{SERVER}/trace'}}\n"
    with gtmd(text, zones=ZONES, node=lines) as node:
        assert listed(node)["a"] == 1 and "Via" not in seen["signal"], "the environment alone sets no proxy"
        assert "no credentials for AWS" in listed(node)["b"]
        lines = node.node_text + f"aws: {{credentials: {{role: pod}}, endpoint: 'http://{SERVER}/aws'}}\nvars: {{proxy: {{env: http_proxy}}}}\n"
        node.write("node.yaml", lines + "proxy: {url: $(proxy)}\n")
        ctl(node, "reload")
        ctl(node, "alert", "test", "--yes")
        ctl(node, "plan", "run", "tell", "--yes", "--reason", "test")
        ways = {**dict.fromkeys(("alert", "program", "signal", "aws", "hook", "provider", "trace"), True), "agent": False, "healthz": False}
        wait_for(lambda: listed(node) and {word: "Via" in seen[word] for word in list(seen)} == ways, "each goes its way", every_s=0.3)
        node.write("node.yaml", lines + "proxy: {url: $(proxy), except: 'a.test,127.0.0.0/8'}\n")
        ctl(node, "reload")
        wait_for(lambda: listed(node) and "Via" not in seen["signal"], "an exception goes directly", every_s=0.3)
        assert "Proxy-Authorization" not in seen["signal"] and "hush" not in node.log_text()


def test_tls_through_the_proxy_and_its_failures(proxy, prom, tmp_path, monkeypatch):
    monkeypatch.setenv("no_proxy", "*")
    with front(prom, tmp_path) as secured:
        secured.token = None
        signals = [{"name": name, "prometheus": url, "query": "7", "interval": "1s"}
                   for name, url in {"tls": secured.url, "plain": prom.url, "forbidden": f"https://{prom.address}:19091"}.items()]
        keys = {**proxy.keys, "ca": str(secured.ca)}
        with gtmd(cluster(extra=f"signals: {json.dumps(signals)}\n"), zones=ZONES, node=f"proxy: {json.dumps(keys)}\n") as node:
            got = listed(node)
            assert (got["tls"], got["plain"]) == (7, 7) and "the proxy forbids the server (HTTP 403)" in got["forbidden"]
            (tmp_path / "password").unlink()
            wait_for(lambda: all("proxy.password" in str(why) for why in listed(node).values()), "the login is blamed", every_s=0.3)
            proxy.kill()
            wait_for(lambda: all("through the proxy" in str(why) for why in listed(node).values()), "the proxy is blamed", every_s=0.3)


def test_logins_of_signals_and_monitors(seen):
    login = {"query": "7", "user": "123", "password": {"file": "password"}, "tenant": "a|b", "headers": {"file": "headers"}}
    monitor = {"name": "web", "kind": "prometheus", "prometheus": f"http://{SERVER}/monitor", "above": 9, "interval": "500ms", **login}
    text = cluster(extra=f"signals: [{json.dumps({'name': 's', 'prometheus': f'http://{SERVER}/signal', 'interval': '1s', **login})}]\n")
    text = re.sub(r"\{name: web, kind: http.*", json.dumps(monitor), text)
    with gtmd(text, zones={**ZONES, "password": "hush: “é” \r\n", "headers": "X-Key: hush\r\n"}) as node:
        assert listed(node)["s"] == 7
        wait_for(lambda: "monitor" in seen and set(health_of(node).values()) == {"up"}, "the monitor has asked")
        for headers in seen["signal"], seen["monitor"]:
            assert headers["Authorization"] == "Basic " + base64.b64encode("123:hush: “é” ".encode()).decode()
            assert (headers["X-Scope-OrgID"], headers["X-Key"]) == ("a|b", "hush")
        node.write("headers", "hush\n")
        wait_for(lambda: "Name: value" in str(listed(node)["s"]), "files are read again", every_s=0.3)
        assert "hush" not in listed(node)["s"]


def with_password(password):
    url = f"http://u:{password}@{SERVER}"
    return cluster(extra=f"""alerts: [{{to: [{{webhook: "{url}/alert?token={password}"}}]}}]
signals: [{{name: s, prometheus: "{url}/signal", query: "1"}}]
plans: [{{name: www, steps: [{{name: one, http: {{url: "{url}/hook"}}, class: safe}}]}}]
fleets: [{{name: www, pool: www, provider: {{kind: webhook, url: "{url}/provider"}}}}]
""")


def test_no_password_of_a_url_is_printed(seen, tmp_path):
    def said(*words, code=0):
        ran = node.ctl(*words)
        assert "hush" not in ran.out + ran.err and code in (None, ran.code), ran.out + ran.err
        return ran.out + ran.err

    certs = Certs(str(tmp_path))
    certs.node("us-east", "n1")
    certs.user("viewer", "viewer")
    file, password = tmp_path / "cluster.yaml", "hush" * 300  # longer than any text that is cut short
    (tmp_path / "example.com.zone").write_text(ZONE)
    with Etcd(members=1) as etcd, contextlib.closing(Node(address(2), "n1", "us-east", etcd.urls)) as node:
        certs.listen(node, "n1")
        wait_for(node.spawn_only().up, "the node is up")
        files = [{"name": "cluster.yaml", "text": with_password("hush")}, {"name": "example.com.zone", "text": ZONE}]
        wait_for(lambda: node.post("/intent", {"files": files}).status == 200, "the first revision is applied", every_s=0.2)
        text = with_password(password).replace(f"token={password}", "token=hush")
        file.write_text(text)
        assert f"http://u:***@{SERVER}/signal" in said("diff", "-f", str(file), code=None)
        said("apply", "-f", str(file), "--yes")
        wait_for(lambda: node.status()["cluster"]["intent"] == 2, "it is active")
        assert listed(node)["s"] == 1 and base64.b64decode(seen["signal"]["Authorization"][6:]).decode() == f"u:{password}"
        assert f"http://u:***@{SERVER}/alert?token=***" in said("config", "show")
        said("plan", "run", "www", "--yes", "--reason", "test")
        said("alert", "test", "--yes")
        routes = re.findall(r'GTM_API_GET, V1 "([^"]+)"', (ROOT / "gtm" / "api" / "routes.c").read_text())
        operation = node.get("/operations").items[0]["id"]
        for route in [r for r in routes if not re.search("stream|snapshot|peer", r)] + ["/intent/diff?from=1&to=2", f"/operations/{operation}"]:
            assert "hush" not in str(node.get(re.sub(r"\{.*?\}", "www", route)).body), route
        assert "hush" not in node.log_text() and node.ctl("export").out == text
        chunks = [hashlib.sha256(small.encode()).hexdigest() for small in (with_password("hush"), ZONE)]
        assert [ask(node.address, certs.ca, certs.pair("viewer"), "GET", f"/intent/blobs/{c}").status for c in chunks] == [403, 200]

        for wrong, word in (with_password("***"), "stars"), (text.replace("http://", "htp://"), "wants"), (text.replace("query", "qery"), "qery"):
            file.write_text(wrong)
            assert word in said("validate", "-f", str(file), code=1)
