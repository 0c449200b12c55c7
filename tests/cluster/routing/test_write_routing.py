# SPDX-License-Identifier: GPL-2.0-or-later
"""HAProxy sends writes only to the elected primary, even if another server claims that role.

In each test the user `nobody` starts a Redis of its own on the port of a cluster node, while a
client writes through every HAProxy with a new connection for each write.
"""

import re
import time

import pytest

from cluster.helpers.harness import HAPROXY_CFG
from cluster.helpers.heartbeats import set_token
from cluster.helpers.routing_kit import reload_and_restart_haproxy, rogue_server, standby, writing

pytestmark = pytest.mark.profiles("standard")

# This configuration has other names, slow checks, and a chroot.
OWN_CONFIG = """global
    stats socket /run/haproxy/admin.sock mode 600 level admin
    user haproxy
    chroot /var/lib/haproxy
defaults base
    mode tcp
    timeout connect 1s
    timeout client 1h
    timeout server 1h
defaults bk_redis:primary-of:redis from base
    option tcp-check
    tcp-check send AUTH\\ {password}\\r\\n
    tcp-check send INFO\\ replication\\r\\n
    tcp-check send QUIT\\r\\n
    tcp-check expect string role:master
defaults primary-in-sight:health-of:redis from base
frontend clients from base
    bind :6380
    bind {vip}:6379 transparent
    default_backend bk_redis
"""


@pytest.fixture
def routed(cluster):
    """The shared cluster, without the test's reload_token afterwards."""
    yield cluster
    cluster.pcs("resource", "update", "haproxy", "reload_token=")
    cluster.settle()


def is_disabled(cluster, name, server):
    """Returns whether the HAProxy of a node has a server of `writes` in maintenance mode, which no health check ends."""
    return bool(re.search(rf"^writes,{server},.*,MAINT,", cluster.haproxy_command(name, "show stat"), re.M))


def test_a_rogue_server_on_a_standby_node_gets_no_writes(routed):
    name = routed.replicas()[-1]
    with standby(routed, name) as active, rogue_server(routed, name) as rogue_keys, writing(routed) as writer:
        writer.wait_for_writes()
        reload_and_restart_haproxy(routed, active, writer.wait_for_writes, rogue_keys)
        old = routed.promoted()
        routed.kill_redis(old)
        routed.wait_promoted_elsewhere(old)
        writer.wait_for_writes()
        assert rogue_keys() == 0


def test_a_rogue_server_in_place_of_the_last_primary_gets_no_writes(routed):
    """There is no primary, so the rogue server is the only one that passes the health check."""
    name, names = routed.promoted(), [node.name for node in routed.lab.nodes]
    routed.pcs("resource", "disable", "redis-clone", "--wait", timeout=180)
    try:
        with rogue_server(routed, name) as rogue_keys, writing(routed) as writer:
            reload_and_restart_haproxy(routed, names, writer.wait_for_attempts, rogue_keys)
    finally:
        routed.pcs("resource", "enable", "redis-clone")
    routed.wait_healthy()


def test_a_users_own_frontend_is_protected_from_its_first_connection(routed):
    name, original = routed.replicas()[-1], routed.node("n1").read(HAPROXY_CFG)
    own = OWN_CONFIG.format(vip=routed.example.vip, password=routed.example.password)
    try:
        with standby(routed, name) as active, rogue_server(routed, name) as rogue_keys, writing(routed) as writer:
            for node in routed.lab.nodes:
                node.write(HAPROXY_CFG, own, 0o600)
            reload_and_restart_haproxy(routed, active, writer.wait_for_writes, rogue_keys)
    finally:
        for node in routed.lab.nodes:
            node.write(HAPROXY_CFG, original, 0o644)
    routed.wait_healthy()
    routed.reload_haproxy("original")


@pytest.mark.profiles("standard", "durable")
@pytest.mark.parametrize("signal", ["KILL", "STOP"])
def test_a_failover_is_applied_once_the_monitor_has_replaced_haproxy_watch(routed, observed, report_figure, signal):
    """The crashed primary returns as a replica, and passes its health check while HAProxy still sends it writes."""
    old = routed.promoted()
    for name in routed.names:
        routed.signal(name, "haproxy-watch", signal)
    routed.kill_redis(old)
    crashed = time.monotonic()
    new = routed.wait_promoted_elsewhere(old)
    routed.wait(
        lambda: all(routed.usable_servers(name, "writes") == {new} for name in routed.names),
        30,
        "every HAProxy uses the new primary",
    )
    observed.wait_writes_after(time.monotonic(), 30)
    routed.wait_healthy()
    verdict = observed.finish()
    report_figure(f"crash after SIG{signal} for haproxy-watch: {verdict.longest_gap('plain'):.1f} s, {verdict.errors}")
    # A write that the wrong server acknowledged would be lost. One may have been in flight at the crash.
    assert len(verdict.lost_acknowledged) <= 1 and any(moment > crashed for moment in verdict.times["plain"])


def test_an_haproxy_on_a_node_without_redis_follows_the_primary(routed):
    """Its routes come only through Corosync."""
    name = routed.replicas()[-1]
    routed.pcs("resource", "ban", "redis-clone", name, "--wait")
    old = routed.promoted()
    routed.node(old).run("redis-ha switchover", timeout=120)
    new = routed.wait_promoted_elsewhere(old)
    routed.wait(lambda: routed.usable_servers(name, "writes") == {new}, 30, f"HAProxy on {name} uses {new}")
    routed.pcs("resource", "clear", "redis-clone")


def test_the_server_of_a_fenced_primary_is_blocked_and_stays_so_when_its_node_returns(routed):
    """The lost primary cannot resign, and a ban keeps the others from being promoted."""
    name, others = routed.promoted(), routed.replicas()
    for other in others:
        routed.pcs("resource", "ban", "redis-clone", other, "--promoted")
    try:
        routed.node(name).power_off()
        routed.node(others[0]).run(["pcs", "node", "standby", name])
        routed.wait(lambda: routed.was_fenced(name), 120, "the node was fenced")
        routed.wait(lambda: all(is_disabled(routed, other, name) for other in others), 30, "its server is blocked")
        routed.node(name).power_on()
        routed.lab.wait_online()
        with rogue_server(routed, name) as rogue_keys, writing(routed) as writer:
            writer.wait_for_attempts()
            routed.reload_haproxy("lost", others)
            writer.wait_for_attempts()
            assert rogue_keys() == 0
    finally:
        routed.pcs("resource", "clear", "redis-clone")
        routed.pcs("node", "unstandby", name)


@pytest.mark.release
def test_a_rogue_server_gets_no_writes_as_soon_as_the_primarys_node_is_lost(cluster):
    """The node reboots without the cluster services. A long token ensures that it is back before it is missed."""
    cluster.discard_after_test()
    node = cluster.node(cluster.promoted())
    set_token(cluster, 30)
    node.run("systemctl disable corosync pacemaker")
    node.power_off()
    node.power_on()
    with rogue_server(cluster, node.name) as rogue_keys, writing(cluster) as writer:
        writer.wait_for_attempts()
        assert rogue_keys() == 0
    node.run("systemctl enable --now corosync pacemaker")
