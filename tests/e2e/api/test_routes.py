# SPDX-License-Identifier: Apache-2.0
"""Every route of the table, asked by each role on each kind of node with empty, usual and odd bodies: whoever may only look
can end no node, every refusal says why, and gtmd goes on."""
import contextlib
import http.client
import itertools
import json
import shutil
import tempfile
import threading
from concurrent.futures import ThreadPoolExecutor

import pytest

from certs import API_PORT, Certs, Client, context, is_no_node
from cluster_harness import Etcd, Node
from harness import METRICS_PORT, ZONE, Gtmd, address, cluster, wait_for
from lengths import one_in
from openapi import OPENAPI

ROLES = ("viewer", "operator", "admin", "breakglass")
UNTIL = "2099-01-01T00:00:00Z"
ORDER = {"state": "drain", "reason": "INC-1", "until": UNTIL, "over_s": 1, "override_rules": []}
NAMES = {"pool": "www", "endpoint": "www-us-east", "region": "us-east", "node": "n1", "switch": "freeze", "zone": "example.com", "policy": "near",
         "verb": "save", "problem": "StateLost", "rev": "1", "sha256": "0" * 64, "kind": "policies", "name": "first",
         "alert": "PoolDown", "fleet": "www", "signal": "queue", "group": "orders", "operation": "orders",
         "plan": "leave", "run": "leave", "drill": "weekly", "report": "20261215-100000-9f3a1c", "key+": "flags/a"}
