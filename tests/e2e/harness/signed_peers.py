# SPDX-License-Identifier: Apache-2.0
"""BIND beside gtmd in a signed internet, and users who ask all the time."""
import os
import signal
import threading
import time

import pytest

import gtmctl
import validators
from harness import NO_RULES, wait_for
from signed_net import Internet, Server, place, try_ask

ZONE = "example.com"
ANYBODY = "transfer: [{networks: 0.0.0.0/0}]"
NAMES = "    names: [{name: www, types: [A], policy: www}]\n"
SMALL = NO_RULES + """\
regions: [{name: us-east, location: [38.9, -77.0]}]
pools: [{name: www, endpoints: [{name: a, region: us-east, addresses: [192.0.2.10]}]}]
policies: [{name: www, pool: www, steer: nearest, ttl: 5s}]
zones:
  - name: example.com
""" + NAMES


@pytest.fixture(name="net")
def fixture_net():
    with Internet() as internet:
        yield internet


def small(*lines):
    return SMALL + "".join(f"    {line}\n" for line in lines)


def small_zone(servers, serial=1, more="", known=(1, 2, 3, 4)):
    return (f"$TTL 600\n@ SOA ns{servers[0]} hostmaster {serial} 14400 3600 1209600 300\nplain A 192.0.2.99\n*.wild TXT any\n{more}\n"
            + "".join(f"@ NS ns{n}\n" for n in servers) + "".join(f"ns{n} A {place(n)[0]}\nns{n} AAAA {place(n)[1]}\n" for n in known))


def serial_at(where):
    reply = try_ask(where, ZONE, "SOA")
    return reply.answer[0][0].serial if reply and reply.answer else None


class Bind(Server):
    """Authoritative only."""

    def __init__(self, net, places, zone_options=""):
        super().__init__(net.dir / "provider")
        self.addresses, self.zone_options, self.serial = [place(n)[0] for n in places], zone_options, 0
        self.addresses6 = [place(n)[1] for n in places]
        net.keep(self)

    def load(self, text_of):
        """text_of(serial) is served from now on."""
        self.serial += 10
        (self.dir / "zone").write_text(text_of(self.serial))
        os.utime(self.dir / "zone", (0, time.time() + self.serial))  # BIND reads what is newer
        if self.process:
            self.process.send_signal(signal.SIGHUP)
        else:
            (self.dir / "named.conf").write_text(f"""\
options {{ directory "{self.dir}"; pid-file none; session-keyfile none; recursion no; dnssec-validation no; notify no;
  listen-on {{ {"; ".join(self.addresses)}; }}; listen-on-v6 {{ {"; ".join(self.addresses6)}; }}; allow-transfer {{ any; }}; }};
controls {{ }};
zone "{ZONE}" {{ type primary; file "zone"; {self.zone_options} }};
""")
            self.spawn("named", "-g", "-n", "1", "-c", self.dir / "named.conf")
        self.wait(lambda: (serial_at(self.addresses[0]) or 0) >= self.serial, "BIND serves the zone")


PRIMARY = f"primaries: [{{address: {place(5)[0]}}}]"


def run(node, *args):
    return gtmctl.run("--socket", str(node.socket), *args)


class Users(threading.Thread):
    """Ask a resolver all the time, for what it has cached and for what it has not."""

    def __init__(self, net, resolver):
        super().__init__(daemon=True)
        self.net, self.resolver, self.lock, self.over = net, resolver, threading.Lock(), threading.Event()
        self.asked, self.wrong, self.addresses = 0, [], []

    def run(self):
        while not self.over.wait(0.005):
            for name, rtype in (("www", "A"), ("plain", "A"), (f"n{self.asked}.wild", "TXT"), (f"n{self.asked}", "A")):
                with self.lock:
                    tries = (try_ask(self.resolver.address, f"{name}.{ZONE}", rtype, timeout=10) for _ in range(3))
                    reply = next((one for one in tries if one is not None), None)  # Unbound drops what took it two seconds
                if not validators.secure(reply):
                    self.wrong.append(f"{self.net.ahead_s} s, {name}: {reply}")
                elif name == "www" and self.addresses[-1:] != [reply.answer[0][0].address]:
                    self.addresses.append(reply.answer[0][0].address)
            self.asked += 1

    def pass_time(self, seconds):
        """In steps, with questions between; none is on its way when the clock jumps."""
        for _ in range(10):
            asked = self.asked
            with self.lock:
                self.net.pass_time(seconds / 10)
            wait_for(lambda before=asked: self.asked > before + 1, "users ask")
