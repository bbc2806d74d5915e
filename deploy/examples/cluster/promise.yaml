# SPDX-License-Identifier: Apache-2.0
#
# Three regions whose replicas have a size and a price: what does it cost to survive the loss of one?
# When: before you choose `buffer`, `survive` and `hot_share`.
# Watch: gtmctl capacity promise --file promise.yaml --load load.csv
# Check it with: gtmctl validate -f promise.yaml
regions:
  - {name: us-east, location: [38.9, -77.0]}
  - {name: eu-west, location: [53.3, -6.3]}
  - {name: ap-south, location: [1.35, 103.8]}
monitors:
  - {name: web, kind: http, port: 80, path: /healthz}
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
    file: example.com.zone
    names:
      - {name: www, types: [A], policy: nearest-www}
fleets:
  - name: www
    pool: www
    provider: {kind: metric}
    types: [{name: replica, units: 500}]
    prices: {replica: 0.20, transfer_per_gb: 0.02, bytes_per_request: 4000}
