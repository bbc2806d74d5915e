# SPDX-License-Identifier: Apache-2.0
"""A replicated group whose fourth member, pg-spare, is delayed; and Ann, a second administrator."""
import contextlib
import json
import re
import subprocess
import tempfile

from certs import API_PORT, Certs
from cluster_harness import Cluster, Etcd
from group_harness import GROUP, MANUAL, WHOLE_S, Group
from group_servers import ENV, PG_BIN
from gtmctl import run
from harness import BUILD, wait_for


@contextlib.contextmanager
def session(host, database="postgres"):
    """Yields a function that runs SQL as a superuser, and returns its rows."""
    with contextlib.closing(host.connect(database, client_encoding="UTF8", options="-c lock_timeout=20s")) as con:
        con.autocommit = True

        def sql(text):
            cursor = con.cursor()
            cursor.execute(text)
            return cursor.fetchall() if cursor.description else []
        yield sql


SAVEPOINTS = "".join(f"SAVEPOINT s; INSERT INTO orders VALUES ('migration', {n}); RELEASE s;" for n in range(100))


def checkpoints(host):
    """Each is in a segment of its own, so that a restartpoint could remove the one before."""
    for _ in range(3):
        host.sql("SELECT txid_current(), pg_switch_wal()")
        host.sql("CHECKPOINT")


def keep_no_wal(host):
    host.sql("ALTER SYSTEM SET wal_keep_size = 0")
    host.sql("SELECT pg_reload_conf()")


def transact(sql, text):
    """Returns the transaction's ID."""
    (xid,), = sql(f"BEGIN; {text}; SELECT txid_current()")
    sql("COMMIT")
    return xid


def commands(printed):
    return re.findall(r"^  ((?:PGDATABASE=|gtmctl undo script).*)", printed, re.M)


class UndoGroup(Group):
    delay = None

    def __init__(self, world, settings=""):
        super().__init__(world, True, settings)
        self.late, self.ann = self.hosts[-1], None

    def intent(self, *args, **kw):
        text = super().intent(*args, **kw)
        return text.replace("async: true}", f"delay: {self.delay}}}") if self.delay else text

    def state(self):
        shown = self.show()
        return shown and (shown["members"][self.late.name]["delay"] or {}).get("state")

    def wait_state(self, state):
        wait_for(lambda: self.state() == state, f"the delayed member is {state}", WHOLE_S, every_s=0.1)

    def begin_delay(self, delay="1h"):
        """From the present on."""
        lsn = self.primary().value("SELECT pg_current_wal_flush_lsn()")
        wait_for(lambda: self.late.value("SELECT pg_last_wal_replay_lsn() >= %s", lsn), "it has replayed all", WHOLE_S, every_s=0.1)
        self.delay = delay
        self.apply(failover=MANUAL)
        self.wait_state("delaying")
        wait_for(lambda: self.late.value("SHOW recovery_min_apply_delay") != "0", "its server has the delay", every_s=0.05)
        waits = "SELECT 1 FROM pg_stat_activity WHERE wait_event = 'RecoveryApplyDelay'"  # all WAL before the next commit is replayed at once
        wait_for(lambda: self.late.value(waits), "its replay stands at a heartbeat", every_s=0.05)

    def undo(self, verb, *args, code=0):
        """On a loaded machine an agent may miss its reports for a moment, and the command is then refused."""
        def heard():
            ran = self.ctl("undo", verb, GROUP, *map(str, args))
            return None if "is silent" in ran.err else [ran]
        done, = wait_for(heard, "the delayed member's agent reports", WHOLE_S, every_s=0.2)
        assert done.code == code, done.out + done.err
        return done

    def suspects(self, *args):
        return json.loads(self.undo("list", "-o", "json", *args).out)["item"]["search"]["suspects"]

    def look(self, before, *args):
        return self.undo("look", "--before", before, "--yes", *args).out

    def shell(self, line, works=True):
        """Runs a line that gtmctl has printed, as an administrator who may log in to all members."""
        for host in self.hosts:
            rules, rule = host.data / "pg_hba.conf", "host all tester 127.0.0.0/8 trust\n"
            if rule not in rules.read_text():
                rules.write_text(rules.read_text() + rule)
                loaded = host.value("SELECT pg_conf_load_time(), pg_reload_conf()")
                wait_for(lambda: host.value("SELECT pg_conf_load_time()") != loaded, "the server has read its rules")
        env = {**ENV, "PATH": f"{BUILD}/bin:{PG_BIN}:{ENV['PATH']}", "PGUSER": "tester", "GTM_SOCKET": str(self.world.running()[0].socket)}

        def heard():
            with tempfile.TemporaryDirectory() as folder:
                ran = subprocess.run(["sh", "-c", line], env=env, cwd=folder, capture_output=True, text=True, timeout=120, check=False)
            return "is silent" not in ran.stderr and ran
        done = wait_for(heard, "the delayed member's agent reports", WHOLE_S, every_s=0.2)
        assert (done.returncode == 0) == works, line + done.stdout + done.stderr
        return done.stdout + done.stderr

    def run_undo(self, before):
        """By Ann and this user; returns the operation."""
        first = self.ann("undo", "run", GROUP, "--before", str(before), "--yes", "--reason", "first")
        assert first.code == 5 and "your request is noted" in first.err, first.out + first.err
        return json.loads(self.undo("run", "--before", before, "--yes", "--reason", "second", "-o", "json").out)["item"]


def let_ann_in(node, folder):
    certs = Certs(folder)
    certs.node(node.region, node.name)
    certs.user("admin", "ann")
    (pem, key), (her_pem, her_key) = certs.pair(node.name), certs.pair("ann")
    node.node_text = node.node_text.replace(f"api: {{socket: {node.socket}}}", f'api: {{socket: {node.socket}, listen: "{node.address}:{API_PORT}", '
                                            f"tls: {{ca: {certs.ca}, cert: {pem}, key: {key}}}}}")
    node.write("node.yaml", node.node_text)
    return lambda *words: run("--server", f"{node.address}:{API_PORT}", "--ca", certs.ca, "--cert", her_pem, "--key", her_key, *words)


@contextlib.contextmanager
def undo_group(settings="", agent_keys="", **kw):
    """Whole, and without a delay yet. agent_keys: more keys of the delayed member in its agent's file; kw as of Cluster."""
    with tempfile.TemporaryDirectory() as folder:
        world = Cluster(nodes=1, **kw)
        ann = let_ann_in(world.nodes[0], folder)
        with world, UndoGroup(world, settings) as group:
            group.ann = ann
            config = group.late.agent.config
            config.write_text(config.read_text().replace(f"member: {group.late.name},", f"member: {group.late.name},{agent_keys}"))
            group.found(failover=MANUAL)
            yield group


@contextlib.contextmanager
def one_group(**kw):
    with Etcd(1) as etcd, undo_group(etcd=etcd, **kw) as group:
        yield group
