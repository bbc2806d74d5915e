# SPDX-License-Identifier: Apache-2.0
# cluster.yaml
regions:
  - {name: us-east, location: [38.9, -77.0]}
  - {name: eu-west, location: [53.3, -6.3]}
  - {name: ap-south, location: [1.35, 103.8]}
health: {vantages: [us-east, eu-west, ap-south], quorum: majority, local_verdicts: true}      # the configured probing regions, not those that report
monitors:
  - {name: web, kind: https, port: 443, path: /healthz, expect: {status: [200], body: ok}, interval: 1s, fall: 2, rise: 3}
pools:
  - name: www
    monitors: [web]
    failback: {mode: auto, hold: 30s, ramp: 5m}                         # hold before a recovered endpoint serves again, then slow start
    endpoints:
      - {name: www-us, region: us-east, addresses: [192.0.2.1, "2001:db8::1"], weight: 100, capacity: {requests_per_s: 20000}}
      - {name: www-eu, region: eu-west, addresses: [192.0.2.2, "2001:db8::2"]}
      - {name: www-ap, region: ap-south, addresses: [192.0.2.3, "2001:db8::3"]}
policies:
  - {name: nearest-www, pool: www, steer: nearest, all_down: fail_open, answers: 1, ttl: 30s}
  - name: geo-www
    pool: www
    steer: geo
    routes:                                                             # first match wins
      - {match: {networks: ["198.51.100.0/24"]}, regions: [us-east]}
      - {match: {country: [DE, FR]}, regions: [eu-west, us-east]}
      - {match: {continent: [AS, OC]}, regions: [ap-south]}
      - {match: {asn: [64500]}, regions: [us-east]}
    default: [us-east, eu-west, ap-south]
  - {name: primary-www, pool: www, steer: failover, order: [us-east, eu-west, ap-south]}
  - {name: canary, steer: weighted, to: [{policy: nearest-www, weight: 90}, {policy: geo-www, weight: 10}]}   # policy, pool or endpoint
zones:
  - name: example.com
    file: example.com.zone
    names:
      - {name: www, types: [A, AAAA], policy: nearest-www}
      - {name: writer.orders, types: [A], group: orders, role: writer, ttl: 5s}            # only the member that holds the epoch
      - {name: reader.orders, types: [A], group: orders, role: reader, max_lag: 5s, ttl: 5s}
groups:
  - name: orders
    driver: postgresql
    mode: synchronous                                # or asynchronous
    sync: {acks: 1, when_no_voter: block}            # acks: standbys that must have a write; `continue` keeps writing without them, and records that
    members:
      - {name: pg-us, region: us-east, addresses: [10.0.1.9], dsn: "host=10.0.1.9 dbname=postgres user=gtm", password: {file: pg.pw}}
      - {name: pg-eu, region: eu-west, addresses: [10.0.2.9], dsn: "…"}
      - {name: pg-ap, region: ap-south, addresses: [10.0.3.9], dsn: "…"}                   # with `async: true`, a member is never a synchronous standby
    targets: {rpo: 0s, rto: 30s}
    failover: {mode: auto, cooldown: 1h, pairs: [[us-east, eu-west], [us-east, ap-south], [eu-west, ap-south]]}   # auto | approve | manual
    failback: manual
    on_store_loss: promise                           # promise | keep | fence
rules:                                               # safety rules; these are the defaults
  - {name: never-empty, kind: answers_left, min: 1}
  - {name: one-at-a-time, kind: regions_out, max: 1}
  - {name: room, kind: capacity_left, min: 1.0, when: planned}
  - {name: freeze, kind: gate, switch: change-freeze, allow: off}
  - {name: settle, kind: cooldown, time: 1m, when: planned}
plans:
  - name: leave-region
    parameters: [region, to]
    steps:
      - {name: check, verify: {groups: [orders], max_lag: 1s}}
      - {name: room, capacity: {reserve_for: $region}, after: [check]}
      - {name: data, switchover: {group: orders, to: $to}, after: [room]}
      - {name: users, shift: {from: $region, steps: [10, 50, 100], pause: 30s}, after: [room]}
      - {name: tell, http: {url: "https://hooks.example.com/dr", method: POST}, class: safe, after: [data, users]}
drills:
  - {name: weekly-www, plan: leave-region, with: {region: eu-west, to: us-east}, level: drain, schedule: "0 9 * * TUE", timezone: Europe/Dublin,
     duration: 30m, calendar: quiet, abort: [{signal: error_rate, above: 0.01, for: 30s}]}
signals:
  - {name: error_rate, prometheus: "http://10.0.1.7:9090", query: "sum(rate(http_errors_total[1m]))/sum(rate(http_requests_total[1m]))"}
  - {name: cpu, prometheus: "http://10.0.1.7:9090", query: "avg by (region) (www_cpu_ratio)", region_label: region}
  - {name: memory, prometheus: "http://10.0.1.7:9090", query: "avg by (region) (www_memory_ratio)", region_label: region}
  - {name: p95_ms}   # pushed: gtmctl signal push p95_ms/us-east 80
calendars:
  - {name: quiet, timezone: UTC, forbid: [{from: 2026-12-20, to: 2027-01-02}, {weekly: "FRI 16:00-24:00"}]}
fleets:
  - name: www
    pool: www
    regions: [us-east, eu-west, ap-south]
    unit: requests_per_s
    types: [{name: m5.xlarge, vcpu: 4, memory_gib: 16}]
    prices: {file: prices.csv}
    mix: {spot_max: 0.5, spot_pool_max: 0.2, on_demand_min: 0.2, owned: {us-east: {m5.xlarge: 4}}}
    scaling:
      min: 4
      max: 20
      target: {cpu: 0.7}
      up: {any: [{metric: cpu, above: 0.7, for: 3m}, {metric: p95_ms, above: 100, for: 5m}], limit: [{percent: 100, per: 30s}]}
      down: {all: [{metric: cpu, below: 0.3, for: 10m}, {metric: memory, below: 0.5, for: 10m}], limit: [{percent: 50, per: 60s}], stabilize: 5m}
    symptoms: [error_rate]
    forecast: {mode: raise, advise_for: 7d}
    schedules: [{cron: "0 6 * * *", timezone: UTC, min: 8}]
    events: [{name: flash-sale, at: 2026-12-01T18:00:00Z, for: 30m, factor: 3, lead: 10m}]
    provider: {kind: kubernetes, url: "https://10.0.1.6:6443", namespace: prod, object: deployments/www, token: {file: k8s.token}}
capacity: {buffer: 0.30, hot_share: 0.6, tiers: {warm: 2m, burst: 5m}, budget_per_month: 40000}
alerts:
  - {match: {severity: critical}, to: [{webhook: "https://hooks.example.com/pager", format: pagerduty}], escalate: [10m, 30m]}
