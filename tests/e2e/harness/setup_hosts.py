# SPDX-License-Identifier: Apache-2.0
"""Hosts for gtmctl join and db enroll: namespaces with their own network, processes, /etc, /var/lib and /run.

They have no systemd. A stand-in for systemctl starts the real etcd with the settings of the shipped unit, the real gtmd,
the database proxies with their agents, and the real MariaDB or MySQL. It only notes that a member's agent and the timer were started.
tests/install/test_regions.py has the real systemd.
A script /run/units/UNIT.start replaces the start of that unit.
"""
import contextlib
import json
import os
import pathlib
import re
import struct
import subprocess

from certs import Certs
from cluster_harness import ETCD_BIN
from gtmctl import GTMCTL, Ran, run
from harness import BUILD, ROOT, wait_for
from netns_harness import Wan

REGIONS = ("us-east", "eu-west", "ap-south", "sa-east")
SYSTEMCTL = r"""#!/bin/sh
for unit; do :; done
unit=${unit%.service} state=/run/units
[ ! -e "$state/$unit.broken" ] || [ "$1" = show ] || { echo "$unit is broken" >&2; exit 1; }
if [ "$1" = start ] && [ -e "$state/$unit.start" ]; then
    setsid sh "$state/$unit.start" >>$state/$unit.log 2>&1 &
    echo $! >"$state/$unit.pid"
    while kill -0 $! && [ "$(ps -o sid= -p $!)" -ne $! ]; do :; done
    exit 0
fi
case $1:$unit in
show:*)
    [ -e "$state/$unit.missing" ] && echo LoadState=not-found || echo LoadState=loaded
    [ -e "$state/$unit.pid" ] && echo ActiveState=active || echo ActiveState=inactive
    [ -e "$state/$unit.enabled" ] && echo UnitFileState=enabled || echo UnitFileState=disabled
    ;;
restart:gtm-etcd) "$0" stop gtm-etcd; "$0" start gtm-etcd ;;
enable:*) touch "$state/$unit.enabled" ;;
disable:*) rm "$state/$unit.enabled" ;;
start:gtm-proxy-agent@* | start:gtm-haproxy@* | start:gtm-pgbouncer@*)
    [ -e /run/proxy-gtmd ] || install @BUILD@/bin/gtmd /run/proxy-gtmd # the user gtm-proxy may not reach the build folder
    setting() { sed -n "s|%i|${unit#*@}|g; s|/usr/bin/gtmd|/run/proxy-gtmd|; s/^$1=//p" "@ROOT@/deploy/systemd/${unit%@*}@.service"; }
    for folder in $(setting StateDirectory); do install -d -m 700 -o gtm-proxy "/var/lib/$folder"; done
    setpriv --reuid "$(setting User)" sh -c "umask $(setting UMask); $(setting ExecStartPre)"
    ASAN_OPTIONS=detect_leaks=0 setsid setpriv --reuid "$(setting User)" --regid "$(setting Group)" --clear-groups \
        $(setting ExecStart) >>$state/$unit.log 2>&1 &
    echo $! >"$state/$unit.pid"
    while kill -0 $! && [ "$(ps -o sid= -p $!)" -ne $! ]; do :; done
    ;;
start:gtm-etcd)
    setsid env -i ETCD_UNSAFE_NO_FSYNC=true GOMAXPROCS=1 $(sed -n 's/^Environment=//p' @ROOT@/deploy/systemd/gtm-etcd.service) \
        $(grep -hv '^#' /etc/gtm/etcd/first-start.env /etc/gtm/etcd/etcd.env) @ETCD_BIN@/etcd >>$state/$unit.log 2>&1 &
    echo $! >"$state/$unit.pid"
    until [ "$(ps -o sid= -p $!)" -eq $! ]; do :; done
    ;;
start:gtmd)
    setsid @BUILD@/bin/gtmd --config /etc/gtm/node.yaml >>$state/$unit.log 2>&1 &
    echo $! >"$state/$unit.pid"
    until [ "$(ps -o sid= -p $!)" -eq $! ]; do :; done
    ;;
start:gtm-agent | start:gtm-agent-mysql | start:gtm-renew.timer) touch "$state/$unit.pid" ;;
*start:mariadb | *start:mysql | stop:mariadb | stop:mysql)
    pid=$(cat "$state/$unit.pid" 2>/dev/null) && rm "$state/$unit.pid" && kill "$pid"
    while kill -0 "$pid" 2>/dev/null; do sleep 0.05; done
    [ "$1" != stop ] || exit 0
    setsid setpriv --reuid mysql --regid mysql --clear-groups "${unit}d" >>$state/$unit.log 2>&1 &
    echo $! >"$state/$unit.pid"
    until "$unit" --no-defaults --socket=/run/mysqld/mysqld.sock -e 'DO 1' 2>/dev/null; do kill -0 $! || exit 1; sleep 0.1; done
    ;;
stop:gtm*)
    pid=$(cat "$state/$unit.pid") && rm "$state/$unit.pid" && kill -KILL "$pid" 2>/dev/null
    while kill -0 "$pid" 2>/dev/null; do sleep 0.05; done
    ;;
esac
"""
BOOT = """set -e
mkdir upper spare
mount -t overlay -o "lowerdir=/etc,upperdir=$PWD/upper,workdir=$PWD/spare" overlay /etc
for folder in /run /var/lib /var/log /usr/local/sbin; do mount -t tmpfs -o mode=755 tmpfs $folder; done
mount -t tmpfs tmpfs /dev/shm
rm -rf /etc/gtm /etc/postgresql/* /etc/resolv.conf
printf '#nameserver 192.0.2.1\\nnameserver fe80::1%%wan0\\nnameserver 127.0.0.53 # a stub\\n' >/etc/resolv.conf
mkdir -p /etc/gtm /run/systemd/system /run/units /run/gtm /var/lib/gtm /var/log/postgresql
install -d -o postgres /run/postgresql /var/lib/postgresql
getent passwd gtm >/dev/null || echo gtm:x:64123:64123::/:/bin/false >>/etc/passwd
getent passwd gtm-proxy >/dev/null || echo gtm-proxy:x:64124:64124::/:/bin/false >>/etc/passwd
getent group gtm-proxy >/dev/null || printf 'gtm-proxy:x:64124:\\ngtm-proxy-agent:x:64125:\\ngtm-haproxy:x:64126:\\n' >>/etc/group
echo 'exec /usr/bin/pg_ctlcluster --skip-systemctl-redirect "$@"' >pg_ctlcluster
install systemctl pg_ctlcluster /usr/local/sbin/
touch ready
while :; do sleep 1000 & wait; done
"""


