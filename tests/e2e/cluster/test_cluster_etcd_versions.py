# SPDX-License-Identifier: Apache-2.0
"""The main flows of a cluster once more on the newest packaged etcd."""
import pytest

from lengths import long
from other_pytest import run_with

FLOWS = {
    "cluster/test_cluster.py": "same_everywhere or without_etcd_the_last or lost_region",
    "cluster/test_cluster_bad_access.py": "passwords or full",  # gtm tells these errors apart by etcd's words
    "cluster/test_cluster_restored.py": "until_adopted",
    "cluster/test_cluster_operate.py": "a_snapshot_brings",
    "cluster/test_store_recover.py": "newest_copy",
    "ctl/test_setup_hosts.py": "three_hosts or learner",
}


@long
@pytest.mark.parametrize("flows", FLOWS)
def test_main_flows(flows):
    # etcd gets all its threads, because hashing a password would hold up a single one.
    run_with("etcd-forky", flows, FLOWS[flows], GOMAXPROCS="")
