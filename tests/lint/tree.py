# SPDX-License-Identifier: Apache-2.0
"""What the lint checks share: the files of a tree, and C source without comments and literals."""
import os
import re
import sys

SKIP_DIRS = {".git", "__pycache__", ".pytest_cache", "node_modules", "corpus"}
C_TOP = ("gtm", "dns", "health", "policies", "replication", "tests")
COMMENT = r"/\*(?:[^*]+|\*(?!/))*(?:\*/)?|//.*"
LITERAL = r'''"(?:[^"\\\n]+|\\(?s:.))*(")?|'(?:[^'\\\n]+|\\(?s:.))*(')?'''
NAME = re.compile(r"([A-Za-z_]\w*)\s*\(")


def files(root, suffixes=None):
    """Paths relative to root, sorted; build folders, corpora and caches left out."""
    found = []
    for folder, dirs, names in os.walk(root):
        top = os.path.relpath(folder, root) == "."
        dirs[:] = [d for d in dirs if d not in SKIP_DIRS and not (top and d.startswith("build"))]
        for name in names:
            if name != ".git" and (suffixes is None or name.endswith(suffixes)):  # a file in a linked work tree
                found.append(os.path.relpath(os.path.join(folder, name), root))
    return sorted(found)


def c_files(root):
    return [f for f in files(root, (".c", ".h")) if f.split(os.sep)[0] in C_TOP]


def read(root, path):
    with open(os.path.join(root, path), encoding="utf-8", errors="replace") as f:
        return f.read()


def blank(text, keep_strings=False):
    """Comments, strings and character constants become spaces; lines and columns stay where they were.

    keep_strings leaves literals alone (for include lines).
    """
    def spaces(found):
        quote, end = found[0][0].strip("/"), found[found.lastindex] if found.lastindex else ""
        inside = found[0][len(quote):len(found[0]) - len(end)]
        return quote + "\n".join(" " * len(line) for line in inside.split("\n")) + end
    return re.sub(COMMENT if keep_strings else f"{COMMENT}|{LITERAL}", spaces, text)


def functions(code):
    """(name, first line, last line), 1-based, of each function.

    The house style is what makes this simple and right: a function's braces stand alone in column 0, and nothing
    else's do; clang-format keeps it so. `code` is without comments and strings.
    """
    lines = code.split("\n")
    found, i = [], 0
    while i < len(lines):
        line = lines[i]
        opens = line.rstrip() == "{"
        # A brace at the end of the head is not our style; it is measured all the same.
        inline = re.match(r"^[A-Za-z_][^;=]*\)\s*\{\s*$", line) is not None
        if not (opens or inline):
            i += 1
            continue
        start = i
        while start > 0 and lines[start - 1].strip() and not re.search(r"[;}]\s*$|^\s*#", lines[start - 1]):
            start -= 1
        end = i + 1
        while end < len(lines) and not lines[end].startswith("}"):
            end += 1
        head = " ".join(lines[start:i + 1])
        names = [n for n in NAME.findall(head) if n != "__attribute__"]
        found.append((names[0] if names else "?", start + 1, min(end, len(lines) - 1) + 1))
        i = end + 1
    return found


def waived(waiver, lines, first, last):
    """A waiver inside the function, or in the comment that ends right above it."""
    above = first - 1
    while above > 0 and re.match(r"^\s*(/\*|\*|//)", lines[above - 1]):
        above -= 1
    return any(waiver.search(x) for x in lines[above:last])


def finish(name, problems, checked):
    """Prints the findings as path:line: text and ends the program: 0 clean, 1 findings, 2 nothing checked."""
    for p in problems:
        print(p)
    if not checked:
        print(f"{name}: found nothing to check")
        sys.exit(2)
    print(f"{name}: {checked} files, {len(problems)} findings")
    sys.exit(1 if problems else 0)


def root_argument():
    if len(sys.argv) != 2 or not os.path.isdir(sys.argv[1]):
        print(f"usage: {os.path.basename(sys.argv[0])} TREE", file=sys.stderr)
        sys.exit(2)
    return sys.argv[1]
