# SPDX-License-Identifier: Apache-2.0
"""The keys of zones: gtmctl zone sign, ds, keys, roll and unsign on a standalone node and in a cluster. All TTLs are one second."""
import contextlib
import json
import re
import stat

import dns.dnssec
import dns.message
import dns.name
import dns.query
import pytest

import gtmctl
import recover_world
from certs import API_PORT
from cluster_harness import REGIONS, Etcd
from dns_peers import Nsd
from gtmctl import both_streams as ctl
from harness import address, gtmd, wait_for
from keyring_world import (APEX, FILES, NAME, SIGNED, UNSIGNED, ZONE, cluster_of, give_secret_key, key_file, keygen, keys, problem, sign_all,
                           signed_node, signers, start, tags, wait_state)
from lengths import long
from openapi import fits_openapi

RECORD, SECRET = "zone/example.com/keys", "secret/dnssec-example.com"


def tag_of(path):
    return int(path.stem[-5:])


def secret_of(path):
    return re.search(r"PrivateKey: (\S+)", path.with_suffix(".private").read_text())[1]


# ---- a standalone node ----

def test_sign_then_the_ds_and_a_restart():
    with gtmd(UNSIGNED, zones=FILES) as node:
        assert "gtmctl zone sign" in ctl(node, "zone", "ds", NAME, code=4)
        said = " ".join(ctl(node, "zone", "sign", NAME, "--dry-run").split())
        assert "dry run" in said and "only an example" in said and not key_file(node).exists()
        assert "dnssec: {sign: true}" in ctl(node, "zone", "sign", "Example.COM.")
        first = tags(node)
        assert "already" in ctl(node, "zone", "sign", NAME) and tags(node) == first
        assert stat.S_IMODE(key_file(node).stat().st_mode) == 0o600
        assert "dnssec: in its configuration" in ctl(node, "zone", "ds", NAME, code=7) and keys(node)["ds"] == []
        assert signers(node) == []
        node.write("cluster.yaml", SIGNED)
        ctl(node, "reload")
        assert signers(node) == first
        text = ctl(node, "zone", "ds", NAME, "--wait")
        published = node.ask(NAME, "DNSKEY").answer[0][0]
        assert f"example.com. IN DS {dns.dnssec.make_ds(APEX, published, 'SHA256').to_text().upper()}\n" in text
        assert re.search(rf"{first[0]} +csk .* signs the zone and its keys", ctl(node, "zone", "keys", NAME))
        for reply in (node.get("/dnssec"), node.get(f"/zones/{NAME}/keys"), node.post(f"/zones/{NAME}/roll?dryRun=true", {}),
                      node.post(f"/zones/{NAME}/backup?dryRun=true", {})):
            assert reply.status == 200
            fits_openapi(reply)
        assert re.search(r"example.com +signed", ctl(node, "zone", "keys"))
        assert keys(node)["next"].startswith("set dns.parent_check: without it gtm does not check")
        assert [e["to"] for e in node.get("/events").items if e["type"] == "KeysChanged"] == ["signing", "signed"]
        node.stop()
        node.write("cluster.yaml", UNSIGNED)
        node.start()
        assert signers(node) == first


