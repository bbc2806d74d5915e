#!/usr/bin/python3
# SPDX-License-Identifier: Apache-2.0
"""Asks nodes for /livez every 10 ms, which their control loop answers: the longest wait is its longest pause. A program of
its own, so that what else the benchmark computes does not count.

    pulse.py PORT ADDRESS...

Each line on standard input is answered by the longest wait since the line before, in seconds. It ends with its input.
"""
import socket
import sys
import threading
import time


def feel(address, port, waits):
    while True:
        try:
            with socket.create_connection((address, port), timeout=60) as sock:
                while True:
                    began = time.monotonic()
                    sock.sendall(b"GET /livez HTTP/1.1\r\nHost: gtm\r\n\r\n")
                    if not sock.recv(4096):
                        break
                    waits.append(time.monotonic() - began)
                    time.sleep(0.01)
        except OSError:
            time.sleep(0.1)  # a node that was killed


def main():
    waits = []
    for address in sys.argv[2:]:
        threading.Thread(target=feel, args=(address, int(sys.argv[1]), waits), daemon=True).start()
    for _ in sys.stdin:
        count = len(waits)
        print(max(waits[:count], default=float("inf")), flush=True)
        del waits[:count]


if __name__ == "__main__":
    main()
