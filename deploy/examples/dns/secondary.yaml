# SPDX-License-Identifier: Apache-2.0
#
# Transfers in: the static part of the zone comes from a hidden primary; a copy is kept in data_dir. The dynamic
# names are added here.
# When: another system (a registrar, an IPAM, BIND) keeps the zone.
# Watch: gtmctl zone show: serial and when the primaries are checked next. ZoneRefreshFailed warns; after the SOA's
#   expire the zone answers SERVFAIL (ZoneExpired).
# Check it with: gtmctl validate -f secondary.yaml
regions:
  - {name: us-east, location: [38.9, -77.0]}
  - {name: eu-west, location: [53.3, -6.3]}
  - {name: ap-south, location: [1.35, 103.8]}
monitors:
  - {name: web, kind: http, port: 80, path: /healthz, interval: 1s}
keys:
  - {name: transfer.example, secret: {file: transfer.key}}
pools:
  - name: www
    monitors: [web]
    endpoints:
      - {name: www-us, region: us-east, addresses: [192.0.2.1]}
      - {name: www-eu, region: eu-west, addresses: [192.0.2.2]}
      - {name: www-ap, region: ap-south, addresses: [192.0.2.3]}
policies:
  - {name: nearest-www, pool: www, steer: nearest}
zones:
  - name: example.com
    primaries:                        # instead of `file`; gtm takes the newest zone that one has
      - {address: 192.0.2.53, key: transfer.example}
      - {address: "2001:db8:1::53", key: transfer.example}
    names:
      - {name: www, types: [A], policy: nearest-www}
