# SPDX-License-Identifier: Apache-2.0
"""The limits that the README, the manual and gtm.yaml(5) state. A cluster runs a configuration that is at a limit, with the longest
names. One more is refused by validate and by apply, in the same words."""
import dataclasses
import datetime
import json
import re
from collections.abc import Callable
from typing import Any

import pytest

from cluster_harness import REGIONS, gtm_cluster
from harness import ZONE, address, settle, wait_for
from lengths import long

Config = dict[str, Any]  # sections of cluster.yaml; "files" maps the names of further files to their texts
PATIENCE_S = 300
HOME = [{"name": region} for region in REGIONS[:2]]


def name(number):
    return f"n{number:062}"


def endpoint(number, region=REGIONS[0], both=False):
    return {"name": name(number), "region": region, "addresses": [f"127.9.{number >> 8}.{number & 255}", *[f"2001:db8::{number:x}"] * both]}


def pools(count):
    return {"pools": [{"name": name(i), "endpoints": [endpoint(0)]} for i in range(count)]}


def regions(count):
    every = HOME + [{"name": name(i)} for i in range(count - len(HOME))]
    return {"regions": every, "health": {"vantages": list(REGIONS[:2])},
            "pools": [{"name": name(0), "endpoints": [endpoint(i, r["name"]) for i, r in enumerate(every)]}]}


def monitors(count):
    """They wait for heartbeats, so they send nothing. None comes, and every check fails."""
    return {"monitors": [{"name": name(i), "kind": "push", "token": {"file": "FOLDER/token"}, "interval": "5s"} for i in range(count)]}


def pool(endpoints, watched_by=16):
    return {**monitors(watched_by), "pools": [{"name": name(0), "monitors": [name(i) for i in range(watched_by)],
                                               "endpoints": [endpoint(i, both=True) for i in range(endpoints)]}]}


