# SPDX-License-Identifier: Apache-2.0
#
# autoshift: the users of an impaired region go to their next region, as far as that has headroom, and return by themselves.
# When: a region can fail a part of its requests while its health checks pass. It is on because the monitor reads `load`.
# Watch: the problem RegionImpaired. Five per cent of the users stay. Errors that all regions share move nobody.
# Check it with: gtmctl validate --standalone -f autoshift.yaml
regions:
  - {name: us-east, location: [38.9, -77.0]}
  - {name: eu-west, location: [53.3, -6.3]}
  - {name: ap-south, location: [1.35, 103.8]}
monitors:
  - name: web
    kind: http
    path: /healthz                    # answers {"requests_per_s": 310, "load": 0.4, "errors": 0.002}
    load: {requests_per_s: /requests_per_s, load: /load, errors: /errors}
pools:
  - name: www
    monitors: [web]
    failback: {hold: 30s, ramp: 2m}
    endpoints:
      - {name: www-us, region: us-east, addresses: [192.0.2.1]}
      - {name: www-eu, region: eu-west, addresses: [192.0.2.2]}
      - {name: www-ap, region: ap-south, addresses: [192.0.2.3]}
policies:
  - {name: nearest-www, pool: www, steer: nearest, ttl: 20s}
zones:
  - name: example.com
    file: ../standalone/example.com.zone
    names:
      - {name: www, types: [A], policy: nearest-www}
