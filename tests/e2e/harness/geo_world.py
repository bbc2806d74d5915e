# SPDX-License-Identifier: Apache-2.0
"""Regions on all continents, and a client that asks from any network."""
import functools
import ipaddress
import os
import socket

import dns.edns
import dns.message
import dns.rcode

from harness import DEADLINE_S, DNS_PORT

REGIONS = {"us-east": (38.9, -77.0), "us-west": (45.6, -121.2), "sa-east": (-23.5, -46.6), "eu-west": (53.3, -6.3),
           "ap-south": (1.35, 103.8), "ap-north": (35.7, 139.7)}
V4 = {name: f"192.0.2.{i + 1}" for i, name in enumerate(REGIONS)}
V6 = {name: f"2001:db8::{i + 1}" for i, name in enumerate(REGIONS) if name != "sa-east"}
REGION_OF = {address: name for table in (V4, V6) for name, address in table.items()}
ROUTED_ASN = 1213  # HEAnet, Ireland

CLUSTER = "regions:\n" + "".join(f"  - {{name: {n}, location: [{a}, {o}]}}\n" for n, (a, o) in REGIONS.items()) + """\
pools:
  - name: www
    endpoints:
""" + "".join(f"      - {{name: www-{n}, region: {n}, addresses: [{V4[n]}" + (f', "{V6[n]}"' if n in V6 else "") +
              "]}\n" for n in REGIONS) + f"""\
  - {{name: four, endpoints: [{{name: only, region: us-east, addresses: [192.0.2.200]}}]}}
policies:
  - {{name: near, pool: www, steer: nearest, ttl: 30s}}
  - name: routed
    pool: www
    steer: geo
    routes:
      - {{match: {{networks: ["198.51.100.0/24", "2001:db8:1::/48"]}}, regions: [us-east]}}
      - {{match: {{asn: [{ROUTED_ASN}]}}, regions: [sa-east, us-west]}}
      - {{match: {{country: [DE, FR]}}, regions: [eu-west, us-east]}}
      - {{match: {{continent: [AS, OC]}}, regions: [ap-south]}}
      - {{match: {{subdivision: [US-CA]}}, regions: [us-west]}}
    default: [ap-north, us-east]
  - {{name: four, pool: four, steer: nearest, all_down: fail_closed}}
zones:
  - name: example.com
    file: example.com.zone
    names:
      - {{name: www, types: [A, AAAA], policy: near}}
      - {{name: routed, types: [A, AAAA], policy: routed}}
      - {{name: four, types: [A, AAAA], policy: four}}
      - {{name: "*.wild", types: [A], policy: near}}
"""


@functools.cache
def query_of(name, rtype, version, length):
    """The client's address ends each message. It is all zeros here and in read(), so that dnspython handles only a few of them."""
    options = [dns.edns.ECSOption("::" if version == 6 else "0.0.0.0", length)] if version else []
    return dns.message.make_query(name + ".example.com", rtype, use_edns=0, options=options).to_wire()


@functools.cache
def read(*wires):
    query, reply = map(dns.message.from_wire, wires)
    scopes = [o for o in reply.options if isinstance(o, dns.edns.ECSOption)]
    assert query.is_response(reply)
    assert [(o.address, o.srclen) for o in scopes] == [(o.address, o.srclen) for o in query.options], "as it was sent, if at all (RFC 7871 7.2)"
    data = tuple(sorted(str(rd) for rrset in reply.answer for rd in rrset))
    return reply.rcode(), data, reply.answer[0].ttl if reply.answer else None, scopes[0].scopelen if scopes else None


class Client:
    """Asks one gtmd over one socket, as a resolver for clients of any network."""

    def __init__(self, node):
        self.node, self.sock = node, socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
        self.sock.settimeout(DEADLINE_S)

    def ask(self, name, rtype, address, length=None):
        """(rcode, the answers' data, TTL or None, scope or None)"""
        network = None if address is None else ipaddress.ip_network(address if length is None else (address, length), strict=False)
        query = query_of(name, rtype, network and network.version, network and network.prefixlen)
        sent = network.network_address.packed[:(network.prefixlen + 7) // 8] if network else b""
        number = os.urandom(2)
        self.sock.sendto(number + query[2:len(query) - len(sent)] + sent, (self.node.address, DNS_PORT))
        reply = self.sock.recv(4096)
        assert reply.startswith(number) and reply.endswith(sent), "the id and the client's address are echoed"
        return read(query, query[:2] + reply[2:len(reply) - len(sent)] + bytes(len(sent)))

    def region(self, name, rtype, address):
        rcode, data, _, scope = self.ask(name, rtype, address)
        assert rcode == dns.rcode.NOERROR and len(data) == 1, (name, address, data)
        return REGION_OF[data[0]], scope
