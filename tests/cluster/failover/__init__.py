# SPDX-License-Identifier: GPL-2.0-or-later
"""The primary's process or node fails, and a replica takes over."""