def checks(count):
    sizes = [1000] * (count // 1000) + [1] * (count % 1000)
    return {**monitors(1), "pools": [{"name": name(p), "monitors": [name(0)], "endpoints": [endpoint(i) for i in range(size)]}
                                     for p, size in enumerate(sizes)]}


def steered(policies, names):
    return {**pools(1), "policies": policies, "files": {"a.zone": ZONE},
            "zones": [{"name": "a.test", "file": "a.zone", "names": [{"name": name(i), "policy": name(0)} for i in range(names)]}]}


def plain_policies(count, first=0):
    return [{"name": name(first + i), "pool": name(0), "steer": "weighted"} for i in range(count)]


def places(count):
    """A policy above so many that go by the client's place."""
    above = {"name": name(0), "steer": "weighted", "to": [{"policy": name(i + 1)} for i in range(count)]}
    geo = {"steer": "geo", "default": [REGIONS[0]], "routes": [{"match": {"networks": ["10.0.0.0/16"]}, "regions": [REGIONS[0]]}]}
    return steered([above] + [policy | geo for policy in plain_policies(count, 1)], 1)


def zones(count, includes=0):
    files = {f"zones/{name(i)}.zone": f"{ZONE}own TXT {i}\n" + f"$INCLUDE {i}.part\n" * (i < includes) for i in range(count)}
    return {"zones": [{"name": f"{name(i)}.test", "file": f"zones/{name(i)}.zone"} for i in range(count)],
            "files": files | {f"zones/{i}.part": f"part TXT {i}\n" for i in range(includes)}}


def file_name(length):
    return {"zones": [{"name": "a.test", "file": "d/" + "z" * (length - 2)}], "files": {"d/" + "z" * (length - 2): ZONE}}


def groups(count, members=2):
    """No agent runs them, so nothing connects to the members."""
    def member(g, m):
        return {"name": name(m), "region": REGIONS[m % 2], "addresses": [f"127.{10 + m}.{g >> 8}.{g & 255}"]}
    return {"groups": [{"name": name(g), "driver": "postgresql", "mode": "asynchronous", "members": [member(g, m) for m in range(members)]}
                       for g in range(count)]}


def fleets(count, sites):
    every = HOME + [{"name": name(i)} for i in range(sites // count)]
    spread = [sites // count + (i < sites % count) for i in range(count)]
    return {"regions": every, "health": {"vantages": list(REGIONS[:2])}, "fleets": [{"name": name(i), "pool": name(i)} for i in range(count)],
            "pools": [{"name": name(i), "endpoints": [endpoint(e, every[e]["name"]) for e in range(n)]} for i, n in enumerate(spread)]}


def plans(count, steps=1, args=0):
    step = {"exec": {"program": "none", "args": ["a" * 1000] * args}} if args else {"shift": {"from": REGIONS[0], "steps": [100]}}
    return {**pools(1), "plans": [{"name": name(p), "steps": [{"name": name(s), **step} for s in range(steps)]} for p in range(count)]}


def drills(count):
    """No two may run at once. None is due in this month or the next."""
    months = [(datetime.date.today().month + 2 + i // 672) % 12 + 1 for i in range(count)]
    return {**plans(1), "drills": [{"name": name(i), "plan": name(0), "schedule": f"0 {i % 24} {i // 24 % 28 + 1} {months[i]} *", "duration": "1m"}
                                   for i in range(count)]}


def alerts(count, receivers):
    return {"alerts": [{"match": {"name": ["NodeTooOld"]}, "to": [{"webhook": f"http://{address(20)}:1/{i % receivers}"}]} for i in range(count)]}


def each(section, **keys):
    return lambda count: {section: [{"name": name(i), **keys} for i in range(count)]}


def stored(prefix, count):
    return lambda world: len(world.etcd.keys(prefix)) >= count


def all_are_down(world):
    """By the verdict in etcd, which needs every node's results."""
    verdict = json.loads(world.etcd.get("verdict/" + name(0)) or "{}")
    return [family["h"] for e in verdict.get("e", {}).values() for family in e.values()] == ["down"] * 2000


def answers(query):
    return lambda world: all(node.answers(query) for node in world.nodes)


@dataclasses.dataclass
class Limit:
    most: int
    build: Callable[[int], Config]
    works: Callable[[Any], bool] = lambda world: True
    words: str = ""  # of the refusal, if it does not give the limit
    cheap: bool = False  # the refusal is in the short run


LIMITS = {
    "regions": Limit(500, regions, stored("verdict/", 1), cheap=True),
    "monitors": Limit(10000, monitors),
    "pools": Limit(20000, pools, stored("verdict/", 20000)),
    "endpoints": Limit(1000, pool, all_are_down, cheap=True),
    "checks": Limit(100000, checks, stored("obs/", 200)),
    "policies": Limit(20000, lambda n: steered(plain_policies(n), 1), answers(name(0) + ".a.test")),
    "policies-by-place": Limit(16, places, answers(name(0) + ".a.test"), cheap=True),
    "names": Limit(200000, lambda n: steered(plain_policies(1), n), answers(name(199999) + ".a.test")),
    "zones": Limit(10000, zones, answers(f"plain.{name(9999)}.test")),
    "files": Limit(20000, lambda n: zones(10000, n - 10001), answers(f"plain.{name(9999)}.test")),
    "file-name": Limit(255, file_name, answers("plain.a.test"), cheap=True),
    "groups": Limit(1000, groups, stored("group/", 1000)),
    "members": Limit(32, lambda n: groups(1, n), stored("group/", 1), cheap=True),
    "fleets": Limit(1000, lambda n: fleets(n, n)),
    "fleet-sites": Limit(5000, lambda n: fleets(11, n), cheap=True),
    "rules": Limit(1000, each("rules", kind="answers_left", min=1), cheap=True),
    "plans": Limit(1000, plans, cheap=True),
    "plan-steps": Limit(200, lambda n: plans(1, n), cheap=True),
    "plan-bytes": Limit(4, lambda n: plans(1, n, args=62), words="at most 256000", cheap=True),
    "drills": Limit(1000, drills, cheap=True),
    "signals": Limit(1000, each("signals"), cheap=True),
    "calendars": Limit(1000, each("calendars", forbid=[{"weekly": "FRI 16:00-24:00"}]), cheap=True),
    "alerts": Limit(1000, lambda n: alerts(n, 256), cheap=True),
    "receivers": Limit(256, lambda n: alerts(n, n), cheap=True),
}


def write(folder, config):
    config = {"regions": HOME, **config}
    for path, text in config.pop("files", {}).items():
        (folder / path).parent.mkdir(exist_ok=True)
        (folder / path).write_text(text, encoding="latin-1")
    (folder / "token").write_text("secret\n")
    (folder / "cluster.yaml").write_text(json.dumps(config).replace("}, {", "},\n {").replace("FOLDER", str(folder)))
    return str(folder / "cluster.yaml")


@pytest.fixture(scope="class", name="node")
def fixture_node():
    with gtm_cluster(nodes=1, regions=REGIONS[:1], apply=False) as world:
        yield world.nodes[0]


def refused_alike(node, path, words):
    for command in ("validate", path), ("apply", "-f", path, "--yes"):
        ran = node.ctl(*command)
        assert ran.code == 1 and re.search(rf"\b{words}\b", " ".join(ran.err.split())), (command, ran.err[-1000:])
    assert node.get("/intent").item["current_rev"] == 0


class TestRefusals:
    """They share a node, which ends before the clusters below take its address."""

    @pytest.mark.parametrize("what", [what if limit.cheap else pytest.param(what, marks=long) for what, limit in LIMITS.items()])
    def test_one_more_is_refused(self, node, tmp_path, what):
        limit = LIMITS[what]
        refused_alike(node, write(tmp_path, limit.build(limit.most + 1)), limit.words or limit.most)

    @pytest.mark.parametrize("path, text, words", [("../a.zone", ZONE, "below the folder"), ("a.zone", ZONE + "; \xe4\n", "not UTF-8"),
                                                   ("a.zone", ZONE + "$INCLUDE ../a.part\n", "below the folder")], ids=["file", "latin-1", "include"])
    def test_what_only_a_standalone_node_reads_is_refused(self, node, tmp_path, path, text, words):
        folder = tmp_path / "below"
        folder.mkdir()
        config = write(folder, {"zones": [{"name": "a.test", "file": path}], "files": {path: text, "../a.part": "part TXT a\n"}})
        refused_alike(node, config, words)
        assert node.ctl("validate", config, "--standalone").code == 0
        (folder / "node.yaml").write_text("node: {name: a, region: us-east}\ncluster_file: cluster.yaml\n")
        assert node.ctl("validate", config).code == 0

    @pytest.mark.parametrize("what", ["policies-by-place", "file-name"])
    def test_the_api_validates_alike(self, node, tmp_path, what):
        write(tmp_path, LIMITS[what].build(LIMITS[what].most + 1))
        item = node.post("/config/validate", (tmp_path / "cluster.yaml").read_text(), headers={"Content-Type": "application/yaml"}).item
        assert not item["valid"] and item["errors"] == 1, item


@long
@pytest.mark.parametrize("what", LIMITS)
def test_a_cluster_runs_at_the_limit(tmp_path, what):
    limit = LIMITS[what]
    path = write(tmp_path, limit.build(limit.most))
    with gtm_cluster(nodes=1, regions=REGIONS[:2], apply=False) as world:
        for command in ("validate", path), ("apply", "-f", path, "--yes", "--no-wait"):
            ran = world.nodes[0].ctl(*command, timeout_s=PATIENCE_S)
            assert ran.code == 0, ran.err[-1000:]
        settle(world.nodes, lambda n: n.status()["cluster"]["intent"], 1, PATIENCE_S)
        wait_for(lambda: limit.works(world), "it works", deadline_s=PATIENCE_S, every_s=1)
        for node in world.nodes:
            assert not [line for line in node.log_text().splitlines() if re.search("cannot be (written|told)|too large|limit ", line)][:3]
