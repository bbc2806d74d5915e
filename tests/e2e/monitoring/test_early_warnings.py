# SPDX-License-Identifier: Apache-2.0
"""What a failover, an emergency drain or a recovery depends on is a problem before the day it is needed."""
import contextlib
import json
import re
import shutil
import subprocess
import time

import pytest

import kv_world
from certs import API_PORT, Certs
from cluster_harness import PEER_PORT, REGIONS, Cluster, Etcd, Node, OverWan
from group_harness import GROUP, MANUAL, Group, gtm_group
from group_servers import give
from gtmctl import expect
from harness import address, lasts, wait_for
from lengths import LONG, long
from netns_harness import Wan, etcd_timers
from node_steps import problems, restart
from patroni_harness import REST_PORT, patroni_group

KEY = "a" * 64
PATHS = ("NodeMissing", "NodeUnreachable", "MemberUnreachable", "StoreMemberUnreachable")


def told(node, name, text=""):
    return wait_for(lambda: next((p for p in problems(node, name) if text in p["detail"]), None), f"{name}: {text}", 90, 0.2)


def ends(node, *names):
    wait_for(lambda: not problems(node, *names), f"the end of {names}", 60, 0.2)


def expiries(node, state):
    return [(row["kind"], row["use"]) for row in json.loads(node.ctl("cert", "list", "-o", "json").out)["items"] if row["state"] == state]


def peer_flags(folder, at):
    """For a peer certificate that expires in ten days. Its CA is another, so that etcd refuses gtm's certificate."""
    certs = Certs(folder)
    certs.make("etcd", "peer", at, "--days", "10")
    cert, key = certs.pair("peer")
    return ["--peer-cert-file", cert, "--peer-key-file", key, "--peer-trusted-ca-file", certs.ca, "--peer-client-cert-auth"]


class World:
    """One member of etcd with TLS, whose certificate expires tomorrow."""

    def __init__(self, stack, folder, flags=()):
        self.stack, self.certs = stack, Certs(folder)
        self.certs.make("etcd", "member", address(101), "--days", "1")
        cert, key = self.certs.pair("member")
        self.etcd = stack.enter_context(Etcd(1, flags, tls={"ca": self.certs.ca, "cert": cert, "key": key}))

    def node(self, n, more_urls=(), port=API_PORT, **kw):
        """port: the one that it advertises; None: it has no api.listen."""
        cert, key = self.certs.node("us-east", f"n{n}")
        tls = f"tls: {{ca: {self.certs.ca}, cert: {cert}, key: {key}}}"
        node = Node(address(n), f"n{n}", "us-east", [*self.etcd.urls, *more_urls], "secret_key: {file: secret.key}\n", etcd=", " + tls, **kw)
        self.stack.callback(node.close)
        api = f'listen: "{node.address}:{API_PORT}", advertise: "{node.address}:{port}", {tls}, ' if port else ""
        node.write("node.yaml", node.node_text.replace("api: {", "api: {" + api))
        node.write("secret.key", KEY)
        (node.dir / "secret.key").chmod(0o600)
        return restart(node)


@pytest.fixture(name="world")
def world_fixture(tmp_path):
    with contextlib.ExitStack() as stack:
        yield World(stack, tmp_path)


def test_the_certificate_of_etcd_and_the_secret_key(world):
    node = world.node(1)
    found = told(node, "CertificateExpiresSoon")
    assert (found["subject"], found["severity"]) == (f"etcd/{address(101)}:2379", "critical")
    world.certs.make("etcd", "member", address(101), "--force")
    key = node.dir / "secret.key"
    wait_for(lambda: "shared secret is in force" in node.log_text(), "a secret is stored")
    key.write_text("b" * 64)
    assert "from another host" in told(node, "SecretFileWrong", "the stored secrets need key")["hint"]
    key.write_text(KEY)
    key.chmod(0o644)
    assert "chmod 0600" in told(node, "SecretFileWrong", "0644")["hint"]
    key.chmod(0o600)
    ends(node, "SecretFileWrong", "CertificateExpiresSoon")


def test_a_file_may_be_empty_for_a_moment_while_it_is_replaced(world):
    node = world.node(1)
    wait_for(lambda: node.get("/certificates").json["secret_keys"], "the node has read its files")
    for path, unreadable in ((node.dir / "secret.key", lambda: node.get("/certificates").json["secret_keys"][0]["id"] == ""),
                             (world.certs.dir / "n1.pem", lambda: ("node", "etcd.tls.cert") in expiries(node, "unknown"))):
        assert not unreadable()
        emptied = time.monotonic()
        path.write_text("")
        wait_for(unreadable, f"{path.name} is reported", every_s=0.1)
        assert time.monotonic() - emptied > 1.2, f"the first look at {path.name} reported it"


