# SPDX-License-Identifier: Apache-2.0
"""A small signed internet in a network namespace that has only `lo`: a root, and com, net and arpa below it, served by NSD.

Its addresses look public, because judges refuse others; no packet leaves the namespace. The thread that enters it stays inside
with all that it starts, until it leaves. Needs root; where namespaces are not permitted the test is skipped, and says so.
One clock, which tests move forward, holds for the validators and for every gtmd that was attached.
"""
import contextlib
import ctypes
import ipaddress
import os
import pathlib
import shutil
import signal
import socket
import struct
import subprocess
import tempfile
import time

import dns.exception
import dns.flags
import dns.message
import dns.query
import pytest

from harness import BUILD, DEADLINE_S, wait_for
from netns_harness import CLONE_NEWNET, LIBC

DAY_S = 86400
PATH = "/usr/sbin:/usr/bin:/sbin:/bin"
ROOT_AT, TLD_AT, CHILD_AT = "11.0.0.1", "11.0.0.2", "11.0.0.3"
RESOLVERS_AT = [f"11.0.1.{i}" for i in range(1, 5)]
PLACES = 6  # for name servers of the zone under test
PARENT_TTL_S = 60
ENDPOINTS6 = [f"2001:db8::{11 + i}" for i in range(3)]


def place(n):
    """The IPv4 and IPv6 address of the n-th name server (from 1), each in a network and an AS of its own."""
    return [f"12.0.{n}.53", f"2a10:{n}::53"]


def tool(*args, cwd=None, stdin=None, check=True, env=None):
    """Runs a program to its end; both of its outputs are in stdout."""
    done = subprocess.run([str(a) for a in args], cwd=cwd, input=stdin or "", stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True,
                          timeout=300, check=False, env={"PATH": PATH, "LC_ALL": "C", "HOME": str(cwd or "/nonexistent"), **(env or {})})
    assert not check or done.returncode == 0, f"{args}:\n{done.stdout}"
    return done


def ask(where, name, rtype="A", tcp=False, timeout=5.0, port=53, do=True, options=None, flags=dns.flags.RD):
    """The reply, over TCP if it was cut."""
    query = dns.message.make_query(name, rtype, use_edns=0, want_dnssec=do, payload=1232, options=options, flags=flags)
    if tcp:
        return dns.query.tcp(query, where, timeout=timeout, port=port)
    return dns.query.udp_with_fallback(query, where, timeout=timeout, port=port)[0]


def try_ask(*args, **kw):
    """None for silence."""
    with contextlib.suppress(OSError, EOFError, dns.exception.Timeout):
        return ask(*args, **{"timeout": 0.5, **kw})
    return None


class Server:
    """A program in the foreground, with a folder of its own. It is ended with all that it has started."""

    def __init__(self, folder):
        self.dir = folder
        self.dir.mkdir(parents=True, exist_ok=True)
        self.process = None

    def spawn(self, *command, env=None):
        with open(self.dir / "log", "ab") as log:
            self.process = subprocess.Popen([str(c) for c in command], stdin=subprocess.DEVNULL, stdout=log, stderr=log, cwd=self.dir,
                                            env={"PATH": PATH, **(env or {})}, start_new_session=True)

    def log_text(self):
        return (self.dir / "log").read_text(errors="replace")

    def wait(self, condition, what):
        def alive_and():
            assert self.process.poll() is None, f"{what}: it has ended:\n{self.log_text()[-4000:]}"
            return condition()
        return wait_for(alive_and, what)

    def stop(self):
        if self.process is not None:
            with contextlib.suppress(ProcessLookupError):
                os.killpg(self.process.pid, signal.SIGKILL)
            self.process.wait(DEADLINE_S)
            self.process = None


class Authority(Server):
    """NSD on port 53. zones: {origin: text}."""

    def __init__(self, folder, addresses, zones):
        super().__init__(folder)
        self.addresses, self.zones = addresses, dict(zones)
        for origin, text in zones.items():
            (self.dir / f"{origin}zone").write_text(text)

    def start(self):
        lines = ["server:", *(f"  ip-address: {a}" for a in self.addresses), "  server-count: 1", '  username: ""', '  chroot: ""',
                 f"  zonesdir: {self.dir}", '  database: ""', "  zonelistfile: zone.list", '  pidfile: ""', '  xfrdfile: ""',
                 f"  xfrdir: {self.dir}", "  rrl-ratelimit: 0", "  rrl-whitelist-ratelimit: 0", "  minimal-responses: yes",
                 "  hide-version: yes", "remote-control:", "  control-enable: no"]
        for origin in self.zones:
            lines += ["zone:", f'  name: "{origin}"', f"  zonefile: {origin}zone"]
        (self.dir / "nsd.conf").write_text("\n".join(lines) + "\n")
        self.spawn("nsd", "-d", "-c", self.dir / "nsd.conf")
        self.wait(lambda: all(self.serial(origin) for origin in self.zones), "NSD serves")
        return self

    def serial(self, origin):
        reply = try_ask(self.addresses[0], origin, "SOA", timeout=0.2)
        return reply.answer[0][0].serial if reply and reply.answer else None

    def load(self, origin, text, serial):
        """Another version of a zone, without a gap."""
        (self.dir / f"{origin}zone").write_text(text)
        os.utime(self.dir / f"{origin}zone", (0, time.time() + serial))  # NSD reads what is newer

        def loaded():
            self.process.send_signal(signal.SIGHUP)
            return self.serial(origin) == serial
        wait_for(loaded, f"NSD serves {origin} {serial}", every_s=0.1)


