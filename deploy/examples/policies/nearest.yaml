# SPDX-License-Identifier: Apache-2.0
#
# nearest: the healthy region that is closest to the client's network. Clients whose location is
# unknown get the regions in the order of `default`, which is the order above when it is left out.
# When: the same service runs in several places and users should go to the closest: the usual case.
# Watch: gtmctl geo status: without a database everybody gets the default order. gtmctl explain says the distances.
# Check it with: gtmctl validate --standalone -f nearest.yaml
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
  - {name: nearest-www, pool: www, steer: nearest, default: [eu-west, us-east, ap-south], ttl: 30s}
zones:
  - name: example.com
    file: ../standalone/example.com.zone
    names:
      - {name: www, types: [A], policy: nearest-www}
