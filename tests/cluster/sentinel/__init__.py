# SPDX-License-Identifier: GPL-2.0-or-later
"""Sentinel and the node attributes that reflect its state."""
