# SPDX-License-Identifier: GPL-2.0-or-later
"""Recovery after all servers have stopped."""
