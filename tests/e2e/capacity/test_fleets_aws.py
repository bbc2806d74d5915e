# SPDX-License-Identifier: Apache-2.0
"""A fleet on a real gtmd, from start to stop, with tests/support/aws.py as its endpoint. The numbers: fleet_world.py."""
import contextlib

from cluster_harness import REGIONS
from fleet_world import AP, EU, US, Server, World
from harness import ZONE, address, gtmd  # which puts tests/support on the path
from aws import KEY, SECRET, Aws


def test_groups_and_a_service_carry_a_lost_region():
    w = World({})
    with contextlib.ExitStack() as stack:
        aws = stack.enter_context(Aws())
        us, eu = (aws.region(name).add_group("www", 2, 100, 20) for name in ("us-east-1", "eu-west-1"))
        aws.region("ap-south-1").add_service("prod", "www", 20, (2, 100))
        aws.region("eu-west-1").quotas["L-1216C47A"] = 80
        places = {US: {"region": "us-east-1"}, EU: {"region": "eu-west-1"}, AP: {"region": "ap-south-1", "cluster": "prod"}}
        w.webs = {r: stack.enter_context(contextlib.closing(Server(address(11 + i)))) for i, r in enumerate(REGIONS)}
        files = {"example.com.zone": ZONE, "keys": f"[default]\naws_access_key_id={KEY}\naws_secret_access_key={SECRET}\n"}
        w.node = stack.enter_context(gtmd(w.intent(provider={"kind": "aws", "object": "www", "in": places}), zones=files,
                                          node=f"aws: {{credentials: {{file: keys}}, endpoint: '{aws.url}'}}\n"))

        def floors():
            return [us["MinSize"], eu["MinSize"], aws.region("ap-south-1").targets["service/prod/www"]["MinCapacity"]]

        w.until(lambda: (w.column("floor"), w.column("ceiling")), ([27] * 3, [100, 40, 100]))
        assert "L-1216C47A" in w.regions()[EU]["ceiling_is"] and not aws.writes()
        aws.denied = {"UpdateAutoScalingGroup"}
        refusal = w.say("start", code=5)
        print(refusal)
        assert "allow autoscaling:UpdateAutoScalingGroup" in refusal
        aws.denied = set()
        print(w.say("start"))
        w.until(lambda: (floors(), w.column("ready")), ([27] * 3, [27] * 3))
        w.webs[US].set("stopped")
        w.until(lambda: min(floors()[1:]) >= 29, True)  # the 29 itself can come and go between two looks
        assert floors()[0] == 27
        print(w.ctl("fleet", "show", "www"))
        w.say("stop")
        w.until(lambda: (floors(), eu["Tags"]), ([2] * 3, []))
        assert SECRET not in w.node.log_text()
