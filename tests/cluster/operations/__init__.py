# SPDX-License-Identifier: GPL-2.0-or-later
"""Planned changes to a running cluster."""
