# SPDX-License-Identifier: Apache-2.0
"""Regions on all continents, and a client that asks from any network."""
import ipaddress
import socket

import dns.edns
import dns.message
import dns.query
import dns.rcode
import dns.rdatatype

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


class Client:
    """Asks one gtmd over one socket, as a resolver for clients of any network."""

    def __init__(self, node):
        self.node, self.sock = node, socket.socket(socket.AF_INET, socket.SOCK_DGRAM)

    def ask(self, name, rtype, address, length=None):
        """(rcode, the answers' data, TTL or None, scope or None)"""
        options = []
        if address is not None:
            length = ipaddress.ip_address(address).max_prefixlen if length is None else length
            options = [dns.edns.ECSOption(str(address), length)]
        query = dns.message.make_query(name + ".example.com", rtype, use_edns=0, options=options)
        reply = dns.query.udp(query, self.node.address, port=DNS_PORT, timeout=DEADLINE_S, sock=self.sock)
        scopes = [o for o in reply.options if isinstance(o, dns.edns.ECSOption)]
        if address is None:
            assert not scopes, "no client subnet when none was sent (RFC 7871 7.2.2)"
        else:
            assert [(o.address, o.srclen) for o in scopes] == [(options[0].address, options[0].srclen)], "echoed"
        data = tuple(sorted(str(rd) for rrset in reply.answer for rd in rrset))
        ttl = reply.answer[0].ttl if reply.answer else None
        return reply.rcode(), data, ttl, scopes[0].scopelen if scopes else None

    def region(self, name, rtype, address):
        rcode, data, _, scope = self.ask(name, rtype, address)
        assert rcode == dns.rcode.NOERROR and len(data) == 1, (name, address, data)
        return REGION_OF[data[0]], scope
