#!/usr/bin/python3
# SPDX-License-Identifier: Apache-2.0
"""What the benchmarks compute from what they measured: statistics, queries, verdicts. No server, no timing."""
import contextlib
import io
import math
import os
import pathlib
import random
import runpy
import socket
import struct
import sys
import tempfile
import threading
import time
import types
from xml.etree import ElementTree

import dns.edns
import dns.flags
import dns.message
import dns.rrset
import dns.zone
import pytest

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parent / "suite"))

import breadth  # noqa: E402
import breadth_world  # noqa: E402
import capacity  # noqa: E402
import checks  # noqa: E402
import cluster  # noqa: E402
import common  # noqa: E402
import dnsbench  # noqa: E402
import dnssec_answers  # noqa: E402
import dnssec_scale  # noqa: E402
import drills  # noqa: E402
import failover  # noqa: E402
import flip  # noqa: E402
import geography  # noqa: E402
import handover  # noqa: E402
import plots  # noqa: E402
import signed_servers  # noqa: E402
import size  # noqa: E402
import storm  # noqa: E402
import streams  # noqa: E402
import vantages  # noqa: E402
import zones  # noqa: E402


def test_percentiles_are_measured_values():
    values = list(range(1, 201))
    assert common.percentile(values, 50) == 100
    assert common.percentile(values, 99) == 198
    assert common.percentile(values, 100) == 200
    assert common.percentile([7], 99) == common.percentile([7], 1) == 7
    assert common.spread([3, 1, 2]) == {"median": 2, "min": 1, "max": 3}


def test_queries_are_what_a_resolver_sends():
    plain = dns.message.from_wire(geography.query("s7.static.example"))
    assert str(plain.question[0]) == "s7.static.example. IN A" and plain.edns == -1
    with_subnet = dns.message.from_wire(geography.query("www.geo.example", 0xC6336400))
    subnet, = with_subnet.options
    assert (subnet.address, subnet.srclen, subnet.scopelen) == ("198.51.100.0", 24, 0)
    assert with_subnet.payload == 1232


def test_queries_with_and_without_do_differ_in_that_alone():
    for subnet in (None, 0xC6336400):
        plain, signed = (geography.query("www.geo.example", subnet, edns=flags) for flags in (0, geography.DO))
        assert [dns.message.from_wire(wire).ednsflags for wire in (plain, signed)] == [0, dns.flags.DO]
        assert len(plain) == len(signed) and sum(a != b for a, b in zip(plain, signed)) == 1


def test_rounds_turn():
    calls = []
    found = common.interleaved({name: lambda name=name: calls.append(name) or len(calls) for name in "ab"}, 3, "x")
    assert "".join(calls) == "abbaab" and found == {"a": [1, 4, 5], "b": [2, 3, 6]}


def test_a_wrong_signature_gives_no_figure(tmp_path, monkeypatch):
    (tmp_path / "plain").write_text(signed_servers.records(3), encoding="ascii")
    signed_servers.bind_key(tmp_path, geography.GEO)
    common.run_lines(signed_servers.signzone(tmp_path, geography.GEO, tmp_path / "plain", tmp_path / "signed"), 60)
    zone = dns.zone.from_file(str(tmp_path / "signed"), geography.GEO, relativize=False)
    assert dnssec_scale.signatures_in(tmp_path / "signed") == len(list(zone.iterate_rdatas("RRSIG", "A"))) + 5 + 3  # NSEC; SOA, NS, DNSKEY

    def ask(_, wire):
        reply = dns.message.make_response(dns.message.from_wire(wire))
        asked = reply.question[0]
        reply.answer = [zone.find_rrset(asked.name, asked.rdtype), zone.find_rrset(asked.name, "RRSIG", asked.rdtype)]
        return reply

    monkeypatch.setattr(signed_servers, "ask", ask)
    check = signed_servers.checker(signed_servers.Gtmd, geography.GEO)
    reply = check(ask(None, signed_servers.question("s1.geo.example")))
    reply.answer[0] = dns.rrset.from_text("s1.geo.example.", 60, "IN", "A", "192.0.2.9")
    with pytest.raises(common.Unable, match="s1.geo.example. A"):
        check(reply)


