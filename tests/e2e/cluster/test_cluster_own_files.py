# SPDX-License-Identifier: Apache-2.0
"""What is wrong with a node's own files (its node file, a secret) does not keep it from the cluster's next revision."""
from cluster_harness import REGIONS, gtm_cluster
from harness import ZONE, address, cluster, problem_names, wait_for

KEY = "c2VjcmV0IG9mIHRoaXJ0eS10d28gb2N0ZXRzIGhlcmU="


def intent(last=99):
    text = cluster(addresses=[address(11)], regions=REGIONS[:1])
    return (text.replace("    file: example.com.zone\n", "    file: example.com.zone\n    transfer: [{key: k.example}]\n")
            + "keys: [{name: k.example, secret: {file: k.key}}]\n",
            {"example.com.zone": ZONE.replace("192.0.2.99", f"192.0.2.{last}")})


def test_a_revision_is_taken_whatever_own_files_say():
    with gtm_cluster(apply=False, nodes=2, regions=REGIONS[:1]) as c:
        for node in c.nodes:
            node.write("k.key", KEY)
        c.apply(*intent())
        bad = c.nodes[1]
        bad.write("node.yaml", bad.node_text + "colour: red\n")
        (bad.dir / "k.key").unlink()
        c.apply(*intent(50), node=c.nodes[0])
        for node in c.nodes:
            assert node.addresses("plain.example.com") == ["192.0.2.50"]
        wait_for(lambda: "SecretWrong" in problem_names(bad), "it says what is missing")
        assert "SecretWrong" not in problem_names(c.nodes[0])
        bad.write("k.key", KEY)
        wait_for(lambda: "SecretWrong" not in problem_names(bad), "it is read by itself")


def test_a_zone_file_of_the_node_is_followed(tmp_path):
    """An absolute path is each node's own: it does not travel, and is loaded by itself when it changes."""
    own = tmp_path / "own.zone"
    own.write_text(ZONE)
    text = cluster(addresses=[address(11)], regions=REGIONS[:1])
    with gtm_cluster(apply=False, nodes=1, regions=REGIONS[:1]) as c:
        c.apply(text + f"  - {{name: own.test, file: {own}}}\n")
        node = c.nodes[0]
        assert node.addresses("plain.own.test") == ["192.0.2.99"]
        own.write_text(ZONE.replace("192.0.2.99", "192.0.2.7"))
        wait_for(lambda: node.addresses("plain.own.test") == ["192.0.2.7"], "it is loaded by itself")
        own.write_text("wrong\n")
        wait_for(lambda: "ZoneFileWrong" in problem_names(node), "it is told")
        assert node.stop() == 0
        node.start()
        assert node.addresses("plain.own.test") == ["192.0.2.7"], "as it was good last"
        assert node.addresses("plain.example.com") == ["192.0.2.99"]
