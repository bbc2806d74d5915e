# SPDX-License-Identifier: Apache-2.0
"""Healing. The operator here knows nothing of what has happened, and does only what gtm's own messages say."""
import contextlib
import itertools
import math
import re
import time
from collections.abc import Collection, Iterator

import campaign_judge as judge
from campaign_engine import SQL_ERRORS
from campaign_site import Site, empty_data
from group_harness import GROUP, WHOLE_S, Host

SURVIVE_S = 60    # for writes to resume without a lost place
HOPE_S = 15       # the same, where gtm has not promised that they will
COMMAND_S = 30    # more for healing, with each of the first four commands that gtm has asked for, and each member that it copies
READ_EVERY_S, REPEAT_S = 3, 20
# The more a command can cost, the longer gtm gets to heal without it. The first match counts.
PATIENCE_S = {"--accept-loss|--force|abort|give up|dismiss-rows": 45, "data away": 15, "ENGINE|REVOKE": 30, "for session": 70,
              "approve|resume|failover run": 0, "": 8}
ONLY_READS = re.compile(r"\b(show|why|preflight|list|lag)\b|--dry-run|--help")
REBUILD_IT = re.compile(rf"\brebuild it\b|gtmctl replication rebuild(?! {GROUP})")  # in a message about one member
EMPTY_IT = re.compile(r"move (its|the) data away|empty its (data )?folder")
CONTINUE = re.compile(r"apply sync: {when_no_voter: continue}( first| and then)?")
DISMISS_IT = re.compile(r"does not rejoin until it can.*?gtmctl (db dismiss-rows \S+ \S+ \S*\w)")
KILL_IT = "kill -9 the server"
BLOCKER = re.compile(r"perhaps for session (\d+) of tester")  # MySQL keeps a session that waits for a lock after its client has gone
PRINTED_SQL = {  # only a primary runs what would be an errant transaction on a standby
    "START REPLICA": "START REPLICA",
    "give up its relay log": "STOP REPLICA; RESET REPLICA ALL",
    "REVOKE READ_ONLY ADMIN": "EACH SELECT 'REVOKE READ_ONLY ADMIN ON *.* FROM app' FROM DUAL WHERE NOT @@read_only",
    "ENGINE = InnoDB": "EACH SELECT CONCAT('ALTER TABLE ', TABLE_NAME, ' ENGINE = InnoDB') FROM information_schema.TABLES "
                       "WHERE TABLE_SCHEMA = 'app' AND ENGINE <> 'InnoDB' AND NOT @@read_only",
}


def printed_commands(text: str, names: Collection[str]) -> Iterator[str]:
    """Yields the commands for a database cluster in a message. A command ends before the first word that is no name, flag or ID."""
    def is_argument(word: str) -> bool:
        return word in (*names, "on", "off") or word.startswith("--") or bool(re.search(r"\d|^[a-f]{6,}$", word))
    text = " ".join(text.split())
    for verb, rest in re.findall(r"gtmctl ((?:replication|failover|operation) [a-z-]+)(?=((?: [\w-]+)*))", text):
        command = " ".join((verb, *itertools.takewhile(is_argument, rest.split())))
        if verb.startswith("operation"):  # the next message may begin with a member's name
            command = " ".join(word for i, word in enumerate(command.split()) if i < 3 or word not in names)
        if command != verb:
            yield command
            if "without --dry-run" in text:
                yield command.replace(" --dry-run", "")


