# SPDX-License-Identifier: Apache-2.0
"""Each cell of the table "Which credential opens which port" in security.md, and the same rule in a cluster that is made by hand."""
import json
import pathlib
import re
import socket
import ssl
import types

import dns.message
import dns.query
import pytest

from access import Credential, made, make_certs, stored
from certs import Certs, openssl
from cluster_harness import ETCD_BIN
from group_log_voter import group_with_log_voter
from group_poolers import CHECK_PORT, let_proxies_ask
from gtmctl import GTMCTL
from harness import DEADLINE_S, ROOT, wait_for
from lengths import LONG, long
from netns_harness import in_netns
from setup_hosts import REGIONS, World, join
from single_node import listens

PUSH_TOKEN, STATUS_TOKEN = "p" * 32, "s" * 32
LAYOUTS = ("new CA", "old CA", "two CAs of one name")


def table():
    """{credential: {port: cell}}"""
    text = (ROOT / "deploy/docs/reference/security.md").read_text().split("## Which credential opens which port\n")[1].split("\n## ")[0]
    head, _, *rows = ([cell.strip() for cell in line.strip("|").split("|")] for line in text.splitlines() if line.startswith("|"))
    return {row[0]: dict(zip(head[1:], row[1:])) for row in rows}


def signed_by(signer, folder, name, names):
    """What the holder of a key can make with it."""
    new = stored(folder, name)
    openssl("req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-out", new.pair[0], "-keyout", new.pair[1],
            "-subj", "/O=gtm", "-CA", signer.pair[0], "-CAkey", signer.pair[1], "-addext", f"subjectAltName={names}",
            "-addext", "basicConstraints=critical,CA:FALSE")
    return with_chain(new, signer.pair[0])


def with_chain(credential, *files):
    pathlib.Path(credential.pair[0]).write_text("".join(pathlib.Path(file).read_text() for file in (credential.pair[0], *files)))
    return credential


def open_all_ports(world, host):
    at, pair = host.address, "cert: gtm-us-east.pem, key: gtm-us-east.key"
    node, config = host.root / "etc/gtm/node.yaml", world.folder / "shop/cluster.yaml"
    node.write_text(node.read_text().replace("dns:\n", f"dns:\n  tls: {{listen: ['{at}:853'], {pair}}}\n") +
                    f"metrics: {{listen: '{at}:9153'}}\npush: {{listen: '{at}:8444', tls: {{{pair}}}}}\n"
                    f"status: {{listen: '{at}:8053', agent_listen: '{at}:8054', token: {{file: status.token}}}}\n")
    config.write_text(config.read_text().replace("kind: http, port: 80, path: /", "kind: push, token: {file: /etc/gtm/push.token}"))
    host.sh(f"umask 077; echo {PUSH_TOKEN} >/etc/gtm/push.token; echo {STATUS_TOKEN} >/etc/gtm/status.token\n"
            "systemctl stop gtmd; systemctl start gtmd")
    world.await_nodes(1)
    wait_for(lambda: world.ctl("apply", "-f", config, "--yes", code=None), "the configuration is applied", every_s=0.5)
    wait_for(lambda: ":8054" in host.sh("ss -ltn") and push(Credential(token=PUSH_TOKEN), at) == "yes", "the node serves", every_s=0.5)


