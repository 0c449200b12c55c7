# SPDX-License-Identifier: GPL-2.0-or-later
"""HAProxy sends writes only to the elected primary, even if another server claims that role.

In each test the user `nobody` starts a Redis of its own on the port of a cluster node, while a
client writes through every HAProxy with a new connection for each write.
"""

import csv

import pytest

from cluster.helpers.example import REDIS
from cluster.helpers.harness import HAPROXY_CFG, STATS_SOCKET
from cluster.helpers.heartbeats import set_token
from cluster.helpers.routing_kit import reload_and_restart_haproxy, rogue_server, standby, writing

pytestmark = pytest.mark.profiles("standard")

# This configuration has a separate frontend, other names, slow checks, and no rule that delays new connections.
OWN_CONFIG = """global
    stats socket /run/haproxy/admin.sock mode 600 level admin
    user haproxy
    chroot /var/lib/haproxy
defaults
    mode tcp
    timeout connect 1s
    timeout client 1h
    timeout server 1h
frontend clients
    bind :6380
    bind {vip}:6379 transparent
    default_backend bk_redis
backend bk_redis
    option tcp-check
    tcp-check send AUTH\\ {password}\\r\\n
    tcp-check send INFO\\ replication\\r\\n
    tcp-check send QUIT\\r\\n
    tcp-check expect string role:master
{servers}
backend primary-in-sight
    server anything {vip}:6379
"""


@pytest.fixture
def routed(cluster):
    """The shared cluster, without the test's reload_token afterwards."""
    yield cluster
    cluster.pcs("resource", "update", "haproxy", "reload_token=")
    cluster.settle()


def is_checked(cluster, name, server):
    """Returns whether the HAProxy of a node runs its health check for a server of `writes`."""
    script = (f"import socket; s = socket.socket(socket.AF_UNIX); s.connect('{STATS_SOCKET}');"
              "s.sendall(b'show stat\\n'); print(s.makefile().read())")
    rows = csv.DictReader(cluster.node(name).output(["python3", "-c", script]).splitlines())
    return any(row["check_status"] for row in rows if (row["# pxname"], row["svname"]) == ("writes", server))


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


def test_a_users_own_configuration_is_protected_from_its_first_connection(routed):
    name, original = routed.replicas()[-1], routed.node("n1").read(HAPROXY_CFG)
    servers = "\n".join(f"    server redis_{node.name} {node.address}:{REDIS} check inter 1s"
                        for node in routed.lab.nodes)
    own = OWN_CONFIG.format(vip=routed.example.vip, password=routed.example.password, servers=servers)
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


def test_a_failover_succeeds_without_haproxy_watch(routed):
    """In maintenance mode no monitor of HAProxy restarts the helper daemon."""
    old = routed.promoted()
    routed.pcs("resource", "meta", "haproxy-clone", "maintenance=true", "--wait")
    try:
        for node in routed.lab.nodes:
            routed.signal(node.name, "haproxy-watch")
        routed.kill_redis(old)
        new = routed.wait_promoted_elsewhere(old)
        routed.wait(lambda: all(routed.usable_servers(node.name, "writes") == {new} for node in routed.lab.nodes), 30,
                    "every HAProxy uses the new primary")
        assert routed.via_vip_retrying("SET", "written", "without the helper") == "OK"
        assert not any(routed.processes(node.name, "haproxy-watch") for node in routed.lab.nodes)
    finally:
        routed.pcs("resource", "meta", "haproxy-clone", "maintenance=")


def test_stopping_haproxy_watch_in_maintenance_mode_unblocks_all_servers(routed):
    """The rollback to Sentinel in docs/how-to/migrate-from-sentinel.md relies on this."""
    name, replica = routed.promoted(), routed.replicas()[0]
    with routed.maintenance():
        routed.signal(name, "haproxy-watch", "TERM")
        routed.wait(lambda: not routed.processes(name, "haproxy-watch"), 30, "haproxy-watch has exited")
        routed.wait(lambda: is_checked(routed, name, replica), 30, "HAProxy checks the replica again")
    routed.wait(lambda: not is_checked(routed, name, replica), 60, "the replica is blocked again")


def test_the_server_of_a_fenced_primary_is_blocked_and_stays_so_when_its_node_returns(routed):
    """The lost primary cannot resign, and a ban keeps the others from being promoted."""
    name, others = routed.promoted(), routed.replicas()
    for other in others:
        routed.pcs("resource", "ban", "redis-clone", other, "--promoted")
    try:
        routed.node(name).power_off()
        routed.node(others[0]).run(["pcs", "node", "standby", name])
        routed.wait(lambda: routed.was_fenced(name), 120, "the node was fenced")
        routed.wait(lambda: not any(is_checked(routed, other, name) for other in others), 30, "its server is blocked")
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
@pytest.mark.xfail(strict=True, raises=AssertionError,
                   reason="X5: HAProxy accepts any server at the address of a lost primary until the CIB shows the loss")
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
