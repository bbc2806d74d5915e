# SPDX-License-Identifier: Apache-2.0
"""A start with a data_dir that is in a bad way: the node answers with what it could read, says what is wrong, writes
over nothing that it has not read, and saves by itself as soon as it can; never two processes in one folder."""
import contextlib
import os
import signal
import subprocess

import pytest

from bad_store import FIRST, World, problem
from handovers import replace
from harness import BUILD, DNS_PORT, METRICS_PORT, Gtmd, address, managed, wait_for
from lengths import long, one_in
from single_node import UNWATCHED, ZONES

US, EU, AP = (address(11 + i) for i in range(3))
SERVICE = 65534  # the user of the service; what "somebody ran by hand" is root's
NEWER = '{"format":2,"what":"only the next version knows"}\n'
needs_root = pytest.mark.skipif(os.geteuid() != 0, reason="needs root")


def mount(*args):
    return subprocess.run(["mount", *map(str, args)], check=False, stderr=subprocess.DEVNULL).returncode == 0


@contextlib.contextmanager
def mounted(node, folder, *args):
    """Until the node ends."""
    if os.geteuid() != 0 or not mount(*args, folder):
        pytest.skip("needs root that may mount")
    try:
        yield
        assert node.stop() in (None, 0), "a clean end"
    finally:
        node.stop(signal.SIGKILL)
        subprocess.run(["umount", str(folder)], check=True)


@contextlib.contextmanager
def read_only(node, folder):
    """The folder is a read-only disk; remount(folder, "rw") mends it."""
    with mounted(node, folder, "--bind", folder):
        remount(folder, "ro")
        yield


def remount(folder, how):
    if not mount("-o", f"remount,bind,{how}", folder):
        pytest.skip("cannot remount")


class Node(Gtmd):
    """A standalone node that `user` runs."""

    def __init__(self, user=None):
        super().__init__(UNWATCHED, zones=ZONES)
        self.user = user
        self.data = self.dir / "data"
        if user is not None:
            os.chown(self.dir, user, user)

    def spawn(self, *args):
        with open(self.log, "ab") as log:
            who = {} if self.user is None else {"user": self.user, "group": self.user, "extra_groups": []}
            return subprocess.Popen([str(BUILD / "bin" / "gtmd"), *args], stdin=subprocess.DEVNULL, stdout=log, stderr=log,
                                    cwd=self.dir, **who)

    def order(self, endpoint, state="drain"):
        return self.put(f"/pools/www/endpoints/{endpoint}/admin", {"state": state, "reason": "x"}).item

    def orders(self):
        states = {e["name"]: e["admin"]["state"] for e in self.get("/pools/www/endpoints").items}
        return {name: state for name, state in states.items() if state != "auto"}

    def answers(self):
        return self.addresses("first.example.com")

    def complains(self, *texts):
        """From the start on, without any order; and it answers."""
        found = wait_for(lambda: problem(self, "StateNotSaved"), "it says that it cannot save")
        assert found["severity"] == "critical" and found["hint"] and found["since"]
        assert all(t in found["detail"] for t in texts), found["detail"]
        critical = {p["name"] for p in self.get("/problems").items if p["severity"] == "critical"}
        # No copies of what is served; what was in a damaged state.
        assert critical <= {"StateNotSaved", "CopiesNotKept", "StateLost"}, critical
        assert self.metrics()["gtm_state_saved"] == 0 and "cannot be saved" in self.log_text()

    def begins_again(self):
        """Killed: nothing is saved on the way out."""
        self.stop(signal.SIGKILL)
        self.start()


def second_on(node):
    """Another node on the same folder: its ports are others."""
    text = node.node_text.replace(f"port: {DNS_PORT}", f"port: {DNS_PORT + 1}").replace("api.sock", "other.sock")
    node.write("other.yaml", text.replace(f":{METRICS_PORT}", f":{METRICS_PORT + 1}"))
    return "--config", "other.yaml"


# --- a disk that cannot be written

def test_a_read_only_disk():
    with managed(Node()) as node:
        node.start()
        node.order("www-us-east")
        node.stop()
        with read_only(node, node.data):
            before = (node.data / "state.jsonl").read_bytes()
            node.start()
            assert node.answers() == [EU], "what was ordered before is in force"
            node.complains("Read-only")
            assert "not saved" in node.order("www-eu-west")["warning"]
            assert node.answers() == [AP]
            # The lock needs no disk: a second one is refused as ever, and does not name whoever had it long ago.
            code, text = node.run(*second_on(node))
            assert code == 1 and "locked by another process\n" in text, text
            assert (node.data / "state.jsonl").read_bytes() == before
            remount(node.data, "rw")
            saves_again(node)
            code, text = node.run(*second_on(node))
            assert code == 1 and f"locked by another process (pid {node.process.pid})" in text, text
            node.begins_again()
            assert node.orders() == {"www-us-east": "drain", "www-eu-west": "drain"}


