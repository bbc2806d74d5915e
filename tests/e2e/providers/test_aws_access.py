# SPDX-License-Identifier: Apache-2.0
"""Roles of pods and tasks, CloudWatch, and signed queries. Every node file here has `aws.endpoint`, and every variable names a mock on loopback."""
import datetime
import json
import os
import re
import shutil
import subprocess
import time
import urllib.parse

import botocore.config
import pytest

import gtmctl
from act_driver import Driver
from aws import KEY, SECRET, SESSION, Aws, Refusal, now, read_request, write_answer, write_refusal
from check_peers import listens
from fleet_world import DEMAND, REGIONS, US, kubes, standalone
from gtmctl import printed as ctl
from harness import ZONE, address, cluster, gtmd, wait_for, webs
from lengths import long
from node_steps import program
from openapi import fits_openapi
from prometheus import WEBS, forecasts, listed, prometheus, serving

ZONES = {"example.com.zone": ZONE}
ROLE = "arn:aws:iam::111122223333:role/gtm"
REQUESTS = {"namespace": "Shop/Web", "metric": "RequestCount", "statistic": "Sum"}
MINUTE_MS = 60_000


class Issuer:
    """STS, and a container's agent. It takes only the token that is in the file now."""

    def __init__(self, aws, folder):
        self.aws, self.token, self.asked, self.refuses = aws, folder / "web.token", [], False
        self.url = f"http://{address(202)}:5567"
        self.token.write_text("hush+first")
        self.node = f"aws: {{credentials: {{role: %s}}, endpoint: '{aws.url}', endpoints: [{{service: sts, url: '{self.url}'}}]}}\n"
        self.env = {"irsa": {"AWS_ROLE_ARN": ROLE, "AWS_WEB_IDENTITY_TOKEN_FILE": str(self.token)},
                    "identity": {"AWS_CONTAINER_CREDENTIALS_FULL_URI": self.url, "AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE": str(self.token)},
                    "task": {"AWS_CONTAINER_CREDENTIALS_FULL_URI": self.url, "AWS_CONTAINER_AUTHORIZATION_TOKEN": "hush+first"}}

    def answer(self, request):
        operation, token = None, request.headers["Authorization"]
        if request.command == "POST":
            operation, params = read_request("sts", request.headers, request.rfile.read(int(request.headers["Content-Length"])))
            assert token is None and params["RoleArn"] == ROLE
            token = params["WebIdentityToken"]
        self.asked.append(token)
        if self.refuses or token != self.token.read_text():
            return 403, write_refusal("sts", Refusal(403, "AccessDenied", f"not with {token}")).encode()
        keys = {"AccessKeyId": f"ASIA{len(self.asked)}", "SecretAccessKey": "hush-secret", "Expiration": now() + datetime.timedelta(hours=1)}
        self.aws.keys[keys["AccessKeyId"]] = ("hush-secret", "hush-session")
        if operation:
            return 200, write_answer("sts", operation, {"Credentials": {**keys, "SessionToken": "hush-session"}}).encode()
        return 200, json.dumps({**keys, "Token": "hush-session"}, default=datetime.datetime.isoformat).encode()


@pytest.fixture(name="aws")
def fixture_aws():
    with Aws() as aws:
        aws.region().add_group("www", 2, 20, 2)
        yield aws


@pytest.fixture(name="issuer")
def fixture_issuer(aws, tmp_path, monkeypatch):
    issuer = Issuer(aws, tmp_path)
    issuer.give = lambda kind: [monkeypatch.setenv(*pair) for pair in issuer.env[kind].items()]
    with serving((address(202), 5567), issuer.answer):
        yield issuer


# --- roles ---

@pytest.mark.parametrize("kind", ["irsa", "identity", "task"])
def test_a_role_is_renewed_and_outlasts_its_issuer(aws, issuer, tmp_path, kind):
    issuer.give(kind)
    with Driver(tmp_path, "{kind: aws, object: www}", issuer.node % ("task" if kind == "task" else "pod")) as d:
        assert d.ok("order", floor=5)["floor"] == 5 and d.ok("look") and len(issuer.asked) == 1
        if kind != "task":
            issuer.token.write_text("hush+second")
        assert d.ok("look", skip_ms=16 * MINUTE_MS) and issuer.asked[1:] == [issuer.token.read_text()]
        aws.keys.clear()
        assert d.call("look")["code"] == "denied" and d.ok("look"), "revoked credentials are replaced"
        issuer.refuses = True
        assert d.ok("look", skip_ms=16 * MINUTE_MS) and d.ok("look") and len(issuer.asked) == 4
        said = d.call("look", skip_ms=30 * MINUTE_MS)["text"]
        assert "HTTP 403 AccessDenied" in said and "hush" not in said


