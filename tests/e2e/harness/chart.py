# SPDX-License-Identifier: Apache-2.0
"""The Helm chart, helm, and the values that the guide and the reference for Kubernetes show."""
import json
import os
import shutil
import subprocess

import pytest
import yaml

from docs_pages import DOCS, blocks
from harness import ROOT, address
from kube import Access

CHART = ROOT / "deploy" / "helm" / "gtm"
DEFAULTS = yaml.safe_load((CHART / "values.yaml").read_text())
# The guide's values are a region of a cluster. Those of the reference go on top of them.
CLUSTER, *ADDITIONS = (yaml.safe_load(block.text) for section in ("guides", "reference")
                       for block in blocks(DOCS / section / "kubernetes.md") if block.kind == "yml")
needs_helm = pytest.mark.skipif(not shutil.which("helm"), reason="no helm: deploy/install-deps --tools")


def merged(values, *others):
    """As helm lays one file of values over another."""
    values = dict(values)
    for other in others:
        for key, value in other.items():
            values[key] = merged(values[key], value) if isinstance(value, dict) and isinstance(values.get(key), dict) else value
    return values


def helm(folder, *words, values=None):
    """It knows no cluster but that of a kubeconfig in the folder, and nothing of the caller's own configuration."""
    if not (folder / "kubeconfig").exists():  # without one it would know a default
        Access(folder, address(203)).listens(6443)
    return subprocess.run(["helm", *map(str, words), *(["-f", "-"] if values else [])], input=json.dumps(values), text=True,
                          env={"PATH": os.environ["PATH"], "HOME": str(folder), "KUBECONFIG": str(folder / "kubeconfig")},
                          capture_output=True, timeout=600, check=False)


def must(done):
    assert done.returncode == 0, done.stdout + done.stderr
    return done.stdout


def render(folder, values):
    """{(kind, name): object} of the release gtm."""
    text = must(helm(folder, "template", "gtm", CHART, "--namespace", "dns", values=values))
    return {(o["kind"], o["metadata"]["name"]): o for o in yaml.safe_load_all(text) if o}
