# SPDX-License-Identifier: GPL-2.0-or-later
"""The nodes run out of memory, and the kernel's OOM killer chooses its victims.

The clusters have the defaults of `setup`. Most tests take memory away afterwards, as a growing neighbor would.
"""

import re
import time
from contextlib import suppress

import pytest

from cluster.helpers.findings import finding_ids, report, wait_finding
from cluster.helpers.load import connect, downtime, fill, write_keys
from cluster.helpers.memory import KEYS, begin_save, leave_no_room_for_a_fork, overwriting, slow_down_saves
from cluster.helpers.topologies import wait_ok
from documents import commands
from lab import LabError
from observer.resp import Refused

pytestmark = pytest.mark.topologies("limited")


@pytest.fixture
def crowded(cluster):
    """The cluster has 100 MB of data, and no room for a fork while clients overwrite them."""
    cluster.discard_after_test()
    leave_no_room_for_a_fork(cluster, cluster.wait_healthy())
    return cluster


def forks(cluster, name):
    return cluster.node(name).run(["pgrep", "--parent", str(cluster.pid(name))], check=False).stdout.split()


def kill_forks(cluster, name):
    return cluster.node(name).run(["pkill", "-KILL", "--parent", str(cluster.pid(name))], check=False).returncode == 0


def show(cluster, command):
    output = cluster.node("n2").run(command, check=False).stdout
    print(f"root@n2:~# {command}\n{output}")
    return " ".join(output.split())


def first_finding(cluster):
    show(cluster, "redis-ha")
    return report(cluster, "n2")["findings"][0]


@pytest.mark.release
@pytest.mark.profiles("fast", "durable")
def test_a_save_that_exhausts_the_memory_costs_only_that_save(crowded, profile, observed, report_figure):
    cluster, primary, processes = crowded, crowded.promoted(), crowded.server_processes()
    with overwriting(cluster):
        for name in cluster.names:
            begin_save(cluster, name)
        cluster.wait(lambda: all(node.oom_kills() for node in cluster.lab.nodes), 60, "every node has had an OOM kill")
        for name in cluster.names:  # A monitor can see the failure just before redis-watch polls the server.
            wait_finding(cluster, "n2", "out-of-memory", on=name)
        wait_finding(cluster, "n2", "save-failed", on=primary, state="degraded")
        assert first_finding(cluster)["id"] == "out-of-memory"
        assert f"The kernel on {primary} killed a fork of Redis for lack of memory" in show(cluster, "redis-ha history")
    assert {"maxmemory-too-high", "memory-low"} & set(finding_ids(cluster, "n2", "check"))
    report_figure(f"{profile}: {downtime(observed):.2f} s without writes while forks are killed")
    assert (cluster.promoted(), cluster.server_processes()) == (primary, processes)
    assert observed.verdict.lost_acknowledged == []


def test_writes_continue_although_every_fork_is_killed(cluster, observed, report_figure):
    """No memory is lacking here, so nothing may blame it."""
    cluster.discard_after_test()
    primary = cluster.wait_healthy()
    fill(cluster, primary, 1000)
    slow_down_saves(cluster, 1000)
    for name in cluster.names:
        cluster.redis(name, "CONFIG", "SET", "save", "1 1")
    for _ in range(3):
        for name in cluster.names:
            cluster.wait(lambda: kill_forks(cluster, name), 30, "a save has been killed")
    finding = wait_finding(cluster, "n2", "save-failed", on=primary, state="degraded")
    assert "No save has succeeded since" in show(cluster, "redis-ha") and "MISCONF" not in finding["text"]
    assert first_finding(cluster)["id"] == "save-failed"
    for name in cluster.names:  # The observer's keys would make a slow save last for minutes.
        cluster.redis(name, "CONFIG", "SET", "rdb-key-save-delay", "0")
        kill_forks(cluster, name)
    wait_ok(cluster)
    report_figure(f"{downtime(observed):.2f} s without writes while saves fail")
    assert (cluster.promoted(), observed.verdict.lost_acknowledged) == (primary, [])


@pytest.mark.profiles("fast", "durable")
def test_a_crashed_primary_returns_when_there_is_room_for_its_sync(crowded, observed):
    cluster, old = crowded, crowded.promoted()
    with overwriting(cluster):
        cluster.kill_redis(old)
        new = cluster.wait_promoted_elsewhere(old)
        survivors = {name: cluster.pid(name) for name in cluster.names if name != old}
        cluster.wait(lambda: f"{old} cannot return" in show(cluster, "redis-ha"), 120, "the status says why", every=3)
        assert (first_finding(cluster)["id"], first_finding(cluster)["node"]) == ("out-of-memory", new)
        assert f"Redis on {old} crashed" in show(cluster, "redis-ha history")
        observed.wait_writes_after(time.monotonic(), 30)
    assert cluster.wait_healthy(180) == new
    assert {name: cluster.pid(name) for name in survivors} == survivors
    assert cluster.redis(old, "EXISTS", "data:0", f"data:{KEYS - 1}") == "2"


