# SPDX-License-Identifier: GPL-2.0-or-later
"""The virtual IP follows haproxy-status only where that differs between the nodes for more than a moment."""

import itertools
import time
from xml.etree import ElementTree

import pytest

from cluster.helpers.harness import HAPROXY_CFG

pytestmark = pytest.mark.profiles("standard")

NODES = ("n1", "n2", "n3")
CHECKS = "inter 1s fall 10 rise 1"


def last_actions(cluster):
    """Returns the last start or stop of the virtual IP on each node, with Pacemaker's number for it."""
    status = ElementTree.fromstring(cluster.node("n1").output("cibadmin --query --scope status"))
    return {
        (action.get("on_node"), action.get("operation"), action.get("call-id"))
        for action in status.iterfind(".//lrm_rsc_op[@id='floating-ip_last_0']")
    }


def test_the_virtual_ip_stays_through_a_long_outage(cluster):
    """The HAProxy on its node is the first to lose the primary, and the last to find it again."""
    cluster.wait_healthy()
    holder, text = cluster.vip_node(), cluster.example.text("haproxy.cfg")
    assert CHECKS in text
    with cluster.haproxy_config(text, "same-checks"):
        cluster.node(holder).write(HAPROXY_CFG, text.replace(CHECKS, "inter 1s fall 8 rise 3"), 0o600)
        cluster.reload_haproxy("other-checks")
        cluster.settle()
        before = last_actions(cluster)
        cluster.pcs("resource", "disable", "redis-clone")
        cluster.wait_attributes("haproxy-status", dict.fromkeys(NODES, "degraded"), 90)
        cluster.pcs("resource", "enable", "redis-clone")
        cluster.wait_attributes("haproxy-status", dict.fromkeys(NODES, "up"), 90)
        cluster.wait_healthy()
        cluster.settle()
        assert before and last_actions(cluster) == before


@pytest.mark.parametrize("values", [["up"], ["degraded", "up"]], ids=["others are steady", "another node flaps"])
def test_the_virtual_ip_leaves_a_node_that_alone_cannot_reach_the_primary(cluster, report_figure, values):
    primary = cluster.wait_healthy()
    if cluster.vip_node() == primary:
        cluster.move_vip_to(next(name for name in NODES if name != primary))
    holder, statuses = cluster.vip_node(), itertools.cycle(values)
    third = cluster.node(next(name for name in NODES if name not in (primary, holder)))

    def has_left():
        third.run(f"attrd_updater --name haproxy-status --update {next(statuses)}")
        return cluster.vip_node() not in (None, holder)

    cluster.node(holder).drop(cluster.redis_port)
    began = time.monotonic()
    cluster.wait(has_left, 60, f"the virtual IP has left {holder}", every=0.5)
    report_figure(
        f"the virtual IP left a node that cannot reach the primary after {time.monotonic() - began:.0f} s"
        f" (third node: {'/'.join(values)})"
    )
    third.run("attrd_updater --name haproxy-status --update up")
    cluster.lab.clear()
    cluster.wait_attributes("haproxy-status", dict.fromkeys(NODES, "up"))
