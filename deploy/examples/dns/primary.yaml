# SPDX-License-Identifier: Apache-2.0
#
# Transfers out: other name servers keep copies of the zone, and are notified when it changes (NOTIFY). In a copy, the
# dynamic names have fixed records, which are what a client of unknown location would get. gtm
# raises the serial when they change, so a copy follows health checks, but not the client's location.
# When: a second provider should hold the zone, as a last resort or for its static part.
# Watch: gtm_dns_transfers_out_total, gtm_zone_serial; ZoneSerial in gtmctl problems says that a file changed and its
#   serial did not, so that no secondary fetches it.
# Check it with: gtmctl validate --standalone -f primary.yaml
regions:
  - {name: us-east, location: [38.9, -77.0]}
  - {name: eu-west, location: [53.3, -6.3]}
  - {name: ap-south, location: [1.35, 103.8]}
monitors:
  - {name: web, kind: http, port: 80, path: /healthz, interval: 1s}
keys:                                 # the same name, algorithm and secret on both sides
  - name: transfer.example
    algorithm: hmac-sha256            # the default
    secret: {file: transfer.key}      # base64, from: openssl rand -base64 32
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
    file: ../standalone/example.com.zone
    secondaries:                      # are notified of changes, and may transfer the zone
      - {address: 198.51.100.53, key: transfer.example}
      - {address: "2001:db8::53", port: 5353}
    secondaries_follow: true          # the default; false if the secondaries have a primary outside this cluster
    transfer:                         # who else may transfer it
      - {networks: [10.0.0.0/8], key: transfer.example}
    names:
      - {name: www, types: [A], policy: nearest-www}
