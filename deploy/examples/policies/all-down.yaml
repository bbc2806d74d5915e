# SPDX-License-Identifier: Apache-2.0
#
# all_down: what a policy answers when none of its endpoints may serve. These are the choices:
#   fail_open    as if all were healthy: the checks may be wrong, and users get at least a chance (the default)
#   last_good    what was healthy last
#   backup       another policy or pool, for example a static page elsewhere
#   fail_closed  SERVFAIL: resolvers keep what they have, or try another of your name servers
# When: always. Decide for each policy which choice does the least harm.
# Watch: PoolDown in gtmctl problems says which policies now do what; gtm_dns_fail_open_tables and
#   gtm_dns_fail_closed_tables.
# Check it with: gtmctl validate --standalone -f all-down.yaml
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
  - name: sorry
    monitors: [web]
    endpoints:
      - {name: sorry-page, region: us-east, addresses: [203.0.113.80]}
policies:
  - {name: nearest-www, pool: www, steer: nearest, all_down: backup, backup: {pool: sorry}}
  - {name: open-www, pool: www, steer: nearest, all_down: fail_open}
  - {name: last-www, pool: www, steer: nearest, all_down: last_good}
  - {name: closed-www, pool: www, steer: nearest, all_down: fail_closed}
zones:
  - name: example.com
    file: ../standalone/example.com.zone
    names:
      - {name: www, types: [A], policy: nearest-www}
