# SPDX-License-Identifier: Apache-2.0
"""Broken copies of the demo of a cluster end at the claim that is not true."""
from demo_runs import batches, check_broken, only_fast_builds, start_broken
from lengths import long

# Each breaks one thing of a copy of the demo: (what is replaced, by what), and the claim that then is not seen. What comes before
# and has nothing to do with it is left out.
LONG = """\
        self.servers("eu-west")
        self.region_dies()
        self.region_is_cut_off("ap-south")
        self.etcd_is_gone("eu-west")
        self.leader_dies("us-east")
"""
ONLY_DATABASE = (LONG + '        self.drain("eu-west", "us-east")\n        self.shift("us-east")\n        self.mistake()\n', "")
ONLY_ROOM = [ONLY_DATABASE, ("        self.database()\n", ""), ("        self.databases.sum_up()\n", "")]
BROKEN = {
    "a kill that does not kill": ([
        ('        self.kill(region)\n        left = self.everywhere(f"{region}: web server killed",',
         '        left = self.everywhere(f"{region}: web server killed",')],
        "to the next nearest region"),
    "a region whose web server lives on": ([
        (LONG, "        self.region_dies()\n"),
        ("with_leader = self.away(region, self.kill)",
         "with_leader = self.away(region, lambda name: name == region or self.kill(name))")],
        "send its users elsewhere"),
    "a resolver that trusts another key": ([("example.com. DS {ds}", "example.com. DS 1 13 2 " + "00" * 32)], "through unbound, which validates"),
    "a rule that lets two regions out": ([
        (LONG, ""),
        ("kind: regions_out, max: 1}", "kind: regions_out, max: 2}")], "a safety rule refuses"),
    "a rollback to what is there": ([
        (LONG + '        self.drain("eu-west", "us-east")\n        self.shift("us-east")\n', ""),
        ('self.show("rollback", "--to", "1"', 'self.show("rollback", "--to", "2"')],
        "reverts it, and all users return"),
    "a row that is lost": ([
        ONLY_DATABASE,
        ("VALUES (%s, %s)", "SELECT * FROM (VALUES (%s, %s)) v WHERE column2 <> 7")], "acknowledged rows lost"),
    "a group that waits for an operator": ([ONLY_DATABASE, ("mode: auto", "mode: manual")], "both clients write again"),
    "visitors who never ask again": ([*ONLY_ROOM, ("visitor.second + ttl", "visitor.second + 1000")], "gtm spreads the users"),
    "a split that is not asked for": ([*ONLY_ROOM, ("survive: any_region", "survive: none")], "gtm spreads the users"),
    "an alert for something else": ([*ONLY_ROOM, ("name: RegionDown", "name: PoolDown")], "Alertmanager gets one alert"),
    "a fleet that is not started": ([*ONLY_ROOM, ('"start", "www", "--yes"', '"start", "www", "--dry-run"')], "it raises the minimum replicas"),
    "a query for something else": ([*ONLY_ROOM, ("[3s]))", "[3s])) / 2")], "asks a real Prometheus"),
}


@long
@only_fast_builds
@batches(BROKEN, 2)
def test_broken_demos_fail(tmp_path, batch):
    check_broken(tmp_path, batch, "--verbose")


@long
@only_fast_builds
def test_without_the_tests_it_says_that_the_fleet_is_left_out(tmp_path):
    run = start_broken(tmp_path, ONLY_ROOM, "--verbose", with_tests=False)
    assert run.wait() == 0 and "Autoscaling is left out" in run.text() and "[seen] gtm spreads the users" in run.text(), run.text()
    run.assert_nothing_left()
