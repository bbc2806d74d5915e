# SPDX-License-Identifier: Apache-2.0
#
# One Redis master with replicas in two other regions, and automatic failover. Agents: redis-db.yaml.
# When: sessions, queues or a cache must outlive a region, and a failover may lose the last writes.
# Watch: gtmctl replication show sessions
# Check it with: gtmctl validate -f cluster.yaml
regions:
  - {name: us-east, location: [38.9, -77.0]}
  - {name: eu-west, location: [53.3, -6.3]}
  - {name: ap-south, location: [1.35, 103.8]}
health: {vantages: [us-east, eu-west, ap-south], quorum: majority}
groups:
  - name: sessions
    driver: redis
    mode: asynchronous                      # the only mode of Redis
    on_store_loss: promise                  # a master that is cut off from its replicas refuses writes
    targets: {rpo: 10s, rto: 10s}           # … after 5 s at most
    members:                                # with another port than 6379: dsn: "redis://10.0.1.8:6380"
      - {name: redis-us, region: us-east, addresses: [10.0.1.8]}
      - {name: redis-eu, region: eu-west, addresses: [10.0.2.8]}
      - {name: redis-ap, region: ap-south, addresses: [10.0.3.8]}
    failover: {mode: auto}
zones:
  - name: example.com
    file: example.com.zone
    names:
      - {name: writer.sessions, types: [A], group: sessions, role: writer}
      - {name: reader.sessions, types: [A], group: sessions, role: reader, max_lag: 2s}
