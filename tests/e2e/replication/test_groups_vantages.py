# SPDX-License-Identifier: Apache-2.0
"""Who may say that a primary is lost."""
from group_harness import gtm_group


def test_regions_without_a_controller_confirm_a_lost_primary():
    with gtm_group(roles={"eu-west": ["dns", "health"], "ap-south": ["dns", "health"]}) as group:
        old = group.primary()
        old.kill_host()
        group.primary(but=old)
        assert {op["owner"] for op in group.operations()} == {"us-east-1"}
