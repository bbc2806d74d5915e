#!/usr/bin/python3
# SPDX-License-Identifier: Apache-2.0
"""Every kind of key that the product has in its store has a row in the table of what a recovery does with it.

A key is found where it is named: as a literal in a call of the store, or as a macro whose name says so in a folder that uses the store.
"""
import os
import re

import tree

TABLE = "gtm/coord/keys.c"
ROW = re.compile(r'\{"([^"]+)", GTM_KEY_')
KEY = r'"([a-z]+(?:/[^"]*)?)"'
IN_CALL = re.compile(r"\bgtm_(?:store_(?:get|list|watch|fetch|fetch_keys)|doc_read|docs_fetch)\([^,;]+,\s*" + KEY)
IN_MACRO = re.compile(r'^#define (?:\w*(?:PREFIX|KEY|HEAD)\w* +"([a-z]+/[^"]*)"|KEY +"([a-z]+)"|\w+ +"([a-z]+/(?:[a-z]+/)*)")', re.M)
IN_FORMAT = re.compile(r'snprintf\((?:key|out|batch->keys\[i\]),[^"]*"([a-z]+/)%')
# Parts of keys, and subjects of operations, orders and problems.
NO_KEYS = ("region/", "shift/", "pool/", "endpoint/")


def main():
    root = tree.root_argument()
    rows = ROW.findall(tree.read(root, TABLE)) if os.path.exists(os.path.join(root, TABLE)) else []
    texts = {path: tree.blank(tree.read(root, path), keep_strings=True) for path in tree.c_files(root)
             if path.startswith(("gtm/", "replication/")) and not path.startswith("gtm/ctl/")}
    folders = {os.path.dirname(p) for p, text in texts.items() if re.search("gtm_store_|gtm_docs?_", text)}
    folders |= {"gtm/model", "gtm/model/revision"} | {os.path.dirname(p) for p in texts if p.startswith("replication/core/")}
    problems, keys = [], 0
    for path, text in texts.items():
        for pattern in (IN_CALL, IN_MACRO, IN_FORMAT) if os.path.dirname(path) in folders else ():
            for found in pattern.finditer(text):
                key = found[found.lastindex]
                keys += 1
                if not key.startswith((*rows, *NO_KEYS)):
                    problems.append(f"{path}:{text.count(chr(10), 0, found.start()) + 1}: {key} has no row in {TABLE}")
    if rows != sorted(rows):
        problems.append(f"{TABLE}: its rows are not in the order of bytes")
    tree.finish("keys", problems, keys)


main()
