# SPDX-License-Identifier: GPL-2.0-or-later
"""Cooperation with Pacemaker's configuration, and with other resources."""
