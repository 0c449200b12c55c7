# SPDX-License-Identifier: GPL-2.0-or-later
"""Compares these agents, ocf:heartbeat:redis and standalone Sentinel under the same faults.

docs/dev/bench.md explains how to run the benchmarks, what they measure and why the setups are fair.
"""
