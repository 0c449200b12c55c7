# SPDX-License-Identifier: GPL-2.0-or-later
"""The watermarks of `durable` describe the AOF of each `--server`, which also restarts without a full sync."""

import pytest

from cluster.helpers.labs import new_lab
from cluster.helpers.ledger import Ledger
from cluster.helpers.load import full_syncs
from cluster.helpers.other_servers import PREFIX, copy_server
from cluster.helpers.setup_cluster import TOKEN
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
from cluster.helpers.topologies import wait_ok


def pytest_generate_tests(metafunc):
    metafunc.parametrize(
        "server", [pytest.param(path, id=path.parents[1].name) for path in metafunc.config.getoption("--server")]
    )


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
