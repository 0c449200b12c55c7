# SPDX-License-Identifier: GPL-2.0-or-later
"""Upgrades `durable --sentinel` of release 3.1.0, whose firewall keeps clients off the gates, and sets gate_only.

One client writes through the virtual IP, and another through Sentinel.
"""

import time

from cluster.helpers.clients import PROGRAMS, SentinelClient
from cluster.helpers.faults import crash
from cluster.helpers.findings import report, wait_finding
from cluster.helpers.labs import new_lab
from cluster.helpers.setup_cluster import TOKEN, ProfileCluster
from cluster.helpers.stored import install_build
from cluster.helpers.synchronous_kit import wait_counted
from documents import commands

FIREWALL = "table ip wall {{ chain input {{ type filter hook input priority 0; ip saddr {} tcp dport 16379 drop; }}; }}"


def test_the_upgrade_disconnects_nobody_and_gate_only_then_covers_all(pytestconfig, stored_release, tmp_path):
    (set_gate_only,) = commands("docs/setup.md", "Close Redis's own port")
    with new_lab(pytestconfig, "gate-upgrade", install_dir=stored_release, token=TOKEN) as lab:
        cluster, first = ProfileCluster(lab, "durable --sentinel"), lab.node("n1")
        wait_counted(cluster)
        for node in lab.nodes:
            node.run(["nft", FIREWALL.format(lab.client.address)])
        client = SentinelClient(cluster, "redis-py", [PROGRAMS / "redis_py"], tmp_path)

        def wait_for_writes():
            server, now = f"{cluster.host_of(wait_counted(cluster))}:{cluster.redis_port}", time.time()
            cluster.wait(lambda: client.has_written(server, now), 60, "Sentinel's client writes")
            observer.wait_writes_after(time.monotonic(), 30)

        with cluster.observer() as observer:
            for node in lab.nodes:
                wait_for_writes()
                install_build(node, pytestconfig.getoption("--install-dir"))
                node.run(f"redis-ha restart --updated {node.name}", timeout=300)
                if node.name == "n2":
                    crash(cluster, wait_counted(cluster))
                    wait_for_writes()
                    cluster.cleanup()
            wait_for_writes()
            wait_finding(cluster, "n1", "sentinel-bypasses-gate", state="degraded")

            for node in lab.nodes:
                node.run("nft delete table ip wall")
            first.run(set_gate_only, timeout=120)
            cluster.wait(lambda: report(cluster, "n1")["state"] == "ok", 90, "the status is OK")
            assert report(cluster, "n1")["profile"] == "durable"
            wait_for_writes()

            covered_from, old = len(client.poll().acknowledged), cluster.promoted()
            cluster.set_property("stonith-enabled", "false")
            cluster.node(old).cut()
            cluster.wait_promoted_elsewhere(old)
            lab.heal()
            lab.wait_online()
            wait_for_writes()
            client.end()
            assert observer.finish().lost_acknowledged == []
        assert client.lost(client.poll().acknowledged[covered_from:]) == []
