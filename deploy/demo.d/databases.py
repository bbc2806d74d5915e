# SPDX-License-Identifier: Apache-2.0
"""An act of the demo of a cluster: a database fails over with its region, loses nothing, goes back, and is restored from a backup."""
import json
import signal
import time
from pathlib import Path
from typing import Any, Callable, Protocol

from postgres import RESTORED, WRITER, Servers, Writer
from signed import Signatures

RESOLVER = "127.20.0.53"
ROWS = 50  # of each writer, until a server counts as taking writes
NAMES = """\
      - {name: writer.orders, types: [A], group: orders, role: writer}
      - {name: reader.orders, types: [A], group: orders, role: reader, max_lag: 5s}
groups:
  - name: orders
    driver: postgresql
    mode: synchronous
    failover: {mode: auto, cooldown: 0s}
    members:
"""


class Stage(Protocol):
    """What this act needs of cluster.py."""
    scratch: str
    last_words: str
    dns_port: int
    options: Any
    nodes: list[Any]
    signatures: Signatures

    def title(self, text: str, shown: bool = True) -> None: ...
    def say(self, text: str) -> None: ...
    def narrate(self, text: str) -> None: ...
    def claim(self, text: str, seen: bool, took: str | None = None) -> None: ...
    def check(self, text: str, seen: bool, took: str | None = None) -> None: ...
    def until(self, what: str, condition: Callable[[], object], deadline_s: float) -> float | None: ...
    def start(self, name: str, argv: list[str]) -> None: ...
    def send(self, name: str, signum: int) -> None: ...
    def kill(self, name: str) -> None: ...
    def make_certs(self, *args: str) -> None: ...
    def gtmctl(self, *args: str, check: bool = True) -> str: ...
    def show(self, *args: str, excerpt: str | None = None) -> tuple[int, str]: ...
    def running(self) -> list[Any]: ...
    def poll(self, node: Any, path: str) -> Any: ...
    def wait_for_leader(self) -> Any: ...
    def etcd_of(self, region: str, name: str) -> str: ...
    def etcd_leads_in(self, region: str) -> bool: ...
    def away(self, region: str, act: Callable[[str], None]) -> bool: ...
    def start_region(self, region: str) -> None: ...
    def home(self, step: str) -> None: ...


def member(region: str) -> str:
    return "pg-" + region[:2]


