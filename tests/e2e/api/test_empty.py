# SPDX-License-Identifier: Apache-2.0
"""Empty never means all. Every route of openapi.yaml that changes something, and every command of gtmctl that does, is given each
of its selections empty, as an unset variable of a shell leaves it: it is refused, and the world stays as it was."""
import json
import re
from concurrent.futures import ThreadPoolExecutor

import pytest

from api_requests import NAMES, USUAL
from cluster_harness import Cluster, Etcd
from drill_list import DRILLS
from gtmctl import all_commands
from harness import address, cluster, wait_for
from openapi import COMPONENTS, OPENAPI
from receivers import Hooks

# What selects nothing, so that it may be empty: words for people, lists that say "none", a secret that is only wrong then.
FREE_MEMBERS = {"reason", "text", "owner", "due", "repeat", "override_rules", "with", "link"}
FREE_OPTIONS = {"--reason", "--text", "--owner", "--due", "--repeat", "--override-rule"}
FREE_ARGUMENTS = {"TEXT", "VALUE"}
# Of a command that is complete; other arguments are called x.
WORDS = {"POOL": "www", "ENDPOINT": "www-us-east", "MONITOR": "web", "REGION": "us-east", "NODE": "us-east-1", "FLEET": "www", "GROUP": "orders",
         "MEMBER": "pg-eu", "ALERT": "PoolDown", "SUBJECT": "pool/www", "NAME": "queue", "VALUE": "1", "DRILL": "look", "PLAN": "leave",
         "ZONE": "example.com", "POLICY": "near", "KIND": "policies", "SWITCH": "freeze", "OVERRIDE": "region/us-east"}
BESIDES = {"alert silence": ["--for", "1h"], "fleet scale": ["--min", "5", "--for", "1h"]}
STEADY = ("override/", "intent/", "head/audit", "operation/", "signal/", "resume/", "notice/said/")


def intent(url):
    members = ", ".join(f'{{name: pg-{r[:2]}, region: {r}, addresses: [{address(31 + i)}], dsn: "host={address(31 + i)} port=15432"}}'
                        for i, r in enumerate(("us-east", "eu-west", "ap-south")))
    return cluster(extra=DRILLS + f"""
groups: [{{name: orders, driver: postgresql, mode: synchronous, failover: {{mode: manual}}, members: [{members}]}}]
rules: [{{name: freeze, kind: gate, switch: freeze, allow: "off"}}]
signals: [{{name: queue}}]
fleets: [{{name: www, pool: www}}]
plans: [{{name: leave, steps: [{{name: tell, approve: {{}}}}]}}]
alerts: [{{match: {{name: Never}}, to: [{{webhook: "{url}"}}]}}]
""").replace("interval: 200ms", "interval: 5s, timeout: 4s")


@pytest.fixture(scope="module", name="world")
def fixture_world():
    with Hooks(address(41)) as receiver, Etcd(1) as etcd, Cluster(nodes=1, regions=("us-east",), etcd=etcd) as world:
        world.apply(intent(receiver.url))
        world.wait_leader()
        wait_for(lambda: world.nodes[0].get("/groups/orders").status == 200, "the group is known")
        ran = world.nodes[0].ctl("plan", "run", "leave", "--yes", "--no-wait")
        assert ran.code in (0, 7), ran.out + ran.err
        wait_for(lambda: world.nodes[0].post("/plan-runs/leave/approve?dryRun=true", {}).status < 300, "it waits for a person")
        yield world


@pytest.fixture(name="node")
def fixture_node(world):
    def state():
        return [{key: world.etcd.get(key) for key in world.etcd.keys(prefix)} for prefix in STEADY]

    before = state()
    assert before[STEADY.index("head/audit")]
    yield world.nodes[0]
    assert state() == before


def resolved(part):
    return COMPONENTS[part["$ref"].split("/")[2]][part["$ref"].split("/")[3]] if "$ref" in part else part