class Host:
    """The host of one region of a netns_harness.Wan."""

    def __init__(self, wan, region, folder):
        self.address = wan.address(region, 1)
        folder.mkdir()
        (folder / "systemctl").write_text(SYSTEMCTL.replace("@ROOT@", str(ROOT)).replace("@BUILD@", str(BUILD)).replace("@ETCD_BIN@", ETCD_BIN))
        self.process = subprocess.Popen([*wan.prefix(region), "setpriv", "--pdeathsig", "KILL", "unshare", "--mount", "--ipc", "--pid", "--fork",
                                         "--mount-proc", "--kill-child", "sh", "-c", BOOT], cwd=folder)
        wait_for(lambda: (folder / "ready").exists() or self.process.poll() is not None, "the host has booted")
        self.pid = pathlib.Path(f"/proc/{self.process.pid}/task/{self.process.pid}/children").read_text().strip()
        self.root = pathlib.Path(f"/proc/{self.pid}/root")

    def run(self, *argv, stdin=b""):
        env = {**os.environ, "HOME": "/nonexistent", "PATH": "/usr/local/sbin:/usr/sbin:/usr/bin:/sbin:/bin"}
        ran = Ran(subprocess.run(["nsenter", "--target", self.pid, "--mount", "--ipc", "--net", "--pid", *map(str, argv)], input=stdin, env=env,
                                 capture_output=True, timeout=300, check=False))
        ran.out, ran.err = ran.out.decode(), ran.err.decode()
        return ran

    def sh(self, command):
        ran = self.run("sh", "-ec", command)
        assert ran.code == 0, f"{command}: {ran.out}{ran.err}"
        return ran.out

    def ctl(self, *args, code=0, stdin=b"", before=()):
        """Returns both streams."""
        ran = self.run(*before, GTMCTL, *args, stdin=stdin)
        assert ran.code == code, f"gtmctl {args}: exit {ran.code}\n{ran.out}{ran.err}\n{self.run('sh', '-c', 'tail /run/units/*.log').out}"
        return ran.out + ran.err

    def files(self):
        """All that a setup command could have changed."""
        return self.sh(r"find /etc/gtm /etc/postgresql /etc/mysql /run/units -type f ! -name '*.log' "
                       r"-printf '%p %u %m %T@\n' -o -type d -print | sort")

    @contextlib.contextmanager
    def unchanged(self):
        before = self.files()
        yield
        assert self.files() == before

    def close(self):
        self.process.kill()
        self.process.wait()


