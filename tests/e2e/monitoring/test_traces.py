# SPDX-License-Identifier: Apache-2.0
"""Operations as traces, and their lines in the log."""
import contextlib
import datetime
import json
import signal
import ssl

import certs
import drill_world
from cluster_harness import Etcd, gtm_cluster
from group_harness import MANUAL, gtm_group
from harness import ZONE, Gtmd, address, cluster, gtmd, wait_for
from lengths import long
from openapi import check
from otlp import Collector, trace_of
from plan_world import Hooks, ctl, hook, problem, wait_op

ZONES = {"example.com.zone": ZONE}
PLANS = f"""plans:
  - name: two
    parameters: [word]
    steps:
      - {{name: first, {hook("a", "$word")}}}
      - {{name: blabs, exec: {{program: blab, args: [--key=CANARY-argument, $word]}}, class: safe, after: first, timeout: 5s}}
"""


def shift(node, steps="100"):
    ctl(node, f"traffic shift --from us-east --steps {steps} --pause 1s --yes --reason INC-1")
    return node.get("/operations").items[0]


def undo(node):
    ctl(node, "traffic undo us-east --yes")


def lines_of(text, operation):
    return [line for line in map(json.loads, (x for x in text.splitlines() if x.startswith("{"))) if line.get("operation") == operation]


def milliseconds(text):
    return round(datetime.datetime.fromisoformat(text.replace("Z", "+00:00")).timestamp() * 1000)


def test_a_run_is_one_trace_without_secrets():
    with Hooks() as hooks, Collector() as collector, gtmd(cluster(extra=PLANS), zones=ZONES, node=hooks.node) as node:
        (hooks.dir / "blab").write_text('#!/bin/sh\necho "refused ${1#*=} and $2 at postgres://u:CANARY-url@db/x" >&2\nexit 3\n')
        (hooks.dir / "blab").chmod(0o755)
        reason = "INC-1,CANARY-argument,CANARY-parameter,postgres://u:CANARY-url@db/x"
        op = ctl(node, f"plan run two word=CANARY-parameter --yes --no-wait --reason {reason} -o json")
        wait_op(node, op, lambda o: "refused" in json.dumps(o), "the hook has failed")
        node.post(f"/operations/{op['id']}/abort", {})
        op = wait_op(node, op, lambda o: o["ended"], "it has ended")
        assert op["trace_id"] is None and all("trace_id" not in line for line in lines_of(node.log_text(), op["id"]))
        assert not collector.requests and not [name for name in node.metrics() if name.startswith("gtm_trace")]

        node.write("token", "CANARY-token\n")
        node.write("headers", "X-Scope-OrgID: CANARY-tenant\r\n")
        node.write("node.yaml", node.node_text + f"traces: {{url: {collector.url}, token: {{file: token}}, headers: {{file: headers}}}}\n")
        ctl(node, "reload")
        spans = {s["name"]: s for s in collector.whole(op["id"])}
        path, headers, body = collector.requests[0]
        assert (path, headers["Content-Type"]) == ("/v1/traces", "application/json")
        assert (headers["Authorization"], headers["X-Scope-OrgID"]) == ("Bearer CANARY-token", "CANARY-tenant")
        assert "CANARY" not in body and (spans["first"]["status"]["code"], spans["blabs"]["status"]["code"]) == (1, 2)
        root = spans["plan plan/two"]
        assert root["attributes"]["gtm.reason"] == "INC-1,***,***,postgres://***@db/*" and root["attributes"]["gtm.state"] == op["state"]
        assert spans["first"]["parentSpanId"] == spans["steps"]["spanId"] and spans["steps"]["parentSpanId"] == root["spanId"]
        for span, shown in [(root, op)] + [(spans[step["name"]], step) for step in op["steps"]]:
            times = [int(span[key]) for key in ("startTimeUnixNano", "endTimeUnixNano")]
            assert times == [milliseconds(shown[k]) * 10**6 for k in ("began", "ended")]
        assert check(node.get(f"/operations/{op['id']}"), "Operation")["trace_id"] == trace_of(op["id"])
        assert f"trace {trace_of(op['id'])}" in ctl(node, f"operation show {op['id']}")

        collector.answer = None
        op = shift(node)
        wait_op(node, op, lambda o: o["state"] == "DONE", "a collector that hangs holds nothing up")
        assert {line["trace_id"] for line in lines_of(node.log_text(), op["id"])} == {trace_of(op["id"])}


