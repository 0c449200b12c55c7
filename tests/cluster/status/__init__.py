# SPDX-License-Identifier: GPL-2.0-or-later
"""What `redis-ha` reports about a cluster."""
