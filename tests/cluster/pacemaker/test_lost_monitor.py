# SPDX-License-Identifier: GPL-2.0-or-later
"""A monitor that has once been degraded runs again after Pacemaker has canceled it."""

from contextlib import contextmanager, nullcontext

import pytest

from cluster.helpers.harness import HAPROXY_CFG
from cluster.helpers.operator_session import wait_for_status


def monitors(cluster, name, resource):
    """Returns the number of monitors of a resource that have a result of their own in a node's history."""
    path = f"//node_state[@uname='{name}']//lrm_rsc_op[starts-with(@id, '{resource}_monitor_')][@op-status!=-1]"
    return cluster.node(name).run(["cibadmin", "--query", "--xpath", path], check=False).stdout.count("<lrm_rsc_op ")


def wait_monitors(cluster, name, count):
    for resource in ("redis", "haproxy"):
        cluster.wait(
            lambda resource=resource: monitors(cluster, name, resource) == count,
            60,
            f"{resource} has {count} monitors on {name}",
        )


@contextmanager
def canceled_monitors(cluster, name):
    """Unlike cluster.maintenance(), this does not clean up."""
    cluster.pcs("property", "set", "maintenance-mode=true")
    wait_monitors(cluster, name, 0)
    yield
    cluster.pcs("property", "set", "maintenance-mode=false")


@pytest.mark.parametrize("begins_in_maintenance", [False, True])
def test_monitors_with_a_degraded_result_run_again_after_maintenance(cluster, begins_in_maintenance):
    """The frequent monitor of Redis and the deep monitor of HAProxy are degraded, and both causes end in a maintenance.

    If they also begin in one, the monitors' first results are degraded, and Pacemaker keeps listing them as pending.
    """
    name = min(cluster.replicas())
    node = cluster.node(name)
    cluster.settle()
    processes, elections = cluster.server_processes(), cluster.dc_elections()
    with canceled_monitors(cluster, name) if begins_in_maintenance else nullcontext():
        node.run(f"chmod u-w /var/lib/redis; cp -p {HAPROXY_CFG} /tmp/haproxy.cfg; echo '# Changed' >>{HAPROXY_CFG}")
        cluster.redis(name, "BGSAVE", "SCHEDULE")
    wait_for_status(cluster, name, "Finding save-denied", "Finding haproxy-degraded")

    with canceled_monitors(cluster, name):
        node.run(f"chmod u+w /var/lib/redis; cp -p /tmp/haproxy.cfg {HAPROXY_CFG}")
        cluster.redis(name, "SAVE")

    try:
        wait_monitors(cluster, name, 2)
    finally:
        assert cluster.dc_elections() == elections
    wait_for_status(cluster, name, "OK Clients can write.")
    assert cluster.server_processes() == processes