@long
def test_rolls_and_the_way_back():
    with signed_node("--split", "--algorithm", "ed25519") as node:
        before = {k["role"]: k["tag"] for k in wait_state(node, "signed")["keys"]}
        assert "zsk or ksk" in ctl(node, "zone", "roll", NAME, "csk", code=2)
        assert "nothing waits" in ctl(node, "zone", "vouch", NAME, "--yes", code=5)
        ctl(node, "zone", "roll", NAME)
        after = {k["role"]: k["tag"] for k in wait_state(node, "signed")["keys"]}
        assert after["ksk"] == before["ksk"] and after["zsk"] != before["zsk"]
        wait_for(lambda: signers(node) == [after["zsk"]], "the new zsk signs")
        assert key_file(node).read_text().count("PrivateKey") == 2

        ctl(node, "zone", "roll", NAME, "ksk")
        assert problem(node, "ZoneKeysWait")["severity"] == "note"
        assert "under way" in ctl(node, "zone", "roll", NAME, "ksk", code=5)
        new = next(k["tag"] for k in keys(node)["keys"] if k["phase"] == "coming")
        assert f" IN DS {new} 15 2 " in ctl(node, "zone", "ds", NAME, "--wait")
        assert wait_state(node, "switching", "look")["waits_for"] == "your word that the parent has only the new DS"
        assert re.search("is not checked.*dns.parent_check.*gtmctl zone vouch", problem(node, "ZoneKeysWait")["hint"])
        assert "--yes" in ctl(node, "zone", "vouch", NAME, code=2)
        ctl(node, "zone", "vouch", NAME, "--ds-ttl", "1s", "--yes")
        wait_state(node, "signed")
        assert tags(node) == sorted([new, after["zsk"]])

        assert "remove every DS. The parent zone is not checked" in " ".join(ctl(node, "zone", "unsign", NAME, "--yes").split())
        causes = {e["to"]: e["cause"] for e in node.get("/events").items if e["type"] == "KeysChanged"}
        assert f"ksk {new} in use" in causes["signed"] and f"ksk {new} going" in causes["withdrawing"]
        assert "should have no DS" in ctl(node, "zone", "ds", NAME, code=5)
        ctl(node, "zone", "cancel", NAME)
        ctl(node, "zone", "unsign", NAME, "--yes")
        wait_state(node, "withdrawing", "look")
        assert signers(node)
        ctl(node, "zone", "vouch", NAME, "--ds-ttl", "1s", "--yes")
        wait_state(node, "unsigned")
        wait_for(lambda: signers(node) == [], "unsigned answers")
        assert "PrivateKey" not in key_file(node).read_text()
        assert wait_for(lambda: problem(node, "ZoneHasNoKeys"), "the last step")["hint"].startswith("remove dnssec: from")
        assert {"zone sign", "zone roll", "zone vouch", "zone keys destroy"} <= {e["verb"] for e in node.get("/audit").items}
        ctl(node, "zone", "sign", NAME)
        wait_for(lambda: signers(node), "signed again")


def test_a_ttl_that_no_signature_outlives_is_refused_before_any_key():
    with gtmd(UNSIGNED, zones={"example.com.zone": ZONE + "ever 2147483647 TXT x\n"}) as node:
        node.write("cluster.yaml", SIGNED)
        for ran in (gtmctl.run("validate", str(node.dir / "cluster.yaml")), gtmctl.run("--socket", str(node.socket), "reload")):
            assert ran.code != 0 and "ever.example.com. TXT has a TTL of 2147483647 s" in ran.out + ran.err


@contextlib.contextmanager
def parent_with(*ds):
    """com, which also stands in for the resolver."""
    text = (f"$TTL 1\n@ SOA a.nic x.nic 1 60 60 60 1\n@ NS a.nic\na.nic A {address(41)}\nexample NS ns1.example.net.\n" +
            "".join(d["record"] + "\n" for d in ds))
    server = Nsd(address(41), 5354, {"com.": text})
    try:
        yield server.start()
    finally:
        server.stop()


@long
def test_a_parent_that_is_asked():
    with signed_node() as node:
        node.stop()
        node.write("node.yaml", node.node_text.replace("dns: {", f'dns: {{parent_check: "{address(41)}:5354", '))
        old = wait_state(node.start(), "signed")["ds"][0]
        with parent_with(old):
            wait_for(lambda: keys(node)["keys"][0]["at_parent"] == "yes", "the DS is seen")
            assert keys(node)["next"] is None
            assert f"had a DS, of key {old['tag']}" in ctl(node, "zone", "unsign", NAME, "--yes", code=5)
            ctl(node, "zone", "roll", NAME)
            new = wait_state(node, "switching", "new_ds")["ds"][0]
            assert "not at all of the parent's servers" in ctl(node, "zone", "vouch", NAME, "--yes", code=5)
        with parent_with(old, new):
            wait_state(node, "switching", "old_ds")
        with parent_with(new):
            wait_state(node, "signed")
            assert tags(node) == [new["tag"]]
            ctl(node, "zone", "unsign", NAME, "--cds", "--yes")
            wait_state(node, "withdrawing", "old_ds")
            wait_for(lambda: [r.algorithm for r in node.ask(NAME, "CDS").answer[0]] == [0], "CDS asks for no DS")
        with parent_with():
            wait_state(node, "unsigned")


