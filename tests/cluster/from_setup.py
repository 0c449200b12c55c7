# SPDX-License-Identifier: GPL-2.0-or-later
"""A cluster that `redis-ha setup` has configured, with the helper methods of Seed."""

import tempfile
from contextlib import contextmanager
from pathlib import Path
from types import SimpleNamespace

from cluster.conftest import new_lab
from cluster.example import REDIS
from cluster.follow import follow
from cluster.seed import Seed
from documents import commands

WITH_HAPROXY, WITHOUT_HAPROXY = "With HAProxy", "Without HAProxy"


@contextmanager
def cluster_from_setup(config, name, title=WITH_HAPROXY):
    """Runs the command under that title of docs/how-to/setup.md, and yields the healthy cluster."""
    (command,) = commands("docs/how-to/setup.md", title)
    with new_lab(config, name) as lab, tempfile.TemporaryDirectory(prefix=f"redis-ha-{name}-") as directory:
        made = follow(lab, command)
        password_file = Path(directory) / "password"
        password_file.write_text(f"{made.password}\n")
        cluster = Seed(lab, SimpleNamespace(floating=made.address, password=made.password,
                                            password_file=password_file, folder=Path(directory)))
        cluster.writes_port = REDIS
        cluster.clones = ("redis-clone", "haproxy-clone") if title == WITH_HAPROXY else ("redis-clone",)
        cluster.wait_healthy()
        yield cluster


def output_of(cluster, node, command):
    """Returns the output of a command on one line, whatever its exit code."""
    return " ".join(cluster.node(node).run(command, check=False, timeout=60).stdout.split())
