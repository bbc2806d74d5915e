# SPDX-License-Identifier: Apache-2.0
#
# A Patroni cluster in one region, and a standby cluster in another. Agents: db.yaml.
# When: Patroni keeps PostgreSQL up within each region, and gtm should move the primary between the regions.
# Watch: gtmctl replication show orders
# Check it with: gtmctl validate -f cluster.yaml
regions:
  - {name: us-east, location: [38.9, -77.0]}
  - {name: eu-west, location: [53.3, -6.3]}
  - {name: ap-south, location: [1.35, 103.8]}
health: {vantages: [us-east, eu-west, ap-south], quorum: majority}
groups:
  - name: orders
    driver: patroni
    mode: asynchronous                      # the only mode of standby clusters
    targets: {rpo: 10s, rto: 5m}
    members:                                # each is a whole Patroni cluster, with an address that follows its leader
      - {name: orders-us, region: us-east, addresses: [10.0.1.20]}
      - {name: orders-eu, region: eu-west, addresses: [10.0.2.20]}
    failover: {mode: approve}
zones:
  - name: example.com
    file: example.com.zone
    names:
      - {name: writer.orders, types: [A], group: orders, role: writer}
      - {name: reader.orders, types: [A], group: orders, role: reader, max_lag: 5s}
