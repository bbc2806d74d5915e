# SPDX-License-Identifier: Apache-2.0
"""Two nodes over one etcd with TLS everywhere: they ask each other, and share the secret of DNS cookies, which etcd
never sees in clear."""
import contextlib
import os
import re
import signal

import dns.edns
import dns.message
import dns.query

from certs import API_PORT, Certs
from gtmctl import run
from harness import DNS_PORT, ROOT, settle, wait_for
from mtls_world import Etcd, applies, cluster_node


def server_cookie(node, cookie):
    """The whole cookie of an answer to a query with this one, and its code."""
    query = dns.message.make_query("www.example.com", "A", use_edns=0, options=[dns.edns.GenericOption(10, cookie)])
    reply = dns.query.udp(query, node.address, timeout=5, port=DNS_PORT)
    return bytes(reply.options[0].to_wire())


def nodes_seen(a, b):
    """b is stopped for a moment: a says that it does not see it, and has no word of it on a."""
    os.kill(b.process.pid, signal.SIGSTOP)
    try:
        def row(name):
            return next((o for o in a.get("/nodes").items if o["name"] == name), None)

        # Before its session ends (5 s), or b were gone from the list.
        wait_for(lambda: (o := row("b")) and o["unseen_by"] == ["a"] and o["seen_by"] == [], "a does not see b")
        assert row("a")["unheard"] == ["b"]
        text = run("--socket", str(a.socket), "node", "list", "-o", "wide").out
        assert "0 of 1, not by a" in text and "0 of 1, unheard b" in text, text
    finally:
        os.kill(b.process.pid, signal.SIGCONT)
    wait_for(lambda: [o["seen_by"] for o in a.get("/nodes").items] == [["b"], ["a"]], "all see each other again")


def resigned_by_word_of_another(certs, nodes):
    """Who may is asked of the node that is asked, by the caller's own role."""
    def leads():
        return next((n for n in nodes if n.get("/status").item["cluster"]["mode"] == "lead"), None)

    def resign(node, role, name):
        return run(*certs.flags(node, certs.user(role, name)), "leader", "resign", "--yes")

    leader = wait_for(leads, "a node leads")
    other = next(n for n in nodes if n is not leader)
    fence = other.get("/leader").item["fence"]
    ran = resign(other, "viewer", "vera")
    assert ran.code == 10 and "needs role operator" in ran.err, ran.err
    cert, key = certs.node("us-east", "b2")  # a node's own certificate is no operator's
    ran = run("--server", f"{other.address}:{API_PORT}", "--ca", certs.ca, "--cert", cert, "--key", key, "leader", "resign", "--yes")
    assert ran.code == 10, ran.err
    assert other.get("/leader").item["fence"] == fence
    ran = resign(other, "operator", "olga")
    assert ran.code == 0, ran.err
    assert other.get("/leader").item["fence"] > fence
    entry = [e for e in other.get("/audit").items if e["verb"] == "leader resign"][-1]
    assert entry["who"] == "olga" and entry["role"] == "operator", entry


def saved_from_elsewhere(certs, node):
    """Over the network a snapshot is a new file in one folder: whoever has no shell there writes nowhere else."""
    cert, key = certs.user("admin", "ada")
    folder = node.dir / "data" / "snapshots"

    def save(path, *more):
        return run("--server", f"{node.address}:{API_PORT}", "--ca", certs.ca, "--cert", cert, "--key", key, "snapshot", "save", str(path), *more)

    for path in (node.dir / "new", node.dir / "data" / "new", folder / ".." / "new", folder / "below" / "new", folder / ".new", f"{folder}/", folder):
        for more in ((), ("--dry-run",)):
            ran = save(path, *more)
            assert ran.code != 0 and f"{folder}/NAME" in ran.err, (path, ran.err)
    assert not folder.exists() and not (node.dir / "new").exists()
    assert save(folder / "one").code == 0
    assert folder.stat().st_mode & 0o777 == 0o700 and '"format":1' in (folder / "one").read_text()
    ran = save(folder / "one")
    assert ran.code != 0 and "is there already" in ran.err, ran.err


def applied_from_elsewhere(certs, node):
    """An intent may name a file that every node has by itself: its findings do not tell what stands there."""
    (node.dir / "other.key").write_text("hunter2 wrongword hunter3\n")
    cert, key = certs.pair("ada")
    text = (node.dir / "cluster.yaml").read_text().replace("file: example.com.zone", f"file: {node.dir}/other.key")
    assert "other.key" in text
    (node.dir / "other.yaml").write_text(text)
    for more in ((), ("--dry-run",)):
        ran = run("--server", f"{node.address}:{API_PORT}", "--ca", certs.ca, "--cert", cert, "--key", key, "-o", "json",
                  "apply", "-f", str(node.dir / "other.yaml"), "--yes", *more)
        said = ran.out + "".join(line for line in ran.err.splitlines() if not line.startswith("    "))  # gtmctl shows its own host's lines
        assert ran.code != 0 and "other.key" in said and "wrongword" not in said and "hunter" not in said, (said, ran)


