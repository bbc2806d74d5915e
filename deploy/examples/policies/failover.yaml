# SPDX-License-Identifier: Apache-2.0
#
# failover: everybody gets the first region of `order` that is healthy.
# When: one place serves and others stand by, as with a database behind it.
# Watch: the failback. With `failback: {mode: manual}` in the pool (see recovery.yaml), an operator decides it. The
#   shorter the TTL, the sooner users follow.
# Check it with: gtmctl validate --standalone -f failover.yaml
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
  - {name: primary-www, pool: www, steer: failover, order: [us-east, eu-west, ap-south], ttl: 10s}
zones:
  - name: example.com
    file: ../standalone/example.com.zone
    names:
      - {name: www, types: [A], policy: primary-www}
