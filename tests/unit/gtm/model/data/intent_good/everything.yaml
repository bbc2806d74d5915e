regions: [{name: a, location: [1, 2]}, {name: b, location: [3, 4]}]
keys:
  - {name: k.example, secret: {file: k}}
  - {name: k2, algorithm: hmac-sha512, secret: {file: /k2}}
monitors:
  - {name: m0, kind: https, http_version: "2", tls: {ca: ca.pem, name: x.example, cert: c, key: k, expires: 7d}, load: {load: /load, connections: /c, errors: /e}}
  - {name: m1, kind: http, http_version: 1.1, keep_alive: true}
  - {name: m2, kind: tls, port: 1, send: x, tls: {insecure: true}}
  - {name: m3, kind: dns, ask: {name: a.example., type: TXT, transport: tcp}, expect: {rcode: NXDOMAIN, answer: hey}}
  - {name: m4, kind: dns}
  - {name: m5, kind: grpc, port: 5, service: s, tls: {}}
  - {name: m6, kind: exec, program: p, args: ["-x", "{address}"], port: 7}
  - {name: m7, kind: push, token: {file: t}}
  - {name: m8, kind: icmp, interval: 200ms}
pools:
  - {name: p, monitors: [m0, m7], require: any, degraded_weight: 0.2, flap: {half_life: 0s}, spillover: {low: 0.7, high: 90%}, endpoints: [{name: e, region: a, host: e.example.}, {name: f, host: f.example, region: a, addresses: 192.0.2.1}]}
  - {name: q, monitors: [m2, m3, m4], require: 2, autoshift: true, partial_failover: true, degraded_weight: 10%, flap: {half_life: 90s, suppress: 2.5, hold: 1h}, endpoints: [{name: e, region: a, addresses: [192.0.2.7]}, {name: f, region: b, addresses: 192.0.2.8}]}
policies:
  - {name: l, pool: p, steer: latency, latency: {table: t.csv}}
  - {name: c, pool: p, steer: least_connections}
  - {name: r, pool: p, steer: response_time, all_down: fail_closed}
  - {name: e, pool: p, steer: ewma}
  - {name: s, pool: p, steer: sticky, default: a}
  - {name: g, pool: p, steer: geo, routes: [{match: {continent: EU}, policy: l}, {match: {country: US}, regions: a}], default: a}
zones:
  - name: example.com
    file: z
    secondaries: [{address: 192.0.2.9, key: k2}]
    transfer: [{networks: 10.0.0.0/8}, {key: k.example}, {networks: [0.0.0.0/0, "::/0"], key: k2}]
    names:
      - {name: "@", alias: www}
      - {name: c, types: CNAME, policy: l}
      - {name: abs, types: AAAA, alias: WWW.example.net., ttl: 1m}
      - {name: b, types: SVCB, policy: g}
      - {name: s, types: [SRV, HTTPS, A], port: 443, priority: 2, alpn: [h2, h3], policy: g}
  - {name: sec.example, primaries: {address: "2001:db8::1", port: 54, key: k.example}}
signals:
  - {name: h, haproxy: {backends: app, stats: {a: "http://192.0.2.7/"}, hard_stop_after: 1h}}
  - {name: s, prometheus: "http://192.0.2.9/", query: x, region_label: region}
capacity:
  load: [{pool: p, requests_per_s: h, errors: s}, {pool: q, requests_per_s: s, errors_per_s: s, latency_ms: s}]
groups:
  - {name: g, driver: postgresql, mode: synchronous, failover: {slow_commit: 250ms, on_shutdown: switchover}, members: [{name: a, region: a, addresses: 192.0.2.1}, {name: b, region: b, addresses: 192.0.2.2}]}
drills: [{name: d, level: fault, errors: 25%, with: {region: a}, schedule: "0 3 * * *"}]
