# SPDX-License-Identifier: Apache-2.0
"""A group of Redis servers that gtm knows only through the example program of the driver exec."""
import re
import shutil

from drill_world import NEVER
from group_harness import AUTO
from group_servers import give
from harness import ROOT, wait_for
from redis_harness import PASSWORD, PROMISE, RedisGroup

EXAMPLE = ROOT / "deploy" / "examples" / "own-store" / "redis-store"
START_FILE = "".join(f"{line}\n" for line in re.findall(r"^#   (\S.*?)  ", EXAMPLE.read_text(), re.M))
# A file with the name of a verb stands in for that verb; $REAL runs the example.
WRAPPER = """#!/bin/sh
here=$(dirname "$1")
export REAL="$here/redis-store $1"
[ "$2" = look ] || { cat; echo; } >>"$here/asked"
[ ! -f "$here/$2" ] || exec sh "$here/$2"
exec $REAL "$2"
"""
NOT_ITS_WORDS = re.compile(r"timeline|\bWAL\b|checkpoint|postgres|pg_|brake|epoch key|FLUSHALL|gtm-guard"
                           r"|standby-on-restart|replica on restart|restart as a replica", re.IGNORECASE)
PARTLY_PROVEN = 9
DRILL = {"name": "weekly", "level": "switchover", "with": {"region": "next"}, "schedule": NEVER, "duration": "1s", "target": "60s"}


class OwnGroup(RedisGroup):
    foreign_words = NOT_ITS_WORDS

    def __init__(self, world, blind=False):
        super().__init__(world)
        self.blind = blind
        for host in self.hosts:
            give(shutil.copy(EXAMPLE, host.dir))
            (host.dir / "password").write_text(PASSWORD)
            (host.dir / "program").write_text(WRAPPER)
            give(host.dir / "program").chmod(0o755)
            keys = f"driver: exec, program: program, args: [{host.dir}/password], timeout: 4s"
            keys += f", begins_as: {'primary' if host is self.hosts[0] else 'standby'}" * blind
            text = re.sub(r"data: .*redis\.conf", keys, host.agent.config.read_text())
            host.agent.config.write_text(re.sub("secret_key: .*\n", "", text))

    def __enter__(self):
        with self.stack:
            first = self.hosts[0]
            for host in self.hosts:
                host.create(more=f"{START_FILE}replica-announce-ip {host.address}\n").start()
                host.ask("REPLICAOF", *(("NO", "ONE") if host is first else (first.address, first.port)))
            wait_for(lambda: first.info().get("min_slaves_good_slaves") == "2", "the standbys stream")
            first.ask("SADD", "before", "x")
            for host in self.hosts:
                host.agent.start()
            self.stack = self.stack.pop_all()
        return self

    def intent(self, failover=AUTO, more=PROMISE, mode="asynchronous"):
        text = super().intent(failover, more, mode).replace("driver: redis", "driver: exec").replace("redis://", "")
        return text.replace("max_lag: 2s", "max_lag: 10s").replace("ttl: 30s", "ttl: 1s").replace("ttl: 5s", "ttl: 1s")

    def wait_whole(self, deadline_s=60):
        if not self.blind:
            return super().wait_whole(deadline_s)
        return self[self.wait(lambda g: g["writer"] and not g["operation"] and self[g["writer"]].info().get("min_slaves_good_slaves") == "2" and
                              all(m["upstream"] == g["writer"] for name, m in g["members"].items() if name != g["writer"]), "all follow")["writer"]]
