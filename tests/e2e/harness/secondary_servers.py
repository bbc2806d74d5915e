# SPDX-License-Identifier: Apache-2.0
"""Knot and BIND as secondaries of several primaries, with their default timers. `primaries` is a list of (address, port)."""
import contextlib

import dns.exception
import dns.message
import dns.query

from harness import DNS_PORT, address

import dns_peers


def knot_conf(folder, at, port, zones, primaries):
    names = ", ".join(f"p{i}" for i in range(len(primaries)))
    return (f"server:\n  rundir: {folder}\n  listen: {at}@{port}\n  udp-workers: 1\n  tcp-workers: 1\n  background-workers: 2\n"
            f"log:\n  - target: stderr\n    any: info\ndatabase:\n  storage: {folder}/db\nremote:\n" +
            "".join(f"  - id: p{i}\n    address: {host}@{its_port}\n    via: {at}\n" for i, (host, its_port) in enumerate(primaries)) +
            f"acl:\n  - id: notify\n    address: [{', '.join(host for host, _ in primaries)}]\n    action: notify\nzone:\n" +
            "".join(f"  - domain: {zone}\n    storage: {folder}\n    master: [{names}]\n    acl: notify\n" for zone in zones))


def bind_conf(folder, at, port, zones, primaries, notifiers=()):
    servers = " ".join(f"{host} port {its_port};" for host, its_port in primaries)
    others = "".join(f"{host}; " for host, _ in notifiers) or "none; "
    return (f'options {{ directory "{folder}"; listen-on port {port} {{ {at}; }}; listen-on-v6 {{ none; }}; transfer-source {at};\n'
            f"  allow-notify {{ {others}}};\n"
            "  pid-file none; session-keyfile none; recursion no; dnssec-validation no; notify no; };\ncontrols { };\n" +
            "".join(f'zone "{zone}" {{ type secondary; primaries {{ {servers} }}; }};\n' for zone in zones))


def addresses_at(at, port, name):
    """The sorted addresses that a server answers, or None if it gives no answer."""
    try:
        reply = dns.query.udp(dns.message.make_query(name, "A"), at, port=port, timeout=1)
    except (OSError, dns.exception.Timeout):
        return None
    return sorted(str(record) for rrset in reply.answer for record in rrset)


class Knot(dns_peers.Knot):
    place = (address(41), DNS_PORT)

    def configure(self):
        (self.dir / "knot.conf").write_text(knot_conf(self.dir, *self.place, self.zones, self.primaries))


class Bind(dns_peers.Bind):
    place = ("127.0.0.1", dns_peers.BIND_PORT)

    def configure(self):
        (self.dir / "named.conf").write_text(bind_conf(self.dir, *self.place, self.zones, self.primaries))


SECONDARIES = "secondaries: [" + ", ".join(f"{{address: {kind.place[0]}, port: {kind.place[1]}}}" for kind in (Knot, Bind)) + "]"


@contextlib.contextmanager
def secondaries(zones, nodes):
    """Both servers on loopback, for zones that have SECONDARIES."""
    with contextlib.ExitStack() as stack:
        servers = [kind(*kind.place, dict.fromkeys(zones, "")) for kind in (Knot, Bind)]
        for server in servers:
            stack.callback(server.stop)
            server.primaries = [(node.address, DNS_PORT) for node in nodes]
        yield [server.start() for server in servers]
