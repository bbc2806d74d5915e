# SPDX-License-Identifier: Apache-2.0
#
# Three regions with a deployment in each: gtm keeps each HPA's minimum high enough that the others can carry a lost region.
# When: the service runs on Kubernetes. role.yml has the permissions; node.yaml says how a node reaches its region's cluster.
# Watch: gtmctl capacity. The scaling target is in dry-run mode until you run gtmctl fleet start www.
# Check it with: gtmctl validate -f cluster.yaml
regions:
  - {name: us-east, location: [38.9, -77.0]}
  - {name: eu-west, location: [53.3, -6.3]}
  - {name: ap-south, location: [1.35, 103.8]}
monitors:
  - {name: web, kind: http, port: 80, path: /healthz, interval: 1s}
pools:
  - name: www
    monitors: [web]
    endpoints:
      - {name: www-us, region: us-east, addresses: [192.0.2.1]}
      - {name: www-eu, region: eu-west, addresses: [192.0.2.2]}
      - {name: www-ap, region: ap-south, addresses: [192.0.2.3]}
policies:
  - {name: nearest-www, pool: www, steer: nearest}
zones:
  - name: example.com
    file: ../standalone/example.com.zone
    names:
      - {name: www, types: [A], policy: nearest-www}
fleets:
  - name: www
    pool: www
    provider:
      kind: kubernetes
      namespace: prod
      object: deployments/www
      # A standalone node reaches the other regions' clusters itself. In a gtm cluster, leave this out: a node of each region acts.
      in:
        eu-west: {url: "https://198.51.100.6:6443", ca: {file: eu-west-ca.pem}, token: {file: eu-west.token}}
        ap-south: {url: "https://203.0.113.6:6443", ca: {file: ap-south-ca.pem}, token: {file: ap-south.token}}
