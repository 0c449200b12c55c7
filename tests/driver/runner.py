# SPDX-License-Identifier: GPL-2.0-or-later
"""Runs a plan, shows its progress, and prints the totals.

A plan is a Job, a list of plans that run in order, a Parallel of plans that run at the same time, or a TwoAtATime.
"""

import os
import shutil
import signal
import subprocess
import sys
import textwrap
import time
from contextlib import suppress
from dataclasses import dataclass
from itertools import chain, zip_longest
from pathlib import Path

from . import results

KNOWN_DEFECTS = "docs/dev/protocol.md"
POLL_S = 0.1
TERMINAL_PROGRESS_S, LOG_PROGRESS_S = 1, 20
CLEANUP_S = 50  # quickstart kills the driver 60 s after an interrupt.
TAIL_LINES = 15


@dataclass
class Job:
    """A command. One without `results` prepares the rest of its list, which is not run if it fails."""

    name: str
    command: list
    results: Path = None  # The file in which it reports its tests; see results.py.
    is_idle: bool = False  # It gets only the CPU time that the others leave, so it must have no deadlines.


class Parallel(list):
    """Plans that run at the same time."""


class TwoAtATime(list):
    """Plans that start in order, each as soon as fewer than two are running."""


def jobs_of(plan):
    return [plan] if isinstance(plan, Job) else [job for part in plan for job in jobs_of(part)]


def lower_priority():
    """With autogroups, a nice value counts only within a session, so the session needs one too. See sched(7)."""
    os.nice(19)
    with suppress(OSError):
        Path("/proc/self/autogroup").write_text("19")


def signal_group(process, number):
    """Sends a signal to the process group of a job. Returns false if the group is empty."""
    process.poll()
    try:
        os.killpg(process.pid, number)
    except ProcessLookupError:
        return False
    return True


class Runner:
    def __init__(self, name, log_dir, history):
        """Each job writes to NAME.log in `log_dir`, and its result is appended to the file `history`."""
        self.name, self.log_dir, self.history = name, log_dir, history
        self.totals = dict.fromkeys(results.OUTCOMES, 0)
        self.running = {}  # The process of each running job, by name
        self.signals = []
        self.is_terminal = sys.stdout.isatty() and os.environ.get("TERM") != "dumb"
        self.started = self.shown = time.monotonic()

    def run(self, plan):
        """Returns the exit code: 0 if all tests passed, 128 plus the number of a signal that ended the run, or 1."""
        for number in signal.SIGINT, signal.SIGTERM, signal.SIGHUP:
            signal.signal(number, lambda number, _: self.signals.append(number))
        self.print(f"logs are in {self.log_dir}, and the results for this commit in {self.history}")
        try:
            for _ in self.steps(plan):
                self.show_progress()
                time.sleep(POLL_S)
                if self.signals:
                    return 128 + self.signals[0]
        finally:
            self.stop_jobs()
        passed, failed, skipped, expected = self.totals.values()
        if expected:
            self.print(f"{expected} expected failure{'s' * (expected > 1)} (known defects; see {KNOWN_DEFECTS})")
        self.print(f"{passed} passed, {failed} failed, {skipped} skipped")
        return 0 if passed and not failed and not skipped else 1

    def steps(self, plan):
        """Runs a plan as a generator that yields while it waits. Returns false if it is a preparation that failed."""
        if isinstance(plan, Job):
            return (yield from self.job_steps(plan))
        if isinstance(plan, Parallel):
            yield from zip_longest(*map(self.steps, plan))
            return True
        if isinstance(plan, TwoAtATime):
            queue = map(self.steps, plan)
            yield from zip_longest(chain.from_iterable(queue), chain.from_iterable(queue))
            return True
        for index, part in enumerate(plan, 1):
            if not (yield from self.steps(part)):
                for job in jobs_of(plan[index:]):
                    self.print(f"{job.name} ... not run, because {part.name} failed")
                break
        return True

    def job_steps(self, job):
        started = time.monotonic()
        if job.results:
            job.results.unlink(missing_ok=True)
        with open(self.log(job.name), "wb") as log:
            self.running[job.name] = process = subprocess.Popen(
                job.command,
                stdin=subprocess.DEVNULL,
                stdout=log,
                stderr=log,
                start_new_session=True,
                preexec_fn=lower_priority if job.is_idle else None,
            )
        while process.poll() is None:
            yield
        del self.running[job.name]
        self.report(job, process.returncode, time.monotonic() - started)
        return bool(job.results) or process.returncode == 0

    def stop_jobs(self):
        """Interrupts the jobs, and waits for their process groups, because a shell may exit before its children."""
        left = [process for process in self.running.values() if signal_group(process, signal.SIGINT)]
        deadline = time.monotonic() + CLEANUP_S
        while left and time.monotonic() < deadline:
            time.sleep(POLL_S)
            left = [process for process in left if signal_group(process, 0)]
        for process in left:
            signal_group(process, signal.SIGKILL)

    def log(self, name):
        return self.log_dir / f"{name}.log"

    def output(self, name):
        return self.log(name).read_text(errors="replace")

    def report(self, job, code, seconds):
        numbers, details = [0, int(code != 0), 0, 0], []
        if job.results:
            numbers, details = results.count(str(job.results), code, self.output(job.name))
        for outcome, number in zip(results.OUTCOMES, numbers):
            self.totals[outcome] += number
        passed, failed, skipped, _ = numbers
        outcome = (
            f"{passed} passed, {failed} failed, {skipped} skipped" if job.results else "failed" if code else "done"
        )
        summary = f"{job.name} ... {outcome} ({seconds:.0f} s)"
        with open(self.history, "a", encoding="utf-8") as history:
            print(time.strftime("%FT%TZ", time.gmtime()), self.name, "\n".join([summary, *details]), file=history)

        lines = self.output(job.name).splitlines()
        details = [line for line in details if not line.startswith("expected failure")]
        details += [line.removeprefix("figure: ") for line in lines if line.startswith("figure: ")]
        if failed or skipped:
            details += [*lines[-TAIL_LINES:], f"full log: {self.log(job.name)}"]
        self.print("\n".join([summary, *(textwrap.indent(line, "    ") for line in details)]))

    def show_progress(self):
        """Rewrites one line on a terminal, and adds a line now and then to a log."""
        now = time.monotonic()
        if now - self.shown < (TERMINAL_PROGRESS_S if self.is_terminal else LOG_PROGRESS_S):
            return
        self.shown = now
        minutes, seconds = divmod(int(now - self.started), 60)
        line = f"  [{minutes}:{seconds:02}] " + "; ".join(
            f"{name}: {results.progress(self.output(name))}" for name in self.running
        )
        if self.is_terminal:
            self.print(line[: shutil.get_terminal_size().columns - 1], end="")
        else:
            self.print(line)

    def print(self, text, end="\n"):
        print("\r\033[K" * self.is_terminal + text, end=end, flush=True)
