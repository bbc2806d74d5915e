# SPDX-License-Identifier: Apache-2.0
"""The last act of the demo of a cluster: could the others carry a lost region? gtm says so, and the web servers say what came of it.
Then a fleet keeps that room by itself."""
import contextlib
import json
import re
import socket
import ssl
import sys
import time
import urllib.request
from pathlib import Path
from typing import Any, Callable, Protocol

import databases
from region_server import PER_REPLICA, REPLICAS, WINDOW_S

HERE = Path(__file__).resolve().parent
STAND_IN = HERE.parents[1] / "tests" / "support" / "kube.py"
PROMETHEUS, ALERTMANAGER = "127.20.0.90", "127.20.0.93"
NAME = "www.example.com"
VISITORS = 63  # of each of a region's two countries: as many per cent of what it carries
TTL_S = 1
COUNT_S = 3  # at least: answers are drawn by lot, and so few scatter by 2 %
CLOSE = 0.04  # of a region's capacity, between what is said and what is counted
EDITS = [("ttl: 5s}", f"ttl: {TTL_S}s}}"), ("rise: 2}", "rise: 2,\n     load: {requests_per_s: /requests_per_s, load: /load, errors: /errors}}")]
SURVIVE = """\
capacity: {{survive: any_region}}
alerts:
  - {{match: {{name: RegionDown}}, wait: 1s, to: [{{format: alertmanager, webhook: "{alertmanager}"}}]}}
"""
FLEET = """\
signals:
  - {{name: requests, prometheus: "{prometheus}", query: "sum by (region) (rate(http_requests_total[3s]))", region_label: region, interval: 1s}}
fleets:
  - name: www
    pool: www
    provider: {{kind: kubernetes, namespace: prod, object: deployments/www}}
    forecast: {{demand: requests}}
"""

Json = dict[str, Any]


class Stage(databases.Stage, Protocol):
    """What this act needs of cluster.py."""
    addresses: dict[str, str]
    countries: dict[str, Json]
    http_port: int
    via: str

    def cluster_of(self, node: Any) -> Any: ...
    def everywhere(self, step: str, good: Callable[[Any], object], deadline_s: float, record: bool = True) -> str | None: ...
    def free_port(self, addresses: list[str], kinds: tuple[int, ...]) -> int: ...
    def write(self, name: str, text: str) -> None: ...
    def send(self, name: str, signum: int) -> None: ...
    def running(self) -> list[Any]: ...


def get(url: str, kube: Path | None = None) -> Any:
    """kube: the folder with the certificate and the token of that stand-in."""
    request, tls = urllib.request.Request(url), ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    if kube:
        request.add_header("Authorization", "Bearer " + (kube / "admin.token").read_text().strip())
        tls.load_verify_locations(kube / "ca.pem")
    direct = urllib.request.build_opener(urllib.request.ProxyHandler({}), urllib.request.HTTPSHandler(context=tls))
    with direct.open(request, timeout=10) as reply:
        return json.load(reply)


def percent(share: float) -> str:
    return f"{share * 100:.0f} %"


