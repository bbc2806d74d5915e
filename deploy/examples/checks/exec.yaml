# SPDX-License-Identifier: Apache-2.0
#
# exec: runs a program from the node file's `exec_dir`, named without a path. Exit status 0 is healthy. It is killed with
# all its children when `timeout` has passed. What it prints can carry a load report.
# When: no other kind can tell, such as the length of a queue. It costs a process each time: use long intervals.
# Watch: gtm_health_exec_waiting (64 run at a time), and gtmctl health list: a program that may not be run (group or
#   others can write to it or its folder; see gtmd(8)) leaves the health as it was.
# Check it with: gtmctl validate --standalone -f exec.yaml
regions:
  - {name: us-east, location: [38.9, -77.0]}
monitors:
  - name: script
    kind: exec
    program: check-queue              # exec_dir/check-queue
    args: ["{address}", "--port", "{port}", "--name", "{pool}/{endpoint}"]
    port: 5672
    interval: 5s
    timeout: 3s
    load: {load: /utilisation}        # it prints {"utilisation": 0.35}
pools:
  - name: service
    monitors: [script]
    endpoints:
      - {name: a, region: us-east, addresses: [192.0.2.1, "2001:db8::1"]}
      - {name: b, region: us-east, addresses: [192.0.2.2]}
policies:
  - {name: any, pool: service, steer: multivalue, answers: 2}
zones:
  - name: example.com
    file: ../standalone/example.com.zone
    names:
      - {name: service, types: [A, AAAA], policy: any}
