# SPDX-License-Identifier: Apache-2.0
#
# postgresql, mysql, redis: the server accepts a login, has the right role, is not too far behind, and answers a query.
# When: something other than gtm fails the database over, and a name is to follow the primary or the current standbys.
# Watch: max_lag of PostgreSQL needs GRANT pg_read_all_stats TO watcher, and is surest when its monitor also sees the primary.
# Check it with: gtmctl validate --standalone -f databases.yaml
regions:
  - {name: us-east, location: [38.9, -77.0]}
monitors:
  - {name: primary, kind: postgresql, user: watcher, password: {file: watcher.password}, role: primary}
  - name: current
    kind: postgresql
    user: watcher
    password: {file: watcher.password}
    database: shop                    # default: postgres
    max_lag: 10s                      # the primary passes too, unless you add role: standby
    query: SELECT open FROM shop_state
    expect: {answer: t}
    tls: {ca: ca.pem, name: db.example.com}
  - {name: orders, kind: mysql, user: watcher, password: {file: watcher.password}, max_lag: 10s}  # also for MariaDB
  - name: cache
    kind: redis
    password: {file: redis.password}
    role: primary
    query: EXISTS maintenance         # SET maintenance 1 takes the server out
    expect: {answer: "0"}
pools:
  - name: writer
    monitors: [primary]
    endpoints:
      - {name: a, region: us-east, addresses: [192.0.2.1]}
      - {name: b, region: us-east, addresses: [192.0.2.2]}
  - name: readers
    monitors: [current]
    endpoints:
      - {name: a, region: us-east, addresses: [192.0.2.1]}
      - {name: b, region: us-east, addresses: [192.0.2.2]}
  - name: orders
    monitors: [orders]
    endpoints:
      - {name: a, region: us-east, addresses: [192.0.2.5]}
      - {name: b, region: us-east, addresses: [192.0.2.6]}
  - name: cache
    monitors: [cache]
    endpoints:
      - {name: a, region: us-east, addresses: [192.0.2.3]}
      - {name: b, region: us-east, addresses: [192.0.2.4]}
policies:
  # Without a primary, answer nothing rather than the last one.
  - {name: writer, pool: writer, steer: multivalue, answers: 1, all_down: fail_closed}
  - {name: readers, pool: readers, steer: multivalue}
  - {name: orders, pool: orders, steer: multivalue}
  - {name: cache, pool: cache, steer: multivalue, answers: 1, all_down: fail_closed}
zones:
  - name: example.com
    file: ../standalone/example.com.zone
    names:
      - {name: writer, types: [A], policy: writer}
      - {name: readers, types: [A], policy: readers}
      - {name: orders, types: [A], policy: orders}
      - {name: cache, types: [A], policy: cache}
