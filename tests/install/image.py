# SPDX-License-Identifier: Apache-2.0
"""Builds deploy/container/Containerfile with buildah, on the Debian of tests/install/base."""
import os
import shutil
import subprocess

from fresh import HERE, LOCAL_CAS
from harness import ROOT

BASE = "docker.io/library/debian:12-slim"


def output(*command, **more):
    done = subprocess.run(list(map(str, command)), stdin=subprocess.DEVNULL, capture_output=True, text=True, check=False, **more)
    assert done.returncode == 0, f"{' '.join(done.args)}:\n{done.stdout[-3000:]}{done.stderr[-3000:]}"
    return done.stdout.strip()


def build_image(work, packages):
    """Returns a function that runs buildah on the storage in which the image is localhost/gtm. Without packages, it compiles them."""
    def buildah(*words):
        return output("unshare", "--mount", "buildah", "--root", work / "storage", "--runroot", work / "state", "--storage-driver", "vfs",
                      *words, env={**os.environ, "BUILDAH_ISOLATION": "chroot", "TMPDIR": str(work)})

    empty = buildah("from", "scratch")
    buildah("add", "--quiet", empty, output(HERE / "base"), "/")
    context = f"packages={packages}"
    if not packages:
        (work / "micromamba").mkdir()
        shutil.copy(shutil.which("micromamba"), work / "micromamba")
        context = f"micromamba={work / 'micromamba'}"
        if os.path.isdir(LOCAL_CAS):
            buildah("add", "--quiet", empty, LOCAL_CAS, LOCAL_CAS)
    buildah("config", "--env", "PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin", empty)
    buildah("commit", "--quiet", "--rm", empty, BASE)
    buildah("build", "--pull-never", "--format", "docker", "--network", "host", "-f", ROOT / "deploy" / "container" / "Containerfile",
            "-t", "gtm", "--build-context", context, ROOT)
    return buildah
