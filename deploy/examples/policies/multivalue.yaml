# SPDX-License-Identifier: Apache-2.0
#
# multivalue: up to `answers` healthy addresses in one answer; the client tries one after the other.
# When: clients retry (browsers do) and all addresses are about equally good.
# Watch: the size of the answers; no region is preferred.
# Check it with: gtmctl validate --standalone -f multivalue.yaml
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
  - {name: many-www, pool: www, steer: multivalue, answers: 3, ttl: 30s}
zones:
  - name: example.com
    file: ../standalone/example.com.zone
    names:
      - {name: www, types: [A], policy: many-www}
