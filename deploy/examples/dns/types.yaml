# SPDX-License-Identifier: Apache-2.0
#
# Record types. A policy can answer more than addresses: SRV and HTTPS name a port and protocols, CNAME leads to a
# host elsewhere, and an alias takes the addresses of another name, also at a zone's top, where no CNAME may stand.
# When: services are found by SRV, browsers should learn h3 and addresses at once (HTTPS), or the service lives at a
#   CDN (CNAME).
# Watch: SRV, HTTPS and CNAME need `host` in every endpoint that is to answer; checks go to the addresses.
# Check it with: gtmctl validate --standalone -f types.yaml
regions:
  - {name: us-east, location: [38.9, -77.0]}
  - {name: eu-west, location: [53.3, -6.3]}
monitors:
  - {name: web, kind: http, port: 80, path: /healthz, interval: 1s}
pools:
  - name: www
    monitors: [web]
    endpoints:
      - {name: www-us, region: us-east, addresses: [192.0.2.1], host: us.example.net}
      - {name: www-eu, region: eu-west, addresses: [192.0.2.2], host: eu.example.net}
policies:
  - {name: nearest-www, pool: www, steer: nearest}
zones:
  - name: example.com
    file: ../standalone/example.com.zone
    names:
      - {name: www, types: [A, AAAA, HTTPS], alpn: [h2, h3], policy: nearest-www}
      - {name: _sip._tcp, types: SRV, port: 5060, priority: 10, policy: nearest-www}
      - {name: cdn, types: CNAME, policy: nearest-www}
      - {name: "@", alias: www}       # what is called ALIAS or ANAME elsewhere
