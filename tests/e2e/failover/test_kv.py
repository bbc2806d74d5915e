# SPDX-License-Identifier: Apache-2.0
"""Keys and values with real etcd: what a user asks, what copies get, what is refused. One world for most; each test leaves it whole."""
import base64
import contextlib
import json
import re
import signal
import subprocess
from concurrent.futures import ThreadPoolExecutor

import pytest

import cluster_harness
import gtmctl
from browser import chromium, gtmctl_ui
from certs import Certs
from cluster_harness import REGIONS, Etcd
from etcd_gateway import WRITES, Gateway
from harness import ZONE, address, cluster, health_of, wait_for, webs
from kv_world import COPY_BYTES, History, Kv, Node, b64, config, copy_anomalies, running, world
from lengths import long
from node_steps import restart
from openapi import check


@pytest.fixture(scope="module", name="w")
def fixture_world():
    with world() as w:
        yield w


def ctl(node, *args, **kw):
    """Again, with the same id, while a busy machine makes etcd elect."""
    if args[1] in ("put", "delete") and "--id" not in args:
        ctl.ids = getattr(ctl, "ids", 0) + 1
        args = (*args, "--id", f"ctl-{ctl.ids}")
    return wait_for(lambda: (r := node.ctl(*args, **kw)).code != 7 and "see gtmctl replication show" not in r.err and r, "an answer")


def settled(node, method, key, value=None, **query):
    return wait_for(lambda: (r := node.kv(method, key, value, **query)).status not in (503, 504) and r, "an answer")


def test_a_value_is_bytes(w, tmp_path):
    value = b"\xef\xbb\xbf\r\n\0" + bytes(range(256))
    (tmp_path / "value").write_bytes(value)
    assert "committed" in ctl(w.near, "kv", "put", "app", "odd/../ü ?%#+", "-f", str(tmp_path / "value")).out
    item = w.far.sure("GET", "odd/../ü ?%#+")
    assert item["value"] is None and base64.b64decode(item["value_base64"]) == value
    argv = [gtmctl.GTMCTL, "--socket", str(w.near.socket), "kv", "get", "app", "odd/../ü ?%#+"]
    assert wait_for(lambda: subprocess.run(argv, capture_output=True, check=False).stdout, "the value") == value
    assert "(262 bytes, not text)" in ctl(w.near, "kv", "list", "app", "odd/").out
    for key, text in (("empty", ""), ("..", "dots")):
        assert ctl(w.near, "kv", "put", "app", key, "-f", "-", stdin=text).code == 0
        assert ctl(w.near, "kv", "get", "app", key).out == text
    raw = settled(w.near, "GET", "hello", raw="true")
    assert raw.body == "world" and raw.headers["ETag"] == f'"{w.near.sure("GET", "hello")["key_revision"]}"'
    assert ctl(w.near, "kv", "delete", "app", "empty").code == 0
    assert ctl(w.near, "kv", "get", "app", "empty").code == 4


def test_conditions_and_ids(w):
    first = settled(w.near, "PUT", "lock", "a", match=0, id="take-a").item
    again = settled(w.far, "PUT", "lock", "a", match=0, id="take-a").item
    assert again["revision"] == first["revision"] and again["repeated"]
    no = settled(w.near, "PUT", "lock", "b", match=0, id="take-b")
    assert (no.status, no.json["key_revision"]) == (412, first["revision"])
    assert settled(w.near, "PUT", "lock", "other", id="take-a").json["code"] == "idused"
    assert ctl(w.near, "kv", "delete", "app", "lock", "--if-match", "1").code == 6
    assert "would be deleted" in ctl(w.near, "kv", "delete", "app", "lock", "--dry-run").out
    assert ctl(w.near, "kv", "delete", "app", "lock", "--if-match", str(first["revision"])).code == 0
    # Neither comes back by a try that was long on its way: not the one that happened, nor the one that got a no.
    assert settled(w.far, "PUT", "lock", "a", match=0, id="take-a").item["revision"] == first["revision"]
    assert settled(w.far, "PUT", "lock", "b", match=0, id="take-b").status == 412
    assert settled(w.near, "GET", "lock").status == 404


