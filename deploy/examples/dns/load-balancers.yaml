# SPDX-License-Identifier: Apache-2.0
#
# Endpoints by name: gtm looks up their addresses, checks each, and answers with the healthy ones, also at the apex.
# When: a region stands behind a cloud load balancer, or its servers are registered in Consul or Kubernetes.
# Watch: gtmctl endpoint list shows the addresses and their age. NameNotResolved says that gtm is keeping the last ones.
# Check it with: gtmctl validate --standalone -f load-balancers.yaml
regions:
  - {name: us-east, location: [38.9, -77.0]}
  - {name: eu-west, location: [53.3, -6.3]}
monitors:
  - {name: web, kind: https, host: example.com, path: /healthz}
pools:
  - name: www
    monitors: [web]
    endpoints:
      - {name: us, region: us-east, host: lb-us.example.net, resolve: true, families: [ipv4, ipv6]}
      - {name: eu, region: eu-west, host: lb-eu.example.net, resolve: true, families: [ipv4, ipv6]}
  - name: internal
    monitors: [web]
    endpoints:                        # private addresses are refused without allow_networks
      - {name: consul, region: us-east, discover: {srv: _api._tcp.service.consul}, allow_networks: [10.0.0.0/8]}
      - {name: pods, region: eu-west, discover: {srv: _https._tcp.api.shop.svc.cluster.local}, allow_networks: [10.0.0.0/8]}
policies:
  - {name: nearest, pool: www, steer: nearest}
  - {name: internal, pool: internal, steer: nearest}
zones:
  - name: example.com
    file: ../standalone/example.com.zone
    names:
      - {name: "@", types: [A, AAAA], policy: nearest}
      - {name: shop, types: [CNAME], policy: nearest}    # follows the same health checks
      - {name: internal, types: [A], policy: internal}
