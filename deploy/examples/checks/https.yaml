# SPDX-License-Identifier: Apache-2.0
#
# https: like http, over TLS. The certificate must be valid, have the right name and not expire soon. With `cert` and
# `key`, the check presents a client certificate. HTTP/2 is used where the server offers it.
# When: users connect over HTTPS. An expired certificate is an outage that a plain http check does not see.
# Watch: gtmctl health list says what is wrong with a certificate. `expires` removes a server before its users notice, so
#   make sure that other servers are left, and watch the dates.
# Check it with: gtmctl validate --standalone -f https.yaml
regions:
  - {name: us-east, location: [38.9, -77.0]}
monitors:
  - name: public
    kind: https
    path: /healthz
    host: www.example.com             # the Host header, and the name in the certificate
    expect: {status: [200], body: ok}
    tls: {expires: 7d}                # the check fails a week before the certificate expires
  - name: internal
    kind: https
    port: 8443
    http_version: "2"                 # the check fails without HTTP/2
    tls:
      ca: ca.pem                      # your own CA instead of the system's; relative to this file's folder
      name: internal.example.com
      cert: client.pem
      key: client.key
pools:
  - name: service
    monitors: [public, internal]
    endpoints:
      - {name: a, region: us-east, addresses: [192.0.2.1, "2001:db8::1"]}
      - {name: b, region: us-east, addresses: [192.0.2.2]}
policies:
  - {name: any, pool: service, steer: multivalue, answers: 2}
zones:
  - name: example.com
    file: ../standalone/example.com.zone
    names:
      - {name: service, types: [A, AAAA], policy: any}
