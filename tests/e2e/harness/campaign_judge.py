# SPDX-License-Identifier: Apache-2.0
"""The campaign's checks. They look only at outcomes, and know nothing of the acts that led to them."""
import os
import re
import time
import types
from collections.abc import Callable, Collection, Iterable

from deadline import Deadline
from group_writer import Ack, check_epochs

# A row that was written in one of these ways may be lost if the plan has these words. Other words excuse only the tables that they name.
KILLED, UNWAITED, UNLOGGED = "killed while they waited", "synchronous_commit", "binary log"


class Violation(AssertionError):
    """The text begins with the name of the check and a colon."""


class Overdue(Violation, Deadline):
    """A violation that a very busy machine can also cause."""


def names(text: str, table: str) -> bool:
    return bool(re.search(rf"\b{table}\b", text))


def accepts_loss(operation: dict) -> bool:
    return bool(operation.get("accept_loss")) or "a loss was accepted" in (operation.get("with") or "")  # before and after the promotion


def announces_loss(operation: dict, table: str, risk: str | None) -> bool:
    """Whether the plan with which this operation began said that such a row might be lost."""
    text = operation.get("loses") or ""
    return accepts_loss(operation) or names(text, table) or bool(risk and risk in text)


def check_rows(missing: dict[str, set[int]], operations: list[dict], risks: dict[int, str], exempt: Collection[str] = ()) -> None:
    """Every acknowledged row is there, unless one of the operations since the last check named that loss."""
    unnamed = {table: [n for n in ids if not any(announces_loss(operation, table, risks.get(n)) for operation in operations)]
               for table, ids in missing.items() if table not in exempt}
    lost = [f"{len(ids)} of {table} (ids {min(ids)} to {max(ids)})" for table, ids in unnamed.items() if ids]
    if lost:
        said = "; ".join(f"{o['kind']} with loss: {o.get('loses') or 'none'}" for o in operations) or "no move"
        raise Violation(f"lost rows: {', '.join(lost)}, after {said}")


def check_one_writer(acks: Iterable[Ack]) -> None:
    try:
        check_epochs(types.SimpleNamespace(acks=[ack for ack in acks if ack.timeline]))
    except AssertionError as error:
        raise Violation(f"two writers: {error}") from None


def check_primary(name: str, pid: int, pid_now: int | None) -> None:
    """For a primary that no fault has touched, and that nobody has asked to move."""
    if pid_now != pid:
        raise Violation(f"healthy primary killed: the server of {name} was process {pid}, and is now {pid_now or 'stopped'}")


def differences(checksums: dict[str, dict[str, object]], exempt: Collection[str] = ()) -> str:
    """Describes the tables whose checksums are not the same on all members."""
    tables = sorted({table for sums in checksums.values() for table in sums if table not in exempt})
    found = {table: {member: sums.get(table) for member, sums in checksums.items()} for table in tables}
    return "; ".join(f"{table} is {sums}" for table, sums in found.items() if len(set(sums.values())) > 1)


def slowness() -> float:
    """On an overloaded machine, deadlines are up to three times as long."""
    return min(max(os.getloadavg()[0] / os.cpu_count() / 6, 1), 3)


def check_soon(check: str, complaint: Callable[[], str], deadline_s: float, meanwhile: Callable[[float], None] = lambda waited_s: None,
               extension_s: Callable[[], float] = lambda: 0) -> None:
    """The complaint must end before the deadline."""
    waited_s, last, said = 0.0, time.monotonic(), ""
    while text := complaint():
        waited_s += (time.monotonic() - last) / slowness()
        last = time.monotonic()
        if waited_s > 10 and said != (said := re.sub(r"[\d.]+", "", text)):
            print(f"{time.strftime('%T')}          waiting: {' '.join(text.split())}", flush=True)
        if waited_s >= deadline_s + extension_s():
            raise Overdue(f"{check}: after {deadline_s + extension_s():g} s, {text}")
        meanwhile(waited_s)
        time.sleep(min(0.2 + waited_s / 20, 2))


def check_listed(suspects: list[dict], xid: int, name: str) -> None:
    """`undo list` has the mistake, and names what it has damaged or says that only a look can."""
    listed = [suspect for suspect in suspects if suspect["xid"] == xid]
    if not names(str(listed), name) and not any(suspect.get("unnamed") for suspect in listed):
        raise Violation(f"undo list: transaction {xid} has damaged {name}, but the list has {listed or 'nothing about it'}")


def check_restored(wanted: set[tuple], found: set[tuple]) -> None:
    if wanted - found:
        raise Violation(f"undo lacks rows: {len(wanted - found)} of {len(wanted)} have not come back")


def check_untouched(before: dict[str, object], after: dict[str, object], damaged: str) -> None:
    """Copying rows back may add tables, and may change only the damaged one."""
    if text := differences({"before": before, "after": after}, {damaged, *(after.keys() - before.keys())}):
        raise Violation(f"undo changed other tables: {text}")
