# SPDX-License-Identifier: GPL-2.0-or-later
"""The driver hides no failure, shows progress, and leaves no process behind."""

import os
import pty
import signal
import subprocess
import sys

import pytest

from driver.plans import TOP
from lab.kernel import start_time
from waits import PATIENCE, until

PROGRAM = """
from pathlib import Path
from driver import runner
from driver.runner import Job, Parallel, TwoAtATime

def suite(name, script="true", totals="1 passed, 0 failed, 0 skipped", **options):
    return Job(name, ["sh", "-c", f"echo {totals}; {script}"], Path(f"{name}.log"), **options)

runner.LOG_PROGRESS_S = runner.TERMINAL_PROGRESS_S = 0
raise SystemExit(runner.Runner("test", Path(), "history").run(%s))
"""


@pytest.fixture
def start(tmp_path):
    """start(PLAN) starts a driver in a directory with the FIFO `pipe`. PLAN is Python source."""
    started = []
    os.mkfifo(tmp_path / "pipe")

    def start_driver(plan, stdout=subprocess.PIPE):
        started.append(
            subprocess.Popen(
                [sys.executable, "-B", "-c", PROGRAM % plan],
                cwd=tmp_path,
                stdout=stdout,
                text=True,
                env={**os.environ, "PYTHONPATH": str(TOP / "tests"), "TERM": "xterm"},
            )
        )
        return started[-1]

    yield start_driver
    for driver in started:
        driver.terminate()
        driver.wait(PATIENCE)


def outcome(driver, lines=1):
    output, _ = driver.communicate(timeout=PATIENCE)
    return driver.returncode, *output.splitlines()[-lines:]


def test_parallel_jobs_run_at_the_same_time(start):
    assert outcome(start('Parallel([suite("a", "echo >pipe"), suite("b", "cat pipe")])')) == (
        0,
        "2 passed, 0 failed, 0 skipped",
    )


def test_a_third_job_starts_when_one_of_two_has_ended(start):
    jobs = 'suite("a", "cat pipe"), suite("b"), suite("c", "grep -qw b history && echo >pipe")'
    assert outcome(start(f"TwoAtATime([{jobs}])")) == (0, "3 passed, 0 failed, 0 skipped")


@pytest.mark.parametrize(
    "job, totals",
    [
        ('suite("a", "false")', "2 passed, 1 failed, 0 skipped"),
        ('suite("a", totals="")', "1 passed, 1 failed, 0 skipped"),
        ('suite("a", totals="0 passed, 0 failed, 1 skipped")', "1 passed, 0 failed, 1 skipped"),
        ('[Job("build", ["false"]), suite("a")]', "1 passed, 1 failed, 0 skipped"),
    ],
    ids=["exit-code", "no-results", "skipped", "preparation"],
)
def test_a_failure_fails_the_run_but_does_not_end_it(start, job, totals):
    assert outcome(start(f'[Parallel([{job}]), suite("last")]')) == (1, totals)


def test_expected_failures_take_one_line(start, tmp_path):
    (tmp_path / "saved").write_text("# PASS: 1\n# SKIP: 0\n# XFAIL: 2\n# FAIL: 0\n# XPASS: 0\n# ERROR: 0\n")
    assert outcome(start('Job("a", ["cp", "saved", "test-suite.log"], Path("test-suite.log"))'), 2) == (
        0,
        "2 expected failures (known defects; see docs/dev/protocol.md)",
        "1 passed, 0 failed, 0 skipped",
    )


def test_an_idle_job_has_the_lowest_priority(start):
    script = "test $(nice) = 19 && ! grep -sv 'nice 19' /proc/self/autogroup"
    assert outcome(start(f'suite("a", "{script}", is_idle=True)'))[0] == 0


@pytest.mark.parametrize("connect, ending", [(os.pipe, b"\n"), (pty.openpty, b"\r\033[K")], ids=["log", "terminal"])
def test_progress_is_shown_while_a_job_runs(start, connect, ending):
    reader, writer = connect()
    os.set_blocking(reader, False)
    with open(reader, "rb", 0) as screen, open(writer, "wb") as stdout:
        start("""suite("a", "echo 'x.py::test_x FAILED [ 3/20]'; cat pipe")""", stdout)
        shown = bytearray()
        until(
            lambda: shown.extend(screen.read() or b"") or b"a: 3 of 20 tests, 1 failed" + ending in shown,
            "progress is shown",
        )


@pytest.mark.parametrize("number", [signal.SIGINT, signal.SIGTERM, signal.SIGHUP])
def test_an_interrupt_ends_all_jobs_and_their_children(start, tmp_path, number):
    script = "sh -c 'touch pid.$$; exec cat pipe'; true"
    driver = start(f'[Parallel([suite("a", "{script}"), suite("b", "{script}")]), suite("last")]')
    until(lambda: len(list(tmp_path.glob("pid.*"))) == 2, "both jobs run")
    driver.send_signal(number)
    assert outcome(driver)[0] == 128 + number
    assert [start_time(path.suffix[1:]) for path in tmp_path.glob("pid.*")] == [None, None]
    assert not (tmp_path / "last.log").exists()
