#!/usr/bin/python3
# SPDX-License-Identifier: Apache-2.0
"""What people look up is there. Every problem that gtm raises has a row in the table of problems, and no other has; the manual, the
OpenAPI file and whoever reads problems by name agree with that table. Each folder of code has a README.md of a screen; the files that
these and deploy/docs/ name exist.

With --write, it first generates the OpenAPI file's list of problems from the table."""
import glob
import os
import re
import sys
import textwrap

import tree

TABLE = "gtm/model/problem_kinds.c"
PAGE = "deploy/docs/problems.md"
OPENAPI = "deploy/openapi.yaml"
# Two words or more in one, in quotes: the name of a problem, but for the folders of gtm that name kinds of replies, and events.
NAME = re.compile(r'"((?:[A-Z][a-z]+){2,})"')
OTHER_NAMES = re.compile(r"^gtm/ctl/import/route53|^policies/capacity/load_file|^(tests|dns/key|gtm/providers|gtm/ctl)/"
                         r"|^gtm/api/(?!httpd|heartbeat|login|status)|/events[^/]*$"
                         r"|^gtm/model/(problem_|headline|tables/intent_tables_signal)|^gtm/capacity/signals/c")
# Who reads problems without raising them, and what finds the names there. In the web UI, other words of that shape are events and types.
READERS = ((r"^gtm/model/(problem_|headline)", NAME),
           (r"^gtm/ctl/.*\.c$", re.compile(r'"name",\s+' + NAME.pattern)),
           (r"^gtm/ui/src/", re.compile(r"(?:\bname [!=]== |\b(?:has|named|names\.includes)\((?:'\w+', )*)'(?!AbortError)((?:[A-Z][a-z]+){2,})'")),
           (r"^gtm/ui/src/say/verdict", re.compile(r"'((?:[A-Z][a-z]+){2,})'")),
           (r"^deploy/prometheus/", re.compile(r"\bname=" + NAME.pattern)))
ROW = re.compile(r'^    \{"(\w+)",(.*?)\},$', re.M | re.S)
ENUM = re.compile(r"^ *ProblemName:.*?x-extensible-enum: \[(.*?)\]", re.M | re.S)
HEADING = re.compile(r"^### (\w+)$", re.M)
LINK = re.compile(r"\]\(#(\w+)\)")
SCREEN = 30  # lines of a README
QUOTED = re.compile(r"`([a-z][\w./-]*(?:\*|\.[ch]))`")  # `store.h`, `store_etcd*`
PATH = re.compile(r"`((?:\.ci|deploy|dns|gtm|health|policies|replication|tests)/[\w./*-]*)`")  # from the top of the tree


def line_of(text, at):
    return text.count("\n", 0, at) + 1


def problems_in(root, paths):
    """Name → where it stands first."""
    found = {}
    for path in paths:
        if OTHER_NAMES.search(path):
            continue
        text = tree.blank(tree.read(root, path), keep_strings=True)
        for m in NAME.finditer(text):
            found.setdefault(m.group(1), f"{path}:{line_of(text, m.start())}")
    return found


def with_names(openapi, names):
    """The OpenAPI file with these as its list of problems."""
    found = ENUM.search(openapi)
    lines = textwrap.fill(", ".join(names), 140, initial_indent=" " * 8, subsequent_indent=" " * 8)
    return openapi[:found.start(1)] + "\n" + lines + openapi[found.end(1):]


def check_readers(root, names):
    found = []
    for path in tree.files(root):
        for pattern in (pattern for where, pattern in READERS if re.search(where, path)):
            text = tree.read(root, path)
            found += [f"{path}:{line_of(text, m.start())}: there is no problem {m[1]}" for m in pattern.finditer(text) if m[1] not in names]
    return found


def check_causes(table, page):
    """Each cause in the table of problems is in a row of the manual's table, left of its effect."""
    lists = {name: NAME.findall(causes) for name, causes in re.findall(r"(\w+)\[\] = \{([^{}]*)\};", table)}
    rows = [[re.findall(r"\w+", cell) for cell in row] for row in re.findall(r"^\|(.*?)\|(.*?)\|$", page, re.M)]
    return [f"{PAGE}:1: the table of causes lacks that {cause} causes {name}"
            for name, fields in ROW.findall(table) for used in re.findall(r"causes =\s+(\w+)", fields) for cause in lists[used]
            if not any(cause in left and name in right for left, right in rows)]


def check_problems(root, paths, write):
    table, text, openapi = (tree.read(root, path) for path in (TABLE, PAGE, OPENAPI))
    names = [name for name, _ in ROW.findall(table)]
    code, page, linked = problems_in(root, paths), HEADING.findall(text), LINK.findall(text)
    found = [f"{where}: {TABLE} has no row for {name}" for name, where in sorted(code.items()) if name not in names]
    found += [f"{TABLE}:1: nothing raises {name}" for name in names if name not in code]
    found += [f"{PAGE}:1: does not explain {name}" for name in names if name not in page]
    found += [f"{PAGE}:1: there is no problem {name}" for name in page if name not in names]
    found += [f"{PAGE}:1: the table at the top lacks {name}" for name in page if name.lower() not in linked]
    found += [f"{path}:1: the problems are not in alphabetical order" for path, listed in ((TABLE, names), (PAGE, page))
              if listed != sorted(set(listed))]
    if write:
        with open(os.path.join(root, OPENAPI), "w", encoding="utf-8") as f:
            f.write(with_names(openapi, names))
    elif re.findall(r"\w+", ENUM.search(openapi)[1]) != names:
        found.append(f"{OPENAPI}:1: its list of problems is outdated: run tests/lint/check_docs.py --write .")
    return found + check_readers(root, names) + check_causes(table, text)


def code_folders(paths):
    """Those that hold code, and those above them."""
    found = set()
    for folder in {os.path.dirname(p) for p in paths if not p.startswith("tests")}:
        while folder:
            found.add(folder)
            folder = os.path.dirname(folder)
    return sorted(found)


def check_paths(root, path, pattern, places):
    text = tree.read(root, path)
    return [f"{path}:{line_of(text, m.start())}: {m.group(1)} does not exist" for m in pattern.finditer(text)
            if not any(glob.glob(os.path.join(root, at, m.group(1))) for at in places)]


def check_readme(root, folder):
    path = f"{folder}/README.md"
    if not os.path.exists(os.path.join(root, path)):
        return [f"{path}:1: is missing: what does the folder do, and where is what?"]
    text = tree.read(root, path)
    found = [f"{path}:{SCREEN + 1}: has more than {SCREEN} lines"] if text.count("\n") > SCREEN else []
    return found + check_paths(root, path, QUOTED, (folder, "."))


def main():
    write = sys.argv[1:2] == ["--write"]
    if write:
        del sys.argv[1]
    root = tree.root_argument()
    paths = tree.c_files(root)
    problems = check_problems(root, paths, write)
    for folder in code_folders(paths):
        problems += check_readme(root, folder)
    for path in tree.files(root, ".md"):
        if path.startswith("deploy/docs/"):
            problems += check_paths(root, path, PATH, (".",))
    tree.finish("docs", problems, len(paths))


main()
