# SPDX-License-Identifier: Apache-2.0
"""Every key of the node file: a reload takes it up, or refuses it before anything has changed and says what does."""
import copy
import json
import socket
import ssl

import dns.edns
import dns.message
import dns.query
import dns.rdataclass
import pytest

from certs import API_PORT, Certs, ask
from cluster_harness import Etcd, Node
from handovers import replace
from harness import DNS_PORT, METRICS_PORT, ZONE, Gtmd, address, cluster, managed, problem_names, wait_for
from single_node import gtmd_at

DOT_PORT, PUSH_PORT = 8853, 9180
CLIENT = address(30)


def served(port):
    """The certificate that is shown there."""
    return ssl.get_server_certificate((address(1), port))


def text_of(path):
    with open(path, encoding="ascii") as file:
        return file.read()


def asked(node, name="plain.example.com", rtype="A", rdclass="IN", options=(), timeout=10):
    query = dns.message.make_query(name, rtype, rdclass, use_edns=0, options=list(options))
    return dns.query.udp(query, node.address, port=DNS_PORT, timeout=timeout, source=CLIENT)


def option(reply, otype):
    return next((o for o in reply.options if o.otype == otype), None)


def chaos(node, name):
    return [str(rd).strip('"') for rrset in asked(node, name, "TXT", "CH").answer for rd in rrset]


def flood(node):
    """Of 60 equal questions at once: (answered in full, cut)."""
    query = dns.message.make_query("plain.example.com", "A")
    full = cut = 0
    with socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as sock:
        sock.bind((CLIENT, 0))
        for _ in range(60):
            sock.sendto(query.to_wire(), (node.address, DNS_PORT))
        asked(node)  # from another socket, after them: one worker has answered all
        sock.setblocking(False)
        try:
            while True:
                reply = dns.message.from_wire(sock.recv(4096))
                cut += bool(reply.flags & dns.flags.TC)
                full += bool(reply.answer)
        except BlockingIOError:
            return full, cut


def cookie_known(node, cookie):
    """Is the cookie of before still good?"""
    def good():
        return node.metrics()['gtm_dns_cookie_requests_total{cookie="good"}']

    before = good()
    asked(node, options=[dns.edns.GenericOption(10, cookie)])
    return good() == before + 1


class World:
    """A node that uses every key that one alone can use, and other files to change to."""

    def __init__(self):
        self.node = node = Gtmd(cluster(), zones={"example.com.zone": ZONE})
        self.certs = [Certs(node.dir / "one"), Certs(node.dir / "two")]
        self.pairs = [certs.node("us-east", "test-1") for certs in self.certs]
        self.users = [certs.user("viewer", "vera") for certs in self.certs]
        pem, key = self.pairs[0]
        node.write("other.yaml", cluster().replace("zones:\n", "zones:\n  - {name: example.org, file: example.com.zone}\n"))
        node.write("cookies.one", "11" * 16 + "\n")
        node.write("cookies.two", "22" * 16 + "\n")
        self.file = {
            "node": {"name": "test-1", "region": "us-east"}, "data_dir": f"{node.dir}/data", "cluster_file": "cluster.yaml",
            "dns": {"listen": f"{address(1)}:{DNS_PORT}", "threads": 1, "nsid": "one",
                    "chaos": {"version": "one", "hostname": "one"}, "cookies": {"secret": {"file": "cookies.one"}},
                    "tls": {"listen": f"{address(1)}:{DOT_PORT}", "cert": pem, "key": key}},
            "geo": {"databases": []}, "log": {"level": "info"},
            "push": {"listen": f"{address(1)}:{PUSH_PORT}", "tls": {"cert": pem, "key": key}},
            "api": {"socket": str(node.socket), "listen": f"{address(1)}:{API_PORT}",
                    "tls": {"ca": self.certs[0].ca, "cert": pem, "key": key}},
            "metrics": {"listen": f"{address(1)}:{METRICS_PORT}"}}
        node.write("node.yaml", json.dumps(self.file))

    def change(self, changes):
        """The file with other values: {"dns.nsid": "two"}."""
        file = copy.deepcopy(self.file)
        for key, value in changes.items():
            *sections, last = key.split(".")
            at = file
            for section in sections:
                at = at.setdefault(section, {})
            at[last] = value
        self.node.write("node.yaml", json.dumps(file))
        return self.node.post("/reload")

    def back(self):
        self.node.write("node.yaml", json.dumps(self.file))
        assert self.node.post("/reload").status == 200


