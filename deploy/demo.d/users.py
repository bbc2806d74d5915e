#!/usr/bin/python3
# SPDX-License-Identifier: Apache-2.0
"""A few users, so that the page has some to show: asks the demo's nodes in turn, from each network in turn, until it is ended.
users.py NAME PORT SERVER,… NETWORK…"""
import contextlib
import itertools
import socket
import sys
import time

import dns.edns
import dns.message

QUESTIONS_PER_S = 40


def main(name: str, port: str, servers: str, *networks: str) -> None:
    questions = [dns.message.make_query(name, "A", use_edns=0, options=[dns.edns.ECSOption(network, 24)]).to_wire()
                 for network in networks]
    with socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as asker:
        asker.setblocking(False)
        for server, question in itertools.cycle(itertools.product(servers.split(","), questions)):
            with contextlib.suppress(OSError):  # a node may be lost, and nobody waits for it
                asker.sendto(question, (server, int(port)))
                asker.recv(512)
            time.sleep(1 / QUESTIONS_PER_S)


if __name__ == "__main__":
    main(*sys.argv[1:])
