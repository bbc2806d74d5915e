# SPDX-License-Identifier: Apache-2.0
"""gtmd as in a pod: process 1 of its namespace, told to stop behind a load balancer, with volumes that are swapped."""
import contextlib
import http.client
import os
import pathlib
import shutil
import signal
import ssl
import subprocess
import tempfile
import time

import pytest

from certs import API_PORT, Certs, openssl
from check_peers import Authority, checks_intent, expect_told, listens, nginx, told
from cluster_harness import Etcd, Node, gtm_cluster
from gtmctl import run
from handovers import check_load, load
from harness import BUILD, DEADLINE_S, METRICS_PORT, ZONE, Gtmd, address, cluster, gtmd, health_of, problems_of, wait_for
from lengths import long

CONTAINER = ["unshare", "--pid", "--fork", "--mount-proc", "--kill-child"]
ZONES = {"example.com.zone": ZONE}
NOBODY = 54321  # has no name


def children(pid):
    with contextlib.suppress(OSError):
        return [int(p) for task in pathlib.Path(f"/proc/{pid}/task").iterdir() for p in (task / "children").read_text().split()]
    return []


def inside(node, *command):
    return ["nsenter", "--target", str(node.init), "--pid", *map(str, command)]


def serving(node):
    """The only child of process 1, when it has but one."""
    return wait_for(lambda: len(found := children(node.init)) == 1 and found[0], "one gtmd is left")


@contextlib.contextmanager
def container(node):
    try:
        if subprocess.run([*CONTAINER, "true"], check=False, timeout=DEADLINE_S).returncode:
            pytest.skip("no namespaces can be had")
        node.prefix = CONTAINER + node.prefix
        yield node
    except BaseException:
        print(node.log_text()[-8000:])
        raise
    finally:
        for init in children(node.process.pid) if node.process else []:  # one that has changed its user outlives unshare
            with contextlib.suppress(ProcessLookupError):
                os.kill(init, signal.SIGKILL)
            node.process.wait(DEADLINE_S)  # only then are its ports free for the next test
        node.close()


def start(node):
    node.start()
    node.init, = children(node.process.pid)


def probe(node, path):
    with contextlib.closing(http.client.HTTPConnection(node.address, METRICS_PORT, timeout=DEADLINE_S)) as con:
        con.request("GET", path)
        reply = con.getresponse()
        return reply.status, reply.read().decode()


def ready(node):
    ran = run("--socket", str(node.socket), "node", "ready")
    return ran.code, ran.out


def swap(folder, files, mode=0o440):
    """Fills a volume as the kubelet does: a new folder, then the link `..data` is bent to it."""
    folder.mkdir(exist_ok=True)
    new, data = pathlib.Path(tempfile.mkdtemp(prefix="..", dir=folder)), folder / "..data"
    old = data.resolve() if data.exists() else None
    new.chmod(0o2755)
    for name, text in files.items():
        (new / name).write_text(text)
        (new / name).chmod(mode)
        if os.geteuid() == 0:
            os.chown(new / name, 0, NOBODY)
    (folder / "..data_tmp").symlink_to(new.name)
    (folder / "..data_tmp").replace(data)
    for name in files:
        if not (folder / name).is_symlink():
            (folder / name).symlink_to(f"..data/{name}")
    if old:
        shutil.rmtree(old)


def texts(**paths):
    return {name: pathlib.Path(path).read_text() for name, path in paths.items()}


def wrong_certificates(node):
    return sorted(p["subject"] for p in problems_of(node) if p["name"] == "CertificateWrong")


