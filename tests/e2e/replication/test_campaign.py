# SPDX-License-Identifier: Apache-2.0
"""The campaign's own parts: its plans, its shrinking, its SQL, and that each of its checks can fail."""
import contextlib
from types import SimpleNamespace

import pytest

import campaign_judge as judge
import campaign_operator
from campaign_acts import ACTS
from campaign_draw import draw
from campaign_load import Load
from campaign_plan import Plan, Step, parse, shrink
from campaign_site import Site, engine_of
from group_writer import Ack
from lengths import long

MARIADB_CAVEAT = "commits that were killed while they waited, if any"


def test_a_seed_gives_one_plan_whose_text_can_be_read_back():
    plans = [draw(seed, "mariadb") for seed in range(200)]
    assert plans == [draw(seed, "mariadb") for seed in range(200)] == [parse(str(plan)) for plan in plans]
    assert {step.act for plan in plans for step in plan.step} == set(ACTS) - {"undo"}
    with pytest.raises(ValueError, match="line 2"):
        parse("seed 1\nstepp heal")


def test_shrinking_leaves_only_what_the_failure_needs():
    steps = tuple(map(Step, "abcdefghijkl"))
    plan = Plan(option=("tls",), setting=("x", "y", "z"), table=("wide", "keyless"), step=steps)
    short = shrink(plan, lambda p: {steps[2], steps[9]} <= set(p.step) and "y" in p.setting, 40)
    assert short == Plan(setting=("y",), step=(steps[2], steps[9]))
    assert shrink(plan, lambda p: False, 40) == shrink(plan, lambda p: True, 0) == plan


@pytest.mark.parametrize("said, excused", [
    ({}, False), ({"loses": MARIADB_CAVEAT}, False), ({"loses": "the last writes to the tables app.wider"}, False),
    ({"loses": "the last writes to the tables app.wide"}, True), ({"accept_loss": True}, True), ({"with": "a loss was accepted"}, True),
    ({"loses": f"the last writes, since other replicas acknowledge them: 1; {MARIADB_CAVEAT}"}, False)])
def test_only_a_loss_that_was_named_is_excused(said, excused):
    with contextlib.nullcontext() if excused else pytest.raises(judge.Violation, match="lost rows: 1 of wide"):
        judge.check_rows({"wide": {7}}, [{"kind": "failover", **said}], {})


def test_general_words_excuse_only_the_rows_that_they_describe():
    operations = [{"kind": "failover", "loses": MARIADB_CAVEAT}]
    judge.check_rows({"wide": {7}}, operations, {7: judge.KILLED})
    with pytest.raises(judge.Violation, match=r"lost rows: 2 of wide \(ids 8 to 9\)"):
        judge.check_rows({"wide": {7, 8, 9}}, operations, {7: judge.KILLED, 8: judge.UNWAITED})


def engine_that_answers(rows):
    return SimpleNamespace(admin=lambda *_: contextlib.nullcontext(SimpleNamespace(query=lambda _: rows)))


def test_the_ledger_finds_a_missing_row_once():
    load = Load(engine_that_answers([(1,), (3,)]), None, [])
    load.rows = {"plain": {1, 2}}
    assert (load.take_missing(None), load.take_missing(None)) == ({"plain": {2}}, {})


def check_tables(other):
    judge.check_soon("tables differ", lambda: judge.differences({"us1": {"t": 1}, "eu1": other}), 0)