def test_bad_input_is_refused_with_the_next_step(w):
    assert settled(w.near, "PUT", "most", "x" * (256 << 10), id="most").status == 200
    w.near.sure("DELETE", "most")
    for reply, status, words in ((w.near.kv("PUT", "big", "x" * ((256 << 10) + 1)), 413, "keep it elsewhere"),
                                 (w.near.kv("PUT", "k" * 1025, "x"), 400, "1024"), (w.near.kv("PUT", b"\xffgtm/cursor", "x"), 400, "UTF-8"),
                                 (w.near.kv("PUT", "k", "x", id="a b"), 400, "letters"), (w.near.kv("PUT", "k", "x", match="1x"), 400, "If-Match"),
                                 (w.near.kv("PUT", "k", "x", acks="some"), 400, "majority"),
                                 (w.near.kv("PUT", "k", "x", member="copy0"), 400, "member"),
                                 (w.near.kv("GET", None, page="1.zz"), 400, "next"), (w.near.kv("GET", "k", member="nope"), 400, "replication show"),
                                 (w.near.get("/kv/nope/k"), 404, "replication list")):
        assert reply.status == status and words in reply.json["detail"], reply.body
    assert settled(w.near, "GET", "k").status == settled(w.near, "GET", "big").status == 404
    assert w.near.ctl("kv", "put", "app", "k").code == w.near.ctl("kv", "get", "app", "").code == 2


def test_acks_all_is_the_truth(w):
    def everywhere():
        item = w.near.sure("PUT", "flags/all", "1")
        for member, region in zip(w.source.members, REGIONS):
            has = member.post("/v3/kv/range", {"key": b64("x"), "serializable": True}, timeout=30)["header"]["revision"]
            assert region in item["not_yet_in"] or int(has) >= item["revision"]
        return item["text"] == "committed in all regions"
    wait_for(everywhere, "a write is in all regions", every_s=0.02)
    w.source.members[2].signal(signal.SIGSTOP)
    try:
        item = w.near.sure("PUT", "flags/all", "2")
        assert "ap-south" in item["not_yet_in"] and item["text"].startswith("committed, not yet in ")
        wait_for(lambda: "group/app/m2" in w.near.get("/problems").body, "it is a problem")
    finally:
        w.source.members[2].signal(signal.SIGCONT)
    assert w.near.sure("GET", "flags/all", member="m2", min_revision=item["revision"])["value"] == "2"


def test_a_listing_is_of_one_revision(w):
    w.txn({f"many/{i:03}": "old" for i in range(100)})
    first = w.near.sure("GET", None, prefix="many/")
    w.delete_prefix("many/")
    second = w.far.sure("GET", None, prefix="many/", page=first["next"])
    assert [k["key"] for k in first["keys"] + second["keys"]] == [f"many/{i:03}" for i in range(100)] and second["next"] is None


def test_watch(w):
    start = w.near.sure("PUT", "other", "x")["revision"]
    w.near.sure("PUT", "w/a", "1")
    with gtmctl.background("--socket", str(w.far.socket), "kv", "watch", "app", "w/", "--after", str(start), "-o", "json") as lines:
        wait_for(lambda: lines, "what was before")
        w.near.sure("PUT", "other", "y")
        w.near.sure("DELETE", "w/a")
        wait_for(lambda: len(lines) == 2, "what came later")
    assert [(c["type"], c["key"], c.get("value")) for c in map(json.loads, lines)] == [("put", "w/a", "1"), ("delete", "w/a", None)]
    assert wait_for(lambda: (r := w.near.get("/groups/app/changes?after=999999")).status != 503 and r, "an answer").status == 410


def test_the_leader_leaves_a_drained_region(w):
    """Writes go on meanwhile, and each happens once."""
    leader = wait_for(lambda: w.near.group()["kv"]["leader_region"], "a leader")
    with ThreadPoolExecutor(3) as pool:
        writes = [pool.submit(w.near.sure, "PUT", f"moving/{i}", "x", id=f"moving-{i}") for i in range(30)]
        assert w.near.put(f"/regions/{leader}/admin", {"state": "drain", "reason": "test"}).status == 200
    wait_for(lambda: (m := w.source.leader()) and REGIONS[m.index] != leader, "the leader has left")
    assert w.near.put(f"/regions/{leader}/admin", {"state": "auto"}).status == 200
    kvs = w.plain("/v3/kv/range", {"key": b64("moving/"), "range_end": b64("moving0")})["kvs"]
    assert {int(k["mod_revision"]) for k in kvs} == {f.result()["revision"] for f in writes} and {k["version"] for k in kvs} == {"1"}


