# SPDX-License-Identifier: Apache-2.0
#
# One PostgreSQL database in three regions whose commits wait for no standby. Agents: ../postgresql/db.yaml.
# When: a commit may not wait for another region, and a failover may lose the last writes.
# Watch: gtmctl replication show orders
# Check it with: gtmctl validate -f cluster.yaml
regions:
  - {name: us-east, location: [38.9, -77.0]}
  - {name: eu-west, location: [53.3, -6.3]}
  - {name: ap-south, location: [1.35, 103.8]}
health: {vantages: [us-east, eu-west, ap-south], quorum: majority}
groups:
  - name: orders
    driver: postgresql
    mode: asynchronous
    on_store_loss: fence                    # a primary that loses etcd stops, so that another may take over
    targets: {rpo: 10s, rto: 30s}           # a primary that is cut off writes for up to 6.6 s
    members:                                # addresses are for clients, dsn is for the other members
      - {name: pg-us, region: us-east, addresses: [10.0.1.9], dsn: "host=10.0.1.9 port=5432"}
      - {name: pg-eu, region: eu-west, addresses: [10.0.2.9], dsn: "host=10.0.2.9 port=5432"}
      - {name: pg-ap, region: ap-south, addresses: [10.0.3.9], dsn: "host=10.0.3.9 port=5432"}
    failover: {mode: approve}               # a person assesses the data loss first
zones:
  - name: example.com
    file: example.com.zone
    names:
      - {name: writer.orders, types: [A], group: orders, role: writer}
      - {name: reader.orders, types: [A], group: orders, role: reader, max_lag: 5s}