def test_process_1_reaps_follows_a_handover_and_stops_late():
    with container(Gtmd(cluster(), zones=ZONES, node="stop_delay: 10m\n")) as node:
        start(node)
        first = serving(node)
        subprocess.run(inside(node, "sh", "-c", "sleep 600 &"), check=True, timeout=DEADLINE_S)
        orphan, = set(children(node.init)) - {first}
        os.kill(orphan, signal.SIGKILL)
        assert serving(node) == first
        os.kill(node.init, signal.SIGUSR2)
        wait_for(lambda: first not in children(node.init), "the first has ended, without the delay")
        assert ready(node) == (0, "ok\n")
        os.kill(node.init, signal.SIGTERM)
        wait_for(lambda: probe(node, "/readyz") == (503, "stopping\n"), "it is not ready")
        assert ready(node) == (1, "stopping\n") and probe(node, "/livez")[0] == 200
        code, said = node.run("--config", "node.yaml", "--replace")
        assert code == 1 and "refuses: it is starting or stopping" in said, said
        assert node.addresses("plain.example.com") == ["192.0.2.99"]
        os.kill(node.init, signal.SIGTERM)
        assert node.process.wait(DEADLINE_S) == 0
        assert ready(node) == (1, "")


def test_the_container_ends_as_gtmd_does():
    with container(Gtmd(cluster(), zones=ZONES)) as node:
        assert node.spawn("--config", "nowhere.yaml").wait(DEADLINE_S) == 2
        start(node)
        os.kill(serving(node), signal.SIGKILL)
        assert node.process.wait(DEADLINE_S) == 128 + signal.SIGKILL


@long
def test_no_kind_of_handover_ends_the_container_or_loses_a_query():
    with container(Gtmd(cluster(), zones=ZONES)) as node:
        start(node)
        with load() as threads:
            first = serving(node)
            node.write("node.yaml", node.node_text + "nonsense: 1\n")
            os.kill(node.init, signal.SIGUSR2)
            wait_for(lambda: '"exit_code":2' in node.log_text(), "gtmd has the status of its own child")
            assert serving(node) == first
            node.write("node.yaml", node.node_text)
            with subprocess.Popen(inside(node, BUILD / "bin" / "gtmd", "--config", node.dir / "node.yaml", "--replace")) as entered:
                try:
                    wait_for(lambda: not children(node.init), "one that is nobody's child in there serves")
                    os.kill(node.init, signal.SIGUSR2)
                    assert entered.wait(DEADLINE_S) == 0
                finally:
                    entered.kill()
            assert serving(node) != first and node.ready()
            check_load(threads)
        os.kill(node.init, signal.SIGTERM)
        assert node.process.wait(DEADLINE_S) == 0


@long
def test_a_successor_from_outside_gets_the_signals_or_lets_the_container_end():
    with container(Gtmd(cluster(), zones=ZONES)) as node:
        command = [BUILD / "bin" / "gtmd", "--config", node.dir / "node.yaml", "--replace"]
        start(node)
        with subprocess.Popen(inside(node, *command)):
            try:
                wait_for(lambda: not children(node.init), "the successor serves")
            finally:
                os.kill(node.init, signal.SIGTERM)
            assert node.process.wait(DEADLINE_S) == 0
        start(node)
        old, node.process = node.process, node.spawn(*map(str, command[1:]))  # in another container
        try:
            assert old.wait(DEADLINE_S) == 0
        finally:
            old.kill()
        assert node.ready()


def test_the_delay_ends_by_itself_and_a_reload_takes_it():
    with gtmd(cluster(), zones=ZONES) as node:
        node.write("node.yaml", node.node_text + "stop_delay: 300ms\n")
        assert node.post("/reload").status == 200
        began = time.monotonic()
        assert node.stop() == 0 and time.monotonic() - began >= 0.29


@long
def test_who_stops_leads_no_more_and_answers_by_new_verdicts():
    with gtm_cluster(nodes=1, node="stop_delay: 10m\n") as c:
        try:
            old = c.wait_leader()
            old.signal(signal.SIGTERM)
            wait_for(lambda: c.leader() not in (None, old), "another leads")
            c.webs["us-east"].set("stopped")
            wait_for(lambda: old.answers("first.example.com") == [c.place.web("eu-west")], "it follows")
            assert probe(old, "/readyz") == (503, "stopping\n")
        finally:
            assert [node.stop(signal.SIGINT) for node in c.nodes] == [0, 0, 0]


