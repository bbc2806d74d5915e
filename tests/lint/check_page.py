#!/usr/bin/python3
# SPDX-License-Identifier: Apache-2.0
"""The page's built files are of its present sources, and small. Without Node: gtm/ui/build.js writes the digest that is
worked out here into what it makes. tests/ui/run builds them again and compares every byte."""
import gzip
import hashlib
import pathlib

import tree

COMPRESSED_BYTES_MAX = 150_000


def digest(folder):
    sources = [f"src/{path}" for path in tree.files(folder / "src")]
    total = hashlib.sha256()
    for path in sorted(["build.js", "package-lock.json", "tsconfig.json", *sources]):
        total.update(path.encode() + b"\0" + (folder / path).read_bytes() + b"\0")
    return total.hexdigest()


def main():
    folder = pathlib.Path(tree.root_argument(), "gtm", "ui")
    built = sorted(folder.glob("dist/*"))
    size = sum(len(gzip.compress(path.read_bytes())) for path in built)
    problems = []
    if built and digest(folder).encode() not in (folder / "dist" / "app.js").read_bytes()[:200]:
        problems.append("gtm/ui/dist/app.js:1: was made of other sources: tests/ui/run --write")
    if size > COMPRESSED_BYTES_MAX:
        problems.append(f"gtm/ui/dist/app.js:1: the page has {size} bytes compressed, at most {COMPRESSED_BYTES_MAX}")
    tree.finish("page", problems, len(built))


main()
