# SPDX-License-Identifier: Apache-2.0
#
# DNS over TLS (RFC 7858), beside UDP and TCP. Sessions are resumed; a new certificate is loaded within seconds.
# When: resolvers should query in private, or through networks that interfere with port 53.
# Watch: gtm_dns_tls_handshakes_total, and the certificate's expiry: renew it in time.
# Check it with: gtmctl config check dot-node.yaml
node: {name: gtm-1, region: us-east}
cluster_file: ../standalone/cluster.yaml
dns:
  listen: ["0.0.0.0:53", "[::]:53"]
  tls:
    listen: ["0.0.0.0:853", "[::]:853"]
    cert: dns.pem                     # the certificate and its chain
    key: dns.key