@long
def test_keys_of_bind(tmp_path):
    ksk, zsk, other_zsk = keygen(tmp_path, "-f", "KSK"), keygen(tmp_path), keygen(tmp_path)
    with gtmd(SIGNED, zones=FILES) as node:
        def sign(*paths, code):
            return ctl(node, "zone", "sign", NAME, *(word for p in paths for word in ("--import", p)), code=code)
        assert "need --server" in ctl(node, "zone", "sign", NAME, "--key", ksk, code=2)
        assert "nothing.key" in sign(tmp_path / "nothing.key", code=2)
        assert "example.org" in sign(keygen(tmp_path, zone="example.org"), code=2)
        assert "KSK" in sign(zsk, code=2)
        assert "middle of a rollover" in sign(ksk, zsk, other_zsk, code=2)
        assert "different algorithms" in sign(ksk, keygen(tmp_path, "-a", "15"), code=2)
        assert node.post(f"/zones/{NAME}/sign", {"keys": [{"public": ksk.read_text()}]}).status == 400
        assert node.get("/dnssec").items == []
        said = sign(ksk, zsk.with_suffix(".private"), code=0)
        wait_for(lambda: signers(node) == [tag_of(zsk)], "the zsk signs")
        assert "already" in sign(zsk, ksk, code=0)
        assert "other keys" in sign(ksk, other_zsk, code=5)
        assert "--algorithm" in ctl(node, "zone", "sign", NAME, "--algorithm", "rsasha256", code=5)
        wait_state(node, "signed")
        ctl(node, "zone", "roll", NAME, "--import", other_zsk)
        wait_for(lambda: signers(node) == [tag_of(other_zsk)], "the other zsk signs")
        said += node.log_text() + (node.dir / "data" / "state.jsonl").read_text()
        said += "".join(node.get(path).body for path in ("/events", "/audit", "/problems", f"/zones/{NAME}/keys", "/metrics"))
        assert not any(secret_of(key) in said for key in (ksk, zsk, other_zsk))


@long
def test_keys_that_were_never_used_go_at_once():
    with gtmd(UNSIGNED, zones=FILES) as node:
        for zone in ("typo.example", "0/25.2.0.192.in-addr.arpa"):
            assert "to be configured" in ctl(node, "zone", "sign", zone)
        assert "no name of a zone" in ctl(node, "zone", "sign", "a..b", code=2)
        ctl(node, "zone", "unsign", "typo.example", "--yes")
        node.stop()
        (node.dir / "data" / "state.jsonl").unlink()
        node.start()
        assert [z["state"] for z in node.get("/dnssec").items] == ["signing", "unsigned"]


@long
@pytest.mark.parametrize("harm", ["gone", "cut", "changed"])
def test_a_file_that_is_lost_and_a_backup(harm):
    with signed_node() as node:
        first = tags(node)
        wait_state(node, "signed")
        folder = json.loads(ctl(node, "zone", "backup", NAME, "-o", "json"))["item"]["folder"]
        key_file(node).unlink()
        wait_for(key_file(node).exists, "the file is written again")
        assert "was gone" in problem(node, "ZoneKeysMended")["detail"]
        node.stop()
        text = key_file(node).read_text()
        key_file(node).unlink()
        if harm != "gone":
            key_file(node).write_text(text[:200] if harm == "cut" else re.sub("PrivateKey: ....", "PrivateKey: AAAA", text))
        node.start()
        assert signers(node) == first  # by saved signatures
        assert problem(node, "ZoneKeysUnusable")["severity"] == "critical"
        ctl(node, "zone", "sign", NAME)
        assert tags(node) == first
        assert "private keys again" in ctl(node, "zone", "sign", NAME, "--import", f"{folder}/Kexample.com.+013+{first[0]:05}.private")
        node.write("example.com.zone", ZONE.replace(".99", ".98").replace("hostmaster 1", "hostmaster 2"))
        ctl(node, "reload")
        wait_for(lambda: signers(node) == first and not problem(node, "ZoneKeysUnusable"), "it signs again")
        assert node.addresses("plain." + NAME) == ["192.0.2.98"]


@long
def test_keys_that_cannot_be_saved_are_not_used_and_a_mode_is_mended():
    with gtmd(SIGNED, zones=FILES) as node:
        key_file(node).parent.write_text("in the way")
        assert "nothing was changed" in ctl(node, "zone", "sign", NAME, code=1)
        assert signers(node) == [] and node.get("/dnssec").items == []
        key_file(node).parent.unlink()
        ctl(node, "zone", "sign", NAME)
        wait_state(node, "signed")
        key_file(node).chmod(0o644)
        assert "roll the keys" in wait_for(lambda: problem(node, "ZoneKeysMended"), "it is told")["detail"]
        wait_for(lambda: stat.S_IMODE(key_file(node).stat().st_mode) == 0o600, "0600")


