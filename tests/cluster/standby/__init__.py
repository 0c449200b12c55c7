# SPDX-License-Identifier: GPL-2.0-or-later
"""Standby mode: moving in from a plain server, and a second site."""
