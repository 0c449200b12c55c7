# SPDX-License-Identifier: GPL-2.0-or-later
"""The test driver behind tests/run: plans.py says what runs, and runner.py runs it."""