@long
def test_keys_that_are_lost_for_good():
    with signed_node() as node:
        first = tags(node)
        assert "only for keys that all" in ctl(node, "zone", "unsign", NAME, "--anyway", "--yes", code=5)
        wait_state(node, "signed")
        node.stop()
        key_file(node).unlink()
        node.start()
        assert "cannot be opened" in ctl(node, "zone", "roll", NAME, code=5)
        assert "add --anyway" in ctl(node, "zone", "unsign", NAME, "--yes", code=5)
        ctl(node, "zone", "unsign", NAME, "--anyway", "--yes")
        wait_for(lambda: signers(node) == [] and not problem(node, "ZoneKeysUnusable"), "unsigned answers")
        ctl(node, "zone", "sign", NAME)
        wait_for(lambda: signers(node) not in (None, [], first), "a new key signs")


@long
def test_an_old_file_brings_no_old_step_back():
    with signed_node("--split") as node:
        wait_state(node, "signed")
        ctl(node, "zone", "roll", NAME, "ksk")
        old = key_file(node).read_text()
        wait_state(node, "switching")
        ctl(node, "zone", "vouch", NAME, "--ds-ttl", "1s", "--yes")
        step = wait_state(node, "signed")["step"]
        node.stop()
        key_file(node).write_text(old)
        node.start()
        assert keys(node)["step"] == step and signers(node) and not problem(node, "ZoneKeysUnusable")
        wait_for(lambda: key_file(node).read_text().count("PrivateKey") == 2, "the file is as it should be")
        ctl(node, "zone", "roll", NAME)
        assert wait_state(node, "signed")["step"] == step + 3


# ---- a cluster ----


def put(c, key, value):
    c.etcd.ctl("put", "/gtm/v1/" + key, value)


def test_a_cluster_signs_with_one_key_and_starts_without_etcd():
    with cluster_of(REGIONS[:2]) as c:
        first = sign_all(c)
        node = c.nodes[1]
        assert signers(node) == first
        assert sorted((n["node"], n["step"] > 0) for n in keys(node)["nodes"]) == [("eu-west-1", True), ("us-east-1", True)]
        wait_for(key_file(node).exists, "a copy")
        assert "PrivateKey" not in key_file(node).read_text() + c.etcd.ctl("get", "/gtm/", "--prefix")
        node.stop()
        c.etcd.members[0].kill()
        for saved in (node.dir / "data" / "signatures").glob("*"):
            saved.unlink()
        start(node)
        assert signers(node) == first
        assert "cannot reach etcd" in ctl(node, "zone", "roll", NAME, code=1)


@long
def test_secret_keys_that_are_missing_or_differ():
    with cluster_of(digits="ab-") as c:
        a, b, none = c.nodes
        assert "openssl rand -hex 32" in ctl(none, "zone", "sign", NAME, code=5)
        assert re.search("eu-west-1 has another secret_key|ap-south-1 has no secret_key", ctl(a, "zone", "sign", NAME, code=5))
        for node in (b, none):
            node.stop()
        ctl(a, "zone", "sign", NAME)
        c.apply(SIGNED, FILES)
        assert "gtmctl node forget" in ctl(a, "zone", "ds", NAME, code=7)
        assert "it is there" in ctl(a, "node", "forget", a.name, "--yes", code=5)
        ctl(a, "node", "forget", "nobody", "--yes", code=4)
        wait_for(lambda: sum(n["away"] for n in keys(a)["nodes"]) == 2, "both are away")
        wait_for(lambda: "2 name servers are away" in keys(a)["next"], "it tells of both")
        ctl(a, "node", "forget", none.name, "--yes")
        start(b)
        assert "was encrypted with key" in wait_for(lambda: problem(b, "ZoneKeysUnusable"), "it says so")["detail"]
        assert wait_state(a, "signing", "server")["waits_for"].startswith("node eu-west-1")
        give_secret_key(b)
        wait_state(a, "signed")
        c.wait_same_intent()
        assert signers(b) == tags(a) and not problem(b, "ZoneKeysUnusable")


