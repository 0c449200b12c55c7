# SPDX-License-Identifier: GPL-2.0-or-later
"""Waits for a condition, with a default timeout that is long enough for a busy machine."""

import time

PATIENCE = 60.0  # Seconds


def until(condition, why, seconds=PATIENCE):
    """Polls the condition until it is true, and returns its value. Raises AssertionError on timeout."""
    end = time.monotonic() + seconds
    while not (result := condition()):
        assert time.monotonic() < end, f"timed out after {seconds:g} s waiting for: {why}"
        time.sleep(0.02)
    return result
