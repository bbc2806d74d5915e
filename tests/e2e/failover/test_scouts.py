# SPDX-License-Identifier: Apache-2.0
"""What scouts find in a drill: a resolver that keeps answers, users who stay, a server that hangs; and whom they do not ask."""
import contextlib
import json
import threading
import time

import dns.exception
import dns.flags
import dns.message
import dns.query
import pytest

from drill_world import ZONES, begin, drill, end, ended, intent, report, soaking, standalone
from gtmctl import expect
from harness import DNS_PORT, Gtmd, address, wait_for, webs
from lengths import long
from node_steps import program
from prometheus import prometheus
from resolver import UNBOUND, config
from room_world import REGIONS

RESOLVER = address(21)
REPORTS = ", load: {load: /load, requests_per_s: /rps}"
THROUGH = drill(resolver=f"{RESOLVER}:{DNS_PORT}")


@contextlib.contextmanager
def resolver(node, line, ask=dns.query.udp):
    """unbound, with one more line in its section `server`."""
    def answers():
        with contextlib.suppress(OSError, dns.exception.Timeout):
            return ask(dns.message.make_query("www.example.com", "A"), RESOLVER, port=DNS_PORT, timeout=1).answer
        return None
    node.write("unbound.conf", config(RESOLVER, "iterator", node.dir).replace("server:\n", f"server:\n  {line}\n", 1))
    with program([UNBOUND, "-d", "-c", str(node.dir / "unbound.conf")]):
        wait_for(answers, "unbound answers")
        yield


def rows(done, phase):
    return next(p["vantages"] for p in done["scouts"]["phases"] if p["phase"] == phase)


def test_a_resolver_that_keeps_answers_and_the_tail_are_shown():
    text = intent(THROUGH).replace('"default": ["us-east", "eu-west", ', '"default": ["eu-west", "us-east", ')  # the resolver's region
    with standalone(text) as node, resolver(node, "cache-min-ttl: 3600"):
        done = end(node, begin(node, duration_s=6), "FAIL", "eu-west still answered users")
    assert done["scouts"]["resolver"] == THROUGH["resolver"] and done["scouts"]["left_after_ms"] is None
    through, = (row for row in rows(done, "soak") if row["resolver"])
    assert list(through["answered_by"]) == ["eu-west"]
    assert {row["region"] for row in rows(done, "soak") if not row["resolver"]} == {"us-east", "eu-west", "ap-south"}
    tail = done["scouts"]["tail"]
    assert (tail["of"], tail["before"], tail["share"], tail["goes_on"]) == ("requests_per_s", 200, 1, True)


@pytest.mark.parametrize("rps, outcome, words, percent", [
    (200, "FAIL", "the traffic stayed: eu-west still had 100 % of its requests", 100),
    pytest.param(6, "PASS", "eu-west was left", 0, marks=long)])  # only health checks remain
def test_a_drill_is_judged_by_the_traffic_that_servers_report(rps, outcome, words, percent):
    item = {key: value for key, value in drill().items() if key != "max_remaining"}
    with standalone(intent(item).replace("interval: 5s, timeout: 4s, fall: 1", "interval: 1s, timeout: 1s, fall: 5")) as node:
        run = soaking(node, duration_s=6)
        node.webs["eu-west"].report = {"load": 0.2, "rps": rps}
        done = end(node, run, outcome, words)
    assert [(m["target"], m["actual"]) for m in done["measures"] if m["unit"] == "%"] == [(20, percent)]


def push(node, signal, value):
    expect(node, "signal", "push", signal, value)


def with_load(signals, **load):
    item = {key: value for key, value in drill().items() if key != "max_remaining"}
    return intent(item, extra=f"signals: {json.dumps(signals)}\ncapacity: {json.dumps({'load': {'pool': 'www', **load}})}")


@pytest.mark.parametrize("after, max_age, outcome, words", [
    (12000, "2s", "FAIL", "the traffic stayed: eu-west still had 100 % of its requests"),
    pytest.param(60, "2s", "PASS", "eu-west was left", marks=long),
    pytest.param(12000, "1m", "INCONCLUSIVE", "whether the traffic left eu-west: signal rpm lags by 6", marks=long),
    pytest.param(None, "2s", "INCONCLUSIVE", "whether the traffic left eu-west: signal rpm has no value", marks=long)])
