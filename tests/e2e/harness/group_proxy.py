# SPDX-License-Identifier: Apache-2.0
"""An HAProxy and its agent in front of a Group, as gtmctl db proxy sets them up. A context."""
from group_poolers import Front, PoolerAgent, Proxy
from group_servers import PG_PORT
from harness import wait_for

READER_PORT = PG_PORT + 1


class SessionProxy(Proxy):
    def __init__(self, group, region="us-east", number=44):  # pylint: disable=super-init-not-called
        Front.__init__(self, "app-session", number)
        self.group, self.file = group, self.dir / "haproxy.cfg"
        self.agent = PoolerAgent(self, group.etcd.urls)
        head = self.agent.config.read_text().replace("us-east", region).partition("file: ")[0]
        self.agent.config.write_text(f"{head}file: haproxy.cfg, proxy: {{listen: '{self.address}:{PG_PORT}', "
                                     f"readers: '{self.address}:{READER_PORT}', max_lag: 2s}}}}]}}\n")

    def start_haproxy(self):
        wait_for(self.file.exists, "the agent has written HAProxy's configuration")
        self.launch("haproxy", "-db", "-f", self.file)

    def start(self):
        self.agent.start()
        self.start_haproxy()
        self.wait_at(self.group.primary())
        wait_for(self.server, "it serves")  # The report may be that of an earlier proxy.
