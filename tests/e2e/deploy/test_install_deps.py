# SPDX-License-Identifier: Apache-2.0
"""deploy/install-deps with stand-ins for apt and dpkg: what it asks of them, and whose policy-rc.d survives."""
import os
import shutil
import signal
import subprocess

import pytest

from deadline import wait_for

SOURCE = os.environ.get("GTM_SOURCE", os.path.join(os.path.dirname(__file__), "../../.."))
PROGRAM = os.path.join(SOURCE, "deploy/install-deps")
MARK = "# gtm install-deps"
TOOLS = "sh sed grep tail mv rm chmod mkdir mktemp flock cat sleep touch sort ln realpath".split()

# Says what is installed: all but the names in the file missing.
DPKG = """#!/bin/sh
shift 3
printf '%s\\n' "$@" | grep -vxFf "$STATE/missing" | sed 's/^/installed /'
"""
APT = """#!/bin/sh
echo "apt-get $*" >>"$STATE/calls"
cp "$POLICY" "$STATE/policy-seen" 2>/dev/null
cat "$GTM_CREATECLUSTER_D"/*.conf >"$STATE/createcluster-seen" 2>/dev/null
case "$*" in *install*)
    if [ -e "$STATE/hang" ]; then touch "$STATE/hanging"; sleep 60; fi
    if [ -e "$STATE/fail" ]; then echo "E: stand-in failure"; exit 100; fi
    : >"$STATE/missing" ;;
esac
"""
# Has everything but jaeger.
MICROMAMBA = """#!/bin/sh
echo "micromamba $*" >>"$STATE/calls"
for p; do :; done
[ "$p" != jaeger ] && touch "$5/conda-meta/${p%=*}-1.0-0.json"
"""
# Makes programs that are new enough, and the specs of conda's gcc.
MICROMAMBA_TOOLCHAIN = """#!/bin/sh
echo "micromamba $*" >>"$STATE/calls"
mkdir -p "$5/bin" "$5/lib/gcc/target/16"
printf '%s\\n' "link %{!static:-rpath $5/lib}" '%include_noerr <conda.specs>' >"$5/lib/gcc/target/16/specs"
for name in gcc gcov cmake cpack ctest node npm npx openssl; do
    printf '#!/bin/sh\\necho 99.0 "$@"\\n' >"$5/bin/$name"
    chmod 755 "$5/bin/$name"
done
"""


@pytest.fixture(name="box")
def make_box(tmp_path):
    return Box(tmp_path)


class Box:
    """A PATH with nothing in it but stand-ins and a few real tools."""

    def __init__(self, tmp):
        self.state, self.bin, self.policy = tmp / "state", tmp / "bin", tmp / "sbin/policy-rc.d"
        for folder in (self.state, self.bin, self.policy.parent):
            folder.mkdir()
        for tool in TOOLS + ["cp"]:
            (self.bin / tool).symlink_to(shutil.which(tool))
        for name, text in {"dpkg-query": DPKG, "apt-get": APT, "apt-cache": "#!/bin/sh\n",
                           "deb-systemd-helper": "#!/bin/sh\n"}.items():
            self.program(name, text)
        self.toolchain("exit 0", "4.4.0", "26.0.0")
        self.root(True)
        self.missing("jq")
        self.env = {"PATH": str(self.bin), "STATE": str(self.state), "POLICY": str(self.policy), "TMPDIR": str(tmp),
                    "GTM_POLICY_RC_D": str(self.policy), "GTM_INSTALL_DEPS_LOCK": str(tmp / "lock/it"),
                    "GTM_CREATECLUSTER_D": str(tmp / "createcluster.d"), "GTM_TOOLS": str(tmp / "tools")}

    def program(self, name, text):
        (self.bin / name).write_text(text)
        (self.bin / name).chmod(0o755)

    def toolchain(self, cc, cmake, node):
        for name, text in {"cc": cc, "cmake": f"echo cmake version {cmake}", "node": f"echo v{node}", "npm": ""}.items():
            self.program(name, f"#!/bin/sh\n{text}\n")

    def root(self, yes):
        self.program("id", f"#!/bin/sh\necho {0 if yes else 1000}\n")

    def missing(self, *names):
        (self.state / "missing").write_text("".join(f"{n}\n" for n in names))

    def start(self, *args):
        return subprocess.Popen([str(self.bin / "sh"), PROGRAM, *args], env=self.env, text=True,
                                stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.PIPE,
                                start_new_session=True)

    def run(self, *args):
        child = self.start(*args)
        out, err = child.communicate(timeout=60)
        return child.returncode, out, err

    def calls(self):
        path = self.state / "calls"
        return path.read_text() if path.exists() else ""


