# SPDX-License-Identifier: GPL-2.0-or-later
"""Checks that a test runs every documented command."""

import re

import documents
import source

HERE = "tests/check/commands.py"
PLATFORMS = "tests/check/platform_table.py"  # It reads commands, but runs none.

# An inline command counts as tested if a test file contains it literally. The tests spell these
# commands differently.
SPELLED_IN_TESTS = {
    "crm_resource --cleanup": '"crm_resource", "--cleanup"',
    "make check-valgrind": "check-valgrind",
    "pcs resource cleanup redis-clone": "(pcs resource cleanup .*)",  # A test runs it as a printed remedy.
    "sudo ./quickstart deb": '"2. Install the agents"',
}

# Commands that no test runs, with the reason.
NOT_RUN = {
    "tests/sim/sim --schedule SEED": "open-ended; make check runs a sample",
    "sudo ./quickstart test --release": "it is what runs these tests",
    "sudo ./quickstart test --all": "takes hours; it is what runs these tests",
    "sudo ./quickstart test --coverage": "takes hours; it is what runs these tests",
    "sudo ./quickstart test --all cluster": "part of `quickstart test --all`",
    "sudo ./quickstart test --all --resume cluster": "takes hours; tests/driver/test_resume.py resumes a small suite",
    "sudo ./quickstart test --all judges": "part of `quickstart test --all`",
    "sudo ./quickstart test --all apps": "part of `quickstart test --all`",
    "sudo ./quickstart test-selinux POLICY": "needs the policy of another system; it is what runs those tests",
    "sudo ./quickstart campaign 10": "takes hours; `quickstart test --all` runs each of its tests once",
    "sudo ./quickstart soak 140": "takes half an hour; `quickstart test --all` runs three events",
    "sudo tests/on-debian trixie ./quickstart test": "installs a 2 GB system; it is what runs these tests",
    "sudo tests/on-debian bookworm ./quickstart test": "installs a 2 GB system; it is what runs these tests",
    "make check TESTS=tests/fuzz/sample": "part of make check",
    "make check TESTS=tests/sim/sample": "part of make check",
    "tests/bench/bench --render results.json": "part of the benchmarks, which take an hour",
}
BLOCKS_NOT_RUN = {
    ("README.md", "redis-ha-agents"): "covered by `quickstart test --all`",
    ("docs/dev/building.md", "Fuzzing"): "make check runs a sample",
    ("docs/dev/bench.md", "Run the benchmarks"): "takes an hour",
    ("docs/dev/bench.md", "Run the suite"): "takes 20 minutes; `quickstart test --all` runs a few events",
    ("docs/dev/building.md", "Simulation campaigns"): "open-ended; make check runs a sample",
}


def tests():
    """Returns the contents of all test files and test scripts, except this one."""
    return [
        source.text(path)
        for path in source.files()
        if path.parts[0] in ("tests", ".ci", "quickstart")
        and path.suffix != ".md"
        and str(path) not in (HERE, PLATFORMS)
    ]


def with_helpers(text):
    """Returns the text of a test file, followed by that of the helper modules that it imports."""
    names = re.findall(r"^from cluster\.helpers\.(\w+) import", text, re.M)
    return text + "".join(source.text(source.TOP / f"tests/cluster/helpers/{name}.py") for name in names)


def unknown_commands():
    """Yields the documented commands that no test runs.

    A code block counts as tested if a test file names its heading, and that file or one of its
    helpers names the document. The file must also name any tab but the default one.
    """
    runners, known = tests(), set()
    for document in documents.paths():
        for heading, tab, commands in documents.blocks(document):
            known.update(part for command in commands for part in (command, *command.split(" && ")))
            if (str(document), heading) not in BLOCKS_NOT_RUN and not any(
                f'"{heading}"' in text
                and f'"{document}"' in with_helpers(text)
                and (tab in (None, "apt") or f'"{tab}"' in text)
                for text in runners
            ):
                yield f"{document}: no test runs the commands under '{heading}': {'; '.join(commands)}"
    for document in documents.paths():
        for command in documents.inline(document):
            spelling = SPELLED_IN_TESTS.get(command, documents.without_sudo(command))
            if not (
                any(each == command or each.startswith(command + " ") for each in {*known, *NOT_RUN})
                or any(spelling in text for text in runners)
            ):
                yield f"{document}: no test runs `{command}`"


def stale_entries():
    """Yields the entries of the tables above that no longer match the documentation."""
    mentioned = [command for document in documents.paths() for command in documents.inline(document)]
    yield from (
        f"{HERE}: no document mentions `{command}`"
        for command in {*SPELLED_IN_TESTS, *NOT_RUN}
        if command not in mentioned
    )
    headings = {
        (str(document), heading) for document in documents.paths() for heading, *_ in documents.blocks(document)
    }
    yield from (
        f"{HERE}: {document} has no commands under '{heading}'"
        for document, heading in BLOCKS_NOT_RUN
        if (document, heading) not in headings
    )


CHECKS = {"commands": lambda: [*unknown_commands(), *stale_entries()]}
