# SPDX-License-Identifier: Apache-2.0
"""People are told: in every format, once, also when receivers, nodes or etcd fail. Every receiver here names its own address."""
import contextlib
import json
import time

import pytest

import gtmctl
from certs import Certs
from cluster_harness import Cluster, Etcd
from harness import ZONE, Gtmd, address, cluster, wait_for, webs
from lengths import long
from node_steps import listen
from receivers import Hooks, alertmanager

KEY, PATH, TOKEN = "R0UTINGKEY0123456789", "T00/B00/s3cr3tpath", "bearer-s3cr3t"
ODD = "<!channel> <@U1> <http://example.com|*x*> & `a` :tada: \"q\"\n$(id) \u202eü"


@pytest.fixture(name="hooks")
def fixture_hooks():
    with Hooks(address(30)) as hooks:
        yield hooks


def world_with(*routes):
    text = cluster(regions=("us-east",), extra="alerts:\n" + "".join(f"  - {route}\n" for route in routes))
    return text.replace("interval: 200ms", "interval: 500ms")


@contextlib.contextmanager
def alone(*routes, files=None):
    """A standalone node, and its only web server."""
    node = Gtmd(world_with(*routes), zones={"example.com.zone": ZONE}, node="exec_dir: bin\n")
    node.ctl = lambda *args: gtmctl.run("--socket", str(node.socket), *args)
    (node.dir / "bin").mkdir(mode=0o755)
    for name, content in (files or {}).items():
        (node.dir / name).write_bytes(content)
        (node.dir / name).chmod(0o700)
    with contextlib.closing(node):
        with webs(address(11)) as (web,):
            yield node.start(), web
        assert node.stop() == 0, node.log_text()


def alert(node, name):
    return next((a for a in node.get("/alerts").item["alerts"] if a["name"] == name), {})


def problem(node, name):
    return {p["subject"]: p for p in node.get("/problems").items if p["name"] == name}


def test_every_format_from_beginning_to_end(hooks, tmp_path):
    files = {"pd.key": b"\xef\xbb\xbf" + KEY.encode() + b"\r\n", "slack.url": f"{hooks.url}/slack/{PATH}\n".encode("utf-16"),
             "token": TOKEN.encode(), "bin/page": b'#!/bin/sh\ncat >> "$1"; echo >> "$1"\n'}
    with alertmanager(tmp_path, hooks.url + "/am") as am, alone(
            f"{{match: {{name: PoolDown}}, wait: 0s, to: [{{format: pagerduty, webhook: '{hooks.url}/pd', key: {{file: pd.key}}}}, "
            f"{{format: slack, webhook: {{file: slack.url}}}}, {{format: alertmanager, webhook: '{am.url}/'}}, "
            f"{{webhook: '{hooks.url}/own', key: {{file: token}}}}, {{command: [page, '{tmp_path}/paged']}}]}}", files=files) as (node, web):
        web.set("stopped")
        wait_for(lambda: len(alert(node, "PoolDown").get("told", [])) == 5, "all five have it")
        the = alert(node, "PoolDown")
        listed = node.ctl("alert", "list").out
        assert all(word in listed for word in (the["id"], "firing", "pool/www", "pagerduty-1", "command-1")), listed
        assert node.metrics()['gtm_alerts{severity="critical",state="firing"}'] == 1
        first = wait_for(lambda: am.alerts().get("PoolDown"), "Alertmanager has it")
        assert first["labels"] == {"alertname": "PoolDown", "subject": "pool/www", "severity": "critical", "source": "gtm"}
        wait_for(lambda: hooks.taken("am"), "Alertmanager has passed it on")
        assert hooks.got["own"][0][2]["Authorization"] == "Bearer " + TOKEN

        assert node.stop() == 0 and alert(node.start(), "PoolDown")["since"] == the["since"], "a restart forgets nothing"
        wait_for(lambda: am.alerts()["PoolDown"]["endsAt"] > first["endsAt"], "Alertmanager hears it again")
        assert "would acknowledge" in node.ctl("alert", "ack", "PoolDown", "--dry-run").out and not alert(node, "PoolDown")["acknowledged"]
        assert "acknowledged " + the["id"] in node.ctl("alert", "ack", the["id"][:4], "--reason", ODD).out
        wait_for(lambda: len(hooks.taken("slack")) == len(hooks.taken("pd")) == len(hooks.taken("own")) == 2, "the acknowledgement is passed on")
        web.set("ok")
        wait_for(lambda: len(hooks.taken("slack")) == len(hooks.taken("pd")) == len(hooks.taken("own")) == 3 and am.alerts() == {}, "it is over")

        assert [(m["event_action"], m["routing_key"], m["dedup_key"]) for m in hooks.taken("pd")] == [
            (action, KEY, "gtm/PoolDown/" + the["id"]) for action in ("trigger", "acknowledge", "resolve")]
        assert {"summary", "source", "severity"} <= set(hooks.taken("pd")[0]["payload"])
        assert [state for state, _, _ in hooks.told("own", "PoolDown")] == ["firing", "acknowledged", "resolved"]
        wait_for(lambda: (tmp_path / "paged").read_text().count("\n") == 3, "the command ran three times")
        assert json.loads((tmp_path / "paged").read_text().splitlines()[1])["alerts"][0]["acknowledged"]["reason"].startswith("<!channel> <@U1>")
        said = hooks.taken("slack")[1]
        assert "&lt;!channel&gt;" in said["blocks"][0]["text"]["text"] and said["blocks"][0]["text"]["type"] == "plain_text"
        assert "<" not in json.dumps(said) and "u202e" not in json.dumps(said)

        assert node.ctl("alert", "test").code == 2 and len(hooks.taken("pd")) == 3, "it asks first"
        tested = node.ctl("alert", "test", "--yes")
        assert tested.code == 0 and tested.out.count(": accepted the test alert from node test-1") == 5 and "Test" in am.alerts(), tested.out
        wait_for(lambda: {"alert ack", "alert test"} <= {e["verb"] for e in node.get("/audit").items}, "both are audited")
        shown = node.log_text() + "".join(node.get(path).body for path in ("/alerts", "/problems", "/config", "/audit", "/metrics", "/events"))
        assert KEY not in shown and PATH not in shown and TOKEN not in shown


