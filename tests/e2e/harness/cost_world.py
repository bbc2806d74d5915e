# SPDX-License-Identifier: Apache-2.0
"""A fleet with prices and a mix of instance types, whose provider is a webhook."""
import contextlib
import json

from cluster_harness import REGIONS
from fleet_world import US, Server, World
from gtmctl import both_streams
from harness import ROOT, ZONE, address, gtmd, wait_for
from prometheus import serving

INTENT = str(ROOT / "deploy" / "examples" / "cluster" / "cluster.yaml")

UNITS = {"a.small": 100, "b.small": 100, "a.large": 400}
FLEET = {"types": [{"name": name, "units": units} for name, units in UNITS.items()], "prices": {"file": "prices.csv"}, "mix": {"spot_max": 0.4}}
LIST = "region,instance_type,vcpu,memory_gib,usd_ondemand_per_hour,usd_spot_avg_per_hour\n" + "".join(
    f"{r},a.small,2,8,0.100,0.030\n{r},b.small,2,8,0.110,0.035\n{r},a.large,8,32,0.390,0.200\n{r},c.small,2,8,0.030,0.020\n" for r in REGIONS)


def intent(url="http://127.0.0.1:9/", capacity=None, **fleet):
    return World({}).intent(provider={"kind": "webhook", "url": url}, capacity=capacity, **{**FLEET, **fleet})


def ctl(*args, code=0):
    return both_streams(None, *args, code=code)


def provide(request):
    """The webhook, which starts at once what it is told to."""
    assert request.command == "POST"
    asked, server = json.loads(request.rfile.read(int(request.headers["Content-Length"]))), request.server
    site = server.sites.setdefault(asked["region"], {"floor": 20, "ready": 20, "pools": server.running})
    if asked["call"] == "order":
        site.update(floor=asked["floor"], ready=asked["floor"], pools=asked.get("mix", []))
    closed = [{"type": t, "spot": True, "count": 0, "closed": True} for t in server.closed if asked["region"] == US]
    pools = [p for p in site.get("pools", []) if not (closed and p["spot"] and p["type"] in server.closed)]
    return 200, json.dumps({**site, "pools": pools + closed}).encode()


class Fleet(World):
    def __init__(self, provider):
        super().__init__({})
        self.provider = provider

    def cost(self):
        return self.node.get("/fleets/www/mix").item

    def mix(self, key):
        return (self.cost().get("mix") or {}).get(key)

    def wait(self, key, holds=bool):
        return wait_for(lambda: (value := self.mix(key)) is not None and holds(value) and value, f"{key} of the mix", 60, 0.1,
                        shown=lambda: self.ctl("fleet", "mix", "www"))

    def spot(self, region):
        return {p["type"]: p["count"] for p in self.provider.sites.get(region, {}).get("pools", []) if p["spot"]}


@contextlib.contextmanager
def fleet(catalogue=LIST, running=(), **kw):
    """`running`: the instance pools that the provider reports before its first order."""
    with contextlib.ExitStack() as stack:
        provider = stack.enter_context(serving((address(201), 0), provide))
        provider.sites, provider.closed, provider.running = {}, [], list(running)
        w = Fleet(provider)
        w.webs = {r: stack.enter_context(contextlib.closing(Server(address(11 + i)))) for i, r in enumerate(REGIONS)}
        text = intent(f"http://{address(201)}:{provider.server_port}/", **kw)
        w.node = stack.enter_context(gtmd(text, zones={"example.com.zone": ZONE, **({"prices.csv": catalogue} if catalogue else {})}))
        yield w
