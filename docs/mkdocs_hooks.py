# SPDX-License-Identifier: GPL-2.0-or-later
"""MkDocs hooks that add files from outside docs/ to the site.

Links in the Markdown sources are relative paths in the repository, so that they also work on the
forge and in the installed package. On the site, docs/ and the top directory are merged into one,
and these hooks adjust the links to match. The reference pages are generated in the build directory,
and installed as docs/reference.
"""

import os
import posixpath
import re
from pathlib import Path

from mkdocs.structure.files import File, Files

TOP = Path(__file__).resolve().parents[1]
BUILD = Path(os.environ.get("RHA_BUILD_DIR", TOP))
EXTERNAL_FILES = (
    "CONTRIBUTING.md",
    "NEWS.md",
    "SECURITY.md",
    "crm-examples/**/*",
    "tests/apps/README.md",
    "tests/lab/README.md",
)
RELATIVE_LINK = re.compile(r"(?<=\]\()(?!\w+:)[^)#\s]+")


def on_files(files, config):
    """Adds the external files, and leaves this module out."""
    site_files = [file for file in files if not file.src_uri.endswith((".py", ".pyc"))]
    for root, patterns in ((TOP, EXTERNAL_FILES), (BUILD, ["reference/*.md"])):
        for path in sorted(path for pattern in patterns for path in root.glob(pattern) if path.is_file()):
            name = path.relative_to(root).as_posix()
            site_files.append(File(name, str(root), config["site_dir"], config["use_directory_urls"]))
    return Files(site_files)


def on_page_markdown(markdown, page, **_):
    """Converts each link from a path in the repository to a path on the site."""
    name = page.file.src_uri
    is_external = not name.startswith("reference/") and (TOP / name).exists()
    source = Path(name) if is_external else Path("docs", name)

    def convert(link):
        target = posixpath.normpath(posixpath.join(source.parent, link[0])).removeprefix("docs/")
        return posixpath.relpath(target, posixpath.dirname(name) or ".")

    return RELATIVE_LINK.sub(convert, markdown)
