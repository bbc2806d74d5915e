# SPDX-License-Identifier: Apache-2.0
"""A node of a cluster that starts again and finds something damaged, above all its saved intent. It answers from the last good
revision, with and without etcd, never from half a one, says what is wrong, and mends it by itself. Certificates for etcd:
test_start_cluster_access.py."""
import contextlib
import hashlib
import shutil

import pytest

from bad_store import auth_on, complains, problem
from harness import wait_for
from saved_world import LAST, NOW, OLD, REV, Saved, Shared


@contextlib.contextmanager
def make():
    with Saved() as world:
        world.apply_both()
        yield world


@pytest.fixture(name="worlds", scope="module")
def fixture_worlds():
    with contextlib.ExitStack() as stack:
        yield Shared(stack, make)


@pytest.fixture(name="world")
def fixture_world(worlds):
    return worlds.get()


def cut(path):
    """Half of it, to a line's end: what is left is a good file of its kind."""
    lines = path.read_text().splitlines(keepends=True)
    path.write_text("".join(lines[:len(lines) * 2 // 3]))


def zone(intent):
    return intent / REV / "example.com.zone"


def main(intent):
    return intent / REV / "cluster.yaml"


def point_nowhere(intent):
    (intent / "current").unlink()
    (intent / "current").symlink_to("rev-0000000099")


def flip(path):
    data = bytearray(path.read_bytes())
    data[len(data) // 2] ^= 1
    path.write_bytes(data)


DAMAGES = {
    "zone-cut": lambda i: cut(zone(i)),
    "zone-emptied": lambda i: zone(i).write_text(""),
    "zone-gone": lambda i: zone(i).unlink(),
    "main-cut": lambda i: main(i).write_text(main(i).read_text()[:100]),
    "main-emptied": lambda i: main(i).write_text(""),
    "main-gone": lambda i: main(i).unlink(),
    "main-flipped": lambda i: flip(main(i)),
    "manifest-cut": lambda i: cut(i / REV / "manifest.json"),
    "manifest-gone": lambda i: (i / REV / "manifest.json").unlink(),
    "folder-gone": lambda i: shutil.rmtree(i / REV),
    "link-gone": lambda i: (i / "current").unlink(),
    "link-to-nowhere": point_nowhere,
}


@pytest.mark.parametrize("away", [True, False], ids=["etcd-away", "etcd-there"])
@pytest.mark.parametrize("name", DAMAGES)
def test_a_damaged_revision_is_made_again_from_its_chunks(world, name, away):
    good = [path(world.intent).read_text() for path in (zone, main)]
    world.damage(DAMAGES[name])
    with world.away() if away else contextlib.nullcontext():
        world.starts([NOW])
        assert [path(world.intent).read_text() for path in (zone, main)] == good
        assert problem(world.node, "IntentDamaged") is None, "it is mended"
    world.whole_again()


def lose_chunks(intent, rev):
    """Those of the zone in a revision: one flipped bit, the length stays."""
    text = (intent / rev / "example.com.zone").read_bytes()
    flip(intent / "blobs" / hashlib.sha256(text).hexdigest())


def lose_now(intent):
    lose_chunks(intent, REV)
    cut(zone(intent))


def lose_both(intent):
    lose_now(intent)
    before = intent / "rev-0000000001"
    if before.exists():  # once it is beyond repair it is removed
        lose_chunks(intent, before.name)
        (before / "cluster.yaml").unlink()


def names(node):
    return [p["name"] for p in node.get("/problems").items if p["name"].startswith("Intent")]


@pytest.mark.parametrize("lose, instead, told", [(lose_now, [OLD], "revision 1 is served"), (lose_both, [], "nothing is served")],
                         ids=["the-one-before", "nothing"])
def test_chunks_are_damaged_too(world, lose, instead, told):
    """Without etcd the revision before is served, or nothing; as soon as etcd answers, the newest again."""
    world.damage(lose)
    with world.away():
        world.starts(instead)
        found = complains(world.node, "IntentDamaged", "example.com.zone", told)
        assert "etcd" in found["hint"]
        wait_for(lambda: world.node.mode() == "isolated", "it has given up on etcd")
        assert world.node.answers(LAST) == instead
        assert names(world.node) == ["IntentDamaged"], "one thing, one problem"
        world.damage(lambda _: None)  # and so it is after another start
        world.starts(instead)
        complains(world.node, "IntentDamaged", "example.com.zone", told)
        assert not instead or world.node.ctl("reload").code == 0, "the node file can be changed meanwhile"
        assert world.node.answers(LAST) == instead
    world.whole_again()
    world.damage(lose)
    world.starts(instead, [NOW])
    world.whole_again()
    world.whole = lose is lose_now  # else the first revision is gone


def test_the_saved_copy_of_the_store_has_the_manifest_too(world):
    def lose_manifests(intent):
        shutil.rmtree(intent / REV)
        (intent / f"{REV}.json").unlink()

    world.damage(lose_manifests)
    with world.away():
        world.starts([OLD], [NOW])
    world.whole_again()


def test_damage_while_it_runs(world):
    """What is served stays: nothing that changed on disk by itself is ever read. A reload mends it."""
    node, world.whole = world.node, False
    cut(zone(world.intent))
    (world.intent / REV / "cluster.yaml").write_text("")
    ran = node.ctl("reload")
    assert ran.code == 0, ran.err
    assert node.answers(LAST) == [NOW]
    lose_now(world.intent)
    ran = node.ctl("reload")
    assert ran.code != 0 and "example.com.zone" in ran.err, ran.err
    assert node.answers(LAST) == [NOW]
    code, text = node.run("--replace", "--config", "node.yaml")
    assert code == 2 and "the running gtmd goes on" in text, text
    assert node.up() and node.answers(LAST) == [NOW], "it goes on with what it has in memory"
    shutil.rmtree(world.intent)
    ran = node.ctl("reload")
    assert ran.code != 0 and "intent" in ran.err, ran.err
    assert node.answers(LAST) == [NOW]
    world.damage(lambda _: None)
    with world.away():
        world.starts([])
        complains(node, "IntentNotServed", "revision 2 was applied, but this node serves revision 0", log=False)
    world.whole_again()


def test_a_damaged_chunk_is_in_no_ones_way(world):
    """Of a whole revision: the start does not need it, and an apply gets it anew."""
    world.damage(lambda intent: lose_chunks(intent, REV))
    with world.away():
        world.starts([NOW])
    wait_for(lambda: world.node.mode() in ("follow", "lead"), "it follows", deadline_s=60)
    world.apply_last(NOW)  # the same: compared with the one in force, chunk by chunk
    world.whole_again()


@pytest.mark.parametrize("wrong, mode, why", [("", 0o600, "secret.key"), ("f" * 63, 0o600, "secret.key"), ("0" * 64, 0o644, "mode")],
                         ids=["gone", "garbage", "open-to-all"])
def test_the_key_of_shared_secrets_is_wrong(world, wrong, mode, why):
    node, key = world.node, world.node.dir / "secret.key"
    world.damage(lambda _: None)
    node.write("node.yaml", node.node_text + "secret_key: {file: secret.key}\n")
    key.unlink(missing_ok=True)
    if wrong:
        key.write_text(wrong)
        key.chmod(mode)
    world.starts([NOW])
    complains(node, "SecretNotUsed", why)
    node.write("secret.key", "0" * 64)
    key.chmod(0o600)
    wait_for(lambda: problem(node, "SecretNotUsed") is None, "it is read again by itself")
    node.write("node.yaml", node.node_text)
    world.whole_again()


def test_the_password_for_etcd_is_gone(world):
    node = world.node
    world.damage(lambda _: auth_on(world.etcd))
    world.etcd.user = "root:rootpw"
    node.write("node.yaml", node.node_text.replace("]}\ndns:", "], user: gtm, password: {file: password}}\ndns:"))
    world.works_alone("password: ", "No such file", "read again")
    node.write("password", "secret\n")
    world.whole_again()
    world.whole = False  # etcd goes on with users