def test_it_shows_among_the_groups(w):
    wait_for(lambda: w.near.group()["health"] == "up", "it is up")
    assert "etcd elects by itself" in w.near.ctl("replication", "list").out
    check(w.near.get("/groups/app"), "Group")
    check(settled(w.near, "PUT", "shape", "x", id="shape"), "KvWrite")
    check(settled(w.near, "GET", "shape"), "KvKey")
    check(settled(w.near, "GET", None), "KvKeys")
    shown = w.near.ctl("replication", "show", "app").out
    assert re.search(r"term \d+  leader m\d", shown) and re.search(r"copy0 +flags/ +\d+", shown), shown
    assert "STREAM" not in w.near.ctl("replication", "lag").out
    assert "elects a leader by itself" in w.near.ctl("switchover", "run", "app", "--dry-run").err
    assert w.near.metrics()['gtm_kv_quota_bytes{group="app"}'] == 2 << 30
    assert "NotActive" not in w.near.get("/problems").body


@long
def test_the_page_shows_members_and_copies_and_follows_the_leader(w):
    with chromium() as page, gtmctl_ui("--socket", w.near.socket) as link:
        page.open(link)
        page.go("#/data")
        page.heading("Database app accepts writes")
        page.sees(r"copy0: replicated by n\d")
        old = wait_for(w.source.leader, "a leader")
        page.sees(rf"m{old.index}\s+leader of term")
        assert w.near.put(f"/regions/{REGIONS[old.index]}/admin", {"state": "drain", "reason": "test"}).status == 200
        page.sees(rf"m{old.index}\s+follower")
        assert w.near.put(f"/regions/{REGIONS[old.index]}/admin", {"state": "auto"}).status == 200
        wait_for(lambda: "leads its etcd" in w.near.log_text(), "it is an event")
        page.look("kv")
        assert "could not be loaded" not in page.text()


def test_a_copy_says_its_age_and_never_goes_back(w):
    revision = w.near.sure("PUT", "routes/u1", "eu-west")["revision"]
    assert w.far.sure("GET", "routes/u1", read="local", min_revision=revision)["value"] == "eu-west"
    w.copied()
    item = wait_for(lambda: (i := w.far.sure("GET", "routes/u1", read="local"))["read"] == "copy" and i, "the region's copy answers")
    assert item["revision"] >= revision and item["age_seconds"] >= 0 and item["key_revision"] is None
    assert "from the copy copy0, as the data was" in ctl(w.far, "kv", "get", "app", "routes/u1", "--member", "copy0").err


def test_dead_letters_hold_up_nobody(w):
    w.near.sure("PUT", "routes/fat", "thin")
    w.copied()
    w.txn({"routes/fat": "x" * 2 * COPY_BYTES, "routes/beside": "1", "y" * 5000: "long"})
    w.near.sure("PUT", "routes/later", "2")
    w.copied()
    assert w.far.sure("GET", "routes/later", member="copy0")["value"] == "2"
    assert settled(w.far, "GET", "routes/fat", member="copy0").json["code"] == "deadletter"
    assert len(w.far.sure("GET", "routes/fat", read="local")["value"]) == 2 * COPY_BYTES
    assert len(wait_for(lambda: w.far.keys(read="local", prefix="routes/"), "a listing")["routes/fat"]) == 2 * COPY_BYTES
    assert [w.far.sure("GET", None, member="copy0", prefix=prefix)["dead_letters"] for prefix in ("routes/", "flags/")] == [True, False]
    letters = json.loads(ctl(w.near, "kv", "dead", "app", "-o", "json").out)["items"]
    assert [d["key"][:10] for d in letters] == ["routes/fat", "y" * 10] and "too large" in letters[0]["why"]
    wait_for(lambda: "KvDeadLetters" in w.near.problems(), "it is a problem")
    w.near.sure("PUT", "routes/fat", "cured")
    w.delete_prefix("yyy")
    w.copied()
    assert w.far.sure("GET", "routes/fat", member="copy0")["value"] == "cured"
    assert json.loads(ctl(w.near, "kv", "dead", "app", "-o", "json").out)["items"] == []


