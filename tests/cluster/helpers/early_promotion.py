# SPDX-License-Identifier: GPL-2.0-or-later
"""Holds Pacemaker back, and waits for the steps of an early promotion."""

import re
import time
from contextlib import contextmanager

QUIET_S = 6.0  # redis-watch runs the scheduler once two polls of the CIB agree, and then waits for a change.


def wait_successor_scheduled(cluster):
    """Waits until each replica's redis-watch has a prediction for the current CIB. Returns the primary's name."""
    primary, seen = cluster.wait_healthy(), [None, 0.0]

    def quiet():
        head = cluster.node(primary).output(["cibadmin", "--query", "--no-children"])
        version = re.findall(r'(?:epoch|num_updates)="\d+"', head)
        if version != seen[0]:
            seen[:] = version, time.monotonic()
        return time.monotonic() > seen[1] + QUIET_S

    cluster.wait(quiet, 120, "the CIB does not change", every=0.5)
    return primary


@contextmanager
def scheduler_frozen(cluster):
    """Suspends the scheduler on every node, because any of them may be the DC."""
    for node in cluster.lab.nodes_on():
        cluster.signal(node.name, "pacemaker-schedulerd", "STOP")
    try:
        yield
    finally:
        for node in cluster.lab.nodes_on():
            cluster.signal(node.name, "pacemaker-schedulerd", "CONT")


def wait_early_promotion(cluster, old):
    """Returns the node that has become the primary while Pacemaker still has the role on `old`."""

    def new_primary():
        candidates = (name for name in cluster.replicas() if name != old)
        return next((name for name in candidates if cluster.info(name)["role"] == "master"), None)

    # Pacemaker replaces a frozen scheduler after about 28 s, and then promotes a server itself.
    return cluster.wait(new_primary, 20, "a replica is promoted early")
