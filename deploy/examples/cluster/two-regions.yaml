# SPDX-License-Identifier: Apache-2.0
#
# Two regions serve, and a third location is the witness. This is the most common deployment. See witness-node.yaml.
# When: there are two data centres.
# Watch: gtmctl problems: VantageMissing means that after one more loss, the nodes can no longer agree on health.
# Check it with: gtmctl validate -f two-regions.yaml
regions:
  - {name: us-east, location: [38.9, -77.0]}
  - {name: eu-west, location: [53.3, -6.3]}
  - {name: frankfurt, location: [50.1, 8.7]}     # no endpoint of any pool: it only watches

health:
  vantages: [us-east, eu-west, frankfurt]
  quorum: majority
  local_verdicts: true     # an address that only one region cannot reach is removed for that region's users

monitors:
  - {name: web, kind: http, port: 80, path: /healthz, interval: 1s}

pools:
  - name: www
    monitors: [web]
    endpoints:
      - {name: www-us, region: us-east, addresses: [192.0.2.1]}
      - {name: www-eu, region: eu-west, addresses: [192.0.2.2]}

policies:
  - {name: nearest-www, pool: www, steer: nearest, ttl: 30s}

zones:
  - name: example.com
    file: example.com.zone
    names:
      - {name: www, types: [A], policy: nearest-www}