@long
def test_a_read_only_disk_without_the_folder():
    with managed(Node()) as node:
        disk = node.dir / "disk"
        disk.mkdir()
        node.write("node.yaml", node.node_text.replace(f"{node.dir}/data", f"{disk}/var/data"))
        with read_only(node, disk):
            node.start()
            assert node.answers() == [US]
            node.complains("Read-only", str(disk))
            node.order("www-us-east")
            remount(disk, "rw")
            saves_again(node)
            wait_for(lambda: (disk / "var/data/handover.sock").exists(), "another process can take over", deadline_s=60)
            node.begins_again()
            assert node.orders() == {"www-us-east": "drain"}


def test_a_disk_that_is_mounted_late():
    """What is on it was not read: it is not written over with the little that this process knows."""
    with managed(Node()) as node:
        node.start()
        node.order("www-us-east")
        node.stop()
        disk = node.dir / "disk"
        node.data.rename(disk)
        node.start()
        node.order("www-ap-south")
        before = (disk / "state.jsonl").read_bytes()
        with mounted(node, node.data, "--bind", disk):
            assert "not saved" in node.order("www-eu-west")["warning"]
            node.complains("it is not the one that this process has read")
            assert (disk / "state.jsonl").read_bytes() == before
            node.begins_again()
            assert node.orders() == {"www-us-east": "drain"}


def test_a_disk_that_is_full_at_the_first_start():
    with managed(Node()) as node:
        node.data.mkdir()
        with mounted(node, node.data, "-t", "tmpfs", "-o", "size=1m,nr_inodes=1", "tmpfs"):
            node.start()
            assert node.answers() == [US]
            node.complains("No space", "lock")
            node.order("www-us-east")
            assert mount("-o", "remount,size=1m,nr_inodes=100", node.data)
            saves_again(node)
            node.begins_again()
            assert node.orders() == {"www-us-east": "drain"}


@long
def test_a_full_disk_with_nothing_to_save():
    """The lock is there, no order is given and no health is known: it is tried all the same."""
    with managed(Node()) as node:
        node.data.mkdir()
        with mounted(node, node.data, "-t", "tmpfs", "-o", "size=1m,nr_inodes=2", "tmpfs"):
            node.start()
            node.complains("No space")
            assert mount("-o", "remount,size=1m,nr_inodes=100", node.data)
            saves_again(node)


# --- files of another user's, and what cannot be read

@needs_root
def test_a_state_that_is_another_users():
    """Somebody ran `sudo gtmd` by hand: the state that it left is root's."""
    with managed(Node(SERVICE)) as node:
        node.start()
        node.order("www-us-east")
        node.stop()
        state = node.data / "state.jsonl"
        os.chown(state, 0, 0)
        before = state.read_bytes()
        node.start()
        assert node.answers() == [US], "what it cannot read is not in force"
        node.complains("state.jsonl", "Permission denied", "move it away")
        node.order("www-eu-west")
        assert node.stop() == 0
        assert state.read_bytes() == before, "and it is not written over"
        # As the message says: mended and started again, it has the old orders.
        os.chown(state, SERVICE, SERVICE)
        node.start()
        assert node.orders() == {"www-us-east": "drain"} and not problem(node, "StateNotSaved")
        node.stop()
        # Or moved away: then what is in force is saved.
        os.chown(state, 0, 0)
        node.start()
        node.order("www-ap-south")
        node.complains("Permission denied")
        state.rename(node.dir / "away")
        saves_again(node)
        node.begins_again()
        assert node.orders() == {"www-ap-south": "drain"}


@pytest.mark.parametrize("what", one_in(3, ["newer", "broken disk", "folder"]))
def test_a_state_that_cannot_be_understood(what):
    with managed(Node()) as node:
        node.data.mkdir()
        state = node.data / "state.jsonl"
        if what == "newer":
            state.write_text(NEWER)
        elif what == "broken disk":
            state.symlink_to("/proc/self/mem")  # reading it is an I/O error
        else:
            state.mkdir()
        before = os.lstat(state)
        node.start()
        assert node.answers() == [US]
        node.complains({"newer": "newer version", "broken disk": "Input/output error", "folder": "regular"}[what])
        node.order("www-us-east")
        node.begins_again()
        assert node.orders() == {}
        now = os.lstat(state)
        assert (now.st_ino, now.st_mtime_ns) == (before.st_ino, before.st_mtime_ns)
        assert [path.name for path in node.data.glob("*state.jsonl*")] == ["state.jsonl"]
        node.order("www-us-east")
        state.rename(node.dir / "away")
        saves_again(node)
        node.begins_again()
        assert node.orders() == {"www-us-east": "drain"}


@long
def test_a_damaged_state_on_a_read_only_disk():
    """It can be moved aside only later."""
    with managed(Node()) as node:
        node.data.mkdir()
        (node.data / "state.jsonl").write_text("garbage\n")
        with read_only(node, node.data):
            node.start()
            assert node.answers() == [US]
            node.complains("Read-only")
            node.order("www-us-east")
            remount(node.data, "rw")
            saves_again(node)
            aside = list(node.data.glob("state.jsonl.damaged-*"))
            assert len(aside) == 1 and aside[0].read_text() == "garbage\n"
            node.begins_again()
            assert node.orders() == {"www-us-east": "drain"}


# --- the lock

