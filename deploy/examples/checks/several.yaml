# SPDX-License-Identifier: Apache-2.0
#
# Several checks in one pool: `require` says how many must be healthy. An endpoint that passes enough but not all of
# them is degraded: it still serves, with a part of its weight.
# When: parts of a service may fail without making it useless.
# Watch: the word degraded in gtmctl endpoint list. With one endpoint per region, a degraded one still gets all users
#   of `nearest`, because weights only apply among equally preferred endpoints.
# Check it with: gtmctl validate --standalone -f several.yaml
regions:
  - {name: us-east, location: [38.9, -77.0]}
monitors:
  - {name: web, kind: http, path: /healthz}
  - {name: search, kind: http, path: /healthz/search}
  - {name: images, kind: http, path: /healthz/images}
pools:
  - name: service
    monitors: [web, search, images]
    require: 2                        # of the three; also: all (the default), any
    degraded_weight: 40%
    endpoints:
      - {name: a, region: us-east, addresses: [192.0.2.1, "2001:db8::1"]}
      - {name: b, region: us-east, addresses: [192.0.2.2]}
policies:
  - {name: any, pool: service, steer: multivalue, answers: 2}
zones:
  - name: example.com
    file: ../standalone/example.com.zone
    names:
      - {name: service, types: [A, AAAA], policy: any}
