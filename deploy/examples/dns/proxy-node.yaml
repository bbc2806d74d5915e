# SPDX-License-Identifier: Apache-2.0
#
# Behind a load balancer that speaks the PROXY protocol (version 2): the client's address comes from its header. From
# these networks the header is required, from all others refused.
# When: a load balancer hides the clients' addresses, which GeoIP and rate limits need.
# Watch: gtm_dns_proxy_refused_total. List only the load balancers, because anyone who may send the header can claim any address.
# Check it with: gtmctl config check proxy-node.yaml
node: {name: gtm-1, region: us-east}
cluster_file: ../standalone/cluster.yaml
dns:
  listen: ["0.0.0.0:53"]
  proxy: [10.0.0.10, 10.0.0.11, "2001:db8:10::/64"]
