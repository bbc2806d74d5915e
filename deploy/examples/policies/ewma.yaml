# SPDX-License-Identifier: Apache-2.0
#
# ewma: shares follow a moving average of response time and connections together, so that a short spike moves nobody.
# When: load is uneven and noisy, and both numbers are reported.
# Watch: gtmctl explain for the weights. At most 5 % of users move in 10 s, and none move while all endpoints
#   are within 20 % of their target share.
# Check it with: gtmctl validate --standalone -f ewma.yaml
regions:
  - {name: us-east, location: [38.9, -77.0]}
  - {name: eu-west, location: [53.3, -6.3]}
  - {name: ap-south, location: [1.35, 103.8]}
monitors:
  - name: web
    kind: http
    path: /healthz                    # answers {"load": 0.4, "connections": 120, "latency_ms": 18}
    load: {load: /load, connections: /connections, latency_ms: /latency_ms}
pools:
  - name: www
    monitors: [web]
    endpoints:
      - {name: www-us, region: us-east, addresses: [192.0.2.1]}
      - {name: www-eu, region: eu-west, addresses: [192.0.2.2]}
      - {name: www-ap, region: ap-south, addresses: [192.0.2.3]}
policies:
  - {name: smooth-www, pool: www, steer: ewma, ttl: 10s}
zones:
  - name: example.com
    file: ../standalone/example.com.zone
    names:
      - {name: www, types: [A], policy: smooth-www}
