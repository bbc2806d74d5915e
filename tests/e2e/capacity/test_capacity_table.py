# SPDX-License-Identifier: Apache-2.0
"""The loss table and the simulation as people ask for them: from files, and from a gtmd whose web servers report load."""
import json

import pytest

from cost_world import INTENT
from fleet_world import EU, US, kubes, standalone
from gtmctl import run
from harness import ROOT, ZONE, cluster, gtmd, wait_for
from openapi import check, check_problem
from room_world import loaded

LOAD = str(ROOT / "deploy" / "examples" / "cluster" / "load.csv")
LINE = "capacity: {survive: any_region}"


def rows(text):
    return [" ".join(line.split()) for line in text.splitlines()]


def test_an_intent_alone_tells_something_and_the_next_step():
    done = run("capacity", "--file", INTENT)
    assert (done.code, done.err) == (0, "")
    assert "us-east unknown eu-west 50 % 66 %" in rows(done.out) and "--load load.csv" in done.out
    assert run("capacity", "--file", INTENT, "--exit-code").code == 9, "unknown is not green"
    assert "--load load.csv" in run("capacity", "simulate", "--lose", "us-east", "-f", INTENT).out


def test_a_pipeline_is_told_whether_it_fits():
    done = run("capacity", "-f", INTENT, "--load", LOAD, "--exit-code")
    assert (done.code, done.err) == (0, "") and done.out.startswith("Yes")
    more = "Region;Requests per s\r\nus-east;17 000\r\neu-west;14000,0\r\nap-south;12000\r\n"
    done = run("capacity", "-f", INTENT, "--load", "-", "--exit-code", stdin=more)
    assert done.code == 9 and done.out.startswith("No: 3 of 3") and "To cover us-east: add " in done.out
    done = run("capacity", "simulate", "--lose", "us-east", "-f", INTENT, "--load", "-", "-o", "json", "--exit-code", stdin=more)
    last = json.loads(done.out)["item"]["services"][0]["stages"][-1]
    assert done.code == 9 and last["overload"] == pytest.approx(3000) and last["unreached"] == 0


def test_the_simulation_has_a_row_for_each_minute():
    args = ["capacity", "simulate", "--lose", "us-east", "-f", INTENT, "--load", LOAD]
    seen = rows(run(*args).out)
    assert "0:00 lost 65 % 60 % 14000 0" in seen and not any("warm" in row for row in seen)
    assert [row.split()[0] for row in seen[-6:]] == [f"{n}:00" for n in range(1, 7)]
    assert "0:00 lost eu-west 13000 0 7000 0 65 %" in rows(run(*args, "-o", "wide").out)


@pytest.mark.parametrize("args,code,text", [
    (["--load", LOAD], 2, "--load needs --file"), (["-f", "-", "--load", "-"], 2, "only one"),
    (["-f", INTENT, "--load", "nowhere.csv"], 1, "nowhere.csv"), (["-f", LOAD], 1, "load.csv:1:1: error"),
    (["-f", INTENT, "--load", "-"], 1, 'standard input:3: error: there is no region "eu-wset" (did you mean "eu-west"?)'),
    (["-f", INTENT, "--pool", "shop"], 4, "no pool 'shop'"), (["simulat"], 2, "did you mean 'simulate'"),
    (["simulate", "-f", INTENT], 2, "--lose us-east"), (["simulate", "-f", INTENT, "--lose", "us-eats"], 4, "did you mean 'us-east'"),
    (["simulate", "-f", INTENT, "--lose", "us-east", "--from", "eu-west"], 2, "now or normal")])
def test_mistakes_are_named(args, code, text):
    done = run("capacity", *args, stdin="region,requests_per_s\nus-east,1\neu-wset,1\n")
    assert (done.code, done.out) == (code, "") and text in done.err, done.err


def test_a_node_from_no_line_to_a_lost_region():
    intent = cluster(monitor=", load: {load: /load, requests_per_s: /rps}").replace("policy: first,", "policy: near,")
    with loaded() as servers, gtmd(intent, zones={"example.com.zone": ZONE}) as node:
        def ctl(*args):
            return run("capacity", *args, "--socket", str(node.socket))

        def table():
            return check(node.get("/capacity"), "Capacity")

        def simulate(query):
            return check(node.get("/capacity/simulate?" + query), "CapacitySimulation")

        assert LINE in check_problem(node.get("/capacity"), 409, "conflict")["detail"]
        assert LINE in ctl().err
        node.write("cluster.yaml", intent + LINE + "\n")
        assert node.post("/reload").status == 200
        assert table()["fit"] == "unknown" and "Next: let a monitor of pool www" in ctl().out
        assert simulate("lose=us-east")["services"][0]["stages"] == []

        for server in servers:
            server.report = {"load": 0.62, "rps": 620}
        wait_for(lambda: table()["fit"] == "fits", "load is reported, and capacity learned", deadline_s=60, every_s=0.2)
        done = wait_for(lambda: "remembered" not in (d := ctl("--exit-code", "--pool", "www")).out and d, "the load is a measured one", 60, 0.2)
        assert done.code == 0 and "us-east 620 1000 62 % learned, seen up to 62 %" in rows(done.out), done.out
        assert "at 93 %" in ctl("simulate", "--lose", "us-east").out
        assert ctl("simulate", "--lose", "us-east,eu-west", "--exit-code").code == 9
        check_problem(node.get("/capacity?pool=shop"), 404, "notfound")
        check_problem(node.get("/capacity/simulate?lose=mars"), 404, "notfound")
        check_problem(node.get("/capacity/simulate"), 400, "badrequest")

        servers[2].close()
        wait_for(lambda: table()["fit"] == "short", "without ap-south no other may be lost", every_s=0.2)
        assert [site["serves"] for site in table()["services"][0]["sites"]] == [True, True, False]
        assert [simulate("lose=us-east&from=" + day)["fit"] for day in ("now", "normal")] == ["short", "fits"]


def test_the_table_sets_a_ceiling_against_what_is_needed():
    with kubes() as clusters, standalone(clusters, most={US: 20, EU: 20}) as w:
        def table():
            return check(w.node.get("/capacity"), "Capacity")["services"][0]

        wait_for(lambda: table()["fit"] == "short" and table()["sites"][0]["fleet"]["ceiling_too_low"], "ceilings are read", every_s=0.2)
        assert table()["sites"][0]["fleet"]["text"] == "us-east: HPA maximum 20, needed 27"
        seen = w.ctl("capacity")
        assert "To cover ap-south: raise the HPA maximum in us-east from 20 to 27, the HPA maximum in eu-west from 20 to 27; then" in seen
        assert "gtmctl fleet start www" in seen
