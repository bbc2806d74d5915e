# SPDX-License-Identifier: Apache-2.0
"""The drill that gtmctl init writes, on three hosts that are set up as start/three-regions.md says (setup_hosts.py)."""
import json
import re

import pytest

from harness import BUILD, SYSTEM_PG, wait_for
from lengths import long
from setup_hosts import REGIONS, World, join

pytestmark = long
US, EU, AP = REGIONS[:3]


def enroll(host, option):
    host.sh(f"pg_createcluster {SYSTEM_PG} main -- --no-sync; pg_ctlcluster {SYSTEM_PG} main start\n"
            f"install {BUILD}/bin/gtmd /run; install -d -o postgres /var/lib/gtm-agent\n"
            "echo exec runuser -u postgres -- /run/gtmd --config /etc/gtm/db.yaml >/run/units/gtm-agent.start")
    host.ctl("db", "enroll", "orders", option, "--yes")


def install(world, database):
    """Only the ramp is shortened, which each run would wait for."""
    world.init()
    hosts = [world.host(region) for region in (US, EU, AP)]
    for host, region in zip(hosts, (US, EU, AP)):
        host.sh("mkdir /run/www; echo exec /usr/bin/python3 -m http.server -d /run/www 80 >/run/units/web.start; systemctl start web")
        host.sh("mkdir /var/lib/location; ln -s /usr/share/libloc-location/location.db /var/lib/location/database.db")  # as its package does
        join(host, world.file(region))
    world.await_nodes(3)
    for host, option in zip(hosts * database, ("--listen", "--standby", "--standby")):
        enroll(host, option)
    path = world.folder / "shop/cluster.yaml"
    text = path.read_text().replace("ramp: 2m", "ramp: 5s")
    for section in re.findall(r"(?<=\n)(?:# .*\n)+", text):
        if "drills:" in section or (database and "groups:" in section):
            text = text.replace(section, re.sub(r"^# ", "", section, flags=re.M))
    path.write_text(text)
    world.ctl(*(("db", "adopt", "orders") if database else ("apply",)), "-f", "shop/cluster.yaml", "--yes")
    wait_for(lambda: "READY" in world.ctl("drill", "run", "weekly", "--dry-run", code=None), "the drill may run", 60, 1,
             lambda: world.ctl("drill", "run", "weekly", "--dry-run", code=None))


def run_drill(world):
    def item(*words):
        return json.loads(world.ctl("drill", *words, "-o", "json"))["item"]
    run = item("run", "weekly", "--duration", "10s", "--yes", "--no-wait")["id"]
    return wait_for(lambda: (report := item("report", run))["ended"] and report, "the report", 300, 1)


@pytest.mark.parametrize("database", [True, False], ids=["database", "web"])
def test_it_takes_the_levels_in_turn_and_passes(tmp_path, database):
    turns = [(US, "drain"), (US, "fault"), *[(US, "switchover")] * database, (EU, "drain"), (EU, "fault"), (AP, "drain"), (AP, "fault")]
    with World(tmp_path) as world:
        install(world, database)
        planned = json.loads(world.ctl("drill", "calendar", "--days", "70", "-o", "json"))["items"]
        assert [(slot["region"], slot["level"]) for slot in planned[:len(turns) + 1]] == [*turns, turns[0]]
        for turn in turns[:4]:
            done = run_drill(world)
            print(done["verdict"])
            assert (done["region"], done["level"], done["outcome"]) == (*turn, "PASS"), done["verdict"]
            assert bool(done["parts"].get("writers")) == (done["level"] == "switchover")