def test_questions_of_any_type():
    asked = dns.message.from_wire(zones.query("big.example", zones.TYPE_AXFR)).question[0]
    assert str(asked) == "big.example. IN AXFR"


class Fake:
    """A name server that answers with one address, and with another once it was asked five times."""

    def __init__(self, name, address):
        self.name, self.address = name, address
        self.sock = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
        self.sock.bind((address, 5353))
        self.sock.settimeout(10)
        self.asked = 0
        threading.Thread(target=self.serve, daemon=True).start()

    def serve(self):
        with contextlib.suppress(OSError):
            while True:
                query, client = self.sock.recvfrom(512)
                self.asked += 1
                reply = dns.message.make_response(dns.message.from_wire(query))
                last = "192.0.2.2" if self.asked > 5 else "192.0.2.1"
                reply.answer.append(dns.rrset.from_text(cluster.NAME + ".", 5, "IN", "A", last))
                self.sock.sendto(reply.to_wire(), client)


def test_a_watcher_sees_the_first_new_answer_of_each_node():
    base = f"127.{16 + (os.getpid() >> 8) % 200}.{os.getpid() & 255}"
    nodes = [Fake("a", base + ".201"), Fake("b", base + ".202")]
    try:
        before = time.time()
        seen = cluster.Watcher(nodes).until("192.0.2.2", deadline_s=10)
        assert set(seen) == {"a", "b"} and all(before <= t <= time.time() for t in seen.values())
        assert all(node.asked > 5 for node in nodes)
        with pytest.raises(common.Unable, match="no answer with 192.0.2.9 from a, b"):
            cluster.Watcher(nodes).until("192.0.2.9", deadline_s=0.3)
    finally:
        for node in nodes:
            node.sock.close()


def test_played_vantages_tell_each_change_once():
    phase = vantages.Phase({"health": "down", "pools": ["a"], "spread_s": 2.0, "seed": 1}, 100)
    counts = [phase.due("a", phase.began + t) for t in (-1, 0.5, 1.5, 2.0)]
    assert counts == sorted(counts) and counts[0] == 0 < counts[1] < counts[2] < counts[3] == 100
    assert phase.due("another", phase.began + 2.0) == 0


def test_a_storm_is_over_when_every_endpoint_is():
    down = {"e": {f"endpoint-{e:03}": {"4": {"h": "down"}} for e in range(storm.ENDPOINTS)}}
    assert storm.wrong_pools({"a": down}, ["a", "b"], "down") == ["b"]
    assert storm.wrong_pools({"a": down}, ["a"], "up") == ["a"]
    down["e"]["endpoint-007"]["4"]["h"] = "up"
    assert storm.wrong_pools({"a": down}, ["a"], "down") == ["a"]


def test_groups_name_parts():
    program = runpy.run_path(str(pathlib.Path(__file__).resolve().parent / "run"))
    assert set(program["GROUPS"]["all"]) == set(program["PARTS"])
    assert set(program["GROUPS"]["dns"]) == {"peers", "geo", "shares", "flip", "streams"}
    for part in [*program["PARTS"], *program["GROUPS"]]:
        assert f"\n{part} " in program["__doc__"], part


@pytest.mark.parametrize("placeholders, template", [("", ""), (" POOL/ENDPOINT[/MONITOR]", "{pool}/{endpoint}"), (" ID|PLAN STEP", "{id} {step}")])
def test_required_arguments_become_a_template(placeholders, template):
    assert breadth.template_of(placeholders) == template


def test_a_seed_gives_one_configuration_of_the_wanted_size():
    size = breadth_world.size_of(100)
    first, again, other = (breadth_world.Configuration(size, seed) for seed in (1, 1, 2))
    assert first.traffic() == again.traffic() != other.traffic()
    assert (len(first.pools), sum(map(len, first.pools))) == (size["pools"], size["endpoints"])


@pytest.mark.parametrize("kind, tenfold, met", [
    ("route", (0.5, 0.1, 0.1), [True] * 4), ("route", (1.5, 0.1, 0.1), [True, False, True, True]), ("view", (0.5, 0.2, 0.1), [True] * 3 + [False]),
    ("command", (0.9, 0.6, 0.6), [True, True, False, False]), ("change", (9, 9, 9), [True] * 4), ("command", "exit 1", [False] + [True] * 3)])
