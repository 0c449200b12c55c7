# SPDX-License-Identifier: GPL-2.0-or-later
"""Runs a cluster of real nodes on one machine.

Each node is a process tree in its own namespaces, with its own address, disk and PID 1. It runs the
corosync, Pacemaker, Redis and HAProxy that are installed on the host. Tests import `Lab` from this
package, and the `lab` command is for interactive use.
"""

from .api import Lab
from .errors import LabError, LabTimeout

__all__ = ["Lab", "LabError", "LabTimeout"]