@long
def test_a_roll_waits_for_a_node_and_outlives_its_leader():
    with cluster_of() as c:
        first = sign_all(c, "--split")
        away = next(n for n in c.nodes if n is not c.wait_leader())
        away.stop()
        ctl(c.running()[0], "zone", "roll", NAME, "zsk")
        wait_state(c.running()[0], "publishing", "away")
        leader = c.wait_leader()
        leader.kill()
        start(away)
        last = next(n for n in c.nodes if n not in (away, leader))
        wait_state(last, "switching", "away")
        start(leader)
        for node in c.nodes:
            assert wait_state(node, "signed")["step"] == 5
            wait_for(lambda n=node: signers(n) and signers(n)[0] not in first, "the new key signs")


@long
def test_what_the_store_loses_is_put_back():
    with cluster_of(REGIONS[:2]) as c:
        sign_all(c, "--split")
        old = {key: c.etcd.get(key) for key in (RECORD, SECRET)}
        ctl(c.nodes[0], "zone", "roll", NAME)
        wait_for(lambda: all(keys(n)["step"] == 5 and keys(n)["nodes"][0]["step"] == 5 for n in c.nodes), "the roll's end")
        now, signer = {key: c.etcd.get(key) for key in (RECORD, SECRET)}, signers(c.nodes[0])
        harms = [(RECORD, None), (SECRET, None), (RECORD, old[RECORD]), (SECRET, old[SECRET]), (RECORD, "junk"), (SECRET, "junk"),
                 (RECORD, now[RECORD].replace('"signed"', '"unsigned"').replace('"step":5', '"step":9'))]
        for key, value in harms:
            assert value != now[key]
            if value:
                put(c, key, value)
            else:
                c.etcd.ctl("del", "/gtm/v1/" + key)
            wait_for(lambda k=key: c.etcd.get(k) == now[k], f"{key} is back after {value}", every_s=0.1)
            assert all(signers(n) == signer and keys(n)["step"] == 5 for n in c.nodes)
        assert any(problem(n, "ZoneKeysMended") for n in c.nodes)

        node = c.nodes[1]
        node.stop()
        key_file(node).write_text(key_file(node).read_text().replace("signed", "signing"))
        start(node)
        assert signers(node) == signer
        assert "checksum" in wait_for(lambda: problem(node, "ZoneKeysMended"), "the copy is mended")["detail"]


@long
def test_a_snapshot_from_before_the_keys_unsigns_nothing(tmp_path):
    with cluster_of(REGIONS[:2]) as c:
        c.apply(UNSIGNED, FILES)
        ctl(c.nodes[0], "snapshot", "save", tmp_path / "before")
        first = sign_all(c)
        ctl(c.nodes[0], "snapshot", "restore", tmp_path / "before", "--yes", "--reason", "test")
        wait_for(lambda: any(problem(n, "ZoneKeysMended") for n in c.nodes) and c.etcd.get(RECORD) and c.etcd.get(SECRET), "they are back")
        assert all(signers(n) == first for n in c.nodes)


def bring(node, text):
    node.stop()
    key_file(node).parent.mkdir(exist_ok=True)
    key_file(node).write_text(text)
    key_file(node).chmod(0o600)
    start(node)


@long
def test_keys_are_not_sealed_with_a_secret_key_that_nobody_else_has():
    with signed_node() as alone:
        wait_state(alone, "signed")
        first, text = tags(alone), key_file(alone).read_text()
    with cluster_of(REGIONS[:2], digits="ba") as c:
        odd, other = c.nodes
        bring(odd, text)
        wait_for(lambda: problem(odd, "ZoneKeysNotSaved") or c.etcd.get(SECRET), "it has decided")
        assert not c.etcd.get(SECRET) and "another secret_key" in problem(odd, "ZoneKeysNotSaved")["detail"]
        odd.stop()
        give_secret_key(odd)
        start(odd)
        c.apply(SIGNED, FILES)
        wait_for(lambda: signers(other) == first, "the other signs with that key")


