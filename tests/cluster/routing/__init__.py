# SPDX-License-Identifier: GPL-2.0-or-later
"""HAProxy, and what its clients see."""
