# SPDX-License-Identifier: Apache-2.0
#
# Where the node receives the heartbeats of push monitors; see ../checks/push.yaml.
# When: any monitor is of kind push.
# Watch: gtm_push_connections, gtm_push_refused_total. Over plain HTTP the tokens can be read on the way.
# Check it with: gtmctl config check push-node.yaml
node: {name: gtm-1, region: us-east}
cluster_file: ../standalone/cluster.yaml
dns: {listen: ["0.0.0.0:53", "[::]:53"]}
push:
  listen: "0.0.0.0:8443"
  tls: {cert: push.pem, key: push.key}   # without it: plain HTTP, for trusted networks only