class Operator:
    def __init__(self, site: Site, accepts_loss: bool = True) -> None:
        self.site, self.accepts_loss = site, accepts_loss
        self.read_at, self.without_voters = 0.0, False
        self.tried: dict[str, float] = {}
        self.refusals: dict[str, tuple[Host | None, str]] = {}  # by command, since the last one that worked
        self.done: set[str] = set()
        self.copied: set[str] = set()  # the members that were seen being rebuilt

    def extension_s(self) -> float:
        return COMMAND_S * (min(len(self.done), 4) + len(self.copied))

    def due(self, action: str, waited_s: float) -> bool:
        patience_s = next(seconds for pattern, seconds in PATIENCE_S.items() if re.search(pattern, action))
        if "--accept-loss" in action and not self.site.layout.voters:
            patience_s = 0  # no asynchronous failover goes without it
        elif re.search("--accept-loss|give up", action) and not self.accepts_loss:
            return False
        if waited_s < patience_s or waited_s < self.tried.get(action, -math.inf) + REPEAT_S:
            return False
        self.tried[action] = waited_s
        return True

    def commands(self, text: str) -> list[str]:
        """The commands in the text, and in the output of those that only read."""
        names, found = [GROUP, *(host.name for host in self.site.group.hosts)], []
        found += DISMISS_IT.findall(text)
        for command in dict.fromkeys(printed_commands(text, names)):
            if not ONLY_READS.search(command):
                found.append(command)
            elif command.startswith(("operation show", "failover run")):  # messages() has what the others print
                ran = self.site.node().ctl(*command.split(), "--timeout", "3s")
                found += [more for more in printed_commands(ran.out + ran.err, names) if not ONLY_READS.search(more)]
                if re.search(r"[Aa]dd\s+--accept-loss", ran.out + ran.err) and "--dry-run" in command:
                    found.append(command.replace("--dry-run", "--accept-loss"))
        return found

    def messages(self) -> Iterator[tuple[Host | None, str]]:
        """What `problems`, `replication show` and `replication preflight` say, each with its member; and why commands were refused."""
        site = self.site
        yield None, ". ".join(f"{problem['detail']}. {problem['hint']}" for problem in site.problems())
        for name, member in (site.show() or {}).get("members", {}).items():
            self.copied.update([name] * bool(member["rebuilding"]))
            if member["agent"] == "heard" and not member["rebuilding"]:
                text = f"{member['trouble']}. {member['advice']}. {(member['delay'] or {}).get('why')}"
                yield site.group[name], text
        for finding in site.preflight().get("findings", ()):
            if finding["member"] and finding["verdict"] != "note":
                yield site.group[finding["member"]], f"{finding['mend']}. {KILL_IT * (KILL_IT in str(finding['found']))}"
        yield from list(self.refusals.values())

    def must_continue(self, text: str) -> bool:
        """gtm offers that whenever commits wait, but it would hide why they do. So it counts only where a copy or a rewind needs it."""
        found = CONTINUE.search(text)
        return bool(found and (found[1] or any("rebuild" in command for command in self.refusals) and self.site.plan.layout == "pair"))

    def act(self, waited_s: float) -> None:
        """Follows at most one piece of advice that works, and then looks again."""
        if waited_s < self.read_at + READ_EVERY_S:
            return
        site, self.read_at = self.site, waited_s
        for host, text in self.messages():
            for command in self.commands(REBUILD_IT.sub(f"gtmctl replication rebuild {GROUP} {host}", text) if host else text):
                if self.due(command, waited_s):
                    no_wait = ["--no-wait"] * bool(re.match("failover|operation|replication rebuild", command))
                    ran = site.ctl(*command.split(), "--yes", *no_wait)
                    self.refusals[command] = (host if "rebuild" in command else None, ran.err)
                    if ran.code == 0:
                        site.notes.add(f"needed {' '.join(word for word in command.split() if not re.search('[0-9]', word))}")
                        self.done.add(command)
                        self.refusals.clear()
                        return
                    self.tried[command] -= REPEAT_S / 2  # the refusal may have been for the moment only
            if not site.lost and not self.without_voters and self.must_continue(text) and self.due("continue", waited_s):
                site.say("applying when_no_voter: continue, as gtm says")
                site.notes.add("needed when_no_voter: continue")
                site.world.apply(site.configuration(without_voters=True))
                self.without_voters = True
            if host and not site.lost and EMPTY_IT.search(text) and self.due("move data away", waited_s):
                site.say(f"emptying {host}, as gtm says: {text}")
                site.notes.add("needed a member's data moved away")
                empty_data(host)
                self.done.add(f"empty {host}")
                self.refusals.clear()
                return
            if host and KILL_IT in text and self.due(f"kill {host}", waited_s):
                site.say(f"killing the server of {host}, as gtm says")
                site.notes.add("needed a stalled standby killed")
                site.crashed = True
                host.kill()
            kills = {found[0]: f"KILL {found[1]}" for found in BLOCKER.finditer(text)}
            for words, script in (PRINTED_SQL | kills).items():
                if host and words in text and self.due(f"{words} on {host}", waited_s):
                    site.say(f"on {host}, as gtm says: {text}")
                    with site.attempt(), site.engine.admin(host, 5) as session:
                        session.run(script)


