# SPDX-License-Identifier: GPL-2.0-or-later
"""Reads the results and the progress of a test suite from what it has written."""

import re
import xml.etree.ElementTree as ElementTree

OUTCOMES = ("passed", "failed", "skipped", "expected failure")


def parse_junit(path):
    """Parses pytest's results. A test that also fails in teardown is listed twice, but counted once."""
    cases = {}
    for case in ElementTree.parse(path).iter("testcase"):
        name = f"{case.get('classname')}::{case.get('name')}"
        for tag, outcome in (("skipped", "skipped"), ("failure", "failed"), ("error", "failed")):
            child = case.find(tag)
            if child is not None:
                outcome = "expected failure" if child.get("type") == "pytest.xfail" else outcome
                cases[name] = (outcome, (child.get("message") or "").splitlines()[:1])
        cases.setdefault(name, ("passed", []))
    outcomes = [outcome for outcome, _ in cases.values()]
    return (
        [outcomes.count(outcome) for outcome in OUTCOMES],
        [f"{outcome} {name}: {' '.join(message)}" for name, (outcome, message) in cases.items() if outcome != "passed"],
    )


def parse_automake(text):
    """Parses the totals at the top of test-suite.log, and its TAP result lines."""
    number = {outcome: int(count) for outcome, count in re.findall(r"^# ([A-Z]+): +(\d+)$", text, re.M)}
    lines = re.findall(r"^(?:FAIL|ERROR|SKIP|XFAIL|XPASS): .* (?:\d+|-) .*$", text, re.M)
    return (
        [number["PASS"], number["FAIL"] + number["XPASS"] + number["ERROR"], number["SKIP"], number["XFAIL"]],
        [re.sub(r"^XFAIL: (\S+) \d+ (?:- )?(.*) # [A-Z]+ ", r"expected failure \1 \2: ", line) for line in lines],
    )


def parse_check(text):
    """Parses the totals of tests/check/run, and the output of each check that did not pass."""
    numbers = re.findall(r"^(\d+) passed, (\d+) failed, (\d+) skipped$", text, re.M)[-1]
    return ([*map(int, numbers), 0], re.findall(r"^(?:failed|skipped) .*(?:\n {8}.*)*", text, re.M))


def earlier(output):
    """Returns the number of tests for each of OUTCOMES that a resumed run of pytest did not repeat."""
    match = re.search(r"^figure: from earlier runs: (\d+) passed, (\d+) failed as expected$", output, re.M)
    return [int(match[1]), 0, 0, int(match[2])] if match else [0, 0, 0, 0]


def count(path, code, output):
    """Returns the number of tests for each of OUTCOMES, and a text for each test that did not pass.

    `path` is pytest's JUnit XML (.xml), automake's test-suite.log, or the output of tests/check/run or
    of tests/bench/bench. `code` and `output` are those of the run. A run that failed without reporting a
    failed test, or that had no tests, counts as one failure. So does an expected failure that passes.
    """
    try:
        if path.endswith(".xml"):
            numbers, details = parse_junit(path)
            numbers = [now + before for now, before in zip(numbers, earlier(output))]
        else:
            with open(path, encoding="utf-8", errors="replace") as file:
                text = file.read()
            numbers, details = (parse_automake if path.endswith("test-suite.log") else parse_check)(text)
    except (OSError, ElementTree.ParseError, KeyError, IndexError):
        return [0, 1, 0, 0], []
    passed, failed, skipped, expected = numbers
    if sum(numbers) == 0 or (code != 0 and failed == 0 and skipped == 0):
        failed += 1
    return [passed, failed, skipped, expected], details


def progress(output):
    """Returns a few words on how far pytest, tests/check/run or make has come."""
    failures = len(re.findall(r"^(?:FAIL: |ERROR: |XPASS: |failed  |\S+::.* (?:FAILED|ERROR) )", output, re.M))
    failed = f", {failures} failed" if failures else ""
    if counts := re.findall(r"\[ *(\d+)/(\d+)\]$", output, re.M):
        return "{} of {} tests".format(*counts[-1]) + failed
    if tests := re.findall(r"^(?:X?PASS: |X?FAIL: |SKIP: |passed  |failed  )", output, re.M):
        return f"{len(tests)} done{failed}"
    if files := re.findall(r"^  CC ", output, re.M):
        return f"{len(files)} compiled"
    return "running"
