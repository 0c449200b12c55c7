# SPDX-License-Identifier: GPL-2.0-or-later
"""Clusters with the servers n1 to n3, and HAProxy on the proxy nodes n4 and n5."""

from contextlib import contextmanager

from cluster.helpers.labs import new_lab
from cluster.helpers.setup_cluster import TOKEN, SetupCluster

GUIDE, HEADING = "docs/setup.md", "Generate the configuration"
SERVERS, PROXIES = ("n1", "n2", "n3"), ("n4", "n5")


class ProxyCluster(SetupCluster):
    """The unmodified output of the guide's command. The lab must have two proxies."""

    def __init__(self, lab, profile, options=""):
        """`options` are added to the command."""
        names = {f"--proxy p{number}": f"--proxy {node.name}" for number, node in enumerate(lab.proxies, 1)}
        super().__init__(lab, GUIDE, HEADING, {" setup ": f" setup --profile {profile} {options} ", **names})
        self.profile = profile


@contextmanager
def proxy_cluster(config, name, profile="fast", **options):
    """Yields a healthy ProxyCluster in a new lab. The options are those of Lab."""
    with new_lab(config, name, **{"proxies": len(PROXIES), "token": TOKEN, **options}) as lab:
        cluster = ProxyCluster(lab, profile)
        cluster.wait_healthy()
        yield cluster
