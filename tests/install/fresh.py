# SPDX-License-Identifier: Apache-2.0
"""A fresh Debian that runs systemd, and a reader at a terminal who has only what was installed."""
import contextlib
import fcntl
import os
import pathlib
import shlex
import shutil
import subprocess
import tempfile

from docs_pages import Shell
from harness import ROOT, wait_for
from netns_harness import in_netns

HERE = ROOT / "tests" / "install"
CACHE = pathlib.Path(os.environ.get("GTM_TESTS_CACHE", "/var/cache/gtm-tests"))
LOCAL_CAS = "/usr/local/share/ca-certificates"  # micromamba needs them behind a proxy
RELEASES = ["0091a22", "4bed80c1", "66ca567d", "b2a8ed18"]  # the versions 0.1.0 (twice), 0.2.0 and 0.3.0
PREVIOUS_RELEASE = RELEASES[-1]  # the only one from which a cluster upgrades in service
ENV = {"PATH": "/usr/sbin:/usr/bin:/sbin:/bin", "LC_ALL": "C.UTF-8", "DEBIAN_FRONTEND": "noninteractive"}
OWN_NETWORK = ["unshare", "--net", "sh", "-c", 'ip link set lo up && exec "$@"', "sh"]
# Nobody is there to say yes; and what was fetched is kept for the next run.
APT = 'APT::Get::Assume-Yes "true";\nBinary::apt::APT::Keep-Downloaded-Packages "true";\nDPkg::Options {"--force-unsafe-io";};\n'


def run(*argv, check=True, **options):
    """What it printed."""
    done = subprocess.run(list(map(str, argv)), stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True,
                          timeout=3600, check=False, **options)
    assert not check or done.returncode == 0, f"{shlex.join(map(str, argv))}: exit {done.returncode}\n{done.stdout[-4000:]}"
    return done.stdout


def build_from_git(folder, commit, target, *options):
    """Clones this repository by its URL, and builds a commit. Returns the build folder."""
    source, env = folder / "gtm", {**os.environ, "CCACHE_BASEDIR": str(folder), "CCACHE_NOHASHDIR": "1"}
    env["XDG_CONFIG_HOME"] = str(folder)  # the build runs gtmctl, and an older one cannot read the developer's contexts
    run("git", "clone", "--no-checkout", ROOT.as_uri(), source)
    run("git", "-C", source, "checkout", "--detach", run("git", "-C", ROOT, "rev-parse", commit).strip())
    launcher = ["-DCMAKE_C_COMPILER_LAUNCHER=ccache"] if shutil.which("ccache") else []
    run("cmake", "-G", "Ninja", "-B", "build", "-DGTM_TESTS=OFF", *launcher, *options, cwd=source, env=env)
    run("cmake", "--build", "build", "--target", target, "-j", os.cpu_count(), cwd=source, env=env)
    return source / "build"


