# SPDX-License-Identifier: GPL-2.0-or-later
"""Provides a cluster of release 2.0.0."""

from contextlib import contextmanager

from cluster.helpers.labs import new_lab
from cluster.helpers.package import install
from cluster.helpers.setup_cluster import TOKEN, ProfileCluster

REFUSAL = "first stop its resources on all nodes"


@contextmanager
def cluster_of_2_0(config, package_2_0, profile):
    """Yields a healthy cluster that release 2.0.0 has set up."""
    with new_lab(config, "upgrade", token=TOKEN, install_dir=None) as lab:
        for node in lab.nodes:
            install(node, package_2_0)
        cluster = ProfileCluster(lab, profile)
        cluster.wait_healthy()
        yield cluster
