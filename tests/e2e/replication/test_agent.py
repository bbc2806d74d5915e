# SPDX-License-Identifier: Apache-2.0
"""gtmd as an agent: the process, and the rights that gtmd(8) says it needs. Its databases are in test_group*.py."""
import contextlib
import json
import re
import signal

import pytest

from cluster_harness import Etcd
from harness import DEADLINE_S, ROOT, ZONE, Gtmd, cluster, gtmd, problem_names, wait_for
from manager import Manager

AGENT = "agent: {members: [{group: orders, member: pg-us, data: pg}]}\n"
SPEC = {"v": 1, "name": "orders", "acks": 1, "members": [{"name": "pg-us", "region": "us-east"}]}


def grant_as_the_manual_says(etcd):
    rights = re.findall(r"^(read|readwrite) +(/gtm/\S+)$", (ROOT / "deploy/man/gtmd.8").read_text(), re.M)
    etcd.ctl("role", "add", "db")
    for right, prefix in rights:
        etcd.ctl("role", "grant-permission", "db", "--prefix=true", right,
                 prefix.replace("GROUP", "orders").replace("MEMBER", "pg-us").replace("NODE", "db-1"))
    for words in ("user add root:pw", "user grant-role root root", "user add db:secret", "user grant-role db db", "auth enable"):
        etcd.ctl(*words.split())
    etcd.user = "root:pw"


def write_node_file(node, etcd):
    for name, text in (("key", "0f" * 32), ("password", "secret")):
        node.write(name, text)
        (node.dir / name).chmod(0o600)
    node.write("db.yaml", node.node_text.replace("test-1", "db-1").replace("cluster_file: cluster.yaml", "roles: [agent]") + AGENT +
               f"secret_key: {{file: key}}\netcd: {{endpoints: {json.dumps(etcd.urls)}, user: db, password: {{file: password}}}}\n")


@pytest.mark.parametrize("lacks", ["store/id", "group/orders/", "group/orders/member/pg-us"])
def test_an_agent_with_too_few_rights_or_those_of_another_member_says_so(lacks):
    """With certificates etcd takes the user from the certificate, so another's comes to the same."""
    with Etcd(1, extra=("--bcrypt-cost", "4")) as etcd, contextlib.closing(Gtmd("")) as node, Manager(node.dir) as manager:
        etcd.ctl("put", "/gtm/v1/store/id", '{"v":1,"id":"a","epoch":1}')
        etcd.ctl("put", "/gtm/v1/group/orders/spec", json.dumps(SPEC))
        grant_as_the_manual_says(etcd)
        etcd.ctl("role", "revoke-permission", "db", "--prefix=true", f"/gtm/v1/{lacks}")
        etcd.ctl("role", "grant-permission", "db", "--prefix=true", "readwrite", "/gtm/v1/group/orders/member/pg-eu")
        write_node_file(node, etcd)
        node.process = node.spawn("--config", "db.yaml")
        assert "permission denied" in manager.wait_status("the prefixes that gtmd(8) lists")
        assert not etcd.keys("group/orders/member/")


def test_life_of_an_agent():
    with Etcd(1, extra=("--bcrypt-cost", "4")) as etcd, contextlib.closing(Gtmd("")) as node:
        etcd.ctl("put", "/gtm/v1/store/id", '{"v":1,"id":"a","epoch":1}')
        grant_as_the_manual_says(etcd)
        write_node_file(node, etcd)
        assert node.run("--check", "--config", "db.yaml")[0] == 0
        with Manager(node.dir, watchdog_s=4) as manager:
            node.process = node.spawn("--config", "db.yaml")
            manager.wait_status("pg-us of orders: gtm runs no such database cluster")
            assert manager.ready() and any("WATCHDOG" in told.words for told in manager.told)
        assert not node.socket.exists()
        code, said = node.run("--config", "db.yaml")
        assert code == 1 and f"locked by another process (pid {node.process.pid})" in said
        node.process.send_signal(signal.SIGHUP)
        node.process.send_signal(signal.SIGUSR2)
        etcd.ctl("role", "revoke-permission", "db", "--prefix=true", "/gtm/v1/acts/agent/db-1/")
        etcd.ctl("put", "/gtm/v1/group/orders/spec", json.dumps(SPEC))
        wait_for(lambda: "the prefixes that gtmd(8) lists" in node.log_text(), "its log says that a right is missing")
        etcd.ctl("role", "grant-permission", "db", "--prefix=true", "readwrite", "/gtm/v1/acts/agent/db-1/")
        assert json.loads(wait_for(lambda: etcd.get("group/orders/member/pg-us"), "a report"))["node"] == "db-1"
        assert "aes-256-gcm" in wait_for(lambda: etcd.get("group/orders/secret"), "a password")
        node.process.terminate()
        assert node.process.wait(DEADLINE_S) == 0, node.log_text()


def test_beside_other_roles_it_is_off():
    with gtmd(cluster(), zones={"example.com.zone": ZONE}, node="roles: [dns, agent]\n" + AGENT) as node:
        assert "AgentOff" in problem_names(node)
