# SPDX-License-Identifier: Apache-2.0
#
# The agent beside the member redis-us of cluster.yaml; /etc/gtm/redis-db.yaml for gtm-agent-redis.service.
# When: on every host of a replicated Redis. The user redis must be able to read the files that it names.
# It changes nothing until the database cluster is adopted (docs/reference/redis.md).
# Watch: gtmctl replication show sessions
# Check it with: gtmctl config check redis-db.yaml
node: {name: redis-us-1, region: us-east}  # the member's region
roles: [agent]
data_dir: /var/lib/gtm-agent-redis
etcd:
  endpoints: ["https://10.0.1.5:2379", "https://10.0.2.5:2379", "https://10.0.3.5:2379"]   # the nearest first
  tls: {ca: agent-redis/ca.pem, cert: agent-redis/redis-us-1.pem, key: agent-redis/redis-us-1.key}   # not a node's files
secret_key: {file: agent-redis/secret.key} # the same for all agents of a database cluster; it encrypts the replication password
agent:
  members:                                 # socket, port and requirepass are read from `config`
    - {group: sessions, member: redis-us, driver: redis, data: /var/lib/redis, config: /etc/redis/redis.conf}
