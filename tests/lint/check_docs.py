#!/usr/bin/python3
# SPDX-License-Identifier: Apache-2.0
"""What people look up is there: every problem that gtm can tell has a heading in deploy/docs/problems.md, a title and a place in
the OpenAPI file, and no other has; each folder of code has a README.md of a screen; the files that these and deploy/docs/ name
exist."""
import glob
import os
import re

import tree

PAGE = "deploy/docs/problems.md"
# Two words or more in one, in quotes: the name of a problem, but for the folders of gtm that name kinds of replies, and events.
NAME = re.compile(r'"((?:[A-Z][a-z]+){2,})"')
OTHER_NAMES = re.compile(r"^gtm/ctl/import/route53|^policies/capacity/load_file|^(tests|dns/key|gtm/providers|gtm/ctl)/"
                         r"|^gtm/api/(?!httpd|heartbeat|login|status)|/events[^/]*$"
                         r"|^gtm/model/tables/intent_tables_signal|^gtm/capacity/signals/c")
# Where else all names stand, in the same order: the file, and what finds them in it.
LISTS = {"gtm/api/problem_titles.c": lambda text: re.findall(r'^    \{"(\w+)",', text, re.M),
         "deploy/openapi.yaml": lambda text: re.findall(r"\w+", "".join(re.findall(r"ProblemName:.*?x-extensible-enum: \[(.*?)\]", text, re.S)))}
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


def check_problems(root, paths):
    text = tree.read(root, PAGE) if os.path.exists(os.path.join(root, PAGE)) else ""
    code, page = problems_in(root, paths), HEADING.findall(text)
    linked = LINK.findall(text)
    found = [f"{where}: {PAGE} does not explain {name}" for name, where in sorted(code.items()) if name not in page]
    found += [f"{PAGE}:1: nothing tells {name}" for name in page if name not in code]
    found += [f"{PAGE}:1: the table at the top lacks {name}" for name in page if name.lower() not in linked]
    if page != sorted(page):
        found.append(f"{PAGE}:1: the names are not in alphabetical order")
    for path, find in LISTS.items():
        names = find(tree.read(root, path)) if os.path.exists(os.path.join(root, path)) else []
        found += [f"{path}:1: lacks the problem {name}" for name in page if name not in names]
        found += [f"{path}:1: {PAGE} does not have {name}" for name in names if name not in page]
        if names != sorted(set(names)):
            found.append(f"{path}:1: the problems are not in alphabetical order")
    return found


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
    root = tree.root_argument()
    paths = tree.c_files(root)
    problems = check_problems(root, paths)
    for folder in code_folders(paths):
        problems += check_readme(root, folder)
    for path in tree.files(root, ".md"):
        if path.startswith("deploy/docs/"):
            problems += check_paths(root, path, PATH, (".",))
    tree.finish("docs", problems, len(paths))


main()
