# SPDX-License-Identifier: Apache-2.0
"""deploy/examples/etcdc/follow.c, as a user would run it: it puts, lists, follows, and ends when told to. And the library as
a stranger has it: installed, or as a folder of his project."""
import os
import pathlib
import re
import shutil
import signal
import subprocess

import pytest

import harness
from cluster_harness import Etcd
from lengths import long

FOLLOW = pathlib.Path(os.environ.get("GTM_BUILD", "build")) / "tests" / "example_etcdc_follow"


@pytest.fixture(scope="module")
def etcd():
    if not shutil.which("etcd"):
        pytest.skip("etcd is not installed (deploy/install-deps brings it)")
    with Etcd(1) as started:
        yield started.urls[0]


def lines_of(process, count):
    return [process.stdout.readline().strip() for _ in range(count)]


def test_it_puts_lists_and_follows(etcd):
    args = [str(FOLLOW), etcd, "app/"]
    first = subprocess.Popen(args + ["app/a", "one"], stdout=subprocess.PIPE, text=True)
    try:
        assert lines_of(first, 1)[0].startswith("has app/a = one (revision ")
        second = subprocess.Popen(args + ["app/b", "two"], stdout=subprocess.PIPE, text=True)
        try:
            assert [x.split(" (")[0] for x in lines_of(second, 2)] == ["has app/a = one", "has app/b = two"]
            assert lines_of(first, 1)[0].startswith("put app/b = two (revision ")
        finally:
            second.send_signal(signal.SIGTERM)
            assert second.wait(10) == 0
    finally:
        first.send_signal(signal.SIGINT)
        assert first.wait(10) == 0


def test_it_says_what_is_wrong():
    done = subprocess.run([str(FOLLOW)], capture_output=True, text=True, timeout=20)
    assert done.returncode == 2 and "usage" in done.stderr
    done = subprocess.run([str(FOLLOW), "localhost:2379", "a"], capture_output=True, text=True, timeout=20)
    assert done.returncode == 1 and "http://HOST:PORT" in done.stderr
    done = subprocess.run([str(FOLLOW), f"http://{harness.address(2)}:1", "a"], capture_output=True, text=True, timeout=20)
    assert done.returncode == 1 and "no connection" in done.stderr


def sh(command, folder, prefix=None):
    """What it printed; a compiler must have nothing to say."""
    env = dict(os.environ)
    if prefix:
        lib = next(prefix.rglob("libetcdc.so")).parent
        env.update(PKG_CONFIG_PATH=f"{lib}/pkgconfig", LD_LIBRARY_PATH=str(lib), CMAKE_PREFIX_PATH=str(prefix))
    done = subprocess.run(["sh", "-ec", command], cwd=folder, env=env, capture_output=True, text=True, timeout=900)
    assert done.returncode == 0 and not done.stderr, done.stdout + done.stderr
    return done.stdout


@pytest.fixture(scope="module", name="prefix")
def fixture_prefix(tmp_path_factory):
    if re.search("^GTM_(ASAN|UBSAN|TSAN|COVERAGE|FUZZ):BOOL=ON", (harness.BUILD / "CMakeCache.txt").read_text(), re.M):
        pytest.skip("the library is not built with sanitizers")
    prefix = tmp_path_factory.mktemp("prefix")
    for component in ("libetcdc0", "libetcdc-dev"):
        sh(f"cmake --install '{harness.BUILD.resolve()}' --prefix . --component {component}", prefix)
    return prefix


def greets(program, etcd, folder, prefix=None):
    return re.fullmatch(r"hello, revision \d+\n", sh(f"{program} {etcd}", folder, prefix))


def test_the_program_of_the_page(etcd, prefix, tmp_path):
    page = (prefix / "share/doc/libetcdc-dev/README.md").read_text()
    (tmp_path / "greet.c").write_text(re.search("```c\n(.*?)```", page, re.S)[1])
    sh(re.search(r"```sh\n(.*)\n\./greet http://.*\n```", page)[1], tmp_path, prefix)
    assert greets("./greet", etcd, tmp_path, prefix) and "[libetcdc.so.0]" in sh("readelf -d greet", tmp_path)
    static = re.search(r"`libetcdc\.a (.*?)`", page)[1]
    sh(f"cc greet.c -o alone -I{prefix}/include {next(prefix.rglob('libetcdc.a'))} {static}", tmp_path, prefix)
    assert greets("./alone", etcd, tmp_path)


@long
def test_it_builds_in_the_source_tree_as_it_did_in_the_first_release(etcd, prefix, tmp_path):
    (tmp_path / "greet.c").write_text(re.search("```c\n(.*?)```", (prefix / "share/doc/libetcdc-dev/README.md").read_text(), re.S)[1])
    build = harness.BUILD.resolve()
    sh(f"cc -std=c23 -I'{harness.ROOT}' greet.c '{build}/libgtm_etcdc.a' '{build}/libgtm_base.a' -o greet "
       "$(pkg-config --libs libcurl libevent_core libevent_openssl libevent_pthreads libcjson openssl liburcu-qsbr libidn2) -lm", tmp_path)
    assert greets("./greet", etcd, tmp_path)


