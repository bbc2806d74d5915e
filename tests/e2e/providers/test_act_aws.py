# SPDX-License-Identifier: Apache-2.0
"""The provider aws against tests/support/aws.py. Every node file here names that as its endpoint."""
import contextlib
import copy
import datetime
import json
import re

import pytest

from act_driver import Driver
from aws import KEY, SECRET, Aws, Refusal, now
from harness import ROOT

GROUP = "{kind: aws, object: www}"
SERVICE = "{kind: aws, cluster: prod, object: www}"
FILE = "credentials: {file: keys}"


@pytest.fixture(name="aws")
def fixture_aws():
    with Aws() as aws:
        yield aws
    policy = (ROOT / "deploy" / "docs" / "reference/aws.md").read_text()
    assert [action for action, _ in aws.calls if f':{action}"' not in policy] == [], "the documented policies allow every call"


@pytest.fixture(name="drive")
def fixture_drive(aws, tmp_path):
    (tmp_path / "keys").write_text(f"[default]\naws_access_key_id = {KEY}\naws_secret_access_key = {SECRET}\n")
    with contextlib.ExitStack() as stack:
        def drive(provider=GROUP, node=FILE, **more):
            return stack.enter_context(Driver(tmp_path, provider, f"aws: {{{node}, endpoint: '{aws.url}'}}", **more))
        yield drive


def part(answer, *keys):
    return tuple(answer[key] for key in keys)


def sizes(group):
    return part(group, "MinSize", "DesiredCapacity", "MaxSize")


def pools(answer):
    return {(p["type"], "spot" if p["spot"] else "on demand"): (p["count"], "closed" if p["closed"] else "open") for p in answer["pools"]}


def mixed(base=0, percent=100, overrides=({"InstanceType": "m5.large"}, {"InstanceType": "c5.large"})):
    return {"MixedInstancesPolicy": {
        "LaunchTemplate": {"LaunchTemplateSpecification": {"LaunchTemplateId": "lt-1", "LaunchTemplateName": "www", "Version": "$Latest"},
                           "Overrides": list(overrides)},
        "InstancesDistribution": {"OnDemandBaseCapacity": base, "OnDemandPercentageAboveBaseCapacity": percent,
                                  "SpotAllocationStrategy": "capacity-optimized"}}}


def test_under_a_policy_only_the_least_size_is_written(aws, drive):
    group = aws.region().add_group("www & <co> é", 2, 20, 4)
    d = drive("{kind: aws, object: 'www & <co> é'}")
    assert part(d.ok("look"), "floor", "own_floor", "wanted", "ready", "warm", "leaving", "autoscaler") == \
        (2, 2, 4, 4, None, None, "scaling policy cpu")
    assert part(d.ok("order", floor=7), "floor", "own_floor", "ready") == (7, 2, 7)
    assert [action for action, _ in aws.writes()] == ["CreateOrUpdateTags", "UpdateAutoScalingGroup"], "the way back comes first"
    d.ok("order", floor=7)
    assert len(aws.writes()) == 2
    assert part(d.ok("order", floor=50), "floor", "ceilings") == (20, {"MaxSize of the group": 20})
    d.ok("order", floor=3)
    assert sizes(group) == (3, 20, 20)
    aws.calls.clear()
    d.ok("look")
    assert len(aws.calls) == 1, "at rest, a look is one request"
    other = drive("{kind: aws, object: 'www & <co> é'}")  # as another node would: all that counts is in the tags
    assert part(other.ok("order", release=True), "floor", "own_floor") == (2, 2)
    assert sizes(group) == (2, 20, 20) and group["Tags"] == []


def test_without_an_owner_the_count_follows(aws, drive):
    region = aws.region()
    group = region.add_group("www", 1, 20, 4, policy=False)
    d = drive()
    assert part(d.ok("order", floor=9), "floor", "own_floor", "autoscaler") == (9, 4, "")
    d.ok("order", floor=6)
    assert sizes(group) == (6, 6, 20)
    d.ok("order", release=True)
    assert sizes(group) == (1, 4, 20)
    region.schedules["www"].append({"ScheduledActionName": "morning"})  # has come since the last look
    assert d.ok("order", floor=2)["autoscaler"] == "scheduled action morning" and sizes(group) == (2, 4, 20)


