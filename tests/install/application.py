# SPDX-License-Identifier: Apache-2.0
"""A database on three hosts of regions.py, and a client in the fourth region that resolves the writer's name and inserts rows."""
import contextlib
import itertools
import threading
import time

import psycopg2
import psycopg2.errors

from netns_harness import in_netns
from queries import ask, client
from regions import FIRST, LATER, OTHERS, WRITER, edit, problems, sql, typed, until

REGIONS = [FIRST, *OTHERS]


class Application(threading.Thread):
    def __init__(self, bed):
        super().__init__(daemon=True)
        self.bed, self.done = bed, threading.Event()
        self.servers = [bed.address(region) for region in REGIONS]  # as the parent zone names them
        self.acknowledged, self.lookups = {}, []  # the time of each row; each address, or None if no node gave one
        self.commits = []  # the times of also_write_to

    def resolve(self):
        """Like a resolver, it tries one name server after the other."""
        for server in self.servers:
            with client(self.bed.systems[LATER], server) as sock:
                sock.settimeout(2)
                if (answer := ask(sock, WRITER)).startswith("10.77."):
                    return answer
        return None

    def write(self):
        connection = None
        for row in itertools.takewhile(lambda _: not self.done.wait(0.1), itertools.count()):
            self.lookups.append(self.resolve())
            try:
                connection = connection or psycopg2.connect(host=self.lookups[-1] or "/nowhere", user="app", dbname="shop", connect_timeout=5,
                                                            keepalives_idle=5, keepalives_interval=1, tcp_user_timeout=15000)
                connection.autocommit = True
                connection.cursor().execute("INSERT INTO items VALUES (%s)", [str(row)])
                self.acknowledged[str(row)] = time.monotonic()
            except psycopg2.Error:
                connection = None

    def run(self):
        self.bed.systems[LATER].on_its_network(self.write)

    def also_write_to(self, address, place=LATER):
        """This client's session waits on a standby, so it sees when the database itself takes writes again."""
        def write():
            while not self.done.wait(0.2):
                with contextlib.suppress(psycopg2.Error), contextlib.closing(psycopg2.connect(host=address, user="app", dbname="shop")) as session:
                    session.autocommit = True
                    while not self.done.wait(0.03):
                        with contextlib.suppress(psycopg2.errors.ReadOnlySqlTransaction):
                            session.cursor().execute("INSERT INTO items VALUES (gen_random_uuid())")
                            self.commits.append(time.monotonic())
        threading.Thread(target=in_netns, args=(self.bed.wan.names[place], write), daemon=True).start()

    def report(self, what, since=0):
        """Prints the longest time between two commits of all clients, and that of the one that follows the name. Returns the second."""
        by_name = list(self.acknowledged.values())
        stopped_s, waited_s = (max(b - a for a, b in itertools.pairwise(sorted(times)) if b >= since) for times in (by_name + self.commits, by_name))
        print(f"\n{what}: writes stopped for {stopped_s:.2f} s, and a remote client that reconnects waited {waited_s:.2f} s", flush=True)
        return waited_s

    def goes_on(self):
        rows = len(self.acknowledged)
        until(lambda: len(self.acknowledged) > rows, "the application writes")

    def close(self):
        self.done.set()
        self.join(30)


def set_up(bed):
    """Follows three-regions.md up to the adoption, with a database whose order of text depends on glibc."""
    for region in REGIONS:
        bed.systems[region].sh("apt-get install locales; echo en_US.UTF-8 UTF-8 >>/etc/locale.gen; locale-gen")
    for line in itertools.takewhile(lambda line: not line.startswith("dig "), typed("start/three-regions.md")):
        if line.startswith("$EDITOR"):
            edit(bed)
        else:
            bed.must(line)
    for region in REGIONS:
        bed.systems[region].sh(f"echo host shop app {bed.address(LATER)}/32 trust | tee -a /etc/postgresql/*/main/pg_hba.conf")
        sql(bed, region, "SELECT pg_reload_conf()")
    bed.systems[FIRST].sh("cd /; runuser -u postgres -- psql -v ON_ERROR_STOP=1 -c 'CREATE USER app' "
                          "-c \"CREATE DATABASE shop TEMPLATE template0 ENCODING utf8 LOCALE 'en_US.UTF-8'\" -c '\\c shop' "
                          "-c 'CREATE TABLE items (name text PRIMARY KEY); GRANT ALL ON items TO app'")


def has_none_of(bed, *names):
    listed = problems(bed)
    return listed is not None and not any(problem["name"] in names for problem in listed)
