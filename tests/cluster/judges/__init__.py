# SPDX-License-Identifier: GPL-2.0-or-later
"""Cluster tests that use third-party clients, checkers and test suites."""
