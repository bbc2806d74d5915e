#!/usr/bin/python3
# SPDX-License-Identifier: Apache-2.0
"""Moves the inputs of a fuzz target between tests/fuzz/corpus/TARGET.txt and a folder with a file for each.

    tests/fuzz/corpus.py unpack TARGET FOLDER
    tests/fuzz/corpus.py pack TARGET FOLDER      the folder's files replace the corpus

To add a seed, unpack, add a file whose name says what it shows, and pack. A line is "NAME BASE64". Inputs that libFuzzer
named after their SHA-1 have the name "-".
"""
import base64
import hashlib
import pathlib
import re
import sys


def unpack(packed, folder):
    folder.mkdir(parents=True, exist_ok=True)
    for line in packed.read_text().splitlines() if packed.exists() else ():
        name, _, text = line.partition(" ")
        data = base64.b64decode(text, validate=True)
        (folder / (hashlib.sha1(data).hexdigest() if name == "-" else name)).write_bytes(data)


def pack(packed, folder):
    lines = []
    for file in folder.iterdir():
        if re.search(r"\s", file.name):
            sys.exit(f"{file}: the name of a seed must have no blanks; rename it")
        name = "-" if re.fullmatch("[0-9a-f]{40}", file.name) else file.name
        lines.append(f"{name} {base64.b64encode(file.read_bytes()).decode()}".rstrip() + "\n")
    if not lines:
        sys.exit(f"{folder} is empty, so {packed} stays as it is")
    packed.write_text("".join(sorted(set(lines), key=lambda line: (line[0] == "-", line))))


if __name__ == "__main__":
    if len(sys.argv) != 4 or sys.argv[1] not in ("pack", "unpack"):
        sys.exit(__doc__)
    (pack if sys.argv[1] == "pack" else unpack)(pathlib.Path(__file__).parent / "corpus" / f"{sys.argv[2]}.txt", pathlib.Path(sys.argv[3]))
