# SPDX-License-Identifier: GPL-2.0-or-later
"""Processes that hang or die: Redis, redis-watch, Corosync and Pacemaker's daemons. At the end of each test, the
`observed` fixture asserts that no confirmed write was lost and that there was no split-brain.

     client: writers and pollers
        |
     virtual IP -> HAProxy -> the primary
        |                 |                 |
        n1 Redis, watch   n2 Redis, watch   n3 Redis, watch
        +-- corosync, Pacemaker, Sentinel, HAProxy on each --+-- fence_lab
"""

import re
import time

import pytest

pytestmark = pytest.mark.profiles("standard")


def test_a_short_hang_causes_no_failover(cluster, observed):
    """down_after is 2 s. The hang of one second is repeated if a busy machine has stretched it."""
    took = None
    while took is None or took > 1.5:
        old = cluster.wait_healthy()
        pid = cluster.pid(old)
        script = 'date +%s.%N; kill -STOP "$1"; sleep 1; kill -CONT "$1"; date +%s.%N'
        before, after = cluster.node(old).output(["sh", "-c", script, "sh", str(pid)]).split()
        took = float(after) - float(before)

    assert cluster.wait_healthy() == old
    assert cluster.pid(old) == pid


def test_a_slow_command_causes_no_failover(cluster, observed, report_figure):
    """The server is busy for about six seconds, and responds to no client during that time."""
    old = cluster.wait_healthy()
    pid = cluster.pid(old)
    cluster.redis(old, "SETBIT", "probe:big", str(8 * 10**8), "1")

    def count(times):
        commands = "".join(f"{line}\n" for line in ["MULTI", *["BITCOUNT probe:big"] * times, "EXEC"])
        began = time.monotonic()
        cluster.node(old).run("redis-cli", input=commands, env={"REDISCLI_AUTH": cluster.example.password}, timeout=120)
        return time.monotonic() - began

    times, took = 20, count(20)
    while took <= 4:  # The speed varies with the load of the machine.
        times = round(times * 6 / took)
        took = count(times)
    report_figure(f"a transaction took {took:.1f} s")
    cluster.redis(old, "DEL", "probe:big")
    assert cluster.wait_healthy() == old
    assert cluster.pid(old) == pid


def test_the_hung_primary_wakes_while_another_is_being_promoted(cluster, observed, random_delay):
    """The old primary wakes before the promotion of another server, or just after."""
    old = cluster.wait_healthy()
    cluster.node(old).run(
        [
            "sh",
            "-c",
            'kill -STOP "$1"; sleep "$2"; kill -CONT "$1" 2>/dev/null || true',
            "sh",
            str(cluster.pid(old)),
            f"{random_delay(1.9, 2.6):.3f}",
        ]
    )


def test_repeated_crashes_are_reported_and_do_not_delay_the_failover(cluster, observed):
    """The demotion must succeed. Otherwise Pacemaker would restart the server before it promotes another one."""
    flaky = cluster.wait_healthy()
    for _ in range(3):
        cluster.move_primary_to(flaky)
        cluster.kill_redis(flaky)
        cluster.wait_promoted_elsewhere(flaky)

    cluster.wait(
        lambda: re.search(r"crashed \d times", cluster.exit_reason(flaky, "monitor") or ""),
        30,
        "the monitor reports the crashes",
    )
    assert cluster.exit_reason(flaky, "demote") is None
    assert cluster.wait_healthy() != flaky


@pytest.mark.parametrize("signal", ["KILL", "STOP"])
def test_the_primary_crashes_while_its_watch_is_dead_or_stopped(cluster, observed, signal):
    old = cluster.wait_healthy()
    cluster.signal(old, "redis-watch", signal)
    cluster.kill_redis(old)


@pytest.mark.parametrize("daemon", ["pacemaker-attrd", "pacemaker-controld", "corosync"])
def test_the_primary_crashes_while_a_daemon_of_its_node_is_killed(cluster, observed, daemon):
    old = cluster.wait_healthy()
    both = [cluster.pid(old), *cluster.processes(old, daemon)]
    # One command kills both, because the node may be fenced a moment later.
    cluster.node(old).run(["kill", "-KILL", *map(str, both)])


def test_attributes_survive_a_restart_of_the_controller(cluster):
    """When a controller exits, Pacemaker deletes the attributes of its node from the CIB. Before Pacemaker 3.0, the
    attribute manager does not notice that."""
    primary = cluster.wait_healthy()
    names = [node.name for node in cluster.lab.nodes]
    expected = {
        "redis-status": {**dict.fromkeys(names, "replica"), primary: "primary"},
        "sentinel-status": dict.fromkeys(names, "ok"),
        "haproxy-status": dict.fromkeys(names, "up"),
    }
    for name, values in expected.items():
        cluster.wait_attributes(name, values)
    replica = cluster.replicas()[0]

    def controller():
        """The result includes the node's init process, because the controller may reuse its pid after a fencing."""
        found = cluster.processes(replica, "pacemaker-controld")
        return found and (cluster.node(replica).pid, found)

    old = controller()
    cluster.signal(replica, "pacemaker-controld")
    cluster.wait(lambda: controller() not in ([], old), 30, "the controller runs again")

    for name, values in expected.items():
        cluster.wait_attributes(name, values)
    assert cluster.wait_healthy() == primary


def test_a_primary_that_restarts_without_data_does_not_empty_the_replicas(cluster, observed):
    old = cluster.wait_healthy()
    cluster.via_vip("SET", "kept", "by the replicas")
    cluster.node(old).run(["sh", "-c", "rm -f /var/lib/redis/dump.rdb"])
    cluster.kill_redis(old)

    cluster.wait_promoted_elsewhere(old)
    cluster.wait_healthy()
    assert cluster.via_vip("GET", "kept") == "by the replicas"
