# SPDX-License-Identifier: Apache-2.0
"""What the tests of groups share. A file has one world, its fixture `shared`; import the fixtures of this one by name."""
import contextlib
import json
import re
import signal
import time

import pytest

from group_harness import GROUP, WRITER, check_writers
from group_servers import send
from harness import Deadline, settle, wait_for
from lengths import long  # noqa: F401  for those who import this file


def shared_world(context, **kw):
    """Makes a file's fixture `shared` from a context that yields a group."""
    @pytest.fixture(scope="module", name="shared")
    def fixture():
        with context(**kw) as group:
            yield group
    return fixture


@pytest.fixture(name="group")
def fixture_group(shared):
    """Whole before the test; after it, it must become whole again by itself."""
    shared.mend()
    try:
        yield shared
        shared.heal()
    finally:
        shared.tell()  # pytest shows it if the test has failed


@pytest.fixture(name="writer")
def fixture_writer(group):
    """Writes through the whole test, and may lose nothing."""
    with group.writer() as writer:
        writer.wait()
        yield writer
        group.heal()
        writer.wait()
    check_writers(group.primary(), writer)
    group.wait_same_rows()


def wait_named(group, hosts, name=WRITER, nodes=None):
    """Every node answers these members and no others, at once or in turns."""
    settle(nodes or group.world.running(), lambda node: {a for _ in range(12) for a in node.answers(name) or ()}, {h.address for h in hosts},
           every_s=0.1)


def wait_voters(group, hosts):
    group.wait(lambda g: g["settled"] and set(g["voters"]) == {h.name for h in hosts}, f"the voters are {hosts}")


def operation(group):
    """The latest."""
    return json.loads(group.ctl("operation", "show", GROUP, "-o", "json").out)["item"]


@contextlib.contextmanager
def nothing_changes(group):
    def state():
        own = re.sub(r',"lost_ms":\d+', "", group.etcd.get(f"group/{GROUP}/own") or "")  # a controller notes that by itself
        return own, group.etcd.keys("operation/"), [h.pid() for h in group.hosts]
    before = state()
    yield
    assert state() == before


@contextlib.contextmanager
def no_restart(group):
    pids = [host.pid() for host in group.hosts]
    yield
    group.wait_whole()
    assert [host.pid() for host in group.hosts] == pids


def refused(group, code, cause, *words):
    """A node that has just reconnected to etcd first waits for the agents' reports, and says so."""
    def ask():
        ran = group.ctl(*words)
        return ("ask again then" in cause or "ask again then" not in ran.err) and ran

    with nothing_changes(group):
        ran = wait_for(ask, "the node has stopped waiting for reports", every_s=1)
        assert ran.code == code and cause in ran.out + ran.err, (ran.code, ran.out, ran.err)


def attempts(group):
    """For a fault that must hit a short moment, which a busy machine may miss: the test leaves the loop when it has."""
    for _ in range(4):
        yield
        group.heal()
    raise Deadline("none of four attempts had the expected outcome: either the machine is too slow for the fault, or gtm is wrong")


@contextlib.contextmanager
def frozen(*parts):
    for part in parts:
        part.signal(signal.SIGSTOP)
    try:
        yield
    finally:
        for part in parts:
            part.signal(signal.SIGCONT)


@contextlib.contextmanager
def configured(host, lines):
    conf = host.data / "postgresql.conf"
    before = conf.read_text()
    conf.write_text(before + lines + "\n")
    host.sql("SELECT pg_reload_conf()")
    try:
        yield
    finally:
        conf.write_text(before)
        host.value("SELECT pg_reload_conf()")


def problem(group, name):
    return wait_for(lambda: next((p for p in group.world.running()[0].get("/problems").items if p["name"] == name), None), name, every_s=0.1)


@contextlib.contextmanager
def no_operation(group):
    before = group.etcd.keys("operation/")
    yield
    assert group.etcd.keys("operation/") == before


@contextlib.contextmanager
def stopped_checkpointer(host):
    """A switchover from this host waits in its first checkpoint meanwhile."""
    pid = host.value("SELECT pid FROM pg_stat_activity WHERE backend_type = 'checkpointer'")
    send([pid], signal.SIGSTOP)
    try:
        yield
    finally:
        send([pid], signal.SIGCONT)


def writes_for(writer, seconds):
    end = time.monotonic() + seconds
    wait_for(lambda: writer.acks[-1].sent > end, f"writes go on for {seconds} s", every_s=0.1)


def said(group, *words):
    """What gtmctl prints, in one line."""
    ran = group.ctl(*words)
    assert not (group.foreign_words and group.foreign_words.search(re.sub(r"/\S+", "", ran.out + ran.err))), ran.out + ran.err
    return " ".join((ran.out + ran.err).split())


def says(group, text, *words):
    wait_for(lambda: text in said(group, *words), f"{' '.join(words)} says: {text}", group.patience_s, 0.3, shown=lambda: said(group, *words))


def problems(group):
    return {p["name"] for p in group.world.running()[0].get("/problems").items}


def wait_trouble(group, host, text, field="trouble"):
    """Returns the member as it is shown."""
    shown = group.wait(lambda g: text in (g["members"][host.name][field] or ""), f"the {field} of {host} is: {text}", deadline_s=group.patience_s)
    return shown["members"][host.name]


def findings(group, host=None):
    """Preflight's, as {name: finding}: of that member, or of all."""
    item = wait_for(lambda: group.world.running()[0].get(f"/groups/{GROUP}/preflight").json.get("item"), "a node answers")
    return {f["name"]: f for f in item["findings"] if host is None or f["member"] == host.name}


def wait_found(group, host, *names):
    return wait_for(lambda: set(names) <= set(found := findings(group, host)) and found, f"preflight finds {names} on {host}", every_s=0.1,
                    shown=lambda: findings(group))


def wait_allowed(group, kind, **body):
    """Waits until no gate blocks that switchover or failover."""
    def plan():
        return group.world.running()[0].post(f"/groups/{GROUP}/{kind}?dryRun=true", body).json
    wait_for(lambda: plan().get("item", {}).get("blocked_by") == [], f"a {kind} may begin", every_s=0.1, shown=plan)
