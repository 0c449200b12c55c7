# SPDX-License-Identifier: GPL-2.0-or-later
"""Runs real applications through failovers. See README.md."""
