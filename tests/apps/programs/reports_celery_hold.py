# SPDX-License-Identifier: GPL-2.0-or-later
"""Holds a Celery worker between connecting and its first poll, until the test creates the file `finish`."""

import time
from pathlib import Path

from celery.signals import worker_ready

from records import record


@worker_ready.connect
def hold(**_):
    record("started", "hold")
    while not Path("finish").exists():
        time.sleep(0.1)