def test_policies_that_never_lower_the_count(aws, drive):
    region = aws.region()
    region.add_group("www", 1, 20, 4)
    policies = region.policies["www"] = [{"PolicyName": "ahead", "PolicyType": "PredictiveScaling"}]
    assert drive().ok("look")["autoscaler"] == ""
    policies.append({"PolicyName": "up", "PolicyType": "StepScaling", "StepAdjustments": [{"ScalingAdjustment": 2}]})
    seen = drive().ok("look")
    assert seen["autoscaler"] == "scaling policy up" and "no policy of the group scales in" in seen["remark"]
    policies.append({"PolicyName": "down", "PolicyType": "SimpleScaling", "ScalingAdjustment": -1})
    assert not drive().ok("look")["remark"]


def test_a_rival_and_a_late_answer(aws, drive):
    group = aws.region().add_group("www", 2, 20, 2)
    d = drive()
    aws.instead["DescribeAutoScalingGroups"] = [None, {"AutoScalingGroups": [copy.deepcopy(group)]}]
    assert d.ok("order", floor=7)["floor"] == 7, "the old value, shown once more, is nobody's doing"
    aws.client("autoscaling").update_auto_scaling_group(AutoScalingGroupName="www", MinSize=3)
    assert part(d.ok("look"), "floor", "own_floor") == (3, 3), "what another has set is the new way back"
    assert part(d.ok("order", floor=6), "floor", "own_floor") == (6, 3)
    aws.instead["UpdateAutoScalingGroup"] = [Refusal(400, "ValidationError")]
    assert d.call("order", floor=9)["code"] == "inval" and part(d.ok("look"), "floor", "own_floor") == (6, 3), "an order that ended half-way"
    next(tag for tag in group["Tags"] if tag["Key"] == "gtm:own-floor")["Value"] = "two"
    assert d.ok("order", floor=8)["own_floor"] is None
    assert "gtm:own-floor of www in us-east-1 is no number" in d.call("order", release=True)["text"] and group["MinSize"] == 8


def test_only_what_serves_is_ready(aws, drive):
    group = aws.region().add_group("www", 2, 300, 210, **mixed(base=10, percent=0))
    for one, change in zip(group["Instances"], ({"LifecycleState": "Pending:Wait"}, {"HealthStatus": "Unhealthy"}, {"LifecycleState": "Standby"})):
        one.update(change)
    seen = drive().ok("look")
    assert seen["ready"] == 207 and pools(seen) == {("m5.large", "on demand"): (7, "open"), ("m5.large", "spot"): (200, "open")}


def test_a_check_finds_each_missing_right_and_leaves_nothing(aws, drive):
    group, service = aws.region().add_group("www", 2, 20, 4), aws.region().add_service("prod", "www", 4, (2, 20))
    before = copy.deepcopy((group, service))
    for provider, rights in ((GROUP, "autoscaling:DescribePolicies autoscaling:UpdateAutoScalingGroup "
                                     "autoscaling:DeleteTags autoscaling:CreateOrUpdateTags"),
                             (SERVICE, "ecs:DescribeServices application-autoscaling:RegisterScalableTarget ecs:UntagResource ecs:TagResource")):
        d = drive(provider)
        for right in rights.split():
            aws.denied = {right.split(":")[1]}
            said = d.call("check")
            assert said["code"] == "denied" and said["text"].endswith(f"is not authorized; allow {right}"), said
        aws.denied = set()
        d.ok("check")
    assert (group, service) == before


def test_a_suspended_launch(aws, drive):
    aws.region().add_group("www", 2, 20, 2)["SuspendedProcesses"] = [{"ProcessName": "Launch", "SuspensionReason": "Administrative suspension"}]
    d = drive()
    assert "resume-processes" in d.call("check")["text"]
    seen = d.ok("order", floor=5)
    assert part(seen, "floor", "ready") == (5, 2) and seen["hindrance"].startswith("Launch is suspended for the group www (Administrative")


