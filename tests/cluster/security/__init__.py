# SPDX-License-Identifier: GPL-2.0-or-later
"""ACL users, TLS and file permissions."""