class Key:
    """One of dnssec-keygen. path: its files without .key and .private."""

    def __init__(self, folder, origin, algorithm="ECDSAP256SHA256", ksk=True):
        self.origin = origin
        words = ["-f", "KSK"] * ksk + ["-b", "2048"] * algorithm.startswith("RSA")
        self.path = folder / tool("dnssec-keygen", "-q", "-K", folder, "-a", algorithm, *words, origin).stdout.strip()
        self.dnskey = next(line for line in pathlib.Path(f"{self.path}.key").read_text().splitlines() if not line.startswith(";"))
        self.ds = tool("dnssec-dsfromkey", "-2", f"{self.path}.key").stdout.split(" DS ")[1].strip() if ksk else None

    def sign(self, text, nsec3=False, valid=("now-172800", f"now+{170 * DAY_S}"), more=()):
        """The zone's text, signed by dnssec-signzone, a record a line."""
        with tempfile.TemporaryDirectory(dir=self.path.parent) as folder:
            pathlib.Path(folder, "in").write_text(f"{text}\n{self.dnskey}\n")
            tool("dnssec-signzone", "-q", "-P", "-z", "-n", "1", "-O", "full", "-s", valid[0], "-e", valid[1],
                 *["-3", "-", "-H", "0"] * nsec3, *more, "-o", self.origin, "-f", "out", "in", self.path, cwd=folder)
            return pathlib.Path(folder, "out").read_text()


def head(server, serial=1):
    return f"$TTL {PARENT_TTL_S}\n@ SOA {server} hostmaster.nic.net. {serial} 14400 3600 1209600 {PARENT_TTL_S}\n@ NS {server}\n"


