# SPDX-License-Identifier: Apache-2.0
#
# geo: rules of your own, the first that matches wins. A client is matched by its network, country, continent,
# subdivision or AS number; all conditions of one rule must hold, and any value of a list will do. The regions of the
# rule are tried in order; `default` is for everybody else.
# When: laws, contracts or network paths decide, not distance.
# Watch: gtmctl explain NAME --client NETWORK says which rule matched; gtmctl geo lookup ADDRESS what the database
#   knows. Subdivisions need a City database, AS numbers one that has them.
# Check it with: gtmctl validate --standalone -f geo.yaml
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
  - name: geo-www
    pool: www
    steer: geo
    routes:
      - {match: {networks: [198.51.100.0/24, "2001:db8:100::/40"]}, regions: [us-east]}   # a partner, in any location
      - {match: {asn: [64500]}, regions: [us-east, eu-west]}
      - {match: {subdivision: [US-CA, US-OR, US-WA]}, regions: [ap-south, us-east]}
      - {match: {country: [DE, FR]}, regions: [eu-west, us-east]}
      - {match: {continent: [AS, OC]}, regions: [ap-south]}
    default: [us-east, eu-west, ap-south]
zones:
  - name: example.com
    file: ../standalone/example.com.zone
    names:
      - {name: www, types: [A], policy: geo-www}
