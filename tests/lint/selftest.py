#!/usr/bin/python3
# SPDX-License-Identifier: Apache-2.0
"""Proves that every lint check goes red: each case is a small tree that is clean but for one thing.

A case is (check, path, content, words that the output must hold); content None removes the file. The clean tree
itself must pass every check, else a red would prove nothing.
"""
import hashlib
import os
import shutil
import subprocess
import sys
import tempfile

HERE = os.path.dirname(os.path.abspath(__file__))
HEAD = "/* SPDX-License-Identifier: Apache-2.0\n *\n * A unit for the self-test.\n */\n"


def header(guard, body):
    return f"{HEAD}#ifndef {guard}\n#define {guard}\n\n{body}\n#endif\n"


PAGE = {"build.js": "", "package-lock.json": "{}", "src/main.tsx": "", "tsconfig.json": "{}"}
PAGE_MADE = "/* " + hashlib.sha256("".join(f"{path}\0{text}\0" for path, text in PAGE.items()).encode()).hexdigest() + " */\n"

CLEAN = {
    **{f"gtm/ui/{path}": text for path, text in PAGE.items()},
    "gtm/ui/dist/app.js": PAGE_MADE,
    ".clang-format": None,  # the tree's own, copied
    "gtm/base/thing.h": header("GTM_BASE_THING_H", "int gtm_thing(int x);\n"),
    "gtm/base/thing.c": HEAD + '#include "gtm/base/thing.h"\n\nint gtm_thing(int x)\n{\n    return x + 1;\n}\n',
    "gtm/base/clock.h": header("GTM_BASE_CLOCK_H", "int gtm_clock(void);\n"),
    "gtm/model/m.h": header("GTM_MODEL_M_H", '#include "gtm/base/thing.h"\n\ntypedef struct gtm_m *(*gtm_m_cb)(int);\n'),
    "dns/wire/name.h": header("GTM_DNS_WIRE_NAME_H", '#include "gtm/model/m.h"\n'),
    "policies/steer.h": header("GTM_POLICIES_STEER_H", '#include "gtm/model/m.h"\n\n#include <math.h>\n'),
    "gtm/daemon/wire.h": header("GTM_DAEMON_WIRE_H", '#include "dns/wire/name.h"\n#include "policies/steer.h"\n'),
    "gtm/base/thing_int.h": header("GTM_BASE_THING_INT_H", "int gtm__thing(int x);\n"),
    "gtm/traffic/state/state.h": header("GTM_TRAFFIC_STATE_STATE_H", '#include "gtm/traffic/state/facts.h"\n'),
    "gtm/traffic/state/facts.h": header("GTM_TRAFFIC_STATE_FACTS_H", "int gtm_facts(int x);\n"),
    "gtm/coord/keys.c": HEAD + 'const struct kind kinds[] = {\n    {"old/", GTM_KEY_KEPT, 0},\n};\n',
    "gtm/model/old.h": header("GTM_MODEL_OLD_H", '#define GTM_OLD_PREFIX "old/"\n'),
    "README.md": "# x\n\nRun `tests/run`.\n",
    "gtm/traffic/state/told.c": HEAD + 'static const char *const name = "ThingBroken";\n',
    "deploy/docs/problems.md": "[ThingBroken](#thingbroken)\n\n### ThingBroken\nBuy a new one.\n",
    "gtm/model/problem_kinds.c": HEAD + 'const char *const titles[][2] = {\n    {"ThingBroken", "It is broken"},\n};\n',
    "deploy/openapi.yaml": "# SPDX-License-Identifier: Apache-2.0\nProblemName:\n  x-extensible-enum: [ThingBroken]\n",
    **{f"{folder}/README.md": "# x\n" for folder in ("dns", "dns/wire", "gtm", "gtm/api", "gtm/base", "gtm/daemon", "gtm/model",
                                                     "gtm/coord", "gtm/traffic", "gtm/traffic/state", "policies")},
    "tests/COMPLAINTS.md": "| symptom | from | tests |\n|---|---|---|\n| it hangs | x | `test_it_hangs`, `it_hangs` |\n",
    "tests/e2e/api/test_x.py": "# SPDX-License-Identifier: Apache-2.0\ndef test_it_hangs():\n    pass\n",
    ".ci/short.map": "e2e/x 1 1 gtm/base/thing.c\n",
    ".ci/long.map": "",
    "tests/sim/x.c": HEAD + "const struct scenario all[] = {SCENARIO(it_hangs)};\n",
    "tests/run": "#!/bin/sh\n# SPDX-License-Identifier: Apache-2.0\necho fine\n",
}


