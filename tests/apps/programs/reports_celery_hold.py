# SPDX-License-Identifier: GPL-2.0-or-later
"""Holds a Celery worker between connecting and its first poll, until the test creates the file `finish`."""

from celery.signals import worker_ready

from records import wait_for_test


@worker_ready.connect
def hold(**_):
    wait_for_test("hold")
