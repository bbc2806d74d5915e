# SPDX-License-Identifier: Apache-2.0
"""What an operator does with lost rows: reads the problem, and runs the commands of its hint."""
import json
import re

import gtmctl
from group_harness import GROUP
from harness import wait_for


def lost_problem(group, host):
    """The problem LostRowsKept of that member, or None."""
    problems = json.loads(group.ctl("problems", "-o", "json").out)["items"]
    return next((p for p in problems if (p["name"], p["subject"]) == ("LostRowsKept", f"group/{GROUP}/{host.name}")), None)


def hinted(group, host, verb):
    """The arguments of the command that the problem's hint prints."""
    problem = wait_for(lambda: lost_problem(group, host), f"{host} reports lost rows", every_s=0.2)
    return re.search(rf"gtmctl (db {verb} [^;]*)", problem["hint"])[1].split()


def export(group, host, *options, **kw):
    """Prints the rows without a gtmd."""
    ran = gtmctl.run(*hinted(group, host, "lost-rows"), *options, **kw)
    assert ran.code == 0, ran.err
    return ran


def dismiss(group, host):
    group.order(*hinted(group, host, "dismiss-rows"), "--yes", "--reason", "replayed")


def dismiss_all(group):
    for host in group.hosts:
        while group.show()["members"][host.name]["lost_rows"]:
            dismiss(group, host)
