# SPDX-License-Identifier: GPL-2.0-or-later
"""Routine operations, and what crm_mon shows about them.

client: writers and pollers, in the tests that must not lose writes
   |
virtual IP -> HAProxy -> primary
   |                 |                 |
   n1 Redis          n2 Redis          n3 Redis
   +-- corosync, Pacemaker, Sentinel, HAProxy on each --+-- fence_lab
"""

import time

import pytest

from cluster.helpers.example import AGENT, WATCH_LOG
from cluster.helpers.passwords import NEW_PASSWORD, NODES, accepting, add_new_password, remove_old_password

# Stops Pacemaker's controller before it learns the result of a demotion.
STALLING_AGENT = """#!/bin/sh
/tmp/redis "$@"
code=$?
[ "$1" = demote ] && kill -STOP {controld}
exit $code
"""


def test_down_after_is_reloaded_without_a_restart(cluster):
    def processes():
        return cluster.server_processes(), [cluster.processes(name, "redis-watch") for name in NODES]

    def reload_counts(milliseconds):
        return [cluster.node(name).read(WATCH_LOG).count(f"down_after is {milliseconds} ms") for name in NODES]

    cluster.wait_healthy()
    before = processes()
    for parameter, milliseconds in (("1234", 1234), ("", 2000), ("1000", 1000)):
        counts = reload_counts(milliseconds)
        cluster.pcs("resource", "update", "redis", f"down_after={parameter}")
        cluster.wait(
            lambda: all(new > old for new, old in zip(reload_counts(milliseconds), counts)),
            30,
            f"every redis-watch uses {milliseconds} ms",
        )

    cluster.settle()
    assert processes() == before
    assert cluster.failures() == []


def test_crm_mon_shows_a_disconnected_replica(cluster):
    primary = cluster.wait_healthy()
    blocked, connected = [name for name in NODES if name != primary]
    cluster.node(blocked).drop(cluster.redis_port)

    cluster.wait_attributes("redis-status", {blocked: "disconnected", connected: "replica", primary: "primary"})
    reason = cluster.wait(lambda: cluster.exit_reason(blocked, "monitor"), 30, f"crm_mon lists {blocked}")
    assert f"{cluster.node(primary).address}:6379" in reason
    assert cluster.example.password not in reason

    cluster.lab.clear()
    cluster.wait_attributes("redis-status", {blocked: "replica", connected: "replica", primary: "primary"})
    # The node counts as unreachable for another 10 s, and its HAProxy as degraded.
    cluster.wait_attributes("haproxy-status", dict.fromkeys(NODES, "up"))
    cluster.cleanup()  # Pacemaker keeps the degraded result until it is cleaned up.
    cluster.settle()
    assert cluster.failures() == []


def test_switchover_does_not_wait_for_a_stalled_pacemaker(cluster):
    """A busy node reports the result of a demotion late.

    Pacemaker also delays the promotion when it first restarts a previous primary whose monitor failed recently.
    """
    primary = cluster.wait_healthy()
    designated_controller = cluster.node(primary).output(["crmadmin", "-D"]).split()[-1]
    if primary == designated_controller:
        primary = cluster.move_primary_to(cluster.replicas()[0])
    target = cluster.replicas()[0]

    node = cluster.node(primary)
    [controld] = cluster.processes(primary, "pacemaker-controld")
    node.write("/tmp/stalling-agent", STALLING_AGENT.format(controld=controld), 0o755)
    node.run(f"cp {AGENT} /tmp/redis && mount --bind /tmp/stalling-agent {AGENT}")
    try:
        cluster.node(target).run(["redis-ha", "switchover", target])
        assert cluster.info(target)["role"] == "master"
        assert cluster.via_vip_retrying("SET", "written", "while Pacemaker is stalled") == "OK"
        assert cluster.promoted() != target
    finally:
        node.run(f"umount --lazy {AGENT}; kill -CONT {controld}")
    assert cluster.wait_healthy() == target


@pytest.mark.release
@pytest.mark.profiles("fast", "durable")
def test_password_rotation_loses_no_write_and_survives_restarts(cluster, observed):
    cluster.discard_after_test()
    primary = cluster.wait_healthy()
    before = cluster.server_processes()
    add_new_password(cluster)
    observed.wait_writes_after(time.monotonic(), 30)
    verdict = observed.finish()  # The observer reads its keys back with the old password.
    assert (verdict.lost_acknowledged, verdict.two_at_once) == ([], [])

    old = cluster.example.password
    cluster.example.change_password(NEW_PASSWORD)
    with cluster.observer() as observer:
        observer.wait_writes_after(0, 30)
        remove_old_password(cluster)
        observer.wait_writes_after(time.monotonic(), 30)
        assert observer.finish().lost_acknowledged == []
    assert accepting(cluster, old) == []
    assert cluster.wait_healthy() == primary
    assert cluster.server_processes() == before, "a server was restarted"

    cluster.kill_redis(cluster.replicas()[0])
    cluster.wait_healthy()
    cluster.kill_redis(primary)
    new = cluster.wait_promoted_elsewhere(primary)
    cluster.wait_healthy()
    if "sentinel-clone" in cluster.clones:
        cluster.wait_sentinels_report(new)
        cluster.wait_attributes("sentinel-status", dict.fromkeys(NODES, "ok"), 60)