def test_a_pod_without_a_role_says_so(aws, issuer, tmp_path):
    with Driver(tmp_path, "{kind: aws, object: www}", issuer.node % "pod") as d:
        assert "recreate the pod" in d.call("look")["text"] and not aws.calls


def test_a_program_inherits_the_role_and_no_other_secret(aws, issuer, tmp_path):
    keys = json.dumps({"Version": 1, "AccessKeyId": KEY, "SecretAccessKey": SECRET})
    (tmp_path / "get").write_text(f"#!/bin/sh\nenv >{tmp_path}/env\necho '{keys}'\n")
    (tmp_path / "get").chmod(0o755)
    role = {**issuer.env["irsa"], **issuer.env["identity"]}
    with Driver(tmp_path, "{kind: aws, object: www}", f"aws: {{credentials: {{program: get}}, endpoint: '{aws.url}'}}",
                env={**os.environ, **role, "AWS_SECRET_ACCESS_KEY": "hush", "ETCD_PASSWORD": "hush", "AWS_REGION": "hush"}) as d:
        d.ok("look")
    got = (tmp_path / "env").read_text()
    assert all(f"{name}={value}\n" in got for name, value in role.items()) and "hush" not in got


# --- signals ---

def intent(signals, more=""):
    text = cluster(extra=f"signals: {json.dumps(signals)}\n{more}")
    return re.sub(r"name: (us-east|eu-west),", r"name: \1, cloud: aws/\1-1,", text)


def metric_data(rate):
    """GetMetricData of `rate` requests a second for three days. The last two minutes are not complete yet. A metric's name may ask for a fault."""
    def answer(MetricDataQueries, StartTime, EndTime, ScanBy):
        stat = MetricDataQueries[0]["MetricStat"]
        name, period = stat["Metric"]["MetricName"], stat["Period"]
        start, end = int(StartTime.timestamp()), int(EndTime.timestamp())
        assert start % period == end % period == 0 and start < end and ScanBy == "TimestampAscending"
        times = [t for t in range(start, end - {"late": 180, "none": 9999}.get(name, 0), period) if t > time.time() - 3 * 86400]
        series = {"Id": "m1", "StatusCode": "PartialData" if name == "partial" else "Complete",
                  "Timestamps": [datetime.datetime.fromtimestamp(t, datetime.timezone.utc) for t in times],
                  "Values": [-1.0 if name == "negative" else rate * period * (1.0 if t + period <= time.time() - 119 else 0.1) for t in times]}
        if name == "denied":
            raise Refusal(403, "AccessDenied", f"User {ROLE * 5} is not authorized")
        return {"MetricDataResults": [series] * (2 if name == "several" else 1), **({"NextToken": "a"} if name == "paged" else {}),
                "Messages": [{"Code": "MaxMetricsExceeded", "Value": "too many"}] if name == "cut" else []}
    return answer


def test_cloudwatch_gives_complete_periods_or_says_why_not(aws, issuer):
    issuer.give("irsa")
    aws.region().GetMetricData, aws.region("eu-west-1").GetMetricData = metric_data(100), metric_data(7)
    unknown = {"late": "raise 'delay'", "none": "no recent data", "partial": "PartialData", "paged": "more pages", "cut": "MaxMetricsExceeded",
               "several": "2 series", "negative": "negative", "denied": "allow cloudwatch:GetMetricData"}
    signals = [{"name": name, "cloudwatch": {**REQUESTS, "metric": name, "region": "us-east-1"}} for name in unknown] + [
        {"name": "rate", "cloudwatch": {**REQUESTS, "per_second": True, "in": {"eu-west": {"dimensions": {"Site": "a/b & é"}}}}},
        {"name": "math", "cloudwatch": {**REQUESTS, "expression": "FILL(m1, 0)", "region": "eu-west-1", "in": {"ap-south": {}}}}]
    with gtmd(intent(signals), zones=ZONES, node=issuer.node % "pod") as node:
        got = listed(node)
        fits_openapi(node.get("/signals"))
        ctl(node, "signal", "push", "rate", "1", code=6)
        assert "hush" not in node.log_text()
    assert (got["rate/us-east"], got["rate/eu-west"], got["math/ap-south"]) == (100, 7, 420)
    for name, word in {**unknown, "rate/ap-south": "'cloud'", "math/us-east": "cloudwatch.in.us-east"}.items():
        assert word in str(got[name]), (name, got[name])
    assert len(issuer.asked) == 2, "signals share the credentials of a region"
    assert "{'Name': 'Site', 'Value': 'a/b & é'}" in str(aws.calls) and "FILL(m1, 0)" in str(aws.calls)


