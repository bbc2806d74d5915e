# SPDX-License-Identifier: Apache-2.0
#
# The agent beside the member carts-us of cluster.yaml; /etc/gtm/db.yaml for gtm-agent.service.
# When: on every host of a data store with driver: exec. The program runs as the agent's user (docs/reference/own-store.md).
# Watch: gtmctl replication show carts
# Check it with: gtmctl config check db.yaml
node: {name: carts-us-1, region: us-east}  # the member's region
roles: [agent]
data_dir: /var/lib/gtm-agent
etcd:
  endpoints: ["https://10.0.1.5:2379", "https://10.0.2.5:2379", "https://10.0.3.5:2379"]   # the nearest first
  tls: {ca: agent/ca.pem, cert: agent/carts-us-1.pem, key: agent/carts-us-1.key}
agent:
  members:
    - {group: carts, member: carts-us, driver: exec, program: /usr/local/lib/gtm/redis-store, args: [/etc/gtm/carts.password]}
