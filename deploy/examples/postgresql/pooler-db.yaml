# SPDX-License-Identifier: Apache-2.0
#
# The agent beside a pgbouncer whose clients use the database of cluster.yaml; /etc/gtm/db.yaml for gtm-agent.service.
# When: no transaction may fail in a planned move. pgbouncer.ini includes the file below, with a line like "orders = dbname=orders".
# Watch: gtmctl replication show orders
# Check it with: gtmctl config check pooler-db.yaml
node: {name: app-us-1, region: us-east}    # the pooler's name too
roles: [agent]
data_dir: /var/lib/gtm-agent
etcd:
  endpoints: ["https://10.0.1.5:2379", "https://10.0.2.5:2379", "https://10.0.3.5:2379"]
  tls: {ca: agent/ca.pem, cert: agent/app-us-1.pem, key: agent/app-us-1.key}
agent:
  poolers:
    - {group: orders, file: /etc/pgbouncer/gtm/orders.ini}
