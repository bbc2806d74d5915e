# SPDX-License-Identifier: Apache-2.0
#
# A witness: a small host in a third location. It checks health, votes and may lead, but answers no DNS. Run an etcd member on it.
# When: two regions serve. With two alone, neither could tell a dead region from a cut cable, and neither has a majority.
# Watch: gtmctl node list: it has a vote. Without it the loss of a region leaves no majority (VantageQuorumLost, StoreAway).
# Check it with: gtmctl config check witness-node.yaml
node: {name: gtm-w-1, region: frankfurt}
roles: [witness]
data_dir: /var/lib/gtm
etcd:
  endpoints: ["https://10.0.9.5:2379", "https://10.0.1.5:2379", "https://10.0.2.5:2379"]
  tls: {ca: ca.pem, cert: gtm-w-1.pem, key: gtm-w-1.key}
secret_key: {file: secret.key}
api:
  socket: /run/gtm/gtmd.sock
  listen: "0.0.0.0:8443"
  advertise: "10.0.9.1:8443"
  tls: {ca: ca.pem, cert: gtm-w-1.pem, key: gtm-w-1.key}
metrics: {listen: "127.0.0.1:9153"}
