# SPDX-License-Identifier: Apache-2.0
"""What later versions of etcd do differently. No package has 3.7, so a relay gives an older server its answers."""
import re

import pytest

from bad_store import World, world_with_users
from cluster_harness import Etcd
from etcd_gateway import Gateway
from group_servers import tool_bin
from gtmctl import expect
from harness import wait_for
from lengths import long
from other_pytest import run_file


class Etcd37(Gateway):
    """A range with keys_only has no leases: rangeKeys() in etcd's server/storage/mvcc/kvstore_txn.go."""

    def change_reply(self, request, data):
        if b'"keys_only":true' not in request:
            return data
        return re.sub(rb',"lease":"-?\d+"', lambda found: b" " * len(found[0]), data)


def test_a_node_leads_and_a_restore_keeps_leased_keys():
    """The leased key is the test's own, because a node gives up its lease when it sees a restore."""
    etcd = Etcd(1)
    with Etcd37(etcd.members[0].address) as relay:
        world = World(etcd=etcd)
        node = world.node
        node.write("node.yaml", node.node_text.replace(etcd.members[0].url, relay.url))
        with world:
            world.apply_all()
            path, lease = world.files / "store.snapshot", etcd.ctl("lease", "grant", "600").split()[1]
            expect(node, "snapshot", "save", str(path))
            etcd.ctl("put", "/gtm/v1/later/leased", "{}", "--lease", lease)
            etcd.ctl("put", "/gtm/v1/later/plain", "{}")
            expect(node, "snapshot", "restore", str(path), "--yes", "--reason", "a try")
            assert etcd.ctl("get", "/gtm/v1/later/", "--prefix", "--keys-only").split() == ["/gtm/v1/later/leased"]


@long
def test_the_members_are_listed_although_etcd_has_users():
    with world_with_users() as world:
        wait_for(lambda: world.node.status()["cluster"]["store"]["members"], "the node knows the members' peer ports", every_s=0.2)


@long
@pytest.mark.parametrize("path, selection", [("cluster/test_cluster_newer_etcd.py", "has_users"), ("failover/test_kv.py", "tls_and_a_user")],
                         ids=["members", "status"])
def test_an_etcd_that_tells_nothing_without_a_login(path, selection):
    """As since 3.4.42, 3.5.28 and 3.6.9."""
    run_file(path, "-k", selection, GTM_ETCD_BIN=str(tool_bin("etcd-forky")), GOMAXPROCS="")