# What a client usually sends; each route that takes a body has a row.
USUAL = {
    "PUT /pools/{pool}/admin": ORDER, "PUT /pools/{pool}/endpoints/{endpoint}/admin": ORDER, "PUT /regions/{region}/admin": ORDER,
    "PUT /regions/{region}/emergency": {"state": "drain", "reason": "INC-1", "for_s": 60, "override_rules": []},
    "POST /peer/emergency": {"node": "n2", "region": "us-east", "api": "", "words": [], "has": {}, "others": {}},  # more in test_emergency.py
    "PUT /nodes/{node}/admin": {"state": "drain", "reason": "disk"},
    "POST /snapshots/{verb}": {"path": "/nonexistent/folder/snapshot", "reason": "nightly"},
    "POST /store/recover": {"reason": "disks lost"},
    "PUT /traffic/{region}": {"state": "shift", "steps": [10, 100], "pause_s": 3600, "reason": "INC-1", "until": UNTIL, "override_rules": []},
    "POST /problems/{problem}/acknowledge": {"reason": "given again"},
    "POST /alerts/test": {"receiver": "slack-1", "reason": "new key"}, "POST /alerts/{alert}/acknowledge": {"reason": "on it"},
    "POST /alerts/{alert}/silence": {"subject": "pool/www", "for_s": 60, "reason": "new servers"},
    "POST /overrides/clear": {"key": "region/us-east", "reason": "over"},
    "PUT /switches/{switch}": {"state": "on", "reason": "freeze", "until": UNTIL},
    "PUT /automation": {"state": "auto", "reason": "over", "until": None},
    "POST /groups/{group}/failover": {"reason": "INC-1"}, "POST /groups/{group}/switchover": {"reason": "INC-1"},  # more in test_groups_api.py
    **{f"POST /operations/{{operation}}/{verb}": {"reason": "INC-1"} for verb in ("approve", "resume", "abort", "resolve")},
    **{f"POST /fleets/{{fleet}}/{verb}": {"reason": "INC-1"} for verb in ("start", "pause", "stop")},  # more in test_fleets.py
    "POST /fleets/{fleet}/scale": {"min": 5, "region": "us-east", "until": UNTIL},
    "POST /drills/{drill}/run": {"region": "us-east", "duration_s": 1, "reason": "audit"},
    "POST /drills/abort": {"drill": "weekly", "reason": "INC-1"},
    "POST /drill-reports/{report}/notes": {"text": "slow", "severity": "low", "owner": "ann", "due": "2099-01-01", "repeat": NAMES["report"]},
    "POST /drill-reports/{report}/sign": {"text": "read", "sha256": "0" * 64},  # more in test_gtmctl_drills.py
    "POST /plans/{plan}/run": {"reason": "INC-1"}, "POST /plan-runs/{run}/approve": {"reason": "INC-1"},  # more in test_plans.py
    "POST /plan-runs/{run}/skip": {"step": "tell", "reason": "INC-1"},
    "POST /groups/{group}/maintenance": {"maintenance": True},
    "PUT /kv/{group}/{key+}": "on\n",  # more in test_kv.py
    "POST /groups/{group}/rebuild": {"member": "pg-eu"},
    **{f"POST {path}": {"reason": "INC-1"} for path in ("/groups/{group}/failback", "/regions/{region}/failover", "/regions/{region}/failback")},
    "POST /session": {"link": "0" * 64}, "POST /session/links": {"address": "gtm1.example.com:8443"},
    "POST /signals/{signal}": {"value": 1200, "region": "us-east"},
    "POST /zones/{zone}/sign": {"algorithm": "ed25519", "split": True, "reason": "INC-1"},  # more in test_keyring.py
    "POST /zones/{zone}/roll": {"key": "zsk", "algorithm": "ed25519", "split": True, "reason": "yearly"},
    "POST /zones/{zone}/sets": {"changes": [{"op": "set", "name": "shop", "type": "A", "data": ["192.0.2.7"]}], "reason": "new shop"},
    "POST /zones/{zone}/unsign": {"cds": True}, "POST /zones/{zone}/vouch": {"ds_ttl_seconds": 60, "anyway": True},
    **{f"POST {path}": {"reason": "INC-1"} for path in ("/zones/{zone}/cancel", "/zones/{zone}/backup", "/nodes/{node}/forget")},
    "POST /health/check": {"pool": "www", "endpoint": "www-us-east"},
    "POST /health/push": {"pool": "www", "endpoint": "www-us-east", "status": "up", "text": "fine", "load": 0.5, "connections": 3},
    "PUT /policies/{policy}/latency": "network,us-east,eu-west\n192.0.2.0/24,10,20\n",
    "POST /config/validate": cluster(),
    "POST /intent": {"files": [{"name": "cluster.yaml", "text": cluster()}, {"name": "example.com.zone", "text": ZONE}], "reason": "first"},
    "POST /groups/{group}/trial": {"files": [{"name": "cluster.yaml", "text": cluster()}, {"name": "example.com.zone", "text": ZONE}]},
    "POST /intent/blobs": {"texts": ["$TTL 60\n"]},
    "POST /intent/rollout/abort": {"reason": "INC-2"},
    "POST /intent/rollback": {"to": 1, "reason": "INC-2"},
}
ODD_VALUES = (None, True, -1, 0, 2 ** 63, 1e308, "", "x" * 5000, "\0", "\u202e\x1b[2J", "%s%n", [], [None], [[]], {}, {"a": None})
ODD_TEXTS = (b" ", b"null", b"[]", b"{}", b"0", b'"text"', b"{", b"{}{}", b"\0", b"\xff\xfe{\0}\0", b"\xef\xbb\xbf{}",
             b"[" * 5000, b"a: &a [*a]\n", b"--- !!x\n...\n",
             b"regions: [{name: us-east}, {name: us-east}]\n", b"regions:\r\n\t- x\r\n", b"zones: [{name: x, file: /dev/zero}]\n")
ODD_NAMES = ("nope", "%00", "%ff", "%0a", "..", "%2e%2e%2f", "x" * 300, "%F0%9F%94%A5", "1", "0", "-1", "99999999999999999999")
ODD_QUERIES = ("", "x", "-1", "0", "18446744073709551616", "%00", "%ff", "..", "x" * 3000)


def key_of(route):
    return f"{route['method']} {route['path'].removeprefix('/api/v1')}"


def usual_text(route):
    """The usual body as it is sent; None for a route that takes none."""
    body = USUAL.get(key_of(route))
    return json.dumps(body) if isinstance(body, dict) else body


