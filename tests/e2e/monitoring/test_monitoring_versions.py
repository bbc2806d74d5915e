# SPDX-License-Identifier: Apache-2.0
"""The rules, dashboards and queries once more with the newest packaged Prometheus and Alertmanager."""
import pytest

from lengths import long
from other_pytest import run_with


@long
@pytest.mark.parametrize("folders, path, selection", [
    ("prometheus-forky", "monitoring/test_monitoring.py", "examples or alerts_fire or panels_show"),
    ("prometheus-forky", "monitoring/test_monitoring_live.py", ""),
    ("prometheus-forky", "capacity/test_load_sources.py", ""),
])
def test_newest(folders, path, selection):
    run_with(folders, path, selection)
