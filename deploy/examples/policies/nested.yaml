# SPDX-License-Identifier: Apache-2.0
#
# Policies inside policies: a route of a geo policy and a target of a weighted one may be a policy of its own, up to
# 8 deep and without loops. Here Europe splits its users between two versions, everybody else gets the nearest
# region.
# When: one rule decides where and another how, such as a canary on one continent.
# Watch: gtmctl explain walks through all of them, step by step.
# Check it with: gtmctl validate --standalone -f nested.yaml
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
  - name: next
    monitors: [web]
    endpoints:
      - {name: next-eu, region: eu-west, addresses: [192.0.2.12]}
policies:
  - {name: next-eu, pool: next, steer: sticky}
  - {name: all-www, pool: www, steer: nearest}
  - name: split-eu
    steer: weighted
    to:
      - {policy: all-www, weight: 95}
      - {policy: next-eu, weight: 5}
  - name: world-www
    pool: www
    steer: geo
    routes:
      - {match: {continent: EU}, policy: split-eu}
      - {match: {continent: [AS, OC]}, regions: [ap-south, us-east]}
    default: [us-east, eu-west]
zones:
  - name: example.com
    file: ../standalone/example.com.zone
    names:
      - {name: www, types: [A], policy: world-www}
