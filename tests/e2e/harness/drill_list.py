# SPDX-License-Identifier: Apache-2.0
"""Drills for the tests of gtmctl and of the page: one that passes and moves nobody, one that takes an hour, one that may never run."""
import datetime
import re

from harness import address, cluster

ADDRESSES = [address(n) for n in (21, 22, 23)]
NOW = datetime.datetime.now(datetime.timezone.utc)


def yearly(days):
    """Never while a test runs."""
    day = NOW + datetime.timedelta(days=days)
    return f'"0 10 {min(day.day, 28)} {day.month} *"'


DRILLS = f"""calendars: [{{name: freeze, forbid: [{{from: {NOW.year - 1}-01-01, to: {NOW.year + 2}-01-01}}]}}]
drills:
  - {{name: look, level: evaluate, with: {{region: eu-west}}, schedule: {yearly(8)}}}
  - {{name: weekly, level: drain, with: {{region: us-east}}, schedule: {yearly(14)}, duration: 1h}}
  - {{name: frozen, level: drain, with: {{region: next}}, schedule: {yearly(20)}, calendar: freeze}}
"""
INTENT = re.sub(r"ttl: \d+s", "ttl: 1s", cluster(extra=DRILLS, addresses=ADDRESSES)).replace(
    "interval: 200ms, fall: 2, rise: 2", "interval: 5s, timeout: 4s, fall: 3, rise: 1")
