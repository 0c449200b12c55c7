# SPDX-License-Identifier: GPL-2.0-or-later
"""Creates labs with the options of the test run."""

import os
import shutil
import tempfile
from contextlib import contextmanager

from cluster.helpers.example import Example
from cluster.helpers.harness import Cluster
from lab import Lab
from waits import PATIENCE


def new_lab(config, name, nodes=None, **options):
    options = {"install_dir": config.getoption("--install-dir"), **options}
    evidence = config.getoption("--evidence") or tempfile.gettempdir()
    return Lab(nodes=nodes, name=f"{name}-{os.getpid()}", patience=PATIENCE, dump_dir=evidence, **options)


@contextmanager
def undeployed_cluster(config, name, **options):
    """Yields a Cluster in a new lab. The example has the lab's addresses, but is not deployed yet."""
    directory = tempfile.mkdtemp(prefix=f"redis-ha-{name}-")
    try:
        with new_lab(config, name, **options) as lab:
            yield Cluster(lab, Example(lab, directory))
    finally:
        shutil.rmtree(directory)


def server_pids(lab):
    """Returns the PID of each node's Redis server. A child that saves has the same name, so the oldest counts."""
    return [node.output("pgrep --oldest --exact redis-server") for node in lab.nodes]