def test_an_order_that_is_taken_and_brings_nothing(aws, drive):
    region = aws.region()
    group = region.add_group("www", 2, 20, 2, **mixed())
    d = drive()
    for message, closed in (("We currently do not have sufficient c5.large capacity in the Availability Zone.", {("c5.large", "on demand")}),
                            ("Could not launch Spot Instances. UnfulfillableCapacity", {("m5.large", "spot"), ("c5.large", "spot")}),
                            ("The image id does not exist.", set())):
        region.no_capacity, region.activities["www"] = message, []
        d.ok("order", floor=group["MinSize"] + 1)
        seen = d.ok("look")
        assert seen["ready"] == 2 and f"do not start. AWS says: {message}" in seen["hindrance"]
        assert {pool for pool, (_, state) in pools(seen).items() if state == "closed"} == closed
    assert d.ok("look", skip_ms=3600_000)["hindrance"] == ""


def test_a_quota_closes_pools_and_names_the_number_to_ask_for(aws, drive):
    region = aws.region()
    region.quotas.update({"L-34B43A08": 8, "L-1216C47A": 4})
    region.add_group("www", 2, 20, 2, **mixed(base=2, percent=0))
    region.add_group("plain", 0, 20, 0)
    d, plain = drive(), drive("{kind: aws, object: plain}")
    d.ok("order", floor=10)
    seen = d.ok("look")
    assert seen["hindrance"] == "4 of 10 do not start: the spot vCPU quota L-34B43A08 of 8 is used up. Ask for 16: aws service-quotas " \
        "request-service-quota-increase --region us-east-1 --service-code ec2 --quota-code L-34B43A08 --desired-value 16"
    assert pools(seen) == {("m5.large", "on demand"): (2, "open"), ("m5.large", "spot"): (4, "closed"), ("c5.large", "spot"): (0, "closed")}
    aws.denied = {"GetServiceQuota"}
    plain.ok("order", floor=3)
    assert "quota L-1216C47A of 4 is used up. Ask for 10" in plain.ok("look")["hindrance"]


@pytest.mark.parametrize("base, percent, name", [(0, 100, "vCPU quota L-1216C47A"), (2, 25, "vCPU quota L-1216C47A"),
                                                 (3, 0, "spot vCPU quota L-34B43A08")])
def test_a_quota_as_a_ceiling_is_what_can_be_had(aws, drive, base, percent, name):
    region = aws.region()
    region.quotas.update({"L-1216C47A": 64, "L-34B43A08": 120})
    region.others_vcpu = 41
    region.add_group("www", 4, 100, 4, **mixed(base, percent))
    d = drive()
    ceiling = d.ok("look", ceilings=True)["ceilings"][name]
    seen = d.ok("order", floor=100)
    assert seen["ready"] == ceiling == min(seen["ceilings"].values())


def test_what_only_informs_may_fail(aws, drive):
    aws.region().add_group("www", 2, 20, 4)
    aws.denied = {"GetServiceQuota", "DescribeInstances", "GetMetricStatistics"}
    d = drive()
    seen = d.ok("check")
    assert part(seen, "ready", "pools") == (4, []) and seen["ceilings"]["vCPU quota L-1216C47A (cannot be read: AccessDeniedException)"] is None
    aws.denied = {"GetMetricStatistics"}
    assert d.ok("look", ceilings=True)["ceilings"]["vCPU quota L-1216C47A (less what others use)"] == 500
    assert d.ok("look")["remark"].endswith("allow cloudwatch:GetMetricStatistics")
    aws.denied = set()
    assert d.ok("look", ceilings=True)["remark"] == ""