def filled(route, **other):
    path = route["path"].removeprefix("/api/v1")
    for name, value in {**NAMES, **other}.items():
        path = path.replace("{" + name + "}", value)
    assert "{" not in path, f"{path}: NAMES needs a row"
    return path


def odd_bodies(usual):
    """Each member with each odd value, left out and alone; texts that are no such body at all."""
    yield from ODD_TEXTS
    if not isinstance(usual, dict):
        yield usual.encode("utf-16")
        yield usual.replace("\n", "\r").encode()
        return
    for member in usual:
        less = {k: v for k, v in usual.items() if k != member}
        yield json.dumps(less).encode()
        yield json.dumps({member: usual[member]}).encode()
        for value in ODD_VALUES:
            yield json.dumps({**less, member: value}).encode()
    for member in ("files", "texts"):
        for value in ODD_VALUES if member in usual else ():
            yield json.dumps({member: [value]}).encode()
            yield json.dumps({member: [{"name": value, "text": "x"}, {"name": "cluster.yaml", "text": value}]}).encode()
            yield json.dumps({member: [{"name": "cluster.yaml", "bytes": value, "sha256": value, "blobs": [value]}]}).encode()


def requests(route):
    """What is odd about a path, a query and a body: (path, body), one thing at a time."""
    body = usual_text(route)
    for name in NAMES:
        if "{" + name + "}" in route["path"]:
            for value in ODD_NAMES:
                yield filled(route, **{name: value}), body
    for name in route["query"]:
        for value in ODD_QUERIES:
            yield f"{filled(route)}?{name}={value}", body
    if body is not None:
        for odd in odd_bodies(USUAL[key_of(route)]):
            yield filled(route), odd


class Asked:
    """A node whose API listens with TLS, and a connection to it for each party in each thread."""

    def __init__(self, certs, node):
        self.certs, self.node, self.clients, self.count = certs, node, {}, 0

    def client(self, who):
        key = who, threading.get_ident()
        if key not in self.clients:
            pair = self.certs.pair("n2" if who == "node" else who)
            self.clients[key] = Client(self.node.address, context(self.certs.ca, pair))
        return self.clients[key]

    def ask(self, who, route, path, body=None):
        """An answer that a client can go on with."""
        self.count += 1
        kind = "application/yaml" if "validate" in path else "text/plain" if "latency" in path else "application/json"
        what = f"{who}: {route['method']} {path[:200]} {body[:200] if body else body!r}"
        head = {"Content-Type": kind} if body else {}
        try:
            reply = self.client(who).ask(route["method"], path, body, head)
        except (OSError, http.client.HTTPException):  # idle for too long; or gtmd has ended
            self.client(who).close()
            try:
                reply = self.client(who).ask(route["method"], path, body, head)
            except (OSError, http.client.HTTPException) as e:
                raise AssertionError(f"{what}: {e!r}; gtmd: {self.node.process.poll()}") from e
        if reply.status >= 400:
            problem = reply.json
            assert problem["detail"] and problem["code"] and problem["status"] == reply.status, (what, problem)
        assert reply.status != 500, (what, reply.body)
        return reply

    def close(self):
        for client in self.clients.values():
            client.close()


def listening(node, certs):
    """Its node file with an API over TLS."""
    pem, key = certs.pair("n1")
    return node.node_text.replace(f"api: {{socket: {node.socket}}}", f"api: {{socket: {node.socket}, listen: \"{node.address}:{API_PORT}\", "
                                  f"tls: {{ca: {certs.ca}, cert: {pem}, key: {key}}}}}")


@contextlib.contextmanager
def standalone(certs, roles):
    with contextlib.closing(Gtmd(cluster(), zones={"example.com.zone": ZONE}, node=f"roles: {roles}\n")) as node:
        node.write("node.yaml", listening(node, certs).replace("name: test-1", "name: n1"))
        yield node.start()


