# The least that serves something.
regions:
  - {name: here}
pools:
  - name: www
    monitors: web
    endpoints: [{name: a, region: here, addresses: 127.0.0.1, capacity: {requests_per_s: 0}}]
policies: [{name: p, pool: www, steer: weighted}]
monitors: [{name: web, kind: tcp, port: 80, send: "\r\n", interval: 500ms}]
zones: [{name: Example.COM., file: /etc/zones/example, names: [{name: "*.A", policy: p, ttl: 0s}, {name: '@', types: A, policy: p}]}]
