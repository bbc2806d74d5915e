# SPDX-License-Identifier: Apache-2.0
"""Makes the modules of harness/ and tests/support importable. No folder here may get an __init__.py: dns/ would hide dnspython."""
import importlib
import os
import pathlib
import sys

import pytest

HERE = pathlib.Path(__file__).resolve().parent
sys.path[:0] = [str(HERE / "harness"), str(HERE.parent / "support")]
pytest.register_assert_rewrite(*(path.stem for path in HERE.glob("harness/*.py")))  # a failed assertion shows its values
pytest_plugins = ["pytest_hooks"]

# Each file runs in a process of its own, so what they all import is compiled once, into the build folder. This is not set in the
# environment: servers that run as other users could not write there, and would compile all their modules at each start.
sys.pycache_prefix = os.path.join(os.environ.get("GTM_BUILD", HERE.parents[1] / "build"), "pycache")
sys.dont_write_bytecode = False

# gtmctl would otherwise reach the cluster of the developer's current context.
os.environ["XDG_CONFIG_HOME"] = os.path.join(os.path.dirname(sys.pycache_prefix), "config")

# dnspython imports requests if it can, for DNS over HTTPS, which no test uses. That takes longer than all the rest of it.
if "requests" not in sys.modules:
    sys.modules["requests"] = None
    importlib.import_module("dns.query")
    del sys.modules["requests"]
