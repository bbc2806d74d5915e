regions:
  - {name: us-east, location: [38.9, -77.0]}
  - {name: eu-west, location: [53.3, -6.3]}
  - {name: ap-south, location: [1.35, 103.8]}
rules:
  - {name: never-empty, kind: answers_left, min: 1}
  - {name: freeze, kind: gate, switch: change-freeze, allow: off}
monitors:
  - {name: web, kind: http, port: 8080, path: /healthz, interval: 1s, timeout: 900ms, fall: 5, rise: 1}
  - {name: postgresql, kind: postgresql, port: 5432, interval: 1s, timeout: 900ms}
  - {name: redis, kind: redis, port: 6379, interval: 1s, timeout: 900ms}
pools:
  - name: www
    monitors: [web]
    endpoints:
      - {name: www-us, region: us-east, addresses: [127.9.0.11], capacity: {requests_per_s: 400}}
      - {name: www-eu, region: eu-west, addresses: [127.9.0.12], capacity: {requests_per_s: 400}}
      - {name: www-ap, region: ap-south, addresses: [127.9.0.13], capacity: {requests_per_s: 400}}
  - name: api
    endpoints:
      - {name: api-us, region: us-east, addresses: [192.0.2.1]}
      - {name: api-eu, region: eu-west, addresses: [192.0.2.2]}
      - {name: api-ap, region: ap-south, addresses: [192.0.2.3]}
      - {name: api-spare, region: eu-west, addresses: [192.0.2.4]}
  - {name: db, monitors: [postgresql, redis], endpoints: [{name: db, region: us-east, addresses: [127.9.0.22]}]}
policies:
  - {name: all, pool: www, steer: multivalue, answers: 3, ttl: 1s}
  - {name: api, pool: api, steer: multivalue, answers: 4, ttl: 1s}
  - {name: measured, pool: www, steer: latency, latency: {table: latency.txt}, ttl: 1s}
capacity: {survive: any_region}
zones:
  - name: example.com
    file: example.com.zone
    names:
      - {name: www, types: [A], policy: all}
      - {name: api, types: [A], policy: api}
      - {name: measured, types: [A], policy: measured}
      - {name: writer.orders, types: [A], group: orders, role: writer}
    updates: [{key: acme, names: "_acme-challenge.*", types: TXT}]
  - {name: signed.example, file: signed.zone, dnssec: {sign: true}}
keys: [{name: acme, secret: {file: acme.key}}]
rollout: {steps: []}
alerts: [{match: {name: [PlanWaitsForApproval]}, wait: 1s, to: [{name: web, webhook: "http://127.9.0.21:8090/alerts"}]}]
plans:
  - name: asks
    steps:
      - {name: ask, approve: {valid: 1h, text: "really?"}}
      - {name: tell, http: {url: "http://127.9.0.21:8090/plan"}, class: safe, after: [ask]}
drills: [{name: yearly, level: dry_run, with: {region: ap-south}, schedule: "0 3 1 7 *"}]
fleets: [{name: www, pool: www, provider: {kind: webhook, url: "http://127.9.0.21:8090/scale"}, types: [{name: pod, units: 80}]}]
groups:
  - name: orders
    driver: postgresql
    mode: synchronous
    failover: {mode: manual}
    members:
      - {name: pg-us, region: us-east, addresses: [127.9.0.31], dsn: "port=15432"}
      - {name: pg-eu, region: eu-west, addresses: [127.9.0.32], dsn: "port=15432"}
      - {name: pg-ap, region: ap-south, addresses: [127.9.0.33], dsn: "port=15432"}
  - name: app
    driver: kv
    mode: asynchronous
    members: [{name: kv-us, region: us-east, dsn: "http://127.9.0.111:2379"}]
