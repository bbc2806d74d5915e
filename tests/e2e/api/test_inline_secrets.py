# SPDX-License-Identifier: Apache-2.0
"""Nobody below the role admin reads a secret that cluster.yaml holds directly."""
import contextlib
import hashlib
import re

from certs import Certs, ask
from cluster_harness import Etcd, Node
from gtmctl import run
from harness import ROOT, ZONE, address, cluster, wait_for

SERVER = f"{address(211)}:9"  # nothing listens there
MONITORS = """monitors:
  - {name: query, kind: http, port: 9, path: "/healthz?k=HUSH", interval: 200ms}
  - {name: send, kind: tcp, port: 9, send: "AUTH HUSH", interval: 200ms}
  - name: args
    kind: exec
    program: fail
    interval: 200ms
    args:
      - -p
      - HUSH
"""
REST = f"""alerts:
  - to:
      - {{format: slack, webhook: "https://{SERVER}/services/T1/B1/HUSH"}}
      - {{webhook: "http://{SERVER}/hook?k=HUSH"}}
      - {{command: [fail, HUSH]}}
signals: [{{name: s, prometheus: "http://u:HUSH@{SERVER}", query: "1", interval: 1s}}]
plans:
  - name: www
    steps:
      - {{name: one, http: {{url: "http://{SERVER}/HUSH"}}, class: safe}}
      - {{name: two, exec: {{program: fail, args: [HUSH]}}, class: safe}}
fleets: [{{name: www, pool: www, provider: {{kind: webhook, url: "http://{SERVER}/HUSH"}}}}]
"""


def with_secrets(secret):
    text = cluster(extra=REST).replace("monitors:\n", MONITORS).replace("monitors: [web]", "monitors: [query, send, args]")
    return text.replace("HUSH", secret)


def test_no_route_shows_a_viewer_or_an_operator_a_secret(tmp_path):
    certs = Certs(str(tmp_path))
    certs.node("us-east", "n1")
    for role in ("viewer", "operator", "admin"):
        certs.user(role, role)
    (tmp_path / "exec").mkdir(0o755)
    (tmp_path / "exec/fail").write_text("#!/bin/sh\nexit 1\n")
    (tmp_path / "exec/fail").chmod(0o755)
    plain = cluster(extra='# alerts: [{to: [{webhook: "https://alerts.example.com/gtm"}]}]\n')
    texts = [plain, with_secrets("hush1Zq81xWv5"), with_secrets("hush2LmT0pKd7"), plain + f"#   webhook: https://{SERVER}/hush3Rb3YhN2c\n"]

    def get(role, path):
        return ask(node.address, certs.ca, certs.pair(role), "GET", path)

    def apply(revision):
        files = [{"name": "cluster.yaml", "text": texts[revision - 1]}, {"name": "example.com.zone", "text": ZONE}]
        wait_for(lambda: node.post("/intent", {"files": files, "allow_mass_delete": True}).status == 200, "it is applied", every_s=0.2)
        wait_for(lambda: node.status()["cluster"]["intent"] == revision, "it is active")

    with Etcd(members=1) as etcd, contextlib.closing(Node(address(2), "n1", "us-east", etcd.urls, node=f"exec_dir: {tmp_path}/exec\n")) as node:
        certs.listen(node, "n1")
        wait_for(node.spawn_only().up, "the node is up")
        for revision in (1, 2, 3):
            apply(revision)
        node.ctl("alert", "test", "--yes", "--timeout", "2s")
        assert node.post("/plans/www/run", {"reason": "test"}).status < 300
        wait_for(lambda: "PARKED" in node.get("/operations").body and "connection refused" in node.log_text(), "the calls have failed")
        operation = node.get("/operations").items[0]["id"]
        routes = re.findall(r'GTM_API_GET, V1 "([^"]+)"', (ROOT / "gtm/api/routes.c").read_text())
        paths = {re.sub(r"\{.*?\}", word, route.replace("{pool}", "www")) for route in routes if "stream" not in route
                 for word in ("www", "www-us-east", "s", "query", "send", "args", "3", operation)}
        paths |= {f"/intent/diff?from={a}&to={b}" for a in range(4) for b in (1, 2, 3)}
        assert [(role, path) for role in ("viewer", "operator") for path in sorted(paths) if "hush" in get(role, path).body] == []
        assert "hush2" in get("admin", "/config").body and "hush2" in get("admin", "/intent/diff").body

        shown = get("viewer", "/config").item["intent"]
        assert [to.get("webhook") or to["command"] for to in shown["alerts"][0]["to"]] == [
            f"https://{SERVER}/***", f"http://{SERVER}/hook?***", ["fail", "***"]]
        assert get("viewer", "/intent/diff?from=0&to=1").item["files"][0]["lines"]
        apply(4)
        assert "hush" not in get("viewer", "/intent/diff?from=1&to=4").body
        chunks = [hashlib.sha256(text.encode()).hexdigest() for text in (*texts, ZONE)]
        assert [get("viewer", f"/intent/blobs/{chunk}").status for chunk in chunks] == [200, 403, 403, 403, 200]
        assert get("admin", f"/intent/blobs/{chunks[1]}").body == texts[1]


def test_what_a_viewer_has_seen_cannot_be_applied(tmp_path):
    (tmp_path / "example.com.zone").write_text(ZONE)
    (tmp_path / "cluster.yaml").write_text(with_secrets("***").replace("k=***", "***").replace("AUTH ", "").replace("- ***", "- '***'")
                                           .replace("***]", "'***']"))
    ran = run("validate", "-f", str(tmp_path / "cluster.yaml"))
    assert ran.code == 1 and (ran.out + ran.err).count("has stars in place") == 10
