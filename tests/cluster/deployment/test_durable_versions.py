# SPDX-License-Identifier: GPL-2.0-or-later
"""The watermarks of `durable` describe the AOF of each `--server`, which also restarts without a full sync."""

import pytest

from cluster.helpers.labs import new_lab
from cluster.helpers.ledger import PRESENT, Ledger, keys
from cluster.helpers.load import connect, fill, full_syncs
from cluster.helpers.other_servers import PREFIX, copy_server
from cluster.helpers.setup_cluster import CONF, DATA, TOKEN
from cluster.helpers.site_outage import (
    DiskCluster,
    assert_nothing_lost,
    boot,
    damage,
    is_set_aside,
    kept,
    power_failure,
    rewrite,
)
from cluster.helpers.synchronous_kit import wait_counted
from cluster.helpers.topologies import wait_ok

DUAL_CHANNEL = "dual-channel-replication-enabled"


def pytest_generate_tests(metafunc):
    """Only Valkey has dual-channel replication."""
    servers = metafunc.config.getoption("--server")
    if "dual_channel" in metafunc.function.__name__:
        servers = [path for path in servers if path.name == "valkey-server"]
    metafunc.parametrize("server", [pytest.param(path, id=path.parents[1].name) for path in servers])


@pytest.fixture
def durable(pytestconfig, server):
    with new_lab(pytestconfig, "versions", token=TOKEN, data_disks=True) as lab:
        for node in lab.nodes:
            copy_server(node, server)
        yield DiskCluster(lab, f"durable --binary {PREFIX}/bin/{server.name}")


def test_restarts_need_no_full_sync(durable):
    wait_ok(durable)
    ledger, syncs = Ledger(durable), full_syncs(durable)
    with ledger.writing():
        durable.node("n1").run("redis-ha restart", timeout=300)
        assert full_syncs(durable) == syncs
        durable.pcs("resource", "disable", "redis-clone", "--wait")
        durable.pcs("resource", "enable", "redis-clone")
        ledger.wait_writes(40)
    durable.wait_healthy()
    ledger.verify()
    assert full_syncs(durable) == syncs


def test_a_majority_recovers_without_the_primarys_files(durable):
    cluster, lab = durable, durable.lab
    ledger, primary = Ledger(cluster), cluster.promoted()
    with ledger.writing():
        for name in cluster.names:
            rewrite(cluster, name)
        ledger.wait_writes(40)
        power_failure(lab)
    boot(lab, absent=primary)
    ledger.write(40)
    assert_nothing_lost(cluster, ledger)
    assert not kept(cluster)

    victim = cluster.node(cluster.promoted())
    ledger.write(40)
    power_failure(lab)
    remains = damage(victim, "short")
    boot(lab)
    ledger.write(40)
    assert_nothing_lost(cluster, ledger)
    assert is_set_aside(victim, remains)


def slow_down_saves(cluster, primary):
    """Makes a full sync take two seconds, so that writes arrive during it."""
    fill(cluster, primary, 1000)
    for name in cluster.names:
        cluster.redis(name, "CONFIG", "SET", "rdb-key-save-delay", "2000", "repl-diskless-sync-delay", "0")


def test_dual_channel_replication_in_the_configuration_loses_no_write(durable):
    cluster, ledger = durable, Ledger(durable)
    primary, (replica, _) = cluster.promoted(), cluster.replicas()
    slow_down_saves(cluster, primary)
    for name in cluster.names:
        cluster.node(name).run(f"echo {DUAL_CHANNEL} yes >>{CONF}")
        cluster.redis(name, "CONFIG", "SET", DUAL_CHANNEL, "yes")
    syncs = int(cluster.info(primary, "stats")["sync_full"])
    with ledger.writing():
        cluster.kill_redis(replica)
        cluster.wait(lambda: int(cluster.info(primary, "stats")["sync_full"]) > syncs, 60, "a full sync has begun")
        wait_counted(cluster)
        cluster.node(primary).run(["redis-ha", "switchover", replica], timeout=120)
        ledger.wait_writes(40)
        power_failure(cluster.lab)
    boot(cluster.lab)
    ledger.write(40)
    assert_nothing_lost(cluster, ledger)


def begin_dual_channel_sync(cluster, primary, replica):
    """Turns the setting on and requests a full sync between two polls. Returns False if redis-watch was faster."""
    source, target = ((cluster.node(name).address, cluster.redis_port) for name in (primary, replica))
    enable = ("CONFIG", "SET", DUAL_CHANNEL, "yes")
    with connect(cluster, source) as to_primary, connect(cluster, target) as to_replica:
        to_primary.call(*enable)
        commands = [("MULTI",), enable, ("REPLICAOF", "NO", "ONE"), ("REPLICAOF", *source), ("EXEC",)]
        to_replica.send_pipeline(commands)
        for _ in commands:
            to_replica.read()

    def buffered_bytes():
        info = cluster.info(replica, "replication")
        return int(info["replicas_repl_buffer_size"]) or info["master_link_status"] == "up" and -1

    return cluster.wait(buffered_bytes, 60, "the replica buffers writes, or has completed its sync") > 0


def keys_missing_in_aof(cluster, name, ledger):
    """The ledger's keys are too short to be compressed."""
    acknowledged = [number for number, allowed in dict(ledger.allowed).items() if allowed == PRESENT]
    files = b"".join(path.read_bytes() for path in (cluster.node(name).on_disk(DATA) / "appendonlydir").iterdir())
    return [number for number in acknowledged if keys(number)[0].encode() not in files]


def test_gap_from_a_dual_channel_sync_is_repaired(durable):
    cluster, ledger = durable, Ledger(durable)
    primary, (first, second) = cluster.promoted(), cluster.replicas()
    slow_down_saves(cluster, primary)
    for replica, is_forgotten in ((first, False), (second, True)):
        node = cluster.node(replica)
        with ledger.writing():
            cluster.wait(lambda: begin_dual_channel_sync(cluster, primary, replica), 90, "the sync has two channels")
            cluster.wait(lambda: cluster.redis(replica, "CONFIG", "GET", DUAL_CHANNEL).endswith("no"), 30, "it is off")
            # Without the record, the server is like one that was adopted after the setting had been turned off.
            record = "/var/lib/redis-ha/redis/redis/aof-gap"
            cluster.wait(lambda: node.read(record).strip() == "possible", 30, "the gap is recorded")
            cluster.signal(replica, "redis-watch")
            if is_forgotten:
                node.run(["rm", record])
            cluster.wait(lambda: cluster.info(replica, "replication")["master_link_status"] == "up", 60, "it is linked")
            ledger.wait_writes(40)
        wait_counted(cluster)
        if is_forgotten:
            cluster.wait(lambda: node.output(["cat", record], check=False) == "none", 60, "the AOF is rewritten")
        assert not keys_missing_in_aof(cluster, replica, ledger)
