# SPDX-License-Identifier: GPL-2.0-or-later
"""A command that is large or slow gets its reply. Nobody is disconnected, and no server restarts."""

import os
import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, contextmanager

import pytest

from cluster.helpers.load import connect, crowd, downtime, full_syncs, slow_fsync, write_keys
from cluster.helpers.topologies import wait_ok
from lua import busy_loop

pytestmark = [pytest.mark.profiles("durable"), pytest.mark.topologies("slow-disks")]
MEGABYTE = 10**6
BATCH = 5000


@pytest.fixture
def undisturbed(cluster, report_figure):
    """Returns a context that yields a connection, and then asserts that nobody else has noticed more than a delay."""

    @contextmanager
    def observe(title, patience=90):
        before = cluster.server_processes(), cluster.promoted(), full_syncs(cluster)
        with crowd(cluster, 10) as idle, cluster.observer(timeout=patience) as bystander, connect(
            cluster
        ) as connection:
            bystander.wait_writes_after(0, 30)
            began = time.monotonic()
            yield connection
            took = time.monotonic() - began
            report_figure(f"{title}: {took:.1f} s, and a bystander waited {downtime(bystander):.2f} s")
            # Redis itself replies BUSY once a script has run for five seconds.
            assert (idle.report()["closed"], set(bystander.verdict.errors["plain"]) - {"BUSY"}) == (0, set())
        assert (cluster.server_processes(), cluster.promoted(), full_syncs(cluster)) == before
        cluster.via_vip("FLUSHALL")
        wait_ok(cluster)

    return observe


def add_members(cluster, count):
    with connect(cluster) as connection:
        for first in range(0, count, 10 * BATCH):
            connection.call("EVAL", f"for i = {first + 1}, {first + 10 * BATCH} do redis.call('SADD', 'set', i) end", 0)


def test_a_large_value_on_slow_disks(cluster, undisturbed):
    value = os.urandom(100 * MEGABYTE).hex()
    with slow_fsync(cluster.lab, 0, 125), undisturbed("SET of 200 MB, at 125 MB/s") as connection:
        assert connection.call("SET", "large", value) == "OK"


def test_a_command_that_the_replicas_repeat_for_long(cluster, undisturbed):
    """Each server works for more than the four seconds for which the gate waits without progress."""
    add_members(cluster, 500_000)
    with connect(cluster) as connection:
        began = time.monotonic()
        connection.call("EVAL_RO", "return #redis.call('SUNION', 'set', 'set')", 0)
        repeats = round(2 + 16 / (time.monotonic() - began))
    with undisturbed("a slow SUNIONSTORE") as connection:
        assert connection.call("SUNIONSTORE", "union", *["set"] * repeats) == 500_000


def test_a_script_that_writes_for_six_seconds(undisturbed):
    step = "for i = 1, 1000 do end count = redis.call('INCR', 'count')"
    script = f"local count {busy_loop(6, step)} return count"
    with undisturbed("a script of 6 s") as connection:
        assert connection.call("EVAL", script, 0) == int(connection.call("GET", "count"))


def test_many_keys_that_expire_together(cluster, undisturbed):
    began = time.monotonic()
    with connect(cluster) as connection:
        for first in range(0, 500_000, BATCH):
            script = f"for i = {first}, {first + BATCH - 1} do redis.call('SET', 'short' .. i, i) end"
            connection.call("EVAL", script, 0)
        # The second pass takes about as long as the first.
        due_ms = (int(connection.call("TIME")[0]) + 15 + round(2 * (time.monotonic() - began))) * 1000
        for first in range(0, 500_000, BATCH):
            script = f"for i = {first}, {first + BATCH - 1} do redis.call('PEXPIREAT', 'short' .. i, {due_ms}) end"
            connection.call("EVAL", script, 0)
    with slow_fsync(cluster.lab, 10), undisturbed("500,000 keys expire, +10 ms", patience=2) as connection:
        assert connection.call("DBSIZE") >= 500_000
        cluster.wait(lambda: connection.call("DBSIZE") < 100_000, 180, "the keys have expired")


@pytest.mark.parametrize("subscribers", [3, 20])
def test_a_fast_publisher(cluster, undisturbed, subscribers):
    message, batches, batch = "x" * 10_000, 600 // subscribers // 2, 200

    def read_all(subscriber):
        return sum(subscriber.read()[2] == message for _ in range(batches * batch))

    with ExitStack() as stack, ThreadPoolExecutor(subscribers) as pool:
        readers = [stack.enter_context(connect(cluster)) for _ in range(subscribers)]
        for reader in readers:
            reader.call("SUBSCRIBE", "news")
        counts = pool.map(read_all, readers)
        with slow_fsync(cluster.lab, 10), undisturbed(f"a publisher and {subscribers} subscribers") as connection:
            for _ in range(batches):
                connection.send_pipeline([("PUBLISH", "news", message)] * batch)
                assert [connection.read() for _ in range(batch)] == [subscribers] * batch
            assert list(counts) == [batches * batch] * subscribers


def test_a_replica_with_a_slower_disk_keeps_up(cluster, undisturbed):
    slow = cluster.node(cluster.replicas()[0])
    primary = cluster.promoted()
    cluster.redis(primary, "CONFIG", "SET", "client-output-buffer-limit", "replica 64mb 0 0")
    cluster.discard_after_test()
    slow.delay_fsync(10)
    with undisturbed("150 MB beside a replica with +10 ms") as connection:
        for _ in range(150):
            write_keys(connection, "key", range(1000))