def empty_requests(method, path, operation, shared, names):
    """(path, body, the name that the refusal must have)"""
    def filled(**other):
        return re.sub(r"{(.*?)}", lambda m: {**names, **other}[m.group(1)], path)

    usual = USUAL.get(f"{method} {path}")
    for name in names:
        if "{" + name + "}" in path:
            yield filled(**{name: ""}), usual, ""
    for parameter in map(resolved, shared + operation.get("parameters", [])):
        if parameter["in"] == "query" and parameter["name"] not in FREE_MEMBERS:
            yield f"{filled()}?{parameter['name']}=", usual, parameter["name"]
    schema = resolved(resolved(operation.get("requestBody", {})).get("content", {}).get("application/json", {}).get("schema", {}))
    if schema:
        yield filled(), [], ""
    if schema.get("required"):
        yield filled(), {}, ""
    for member in sorted(set(schema.get("properties", {})) - FREE_MEMBERS):
        target = filled(verb="adopt" if member == "keep" else "restore")
        for empty in ("", [], {}):
            yield target, {**usual, member: empty}, member
        if "string" in resolved(schema["properties"][member]).get("type", ""):
            yield target, {**usual, member: [""]}, ""  # what cannot be read does not pass for left out either


def test_no_route_takes_an_empty_selection(node):
    taken, count = [], 0
    here = {"node": node.name, "operation": node.get("/operations").items[0]["id"]}
    for path, entry in OPENAPI["paths"].items():
        names = {**NAMES, **here, **({"group": "new"} if path.endswith("/trial") else {})}
        for method in {"put", "post", "delete"} & set(entry):
            for target, body, name in empty_requests(method.upper(), path, entry[method], entry.get("parameters", []), names):
                reply = node.request(method.upper(), target, body)
                count += 1
                if reply.status == 409 and "{operation}" in path:
                    continue  # this one is of a plan, which takes no such word at all
                if reply.status == 403 and path.startswith("/peer/"):
                    continue  # for nodes only
                if reply.status not in ((400,) if name else (400, 404, 405)) or name not in reply.json["detail"]:
                    taken.append(f"{method} {target} {json.dumps(body)[-80:]}: {reply.status} {reply.body[:150]}")
    assert not taken, "\n".join(taken)
    assert count > 300


def test_what_selects_nothing_may_be_empty(node):
    """A client that sends one body to save, restore and adopt; one that always names the rules to override."""
    assert node.post("/snapshots/adopt?dryRun=true", {"path": "", "reason": ""}).status == 200
    assert node.put("/pools/www/admin?dryRun=true", {"state": "up", "reason": "", "override_rules": []}).status == 200


def empty_lines(node, words):
    """Command lines of which one argument, one part of it, or the value of one option is empty."""
    text = node.ctl("help", *words).out
    options = dict(re.findall(r"^ +(?:-\w, )?(--[a-z-]+)(?: (\S+))?(?:  |$)", text, re.M))
    if "--dry-run" not in options:
        return
    shapes = re.sub(r"[][….]|\|\w+", "", text.splitlines()[0]).split()[1 + len(words):]
    whole = [re.sub(r"[A-Z]+", lambda m: WORDS.get(m.group(0), "x"), shape) for shape in shapes]
    rest = ["--yes"] * ("--yes" in options) + BESIDES.get(" ".join(words), [])
    for i, shape in enumerate(shapes):
        if shape not in FREE_ARGUMENTS:
            yield [*words, *whole[:i], "", *whole[i + 1:], *rest]
        if "/" in shape:
            yield [*words, *whole[:i], whole[i].rpartition("/")[0] + "/", *whole[i + 1:], *rest]
    for option, value in options.items():
        if value and option not in FREE_OPTIONS and not value.startswith("["):
            yield [*words, *(w for w in whole if "=" not in w), *rest, option, ""]


def test_no_command_takes_an_empty_selection(node):
    with ThreadPoolExecutor(4) as pool:
        lines = [line for some in pool.map(lambda command: list(empty_lines(node, list(command))), all_commands()) for line in some]
        ran = list(pool.map(lambda line: node.ctl(*line), lines))
    taken = [f"{line}: {done.code} {(done.err + done.out)[:150]!r}" for line, done in zip(lines, ran) if done.code != 2]
    assert not taken, "\n".join(taken)
    assert ["fleet", "scale", "www", "--yes", "--min", "5", "--for", "1h", "--region", ""] in lines and len(lines) > 150