def test_an_intent_cannot_read_the_environment(monkeypatch):
    monkeypatch.setenv("OTHERS", "@ IN CANARY x")
    with contextlib.closing(Gtmd(cluster().replace("example.com.zone", "/proc/self/environ/OTHERS"))) as node:
        code, said = node.run("--check", "--config", "node.yaml")
        assert code and "CANARY" not in said and "only the node file can name the environment" in said, said


@long
def test_the_name_of_etcd_comes_late_and_then_moves(tmp_path):
    hosts, switch = tmp_path / "hosts", tmp_path / "nsswitch.conf"
    hosts.write_text("")
    switch.write_text("hosts: files\n")
    mounts = f'mount --bind {hosts} /etc/hosts && mount --bind {switch} /etc/nsswitch.conf && exec "$@"'
    with Etcd(1) as etcd:
        member = etcd.members[0]
        node = Node(address(1), "a", "us-east", [member.url.replace(member.address, "etcd-0.test")], prefix=["sh", "-c", mounts, "sh"])
        with container(node):
            start(node)
            wait_for(lambda: "resolve" in node.get("/problems").body, "it says that the name is unknown", every_s=0.1)
            hosts.write_text(f"{address(102)} etcd-0.test\n")
            wait_for(lambda: "onnect to" in node.get("/problems").body, "it tries where nobody is", every_s=0.1)
            hosts.write_text(f"{member.address} etcd-0.test\n")
            wait_for(lambda: node.mode() == "lead", "it has found etcd", 40, every_s=0.1)  # curl would keep the address for 60 s


POD = """vars: {pod: {env: POD_NAME}, ip: {env: POD_IP}, region: {file: region}}
node: {name: $(pod), region: $(region)}
data_dir: ../data
exec_dir: ../exec
cluster_file: cluster.yaml
secret_key: {env: GTM_SECRET_KEY}
dns: {listen: "$(ip):5353", threads: 1, cookies: {secret: {env: GTM_COOKIES}}}
geo: {databases: []}
api: {socket: ../data/api.sock, listen: "$(ip):8443", tls: {ca: ../$(pod)/ca, cert: ../$(pod)/cert, key: ../$(pod)/key}}
metrics: {listen: "$(ip):9153"}
"""
# In its own mount namespace: all is read-only but the data, and the programs are a volume.
MOUNTS = f"""mount --bind data data && mount --bind -o ro exec exec && mount -o remount,bind,ro / &&
exec setpriv --reuid {NOBODY} --regid {NOBODY} --clear-groups ./gtmd --config config/node.yaml"""


