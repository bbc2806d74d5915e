# SPDX-License-Identifier: Apache-2.0
"""What tests do to the data of an etcd: they list its chunks, fill it, and restore it from a backup."""
import base64
import hashlib
import json
import shutil
import subprocess

from cluster_harness import ETCD_BIN
from harness import ZONE, wait_for


def b64(data):
    return base64.b64encode(data if isinstance(data, bytes) else data.encode()).decode()


def call(etcd, verb, key, **more):
    """A request about a key of ours, to the first member."""
    answer = etcd.members[0].post(f"/v3/kv/{verb}", {"key": b64("/gtm/v1/" + key), **more}, timeout=25)
    assert "header" in answer, answer
    return answer


def put_key(etcd, key, value):
    """Text and bytes are stored as they are, and all else as JSON."""
    call(etcd, "put", key, value=b64(value if isinstance(value, (str, bytes)) else json.dumps(value)))


def store_revision(world, text, level):
    """Puts a revision in force as the first release (level 0) or the second (level 1) did, and returns its number."""
    files = {"cluster.yaml": text, **({"example.com.zone": ZONE} if "example.com.zone" in text else {})}
    hashes = {name: hashlib.sha256(content.encode()).hexdigest() for name, content in files.items()}
    parent = json.loads(world.etcd.get("intent/cur") or '{"rev": 0}')["rev"]
    manifest = json.dumps({"v": 1, "rev": parent + 1, "parent": parent, "time": 1, "who": "root", "summary": {},
                           "files": [{"name": name, "bytes": len(files[name].encode()), "sha256": hashes[name]} for name in files]})
    marks = {"groups": True, "grants": True, "drivers": True, "capacity": parent + 1} if level else {}
    for name, content in files.items():
        put_key(world.etcd, "blob/" + hashes[name], content)
    put_key(world.etcd, f"intent/rev/{parent + 1:010}", manifest)
    put_key(world.etcd, "intent/cur", {"v": 1, "rev": parent + 1, "sha256": hashlib.sha256(manifest.encode()).hexdigest(), **marks})
    world.wait_same_intent()
    return parent + 1


def make_room(etcd):
    """What an operator does after fill()."""
    etcd.ctl("del", "junk", "--prefix")
    etcd.ctl("compact", str(etcd.members[0].status()["header"]["revision"]))
    etcd.ctl("defrag")
    etcd.ctl("alarm", "disarm")


def fill(etcd):
    """Until the alarm."""
    value = base64.b64encode(b"x" * 500000).decode()
    for n in range(100):
        reply = etcd.members[0].post("/v3/kv/put", {"key": base64.b64encode(b"junk%d" % n).decode(), "value": value})
        if "message" in reply:
            assert "space" in reply["message"], reply
            return
    raise AssertionError("the quota does not hold")


def blobs(etcd):
    return set(etcd.keys("blob/"))


def named(etcd):
    """Chunks of all revisions in the store."""
    found = set()
    for key in etcd.keys("intent/rev/"):
        for file in json.loads(etcd.get(key))["files"]:
            found |= {"blob/" + c["sha256"] for c in file.get("blobs", [{"sha256": file["sha256"]}])}
    return found


def restore(etcd):
    """The members lose their disks and begin anew with the backup."""
    urls = dict(part.split("=", 1) for part in etcd.members[0].args[etcd.members[0].args.index("--initial-cluster") + 1].split(","))
    for member in etcd.members:
        member.kill()
        shutil.rmtree(member.dir)
    for member in etcd.members:
        token = member.args[member.args.index("--initial-cluster-token") + 1]
        subprocess.run([f"{ETCD_BIN}/etcdctl", "snapshot", "restore", str(etcd.dir / "backup"), "--name", member.name,
                        "--data-dir", str(member.dir), "--initial-cluster", ",".join(f"{n}={u}" for n, u in urls.items()),
                        "--initial-cluster-token", token, "--initial-advertise-peer-urls", urls[member.name]],
                       check=True, capture_output=True, env={"ETCDCTL_API": "3", "PATH": "/usr/bin:/bin"})
    for member in etcd.members:
        member.start()
    wait_for(lambda: all(m.healthy() for m in etcd.members), "etcd is back")


def live_on(etcd, revisions):
    """Others write into the same etcd."""
    revision = int(etcd.members[0].status()["header"]["revision"])
    for i in range(revisions):
        etcd.members[0].post("/v3/kv/put", {"key": "b3RoZXI=", "value": "eA=="})
    assert int(etcd.members[0].status()["header"]["revision"]) >= revision + revisions