@long
def test_a_collector_that_fails_costs_a_counter_and_a_note(tmp_path):
    def failing(words):
        return wait_for(lambda: words in (problem(node, "TracesFailing", "traces") or {}).get("detail", ""), words, every_s=0.1)

    def counted(name, result):
        return node.metrics()[f'gtm_trace_{name}_total{{result="{result}"}}']

    def configure(more):
        node.write("node.yaml", f"{plain}traces: {{url: https://{address(22)}:14318/own/path{more}}}\n")
        ctl(node, "reload")

    certs.openssl("req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-subj", "/CN=otel", "-addext",
                  f"subjectAltName=IP:{address(22)}", "-keyout", str(tmp_path / "key"), "-out", str(tmp_path / "ca"))
    tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    tls.load_cert_chain(tmp_path / "ca", tmp_path / "key")
    with gtmd(cluster(), zones=ZONES) as node:
        plain = node.node_text
        configure("")
        first = shift(node)
        failing("onnect")
        with Collector(tls) as collector:
            collector.answer = (401, "CANARY")
            configure("")
            failing("ertificate")
            configure(f", ca: {tmp_path}/ca, token: {{file: token}}")
            failing("/token: ")
            node.write("token", "two words\n")
            ctl(node, "reload")
            failing("token must hold a token, and nothing else")
            node.write("token", "one\n")
            ctl(node, "reload")
            failing("the collector answers HTTP 401: is the token still good?")
            collector.answer = (200, "")
            ctl(node, "reload")
            sent = len(collector.whole(first["id"]))
            wait_for(lambda: not problem(node, "TracesFailing", "traces"), "the note is gone")
            assert (counted("spans", "sent"), counted("spans", "dropped")) == (sent, 0) and counted("exports", "failed") >= 5
            assert {path for path, _, _ in collector.requests} == {"/own/path"}
            for answer, words in (((400, ""), "given up"), ((200, '{"partialSuccess":{"rejectedSpans":"1"}}'), "has rejected 1 spans")):
                collector.answer, dropped = answer, counted("spans", "dropped")
                undo(node)
                shift(node)
                failing(words)
                assert counted("spans", "dropped") > dropped
            assert "CANARY" not in node.log_text()


@long
def test_a_restart_sends_nothing_twice():
    with Collector() as collector, gtmd(cluster(), zones=ZONES, node=f"traces: {{url: {collector.url}}}\n") as node:
        first = shift(node)
        collector.whole(first["id"])
        wait_for(lambda: "trace/sent" in (node.dir / "data/state.jsonl").read_text(), "it is noted")
        undo(node)
        assert node.stop() == 0
        node.start()
        collector.whole(shift(node)["id"])
        ids = [s["spanId"] for s in collector.spans(first["id"])]
        assert len(ids) == len(set(ids))


@long
def test_a_drill_is_a_trace_and_the_token_may_be_in_the_environment(monkeypatch):
    monkeypatch.setenv("OTEL_TOKEN", "CANARY-token")
    with Collector() as collector:
        with drill_world.standalone(drill_world.intent(), node=f"traces: {{url: {collector.url}, token: {{env: OTEL_TOKEN}}}}\n") as node:
            run = drill_world.begin(node)
            done = drill_world.ended(node, run)
            spans = collector.whole(run)
            assert [s["name"] for s in spans] == [*drill_world.steps(done).split(), "drill drill/any"]
            assert spans[-1]["attributes"]["gtm.from"] == drill_world.EU
            assert {headers["Authorization"] for _, headers, _ in collector.requests} == {"Bearer CANARY-token"}
            assert "CANARY" not in node.log_text() + node.get("/node").body


def test_a_wrong_section_is_said():
    node = Gtmd(cluster(), zones=ZONES, node='traces: {url: "http://127.0.0.1:1", ca: ca.pem}\n')
    with contextlib.closing(node):
        code, said = node.run("--check", "--config", "node.yaml")
        assert code == 2 and "'ca' needs a 'url' with https://" in said


@long
def test_a_trace_outlives_its_leader():
    with Collector() as collector, Etcd(1) as etcd, gtm_cluster(nodes=1, etcd=etcd, node=f"traces: {{url: {collector.url}}}\n") as world:
        leader = world.wait_leader()
        other = next(n for n in world.nodes if n is not leader)
        op = shift(leader, "10,20,30,40,50,60,70,100")
        wait_for(lambda: op["id"] in (etcd.get("trace/sent") or ""), "its first steps are sent")
        leader.stop(signal.SIGTERM)
        spans = collector.whole(op["id"])
        shown = other.get(f"/operations/{op['id']}").item
        assert len({s["spanId"] for s in spans}) == len(shown["steps"]) + 1 and len(spans) <= len(shown["steps"]) + 3
        assert shown["owner"] != leader.name and shown["trace_id"] == trace_of(op["id"])


@long
def test_an_evacuation_has_its_switchover_and_the_lines_of_agents():
    with Collector() as collector, Etcd(1) as etcd:
        section = f"traces: {{url: {collector.url}}}\n"
        with gtm_group(failover=MANUAL, node=section, etcd=etcd) as group:
            old = group.primary()
            old.agent.stop()
            with open(old.agent.config, "a", encoding="utf-8") as file:
                file.write(section)
            old.agent.start()
            group.wait_whole()
            node = group.world.nodes[0]
            op = ctl(node, f"failover run --region {old.region} --yes --no-wait -o json")
            spans = {s["name"]: s for s in collector.whole(op["id"], 180)}
            child = spans["switchover group/orders"]
            assert child["parentSpanId"] == spans[f"evacuation region/{old.region}"]["spanId"]
            child_id = child["attributes"]["gtm.operation"]
            assert node.get(f"/operations/{child_id}").item["trace_id"] == trace_of(op["id"])
            for text in (old.agent.log_text(), "".join(n.log_text() for n in group.world.nodes)):
                assert {line["trace_id"] for line in lines_of(text, child_id)} == {trace_of(op["id"])}
            lines = lines_of(group.primary().agent.log_text(), child_id)
            assert lines and all("trace_id" not in line for line in lines)
