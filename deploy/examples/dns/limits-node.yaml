# SPDX-License-Identifier: Apache-2.0
#
# Limits against floods and amplification, and what the server reveals about itself.
# When: the server faces the internet.
# Watch: gtm_dns_rate_limited_total: when it grows without an attack, raise the limit or exempt the resolvers;
#   clients with a valid cookie are never limited. gtm_dns_tcp_connections against `clients`.
# Check it with: gtmctl config check limits-node.yaml
node: {name: gtm-1, region: us-east}
cluster_file: ../standalone/cluster.yaml
dns:
  listen: ["0.0.0.0:53", "[::]:53"]
  rate_limit:
    responses_per_s: 50               # identical responses to one client network; 0, the default, is no limit
    slip: 2                           # every second response over the limit is truncated, so real clients retry over TCP
    exempt: [10.0.0.0/8]              # your own resolvers
  tcp:
    clients: 5000                     # connections in total
    per_client: 50                    # from one address or IPv6 /56
    idle: 10s
  cookies:
    secret: {file: cookies.txt}       # shared by nodes behind one address: 32 hex digits per line; the first creates cookies
  nsid: gtm-1                         # RFC 5001
  chaos: {version: "none of your business", hostname: gtm-1}
