# SPDX-License-Identifier: Apache-2.0
"""Rules that name switches and regions, on a standalone node and against a file."""
import functools
import json

import pytest

from gtmctl import expect, run
from harness import ZONE, cluster, gtmd

RULES = """rules:
  - {name: stay, kind: assertion, at_least: 1, regions: [us-east, eu-west]}
  - {name: teams, kind: gate, at_least: 2, of: [web, db, net], allow: "on"}
  - {name: watched, kind: assertion, at_least: 1, of: [watch-eu, watch-us]}
"""
DEFAULTS = "# no rules: here\n"
OPEN = ("switch/web", "on", "switch/db", "on")


def intent(rules=RULES):
    """Nothing is checked, so all serves."""
    return cluster(extra=rules).replace("monitors: [web]", "monitors: []")


@pytest.fixture(scope="module", name="ctl")
def fixture_ctl():
    with gtmd(intent(), zones={"example.com.zone": ZONE}) as node:
        yield functools.partial(expect, node)


def test_an_assertion_keeps_switches_on_and_an_override_is_for_once(ctl):
    ctl("rule", "switch", "watch-us", "off")  # no worse than it was
    ctl("rule", "switch", "watch-eu", "on")
    assert "1 → 0 of 2 (watch-eu off, watch-us off), at least 1" in ctl("rule", "test", "switch/watch-eu", "off", code=5).out
    assert "turn another one on first" in ctl("rule", "switch", "watch-eu", "off", code=5).err
    ctl("override", "clear", "switch/watch-eu", "--yes", code=5)
    assert "1 of watch-eu, watch-us on" in ctl("rule", "list").out and "on, off" in ctl("rule", "list").out
    ctl("rule", "switch", "watch-eu", "off", "--override-rule", "watched", code=2)
    ctl("rule", "switch", "watch-eu", "off", "--override-rule", "watched", "--reason", "INC-1")
    ctl("rule", "switch", "watch-eu", "on")
    ctl("rule", "switch", "watch-eu", "off", code=5)
    ctl("rule", "switch", "watch-us", "on")
    ctl("rule", "switch", "watch-eu", "off")


def test_a_gate_of_several_and_regions_that_stay(ctl):
    ctl("rule", "switch", "web", "on")
    assert "1 of 3 switches are on (db off, net off), at least 2" in ctl("region", "drain", "us-east", "--yes", code=5).err
    ctl("rule", "switch", "net", "on")
    ctl("region", "drain", "us-east", "--yes")
    assert "1 → 0 of 2 (us-east out, eu-west out)" in ctl("region", "drain", "eu-west", "--yes", code=5).err
    ctl("rule", "switch", "net", "off")
    ctl("region", "undrain", "us-east")
    ctl("rule", "test", "region/us-east", "failed", "region/eu-west", "drain", code=2)


def against(tmp_path, rules, *args):
    path = tmp_path / "cluster.yaml"
    path.write_text(intent(rules))
    return run("rule", "test", "--file", str(path), *args)


@pytest.mark.parametrize("rules, args, blocked_by", [
    (RULES, ("region/eu-west", "drain"), ["teams"]),
    (RULES, (*OPEN, "region/eu-west", "drain"), []),
    (RULES, (*OPEN, "region/us-east", "failed", "endpoint/www/www-eu-west", "down"), ["stay", "one-at-a-time"]),
    (RULES, ("switch/watch-us", "on", "switch/watch-us", "off"), ["watched"]),
    (DEFAULTS, ("pool/www", "down"), ["never-empty", "one-at-a-time", "room"]),
    (DEFAULTS, ("region/us-east", "failed", "region/us-east", "drain"), []),
])
def test_against_a_file(tmp_path, rules, args, blocked_by):
    done = against(tmp_path, rules, *args, "-o", "json")
    assert (done.code, json.loads(done.out)["item"]["blocked_by"]) == (5 if blocked_by else 0, blocked_by)


@pytest.mark.parametrize("rules, args, code, said", [
    (RULES, ("region/eu-wets", "drain"), 2, "has no 'region/eu-wets'"),
    (RULES, ("region/eu-west", "failed"), 2, "the last pair"),
    (RULES, ("switch/web", "drain"), 2, "on and off"),
    (RULES, ("switch/web", "on", "pool/www"), 2, "pairs"),
    (RULES.replace("at_least: 2", "at_least: 4"), OPEN, 1, "at least 4 of 3"),
    (RULES.replace("[us-east, eu-west]", "[us-east, eu-wets]"), OPEN, 1, "eu-west"),
    (RULES.replace("[web, db, net]", "[web, web]"), OPEN, 1, "web"),
    (RULES.replace("at_least: 1, of", "of"), OPEN, 1, "needs 'at_least'"),
    (RULES.replace("kind: gate,", "kind: gate, switch: web,"), OPEN, 1, "with 'switch'"),
])
def test_what_is_wrong_is_said(tmp_path, rules, args, code, said):
    done = against(tmp_path, rules, *args)
    assert done.code == code and said in done.err, done.err
