# SPDX-License-Identifier: GPL-2.0-or-later
"""A monitor that has once been degraded runs again after Pacemaker has canceled it."""

from cluster.helpers.harness import HAPROXY_CFG
from cluster.helpers.operator_session import wait_for_status


def monitors(cluster, name, resource):
    """Returns the number of monitors of a resource that have an entry of their own in a node's history."""
    path = f"//node_state[@uname='{name}']//lrm_rsc_op[starts-with(@id, '{resource}_monitor_')]"
    return cluster.node(name).run(["cibadmin", "--query", "--xpath", path], check=False).stdout.count("<lrm_rsc_op ")


def wait_monitors(cluster, name, count):
    for resource in ("redis", "haproxy"):
        cluster.wait(lambda resource=resource: monitors(cluster, name, resource) == count, 60,
                     f"{resource} has {count} monitors on {name}")


def test_monitors_with_a_degraded_result_run_again_after_maintenance(cluster):
    """The frequent monitor of Redis and the deep monitor of HAProxy are degraded. Both causes end in the maintenance."""
    name = min(cluster.replicas())
    node = cluster.node(name)
    cluster.settle()
    processes = cluster.server_processes()
    node.run(f"chmod u-w /var/lib/redis; cp -p {HAPROXY_CFG} /tmp/haproxy.cfg; echo '# Changed' >>{HAPROXY_CFG}")
    cluster.redis(name, "BGSAVE", "SCHEDULE")
    wait_for_status(cluster, name, "Finding save-denied", "Finding haproxy-degraded")

    cluster.pcs("property", "set", "maintenance-mode=true")
    wait_monitors(cluster, name, 0)
    node.run(f"chmod u+w /var/lib/redis; cp -p /tmp/haproxy.cfg {HAPROXY_CFG}")
    cluster.redis(name, "SAVE")
    cluster.pcs("property", "set", "maintenance-mode=false")

    wait_monitors(cluster, name, 2)
    wait_for_status(cluster, name, "OK Clients can write.")
    assert cluster.server_processes() == processes
