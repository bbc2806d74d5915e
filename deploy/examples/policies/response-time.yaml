# SPDX-License-Identifier: Apache-2.0
#
# response_time: shares follow how fast each endpoint answers. Without `load: {latency_ms: ...}` it is the time that
# the check itself takes.
# When: endpoints differ in strength and nobody keeps their weights up to date.
# Watch: the check's own time includes the distance from gtmd, so between regions, report the time that users see.
#   gtm_health_check_duration_seconds.
# Check it with: gtmctl validate --standalone -f response-time.yaml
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
  - {name: fast-www, pool: www, steer: response_time, ttl: 10s}
zones:
  - name: example.com
    file: ../standalone/example.com.zone
    names:
      - {name: www, types: [A], policy: fast-www}