def test_verdict_on_breadth(kind, tenfold, met, capsys):
    report, small = common.Report(), breadth.Cost(0.01, 0.01, 0.01)
    others = {("route", "quick"): small, ("route", "left out"): "a reason"}
    breadth.tell(report, {**others, (kind, "tried"): small}, {**others, (kind, "tried"): tenfold if tenfold == "exit 1" else breadth.Cost(*tenfold)})
    said = capsys.readouterr().out
    assert [bar[0] for bar in report.bars] == met and "- left out: a reason" in said
    assert (said.index("tried") < said.index("quick")) == (kind != "change" and tenfold != "exit 1")


def test_query_files_can_be_read_back():
    with tempfile.TemporaryDirectory() as name:
        path = pathlib.Path(name)
        wires = [geography.query(f"n{i}.geo.example", i << 8) for i in range(3)]
        (path / "x.queries").write_bytes(b"".join(struct.pack(">H", len(w)) + w for w in wires))
        (path / "x.expect").write_text("us-east\neu-west\nap-south\n", encoding="ascii")
        assert geography.read_queries(path, "x", 2) == wires[:2]
        assert geography.read_queries(path, "x", 9) == wires
        assert geography.expected(path, "x", 2) == ["us-east", "eu-west"]
        assert geography.expected(path, "plain", 1) == ["us-east"]


def test_clients_are_inside_one_network():
    with tempfile.TemporaryDirectory() as name:
        path = pathlib.Path(name)
        (path / "networks.txt").write_text("10.0.0.0/8 US us-east eu-west ap-south\n"
                                           "172.16.5.0/24 DE eu-west us-east ap-south\n"
                                           "192.0.2.128/25 SG ap-south eu-west us-east\n"
                                           "2001:db8::/32 FR eu-west us-east ap-south\n", encoding="ascii")
        clients = geography.draw_clients(path)
        assert {nearest for _, nearest in clients} == {"us-east", "eu-west"}  # half of a /24 has no one answer
        assert all(net >> 24 == 10 if nearest == "us-east" else net == 0xAC100500 for net, nearest in clients)
        assert len({net for net, _ in clients}) > 1000 and all(net & 0xFF == 0 for net, _ in clients)
        assert geography.home_client(path) == "10.0.0.1"


def test_addresses_of_answers():
    query = dns.message.make_query("www.geo.example", "A")
    reply = dns.message.make_response(query)
    assert dnsbench.addresses(reply.to_wire()) == []
    reply.set_rcode(5)
    assert dnsbench.addresses(reply.to_wire()) == "REFUSED"
    assert isinstance(dnsbench.addresses(b"\0\1"), str)


def bars(judge):
    report = common.Report()
    judge(report)
    return [met for met, *_ in report.bars]


@pytest.mark.parametrize("ratios,met", [
    ({"floor": 1.0, "gtmd": 1.10, "gdnsd": 1.2, "knot": 1.5}, [True, True]),
    ({"floor": 1.0, "gtmd": 1.11, "gdnsd": 1.2, "knot": 1.5}, [False, True]),
    ({"floor": 1.0, "gtmd": 1.05, "gdnsd": 1.05, "knot": 1.5}, [True, False]),
    ({"floor": 1.0, "gtmd": 1.05}, [True]),
])
def test_verdict_on_dns(ratios, met):
    def judge(report):
        bench = dnsbench.Bench.__new__(dnsbench.Bench)
        bench.report = report
        bench.judge("geo-one", "one name", ratios)
    assert bars(judge) == met


@pytest.mark.parametrize("ratio,signatures,met", [(1.2, 0, True), (1.21, 0, False), (1.0, 1, False)])
def test_verdict_on_signed_answers(ratio, signatures, met):
    assert bars(lambda report: dnssec_answers.judge(report, "x", ratio, 1.2, signatures)) == [met]


@pytest.mark.parametrize("offered,kept,met", [(3, 0.9, True), (3, 0.8, False), (2, 1, False)])
def test_verdict_on_overload(offered, kept, met):
    assert bars(lambda report: dnssec_answers.judge_overload(report, offered, kept)) == [met]


