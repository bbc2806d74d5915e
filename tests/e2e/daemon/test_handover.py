# SPDX-License-Identifier: Apache-2.0
"""One gtmd takes over from another: no query is lost, state goes on, and a successor that fails changes nothing."""
import contextlib
import http.client
import json
import os
import select
import signal
import socket
import struct
import threading
import time

import pytest

from handovers import check_load, load, replace
from harness import DNS_PORT, ZONE, address, cluster, gtmd, health_of, in_time, wait_for, webs
from lengths import LONG
from manager import Manager
from single_node import listens

PAUSE_S = 0.005


@pytest.fixture(name="world")
def fixture_world():
    with webs(address(11), address(12), address(13)) as servers:
        # The load takes the processor from web servers and checks: patient checks see no failures that are none.
        patient = cluster().replace("interval: 200ms, fall: 2", "interval: 500ms, timeout: 1500ms, fall: 3")
        assert "fall: 3" in patient
        with gtmd(patient, zones={"example.com.zone": ZONE}) as node:
            wait_for(lambda: set(health_of(node).values()) == {"up"}, "all endpoints are up")
            yield node, servers


def test_ten_successors_lose_no_query(world):
    node, servers = world
    servers[0].set("stopped")
    wait_for(lambda: health_of(node)["www-us-east"] == "down", "the dead server is out")
    node.put("/pools/www/endpoints/www-ap-south/admin", {"state": "drain"})
    with load() as threads:
        for _ in range(10):
            before = threads[0].answered
            replace(node)
            # What was known is known: the dead one is out from the first answer on, the order stands.
            assert health_of(node)["www-us-east"] == "down"
            assert node.addresses("www.example.com") == [address(12)]
            assert node.get("/pools/www/endpoints/www-ap-south").item["admin"]["state"] == "drain"
            assert threads[0].answered > before
        check_load(threads)
    print(f"UDP {threads[0].answered} answers, slowest {threads[0].slowest_s * 1000:.1f} ms; "
          f"TCP {sum(t.answered for t in threads[1:])}, slowest {max(t.slowest_s for t in threads[1:]) * 1000:.1f} ms")
    in_time(threads[0].slowest_s, 2)
    assert node.put("/pools/www/endpoints/www-eu-west/admin", {"state": "drain"}).status < 300


def test_an_order_given_to_the_successor_is_kept(world):
    node, _ = world
    replace(node)
    node.put("/pools/www/endpoints/www-ap-south/admin", {"state": "down"})
    replace(node)
    assert node.get("/pools/www/endpoints/www-ap-south").item["admin"]["state"] == "down"
    assert node.stop() == 0
    node.start()
    assert node.get("/pools/www/endpoints/www-ap-south").item["admin"]["state"] == "down"


def test_a_wrong_configuration_changes_nothing(world):
    node, _ = world
    node.write("example.com.zone", ZONE + "plain IN A not-an-address\n")
    with load(PAUSE_S) as threads:
        failed = node.spawn("--config", "node.yaml", "--replace")
        assert failed.wait(timeout=60) == 2
        assert "example.com.zone:7" in node.log_text()
        assert node.ready()
        check_load(threads)


def frozen(node):
    """The API is closed while the old one writes nothing."""
    try:
        with socket.socket(socket.AF_UNIX, socket.SOCK_STREAM) as sock:
            sock.connect(str(node.socket))
        return False
    except OSError:
        return True


def left(node):
    return "another process serves now" in node.log_text()


def settle(node):
    """What was sent to the old one so far has been read: it serves whoever connects in turns of its loop. When it
    has left, the socket may be the stopped successor's, which says nothing."""
    for _ in range(2):
        with socket.socket(socket.AF_UNIX, socket.SOCK_SEQPACKET) as sock, \
                contextlib.suppress(ConnectionError, FileNotFoundError):
            sock.setblocking(False)
            sock.connect(str(node.dir / "data" / "handover.sock"))
            sock.send(b"x")
            wait_for(lambda: select.select([sock], [], [], 0.05)[0] or left(node), "the old one has read it")