@pytest.fixture(name="site", scope="module")
def fixture_site(tmp_path_factory):
    with World(tmp_path_factory.mktemp("access")) as world:
        secrets, host = world.folder / "shop/secrets", world.host("us-east")
        world.init(regions=REGIONS[:1])
        world.ctl("node", "invite", f"eu-west={world.wan.address('eu-west', 1)}", "-d", "shop", "--agent-only", "--offline")
        old_host = signed_by(stored(secrets, "issuer-us-east"), world.folder, "old", f"URI:gtm:node/us-east/gtm-us-east,IP:{host.address}")
        leaf, _, from_host_ca = re.findall(r"-----BEGIN.*?END CERTIFICATE-----\n", (world.folder / "old.pem").read_text(), re.S)
        (world.folder / "short.pem").write_text(leaf + from_host_ca)
        short_chain = Credential((f"{world.folder}/short.pem", old_host.pair[1]))
        revoked_person, revoked_node = made(secrets, "user", "admin", "left"), made(secrets, "node", "us-east", "lost")
        for name in ("left", "lost", "issuer-us-east"):
            make_certs(secrets, "revoke", name)
        world.ctl("node", "invite", f"us-east={host.address}", "-d", "shop", "--new-issuer", "--offline")
        join(host, world.file("us-east"))
        host.ctl("db", "enroll", "orders", "--holds", "log", "--yes")
        open_all_ports(world, host)
        etc, issuer = host.root / "etc/gtm", stored(secrets, "issuer-us-east")
        token = world.ctl("node", "invite", f"ap-south={world.wan.address('ap-south', 1)}", "-d", "shop").strip()
        make_certs(secrets, "etcd", "member", host.address)
        yield types.SimpleNamespace(world=world, host=host, secrets=secrets, credentials={
            "None, or a certificate from another CA": [Credential(), Credential(Certs(world.folder / "other").user("admin", "admin"))],
            "A person's certificate, of any role": [
                stored(secrets, "admin"), *(made(secrets, "user", role, role) for role in ("viewer", "operator", "breakglass")),
                with_chain(made(secrets, "user", "admin", "chained"), secrets / "etcd-trust.pem", secrets / "ca.pem", issuer.pair[0])],
            "A revoked certificate, or one from a revoked issuer": [revoked_person, revoked_node, old_host, short_chain],
            "A node's certificate": [stored(etc, "gtm-us-east"), made(secrets, "node", "us-east", "by-hand")],
            "The certificate of an etcd member, or of a joined node or agent for etcd": [
                stored(etc / "etcd", "etcd-us-east"), stored(etc, "client-us-east"), stored(etc / "agent", "db-us-east"), stored(secrets, "member")],
            "What else a host's issuer signs, even in a person's name": [
                signed_by(issuer, world.folder, "posing", "URI:gtm:user/admin/admin")],
            "A join token": [Credential(token=token)],
            "A heartbeat token": [Credential(token=PUSH_TOKEN)],
            "A status token": [Credential(token=STATUS_TOKEN)]})


def agreed(*results):
    return "yes" if all(results) else f"partly: {results}" if any(results) else "no"


def api(who, at):
    code, body = who.request(at, 8443, "/api/v1/session")
    assert code in (0, 200, 401, 403), body
    if code != 200:
        return "no"
    if '"node/' not in body:
        return "its role"
    assert json.loads(body)["item"]["role"] == "viewer"
    return "as a node"


def etcd_client(who, at):
    opens = who.opens(at, 2379)
    # etcdctl retries a refused handshake until its time is over.
    return agreed(opens, who.writes_by_gateway(at), who.writes_by_grpc(at, 30 if opens else 2) if LONG else opens)


