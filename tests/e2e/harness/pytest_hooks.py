# SPDX-License-Identifier: Apache-2.0
"""A plugin of pytest for e2e and conformance, which selects tests for lengths.py."""
import pytest

import lengths


def pytest_collection_modifyitems(items):
    for item in items if lengths.ONLY_LONG else []:
        if not lengths.is_more_when_long(item):
            item.add_marker(pytest.mark.skip(reason="the short run has it"))