def test_a_killed_successor_changes_nothing(world):
    """Killed at many moments between its start and its serving: the old one goes on, and can still be replaced."""
    node, _ = world
    killed = killed_frozen = 0
    with load() as threads:
        for attempt in range(60):
            if killed >= 10 and killed_frozen:
                break
            successor = node.spawn("--config", "node.yaml", "--replace")
            if attempt % 2:
                wait_for(lambda: frozen(node) or successor.poll() is not None or node.process.poll() is not None,
                         "it freezes", every_s=0.0001)
            else:
                time.sleep(0.002 * attempt)
            successor.send_signal(signal.SIGSTOP)
            settle(node)
            if left(node):
                # Too late, it serves: that one is to be killed next.
                successor.send_signal(signal.SIGCONT)
                assert node.process.wait(timeout=60) == 0
                node.process = successor
                wait_for(node.ready, "the successor serves")
                node.log.write_text("")
                continue
            killed_frozen += frozen(node)
            killed += 1
            successor.send_signal(signal.SIGKILL)
            assert successor.wait(timeout=60) == -signal.SIGKILL
            wait_for(node.ready, "the old one goes on")
        node.put("/pools/www/endpoints/www-ap-south/admin", {"state": "drain"})
        assert node.process.poll() is None
        replace(node)
        assert node.get("/pools/www/endpoints/www-ap-south").item["admin"]["state"] == "drain"
        check_load(threads)
    assert killed >= 10 and killed_frozen, (killed, killed_frozen)


def test_a_successor_that_fails_after_the_freeze_changes_nothing(world):
    """Its API cannot listen: by then the old one has closed its own and writes nothing. It takes both up again."""
    node, _ = world
    with socket.create_server((address(9), 9153)), load() as threads:
        node.write("other.yaml", node.node_text.replace(f'"{address(1)}:9153"', f'"{address(9)}:9153"'))
        failed = node.spawn("--config", "other.yaml", "--replace")
        assert failed.wait(timeout=60) == 1
        assert "metrics.listen" in node.log_text()
        wait_for(node.ready, "the old one goes on")
        assert node.metrics()["gtm_ready"] == 1
        node.put("/pools/www/endpoints/www-ap-south/admin", {"state": "drain"})
        check_load(threads)
    assert node.stop() == 0
    node.start()
    assert node.get("/pools/www/endpoints/www-ap-south").item["admin"]["state"] == "drain"


@contextlib.contextmanager
def freezing(node, check=True):
    """A successor that gets the lock, and then nothing is heard of it."""
    with socket.socket(socket.AF_UNIX, socket.SOCK_SEQPACKET) as sock:
        sock.settimeout(20)
        sock.connect(str(node.dir / "data" / "handover.sock"))
        for kind, answer in ((1, 2), (3, 4)):
            sock.send(b"GTMH" + struct.pack("=HHII", 1, kind, 0, 0))
            reply, fds, _, _ = socket.recv_fds(sock, 4096, 64)
            assert struct.unpack("=HH", reply[4:8]) == (1, answer), reply
            for fd in fds:
                os.close(fd)
        assert not check or frozen(node)
        yield


def test_what_comes_while_it_is_frozen_is_done_after(world):
    node, _ = world
    with freezing(node):
        # Another file: a start reads a young zone file once more, and that may have begun before the freeze.
        node.write("next.zone", ZONE + "new IN A 192.0.2.77\n")
        node.write("cluster.yaml", (node.dir / "cluster.yaml").read_text().replace("example.com.zone", "next.zone"))
        node.process.send_signal(signal.SIGHUP)
        time.sleep(0.2)  # nothing is to be seen of it yet
        assert not node.addresses("new.example.com")
    wait_for(lambda: node.addresses("new.example.com") == ["192.0.2.77"], "the reload")


def test_clients_that_connect_while_it_freezes(world):
    """A connection accepted in the very turn of the loop in which the API is closed: it crashed once."""
    node, _ = world
    ended = threading.Event()

    def knock():
        while not ended.is_set():
            frozen(node)

    knockers = [threading.Thread(target=knock, daemon=True) for _ in range(4)]
    for knocker in knockers:
        knocker.start()
    try:
        for _ in range(100 if LONG else 30):
            wait_for(node.ready, "it goes on", every_s=0.001)
            with freezing(node, check=False):
                pass
    finally:
        ended.set()
        for knocker in knockers:
            knocker.join(30)
    wait_for(node.ready, "it goes on")


def takes_heartbeats():
    text = cluster().replace("monitors:", "monitors:\n  - {name: beat, kind: push, token: {file: beat.token}}", 1)
    return gtmd(text, zones={"example.com.zone": ZONE, "beat.token": "x"}, node=f"push: {{listen: \"{address(1)}:9180\"}}\n")