class Internet:
    """Use as a context. Before anything else that the test starts: what was started earlier stays outside."""

    def __init__(self):
        self.dir = self.outside = None
        self.servers = []
        self.ahead_s = 0
        self.serial = 1
        self.delegations = {}
        self.keys = {}
        self.tld = self.child_key = None

    def __enter__(self):
        if os.geteuid() != 0:
            pytest.skip("needs root: network namespaces")
        self.outside = os.open("/proc/thread-self/ns/net", os.O_RDONLY)
        if LIBC.unshare(CLONE_NEWNET):
            os.close(self.outside)
            pytest.skip(f"network namespaces are not permitted here: {os.strerror(ctypes.get_errno())}")
        self.dir = pathlib.Path(tempfile.mkdtemp(prefix="gtm-e2e-net-"))
        try:
            self.make_addresses()
            (self.dir / "clock").write_bytes(bytes(8))
            self.start_parents()
        except BaseException:
            self.__exit__()
            raise
        return self

    def __exit__(self, *_):
        for server in self.servers:
            server.stop()
        shutil.rmtree(self.dir, ignore_errors=True)
        LIBC.setns(self.outside, CLONE_NEWNET)
        os.close(self.outside)

    @staticmethod
    def make_addresses():
        addresses = [ROOT_AT, TLD_AT, CHILD_AT, *RESOLVERS_AT, *ENDPOINTS6, *(a for n in range(1, PLACES + 1) for a in place(n))]
        tool("ip", "-batch", "-", stdin="link set lo up\n" + "".join(f"addr add {a} dev lo{' nodad' * (':' in a)}\n" for a in addresses))

    def start_parents(self):
        self.keys = {origin: Key(self.dir, origin) for origin in (".", "com.", "net.", "arpa.")}
        root = head("root.nic.net.") + f"root.nic.net. A {ROOT_AT}\ntld.nic.net. A {TLD_AT}\n"
        root += "".join(f"{o} NS tld.nic.net.\n{o} DS {key.ds}\n" for o, key in self.keys.items() if o != ".")
        net = head("tld.nic.net.") + f"root.nic A {ROOT_AT}\ntld.nic A {TLD_AT}\nchild.nic A {CHILD_AT}\n*.example A 192.0.2.200\n"
        net += "asnlookup.zonemaster NS child.nic\n"
        arpa, asn = head("tld.nic.net."), head("child.nic.net.")  # asn: where Zonemaster asks whose network an address is in
        for n in range(1, PLACES + 1):
            for at in map(ipaddress.ip_address, place(n)):
                arpa += f"{at.reverse_pointer}. PTR ns{n}.example.com.\n"
                name = at.reverse_pointer.replace("in-addr.arpa", "origin").replace("ip6.arpa", "origin6")
                asn += f'{name} TXT "{64500 + n} | {ipaddress.ip_network((at, 24 if at.version == 4 else 32), False)} | ZZ | test | 2026-01-01"\n'
        self.hints.write_text(f". 3600 NS root.nic.net.\nroot.nic.net. 3600 A {ROOT_AT}\n")
        self.anchor.write_text(self.keys["."].dnskey + "\n")
        self.serve("root", [ROOT_AT], {".": self.keys["."].sign(root)})
        self.tld = self.serve("tld", [TLD_AT], {"com.": self.com(), "net.": self.keys["net."].sign(net), "arpa.": self.keys["arpa."].sign(arpa)})
        self.child_key = Key(self.dir, "signed.example.com.")
        child = head("child.nic.net.") + "www A 192.0.2.100\n"
        self.serve("child", [CHILD_AT], {"signed.example.com.": self.child_key.sign(child), "unsigned.example.com.": child,
                                         "asnlookup.zonemaster.net.": asn})

    @property
    def hints(self):
        return self.dir / "root.hints"

    @property
    def anchor(self):
        return self.dir / "root.key"

    def serve(self, name, addresses, zones):
        """An NSD that ends with the internet, or by its stop()."""
        return self.keep(Authority(self.dir / name, addresses, zones)).start()

    def keep(self, server):
        self.servers.append(server)
        return server

    def com(self):
        text = head("tld.nic.net.", self.serial)
        for zone, (servers, ds) in self.delegations.items():
            for n in servers:
                text += f"{zone} NS ns{n}.{zone}\nns{n}.{zone} A {place(n)[0]}\nns{n}.{zone} AAAA {place(n)[1]}\n"
            text += "".join(f"{zone} DS {one}\n" for one in ds)
        return self.keys["com."].sign(text)

    def delegate(self, zone="example.com.", servers=None, ds=None):
        """What com says of a zone from now on. servers: numbers of places, which are called nsN in the zone; ds: rdata as text.
        What is None stays."""
        old = self.delegations.get(zone, ((1, 2), ()))
        self.delegations[zone] = (old[0] if servers is None else servers, old[1] if ds is None else [str(one) for one in ds])
        self.serial += 1
        self.tld.load("com.", self.com(), self.serial)

    # --- time

    def now(self):
        return time.time() + self.ahead_s

    def pass_time(self, seconds):
        """The time of day jumps; caches lose what has run out."""
        self.ahead_s += seconds
        with open(self.dir / "clock", "r+b") as f:
            f.write(struct.pack("=q", int(self.ahead_s * 1000)))

    def clock_env(self):
        library = BUILD / "tests" / "libclock_step.so"
        assert library.exists(), "clock_step is not built"
        return {"LD_PRELOAD": str(library), "GTM_TEST_CLOCK": str(self.dir / "clock")}

    # --- gtmd

    def attach(self, node, *places, parent_check=None):
        """Before its start: the node also answers at these places, on port 53, and goes by the clock. parent_check: a resolver."""
        node.place = [a for n in places for a in place(n)]
        listen = "".join(f'{{address: "{a}", port: 53}}, ' for a in node.place)
        check = f"parent_check: {parent_check}, " if parent_check else ""
        node.node_text = node.node_text.replace("dns: {listen: [", f"dns: {{{check}listen: [{listen}")
        node.write("node.yaml", node.node_text)
        asan = os.environ.get("ASAN_OPTIONS", "") + ":verify_asan_link_order=0"
        env = {**self.clock_env(), "GTM_TEST_MONOTONIC": self.dir / "clock", "ASAN_OPTIONS": asan}  # keys wait by the monotonic clock
        node.prefix = [*node.prefix, "env", *(f"{k}={v}" for k, v in env.items())]
        return node


def exchange(where, wire, tcp):
    with socket.socket(socket.AF_INET6 if ":" in where else socket.AF_INET, socket.SOCK_STREAM if tcp else socket.SOCK_DGRAM) as s:
        s.settimeout(10)
        s.connect((where, 53))
        s.sendall(struct.pack(">H", len(wire)) * tcp + wire)
        if not tcp:
            return s.recv(65535)
        with s.makefile("rb") as stream:
            return stream.read(struct.unpack(">H", stream.read(2))[0])
