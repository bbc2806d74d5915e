# SPDX-License-Identifier: Apache-2.0
"""More than a node can check: refused at every door, and where it is in force already, served and said."""
import hashlib
import itertools
import re
import socket
import threading

import location
import pytest

from harness import WEB_PORT, ZONE, Gtmd, address, gtmd, managed, problem_names, wait_for, webs
from lengths import long
from manager import Manager

MONITORS = 16
ZONES = {"example.com.zone": ZONE}
WORLD = "/usr/share/libloc-location/location.db"


def intent(pools, answer="192.0.2.1"):
    """Pools of 16,000 checks each; only one of them is soon: the checks shall not load the machine."""
    lines = ["regions: [{name: us, location: [38.9, -77.0]}]", "monitors:", "  - {name: soon, kind: tcp, port: 1, interval: 200ms}",
             f"  - {{name: ask, kind: dns, port: 1, interval: 1h, expect: {{answer: \"{answer}\"}}}}"]
    lines += [f"  - {{name: m{m}, kind: push, token: {{file: token}}, interval: 1h}}" for m in range(MONITORS)]
    lines += ["pools:", "  - name: first", "    monitors: [soon]",
              f"    endpoints: [{{name: a, region: us, addresses: {address(20)}}}]",
              "  - name: asked", "    monitors: [ask]",
              f"    endpoints: [{{name: a, region: us, addresses: {address(20)}}}]"]
    monitors = ", ".join(f"m{m}" for m in range(MONITORS))
    for p in range(pools):
        lines += [f"  - name: p{p}", f"    monitors: [{monitors}]", "    endpoints:"]
        lines += [f"      - {{name: e{e}, region: us, addresses: 10.{p}.{e >> 8}.{e & 255}}}" for e in range(1000)]
    lines += ["policies: [{name: near, pool: first, steer: nearest}]",
              "zones: [{name: example.com, file: example.com.zone, names: [{name: www, policy: near}]}]"]
    return "\n".join(lines) + "\n"


TOO_MANY = intent(7)
WORDS = "112002 in all pools; at most 100000 are allowed"
LINE = next(i for i, line in enumerate(TOO_MANY.splitlines(), 1) if "name: p6" in line)


@pytest.fixture(name="node")
def fixture_node():
    node = Gtmd(intent(1), zones={**ZONES, "token": "secret\n"})
    yield node
    node.close()


def fault(node, subject):
    found = [p for p in node.get("/problems").items if (p["name"], p["subject"]) == ("EndpointsNotChecked", subject)]
    return found[0] if found else None


def checked(node, pool):
    """Made at once: the first checks of so many are spread over seconds."""
    assert node.post("/health/check", {"pool": pool}).status < 300
    return node.get(f"/health?pool={pool}").items[0]["checks_total"] > 0


def test_too_many_checks_are_refused_at_every_door(node):
    node.write("cluster.yaml", TOO_MANY)
    place = f"cluster.yaml:{LINE}:"
    for args in (["--check"], []):  # also by a first start: nothing is in force that it could go on with
        code, text = node.run(*args, "--config", "node.yaml")
        assert code == 2 and place in text and WORDS in text, text
    node.write("cluster.yaml", intent(1))
    node.start()
    answer = node.post("/config/validate", TOO_MANY, headers={"Content-Type": "application/yaml"}).item
    assert not answer["valid"] and any(WORDS in str(d) and d["line"] == LINE for d in answer["diagnostics"]), answer
    node.write("cluster.yaml", TOO_MANY)
    answer = node.post("/reload")
    assert answer.status == 422 and WORDS in answer.body
    assert "ConfigReloadFailed" in problem_names(node)
    assert node.stop() == 0
    node.start()  # with what was good last
    assert "ConfigReloadFailed" in problem_names(node) and not fault(node, "health")


def test_what_is_in_force_is_served_with_as_many_checks_as_can_be_made(node):
    """As after an upgrade: gtmd ran on this folder, and kept no copy of the intent."""
    node.write("cluster.yaml", intent(7, answer="192.0.2.1\\n192.0.2.2"))
    (node.dir / "data").mkdir()
    (node.dir / "data" / "state.jsonl").write_text("")
    node.start()
    assert node.addresses("www.example.com") == [address(20)]
    assert "from endpoint " in fault(node, "health")["detail"] and "112002 checks" in fault(node, "health")["detail"]
    assert fault(node, "health")["severity"] == "critical"
    assert "control character" in fault(node, "monitor/ask")["detail"]  # which no check can follow
    wait_for(lambda: checked(node, "first"), "the others are checked")
    assert node.stop() == 0
    node.start()  # and after the next restart
    assert fault(node, "health") and fault(node, "monitor/ask")
    node.write("cluster.yaml", intent(1))
    assert node.post("/reload?allowMassDelete=true").status == 200
    assert not fault(node, "health") and not fault(node, "monitor/ask")
    wait_for(lambda: checked(node, "asked"), "all are checked")


COUNTRIES = "DE FR ES PL US CA BR IN JP CN AU ZA".split()


