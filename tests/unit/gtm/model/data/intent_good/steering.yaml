regions:
  - {name: a, location: [-90, 180.0], failure_domain: dc1, capacity: {requests_per_s: 1e4}}
  - {name: b, location: [.5, -1.5e1]}
health: {vantages: [b], quorum: all}
monitors:
  - {name: web, kind: http, port: 8080, host: "www.example.com:8080", path: "/a?b=c", method: HEAD, expect: {status: 204}, interval: 100ms, timeout: 200ms, fall: 2, rise: 1}
  - {name: ping, kind: icmp}
  - {name: prom, kind: prometheus, prometheus: "http://10.0.0.1:9090/", query: up, below: 1}
  - {name: run, kind: exec, program: check.sh, args: ["-x", "1"]}
pools:
  - name: www
    monitors: [web, ping]
    failback: {mode: manual, hold: 1d}
    panic: 30%
    endpoints:
      - {name: b1, region: b, addresses: ["2001:DB8::1", 192.0.2.1], weight: 0}
      - {name: a1, region: a, addresses: ["2001:db8::2"], weight: 65535}
  - {name: spare, monitors: [prom], endpoints: [{name: s, region: b, addresses: 192.0.2.9}]}
policies:
  - {name: n, pool: www, steer: nearest, default: b, ttl: 7d}
  - name: g
    pool: www
    steer: geo
    routes:
      - {match: {networks: 192.0.2.1, country: de}, regions: a}
      - {match: {networks: [0.0.0.0/0, "::/0", 198.51.100.128/25], country: [EU-FR, US], continent: eu, subdivision: [us-ca, NA-US-NY], asn: 4294967295}, regions: [b, a]}
  - {name: f, pool: www, steer: failover, order: [a, b], all_down: backup, backup: {pool: spare}}
  - {name: m, pool: www, steer: multivalue, all_down: last_good}
  - {name: m2, pool: www, steer: multivalue, answers: 16, all_down: backup, backup: {policy: m}}
  - {name: w, steer: weighted, to: [{policy: m2, weight: 0}, {pool: spare}, {endpoint: www/a1, weight: 65535}]}
  - {name: later, pool: www, steer: sticky}
zones:
  - name: example.org
    file: example.org.zone
    names:
      - {name: n, policy: n}
      - {name: w, policy: w, ttl: 5m}
