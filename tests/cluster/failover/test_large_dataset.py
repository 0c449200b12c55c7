# SPDX-License-Identifier: GPL-2.0-or-later
"""Operations that take longer with more data: a process exit, a crash report, a full sync and a save.

The dataset takes 1.5 GB on each of the three nodes.
"""

import subprocess
from itertools import pairwise

import pytest

from cluster.helpers.example import WATCH_LOG

pytestmark = pytest.mark.profiles("standard")

LARGE_KEYS, LARGE_SIZE = 120, 10_000_000  # On a busy machine, writing a larger value would count as a hang.
SMALL_KEYS, BATCH_SIZE = 2_000_000, 1000
DEFAULT_BACKLOG = str(64 << 20)  # This is the repl-backlog-size that `setup` writes.


def count_fencings(cluster):
    return len(cluster.crm_mon().findall("fence_history/fence_event"))


def small_key_commands():
    """Yields RESP commands that write the small keys."""
    for first in range(0, SMALL_KEYS, BATCH_SIZE):
        args = [b"MSET"]
        for number in range(first, first + BATCH_SIZE):
            args += [b"small:%d" % number, b"x"]
        yield b"*%d\r\n" % len(args) + b"".join(b"$%d\r\n%s\r\n" % (len(arg), arg) for arg in args)


def fill(cluster):
    primary = cluster.wait_healthy()
    for number in range(LARGE_KEYS):  # SETRANGE allocates the value without sending it over the network.
        cluster.redis(primary, "SETRANGE", f"large:{number}", LARGE_SIZE, "x")
    with cluster.lab.client.popen(
        ["redis-cli", "-h", cluster.node(primary).address, "--pipe"],
        stdin=subprocess.PIPE,
        stdout=subprocess.DEVNULL,
        env={"REDISCLI_AUTH": cluster.example.password},
    ) as pipe:
        for command in small_key_commands():
            pipe.stdin.write(command)
        pipe.stdin.close()
    assert pipe.returncode == 0
    cluster.wait_replicated()


@pytest.fixture(scope="module")
def discard_afterwards(_stage):
    """The tests of other modules need a small dataset, and servers with equal settings."""
    yield
    _stage.close()


@pytest.fixture
def large_cluster(cluster, discard_afterwards):
    """Returns the cluster with the large dataset, and with automatic saves disabled."""
    for node in cluster.lab.nodes:
        cluster.redis(node.name, "CONFIG", "SET", "save", "")
    if int(cluster.via_vip_retrying("DBSIZE")) < SMALL_KEYS:
        fill(cluster)
    return cluster


def attributes_written(cluster, node, since):
    """Returns the values that redis-watch has set for each attribute, from offset `since` of its log."""
    logged = {}
    for line in cluster.node(node).read(WATCH_LOG)[since:].splitlines():
        name, equals, value = line.split()[-1].partition("=")
        if equals and name in ("master-redis", "redis-status"):
            logged.setdefault(name, []).append(value)
    return logged


def test_long_full_sync_is_reported_once(cluster):
    """The sync must wait for a save on the primary. The save and the sync take 10 s each."""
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
    cluster.wait(lambda: cluster.is_linked(replica, primary), 120, "the full sync is complete")
    cluster.redis(primary, "CONFIG", "SET", "rdb-key-save-delay", "0")
    cluster.wait_healthy()
    cluster.wait_attributes("redis-status", {**dict.fromkeys(cluster.roles(), "replica"), primary: "primary"})

    statuses = attributes_written(cluster, replica, since)["redis-status"]
    assert "disconnected" not in statuses
    # The replica loads what it has received. Whether a poll sees that depends on the size of the dataset.
    assert statuses[statuses.index("syncing") :] in (["syncing", "replica"], ["syncing", "loading", "replica"])
    logged = cluster.node(replica).read(WATCH_LOG)[since:].partition("redis-status=syncing")[2].splitlines()
    texts = [line.split(maxsplit=3)[-1] for line in logged if line]
    assert len(texts) == len(set(texts)), logged


@pytest.mark.parametrize("signal", ["KILL", "SEGV"])
def test_primary_with_a_large_dataset_crashes(large_cluster, observed, signal):
    """Redis writes a crash report after SIGSEGV. The restarted server needs a full sync."""
    fenced, old = count_fencings(large_cluster), large_cluster.wait_healthy()
    logs = {node.name: len(node.read(WATCH_LOG)) for node in large_cluster.lab.nodes}
    large_cluster.kill_redis(old, signal)
    large_cluster.wait_promoted_elsewhere(old)
    large_cluster.wait_healthy()

    assert int(large_cluster.redis(old, "DBSIZE")) >= LARGE_KEYS + SMALL_KEYS
    assert count_fencings(large_cluster) == fenced
    for name, since in logs.items():
        for attribute, values in attributes_written(large_cluster, name, since).items():
            assert all(one != other for one, other in pairwise(values)), f"{attribute} on {name}: {values}"


def test_replica_that_flushes_many_keys_for_a_full_sync_is_not_considered_hung(large_cluster):
    """The replication link breaks, and the primary writes more than fits in its backlog."""
    primary, replica = large_cluster.wait_healthy(), large_cluster.replicas()[0]
    pid, full_syncs = large_cluster.pid(replica), int(large_cluster.info(primary, "stats")["sync_full"])
    hangs = large_cluster.log_lines(replica, WATCH_LOG, "the server is hung")
    large_cluster.redis(primary, "CONFIG", "SET", "repl-backlog-size", "16384")
    large_cluster.node(replica).drop(large_cluster.redis_port)
    large_cluster.redis(primary, "CLIENT", "KILL", "TYPE", "replica")
    large_cluster.redis(primary, "SET", "more", "x" * 100_000)
    large_cluster.lab.clear()
    large_cluster.wait(
        lambda: int(large_cluster.info(primary, "stats")["sync_full"]) > full_syncs, 60, "a full sync has begun"
    )
    large_cluster.wait_healthy()
    large_cluster.redis(primary, "CONFIG", "SET", "repl-backlog-size", DEFAULT_BACKLOG)
    # The monitor reports a replica as degraded once its link has been down for 5 s.
    syncing = f"full sync from {large_cluster.node(primary).address}:{large_cluster.redis_port} in progress"
    failures = {(node, code, reason) for node, _, code, reason in large_cluster.failures()}
    assert failures <= {(replica, "190", syncing)}
    assert large_cluster.pid(replica) == pid
    assert large_cluster.log_lines(replica, WATCH_LOG, "the server is hung") == hangs


def test_save_that_exceeds_the_stop_timeout_causes_no_fencing(large_cluster):
    """At one second per key, the save would take weeks."""
    fenced, replica = count_fencings(large_cluster), large_cluster.replicas()[0]
    for setting, value in (("save", "1 1"), ("rdb-key-save-delay", "1000000")):
        large_cluster.redis(replica, "CONFIG", "SET", setting, value)
    large_cluster.pcs("resource", "update", "redis", "op", "stop", "timeout=10s")
    large_cluster.pcs("node", "standby", replica)
    large_cluster.wait(lambda: replica not in large_cluster.roles(), 60, f"Redis on {replica} is stopped")
    large_cluster.pcs("node", "unstandby", replica)
    large_cluster.pcs("resource", "update", "redis", "op", "stop", "timeout=120s")
    large_cluster.wait_healthy()
    assert (count_fencings(large_cluster), large_cluster.failures()) == (fenced, [])
