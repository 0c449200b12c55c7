# SPDX-License-Identifier: GPL-2.0-or-later
"""A server that rejects commands of its AOF lacks acknowledged writes, although it starts normally."""

import pytest

from cluster.helpers.findings import remedy_commands, wait_finding
from cluster.helpers.outages import power_cycle_all
from cluster.helpers.setup_cluster import CONF, DATA
from cluster.helpers.synchronous_kit import force_promote, last_promotion, wait_counted

pytestmark = pytest.mark.profiles("durable")

VALUE = "acknowledged"
# With these names, every release rejects the APPEND of the fixture.
REJECTING = 'rename-command APPEND ""\nrename-command DECRBY APPEND\n'
EAGER_TO_SAVE = "save 1 0\nauto-aof-rewrite-min-size 1\nauto-aof-rewrite-percentage 1\n"


def configure(cluster, names, lines=""):
    for name in names:
        cluster.node(name).write(CONF, f"{cluster.example.text('redis.conf')}\n{lines}", 0o640, "root:redis")


def stop_with_only_the_aof(cluster):
    """A clean stop saves an RDB file, which the next start would load instead."""
    cluster.pcs("resource", "disable", "redis-clone", "--wait=60")
    for node in cluster.lab.nodes:
        node.run(["rm", f"{DATA}/dump.rdb"])


def checksums(cluster):
    return [node.output(f"find {DATA} -type f | sort | xargs sha256sum") for node in cluster.lab.nodes]


def values(cluster):
    wait_counted(cluster)
    return {cluster.redis(name, "GET", "appended") for name in cluster.names}


@pytest.fixture
def written(cluster):
    wait_counted(cluster)
    cluster.via_vip_retrying("DEL", "appended")
    cluster.via_vip("APPEND", "appended", VALUE)
    cluster.wait_replicated()
    yield cluster
    configure(cluster, cluster.names)


@pytest.mark.release
def test_restart_of_all_servers_waits_and_loses_nothing(written):
    stop_with_only_the_aof(written)
    before = checksums(written)
    configure(written, written.names, REJECTING + EAGER_TO_SAVE)
    written.pcs("resource", "enable", "redis-clone")
    finding = wait_finding(written, "n1", "aof-load-errors", state="down", deadline=30)
    written.settle()
    assert written.promoted() is None

    configure(written, written.names)
    stop, start = remedy_commands(finding)
    written.node("n1").run(stop, timeout=90)
    assert checksums(written) == before
    written.node("n1").run(start, timeout=90)
    assert values(written) == {VALUE}
    assert last_promotion(written)["proven"]


def test_errors_outlast_the_statistics_and_the_daemon(written):
    stop_with_only_the_aof(written)
    configure(written, written.names, REJECTING)
    written.pcs("resource", "enable", "redis-clone")
    wait_finding(written, "n1", "aof-load-errors", state="down", deadline=30)
    written.settle()
    for name in written.names:
        written.redis(name, "CONFIG", "RESETSTAT")
        written.signal(name, "redis-watch")
    written.wait(
        lambda: all(written.processes(name, "redis-watch") for name in written.names), 30, "the daemons are back"
    )
    finding = wait_finding(written, "n1", "aof-load-errors", state="down", deadline=15)
    written.settle()
    assert written.promoted() is None

    configure(written, written.names)
    for command in remedy_commands(finding):
        written.node("n1").run(command, timeout=90)
    assert values(written) == {VALUE}


def test_crashed_primary_is_refilled_by_its_successor(written):
    old = written.promoted()
    written.discard_after_test()
    configure(written, [old], REJECTING + "save 999 9\n")
    written.kill_redis(old)
    written.wait_promoted_elsewhere(old)
    assert values(written) == {VALUE}
    written.wait(
        lambda: written.redis(old, "CONFIG", "GET", "save").split() == ["save", "999", "9"],
        30,
        "the server saves again",
    )


def test_operator_can_give_up_the_rejected_writes(written):
    written.discard_after_test()
    configure(written, written.names, REJECTING)
    power_cycle_all(written)
    wait_finding(written, "n1", "aof-load-errors", state="down")
    assert written.node("n1").run("redis-ha force-promote n1", check=False).returncode == 1
    force_promote(written, "n1")
    assert values(written) == {""}
    assert last_promotion(written)["proven"] is False
    metrics = written.node(written.promoted()).output("redis-ha metrics")
    assert 'redis_ha_unproven_promotions{resource="redis"} 1' in metrics
    written.wait(
        lambda: written.node("n1").run(f"grep -r APPEND {DATA}/appendonlydir", check=False).returncode == 1,
        30,
        "no later start can apply the command that was given up",
    )
