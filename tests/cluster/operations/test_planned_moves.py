# SPDX-License-Identifier: GPL-2.0-or-later
"""A planned move succeeds at the first attempt, although the paused primary still sends PINGs to its replicas."""

import re
import subprocess
import sys
import time
from contextlib import contextmanager
from pathlib import Path

import pytest

from cluster.helpers.example import AGENT
from cluster.helpers.heartbeats import count_in_logs
from cluster.helpers.setup_cluster import DATA, PROFILES
from cluster.helpers.synchronous_kit import block_replication, replication_links

NODES = ("n1", "n2", "n3")
BACKENDS = "/run/redis-ha/haproxy/haproxy/backends.cfg"
PERIOD = "repl-ping-replica-period"
IP_HEADER_SIZE, TCP_HEADER_WORDS, PING_SIZE = 20, range(5, 16), 14
TESTS = Path(__file__).resolve().parents[2]

# The script makes the primary send a PING as soon as it has paused: with `hz 1`, the next timer tick runs the tasks of
# every second. A reply that is never read keeps redis-watch from demoting the server before that tick. Redis 8
# sends no PING in the second of its last write, so the script waits for the next one, which may come too late.
PING_IN_PAUSE = f"""
import sys, time
sys.path.insert(0, "{TESTS}")
from observer.resp import Connection
host, port, password, skips_pings = sys.stdin.readline().split()
control, writer, slow_reader = (Connection((host, int(port)), ("redis-ha", password), 30, 30) for _ in range(3))
slow_reader.send("EVAL", "return string.rep('x', 2e7)", 0)
writer_id = writer.call("CLIENT", "ID")
print("ready", flush=True)
while " flags=b " not in control.call("CLIENT", "LIST", "ID", writer_id):
    writer.send("DEL", "no such key")
    time.sleep(0.01)
if skips_pings == "True":
    time.sleep(1.01 - time.time() % 1)
control.send_pipeline([("CONFIG", "SET", "{PERIOD}", 1), ("CONFIG", "SET", "hz", 1)])
sys.stdin.read()
"""

DELAYING_AGENT = """#!/bin/sh
if [ "$1" = demote ]; then
    touch /tmp/demotion-is-due
    until [ -e /tmp/demotion-may-begin ]; do sleep 0.02; done
fi
exec /tmp/redis "$@"
"""

MOVES = {
    "move": "pcs resource move redis-clone {new} --promoted",
    "standby": "pcs node standby {old}",
    "switchover": "redis-ha switchover {new}",
}
MOVES_PER_TEST = 25


def pytest_generate_tests(metafunc):
    """Divides --moves among several tests, which follow each other on the same cluster."""
    if "moves" in metafunc.fixturenames:
        total = metafunc.config.getoption("--moves")
        counts = {first: min(MOVES_PER_TEST, total - first) for first in range(0, total, MOVES_PER_TEST)}
        metafunc.parametrize("moves", counts.values(), ids=[f"from-{first + 1}" for first in counts])


def skips_pings(cluster):
    return int(cluster.info("n1", "server")["redis_version"].split(".")[0]) >= 8


@contextmanager
def configured(cluster, setting, value):
    """Changes a setting of all running servers for the duration of the context."""
    before = cluster.redis("n1", "CONFIG", "GET", setting).split()[1]
    for name in NODES:
        cluster.redis(name, "CONFIG", "SET", setting, value)
    yield
    for name in NODES:
        cluster.redis(name, "CONFIG", "SET", setting, before)


@contextmanager
def ping_in_flight(cluster, primary):
    """Has the primary send a PING in its next pause, which the network drops until the context ends.

    Yields a function that returns whether that has happened.
    """
    node = cluster.node(primary)
    links = ", ".join(f"{address} . {port}" for address, port in replication_links(cluster, primary).items())
    rules = "".join(
        f"ip daddr . tcp dport {{ {links} }} tcp sport {cluster.redis_port} tcp doff {words}"
        f" meta length {IP_HEADER_SIZE + 4 * words + PING_SIZE} counter drop; "
        for words in TCP_HEADER_WORDS
    )
    node.run(
        ["nft", "-f", "-"], input=f"table inet pings {{ chain out {{ type filter hook output priority 0; {rules}}}; }}"
    )
    script = cluster.lab.client.popen(
        [sys.executable, "-c", PING_IN_PAUSE], text=True, stdin=subprocess.PIPE, stdout=subprocess.PIPE
    )
    try:
        print(
            node.address,
            cluster.redis_port,
            cluster.admin_password,
            skips_pings(cluster),
            file=script.stdin,
            flush=True,
        )
        assert script.stdout.readline() == "ready\n"
        yield lambda: bool(re.search(r"counter packets [1-9]", node.output("nft list table inet pings")))
    finally:
        node.run("nft delete table inet pings")
        script.kill()
        script.communicate(timeout=30)


def promotions(cluster):
    return count_in_logs(cluster, NODES, "promoting the server to primary")


def assert_nothing_is_lost(observer):
    observer.wait_writes_after(time.monotonic(), 30)
    assert observer.finish().lost_acknowledged == []