@needs_root
@long
def test_a_lock_that_is_another_users():
    """Whether somebody holds it cannot be told: nothing is written, by nobody, until one of them has it."""
    with managed(Node(SERVICE)) as node:
        node.data.mkdir()
        os.chown(node.data, SERVICE, SERVICE)
        lock = node.data / "lock"
        lock.touch(0o600)
        node.start()
        node.complains("lock", "Permission denied")
        node.order("www-us-east")
        second = node.spawn(*second_on(node))
        try:
            other = Gtmd.__new__(Gtmd)
            other.socket = node.dir / "other.sock"
            other.process, other.log = second, node.log
            wait_for(other.ready, "a second one can do no harm")
            assert not {"state.jsonl", "handover.sock"} & set(os.listdir(node.data))
            os.chown(lock, SERVICE, SERVICE)
            both = (node, other)
            wait_for(lambda: sum(not problem(n, "StateNotSaved") for n in both) == 1, "one of them saves")
            loser = next(n for n in both if problem(n, "StateNotSaved"))
            wait_for(lambda: "locked by another process" in problem(loser, "StateNotSaved")["detail"], "the other does not")
            # The one with the lock ends: what it has saved is not the other's to write over.
            saved = (node.data / "state.jsonl").read_bytes()
            winner = next(n for n in both if n is not loser)
            winner.process.send_signal(signal.SIGKILL)
            winner.process.wait()
            wait_for(lambda: "not the one that this process has read" in problem(loser, "StateNotSaved")["detail"], "it is not")
            assert (node.data / "state.jsonl").read_bytes() == saved
        finally:
            second.kill()
            second.wait()
            node.process.kill()
            node.process.wait()
            node.process = None


def test_a_lock_that_vanishes():
    """Somebody cleans up while it runs: whoever comes next could lock the folder, too."""
    with managed(Node()) as node:
        node.start()
        node.order("www-ap-south")
        (node.data / "lock").unlink()
        node.order("www-us-east")
        code, text = node.run(*second_on(node))
        assert code == 1 and "locked by another process" in text, text
        node.begins_again()
        assert node.orders() == {"www-ap-south": "drain", "www-us-east": "drain"}


# --- a hand-over

def test_a_hand_over_of_what_is_not_saved():
    """The successor would begin without the orders: the old one goes on until they are saved."""
    with managed(Node()) as node:
        node.data.mkdir()
        (node.data / "state.jsonl").write_text(NEWER)
        node.start()
        node.order("www-us-east")
        successor = node.spawn("--config", "node.yaml", "--replace")
        assert successor.wait(timeout=60) == 1
        assert "the running gtmd refuses: its state would be lost" in node.log_text()
        wait_for(node.ready, "the old one goes on")
        assert node.answers() == [EU]
        (node.data / "state.jsonl").unlink()
        replace(node)
        assert node.orders() == {"www-us-east": "drain"} and node.answers() == [EU]


# --- a node of a cluster

@contextlib.contextmanager
def clustered():
    with World() as world:
        world.apply_all()
        node = world.node
        wait_for(lambda: (node.dir / "data" / "cluster.jsonl").exists(), "a copy is saved")
        yield world, node, node.dir / "data"


def starts_and_follows(world, node, *texts):
    node.spawn_only()
    wait_for(node.up, "it starts")
    wait_for(lambda: node.answers(FIRST) == [US], "it answers")
    found = wait_for(lambda: problem(node, "StateNotSaved"), "it says that it cannot save")
    assert found["severity"] == "critical" and all(t in found["detail"] for t in texts), found
    assert node.metrics()["gtm_state_saved"] == 0
    world.followed()


def saves_again(node):
    wait_for(lambda: not problem(node, "StateNotSaved"), "it saves by itself")
    assert node.metrics()["gtm_state_saved"] == 1


def test_a_node_of_a_cluster_on_a_read_only_disk():
    with clustered() as (world, node, data):
        node.kill()
        with read_only(node, data):
            starts_and_follows(world, node, "Read-only")
            remount(data, "rw")
            saves_again(node)


@pytest.mark.parametrize("away", one_in(2, [False, True]))
def test_a_node_of_a_cluster_with_a_newer_copy(away):
    """Also without etcd, when there is nothing at all to save."""
    with clustered() as (world, node, data):
        node.kill()
        (data / "cluster.jsonl").write_text(NEWER)
        if away:
            world.etcd.members[0].signal(signal.SIGSTOP)
            node.spawn_only()
            wait_for(node.up, "it starts")
            assert "newer version" in wait_for(lambda: problem(node, "StateNotSaved"), "it says so")["detail"]
            wait_for(lambda: node.answers(FIRST), "it answers")
            world.etcd.members[0].signal(signal.SIGCONT)
            node.kill()
        starts_and_follows(world, node, "cluster.jsonl", "newer version")
        assert node.stop() == 0
        assert (data / "cluster.jsonl").read_text() == NEWER
        node.spawn_only()
        wait_for(node.up, "it starts")
        (data / "cluster.jsonl").rename(node.dir / "away")
        saves_again(node)
        wait_for(lambda: (data / "cluster.jsonl").exists(), "a new copy")
