#!/usr/bin/python3
# SPDX-License-Identifier: Apache-2.0
"""So many visitors from each network, until it is ended. Each makes one request a second, to the address that DNS gave it, and keeps
that for its TTL. Nobody waits for anybody: a request to a dead server is lost, an unanswered question goes to another node.
visitors.py NAME DNS-PORT HTTP-PORT SERVER,… VISITORS NETWORK…"""
import contextlib
import dataclasses
import functools
import itertools
import random
import select
import socket
import sys
import time

import dns.edns
import dns.message

TURNS_PER_S = 25
ASK_AGAIN_S = 0.15
LATE_MOST_S = 0.5  # after a longer pause of this process, what was missed is not made up for


@dataclasses.dataclass
class Visitor:
    question: bytes
    address: str = ""
    second: int = 0  # of its latest request
    good_until: int = 0


@functools.lru_cache(maxsize=256)
def read_answer(without_id: bytes) -> tuple[str, int]:
    """Address and TTL; "" for none."""
    answer = dns.message.from_wire(b"\0\0" + without_id).answer
    return (str(answer[0][0]), answer[0].ttl) if answer else ("", 0)


class Crowd:
    def __init__(self, name: str, dns_port: int, http_port: int, servers: list[str], networks: list[str]) -> None:
        self.servers, self.http_port = [(server, dns_port) for server in servers], http_port
        self.request = f"GET / HTTP/1.1\r\nHost: {name}\r\n\r\n".encode()
        questions = {n: dns.message.make_query(name, "A", use_edns=0, options=[dns.edns.ECSOption(n, 24)]).to_wire() for n in set(networks)}
        self.visitors = [Visitor(number.to_bytes(2, "big") + questions[network][2:]) for number, network in enumerate(networks)]
        self.asker = socket.socket(socket.AF_INET, socket.SOCK_DGRAM | socket.SOCK_NONBLOCK)
        self.asked_at: dict[int, float] = {}  # of those who wait for an answer
        self.connections: dict[str, socket.socket] = {}

    def ask(self, number: int) -> None:
        self.asked_at[number] = time.monotonic()
        with contextlib.suppress(OSError):
            self.asker.sendto(self.visitors[number].question, random.choice(self.servers))

    def visit(self, address: str) -> None:
        """All share one connection to each server."""
        if address not in self.connections:
            self.connections[address] = socket.socket(socket.AF_INET, socket.SOCK_STREAM | socket.SOCK_NONBLOCK)
            self.connections[address].connect_ex((address, self.http_port))
        try:
            self.connections[address].sendall(self.request)
        except OSError:
            self.connections.pop(address).close()

    def take_answers(self, until: float) -> None:
        while select.select([self.asker], [], [], max(0.0, until - time.monotonic()))[0]:
            reply = self.asker.recv(1232)
            number, (address, ttl) = int.from_bytes(reply[:2], "big"), read_answer(reply[2:])
            if address and number in self.asked_at:
                del self.asked_at[number]
                visitor = self.visitors[number]
                visitor.address, visitor.good_until = address, visitor.second + ttl
                self.visit(address)

    def turn(self, second: int, part: int) -> None:
        for connection in self.connections.values():
            with contextlib.suppress(OSError):
                connection.recv(1 << 16)
        for number, at in self.asked_at.items():
            if time.monotonic() - at > ASK_AGAIN_S:
                self.ask(number)
        count = len(self.visitors)
        for number in range(count * part // TURNS_PER_S, count * (part + 1) // TURNS_PER_S):
            visitor = self.visitors[number]
            visitor.second = second
            if second < visitor.good_until:
                self.visit(visitor.address)
            else:
                self.ask(number)

    def run(self) -> None:
        due = time.monotonic()
        for turn in itertools.count():
            self.turn(*divmod(turn, TURNS_PER_S))
            due += 1 / TURNS_PER_S
            if (missed_s := time.monotonic() - LATE_MOST_S - due) > 0:
                print(f"missed {missed_s:.3f}", flush=True)
                due += missed_s
            self.take_answers(due)


def main(name: str, dns_port: str, http_port: str, servers: str, visitors: str, *networks: str) -> None:
    Crowd(name, int(dns_port), int(http_port), servers.split(","), list(networks) * int(visitors)).run()


if __name__ == "__main__":
    main(*sys.argv[1:])