def users_are_turned_on(etcd, certs, a, b):
    """The nodes go on; one whose certificate has a CommonName, as older ones had, says what is wrong with it."""
    etcd.users_on()
    wait_for(lambda: applies(a), "changes are taken with a password")
    b.stop()
    cert, key = certs.odd("old", "URI:gtm:node/us-east/b", usage="serverAuth,clientAuth")
    text = (b.dir / "node.yaml").read_text()
    b.write("node.yaml", text.replace(certs.pair("b")[0], cert).replace(certs.pair("b")[1], key))
    b.process = b.spawn("--config", "node.yaml")

    def told():
        said = run("--socket", str(b.socket), "problems").out
        return "StoreAway" in said and "with a CommonName" in " ".join(said.split())
    wait_for(told, "b says what etcd has against its certificate", every_s=0.3)


def test_nodes_know_each_other_and_share_a_secret(tmp_path):
    with contextlib.ExitStack() as stack:
        certs = Certs(tmp_path)
        etcd = Etcd(certs)
        stack.callback(etcd.close)
        wait_for(lambda: etcd.keys("/") is not None, "etcd answers over mutual TLS")
        secret = "0123456789abcdef" * 4
        nodes = [cluster_node(certs, name, n, secret) for n, name in ((1, "a"), (2, "b"))]
        for node in nodes:
            stack.callback(node.close)
            node.process = node.spawn("--config", "node.yaml")
        a, b = nodes
        wait_for(lambda: applies(a), "the intent is applied")
        settle(nodes, lambda node: node.ready())

        def seen():
            peers, others = a.get("/peers").items, b.get("/peers").items
            return peers and others and peers[0]["up"] and others[0]["up"] and peers[0]["seen_by"] == ["a"] and peers

        peer = wait_for(seen, "a and b see each other")[0]
        assert peer["name"] == "b" and peer["region"] == "us-east" and peer["api"] == f"{b.address}:{API_PORT}"
        assert a.metrics()['gtm_peer_up{peer="b"}'] == 1
        assert "b" in run("--socket", str(a.socket), "node", "peers", "-o", "wide").out
        wait_for(lambda: [o["seen_by"] for o in a.get("/nodes").items] == [["b"], ["a"]], "a knows that b sees it")
        wide = run("--socket", str(a.socket), "node", "list", "-o", "wide").out.splitlines()
        assert "SEEN BY" in wide[0] and all("1 of 1" in line for line in wide[1:]) and len(wide) == 3, wide
        nodes_seen(a, b)
        resigned_by_word_of_another(certs, nodes)

        def shared():  # b takes a cookie that a has made for this client
            first = server_cookie(a, b"12345678")
            return len(first) == 24 and server_cookie(b, first)[:8] == b"12345678" and cookies_equal(a, b)

        def cookies_equal(one, other):
            # the same client and the same second give the same cookie with the same secret
            return any(server_cookie(one, b"12345678") == server_cookie(other, b"12345678") for _ in range(5))

        wait_for(shared, "a cookie of one is a cookie of the other")
        assert "shared by the nodes" in a.get("/node").item["dns"]["cookie_secret"]
        kept = etcd.keys("/gtm/v1/secret/")
        assert "/gtm/v1/secret/dns-cookie" in kept and '"alg":"aes-256-gcm"' in kept
        assert secret not in etcd.keys("/gtm/")
        for node in nodes:
            assert not [p for p in node.get("/problems").items if p["name"] == "SecretNotUsed"]

        saved_from_elsewhere(certs, a)
        applied_from_elsewhere(certs, a)
        for role, code in (("admin", 10), ("breakglass", 0)):  # the store as a whole is an emergency's business
            ran = run(*certs.flags(a, certs.user(role, "u-" + role)), "snapshot", "adopt", "--yes", "--reason", "test")
            assert ran.code == code and (code == 0 or "needs the role breakglass" in ran.err), ran.err

        b.stop()
        b.write("secret.key", "f" * 64 + "\n")
        (b.dir / "secret.key").chmod(0o600)
        b.process = b.spawn("--config", "node.yaml")
        wait_for(b.ready, "b serves again")
        found = wait_for(lambda: [p for p in b.get("/problems").items if p["name"] == "SecretNotUsed"], "b says that its key is wrong")
        assert "was encrypted with key" in found[0]["detail"]
        assert len(server_cookie(b, b"12345678")) == 24  # and goes on with one of its own
        assert etcd.keys("/gtm/v1/secret/") == kept

        # b's certificate is taken back: a believes nobody who shows it, and hears nobody with it.
        def up():
            return a.get("/peers").items[0]["up"]

        wait_for(up, "a sees b again")
        certs.make("revoke", "b")
        wait_for(lambda: not up(), "a does not trust b any more")
        assert "revoked" in a.get("/peers").items[0]["error"], a.get("/peers").body
        assert a.get("/status").item["cluster"]["mode"] in ("lead", "follow")  # etcd has a list of its own
        users_are_turned_on(etcd, certs, a, b)
        for node in nodes:
            assert node.stop() == 0, node.log_text()[-3000:]


def test_the_manuals_etcd_does_not_log_each_request(tmp_path):
    certs = Certs(tmp_path)
    flags = re.search(r'DAEMON_ARGS="(.*) \\', (ROOT / "deploy/docs/start/first-cluster.md").read_text())[1].split()
    with open(tmp_path / "log", "wb") as log, contextlib.closing(Etcd(certs, flags, log)), \
            contextlib.closing(cluster_node(certs, "a", 1, "0123456789abcdef" * 4)) as node:
        node.process = node.spawn("--config", "node.yaml")
        wait_for(lambda: applies(node), "it uses etcd")
        assert node.get("/intent").item["served_rev"] == 1, "apply returns when the node has the change"
    assert "common name" not in (tmp_path / "log").read_text()
