# SPDX-License-Identifier: Apache-2.0
"""What is good has to be earned: a node that stands alone and dies soon after it loaded something comes up with what it had before,
says so, and loads it no more. In a cluster: test_step_back_cluster.py. What goes when: tests/sim/probation."""
import contextlib
import shutil
import signal

import pytest

import mmdb
from disks import fill, fixture_small_disk  # noqa: F401
from harness import ZONE, Gtmd, address, problem_names, problems_of, wait_for
from lengths import long
from restarter import Restarter
from single_node import gtmd_at
from step_back_world import CRASH, PLAIN, SOON, WWW, intent, states, www

KILLS_AT = 56  # in data_dir/kept/run


@pytest.fixture(name="run")
def fixture_run():
    with contextlib.closing(gtmd_at(1, intent(1))) as node, Restarter(node, restart_s=0.05) as run:
        yield run


def load(run, text):
    run.node.write("cluster.yaml", text)
    reply = run.node.post("/reload")
    assert reply.status == 200, reply.body


def earn(run):
    run.serve(11)
    wait_for(lambda: run.status()["kept"]["on_probation"] == 0, "all has earned its place")


def told(run):
    return [name for name in problem_names(run.node) if name != "PoolNotChecked"]


def stepped_back(run):
    return {p["subject"]: p for p in problems_of(run.node) if p["name"] == "SteppedBack"}


def test_a_crash_after_a_reload(run):
    run.start().serving()
    load(run, intent(2, SOON))
    print(f"from the death to the first right answer: {run.back_s(1, WWW, www(1)):.3f} s")
    found = stepped_back(run)["intent"]
    assert found["severity"] == "critical" and "SIGABRT" in found["detail"] and "gtmctl reload" in found["hint"]
    assert "this node steps back" in run.node.log_text()
    assert sorted(states(run)) == ["probation", "suspect"]
    assert "192.0.2.1]" in (run.node.dir / "data" / "good" / "cluster.yaml").read_text(), "where an earlier gtmd looks"
    run.stop()
    run.start().serving()
    assert run.answer(WWW) == www(1) and stepped_back(run), "a stop forgets nothing"
    assert run.node.post("/reload").status == 200, "an operator's word"
    run.back_s(2, WWW, www(1))
    run.stop()
    run.node.write("cluster.yaml", intent(3))
    run.start().serving()
    assert run.answer(WWW) == www(3) and told(run) == [], "other bytes"
    assert run.codes == [-signal.SIGABRT] * 2, "the signal has taken its course"


def test_five_minutes_are_not_enough_and_ten_are(run):
    run.start().serving()
    earn(run)
    load(run, intent(2))
    run.serve(5)
    run.kill(signal.SIGSEGV)
    assert run.answer(WWW) == www(1) and "SIGSEGV" in stepped_back(run)["intent"]["detail"]
    load(run, intent(2))
    earn(run)
    assert states(run) == ["good", "good"]
    for _ in range(4):
        run.kill(signal.SIGSEGV)
    assert run.answer(WWW) == www(2) and not stepped_back(run)


def test_a_kill_costs_nothing(run):
    run.start().serving()
    load(run, intent(2))
    for _ in range(5):
        run.kill(signal.SIGKILL)
        assert run.answer(WWW) == www(2)
    assert told(run) == []


def test_memory_has_to_run_out_twice(run):
    """The test exhausts no memory: it lowers the kernel's count of such kills as the dead process had noted it."""
    run.start().serving()
    load(run, intent(2))
    for n in (2, 1):
        run.stop(signal.SIGKILL)
        with open(run.node.dir / "data" / "kept" / "run", "r+b") as file:
            file.seek(KILLS_AT)
            file.write(b"\xff" * 8)
        assert run.start().serving().answer(WWW) == www(n)
    assert "memory ran out" in stepped_back(run)["intent"]["detail"]


def test_when_the_one_before_dies_too(run):
    run.start().serving()
    earn(run)
    for n in (2, 3, 4):
        load(run, intent(n))
    for n in (3, 1, 1):
        run.kill(signal.SIGABRT)
        assert run.answer(WWW) == www(n)


