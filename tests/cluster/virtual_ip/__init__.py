# SPDX-License-Identifier: GPL-2.0-or-later
"""The virtual IP, with IPaddr2 and with VRRP."""
