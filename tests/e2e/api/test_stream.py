# SPDX-License-Identifier: Apache-2.0
"""GET /overview and the stream of events: what readers get and when, and what becomes of slow ones, of those that leave, and of
those whose certificate or gtmd ends. Groups and operations in it: test_groups_api.py."""
import contextlib
import json
import socket
import time

import pytest

from certs import Certs, Client, context
from cluster_harness import gtm_cluster
from event_stream import ACCEPT, SCHEMAS, Stream
from gtmctl import run
from handovers import replace
from harness import NO_RULES, WEB_PORT, UnixConnection, address, cluster, health_of, managed, wait_for, webs
from lengths import LONG, long
from single_node import gtmd_at

LOCAL_MAX, PER_ADDRESS_MAX = 224, 128
WEBS = [address(n) for n in (241, 242, 243)]  # the cluster has its own
ODD = "a\nb\r\n\nevent: end\ndata: {}\n\n<script>alert(1)</script> \u2028 \\n \"ü\""


@pytest.fixture(scope="module", name="certs")
def fixture_certs(tmp_path_factory):
    certs = Certs(tmp_path_factory.mktemp("certs"))
    certs.node("us-east", "test-1")
    certs.user("viewer", "vera")
    return certs


@pytest.fixture(scope="module", name="servers")
def fixture_servers():
    with webs(*WEBS) as servers:
        yield servers


@pytest.fixture(scope="module", name="node")
def fixture_node(certs, servers):  # pylint: disable=unused-argument
    with managed(certs.listen(gtmd_at(231, cluster(addresses=WEBS)))) as node:
        node.start()
        wait_for(lambda: set(health_of(node).values()) == {"up"}, "all endpoints are up")
        yield node


def over_tls(node, certs, pair=None, **kw):
    return Stream(node, connection=Client(node.address, context(certs.ca, pair or certs.pair("vera"))), **kw)


def order(node, state, reason="test", what="/pools/www/endpoints/www-ap-south"):
    reply = node.put(f"{what}/admin", {"state": state, "reason": reason})
    assert reply.status == 200, reply.body


def region(overview, name):
    return next(r for r in overview["regions"] if r["name"] == name)


def causes(overview):
    return {p["name"]: p["because_of"] for p in overview["problems"]}


def changed(one, other):
    return {key for key, version in one["versions"].items() if other["versions"][key] != version}


def ended(node, reason):
    return node.metrics()[f'gtm_api_streams_ended_total{{reason="{reason}"}}']


# --- what comes

def test_a_new_reader_gets_what_json_has(node):
    item = node.get("/overview").item
    SCHEMAS["overview"].validate(item)
    assert item["etcd"] is None and item["elsewhere"] == [] and item["last_failover"] is None
    assert [(r["health"], r["why"]) for r in item["regions"]] == [("up", None)] * 3
    with Stream(node) as stream:
        assert stream.until("overview")["versions"] == item["versions"]
        assert stream.events == node.get("/events").items and "reset" not in stream.kinds
    for accept in ("*/*", "application/json", "text/event-stream;q=0"):
        with contextlib.closing(UnixConnection(node.socket, 30)) as con:  # the head only: a stream's body would never end
            con.request("GET", "/api/v1/events", headers={"Accept": accept})
            assert con.getresponse().headers["Content-Type"] == "application/json"
    assert "Last-Event-ID" in node.get("/events?after=1", headers=ACCEPT).json["detail"]


def test_a_reader_by_http_1_0_gets_no_chunks(node):
    with socket.socket(socket.AF_UNIX) as plain:
        plain.settimeout(30)
        plain.connect(str(node.socket))
        plain.sendall(b"GET /api/v1/events HTTP/1.0\r\nAccept: text/event-stream\r\n\r\n")
        with plain.makefile("rb") as lines:
            while lines.readline() != b"\r\n":
                pass
            while (line := lines.readline()) != b"event: overview\n":
                assert line.startswith((b"event: ", b"id: ", b"data: ", b"\n")), line


def test_a_region_that_is_out_explains_its_pool(node, certs, servers):
    with over_tls(node, certs) as stream:
        before = stream.until("overview")
        servers[1].set("stopped")
        out = stream.until("overview", lambda o: region(o, "eu-west")["health"] == "down")
        assert stream.told("RegionChanged")[-1] == ("region/eu-west", "up", "down")
        assert "refused" in region(out, "eu-west")["why"] and region(out, "eu-west")["since"] > region(before, "eu-west")["since"]
        assert out["problems"][0]["title"] == "eu-west is out"
        assert causes(out)["RegionDown"] is None and causes(out)["PoolDegraded"] == {"name": "RegionDown", "subject": "region/eu-west"}
        assert changed(before, out) == {"health", "names"}
        rows = run("--socket", str(node.socket), "problems").out.splitlines()
        assert rows[2].split()[:3] == ["warning", "PoolDegraded", "pool/www"] and "because eu-west is out: " in rows[2], rows
        servers[1].set("ok")
        back = stream.until("overview", lambda o: o["status"]["endpoints"]["serving"] == 3)
        assert stream.told("RegionChanged")[-1] == ("region/eu-west", "down", "up") and "RegionDown" not in causes(back)


