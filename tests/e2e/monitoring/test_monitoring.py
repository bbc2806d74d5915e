# SPDX-License-Identifier: Apache-2.0
"""deploy/prometheus and deploy/grafana, without a running Prometheus; test_monitoring_live.py has one."""
import json
import re
import subprocess
import sys

import pytest

from harness import ROOT, ZONE, address, cluster, gtmd, wait_for, webs
from lengths import LONG, long
from monitoring import (ALERTS, BOARDS, GRAFANA, INSTALLED, PROMETHEUS, RULE_FILE, RULES, filled, labels_of, labels_read, of_the_sidecar, queries,
                        targets, unknown)
from monitoring_cases import ALWAYS, CASES, EU, US, Alert, elsewhere, of, problem, twice, world

DOCS = ROOT / "deploy" / "docs"
DEAD_MAN = Alert("GTMDeadMan", {})


def run(*argv):
    done = subprocess.run(list(map(str, argv)), text=True, capture_output=True, timeout=200, check=False)
    assert done.returncode == 0, done.stdout + done.stderr
    return done.stdout


def promtool_test(folder, tests, rules=(RULE_FILE,), step_min=1):
    (folder / "test.json").write_text(json.dumps({"rule_files": list(map(str, rules)), "evaluation_interval": f"{step_min}m", "tests": tests}))
    run("promtool", "test", "rules", folder / "test.json")


def seen(series, step_min=1):
    return {"interval": f"{step_min}m", "input_series": [{"series": name, "values": values} for name, values in series.items()]}


def expected(alert, base=INSTALLED):
    """Its annotations, made without Prometheus' templates."""
    rule, labels = ALERTS[alert.name], alert.labels
    if alert.name.startswith("GTMProblem"):
        about = labels["name"] + (f" of {labels['subject']}" if "subject" in labels else "")
        texts = {"summary": alert.says, "runbook_url": f"{base}/problems.md#{labels['name'].lower()}",
                 "description": f'{about}, reported by {alert.who}. "gtmctl problems" on any node has the detail and the next step.'}
    else:
        texts = {"runbook_url": f"{base}/monitoring.md#{alert.name.lower()}"}
        for key in ("summary", "description"):
            text = re.sub(r"\{\{- range.*\{\{ end \}\}", alert.who, rule["annotations"][key])
            texts[key] = re.sub(r"\{\{.*?\}\}", alert.says, re.sub(r"\{\{ \$labels\.(\w+) \}\}", lambda m: labels.get(m[1], ""), text))
    return {"exp_labels": {**labels, **rule["labels"]}, "exp_annotations": texts}


def as_test(case):
    alerts = [*case.alerts, DEAD_MAN]
    return {"name": case.what, **seen(case.series, case.step_min), "alert_rule_test": [
        {"eval_time": f"{case.minute}m", "alertname": name, "exp_alerts": [expected(a) for a in alerts if a.name == name]} for name in ALERTS]}


def test_examples_are_valid_and_route():
    assert "SUCCESS: %d rules found" % len(RULES) in run("promtool", "check", "config", "--lint-fatal", PROMETHEUS / "prometheus.yaml")
    for receiver, *labels in (("dead-man", "alertname=GTMDeadMan", "severity=none"), ("pager", "alertname=GTMDown", "severity=critical"),
                              ("tickets", "alertname=GTMNodeDown", "severity=warning")):
        assert run("amtool", "config", "routes", "test", f"--config.file={PROMETHEUS}/alertmanager.yaml", *labels).strip() == receiver


@pytest.mark.parametrize("step_min", [1, pytest.param(4, marks=long)])
def test_alerts_fire_and_do_not(tmp_path, step_min):
    """The short run has the first case of each alert; in every case all others must be quiet."""
    first = {alert.name: case for case in reversed(CASES) for alert in case.alerts}
    assert first.keys() == ALERTS.keys() - {DEAD_MAN.name}
    cases = CASES if LONG else [case for case in CASES if case.short or case in first.values()]
    promtool_test(tmp_path, [as_test(case) for case in cases if case.step_min == step_min], step_min=step_min)


