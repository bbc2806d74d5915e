# SPDX-License-Identifier: Apache-2.0
#
# A data store that gtm controls only through your program, with standbys in two other regions. Agents: db.yaml.
# When: one primary and its standbys, of a product that gtm has no driver for.
# Watch: gtmctl replication show carts
# Check it with: gtmctl validate -f cluster.yaml
regions:
  - {name: us-east, location: [38.9, -77.0]}
  - {name: eu-west, location: [53.3, -6.3]}
  - {name: ap-south, location: [1.35, 103.8]}
health: {vantages: [us-east, eu-west, ap-south], quorum: majority}
groups:
  - name: carts
    driver: exec                            # the program is named in each agent's file, never here
    mode: asynchronous                      # the only mode of this driver
    on_store_loss: promise                  # rely on the program's look, if it reports stops_alone_ms
    targets: {rpo: 10s, rto: 15s}
    members:
      - {name: carts-us, region: us-east, addresses: [10.0.1.8], dsn: "10.0.1.8:6379"}
      - {name: carts-eu, region: eu-west, addresses: [10.0.2.8], dsn: "10.0.2.8:6379"}
      - {name: carts-ap, region: ap-south, addresses: [10.0.3.8], dsn: "10.0.3.8:6379"}
    failover: {mode: auto}
zones:
  - name: example.com
    file: example.com.zone
    names:
      - {name: writer.carts, types: [A], group: carts, role: writer}
      - {name: reader.carts, types: [A], group: carts, role: reader, max_lag: 3s}