def network_of(country):
    world = location.Database(WORLD)
    nets = world.search_networks(country_codes=[country], family=socket.AF_INET)
    # A smaller network of another country may lie at the start of one.
    return next(str(net) for net in nets if getattr(world.lookup(net.first_address), "country_code", None) == country)


def test_a_long_start_asks_systemd_for_time():
    """Many policies by country: each has a map of the world of its own, and each map is right."""
    pairs = list(itertools.combinations(COUNTRIES, 2))
    lines = ["regions: [{name: us}, {name: eu}]",
             f"pools: [{{name: www, endpoints: [{{name: a, region: us, addresses: {address(20)}}}, "
             f"{{name: b, region: eu, addresses: {address(21)}}}]}}]", "policies:"]
    lines += [f"  - {{name: p{i}, pool: www, steer: geo, default: [us], "
              f"routes: [{{match: {{country: [{a}, {b}]}}, regions: [eu]}}]}}" for i, (a, b) in enumerate(pairs)]
    lines += ["zones:", "  - name: example.com", "    file: example.com.zone", "    names:"]
    lines += [f"      - {{name: w{i}, policy: p{i}}}" for i in range(len(pairs))]
    with managed(Gtmd("\n".join(lines) + "\n", zones=ZONES, geo=f"[{WORLD}]")) as node:
        with Manager(node.dir) as manager:
            node.process = node.spawn("--config", "node.yaml")
            wait_for(lambda: node.ready() and manager.ready(), "gtmd is ready", deadline_s=120)
        took_ms = int(re.search(r"ready after (\d+) ms", node.log_text()).group(1))
        assert "EXTEND_TIMEOUT_USEC" in manager.told[0].words or took_ms < 1300, (manager.told, took_ms)
        networks = {country: network_of(country) for country in COUNTRIES}
        for i in range(0, len(pairs), 3):
            for country, network in networks.items():
                want = address(21) if country in pairs[i] else address(20)
                assert node.addresses(f"w{i}.example.com", subnet=network) == [want], (pairs[i], country, network)


def pages(node, path, limit):
    """All items of a list, page by page."""
    items, after = [], 0
    while after is not None:
        reply = node.get(f"{path}{'&' if '?' in path else '?'}limit={limit}&after={after}").json
        assert len(reply["items"]) == limit or reply["next"] is None, (path, after)
        items += reply["items"]
        after = reply["next"]
    return items


def name_of(item):
    return tuple(item.get(key) for key in ("name", "pool", "endpoint", "monitor", "family"))


def test_long_lists_come_whole_or_in_pages(node):
    node.start()
    for path in ("/health", "/health?pool=p0", "/pools", "/policies", "/zones"):
        whole = node.get(path).json
        assert "next" not in whole and whole["items"], path
        for limit in (1, 7, 10000) if len(whole["items"]) < 100 else (9999, 4000):
            assert [name_of(i) for i in pages(node, path, limit)] == [name_of(i) for i in whole["items"]], (path, limit)
    assert node.get("/health?limit=10&after=999999").json["items"] == []
    for bad in ("limit=0", "limit=10001", "limit=x", "after=-1"):
        assert node.get(f"/pools?{bad}").status == 400, bad


@long
def test_a_hundred_readers_slow_nobody():
    """Each wants all 16,000 checks; meanwhile a server dies, and the answers follow as if nobody read."""
    with webs(address(31), address(32)) as servers:
        text = intent(1).replace("  - name: asked\n", (
            "  - name: www\n    monitors: [web]\n    endpoints:\n"
            f"      - {{name: a, region: us, addresses: {address(31)}}}\n"
            f"      - {{name: b, region: us, addresses: {address(32)}}}\n  - name: asked\n"))
        text = text.replace("monitors:\n", f"monitors:\n  - {{name: web, kind: http, port: {WEB_PORT}, interval: 200ms, rise: 1}}\n", 1)
        text = text.replace("policies: [", "policies: [{name: both, pool: www, steer: multivalue}, ")
        text = text.replace("names: [", "names: [{name: both, policy: both}, ")
        with gtmd(text, zones={**ZONES, "token": "secret\n"}) as node:
            both = [address(31), address(32)]
            wait_for(lambda: [e["health"] for e in node.get("/pools/www/endpoints").items] == ["up", "up"], "both are up")
            assert node.addresses("both.example.com") == both
            replies, whole = [], []

            def read():
                reply = node.get("/health", timeout=120)
                replies.append((reply.status, hashlib.sha256(reply.body.encode()).digest()))
                if not whole:
                    whole.append(reply)

            readers = [threading.Thread(target=read) for _ in range(100)]
            for reader in readers:
                reader.start()
            servers[0].set("stopped")
            wait_for(lambda: node.addresses("both.example.com") == both[1:], "the dead one leaves", deadline_s=10)
            for reader in readers:
                reader.join()
            assert len(replies) == 100 and {status for status, _ in replies} == {200}
            assert len(whole[0].items) == 16004
            assert len(set(replies)) <= 10  # who waited together got one text