class World(contextlib.ExitStack):
    started = ()

    def __init__(self, folder):
        super().__init__()
        self.folder = folder
        self.wan = self.enter_context(Wan(REGIONS))

    def host(self, region):
        self.started = (*self.started, self.enter_context(contextlib.closing(Host(self.wan, region, self.folder / region))))
        return self.started[-1]

    def logs(self):
        said = run("node", "list", env={"HOME": str(self.folder), "XDG_CONFIG_HOME": ""}, cwd=self.folder)
        return said.out + said.err + "".join(host.run("sh", "-c", "tail -n 15 /run/units/*.log").out for host in self.started)

    def ctl(self, *args, code=0, ahead_s=0):
        """On the laptop. Returns the standard output, or after an expected failure the errors."""
        clock = dict(word.split("=", 1) for word in self.clock(ahead_s)[1:]) if ahead_s else {}
        ran = run(*map(str, args), env={"HOME": str(self.folder), "XDG_CONFIG_HOME": "", **clock}, cwd=self.folder)
        assert code is None or ran.code == code, f"{args}: exit {ran.code}\n{ran.out}{ran.err}"
        return ran.err if code else ran.out

    def init(self, *more, name="shop", regions=REGIONS[:3], ahead_s=0):
        self.ctl("init", name, "--zone", "gtm.example.com", *(f"--host={r}={self.wan.address(r, 1)}" for r in regions), *more, ahead_s=ahead_s)

    def file(self, host, name="shop"):
        return (self.folder / name / f"{host}.join").read_bytes()

    def clock(self, seconds):
        """The words before a command whose clock is so far ahead."""
        (self.folder / "clock").write_bytes(struct.pack("q", seconds * 1000))
        return ("env", f"LD_PRELOAD={BUILD}/tests/libclock_step.so", f"GTM_TEST_CLOCK={self.folder}/clock",
                "ASAN_OPTIONS=verify_asan_link_order=0")

    def await_nodes(self, count):
        wait_for(lambda: len(re.findall(r"^gtm-", self.ctl("node", "list", code=None), re.M)) == count, f"{count} nodes are listed", every_s=0.5,
                 shown=self.logs)


def join(host, file, *more, **options):
    return host.ctl("join", "-", *more, stdin=file, **options)


def refused(host, file, code=5, **options):
    with host.unchanged():
        return join(host, file, code=code, **options)


def own_etcd(world, host):
    """Starts an etcd with a CA of its own, and returns the options of init for it."""
    (world.folder / "theirs").mkdir()
    certs, url = Certs(world.folder / "theirs"), f"https://{host.address}:2379"
    certs.make("etcd", "member", host.address)
    cert, key = certs.pair("member")
    host.sh(f"ETCD_UNSAFE_NO_FSYNC=true setsid etcd --data-dir /var/lib/theirs --listen-client-urls {url} --advertise-client-urls {url} "
            f"--cert-file {cert} --key-file {key} --trusted-ca-file {certs.ca} --client-cert-auth >/run/units/theirs.log 2>&1 &")
    wait_for(lambda: "serving client " in host.sh("cat /run/units/theirs.log"), "etcd runs", every_s=0.2)
    return "--etcd", url, "--etcd-ca", certs.ca, "--etcd-cert", cert, "--etcd-key", key


def etcdctl(host, words):
    return host.sh("cd /etc/gtm; ETCDCTL_API=3 etcdctl --cacert ca.pem --cert client-*.pem --key client-*.key --command-timeout 30s "
                   f"--endpoints https://{host.address}:2379 {words}")


def members(host):
    return {member.get("name"): member for member in json.loads(etcdctl(host, "member list -w json"))["members"]}
