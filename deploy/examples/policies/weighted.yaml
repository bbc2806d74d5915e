# SPDX-License-Identifier: Apache-2.0
#
# weighted: a share of the answers to each target, by weight. A target is a policy, a pool or one endpoint; one with
# weight 0 gets users only when no other can answer. Here one answer in ten goes by the rules of `canary-www`.
# When: a new version gets a few users first, or sites of unequal size share the users.
# Watch: the shares are shares of answers, and big resolvers cache one answer for many users, so allow some minutes. A user may
#   switch between targets; use sticky to prevent that.
# Check it with: gtmctl validate --standalone -f weighted.yaml
regions:
  - {name: us-east, location: [38.9, -77.0]}
  - {name: eu-west, location: [53.3, -6.3]}
  - {name: ap-south, location: [1.35, 103.8]}
monitors:
  - {name: web, kind: http, port: 80, path: /healthz, interval: 1s}
pools:
  - name: www
    monitors: [web]
    endpoints:
      - {name: www-us, region: us-east, addresses: [192.0.2.1]}
      - {name: www-eu, region: eu-west, addresses: [192.0.2.2]}
      - {name: www-ap, region: ap-south, addresses: [192.0.2.3]}
policies:
  - {name: nearest-www, pool: www, steer: nearest, ttl: 30s}
  - {name: canary-www, pool: www, steer: failover, order: [ap-south]}
  - name: weighted-www
    steer: weighted
    to:
      - {policy: nearest-www, weight: 90}
      - {policy: canary-www, weight: 10}
      - {endpoint: www/www-us, weight: 0}
  - {name: even-www, steer: weighted, pool: www}   # without `to`: among the endpoints of the pool, by their weights
zones:
  - name: example.com
    file: ../standalone/example.com.zone
    names:
      - {name: www, types: [A], policy: weighted-www}
