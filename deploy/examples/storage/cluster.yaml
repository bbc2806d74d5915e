# SPDX-License-Identifier: Apache-2.0
#
# A bucket on two S3 servers that replicate to each other. The runbook moves the bucket's name only while the
# replication lag is known, and at most five minutes. The program s3-lag in this folder measures that lag.
# When: a region's failover includes object storage. The guide is docs/guides/storage.md.
# Watch: gtmctl signal list; gtmctl plan list
# Check it with: gtmctl validate --standalone -f cluster.yaml
regions:
  - {name: eu-west, location: [53.3, -6.3]}
  - {name: us-east, location: [38.9, -77.0]}
monitors:
  - {name: s3, kind: http, port: 8333, path: /healthz, interval: 1s}   # SeaweedFS
pools:
  - name: s3
    monitors: [s3]
    failback: {mode: manual}   # a server that was down lacks objects, so it does not get the name back by itself
    endpoints:
      - {name: s3-eu, region: eu-west, addresses: [192.0.2.2]}
      - {name: s3-us, region: us-east, addresses: [192.0.2.1]}
policies:
  - {name: s3, pool: s3, steer: failover, order: [eu-west, us-east], ttl: 10s}
zones:
  - name: example.com
    file: ../standalone/example.com.zone
    names:
      - {name: s3, types: [A], policy: s3}
signals:
  - {name: uploads-lag, max_age: 1m}   # in seconds; unknown if s3-lag has pushed nothing for a minute
plans:
  - name: leave-region
    parameters: [region, to]
    evaluate: [{region: eu-west, to: us-east}]
    steps:
      - {name: uploads, verify: {signal: uploads-lag, max_lag: 5m}}
      - {name: users, shift: {from: $region, to: $to, steps: [100]}, after: [uploads]}
drills:
  - {name: monthly, plan: leave-region, with: {region: eu-west, to: us-east}, schedule: "0 10 1 * *", duration: 10m}