def body(lines):
    return "".join("    gtm_thing(1);\n" for _ in range(lines))


def c_with(text, include=""):
    return f"{HEAD}{include}\n{text}"


def function(text):
    return c_with(f"int f(char *a, const char *b);\nint f(char *a, const char *b)\n{{\n{text}    return 0;\n}}\n")


def includes(target):
    return c_with("", f"#include {target}\n")


LONG = "int f(void)\n{\n" + body(70) + "    return 0;\n}\n"
WAIVER = "/* lint: size - " + "a table reads best in one piece */\n"
UNFINISHED = "/* TO" + "DO: later */\n"

RED = [
    ("keys", "gtm/traffic/state/x.c", HEAD + '#define X_PREFIX "new/"\nint x = gtm_store_get;\n', "new/ has no row"),
    ("keys", "gtm/traffic/state/x.c", HEAD + 'int x = gtm_store_list(store, "new/", f, 0);\n', "new/ has no row"),
    ("page", "gtm/ui/src/main.tsx", "changed", "was made of other sources"),
    ("page", "gtm/ui/src/new.ts", "", "was made of other sources"),
    ("page", "gtm/ui/dist/app.js", PAGE_MADE + "".join(hashlib.sha256(bytes(n)).hexdigest() for n in range(5000)), "at most 150000"),
    ("layers", "dns/x.c", includes('"policies/steer.h"'), "dns must not include policies"),
    ("layers", "dns/zone/x.c", includes('"policies/steer.h"'), "dns/zone must not include policies"),  # in order, but a wing
    ("layers", "gtm/base/x.c", includes('"gtm/model/m.h"'), "gtm/base must not include gtm/model"),
    ("layers", "policies/x.c", includes('"dns/wire/name.h"'), "policies must not include dns"),
    ("layers", "gtm/ctl/x.c", includes('"gtm/daemon/wire.h"'), "gtm/ctl must not include gtm/daemon"),
    ("layers", "gtm/model/x.c", includes('"tests/support/x.h"'), "does not exist"),
    ("layers", "dns/x.c", includes('"name.h"'), "does not exist from the root"),
    ("layers", "dns/x.c", includes("<cjson/cJSON.h>"), "cJSON only"),
    ("layers", "dns/x.c", includes("<urcu/urcu-qsbr.h>"), "liburcu only"),
    ("layers", "policies/x.c", includes('"gtm/base/clock.h"'), "reads no clock"),
    ("layers", "policies/x.c", includes("<sys/socket.h>"), "no input or output"),
    ("layers", "policies/x.c", c_with("long f(void)\n{\n    return time(0);\n}\n"), "time()"),
    ("layers", "policies/x.c", function('    fprintf(stderr, "x");\n'), "fprintf()"),
    ("layers", "policies/x.c", function("    localtime_r(0, 0);\n"), "localtime_r()"),
    ("layers", "tests/../gtm/other/x.c", includes('"gtm/base/thing.h"'), "folder is in no layer"),
    ("layers", "gtm/traffic/state/x.c", includes('"gtm/daemon/wire.h"'), "gtm/traffic/state must not include gtm/daemon"),
    ("layers", "gtm/api/x.c", includes('"gtm/traffic/state/facts.h"'), "others include gtm/traffic/state/state.h"),
    ("layers", "gtm/api/x.c", includes('"gtm/base/thing_int.h"'), "never leaves its folder"),
    ("sizes", "dns/x.c", c_with(LONG), "function f has 74 lines"),
    ("sizes", "dns/x.c", c_with("int f(void) {\n" + body(70) + "}\n"), "function f has 72 lines"),
    ("sizes", "dns/x.c", c_with("struct s {\n    int a;\n};\n" + "static int\nf(int a,\n  int b)\n{\n" + body(60) + "}\n"),
     "function f has 65 lines"),
    ("sizes", "dns/x.c", c_with(WAIVER + "int g(void)\n{\n    return 1;\n}\n\n" + LONG), "function f has 74 lines"),
    ("sizes", "dns/x.c", c_with(LONG.replace("    return 0;\n", "    return '}';\n/*\n}\n*/\n")), "function f has 77"),
    ("sizes", "dns/x.c", c_with("int x;\n" * 600), "at most 600"),
    ("sizes", "gtm/ctl/main.c", c_with("int x;\n" * 150), "at most 150"),
    ("banned", "dns/x.c", function("    strcpy(a, b);\n"), "strcpy() is banned"),
    ("banned", "dns/x.c", function("    return atoi (b);\n"), "atoi() is banned"),
    ("banned", "tests/unit/test_x.c", function("    sprintf(a, b);\n"), "sprintf() is banned"),
    ("banned", "dns/x.c", function("    system(b);\n"), "system() is banned"),
    ("banned", "dns/x.c", function("    free(a);\n"), "free(): use gtm/base/mem.h"),
    ("banned", "dns/x.c", function("    a = strdup(b);\n"), "strdup(): use gtm/base/mem.h"),
    ("banned", "dns/x.h", c_with("typedef struct {\n    int a;\n} x_t;\n"), "no typedef of structs"),
    ("banned", "dns/x.h", c_with("typedef struct x x_t;\n"), "no typedef of structs"),
    ("banned", "dns/x.c", c_with(UNFINISHED), "unfinished work"),
    ("banned", "README.md", "see /wo" + "rk/shared/notes.md\n", "path of somebody"),
    ("banned", "deploy/start", "#!/bin/sh\ncd /wo" + "rk/main\n", "path of somebody"),
    ("headers", "dns/x.h", header("GTM_DNS_Y_H", "int x(void);\n"), "guard must be GTM_DNS_X_H"),
    ("headers", "dns/x.h", HEAD + "#pragma once\n", "guard must be"),
    ("headers", "dns/x.c", "int x;\n", "first line must carry"),
    ("headers", "dns/x.c", "/* SPDX-License-Identifier: Apache-2.0 */\nint x;\n", "go on to say"),
    ("headers", "dns/x.h", header("GTM_DNS_X_H", "size_t x(void);\n"), "does not compile alone"),
    ("headers", "tests/lint/x.py", "print(1)\n", "licence line is missing"),
    ("format", "dns/x.c", c_with("int f( void ){return 0;}\n"), "clang-format -i"),
    ("layout", "notes.txt", "a\n", "does not belong"),
    ("layout", "deploy/plain", "#!/bin/sh\n", "not executable"),
    ("layout", "README.md", "Run `tests/gone`.\n", "tests/gone does not exist"),
    ("layout", "README.md", "```sh\ndeploy/gone   # x\n```\n", "deploy/gone does not exist"),
    ("layout", "deploy/man/x.8", ".Dd\n.Sh NAME\n", "mandoc says"),
    ("layout", "tests/e2e/api/test_y.py", "from test_x import check\n", "test_y.py:1: imports test_x"),
    ("layout", "tests/e2e/harness/y.py", "def f():\n    import os, test_x as x\n", "y.py:2: imports test_x"),
    ("docs", "gtm/traffic/state/x.c", c_with('static const char *const name = "OtherBroken";\n'), "has no row for OtherBroken"),
    ("docs", "gtm/traffic/state/told.c", c_with("int x;\n"), "nothing raises ThingBroken"),
    ("docs", "deploy/docs/problems.md", "### ThingBroken\n", "the table at the top lacks ThingBroken"),
    ("docs", "deploy/docs/problems.md", "# x\n", "does not explain ThingBroken"),
    ("docs", "deploy/docs/problems.md", "### ThingGone\n", "there is no problem ThingGone"),
    ("docs", "deploy/openapi.yaml", "ProblemName:\n  x-extensible-enum: [ThingBroken, ThingGone]\n", "list of problems is outdated"),
    ("docs", "gtm/model/headline.c", function('    says(a, "/name", "ThingGone");\n'), "there is no problem ThingGone"),
    ("docs", "gtm/ctl/x.c", function('    ctl_has(a, "name", "ThingGone");\n'), "there is no problem ThingGone"),
    ("docs", "gtm/ui/src/x.ts", "name === 'ThingGone'\n", "there is no problem ThingGone"),
    ("docs", "deploy/prometheus/x.yaml", 'gtm_problem_info{name="ThingGone"}\n', "there is no problem ThingGone"),
    ("docs", "gtm/model/problem_kinds.c", HEAD + 'own[] = {"ThingBroken"};\n    {"ThingBroken", "It is", .causes = own},\n',
     "lacks that ThingBroken causes ThingBroken"),
    ("docs", "gtm/traffic/publish/x.c", c_with("int x;\n"), "gtm/traffic/publish/README.md:1: is missing"),
    ("docs", "gtm/base/README.md", "`thing.*` and `gone*`\n", "gone* does not exist"),
    ("docs", "deploy/docs/x.md", "`tests/run` and `gtm/base/gone.h`\n", "gtm/base/gone.h does not exist"),
    ("docs", "gtm/base/README.md", "# x\n" * 40, "more than 30 lines"),
    ("prose", "deploy/docs/guides/x.md", "word " * 25001, "guides/:1: has 25001 words"),
    ("prose", "deploy/docs/x.md", "word " * 140001, "may have 140000"),
    ("prose", "deploy/docs/reference/figures.md", "word " * 3001, "has 3001 words"),
    ("prose", "replication/x.c", function("    repl_mind_save(a);\n"), "'mind' tells a newcomer nothing"),
    ("prose", "gtm/capacity/x.c", function("    look(a);\n"), "'look' tells a newcomer nothing"),
    ("prose", "README.md", "# x\n\n" + "word\n" * 61, "the first paragraph has 61 words"),
    ("prose", "README.md", "# x\n\nText.\n\n| a |\n|---|\n" + "| b |\n" * 13, "13 table rows"),
    ("prose", "deploy/docs/start/x.md", "```sh\nx\n```\n\n`a` Mends `b`.\n", "x.md:5: write 'fix' instead of 'Mends'"),
    ("prose", "README.md", "# x\n\nThe **rule is in\nforce**.\n", "write 'active' instead of 'in force'"),
    ("complaints", "tests/e2e/api/test_x.py", "def test_it_hangs_no_more():\n    pass\n", "there is no test test_it_hangs"),
    ("complaints", "tests/sim/x.c", c_with("static void it_hangs(void);\n/* SCENARIO(it_hangs) */\n"), "there is no test it_hangs"),
    ("complaints", "tests/COMPLAINTS.md", "| a | b | c |\n|---|---|---|\n| it hangs | x | later |\n", "names no test"),
    ("complaints", "tests/WRITERS.md", "| a | b | c |\n|---|---|---|\n| x | y | `gone` |\n", "there is no test gone"),
    ("maps", "tests/e2e/api/test_y.py", "", "short.map:1: lacks e2e/y: run tests/maps.py"),
    ("maps", "tests/e2e/api/test_x.py", "@long\ndef test_it(): pass\n", "long.map:1: lacks e2e/x: run tests/maps.py"),
    ("maps", "tests/install/test_y.py", "", "long.map:1: lacks install/y: run tests/maps.py"),
    ("maps", ".ci/long.map", "e2e/x 1 1\n", "names e2e/x, which has no long tests: run tests/maps.py"),
    ("maps", ".ci/short.map", "e2e/x 1 1 dns/gone.c\n", "names dns/gone.c, which is gone: run tests/maps.py"),
    ("maps", ".ci/short.map", "e2e/x 3001 1\n", "the shard features takes about 51 minutes"),
    ("writers", "dns/x.c", function("    gtm_thing(GTM_STORE_ANY);\n"), "writes over whatever is there"),
    ("writers", "dns/x.c", function("    unlink(a);\n"), "has no row for `dns`"),
    ("writers", "gtm/capacity/x.c", function("    gtm_store_commit(a);\n"), "commits by hand"),
    ("shell", "deploy/start", '#!/bin/sh\ncd "$1"\nfor f in $(ls *.c); do [ $f = "a" ] && let x=1; done\n', "findings"),
]
# Must stay clean: what a naive check would flag.
GREEN = [
    ("complaints", "tests/WRITERS.md", "| a | b | c |\n|---|---|---|\n| x | y | no test |\n"),
    ("writers", "dns/x.c", function("    /* lint: late - its own key. */\n    gtm_thing(GTM_STORE_ANY);\n")),
    ("writers", "dns/x.c", function("    gtm_thing(b != GTM_STORE_ANY);\n    ops->remove(a);\n")),
    ("layers", "gtm/base/json.c", includes("<cjson/cJSON.h>")),
    ("layers", "gtm/base/rcu.c", includes("<urcu/urcu-qsbr.h>")),
    ("layers", "tests/unit/test_x.c", includes('"policies/steer.h"') + '#include "dns/wire/name.h"\n'),
    ("layers", "tests/unit/test_x.c", includes('"test_x.c"')),
    ("layers", "gtm/api/x.c", includes('"gtm/traffic/state/state.h"')),
    ("layers", "gtm/traffic/state/x.c", includes('"gtm/traffic/state/facts.h"')),
    ("layers", "dns/x.c", c_with('/*\n#include "policies/steer.h"\n*/\n')),
    ("layers", "policies/x.c", function('    snprintf(a, 1, "x");\n') + "#include <stdio.h>\n"),
    ("sizes", "dns/x.c", c_with(WAIVER + LONG)),
    ("sizes", "dns/x.c", c_with(LONG.replace("{\n", "{\n    " + WAIVER))),
    ("sizes", "dns/x.c", c_with(LONG.replace(body(70), body(50)) * 3)),
    ("sizes", "dns/x.c", HEAD + WAIVER + "int x;\n" * 600),
    ("sizes", "dns/x.c", c_with("static const int t[] = {\n" + "    1,\n" * 90 + "};\n")),
    ("banned", "dns/x.c", function('    /* strcpy(a, b) is banned */\n    a = "free(x)";\n    ops->free(a);\n')),
    ("banned", "gtm/base/mem.c", function("    free(a);\n")),
    ("banned", "dns/x.c", function("    /* lint: libc free - ldns allocated it */\n    free(a);\n")),
    ("banned", "dns/x.c", function("    gtm_free(a);\n    gtm_strdup(b);\n    my_system(b);\n")),
    ("docs", "gtm/base/README.md", "`thing.*`, `gtm/model/m.h`, `thing_*/` and `_int.h`\n"),
    ("docs", "gtm/api/x.c", c_with('/* "OtherBroken" */\nstatic const char *const kind = "ThingList";\n')),
    ("prose", "deploy/docs/guides/x.md", "word " * 25000),
    ("prose", "replication/x.c", function('    /* look(a) */\n    a->look(amend, reminder, "mind.json");\n')),
    ("prose", "README.md", "# x\n\n" + "word\n" * 60 + "\nMore.\n\n| a |\n|---|\n" + "| b |\n" * 12),
    ("prose", "deploy/docs/x.md", 'We recommend "scouts", *intent*, INTENT, `in force`, a vantage point and [x](#anew).\n```\nanew\n```\n'),
    ("layout", "README.md", "`build/bin/gtmd`, `a/b`, `gtm/base/thing.h` and `lint: size`\n"),
    ("banned", "README.md", "a path like /tmp/net" + "work/x and https://h.example/wo" + "rk/x\n"),
]


