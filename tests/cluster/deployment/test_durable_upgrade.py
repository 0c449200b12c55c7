# SPDX-License-Identifier: GPL-2.0-or-later
"""Upgrades `durable` of release 3.1.0 node by node, and then gives it `appendfsync everysec`.

Clients write throughout. After each stage, all nodes lose power, and the primary boots last.
"""

from cluster.helpers.labs import new_lab
from cluster.helpers.ledger import Ledger
from cluster.helpers.setup_cluster import CONF, TOKEN
from cluster.helpers.site_outage import DiskCluster, boot, power_failure, rejoin
from cluster.helpers.stored import install_build
from cluster.helpers.synchronous_kit import lagging, wait_counted


def survive_power_failure(cluster, ledger):
    """One replica lags, so that the latest writes are only on the disks of the primary and the other replica."""
    primary = wait_counted(cluster)
    with lagging(cluster, primary, min(cluster.replicas())), ledger.writing():
        ledger.wait_writes(40)
        power_failure(cluster.lab)
    boot(cluster.lab, absent=primary)
    ledger.write(10)
    ledger.verify()
    rejoin(cluster, cluster.node(primary))
    wait_counted(cluster)
    ledger.verify()


def sync_policies(cluster):
    return {cluster.redis(name, "CONFIG", "GET", "appendfsync").split()[-1] for name in cluster.names}


def test_a_power_failure_at_any_stage_loses_nothing(pytestconfig, stored_release, report_figure):
    with new_lab(pytestconfig, "durable-upgrade", install_dir=stored_release, token=TOKEN, data_disks=True) as lab:
        cluster, first = DiskCluster(lab), lab.node("n1")
        ledger, files = Ledger(cluster), [node.read(CONF) for node in lab.nodes]
        for node in lab.nodes:
            with ledger.writing():
                install_build(node, pytestconfig.getoption("--install-dir"))
                node.run(["redis-ha", "restart", "--updated", node.name], timeout=300)
                ledger.wait_writes(40)
            survive_power_failure(cluster, ledger)
        assert [node.read(CONF) for node in lab.nodes] == files
        assert sync_policies(cluster) == {"always"}

        with ledger.writing():
            first.run("redis-ha cli CONFIG SET appendfsync everysec && redis-ha sync --save", timeout=120)
            ledger.wait_writes(40)
        survive_power_failure(cluster, ledger)
        assert sync_policies(cluster) == {"everysec"}
        report_figure(f"4 power failures during the upgrade lost none of {len(ledger.times)} acknowledged writes")