@long
def test_a_file_that_keeps_changing_is_still_read(world):
    node = world.node(1)
    wait_for(lambda: node.get("/certificates").json["secret_keys"], "the node has read its files")

    def reported(text):
        (node.dir / "secret.key").write_text(text)
        return problems(node, "SecretFileWrong")
    wait_for(lambda: reported("no key"), "the key is reported", 90, 0.2)
    wait_for(lambda: not reported(KEY), "the repair counts before the next full reading", 15, 0.2)


def test_the_peer_certificate_of_etcd(tmp_path):
    with contextlib.ExitStack() as stack:
        world = World(stack, tmp_path, peer_flags(tmp_path / "peers", address(101)))
        node = world.node(1)
        found = told(node, "CertificateExpiresSoon", "peer certificate")
        assert (found["subject"], found["severity"]) == (f"etcd/{address(101)}:{PEER_PORT}", "warning")
        assert expiries(node, "expiring") == [("etcd", "client port"), ("etcd", "peer port")]
        if LONG:
            Certs(tmp_path / "renewed").make("etcd", "peer", address(101))
            for path in (tmp_path / "renewed").glob("peer.*"):
                shutil.copy(path, tmp_path / "peers")
            wait_for(lambda: len(problems(node, "CertificateExpiresSoon")) == 1, "the renewal is seen", 90, 0.5)
            assert f":{PEER_PORT}" not in told(node, "StoreAcceptsUsers")["detail"], "its CA only has the name of the people's"
            assert world.etcd.members[0].log.read_text().count("rejected connection") <= 3


def test_the_certificates_of_a_kv_group(tmp_path):
    certs = Certs(tmp_path)
    certs.make("etcd", "member", address(141), "--days", "1")
    certs.make("node", "us-east", "client", "--days", "5")
    (cert, key), mine = certs.pair("member"), certs.pair("client")
    with Etcd(1, peer_flags(tmp_path / "peers", address(141)), {"ca": certs.ca, "cert": cert, "key": key}, first=141) as etcd, \
            kv_world.running(kv_world.Node(3, "us-east", kv_world.config(
                etcd.urls, kv=f", tls: {{ca: {certs.ca}, cert: {mine[0]}, key: {mine[1]}}}"))) as (node,):
        for text, subject in (("member m0", "group/app/m0"), ("in kv.tls", "group/app"), ("peer", f"etcd/{address(141)}:{PEER_PORT}")):
            assert told(node, "CertificateExpiresSoon", text)["subject"] == subject
        assert node.group()["health"] == "up"
        if LONG:  # the open connections go on
            for path, to in zip((tmp_path / "peers" / "peer.pem", tmp_path / "peers" / "peer.key"), (cert, key)):
                shutil.copy(path, to)
            assert "certificates" in told(node, "MemberUnreachable", "loses m0")["hint"]


@long
def test_the_commands_in_the_hint_of_a_full_etcd_make_room(tmp_path):
    with contextlib.ExitStack() as stack:
        world = World(stack, tmp_path, flags=("--quota-backend-bytes", str(4 << 20)))
        node, (cert, key) = world.node(1), world.certs.pair("member")
        wait_for(lambda: "shared secret is in force" in node.log_text(), "it has written")
        put = ["etcdctl", "--endpoints", world.etcd.urls[0], "--cacert", world.certs.ca, "--cert", cert, "--key", key, "put", "junk"]
        wait_for(lambda: b"space" in subprocess.run(put, input=b"x" * 300000, capture_output=True, check=False).stderr, "etcd is full", 60)
        node.ctl("automation", "pause", "--yes", "--reason", "a write")
        commands, options = told(node, "StoreFull")["hint"].split(" these options:")
        revision = None
        for command in re.findall(r"etcdctl [^,.]*", commands):
            out = subprocess.run(command.replace("REVISION", str(revision)) + options, shell=True, capture_output=True, text=True, check=True).stdout
            revision = revision or re.search(r'"Revision" : (\d+)', out)[1]
        ends(node, "StoreFull")