class Databases:
    def __init__(self, stage: Stage, addresses: dict[str, str], port: int) -> None:
        """addresses: of each region's server. port: free there, and on RESOLVER."""
        self.stage, self.regions = stage, list(addresses)
        self.servers = Servers(addresses, port)
        self.writers = [Writer("directly", self.servers, [(n.address, stage.dns_port) for n in stage.nodes]),
                        Writer("through unbound", self.servers, [(RESOLVER, port)])]
        self.results: list[str] = []

    # --- the parts ---

    def configure_agents(self) -> None:
        """The databases' owner may be unable to read the checkout, and must not read the other keys: it gets copies."""
        scratch, servers = Path(self.stage.scratch), self.servers
        servers.write("gtmd", Path(self.stage.options.bin, "gtmd").read_bytes(), 0o700)
        (servers.folder / "certs").mkdir()
        servers.give(servers.folder / "certs")
        files = ["secret.key", "certs/ca.pem"]
        for region, address in servers.addresses.items():
            name = f"db-{region}"
            self.stage.make_certs("node", region, name, address)
            files += [f"certs/{name}.pem", f"certs/{name}.key"]
            servers.write(f"{name}.yaml", f"""\
node: {{name: {name}, region: {region}}}
roles: [agent]
data_dir: {servers.folder}/{region}/agent
etcd: {self.stage.etcd_of(region, name)}
secret_key: {{file: secret.key}}
agent: {{members: [{{group: orders, member: {member(region)}, data: {servers.data(region)}}}]}}
""".encode())
        for file in files:
            servers.write(file, (scratch / file).read_bytes())

    def start_agent(self, region: str) -> None:
        folder = self.servers.folder
        self.stage.start(f"db-{region}", [*self.servers.as_owner, f"{folder}/gtmd", "--config", f"{folder}/db-{region}.yaml"])

    def how_to_stop(self) -> str:
        """Servers outlive their agents, and have other pids after every failover."""
        return f"kill -QUIT $(head -qn1 {self.servers.folder}/*/data/postmaster.pid); rm -rf {self.servers.folder}"

    def stop_writers(self) -> None:
        for writer in self.writers:
            writer.over.set()

    def clean(self) -> None:
        """After the agents have ended."""
        self.stop_writers()
        self.servers.clean()

    # --- asking ---

    def wait(self, what: str, condition: Callable[[], object], deadline_s: float = 30) -> bool:
        """Asks less often than the other acts do: the writers are being timed."""
        def look() -> object:
            time.sleep(0.05)
            return condition()
        if self.stage.until(what, look, deadline_s) is not None:
            return True
        self.stage.show("replication", "show", "orders")
        return False

    def item(self, noun: str) -> dict[str, Any]:
        return dict(json.loads(self.stage.gtmctl(noun, "show", "orders", "-o", "json", check=False) or "{}").get("item", {}))

    def whole(self, primary: str) -> bool:
        """By gtm's word, and by PostgreSQL's own."""
        group = self.stage.poll(self.stage.running()[0], "groups/orders") or {}
        return bool(group.get("writer") == member(primary) and group["health"] == "up" and group["settled"] and self.servers.sql(
            primary, "SELECT state, sync_state FROM pg_stat_replication WHERE replay_lsn IS NOT NULL"
        ) == [("streaming", "quorum")] * (len(self.regions) - 1))

    def gtm_leads_in(self, region: str) -> bool:
        """If not, the leader is asked to resign. On a busy machine, it can have changed while the databases were set up."""
        if self.stage.wait_for_leader().region == region:
            return True
        self.stage.gtmctl("leader", "resign", "--yes", check=False)
        return False

    def written_to(self) -> str:
        """The region that has acknowledged the latest rows of both writers, or ""."""
        latest = [ack.address for writer in self.writers for ack in writer.acks[-ROWS:]]
        return next((r for r, address in self.servers.addresses.items() if latest == [address] * ROWS * len(self.writers)), "")

    def acknowledged(self) -> set[tuple[str, int]]:
        return {(writer.name, ack.number) for writer in self.writers for ack in writer.acks[:]}

    def missing(self, rows: set[tuple[str, int]], region: str) -> int:
        return len(rows.difference(self.servers.sql(region, "SELECT writer, n FROM orders")))

    def account(self, kind: str, region: str, since_s: float) -> None:
        """What a move to that region has cost."""
        outages = ", ".join(f"{writer.outage_s(since_s):.2f} s {writer.name}" for writer in self.writers)
        pauses = " and ".join(f"{writer.outage_s(since_s):.1f} s" for writer in self.writers)
        done = self.wait("the operation ends", lambda: self.item("operation").get("state") == "DONE")
        operation = self.item("operation")
        self.stage.claim(f"after the {kind}, the primary is in {region}; the clients' writes paused for {pauses}",
                         done and (operation["kind"], operation["to"]) == (kind, member(region)))
        rows = self.acknowledged()
        lost = self.missing(rows, region)
        count = f"{lost} of {len(rows)} acknowledged rows lost"
        self.stage.claim(f"{count}, compared one by one", lost == 0)
        self.results += [f"{kind} {operation['from']} → {operation['to']}: no writes for {outages}; {count}",
                         "  " + ", ".join(f"{step['name']} {step['seconds'] * 1000:.0f} ms" for step in operation["steps"])]

    # --- the story ---

    def found(self, primary: str) -> None:
        stage, servers = self.stage, self.servers
        stage.title("PostgreSQL starts in every region, and gtm takes over its failover")
        stage.say(f"servers on port {servers.port}, their files in {servers.folder}")
        for region in sorted(self.regions, key=lambda r: r != primary):
            servers.create(region, primary)
        servers.sql(primary, "CREATE TABLE orders (writer text, n bigint, PRIMARY KEY (writer, n))")
        self.configure_agents()
        for region in self.regions:
            self.start_agent(region)
        stage.signatures.start_unbound("unbound", RESOLVER, servers.port)
        stage.last_words = f"db-{primary}"
        members = "".join(f"      - {{name: {member(r)}, region: {r}, addresses: [{address}], dsn: \"port={servers.port}\"}}\n"
                          for r, address in servers.addresses.items())
        intent = Path(stage.scratch, "cluster.yaml")
        intent.write_text(intent.read_text().replace("\nrules:", f"\n{NAMES}{members}rules:"))
        code, _ = stage.show("apply", "-f", str(intent), "--now", "--yes", "--reason", "a database")
        stage.claim(f"the primary is in {primary}, and each commit waits for a standby in another region",
                    code == 0 and self.wait("the database cluster is initialised", lambda: self.whole(primary)))
        stage.show("replication", "show", "orders")
        for writer in self.writers:
            writer.start()
        stage.claim("two clients write to its DNS name: one asks gtm directly, and one asks through a resolver",
                    self.wait("rows are written", lambda: self.written_to() == primary))
        stage.check(f"unbound validates the signature of {WRITER}",
                    stage.signatures.validated(WRITER, resolver=(RESOLVER, servers.port)) == servers.addresses[primary])

    def region_dies(self, region: str) -> str:
        """Returns the new primary's."""
        stage = self.stage
        stage.title(f"All of {region} is killed, with the primary and the leaders of both gtm and etcd")
        etcd_leader = self.wait("etcd's leader moves there", lambda: stage.etcd_leads_in(region))
        self.wait("gtm's leader moves there", lambda: self.gtm_leads_in(region))
        names: list[str] = []
        gtm_leader = stage.away(region, names.append)
        names.append(f"db-{region}")
        since_s = time.monotonic()
        for name in names:  # so that none of them sees another one go
            stage.send(name, signal.SIGSTOP)
        self.servers.kill(region)
        for name in names:
            stage.kill(name)
        stage.check("both leaders were in it, and the primary is dead", etcd_leader and gtm_leader and not self.servers.sql(region, "SELECT 1"))
        stage.check("both clients write again in another region, without an operator",
                    self.wait("a failover", lambda: self.written_to() not in ("", region)))
        successor = self.written_to()
        self.account("failover", successor, since_s)
        stage.show("operation", "show", "orders")
        return successor

    def region_returns(self, region: str, primary: str) -> None:
        self.stage.title(f"{region} restarts, and its database is left to its agent", shown=False)
        since_s = time.monotonic()
        self.stage.start_region(region)
        self.start_agent(region)
        back = self.wait("it rejoins", lambda: self.whole(primary), 60)
        self.stage.claim(f"{region} restarts, and the old primary rejoins as a synchronous standby", back, f"{time.monotonic() - since_s:.1f} s")
        self.stage.show("replication", "show", "orders")
        self.stage.home(f"{region} and its database are back")

    def switch_back(self, region: str) -> None:
        self.stage.title(f"An operator moves the primary back to {region}, while both clients write")
        since_s = time.monotonic()
        words = "switchover", "run", "orders", "--to", member(region), "--yes"
        self.stage.say(f"$ gtmctl {' '.join(words)}")
        for line in self.stage.gtmctl(*words).splitlines():
            self.stage.say("  " + line)
        self.stage.check("both clients follow", self.wait("a switchover", lambda: self.written_to() == region))
        self.stop_writers()
        self.account("switchover", region, since_s)
        rows = self.acknowledged()
        self.stage.check("the database cluster is healthy, and every member holds every acknowledged row", self.wait(
            "all follow", lambda: self.whole(region) and not any(self.missing(rows, r) for r in self.regions)))

    def restore(self, primary: str) -> None:
        servers = self.servers
        self.stage.title("A base backup from before the failover is restored to the end of the archive, with no step for gtm", shown=False)
        # At the border of a segment, PostgreSQL 17 names the next file, which would not be archived.
        (last,), = servers.sql(primary, "SELECT pg_walfile_name(pg_switch_wal() - 1)")
        files = [last, *(f"{timeline:08X}.history" for timeline in range(2, int(last[:8], 16) + 1))]
        archived = self.wait("the archive is complete", lambda: all((servers.archive / file).exists() for file in files) and
                             servers.sql(primary, "SELECT count(*) FROM gtm.archive_hole") == [(0,)])
        servers.restore()
        opened = self.wait("its recovery ends", lambda: servers.sql(RESTORED, "SELECT pg_is_in_recovery()") == [(False,)])
        rows = self.acknowledged()
        lost = self.missing(rows, RESTORED)
        self.stage.claim(f"a backup from before the failover and the WAL archive restore {len(rows) - lost} of {len(rows)} rows",
                         archived and opened and lost == 0)
        self.stage.check("it takes writes, and waits for no standby",
                         opened and servers.sql(RESTORED, "SHOW synchronous_standby_names") == [("",)] and
                         servers.sql(RESTORED, "INSERT INTO orders VALUES ('restored', 1) RETURNING n") == [(1,)])
        servers.kill(RESTORED)

    def run(self) -> None:
        home = self.stage.wait_for_leader().region
        self.found(home)
        self.servers.back_up(home)
        self.region_returns(home, self.region_dies(home))
        self.switch_back(home)
        self.restore(home)

    def sum_up(self) -> None:
        self.stage.title("What the database's clients saw, and how long each step took", shown=False)
        for line in self.results:
            self.stage.say(line)
