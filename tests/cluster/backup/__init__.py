# SPDX-License-Identifier: GPL-2.0-or-later
"""`redis-ha backup` and `redis-ha restore`."""
