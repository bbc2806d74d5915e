# SPDX-License-Identifier: Apache-2.0
# node.yaml
node: {name: us-east-1a, region: us-east}
roles: [dns, health, controller]        # also: agent (beside a database), witness
agent: {members: [{group: orders, member: pg-us, data: /var/lib/postgresql/15/main, service: postgresql@15-main}]}
exec_dir: /etc/gtm/exec                 # the only folder from which hooks and exec checks may run programs
data_dir: /var/lib/gtm
etcd: {endpoints: ["https://10.0.1.5:2379"], tls: {ca: ca.pem, cert: node.pem, key: node.key}}
dns:
  listen: [{address: 0.0.0.0, port: 53}, {address: "::", port: 53}]
  tls: {listen: [{address: 0.0.0.0, port: 853}], cert: dns.pem, key: dns.key}
  threads: auto
geo: {databases: [/var/lib/location/database.db]}    # or .mmdb files; several are layered, e.g. City + ASN
api: {socket: /run/gtm/gtmd.sock, listen: "0.0.0.0:8443", advertise: "10.0.1.1:8443", tls: {ca: ca.pem, cert: node.pem, key: node.key}}
metrics: {listen: "127.0.0.1:9153"}
