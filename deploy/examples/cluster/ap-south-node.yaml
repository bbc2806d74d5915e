# SPDX-License-Identifier: Apache-2.0
#
# A node of ap-south; us-east-node.yaml says what each line is for.
# When: see us-east-node.yaml.
# Watch: see us-east-node.yaml.
# Check it with: gtmctl config check ap-south-node.yaml
node: {name: gtm-ap-1, region: ap-south}
data_dir: /var/lib/gtm
etcd:
  endpoints: ["https://10.0.3.5:2379", "https://10.0.1.5:2379", "https://10.0.2.5:2379"]
  tls: {ca: ca.pem, cert: gtm-ap-1.pem, key: gtm-ap-1.key}
secret_key: {file: secret.key}
dns: {listen: ["0.0.0.0:53", "[::]:53"]}
api:
  socket: /run/gtm/gtmd.sock
  listen: "0.0.0.0:8443"
  advertise: "10.0.3.1:8443"
  tls: {ca: ca.pem, cert: gtm-ap-1.pem, key: gtm-ap-1.key}
metrics: {listen: "127.0.0.1:9153"}
