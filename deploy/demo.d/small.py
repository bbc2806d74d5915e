# SPDX-License-Identifier: Apache-2.0
"""The last act of the demo of a cluster: a configuration that kills whoever loads it, and life without etcd's majority."""
import contextlib
import json
import os
import shutil
import socket
import subprocess
import threading
import time
from pathlib import Path
from typing import Any, Protocol

import dns.edns
import dns.exception
import dns.message

import drill
from visitors import read_answer

NAME, DRAINED, COUNTRY = "www.example.com", "eu-west", "IE"
EVERY_S = 0.02
DOOR_S, RECOVERY_S = 10, 300  # what gtm promises


class Stage(drill.Stage, Protocol):
    addresses: dict[str, str]
    processes: dict[str, subprocess.Popen[bytes]]

    def ask(self, client: str, name: str = NAME, server: str | None = None) -> tuple[str | None, int | None]: ...
    def item(self, node: Any, *args: str) -> Any: ...


def poison_library(programs: str) -> Path:
    """The bug that a comment in a YAML file sets off. It is put under the demo's nodes; gtmd has no such switch."""
    return Path(programs).resolve().parent / "tests" / "libpoison.so"


class Askers:
    """Each asks one node, again and again, and never a second time: a query without an answer is lost."""

    def __init__(self, servers: list[tuple[str, int]], network: str) -> None:
        self.network = network
        self.answered: list[str] = []  # the addresses that were given
        self.lost: list[str] = []
        self.over = threading.Event()
        self.threads = [threading.Thread(target=self.ask, args=server, daemon=True) for server in servers]

    def __enter__(self) -> "Askers":
        for thread in self.threads:
            thread.start()
        return self

    def __exit__(self, *_: object) -> None:
        self.over.set()
        for thread in self.threads:
            thread.join()

    def ask(self, address: str, port: int) -> None:
        query = dns.message.make_query(NAME, "A", use_edns=0, options=[dns.edns.ECSOption(self.network, 24)]).to_wire()
        while not self.over.wait(EVERY_S):
            answer = ""
            with contextlib.suppress(OSError, dns.exception.DNSException), socket.socket(type=socket.SOCK_DGRAM) as asker:
                asker.settimeout(5)
                asker.connect((address, port))
                asker.send(query)
                if (reply := asker.recv(1232))[:2] == query[:2]:
                    answer, _ = read_answer(reply[2:])
            if answer:
                self.answered.append(answer)
            else:
                self.lost.append(address)

    def claim(self, stage: Stage) -> None:
        stage.check(f"meanwhile {len(self.answered)} queries were answered, and {len(self.lost)} lost",
                    bool(self.answered) and not self.lost)