@long
@pytest.mark.parametrize("impaired, words", [({"RequestCount": 0, "Errors": 6000, "TargetResponseTime": None}, "100 %"),
                                             ({"TargetResponseTime": 4}, "more slowly")], ids=["no-targets", "seconds"])
def test_a_load_balancer_shows_an_impaired_region(aws, issuer, impaired, words):
    def giving(values):
        def answer(MetricDataQueries, StartTime, EndTime, ScanBy):
            value = values[MetricDataQueries[0]["MetricStat"]["Metric"]["MetricName"]]
            points = {} if value is None else {EndTime - datetime.timedelta(minutes=1): float(value)}
            return {"MetricDataResults": [{"Id": "m1", "StatusCode": "Complete", "Timestamps": list(points), "Values": list(points.values())}]}
        return answer

    def signal(name, metric, **keys):
        return {"name": name, "interval": "1s", "cloudwatch": {"namespace": "AWS/ApplicationELB", "metric": metric, **keys}}

    issuer.give("irsa")
    well = {"RequestCount": 6000, "Errors": 0, "TargetResponseTime": 0.05}
    aws.region().GetMetricData, aws.region("eu-west-1").GetMetricData = giving({**well, **impaired}), giving(well)
    signals = [signal("requests", "RequestCount", statistic="Sum", per_second=True), signal("bad", "Errors", statistic="Sum", per_second=True),
               signal("slow", "TargetResponseTime", statistic="Average")]
    text = intent(signals, "capacity: {load: {pool: www, requests_per_s: requests, errors_per_s: bad, latency_ms: slow}}\n")
    with webs(*WEBS), gtmd(text, zones=ZONES, node=issuer.node % "pod") as node:
        found = wait_for(lambda: [p for p in node.get("/problems").items if p["name"] == "RegionImpaired"], "it is a problem", every_s=0.2)
    assert [p["subject"] for p in found] == ["pool/www/us-east"] and words in found[0]["detail"], found


def test_a_forecast_reads_the_past_from_cloudwatch(aws, issuer):
    issuer.give("identity")
    aws.region().GetMetricData, aws.region("eu-west-1").GetMetricData = metric_data(100), metric_data(7)
    text = intent([{"name": "demand", "cloudwatch": REQUESTS}], "fleets: [{name: www, pool: www, forecast: {demand: demand}}]\n")
    with webs(*WEBS), gtmd(text, zones=ZONES, node=issuer.node % "pod") as node:
        def expected():
            return {r: round(f["ahead"][1]["expected"] or 0) for r, f in forecasts(node).items() if f["history_days"] > 2.9 and f["ahead"]}

        wait_for(lambda: expected() == {"us-east": 6000, "eu-west": 420}, "the past is in the signal's unit", every_s=0.2)


@pytest.mark.parametrize("use", [{"capacity": {"load": {"pool": "www", "requests_per_s": "rate"}}},
                                 pytest.param({"symptoms": ["rate"]}, marks=long),
                                 pytest.param({"scaling": {"min": 2, "max": 99, "target": {"rate": 1e6}, "down": {"stabilize": "1s"}}}, marks=long)],
                         ids=lambda use: [*use][0])
def test_late_data_lowers_no_count(aws, issuer, use):
    def sixty(w):
        for region in REGIONS:
            w.delete_hpa(region)
        clusters[US].patch("deployments", w.space, "www", {"spec": {"replicas": 60}})

    issuer.give("irsa")
    aws.region().GetMetricData = lambda **query: metric_data(DEMAND)(**{**query, "EndTime": query["EndTime"] - behind})
    behind = datetime.timedelta(minutes=3)
    keys = {**REQUESTS, "per_second": True, "in": {region: {"region": "us-east-1"} for region in REGIONS}}
    signals = [{"name": "rate", "cloudwatch": keys, "interval": "1s", "max_age": "10m"}]
    with kubes() as clusters, standalone(clusters, before=sixty, node=issuer.node % "pod", more=f"signals: {json.dumps(signals)}\n", **use) as w:
        w.until(lambda: (w.column("demand"), w.column("ready")), ([DEMAND] * 3, [60, 20, 20]))
        w.say("start")
        w.looks(5)
        assert w.count(US) == 60
        w.until(lambda: w.holds(US), ["late"])
        behind = datetime.timedelta()
        w.until(lambda: "late" in w.holds(US), False)


