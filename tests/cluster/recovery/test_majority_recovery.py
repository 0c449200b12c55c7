# SPDX-License-Identifier: GPL-2.0-or-later
"""In `durable`, any majority of intact disks resumes without an operator, and loses no acknowledged write."""

import re

import pytest

from cluster.helpers.broken_links import dropping
from cluster.helpers.backup_kit import BACKUPS, LONG
from cluster.helpers.findings import wait_finding
from cluster.helpers.setup_cluster import CONF, DATA
from cluster.helpers.site_outage import (
    assert_nothing_lost,
    boot,
    damage,
    is_set_aside,
    orderly_stop,
    power_failure,
    wait_ok,
)
from cluster.helpers.synchronous_kit import lagging, wait_counted

pytestmark = [pytest.mark.profiles("durable"), pytest.mark.topologies("disks")]
WRITES = 40  # They take more of an AOF than any damage does.


def assert_recovers(cluster, ledger):
    ledger.write(WRITES)
    assert_nothing_lost(cluster, ledger)
    wait_ok(cluster)


@pytest.mark.release
@pytest.mark.parametrize("outage", [lambda cluster: power_failure(cluster.lab), orderly_stop], ids=["power", "orderly"])
def test_the_last_primary_does_not_boot(cluster, ledger, outage):
    primary = cluster.promoted()
    outage(cluster)
    boot(cluster.lab, absent=primary)
    assert_recovers(cluster, ledger)
    for node in cluster.lab.nodes:  # No node saw the outage begin.
        assert " up to " in node.output("redis-ha history").splitlines()[1]


@pytest.mark.parametrize("verdict", ["accept", "drop"])
def test_the_last_primary_boots_but_cannot_start_redis(cluster, ledger, verdict):
    node = cluster.node(cluster.promoted())
    cluster.discard_after_test()
    node.run(f"echo 'no-such-directive 1' >> {CONF}")
    power_failure(cluster.lab)
    boot(cluster.lab)
    with dropping(node, verdict, input=f"ip daddr {node.address} tcp dport {cluster.redis_port}"):
        ledger.write(WRITES)
    node.power_off()
    ledger.verify()


def test_the_last_primary_boots_in_node_maintenance(cluster, ledger):
    primary = cluster.promoted()
    cluster.pcs("node", "maintenance", primary, "--wait")
    power_failure(cluster.lab)
    boot(cluster.lab)
    ledger.write(WRITES)
    assert cluster.promoted() != primary
    cluster.pcs("node", "unmaintenance", primary)
    assert_recovers(cluster, ledger)


@pytest.mark.parametrize(
    "absent, behind", [(0, 1), (0, 2), (1, 2)], ids=["primary-first", "primary-second", "replica-second"]
)
def test_one_node_does_not_boot_and_a_replica_lags(cluster, ledger, absent, behind):
    """Either replica lags in turn, so that no order of the nodes finds the other by chance."""
    names = [cluster.promoted(), *cluster.replicas()]
    with lagging(cluster, names[0], names[behind]), ledger.writing():
        ledger.wait_writes(WRITES)
        power_failure(cluster.lab)
    boot(cluster.lab, absent=names[absent])
    assert_recovers(cluster, ledger)


def until_watermark_is_firm(cluster, node):
    """A tentative one would be retracted if the damage is no larger than the last batch."""

    def is_firm():
        slots = re.findall(r"sequence=(\d+)(.*)", node.read("/var/lib/redis-ha/redis/redis/watermark"))
        return "tentative" not in max(slots, key=lambda slot: int(slot[0]))[1]

    cluster.wait(is_firm, 10, "the last watermark is firm")


@pytest.mark.parametrize(
    "role, kind",
    [
        pytest.param("primary", "short", marks=pytest.mark.release),
        pytest.param("replica", "short", marks=pytest.mark.release),
        ("primary", "short-by-whole-commands"),
        ("replica", "end-zeroed"),
        ("replica", "zeros-appended"),
        ("primary", "directory-missing"),
    ],
)
def test_one_aof_is_damaged(cluster, ledger, role, kind):
    """One replica lags, so the damaged server has helped to acknowledge the last writes, and only one other has them."""
    primary, (confirming, behind) = cluster.promoted(), cluster.replicas()
    node = cluster.node(primary if role == "primary" else confirming)
    with lagging(cluster, primary, behind):
        ledger.write(WRITES)
        until_watermark_is_firm(cluster, node)
        power_failure(cluster.lab)
    remains = damage(node, kind)
    boot(cluster.lab)
    assert_recovers(cluster, ledger)
    if remains is not None:
        assert is_set_aside(node, remains)
        wait_finding(cluster, behind, "aof-damaged", on=node.name)


