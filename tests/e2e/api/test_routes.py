# SPDX-License-Identifier: Apache-2.0
"""Every route of the table, asked by each role on each kind of node with empty, usual and odd bodies: whoever may only look
can end no node, every refusal says why, and gtmd goes on."""
import contextlib
import http.client
import itertools
import json
from concurrent.futures import ThreadPoolExecutor

import pytest

from api_requests import NAMES, USUAL, Asked, odd_bodies
from certs import Certs, is_no_node
from cluster_harness import Etcd, Node
from harness import METRICS_PORT, ZONE, Gtmd, address, cluster, wait_for
from lengths import one_in
from openapi import OPENAPI
from single_node import edit

ROLES = ("viewer", "operator", "admin", "breakglass")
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


@contextlib.contextmanager
def standalone(certs, roles):
    with contextlib.closing(Gtmd(cluster(), zones={"example.com.zone": ZONE}, node=f"roles: {roles}\n")) as node:
        edit(node, "name: test-1", "name: n1")
        yield certs.listen(node, "n1").start()


@contextlib.contextmanager
def member(certs, roles, etcd=True, apply=True):
    with Etcd(members=1) if etcd else contextlib.nullcontext(), \
            contextlib.closing(Node(address(1), "n1", "us-east", [f"http://{address(101)}:2379"], roles=roles)) as node:
        certs.listen(node, "n1")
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
def fixture_certs(tmp_path_factory):
    made = Certs(tmp_path_factory.mktemp("certs"))
    made.node("us-east", "n1")
    made.node("us-east", "n2")
    for role in ROLES:
        made.user(role, role)
    return made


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
