# SPDX-License-Identifier: Apache-2.0
#
# spillover: a full region overflows users to the next one. Utilisation is the `load` that endpoints report, or their
# requests per second divided by their capacity. Above `high`, more and more users go elsewhere, until it is below `low`.
# When: a region can be full before it is broken.
# Watch: events of type Spillover. Without fresh reports, the overflow stays as it is. If all regions are full, there is none.
#   Users follow a change only after the TTL.
# Check it with: gtmctl validate --standalone -f spillover.yaml
regions:
  - {name: us-east, location: [38.9, -77.0]}
  - {name: eu-west, location: [53.3, -6.3]}
  - {name: ap-south, location: [1.35, 103.8]}
monitors:
  - name: web
    kind: http
    path: /healthz                    # answers {"requests_per_s": 310}
    load: {requests_per_s: /requests_per_s}
pools:
  - name: www
    monitors: [web]
    spillover: {low: 70%, high: 85%}
    endpoints:
      - {name: www-us, region: us-east, addresses: [192.0.2.1], capacity: {requests_per_s: 1000}}
      - {name: www-eu, region: eu-west, addresses: [192.0.2.2], capacity: {requests_per_s: 400}}
      - {name: www-ap, region: ap-south, addresses: [192.0.2.3], capacity: {requests_per_s: 400}}
policies:
  - {name: nearest-www, pool: www, steer: nearest, ttl: 20s}
zones:
  - name: example.com
    file: ../standalone/example.com.zone
    names:
      - {name: www, types: [A], policy: nearest-www}