@pytest.mark.release
def test_the_primary_is_lost_while_a_replica_restarts(cluster, ledger):
    primary, (restarting, behind) = cluster.promoted(), cluster.replicas()
    pid = cluster.pid(restarting)
    with lagging(cluster, primary, behind):
        ledger.write(WRITES)
        cluster.node(restarting).run(["kill", "-STOP", pid])  # It cannot be back before the primary is gone.
        cluster.node(primary).power_off()
    cluster.node(restarting).run(["kill", "-KILL", pid])
    assert_recovers(cluster, ledger)


@pytest.mark.parametrize("phase", ["transfer", "load"])
def test_the_primary_is_lost_during_a_full_sync(cluster, ledger, phase):
    """The restarted replica alone has confirmed the last writes. The delays make each phase last some seconds."""
    primary, (syncing, behind) = cluster.promoted(), cluster.replicas()
    cluster.discard_after_test()
    cluster.redis(primary, "CONFIG", "SET", "rdb-key-save-delay", 20000)
    for name in (primary, behind):  # A new connection would end the lag.
        cluster.redis(name, "CONFIG", "SET", "repl-timeout", 120)
    with lagging(cluster, primary, behind):
        ledger.write(WRITES)
        cluster.kill_redis(syncing)
        cluster.wait(lambda: cluster.info(syncing)["master_sync_in_progress"] == "1", 60, "the full sync has begun")
        if phase == "load":
            cluster.redis(
                syncing, "CONFIG", "SET", "key-load-delay", 20000, "loading-process-events-interval-bytes", 1024
            )
            cluster.wait(
                lambda: cluster.info(syncing, "persistence")["loading"] == "1", 60, "the snapshot is being loaded"
            )
        cluster.node(primary).power_off()
    assert_recovers(cluster, ledger)


def restart_site(cluster, source):
    """After a clean stop, a server loads its AOF only if it has no RDB file."""
    orderly_stop(cluster)
    if source == "AOF":
        for node in cluster.lab.nodes:
            node.on_disk(f"{DATA}/dump.rdb").unlink(missing_ok=True)
    boot(cluster.lab)


@pytest.mark.parametrize("source", ["RDB", "AOF"])
def test_restored_data_start_again(cluster, ledger, source):
    """No client writes between the restore and the stop."""
    cluster.discard_after_test()
    cluster.node("n1").run(["redis-ha", "backup", BACKUPS], timeout=LONG)
    cluster.via_vip_retrying("FLUSHALL")
    cluster.node("n1").run(f"redis-ha restore {BACKUPS}/*.rdb", input="restore\n", timeout=LONG)
    restart_site(cluster, source)
    assert_recovers(cluster, ledger)


def test_the_data_of_adopted_servers_start_again(cluster, ledger):
    """The cluster forgets all about Redis, and then finds servers that were started by hand."""
    primary = cluster.promoted()
    cluster.discard_after_test()
    cluster.pcs("resource", "disable", "redis-clone", "--wait=60")
    with cluster.maintenance():
        for node in cluster.lab.nodes:
            source = "no one" if node.name == primary else f"{cluster.host_of(primary)} {cluster.redis_port}"
            node.run(
                f"rm -rf /var/lib/redis-ha/redis /run/redis-ha/redis && cd {DATA} && "
                f"crm_attribute --node {node.name} --name redis-epoch --delete && "
                f"setpriv --reuid=redis --regid=redis --init-groups redis-server {CONF} --replicaof {source} --daemonize yes"
            )
        cluster.wait(
            lambda: all(cluster.is_linked(name, primary) for name in cluster.names if name != primary),
            60,
            "the servers replicate",
        )
        run_ids = list(map(cluster.run_id, cluster.names))
        cluster.pcs("resource", "enable", "redis-clone")
        cluster.pcs("resource", "refresh", "redis-clone")
        cluster.wait(lambda: len(cluster.roles()) == len(cluster.names), 60, "Pacemaker has found the servers")
    wait_counted(cluster)
    assert list(map(cluster.run_id, cluster.names)) == run_ids
    restart_site(cluster, "AOF")
    assert_recovers(cluster, ledger)


def test_a_primary_that_cannot_sync_its_watermark_is_replaced(cluster, ledger):
    node = cluster.node(cluster.promoted())
    node.run("fsfreeze --freeze /var/lib/redis-ha")
    try:
        ledger.write(WRITES)
    finally:
        node.run("fsfreeze --unfreeze /var/lib/redis-ha")
    assert_recovers(cluster, ledger)
