# SPDX-License-Identifier: Apache-2.0
"""A name server without keys beside those that have them. dnspython validates what it answers."""
import contextlib
import json
import shutil
import signal
import struct
import time

import dns.rcode

import certs
from clocks import set_clock
from cluster_harness import REGIONS
from dnssec_check import Checker, keys_at
from harness import DNS_PORT, ZONE, Gtmd, cluster, problem_names, problems_of, wait_for
from keyless_world import order, world, zone
from lengths import long
from signed_net import ask, try_ask
from signer_world import saved

FETCHED = "gtm_dnssec_fetched_bytes_total"


def many(count):
    return "".join(f"s{i} IN A 192.0.2.1\n" for i in range(count))


def valid(c, name, rtype="A"):
    return c.judge.check(ask(c.keyless.address, name + ".example.com", rtype, port=DNS_PORT))


def texts(c, name, rtype="A"):
    return sorted(r.to_text() for s in valid(c, name, rtype).answer[:1] for r in s)


def metric(node, name):
    return node.metrics()[name]


def applied(c, more, *args):
    """Without waiting for the node that has no keys."""
    (c.files / "example.com.zone").write_text(ZONE + more)
    ran = c.keyless.ctl("apply", "-f", str(c.files / "cluster.yaml"), "--yes", "--no-wait", *args)
    assert ran.code == 0, ran.err + ran.out


def test_it_answers_signed_through_a_flip_an_edit_and_a_restart_alone(tmp_path):
    with world(tmp_path, more=many(5000) + "x IN TXT one\n") as c:
        signer, keyless = c.nodes
        assert texts(c, "s4999") and texts(c, "www") and not texts(c, "www", "TXT")
        assert valid(c, "nobody").rcode() == dns.rcode.NXDOMAIN
        wait_for(lambda: len(texts(c, "all")) == 2, "the set of both")
        assert metric(keyless, "gtm_dnssec_signatures_made_total") == 0
        first = metric(keyless, FETCHED)
        assert first > 10000 * 84

        c.webs["us-east"].set("stopped")
        wait_for(lambda: texts(c, "all") == texts(c, "first") == [c.place.web("eu-west")], "the dead one is gone")
        applied(c, many(5000) + "x IN TXT two\n")
        wait_for(lambda: texts(c, "x", "TXT") == ['"two"'], "the edit is answered, and never without its signature")
        assert metric(keyless, FETCHED) - first < first / 2
        assert metric(keyless, "gtm_dnssec_unsigned_answers_total") == 0
        assert not [name for name in problem_names(keyless) if "Sign" in name or "Key" in name]
        assert not [f for f in (keyless.dir / "data").rglob("*") if f.is_file() and b"PrivateKey" in f.read_bytes()]

        def asked(node, path):
            return certs.ask(node.address, c.ca.ca, keyless.pair, path=path).status
        pieces = "/peer/signatures?zone=example.com&pieces="
        assert [asked(signer, p) for p in (pieces + "0" * 16, pieces + "x", "/peer/signatures?zone=no")] == [404, 400, 404]
        assert asked(keyless, "/peer/signed") == 409

        signer.kill()
        assert keyless.stop() == 0
        keyless.start()
        assert texts(c, "x", "TXT") == ['"two"'] and texts(c, "www")


@long
def test_it_follows_sets_and_another_node_and_says_when_it_is_cut_off(tmp_path):
    with world(tmp_path, REGIONS, many(30000)) as c:
        keyless = c.keyless
        wait_for(lambda: len(texts(c, "all")) == 3, "the set of three")
        c.webs["ap-south"].set("stopped")
        wait_for(lambda: texts(c, "all") == sorted(c.place.web(r) for r in REGIONS[:2]), "the new set of two")

        assert keyless.stop() == 0
        shutil.rmtree(keyless.dir / "data")
        keyless.spawn_only()
        first = wait_for(lambda: (r := try_ask(keyless.address, "s1.example.com", port=DNS_PORT)) and r.answer and r, "its first answer",
                         deadline_s=60)
        c.judge.check(first)

        said = [json.loads(line) for line in keyless.log_text().splitlines() if "signatures come from" in line]
        source = c[said[-1]["peer"]]
        source.kill()
        applied(c, many(30000) + "x IN TXT one\n", "--now")
        wait_for(lambda: texts(c, "x", "TXT"), "the other node gives them", deadline_s=60)
        other = next(n for n in c.running() if n is not keyless)

        other.signal(signal.SIGSTOP)
        alone = wait_for(lambda: next((p for p in problems_of(keyless) if p["name"] == "SignaturesNotFetched"), None), "an alert", deadline_s=60)
        assert alone["severity"] == "warning" and alone["detail"].endswith("the first of its signatures expires in 14.0 days")
        applied(c, many(30000) + "x IN TXT two\n", "--now")
        wait_for(lambda: "this node holds no keys, and no other node has sent the signatures" in keyless.log_text(), "it refuses", deadline_s=60)
        assert texts(c, "x", "TXT") == ['"one"']
        other.signal(signal.SIGCONT)
        wait_for(lambda: texts(c, "x", "TXT") == ['"two"'], "it catches up", deadline_s=90)
        wait_for(lambda: "SignaturesNotFetched" not in problem_names(keyless), "the alert ends")
        assert metric(keyless, "gtm_dnssec_unsigned_answers_total") == 0