@pytest.fixture(scope="module", name="world")
def fixture_world():
    world = World()
    with managed(world.node):
        world.node.start()
        yield world


def shown(port):
    return lambda world: served(port) == text_of(world.pairs[1][0])


def let_in(user):
    def check(world):
        try:
            return ask(address(1), world.certs[user].ca, world.users[user], path="/version").status == 200
        except OSError:
            return False
    return check


# What to change, and how the change shows. Each holds after the reload, and not before.
TAKEN = [
    (lambda w: {"cluster_file": "other.yaml"}, lambda w: asked(w.node, "plain.example.org").answer),
    (lambda w: {"dns.tls.cert": w.pairs[1][0], "dns.tls.key": w.pairs[1][1]}, shown(DOT_PORT)),
    (lambda w: {"push.tls.cert": w.pairs[1][0], "push.tls.key": w.pairs[1][1]}, shown(PUSH_PORT)),
    (lambda w: {"api.tls.ca": w.certs[1].ca, "api.tls.cert": w.pairs[1][0], "api.tls.key": w.pairs[1][1]}, let_in(1)),
    (lambda w: {"api.tls.crl": revoked(w)}, lambda w: not let_in(0)(w)),
    (lambda w: {"dns.nsid": "two"},
     lambda w: option(asked(w.node, options=[dns.edns.GenericOption(3, b"")]), 3).to_wire() == b"two"),
    (lambda w: {"dns.chaos.version": "two"}, lambda w: chaos(w.node, "version.bind") == ["two"]),
    (lambda w: {"dns.chaos.hostname": "two"}, lambda w: chaos(w.node, "hostname.bind") == ["two"]),
    (lambda w: {"dns.cookies.enabled": False},
     lambda w: option(asked(w.node, options=[dns.edns.GenericOption(10, b"12345678")]), 10) is None),
    (lambda w: {"dns.cookies.secret": {"file": "cookies.two"}}, lambda w: not cookie_known(w.node, w.cookie)),
    (lambda w: {"dns.rate_limit.responses_per_s": 2, "dns.rate_limit.slip": 1}, lambda w: flood(w.node)[1] > 40),
    (lambda w: {"dns.rate_limit.responses_per_s": 2, "dns.rate_limit.exempt": CLIENT, "dns.nsid": "three"},
     lambda w: flood(w.node) == (60, 0) and b"three" in asked(w.node, options=[dns.edns.GenericOption(3, b"")]).to_wire()),
    (lambda w: {"dns.proxy": CLIENT}, lambda w: silent(w.node)),
    (lambda w: {"geo.databases": "nowhere.mmdb"}, lambda w: "GeoDatabaseMissing" in problem_names(w.node)),
    (lambda w: {"vars": {"id": {"file": "cookies.two"}}, "dns.chaos.hostname": "$(id)"},
     lambda w: chaos(w.node, "hostname.bind") == text_of(w.node.dir / "cookies.two").split()),
    (lambda w: {"ui.actions": True}, lambda w: w.node.get("/session").item["actions"]),
    (lambda w: {"log.level": "error"}, lambda w: quiet(w.node)),
]


def revoked(world):
    world.certs[0].make("revoke", "vera")
    return str(world.certs[0].dir / "ca.crl")


def silent(node):
    try:
        return not asked(node, timeout=0.3)
    except dns.exception.Timeout:
        return True


def quiet(node):
    """Nothing but errors is logged: a reload is none."""
    before = node.log_text()
    assert node.post("/reload").status == 200
    return node.log_text() == before


