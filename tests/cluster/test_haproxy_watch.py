# SPDX-License-Identifier: GPL-2.0-or-later
"""An HAProxy that dies or hangs at the floating address, and what haproxy-watch makes of it; what becomes of
the watch itself, and of the attribute that it holds.

     client: writers
        |
     floating address -> HAProxy -> the primary
                            |
                       haproxy-watch -> haproxy-status, "it has failed"
"""

import time

from .example import HAPROXY_LOG

UP = dict.fromkeys(("n1", "n2", "n3"), "up")


def said(cluster, name, words):
    """How often the watches of that node have said so."""
    return len(cluster.log_lines(name, HAPROXY_LOG, words))


def signal(cluster, name, program, signal="KILL"):
    """Returns when none of those processes is left, and others run."""
    old = set(cluster.processes(name, program))
    cluster.signal(name, program, signal)
    cluster.wait(lambda: (new := set(cluster.processes(name, program))) and not new & old, 120,
                 f"another {program} runs on {name}")


def is_monitored(cluster, name):
    """Pacemaker's history has a recurring monitor until it is cancelled."""
    path = f"//node_state[@uname='{name}']//lrm_rsc_op[@operation_key='haproxy_monitor_5000']"
    return cluster.node(name).run(["cibadmin", "--query", "--xpath", path], check=False).returncode == 0


def test_haproxy_dies_and_hangs_at_the_floating_address(cluster, observed):
    cluster.wait_attributes("haproxy-status", UP)
    for fault in ("KILL", "STOP"):
        signal(cluster, cluster.vip_node(), "haproxy", fault)
        observed.wait_writes_after(time.monotonic(), 60)
        cluster.wait_healthy()
        cluster.wait_attributes("haproxy-status", UP)
        assert cluster.persistent_failures() == []
    where = cluster.vip_node()
    assert not said(cluster, where, "Pacemaker was told")
    for _ in range(20):  # until it ends a fourth time within a minute
        if said(cluster, where, "Pacemaker was told"):
            break
        signal(cluster, where, "haproxy")
    assert said(cluster, where, "Pacemaker was told")
    cluster.wait_healthy()
    cluster.cleanup()
    assert cluster.failures() == []


def test_the_watch_and_the_attribute_manager_come_back(cluster):
    name = cluster.vip_node()
    haproxy = cluster.processes(name, "haproxy")
    question = ["attrd_updater", "--query", "--name=haproxy-status", f"--node={name}"]
    for program in ("haproxy-watch", "pacemaker-attrd"):
        signal(cluster, name, program)
        cluster.wait(lambda: 'value="up"' in cluster.node(name).output(question), 30, "the attribute is back")
    assert cluster.processes(name, "haproxy") == haproxy
    assert cluster.persistent_failures() == []


def test_what_an_operator_stops_in_maintenance_mode_is_no_failure(cluster):
    name, words = cluster.vip_node(), "Pacemaker is not told"
    before = said(cluster, name, words)
    with cluster.maintenance():
        cluster.wait(lambda: not is_monitored(cluster, name), 60, "Pacemaker has cancelled its monitors")
        cluster.signal(name, "haproxy")
        cluster.wait(lambda: said(cluster, name, words) > before, 30, "the watch knows, and keeps it to itself")
        assert cluster.persistent_failures() == []
    cluster.wait_healthy()
    cluster.wait_attributes("haproxy-status", UP)