def move_with_late_ping(cluster, kind):
    """Checks one move. Returns whether the primary sent its PING before the pause ended."""
    old, new = cluster.promoted(), cluster.replicas()[0]
    promoted, elections = promotions(cluster), count_in_logs(cluster, [new], "starting an election")
    with configured(cluster, PERIOD, 3600), configured(cluster, "hz", 100):
        with ping_in_flight(cluster, old) as is_in_flight:
            move = cluster.node(new).popen(MOVES[kind].format(old=old, new=new).split())
            cluster.wait(
                lambda: count_in_logs(cluster, [new], "starting an election") > elections,
                60,
                "the election has begun",
                every=0.02,
            )
            was_in_flight = is_in_flight()
        assert move.wait(90) == 0
        successor = cluster.wait_promoted_elsewhere(old)
        if kind == "standby":
            cluster.pcs("node", "unstandby", old)
        else:
            assert successor == new
        assert cluster.wait_healthy() == successor
    assert promotions(cluster) == promoted + 1
    return was_in_flight


@pytest.mark.release
@pytest.mark.profiles(*PROFILES)
@pytest.mark.parametrize("kind", MOVES)
def test_ping_that_arrives_after_the_demotion(cluster, observed, kind):
    """The replicas have every write, but receive the last PING only when the election has begun.

    Every move must succeed, including one that ends before Redis 8 sends the PING.
    """
    moves = 10 if skips_pings(cluster) else 1
    assert any(move_with_late_ping(cluster, kind) for _ in range(moves)), "no PING was in flight"
    assert_nothing_is_lost(observed)


@pytest.mark.release
def test_consecutive_moves_by_pcs(cluster, observed, moves, report_figure):
    """The role goes round the nodes, with one promotion for each move."""
    primary, promoted = cluster.promoted(), promotions(cluster)
    with configured(cluster, PERIOD, 1):
        for move in range(1, moves + 1):
            primary = NODES[NODES.index(primary) - 1]
            print(f"move {move}: to {primary}")
            cluster.pcs("resource", "move", "redis-clone", primary, "--promoted")
            assert (cluster.wait_healthy(), promotions(cluster)) == (primary, promoted + move)
            observed.wait_writes_after(time.monotonic(), 30)
    assert_nothing_is_lost(observed)
    report_figure(f"{moves} moves by pcs at the first attempt: none of {observed.verdict.acknowledged} writes was lost")


@pytest.fixture
def lasting_lag(cluster):
    """Keeps a replica that lags from reconnecting, which would end the lag."""
    cluster.discard_after_test()
    for name in cluster.names:
        cluster.redis(name, "CONFIG", "SET", "repl-timeout", 120)


def demote_with_lagging_replicas(cluster, primary):
    """The lag begins only when Pacemaker has called the agent, because it makes a durable primary resign in seconds."""
    node = cluster.node(primary)
    node.write("/tmp/delaying-agent", DELAYING_AGENT, 0o755)
    node.run(f"cp {AGENT} /tmp/redis && mount --bind /tmp/delaying-agent {AGENT}")
    cluster.pcs("resource", "ban", "redis-clone", primary, "--promoted")
    cluster.wait(lambda: node.run("test -e /tmp/demotion-is-due", check=False).returncode == 0, 60, "demote is called")
    block_replication(cluster, primary)
    node.run("touch /tmp/demotion-may-begin")


@pytest.mark.release
@pytest.mark.profiles("fast", "durable")
@pytest.mark.parametrize("signal", ["KILL", "STOP"])
def test_primary_fails_during_the_demotion(cluster, observed, lasting_lag, signal):
    """The demotion is waiting for the replicas. It succeeds, as it does if the failure comes before it."""
    old, catching_up = cluster.promoted(), "accepts writes while a replica catches up"
    handovers = count_in_logs(cluster, [old], catching_up)
    demote_with_lagging_replicas(cluster, old)
    cluster.wait(
        lambda: count_in_logs(cluster, [old], catching_up) > handovers, 60, "the demotion has begun", every=0.02
    )
    assert cluster.info(old)["role"] == "master"
    cluster.kill_redis(old, signal)
    cluster.node(old).run("nft delete table ip lag")
    successor = cluster.wait_promoted_elsewhere(old)
    cluster.wait(lambda: cluster.is_linked(old, successor), 60, f"{old} is a replica")
    cluster.settle()
    observed.wait_writes_after(time.monotonic(), 30)
    verdict = observed.finish()
    assert (verdict.lost_confirmed, verdict.two_at_once) == ([], [])
    assert [failure for failure in cluster.failures() if "_monitor_" not in failure[1]] == []


def end_lag(cluster, observed, old_primary):
    """Returns the primary once clients can write again."""
    cluster.node(old_primary).run("nft delete table ip lag")
    observed.wait_writes_after(time.monotonic(), 60)
    return cluster.wait_healthy()


@pytest.mark.profiles("durable")
def test_a_banned_primary_that_is_ahead_does_not_stop_a_durable_majority(cluster, observed, lasting_lag):
    """It crashes with unacknowledged writes. No replica is current, so the election waits for its restart."""
    old = cluster.promoted()
    block_replication(cluster, old)
    cluster.wait(lambda: cluster.node(old).read(BACKENDS).count("stale=1") == 2, 30, "both replicas are stale")
    cluster.pcs("resource", "ban", "redis-clone", old, "--promoted")
    cluster.kill_redis(old)
    assert end_lag(cluster, observed, old) != old
    assert "before-epoch" in cluster.node(old).output(["ls", DATA])