def test_it_exports_what_its_headers_declare_and_nothing_else(prefix):
    text = re.sub(r"/\*.*?\*/", "", "".join(path.read_text() for path in prefix.rglob("*.h")), flags=re.S)
    declared = set(re.findall(r"^(?!static|typedef)[a-z][\w *]*?\b((?:etcdc|gtm)_\w+)\(", text, re.M))
    exported = re.findall(r" [^A] (\w+)(\S*)", sh(f"nm -D --defined-only {next(prefix.rglob('libetcdc.so'))}", prefix))
    assert {name for name, _ in exported} == declared and all(version.startswith("@@ETCDC_") for _, version in exported)
    inside = re.findall(r" [A-Z] (\S+)", sh(f"nm -g --defined-only {next(prefix.rglob('libetcdc.a'))}", prefix))
    assert inside and not [name for name in inside if not name.startswith(("etcdc_", "gtm_", "base__", "http__"))]


# A host of plug-ins that uses cJSON itself, which keeps the allocator that etcdc gave it.
HOST = r"""#include <cjson/cJSON.h>
#include <dlfcn.h>
int main(int argc, char **argv)
{
    void *plugin = dlopen("./plugin.so", RTLD_NOW);
    int (*greet)(int, char **) = plugin ? dlsym(plugin, "main") : 0;
    if (!greet || greet(argc, argv) || dlclose(plugin))
        return 1;
    cJSON_Delete(cJSON_CreateObject());
    return 0;
}
"""


def test_a_program_goes_on_after_it_has_unloaded_the_library(etcd, prefix, tmp_path):
    (tmp_path / "greet.c").write_text(re.search("```c\n(.*?)```", (prefix / "share/doc/libetcdc-dev/README.md").read_text(), re.S)[1])
    (tmp_path / "host.c").write_text(HOST)
    sh("cc -shared -fPIC greet.c -o plugin.so $(pkg-config --cflags --libs etcdc) && cc host.c -o host -lcjson -ldl", tmp_path, prefix)
    assert greets("./host", etcd, tmp_path, prefix)


def test_each_header_stands_alone_in_c_and_cpp(prefix):
    headers = " ".join(map(str, prefix.rglob("*.h")))
    for compiler in ("cc -x c -std=c99", "c++ -x c++ -std=c++11"):
        sh(f"{compiler} -pedantic -Wall -Wextra -Iinclude -fsyntax-only {headers}", prefix)


def lead_and_follow(folder, etcd):
    """The first of two leads, and the second when the first has gone."""
    with subprocess.Popen([folder / "lead", etcd, "first"], stdout=subprocess.PIPE, text=True) as first:
        try:
            fence = int(re.fullmatch(r"first leads, fence (\d+)", lines_of(first, 1)[0])[1])
            with subprocess.Popen([folder / "lead", etcd, "second"], stdout=subprocess.PIPE, text=True) as second:
                first.terminate()
                try:
                    assert int(re.fullmatch(r"second leads, fence (\d+)", lines_of(second, 1)[0])[1]) > fence
                finally:
                    second.terminate()
        finally:
            first.terminate()
    assert (first.returncode, second.returncode) == (0, 0)
    with subprocess.Popen([folder / "follow", etcd, "cmake/", "cmake/a", "one"], stdout=subprocess.PIPE, text=True) as follow:
        line = lines_of(follow, 1)[0]
        follow.terminate()
    assert line.startswith("has cmake/a = one")


@long
def test_the_installed_examples_by_cmake(etcd, prefix, tmp_path):
    sh(f"cmake -G Ninja -S {prefix}/share/doc/libetcdc-dev/examples -B . -DCMAKE_CXX_FLAGS='-Wall -Wextra -pedantic -Werror' && ninja",
       tmp_path, prefix)
    lead_and_follow(tmp_path, etcd)


PARENT = """cmake_minimum_required(VERSION 4.4)
project(parent C CXX)
macro(settings into)
  get_cmake_property(names VARIABLES)
  list(FILTER names INCLUDE REGEX "^(CMAKE|PROJECT|BUILD|CPACK|GTM)_")
  foreach(name ${names})
    file(APPEND ${CMAKE_BINARY_DIR}/${into} "${name}=${${name}}\n")
  endforeach()
endmacro()
settings(before)
add_subdirectory(gtm)
settings(after)
add_executable(follow gtm/deploy/examples/etcdc/follow.c)
add_executable(lead gtm/deploy/examples/etcdc/lead.cpp)
target_link_libraries(follow etcdc::static)
target_link_libraries(lead etcdc::etcdc)
"""


@long
def test_as_a_folder_of_another_project(etcd, tmp_path):
    (tmp_path / "CMakeLists.txt").write_text(PARENT)
    (tmp_path / "gtm").symlink_to(harness.ROOT)
    said = sh("cmake -G Ninja -B out && ninja -C out && cmake --install out --prefix installed", tmp_path)
    assert (tmp_path / "out/before").read_text() == (tmp_path / "out/after").read_text()
    assert not re.search("ldns|yaml|urcu|cbc|cmocka|libpq", said) and not (tmp_path / "installed").exists()
    lead_and_follow(tmp_path / "out", etcd)


@long
def test_as_a_project_by_itself(etcd, tmp_path):
    sh(f"cmake -G Ninja -S '{harness.ROOT}/gtm/etcdc' -B lib -DCMAKE_BUILD_TYPE=Debug && ninja -C lib", tmp_path)
    sh("cmake --install lib --prefix installed", tmp_path)
    sh(f"cmake -G Ninja -S '{harness.ROOT}/deploy/examples/etcdc' -B out && ninja -C out", tmp_path, tmp_path / "installed")
    lead_and_follow(tmp_path / "out", etcd)