@long
def test_a_node_that_went_on_alone_unsigns_nothing_and_loses_no_key():
    """The standalone node goes on as a test machine, and joins later."""
    with signed_node() as alone:
        wait_state(alone, "signed")
        first, early = tags(alone), key_file(alone).read_text()
        ctl(alone, "zone", "unsign", NAME, "--yes")
        ctl(alone, "zone", "vouch", NAME, "--ds-ttl", "1s", "--yes")
        wait_state(alone, "unsigned")
        late = key_file(alone).read_text()
    with cluster_of(REGIONS[:2]) as c:
        a, b = c.nodes
        bring(a, early)
        c.apply(SIGNED, FILES)
        wait_for(lambda: signers(a) == signers(b) == first and "PrivateKey" not in key_file(a).read_text(), "both sign with that key")
        wait_for(lambda: all(n["step"] for n in keys(b)["nodes"]), "both have said so")
        bring(b, late)
        wait_for(lambda: problem(b, "ZoneKeysDiffer") or keys(a)["state"] == "unsigned", "it has decided")
        assert signers(a) == first and "on this node alone" in problem(b, "ZoneKeysDiffer")["detail"]
        assert "other keys than those in etcd" in ctl(b, "zone", "sign", NAME, code=5)
        a.stop()
        c.etcd.ctl("del", "/gtm/v1/" + RECORD)
        wait_for(lambda: c.etcd.get(RECORD) and not problem(b, "ZoneKeysDiffer"), "the operator has chosen that of the other")
        start(a)
        wait_state(a, "unsigned")
        assert f"key {first[0]}" in problem(a, "ZoneKeysMended")["detail"]
        aside = wait_for(lambda: list(key_file(a).parent.glob("*.aside-*")), "a file is put aside")[0].read_text()
    with gtmd(SIGNED, zones=FILES) as alone:
        give_secret_key(alone)
        alone.stop()
        key_file(alone).parent.mkdir(exist_ok=True)
        key_file(alone).write_text(aside)
        alone.start()
        assert signers(alone) == first
        ctl(alone, "zone", "backup", NAME)


@long
def test_a_standalone_node_brings_its_keys_and_others_replace_nothing():
    copies = []
    for _ in range(2):
        with signed_node() as alone:
            wait_state(alone, "signed")
            copies.append((tags(alone), key_file(alone).read_text()))

    with cluster_of(REGIONS[:2]) as c:
        a, b = c.nodes
        bring(a, copies[0][1])
        c.apply(SIGNED, FILES)
        wait_for(lambda: signers(a) == signers(b) == copies[0][0], "both sign with that key")
        wait_for(lambda: "PrivateKey" not in key_file(a).read_text(), "its copy is sealed")
        bring(b, copies[1][1])
        assert wait_for(lambda: problem(b, "ZoneKeysDiffer"), "it is told")["severity"] == "critical"
        assert signers(a) == copies[0][0] and signers(b) == copies[1][0]
        assert "other keys than those in etcd" in ctl(b, "zone", "roll", NAME, code=5)
        wait_for(lambda: not keys(a)["ds_ready"], "no DS is offered")
        b.stop()
        key_file(b).unlink()
        start(b)
        assert signers(b) == copies[0][0]


@long
def test_keys_come_over_tls_and_outlive_etcd(tmp_path):
    key = keygen(tmp_path, "-f", "KSK")
    (tmp_path / "secret.key").write_text("a" * 64)
    (tmp_path / "secret.key").chmod(0o600)
    with Etcd(1) as etcd, recover_world.listening_cluster(etcd=etcd, node=f"secret_key: {{file: {tmp_path}/secret.key}}\n") as c:
        def remote(role, *args):
            cert, tls_key = c.certs.user(role, role)
            return gtmctl.run("--server", f"{c.nodes[0].address}:{API_PORT}", "--ca", c.certs.ca, "--cert", cert, "--key", tls_key, *map(str, args))
        assert remote("operator", "zone", "sign", NAME, "--import", key).code == 10
        assert remote("admin", "zone", "sign", NAME, "--import", key).code == 0
        assert remote("viewer", "zone", "keys", NAME).code == 0
        ran = remote("breakglass", "zone", "backup", NAME)
        assert ran.code == 5 and "socket" in ran.err
        assert sign_all(c) == [tag_of(key)]
        assert secret_of(key) not in ctl(c.nodes[0], "audit", "export") + ctl(c.nodes[0], "export") + etcd.ctl("get", "/gtm/", "--prefix")

        recover_world.start_empty(etcd)
        wait_for(lambda: all(problem(n, "StoreRefused") for n in c.nodes), "nobody follows the empty one")
        ran = recover_world.try_recover(c.nodes[0])
        assert ran.code == 0, ran.out + ran.err
        recover_world.wait_following(c)
        assert etcd.get(RECORD) and etcd.get(SECRET) and not any(problem(n, "ZoneKeysMended") for n in c.nodes)
        assert all(signers(n) == [tag_of(key)] for n in c.nodes)
        ctl(c.nodes[1], "zone", "roll", NAME)
        wait_state(c.nodes[2], "switching")
