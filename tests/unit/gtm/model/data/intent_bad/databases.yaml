regions: [{name: eu}]
monitors:
  - {name: a, kind: postgresql, role: primary}
  - {name: b, kind: postgresql, user: u, role: primary, max_lag: 1s}
  - {name: c, kind: postgresql, user: u, expect: {answer: t, body: x}}
  - {name: d, kind: redis, user: u}
  - {name: e, kind: redis, database: shop}
  - {name: f, kind: redis, query: FLUSHALL}
  - {name: g, kind: redis, query: GETDEL state}
  - {name: h, kind: redis, password: secret}
  - {name: i, kind: tcp, port: 1, role: any}
  - {name: j, kind: redis, max_lag: 500ms}
  - {name: k, kind: mysql, role: primary}
