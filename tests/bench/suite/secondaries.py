# SPDX-License-Identifier: Apache-2.0
"""Knot and BIND as secondaries on the WAN bed (tests/wan): how soon a dead web server leaves their answers.

After the loss of a region, a new serial has to wait for etcd's election. With all three nodes as its primaries, BIND can take
more than a minute; deploy/docs/reference/zones.md says why.
"""
import os
import random
import statistics
import time

import common
import failover
import far_health
from group_servers import give
from secondary_servers import addresses_at, bind_conf, knot_conf
from wan_bed import ALL, NAMES, PATIENCE_S, address
from wan_gtm import GtmBed

BAR_S = 2.0
REST_S = 10.0  # a round takes two serials, and a zone gets one every 5 s
HOME = 2
PORTS = {"Knot": 5301, "BIND": 5302}
ZONES = {"example.com": "unsigned", "example.org": "signed"}
COPIES = [(server, zone) for server in PORTS for zone in ZONES]
EVENTS = {"secondary-killed": "web server killed", "secondary-region": "its region lost, with etcd's leader"}
METHOD = """Both secondaries run in region c with their default timers. As the manual advises, Knot has all three nodes as primaries, the
nearest first, and BIND only that of region c. The web servers fail in turn, and etcd's leader moves on every three rounds. Only regions
a and b are lost. Each secondary is asked every 20 ms."""


class Bed(GtmBed):
    def cluster_file(self):
        whole = super().cluster_file()
        peers = [{"address": address(HOME), "port": port} for port in PORTS.values()]
        peers = {"secondaries": peers, "secondaries_follow": True}
        whole["zones"][0].update(peers)
        whole["zones"].append({"name": "example.org", "file": "example.com.zone", "dnssec": {}, **peers,
                               "names": [{"name": "www", "types": ["A"], "policy": "www"}]})
        return whole

    def start_secondaries(self):
        def signed():
            return all(self.get(r, "/zones/example.org").get("item", {}).get("dnssec") == "signed" for r in ALL)
        self.insist(0, "zone", "sign", "example.org", done=signed)
        common.wait_for(signed, "every node signs", PATIENCE_S, 0.2)
        primaries = [(address(r), 5300) for r in self.nearest_first(HOME)]
        for server, conf, command, peers in (("Knot", knot_conf, ["knotd"], [primaries]),
                                             ("BIND", bind_conf, ["named", "-g", "-n", "1"], [primaries[:1], primaries[1:]])):
            folder = self.dir / server
            folder.mkdir()
            self.write(f"{server}.conf", conf(give(folder), address(HOME), PORTS[server], ZONES, *peers))
            self.spawn(HOME, server, f"/usr/sbin/{command[0]}", *command[1:], "-c", self.dir / f"{server}.conf")


def await_answers(regions):
    """The Unix time at which each copy first had just these regions' servers."""
    times = {}

    def all_have():
        for server, zone in set(COPIES) - set(times):
            if addresses_at(address(HOME), PORTS[server], f"www.{zone}") == sorted(map(address, regions)):
                times[server, zone] = time.time()
        return len(times) == len(COPIES)
    common.wait_for(all_have, f"the secondaries answer with regions {regions}", PATIENCE_S)
    return times


def one_round(bed, event, n, chance):
    whole = event == "secondary-region"
    region = n % (HOME if whole else len(ALL))
    bed.move_etcd_leader(region if whole else n // len(ALL) % len(ALL))
    await_answers(ALL)
    time.sleep(REST_S + chance.random())
    await_answers(ALL)
    servers, began = bed.pids(region, "nginx"), time.time()
    if whole:
        bed.lose_region(region)
    else:
        bed.signal(servers)
    took = {copy: at - began for copy, at in await_answers([r for r in ALL if r != region]).items()}
    common.say(f"{event}, round {n + 1}, region {NAMES[region]}, load {os.getloadavg()[0]:.0f}: " +
               ", ".join(f"{server} {ZONES[zone]} {took[server, zone]:.2f} s" for server, zone in COPIES))
    if whole:
        bed.reconnect(region)
        bed.start_region(region)
        bed.wait_whole()
    else:
        bed.start_web(region)
    return [took[copy] for copy in COPIES]


def run(options, report, _scratch, _net):
    setup, rows = failover.setup_of(options, logs=f"{options.keep_logs or common.BENCH}/secondaries", pool=far_health.POOL), []
    print(f"{failover.describe(setup)} The logs go to {setup.logs}.", flush=True)
    chance = random.Random(1)
    try:
        with Bed(setup) as bed:
            bed.start_secondaries()
            for event in [e for e in options.scenario or EVENTS if e in EVENTS]:
                rounds = [one_round(bed, event, n, chance) for n in range(options.failover_rounds)]
                report.json(bench="secondaries", event=event, copies=COPIES, rounds=rounds)
                rows.append([EVENTS[event], len(rounds), *(failover.cell((statistics.median(t), max(t))) for t in zip(*rounds))])
                if event == "secondary-killed":
                    worst_s = max(map(max, rounds))
                    report.bar("web server killed → out of the secondaries' answers", f"{worst_s:.2f} s", worst_s <= BAR_S, f"≤ {BAR_S:g} s")
    except AssertionError as e:
        raise common.Unable(str(e)) from e
    finally:
        report.table("Seconds until a server has left a secondary's answers, median / worst",
                     ["", "rounds", *(f"{server}, {ZONES[zone]}" for server, zone in COPIES)], rows, [METHOD])
