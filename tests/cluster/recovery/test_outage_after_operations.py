# SPDX-License-Identifier: GPL-2.0-or-later
"""In `durable`, a majority also recovers from a power failure that follows some operation."""

import pytest

from cluster.helpers.backup_kit import BACKUPS, LONG
from cluster.helpers.outages import wait_aof_persisted
from cluster.helpers.setup_cluster import CONF, DATA
from cluster.helpers.site_outage import (
    aof_file,
    assert_nothing_lost,
    at_once,
    boot,
    kept,
    overwrite,
    power_failure,
    rewrite,
    zero_middle,
)
from cluster.helpers.synchronous_kit import lagging, turn_off, turn_on, wait_counted

pytestmark = [pytest.mark.profiles("durable"), pytest.mark.topologies("disks")]
WRITES = 20


def restart_daemons(cluster, ledger):
    primary = cluster.promoted()
    with lagging(cluster, primary, cluster.replicas()[0]), ledger.writing():
        at_once(lambda name: cluster.signal(name, "redis-watch"), cluster.replicas())
        cluster.wait(
            lambda: all(cluster.processes(name, "redis-watch") for name in cluster.names), 60, "the daemons run"
        )
        ledger.wait_writes(WRITES)


def switch_mode(cluster, ledger):
    with ledger.writing():
        turn_off(cluster)
        ledger.wait_writes(WRITES)
        turn_on(cluster)
        ledger.wait_writes(WRITES)


def restart_servers(cluster, ledger):
    with ledger.writing():
        cluster.node("n1").run("redis-ha restart", timeout=LONG)


def replace_node(cluster, ledger):
    node = cluster.node(cluster.replicas()[-1])
    node.cluster_stop()
    node.run(f"rm -rf {DATA}/* /var/lib/redis-ha/*")
    ledger.write(WRITES)
    node.cluster_start()
    wait_counted(cluster)


def restore(cluster, ledger):
    cluster.node("n1").run(["redis-ha", "backup", BACKUPS], timeout=LONG)
    cluster.via_vip_retrying("FLUSHALL")
    cluster.node("n1").run(f"redis-ha restore {BACKUPS}/*.rdb", input="restore\n", timeout=LONG)
    ledger.write(1)


@pytest.mark.parametrize("operation", [restart_daemons, switch_mode, restart_servers, replace_node, restore])
def test_the_last_primary_does_not_boot(cluster, ledger, operation):
    before = kept(cluster)
    operation(cluster, ledger)
    primary = cluster.promoted()
    power_failure(cluster.lab)
    boot(cluster.lab, absent=primary)
    ledger.write(WRITES)
    assert_nothing_lost(cluster, ledger)
    assert kept(cluster) == before


def test_a_slow_load_ends_at_damage(cluster, ledger):
    """The start has succeeded by then."""
    node = cluster.node(cluster.promoted())
    cluster.via_vip_retrying("EVAL", "for i = 1, 2000 do redis.call('SET', i, i) end", 0)
    rewrite(cluster, node.name)
    ledger.write(WRITES)
    node.run(f"printf 'key-load-delay 3000\\nloading-process-events-interval-bytes 1024\\n' >>{CONF}")
    power_failure(cluster.lab)
    path = aof_file(node, "i")
    overwrite(path, zero_middle(path.read_bytes()))
    boot(cluster.lab)
    ledger.write(WRITES)
    assert_nothing_lost(cluster, ledger)
    node.run(f"sed -i '/^key-load-delay/,$d' {CONF}")


def test_the_mode_is_turned_on_under_load_after_a_torn_tail(cluster, ledger):
    """INFO still counts the tail that Redis has truncated, and the files grow while the gate measures that."""
    before = kept(cluster)
    turn_off(cluster)
    ledger.write(WRITES)
    wait_aof_persisted(cluster, cluster.names)
    power_failure(cluster.lab)
    for node in cluster.lab.nodes:
        path = aof_file(node, "i")
        overwrite(path, path.read_bytes() + b"*3\r\n$3\r\nSET\r\n$1\r\nk\r\n$9000\r\n" + b"x" * 3000)
    boot(cluster.lab)
    primary = cluster.wait_healthy()
    load = [
        "redis-benchmark",
        "-h",
        cluster.host_of(primary),
        "-a",
        cluster.password,
        "-c",
        "4",
        "-l",
        "-q",
        "-t",
        "set",
    ]
    with cluster.lab.client.popen(["timeout", "20", "sh", "-c", 'while :; do "$@" >/dev/null 2>&1; done', "-", *load]):
        turn_on(cluster)
    wait_counted(cluster)
    ledger.write(WRITES)
    power_failure(cluster.lab)
    boot(cluster.lab)
    ledger.write(WRITES)
    assert_nothing_lost(cluster, ledger)
    assert kept(cluster) == before
