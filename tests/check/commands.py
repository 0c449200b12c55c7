# SPDX-License-Identifier: GPL-2.0-or-later
"""Every command that the documents give is run by a test, and asks for the packages that tests install."""

import re

import documents
import source

HERE = "tests/check/commands.py"

# A command between backticks is run by whatever file of the tests has it word by word, and these by other words.
OTHER_WORDS = {
    "crm_resource --cleanup": '"crm_resource", "--cleanup"',
    "make check-valgrind": "check-valgrind",
}

# What no tier runs, and why.
BY_HAND = {
    "tests/sim/sim --schedule SEED": "takes as long as one wants; make check has a sample",
    "sudo ./quickstart test --all": "takes hours; it runs all that is named here",
    "sudo ./quickstart test --all cluster": "a part of it",
    "sudo ./quickstart test --all judges": "a part of it",
    "sudo ./quickstart campaign 10": "takes hours; `quickstart test --all` plays each of its scenarios once",
    "sudo ./quickstart soak 140": "takes half an hour; `quickstart test --all` plays three of its events",
    "sudo tests/on-debian trixie ./quickstart test": "makes a system of 2 GB; it runs all that is named here",
    "sudo tests/on-debian bookworm ./quickstart test": "the same on the older one",
    "make check TESTS=tests/fuzz/sample": "a part of make check, which every tier of units runs",
    "make check TESTS=tests/sim/sample": "a part of make check, which every tier of units runs",
    "tests/bench/bench --render results.json": "a part of the bench, which takes an hour",
}
BLOCKS_BY_HAND = {
    ("README.md", "redis-ha-agents"): "`quickstart test --all` has it",
    ("docs/dev/building.md", "Fuzzing"): "make check has a sample",
    ("docs/dev/bench.md", "Run the benchmarks"): "takes an hour",
    ("docs/dev/building.md", "Simulation campaigns"): "takes as long as one wants; make check has a sample",
}


def tests():
    """The texts of all that runs tests, but for this file."""
    return [source.text(path) for path in source.files()
            if path.parts[0] in ("tests", ".ci", "quickstart") and path.suffix != ".md" and str(path) != HERE]


def unknown_commands():
    """A block or command of a document that no test runs. What runs a block names the document and the heading."""
    runners, known = tests(), set()
    for document in documents.paths():
        for heading, commands in documents.blocks(document):
            known.update(part for command in commands for part in (command, *command.split(" && ")))
            if (str(document), heading) not in BLOCKS_BY_HAND and not any(
                    f'"{document}"' in text and f'"{heading}"' in text for text in runners):
                yield f"{document}: no test runs what is below '{heading}': {'; '.join(commands)}"
    for document in documents.paths():
        for command in documents.inline(document):
            words = OTHER_WORDS.get(command, documents.without_sudo(command))
            if not (any(each == command or each.startswith(command + " ") for each in {*known, *BY_HAND})
                    or any(words in text for text in runners)):
                yield f"{document}: no test runs `{command}`"


def stale_entries():
    """An entry above whose command no document gives any more."""
    told = [command for document in documents.paths() for command in documents.inline(document)]
    yield from (f"{HERE}: no document tells of `{command}`" for command in {*OTHER_WORDS, *BY_HAND} if command not in told)
    headings = {(str(document), heading) for document in documents.paths() for heading, _ in documents.blocks(document)}
    yield from (f"{HERE}: {document} has no commands below '{heading}'"
                for document, heading in BLOCKS_BY_HAND if (document, heading) not in headings)


def packages():
    """Two lists of the documents are quickstart's; what it installs for tests alone may be named as well."""
    script = source.text(source.TOP / "quickstart")
    lists = {name: set(words.split())
             for name, words in re.findall(r"^(\w+_packages)=\(([^)]*)\)", script, re.M)}
    for document, heading, name in (
            ("docs/tutorial.md", "1. Install the cluster stack and Redis", "cluster_packages"),
            ("docs/dev/building.md", "Dependencies", "build_packages")):
        wanted = {word for command in documents.commands(document, heading)
                  if command.startswith("apt-get install ") for word in command.split()[2:] if word[0] != "-"}
        for package in sorted((wanted - lists["test_packages"]) ^ lists[name]):
            where = document if package in wanted else "quickstart"
            yield f"{where}: {package} is installed here alone, '{heading}' and {name} differ"


CHECKS = {"commands": lambda: [*unknown_commands(), *stale_entries(), *packages()]}