def test_links_have_their_sections():
    """Those of problems end in the problem's name; lint/docs sees to it that each name is a heading."""
    sections = re.findall(r"^### (\w+)$", (DOCS / "monitoring.md").read_text(), re.M)
    assert sections == [name for name in ALERTS if not name.startswith("GTMProblem")]
    problems = re.findall(r"^#+ (.*)$", (DOCS / "problems.md").read_text().lower(), re.M)
    names = re.findall(r'^    \{"(\w+)",', (ROOT / "gtm" / "model" / "problem_kinds.c").read_text(), re.M)
    named = re.findall(r'\bname="(\w+)"', RULE_FILE.read_text())
    assert names and named and [name for name in names + named if problems.count(name.lower()) != 1] == []


def test_the_base_of_links_is_set_as_the_manual_says(tmp_path):
    own = re.search(r"```text\n(groups:.*?)```", (DOCS / "monitoring.md").read_text(), re.S)[1]
    (tmp_path / "own.yaml").write_text(own)
    alert = Alert("GTMProblemCritical", {"job": "gtm", "name": "PoolDown", "subject": "pool/www"}, "us-1", "pool/www ails")
    promtool_test(tmp_path, [{**seen(world() | problem("PoolDown", "critical", "pool/www", nodes=["us-1"])), "alert_rule_test": [
        {"eval_time": "3m", "alertname": a.name, "exp_alerts": [expected(a, re.search(r'url: "(.*?)"', own)[1])]} for a in (alert, DEAD_MAN)]}],
        [RULE_FILE, tmp_path / "own.yaml"])


# --- dashboards

def test_dashboards_are_current(tmp_path):
    run(sys.executable, "-B", GRAFANA / "make_dashboards.py", tmp_path)
    assert len(BOARDS) == 5
    assert {path.stem: json.loads(path.read_text()) for path in tmp_path.iterdir()} == BOARDS, "run deploy/grafana/make_dashboards.py"


def test_counters_are_rates_and_variables_exist():
    for where, query, _ in targets():
        assert not re.search(r"(?<!rate\()\b\w+_(total|bucket)\b", query), where
    for uid, board in BOARDS.items():
        text = json.dumps(board)
        assert set(re.findall(r"\$\{?([a-z]+)", text)) == {v["name"] for v in board["templating"]["list"]}, uid
        assert set(re.findall(r"/d/([\w-]+)", text)) <= BOARDS.keys()


def test_every_label_that_is_read_is_missed_when_renamed():
    banner = next(query for _, query, legend in targets() if legend == "{{says}}")
    for query in (ALERTS["GTMLabelsRenamed"]["expr"], banner):
        assert set(re.findall(r"exported_(\w+)", query)) == labels_read()


def test_what_panels_show(tmp_path):
    def shows(where, series, *samples):
        query = next(query for at, query, _ in targets() if at.startswith(where))
        return {"name": where, **seen(world(built=False) | series), "promql_expr_test": [
            {"expr": filled(query, __rate_interval="5m", node="us-1"), "eval_time": "10m",
             "exp_samples": [{"labels": k, "value": v} for k, v in samples]}]}

    def banner(series, says, value, more=""):
        return shows("gtm-node: : {{says}}", series, (f'{{says="{says}"{more}}}', value))

    def primary(nodes, member):
        return {k: v for m in "ab" for k, v in of("gtm_group_member_active", f"{int(m == member)}x60", nodes, group="g", member=m).items()}
    version = re.search(r"gtm (\S+)\.$", BOARDS["gtm-node"]["description"])[1]
    hidden = "Labels of the targets hide those of gtm: set honor_labels in Prometheus"
    fits = of("gtm_build_info", ALWAYS, version=f"{version}.7")
    promtool_test(tmp_path, [
        banner(fits, f"These dashboards fit the nodes: gtm {version}", 0),
        banner(of("gtm_build_info", ALWAYS, EU, version=f"{version}0.0"),
               f"Made for gtm {version}, but nodes run {version}0.0: import the dashboards of that version", 2, f',version="{version}0.0"'),
        banner(fits | of("gtm_region_state", ALWAYS, EU, exported_region="us"), hidden, 2),
        banner(fits | of("gtm_group_voters", ALWAYS, EU, group="production", exported_group="orders"), hidden, 2),
        banner({}, "No gtmd is scraped in this job of this data source", 1),
        shows("gtm-traffic: Queries:", of("gtm_dns_requests_total", "0+60x60", proto="udp"), ("{}", 4)),
        *(shows(where, copies(world() | problem("PoolDown", "critical", "pool/www") | of("gtm_ready", ALWAYS) | of("gtm_etcd_up", "0x60")
                              | of("gtm_dns_requests_total", "0+30x60", proto="udp")
                              | of("gtm_dns_requests_total", "0+30x60", proto="tcp")), sample)
          for copies in (twice, lambda series: series | elsewhere(series))
          for where, sample in (("gtm-traffic: Queries:", ("{}", 4)), ("gtm-node: Serves", ("{}", 1)), ("gtm-health: Nodes without etcd", ("{}", 4)),
                                ("gtm-health: Problems", ('{name="PoolDown",severity="critical",subject="pool/www",title="pool/www ails"}', 4)))),
        shows("gtm-capacity: Monthly cost,", of("gtm_fleet_cost_per_month", "5x60", fleet="a") | of("gtm_fleet_cost_per_month", "7x60", fleet="b"),
              ("{}", 12)),
        shows("gtm-health: Pools", of("gtm_pool_state", ALWAYS, US, pool="p", state="up") | of("gtm_pool_state", "0x60", US, pool="p", state="down")
              | of("gtm_pool_state", ALWAYS, EU, pool="p", state="degraded"), ('{pool="p"}', 3)),
        shows("gtm-databases: Primary", primary(US, "a") | primary(EU, "b") | of("gtm_etcd_up", ALWAYS, US) | of("gtm_etcd_up", "0x60", EU),
              ('{group="g",member="a"}', 1)),
        shows("gtm-databases: Primary", primary(US, "a") | of("gtm_etcd_up", "0x60"), ('{group="g",member="a"}', 1))], rules=[])