def test_signed_queries(aws, issuer):
    def managed(request):
        body = request.rfile.read(int(request.headers["Content-Length"]))
        scope = re.search(r"=(?P<key>\w+)/\d+/(?P<region>.+)/(?P<service>aps)/.*Headers=(?P<names>.+), Signature=(?P<signature>\w+)",
                          request.headers["Authorization"])
        aws.check_signature(urllib.parse.urlsplit(request.path).path, request.headers, body, scope)
        if scope["region"] != "eu-west-1":
            return 403, b'{"message": "the canonical string has hush-session"}'
        return prom.get(request.path.removeprefix("/ws-1") + "?" + body.decode())

    issuer.give("irsa")
    signals = [{"name": region, "prometheus": f"http://{address(203)}:5568/ws-1/", "query": "1 + 2 # ?&", "sigv4": {"region": region}}
               for region in ("eu-west-1", "us-east-1")]
    with prometheus() as prom, serving((address(203), 5568), managed), gtmd(intent(signals), zones=ZONES, node=issuer.node % "pod") as node:
        got = listed(node)
    assert got["eu-west-1"] == 3 and "aps:QueryMetrics" in got["us-east-1"] and "hush" not in str(got)


@pytest.mark.parametrize("keys, word", [
    ({"metric": "a"}, "together"), ({**REQUESTS, "period": "90s"}, "whole minutes"), ({**REQUESTS, "region": "us-east"}, "region of AWS"),
    ({**REQUESTS, "statistic": "Average", "per_second": True}, "needs the statistic Sum"),
    ({"expression": "SUM(SEARCH('RequestCount', 'Sum', 300))"}, "period of SEARCH")])
def test_a_query_that_would_mislead_does_not_validate(tmp_path, keys, word):
    (tmp_path / "cluster.yaml").write_text(json.dumps({"regions": [{"name": "a"}], "signals": [{"name": "s", "cloudwatch": keys}]}))
    ran = gtmctl.run("validate", "-f", str(tmp_path / "cluster.yaml"))
    assert ran.code == 1 and word in ran.out + ran.err


@long
@pytest.mark.skipif(not shutil.which("moto_server"), reason="no moto_server on PATH: deploy/install-deps --tools")
def test_irsa_and_cloudwatch_with_moto(issuer, monkeypatch):
    url = f"http://{address(201)}:5566"
    with program(["moto_server", "-H", address(201), "-p", "5566"], stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL):
        wait_for(lambda: listens(address(201), 5566), "moto listens", 120, 0.2)
        api = SESSION.create_client("cloudwatch", "us-east-1", endpoint_url=url, aws_access_key_id="test", aws_secret_access_key="test",
                                    config=botocore.config.Config(proxies={}, defaults_mode="legacy", read_timeout=240))
        api.put_metric_data(Namespace="Shop/Web", MetricData=[
            {"MetricName": "RequestCount", "Value": 600, "Timestamp": now() + datetime.timedelta(minutes=m),
             "Dimensions": [{"Name": "Site", "Value": "a"}]} for m in range(-9, 9)])
        issuer.give("irsa")
        monkeypatch.setenv("AWS_ROLE_ARN", "arn:aws:iam::123456789012:role/gtm")  # moto's default account
        keys = {"region": "us-east-1", "per_second": True}
        signals = [{"name": "metric", "cloudwatch": {**keys, **REQUESTS, "dimensions": {"Site": "a"}}},
                   {"name": "query", "cloudwatch": {**keys, "expression": 'SELECT SUM(RequestCount) FROM "Shop/Web"'}}]
        with gtmd(intent(signals), zones=ZONES, node=f"aws: {{credentials: {{role: pod}}, endpoint: '{url}'}}\n") as node:
            wait_for(lambda: listed(node) == {"metric": 10, "query": 10}, "both are read", 90, 1)