def test_heartbeats_come_in_again_though_their_port_was_taken():
    with takes_heartbeats() as node:
        with freezing(node):
            taken = socket.create_server((address(1), 9180))
        with taken:
            wait_for(node.ready, "the old one goes on")
        wait_for(lambda: listens(address(1), 9180), "heartbeats come in")


def test_a_successor_that_fails_gives_its_ports_back_before_it_says_so():
    """Else the one that goes on finds them taken, and is deaf until it tries again."""
    with takes_heartbeats() as node, socket.create_server((address(9), 9153)):
        node.write("other.yaml", node.node_text.replace(f'"{address(1)}:9153"', f'"{address(9)}:9153"'))
        for _ in range(8):
            assert node.spawn("--config", "other.yaml", "--replace").wait(timeout=60) == 1
            wait_for(node.ready, "the old one goes on")
            socket.create_connection((address(1), 9180)).close()
        assert "push.listen" not in node.log_text()


def test_reloads_under_load_lose_no_query(world):
    node, _ = world
    with load() as threads:
        for serial in range(20):
            node.write("example.com.zone", ZONE.replace("2026112001", str(2026112002 + serial)))
            assert node.post("/reload").status == 200
        check_load(threads)


def test_a_signal_starts_the_successor(world):
    node, _ = world
    with load() as threads:
        node.process.send_signal(signal.SIGUSR2)
        assert node.process.wait(timeout=60) == 0
        node.process = None
        started = [json.loads(line) for line in node.log_text().splitlines() if "a successor was started" in line]
        try:
            wait_for(lambda: node.get("/status").item["state"] == "serving", "the successor serves")
            check_load(threads)
        finally:
            os.kill(started[0]["pid"], signal.SIGTERM)
        wait_for(lambda: not listens(address(1), DNS_PORT), "it stops")  # it is no child of ours to wait for


def test_nobody_to_replace(world):
    node, _ = world
    assert node.stop() == 0
    node.process = node.spawn("--config", "node.yaml", "--replace")
    wait_for(node.ready, "it serves")


def test_the_socket_is_private(world):
    node, _ = world
    path = node.dir / "data" / "handover.sock"
    assert path.stat().st_mode & 0o777 == 0o600
    for octets in (b"x", b"GTMH" + bytes(12), b"GTMH\xff\xff\x01\x00" + bytes(8), b"GTMH\x01\x00\x05\x00" + bytes(8),
                   os.urandom(4000)):
        with socket.socket(socket.AF_UNIX, socket.SOCK_SEQPACKET) as sock:
            sock.connect(str(path))
            sock.settimeout(10)
            sock.send(octets)
            with contextlib.suppress(ConnectionResetError):
                while sock.recv(4096):
                    pass
    assert node.ready()
    replace(node)


def test_systemd_is_told(world):
    """MAINPID goes to whom NOTIFY_SOCKET names, from the old process: only its word counts for systemd."""
    node, _ = world
    assert node.stop() == 0
    with Manager(node.dir) as manager:
        replace(node.start())
        wait_for(lambda: sum(one.words.get("READY") == "1" for one in manager.told) == 2, "both have said that they are ready")
    told = [word for one in manager.told for word in one.words.items()]
    assert told.index(("MAINPID", str(node.process.pid))) > told.index(("READY", "1"))


def test_what_is_asked_meanwhile_ends_neither(world):
    """Reloads and checks of intents go on while the API closes: their answers come to nobody, and hurt nobody."""
    node, _ = world
    ended = threading.Event()
    answered = []

    def ask(path, body, headers):
        while not ended.is_set():
            with contextlib.suppress(OSError, http.client.HTTPException):
                answered.append(node.post(path, body, headers=headers).status)

    asks = [("/reload", None, None), ("/reload?dryRun=true", None, None),
            ("/config/validate", cluster() + "# of some length\n" * 20000, {"Content-Type": "application/yaml"})]
    threads = [threading.Thread(target=ask, args=args, daemon=True) for args in asks * 3]
    for thread in threads:
        thread.start()
    try:
        for _ in range(5):
            before = len(answered)
            wait_for(lambda before=before: len(answered) > before + 20, "requests are answered")
            replace(node)
    finally:
        ended.set()
        for thread in threads:
            thread.join(60)
    assert set(answered) <= {200, 503}, set(answered)