# --- what gtmd exposes

@pytest.fixture(scope="module", name="node")
def fixture_node():
    """Of 25 more pools nothing serves, and neither does eu-west."""
    pools = "".join(f"  - {{name: p{i}, monitors: [web], endpoints: [{{name: e{i}, region: eu-west, addresses: [{address(12)}]}}]}}\n"
                    for i in range(25))
    intent = cluster().replace("policies:", pools + "policies:").replace("interval: 200ms", "interval: 1s, timeout: 1s")
    with webs(address(11), address(13)), gtmd(intent, zones={"example.com.zone": ZONE}) as node:
        wait_for(lambda: any('because_of="RegionDown"' in name for name in node.metrics()), "eu-west is out", every_s=0.1)
        yield node


def test_problems_have_series(node):
    wait_for(lambda: node.metrics().get('gtm_problem{name="PoolDown",severity="critical"}') == 25, "all pools are down", every_s=0.1)
    samples = node.metrics()
    assert samples['gtm_node_info{node_name="test-1",node_region="us-east"}'] == 1 and samples["gtm_node_drained"] == 0
    assert 'gtm_problem_info{name="RegionDown",severity="critical",subject="region/eu-west",title="eu-west is out",because_of=""}' in samples
    assert any(re.match(r'gtm_problem_info\{name="PoolDegraded".*"pool/www".*because_of="RegionDown"', name) for name in samples)
    assert sum(name.startswith('gtm_problem_info{name="PoolDown"') for name in samples) == 20


def test_queries_name_what_exists(node):
    """What a node alone does not expose is taken from the manual here, and from real nodes in the long run."""
    known = labels_of(node.metrics()) | of_the_sidecar()
    assert BOARDS["gtm-node"]["description"] == "Made for gtm %s." % min(known["gtm_build_info"]["version"]).rpartition(".")[0]
    for metric, text in re.findall(r"^\.It Li (gtm_\w+)\n((?:[^.].*\n)*)", (ROOT / "deploy" / "man" / "gtmd.8").read_text(), re.M):
        known.setdefault(metric, dict.fromkeys(re.findall(r"\w+", "".join(re.findall(r"^By ([\w, ]+)\.$", text, re.M)))))
    assert [f"{where}: {what}" for where, query, read in queries() for what in unknown(query, read, known)] == []
    assert unknown('sum by (a) (gtm_ready{b="1"} + gtm_b + gtm_problems{severity="c"})', ["d"], known) == [
        "gtm_ready has no label b", "no metric gtm_b", "gtm_problems has no severity c", "no label a", "no label d"]
