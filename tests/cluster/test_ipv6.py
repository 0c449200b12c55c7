# SPDX-License-Identifier: GPL-2.0-or-later
"""The example where there is no IPv4, and corosync's list has addresses and no names: Pacemaker calls each node by its
host name.

     client --- fd00:S::100 --- HAProxy on n1, n2 or n3
"""

import pytest

from .conftest import undeployed_cluster
from .example import WATCH_LOG
from .harness import HAPROXY_CFG, RELOAD


@pytest.fixture(scope="module")
def modern(pytestconfig):
    with undeployed_cluster(pytestconfig, "ipv6", ipv6=True, named=False) as made:
        made.example.deploy("crmsh")
        made.wait_healthy()
        yield made


def test_another_server_is_promoted(modern):
    old = modern.wait_healthy()
    modern.via_vip("SET", "kept", "here")
    modern.wait_replicated()
    modern.kill_redis(old)
    new = modern.wait_promoted_elsewhere(old)
    assert modern.wait_healthy() == new
    assert modern.via_vip("GET", "kept") == "here"
    assert modern.log_lines(old, WATCH_LOG, f"{new} leads epoch"), "it knows the others by Pacemaker's names"


def test_the_address_leaves_an_haproxy_that_listens_elsewhere(modern):
    """Its servers are usable, and clients are refused."""
    name = modern.vip_node()
    node = modern.node(name)
    text = node.read(HAPROXY_CFG)
    node.write(HAPROXY_CFG, text.replace("bind :::6380 v4v6", "bind :6380").replace("bind :::6381 v4v6", "bind :6381"), 0o600)
    modern.node("n1").run(RELOAD)
    modern.wait(lambda: modern.attributes("haproxy-status")[name] == "degraded", 60, "its status says so")
    modern.wait(lambda: modern.vip_node() not in (None, name), 60, "the address is where clients are served")
    modern.wait_healthy()
    modern.wait(lambda: any(modern.example.vip in (reason or "") for *_, reason in modern.failures(deep_monitors=True)), 60,
                "crm_mon shows why")