def test_after_an_absence_and_a_compaction_deletions_arrive(w):
    """Where etcdctl make-mirror keeps a deleted key for ever. The urgent class comes first, and of a key only its last state."""
    w.txn({**{f"bulk/{i:03}": "1" for i in range(100)}, "flags/gone": "1"})
    w.copied()
    source = History()
    w.far.stop()
    w.near.stop()
    w.delete_prefix("bulk/00")
    w.txn({f"bulk/{i:03}": "2" for i in range(20, 120)})
    w.txn({"flags/often": "passing", "routes/fat": "x" * 2 * COPY_BYTES})
    w.txn({"flags/often": "last"})
    w.delete_prefix("flags/gone")
    head = w.revision()
    source.read(w.source.members[0], head)
    w.compact(head)
    w.far.start()
    w.copied()
    w.near.start()
    w.near.sure("DELETE", "routes/fat")
    w.copied()
    assert wait_for(lambda: w.far.keys(member="copy0"), "a listing") == wait_for(w.near.keys, "a listing")
    copy = w.copy_history()
    assert copy_anomalies(source.read(w.source.members[0], w.revision()), copy) == []
    assert [value for _, value in copy.by_key[b"flags/often"]] == [b"last"]
    assert copy.by_key[b"flags/gone"][-1][0] < copy.by_key[b"bulk/119"][-1][0]
    assert wait_for(lambda: (r := w.near.get("/groups/app/changes?after=2")).status == 410 and r, "410").json["code"] == "compacted"


def test_no_answer_is_indeterminate_and_never_a_no(w):
    with Gateway(w.source.members[0].address) as gateway, running(Node(2, "us-east", config([gateway.url]))) as (node,):
        node.sure("PUT", "doubt", "1")
        gateway.set(WRITES, None)
        with ThreadPoolExecutor(1) as pool:  # on a busy machine one may never leave, which is a true no
            ran = pool.submit(wait_for, lambda: (r := node.ctl("kv", "put", "app", "doubt", "2", "--id", "doubt-2")).code != 1 and r, "it is sent")
            reply = wait_for(lambda: (r := node.kv("PUT", "doubt", "3")).status != 503 and r, "it is sent")
        assert (reply.status, reply.json["code"]) == (504, "indeterminate") and reply.json["id"] in reply.json["detail"]
        assert ran.result().code == 7 and "--id doubt-2" in ran.result().err
    assert ctl(w.near, "kv", "put", "app", "doubt", "2", "--id", "doubt-2").code == 0


@long
def test_without_a_majority_local_reads_go_on(w):
    revision = w.near.sure("PUT", "left", "1")["revision"]
    w.near.sure("GET", "left", member="m0", min_revision=revision)
    w.copied()
    for member in w.source.members[1:]:
        member.kill()
    try:
        wait_for(lambda: "KvNoMajority" in w.near.problems(), "it is a problem")
        refused = wait_for(lambda: (r := w.near.kv("PUT", "refused", "2")).status != 504 and r, "its last leader has stepped down")
        assert refused.status == 503 and "written nothing" in refused.json["detail"]
        assert w.near.kv("GET", "left").status == 503 and w.near.group()["health"] == "down"
        assert w.near.sure("GET", "left", read="local")["value"] == w.far.sure("GET", "left", read="local")["value"] == "1"
    finally:
        for member in w.source.members[1:]:
            member.start()
    assert w.near.sure("GET", "left")["value"] == "1"


@long
def test_other_classes_are_compared_anew(w):
    def text(classes):
        return config(w.source.urls, [w.copy.url]).replace("flags/, routes/", classes)
    for classes, count in (("bulk/0, bulk/, bulk/05", 4), ("flags/, routes/", 3)):
        for node in w.nodes:
            node.reload(text(classes))
        w.near.sure("DELETE", f"bulk/05{count}")
        wait_for(lambda n=count: len(w.cursor()["classes"]) == n, "the copy has the new classes")
        w.copied()
        assert wait_for(lambda: w.far.keys(member="copy0"), "a listing") == wait_for(w.near.keys, "a listing")


