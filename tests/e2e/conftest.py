# SPDX-License-Identifier: Apache-2.0
"""Makes the modules of harness/ and tests/support importable. No folder here may get an __init__.py: dns/ would hide dnspython."""
import pathlib
import sys

import pytest

HERE = pathlib.Path(__file__).resolve().parent
sys.path[:0] = [str(HERE / "harness"), str(HERE.parent / "support")]
pytest.register_assert_rewrite(*(path.stem for path in HERE.glob("harness/*.py")))  # a failed assertion shows its values
pytest_plugins = ["pytest_hooks"]
