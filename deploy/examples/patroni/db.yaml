# SPDX-License-Identifier: Apache-2.0
#
# The agent of the member orders-us of cluster.yaml; /etc/gtm/db.yaml for gtm-agent.service.
# When: once for each Patroni cluster, on any host of its region.
# It changes nothing until the database cluster is adopted (docs/reference/patroni.md).
# Watch: gtmctl replication show orders
# Check it with: gtmctl config check db.yaml
node: {name: orders-us-agent, region: us-east}  # the member's region
roles: [agent]
data_dir: /var/lib/gtm-agent
etcd:                                      # gtm's, not Patroni's
  endpoints: ["https://10.0.1.5:2379", "https://10.0.2.5:2379", "https://10.0.3.5:2379"]   # the nearest first
  tls: {ca: agent/ca.pem, cert: agent/orders-us-agent.pem, key: agent/orders-us-agent.key}
agent:
  members:
    - group: orders
      member: orders-us
      driver: patroni
      api: ["https://10.0.1.21:8008", "https://10.0.1.22:8008", "https://10.0.1.23:8008"]   # every node
      api_tls: {ca: patroni-ca.pem}
      api_user: patroni                    # restapi.authentication
      api_password: {file: patroni.password}
      user: postgres                       # a superuser that the leaders of all clusters accept from this host
      password: {file: postgres.password}
