# SPDX-License-Identifier: Apache-2.0
#
# Three regions that declare their shared dependencies. No account holds a majority; one country does, and that risk is accepted.
# When: regions share a provider, an account, a country or anything else that can fail as a whole.
# Watch: gtmctl fate; the problem SharedFate.
# Check it with: gtmctl fate --file fates.yaml --exit-code
regions:
  - {name: us-east, location: [38.9, -77.0], etcd_members: 1, fate: {account: prod-a, country: US}}
  - {name: us-west, location: [45.8, -119.7], etcd_members: 1, fate: {account: prod-b, country: US}}
  - {name: eu-west, location: [53.3, -6.3], etcd_members: 1, fate: {account: prod-c, country: IE}}

# Only these two effects are accepted: if the country's loss would also take a name's last endpoint, validate reports it.
accepted_fates:
  - {fate: country=US, takes: [etcd, vantages], reason: "a third country comes next year"}

monitors:
  - {name: web, kind: http, port: 80, path: /healthz}

pools:
  - name: www
    monitors: [web]
    endpoints:
      - {name: www-east, region: us-east, addresses: [192.0.2.1]}
      - {name: www-west, region: us-west, addresses: [192.0.2.2]}
      - {name: www-eu, region: eu-west, addresses: [192.0.2.3]}

policies:
  - {name: nearest-www, pool: www, steer: nearest, ttl: 30s}

zones:
  - name: example.com
    file: example.com.zone
    names:
      - {name: www, types: [A], policy: nearest-www}
