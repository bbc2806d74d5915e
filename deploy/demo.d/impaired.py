# SPDX-License-Identifier: Apache-2.0
"""An act of the demo of a cluster, with the visitors of room.py: a region fails some requests while its health checks pass."""
import signal
import time

from region_server import FAILING_PERCENT
from room import NAME, Room, percent

REGION = "eu-west"
MONITORS = "    monitors: [web]\n"


class Impaired:
    def __init__(self, room: Room) -> None:
        self.room, self.stage = room, room.stage

    def is_reported(self) -> bool:
        problems = self.stage.poll(self.stage.running()[0], "problems") or ()
        return any((p["name"], p["subject"]) == ("RegionImpaired", f"pool/www/{REGION}") for p in problems)

    def failing(self) -> float:
        """The share of all visitors' requests, by the web servers' own count."""
        webs = [self.room.health(region) for region in self.room.webs]
        requests = sum(web["requests_per_s"] for web in webs)
        return float(sum(web["errors"] * web["requests_per_s"] for web in webs) / requests) if requests else 1

    def apply(self, text: str, reason: str) -> None:
        def revisions() -> list[int]:
            return [self.stage.cluster_of(node).get("intent") or 0 for node in self.stage.nodes]
        before = max(revisions())
        self.room.intent.write_text(text)
        self.stage.check(reason, self.room.apply("", reason) and self.room.wait("all nodes have it", lambda: min(revisions()) > before, 60))

    def run(self) -> None:
        room, stage = self.room, self.stage
        text, unaided, seen = room.intent.read_text(), FAILING_PERCENT / 100 / len(room.webs), list[float]()

        def fewer_fail() -> bool:
            seen.append(self.failing())
            return seen[-1] < unaided / 3
        stage.title(f"{REGION} fails {FAILING_PERCENT} % of its requests, but passes its health checks")
        self.apply(text.replace(MONITORS, MONITORS + "    autoshift: true\n"), "autoshift is turned on")
        stage.send(REGION, signal.SIGHUP)
        begun = time.monotonic()
        reported = room.wait("the problem", self.is_reported, 60)
        stage.claim(f"gtm reports RegionImpaired for {REGION}", reported, f"{time.monotonic() - begun:.1f} s")
        moved = room.wait("fewer requests fail", fewer_fail, 60)
        client = next(place["client"] for place in stage.countries.values() if place["ranked"][0][1] == REGION)
        stage.show("explain", NAME, "A", "--client", client + "/24")
        stage.show("region", "list")
        stage.claim(f"autoshift moves its users: {percent(seen[-1])} of all requests fail instead of {percent(unaided)}",
                    moved, f"{time.monotonic() - begun:.1f} s")
        stage.send(REGION, signal.SIGUSR2)
        stage.narrate("The server is repaired. Users would return after a clean minute; the demo turns autoshift off instead.")
        self.apply(text.replace(MONITORS, MONITORS + "    autoshift: false\n"), "autoshift is turned off")
        stage.home(f"{REGION} is repaired")

    def check_over(self) -> None:
        """The problem outlasts the errors for a while, in which other acts can run."""
        self.stage.check("RegionImpaired has ended by itself", self.room.wait("the problem ends", lambda: not self.is_reported(), 90))