class FailSmall:
    def __init__(self, stage: Stage) -> None:
        self.stage = stage

    def askers(self) -> Askers:
        return Askers([(node.address, self.stage.dns_port) for node in self.stage.nodes], self.stage.countries[COUNTRY]["client"])

    def obeys(self, node: Any) -> bool:
        return self.stage.ask(self.stage.countries[COUNTRY]["client"], server=node.address)[0] not in (DRAINED, None)

    def revisions(self) -> set[object]:
        return {self.stage.cluster_of(node).get("intent") for node in self.stage.nodes}

    def apply_with(self, poison: str) -> tuple[int, str]:
        path = Path(self.stage.scratch, "poisoned.yaml")
        text = Path(self.stage.scratch, "cluster.yaml").read_text(encoding="utf-8")
        path.write_text(f"# poison: {poison}\n" + text.replace("ttl: 5s", "ttl: 6s"), encoding="utf-8")
        return self.stage.show("apply", "-f", str(path), "--yes", "--reason", "only a TTL")

    def poisoned(self) -> None:
        stage = self.stage
        stage.last_words = stage.via
        stage.title("A configuration crashes any process that loads it (the demo has planted that bug)")
        if not poison_library(stage.options.bin).exists():
            stage.narrate("This is left out, because the bug is not built: run the demo without --no-build.")
            return
        stage.say("the demo has put such a bug under its nodes; a comment in the file sets it off")
        before = self.revisions()
        with self.askers() as askers:
            code, text = self.apply_with("crash")
            stage.claim("gtm validates it in a child process, which crashes, and refuses the change", code != 0 and "SIGABRT" in text)
            stage.check("all six nodes run, with the revision that they had",
                        all(stage.processes[node.name].poll() is None for node in stage.nodes) and self.revisions() == before)
        askers.claim(stage)

    def destroy_etcd(self, regions: list[str]) -> None:
        for region in regions:
            self.stage.kill(f"etcd-{region}")
            shutil.rmtree(os.path.join(self.stage.scratch, f"etcd-{region}"))

    def drain(self) -> None:
        stage = self.stage
        stage.title(f"{DRAINED} must be emptied now, and there is no etcd", shown=False)
        code, text = stage.show("region", "drain", DRAINED, "--reason", "smoke in the hall", "--yes")
        stage.check("an ordinary drain fails, and suggests --emergency", code != 0 and "--emergency" in text)
        begun = time.monotonic()
        code, _ = stage.show("region", "drain", DRAINED, "--emergency", "--reason", "smoke in the hall", "--yes")
        left = stage.everywhere("drained", self.obeys, DOOR_S, record=False)
        stage.claim(f"without etcd, an emergency drain of {DRAINED} still reaches all six nodes",
                    code == 0 and left is not None, f"{time.monotonic() - begun:.1f} s")
        code, text = stage.show("region", "drain", "us-east", "--emergency", "--reason", "why not", "--yes")
        stage.check("the safety rules also apply in an emergency", code == 5 and "one-at-a-time" in text)

    def recover(self, survivor: str) -> None:
        stage = self.stage
        stage.title("An empty etcd is started, and one command fills it from the nodes' copies", shown=False)
        before, begun = self.revisions(), time.monotonic()
        self.destroy_etcd([survivor])
        for region in stage.members:
            stage.start_etcd(region)
        stage.until("the new etcd has a leader", drill.slowly(lambda: stage.etcd_leads_in(survivor)), 60)
        code, _ = stage.show("store", "recover", "--reason", "two of three disks are gone", "--yes")
        back = stage.everywhere("recovered", drill.slowly(lambda node: stage.cluster_of(node).get("mode") in ("lead", "follow")),
                                RECOVERY_S, record=False) if code == 0 else None
        stage.claim("`gtmctl store recover` fills a new etcd from the nodes' saved copies",
                    back is not None and self.revisions() == before, f"{time.monotonic() - begun:.1f} s")

    def audited(self) -> bool:
        entries = self.stage.item(self.stage.nodes[0], "audit", "list") or ()
        return sum("emergency" in json.dumps(entry) and "smoke in the hall" in json.dumps(entry) for entry in entries) == 1

    def majority_lost(self) -> None:
        stage = self.stage
        survivor, *others = stage.members
        stage.title("Two of etcd's three members are destroyed, with their disks")
        with self.askers() as askers:
            self.destroy_etcd(others)
            alone = stage.everywhere("alone", drill.slowly(lambda node: stage.cluster_of(node).get("mode") == "isolated"), 30, record=False)
            stage.check("every node notices that etcd is unreachable, and answers as before",
                        alone is not None and all(stage.all_go(node) for node in stage.nodes))
            self.drain()
            drained_from = len(askers.answered) + len(stage.nodes)  # each may have had an answer on its way
            self.recover(survivor)
            stage.check("the drain has entered the audit chain, once", stage.until("audited", drill.slowly(self.audited), 30) is not None)
            regions = [stage.addresses[address] for address in askers.answered[drained_from:]]
            stage.check(f"all that time none of {len(regions)} answers led to {DRAINED}", bool(regions) and DRAINED not in regions)
            stage.show("region", "undrain", DRAINED)
            stage.home("the emergency drain is lifted")
        askers.claim(stage)

    def run(self) -> None:
        self.poisoned()
        self.majority_lost()
