# SPDX-License-Identifier: GPL-2.0-or-later
"""Extracts commands and sample output from the documentation.

Tests look commands up by document and heading, so they run exactly what the reader is shown. A
command is a line of a fenced `sh` block, or inline code that starts with a known program and has
arguments.
"""

import re
from pathlib import Path

TOP = Path(__file__).resolve().parents[1]
HEADING = re.compile(r"#+ +(.*)|\*\*(\d+\. [^*]*)\*\*")
TAB, TAB_INDENT = re.compile(r'=== "(.*)"'), " " * 4
PROGRAMS = (
    "apt-get",
    "crm",
    "crm_mon",
    "crm_resource",
    "dnf",
    "firewall-cmd",
    "make",
    "man",
    "mkdir",
    "openssl",
    "passwd",
    "pcs",
    "redis-cli",
    "rpmbuild",
    "sed",
    "sh",
    "systemctl",
)
PATHS = ("./", "../", "tests/")


def paths():
    """Returns the paths of all documents, relative to the top of the source tree."""
    patterns = ("README.md", "CONTRIBUTING.md", "docs/**/*.md", "crm-examples/**/*.md", "tests/*.md", "tests/lab/*.md")
    return sorted(path.relative_to(TOP) for pattern in patterns for path in TOP.glob(pattern))


def blocks(document):
    """Yields (heading, tab, commands) for each fenced `sh` block. Numbered bold text counts as a heading.

    `tab` is the title of the tab that contains the block, or None.
    """
    heading, tab, commands = "", None, None
    for line in (TOP / document).read_text().splitlines():
        if match := TAB.fullmatch(line):
            tab = match[1]
        elif line and not line.startswith(TAB_INDENT):
            tab = None
        line = line.removeprefix(TAB_INDENT) if tab else line
        if commands is not None and line == "```":
            yield heading, tab, commands
            commands = None
        elif commands is not None:
            commands += [command] if (command := re.sub(r"(^|\s+)#.*", "", line)) else []
        elif line == "```sh":
            commands = []
        elif match := HEADING.match(line):
            heading = match[1] or match[2]


def commands(document, heading, tab="apt"):
    """Returns the commands under a heading, in order, except those of other tabs."""
    found = [
        command
        for name, title, block in blocks(document)
        if name == heading and title in (None, tab)
        for command in block
    ]
    if not found:
        raise ValueError(f"{document}: no `sh` block under the heading '{heading}'")
    return found


def sample_output(document, heading):
    """Returns the sample output under a heading, that is, its fenced blocks without a language."""
    text = (TOP / document).read_text()
    section = re.search(rf"^#+ {re.escape(heading)}\n(.*?)(?=^#|\Z)", text, re.M | re.S)
    return re.findall(r"^```\n(.*?)^```$", re.sub(r"^```\w+\n.*?^```$", "", section[1], flags=re.M | re.S), re.M | re.S)


def inline(document):
    """Returns the commands that appear as inline code, in order."""
    prose = re.sub(r"^ *```.*?^ *```$", "", (TOP / document).read_text(), flags=re.M | re.S)
    spans = (" ".join(span.split()) for span in re.findall(r"`([^`]+)`", prose))
    return [span for span in spans if _is_command(span)]


def _is_command(span):
    argv = without_sudo(span).split()
    return len(argv) > 1 and (argv[0] in PROGRAMS or argv[0].startswith(PATHS))


def inline_command(document, command):
    """Returns the command, or raises ValueError if the document does not have it as inline code."""
    if command not in inline(document):
        raise ValueError(f"{document}: does not mention `{command}`")
    return command


def without_sudo(command):
    """Removes sudo from a command, for callers that are root or need no privileges."""
    return re.sub(r"\bsudo +", "", command)
