# SPDX-License-Identifier: GPL-2.0-or-later
"""Code that the cluster tests share with each other, the demo and the benchmarks. It contains no tests."""