def why_no_writes(site: Site, shown: dict | None, since: float) -> str:
    site.check_processes()
    if not shown or not shown["writer"]:
        return f"there is no primary ({shown and shown['why']})"
    writer = site.group[shown["writer"]]
    if site.lost and writer is site.lost[1]:
        return f"the lost {writer} is still the primary"
    return "" if site.load.served(writer, since) else f"{writer} acknowledges no write ({shown['why']}; {site.load.last_error})"


def why_not_whole(site: Site, since: float) -> str:
    """gtm must say that the group is whole, and a new row must really reach every standby."""
    shown = site.show()
    if text := why_no_writes(site, shown, max(since, time.monotonic() - 2)):
        return text
    troubles = "".join(f"; {name}: {member['trouble'] or 'rebuilding'}" for name, member in shown["members"].items()
                       if member["trouble"] or member["rebuilding"])
    if troubles or shown["operation"] or shown["health"] != "up" or not shown["settled"] or len(shown["voters"]) < site.layout.voters:
        return f"the group is {shown['health']} ({shown['why']}), with voters {shown['voters']} and operation {shown['operation']}{troubles}"
    writer = site.group[shown["writer"]]
    first = next(ack.n for ack in site.load.acks if ack.sent > since and ack.address == writer.address)
    for host in site.members:
        try:
            if host.name != "late" or site.delay != "1h":
                with site.engine.admin(host, 3) as session:
                    if not session.query(f"SELECT 1 FROM plain WHERE id >= {first} LIMIT 1"):
                        return f"gtm says that all is well, but new rows do not reach {host}"
        except SQL_ERRORS as error:
            return f"{host} cannot be read: {error}"
    site.primary = writer
    return ""


def survive(site: Site) -> None:
    """Writes must resume while the lost place stays away and the administrator's work goes on."""
    site.repair()
    since = time.monotonic()
    with contextlib.suppress(*() if site.must_survive else [judge.Overdue]):
        judge.check_soon("no failover", lambda: why_no_writes(site, site.show(), since), SURVIVE_S if site.must_survive else HOPE_S,
                         Operator(site, accepts_loss=False).act)
        site.say("writes have resumed")
    site.lost = None


def wait_whole(site: Site) -> None:
    since, operator = time.monotonic(), Operator(site)
    judge.check_soon("not healed", lambda: why_not_whole(site, since), WHOLE_S, operator.act, operator.extension_s)
    if operator.without_voters:
        site.world.apply(site.configuration())
    site.primary_pid = site.primary.pid()
    site.struck.clear()
    site.say(f"the group is whole, and {site.primary} is its primary")


def heal(site: Site) -> None:
    """Ends all faults and all work in progress, waits until the group is whole, and checks the rows."""
    if site.lost:
        survive(site)
    site.repair()
    site.work.close()
    try:
        wait_whole(site)
    except judge.Overdue:
        if (shown := site.show()) and shown["writer"]:  # lost rows would be the more important news
            site.primary = site.group[shown["writer"]]
            with site.attempt():
                site.check_rows()
        raise
    with site.load.paused():
        with site.attempt():
            site.engine.finish_prepared(site.primary)
        site.check_rows()
