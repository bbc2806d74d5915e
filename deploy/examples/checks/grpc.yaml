# SPDX-License-Identifier: Apache-2.0
#
# grpc: the standard health service (grpc.health.v1); SERVING is healthy. With `tls`, even an empty one, it speaks
# TLS.
# When: the service speaks gRPC and reports its own health that way.
# Watch: the service's name. A name that the server does not know gives NOT_FOUND, which counts as down.
# Check it with: gtmctl validate --standalone -f grpc.yaml
regions:
  - {name: us-east, location: [38.9, -77.0]}
monitors:
  - {name: plain, kind: grpc, port: 50051}
  - name: orders
    kind: grpc
    port: 50052
    service: shop.v1.Orders           # default: the server as a whole
    host: orders.example.com          # the authority
    tls: {ca: ca.pem, name: orders.example.com}
pools:
  - name: service
    monitors: [plain, orders]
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