def test_escalation_and_silence(hooks):
    with alone(f"{{match: {{severity: critical}}, wait: 0s, escalate: [1s], to: [{{webhook: '{hooks.url}/first'}}, "
               f"{{name: boss, webhook: '{hooks.url}/boss', after: 2s}}]}}") as (node, web):
        for words, code in (("silence PoolDown", 2), ("silence PoolDwon --for 1h", 4), ("silence PoolDown --clear", 4), ("silence * --for 1h", 2),
                            ("silence PoolDown --for 31d", 2), ("ack PoolDown", 4), ("test nobody --yes", 4)):
            assert node.ctl("alert", *words.split()).code == code, words
        assert node.post("/alerts/PoolDown/silence", {"for_s": "long"}).status == 400
        assert "Nobody is notified" in node.ctl("alert", "silence", "*", "--for", "1h", "--yes", "--reason", "new servers").out
        web.set("stopped")
        wait_for(lambda: problem(node, "PoolDown"), "it is a problem")
        assert node.stop() == 0 and "new servers" in node.start().ctl("alert", "list").out
        assert node.ctl("alert", "silence", "*", "--for", "2s", "--yes").code == 0
        silent_until = time.monotonic() + 1
        wait_for(lambda: hooks.told("boss", "PoolDown"), "nobody takes it: the boss is told")
        assert [repeat for _, repeat, _ in hooks.told("first", "PoolDown")] == [0, 1]
        assert silent_until < hooks.got["first"][0][0] < hooks.got["boss"][0][0] - 1


def test_receivers_that_fail(hooks):
    hooks.answers = {"busy": [(429, {"Retry-After": 2})], "refuses": [(400, {})], "broken": [(500, {})] * 3}
    to = ", ".join(f"{{name: {name}, webhook: '{hooks.url}/{name}'}}" for name in ("busy", "refuses", "broken"))
    with alone(f"{{match: {{name: [PoolDown, PoolDwon]}}, wait: 0s, to: [{to}, {{name: keyless, webhook: {{file: later.url}}}}, "
               "{name: away, webhook: {file: away.url}}, {command: missing}]}",
               f"{{match: {{name: AlertNotDelivered, subject: receiver/refuses}}, wait: 0s, to: [{{webhook: '{hooks.url}/other'}}]}}",
               files={"away.url": f"http://{address(32)}:9/{PATH}".encode()}) as (node, web):
        wait_for(lambda: set(problem(node, "AlertRouteWrong")) == {"receiver/keyless", "receiver/command-1", "match/PoolDwon"}, "said beforehand")
        web.set("stopped")
        wait_for(lambda: hooks.told("busy", "PoolDown") and hooks.told("other", "AlertNotDelivered"), "others hear what was not delivered")
        assert hooks.got["busy"][1][0] - hooks.got["busy"][0][0] >= 2, "Retry-After"
        wait_for(lambda: {"receiver/away", "receiver/keyless"} <= set(problem(node, "AlertNotDelivered")), "what is tried in vain is a problem")
        assert "HTTP 400" in problem(node, "AlertNotDelivered")["receiver/refuses"]["detail"]
        shown = node.log_text() + node.get("/problems").body + node.get("/alerts").body + node.ctl("alert", "test", "away", "--yes").out
        assert "did NOT accept" in shown and PATH not in shown and address(32) not in shown
        node.write("later.url", hooks.url + "/later")
        wait_for(lambda: hooks.told("later", "PoolDown") and hooks.told("broken", "PoolDown"), "they are told when they are mended")
        assert len(hooks.got["refuses"]) == 1, "400 is never repeated"
        wait_for(lambda: set(problem(node, "AlertNotDelivered")) == {"receiver/refuses", "receiver/away", "receiver/command-1"}, "the rest stays")


