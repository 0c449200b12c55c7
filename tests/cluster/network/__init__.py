# SPDX-License-Identifier: GPL-2.0-or-later
"""Partitions, quorum, heartbeats and addressing."""
