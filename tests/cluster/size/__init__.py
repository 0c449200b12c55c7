# SPDX-License-Identifier: GPL-2.0-or-later
"""Large datasets, bursts, many connections and slow disks."""