@long
def test_it_takes_each_step_of_a_roll_with_its_signatures(tmp_path):
    with world(tmp_path, short=True) as c:
        def keys():
            return c.keyless.get("/zones/example.com/keys").item

        def signer_tag():
            before = keys_at(c.keyless.address, port=DNS_PORT)
            reply = ask(c.keyless.address, "ns1.example.com", port=DNS_PORT)
            return Checker(before.union(keys_at(c.keyless.address, port=DNS_PORT))).check(reply).answer[1][0].key_tag
        first = signer_tag()
        wait_for(lambda: keys()["state"] == "signed", "the first signing has ended", deadline_s=60)
        order(c.nodes[0], "roll", "zsk")
        wait_for(lambda: signer_tag() != first and keys()["state"] == "signed", "the new key signs", deadline_s=90)
        assert metric(c.keyless, "gtm_dnssec_unsigned_answers_total") == 0


def go_to_day(c, day):
    for node in c.nodes:
        set_clock(node, day * 86400)
    c.judge = Checker(keys_at(c.keyless.address, port=DNS_PORT), lambda: time.time() + day * 86400)


def serial(c):
    return valid(c, "nobody").authority[0][0].serial


@long
def test_it_starts_alone_on_another_day_and_takes_renewed_signatures(tmp_path):
    with world(tmp_path, clocks=True) as c:
        signer, keyless = c.nodes
        first = serial(c)
        wait_for(saved(keyless).exists, "they are saved")
        assert signer.stop() == 0
        go_to_day(c, 10)
        assert keyless.stop() == 0
        keyless.start()
        assert serial(c) == first and texts(c, "www")
        signer.start()
        wait_for(lambda: serial(c) == first + 10, "the serial of the day", deadline_s=60)
        wait_for(lambda: metric(keyless, "gtm_dnssec_first_end_seconds") > 13 * 86400, "all are renewed", deadline_s=60)
        go_to_day(c, 15)
        assert serial(c) >= first + 10 and texts(c, "www") and texts(c, "all")
        assert metric(keyless, "gtm_dnssec_unsigned_answers_total") == 0


def checksum(seed, data):
    """dns__sigs_hash"""
    def mix(x):
        for _ in range(2):
            x %= 1 << 64
            x = (x ^ x >> 32) * 0xd6e8feb86659fd93 % (1 << 64)
        return x ^ x >> 32
    a, b = seed + 0x243f6a8885a308d3, len(data) + 0x13198a2e03707344
    for x, y in struct.iter_unpack("=QQ", data + bytes(16 - len(data) % 16)):
        a, b = mix(a ^ x), mix(b ^ y)
    return struct.pack("!Q", mix(a + 3 * b))


def spoil(path):
    """A bit of the first signature of a small zone, under checksums that fit. The form is in dns/sign/copy.c."""
    data = bytearray(path.read_bytes())
    index, count = struct.unpack_from("!I", data, 12)[0], struct.unpack_from("!H", data, 63)[0]
    data[index + 30] ^= 1
    data[65:73] = checksum(count, data[index:index + 84 * count])
    data[index - 8:index] = checksum(0, data[:index - 8])
    path.write_bytes(data)


@long
def test_it_leaves_a_node_that_gives_a_wrong_signature(tmp_path):
    with world(tmp_path, REGIONS) as c:
        bad, good, keyless = c.nodes
        assert good.stop() == 0 and bad.stop() == 0
        spoil(saved(bad))
        bad.start()
        wait_for(lambda: "that was made elsewhere is not by key" in keyless.log_text(), "it is found", deadline_s=60)
        good.start()
        applied(c, "x IN TXT one\n", "--now")
        wait_for(lambda: texts(c, "x", "TXT"), "the other node gives them", deadline_s=40)
        assert metric(keyless, "gtm_dnssec_unsigned_answers_total") == 0


@long
def test_it_starts_with_nothing_and_nobody(tmp_path):
    with world(tmp_path) as c:
        signer, keyless = c.nodes

        def start_without(folder):
            assert signer.stop() == 0 and keyless.stop() == 0
            shutil.rmtree(folder)
            keyless.spawn_only()

        def answer():
            return (reply := try_ask(keyless.address, "www.example.com", port=DNS_PORT)) and reply.answer and reply

        start_without(keyless.dir / "data")
        wait_for(lambda: "no other node has sent the signatures" in keyless.log_text(), "it refuses the intent", deadline_s=60)
        assert not answer()
        signer.start()
        c.judge.check(wait_for(answer, "its first answer", deadline_s=60))

        wait_for(saved(keyless).exists, "they are saved")
        start_without(saved(keyless).parent)
        assert len(wait_for(answer, "it answers", deadline_s=60).answer) == 1
        alerts = {"SignaturesMissing", "SignaturesNotFetched"}
        wait_for(lambda: alerts <= set(problem_names(keyless)), "it says why it is unsigned", deadline_s=60)
        signer.start()
        wait_for(lambda: not alerts & set(problem_names(keyless)), "it has them", deadline_s=60)
        assert texts(c, "www") and not texts(c, "nobody")


def test_a_node_alone_cannot_be_without_keys():
    node = Gtmd(cluster(), zones=zone(), node="dnssec: {keys: false}\n")
    with contextlib.closing(node):
        code, said = node.run("--check", "--config", "node.yaml")
        assert code != 0 and "it needs 'etcd' and 'api.listen'" in said
