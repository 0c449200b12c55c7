# SPDX-License-Identifier: GPL-2.0-or-later
"""The cluster keeps working when corosync.conf has host names and name resolution fails.

client: a DNS server that never responds
   |
n1 --- n2 --- n3      /etc/hosts has only localhost
"""

import subprocess
import sys
import time
from contextlib import contextmanager

import pytest

from cluster.helpers.endpoint_probes import wait_status_contains
from cluster.helpers.labs import undeployed_cluster

UNRESPONSIVE_DNS_SERVER = """import signal, socket, sys
port = socket.socket(type=socket.SOCK_DGRAM)
port.bind((sys.argv[1], 53))
print(flush=True)
signal.pause()
"""


@pytest.fixture
def named_cluster(pytestconfig):
    with undeployed_cluster(pytestconfig, "names") as cluster:
        edits = [f"--expression=s/ring0_addr: {node.address}$/ring0_addr: {node.name}/" for node in cluster.lab.nodes]
        for node in cluster.lab.nodes:
            node.run(["sed", "-i", *edits, "/etc/corosync/corosync.conf"])
            node.cluster_stop()
        for node in cluster.lab.nodes:
            node.cluster_start()
        cluster.lab.wait_online()
        assert cluster.node("n1").output("corosync-cmapctl -g nodelist.node.1.ring0_addr").endswith("= n2")
        cluster.example.deploy("pcs")
        cluster.wait_healthy()
        yield cluster


@contextmanager
def without_dns(lab):
    """Makes every name lookup block until the resolver times out."""
    hosts = lab.node("n1").read("/etc/hosts")
    argv = [sys.executable, "-c", UNRESPONSIVE_DNS_SERVER, lab.client.address]
    with lab.client.popen(argv, stdout=subprocess.PIPE) as server:
        try:
            assert server.stdout.readline()
            for node in lab.nodes:
                node.write("/etc/resolv.conf", f"nameserver {lab.client.address}\n")
                node.write("/etc/hosts", "127.0.0.1 localhost\n")
            lookup = lab.node("n1").run("getent ahostsv4 n2", check=False, env={"RES_OPTIONS": "timeout:1 attempts:1"})
            assert lookup.returncode == 2
            yield
            for node in lab.nodes:
                node.write("/etc/hosts", hosts)
        finally:
            server.kill()


def restart_and_crash(cluster):
    """Restarts a replica and kills the primary while clients write. Returns the new primary."""
    old, replica = cluster.wait_healthy(), cluster.replicas()[0]
    with cluster.observer() as observer:
        observer.wait_writes_after(0, 30)
        old_id = cluster.run_id(replica)
        cluster.node(old).run(["redis-ha", "restart", replica], timeout=120)
        assert cluster.wait_healthy() == old and cluster.run_id(replica) != old_id
        cluster.kill_redis(old)
        new = cluster.wait_promoted_elsewhere(old)
        observer.wait_writes_after(time.monotonic(), 30)
        assert cluster.wait_healthy() == new
        verdict = observer.finish()
    assert (verdict.lost_confirmed, verdict.two_at_once) == ([], [])
    return new


def test_restart_and_failover_work_without_dns(named_cluster):
    with without_dns(named_cluster.lab):
        new = restart_and_crash(named_cluster)
        named_cluster.wait_sentinels_report(new)
        wait_status_contains(named_cluster, new, "OK Clients can write")