def daemons_on(cluster, name):
    pacemaker = [f"pacemaker-{part}" for part in ("based", "fenced", "execd", "attrd", "schedulerd", "controld")]
    # A child that has only just been forked has its parent's name.
    oldest = [cluster.node(name).output(["pgrep", "--oldest", "--full", f"^/.*/{program}"]) for program in pacemaker]
    others = ("corosync", "pacemakerd", "haproxy", "haproxy-watch", "keepalived")
    return oldest, {program: cluster.processes(name, program) for program in others}


def test_a_server_is_killed_before_the_daemons_and_the_history_says_why(cluster, observed):
    cluster.discard_after_test()
    old = cluster.wait_healthy()
    node = cluster.node(old)
    daemons = daemons_on(cluster, old)
    limit = node.memory_used() + 60
    node.limit_memory(limit)
    with suppress(OSError), connect(cluster, (node.address, cluster.node_port)) as connection:
        connection.call("EVAL", "local t = {} for i = 1, 300 do t[i] = string.rep('x', 1e6) .. i end", 0)
    cluster.wait_promoted_elsewhere(old)
    cluster.wait_healthy()
    assert (node.oom_kills(), daemons_on(cluster, old)) == (1, daemons)
    shown = re.search(rf"killed Redis on {old} for lack of memory \(limit: (\d+) MB", show(cluster, "redis-ha history"))
    assert int(shown[1]) == pytest.approx((limit << 20) / 10**6, abs=1)
    wait_ok(cluster)
    assert first_finding(cluster)["id"] == "out-of-memory" and "No action is needed" not in show(cluster, "redis-ha")


def test_the_kill_of_another_program_is_not_taken_for_that_of_a_fork(cluster):
    cluster.discard_after_test()
    node = cluster.node(cluster.wait_healthy())
    with pytest.raises(LabError):
        node.start_daemon("choom -n 1000 tail /dev/zero")
    cluster.redis(node.name, "BGSAVE")
    cluster.wait(lambda: not forks(cluster, node.name), 30, "the save has ended")
    wait_ok(cluster)
    assert node.oom_kills() == 1 and "out-of-memory" not in finding_ids(cluster, "n2")


def test_the_runbook_leads_to_a_maxmemory_that_fits_the_cgroup(cluster):
    cluster.discard_after_test()
    configured = cluster.info(cluster.wait_healthy(), "memory")["maxmemory"]
    cluster.redis("n3", "CONFIG", "SET", "maxmemory", "0")
    (command,) = commands("docs/troubleshooting.md", "Set `maxmemory`")
    assert "maxmemory is not set, and the node has 943 MB" in show(cluster, command)
    cluster.node("n3").run(["sh", "-ec", wait_finding(cluster, "n2", "maxmemory-too-high", "check")["remedy"]])
    assert cluster.info("n3", "memory")["maxmemory"] == configured
    assert "maxmemory-too-high" not in finding_ids(cluster, "n2", "check")


def memory_usage(cluster):
    return max(
        map(float, re.findall(r"redis_ha_memory_usage_ratio{\S* (\S+)", cluster.node("n2").output("redis-ha metrics")))
    )


@pytest.mark.profiles("fast", "durable")
def test_a_growing_dataset_meets_maxmemory_before_the_oom_killer(cluster):
    """At the limit, every page is overwritten during a save, and again during a full sync."""
    cluster.discard_after_test()
    primary, written = cluster.wait_healthy(), 0
    keys = int(cluster.info(primary, "memory")["maxmemory"]) * 8 // 10 // 1100
    fill(cluster, primary, keys)
    slow_down_saves(cluster, keys)
    with overwriting(cluster, keys, 25 * 10**6):
        begin_save(cluster, primary)
        cluster.wait(lambda: not forks(cluster, primary), 120, "the save has ended")
        cluster.wait(lambda: memory_usage(cluster) > 0.8, 30, "the metric exceeds the threshold of the alert")
    with overwriting(cluster, keys, 2 * 10**6):
        cluster.kill_redis(cluster.replicas()[0])
        cluster.wait(lambda: forks(cluster, primary), 60, "a full sync has begun")
        with pytest.raises(Refused, match="OOM"), connect(cluster) as connection:
            while True:
                write_keys(connection, "more", [written])
                written += 1
        cluster.wait(
            lambda: all(cluster.is_linked(name, primary) for name in cluster.names if name != primary),
            180,
            "it is over",
        )
    assert (cluster.promoted(), [node.oom_kills() for node in cluster.lab.nodes]) == (primary, [0, 0, 0])
    cluster.wait_replicated()
    assert {
        int(cluster.redis(name, "EVAL", "return #redis.call('KEYS', 'more:*')", "0")) for name in cluster.names
    } == {written}
    cluster.redis(primary, "FLUSHALL")
