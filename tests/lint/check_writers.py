#!/usr/bin/python3
# SPDX-License-Identifier: Apache-2.0
"""Old never beats new: whoever writes says what stops a write that comes late.

A function that writes to the store over whatever is there (GTM_STORE_ANY) has a comment `lint: late - why`, within it or
right above it. A folder whose code commits, or writes or removes files, has a row in tests/WRITERS.md.
Only the folders in BY_HAND call gtm_store_commit; all others write their documents through gtm/coord/docs.h.
"""
import os
import re

import tree
from layers import layer_of

PAGE = "tests/WRITERS.md"
WAIVER = re.compile(r"lint: late\s*(?:\u2014|\u2013|-+)\s*\S.{5,}")
UNGUARDED = re.compile(r"(?<![=!<>]= )(?<![<>] )\bGTM_STORE_ANY\b")  # not where it is compared
WRITES = re.compile(r"(?<![\w.>])(?:gtm_(?:store|audit|journal|doc)_commit|gtm_docs_(?:write|sweep)|"
                    r"etcdc_commit|gtm_fs_write_\w+|unlink|unlinkat|remove|rename)\(")
CARRIES_OUT = ("gtm/coord/store_etcd_commit.c",)  # what others have asked for
COMMITS = re.compile(r"\bgtm_store_commit\(")
# These write many keys at once, or keys whose damaged value must not pass for an absent one. Subfolders do not count.
BY_HAND = ("gtm/coord", "gtm/traffic/state", "gtm/traffic/verdicts", "gtm/config", "gtm/cluster", "gtm/cluster/rollout", "gtm/operations",
           "gtm/zones/keyring", "gtm/zones/records", "gtm/failover/groups", "replication/agent")


def main():
    root = tree.root_argument()
    page = tree.read(root, PAGE) if os.path.exists(os.path.join(root, PAGE)) else ""
    named = {path if "." not in path else os.path.dirname(path) for path in re.findall(r"`([\w/.*]+)`", page)}
    paths = [path for path in tree.c_files(root) if path.endswith(".c") and not path.startswith("tests/")]
    problems = []
    for path in paths:
        text = tree.read(root, path)
        code = tree.blank(text)
        folder, lines, code_lines = os.path.dirname(path), text.split("\n"), code.split("\n")
        if WRITES.search(code) and folder not in named and layer_of(path) not in named:
            problems.append(f"{path}: it writes or removes, and {PAGE} has no row for `{folder}`")
        if COMMITS.search(code) and folder not in BY_HAND:
            problems.append(f"{path}: it commits by hand: use gtm/coord/docs.h")
        for name, first, last in tree.functions(code) if path not in CARRIES_OUT else ():
            if UNGUARDED.search("\n".join(code_lines[first - 1:last])) and not tree.waived(WAIVER, lines, first, last):
                problems.append(f"{path}:{first}: {name} writes over whatever is there: expect the revision that was seen, "
                                "or say in a comment `lint: late - why` what stops a late one")
    tree.finish("writers", problems, len(paths))


main()
