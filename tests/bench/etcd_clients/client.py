# SPDX-License-Identifier: Apache-2.0
"""etcd3 and etcd3gw in tests/bench/run etcdc; suite/etcd_clients.py says what each client does. Both take one endpoint.

    client.py etcd3|etcd3gw measure URL
"""
import concurrent.futures
import importlib
import sys
import time
import urllib.parse

AT_ONCE = 32
VALUE = "x" * 100


def main():
    url = urllib.parse.urlsplit(sys.argv[3])
    options = {"api_path": "/v3/"} if sys.argv[1] == "etcd3gw" else {}
    etcd = importlib.import_module(sys.argv[1]).Etcd3Client(host=url.hostname, port=url.port, **options)
    events, cancel = etcd.watch("watched")
    calls = {"get": lambda: etcd.get("plain"), "put": lambda: etcd.put("plain", VALUE),
             "watch": lambda: (etcd.put("watched", VALUE), next(events))}
    for line in sys.stdin:
        what, count = line.split()
        times = []
        if what == "many":
            with concurrent.futures.ThreadPoolExecutor(AT_ONCE) as pool:
                list(pool.map(lambda _: calls["get"](), range(int(count))))
        else:
            for _ in range(int(count)):
                began = time.monotonic_ns()
                calls[what]()
                times.append(time.monotonic_ns() - began)
        print(*times, flush=True)
    cancel()


main()
