# SPDX-License-Identifier: GPL-2.0-or-later
"""Compares the table of state files with the names that the source uses, in both directions."""

import re
from collections import namedtuple
from pathlib import Path

import source

PAGE = Path("docs/dev/formats.md")
ROOTS = {"run": "/run/redis-ha", "state": "/var/lib/redis-ha"}
AGENTS = ("redis", "sentinel", "haproxy", "vrrp")
EXISTS = ("every", "primary", "synchronous", "sometimes")

Row = namedtuple("Row", "name directory agents writer exists lifetime contents")

DIRECTORY = r"[\w>.-]*?(?P<directory>run|state)_dir\b"
NAME = r"(?P<name>\w[\w./-]*)"
# These are the ways to name a file, once macros are expanded.
USES = (
    rf'\bstate_(?:file|record)_\w+\((?:{DIRECTORY}|[^,()]+), "{NAME}"',
    rf'\("%s/{NAME}", {DIRECTORY}',
    rf'\("%s/%s", {DIRECTORY}, "{NAME}"',
    rf'RHA_(?P<directory>RUN|STATE)_DIR "/\w+/(?:%s|\*)/{NAME}"',
)
# These functions put a prefix before their second argument.
PREFIXES = {"helper_path": ("watch", "feed"), "gate_path": ("gate",), "keepalived_path": ("keepalived",)}


def table():
    """Returns a row for each file. The text before a table names its directory, and a bold row the agents."""
    rows, directory, agents = [], "", ()
    for line in source.text(PAGE).splitlines():
        if match := re.fullmatch(r"These are in `(.*)/AGENT/ID/`\.", line):
            directory, agents = {root: name for name, root in ROOTS.items()}[match[1]], ()
        elif match := re.fullmatch(r"\| \*\*(.*)\*\* \|", line):
            agents = AGENTS if match[1] == "all" else match[1].split(", ")
        elif line.startswith("| `"):
            names, *cells = (cell.strip() for cell in line.strip("|").split("|"))
            rows += [Row(name.strip("`"), directory, agents, *cells) for name in names.split(", ")]
    return rows


def string_macros(path):
    return dict(re.findall(r'^#define (\w+) +("[^"]*")', source.text(path), re.M))


def expanded(path, shared):
    """Returns the code on one line, without comments, and with its string macros replaced."""
    macros = shared | string_macros(path)
    text = source.TOKEN.sub(lambda token: "" if token[0][0] == "/" else token[0], source.text(path))
    text = re.sub(r"\b[A-Z_]+\b", lambda word: macros.get(word[0], word[0]), text)
    return " ".join(text.split()).replace('" "', "").replace("( ", "(")


def names_in(path, text):
    """Yields (directory, name) for each use. The directory is empty if the code does not show it."""
    for pattern in USES:
        for use in re.finditer(pattern, text):
            yield (use["directory"] or "").lower(), use["name"]
    for function, prefixes in PREFIXES.items():
        for suffix in re.findall(rf'\b{function}\([^,()]+, "{NAME}"', text):
            yield from (("run", f"{prefix}.{suffix}") for prefix in prefixes)
    # A module that passes names through its own functions defines each as a macro.
    if re.search(r"\bstate_(file|record)_\w+\([^,()]+, \w", text):
        yield from (("", value.strip('"')) for name, value in string_macros(path).items() if name.endswith("_FILE"))


def state_files():
    rows = {row.name: row for row in table()}
    paths = source.c_files("agents", "lib")
    shared = {name: value for path in paths if path.suffix == ".h" for name, value in string_macros(path).items()}
    used = set()
    for path in paths:
        for directory, name in sorted(set(names_in(path, expanded(path, shared)))):
            used.add(name)
            if name not in rows and not name.endswith((".log", ".sock")):
                yield f"{path}: the state file '{name}' is missing in {PAGE}"
            elif name in rows and directory not in ("", rows[name].directory):
                yield f"{path}: '{name}' is in the {directory} directory, unlike in {PAGE}"
    for name, row in rows.items():
        if name not in used:
            yield f"{PAGE}: no source file uses '{name}'"
        if not (all(row) and row.directory in ROOTS and row.exists in EXISTS and set(row.agents) <= set(AGENTS)):
            yield f"{PAGE}: the row of '{name}' has an empty or invalid cell"


CHECKS = {"state-files": lambda: list(state_files())}
