# SPDX-License-Identifier: Apache-2.0
"""The rules and dashboards of deploy/, and what their queries name."""
import json
import re

import yaml

from harness import ROOT

PROMETHEUS, GRAFANA = ROOT / "deploy" / "prometheus", ROOT / "deploy" / "grafana"
RULE_FILE = PROMETHEUS / "gtm.rules.yaml"
RULES = [rule for group in yaml.safe_load(RULE_FILE.read_text())["groups"] for rule in group["rules"]]
ALERTS = {rule["alert"]: rule for rule in RULES if "alert" in rule}
BOARDS = {path.stem: json.loads(path.read_text()) for path in sorted((GRAFANA / "dashboards").glob("*.json"))}
INSTALLED = "file:///usr/share/doc/gtmd/docs"

SELECTOR = re.compile(r'(?<![\w:"])((?:gtm|process)_\w+)(?:\{((?:[^"}]|"[^"]*")*)\})?')
MATCHER = re.compile(r'(\w+)(=~|!~|!=|=)"([^"]*)"')
STRING = re.compile(r'"[^"]*"')


def targets():
    """(where, query, legend) of every panel."""
    return [(f"{uid}: {panel['title']}: {target['legendFormat']}", target["expr"], target["legendFormat"])
            for uid, board in BOARDS.items() for panel in board["panels"] for target in panel.get("targets", ())]


def variables():
    """(where, selector, label) of every variable that asks Prometheus."""
    return [(f"{uid}: ${v['name']}", *re.fullmatch(r"label_values\((.*), (\w+)\)", v["query"]).groups())
            for uid, board in BOARDS.items() for v in board["templating"]["list"] if v["type"] == "query"]


def filled(query, **values):
    """As Grafana sends it."""
    values = {"job": "gtm", "region": ".*", "nodes": ".*", "node": "us-east-1", "__rate_interval": "1m", **values}
    return re.sub(r"\$([a-z_]+)", lambda m: values[m[1]], query)


def queries():
    """(where, query, labels that are read from its result)"""
    found = [(where, query, re.findall(r"\{\{(\w+)\}\}", legend)) for where, query, legend in targets()]
    found += [(where, selector, [label]) for where, selector, label in variables()]
    return found + [(rule.get("alert") or rule["record"], rule["expr"], []) for rule in RULES]


def grouped_by(query):
    return re.findall(r"\w+", " ".join(re.findall(r"\b(?:by|on|group_left) \(([^)]*)\)", STRING.sub("", query))))


def labels_read():
    """Those of gtm that a rule or a panel depends on."""
    found = set()
    for _, query, read in queries():
        found |= {*read, *grouped_by(query), *(label for _, matchers in SELECTOR.findall(query) for label, _, _ in MATCHER.findall(matchers))}
    return found - {"job", "instance", "le", "says"}


def labels_of(lines):
    """Of series as gtmd writes them: metric → label → values."""
    known = {}
    for line in lines:
        labels = known.setdefault(re.match(r"\w+", line)[0], {})
        for label, _, value in MATCHER.findall(line):
            labels.setdefault(label, set()).add(value)
    return known


def of_the_sidecar():
    """Its metrics as its manual has them, like labels_of."""
    found = re.findall(r"^\.It Li (gtm_external_dns_\w+)(?:\{(.*)\})?$", (ROOT / "deploy" / "man" / "gtmctl.1").read_text(), re.M)
    return {metric: dict.fromkeys(re.findall(r"\w+", labels)) for metric, labels in found}


def unknown(query, read, known):
    """What the query names that is not in `known`; of a label whose values are None, any value will do."""
    found, there = [], {"job", "instance", *re.findall(r', "(\w+)", "[^"]*", "\w*", "[^"]*"\)', query)}
    if "gtm:" in query:
        there |= {*known["gtm_node_info"], *known["gtm_problem_info"]}
    for metric, matchers in SELECTOR.findall(query):
        if metric not in known:
            found.append(f"no metric {metric}")
            continue
        there |= known[metric].keys()
        for label, how, value in MATCHER.findall(matchers):
            if label != "job" and label not in known[metric]:
                found.append(f"{metric} has no label {label}")
            elif label not in ("job", "name") and "~" not in how and value and "$" not in value and value not in (known[metric][label] or [value]):
                found.append(f"{metric} has no {label} {value}")
    return found + [f"no label {label}" for label in (*grouped_by(query), *read) if label not in there]
