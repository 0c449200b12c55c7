# SPDX-License-Identifier: GPL-2.0-or-later
"""The three-node example on an IPv6-only network.

Corosync's node list has addresses but no names, so Pacemaker uses the host names.

     client --- fd00:S::100 --- HAProxy on n1, n2 or n3
"""

import pytest

from cluster.helpers.example import WATCH_LOG
from cluster.helpers.harness import HAPROXY_CFG
from cluster.helpers.labs import undeployed_cluster


@pytest.fixture
def ipv6_cluster(pytestconfig):
    with undeployed_cluster(pytestconfig, "ipv6", ipv6=True, named=False) as cluster:
        cluster.example.deploy("crmsh")
        cluster.wait_healthy()
        yield cluster


def test_failover(ipv6_cluster):
    cluster = ipv6_cluster
    old = cluster.wait_healthy()
    cluster.via_vip("SET", "kept", "here")
    cluster.wait_replicated()
    cluster.kill_redis(old)
    new = cluster.wait_promoted_elsewhere(old)
    assert cluster.wait_healthy() == new
    assert cluster.via_vip("GET", "kept") == "here"
    assert cluster.log_lines(old, WATCH_LOG, f"{new} is primary in epoch"), "the log lacks Pacemaker's node name"


def test_vip_leaves_an_haproxy_that_listens_on_ipv4_only(ipv6_cluster):
    """That HAProxy has usable servers, but clients cannot connect to it."""
    cluster = ipv6_cluster

    def exit_reason_has_vip():
        return any(cluster.example.vip in (reason or "") for *_, reason in cluster.failures(deep_monitors=True))

    name = cluster.vip_node()
    config = cluster.node(name).read(HAPROXY_CFG)
    for port in (6380, 6381):
        config = config.replace(f"bind :::{port} v4v6", f"bind :{port}")
    cluster.node(name).write(HAPROXY_CFG, config, 0o600)
    cluster.pcs("resource", "update", "haproxy", "reload_token=2")
    cluster.wait(lambda: cluster.attributes("haproxy-status")[name] == "degraded", 60, "HAProxy is degraded")
    cluster.wait(lambda: cluster.vip_node() not in (None, name), 60, "the virtual IP has moved")
    cluster.wait_healthy()
    cluster.wait(exit_reason_has_vip, 60, "crm_mon shows the cause")