def test_a_dead_node_stays_until_it_is_forgotten(world):
    node, witness = world.node(1), world.node(2, port=None, roles=["witness"])
    assert told(node, "NodeWithoutApi", "n2")["severity"] == "warning"
    assert node.ctl("node", "forget", "n2", "--yes").code == 5
    witness.stop()
    wait_for(lambda: re.search("^n2 +us-east +missing", node.ctl("node", "list").out, re.M), "its row stays", every_s=0.2)
    listed = json.loads(node.ctl("node", "list", "-o", "json").out)
    assert [[n["name"] for n in listed[key]] for key in ("items", "missing")] == [["n1"], ["n2"]]
    assert not problems(node, *PATHS), "it may only be restarting"
    assert node.ctl("node", "forget", "n2", "--yes").code == 0
    assert "n2" not in node.ctl("node", "list").out


@long
def test_nodes_and_the_paths_between_them(world, tmp_path):
    foreign = Certs(tmp_path / "foreign")
    foreign.make("etcd", "member", address(111))
    cert, key = foreign.pair("member")
    stranger = world.stack.enter_context(Etcd(1, tls={"ca": foreign.ca, "cert": cert, "key": key}, first=111))
    node, dead, astray = world.node(1), world.node(2), world.node(3, stranger.urls, port=API_PORT + 1)
    wait_for(lambda: len(node.get("/nodes").items) == 3, "all are there")
    dead.kill()
    assert "api.advertise" in told(node, "NodeUnreachable", "may miss n3")["hint"]
    assert "certificates" in told(node, "StoreMemberUnreachable", stranger.urls[0])["hint"]
    hint = told(astray, "StoreMemberAway", "certificate")["hint"]
    shown = subprocess.run(hint[hint.index("etcdctl"):], shell=True, capture_output=True, text=True, check=False, timeout=60)
    assert world.etcd.urls[0] in shown.stdout and stranger.urls[0] in shown.stderr
    missing = told(node, "NodeMissing", "name server n2")
    assert sorted((p["name"], p["subject"]) for p in problems(node, *PATHS)) == [
        ("NodeMissing", "node/n2"), ("NodeUnreachable", "node/n3"), ("StoreMemberUnreachable", "node/n3")]
    node.stop()
    assert told(restart(node), "NodeMissing") == missing
    restart(dead)
    ends(node, "NodeMissing")
    dead.stop()
    wait_for(lambda: node.get("/nodes").json["missing"], "it has left")
    assert not problems(node, "NodeMissing"), "each absence has its own grace period"


@long
def test_the_files_of_agents_and_a_primary_away_from_home(tmp_path):
    def install(name, days):
        certs.make("etcd", name, host.address, "--days", days, "--force")
        for path in (certs.ca, *certs.pair(name)):
            give(shutil.copy(path, host.dir))

    certs = Certs(tmp_path)
    certs.make("etcd", "member", address(101))
    cert, key = certs.pair("member")
    secure = f"https://{address(101)}:2479"
    etcd = Etcd(1, ["--listen-client-urls", f"http://{address(101)}:2379,{secure}", "--cert-file", cert, "--key-file", key])
    with etcd, Cluster(nodes=1, etcd=etcd) as world, Group(world) as group:
        node, host = world.nodes[1], group["pg-ap"]
        install("agent", "1")
        install("server", "1")
        config = host.agent.config
        config.write_text(config.read_text().replace(json.dumps(etcd.urls), f'["{secure}"], tls: {{ca: ca.pem, cert: agent.pem, key: agent.key}}'))
        for setting in (f"ssl_cert_file = '{host.dir}/server.pem'", f"ssl_key_file = '{host.dir}/server.key'", "ssl = on"):
            host.sql("ALTER SYSTEM SET " + setting)
        host.sql("SELECT pg_reload_conf()")
        home = group.found(failover=MANUAL)
        assert told(node, "CertificateExpiresSoon", "the agent of pg-ap")["severity"] == "critical"
        told(node, "CertificateExpiresSoon", "database server pg-ap")
        assert sorted(expiries(node, "expiring")) == [("agent", "etcd.tls.cert"), ("database", "server")]
        install("agent", "90")
        install("server", "90")
        secret = (host.dir / "secret.key").read_text()
        (host.dir / "secret.key").write_text(KEY)
        (host.dir / "agent.key").chmod(0)
        told(node, "SecretFileWrong", "the agent of pg-ap")
        assert re.search("^FAIL +secret-key ", node.ctl("doctor").out, re.M)
        assert "chown" in told(node, "CertificateWrong", "agent.key")["hint"]
        assert ["database server" in p["detail"] for p in problems(node, "CertificateExpiresSoon")] == [True], "it is not loaded yet"
        host.sql("SELECT pg_reload_conf()")
        (host.dir / "secret.key").write_text(secret)
        (host.dir / "agent.key").chmod(0o600)
        ends(node, "CertificateExpiresSoon", "CertificateWrong", "SecretFileWrong")
        assert {("agent", "etcd.tls.cert"), ("database", "server")} <= set(expiries(node, "valid"))

        for way_out in (0, 1):
            home.kill_host()
            told(node, "PrimaryLost")
            group.run("failover", "--to", "pg-eu", node=node)
            home.start_host()
            group.wait_whole()
            command = re.findall("gtmctl ([^;]+)", told(node, "PrimaryAway", "home region us-east")["hint"])[way_out]
            expect(node, *command.split(), *["--yes"][way_out:])
            ends(world.nodes[2], "PrimaryAway")
            assert group.wait_whole().name == ("pg-us", "pg-eu")[way_out]
        assert node.ctl("problems", "--acknowledge", f"PrimaryAway:{GROUP}").code == 4
        assert not problems(node, *PATHS)


