# SPDX-License-Identifier: GPL-2.0-or-later
"""The Celery tasks and producers of test_public_reports.py. The argument selects a producer."""

import signal
import sys

from celery import Celery

from records import record, wait_for_test
from settings import broker_url

app = Celery("reports_celery", broker=broker_url, backend=broker_url)


@app.task(name="gated")
def gated():
    """Runs until the test creates the file `finish`."""
    wait_for_test("gated")
    return "result"


@app.task(name="delayed")
def delayed(job):
    record("done", job)


def result():
    record("done", gated.delay().get())


def countdown():
    for job in range(10):
        delayed.apply_async([job], countdown=15)
        record("accepted", job)


if __name__ == "__main__":
    {"result": result, "countdown": countdown}[sys.argv[1]]()
    signal.pause()