def test_an_upgrade_starts_nothing(w):
    with running(Node(2, "us-east", config(w.source.urls))) as (node,):
        node.stop()
        (node.dir / "data" / "begun").unlink()  # as an older gtmd has left it
        refused = node.start().kv("PUT", "early", "x")
        assert refused.status == 503 and "waits to begin" in refused.json["detail"] and "WaitsToBegin" in node.get("/problems").body
        node.reload(config(w.source.urls))
        node.sure("PUT", "early", "x")


PLANS = """drills: [{name: weekly, with: {region: next}, schedule: "0 10 1 1 *", duration: 10m}]
plans:
  - name: leave
    parameters: [region]
    steps:
      - {name: sure, approve: {}}
      - {name: rest, wait: 1h, after: sure}
      - {name: users, shift: {from: $region, steps: 100}, after: rest}
"""


def test_the_leader_leaves_before_a_drain_that_is_announced(w):
    def leader():
        return REGIONS[wait_for(w.source.leader, "a leader").index]

    def leaves(region):
        wait_for(lambda: leader() != region, "the leader has left")

    def moves():
        return node.metrics()['gtm_kv_leader_moves_total{group="app"}']

    with webs(*(address(11 + i) for i in range(3))):
        text = cluster().replace("interval: 200ms", "interval: 5s, timeout: 4s").replace("steer: nearest", "steer: weighted")
        node = Node(2, "us-east", text + "groups:" + config(w.source.urls).split("groups:")[1] + PLANS)
        node.write("example.com.zone", ZONE)
        with running(node):
            wait_for(lambda: set(health_of(node).values()) == {"up"} and node.group()["health"] == "up", "all is well")
            region = leader()
            assert node.post("/drills/weekly/run", {"region": region, "reason": "test"}).status == 202
            leaves(region)  # users leave after a minute
            assert "DrillOrder" not in node.get("/problems").body
            assert node.ctl("drill", "abort").code == 0
            wait_for(lambda: "DrillRuns" not in node.get("/problems").body and node.sure("PUT", "moved", "x"), "the drill has ended")

            region, before = leader(), moves()
            run = json.loads(node.ctl("plan", "run", "leave", f"region={region}", "--yes", "--reason", "test", "-o", "json").out)["item"]
            node.get(f"/groups/app/changes?prefix=none&after={node.sure('PUT', 'moved', 'x')['revision']}&wait_s=1")
            assert moves() == before, "nobody has said yes"
            assert node.post("/plan-runs/leave/approve", {"reason": "test"}).status in (200, 202)
            leaves(region)
            assert node.get("/overrides").items == []
            assert node.post(f"/operations/{run['id']}/abort", {"reason": "test"}).status in (200, 202)

            region = leader()
            assert node.post(f"/regions/{region}/failover", {"reason": "test"}).status == 202
            leaves(region)


def test_gtms_own_etcd_is_refused_and_a_cluster_serves(w):
    class Member(Kv, cluster_harness.Node):
        pass

    def apply(text):
        wait_for(lambda: node.post("/intent", {"files": [{"name": "cluster.yaml", "text": text}], "reason": "test"}).status == 200, "applied")

    with Etcd(1, first=131) as own, contextlib.closing(Member(address(5), "c1", "us-east", own.urls)) as node:
        restart(node)
        apply(config(own.urls))
        assert "gtm's own etcd" in wait_for(lambda: node.problems().get("KvRefused"), "it is refused")["detail"]
        reply = node.kv("PUT", "stray", "x")
        assert reply.status == 503 and "an etcd cluster of its own" in reply.json["detail"]
        apply(config(w.source.urls, [own.urls[0], w.source.urls[0]]))
        wait_for(lambda: "KvRefused" not in node.problems(), "it is taken")
        node.sure("PUT", "stray", "x")
        wait_for(lambda: "gtm's own etcd" in (node.member("copy0")["trouble"] or ""), "nor as a copy")
        wait_for(lambda: "not a copy" in (node.member("copy1")["trouble"] or ""), "nor the group itself")
        assert node.post("/regions/eu-west/failover?dryRun=true", {"reason": "test"}).status in (200, 409)
        assert node.stop() == 0
        keys = own.members[0].post("/v3/kv/range", {"key": b64(b"\0"), "range_end": b64(b"\0"), "keys_only": True})["kvs"]
        assert all(base64.b64decode(k["key"]).startswith(b"/gtm/") for k in keys)