def test_with_all_there_it_asks_nobody(box):
    box.missing()
    code, out, _ = box.run()
    assert code == 0 and "all packages are there" in out
    assert box.calls() == "" and not box.policy.exists()


def test_it_installs_only_what_is_missing_and_forbids_services_meanwhile(box):
    code, out, err = box.run()
    assert code == 0, err
    installs = [c for c in box.calls().splitlines() if " install " in c]
    assert len(installs) == 1 and installs[0].endswith("install --no-install-recommends jq")
    assert "update" not in box.calls()
    seen = (box.state / "policy-seen").read_text()
    assert MARK in seen and "exit 101" in seen
    assert not box.policy.exists()


@pytest.mark.parametrize("fails", [False, True])
def test_postgresql_comes_without_a_cluster_and_later_ones_are_made_as_ever(box, fails):
    box.missing("postgresql")
    if fails:
        (box.state / "fail").touch()
    assert box.run()[0] == int(fails)
    assert "create_main_cluster = false\n" in (box.state / "createcluster-seen").read_text()
    assert not os.listdir(box.env["GTM_CREATECLUSTER_D"])


def test_an_installed_postgresql_of_any_version_is_kept(box):
    box.missing("postgresql")
    box.program("dpkg-query", DPKG + "echo installed postgresql-13\n")
    assert box.run()[0] == 0 and box.calls() == ""


def test_the_demo_gets_no_package_of_the_tests(box):
    box.missing("chromium", "clang-22", "mariadb-server", "etcd-server")
    assert box.run("--demo")[0] == 0 and box.calls().rstrip().endswith("--no-install-recommends etcd-server")


def test_bench_packages_only_on_demand(box):
    box.missing("gdnsd")
    assert box.run()[0] == 0 and box.calls() == ""
    assert box.run("--bench")[0] == 0 and box.calls().rstrip().endswith("gdnsd")


def test_who_only_builds_gets_no_server(box):
    box.missing("bind9", "libloc-database", "libcmocka-dev", "libldns-dev")
    assert box.run("--build")[0] == 0 and box.calls().rstrip().endswith("--no-install-recommends libldns-dev")


def test_without_micromamba_tools_come_from_debian_and_the_others_are_named(box):
    box.missing("debootstrap")
    assert box.run()[0] == 0 and box.calls() == ""
    code, out, _ = box.run("--tools")
    assert code == 0 and box.calls().rstrip().endswith("debootstrap")
    assert "no micromamba on PATH" in out and "kubernetes-helm" in out


def test_a_tool_that_cannot_be_had_is_named_and_only_that_is_tried_again(box):
    box.missing()
    box.program("micromamba", MICROMAMBA)
    code, _, err = box.run("--tools", "--check")
    assert code == 1 and "kubernetes-helm" in err and box.calls() == ""
    code, out, _ = box.run("--tools")
    assert code == 0 and "note: jaeger could not be had" in out and "--override-channels -c conda-forge actionlint" in box.calls()
    assert "/tools/postgresql-18 --override-channels -c conda-forge postgresql=18" in box.calls() and "/tools/valkey-9 " in box.calls()
    assert "/tools/c-ares-1.34 " in box.calls()
    (box.state / "calls").unlink()
    assert box.run("--tools")[0] == 0 and [c.split()[-1] for c in box.calls().splitlines()] == ["jaeger"]


def test_a_program_of_another_release_that_cannot_be_had_is_named_and_nothing_is_installed(box):
    box.missing()
    box.program("dpkg-deb", "#!/bin/sh\nexit 2\n")
    os.makedirs(box.env["GTM_TOOLS"] + "/etcd-forky/bin")
    code, out, _ = box.run("--tools")
    assert code == 0 and "note: etcd-3.5 could not be had" in out and "note: pgbouncer-forky could not be had" in out and "etcd-forky" not in out
    assert "download etcd-server etcd-client" in box.calls()
    assert all("--simulate" in call and "status=/dev/null" in call for call in box.calls().splitlines() if " install " in call)
    code, _, err = box.run("--tools", "--check")
    assert code == 1 and "etcd-3.5" in err


@pytest.mark.parametrize("found,named", [(("exit 1", "4.4.0", "26.0.0"), "GCC 16 as cc (or GCC 16 or Clang 22 in CC)"),
                                         (("exit 0", "3.31.6", "26.0.0"), "CMake 4.4"),
                                         (("exit 0", "4.10.0", "20.19.2"), "Node.js 26 with npm")])
