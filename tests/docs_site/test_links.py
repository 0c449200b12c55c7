# SPDX-License-Identifier: GPL-2.0-or-later
"""Every link to the manual resolves: from the site, a man page, a finding, an alert, a message or a comment."""

import re

import pytest
from markdown.extensions.toc import slugify

from documents import TOP

PLAIN_LINK = re.compile(
    r"(?:(?<!/)docs|agents/docs|\{\{documentation\}\}|PLAN_DOCUMENTATION \")/([\w/-]+)\.md(?:#([\w-]+))?"
)
QUOTED_HEADING = re.compile(r'"([A-Z][^"]*)" in docs/([\w/-]+)\.md')
SOURCES = ("agents/**/*.[ch]", "agents/**/*.tmpl", "lib/**/*.[ch]", "lib/**/*.def", "crm-examples/**/*.yml")
SOURCES += ("crm-examples/**/*.py", "docs/**/*.md", "quickstart", "build/plain/man/*", "build/plain/reference/*")


@pytest.fixture(scope="module")
def anchors(site):
    """Maps each page to the IDs of its sections. The empty ID stands for the page itself."""
    return {path: {"", *re.findall(r' id="([^"]+)"', path.read_text())} for path in site.rglob("*.html")}


def test_links_to_sections_resolve(site, anchors):
    """MkDocs 1.4 verifies the file of a link, but not its anchor."""
    broken = [
        f"{path.relative_to(site)}: {file}#{anchor}"
        for path in anchors
        if path.name != "404.html"
        for file, anchor in re.findall(r'href="([^":#]*)#([^"]+)"', path.read_text())
        if anchor not in anchors[(path.parent / file).resolve() if file else path]
    ]
    assert broken == []


def links_in(path):
    """Returns the pages and anchors that a file names, as a path or by a quoted heading."""
    joined = re.sub(r'(?<!\\)"[ \\]*\n *"', "", path.read_text()).replace('\\"', '"')
    text = re.sub(r" *\n *(\* |# )?", " ", joined)
    return PLAIN_LINK.findall(text) + [(page, slugify(heading, "-")) for heading, page in QUOTED_HEADING.findall(text)]


def test_links_in_plain_text_resolve(site, anchors):
    links = [
        (path.relative_to(TOP), page, anchor)
        for pattern in SOURCES
        for path in TOP.glob(pattern)
        for page, anchor in links_in(path)
    ]
    assert links
    assert [
        f"{path}: docs/{page}.md#{anchor}"
        for path, page, anchor in links
        if anchor not in anchors.get(site / f"{page}.html", ())
    ] == []