@long
def test_a_pod_with_volumes_and_nothing_else_to_write_to():
    node = Gtmd("")
    secrets = {"GTM_SECRET_KEY": "5e" * 32, "GTM_COOKIES": "c0" * 16}
    env = ["env", "POD_NAME=gtm-0", f"POD_IP={node.address}", *(f"{k}={v}" for k, v in secrets.items())]
    node.prefix, node.socket = [*env, "sh", "-c", MOUNTS], node.dir / "data" / "api.sock"
    intent = "\n".join("  - {name: web, kind: exec, program: check, interval: 1s, timeout: 900ms, fall: 1}" if "kind: http" in line else line
                       for line in cluster().splitlines())
    config = {"node.yaml": POD, "region": "us-east\n", "cluster.yaml": intent, **ZONES}
    with container(node):
        certs = Certs(node.dir / "ca")
        cert, key = certs.node("us-east", "gtm-0")
        swap(node.dir / "gtm-0", texts(ca=certs.ca, cert=cert, key=key))
        swap(node.dir / "config", config)
        swap(node.dir / "exec", {"check": "#!/bin/sh\nexit 0\n"}, 0o555)
        shutil.copy(BUILD / "bin" / "gtmd", node.dir)
        (node.dir / "data").mkdir()
        os.chown(node.dir / "data", 0, NOBODY)
        for name, mode in ((".", 0o755), ("data", 0o2770), ("exec", 0o3777), ("config", 0o3777), ("gtm-0", 0o3777)):
            (node.dir / name).chmod(mode)
        code, said = node.run("--check", "--config", "config/node.yaml")
        assert code == 2 and "node.yaml:1:19: error: the environment variable POD_NAME is not set" in said, said
        checked = subprocess.run([*env, "./gtmd", "--check", "-c", "config/node.yaml"], cwd=node.dir, text=True, capture_output=True, check=False)
        assert checked.returncode == 0 and "secret" not in checked.stderr, checked.stderr
        start(node)
        wait_for(lambda: set(health_of(node).values()) == {"up"}, "the program is run")

        first = serving(node)
        os.kill(node.init, signal.SIGUSR2)
        wait_for(lambda: first not in children(node.init), "a successor serves")
        swap(node.dir / "exec", {"check": "#!/bin/sh\nexit 1\n"}, 0o555)
        swap(node.dir / "config", {**config, "example.com.zone": ZONE + "new IN A 192.0.2.7\n"})
        wait_for(lambda: told(node)["web"][1] == "exit 1", "the new program is run")
        wait_for(lambda: node.addresses("new.example.com") == ["192.0.2.7"], "the new zone is served")
        swap(node.dir / "config", {**config, "cluster.yaml": intent.replace("name: first, types", "name: second, types")})
        ctl = ("--config", str(node.dir / "config" / "node.yaml"))  # without its environment
        assert run(*ctl, "reload").code == 0 and node.addresses("second.example.com")
        shown = run(*ctl, "node", "show").out
        assert "gtm-0" in shown and not any(secret in shown + node.log_text() for secret in secrets.values())
        assert not [p for p in problems_of(node) if p["name"].endswith(("Wrong", "NotSaved", "NotKept", "NotListening", "NotMade"))]
        os.kill(node.init, signal.SIGTERM)
        assert node.process.wait(DEADLINE_S) == 0


@long
def test_certificates_for_etcd_peers_and_dns_are_renewed_and_wrong_ones_left_aside(tmp_path):
    certs = Certs(tmp_path / "ca")
    certs.make("etcd", "e1", address(101))
    etcd = Etcd(1, tls=dict(zip(("ca", "cert", "key"), (certs.ca, *certs.pair("e1")))))
    nodes, files = [], {}
    with etcd, contextlib.ExitStack() as stack:
        for n, name in enumerate(("a", "b"), 1):
            pair = f"cert: {tmp_path}/{name}/cert, key: {tmp_path}/{name}/key"
            tls = f"tls: {{ca: {tmp_path}/{name}/ca, {pair}}}"
            files[name] = texts(ca=certs.ca, **dict(zip(("cert", "key"), certs.node("us-east", name))))
            swap(tmp_path / name, files[name])
            node = Node(address(n), name, "us-east", etcd.urls, etcd=f", {tls}")
            stack.callback(node.close)
            node.write("node.yaml", node.node_text.replace("api: {", f"api: {{listen: \"{node.address}:{API_PORT}\", {tls}, ")
                       .replace("dns: {", f"dns: {{tls: {{listen: \"{node.address}:8853\", {pair}}}, "))
            nodes.append(node.start())
        a, b = nodes

        def all_connect_anew():
            etcd.members[0].kill()
            b.kill()
            wait_for(lambda: a.mode() == "isolated" and not any(p["up"] for p in a.get("/peers").items), "a is alone")
            etcd.members[0].start()
            b.start()
            wait_for(lambda: a.mode() in ("lead", "follow"), "a has etcd again")
            wait_for(lambda: [p["up"] for p in a.get("/peers").items] == [True], "a sees b again")

        wait_for(lambda: [p["up"] for p in a.get("/peers").items] == [True], "a sees b")
        swap(tmp_path / "a", {**files["a"], "key": files["b"]["key"]})
        wait_for(lambda: wrong_certificates(a) == ["api.tls", "dns.tls", "etcd.tls"], "it says so")
        all_connect_anew()
        assert ssl.get_server_certificate((a.address, 8853)) == files["a"]["cert"]

        swap(tmp_path / "a", {**files["a"], **texts(**dict(zip(("cert", "key"), certs.odd("nameless"))))})
        wait_for(lambda: wrong_certificates(a) == ["api.tls"], "it says that this one does not name it")
        all_connect_anew()

        other = Certs(tmp_path / "other")  # after which the old ones are worth nothing
        other.make("etcd", "e1", address(101))
        for name in ("ca.pem", "e1.pem", "e1.key"):
            shutil.copy(other.dir / name, certs.dir / name)
        for name in ("a", "b"):
            files[name] = texts(ca=other.ca, **dict(zip(("cert", "key"), other.node("us-east", name))))
            swap(tmp_path / name, files[name])
        wait_for(lambda: not wrong_certificates(a), "the new ones are taken")
        all_connect_anew()
        assert ssl.get_server_certificate((a.address, 8853)) == files["a"]["cert"]
        assert [node.stop() for node in nodes] == [0, 0]