def test_a_drill_is_judged_by_the_traffic_that_a_signal_shows(after, max_age, outcome, words):
    def series(eu):
        return [f'rpm{{region="{region}"}} {value}' for region, value in zip(REGIONS, (12000, eu, 12000)) if value]
    with prometheus() as prom:
        prom.show(*series(12000))
        signal = {"name": "rpm", "prometheus": prom.url, "query": "rpm", "region_label": "region", "interval": "1s", "max_age": max_age}
        with standalone(with_load([signal], requests_per_minute="rpm").replace(REPORTS, "")) as node:
            wait_for(lambda: all(site["load"] for site in node.get("/capacity").item["services"][0]["sites"]), "the load is known")
            run = soaking(node, duration_s=12 if outcome == "PASS" else 7)
            prom.show(*series(after))
            end(node, run, outcome, words)


@long
def test_a_region_that_shrinks_has_lost_its_traffic_although_each_replica_is_as_busy():
    with standalone(with_load([{"name": "pods", "max_age": "10m"}], replicas="pods", per_replica=True)) as node:
        for region in REGIONS:
            push(node, f"pods/{region}", 20)
        run = soaking(node, duration_s=9)
        push(node, "pods/eu-west", 2)
        done = end(node, run, "PASS", "eu-west was left")
    assert [m["actual"] for m in done["measures"] if m["unit"] == "%"] == [10]


@long
def test_a_drill_is_judged_by_pushed_utilisation():
    with standalone(with_load([{"name": "cpu", "max_age": "10m"}], utilisation_percent="cpu").replace(REPORTS, "")) as node:
        for region in REGIONS:
            push(node, f"cpu/{region}", 50)
        run = soaking(node, duration_s=9)
        wait_for(lambda: push(node, "cpu/eu-west", 30) or report(node, run)["step"] != "soak", "the soak is over", 30, 0.5)
        end(node, run, "FAIL", "still had 50 % of its load")


def test_an_address_that_is_no_endpoint_is_not_asked():
    with standalone(intent(THROUGH)) as node, webs(address(19)) as (stranger,), resolver(node, f'local-data: "www.example.com. 1 A {address(19)}"'):
        done = end(node, begin(node), "INCONCLUSIVE", f"leads to {address(19)}, which is none of its endpoints")
        assert not stranger.held and "leave" not in [step["step"] for step in done["timeline"]]


def test_a_truncated_reply_is_asked_for_again_over_tcp():
    """The resolver cuts every reply over UDP, as one does that limits its rate."""
    with standalone(intent(THROUGH)) as node, resolver(node, "max-udp-size: 40", ask=dns.query.tcp):
        cut = dns.query.udp(dns.message.make_query("www.example.com", "A"), RESOLVER, port=DNS_PORT, timeout=5)
        assert cut.flags & dns.flags.TC and not cut.answer
        done = end(node, begin(node), "PASS")
    through, = (row for row in rows(done, "baseline") if row["resolver"])
    assert through["requests"] > 0 and through["failed"] == 0


@long
def test_a_resolver_that_is_not_there_is_no_calm_day():
    with standalone(intent(THROUGH)) as node:
        end(node, begin(node), "PRECHECK_FAILED", f"resolver {THROUGH['resolver']}: refused")


class Gate(dict):
    """A server's report that is not given while the gate is shut."""

    def __init__(self, report):
        super().__init__(report)
        self.open, self.waiting = threading.Event(), 0

    def items(self):
        self.waiting += 1
        self.open.wait(60)
        return super().items()


def test_a_server_that_hangs_is_an_outage():
    with standalone(intent()) as node:
        run, web = soaking(node), node.webs["ap-south"]
        web.report = gate = Gate(web.report)
        wait_for(lambda: gate.waiting >= 3, "a request hangs")
        began = time.monotonic()
        wait_for(lambda: gate.waiting >= 7, "more come all the same")
        hung_ms = (time.monotonic() - began) * 1000
        gate.open.set()
        node.post("/drills/abort", {})
        done = ended(node, run)
    assert done["scouts"]["outage_ms"]["to"] >= hung_ms


@pytest.mark.parametrize("text,said", [("10.0.0.2", None), ("[2001:db8::2]:5353", None), ("dns.example.com", "names are not looked up"),
                                       ("10.0.0.2:0", "the port")])
def test_a_resolver_is_an_address(text, said):
    with contextlib.closing(Gtmd(intent(drill(resolver=text)), zones=ZONES)) as node:
        code, out = node.run("--check", "--config", "node.yaml")
    assert (code == 2 and said in out) if said else code == 0, out
