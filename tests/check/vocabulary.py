# SPDX-License-Identifier: GPL-2.0-or-later
"""Rejects non-standard terms in documentation, messages, comments, identifiers and file names.

Operators search for the terms that Redis, Pacemaker and similar projects use. Early versions of this
project had a vocabulary of their own. Only its unambiguous terms are listed here: words such as "way"
or "look" also have ordinary uses, and are left to review.
"""

import re

import source

# {pattern: what to write instead}. A space also matches an underscore, a hyphen or a line break.
TERMS = {
    "anew": "again",
    "backstops?": "min-replicas-to-write",
    "companions?": "helper daemon",
    "cuts? off": "partitioned, isolated or truncated",
    "floating address(?:es)?": "virtual IP",
    "folders?": "directory",
    "(?:gives?|gave|giving) no answer": "does not respond",
    "(?:hands|handed|handing) on": "read-only interim primary, or passes on",
    "heirs?": "successor or switchover target",
    "leads early": "early promotion",
    "mend(?:s|ed|ing)?": "fix",
    "needs a look": "is degraded",
    "nobody leads": "there is no primary",
    "puts? right": "fix",
    "(?:takes?|took|taking) (?:no )?writes": "accepts writes",
    "unreached": "unreachable for clients",
}

# These files are not checked.
EXEMPT = (
    "COPYING",
    "tests/check/vocabulary.py",
    "tests/fuzz/corpus/",  # Recorded input
)

# (path prefix, pattern) of text that must stay as it is. It is removed before the search.
ALLOWED = (
    ("", r"https?://\S+"),
    # A promotion cause in the epoch file and in `redis-ha --json`, and a state file of HAProxy's agent
    ("", r"[\"`]unreached[\"`]"),
)

SEPARATOR = r"(?:[ _-]|[ \"]*\n[\s*#/\"]*)"
ANY_TERM = re.compile(rf"(?<![a-z])(?:{'|'.join(TERMS).replace(' ', SEPARATOR)})(?![a-z])")


def searchable_text(path):
    """Returns a file's text in lower case, with CamelCase split and allowed text removed."""
    text = source.text(path)
    for prefix, pattern in ALLOWED:
        if str(path).startswith(prefix):
            text = re.sub(pattern, "", text)
    text = text.replace("\\n", " ")
    return re.sub(r"(?<=[a-z])(?=[A-Z])", " ", text).lower()


def advice(match):
    term = re.sub("[^a-z]+", " ", match[0])
    replacement = next(text for pattern, text in TERMS.items() if re.fullmatch(pattern, term))
    return f'"{term}" is not a standard term; use: {replacement}'


def vocabulary():
    for path in source.files():
        if str(path).startswith(EXEMPT):
            continue
        for match in ANY_TERM.finditer(str(path).lower()):
            yield f"{path}: in the file name, {advice(match)}"
        text = searchable_text(path)
        for match in ANY_TERM.finditer(text):
            line = text.count("\n", 0, match.start()) + 1
            yield f"{path}:{line}: {advice(match)}"


# A capital letter with a number. Options of programs, nodes in the unit tests, HAProxy's check
# layers and the solver Z3 have the same form.
CASE_NUMBER = re.compile(r"(?<![\w%-])(?!(?:C23|N\d|L[467]|Z3)\b)[A-Z]\d{1,2}\b")


def case_numbers():
    """Rejects references to numbered cases, which a reader cannot look up."""
    for path in source.files():
        if str(path).startswith(EXEMPT) or path.suffix == ".svg":
            continue
        for number, line in enumerate(re.sub(r"https?://\S+", "", source.text(path)).splitlines(), 1):
            for case in CASE_NUMBER.findall(line):
                yield f'{path}:{number}: "{case}" looks like a case number; say what happens instead'


CHECKS = {"vocabulary": lambda: list(vocabulary()), "case-numbers": lambda: list(case_numbers())}
