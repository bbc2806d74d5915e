# SPDX-License-Identifier: Apache-2.0
"""A usual request for each route of the API, and odd ones made from it."""
import http.client
import json
import threading

from certs import Client, context
from harness import ZONE, Reply, cluster

UNTIL = "2099-01-01T00:00:00Z"
ORDER = {"state": "drain", "reason": "INC-1", "until": UNTIL, "over_s": 1, "override_rules": []}
NAMES = {"pool": "www", "endpoint": "www-us-east", "region": "us-east", "node": "n1", "switch": "freeze", "zone": "example.com", "policy": "near",
         "verb": "save", "problem": "StateLost", "rev": "1", "sha256": "0" * 64, "kind": "policies", "name": "first",
         "alert": "PoolDown", "fleet": "www", "signal": "queue", "group": "orders", "operation": "orders",
         "plan": "leave", "run": "leave", "drill": "weekly", "report": "20261215-100000-9f3a1c", "key+": "flags/a", "invitation": "0" * 64,
         "trend": "load", "host": "us-east-2", "person": "vera"}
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
    "POST /groups/{group}/restart": {"member": "pg-eu"},
    "POST /groups/{group}/dismiss-rows": {"member": "pg-eu", "folder": "/tail"},
    "POST /groups/{group}/undo": {"action": "hold"},
    "POST /groups/{group}/undo/run": {"before": "1230"},
    **{f"POST {path}": {"reason": "INC-1"} for path in ("/groups/{group}/failback", "/regions/{region}/failover", "/regions/{region}/failback")},
    "POST /session": {"link": "0" * 64}, "POST /session/links": {"address": "gtm1.example.com:8443"},
    "POST /login/session": {"code": "c", "state": "0" * 64, "ticket": "0" * 64},  # more in test_login.py
    "POST /login/token": {"device_code": "d", "ticket": "0" * 64}, "POST /login/revoke": {"refresh_token": "r"},
    "POST /invitations": {"id": "0" * 64, "host": "us-east-2", "preview": "00", "content": "00", "for_s": 60, "reason": "a new host"},
    "POST /login/invitations": {"proof": "0" * 64},  # more in test_setup_renewal.py
    "PUT /hosts/{host}": {"region": "us-east", "address": "192.0.2.6", "local_address": "10.0.0.6", "public_address": "192.0.2.7", "role": "node",
                          "etcd": "later", "joined": True, "replaces": "us-east", "only_new": True, "reason": "a new host"},
    "POST /hosts/{host}/remove": {"reason": "dead disk"},  # more in test_setup_changes.py
    "POST /hosts/{host}/issuers": {"serials": ["4A01"], "only": "4A02"},
    "POST /audit/trust": {"verb": "cert rotate", "before": "0a1b", "after": "2c3d"},
    "POST /people/{person}/certificates": {"certificate": "-----BEGIN CERTIFICATE-----\n", "invitation": True, "replace": True},
    **{f"POST /people/{{person}}/{verb}": {"reason": "INC-1"} for verb in ("revoke", "reinstate", "reset")},  # more in test_setup_people.py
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


class QuickClient(Client):
    """For thousands of requests: http.client takes longer to parse a reply than gtmd takes to make it."""

    def ask(self, method, path, body=None, headers=None):
        if self.sock is None:
            self.connect()
        body = body.encode() if isinstance(body, str) else body or b""
        head = {"Host": f"{self.host}:{self.port}", **({"Content-Length": len(body)} if body or method in ("PUT", "POST") else {}), **(headers or {})}
        lines = [f"{method} /api/v1{path} HTTP/1.1", *(f"{name}: {value}" for name, value in head.items())]
        self.sock.sendall("\r\n".join(lines).encode() + b"\r\n\r\n" + body)
        with self.sock.makefile("rb") as stream:
            if not (status := stream.readline()):
                raise ConnectionResetError("closed without an answer")
            head = dict(line.decode().removesuffix("\r\n").split(": ", 1) for line in iter(stream.readline, b"\r\n"))
            body = stream.read(int(head["Content-Length"]))
        assert len(body) == int(head["Content-Length"])
        return Reply(int(status.split()[1]), head, body.decode())


class Asked:
    """A node whose API listens with TLS, and a connection to it for each party in each thread."""

    def __init__(self, certs, node):
        self.certs, self.node, self.clients, self.count = certs, node, {}, 0

    def client(self, who):
        key = who, threading.get_ident()
        if key not in self.clients:
            pair = self.certs.pair("n2" if who == "node" else who)
            self.clients[key] = QuickClient(self.node.address, context(self.certs.ca, pair))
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
