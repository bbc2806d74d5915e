# SPDX-License-Identifier: Apache-2.0
"""Three regions whose web servers say their load, with users who are told apart by their network."""
import collections
import contextlib
import json

from cluster_harness import Loopback
from harness import WEB_PORT, Web, address
from node_steps import sample

REGIONS = ("us-east", "eu-west", "ap-south")
# Those of us-east go to eu-west next, and from there everybody goes on to ap-south.
USERS = {"us-east": "198.51.100.0/24", "eu-west": "203.0.113.0/24", "ap-south": "192.0.2.0/24"}


class Loaded(Web):
    """A web server whose health answer is a JSON document with its load."""

    def __init__(self, addr, report=None):
        self.report = report or {}
        super().__init__(addr)

    def _serve(self, con):
        try:
            while True:
                data = b""
                while b"\r\n\r\n" not in data:
                    part = con.recv(4096)
                    if not part:
                        return
                    data += part
                if self.behaviour == "stopped":
                    return
                body = json.dumps(self.report() if callable(self.report) else self.report).encode()
                status = b"503 Unavailable" if self.behaviour == "503" else b"200 OK"
                con.sendall(b"HTTP/1.1 %s\r\nContent-Type: application/json\r\n"
                            b"Content-Length: %d\r\n\r\n%s" % (status, len(body), body))
        except OSError:
            pass
        finally:
            with contextlib.suppress(OSError):
                con.close()


def fill(servers, *percents):
    """Each is full at 1,000 requests a second."""
    for server, percent in zip(servers, percents):
        server.report = {"load": percent / 100, "rps": percent * 10}


@contextlib.contextmanager
def loaded(percent=None):
    """The servers of a standalone node's three regions. Without `percent` they report nothing yet."""
    with contextlib.ExitStack() as stack:
        servers = [stack.enter_context(contextlib.closing(Loaded(address(n)))) for n in (11, 12, 13)]
        if percent is not None:
            fill(servers, percent, percent, percent)
        yield servers


def intent(addresses, capacity="capacity: {survive: any_region}", pool="", policy="", more="", ttl="1h"):
    """With the usual TTL users never arrive, so reports need not follow the answers."""
    us, eu, ap = addresses
    return f"""{capacity}
regions: [{{name: us-east}}, {{name: eu-west}}, {{name: ap-south}}]
monitors:
  - {{name: web, kind: http, port: {WEB_PORT}, interval: 500ms, fall: 3, load: {{load: /load, requests_per_s: /rps}}}}
pools:
  - name: www
    monitors: [web]
    failback: {{hold: 0s, ramp: 0s}}
    flap: {{half_life: 0s}}
    {pool}
    endpoints:
      - {{name: us, region: us-east, addresses: ["{us}"]}}
      - {{name: eu, region: eu-west, addresses: ["{eu}"]}}
      - {{name: ap, region: ap-south, addresses: ["{ap}"]}}
  - {{name: sorry, endpoints: [{{name: sorry, region: eu-west, addresses: [192.0.2.99]}}]}}
policies:
  - name: it
    pool: www
    steer: geo
    ttl: {ttl}
    {policy}
    routes:
      - {{match: {{networks: [{USERS["us-east"]}]}}, regions: [us-east, eu-west, ap-south]}}
      - {{match: {{networks: [{USERS["eu-west"]}]}}, regions: [eu-west, ap-south, us-east]}}
      - {{match: {{networks: [{USERS["ap-south"]}]}}, regions: [ap-south, eu-west, us-east]}}
zones:
  - {{name: example.com, file: example.com.zone, names: [{{name: www, types: [A], policy: it}}]}}
{more}
"""


def shares(node, users, asks=400):
    """By address, of real answers."""
    seen = collections.Counter(answer[0] for answer in sample(node, "www.example.com", asks, USERS[users]))
    return {at: count / asks for at, count in seen.items()}


def without(node, region, what="utilisation_ratio"):
    return node.metrics().get(f'gtm_capacity_loss_{what}{{pool="www",lost="{region}"}}')


class Place(Loopback):
    def make_web(self, region):
        return Loaded(self.web(region))