def of_the_release(release, folder):
    """Its packages; made once."""
    kept = CACHE / f"release-{release}"
    CACHE.mkdir(parents=True, exist_ok=True)
    with open(f"{kept}.lock", "w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        if not kept.exists():
            build = build_from_git(folder, release, "all", "-DCMAKE_C_FLAGS=" + run(ROOT / "tests/support/releases/c-flags").strip())
            run("cpack", "-B", "packages", cwd=build)
            shutil.copytree(build / "packages", f"{kept}.new", ignore=shutil.ignore_patterns("_CPack*"), dirs_exist_ok=True)
            os.rename(f"{kept}.new", kept)
    return kept


class Terminal(Shell):
    """Follows pages to the letter: it has a network of its own, and the paths that they name. folder: where it is, seen from here."""

    def __init__(self, before, folder, env):  # pylint: disable=super-init-not-called
        self.scratch = tempfile.TemporaryDirectory()
        self.folder, self.network, self.watchdog = folder, "127.0.0.", None
        self.process = subprocess.Popen([*before, "bash", "--noprofile", "--norc"], cwd=folder, env=env, start_new_session=True,
                                        stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)

    def of_this_shell(self, text):
        return text


class System:
    """An overlay on tests/install/base. It runs without a network, so fetch() comes before what installs packages."""

    def __init__(self, folder):
        self.root, self.folder, self.pid = folder / "root", folder, None
        self.undo = contextlib.ExitStack()

    def mount(self, *args):
        run("mount", *args)
        self.undo.callback(run, "umount", "-l", args[-1])

    def lay_over(self, *layers):
        lower, fetched = ":".join([*map(str, layers), run(HERE / "base").strip()]), CACHE / "fetched"
        for path in (self.root, self.folder / "upper", self.folder / "spare", fetched):
            path.mkdir(exist_ok=True)
        self.mount("-t", "overlay", "-o", f"lowerdir={lower},upperdir={self.folder}/upper,workdir={self.folder}/spare", "overlay", self.root)
        self.mount("--rbind", fetched, self.root / "var/cache/apt/archives")

    def copy(self, template):
        """In place of make(): it begins as a system that was made and closed."""
        self.lay_over(template.folder / "upper")

    def make(self, packages="systemd"):
        self.lay_over()
        (self.root / "etc/apt/apt.conf.d/90tests").write_text(APT)
        run("chroot", self.root, "apt-get", "update", env=ENV)
        run("chroot", self.root, "apt-get", "install", "--no-install-recommends", *packages.split(), env=ENV)

    def install_without_starting(self, packages):
        """Their services start when the system boots, and not now, on this machine's network."""
        run("chroot", self.root, "sh", "-ec", "echo exit 101 >/usr/sbin/policy-rc.d; chmod +x /usr/sbin/policy-rc.d\n"
            f"apt-get install --no-install-recommends {packages}; rm /usr/sbin/policy-rc.d", env=ENV)

    def fetch(self, words):
        run("chroot", self.root, "sh", "-c", f"cd /srv && apt-get install --download-only {words}", env=ENV)

    def boot(self, *network, wait=True):
        """network: the path of a namespace, in place of a new one. wait: until all services have started or failed."""
        own = pathlib.Path("/proc/self/cgroup").read_text().split("0::/")[1].strip()
        top = next(p for p in map(pathlib.Path, ("/sys/fs/cgroup", "/sys/fs/cgroup/unified")) if (p / "cgroup.controllers").exists())
        cgroup = pathlib.Path(tempfile.mkdtemp(prefix="gtm-test-", dir=top / own))
        cgroup.chmod(0o755)
        self.undo.callback(run, "find", cgroup, "-depth", "-type", "d", "-delete")
        self.undo.callback(wait_for, lambda: "populated 0" in (cgroup / "cgroup.events").read_text(), "the system has ended")
        log = self.folder / "boot.log"
        with log.open("w") as out:
            process = subprocess.Popen(["setpriv", "--pdeathsig", "KILL", HERE / "boot", self.root, cgroup, *network],
                                       stdin=subprocess.DEVNULL, stdout=out, stderr=out)
        self.undo.callback(process.wait)
        self.undo.callback(process.kill)

        def init():
            assert process.poll() is None, log.read_text()
            children = pathlib.Path(f"/proc/{process.pid}/task/{process.pid}/children").read_text().split()
            return next((pid for pid in children if pathlib.Path(f"/proc/{pid}/root/run/systemd/private").exists()
                         and pathlib.Path(f"/proc/{pid}/comm").read_text() == "systemd\n"), None)
        self.pid = wait_for(init, "systemd runs", 120)
        if wait:
            wait_for(lambda: self.sh("systemctl is-system-running", check=False) in ("running\n", "degraded\n"), "it has booted", 120, 0.5)

    def shut_down(self):
        """Stops all services in order. boot() starts the system again, with a new network."""
        self.sh("systemctl exit", check=False)
        wait_for(lambda: not os.path.exists(f"/proc/{self.pid}"), "it has shut down", 300, 0.2)

    def enter(self):
        return ["nsenter", "--target", self.pid, "--all"]

    def sh(self, command, check=True):
        """As root, where the packages lie."""
        return run(*self.enter(), "sh", "-ec", f"cd /srv\n{command}", env=ENV, check=check)

    def terminal(self, user):
        self.sh(f"useradd --create-home {user}")
        return Terminal([*self.enter(), "setpriv", "--reuid", user, "--regid", user, "--init-groups", "env", "-C", f"/home/{user}"],
                        self.root / "home" / user, {**ENV, "PATH": "/usr/bin:/bin", "HOME": f"/home/{user}"})

    def on_its_network(self, work):
        return in_netns(f"/proc/{self.pid}/ns/net", work)

    def close(self):
        self.undo.close()
