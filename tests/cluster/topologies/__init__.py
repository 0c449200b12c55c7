# SPDX-License-Identifier: GPL-2.0-or-later
"""Proxy nodes, a load balancer instead of the virtual IP, and a second instance."""
