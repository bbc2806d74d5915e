# SPDX-License-Identifier: Apache-2.0
#
# push: the endpoint reports itself healthy, to the node file's `push.listen` (see ../dns/push-node.yaml), for
# example with
#   curl -d '{"open": 12}' -H "Authorization: Bearer $TOKEN" https://gtm-1:8443/v1/heartbeat/service/a
# An empty body is a heartbeat too. An endpoint that is silent for interval times fall is down.
# When: gtmd cannot reach the endpoints (NAT, firewalls), or they know best when they want no more users
#   ({"status": "down"}).
# Watch: gtm_push_refused_total by reason shows wrong tokens; gtm_push_heartbeats_total. If the network is cut, all
#   endpoints fall silent at once, so choose all_down with care.
# Check it with: gtmctl validate --standalone -f push.yaml
regions:
  - {name: us-east, location: [38.9, -77.0]}
monitors:
  - name: heartbeat
    kind: push
    token: {file: heartbeat.token}    # a file beside this one that only gtmd can read
    interval: 5s
    fall: 3                           # down after 15 s of silence
    load: {connections: /open}        # the other defaults stay: /load, /latency_ms, /requests_per_s
pools:
  - name: service
    monitors: [heartbeat]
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
