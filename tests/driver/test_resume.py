# SPDX-License-Identifier: GPL-2.0-or-later
"""A resumed run repeats exactly the tests that have not passed."""

import os
import subprocess
import sys

import pytest

from driver import results
from driver.plans import TOP

SUITE = """
import os, pytest

@pytest.fixture
def verified():
    yield
    assert os.environ["FAULT"] != "teardown"

def test_first():
    pass

@pytest.mark.parametrize("name", ["with a space"])
def test_second(verified, name):
    assert os.environ["FAULT"] != "failure"
    if os.environ["FAULT"] == "skip":
        pytest.skip()
    if os.environ["FAULT"].isdigit():
        os.kill(os.getpid(), int(os.environ["FAULT"]))
"""


@pytest.fixture
def run(tmp_path):
    """run(FAULT, OPTION...) returns the tests that were started, and the driver's totals."""
    (tmp_path / "test_suite.py").write_text(SUITE)

    def run_suite(fault, *options):
        command = [
            sys.executable,
            *"-B -m pytest -v -p conftest --results=record --junit-xml=run.xml".split(),
            *options,
        ]
        environment = {**os.environ, "FAULT": fault, "PYTHONPATH": str(TOP / "tests")}
        done = subprocess.run(command, cwd=tmp_path, env=environment, capture_output=True, text=True, timeout=60)
        started = [name for name in ("first", "second") if f"::test_{name}" in done.stdout]
        return started, results.count(str(tmp_path / "run.xml"), done.returncode, done.stdout)[0]

    return run_suite


@pytest.mark.parametrize("fault", ["failure", "teardown", "skip", "15", "9"])
def test_a_test_that_did_not_pass_is_repeated_despite_an_older_pass(run, fault):
    run("none")
    run(fault)
    assert run("none", "--resume") == (["second"], [2, 0, 0, 0])


def test_a_complete_run_has_nothing_to_resume(run):
    run("none", "-k", "first")
    run("none", "-k", "second")
    assert run("failure", "--resume") == ([], [2, 0, 0, 0])


def test_an_empty_selection_is_still_a_failure(run):
    run("none")
    assert run("none", "--resume", "-k", "third") == ([], [0, 1, 0, 0])


def test_another_file_is_not_overwritten(run, tmp_path):
    (tmp_path / "record").write_text("precious\n")
    assert run("none") == ([], [0, 1, 0, 0])
    assert (tmp_path / "record").read_text() == "precious\n"
