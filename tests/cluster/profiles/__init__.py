# SPDX-License-Identifier: GPL-2.0-or-later
"""The guarantees of the three profiles."""
