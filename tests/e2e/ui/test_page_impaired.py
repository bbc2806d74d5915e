# SPDX-License-Identifier: Apache-2.0
"""An impaired region in Chromium, in front of a standalone gtmd."""
from browser import chromium, opened
from drill_world import EU, USERS, standalone
from harness import wait_for
from impaired_world import impaired_intent, reports
from lengths import long

PLACES = {"us-east": [39, -77], "eu-west": [53, -6], "ap-south": [1, 104]}


@long
def test_the_overview_says_why_users_have_moved():
    text = impaired_intent()
    for region, place in PLACES.items():
        text = text.replace(f"{{name: {region}}}", f"{{name: {region}, location: {place}}}")
    with standalone(text) as node, chromium() as page, opened(page, node, ""):
        def moved():
            for network in USERS.values():
                node.addresses("www.example.com", subnet=network)
            return "of users moved" in page.text(".verdict")
        reports(*node.webs.values())
        reports(node.webs[EU], errors=0.3)
        wait_for(moved, "users have moved", 90, 0.5)
        page.sees("eu-west is impaired.*autoshift diverts traffic from eu-west", ".verdict")
        page.sees("eu-west impaired", ".map")
        page.sees("in pool www, the region fails .* autoshift sends")
        page.sees("eu-west is impaired, and its users are moved away", ".events")
        page.look("impaired", ["light", "phone"])
