# SPDX-License-Identifier: GPL-2.0-or-later
"""The watermarks of `durable` describe the AOF of each `--server`."""

import pytest

from cluster.helpers.labs import new_lab
from cluster.helpers.ledger import Ledger
from cluster.helpers.other_servers import PREFIX, copy_server
from cluster.helpers.setup_cluster import TOKEN
from cluster.helpers.site_outage import DiskCluster, assert_nothing_lost, boot, damage, is_set_aside, kept, power_failure, rewrite


def pytest_generate_tests(metafunc):
    metafunc.parametrize("server", [pytest.param(path, id=path.parents[1].name) for path in metafunc.config.getoption("--server")])


def test_a_majority_recovers_without_the_primarys_files(pytestconfig, server):
    with new_lab(pytestconfig, "versions", token=TOKEN, data_disks=True) as lab:
        for node in lab.nodes:
            copy_server(node, server)
        cluster = DiskCluster(lab, f"durable --binary {PREFIX}/bin/{server.name}")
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