def test_a_mix(aws, drive):
    group = aws.region().add_group("www", 0, 20, 0, **mixed(1, 50))
    policy, d = group["MixedInstancesPolicy"], drive()

    def written():
        return (*policy["InstancesDistribution"].values(), [o.get("InstanceType") for o in policy["LaunchTemplate"]["Overrides"]])

    own = written()
    mix = [{"type": "m5.large", "spot": True, "count": 4}, {"type": "c5.large", "count": 2}, {"type": "c5.large", "spot": True, "count": 1}]
    assert pools(d.ok("order", floor=8, mix=mix)) == {("c5.large", "on demand"): (3, "open"), ("c5.large", "spot"): (5, "open")}
    assert written() == (3, 0, "capacity-optimized", ["c5.large", "m5.large"])
    assert policy["LaunchTemplate"]["LaunchTemplateSpecification"]["Version"] == "$Latest"
    d.ok("order", floor=9)
    assert aws.writes()[-1][1] == {"AutoScalingGroupName": "www", "MinSize": 9}
    seen = d.ok("order", floor=10, mix=[{"type": "huge", "count": 10}])
    assert seen["ready"] == 10 and seen["remark"].startswith("the minimum is set, but not the mix: UpdateAutoScalingGroup: 400 ValidationError")
    assert d.ok("order", release=True)["remark"] == "" and written() == own and group["Tags"] == []
    policy["LaunchTemplate"]["Overrides"][1]["LaunchTemplateSpecification"] = {"LaunchTemplateName": "arm"}
    d.ok("order", floor=7, mix=mix)
    assert written() == (2, 0, *own[2:]), "a list that could not be put back is left alone"
    policy["LaunchTemplate"]["Overrides"][0]["WeightedCapacity"] = "4"
    assert "counts weights" in d.call("order", floor=9)["text"]


def test_a_warm_pool(aws, drive):
    own = {"MinSize": 1, "MaxGroupPreparedCapacity": 4, "PoolState": "Running", "InstanceReusePolicy": {"ReuseOnScaleIn": True}}
    group = aws.region().add_group("www", 2, 20, 2, WarmPoolConfiguration=own)
    d = drive()
    assert d.ok("order", floor=3, warm=60)["warm"] == 60 and group["WarmPoolConfiguration"] == {**own, "MinSize": 60}
    aws.instead["PutWarmPool"] = [Refusal(400, "ValidationError", "not with Spot")]
    assert part(d.ok("order", floor=4, warm=5), "floor", "remark") == \
        (4, "the minimum is set, but not the warm pool: PutWarmPool: 400 ValidationError: not with Spot")
    assert d.ok("order", release=True)["warm"] == 1 and group["WarmPoolConfiguration"] == own
    group["WarmPoolConfiguration"]["PoolState"] = "Stopped"
    assert d.ok("order", floor=3, warm=9)["warm"] is None and group["WarmPoolConfiguration"]["MinSize"] == 1


def test_services(aws, drive):
    region = aws.region("eu-west-1")
    region.quotas["L-3032A538"] = 8
    service, plain = region.add_service("prod", "www", 4, (2, 20)), region.add_service("prod", "plain", 3, launchType="EC2")
    d = drive("{kind: aws, object: www, in: {eu-west: {region: eu-west-1, cluster: 'arn:aws:ecs:r:1:cluster/prod'}}}", region="eu-west")
    assert d.ok("check")["ceilings"] == {"MaxCapacity of the service": 20, "vCPU quota L-3032A538": 13}
    seen = d.ok("order", floor=25)
    assert part(seen, "floor", "own_floor", "wanted", "ready", "autoscaler") == (20, 2, 20, 13, "Application Auto Scaling")
    assert "7 of 20 do not start: the vCPU quota L-3032A538 of 8 is used up. Ask for 12" in seen["hindrance"]
    assert part(d.ok("order", release=True), "floor", "wanted") == (2, 20) and service["tags"] == []
    assert "UpdateService" not in [action for action, _ in aws.calls]
    region.quotas["L-3032A538"] = 100
    d = drive("{kind: aws, cluster: prod, object: plain, region: eu-west-1}")
    assert part(d.ok("order", floor=6), "floor", "own_floor", "ready", "autoscaler") == (6, 3, 6, "") and d.ok("check")["ceilings"] == {}
    assert d.ok("order", release=True)["ready"] == 3 and plain["tags"] == [] and len(region.targets) == 1


