# SPDX-License-Identifier: GPL-2.0-or-later
"""Exceptions of the lab. Each has a one-line message for the user."""


class LabError(Exception):
    """An operation failed. The message says which one and, if known, how to fix it."""


class LabTimeout(LabError):
    """A condition was not met in time. `dump` is the directory with the saved logs and state."""

    def __init__(self, text, dump=None):
        super().__init__(text)
        self.dump = dump