@long
def test_paths_that_only_a_failover_would_use():
    def rules(verb):
        for to, port in ((group["pg-eu"].address, group["pg-eu"].port), (group.etcd.members[1].address, 2379)):
            subprocess.run([*wan.prefix("ap-south"), "ip", "rule", verb, "to", to, "dport", str(port), "unreachable"], check=True)

    with Wan(REGIONS) as wan, gtm_group(place=OverWan(wan)) as group:
        node = group.world.nodes[0]
        rules("add")
        told(node, "MemberUnreachable", "pg-ap could not replicate from pg-eu")
        assert told(node, "MemberUnreachable", "cannot connect to pg-eu")["nodes"] == ["ap-south-1"]
        told(node, "StoreMemberUnreachable", "the agent of pg-ap")
        told(node, "StoreMemberUnreachable", "node ap-south-1")
        assert len(problems(node, *PATHS)) == 4
        rules("del")
        ends(node, *PATHS)


@long
def test_the_paths_and_the_api_of_patroni(tmp_path):
    """Two servers of etcd stand in for further nodes of Patroni: the one's certificate expires, the other's is of another CA."""
    with contextlib.ExitStack() as stack:
        soon, foreign = Certs(tmp_path / "soon"), Certs(tmp_path / "foreign")
        urls = []
        for n, certs in enumerate((soon, foreign), 141):
            certs.make("etcd", "api", address(n), "--days", "1")
            cert, key = certs.pair("api")
            urls.append(f"https://{address(n)}:2479")
            flags = ["--listen-client-urls", f"http://{address(n)}:2379,{urls[-1]}", "--cert-file", cert, "--key-file", key]
            stack.enter_context(Etcd(1, flags, first=n))
        group = stack.enter_context(patroni_group((1, 2)))
        (home, away), node = group.hosts, group.world.nodes[0]
        home.agent.stop()
        ca = give(shutil.copy(soon.ca, home.dir))
        home.agent.config.write_text(home.agent.config.read_text().replace(
            f':{REST_PORT}"]', f':{REST_PORT}", "{urls[0]}", "{urls[1]}"]\n      api_tls: {{ca: {ca}}}'))
        home.agent.start()
        group.found()
        away.proxy.kill()  # as a floating address that a standby cluster does not bring up
        told(node, "CertificateExpiresSoon", urls[0])
        assert "certificates" in told(node, "MemberUnreachable", urls[1])["hint"]
        lasts(40, lambda: len(problems(node, *PATHS)) == 1, "no other path is reported")


@long
def test_a_rolling_restart_far_apart_raises_nothing():
    with Wan(REGIONS, delay_ms=140) as wan, gtm_group(place=OverWan(wan, etcd_timers([280])), failover=MANUAL) as group:
        nodes = group.world.nodes
        for node in nodes[1:]:
            node.stop()
            group[node.region].agent.stop()
            lasts(8, lambda: not problems(nodes[0], *PATHS), "no path is reported")
            restart(node)
            group[node.region].agent.start()
        group.etcd.members[2].kill()
        lasts(40, lambda: not problems(nodes[0], *PATHS), "no path is reported")
        group.etcd.members[2].start()
        lasts(30, lambda: not problems(nodes[0], *PATHS), "no path is reported")
