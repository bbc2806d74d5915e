# SPDX-License-Identifier: Apache-2.0
"""Plays one plan: the adoption, the steps, and the last checks."""
import contextlib
import pathlib
import time

import campaign_judge as judge
from campaign_acts import ACTS, patiently
from campaign_engine import SQL_ERRORS
from campaign_operator import Operator, heal
from campaign_plan import Plan
from campaign_site import Site
from campaign_undo import set_delay
from group_harness import GROUP
from harness import DEADLINE_S, ZONE


class Refused(Exception):
    """gtm has declined to adopt this setup, before it changed anything. That is neither a failure nor a pass."""


def create_tables(site: Site, after_adoption: bool) -> None:
    for table in ("plain", *site.plan.table):
        if site.engine.tables[table].after_adoption == after_adoption:
            site.load.create(table, site.primary)


def adopt(site: Site) -> None:
    path, answers = site.world.files / "cluster.yaml", []
    path.write_text(site.configuration())
    path.with_name("example.com.zone").write_text(ZONE)
    for host in site.group.hosts:
        host.agent.start()

    def accepted() -> bool:
        answers.append(site.node().ctl("replication", "adopt", GROUP, "-f", str(path), "--dry-run"))
        return answers[-1].code == 0
    if not patiently(accepted, 15):
        assert answers[-1].code == 5, answers[-1].err
        site.say(answers[-1].out)
        raise Refused(answers[-1].err)
    site.world.apply(site.configuration())


def check_tables(site: Site) -> None:
    def complaint() -> str:
        site.check_processes()
        try:
            return judge.differences({host.name: site.engine.checksums(host) for host in site.members}, site.exempt_tables())
        except SQL_ERRORS as error:
            return f"a member cannot be read: {error}"
    operator = Operator(site)
    with site.load.paused():
        judge.check_soon("tables differ", complaint, DEADLINE_S, operator.act, operator.extension_s)


def play_steps(site: Site) -> None:
    heal(site)
    create_tables(site, after_adoption=True)
    if site.plan.layout == "delayed":
        set_delay(site, "1h")
    for number, step in enumerate(site.plan.step, 1):
        site.say(f"step {number}: {step}")
        ACTS[step.act].run(site, *step.args)
        if ACTS[step.act].kind == "work":
            site.worked_at = time.monotonic()
        time.sleep(step.pause_s)  # how long a fault or a report lasts is a part of the plan
        site.check_processes()
    heal(site)
    if site.delay:
        set_delay(site, "1s")
        heal(site)
    check_tables(site)


def play(plan: Plan, logs: pathlib.Path | None = None) -> list[str]:
    """Returns notes on how the plan passed. It may raise Violation or Refused. It leaves the logs of all servers in `logs`."""
    with contextlib.ExitStack() as stack:
        site = Site(plan, stack)
        try:
            create_tables(site, after_adoption=False)
            site.say("the servers replicate")
            adopt(site)
            stack.enter_context(site.load)
            play_steps(site)
        except Exception:
            site.describe()
            raise
        finally:
            if logs:
                site.keep_logs(logs)
        site.say(f"passed, with {next(site.load.numbers)} transactions")
        return [*(f"{o['kind']} {o['state']}" for o in reversed(site.group.operations())), *sorted(site.notes)]
