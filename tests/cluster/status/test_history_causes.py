# SPDX-License-Identifier: GPL-2.0-or-later
"""`redis-ha history` and the counters give the true cause of a promotion, and name the right node."""

import json
import re
import subprocess
from contextlib import contextmanager

import pytest

from cluster.helpers.setup_cluster import tutorial_cluster

COROSYNC_CONF = "/etc/corosync/corosync.conf"


@pytest.fixture(scope="module")
def cluster(pytestconfig):
    with tutorial_cluster(pytestconfig, "causes") as cluster:
        cluster.set_everywhere("repl-backlog-size", "1mb")
        yield cluster


def promotions(cluster, name):
    """Returns the history of a node, newest first."""
    return json.loads(cluster.node(name).output("redis-ha history --json"))["promotions"]


def counters(cluster, name):
    text = cluster.node(name).output("redis-ha metrics")
    return [int(re.search(rf"^redis_ha_{kind}_total\S* (\d+)", text, re.M)[1]) for kind in ("failovers", "switchovers")]


@contextmanager
def memory_limit(cluster, policy):
    cluster.set_everywhere("maxmemory-policy", policy)
    cluster.set_everywhere("maxmemory", "8mb")
    try:
        yield
    finally:
        cluster.set_everywhere("maxmemory", cluster.maxmemory)
        cluster.wait(lambda: cluster.redis(cluster.promoted(), "FLUSHALL"), 60, "the keys are deleted")


def fill(cluster, *options):
    """Writes more than the limit. Redis does not interrupt a script that has begun to write."""
    arguments = "".join(f", '{option}'" for option in options)
    cluster.redis(
        cluster.wait_healthy(),
        "EVAL",
        f"for i = 1, 10000 do redis.call('SET', 'key' .. i, string.rep('x', 1000){arguments}) end",
        "0",
    )


def test_switchovers_of_a_full_cache_are_planned(cluster):
    cluster.wait_healthy()
    failovers, switchovers = counters(cluster, "n1")
    load = (
        f"while :; do redis-benchmark -h {cluster.address} -a $REDISCLI_AUTH -c 2 -n 1000000 -r 1000000"
        f" SET key__rand_int__ {'x' * 1000} EX 3600; sleep 0.1; done"
    )
    with memory_limit(cluster, "volatile-lru"):
        fill(cluster, "EX", "3600")
        with cluster.node("n3").popen(
            ["setsid", "--wait", "sh", "-c", f"echo $$ >/tmp/load; {load}"],
            env={"REDISCLI_AUTH": cluster.password},
            stdout=subprocess.DEVNULL,
            stderr=subprocess.DEVNULL,
        ):
            try:
                for _ in range(5):
                    cluster.make_primary("n2" if cluster.wait_healthy() == "n1" else "n1")
            finally:
                cluster.node("n3").run("/bin/kill -KILL -- -$(cat /tmp/load)")
    assert [promotion["why"] for promotion in promotions(cluster, "n3")[:5]] == ["moved"] * 5
    assert counters(cluster, "n3") == [failovers, switchovers + 5]


def test_only_a_move_that_a_full_primary_has_requested_is_a_failover(cluster):
    """All servers reject writes. The operator moves the primary, and later gives one replica more memory."""

    def await_promotion(name):
        cluster.wait(
            lambda: cluster.promoted() == promotions(cluster, name)[0]["to"] == name, 60, f"{name} is promoted"
        )
        return promotions(cluster, name)[0]["why"]

    old = cluster.wait_healthy()
    new = next(name for name in cluster.names if name != old)
    with memory_limit(cluster, "noeviction"):
        fill(cluster)
        cluster.wait(lambda: cluster.count(new, "key") >= 10000, 60, "the keys are replicated")
        cluster.pcs("resource", "move", "redis-clone", new, "--promoted")
        assert await_promotion(new) == "moved"
        cluster.wait(lambda: cluster.is_linked(old, new), 60, "the previous primary replicates")
        cluster.redis(old, "CONFIG", "SET", "maxmemory", "100mb")
        assert await_promotion(old) == "full"


def test_a_new_node_is_not_blamed_for_an_earlier_one_with_its_id(cluster):
    """This comes last, because n1 does not return."""

    def load_node_list(text, count):
        for node in survivors:
            node.write(COROSYNC_CONF, text)
        survivors[0].run("corosync-cfgtool -R")
        cluster.wait(
            lambda: all(
                cluster.log_lines(node.name, "/run/redis-ha/redis/redis/watch.log", f"({count} nodes)")
                for node in survivors
            ),
            60,
            "every redis-watch has read the list",
        )

    def changes(name):
        return [(promotion["from"], promotion["to"]) for promotion in promotions(cluster, name)]

    survivors, original = [cluster.node("n2"), cluster.node("n3")], cluster.node("n2").read(COROSYNC_CONF)
    cluster.make_primary("n1")
    cluster.pcs("property", "set", "stonith-enabled=false")
    cluster.node("n1").power_off()
    cluster.wait_promoted_elsewhere("n1", 90)
    before = changes("n2")
    assert before[0][0] == "n1"

    load_node_list(re.sub(r"node \{[^}]*name: n1\b[^}]*\}", "", original), 2)
    load_node_list(original.replace("name: n1", "name: n4"), 3)
    for node in survivors:
        after = cluster.wait(lambda name=node.name: changes(name), 60, "redis-watch responds")
        assert after[: len(before)] == before
        assert "n4" not in node.output("redis-ha history")
