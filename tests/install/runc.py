# SPDX-License-Identifier: Apache-2.0
"""Runs an image with runc, as an engine does for --read-only --cap-drop ALL. Needs root."""
import json
import os
import pathlib
import subprocess

from fresh import run

SECCOMP = pathlib.Path("/usr/share/containers/seccomp.json")  # Podman's default profile, which comes with buildah


def seccomp():
    """The profile's rules for this processor and for a container without capabilities."""
    profile, arch = json.loads(SECCOMP.read_text()), run("dpkg", "--print-architecture").strip()

    def applies(includes):
        return not includes.get("caps") and arch in (includes.get("arches") or [arch])
    return {"defaultAction": profile["defaultAction"], "defaultErrnoRet": profile["defaultErrnoRet"],
            "syscalls": [rule for rule in profile["syscalls"] if applies(rule.get("includes", {}))]}


class Container:
    """Starts at once. folder: a new one; config: the image's; mounts and network: as in tests/support/container.py."""

    def __init__(self, folder, root, config, mounts, network):
        self.name, self.log, self.check = f"gtm-test-{os.getpid()}", folder / "log", config["Healthcheck"]["Test"][1:]
        self.runc = ["runc", "--root", str(folder / "state")]
        folder.mkdir()
        run("runc", "spec", cwd=folder)
        spec = json.loads((folder / "config.json").read_text())
        uid, gid = map(int, config["User"].split(":"))
        spec["root"] = {"path": str(root), "readonly": True}
        spec["process"].update(terminal=False, args=config["Entrypoint"] + config["Cmd"], env=config["Env"], user={"uid": uid, "gid": gid},
                               capabilities={}, rlimits=[])
        spec["mounts"] += [{"source": str(source), "destination": where, "type": "bind", "options": ["rbind", "ro" if read_only else "rw"]}
                           for source, where, read_only in mounts]
        spec["linux"]["seccomp"] = seccomp()
        next(space for space in spec["linux"]["namespaces"] if space["type"] == "network")["path"] = f"/proc/{network.pid}/ns/net"
        (folder / "config.json").write_text(json.dumps(spec))
        with self.log.open("a") as out:
            self.process = subprocess.Popen([*self.runc, "run", self.name], cwd=folder, stdin=subprocess.DEVNULL, stdout=out, stderr=out)

    def run(self, *command):
        return subprocess.run([*self.runc, "exec", self.name, *command], stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
                              stderr=subprocess.STDOUT, text=True, timeout=120, check=False)

    def is_healthy(self):
        assert self.process.poll() is None, "the container has ended"
        done = self.run(*self.check)
        with self.log.open("a") as log:
            print(f"HEALTHCHECK: {done.returncode}: {done.stdout.strip()}", file=log)
        return done.returncode == 0

    def signal(self, number):
        run(*self.runc, "kill", self.name, int(number))

    def remove(self):
        run(*self.runc, "delete", "--force", self.name, check=False)
        self.process.wait(60)