@contextlib.contextmanager
def member(certs, roles, etcd=True, apply=True):
    with Etcd(members=1) if etcd else contextlib.nullcontext(), \
            contextlib.closing(Node(address(1), "n1", "us-east", [f"http://{address(101)}:2379"], roles=roles)) as node:
        node.write("node.yaml", listening(node, certs))
        wait_for(node.spawn_only().up, "its API answers")
        if apply:
            wait_for(lambda: node.post("/intent", USUAL["POST /intent"]).status == 200, "the intent is applied")
            wait_for(node.ready, "it serves")
        yield node


KINDS = {
    "standalone": lambda certs: standalone(certs, "[dns, health, controller]"),
    "standalone, dns": lambda certs: standalone(certs, "[dns]"),
    "standalone, health": lambda certs: standalone(certs, "[health]"),
    "cluster": lambda certs: member(certs, None),
    "cluster, dns": lambda certs: member(certs, ["dns"]),
    "cluster, witness": lambda certs: member(certs, ["witness"]),
    "cluster, before the first apply": lambda certs: member(certs, None, apply=False),
    "cluster, etcd is away": lambda certs: member(certs, None, etcd=False, apply=False),
}


@pytest.fixture(scope="module", name="certs")
def fixture_certs():
    folder = tempfile.mkdtemp(prefix="gtm-e2e-certs-")
    made = Certs(folder)
    made.node("us-east", "n1")
    made.node("us-east", "n2")
    for role in ROLES:
        made.user(role, role)
    yield made
    shutil.rmtree(folder)


@pytest.fixture(name="asked", params=one_in(3, KINDS))
def fixture_asked(certs, request):
    with KINDS[request.param](certs) as node:
        with contextlib.closing(Asked(certs, node)) as asked:
            yield asked
        print(node.log_text()[-6000:])  # shown when it did not end well
        assert node.stop() == 0, node.log_text()[-6000:]  # sanitizers report leaks at the end


def test_every_route_has_its_usual_body():
    """A new route that takes a body is asked, too."""
    described = {f"{method.upper()} {path}" for path, entry in OPENAPI["paths"].items() for method in entry if "requestBody" in (entry[method] or {})}
    assert described == set(USUAL)


def ask_as(who):
    """With nothing and with the usual body: the role decides, and nothing else."""
    rank = ROLES.index(who) if who in ROLES else 0

    def ask(asked, route):
        dry = "?dryRun=true" if route["method"] != "GET" else ""
        for body in (None, usual_text(route)):
            reply = asked.ask(who, route, filled(route) + dry, body)
            no_person = who == "node" and body and key_of(route) == "POST /session/links"
            if who == "operator" and key_of(route) == "POST /zones/{zone}/sets" and body:  # here the zone decides, and it has no rule
                assert reply.status != 200 and (reply.status != 403 or reply.json["refusal"] == "no_rule"), reply.body
                continue
            assert (reply.status == 403) == bool(rank < ROLES.index(route["role"]) or no_person or is_no_node(who, route)), (who, route, reply.body)

    return ask


def ask_oddly(asked, route):
    for path, body in requests(route):
        reply = asked.ask("viewer" if route["role"] == "viewer" else "breakglass", route, path, body)
        if reply.status == 503:
            break  # etcd is away, and each such answer takes seconds


def ask_and_mean_it(asked, route):
    asked.ask("breakglass", route, filled(route), usual_text(route))


def test_whoever_asks_whatever(asked):
    routes = asked.node.get("/routes").items
    with ThreadPoolExecutor(16) as pool:  # mostly they wait, where etcd is away
        for ways in ([ask_as(who) for who in ("node", *ROLES)], [ask_oddly], [ask_and_mean_it]):
            list(pool.map(lambda todo: todo[0](asked, todo[1]), itertools.product(ways, routes)))
    for path in ("/metrics", "/livez", "/readyz", "/api/v1/config/validate"):  # no certificate is asked for there
        con = http.client.HTTPConnection(asked.node.address, METRICS_PORT, timeout=30)
        with contextlib.closing(con):
            con.request("POST" if "validate" in path else "GET", path, body="x: y" if "validate" in path else None)
            assert con.getresponse().status in ((404,) if "validate" in path else (200, 503)), path
    assert asked.count > 1500
    assert asked.node.get("/status").status == 200
