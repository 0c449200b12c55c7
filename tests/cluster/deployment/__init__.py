# SPDX-License-Identifier: GPL-2.0-or-later
"""Installation, migration and upgrades."""
