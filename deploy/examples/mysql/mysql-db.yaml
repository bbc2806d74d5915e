# SPDX-License-Identifier: Apache-2.0
#
# The agent beside the member my-us of cluster.yaml; /etc/gtm/mysql-db.yaml for gtm-agent-mysql.service.
# When: on every host of a replicated database. The user mysql must be able to read the files that it names.
# It changes nothing until the database cluster is adopted (docs/start/first-mysql.md).
# Watch: gtmctl replication show orders
# Check it with: gtmctl config check mysql-db.yaml
node: {name: db-us-1, region: us-east}     # the member's region
roles: [agent]                             # no other role: an agent is a separate process
data_dir: /var/lib/gtm-agent-mysql         # not that of another gtmd
etcd:
  endpoints: ["https://10.0.1.5:2379", "https://10.0.2.5:2379", "https://10.0.3.5:2379"]   # the nearest first
  tls: {ca: agent-mysql/ca.pem, cert: agent-mysql/db-us-1.pem, key: agent-mysql/db-us-1.key}   # not a node's files
secret_key: {file: agent-mysql/secret.key} # the same for all agents of a database cluster; it encrypts the replication password
agent:
  members:                                 # each needs an empty zz-gtm.cnf, owned by root, in /etc/mysql/mariadb.conf.d
    - {group: orders, member: my-us, driver: mariadb, data: /var/lib/mysql}   # SELECT @@datadir; new on Debian 14: /var/lib/mariadb
