# SPDX-License-Identifier: Apache-2.0
"""The manual as MkDocs builds it: every page can be found, every link leads somewhere, and nothing comes from another host."""
import functools
import html.parser
import re
import subprocess
import urllib.parse

import pytest

from docs_pages import DOCS, navigation
from harness import ROOT

# Markdown that GitHub renders and MkDocs leaves as text: a list or a table without a blank line before it, or an indented fence.
NOT_RENDERED = re.compile(r"\n *(?:- |1\. |\|-)|```")


class Html(html.parser.HTMLParser):
    """ids: the anchors; links: (tag, address) of all that the page links to or loads; prose: the text outside code blocks."""

    def __init__(self, path):
        super().__init__()
        self.ids, self.links, self.prose, self.verbatim = set(), set(), [], False
        self.feed(path.read_text())

    def handle_starttag(self, tag, attrs):
        self.verbatim |= tag in ("pre", "script")
        self.ids |= {value for name, value in attrs if name == "id"}
        self.links |= {(tag, value) for name, value in attrs if name in ("href", "src")}

    def handle_endtag(self, tag):
        self.verbatim &= tag not in ("pre", "script")

    def handle_data(self, data):
        if not self.verbatim:
            self.prose.append(data)


@pytest.fixture(scope="module", name="site")
def fixture_site(tmp_path_factory):
    folder = tmp_path_factory.mktemp("site")
    done = subprocess.run(["mkdocs", "build", "--strict", "-q", "-f", ROOT / "deploy" / "mkdocs.yml", "-d", folder],
                          capture_output=True, text=True, check=False, timeout=300)
    assert done.returncode == 0, done.stdout + done.stderr
    return folder


@pytest.fixture(scope="module", name="built")
def fixture_built(site):
    """The error page is left out: it is served under any address, so its links begin at the server's root."""
    return {path: Html(path) for path in site.rglob("*.html") if path.name != "404.html"}


def test_every_page_is_in_the_navigation_and_in_the_index():
    assert sorted(navigation()) == sorted(DOCS.rglob("*.md"))
    index = (DOCS / "index.md").read_text()
    installed = [page.relative_to(DOCS) for page in navigation()[1:] if page.parent.name != "contributing"]
    assert not [page for page in installed if f"]({page})" not in index]


@functools.cache
def file_at(site, folder, link):
    """The file of the site to which a link leads, or None. All pages of a folder have the same links in their navigation."""
    target = (folder / urllib.parse.unquote(link)).resolve()
    return target if target.is_relative_to(site) and target.is_file() else None


def test_links_lead_somewhere_and_nothing_is_loaded_from_another_host(site, built):
    assert len(built) > len(navigation())
    found = []
    for path, page in built.items():
        for tag, link in page.links:
            url = urllib.parse.urlsplit(link)
            if url.scheme or url.netloc:
                good = tag == "a"
            else:
                target = file_at(site, path.parent, url.path) if url.path else path
                good = target and (not url.fragment or url.fragment in built[target].ids)
            if not good:
                found.append(f"{path.relative_to(site)}: <{tag}> {link}")
    assert not found, "\n".join(sorted(found))


def test_lists_tables_and_blocks_are_rendered(site, built):
    found = [f"{path.relative_to(site)}: {text!r}" for path, page in built.items() for text in page.prose if NOT_RENDERED.search(text)]
    assert not found, "\n".join(found)


@pytest.mark.parametrize("name", ["problems.md", "monitoring.md"])
def test_the_links_of_alerts_work(site, built, name):
    """A web server answers /problems.md with the index.html of that folder."""
    anchors = {heading.lower() for heading in re.findall(r"^### (\w+)$", (DOCS / name).read_text(), re.M)}
    assert anchors and anchors <= built[site / name / "index.html"].ids