def push(who, at):
    return agreed(who.request(at, 8444, "/v1/heartbeat/www/www-us-east", "")[0] // 100 == 2)


def status(who, at):
    path = f"{who.token}/serves/www/us-east"
    with socket.create_connection((at, 8054), DEADLINE_S) as agent:
        agent.sendall(f"{path}\n".encode())
        return agreed(not agent.recv(200).startswith(b"#"), who.request(at, 8053, f"/{path}", tls=False)[0] != 403)


def public(who, at):
    query = dns.message.make_query("gtm.example.com", "SOA")
    with who.connect(at, 853) as tls:
        answers = [dns.query.udp(query, at, DEADLINE_S), dns.query.tcp(query, at, DEADLINE_S), dns.query.tls(query, at, DEADLINE_S, sock=tls)]
    return agreed(*(reply.answer for reply in answers), who.request(at, 9153, "/metrics", tls=False)[0] == 200)


PORTS = {"API": api, "etcd client": etcd_client, "etcd peer": lambda who, at: agreed(who.opens(at, 2380)), "push": push, "status": status,
         "open ports": public}


@pytest.mark.parametrize("row", table())
def test_a_credential_opens_the_ports_that_the_manual_says(site, row):
    wanted = {port: cell for port, cell in table()[row].items() if port != "log voter"}
    for who in site.credentials[row]:
        # From the host itself, since the peer port also compares the client's address with its certificate.
        assert in_netns(site.world.wan.names["us-east"], lambda: {port: PORTS[port](who, site.host.address) for port in wanted}) == wanted, who


@long
def test_the_ports_of_an_agent(site):
    with group_with_log_voter() as group:
        voter = group.voter
        voter.agent.stop()
        let_proxies_ask(voter)
        voter.agent.start()
        wait_for(lambda: listens(voter.address, voter.port) and listens(voter.address, CHECK_PORT), "the agent listens")
        for row, cells in table().items():
            assert (cells["log voter"], cells["open ports"]) == ("no", "yes")
            for who in site.credentials[row]:
                assert who.request(voter.address, CHECK_PORT, "/primary", tls=False)[0] == 503
                with pytest.raises((ssl.SSLError, ConnectionResetError)):
                    who.connect(voter.address, voter.port)


def test_no_key_of_a_host_signs_a_person(site):
    signers = [stored(site.secrets, name) for name in ("issuer-us-east", "issuer-eu-west", "by-hand", "member")]
    for signer in signers:
        for name in ("eve", "eve@invalid"):
            who = with_chain(signed_by(signer, site.world.folder, "eve", f"URI:gtm:user/admin/{name}"), site.secrets / "etcd-trust.pem")
            assert api(who, site.host.address) == "no", (signer, name)


def test_a_new_cluster_has_no_problem_with_it(site):
    assert "StoreAcceptsUsers" not in site.world.ctl("problems", code=None)


@pytest.mark.parametrize("layout", [LAYOUTS[0], *(pytest.param(layout, marks=long) for layout in LAYOUTS[1:])])
def test_a_cluster_by_hand_is_warned_until_both_ports_have_the_list(site, tmp_path, layout):
    host = site.world.host(REGIONS[1 + LAYOUTS.index(layout)])
    at, old_ca, people = host.address, layout == "old CA", tmp_path / "people" if layout == "two CAs of one name" else tmp_path
    if old_ca:  # as make-certs used to make it
        openssl("req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-subj", "/CN=gtm CA", "-days", "999",
                "-out", f"{tmp_path}/ca.pem", "-keyout", f"{tmp_path}/ca.key", "-addext", "basicConstraints=critical,CA:TRUE,pathlen:0")
    make_certs(tmp_path, "ca")
    make_certs(people, "ca")
    make_certs(tmp_path, "etcd", "member", at)
    earlier, viewer = made(tmp_path, "node", "us-east", "earlier"), made(people, "user", "viewer", "vera")
    make_certs(tmp_path, "etcd-trust")
    assert ("restart them" in make_certs(tmp_path, "node", "us-east", "later")) == old_ca
    make_certs(people, "node", "us-east", "later")
    (tmp_path / "all.pem").write_text("".join((folder / "ca.pem").read_text() for folder in {tmp_path, people}))
    only_hosts = "etcd-trust.pem" if people == tmp_path else "ca.pem"
    tls, api_tls = (f"tls: {{ca: {folder}/ca.pem, cert: {folder}/later.pem, key: {folder}/later.key}}" for folder in (tmp_path, people))
    (host.root / "etc/gtm/node.yaml").write_text(f"node: {{name: later, region: us-east}}\netcd: {{endpoints: ['https://{at}:2379'], {tls}}}\n"
                                                 f"api: {{listen: '{at}:8443', {api_tls}}}\n")

    def start_etcd(client_trust, peer_trust):
        (host.root / "run/units/gtm-etcd.start").write_text(
            f"cd {tmp_path}; ETCD_UNSAFE_NO_FSYNC=true exec {ETCD_BIN}/etcd --listen-client-urls https://{at}:2379 "
            f"--advertise-client-urls https://{at}:2379 --listen-peer-urls https://{at}:2380 --initial-advertise-peer-urls https://{at}:2380 "
            f"--initial-cluster default=https://{at}:2380 " +
            " ".join(f"--{side}cert-file member.pem --{side}key-file member.key --{side}client-cert-auth --{side}trusted-ca-file {trust}"
                     for side, trust in (("", client_trust), ("peer-", peer_trust))))
        host.sh("systemctl stop gtm-etcd || true; systemctl start gtm-etcd")
        wait_for(lambda: listens(at, 2379) and earlier.writes_by_gateway(at), "etcd runs", every_s=0.2)

    def reported():
        items = json.loads(host.run(GTMCTL, "problems", "-o", "json").out or "{}").get("items")
        return items and [int(port) for p in items if p["name"] == "StoreAcceptsUsers" for port in re.findall(r":(\d+)", p["detail"])]

    start_etcd(only_hosts, "all.pem")
    host.sh("systemctl start gtmd")
    wait_for(lambda: reported() == [2380], "the peer port is reported", 90, 0.5)
    assert viewer.opens(at, 2380) and not viewer.opens(at, 2379)
    start_etcd(only_hosts, only_hosts)
    wait_for(lambda: reported() == [], "the problem ends", 60, 0.5)
    assert not viewer.opens(at, 2380) and stored(tmp_path, "later").writes_by_gateway(at) and api(viewer, at) == "its role"
    assert not signed_by(earlier, tmp_path, "below", "DNS:below.invalid").opens(at, 2379), "a listed certificate is no CA"