def test_out_of_quota_and_a_source_that_is_not_the_copys(w):
    """A new, small etcd at the group's place: the copy of the old one is left alone. Then it fills."""
    with Etcd(1, first=141, extra=["--quota-backend-bytes=1048576"]) as small, \
            running(Node(3, "us-east", config(small.urls, [w.copy.url], ", quota_mib: 1"))) as (node,):
        assert "another etcd cluster" in wait_for(lambda: node.problems().get("KvCopyStopped"), "the copy is not fed")["detail"]
        replies = []
        while not replies or replies[-1].status == 200:
            replies.append(settled(node, "PUT", f"fill/{len(replies)}", "x" * 200000, id=f"fill-{len(replies)}"))
        assert replies[-1].status == 507 and "alarm disarm" in replies[-1].json["detail"]
        assert len(wait_for(node.keys, "a listing")) == len(replies) - 1
        wait_for(lambda: node.problems().get("KvQuota", {}).get("severity") == "critical", "it is a problem")
        node.sure("DELETE", "fill/0")
        assert settled(node, "GET", "fill/0").status == 404
    assert w.far.sure("GET", "hello", member="copy0")["value"] == "world"


@long
def test_a_source_that_is_born_again_empty_wipes_no_copy():
    with Etcd(1, first=141) as source, Etcd(1, first=151) as copy:
        copy.ctl("put", "theirs", "1")
        with running(Node(3, "sa-east", config(source.urls, copy.urls))) as (node,):
            for i in range(5):
                node.sure("PUT", f"k{i}", "1")
            assert "not put there" in wait_for(lambda: node.problems().get("KvCopyStopped"), "keys of others stay")["detail"]
            copy.ctl("del", "", "--from-key")
            wait_for(lambda: len(node.keys(member="copy0") or ()) == 5, "it is filled")
            source.members[0].kill()
            source.members[0].args[source.members[0].args.index("--data-dir") + 1] += "-new"  # with the same cluster id
            source.members[0].start()
            wait_for(lambda: "KvCopyStopped" in node.problems() and b'"halted":true' in subprocess.run(
                ["etcdctl", "--endpoints", copy.urls[0], "get", "", "--from-key"], capture_output=True, check=False).stdout, "it halts")
            for i in range(20):
                node.sure("PUT", f"new{i}", "1")
            node.stop()
            wait_for(lambda: "gone back" in node.problems().get("KvCopyStopped", {}).get("detail", "") if node.process else node.start() and None,
                     "also after a restart")
            assert sorted(node.keys(member="copy0")) == [f"k{i}" for i in range(5)]
            copy.ctl("del", "", "--from-key")
            wait_for(lambda: len(node.keys(member="copy0") or ()) == 20, "it is filled anew")


@long
def test_tls_and_a_user_come_from_files(tmp_path):
    certs = Certs(str(tmp_path))
    certs.make("etcd", "e1", address(141))
    (cert, key), mine = certs.pair("e1"), certs.node("us-east", "n3")
    with Etcd(1, first=141, tls={"ca": certs.ca, "cert": cert, "key": key}) as etcd:
        for args in (("user", "add", "root:rootpw"), ("user", "grant-role", "root", "root"), ("auth", "enable")):
            wait_for(lambda a=args: etcd.ctl("--cacert", certs.ca, "--cert", cert, "--key", key, *a, check=False), "etcd takes it")
        text = config(etcd.urls, kv=f", tls: {{ca: {certs.ca}, cert: {mine[0]}, key: {mine[1]}}}, user: root, password: {{file: secret}}")
        node = Node(3, "us-east", text)
        node.write("secret", "wrong-word\n")
        with running(node):
            wait_for(lambda: "password" in (node.member("m0")["trouble"] or ""), "it says what is wrong")
            refused = node.kv("PUT", "k", "v")
            assert refused.status == 503 and "password" in refused.json["detail"]
            node.write("secret", "rootpw\n")
            node.sure("PUT", "k", "v")
            assert node.sure("GET", "k")["value"] == "v"
            assert "rootpw" not in node.log_text() and "wrong-word" not in node.log_text()