@pytest.mark.parametrize("spoilt,met", [({}, [True, True]), ({"ready_s": 5.1}, [False, True]), ({"made": 1}, [False, True]),
                                        ({"edit_peak_mb": 901}, [True, False]), ({"reload_peak_mb": 901}, [True, False])])
def test_verdict_on_a_large_signed_zone(spoilt, met):
    first = {"signatures": 1, "seconds": 1, "peak_mb": 900, "saved_mb": 1}
    rounds = {"gtmd": [{"ready_s": 5, "made": 0, "rest_mb": 500, "edit_peak_mb": 900, "reload_peak_mb": 900, **spoilt}]}
    assert bars(lambda report: dnssec_scale.show_size(report, "x", first, rounds)) == met


@pytest.mark.parametrize("seconds,met", [([0.1, 0.3, 0.8], True), ([0.1, 0.5, 0.6], False), ([0.1, 0.2, 0.9], False)])
def test_verdict_on_detection(seconds, met):
    assert bars(lambda report: flip.show_detection(report, "killed", seconds, [])) == [met]


@pytest.mark.parametrize("table_ms,gate_ms,met", [(100, 1, [True, True]), (101, 1, [False, True]), (100, 1.1, [True, False])])
def test_verdict_on_the_loss_table(table_ms, gate_ms, met):
    found = [{"regions": n, "table_ms": table_ms, "gate_ms": gate_ms} for n in (31, 310)]
    assert bars(lambda report: capacity.judge(report, found)) == met


@pytest.mark.parametrize("event,spoilt,met", [
    (drills.ABORT, {}, [True, True]), (drills.ABORT, {"took_s": 2.1}, [False, True]), (drills.ABORT, {"outcome": "PASS"}, [False, True]),
    (drills.ABORT, {"step": "return"}, [False, True]), (drills.ABORT, {"differences": ["an order"]}, [True, False]),
    (drills.KILLED, {"took_s": 120}, [True, True]), (drills.KILLED, {"took_s": None}, [False, True]),
    (drills.KILLED, {"outcome": "PASS"}, [False, True])])
def test_verdict_on_ways_back(event, spoilt, met):
    rounds = [{**job._asdict(), "took_s": 1, "end_s": 2, "outcome": "ABORTED", "differences": [], **(spoilt if job[1:3] == ("plan", "soak") else {})}
              for job in drills.plan_jobs(10, False, random.Random(1)) if job.event == event]
    assert all(sum(found["level"] == level for found in rounds) >= 10 for level in drills.LEVELS)
    assert bars(lambda report: drills.tell(report, rounds)) == met


DNSPERF = """Statistics:
  Queries sent:         5000
  Queries completed:    4998 (99.96%)
  Queries lost:         2 (0.04%)

  Response codes:       NOERROR 4990 (99.84%), SERVFAIL 8 (0.16%)
  Average packet size:  request 35, response 51
  Run time (s):         1.000000
  Queries per second:   4998.000000

  Average Latency (s):  0.000110 (min 0.000042, max 0.070300)
"""


def test_dnsperf_is_read():
    seen = handover.parse_dnsperf(DNSPERF)
    assert (seen["load_sent"], seen["load_lost"], seen["load_wrong"]) == (5000, 2, 8)
    assert seen["load_per_s"] == 4998 and abs(seen["load_slowest_ms"] - 70.3) < 1e-6
    with pytest.raises(common.Unable):
        handover.parse_dnsperf("cannot connect")


def test_connecting_is_not_counted():
    text = DNSPERF + "1700000000.250000: 0.000000\n1700000000.500000: 900.000000\n1700000000.750000: 1000.000000\n"
    server = streams.Gtmd.__new__(streams.Gtmd)
    assert streams.figures(server, text, 9_996_000) == (2.0, 900.0, 10)
    with pytest.raises(common.Unable):
        streams.figures(server, DNSPERF, 1)


@pytest.mark.parametrize("cost,met", [({"gtmd": 1.0, "nsd": 2.0}, [True]), ({"gtmd": 2.0, "nsd": 2.0, "knot": 3.0}, [False]),
                                      ({"gtmd": 1.0}, [])])
def test_verdict_on_streams(cost, met):
    assert bars(lambda report: streams.judge(report, "TCP", cost, "µs")) == met