def write(root, path, content):
    full = os.path.normpath(os.path.join(root, path))
    os.makedirs(os.path.dirname(full), exist_ok=True)
    with open(full, "w", encoding="utf-8") as f:
        f.write(content)
    # The case of a script without its mode is called plain.
    if content.startswith("#!") and not full.endswith("plain"):
        os.chmod(full, 0o755)


def check(name, root):
    suffix = "sh" if name in ("format", "shell") else "py"
    run = subprocess.run([os.path.join(HERE, f"check_{name}.{suffix}"), root], text=True, check=False,
                         stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
    return run.returncode, run.stdout


def clean_tree(root):
    for path, content in CLEAN.items():
        if content is None:
            shutil.copy(os.path.join(HERE, "../..", path), os.path.join(root, path))
        else:
            write(root, path, content)


# Folder, source: who calls whom. Only the second pair runs against the order.
CALLS = [
    ({"gtm/traffic/state": "int lower(void);\nint lower(void) { return 1; }\n",
      "gtm/api": "int lower(void);\nint upper(void);\nint upper(void) { return lower(); }\n"}, ""),
    ({"gtm/traffic/state": "int upper(void);\nint lower(void);\nint lower(void) { return upper(); }\n",
      "gtm/api": "int upper(void);\nint upper(void) { return 1; }\n"}, "gtm/traffic/state must not call upper() of gtm/api"),
]


def links_failures():
    for sources, words in CALLS:
        with tempfile.TemporaryDirectory() as build:
            listed = ""
            for folder, text in sources.items():
                obj = f"CMakeFiles/x.dir/{folder}/x.c.o"
                write(build, f"{folder}/x.c", text)
                os.makedirs(os.path.dirname(os.path.join(build, obj)))
                subprocess.run(["cc", "-c", f"{folder}/x.c", "-o", obj], cwd=build, check=True)
                listed += f"build {obj}: C_COMPILER {folder}/x.c\n"
            write(build, "build.ninja", listed)
            code, out = check("links", build)
        if code != (1 if words else 0) or words not in out:
            yield f"links: wanted '{words}', got exit {code} and:\n{out}"


def failures():
    yield from links_failures()
    with tempfile.TemporaryDirectory() as root:
        clean_tree(root)
        for name in sorted({case[0] for case in RED}):
            code, out = check(name, root)
            if code != 0:
                yield f"{name}: the clean tree is not clean:\n{out}"
    for name, path, content, words in RED:
        with tempfile.TemporaryDirectory() as root:
            clean_tree(root)
            write(root, path, content)
            code, out = check(name, root)
            if code != 1 or words not in out:
                yield f"{name}: {path}: wanted exit 1 and '{words}', got exit {code} and:\n{out}"
    for name, path, content in GREEN:
        with tempfile.TemporaryDirectory() as root:
            clean_tree(root)
            write(root, path, content)
            code, out = check(name, root)
            if code != 0:
                yield f"{name}: {path}: wanted exit 0, got exit {code} and:\n{out}"
    with tempfile.TemporaryDirectory() as root:
        for name in sorted({case[0] for case in RED}):
            code, out = check(name, root)
            if code == 0:
                yield f"{name}: an empty tree must not pass"


def main():
    found = list(failures())
    for text in found:
        print(text)
    print(f"selftest: {len(RED)} red and {len(GREEN)} green cases, {len(found)} wrong")
    sys.exit(1 if found else 0)


main()
