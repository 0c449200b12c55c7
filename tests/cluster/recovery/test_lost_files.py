# SPDX-License-Identifier: GPL-2.0-or-later
"""Files are deleted or cut short under running servers. That is reported and repaired, and a stop loses no key."""

import time

import pytest

from cluster.helpers.findings import remedy_commands, report, wait_finding
from cluster.helpers.setup_cluster import DATA
from cluster.helpers.site_outage import assert_nothing_lost, boot, orderly_stop, power_failure, wait_ok
from valkey import named

pytestmark = [pytest.mark.profiles("durable"), pytest.mark.topologies("disks")]
WRITES = 20
CHECKPOINTS_S = 7  # For so long after a write, redis-watch may still store its position.
AOF = f"{DATA}/appendonlydir"
STATE = "/var/lib/redis-ha/redis/redis"
LOSSES = {
    "base": f"rm {AOF}/*.base.*",
    "incremental": f"rm {AOF}/*.incr.aof",
    "manifest": f"rm {AOF}/*.manifest",
    "directory": f"rm -r {AOF}",
    "everything": f"rm -rf {DATA}/*",
    "truncated": f"truncate --size 0 {AOF}/*.incr.aof",
    "copied": f"cp -a {AOF} {DATA}/copy && rm -r {AOF} && mv {DATA}/copy {AOF}",
    "watermark": f"rm {STATE}/watermark",
    "watermark-contents": f"echo garbage >{STATE}/watermark",
}
REPORTS = {"files-lost", "files-written-again"}


def lose(cluster, kind, names):
    """Each test replaces the cluster, because the status mentions a loss for an hour."""
    cluster.discard_after_test()
    for name in names:
        cluster.node(name).run(LOSSES[kind])


def block_repairs(cluster):
    """A server has one child at a time. Only this one keeps the delay."""
    for name in cluster.names:
        cluster.redis(name, "CONFIG", "SET", "rdb-key-save-delay", 600_000_000)
        cluster.redis(name, "BGSAVE")
        cluster.redis(name, "CONFIG", "SET", "rdb-key-save-delay", 0)


def wait_reported(cluster, names):
    def reporting():
        return {finding["node"] for finding in report(cluster, "n1")["findings"] if finding["id"] in REPORTS}

    cluster.wait(lambda: reporting() == set(names), 20, f"the status names {names}")


@pytest.mark.parametrize(
    "kind, where",
    [
        *((kind, "all") for kind in LOSSES),
        *((kind, "primary") for kind in ("incremental", "directory", "watermark")),
        *((kind, "replica") for kind in ("base", "manifest", "truncated")),
    ],
)
def test_lost_files_are_reported_and_written_again(cluster, ledger, kind, where):
    names = {"all": cluster.names, "primary": [cluster.promoted()], "replica": cluster.replicas()[:1]}[where]
    with ledger.writing():
        lose(cluster, kind, names)
        wait_reported(cluster, names)
        for name in names:
            wait_finding(cluster, "n1", "files-written-again", on=name, state="ok")
        ledger.wait_writes(WRITES)
        power_failure(cluster.lab)
    boot(cluster.lab)
    assert_nothing_lost(cluster, ledger)


@pytest.mark.parametrize("options", ["", "conv=notrunc"])
def test_garbage_in_the_watermark_file_of_an_idle_cluster_ends_no_epoch(cluster, ledger, options):
    """The first bytes of the file tell the gate which epochs have ended."""
    cluster.discard_after_test()
    time.sleep(CHECKPOINTS_S)
    for node in cluster.lab.nodes:
        node.run(f"echo garbage | dd of={STATE}/watermark {options}")
    for node in cluster.lab.nodes:
        cluster.wait(lambda node=node: node.run(f"! grep -q garbage {STATE}/watermark"), 20, "the bytes are replaced")
    ledger.write(WRITES)
    ledger.verify()


@pytest.mark.parametrize("kind", ["everything", "incremental", "manifest", "truncated", "watermark"])
def test_a_stop_before_the_repair_loses_no_key(cluster, ledger, kind):
    if kind != "watermark":
        block_repairs(cluster)
    lose(cluster, kind, cluster.names)
    orderly_stop(cluster)
    boot(cluster.lab)
    ledger.write(WRITES)
    wait_ok(cluster)
    ledger.verify()


