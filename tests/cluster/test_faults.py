# SPDX-License-Identifier: GPL-2.0-or-later
"""Processes that hang or die: the server, its watch, corosync, Pacemaker's daemons. `observed` asserts the promises
at the end of each.

     client: writers and pollers
        |
     floating address -> HAProxy -> the primary
        |                 |                 |
        n1 Redis, watch   n2 Redis, watch   n3 Redis, watch
        +-- corosync, Pacemaker, Sentinel, HAProxy on each --+-- fence_lab
"""

import re
import time

import pytest


def test_a_hang_that_ends_in_time_moves_nothing(cluster, observed):
    """down_after is 2 s; a busy machine may make more of the one second, so it is looked at."""
    took = None
    while took is None or took > 1.5:
        old = cluster.wait_healthy()
        pid = cluster.pid(old)
        before, after = cluster.node(old).output(
            ["sh", "-c", 'date +%s.%N; kill -STOP "$1"; sleep 1; kill -CONT "$1"; date +%s.%N', "sh", str(pid)]).split()
        took = float(after) - float(before)

    assert cluster.wait_healthy() == old
    assert cluster.pid(old) == pid


def test_a_command_that_takes_long_moves_nothing(cluster, observed, report_figure):
    """Six seconds of work, in which the server answers nobody."""
    old = cluster.wait_healthy()
    pid = cluster.pid(old)
    cluster.redis(old, "SETBIT", "probe:big", str(8 * 10**8), "1")

    def count(times):
        commands = "".join(f"{line}\n" for line in ["MULTI", *["BITCOUNT probe:big"] * times, "EXEC"])
        began = time.monotonic()
        cluster.node(old).run("redis-cli", input=commands, env={"REDISCLI_AUTH": cluster.example.password}, timeout=120)
        return time.monotonic() - began
    times, took = 20, count(20)
    while took <= 4:  # what else the machine does changes
        times = round(times * 6 / took)
        took = count(times)
    report_figure(f"a transaction took {took:.1f} s")
    cluster.redis(old, "DEL", "probe:big")
    assert cluster.wait_healthy() == old
    assert cluster.pid(old) == pid


def test_the_hung_primary_wakes_while_another_is_being_promoted(cluster, observed, random_delay):
    """The old primary wakes before the promotion of another server, or just after."""
    old = cluster.wait_healthy()
    cluster.node(old).run(["sh", "-c", 'kill -STOP "$1"; sleep "$2"; kill -CONT "$1" 2>/dev/null || true',
                           "sh", str(cluster.pid(old)), f"{random_delay(1.9, 2.6):.3f}"])


def test_a_server_that_crashes_again_and_again_is_told_and_holds_up_nobody(cluster, observed):
    """Pacemaker would recover a failed demotion first: stop, start, and only then promote another."""
    flaky = cluster.wait_healthy()
    for _ in range(3):
        cluster.move_primary_to(flaky)
        cluster.kill_redis(flaky)
        cluster.wait_promoted_elsewhere(flaky)

    cluster.wait(lambda: re.search(r"crashed \d times", cluster.exit_reason(flaky, "monitor") or ""), 30, "it is told")
    assert cluster.exit_reason(flaky, "demote") is None
    assert cluster.wait_healthy() != flaky


@pytest.mark.parametrize("signal", ["KILL", "STOP"])
def test_the_primary_crashes_beside_a_watch_that_is_dead_or_stopped(cluster, observed, signal):
    old = cluster.wait_healthy()
    cluster.signal(old, "redis-watch", signal)
    cluster.kill_redis(old)


@pytest.mark.parametrize("daemon", ["pacemaker-attrd", "pacemaker-controld", "corosync"])
def test_the_primary_crashes_while_a_daemon_of_its_node_is_killed(cluster, observed, daemon):
    old = cluster.wait_healthy()
    both = [cluster.pid(old), *cluster.processes(old, daemon)]
    cluster.node(old).run(["kill", "-KILL", *map(str, both)])  # at once: the node may be fenced a moment later


def test_attributes_outlive_the_controller(cluster):
    """With a controller that ends, Pacemaker deletes its node's attributes from the CIB; its attribute manager
    notices that from 3.0 on."""
    primary = cluster.wait_healthy()
    names = [node.name for node in cluster.lab.nodes]
    expected = {"redis-status": {**dict.fromkeys(names, "replica"), primary: "primary"},
                "sentinel-status": dict.fromkeys(names, "ok"), "haproxy-status": dict.fromkeys(names, "up")}
    for name, values in expected.items():
        cluster.wait_attributes(name, values)
    replica = cluster.replicas()[0]

    def controller():
        """The node's PID 1 and the controller's pid: a fenced node may give the controller its old pid again."""
        found = cluster.processes(replica, "pacemaker-controld")
        return found and (cluster.node(replica).pid, found)
    old = controller()
    cluster.signal(replica, "pacemaker-controld")
    cluster.wait(lambda: controller() not in ([], old), 30, "the controller runs again")

    for name, values in expected.items():
        cluster.wait_attributes(name, values)
    assert cluster.wait_healthy() == primary


def test_a_primary_that_was_killed_and_has_nothing_on_its_disk_empties_nobody(cluster, observed):
    old = cluster.wait_healthy()
    cluster.via_vip("SET", "kept", "by the replicas")
    cluster.node(old).run(["sh", "-c", "rm -f /var/lib/redis/dump.rdb"])
    cluster.kill_redis(old)

    cluster.wait_promoted_elsewhere(old)
    cluster.wait_healthy()
    assert cluster.via_vip("GET", "kept") == "by the replicas"
