# SPDX-License-Identifier: Apache-2.0
#
# How endpoints come back. `failback` says when and how fast a recovered endpoint serves again; `flap` holds one that
# goes down repeatedly; `panic` keeps serving when checks would remove too many endpoints at once.
# When: cold caches and thundering herds hurt (hold, ramp), a human should look first (manual), or a bad release may
#   break the check everywhere (panic).
# Watch: the column WHY of gtmctl endpoint list; PanicHeld in gtmctl problems is critical: a check or a release is
#   wrong. An endpoint that is held back serves at once if no other endpoint of its pool can.
# Check it with: gtmctl validate --standalone -f recovery.yaml
regions:
  - {name: us-east, location: [38.9, -77.0]}
  - {name: eu-west, location: [53.3, -6.3]}
  - {name: ap-south, location: [1.35, 103.8]}
monitors:
  - {name: web, kind: http, port: 80, path: /healthz, interval: 1s}
pools:
  - name: www
    monitors: [web]
    failback: {hold: 30s, ramp: 2m}   # healthy for 30 s, then from 0 to its full share within 2 minutes
    flap:                             # each time an endpoint goes down counts one, and the count halves every minute
      half_life: 1m
      suppress: 3                     # from a count of 3, a recovered endpoint is held back until the count is 1.5,
      hold: 5m                        # but no longer than this
    panic: 50%                        # if more than half give wrong responses within 60 s, keep them and report it
    endpoints:
      - {name: www-us, region: us-east, addresses: [192.0.2.1]}
      - {name: www-eu, region: eu-west, addresses: [192.0.2.2]}
      - {name: www-ap, region: ap-south, addresses: [192.0.2.3]}
  - name: orders
    monitors: [web]
    failback: {mode: manual}          # comes back by: gtmctl endpoint resume orders/orders-us
    endpoints:
      - {name: orders-us, region: us-east, addresses: [192.0.2.11]}
      - {name: orders-eu, region: eu-west, addresses: [192.0.2.12]}
policies:
  - {name: nearest-www, pool: www, steer: nearest}
  - {name: orders, pool: orders, steer: failover, order: [us-east, eu-west]}
zones:
  - name: example.com
    file: ../standalone/example.com.zone
    names:
      - {name: www, types: [A], policy: nearest-www}
      - {name: orders, types: [A], policy: orders}