class Primary(threading.Thread):
    """Sends the messages given to whoever connects, and closes."""

    label = "primary"

    def __init__(self, messages):
        super().__init__(daemon=True)
        self.messages = messages
        self.listener = socket.create_server(("127.0.0.1", 0))
        self.address, self.port = self.listener.getsockname()
        self.start()

    def run(self):
        con, _ = self.listener.accept()
        with con, self.listener:
            con.recv(4096)
            for wire in self.messages:
                con.sendall(struct.pack(">H", len(wire)) + wire)


def message(records, rcode=0):
    return struct.pack(">HHHHHH", 0, 0x8400 | rcode, 1, records, 0, 0) + bytes(records)


def test_transfers_are_counted():
    _, octets = zones.axfr(Primary([message(60), message(44)]), "127.0.0.1", "big.example", 100)
    assert octets == 2 * 14 + 104


@pytest.mark.parametrize("messages", [[message(60)], [message(60), message(45)], [message(104, rcode=5)], [b"short"], []])
def test_broken_transfers_are_no_figures(messages):
    with pytest.raises(common.Unable):
        zones.axfr(Primary(messages), "127.0.0.1", "big.example", 100)


@pytest.mark.parametrize("median,met", [({"gtmd": 1.0, "nsd": 1.0}, [True]), ({"gtmd": 1.1, "nsd": 1.0, "knot": 2.0}, [False]),
                                        ({"gtmd": 1.0}, []), ({"nsd": 1.0}, [])])
def test_verdict_on_transfers(median, met):
    assert bars(lambda report: zones.faster(report, "x", median)) == met


def test_processor_time_of_a_process():
    before = common.cpu_ns([os.getpid()])
    end = time.process_time_ns() + 5_000_000
    while time.process_time_ns() < end:
        pass
    assert 4_000_000 < common.cpu_ns([os.getpid()]) - before < 1_000_000_000


@pytest.mark.parametrize("lost,met", [((0, 0), True), ((1, 0), False), ((0, 1), False)])
def test_verdict_on_a_restart(lost, met):
    seen = {**handover.parse_dnsperf(DNSPERF), "sent": 10, "wrong": 0, "lost": lost[0], "load_lost": lost[1],
            "slowest_ms": 1.0, "p999_ms": 1.0, "gap_ms": 1.0}
    server = handover.Gtmd.__new__(handover.Gtmd)
    assert bars(lambda report: handover.show_restart(report, server, [(1.0, 2.0)], seen, [])) == [met]


@pytest.mark.parametrize("change,percents,missed", [
    ({}, [0, 5, 5, 90], []), ({"gap_s": 1.6}, [5, 90], [0, 1]), ({"agent_mb": 23}, [5, 90], [2]), ({}, [0, 99, 99], [3]), ({}, [5, 90, 7], [3]),
    ({"lost": 1}, [5, 90], [4]), ({"failed": "no writer"}, [5, 90], [0, 1, 2, 4])])
def test_verdicts_on_size(change, percents, missed):
    small = [{"scenario": "mariadb", "system": "gtm", "round": 1, "size_mb": 1, "event": event, "gap_s": 1, "agent_mb": 20, "load_paused": False,
              "operations": []} for event in ("switchover", "region", "rebuild")]
    large = [{**r, "size_mb": 10, **change, **size.progress([(at, "rebuild", p) for at, p in enumerate(percents)])} for r in small]
    assert bars(lambda report: size.tell(report, "mariadb", [1, 10], small + large)) == [n not in missed for n in range(5)]


def test_report():
    report = common.Report()
    report.bar("x", "1 ms", False, "≤ 0.5 ms")
    out = io.StringIO()
    with contextlib.redirect_stdout(out):
        report.table("t", ["a", "b"], [["one", 1], ["three", 22]], ["a note"])
        report.finish()
    assert "| one   |  1 |" in out.getvalue() and "a note" in out.getvalue() and "| ✗ | " in out.getvalue()
    assert '"met":false' in out.getvalue()


def drawn(svg):
    """The texts, and each bar's class and width. Nothing may begin or end outside the picture."""
    root = ElementTree.fromstring(svg)
    for e in root:
        assert 0 <= float(e.get("x", e.get("x2", 0))) + float(e.get("width", 0)) <= plots.WIDTH
        assert 0 <= float(e.get("y", 0)) <= float(root.get("height"))
    return ([e.text for e in root.findall("{*}text")], [(e.get("class"), float(e.get("width"))) for e in root.findall("{*}rect")[1:]])


