# SPDX-License-Identifier: Apache-2.0
#
# /etc/gtm/node.yaml: this node's identity and its addresses. One file per host; see gtm.yaml(5).
# Check it with: gtmctl config check /etc/gtm/node.yaml
node:
  name: gtm-1                     # shown in status, events and metrics
  region: us-east                 # one of the regions of cluster.yaml

# Where overrides and health are saved across restarts; gtmd's user must own this folder.
data_dir: /var/lib/gtm

# On a standalone node, this file holds the cluster configuration. The path is relative to the node file's folder.
cluster_file: cluster.yaml

# In a cluster, the configuration comes from etcd (gtmctl apply): remove cluster_file, and uncomment the keys here and under api.
# /usr/share/doc/gtmd/docs/start/first-cluster.md says how the files are made.
#etcd:
#  endpoints: ["https://192.0.2.5:2379", "https://198.51.100.5:2379", "https://203.0.113.5:2379"]
#  tls: {ca: ca.pem, cert: gtm-1.pem, key: gtm-1.key}
#secret_key: {file: secret.key}

# If systemd-resolved or another name server uses port 53 on one address, list this host's own addresses instead.
dns:
  listen:
    - {address: 0.0.0.0, port: 53}
    - {address: "::", port: 53}
  threads: auto                   # one per core

# Country and network of every address: Debian's libloc-database, or .mmdb files (several are layered,
# for example a City file and an ASN file). Without one, `nearest` and `geo` use their default order.
# This one is the default, and the one that /usr/libexec/gtm/geoip-update renews.
geo:
  databases: [/var/lib/location/database.db]

# gtmctl connects to this socket. Members of its group may read and make changes.
api:
  socket: /run/gtm/gtmd.sock
#  listen: "0.0.0.0:8443"
#  advertise: "192.0.2.1:8443"
#  tls: {ca: ca.pem, cert: gtm-1.pem, key: gtm-1.key}

# Prometheus metrics; without this key, gtmd does not listen for scrapes (gtmctl metrics still works).
metrics:
  listen: "127.0.0.1:9153"
