# SPDX-License-Identifier: Apache-2.0
"""A fleet in a cluster of gtm, with moto as AWS. The numbers: fleet_world.py."""
import shutil

import botocore.config
import botocore.session
import pytest

from check_peers import listens
from fleet_world import AP, EU, US, cluster_world
from harness import address, wait_for
from lengths import long
from node_steps import program

PLACES = {US: {"region": "us-east-1"}, EU: {"region": "eu-west-1"}, AP: {"region": "ap-south-1", "cluster": "prod"}}
TARGET = {"ServiceNamespace": "ecs", "ScalableDimension": "ecs:service:DesiredCount"}
PORT = 5566


@pytest.fixture(name="moto")
def fixture_moto(tmp_path):
    if not shutil.which("moto_server"):
        pytest.skip("no moto_server on PATH: deploy/install-deps --tools")
    command = ["moto_server", "-H", address(201), "-p", str(PORT)]
    with open(tmp_path / "moto.log", "wb") as log, program(command, stdout=log, stderr=log):
        wait_for(lambda: listens(address(201), PORT), "moto listens", 120, 0.2)
        yield f"http://{address(201)}:{PORT}"


def client(url, service, region):
    return botocore.session.get_session().create_client(
        service, PLACES[region]["region"], endpoint_url=url, aws_access_key_id="test", aws_secret_access_key="test",
        config=botocore.config.Config(proxies={}, defaults_mode="legacy", read_timeout=240))


@long
def test_another_node_gives_the_sizes_back_after_a_tool_has_removed_the_tags(moto, tmp_path):
    groups = [client(moto, "autoscaling", region) for region in (US, EU)]
    for api in groups:
        api.create_launch_configuration(LaunchConfigurationName="www", ImageId="ami-12c6146b", InstanceType="m5.large")
        api.create_auto_scaling_group(AutoScalingGroupName="www", LaunchConfigurationName="www", MinSize=2, MaxSize=60, DesiredCapacity=20,
                                      AvailabilityZones=[api.meta.region_name + "a"])
    ecs, scaling = client(moto, "ecs", AP), client(moto, "application-autoscaling", AP)
    ecs.create_cluster(clusterName="prod")
    ecs.register_task_definition(family="www", containerDefinitions=[{"name": "www", "image": "www", "memory": 128}])
    ecs.create_service(cluster="prod", serviceName="www", taskDefinition="www", desiredCount=20)
    scaling.register_scalable_target(ResourceId="service/prod/www", MinCapacity=2, MaxCapacity=60, **TARGET)

    def group(api):
        return api.describe_auto_scaling_groups()["AutoScalingGroups"][0]

    def sizes():
        return [*((g["MinSize"], g["DesiredCapacity"]) for g in map(group, groups)),
                (scaling.describe_scalable_targets(**TARGET)["ScalableTargets"][0]["MinCapacity"],
                 ecs.describe_services(cluster="prod", services=["www"])["services"][0]["desiredCount"])]

    (tmp_path / "keys").write_text("[default]\naws_access_key_id=test\naws_secret_access_key=test\n")
    node = f"aws: {{credentials: {{file: '{tmp_path}/keys'}}, endpoint: '{moto}'}}\n"
    with cluster_world({}, starts=False, node=node, provider={"kind": "aws", "object": "www", "in": PLACES}) as w:
        w.until(lambda: w.column("floor_there"), [20] * 3, 120)
        w.say("start")
        w.say("scale", "--min", "45")
        w.until(lambda: w.column("floor_there"), [45] * 3)
        assert sizes() == [(45, 45)] * 3
        groups[0].delete_tags(Tags=group(groups[0])["Tags"])
        w.cluster.nodes[2].kill()
        w.until(lambda: w.regions()[US]["node"], f"{US}-2")
        w.say("stop")
        assert sizes() == [(2, 20)] * 3 and [group(api)["Tags"] for api in groups] == [[], []]