@contextlib.contextmanager
def three_nodes(hooks, folder, peers):
    certs = Certs(folder) if peers else None
    with Etcd(1) as etcd:
        world = Cluster(nodes=3, regions=("us-east",), etcd=etcd)
        for node in world.nodes:
            node.write("hook.url", hooks.url + "/pager")
            if peers:
                listen(node, certs)
        with world:
            yield world


ROUTE = "{match: {name: [PoolDown, StoreAway]}, wait: 0s, to: [{webhook: {file: hook.url}}]}"


def test_a_cluster_tells_once_whatever_fails(hooks, tmp_path):
    with three_nodes(hooks, tmp_path, peers=True) as world:
        first, second, third = world.nodes
        first.write("hook.url", f"http://{address(32)}:9/")
        world.apply(world_with(ROUTE))
        world.wait_healthy()
        world.webs["us-east"].set("stopped")
        wait_for(lambda: hooks.told("pager", "PoolDown"), "a node that cannot deliver lets the next one try")
        wait_for(lambda: alert(third, "PoolDown").get("told"), "all know")
        assert third.ctl("alert", "silence", "ZoneShrunk", "--for", "1h").code == 0
        assert "alert silence" in second.ctl("audit", "list").out
        wait_for(lambda: second.get("/alerts").item["silences"], "another node has the silence")

        first.kill()
        world.etcd.members[0].kill()
        wait_for(lambda: hooks.told("pager", "StoreAway"), "people are told that etcd is gone")
        wait_for(lambda: alert(third, "StoreAway").get("told"), "the others know without it")
        acked = third.ctl("alert", "ack", "StoreAway")
        assert acked.code == 0 and "not saved yet" in acked.err
        wait_for(lambda: alert(second, "StoreAway")["state"] == "acknowledged", "an acknowledgement travels without etcd")
        wait_for(lambda: len(hooks.told("pager", "StoreAway")) == 2, "and is passed on")
        world.etcd.members[0].start()
        wait_for(lambda: len(hooks.told("pager", "StoreAway")) == 3, "etcd is back")
        assert [state for state, _, _ in hooks.told("pager", "StoreAway")] == ["firing", "acknowledged", "resolved"]
        wait_for(lambda: "alert ack" in second.get("/audit").body, "what was said meanwhile is audited")
        world.webs["us-east"].set("ok")
        wait_for(lambda: len(hooks.told("pager", "PoolDown")) == 2, "another node ends what a dead one began")
        assert hooks.told("pager", "PoolDown") == [("firing", 0, second.name), ("resolved", 0, second.name)]
        wait_for(lambda: world.etcd.keys("notice/") == ["notice/book"], "nothing else stays in the store")


@long
def test_nodes_that_cannot_hear_each_other_each_tell_once(hooks, tmp_path):
    with three_nodes(hooks, tmp_path, peers=False) as world:
        world.apply(world_with(ROUTE))
        world.wait_healthy()
        world.etcd.members[0].kill()
        wait_for(lambda: len(hooks.told("pager", "StoreAway")) == 3, "twice is better than never")
        world.etcd.members[0].start()
        wait_for(lambda: all(alert(n, "StoreAway")["state"] == "resolved" for n in world.nodes), "it is over")
        wait_for(lambda: len(hooks.told("pager", "StoreAway")) > 3, "which is told")
        assert [state for state, _, _ in hooks.told("pager", "StoreAway")] == ["firing"] * 3 + ["resolved"]
        world.etcd.ctl("put", "/gtm/v1/notice/book", "torn{")
        assert world.nodes[0].ctl("alert", "silence", "PoolDown", "--for", "1h").code == 0
        wait_for(lambda: "StoreAway" in world.etcd.get("notice/book"), "a damaged book is written anew")


@long
def test_an_upgrade_tells_nobody(hooks):
    with alone(f"{{wait: 0s, to: [{{webhook: '{hooks.url}/old'}}]}}") as (node, web):
        node.stop()
        (node.dir / "data" / "begun").unlink()  # as an earlier version leaves it
        web.set("stopped")
        hooks.got.clear()
        node.start()
        wait_for(lambda: problem(node, "PoolDown") and node.get("/status").item["uptime_seconds"] > 4, "it has had its time")
        assert not hooks.got and "an upgrade does not turn alerts on" in node.ctl("alert", "list").out
        assert node.ctl("reload").code == 0
        wait_for(lambda: hooks.told("old", "PoolDown"), "it begins")