@pytest.mark.parametrize("changes, shows", TAKEN)
def test_a_reload_takes_it_up(world, changes, shows):
    world.cookie = option(asked(world.node, options=[dns.edns.GenericOption(10, b"12345678")]), 10).to_wire()
    assert cookie_known(world.node, world.cookie) and not shows(world)
    reply = world.change(changes(world))
    assert reply.status == 200, reply.body
    wait_for(lambda: shows(world), "it is in force")
    world.back()
    assert not shows(world)


def test_what_needs_a_restart_is_refused_whole(world):
    node = world.node
    changes = {
        "node.name": "test-2", "node.region": "eu-west", "roles": ["dns", "health"], "exec_dir": "/nowhere",
        "secret_key": {"file": "secret.key"}, "dns.listen": [f"{address(1)}:{DNS_PORT}", f"{address(2)}:{DNS_PORT}"],
        "dns.tls.listen": f"{address(2)}:{DOT_PORT}", "dns.threads": 2, "dns.tcp.clients": 9, "dns.tcp.per_client": 8,
        "dns.tcp.idle": "9s", "push.listen": f"{address(2)}:{PUSH_PORT}", "api.socket": f"{node.dir}/other.sock",
        "api.listen": f"{address(2)}:{API_PORT}", "metrics.listen": f"{address(2)}:{METRICS_PORT}",
    }
    reply = world.change({**changes, "dns.nsid": "two", "cluster_file": "other.yaml"})
    assert reply.status == 422
    told = [e["message"] for e in reply.json["errors"]]
    for key in changes:
        assert any(m.startswith(f"{key}: needs a restart") for m in told), (key, told)
    assert "--replace" in told[-1], told
    assert not asked(node, "plain.example.org").answer
    assert option(asked(node, options=[dns.edns.GenericOption(3, b"")]), 3).to_wire() == b"one"
    assert "ConfigReloadFailed" in problem_names(node)
    world.back()


def test_a_handover_takes_it_up():
    """All but another data_dir, which nobody can take over."""
    with managed(gtmd_at(4)) as node:
        node.start()
        other = node.node_text.replace("test-1", "test-2").replace("region: us-east", "region: eu-west")
        other = other.replace("threads: 1", "threads: 2, tcp: {clients: 9}").replace(str(node.socket), f"{node.dir}/new.sock")
        other = other.replace(f"{{address: {address(4)}, port: {DNS_PORT}}}",
                              f"\"{address(4)}:{DNS_PORT}\", \"{address(5)}:{DNS_PORT}\"")
        other = other.replace(f":{METRICS_PORT}", f":{METRICS_PORT + 1}") + "roles: [dns, health]\nexec_dir: /nowhere\n"
        node.write("node.yaml", other)
        assert node.post("/reload").status == 422
        node.socket = node.dir / "new.sock"
        replace(node)
        now = node.get("/node").item
        assert (now["name"], now["region"], now["exec_dir"]) == ("test-2", "eu-west", "/nowhere")
        for node.address in (address(4), address(5)):
            assert node.addresses("plain.example.com") == ["192.0.2.99"]


def test_in_a_cluster():
    with Etcd(1) as etcd:
        with managed(Node(address(3), "one", "us-east", etcd.urls)) as node:
            certs = Certs(node.dir)
            certs.node("us-east", "one")
            text = certs.listen(node, "one").node_text
            node.start()
            wait_for(lambda: f":{API_PORT}" in (etcd.get("node/one") or ""), "it is registered")
            node.write("node.yaml", text.replace("api: {", "api: {advertise: \"gtm.example.com:99\", ")
                       .replace("dns: {", "dns: {when_isolated: freeze, "))
            assert node.post("/reload").status == 200
            wait_for(lambda: "gtm.example.com:99" in etcd.get("node/one"), "others are told the new address")
            etcd.members[0].kill()
            wait_for(lambda: "IsolatedFrozen" in problem_names(node), "nothing changes while etcd is away")
