#!/usr/bin/python3
# SPDX-License-Identifier: Apache-2.0
"""The manual stays readable for a newcomer: it stays short, and its prose uses the field's words. So do the names in the code of
replication, failover and capacity."""
import re

import tree

DOCS, GUIDES = "deploy/docs/", "deploy/docs/guides/"
OPENING_WORDS_MAX, README_ROWS_MAX = 60, 12
# The pages whose paths begin so have at most so many words together.
WORD_LIMITS = [("", 140000, "move how gtm works inside to the headers"), (GUIDES, 25000, "move edge cases to the reference"),
               (f"{DOCS}reference/figures.md", 3000, "move methods to the benchmarks")]
PLAIN_CODE = ("replication/", "gtm/failover/", "gtm/capacity/", "policies/failover/", "policies/capacity/")
OWN_NAMES = re.compile(r"(?<![a-z])(?:mind|sight(?:ings?)?|wish(?:es)?|scouts?|flaw|anew|mend)(?![a-z])"
                       r"|(?<![\w.>])(?:look|tell|judge|say)(?=\()", re.I)
# gtm's own words, and what to write instead. Words that also have an ordinary use, such as "room" and "order", cannot be checked.
OWN_WORDS = {
    r"anew": "again",
    r"brakes?": "standby-on-restart",
    r"founded": "initialised",
    r"in\s+force": "active",
    r"intents?": "configuration",
    r"mend(?:s|ed|ing)?": "fix",
    r"probation": "unconfirmed",
    r"scouts?": "synthetic probe",
    r"stepped\s+back": "reverted",
    r"tether(?:s|ed)?": "minimum replicas to write",
    r"vantages?(?!\s+point)": "probing region",
}
# A page may name such a word, to explain what the programs print: in a block, as code, in quotes, in italics or in capitals.
NOT_PROSE = re.compile(r'^```.*?^```$|`[^`]+`|\]\([^)]*\)|"[^"\n]*"|(?<!\*)\*\w[\w ]*\*(?!\*)|\b[A-Z]{2,}\b', re.M | re.S)


def check_words(path, text):
    prose = NOT_PROSE.sub(lambda m: "~" + "\n" * m[0].count("\n"), text)
    return [f"{path}:{prose.count(chr(10), 0, m.start()) + 1}: write '{better}' instead of '{' '.join(m[0].split())}'"
            for word, better in OWN_WORDS.items() for m in re.finditer(rf"\b{word}\b", prose, re.I)]


def check_readme(text):
    opening = next((part for part in text.split("\n\n") if not part.startswith("#")), "")
    words = len(opening.split())
    rows = len(re.findall(r"^\|", text, re.M)) - 2 * len(re.findall(r"^\|-", text, re.M))  # without each table's two head lines
    found = []
    if words > OPENING_WORDS_MAX:
        found.append(f"README.md:1: the first paragraph has {words} words, and may have {OPENING_WORDS_MAX}")
    if rows > README_ROWS_MAX:
        found.append(f"README.md:1: has {rows} table rows, and may have {README_ROWS_MAX}: list the page in {DOCS}index.md")
    return found


def check_lengths(pages):
    found = []
    for prefix, most, advice in WORD_LIMITS:
        words = sum(len(text.split()) for path, text in pages.items() if path.startswith(prefix))
        if words > most:
            found.append(f"{prefix or DOCS}:1: has {words} words, and may have {most}: {advice}")
    return found


def check_names(path, code):
    return [f"{path}:{code.count(chr(10), 0, m.start()) + 1}: '{m[0]}' tells a newcomer nothing: take a word of the glossary, and say what "
            "a function does to what" for m in OWN_NAMES.finditer(code)]


def main():
    root = tree.root_argument()
    pages = {path: tree.read(root, path) for path in tree.files(root, ".md") if path == "README.md" or path.startswith(DOCS)}
    problems = check_readme(pages.get("README.md", "")) + check_lengths(pages)
    for path in tree.c_files(root):
        if path.startswith(PLAIN_CODE):
            problems += check_names(path, tree.blank(tree.read(root, path)))
    for path, text in pages.items():
        problems += check_words(path, text)
    tree.finish("prose", problems, len(pages))


main()
