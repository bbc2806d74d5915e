# SPDX-License-Identifier: Apache-2.0
"""What runs only in `tests/run --long`, which sets GTM_TESTS_LONG. Every feature keeps a test in the short run."""
import os

import pytest

LONG = bool(os.environ.get("GTM_TESTS_LONG"))
long = pytest.mark.skipif(not LONG, reason="in tests/run --long")


def one_in(step, cases):
    """Of cases that are much alike, the short run has the first, and every step-th after it."""
    return list(cases)[::1 if LONG else step]
