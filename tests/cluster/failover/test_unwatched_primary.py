# SPDX-License-Identifier: GPL-2.0-or-later
"""A running primary whose daemon is down keeps its role and its replicas."""

import time

import pytest

from cluster.helpers.broken_links import dropping
from cluster.helpers.example import REDIS
from cluster.helpers.outages import save
from lua import busy_loop

INTERRUPTION_S = 6


def kill_unmanaged_daemon(cluster, name):
    cluster.node(name).run("crm_resource --wait", timeout=60)  # Pacemaker has then canceled the monitors.
    cluster.signal(name, "redis-watch")


def assert_state_is_unknown(cluster, name):
    status = cluster.node(name).output("redis-ha status", check=False)
    assert "watch-missing" in status and "DOWN" not in status and "force-promote" not in status, status


def interrupt_replication(cluster, primary, replicas, verdict):
    senders = ", ".join(cluster.host_of(name) for name in replicas)
    with dropping(cluster.node(primary), verdict, input=f"ip saddr {{ {senders} }} tcp dport {REDIS} tcp flags syn"):
        cluster.redis(primary, "CLIENT", "KILL", "TYPE", "replica")
        time.sleep(INTERRUPTION_S)


@pytest.mark.parametrize("verdict", ["drop", "reject"])
def test_replication_is_interrupted_in_maintenance_mode(cluster, verdict):
    primary, replicas = cluster.wait_healthy(), cluster.replicas()
    cluster.pcs("property", "set", "maintenance-mode=true")
    kill_unmanaged_daemon(cluster, primary)
    time.sleep(INTERRUPTION_S)
    assert cluster.via_vip("SET", "unwatched", "yes") == "OK"
    assert_state_is_unknown(cluster, replicas[0])
    interrupt_replication(cluster, primary, replicas, verdict)
    assert not cluster.processes(primary, "redis-watch")
    cluster.wait(lambda: cluster.via_vip("SET", "resumed", "yes") == "OK", 30, "clients can write")
    cluster.pcs("property", "set", "maintenance-mode=false")


def test_replication_is_interrupted_while_the_monitor_is_late(cluster):
    primary, replicas = cluster.wait_healthy(), cluster.replicas()
    cluster.signal(primary, "pacemaker-execd", "STOP")
    try:
        cluster.signal(primary, "redis-watch")
        interrupt_replication(cluster, primary, replicas, "drop")
        cluster.wait(lambda: cluster.via_vip("SET", "resumed", "yes") == "OK", 30, "clients can write")
        assert not cluster.processes(primary, "redis-watch")
    finally:
        cluster.signal(primary, "pacemaker-execd", "CONT")


@pytest.mark.parametrize("verdict", ["drop", "accept"], ids=["port-blocked", "port-open"])
def test_the_replicas_restart(cluster, verdict):
    cluster.discard_after_test()
    primary, replicas = cluster.wait_healthy(), cluster.replicas()
    cluster.pcs("resource", "update", "redis", "startup_wait=15", "--wait")
    cluster.via_vip_retrying("SET", "kept", "yes")
    cluster.wait_replicated()
    cluster.pcs("node", "maintenance", primary, "--wait")
    kill_unmanaged_daemon(cluster, primary)
    for name in replicas:
        save(cluster, name)
    assert_state_is_unknown(cluster, replicas[0])
    cluster.pcs("node", "standby", *replicas, "--wait")
    with dropping(cluster.node(primary), verdict, input=f"iif != lo tcp dport {REDIS} tcp flags syn"):
        cluster.pcs("node", "unstandby", *replicas)
        time.sleep(12)
    time.sleep(28)  # Nothing may happen, although startup_wait expires.
    cluster.redis(primary, "EVAL", busy_loop(2), "0")
    interrupt_replication(cluster, primary, replicas, "drop")
    assert not cluster.processes(primary, "redis-watch")
    assert [cluster.info(name)["role"] for name in replicas] == ["slave", "slave"]
    cluster.pcs("node", "unmaintenance", primary)
    assert cluster.wait_healthy() == primary