def test_a_target_without_a_policy_owns_no_count(aws, drive):
    region, name = aws.region(), "service/prod/www"
    service = region.add_service("prod", "www", 4, (2, 20))
    region.policies[name] = []
    d = drive(SERVICE)
    for floor in 9, 6:
        assert part(d.ok("order", floor=floor), "wanted", "own_floor", "autoscaler") == (floor, 4, "")
    aws.instead["DescribeScalableTargets"] = [None, {"ScalableTargets": [copy.deepcopy(region.targets[name])]}]
    aws.calls.clear()
    d.ok("order", floor=8)
    reads = [action for action, _ in aws.calls]
    assert (reads.count("DescribeScalableTargets"), reads.count("DescribeServices")) == (3, 2), "only what shows the old value is read again"
    d.ok("order", release=True)
    assert (region.targets[name]["MinCapacity"], service["desiredCount"]) == (2, 4)
    aws.denied = {"DescribeScalingPolicies"}
    assert d.call("order", floor=3)["code"] == "denied" and drive(SERVICE).ok("order", floor=3)["wanted"] == 4
    aws.denied = set()
    region.policies[name] = [{"PolicyName": "up", "PolicyType": "TargetTrackingScaling",
                              "TargetTrackingScalingPolicyConfiguration": {"TargetValue": 50.0, "DisableScaleIn": True}}]
    seen = d.ok("order", floor=2)
    assert seen["wanted"] == 4 and "no policy of the service scales in" in seen["remark"]


@pytest.mark.parametrize("orders_again", [False, True])
def test_the_users_values_come_back_after_their_tool_removed_the_tags_and_changed_some(aws, drive, orders_again):
    group = aws.region().add_group("www", 2, 20, 2, **mixed(1, 50), WarmPoolConfiguration={"MinSize": 1, "PoolState": "Running"})
    policy, d = group["MixedInstancesPolicy"], drive()
    order = {"floor": 8, "warm": 6, "mix": [{"type": "c5.large", "spot": True, "count": 4}]}
    d.ok("order", **order)
    group["Tags"] = []
    group["WarmPoolConfiguration"]["MinSize"] = 3
    policy["InstancesDistribution"]["OnDemandPercentageAboveBaseCapacity"] = 70
    if orders_again:
        d.ok("order", **{**order, "floor": 9})
    d.ok("order", release=True)
    assert (group["MinSize"], group["WarmPoolConfiguration"]["MinSize"], group["Tags"]) == (2, 3, [])
    assert policy["InstancesDistribution"] == mixed(1, 70)["MixedInstancesPolicy"]["InstancesDistribution"]
    assert [o["InstanceType"] for o in policy["LaunchTemplate"]["Overrides"]] == ["m5.large", "c5.large"]


def test_a_group_that_is_named_by_a_tag_is_followed_through_a_deployment(aws, drive):
    region, d = aws.region(), drive("{kind: aws, object: 'tag:service=www'}")
    region.add_group("other", 2, 20, 2, Tags=[{"Key": "service", "Value": "api"}])
    assert "no group in us-east-1 has the tag service=www" in d.call("check")["text"]
    blue = region.add_group("blue", 2, 20, 2, Tags=[{"Key": "service", "Value": "www"}])
    d.ok("order", floor=5)
    green = region.add_group("green", 5, 20, 5, Tags=[{"Key": "service", "Value": "www"}])
    assert "more than one group" in d.ok("order", floor=6)["hindrance"]
    assert drive("{kind: aws, object: 'tag:service=www'}").call("order", floor=7)["code"] == "conflict"
    blue["Status"] = "Delete in progress"
    assert d.ok("order", floor=7)["own_floor"] == 5 and (blue["MinSize"], green["MinSize"]) == (6, 7)


def test_refusals(aws, drive):
    aws.region().add_group("www", 2, 20, 2)
    d = drive()
    throttled = Refusal(400, "Throttling", "Rate exceeded")
    aws.instead["UpdateAutoScalingGroup"] = [Refusal(400, "ScalingActivityInProgress"), Refusal(500, "ResourceContention")]
    assert d.ok("order", floor=3)["floor"] == 3
    for answers, code, named, retry_ms in (([throttled] * 4, "limit", "400 Throttling: Rate exceeded", 0),
                                           ([Refusal(429, "Throttling", "", {"Retry-After": "9"})], "limit", "429", 9000),
                                           ([Refusal(400, "RequestExpired")], "denied", "clock", 0),
                                           ([Refusal(403, "SignatureDoesNotMatch", "Signature expired: 2020")], "denied", "clock", 0),
                                           (["<html>Log in</html>"], "parse", "has no sizes", 0), (["<a><b>"], "parse", "line 1", 0),
                                           (['<!DOCTYPE a [<!ENTITY e "e">]><a>&e;</a>'], "parse", "document type", 0)):
        aws.calls.clear()
        aws.instead["DescribeAutoScalingGroups"] = list(answers)
        said = d.call("order", floor=1)
        assert part(said, "code", "retry_ms") == (code, retry_ms) and named in said["text"] and len(aws.calls) == len(answers), said
    aws.instead["DescribeAutoScalingGroups"] = [throttled] * 4
    assert d.call("look", close_after_ms=20)["text"] == "closed"