def test_a_problem_without_an_event_is_noticed_and_words_of_files_stay_on_the_host(node, certs):
    with Stream(node) as local, over_tls(node, certs) as remote:
        local.until("overview")
        events = len(local.events)
        node.write("node.yaml", node.node_text + "hunter2: 1\n")
        try:
            for stream in (local, remote):
                assert ("hunter2" in str(stream.until("overview", lambda o: "RestartWouldFail" in causes(o)))) == (stream is local)
            assert len(local.events) == events and node.post("/reload").status == 422
            with over_tls(node, certs) as late:
                for stream in (local, remote, late):
                    assert ("hunter2" in stream.until("event", lambda e: e["type"] == "ConfigReloadFailed")["cause"]) == (stream is local)
        finally:
            node.write("node.yaml", node.node_text)
            assert node.post("/reload").status == 200
        local.until("overview", lambda o: not {"RestartWouldFail", "ConfigReloadFailed"} & set(causes(o)))


def test_newlines_and_markup_stay_one_line_of_data(node):
    with Stream(node) as stream:
        before = stream.until("overview")
        order(node, "drain", ODD)
        after = stream.until("overview", lambda o: "audit" in changed(before, o))
        order(node, "auto")
        assert ODD in stream.events[-1]["cause"] and any(ODD in p["detail"] for p in after["problems"])
        assert "end" not in stream.kinds


def test_a_shift_is_an_operation_in_it(node):
    with Stream(node) as stream:
        before = stream.until("overview")
        assert node.put("/traffic/ap-south", {"state": "shift", "steps": [10, 100], "pause_s": 3600, "reason": "INC-1"}).status == 200
        assert node.put("/traffic/ap-south", {"state": "hold", "reason": "wait"}).status == 200
        held = stream.until("overview", lambda o: [op["state"] for op in o["operations"]] == ["PARKED"])
        assert [way["verb"] for way in held["operations"][0]["ways_out"]] == ["resume", "abort"]
        assert "operations" in changed(before, held)
        assert node.put("/traffic/ap-south", {"state": "undo", "reason": "over"}).status == 200
        stream.until("overview", lambda o: not o["operations"])
        subject = "operation/" + held["operations"][0]["id"]
        assert stream.told("OperationChanged") == [(subject, None, "RUNNING"), (subject, "RUNNING", "PARKED"), (subject, "PARKED", "ABORTED")]


# --- coming again

def test_a_reader_goes_on_after_its_last_event(node):
    with Stream(node) as first:
        first.until("overview")
    order(node, "drain")
    order(node, "auto")
    with Stream(node, first.last_id) as second:
        second.until("overview")
        assert first.events + second.events == node.get("/events").items and len(second.events) >= 2 and "reset" not in second.kinds
    start = first.last_id.split("-")[0]
    for odd in ("1", "x", f"{start}-", f"{start}--1", f"{start}-1x", f"{start}-99999", f"{start}-{'9' * 3000}", f"1{first.last_id}"):
        with Stream(node, odd, checked=False) as stream:
            stream.until("overview")
            assert stream.kinds[0] == "reset" and stream.events == first.events + second.events, odd


@pytest.mark.parametrize("how", ["restart", "hand-over"])
def test_streams_end_with_their_process_and_begin_anew(servers, how):  # pylint: disable=unused-argument
    with managed(gtmd_at(232, cluster(addresses=WEBS))) as node, Stream(node.start()) as stream:
        before = stream.until("overview")
        if how == "restart":
            assert node.stop() == 0
            node.start()
        else:
            replace(node, 30)
        assert (stream.until("end")["code"], stream.ends_cleanly()) == ("unavailable", True)
        with Stream(node, stream.last_id) as again:
            assert changed(before, again.until("overview")) == set(before["versions"])
            assert again.kinds[0] == "reset" and again.events[0]["id"] == 1


def test_a_stream_ends_with_its_certificate_and_a_calm_day_is_quiet(node, certs):
    """One wait for both: the certificate is looked at when the sign of life is sent."""
    soon = time.strftime("%Y%m%d%H%M%SZ", time.gmtime(time.time() + 4))
    pair = certs.odd("brief", "URI:gtm:user/viewer/brief", days=("20200101000000Z", soon))
    with Stream(node) as calm, over_tls(node, certs, pair) as brief:
        before = calm.until("overview")
        end = brief.until("end")
        assert (end["status"], end["code"]) == (403, "denied") and "expired" in end["detail"] and brief.ends_cleanly()
        assert calm.next()[0] == "overview" and not changed(before, calm.overview)
        assert brief.kinds.count("overview") <= 2 and ended(node, "denied") == 1


