# SPDX-License-Identifier: Apache-2.0
#
# icmp: an echo request (ping). It shows that the host is up, not that the service works, so it is best combined with
# another check.
# When: no other check is possible, or to tell a dead host from a dead service.
# Watch: gtmd needs a group in net.ipv4.ping_group_range or CAP_NET_RAW; without either, the check cannot be made, the
#   health stays, and gtmctl health list says so. See gtmd(8).
# Check it with: gtmctl validate --standalone -f icmp.yaml
regions:
  - {name: us-east, location: [38.9, -77.0]}
monitors:
  - {name: ping, kind: icmp, interval: 1s}
  - {name: open, kind: tcp, port: 443}
pools:
  - name: service
    monitors: [ping, open]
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
