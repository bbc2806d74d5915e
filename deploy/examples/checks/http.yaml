# SPDX-License-Identifier: Apache-2.0
#
# http: a request to each address of each endpoint. It passes when the status is one of `expect.status` (200 to 299
# when left out) and the first 64 KiB of the answer contain `expect.body`. A redirect is not followed. One failure
# (or a check that is late) is confirmed at once by a second one; `fall` failures in a row make an address down,
# `rise` passes bring it back.
# When: always, where there is HTTP. Request a page that uses what the service depends on, and nothing more.
# Watch: gtmctl health list for the details; gtm_health_checks_total by result. If a page fails everywhere at once,
#   `panic` keeps the endpoints in the answers (see ../policies/recovery.yaml).
# Check it with: gtmctl validate --standalone -f http.yaml
regions:
  - {name: us-east, location: [38.9, -77.0]}
monitors:
  - name: web
    kind: http
    port: 8080
    method: GET
    path: /healthz?full=1
    host: service.example.com         # the Host header; the address itself when left out
    expect: {status: [200, 204], body: '"status":"ok"'}
    interval: 500ms
    fall: 2
    rise: 2
pools:
  - name: service
    monitors: [web]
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
