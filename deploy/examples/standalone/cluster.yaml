# SPDX-License-Identifier: Apache-2.0
#
# /etc/gtm/cluster.yaml: the cluster configuration; see gtm.yaml(5). Three regions serve www.example.com; users get the
# nearest one that is healthy.
#   gtmctl validate -f cluster.yaml     reports all errors, with line and column
#   gtmctl reload                       loads the file, all or nothing

# The regions that can serve. `nearest` measures the distance to their location (latitude, longitude).
regions:
  - {name: us-east, location: [38.9, -77.0]}
  - {name: eu-west, location: [53.3, -6.3]}
  - {name: ap-south, location: [1.35, 103.8]}

# How to find out whether a server works. It is down after 2 failures in a row and up after 3 passes.
monitors:
  - name: web
    kind: http
    port: 80
    path: /healthz
    host: www.example.com
    expect: {status: [200], body: ok}
    interval: 1s
    fall: 2
    rise: 3

# The servers of one service.
pools:
  - name: www
    monitors: [web]
    endpoints:
      - {name: www-us, region: us-east, addresses: [192.0.2.1, "2001:db8:1::1"]}
      - {name: www-eu, region: eu-west, addresses: [192.0.2.2, "2001:db8:2::1"]}
      - {name: www-ap, region: ap-south, addresses: [192.0.2.3, "2001:db8:3::1"]}

# Which of those servers a client gets.
policies:
  - name: nearest-www
    pool: www
    steer: nearest
    all_down: fail_open             # if nothing is healthy, answer as if everything were, rather than not at all
    ttl: 30s

# The zones. Their records come from the zone file, and `names` are answered by a policy.
zones:
  - name: example.com
    file: example.com.zone
    names:
      - {name: www, types: [A, AAAA], policy: nearest-www}
      - {name: "@", types: [A, AAAA], policy: nearest-www}