def test_without_micromamba_an_old_toolchain_stops_it_before_apt(box, found, named):
    box.toolchain(*found)
    code, _, err = box.run("--page")
    assert code == 1 and f"too old: {named}. " in err and "micromamba" in err and box.calls() == ""
    assert box.run()[0] == int("Node" not in named)
    assert box.run("--page", "--list")[0] == 0


@pytest.mark.parametrize("missing,root", [((), True), (("jq",), True), (("jq",), False)])
def test_only_what_is_too_old_is_fetched_and_only_once(box, tmp_path, missing, root):
    box.missing(*missing)
    box.root(root)
    box.program("sudo", "#!/bin/sh\n")
    box.toolchain("exit 1", "3.25.1", "26.0.0")
    box.program("micromamba", MICROMAMBA_TOOLCHAIN)
    assert box.run("--check")[0] == 1 and box.calls() == ""
    code, out, err = box.run("--page")
    toolchain = tmp_path / "tools/toolchain/bin"
    assert code == 0 and f"PATH={toolchain}:$PATH" in out, err
    assert [call.split()[-1] for call in box.calls().splitlines()] == ["jq"] * bool(missing and root) + ["gcc=16", "cmake=4.4"]
    assert sorted(os.listdir(toolchain)) == ["cc", "cmake", "cpack", "ctest", "gcc", "gcov"]
    assert subprocess.check_output([toolchain / "cc", "x.c"], text=True) == "99.0 --sysroot=/ x.c\n"
    assert (tmp_path / "tools/gcc-16/lib/gcc/target/16/specs").read_text() == "link \n"
    (box.state / "calls").unlink()
    box.missing()
    assert box.run("--page")[0] == 0 and box.calls() == ""


def test_a_toolchain_that_cannot_be_fetched_is_a_failure(box):
    box.toolchain("exit 0", "3.25.1", "26.0.0")
    box.program("micromamba", "#!/bin/sh\nexit 1\n")
    code, _, err = box.run()
    assert code == 1 and "could not fetch cmake=4.4" in err and "/tools/cmake=4.4.log" in err


def test_the_compiler_in_cc_decides(box):
    box.program("micromamba", MICROMAMBA_TOOLCHAIN)
    box.env["CC"] = "other"
    code, _, err = box.run()
    assert code == 1 and "CC names other" in err and box.calls() == ""
    box.toolchain("exit 1", "4.4.0", "26.0.0")
    box.program("other", "#!/bin/sh\n")
    assert box.run()[0] == 0 and "micromamba" not in box.calls()


def test_a_strangers_policy_is_put_aside_and_comes_back(box):
    box.policy.write_text("#!/bin/sh\nexit 104\n")
    assert box.run()[0] == 0
    assert MARK in (box.state / "policy-seen").read_text()
    assert box.policy.read_text() == "#!/bin/sh\nexit 104\n"
    assert os.listdir(box.policy.parent) == ["policy-rc.d"]


def test_a_failed_install_leaves_no_policy_and_says_why(box):
    (box.state / "fail").touch()
    code, _, err = box.run()
    assert code == 1 and "stand-in failure" in err and "apt-get install failed" in err
    assert " update" in box.calls()
    assert not box.policy.exists()


def test_an_interrupted_install_leaves_no_policy(box):
    (box.state / "hang").touch()
    child = box.start()
    wait_for((box.state / "hanging").exists, "it hangs")
    assert MARK in box.policy.read_text()
    os.killpg(child.pid, signal.SIGTERM)
    child.communicate(timeout=30)
    assert child.returncode != 0
    assert not box.policy.exists()


def test_the_leftover_of_a_killed_run_goes(box):
    box.policy.write_text(f"#!/bin/sh\n{MARK}\nexit 101\n")
    assert box.run()[0] == 0
    assert not box.policy.exists()


def test_check_names_what_is_missing_and_touches_nothing(box):
    code, _, err = box.run("--check")
    assert code == 1 and "missing: jq" in err and box.calls() == ""


def test_without_root_it_says_what_to_install(box):
    box.root(False)
    code, _, err = box.run()
    assert code == 1 and "run it as root" in err and "jq" in err and box.calls() == ""


def test_elsewhere_than_debian_it_lists_what_is_needed(box):
    (box.bin / "dpkg-query").unlink()
    code, _, err = box.run()
    assert code == 1 and "with apt" in err and "libldns-dev" in err


def test_an_unknown_option_is_a_usage_error(box):
    assert box.run("--nonsense")[0] == 2
