# SPDX-License-Identifier: Apache-2.0
"""MkDocs hooks that keep two kinds of links working in the site.

The manual links to examples, man pages and source files outside its folder. Each of these gets a page below source/ that shows
its text. Alerts link to problems.md#NAME and monitoring.md#NAME, so the site serves these two pages under those names.
"""
import os
import pathlib
import re
import subprocess
from typing import Any

from mkdocs.structure.files import File, Files
from mkdocs.structure.pages import Page

ROOT = pathlib.Path(__file__).resolve().parents[1]
DOCS = ROOT / "deploy" / "docs"
UPWARD_LINK = re.compile(r"(?<=\]\()\.\./[^)\s]*")
LINKED_BY_ALERTS = ("problems.md", "monitoring.md")


def outside(page: File, link: str) -> str | None:
    """The site's page for a link that leaves the manual. A dead link gets no page, so that MkDocs reports it."""
    target = ((DOCS / page.src_uri).parent / link).resolve()
    return f"source/{target.relative_to(ROOT)}.md" if target.exists() and not target.is_relative_to(DOCS) else None


def as_block(path: pathlib.Path) -> str:
    if path.parent.name == "man":
        overstruck = subprocess.run(["mandoc", "-T", "ascii", path], capture_output=True, text=True, check=True).stdout
        text = re.sub(".\b", "", overstruck)
    else:
        text = path.read_text(encoding="utf-8")
    return f"`````text\n{text.rstrip()}\n`````\n"  # longer than any fence in the text


def on_files(files: Files, config: Any) -> Files:
    linked = set()
    for page in files.documentation_pages():
        linked |= {outside(page, link) for link in UPWARD_LINK.findall((DOCS / page.src_uri).read_text(encoding="utf-8"))}
        if page.src_uri in LINKED_BY_ALERTS:  # a web server answers the name of a folder with its index.html
            page.url = page.dest_uri = f"{page.src_uri}/index.html"
            page.abs_dest_path = os.path.join(config.site_dir, page.dest_uri)
    for name in sorted(filter(None, linked)):
        files.append(File(name, config.docs_dir, config.site_dir, use_directory_urls=False))
    return files


def on_page_read_source(page: Page, config: Any) -> str:
    name = page.file.src_uri
    if not name.startswith("source/"):
        return UPWARD_LINK.sub(lambda link: relinked(page.file, link[0]), (DOCS / name).read_text(encoding="utf-8"))
    path = ROOT / name.removeprefix("source/").removesuffix(".md")
    if path.is_dir():
        parts = [f"## {file.relative_to(path)}\n\n{as_block(file)}" for file in sorted(path.rglob("*")) if file.is_file()]
    else:
        parts = [as_block(path)]
    return "\n".join([f"# {path.relative_to(ROOT)}\n", *parts])


def relinked(page: File, link: str) -> str:
    name = outside(page, link)
    return os.path.relpath(DOCS / name, (DOCS / page.src_uri).parent) if name else link
