# SPDX-License-Identifier: Apache-2.0
"""One provider without gtmd, by tests/support/programs/act_driver.c. Answers are dicts: code, text, retry_ms, and what was seen."""
import json
import subprocess

from harness import BUILD, DEADLINE_S

CLUSTER = """
regions: [{name: us-east, cloud: aws/us-east-1}, {name: eu-west}]
pools:
  - name: www
    endpoints: [{name: a, region: us-east, addresses: [192.0.2.1]}, {name: b, region: eu-west, addresses: [192.0.2.2]}]
fleets:
  - {name: www, pool: www, regions: [us-east, eu-west], unit: requests_per_s, provider: %s,
     types: [{name: m5.large, units: 100, vcpu: 2}, {name: m5.xlarge, units: 200, vcpu: 4}, {name: c5.large, units: 100, vcpu: 2}]}
"""


class Driver:
    """`provider` and `node` are YAML: the fleet's provider, and more lines of the node file. `opened` tells how opening went."""

    def __init__(self, folder, provider, node="", region="us-east", env=None):
        (folder / "cluster.yaml").write_text(CLUSTER % provider)
        (folder / "node.yaml").write_text(f"node: {{name: n, region: us-east}}\ncluster_file: cluster.yaml\n{node}\n")
        self.process = subprocess.Popen([str(BUILD / "tests" / "act_driver"), str(folder / "node.yaml"), "www", region],
                                        stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True, env=env)
        self.opened = json.loads(self.process.stdout.readline())

    def call(self, call, **more):
        assert self.opened["code"] == "ok", self.opened["text"]
        print(json.dumps({"call": call, **more}), file=self.process.stdin, flush=True)
        return json.loads(self.process.stdout.readline())

    def ok(self, call, **more):
        answer = self.call(call, **more)
        assert answer["code"] == "ok", answer["text"]
        return answer

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.process.communicate(timeout=DEADLINE_S)
        assert self.process.returncode == 0
