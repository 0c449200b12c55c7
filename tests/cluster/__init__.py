# SPDX-License-Identifier: GPL-2.0-or-later
"""Tests on real clusters in the lab. Most of them use the output of `redis-ha setup --profile`."""
