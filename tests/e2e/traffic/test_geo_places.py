# SPDX-License-Identifier: Apache-2.0
"""Where a client is when its address does not say so by itself, and what is said when nobody can be where a route asks.

A resolver in Ireland (127.0.0.0/8 here) sends the networks of its users; explain must say what they get.
"""
import dns.edns
import pytest

from gtmctl import run
from harness import ZONE, gtmd, wait_for

import mmdb  # harness knows where it is

PLACES = {"127.0.0.0/8": {"country": {"iso_code": "IE"}},
          "20.0.0.0/8": {"country": {"iso_code": "IE"}, "traits": {"autonomous_system_number": 64500}},
          "30.0.0.0/8": {"country": {"iso_code": "SG"}, "traits": {"autonomous_system_number": 64501}},
          "10.0.0.0/8": {"country": {"iso_code": "ZZ"}, "location": {"latitude": 0.0, "longitude": 0.0}}}
CLUSTER = """\
regions: [{name: us-east, location: [39, -77]}, {name: eu, location: [53, -6]}, {name: ap, location: [1, 104]}]
pools:
  - name: www
    endpoints:
      - {name: us, region: us-east, addresses: [192.0.2.1]}
      - {name: eu, region: eu, addresses: [192.0.2.2, "2001:db8::2"]}
      - {name: ap, region: ap, addresses: [192.0.2.3]}
policies:
  - name: geo
    pool: www
    steer: geo
    routes:
      - {match: {networks: [10.9.0.0/16, 30.9.0.0/16]}, regions: [us-east]}
      - {match: {asn: [64501]}, regions: [ap]}
      - {match: {continent: [EU]}, regions: [eu]}
      - {match: {subdivision: [US-CA]}, regions: [ap]}
      - {match: {country: [IE]}, regions: [us-east]}
    default: [us-east]
  - {name: one, pool: www, steer: failover, order: [ap, eu]}
zones:
  - {name: example.com, file: example.com.zone, names: [{name: geo, policy: geo}, {name: one, policy: one}]}
"""
# what the resolver sends → the last octet of the answer, and its scope
WANT = {"10.1.2.0/24": (2, 13), "192.168.1.0/24": (2, 16), "fd00:1::/56": (2, 7), "100.64.3.0/24": (2, 10),
        "10.9.1.0/24": (1, 16), "20.1.1.0/24": (2, 8), "30.1.1.0/24": (3, 13), "30.9.1.0/24": (1, 16),
        "2002:1e01:100::/48": (3, 29), "::ffff:30.1.1.0/120": (3, 109), "64:ff9b::30.9.1.1/128": (1, 112),
        "2002:c0a8:100::/48": (2, 32)}


@pytest.fixture(scope="module", name="world")
def fixture_world(tmp_path_factory):
    path = tmp_path_factory.mktemp("geo") / "places.mmdb"
    mmdb.write(str(path), PLACES, type="GeoIP2-Enterprise")
    with gtmd(CLUSTER, zones={"example.com.zone": ZONE}, geo=f"[{path}]") as node:
        wait_for(lambda: node.get("/geo").item["loaded"], "the database is loaded")
        yield node


def ask(node, name, rtype, sent=None):
    """(the answers' data, scope)"""
    reply = node.ask(name + ".example.com", rtype, sent)
    scopes = [o.scopelen for o in reply.options if isinstance(o, dns.edns.ECSOption)]
    return [str(rd) for rrset in reply.answer for rd in rrset], scopes[0] if scopes else None


def test_whom_an_answer_is_for(world):
    got = {}
    for sent in WANT:
        (address,), scope = ask(world, "geo", "A", sent)
        got[sent] = int(address[-1]), scope
        said = world.get(f"/explain?name=geo.example.com&type=A&client={sent}").item
        assert [r["data"] for r in said["answer"]["records"]] == [address], sent
        # an IPv4-mapped client is shown as the IPv4 one
        assert said["answer"]["scope"] == scope - (96 if sent.startswith("::ffff:") else 0), sent
    assert got == WANT
    text = run("--socket", str(world.socket), "explain", "geo.example.com", "--client", "10.1.2.0/24", "--resolver",
               "30.1.1.1").out
    assert "10.1.2.0/24 (private) says nothing about the place" in text and " A 192.0.2.3" in text, text
    assert world.get("/geo/lookup?address=2002:1e01:101::").item["asn"] == 64501
    assert world.get("/geo/lookup?address=10.1.1.1").item["latitude"] is None, "not in the Gulf of Guinea"


def test_routes_that_match_nobody(world):
    told = {p["subject"]: p for p in world.get("/problems").items if p["name"] == "RouteMatchesNobody"}
    assert list(told) == ["policy/geo"]
    assert "route 4 (and 1 more) matches nobody" in told["policy/geo"]["detail"]
    assert "no loaded GeoIP database has subdivisions" in told["policy/geo"]["detail"]
    assert "GeoIP2-Enterprise" in told["policy/geo"]["detail"] and told["policy/geo"]["hint"]
    code, text = world.run("--check", "--config", "node.yaml")
    assert code == 0 and "policy 'geo': route 4 (and 1 more) matches nobody" in text, text
    assert "route 4 (and 1 more) matches nobody" in run("--socket", str(world.socket), "reload").err
    steps = world.get("/explain?name=geo.example.com&type=A&client=20.1.1.1").item["steps"]
    assert any("route 5 matches nobody: route 3 before it takes" in s for s in steps), steps


def test_failover_leads_both_families_to_one_site(world):
    assert ask(world, "one", "A") == (["192.0.2.3"], None)
    assert ask(world, "one", "AAAA") == ([], None)
    world.put("/regions/ap/admin", {"state": "down"})
    wait_for(lambda: ask(world, "one", "A")[0] == ["192.0.2.2"], "ap is out")
    assert ask(world, "one", "AAAA") == (["2001:db8::2"], None)
    text = run("validate", "-f", str(world.dir / "cluster.yaml")).err
    assert "policy 'one': region 'ap' has no IPv6 address" in text
    assert "policy 'geo': region 'us-east' (and 1 more) has no IPv6 address in pool 'www'" in text, text
