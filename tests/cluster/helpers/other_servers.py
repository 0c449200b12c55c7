# SPDX-License-Identifier: GPL-2.0-or-later
"""Installs a Redis or Valkey server from outside the distribution on a node."""

import shutil
from pathlib import Path

PREFIX = "/var/server"


def copy_server(node, server):
    for part in ("bin", "lib"):
        shutil.copytree(server.parents[1] / part, Path(f"/proc/{node.pid}/root{PREFIX}/{part}"), symlinks=True)
