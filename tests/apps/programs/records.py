# SPDX-License-Identifier: GPL-2.0-or-later
"""Appends to the application's record file, whose format is described in ../README.md."""

import itertools
import os
import time

INTERVAL = 0.2  # Seconds between jobs
NAME = os.path.basename(os.getcwd())  # This keeps the queues of two versions of an application apart.


def record(kind, value):
    with open("records", "a") as file:
        file.write(f"{time.time():.3f} {kind} {' '.join(str(value).split())}\n")


def produce(submit):
    """Submits jobs forever. A job whose submission fails is not repeated."""
    for number in itertools.count():
        job = f"{os.getpid()}-{number}"
        try:
            submit(job)
            record("accepted", job)
        except Exception as error:
            record("error", f"{type(error).__name__}: {error}")
        time.sleep(INTERVAL)


def wait_for_test(name):
    """Records a start, and waits for the file `finish`. The test has the deadline, and kills this process."""
    record("started", name)
    while not os.path.exists("finish"):
        time.sleep(0.1)