def test_nothing_is_acknowledged_until_the_files_are_back(cluster, ledger):
    """The user of the guide to ACL users may not send BGREWRITEAOF."""
    block_repairs(cluster)
    for name in cluster.names:
        cluster.redis(name, "ACL", "SETUSER", "redis-ha", "-bgrewriteaof")
    lose(cluster, "everything", cluster.names)
    with ledger.writing():
        acknowledged = len(ledger.times)
        for name in cluster.names:
            wait_finding(cluster, "n1", "files-lost", on=name, state="down")
        assert len(ledger.times) == acknowledged
        for name in cluster.names:
            cluster.node(name).run("pkill -KILL --newest --full '^redis-rdb-bgsave|^/usr/bin/redis-server'")
        ledger.wait_writes(WRITES)
    ledger.verify()


def test_a_saved_dataset_replaces_an_aof_that_is_lost_after_the_stop(cluster, ledger):
    cluster.discard_after_test()
    cluster.pcs("resource", "disable", "redis-clone", "--wait=90")
    for node, kind in zip(cluster.lab.nodes, ("base", "incremental", "truncated")):
        node.run(LOSSES[kind])
    cluster.pcs("resource", "enable", "redis-clone")
    ledger.write(WRITES)
    assert_nothing_lost(cluster, ledger)


def test_a_server_that_a_failed_full_sync_has_emptied_writes_no_aof(cluster, ledger):
    """The next start would take a new base file for one that has all writes.

    Redis 7 drops its keys before the step that fails here. Redis 8 keeps them, and must lose no write either.
    """
    primary, (emptied, other) = cluster.promoted(), cluster.replicas()
    node = cluster.node(emptied)

    def full_syncs():
        return int(cluster.info(primary, "stats")["sync_full"])

    node.run(f"rm -f {DATA}/dump.rdb && mkdir {DATA}/dump.rdb")
    before = full_syncs()
    cluster.redis(emptied, "REPLICAOF", "NO", "ONE")
    cluster.wait(lambda: full_syncs() >= before + 2, 90, "a full sync has failed")
    is_empty = cluster.redis(emptied, "DBSIZE") == "0"
    server = cluster.info(emptied, "server")
    assert is_empty or "valkey_version" in server or int(server["redis_version"].partition(".")[0]) >= 8
    manifest = node.output(f"cat {AOF}/*.manifest")
    lose(cluster, "incremental", [emptied])
    before = full_syncs()
    cluster.wait(lambda: full_syncs() >= before + 2, 90, "more full syncs have failed")
    assert node.output(f"cat {AOF}/*.manifest") == manifest or not is_empty
    assert report(cluster, primary)["replicas_confirming"] == 1
    power_failure(cluster.lab)
    (node.on_disk(named(DATA)) / "dump.rdb").rmdir()
    boot(cluster.lab, absent=primary)
    ledger.write(WRITES)
    assert cluster.promoted() == other
    ledger.verify()


@pytest.mark.topologies("plain")
class TestDeletedDirectory:
    """A data disk is a mount point, which cannot be deleted."""

    def delete(self, cluster, names):
        cluster.discard_after_test()
        for name in names:
            cluster.node(name).run(f"rm -r {DATA}")

    @pytest.mark.parametrize("where", ["primary", "all"])
    def test_the_remedy_keeps_every_key(self, cluster, ledger, where):
        names = cluster.names if where == "all" else [cluster.promoted()]
        self.delete(cluster, names)
        findings = [wait_finding(cluster, "n1", "data-directory-deleted", on=name, deadline=20) for name in names]
        if where == "primary":
            ledger.write(WRITES)
        for finding in findings:
            for command in remedy_commands(finding):
                cluster.node("n1").run(command, timeout=180)
        ledger.write(WRITES)
        wait_ok(cluster)
        ledger.verify()

    def test_a_stop_of_all_servers_keeps_every_key(self, cluster, ledger):
        """The demotion must not wait for its timeout, in the hope that a replica writes its AOF."""
        cluster.pcs("resource", "update", "redis", "op", "demote", "timeout=600s")
        self.delete(cluster, cluster.names)
        for name in cluster.names:
            wait_finding(cluster, "n1", "data-directory-deleted", on=name)
        cluster.pcs("resource", "disable", "redis-clone", "--wait=90")
        cluster.pcs("resource", "enable", "redis-clone")
        ledger.write(WRITES)
        assert_nothing_lost(cluster, ledger)


@pytest.mark.profiles("fast")
@pytest.mark.topologies("plain")
def test_a_deleted_rdb_file_is_written_again(cluster):
    cluster.discard_after_test()
    cluster.via_vip_retrying("SET", "kept", "yes")
    replica = cluster.node(cluster.replicas()[0])
    replica.run(f"rm {DATA}/dump.rdb")  # It is that of the first full sync.
    wait_finding(cluster, "n1", "files-written-again", on=replica.name, state="ok", deadline=20)
    replica.run(f"test -s {DATA}/dump.rdb")