@long
def test_a_monitor_takes_new_certificates_and_leaves_wrong_ones_aside(tmp_path):
    pki, volume, port = Authority(tmp_path), tmp_path / "volume", 20443
    stranger = Authority(tmp_path, "other")
    pki.make("server", "DNS:www.example.com")
    pki.make("me", usage="clientAuth")
    stranger.make("stranger", usage="clientAuth")
    good = texts(ca=pki.path, cert=tmp_path / "me.pem", key=tmp_path / "me.key")
    unknown = texts(ca=pki.path, cert=tmp_path / "stranger.pem", key=tmp_path / "stranger.key")
    swap(volume, unknown)
    block = (f"listen {address(11)}:{port} ssl; ssl_certificate {tmp_path}/server.pem; ssl_certificate_key {tmp_path}/server.key; "
             f"ssl_client_certificate {pki.path}; ssl_verify_client on;")
    monitor = f"kind: https, tls: {{ca: {volume}/ca, cert: {volume}/cert, key: {volume}/key, name: www.example.com}}"
    with nginx([block]):
        wait_for(lambda: listens(address(11), port), "nginx listens")
        with gtmd(checks_intent({"mutual": (port, monitor)})) as node:
            expect_told(node, {"mutual": ("down", "")})
            swap(volume, good)
            expect_told(node, {"mutual": ("up", "HTTP 200")})
            swap(volume, {**good, "key": unknown["key"]})
            wait_for(lambda: wrong_certificates(node) == ["monitor/mutual"], "it says so")
            assert node.post("/reload").status == 200

            def probes():
                return sum(v for k, v in node.metrics().items() if k.startswith("gtm_health_checks_total"))
            before = probes()
            wait_for(lambda: probes() > before + 2, "it checks on")
            assert told(node)["mutual"][1] == "HTTP 200"
            swap(volume, good)
            wait_for(lambda: not wrong_certificates(node), "that is over")

            # Mended as by chown: the same inode, size and time of modification.
            swap(volume, {**unknown, "key": unknown["key"].replace("PRIVATE", "XXXXXXX")}, 0o640)
            wait_for(lambda: wrong_certificates(node), "it says so")
            assert node.post("/reload").status == 200
            was = (volume / "key").stat()
            (volume / "key").write_text(unknown["key"])
            os.utime(volume / "key", ns=(was.st_atime_ns, was.st_mtime_ns))
            expect_told(node, {"mutual": ("down", "")})

            openssl("pkey", "-in", str(tmp_path / "me.key"), "-aes128", "-passout", "pass:secret", "-out", str(tmp_path / "locked"))
            swap(volume, {**good, **texts(key=tmp_path / "locked")})
            wait_for(lambda: wrong_certificates(node), "it says so")
            assert "pass phrase" not in node.log_text(), "it would wait for a terminal"
