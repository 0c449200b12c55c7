# SPDX-License-Identifier: GPL-2.0-or-later
"""A durable primary is demoted while its redis-watch is dead, and all nodes fail before the next promotion."""

import time

import pytest

from cluster.helpers.outages import power_cycle_all
from cluster.helpers.synchronous_kit import last_promotion, wait_counted
from cluster.helpers.users import ADMIN_CLI

pytestmark = pytest.mark.profiles("durable")
POLLS_S = 2  # A new redis-watch has polled its server and written its epoch file by then.


def suspend_monitors(cluster):
    """No monitor replaces a daemon until the nodes have rebooted."""
    cluster.discard_after_test()
    for name in cluster.names:
        cluster.signal(name, "pacemaker-execd", "STOP")
    time.sleep(1)  # A monitor may be running.


def demote_and_restart_daemon(cluster, primary):
    """The other daemons stay dead, so that no epoch follows."""
    for name in cluster.names:
        cluster.signal(name, "redis-watch")
    cluster.redis(primary, "REPLICAOF", "127.0.0.1", "1")  # As the agent does if it cannot start a daemon.
    cluster.node(primary).run("crm_resource --resource redis --force-check", check=False)
    cluster.wait(lambda: cluster.processes(primary, "redis-watch"), 10, "another redis-watch runs")
    time.sleep(POLLS_S)
    assert cluster.info(primary, "replication")["role"] == "slave"


def test_the_aof_of_the_demoted_primary_still_counts(cluster):
    primary, replicas = wait_counted(cluster), cluster.replicas()
    cluster.via_vip("SET", "unwatched", "acknowledged")
    suspend_monitors(cluster)
    demote_and_restart_daemon(cluster, primary)
    power_cycle_all(cluster, (*replicas, primary))
    wait_counted(cluster)
    assert cluster.via_vip("GET", "unwatched") == "acknowledged"
    assert last_promotion(cluster)["proven"]


def test_an_aof_that_still_awaits_its_first_rewrite_proves_nothing(cluster):
    """During BGSAVE, the new AOF is only scheduled, and the old one stops growing. The gate then acknowledges nothing."""
    primary, replicas = wait_counted(cluster), cluster.replicas()
    cluster.via_vip("SET", "unwatched", "old")
    cluster.redis(primary, "CONFIG", "SET", "rdb-key-save-delay", "600000000")
    suspend_monitors(cluster)
    replies = cluster.node(primary).output(
        f"kill -STOP {' '.join(map(str, cluster.processes(primary, 'redis-watch')))} && "
        rf"printf 'BGSAVE\nCONFIG SET appendonly no\nCONFIG SET appendonly yes\n"
        rf"SET unwatched acknowledged\nWAIT 2 30000\n' | {ADMIN_CLI} -p {cluster.redis_port}"
    )
    assert replies.split()[-2:] == ["OK", "2"]
    for name in replicas:  # No gate has been asked to sync that write.
        cluster.node(name).run("sync /var/lib/redis/appendonlydir/*")
    demote_and_restart_daemon(cluster, primary)
    power_cycle_all(cluster, (*replicas, primary))
    assert wait_counted(cluster) in replicas
    assert cluster.via_vip("GET", "unwatched") == "acknowledged"