class Room:
    def __init__(self, stage: Stage) -> None:
        self.stage = stage
        self.webs = {region: f"{address}:{stage.http_port}" for address, region in stage.addresses.items()}
        self.intent = Path(stage.scratch, "cluster.yaml")
        self.kubes = {region: address.rsplit(".", 1)[0] + ".6" for address, region in stage.addresses.items()} if STAND_IN.exists() else {}
        self.port = stage.free_port([PROMETHEUS, ALERTMANAGER, *self.kubes.values()], (socket.SOCK_STREAM,))
        self.prometheus, self.alertmanager = (f"http://{address}:{self.port}" for address in (PROMETHEUS, ALERTMANAGER))

    # --- the parts ---

    def start_kubes(self) -> None:
        """Before the nodes: each one's file says how it reaches its own region's."""
        stage = self.stage
        if not self.kubes:
            return
        stage.start("kubernetes", [sys.executable, str(HERE / "kubes.py"), stage.scratch, str(self.port), *map("=".join, self.kubes.items())])
        for node in stage.nodes:
            with open(Path(stage.scratch, f"{node.name}.yaml"), "a", encoding="utf-8") as file:
                file.write(f'kubernetes: {{url: "https://{self.kubes[node.region]}:{self.port}", ca: kube-{node.region}/ca.pem, '
                           f"token: {{file: kube-{node.region}/admin.token}}}}\n")
        self.wait("Kubernetes is there", lambda: all(Path(stage.scratch, f"{region}.replicas").exists() for region in self.kubes))

    def start_monitoring(self) -> None:
        """Ahead of the act: Prometheus takes five seconds to find its targets."""
        stage = self.stage
        stage.write("prometheus.yaml", json.dumps({"global": {"scrape_interval": "500ms"}, "scrape_configs": [
            {"job_name": "www", "static_configs": [{"targets": list(self.webs.values())}]}]}))
        stage.write("alertmanager.yaml", "route: {receiver: nobody}\nreceivers: [{name: nobody}]\n")
        stage.start("prometheus", ["/usr/bin/prometheus", f"--config.file={stage.scratch}/prometheus.yaml",
                                   f"--storage.tsdb.path={stage.scratch}/prometheus", f"--web.listen-address={PROMETHEUS}:{self.port}"])
        stage.start("alertmanager", ["/usr/bin/prometheus-alertmanager", f"--config.file={stage.scratch}/alertmanager.yaml",
                                     f"--storage.path={stage.scratch}/alertmanager", f"--web.listen-address={ALERTMANAGER}:{self.port}",
                                     "--cluster.listen-address="])

    # --- asking ---

    def wait(self, what: str, condition: Callable[[], object], deadline_s: float = 30) -> bool:
        """Asks seldom: the visitors are being counted."""
        def look() -> object:
            time.sleep(0.1)
            with contextlib.suppress(OSError):  # who is asked may not listen yet
                return condition()
            return None
        return self.stage.until(what, look, deadline_s) is not None

    def item(self, path: str) -> Json:
        return dict(self.stage.poll(self.stage.running()[0], path) or {})

    def service(self, node: Any = None) -> Json:
        capacity = self.stage.poll(node or self.stage.running()[0], "capacity") or {}
        return dict(next(iter(capacity.get("services", [])), {"sites": [], "losses": []}))

    def health(self, region: str) -> Json:
        """Its clock stands still while a busy machine holds the visitors up, since they make no requests then."""
        health = dict(get(f"http://{self.webs[region]}/healthz"))
        return {**health, "at": health["at"] - self.missed_s()}

    def missed_s(self) -> float:
        return sum(map(float, re.findall(r"^missed (\S+)$", Path(self.stage.scratch, "visitors.log").read_text(), re.M)))

    def load_since(self, before: dict[str, Json]) -> dict[str, float]:
        """By the web servers' own count."""
        now = {region: self.health(region) for region in before}
        return {r: (now[r]["served"] - then["served"]) / (now[r]["at"] - then["at"]) / (REPLICAS * PER_REPLICA) for r, then in before.items()}

    def alerts(self) -> list[tuple[str, str]]:
        """By Alertmanager's own word."""
        return [(alert["labels"]["alertname"], alert["labels"]["subject"]) for alert in get(f"{self.alertmanager}/api/v2/alerts")]

    def kube(self, region: str, api: str, resource: str) -> Json:
        return dict(get(f"https://{self.kubes[region]}:{self.port}/apis/{api}/namespaces/prod/{resource}/www",
                        Path(self.stage.scratch, f"kube-{region}")))

    def minimums(self) -> dict[str, int]:
        return {r: self.kube(r, "autoscaling/v2", "horizontalpodautoscalers")["spec"]["minReplicas"] for r in self.kubes}

    def floors(self) -> dict[str, int]:
        return {r["region"]: r["floor"] for r in self.item("fleets/www").get("regions", []) if r["floor"] and r["needed"]}

    def apply(self, more: str, reason: str) -> bool:
        self.intent.write_text(self.intent.read_text() + more)
        for line in more.splitlines():
            self.stage.say("| " + line)
        return self.stage.show("apply", "-f", str(self.intent), "--now", "--yes", "--reason", reason)[0] == 0

    # --- the story ---

    def visitors_come(self) -> None:
        stage = self.stage
        networks = [place["client"] for place in stage.countries.values()]
        stage.title(f"Could two regions carry the load of three? {VISITORS * len(networks)} visitors each send a request a second")
        stage.start("visitors", [sys.executable, str(HERE / "visitors.py"), NAME, str(stage.dns_port), str(stage.http_port),
                                 ",".join(node.address for node in stage.nodes), str(VISITORS), *networks])
        stage.say(f"each web server stands for {REPLICAS} replicas that are full at {PER_REPLICA} requests a second; gtm has to measure that")
        self.wait("the servers are busy", lambda: all(self.health(r)["served"] > 2 * VISITORS * WINDOW_S for r in self.webs))

    def table(self) -> dict[str, Json]:
        """Returns its rows, by the region that is lost."""
        service: Json = {}
        leader = self.stage.wait_for_leader()  # each node measures for itself, and this one will spread the users

        def known() -> bool:
            service.update(self.service(leader))
            return service.get("fit") == "fits" and all(abs(site["utilisation"] - VISITORS / 100) < CLOSE for site in service["sites"])
        for old, new in EDITS:
            self.intent.write_text(self.intent.read_text().replace(old, new))
        seen = self.apply(SURVIVE.format(alertmanager=self.alertmanager), "headroom for a lost region") and self.wait("capacity is known", known)
        self.stage.show("capacity")
        self.stage.claim(f"gtm measures about {VISITORS} % load in each region, and predicts that any two can carry it all", seen)
        return {row["region"]: row for row in service["losses"]}

    def loss(self, region: str, row: Json) -> None:
        stage = self.stage
        forecast = {to["region"]: to for to in row["to"]}
        stage.title(f"All of {region} is killed, and its users are too many for the next nearest region")
        stage.away(region, stage.kill)
        left = stage.everywhere(f"{region} dies at {VISITORS} % load", lambda node: any(
            (e["region"], e["health"]) == (region, "down") for e in stage.poll(node, "pools/www/endpoints") or ()), 20)
        stage.check("the four remaining nodes find it down", left is not None, left)
        time.sleep(TTL_S + 0.3)  # until every visitor has asked again
        before, begun = {r: self.health(r) for r in self.webs if r != region}, time.monotonic()
        time.sleep(COUNT_S)
        fact = self.load_since(before)

        def carried() -> bool:
            """The count goes on, and never begins anew."""
            fact.update(self.load_since(before))
            agrees = all(load <= 1 and r in forecast and abs(load - forecast[r]["utilisation"]) < CLOSE for r, load in fact.items())
            return agrees and all(self.health(r)["load"] < 1.1 for r in fact)  # overloads in turn can have the right mean
        seen = self.wait("the count agrees", carried, 20)
        stage.say(f"the web servers have counted for {time.monotonic() - begun:.1f} s; the visitors were held up for {self.missed_s():.1f} s")
        stage.narrate("load of    if all went to the nearest   gtm's prediction   measured")
        for r, to in forecast.items():
            stage.narrate(f"{r:<10} {percent(to['utilisation_unsplit']):>26} {percent(to['utilisation']):>18} {percent(fact[r]):>10}")
        if not seen:  # was an estimate wrong, or did a server go out meanwhile?
            stage.show("capacity")
            stage.via = stage.wait_for_leader().name
            stage.show("events", "--limit", "20")
        stage.claim("gtm spreads the users by free capacity, as predicted, and overloads no region", seen)
        told = self.wait("Alertmanager is notified", lambda: self.alerts() == [("RegionDown", f"region/{region}")])
        stage.show("alert", "list")
        stage.claim(f"Alertmanager gets one alert: RegionDown for {region}", told)

    def fleet(self) -> None:
        stage = self.stage
        stage.title("gtm keeps that headroom through each region's autoscaler (on a stand-in for Kubernetes)")
        own = self.minimums()
        floors, asked = dict[str, int](), VISITORS * len(stage.countries)

        def carried() -> int:
            return (sum(floors.values()) - max(floors.values(), default=0)) * PER_REPLICA

        def calculated() -> bool:
            """Until gtm has learned what a replica serves in every region, it shows the autoscalers' own minimums."""
            floors.update(self.floors())
            return floors.keys() == own.keys() and carried() >= asked
        advised = self.apply(FLEET.format(prometheus=self.prometheus), "a scaling target") and self.wait("the minimums suffice", calculated)
        stage.show("fleet", "list")
        stage.check(f"with these minimums, any two regions carry {carried()} requests a second; all visitors make {asked}", advised)
        stage.check("it begins in dry-run mode: minimum replicas are shown, and no autoscaler is changed", self.minimums() == own)
        code, _ = stage.show("fleet", "start", "www", "--yes", "--reason", "the dry run looks right")
        begun = time.monotonic()
        seen = code == 0 and self.wait("the autoscalers have the minimums", lambda: calculated() and self.minimums() == floors)
        stage.claim("it raises the minimum replicas: " + ", ".join(f"{r} {own[r]} → {floors.get(r)}" for r in own),
                    seen, f"{time.monotonic() - begun:.1f} s")
        stage.show("fleet", "why", "www")

    def signal(self) -> None:
        def agrees() -> bool:
            signals = self.stage.poll(self.stage.running()[0], "signals") or ()
            values = {s["region"]: s["value"] for s in signals if s["value"] is not None}
            return values.keys() == self.webs.keys() and all(abs(v / (2 * VISITORS) - 1) < 0.2 for v in values.values())
        seen = self.wait("the signal agrees", agrees)
        self.stage.show("signal", "list")
        self.stage.check(f"for its forecast gtm asks a real Prometheus: about {2 * VISITORS} requests a second in each region", seen)

    def run(self) -> None:
        stage = self.stage
        self.visitors_come()
        rows = self.table()
        leader = stage.wait_for_leader()
        region = next(r for r in reversed(self.webs) if r != leader.region)
        self.loss(region, rows[region])
        stage.start_region(region)
        stage.home(f"{region} is back, under load")
        if not self.kubes:
            stage.title(f"Autoscaling is left out, because {STAND_IN} is missing")
            return
        self.fleet()
        self.signal()
