# SPDX-License-Identifier: Apache-2.0
#
# dns: queries a name server over UDP or TCP. Without `ask`, it queries the root's name servers, which every resolver
# knows.
# When: the endpoints are resolvers or name servers themselves; an open port 53 says little.
# Watch: the details in gtmctl health list: "rcode SERVFAIL, wanted NOERROR" means that the server answered, unlike a timeout.
# Check it with: gtmctl validate --standalone -f dns.yaml
regions:
  - {name: us-east, location: [38.9, -77.0]}
monitors:
  - name: resolver
    kind: dns
  - name: zone
    kind: dns
    ask: {name: www.example.com, type: A, transport: tcp}
    expect: {rcode: NOERROR, answer: 192.0.2.80}
pools:
  - name: service
    monitors: [resolver, zone]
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
