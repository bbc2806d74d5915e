# SPDX-License-Identifier: Apache-2.0
#
# Feature flags and a table of users' home regions: one etcd across three regions, and a copy in a fourth.
# When: small values that every region must agree on, some hundred writes a second at most.
# Watch: gtmctl replication show app
# Check it with: gtmctl validate -f cluster.yaml
regions:
  - {name: us-east}
  - {name: eu-west}
  - {name: ap-south}
  - {name: sa-east}
groups:
  - name: app
    driver: kv
    mode: synchronous                       # a write is acknowledged when every region that is up can read it
    targets: {rpo: 10s}                     # a copy that is further behind is a problem
    members:                                # a separate etcd, never gtm's
      - {name: kv-us, region: us-east, dsn: "https://10.0.1.20:2379"}
      - {name: kv-eu, region: eu-west, dsn: "https://10.0.2.20:2379"}
      - {name: kv-ap, region: ap-south, dsn: "https://10.0.3.20:2379"}
      - {name: kv-sa, region: sa-east, dsn: "https://10.0.4.20:2379", async: true}   # another etcd, empty at first
    kv:
      tls: {ca: /etc/gtm/kv/ca.pem, cert: /etc/gtm/kv/client.pem, key: /etc/gtm/kv/client.key}
      classes: [flags/, routes/]            # the copy gets flags first, then routes, then all else
