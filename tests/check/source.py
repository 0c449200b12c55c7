# SPDX-License-Identifier: GPL-2.0-or-later
"""Lists and reads the files of the source tree.

It does not use git, so that it also works in a release archive. Generated files are recognized by
name, and build directories by their config.status.
"""

import os
import re
from functools import cache
from pathlib import Path

TOP = Path(__file__).resolve().parents[2]

GENERATED = {
    ".git",
    "autom4te.cache",
    "bench-results",
    "bench-root",
    "build",
    "build-aux",
    "deb",
    "man",
    "reference",
    "site",
    "__pycache__",
    ".pytest_cache",
    ".deps",
    "aclocal.m4",
    "config.h",
    "config.h.in",
    "config.status",
    "config.log",
    "configure",
    "Makefile",
    "Makefile.in",
    "stamp-h1",
    "libtool",
}


@cache
def files():
    """Returns the paths of all source files, relative to the top of the tree."""
    found = []
    for directory, directories, names in os.walk(TOP):
        here = Path(directory)
        directories[:] = sorted(
            name for name in directories if name not in GENERATED and not (here / name / "config.status").exists()
        )
        found += [(here / name).relative_to(TOP) for name in sorted(names) if here != TOP or name not in GENERATED]
    return [
        path
        for path in found
        if path.suffix not in (".o", ".a", ".log", ".trs", ".dirstamp") and not path.name.endswith("~")
    ]  # Backup files of autoconf and editors


@cache
def text(path):
    try:
        return (TOP / path).read_text()
    except UnicodeDecodeError:
        return ""


def c_files(*directories):
    return [
        path for path in files() if path.suffix in (".c", ".h") and (not directories or path.parts[0] in directories)
    ]


def scripts(*interpreters):
    """Returns the scripts whose #! line names one of the interpreters."""
    first_line = re.compile(r"#!.*\b(" + "|".join(interpreters) + r")\b")
    return [path for path in files() if first_line.match(text(path)[:80])]


TOKEN = re.compile(r"""//[^\n]* | /\*.*?\*/ | "(?:\\.|[^"\\\n])*" | '(?:\\.|[^'\\\n])*'""", re.DOTALL | re.VERBOSE)


@cache
def code(path):
    """Returns C source with comments and string contents removed, and line numbers preserved."""

    def blank(match):
        token = match.group()
        return token[0] * 2 if token[0] in "\"'" else re.sub(r"[^\n]", "", token)

    return TOKEN.sub(blank, text(path))


def lines(path, pattern):
    """Yields (line number, match) for each line of code that matches the pattern."""
    for number, line in enumerate(code(path).splitlines(), 1):
        match = re.search(pattern, line)
        if match:
            yield number, match


def includes(path):
    """Yields (line number, header, whether it is in angle brackets) for each #include."""
    for number, line in enumerate(text(path).splitlines(), 1):
        match = re.match(r'\s*#\s*include\s*([<"])([^>"]+)[>"]', line)
        if match:
            yield number, match.group(2), match.group(1) == "<"