@pytest.mark.parametrize("kept", [True, False], ids=["with-a-ledger", "after-an-upgrade"])
def test_a_file_that_was_saved_while_it_was_down(run, kept):
    run.start().serving().stop()
    if not kept:
        shutil.rmtree(run.node.dir / "data" / "kept")
    run.node.write("cluster.yaml", intent(2, CRASH))
    run.start().back_s(1, WWW, www(1))
    assert sorted(states(run)) == ["probation" if kept else "good", "suspect"]
    run.node.write("example.com.zone", ZONE.replace(".99", ".98"))
    wait_for(lambda: run.answer(PLAIN) == www(98), "zones still change")
    assert run.codes == [-signal.SIGABRT]


def test_a_ledger_that_a_power_cut_has_torn(run):
    run.start().serving()
    load(run, intent(2))
    run.stop()
    ledger = run.node.dir / "data" / "kept" / "ledger"
    ledger.write_bytes(ledger.read_bytes() + b'{"kind":"intent","name":"cluster.yaml","vers\0\0\0')
    run.start().serving()
    assert run.answer(WWW) == www(2) and told(run) == []
    load(run, intent(3))
    run.kill(signal.SIGSEGV)
    assert run.answer(WWW) == www(2)


def test_what_is_kept_is_bounded(run):
    run.start().serving()
    for n in range(2, 12):
        load(run, intent(n))
        if n < 8:
            earn(run)
    assert states(run) == ["probation", "kept", "good", "good", "good"]
    assert len(list((run.node.dir / "data" / "kept").glob("cluster.yaml.*"))) == 5


def test_with_nothing_before_it_the_start_ends(run):
    run.node.write("cluster.yaml", intent(1, CRASH))
    for _ in range(2):
        run.deaths.clear()
        run.start()
        wait_for(lambda: 2 in run.codes, "it gives up")
        assert run.codes == [-signal.SIGABRT, 2] and "the next start tries again" in run.node.log_text()


def test_a_successor_carries_on(run):
    run.start().serving()
    load(run, intent(2))
    run.hand_over()
    code, text = run.node.run("--config", "node.yaml")
    assert code == 1, f"a second one on the same data_dir changes nothing: {text}"
    assert run.answer(WWW) == www(2) and states(run) == ["probation", "kept"]
    run.kill(signal.SIGSEGV)
    assert run.answer(WWW) == www(1)


def test_a_ledger_that_cannot_be_written_stops_nothing(run):
    (run.node.dir / "data").mkdir()
    (run.node.dir / "data" / "kept").write_text("in the way")
    run.start().serving()
    load(run, intent(2))
    assert run.answer(WWW) == www(2) and told(run) == ["CannotStepBack"]
    (run.node.dir / "data" / "kept").unlink()
    run.serve(1)
    wait_for(lambda: told(run) == [], "it is tried again")
    load(run, intent(3))
    load(run, intent(4))
    run.kill(signal.SIGSEGV)
    assert run.answer(WWW) == www(3)


def test_on_a_full_disk(run, small_disk):
    """The new one cannot be saved; what is needed to go back is there already."""
    run.node.write("node.yaml", run.node.node_text.replace(f"{run.node.dir}/data", str(small_disk)))
    try:
        run.start().serving()
        fill(small_disk)
        load(run, intent(2))
        run.kill(signal.SIGSEGV)
        assert run.answer(WWW) == www(1) and stepped_back(run)
    finally:
        run.stop()


# --- what changes by itself

