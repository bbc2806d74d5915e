# SPDX-License-Identifier: Apache-2.0
#
# tls: a handshake with a valid certificate. With `send` and `expect.body`, it also checks a response, as tcp does.
# When: protocols over TLS that are not HTTP, and names whose certificate matters.
# Watch: gtmctl health list says what is wrong: the name, the chain or the date. `insecure` checks none of these.
# Check it with: gtmctl validate --standalone -f tls.yaml
regions:
  - {name: us-east, location: [38.9, -77.0]}
monitors:
  - name: mail
    kind: tls
    port: 993
    tls: {name: mail.example.com, expires: 14d}
    expect: {body: "* OK"}
  - name: legacy                      # accepts any certificate, and only checks that the server speaks TLS
    kind: tls
    port: 4433
    tls: {insecure: true}
pools:
  - name: service
    monitors: [mail, legacy]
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
