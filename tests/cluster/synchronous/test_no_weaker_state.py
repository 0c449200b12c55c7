# SPDX-License-Identifier: GPL-2.0-or-later
"""A durable cluster acknowledges a write only once most disks have it, even while its servers write their first AOF.

Each save takes SAVE_S. All nodes lose power at some moment of an operation, and their disks are then examined.
"""

import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager

import pytest

from cluster.helpers.disks import SetWriter, assert_on_most_disks
from cluster.helpers.findings import report, wait_finding
from cluster.helpers.labs import new_lab
from cluster.helpers.setup_cluster import CONF, TOKEN, ProfileCluster
from cluster.helpers.site_outage import power_failure
from cluster.helpers.standby import OLD_PASSWORD, PlainServer, follow, share_password
from cluster.helpers.synchronous_kit import turn_on, wait_counted

KEYS, SAVE_S = 20, 3
FILL = ("EVAL", f"for i = 1, {KEYS} do redis.call('SET', 'key' .. i, i) end", 0)
DURABLE = {"appendonly": "yes"}
# The seconds from the beginning of the slow part of an operation until the power failure. With None, that follows the
# first writes that count.
MOMENTS = [0.5, 2, 4, 7, None]


@contextmanager
def new_cluster(config, profile):
    with new_lab(config, "disks", token=TOKEN, data_disks=True) as lab:
        cluster = ProfileCluster(lab, profile)
        cluster.wait_healthy()
        yield cluster


@pytest.fixture
def durable(pytestconfig):
    with new_cluster(pytestconfig, "durable") as cluster:
        wait_counted(cluster)
        yield cluster


def configure(cluster, settings, names=None):
    for name in names or cluster.names:
        for setting, value in settings.items():
            cluster.node(name).run(f"echo '{setting} {value}' >>{CONF}")
            cluster.redis(name, "CONFIG", "SET", setting, value)


def slow_saves(cluster, names=None, seconds=SAVE_S):
    configure(cluster, {"rdb-key-save-delay": seconds * 1_000_000 // KEYS}, names)


def cut_power(cluster, moment, counted):
    """`counted` returns the numbers of the writes that must be on most disks."""
    if moment is None:
        cluster.wait(lambda: len(counted()) >= 10, 120, "writes are acknowledged", every=0.01)
    else:
        time.sleep(moment)
    power_failure(cluster.lab)


def all_numbers(writer):
    return [number for number, _, _ in writer.acknowledged]


@pytest.mark.parametrize("moment", [*MOMENTS[:-1], 9, pytest.param(None, marks=pytest.mark.release)])
def test_restore(durable, moment):
    node = durable.node("n1")
    durable.via_vip_retrying(*FILL)
    durable.via_vip_retrying("SET", "dataset", "restored")
    node.run("redis-ha backup /var/backups/redis", timeout=120)
    durable.via_vip_retrying("SET", "dataset", "replaced")
    slow_saves(durable)

    def counted():
        return [number for number, _, dataset in writer.acknowledged if dataset == "restored"]

    def serves_backup():
        return durable.redis("n1", "GET", "dataset") == "restored"

    with SetWriter(durable).writing() as writer, ThreadPoolExecutor() as pool:
        pool.submit(node.run, "redis-ha restore /var/backups/redis/*.rdb", input="restore\n", check=False, timeout=300)
        try:
            durable.wait(serves_backup, 120, "n1 has loaded the backup", every=0.05)
        finally:
            cut_power(durable, moment, counted)
    assert_on_most_disks(durable.lab, counted())


@pytest.mark.parametrize("moment", MOMENTS)
def test_takeover(durable, moment, tmp_path):
    """The upstream is lost as soon as the servers have its data."""
    slow_saves(durable)
    share_password(durable, OLD_PASSWORD)
    with PlainServer(durable.lab, tmp_path) as upstream:
        upstream.call(*FILL)
        upstream.call("SET", "dataset", "upstream")
        follow(durable, upstream.address)
        durable.wait(
            lambda: all(durable.redis(name, "GET", "dataset") == "upstream" for name in durable.names),
            120,
            "all servers have the upstream's data",
            every=0.05,
        )
    with SetWriter(durable).writing() as writer, ThreadPoolExecutor() as pool:
        pool.submit(durable.node("n1").run, "redis-ha take-over --force --yes", check=False, timeout=300)
        cut_power(durable, moment, lambda: all_numbers(writer))
    assert_on_most_disks(durable.lab, all_numbers(writer))


@pytest.mark.parametrize("moment", MOMENTS)
def test_full_sync_of_both_replicas(durable, moment):
    durable.via_vip_retrying(*FILL)
    slow_saves(durable)
    replicas = durable.replicas()
    with SetWriter(durable).writing() as writer:
        writer.wait_writes()
        for name in replicas:
            durable.kill_redis(name)
        durable.wait(
            lambda: any(durable.info(name)["master_sync_in_progress"] == "1" for name in replicas),
            120,
            "a full sync has begun",
            every=0.05,
        )
        before = len(writer.acknowledged)
        cut_power(durable, moment, lambda: writer.acknowledged[before:])
    assert_on_most_disks(durable.lab, all_numbers(writer))


def says_durable(cluster):
    status = report(cluster, "n1")
    return status.get("synchronous") and status["copies"] == "disk"


@pytest.mark.parametrize("moment", [0, 0.2, 1, 3, None])
def test_conversion(pytestconfig, moment):
    """Here, the moments count from the first status that says so."""
    with new_cluster(pytestconfig, "fast") as cluster:
        cluster.via_vip_retrying(*FILL)
        slow_saves(cluster, seconds=2 * SAVE_S)
        with SetWriter(cluster).writing() as writer:
            cluster.pcs("resource", "update", "redis", "synchronous=true")
            configure(cluster, DURABLE)
            cluster.wait(lambda: says_durable(cluster), 120, "the status says durable", every=0.01)
            since = time.monotonic()

            def counted():
                return [number for number, sent, _ in writer.acknowledged if sent >= since]

            cut_power(cluster, moment, counted)
        assert_on_most_disks(cluster.lab, counted())


def test_a_conversion_keeps_serving_while_the_replicas_write_their_aof(pytestconfig):
    with new_cluster(pytestconfig, "fast") as cluster:
        cluster.via_vip_retrying(*FILL)
        replicas = cluster.replicas()
        slow_saves(cluster, replicas, seconds=600)
        configure(cluster, DURABLE)
        turn_on(cluster)
        with SetWriter(cluster).writing() as writer:
            writer.wait_writes()
            cluster.wait(lambda: report(cluster, "n1")["copies"] == "memory", 60, "the copies are in memory")
            for name in replicas:
                cluster.redis(name, "CONFIG", "SET", "appendonly", "no", "rdb-key-save-delay", 0)
                cluster.redis(name, "CONFIG", "SET", "appendonly", "yes")
            cluster.wait(lambda: says_durable(cluster), 120, "the status says durable")
            writer.wait_writes()


@pytest.mark.profiles("durable")
def test_only_turning_the_mode_off_ends_durability(cluster):
    wait_counted(cluster)
    cluster.discard_after_test()
    for name in cluster.names:
        cluster.redis(name, "CONFIG", "SET", "appendonly", "no")
    for name in cluster.names:
        wait_finding(cluster, "n1", "server-not-durable", on=name, state="down")
    with SetWriter(cluster).writing() as writer:
        cluster.kill_redis(cluster.promoted())
        wait_finding(cluster, "n1", "synchronous-replicas-missing", state="down")
        assert writer.acknowledged == []
        cluster.pcs("resource", "update", "redis", "synchronous=false")
        writer.wait_writes()
