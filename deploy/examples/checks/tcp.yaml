# SPDX-License-Identifier: Apache-2.0
#
# tcp: a connection to each address of each endpoint. With `send` some bytes are sent first; with `expect.body` the
# answer must contain it. Without either, an accepted connection is enough.
# When: protocols without a check of their own: mail, Redis, MQTT.
# Watch: a server whose program hangs still accepts connections, so check for a response too.
# Check it with: gtmctl validate --standalone -f tcp.yaml
regions:
  - {name: us-east, location: [38.9, -77.0]}
monitors:
  - name: greeting                    # a mail server greets
    kind: tcp
    port: 25
    expect: {body: "220 "}
    interval: 2s
    timeout: 1s
    fall: 2
    rise: 3
  - name: ping                        # send a request, and check the response
    kind: tcp
    port: 6379
    send: "PING\r\n"
    expect: {body: PONG}
  - name: open                        # an accepted connection is enough
    kind: tcp
    port: 443
pools:
  - name: service
    monitors: [greeting, ping, open]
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