@pytest.mark.parametrize("name, check, good, bad", [
    ("healthy primary killed", lambda pid: judge.check_primary("us1", 5, pid), 5, (6, None)),
    ("two writers", lambda ack: judge.check_one_writer([Ack(0, 1, 2, "a", 2), ack]), Ack(1, 3, 4, "b", 3), [Ack(1, 3, 4, "b", 1)]),
    ("tables differ", check_tables, {"t": 1}, ({"t": 2}, {}, {"t": 1, "u": 1})),
    ("undo list", lambda row: judge.check_listed([row], 7, "wide"), {"xid": 7, "tables": "public.wide"},
     ({"xid": 8, "tables": "public.wide"}, {"xid": 7, "tables": "public.wide_3"})),
    ("undo lacks rows", lambda found: judge.check_restored({(1, "a")}, found), {(1, "a"), (2, "b")}, (set(), {(1, "b")})),
    ("undo changed other tables", lambda after: judge.check_untouched({"t": 1, "u": 1}, after, "t"), {"t": 2, "u": 1, "new": 1},
     ({"t": 1, "u": 2}, {"t": 1}))])
def test_each_check_can_fail(name, check, good, bad):
    check(good)
    for outcome in bad:
        with pytest.raises(judge.Violation, match=f"^{name}:"):
            check(outcome)


def played_site(rows=((1,),), served=True, **shown):
    host = SimpleNamespace(name="us1", address="a", pid=lambda: 5)
    whole = {"writer": "us1", "why": "", "members": {}, "operation": None, "health": "up", "settled": True, "voters": ["eu1"]}
    load = SimpleNamespace(served=lambda *_: served, last_error="", acks=[Ack(1, float("inf"), 0, "a", 1)])
    return SimpleNamespace(show=lambda: whole | shown, group={"us1": host}, members=[host], layout=SimpleNamespace(voters=1), load=load, lost=None,
                           engine=engine_that_answers(rows), struck=set(), say=print, check_processes=lambda: None, repair=lambda: None)


@pytest.mark.parametrize("flaw", [{"writer": None}, {"served": False}, {"voters": []}, {"operation": "parked"}, {"health": "degraded"}, {"rows": ()}])
def test_a_group_that_does_not_heal_fails(flaw, monkeypatch):
    monkeypatch.setattr(campaign_operator, "WHOLE_S", 0)
    campaign_operator.wait_whole(played_site())
    with pytest.raises(judge.Violation, match="^not healed:"):
        campaign_operator.wait_whole(played_site(**flaw))


def test_a_lost_primary_that_is_not_replaced_fails(monkeypatch):
    monkeypatch.setattr(campaign_operator, "SURVIVE_S", 0)
    site = played_site()
    site.lost, site.must_survive = ("host", site.group["us1"]), True
    with pytest.raises(judge.Violation, match="^no failover:"):
        campaign_operator.survive(site)


def test_the_operator_takes_commands_as_printed():
    text = ("gtmctl operation show 2027-1d shows it; gtmctl operation approve 2027-1d --accept-loss starts it. Or gtmctl replication\n"
            "  rebuild orders eu1, or gtmctl replication rebuild GROUP MEMBER")
    assert list(campaign_operator.printed_commands(text, ["orders", "eu1"])) == [
        "operation show 2027-1d", "operation approve 2027-1d --accept-loss", "replication rebuild orders eu1"]


@long
@pytest.mark.parametrize("server", ["postgresql", "mariadb", "mysql-8.4"])
def test_the_servers_accept_every_setting_table_and_statement(server):
    """A plan goes on when a server refuses a statement, so a mistake in the tables would otherwise go unnoticed."""
    engine = engine_of(server)
    with contextlib.ExitStack() as stack:
        site = Site(Plan(server=server, layout="pair", setting=tuple(engine.settings)), stack)
        for name, table in engine.tables.items():
            site.load.create(name, site.primary)
            with engine.client(site.primary, 30) as session:
                session.run(table.write.format(table=name, n=next(site.load.numbers)))
        judge.check_soon("tables differ", lambda: judge.differences({host.name: engine.checksums(host) for host in site.members}), 30)
        for statement in engine.statements.values():
            with engine.admin(*site.hosts(statement.on[0])) as session:
                session.run(f"{statement.script}; {statement.end or ''}".format(table="plain", n=next(site.load.numbers)))
            with site.attempt():
                engine.finish_prepared(site.primary)
