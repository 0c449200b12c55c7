# SPDX-License-Identifier: GPL-2.0-or-later
"""A plugin for pytest that records each result at once, so that a long run can be resumed.

The file has a line for each test, sorted by name: its latest outcome, the commit, the duration in
seconds, and the name. Several runs may share it.
"""

import fcntl
import os
from pathlib import Path

import pytest

from .plans import TOP, commit

COMPLETE = ("passed", "xfailed")


class Record:
    def __init__(self, path, resumes):
        self.path, self.resumes, self.commit = Path(path).resolve(), resumes, commit()
        self.names = {}  # By pytest's ID, which depends on the arguments of the run
        self.reports = []  # Those of the current test
        self.earlier = []  # The outcomes of the tests that are not run again

    def read(self):
        """Returns {name: [outcome, commit, seconds]}."""
        lines = self.path.read_text().splitlines() if self.path.exists() else []
        rows = [line.split(" ", 3) for line in lines]
        if any(len(row) != 4 for row in rows):
            raise pytest.UsageError(f"{self.path} is not a results file; expected lines of OUTCOME COMMIT SECONDS NAME")
        return {name: result for *result, name in rows}

    def update(self, changes):
        """Replaces the results of some tests. None deletes one."""
        directory = os.open(self.path.parent, os.O_RDONLY)
        try:
            fcntl.flock(directory, fcntl.LOCK_EX)
            rows = sorted((self.read() | changes).items())
            with open(self.path.with_name(f".{self.path.name}"), "w", encoding="utf-8") as file:
                file.writelines(f"{' '.join(result)} {name}\n" for name, result in rows if result)
                file.flush()
                os.fsync(file)
            os.replace(file.name, self.path)
        finally:
            os.close(directory)

    @pytest.hookimpl(hookwrapper=True)
    def pytest_collection_modifyitems(self, config, items):
        yield  # -k and -m select first.
        self.names = {
            item.nodeid: f"{os.path.relpath(item.path, TOP)}::{item.nodeid.split('::', 1)[1]}" for item in items
        }
        if self.resumes:
            outcomes = {name: result[0] for name, result in self.read().items() if result[0] in COMPLETE}
            done = {item: outcomes[self.names[item.nodeid]] for item in items if self.names[item.nodeid] in outcomes}
            self.earlier = list(done.values())
            config.hook.pytest_deselected(items=list(done))
            items[:] = [item for item in items if item not in done]
        elif not config.option.collectonly:
            self.update(dict.fromkeys(self.names.values()))

    def pytest_runtest_logreport(self, report):
        """A test counts only after its teardown, which checks the guarantees."""
        self.reports.append(report)
        if report.when != "teardown":
            return
        reports, self.reports = self.reports, []
        outcomes = {"xfailed" if hasattr(each, "wasxfail") else each.outcome for each in reports}
        if not any(each.when == "call" for each in reports):
            outcomes.add("skipped")
        outcome = next(name for name in ("failed", "skipped", "xfailed", "passed") if name in outcomes)
        self.update(
            {self.names[report.nodeid]: [outcome, self.commit, f"{sum(each.duration for each in reports):.0f}"]}
        )

    def pytest_sessionfinish(self, session):
        if self.earlier and session.exitstatus == pytest.ExitCode.NO_TESTS_COLLECTED:
            session.exitstatus = pytest.ExitCode.OK

    def pytest_terminal_summary(self, terminalreporter):
        """results.earlier() reads this line."""
        if self.earlier:
            passed, expected = map(self.earlier.count, COMPLETE)
            terminalreporter.write_line(f"figure: from earlier runs: {passed} passed, {expected} failed as expected")
