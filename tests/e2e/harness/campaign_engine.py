# SPDX-License-Identifier: Apache-2.0
"""What the campaign needs from a database engine. campaign_postgresql.py and campaign_mysql.py provide it.

A script is SQL statements, separated by "; ". "EACH query" runs every value that the query returns as a statement, like psql's
\\gexec. In a script, {table} is one of the application's tables, and {n} is a number that is used only once.
"""
import abc
import contextlib
import pathlib
import struct
from typing import Any, NamedTuple

import psycopg2
import pymysql

from campaign_plan import Plan
from cluster_harness import Cluster
from group_harness import Group, Host

SQL_ERRORS = (psycopg2.Error, pymysql.Error, OSError, struct.error)
COLUMNS = "id BIGINT PRIMARY KEY, note TEXT"
INSERT = "INSERT INTO {table} (id, note) VALUES ({n}, 'row {n}')"
FIRST_ROWS = 1200  # each table begins with the ids from -1 down to this


class Table(NamedTuple):
    """A table of the application, with the columns id and note, and the transaction by which a client adds the row {n}."""
    create: str = f"CREATE TABLE {{table}} ({COLUMNS})"
    write: str = INSERT
    note_bytes: int = 32
    crash_safe: bool = True
    after_adoption: bool = False  # gtm would refuse to adopt a database that has it


class Statement(NamedTuple):
    """What an administrator types. With `end`, the session stays open until the group is healed, and `end` is run then."""
    script: str
    on: tuple[str, ...] = ("primary",)
    end: str | None = None


STANDBYS = ("standby1", "standby2", "standbys")
ANYWHERE = ("primary", "all", *STANDBYS)
COMMON_TABLES = {
    "plain": Table(),
    "children": Table("CREATE TABLE parents (id BIGINT PRIMARY KEY); "
                      f"CREATE TABLE children ({COLUMNS}, parent BIGINT, FOREIGN KEY (parent) REFERENCES parents (id) ON DELETE CASCADE)",
                      "BEGIN; INSERT INTO parents VALUES ({n}); INSERT INTO children (id, note, parent) VALUES ({n}, 'child', {n}); COMMIT"),
    "savepoints": Table(write=f"BEGIN; SAVEPOINT a; {INSERT}; SAVEPOINT b; DELETE FROM savepoints WHERE id = {{n}}; ROLLBACK TO b; COMMIT"),
    "imported": Table(),  # a loader creates it, unless the plan has it from the start
    "keyless": Table("CREATE TABLE keyless (id BIGINT, note TEXT)"),
}


class Session(contextlib.AbstractContextManager):
    """A connection on which no statement waits longer than its time-out. Errors are among SQL_ERRORS."""
    connection: Any
    cancel_risk: str | None = None  # campaign_judge's words for a commit that was acknowledged after a cancel, if that may be lost

    @abc.abstractmethod
    def query(self, statement: str) -> list[tuple]:
        ...

    @abc.abstractmethod
    def cancel(self) -> None:
        """Does what a driver does at its query time-out, from another thread."""

    def run(self, script: str) -> None:
        for statement in filter(None, script.split("; ")):
            for text, in self.query(statement.removeprefix("EACH ")) if statement.startswith("EACH ") else [(statement,)]:
                self.query(text)

    def __exit__(self, *exc: object) -> None:
        with contextlib.suppress(*SQL_ERRORS):
            self.connection.close()


class Engine(abc.ABC):
    layouts: tuple[str, ...]
    options: tuple[str, ...]
    settings: list[str]               # lines of the configuration file that belong together, separated by "; "
    tables: dict[str, Table]
    statements: dict[str, Statement]
    dumps: dict[str, str]             # shell commands that write a dump; {login} stands for login()
    load: str                         # the shell command that reads one
    fill: str                         # the script that gives {table} its first rows, with notes of {repeats} times 32 bytes
    bulk: tuple[str, str]             # the scripts that create the table staging{n}, and that load one batch into it
    loader: tuple[str, str]           # what a loader sets to be fast, and campaign_judge's words for its rows
    role: str                         # the query for whether a server takes writes, its timeline or else NULL, and whether commits wait

    @abc.abstractmethod
    def switches(self) -> list[str]:
        """Every switch in the server's own list of settings that an owner might use, set to the opposite of its default."""

    @abc.abstractmethod
    def group(self, world: Cluster, plan: Plan, places: list[tuple[str, str]], keys: pathlib.Path) -> Group:
        """Servers that replicate once the group is entered, with an empty database `app`. `keys` has ca.pem, db.pem and db.key."""

    @abc.abstractmethod
    def admin(self, host: Host, timeout_s: float = 15) -> Session:
        """A superuser's session in the database `app`."""

    @abc.abstractmethod
    def client(self, host: Host, timeout_s: float) -> Session:
        """The application's session, over the network."""

    @abc.abstractmethod
    def login(self, host: Host) -> str:
        """The options with which a client program logs in as the administrator."""

    @abc.abstractmethod
    def checksums(self, host: Host) -> dict[str, object]:
        """A checksum for each table of the database `app` that a standby can read."""

    @abc.abstractmethod
    def finish_prepared(self, host: Host) -> None:
        """Commits what the application's clients have left prepared, as their transaction manager would."""

    @abc.abstractmethod
    def start_clone(self, clone: Host, source: Host) -> None:
        """Starts a copy of the source's data folder as one more replica, with no more changes than it needs."""