@pytest.mark.parametrize("name", ["example.com.zone", "more.inc"])
def test_a_zone_file(run, name):
    texts = {"example.com.zone": ZONE + "$INCLUDE more.inc\n" if name == "more.inc" else ZONE + "last IN A 192.0.2.51\n",
             "more.inc": "last IN A 192.0.2.51\n"}
    for file, text in texts.items():
        run.node.write(file, text)
    run.start().serving()
    load(run, intent(2))
    run.node.write(name, texts[name].replace(".51", ".52"))
    wait_for(lambda: run.answer("last.example.com") == www(52), "it is loaded")
    run.kill(signal.SIGSEGV)
    assert run.answer("last.example.com") == www(51) and run.answer(WWW) == www(2), "only what came last"
    assert list(stepped_back(run)) == ["zone/example.com"]
    run.node.write(name, texts[name].replace(".51", ".53"))
    wait_for(lambda: run.answer("last.example.com") == www(53) and told(run) == [], "other bytes are loaded")


TWO = """rules: [{name: none, kind: answers_left, min: 0}]
regions: [{name: us-east, location: [38.9, -77.0]}, {name: eu, location: [53.3, -6.3]}]
pools: [{name: www, endpoints: [{name: a, region: us-east, addresses: [192.0.2.1]}, {name: b, region: eu, addresses: [192.0.2.2]}]}]
policies: [{name: www, pool: www, answers: 1, %s}]
zones: [{name: example.com, file: example.com.zone, names: [{name: www, types: [A], policy: www}]}]
"""
CLIENT = "81.2.69.0/24"


def test_a_table_of_latencies(run):
    run.node.write("cluster.yaml", TWO % "steer: latency, latency: {table: times.txt}")
    run.node.write("times.txt", f"{CLIENT} us-east 50\n{CLIENT} eu 5\n")
    run.start().serving()
    run.node.write("times.txt", f"{CLIENT} us-east 5\n{CLIENT} eu 50\n")
    assert run.node.post("/reload").status == 200 and run.answer(WWW, CLIENT) == www(1)
    run.kill(signal.SIGSEGV)
    assert run.answer(WWW, CLIENT) == www(2) and list(stepped_back(run)) == ["policy/www"]


def test_the_geography(run):
    def place(latitude, longitude):
        mmdb.write(run.node.dir / "new", {CLIENT: {"location": {"latitude": latitude, "longitude": longitude}}})
        (run.node.dir / "new").replace(run.node.dir / "city.mmdb")

    run.node.write("cluster.yaml", TWO % "steer: nearest")
    run.node.write("node.yaml", run.node.node_text.replace("databases: []", "databases: [city.mmdb]"))
    place(53.0, -6.0)
    run.start().serving()
    assert run.answer(WWW, CLIENT) == www(2)
    place(39.0, -77.0)
    assert run.node.post("/reload").status == 200 and run.answer(WWW, CLIENT) == www(1)
    run.kill(signal.SIGBUS)
    assert run.answer(WWW, CLIENT) == www(2) and list(stepped_back(run)) == ["geo"]


@long
def test_a_copy_from_a_primary(run):
    def publish(serial):
        primary.write("example.org.zone", ZONE.replace("2026112001 3600 600", f"{serial} 1 1").replace(".99", f".{serial}"))

    primary = Gtmd("regions: [{name: us-east}]\nzones: [{name: example.org, file: example.org.zone, transfer: [{networks: [127.0.0.0/8]}]}]\n")
    primary.write("node.yaml", primary.node_text.replace(primary.address, address(2)))
    try:
        publish(61)
        primary.start()
        run.node.write("cluster.yaml", intent(1, more=f"  - {{name: example.org, primaries: [{{address: {address(2)}, port: 5353}}]}}\n"))
        run.start().serving()
        wait_for(lambda: run.answer("plain.example.org") == www(61), "the first copy")
        publish(62)
        wait_for(lambda: run.answer("plain.example.org") == www(62), "the second")
        run.kill(signal.SIGSEGV)
        wait_for(lambda: "not loaded again" in run.node.log_text(), "it is fetched again, and refused")
        assert run.answer("plain.example.org") == www(61) and list(stepped_back(run)) == ["zone/example.org"]
        publish(63)
        wait_for(lambda: run.answer("plain.example.org") == www(63) and not stepped_back(run), "the third")
    finally:
        primary.close()