@long
def test_a_stream_outlives_the_time_outs_of_requests(node, certs):
    with over_tls(node, certs) as stream:
        before, began = stream.until("overview"), time.monotonic()
        after = stream.until("overview")
        while time.monotonic() - began < 65:
            after = stream.until("overview")
        assert not changed(before, after) and stream.kinds.count("overview") <= 16


# --- many, slow and gone

def test_readers_are_bounded_and_leave_room(node, certs):
    wait_for(lambda: node.metrics()["gtm_api_streams"] == 0, "those of other tests have left")
    left, made = ended(node, "left"), context(certs.ca, certs.pair("vera"))
    with contextlib.ExitStack() as stack:
        for _ in range(LOCAL_MAX):
            stack.enter_context(Stream(node))
        refused = node.get("/events", headers=ACCEPT)
        assert (refused.status, refused.json["code"], refused.headers["Retry-After"]) == (503, "busy", "30")
        assert node.get("/status").status == 200
        for _ in range(PER_ADDRESS_MAX + 1):  # an office behind one address
            stack.enter_context(Stream(node, connection=Client(node.address, made))).next()
        with contextlib.closing(Client(node.address, made)) as client:
            assert client.ask("GET", "/status").status == 200
    wait_for(lambda: node.metrics()["gtm_api_streams"] == 0, "all have left")
    assert ended(node, "left") - left == LOCAL_MAX + PER_ADDRESS_MAX + 1
    assert node.metrics()["gtm_api_streams_refused_total"] == 1


def wide_world():
    """Large overviews: 400 regions; and 1,100 endpoints of one of them on one server."""
    endpoints = [{"name": "one", "region": "us-east", "addresses": [address(244)]}]
    pools = [{"name": f"p{i}", "monitors": ["web"], "endpoints": endpoints} for i in range(1100)]
    regions = [{"name": "us-east"}] + [{"name": f"region-{i}-{'x' * 50}"} for i in range(399)]
    monitors = [{"name": "web", "kind": "tcp", "port": WEB_PORT, "interval": "500ms", "timeout": "400ms", "fall": 1, "rise": 1}]
    return NO_RULES + "".join(f"{key}: {json.dumps(value)}\n" for key, value in (("regions", regions), ("monitors", monitors), ("pools", pools)))


def test_a_slow_reader_is_dropped_and_a_storm_hides_no_region():
    with managed(gtmd_at(233, wide_world())) as node:  # nobody listens at the endpoints' address
        node.start()
        wait_for(lambda: node.get("/status").item["endpoints"]["down"] == 1100, "all are down")
        assert len(node.get("/events").items) == 1000
        with Stream(node, checked=False) as slow, Stream(node, checked=False) as quick:
            overview = quick.until("overview")
            assert len(quick.events) == 200 and "Started" in [e["type"] for e in quick.events]
            assert quick.told("RegionChanged")[-1][::2] == ("region/us-east", "down")
            assert len(overview["problems"]) == 50 and overview["problems_more"] == overview["status"]["problems"]["total"] - 50
            assert overview["problems"][0]["name"] == "RegionDown" and causes(overview)["PoolDown"] is None
            with Stream(node, quick.last_id.split("-")[0] + "-1", checked=False) as late:
                assert late.next()[0] == "reset"

            def dropped():
                before = quick.overview
                order(node, "drain", f"at {time.monotonic()}", "/pools/p0")
                with Stream(node, checked=False) as newcomer:  # for whom the overview does not wait for its allowance
                    newcomer.until("overview")
                quick.until("overview", lambda o: "audit" in changed(before, o))
                return ended(node, "slow") == 1
            wait_for(dropped, "the slow reader is dropped")
            assert not slow.ends_cleanly() and node.metrics()["gtm_api_streams"] <= 3
            assert dropped() and "reset" not in quick.kinds


# --- a cluster

def test_a_killed_region_reaches_the_readers_of_another():
    with gtm_cluster(nodes=1) as world:
        node = world.wait_leader()
        lost = next(n.region for n in world.nodes if n is not node)
        with Stream(node) as stream:
            before = stream.until("overview", lambda o: o["status"]["cluster"]["nodes"]["fit"] == 3)
            assert before["etcd"] == {"members": 3, "up": 3}
            assert node.post("/leader/resign").status == 200
            assert stream.until("event", lambda e: e["type"] == "LeaderChanged")["from"] == node.name
            world.kill_region(lost)
            out = stream.until("overview", lambda o: region(o, lost)["health"] == "down")
            # The lost region's own node may have seen its server die before it did.
            assert "(needs 2)" in region(out, lost)["why"] and "health" in changed(before, out)
            because = {"name": "RegionDown", "subject": f"region/{lost}"}
            assert causes(out)["PoolDegraded"] == because
            if LONG:  # leases run out, and members of etcd are asked every ten seconds
                out = stream.until("overview", lambda o: o["etcd"]["up"] == 2 and "VantageMissing" in causes(o))
                assert causes(out)["StoreMemberAway"] == causes(out)["VantageMissing"] == because
