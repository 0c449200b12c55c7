# SPDX-License-Identifier: GPL-2.0-or-later
"""haproxy-watch restarts an HAProxy that crashes or hangs, and reports repeated failures to Pacemaker.

The daemon itself and its node attribute `haproxy-status` are restored after a crash too.
"""

import time

import pytest

from cluster.helpers.example import HAPROXY_LOG

pytestmark = pytest.mark.profiles("standard")

ALL_UP = dict.fromkeys(("n1", "n2", "n3"), "up")
REPORTED = "Reported the failure to Pacemaker"
NOT_REPORTED = "Not restarting HAProxy or reporting the failure"


def count_logged(cluster, name, text):
    """Returns the number of lines with that text in the log of haproxy-watch on a node."""
    return len(cluster.log_lines(name, HAPROXY_LOG, text))


def signal_and_wait_replaced(cluster, name, program, signal="KILL"):
    """Signals all processes of a program, and waits until only new ones are running."""
    old = set(cluster.processes(name, program))
    cluster.signal(name, program, signal)
    cluster.wait(
        lambda: (new := set(cluster.processes(name, program))) and not new & old, 120, f"a new {program} runs on {name}"
    )


def is_monitored(cluster, name):
    """Returns whether Pacemaker's history has the recurring monitor, which is so until it is cancelled."""
    path = f"//node_state[@uname='{name}']//lrm_rsc_op[@operation_key='haproxy_monitor_5000']"
    return cluster.node(name).run(["cibadmin", "--query", "--xpath", path], check=False).returncode == 0


def test_haproxy_at_the_virtual_ip_is_restarted_after_a_crash_or_hang(cluster, observed):
    for name in cluster.names:  # A new daemon has not counted the crashes of other tests.
        signal_and_wait_replaced(cluster, name, "haproxy-watch")
    before = {name: count_logged(cluster, name, REPORTED) for name in cluster.names}
    cluster.wait_attributes("haproxy-status", ALL_UP)
    for signal in ("KILL", "STOP"):
        signal_and_wait_replaced(cluster, cluster.vip_node(), "haproxy", signal)
        observed.wait_writes_after(time.monotonic(), 60)
        cluster.wait_healthy()
        cluster.wait_attributes("haproxy-status", ALL_UP)
        assert cluster.failures() == []
    name = cluster.vip_node()
    assert count_logged(cluster, name, REPORTED) == before[name]
    for _ in range(20):  # The fourth crash within a minute is reported.
        if count_logged(cluster, name, REPORTED) > before[name]:
            break
        signal_and_wait_replaced(cluster, name, "haproxy")
    assert count_logged(cluster, name, REPORTED) > before[name]
    cluster.wait_healthy()
    cluster.cleanup()
    assert cluster.failures() == []


def test_attribute_is_restored_after_a_crash_of_haproxy_watch_or_attrd(cluster):
    name = cluster.vip_node()
    haproxy = cluster.processes(name, "haproxy")
    query = ["attrd_updater", "--query", "--name=haproxy-status", f"--node={name}"]
    for program in ("haproxy-watch", "pacemaker-attrd"):
        signal_and_wait_replaced(cluster, name, program)
        cluster.wait(lambda: 'value="up"' in cluster.node(name).output(query), 30, "the attribute is restored")
    assert cluster.processes(name, "haproxy") == haproxy
    assert cluster.failures() == []


def test_stopping_haproxy_in_maintenance_mode_is_not_a_failure(cluster):
    name = cluster.vip_node()
    before = count_logged(cluster, name, NOT_REPORTED)
    with cluster.maintenance():
        cluster.wait(lambda: not is_monitored(cluster, name), 60, "Pacemaker has cancelled its monitors")
        cluster.signal(name, "haproxy")
        cluster.wait(
            lambda: count_logged(cluster, name, NOT_REPORTED) > before,
            30,
            "haproxy-watch has noticed the exit without reporting it",
        )
        assert cluster.failures() == []
    cluster.wait_healthy()
    cluster.wait_attributes("haproxy-status", ALL_UP)
