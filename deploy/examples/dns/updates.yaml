# SPDX-License-Identifier: Apache-2.0
#
# Updates (RFC 2136): programs add records to the zone, beside its file. Each key owns what it adds, and can touch
# neither the file's records nor the names that policies answer.
# When: certificates by DNS-01 (cert-manager, certbot, lego), records from Terraform (updates.tf) or octoDNS (octodns.yml).
# Watch: gtm_dns_updates_total; UpdateRefused in gtmctl problems says why a client was refused.
# Check it with: gtmctl validate --standalone -f updates.yaml
regions:
  - {name: us-east, location: [38.9, -77.0]}
  - {name: eu-west, location: [53.3, -6.3]}
monitors:
  - {name: web, kind: http, port: 80, path: /healthz, interval: 1s}
keys:                                 # one for each program; the files are on every node
  - {name: acme, secret: {file: acme.key}}   # base64, from: openssl rand -base64 32
  - {name: terraform, secret: {file: terraform.key}}
  - {name: octodns, secret: {file: octodns.key}}
pools:
  - name: www
    monitors: [web]
    endpoints:
      - {name: www-us, region: us-east, addresses: [192.0.2.1]}
      - {name: www-eu, region: eu-west, addresses: [192.0.2.2]}
policies:
  - {name: nearest-www, pool: www, steer: nearest}
zones:
  - name: example.com
    file: ../standalone/example.com.zone
    updates:
      - {key: acme, names: "_acme-challenge.*", types: TXT}
      - {key: terraform, names: [app, "*.app"], networks: 10.0.0.0/8}
      - {key: octodns, networks: 10.0.0.0/8}   # any name and type, so it may transfer the zone, too
      - {operator: external-dns, names: "*.k8s"}   # no key: a certificate, through the API
    names:
      - {name: www, types: [A], policy: nearest-www}
