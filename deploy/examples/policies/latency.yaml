# SPDX-License-Identifier: Apache-2.0
#
# latency: the region that was measured to be nearest to the client's network. The table has a line for each network
# and region; clients that are in none of its networks go to the nearest region by distance.
# A newer table can be uploaded, without a file: measure | gtmctl policy latency measured-www -f -
# When: you measure your users' latency, and it does not follow the distance.
# Watch: gtmctl explain shows the times that decided. Keep the table up to date. A wrong line makes the reload fail,
#   and the error gives the line's number.
# Check it with: gtmctl validate --standalone -f latency.yaml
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
  - name: measured-www
    pool: www
    steer: latency
    latency: {table: latency.txt}     # read again by gtmctl reload
zones:
  - name: example.com
    file: ../standalone/example.com.zone
    names:
      - {name: www, types: [A], policy: measured-www}
