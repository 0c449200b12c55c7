# SPDX-License-Identifier: GPL-2.0-or-later
"""What takes longer the more data there is: the end of a process, its core dump, a copy to a replica, a save.

     client: writers and pollers
        |
     floating address -> HAProxy -> the primary, with 1.5 GB
        |                 |                 |
        n1 Redis, watch   n2 Redis, watch   n3 Redis, watch
"""

import subprocess
from itertools import pairwise

import pytest

from cluster.example import WATCH_LOG

LARGE, SIZE = 120, 10_000_000  # larger ones look like a hang on a busy machine
SMALL, AT_ONCE = 2_000_000, 1000
BACKLOG = str(64 << 20)  # as the example has it


def fencings(cluster):
    return len(cluster.crm_mon().findall("fence_history/fence_event"))


def small_keys():
    """Commands that write many of them, as bytes."""
    for first in range(0, SMALL, AT_ONCE):
        words = [b"MSET", *(word for number in range(first, first + AT_ONCE) for word in (b"small:%d" % number, b"x"))]
        yield b"*%d\r\n" % len(words) + b"".join(b"$%d\r\n%s\r\n" % (len(word), word) for word in words)


def fill(cluster):
    primary = cluster.wait_healthy()
    for number in range(LARGE):  # each server makes its own zeros
        cluster.redis(primary, "SETRANGE", f"large:{number}", SIZE, "x")
    with cluster.lab.client.popen(["redis-cli", "-h", cluster.node(primary).address, "--pipe"], stdin=subprocess.PIPE,
                                  stdout=subprocess.DEVNULL, env={"REDISCLI_AUTH": cluster.example.password}) as pipe:
        for command in small_keys():
            pipe.stdin.write(command)
        pipe.stdin.close()
    assert pipe.returncode == 0
    cluster.wait_replicated()


@pytest.fixture(scope="module")
def emptied(_stage):
    """Other scenarios do without that data."""
    yield
    if _stage.cluster:
        _stage.cluster.via_vip_retrying("FLUSHALL", "ASYNC")


@pytest.fixture
def large(cluster, emptied):
    """The cluster with much data, of which no server saves a copy by itself."""
    for node in cluster.lab.nodes:
        cluster.redis(node.name, "CONFIG", "SET", "save", "")
    if int(cluster.via_vip_retrying("DBSIZE")) < SMALL:
        fill(cluster)
    return cluster


def attributes_written(cluster, node, since):
    """name -> the values that the watch of a node has told Pacemaker, in order, after so many characters of its log."""
    told = {}
    for line in cluster.node(node).read(WATCH_LOG)[since:].splitlines():
        name, equals, value = line.split()[-1].partition("=")
        if equals and name in ("master-redis", "redis-status"):
            told.setdefault(name, []).append(value)
    return told


def test_a_copy_that_lasts_is_told_once(cluster):
    """It has to wait until the primary has saved its data. Both take 10 s."""
    primary, replica = cluster.wait_healthy(), cluster.replicas()[0]
    cluster.redis(primary, "EVAL", "for i = 1, 1000 do redis.call('SET', 'slow:' .. i, ('x'):rep(1000)) end", "0")
    cluster.wait_replicated()
    delay_us = 10_000_000 // int(cluster.redis(primary, "DBSIZE"))
    cluster.redis(primary, "CONFIG", "SET", "rdb-key-save-delay", delay_us)
    cluster.redis(primary, "BGSAVE")
    since = len(cluster.node(replica).read(WATCH_LOG))
    cluster.node(replica).run("rm -f /var/lib/redis/dump.rdb")
    cluster.kill_redis(replica)
    cluster.wait(lambda: cluster.attributes("redis-status").get(replica) == "syncing", 30, "the replica syncs")
    cluster.wait(lambda: cluster.is_linked(replica, primary), 120, "the replica has its copy")
    cluster.redis(primary, "CONFIG", "SET", "rdb-key-save-delay", "0")
    cluster.wait_healthy()
    cluster.wait_attributes("redis-status", {name: "primary" if name == primary else "replica" for name in cluster.roles()})

    statuses = attributes_written(cluster, replica, since)["redis-status"]
    assert statuses[-2:] == ["syncing", "replica"] and "disconnected" not in statuses
    told = cluster.node(replica).read(WATCH_LOG)[since:].partition("redis-status=syncing")[2].splitlines()
    texts = [line.split(maxsplit=3)[-1] for line in told if line]
    assert len(texts) == len(set(texts)), told


@pytest.mark.parametrize("signal", ["KILL", "SEGV"])
def test_a_primary_with_much_data_dies(large, observed, signal):
    """Redis writes a crash report after SIGSEGV. The server that died gets a copy of all data."""
    fenced, old = fencings(large), large.wait_healthy()
    logs = {node.name: len(node.read(WATCH_LOG)) for node in large.lab.nodes}
    large.kill_redis(old, signal)
    large.wait_promoted_elsewhere(old)
    large.wait_healthy()

    assert int(large.redis(old, "DBSIZE")) >= LARGE + SMALL
    assert fencings(large) == fenced
    for name, since in logs.items():
        for attribute, values in attributes_written(large, name, since).items():
            assert all(one != other for one, other in pairwise(values)), f"{attribute} on {name}: {values}"


def test_a_replica_that_deletes_many_keys_for_a_full_copy_is_no_hang(large):
    """Its link breaks, and the primary writes more than its backlog holds."""
    primary, replica = large.wait_healthy(), large.replicas()[0]
    pid, copies = large.pid(replica), int(large.info(primary, "stats")["sync_full"])
    large.redis(primary, "CONFIG", "SET", "repl-backlog-size", "16384")
    large.node(replica).drop(large.redis_port)
    large.redis(primary, "CLIENT", "KILL", "TYPE", "replica")
    large.redis(primary, "SET", "more", "x" * 100_000)
    large.lab.clear()
    large.wait(lambda: int(large.info(primary, "stats")["sync_full"]) > copies, 60, "a full copy has begun")
    large.wait_healthy()
    large.redis(primary, "CONFIG", "SET", "repl-backlog-size", BACKLOG)
    assert (large.pid(replica), large.persistent_failures()) == (pid, [])


def test_a_save_that_outlasts_the_stop_fences_nobody(large):
    """It would last for hours: a second for each key."""
    fenced, replica = fencings(large), large.replicas()[0]
    for setting, value in (("save", "1 1"), ("rdb-key-save-delay", "1000000")):
        large.redis(replica, "CONFIG", "SET", setting, value)
    large.pcs("resource", "update", "redis", "op", "stop", "timeout=10s")
    large.pcs("node", "standby", replica)
    large.wait(lambda: replica not in large.roles(), 60, f"Redis on {replica} is stopped")
    large.pcs("node", "unstandby", replica)
    large.pcs("resource", "update", "redis", "op", "stop", "timeout=120s")
    large.wait_healthy()
    assert (fencings(large), large.persistent_failures()) == (fenced, [])
