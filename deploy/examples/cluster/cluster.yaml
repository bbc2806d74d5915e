# SPDX-License-Identifier: Apache-2.0
#
# The cluster configuration: run gtmctl apply -f cluster.yaml on any node. It is uploaded with the zone files that it names.
# When: three regions serve, and each also checks health.
# Watch: gtmctl status, gtmctl problems; gtm_intent_revision is the same on every node.
# Check it with: gtmctl validate -f cluster.yaml
regions:
  - {name: us-east, location: [38.9, -77.0]}
  - {name: eu-west, location: [53.3, -6.3]}
  - {name: ap-south, location: [1.35, 103.8]}

# A server is down when a majority of these regions see it down; a region's nodes have one vote together. The connectivity checks
# (canaries) take the vote from nodes whose own network is broken. Use public resolvers, or any outside address that always responds.
health:
  vantages: [us-east, eu-west, ap-south]
  quorum: majority
  local_verdicts: true     # an address that only one region cannot reach is removed for that region's users
  canaries: [{address: 9.9.9.9, port: 53}, {address: 1.1.1.1, port: 53}, {address: 8.8.8.8, port: 53}]

monitors:
  - {name: web, kind: http, port: 80, path: /healthz, interval: 1s, fall: 2, rise: 3}

pools:
  - name: www
    monitors: [web]
    failback: {hold: 30s, ramp: 5m}
    endpoints:
      - {name: www-us, region: us-east, addresses: [192.0.2.1], capacity: {requests_per_s: 20000}}
      - {name: www-eu, region: eu-west, addresses: [192.0.2.2], capacity: {requests_per_s: 20000}}
      - {name: www-ap, region: ap-south, addresses: [192.0.2.3], capacity: {requests_per_s: 20000}}

policies:
  - {name: nearest-www, pool: www, steer: nearest, ttl: 30s}

zones:
  - name: example.com
    file: example.com.zone
    names:
      - {name: www, types: [A], policy: nearest-www}

# Safety rules. An override can break one only if you name that rule (gtmctl rule list).
rules:
  - {name: never-empty, kind: answers_left, min: 1}
  - {name: one-at-a-time, kind: regions_out, max: 1}
  - {name: room, kind: capacity_left, min: 1.0, when: planned}
  - {name: freeze, kind: gate, switch: change-freeze, allow: off}
