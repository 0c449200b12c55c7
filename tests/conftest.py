# SPDX-License-Identifier: GPL-2.0-or-later
"""Settings for all test suites.

SIGTERM aborts a run like Ctrl-C does, including all teardown. By default, pytest would continue
with the next test.
"""

import signal
from pathlib import Path

import pytest

from driver.resume import Record

pytest.register_assert_rewrite("cluster.helpers")

KNOWN_DEFECTS = Path(__file__).resolve().parents[1] / "docs/dev/protocol.md"
MARKS = (
    "gate: run by `quickstart test` or `quickstart test --extra`, with its first profile, and by `quickstart test --release`",
    "release: run by `quickstart test --release`; tests without either mark need `quickstart test --all`",
    "profiles(NAME, ...): the profiles of the shared cluster on which a test runs (default: fast)",
    "topologies(NAME, ...): the topologies of the shared cluster on which a test runs (default: plain)",
    "other_profile: the test runs on any but the first of its profiles; `profiles` sets it",
)


def pytest_addoption(parser):
    parser.addoption("--results", metavar="FILE", help="record the result of each test in this file")
    parser.addoption("--resume", action="store_true", help="omit the tests that have passed according to --results")


def pytest_configure(config):
    if config.option.results:
        config.pluginmanager.register(Record(config.option.results, config.option.resume))
    elif config.option.resume:
        raise pytest.UsageError("--resume needs --results=FILE")
    for mark in MARKS:
        config.addinivalue_line("markers", mark)
    signal.signal(signal.SIGTERM, signal.default_int_handler)


def pytest_itemcollected(item):
    """Rejects an expected failure that could pass unnoticed, or could hide an error in the test itself."""
    for mark in item.iter_markers("xfail"):
        is_documented = f"### {mark.kwargs.get('reason')}" in KNOWN_DEFECTS.read_text().splitlines()
        if not (is_documented and mark.kwargs.get("strict") and mark.kwargs.get("raises")):
            raise pytest.UsageError(
                f"{item.nodeid}: xfail needs strict=True, raises, and a heading of {KNOWN_DEFECTS} as its reason"
            )


@pytest.hookimpl(hookwrapper=True, tryfirst=True)
def pytest_runtest_makereport(item):
    """Only the body of a marked test may fail as expected. Its fixtures may not."""
    report = (yield).get_result()
    if hasattr(report, "wasxfail") and not (report.when == "call" and item.get_closest_marker("xfail")):
        del report.wasxfail
        report.outcome = "failed"