def test_bars_share_one_scale_from_zero():
    texts, rects = drawn(plots.bars("t", {"g": [plots.Bar("a", 1, 8, ours=True)], "": [plots.Bar("b", 4), plots.Bar("c", 0)]}, "{:g} s", ["n"]))
    assert texts == ["t", "g", "a", "1 s / 8 s", "b", "4 s", "c", "0 s", "n"]
    assert rects == [("ours", pytest.approx(rects[1][1] / 4, abs=0.1)), ("peer", rects[1][1]), ("peer", 0)] and rects[1][1] > 100


def test_text_of_a_plot_is_escaped():
    odd = '</text><b a="1"> & ]]> µ'
    texts, _ = drawn(plots.bars(odd, {odd: [plots.Bar(odd, 1), plots.Bar("\x1b" + "x" * 500, 1)]}, "<{}", [odd]))
    assert texts == [odd, odd, odd, "<1", " " + "x" * 38 + "…", "<1", odd]


@pytest.mark.parametrize("value,worst,said,count", [(0, 0, "0 / 0", 1), (1, math.inf, "1 / failed", 1), (math.inf, math.inf, "failed / failed", 0)])
def test_plots_of_zeros_and_failed_rounds(value, worst, said, count):
    texts, rects = drawn(plots.bars("t", {"": [plots.Bar("a", value, worst)]}, "{:g}"))
    assert texts[-1] == said and len(rects) == count


@pytest.mark.parametrize("group", [[], [plots.Bar("a", -1)], [plots.Bar("a", 1, math.nan)]])
def test_what_cannot_be_drawn(group):
    with pytest.raises(ValueError):
        plots.bars("t", {"": group}, "{}")


def test_plots_need_a_folder_and_figures(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    common.Report().plot("x", "t", {"": [plots.Bar("a", 1)]}, "{}", "")
    common.Report(None, tmp_path).plot("x", "t", {}, "{}", "")
    assert not list(tmp_path.iterdir())
    (tmp_path / "file").touch()
    with pytest.raises(common.Unable, match="--plots"):
        common.Report(None, tmp_path / "file")


def test_parts_draw_their_figures(tmp_path):
    folder = tmp_path / "new" / "plots"
    report = common.Report(None, folder)
    report.machine = "a machine"
    bench = dnsbench.Bench.__new__(dnsbench.Bench)
    bench.report, bench.options = report, types.SimpleNamespace(seconds=1)
    floor, knot, gtmd = taking = [type(name, (), {"name": name, "label": name, "version": str})() for name in ("floor", "knot", "gtmd")]
    bench.show("geo-one", "one name", taking, floor, {floor: [(2, 1, 0)], knot: [(3, 1, 0)], gtmd: [(2.2, 1, 0)]}, {knot: 1, gtmd: 1}, 1)
    rounds = [{"scenario": "region", "event": "region", "system": system, **found} for system, found in
              [("gtm", {"gap_s": 4}), ("gtm", {"gap_s": 5}), *[("Patroni", {"gap_s": 30})] * 2, ("Patroni", {"failed": "no writer"})]]
    failover.plot(report, rounds, types.SimpleNamespace(round_trips=(70, 80, 150), disk=False, patroni="fastest"))
    checks.plot(report, [{"case": "kept", "core_share": 0.2}, {"case": "fresh", "core_share": 0.7, "program": "gdnsd"}], 10000)
    for name, kinds, said in [("dns-geo-one", "peer ours peer", {"1.10", "1.50"}), ("health", "ours peer", {"20%", "70%"}),
                              ("failover", "ours peer", {"gtm (n = 2)", "4.50 s / 5.00 s", "30.00 s / failed"})]:
        texts, rects = drawn((folder / f"{name}.svg").read_text(encoding="utf-8"))
        assert [kind for kind, _ in rects] == kinds.split() and said | {"a machine"} <= set(texts)


if __name__ == "__main__":
    sys.exit(pytest.main(["-q", "-p", "no:cacheprovider", __file__]))