def test_what_is_not_there(aws, drive, tmp_path):
    assert part(drive().call("look"), "code", "text") == ("notfound", "DescribeAutoScalingGroups: there is no group www in us-east-1; see to "
                                                          "the provider's 'object', and for an ECS service give 'cluster'")
    assert "ClusterNotFoundException" in drive(SERVICE).call("look")["text"]
    aws.region().add_service("prod", "other", 1)
    assert "has no active service www" in drive(SERVICE).call("look")["text"]
    assert "provider.in.eu-west.region" in drive(region="eu-west").opened["text"]
    assert "'virginia' is no region of AWS" in drive("{kind: aws, object: www, region: virginia}").opened["text"]
    assert "'file'" in drive(node="credentials: {file: a, program: b}").opened["text"]


def test_a_file_of_credentials_is_read_again(aws, drive, tmp_path):
    aws.region().add_group("www", 2, 20, 2)
    aws.keys["ASIA"] = ("s3cret", "hush" * 400)
    d = drive(node=FILE + ", profile: prod")
    assert "there is no profile [prod]" in d.call("look")["text"]
    text = f"# ours\r\n[profile prod]\r\nAWS_ACCESS_KEY_ID=ASIA\r\naws_secret_access_key = \"%s\"\r\n" \
           f"aws_session_token = {'hush' * 400}\r\n[default]\r\n"
    (tmp_path / "keys").write_bytes((text % "wrong").encode())
    said = d.call("look")
    assert said["code"] == "denied" and "SignatureDoesNotMatch" in said["text"] and "aws.credentials" in said["text"]
    assert "canonical" not in said["text"]
    (tmp_path / "keys").write_bytes((text % "s3cret").encode("utf-16"))
    d.ok("look")
    (tmp_path / "keys").unlink()
    assert str(tmp_path / "keys") in d.call("look")["text"]


def test_a_program_for_credentials(aws, drive, tmp_path):
    def hand_out(minutes, token):
        aws.keys["ASIA"] = ("s3cret", token)
        (tmp_path / "out").write_text(json.dumps({"Version": 1, "AccessKeyId": "ASIA", "SecretAccessKey": "s3cret", "SessionToken": token,
                                                  "Expiration": (now() + datetime.timedelta(minutes=minutes)).isoformat()}))

    def runs():
        return (tmp_path / "runs").read_text().splitlines()

    aws.region().add_group("www", 2, 20, 2)
    (tmp_path / "get").write_text(f'#!/bin/sh\ncd {tmp_path}\necho "$1 $AWS_PROFILE $AWS_REGION" >>runs\ncat out\n')
    (tmp_path / "get").chmod(0o755)
    d = drive(node="credentials: {program: get, args: [--json]}, profile: prod")
    hand_out(-1, "old")
    assert re.search(r"ended at \S+Z: renew them", d.call("look")["text"])
    hand_out(12, "first")
    assert d.ok("look") and d.ok("look") and runs() == ["--json prod us-east-1"] * 2
    hand_out(12, "second")  # the first is revoked
    assert d.call("look")["code"] == "denied" and d.ok("look") and len(runs()) == 3
    (tmp_path / "out").unlink()
    assert d.ok("look", skip_ms=8 * 60_000) and len(runs()) == 4, "it is asked before they end, and they serve until then"
    assert "aws.credentials.program: " in d.call("look", skip_ms=8 * 60_000)["text"]
