# SPDX-License-Identifier: Apache-2.0
#
# sticky: a client's network always gets the same endpoint. When one of n endpoints leaves, only its clients move
# (about 1 in n), and they come back when it does. Weights are shares of the networks.
# When: sessions or caches live on one server.
# Watch: a network behind one big resolver moves as one, unless it sends the client's subnet. Adding an endpoint
#   moves about 1 in n + 1.
# Check it with: gtmctl validate --standalone -f sticky.yaml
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
      - {name: www-ap, region: ap-south, addresses: [192.0.2.3], weight: 50}
policies:
  - {name: session-www, pool: www, steer: sticky}
zones:
  - name: example.com
    file: ../standalone/example.com.zone
    names:
      - {name: www, types: [A], policy: session-www}
