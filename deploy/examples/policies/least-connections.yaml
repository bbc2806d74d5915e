# SPDX-License-Identifier: Apache-2.0
#
# least_connections: shares follow how many connections each endpoint has open, in proportion to what it can serve.
# The number comes from load reports, here from the answer of the health check. Shares move slowly: at most 5 % of
# users in 10 s, and none while every endpoint is within 20 % of its target share.
# When: connections are long and unequal: websockets, streams, games.
# Watch: gtm_health_load_errors_total: an endpoint whose report cannot be read keeps its weight. Users follow a change
#   only after the TTL, so keep it short.
# Check it with: gtmctl validate --standalone -f least-connections.yaml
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
  - {name: balanced-www, pool: www, steer: least_connections, ttl: 10s}
zones:
  - name: example.com
    file: ../standalone/example.com.zone
    names:
      - {name: www, types: [A], policy: balanced-www}
